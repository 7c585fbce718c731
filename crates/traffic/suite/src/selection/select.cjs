// Makes Jest, Vitest, node:test, Mocha and Jasmine run only the tests in tests.txt, or all but those in left-out.txt.
// If a scenario selects tests, this text is appended to seedstorm.cjs, whose functions it wraps.
const LONGEST_NAME = 400;
const isInverted = require("fs").existsSync(`${__dirname}/left-out.txt`);
const listFile = `${__dirname}/${isInverted ? "left-out" : "tests"}.txt`;
const listed = new Set(require("fs").readFileSync(listFile, "utf8").split("\n"));
const withListed = new Set();
listed.forEach((name) => levelsOf(name).forEach((level) => withListed.add(level)));

// The reported names of a test's file, of its groups and of the test itself.
function levelsOf(name) {
  const line = name.replace(/[\t\n\x1e]/g, " ").replace(/\x1b\[[^@-~]*[@-~]|[\x00-\x1f\x7f-\x9f]/g, "");
  const titles = Array.from(line).slice(0, LONGEST_NAME).join("").split(" > ");
  return titles.map((_, index) => titles.slice(0, index + 1).join(" > "));
}

const isListed = (name) => (isInverted ? !listed.has(levelsOf(name).pop()) : levelsOf(name).some((it) => listed.has(it)));
const hasListed = (name) => isListed(name) || (!isInverted && withListed.has(levelsOf(name).pop()));
const wrapped = { send, watchJest, watchVitest, watchNodeTests, mochaNamer, beginJasmine };

// The tests that are left out have no result. Playwright Test and Bruno leave out none.
send = (event, name, ...rest) => {
  const runsAll = runner === "playwright" || runner === "bruno";
  if (runsAll || !name || event === "failed" || hasListed(name)) wrapped.send(event, name, ...rest);
};

// What Jest gets for a file that is not loaded. It does not accept a file without any test.
function skippedFile(testFilePath) {
  const title = "not selected";
  const test = { title, fullName: title, status: "pending", ancestorTitles: [], failureMessages: [] };
  const snapshot = { added: 0, matched: 0, unchecked: 0, uncheckedKeys: [], unmatched: 0, updated: 0 };
  const counts = { numFailingTests: 0, numPassingTests: 0, numPendingTests: 1, numTodoTests: 0 };
  return Object.assign(counts, { testFilePath, testResults: [test], snapshot, openHandles: [], perfStats: {} });
}

watchJest = (runFile) =>
  wrapped.watchJest((...args) => {
    if (runner !== "jest") return runFile(...args);
    const [globalConfig, config, environment, , path] = args;
    const inRoot = inProject(globalConfig.rootDir, relative(globalConfig.rootDir, path));
    const file = (config.displayName ? `${config.displayName.name} ` : "") + inRoot;
    if (!hasListed(file)) {
      send("ready");
      return skippedFile(path);
    }
    const titlesOf = (it) => (it.parent ? [...titlesOf(it.parent), it.name] : [file]);
    const nameOf = namer(titlesOf);
    const prune = guarded((it) => {
      if (it.children) it.children.forEach(prune);
      else if (!isListed(nameOf(it))) it.mode = "skip";
    });
    const handle = environment.handleTestEvent;
    environment.handleTestEvent = (event, state) => {
      if (event.name === "run_start") prune(state.rootDescribeBlock);
      return handle(event, state);
    };
    return runFile(...args);
  });

watchVitest = (state) => {
  if (watchedStates.has(state)) return;
  wrapped.watchVitest(state);
  if (runner !== "vitest") return;
  const titlesOf = (it) =>
    it.filepath ? [it.projectName, inProject(directory, it.name)] : [...titlesOf(it.suite || it.file), it.name];
  const nameOf = namer(titlesOf);
  const prune = guarded((task) => {
    const stays = task.tasks ? task.tasks.filter(prune).length > 0 || !task.tasks.length : isListed(nameOf(task));
    if (!stays) task.mode = "skip";
    return stays;
  });
  state.rpc = new Proxy(state.rpc, {
    get(rpc, key) {
      if (key !== "onCollected") return rpc[key];
      return Object.assign((files, ...rest) => (files.forEach(prune), rpc[key](files, ...rest)), rpc[key]);
    },
  });
};

watchNodeTests = (prototype, file) => {
  wrapped.watchNodeTests(prototype, file);
  const titlesOf = (it) => (it.parent ? [...titlesOf(it.parent), it.name] : [file]);
  const nameOf = namer(titlesOf);
  const prune = guarded((test) => {
    if (!test.parent || test.filtered || test.constructor.name === "TestHook") return;
    // The names of subtests do not have the number of a parent whose title occurs twice.
    const titles = titlesOf(test).join(" > ");
    if (isListed(nameOf(test)) || (hasListed(titles) && !isListed(titles))) return;
    // Skipping a group would cancel its tests, which counts as a failure.
    if (test.constructor.name === "Test") Object.assign(test, { fn() {}, skipped: true, expectedAssertions: 0 });
    Object.assign(test.hooks, { before: [], after: [] });
  });
  const { start } = prototype;
  if (!start) return;
  prototype.start = function (...args) {
    prune(this);
    return start.apply(this, args);
  };
};

// Mocha does not run the hooks of a group that has no tests left.
mochaNamer = (rootSuite) => {
  const nameOf = wrapped.mochaNamer(rootSuite);
  const prune = (suite) => {
    suite.tests = suite.tests.filter((test) => isListed(nameOf(test)));
    suite.suites.forEach(prune);
  };
  prune(rootSuite);
  return nameOf;
};

// Specs with the same name are numbered in the order in which they run, so they all run or none does.
beginJasmine = (env) => {
  const selected = new Set();
  const visit = (titles) => (it) => {
    const own = [...titles, it.description];
    if (it.children) it.children.forEach(visit(own));
    else if (isListed(own.join(" > ")) || isListed(`${own.join(" > ")} (2)`) && !isInverted) selected.add(it.id);
  };
  env.topSuite().children.forEach(visit([]));
  const { specFilter } = env.configuration();
  env.configure({ specFilter: (spec) => selected.has(spec.id) && specFilter(spec) });
  wrapped.beginJasmine(env);
};

// `node --test` has started this process for a file without a listed test.
if (runner === "node" && process.argv[1] && !hasListed(fileName(process.argv[1]))) {
  send("ready");
  process.exit(0);
}
