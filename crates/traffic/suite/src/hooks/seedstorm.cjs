// Reports the tests of Jest, Vitest, node:test, Mocha, Jasmine, Playwright Test and Bruno to seedstorm.
// It must load in old versions of Node.js too.
"use strict";
const { openSync, writeSync, closeSync } = require("fs");
const { join, relative } = require("path");
const Module = require("module");

const [, command, root] = /^(\d+):(.*)/.exec(process.env.SEEDSTORM_SUITE) || [];
const directory = guarded(() => process.cwd())();
let runner;
let hasFailed = false;
// The last uncaught exception, and in node:test the first error that belongs to no running test.
let uncaught, lateError;

// A runner whose internals have changed must still work. Its output and its exit code then count.
function guarded(observer) {
  return (first, second) => {
    try {
      return observer(first, second);
    } catch (error) {
      return undefined;
    }
  };
}

const write = guarded((line) => {
  const file = openSync(`${__dirname}/sdk.jsonl`, "a");
  writeSync(file, line);
  closeSync(file);
});

function send(...fields) {
  const texts = fields.map((field) => String(field || "").slice(0, 20000).replace(/\t/g, " ").replace(/\n/g, "\x1e"));
  write(`seedstorm-test\t${command}\tnode\t${texts.join("\t")}\n`);
}

function sendError(name, error, place) {
  const describe = (it) => [it.name, it.message || it.code].filter(Boolean).join(": ") || it.stack || String(it);
  const message = [error, error && error.cause].filter(Boolean).map(describe).join("\n");
  hasFailed = true;
  send("failed", name, message, `${(error && error.stack) || message}\n${place || ""}`, error && error === uncaught);
}

// Returns whether this is the outermost runner, and hides this file from the programs that its tests start.
function claim(name, env = process.env) {
  delete env.SEEDSTORM_SUITE;
  env.NODE_OPTIONS = (env.NODE_OPTIONS || "").replace(`--require=${__filename}`, "").trim();
  if (!env.NODE_OPTIONS) delete env.NODE_OPTIONS;
  if (!runner) process.on("uncaughtExceptionMonitor", (error) => (uncaught = error));
  runner = runner || name;
  return runner === name;
}

// The workspaces of a project may have files of the same name, so a name begins at the directory of the command.
function inProject(base, file) {
  return root && `${base}`.startsWith(`${root}/`) ? join(relative(root, base), file) : file;
}

const fileName = (path) => path && inProject(directory, relative(directory, path));

// Returns a function that names tests by their titles. It numbers those whose titles are the same.
function namer(titlesOf) {
  const [names, counts] = [new WeakMap(), new Map()];
  return (test) => {
    if (!names.has(test)) {
      const name = titlesOf(test).filter(Boolean).join(" > ");
      counts.set(name, (counts.get(name) || 0) + 1);
      names.set(test, counts.get(name) > 1 ? `${name} (${counts.get(name)})` : name);
    }
    return names.get(test);
  };
}

function watchJest(runFile) {
  return async (...args) => {
    if (!claim("jest")) return runFile(...args);
    const [globalConfig, config, environment, , path] = args;
    guarded(() => claim("jest", environment.global.process.env))();
    const inRoot = inProject(globalConfig.rootDir, relative(globalConfig.rootDir, path));
    const file = (config.displayName ? `${config.displayName.name} ` : "") + inRoot;
    const titlesOf = (it) => (it.parent ? [...titlesOf(it.parent), it.name] : [file]);
    const nameOf = namer(titlesOf);
    const observe = guarded(({ name, test }) => {
      const event = { test_start: "start", test_retry: "retry", test_skip: "skipped", test_todo: "skipped" }[name];
      if (name === "run_start") send("ready");
      else if (event) send(event, nameOf(test));
      else if (name === "test_done" && !test.errors.length) send("passed", nameOf(test));
      else if (name === "test_done") {
        const [error, origin] = [].concat(test.errors[0]);
        sendError(nameOf(test), error, origin && origin.stack);
      }
    });
    const handle = environment.handleTestEvent;
    environment.handleTestEvent = (event, state) => {
      // The project's own environment may change the result.
      const handled = handle && handle.call(environment, event, state);
      return handled && handled.then ? handled.then(() => observe(event)) : observe(event);
    };
    try {
      const result = await runFile(...args);
      if (result.testExecError) guarded(sendError)(file, result.testExecError);
      return result;
    } catch (error) {
      guarded(sendError)(file, error);
      throw error;
    }
  };
}

const watchedStates = new WeakSet();

// A worker of Vitest has a global state, with its current test and its connection to the main process.
function watchVitest(state) {
  if (!claim("vitest") || watchedStates.has(state)) return;
  watchedStates.add(state);
  const open = new Map();
  const titlesOf = (it) =>
    it.filepath ? [it.projectName, inProject(directory, it.name)] : [...titlesOf(it.suite || it.file), it.name];
  const nameOf = namer(titlesOf);
  const finish = (task) => {
    if (!task || !open.has(task.id)) return;
    const { state: status = task.mode, errors = [], duration, note } = task.result || {};
    const isSkipped = status === "skip" || status === "todo";
    // A test without a duration may still be tried again.
    if (task.tasks ? status !== "fail" || !errors.length : !isSkipped && duration === undefined) return;
    open.delete(task.id);
    if (status === "fail") sendError(nameOf(task), errors[0]);
    else send(isSkipped ? "skipped" : "passed", nameOf(task), note);
  };
  const collect = (task) => {
    open.set(task.id, task);
    if (task.tasks) task.tasks.forEach(collect);
    else nameOf(task);
    finish(task);
  };
  const observers = new Map([
    ["onCollected", guarded((files) => (send("ready"), files.forEach(collect)))],
    ["onTaskUpdate", guarded((packs) => packs.forEach(([id]) => finish(open.get(id))))],
  ]);
  state.rpc = new Proxy(state.rpc, {
    get(rpc, key) {
      if (!observers.has(key)) return rpc[key];
      const call = (...args) => {
        observers.get(key)(args[0]);
        return rpc[key](...args);
      };
      return Object.assign(call, rpc[key]);
    },
  });
  let current = state.current;
  const set = guarded((task) => {
    const previous = current;
    current = task;
    finish(previous);
    if (task && !task.tasks && open.has(task.id)) send("start", nameOf(task));
  });
  Object.defineProperty(state, "current", { get: () => current, set, configurable: true, enumerable: true });
}

function watchNodeTests(prototype, file) {
  const titlesOf = (it) => (it.parent ? [...titlesOf(it.parent), it.name] : [file]);
  const nameOf = namer(titlesOf);
  const isTest = (it) => it.constructor.name === "Test" && it.parent && !it.filtered;
  let isReady = false;
  const begin = guarded((test) => {
    if (!isReady) send("ready");
    isReady = true;
    if (isTest(test)) send("start", nameOf(test));
  });
  // The root stands for the file. It has the errors of global hooks, and a diagnostic for each late error.
  const endRoot = ({ error, diagnostics }) => {
    const late = diagnostics.find((it) => /^Error: .* asynchronous activity /.test(it));
    if (late) lateError = (late.includes("uncaughtException") && uncaught) || late;
    else if (error && error.failureType === "hookFailed") lateError = error.cause;
  };
  const end = guarded((test) => {
    if (!test.parent && test.constructor.name === "Test") endRoot(test);
    if (!test.parent || test.filtered || test.constructor.name === "TestHook") return;
    const { error, loc } = test;
    if (test.skipped || test.isTodo) send("skipped", nameOf(test), test.message);
    else if (!test.passed && error && error.failureType !== "subtestsFailed") {
      sendError(nameOf(test), error.cause || error, loc && `${loc.file}:${loc.line}`);
    } else if (isTest(test)) send(test.passed ? "passed" : "stop", nameOf(test));
  });
  const { run, postRun } = prototype;
  if (!run || !postRun) return;
  prototype.run = function (...args) {
    begin(this);
    return run.apply(this, args);
  };
  prototype.postRun = function (...args) {
    const result = postRun.apply(this, args);
    end(this);
    return result;
  };
}

// This process runs one file for `node --test`. The class of tests is not exported, but each is an async resource.
function watchNodeFile() {
  claim("node");
  const file = fileName(process.argv[1]);
  let hasTests = false;
  const hook = require("async_hooks").createHook({
    init(id, type, trigger, resource) {
      if (type !== "Test" || hasTests) return;
      hasTests = true;
      hook.disable();
      guarded(watchNodeTests)(Object.getPrototypeOf(resource), file);
    },
  });
  hook.enable();
  const end = (code) => {
    const hasOwnError = code && (!hasFailed || lateError || code !== 1);
    if (hasOwnError) sendError(file, lateError || uncaught || `the file exited with code ${code}`);
    else if (!hasTests) ["start", "passed"].forEach((event) => send(event, file));
  };
  process.on("exit", guarded(end));
}

// Returns a function that names the tests and groups below the root suite of Mocha.
function mochaNamer(suite) {
  const nameOf = namer((test) => [fileName(test.file), ...test.titlePath()]);
  suite.eachTest(nameOf);
  // Each further attempt is a copy of the test.
  return (it) => (it.tests ? [fileName(it.file), ...it.titlePath()].join(" > ") : nameOf(it._retriedTest || it));
}

// Mocha announces a result before the `afterEach` hooks, which can still fail. So a test ends with the next step.
function watchMochaRun(run) {
  const nameOf = mochaNamer(run.suite);
  let current, result, file;
  let started = 0;
  run.suite.eachTest((test) => (file = file || test.file));
  const finish = () => {
    if (result) send(result, nameOf(current));
    current = result = undefined;
  };
  const begin = (test) => {
    if (test === current) return;
    finish();
    if (!test._retriedTest) started++;
    [current, result, file] = [test, "stop", test.file];
    send("start", nameOf(test));
  };
  const fail = (it, error) => {
    const owner = it.type === "test" ? it : current || it.parent;
    if (owner === current) result = undefined;
    sendError(owner.root ? fileName(file) || it.title : nameOf(owner), error);
  };
  const observers = {
    test: begin,
    pass: () => (result = result && "passed"),
    pending: (test) => (begin(test), (result = "skipped")),
    fail,
    hook: (hook) => hook.title.startsWith('"after all"') && finish(),
    suite: finish,
    "suite end": finish,
    end: () => {
      finish();
      if (run.failures && run.suite.bail() && started < run.total) send("abort");
      send("close");
    },
  };
  Object.keys(observers).forEach((event) => run.prependListener(event, guarded(observers[event])));
  send("ready");
}

// If one file cannot be loaded, Mocha runs no test. With `--parallel`, the other files still run.
function watchMochaFiles({ prototype }) {
  const { loadFilesAsync } = prototype;
  if (!loadFilesAsync || process.env.MOCHA_WORKER_ID) return;
  prototype.loadFilesAsync = function (...args) {
    const loading = loadFilesAsync.apply(this, args);
    loading.catch(() => runner || send("abort"));
    return loading;
  };
}

// With `--parallel`, only the workers call this method, once for each file.
function watchMocha({ Runner: { prototype } }) {
  const { run } = prototype;
  let isRunning = false;
  const watch = guarded((it) => {
    // A test may run Mocha itself.
    if (isRunning || !claim("mocha")) return;
    isRunning = true;
    it.prependOnceListener("start", guarded(() => watchMochaRun(it)));
    it.prependOnceListener("end", () => (isRunning = false));
  });
  prototype.run = function (...args) {
    watch(this);
    return run.apply(this, args);
  };
}

// The results have no file, and name the groups of a test only in one string.
function jasmineReporter() {
  const [groups, names, counts] = [[], new Map(), new Map()];
  const isUncaught = ({ message }) => uncaught && uncaught.message && message.includes(uncaught.message);
  const fail = (name, { failedExpectations: [it] = [] }) => it && send("failed", name, it.message, it.stack, isUncaught(it));
  const observers = {
    // These are its exit codes for failed tests, in old and in new versions.
    jasmineStarted: () => (["1", "3"].forEach((code) => send("code", code)), openSession()),
    jasmineDone: (result) => fail("jasmine", result),
    suiteStarted: ({ description }) => groups.push(description),
    suiteDone: (result) => (fail(groups.join(" > "), result), groups.pop()),
    specStarted: ({ id, description }) => {
      const name = [...groups, description].join(" > ");
      counts.set(name, (counts.get(name) || 0) + 1);
      names.set(id, counts.get(name) > 1 ? `${name} (${counts.get(name)})` : name);
      send("start", names.get(id));
    },
    specDone: (result) => {
      const [name, event] = [names.get(result.id), { passed: "passed", excluded: "stop" }[result.status]];
      if (result.status === "failed") fail(name, result);
      else send(event || "skipped", name, result.pendingReason);
    },
  };
  // Jasmine would wait for a reporter that takes a second argument.
  const entries = Object.keys(observers).map((event) => ({ [event]: (it) => void guarded(observers[event])(it) }));
  return Object.assign({}, ...entries);
}

function beginJasmine(env) {
  env.addReporter(jasmineReporter());
}

// Helpers may remove all reporters, so this one is added last. Jasmine 7 freezes its `env`, so its runner gets another.
function watchJasmine({ prototype }) {
  const { execute } = prototype;
  const watch = guarded((jasmine) => {
    if (runner || !claim("jasmine")) return;
    const { env } = jasmine;
    const get = (_, key) => {
      if (key === "execute") return (...args) => (guarded(beginJasmine)(env), env.execute(...args));
      return typeof env[key] === "function" ? env[key].bind(env) : env[key];
    };
    jasmine.env = new Proxy({}, { get, set: (_, key, value) => Reflect.set(env, key, value) });
  });
  prototype.execute = function (...args) {
    watch(this);
    return execute.apply(this, args);
  };
}

// A worker of Playwright Test tells the main process about each test, before its fixtures and after their teardown.
function watchPlaywright(globals) {
  const post = process.send;
  if (!post) return;
  let name;
  const begin = ({ config, project, titlePath: [file, ...titles], repeatEachIndex, retry }) => {
    if (!name) openSession();
    name = [project.name, fileName(join(config.rootDir, file)), ...titles].filter(Boolean).join(" > ");
    if (repeatEachIndex) name += ` (${repeatEachIndex + 1})`;
    if (retry) send("retry", name);
    send("start", name);
  };
  const end = ({ status, expectedStatus, errors, annotations = [] }) => {
    const skip = annotations.find((it) => it.type === "skip" || it.type === "fixme");
    const message = errors.map((it) => it.message || it.value).join("\n") || `the test ${status} unexpectedly`;
    if (status === "skipped" || status === "interrupted") send("skipped", name, skip && skip.description);
    else if (status === expectedStatus) send("passed", name);
    else send("failed", name, message, errors.map((it) => it.stack).join("\n"));
  };
  const observe = guarded(({ params: { method, params } }) => {
    if (method === "testBegin" && claim("playwright")) begin(globals.currentTestInfo());
    else if (method === "testEnd" && name) end(params);
  });
  process.send = function (...args) {
    observe(args[0]);
    return post.apply(this, args);
  };
}

const BRUNO_CHECKS = ["preRequestTestResults", "assertionResults", "postResponseTestResults", "testResults"];

function sendBrunoResult(name, result) {
  const failed = [].concat(...BRUNO_CHECKS.map((key) => result[key] || [])).filter((it) => it.status === "fail");
  const lines = failed.map((it) => `${it.description || `${it.lhsExpr} ${it.rhsExpr}`}: ${it.error}`);
  if (result.error && !result.skipped) sendError(name, result.error);
  else if (failed.length) send("failed", name, `assertion failed: ${lines.join("\n")}`);
  else send(result.skipped ? "skipped" : "passed", name);
}

// Each request file is a test. A request that its script sends is a part of it, and has the same runtime variables.
function watchBruno(exports) {
  const { runSingleRequest } = exports;
  const busy = new Set();
  const begin = guarded(({ pathname }, variables) => {
    if (!pathname || busy.has(variables)) return undefined;
    if (!runner) openSession();
    if (!claim("bruno")) return undefined;
    busy.add(variables);
    send("start", fileName(pathname));
    return fileName(pathname);
  });
  exports.runSingleRequest = async (...args) => {
    const [request, , variables] = args;
    const name = begin(request, variables);
    const result = await runSingleRequest(...args);
    if (name && busy.delete(variables)) guarded(sendBrunoResult)(name, result);
    return result;
  };
}

// For a runner whose tests go on until its process ends.
function openSession() {
  process.on("exit", () => send("close"));
  send("ready");
}

// The paths of modules, and the functions that get their exports.
const WATCHERS = [
  [/\/mocha\/lib\/mocha\.c?js$/, watchMocha],
  [/\/mocha\/lib\/mocha\.c?js$/, watchMochaFiles],
  [/\/jasmine\/lib\/jasmine\.js$/, watchJasmine],
  [/\/(playwright|@playwright\/test)\/lib\/(common\/)?globals\.js$/, watchPlaywright],
  [/\/@usebruno\/cli\/src\/runner\/run-single-request\.js$/, watchBruno],
];

function install() {
  if (process.env.NODE_TEST_CONTEXT) return watchNodeFile();
  // Some reporters print no summary that would end the session.
  if (process.execArgv.includes("--test")) process.on("exit", () => send("close"));
  if (process.env.VITEST) {
    Object.defineProperty = new Proxy(Object.defineProperty, {
      apply(define, self, args) {
        if (args[1] === "__vitest_worker__") guarded(watchVitest)(args[2].value);
        return define(args[0], args[1], args[2]);
      },
    });
    return;
  }
  const load = Module.prototype.load;
  Module.prototype.load = function (path, ...rest) {
    const result = load.call(this, path, ...rest);
    for (const [pattern, watch] of WATCHERS) if (pattern.test(path)) guarded(watch)(this.exports);
    if (/\/jest-circus\/(build\/)?runner\.js$/.test(path)) {
      const runFile = this.exports.default || this.exports;
      if (typeof runFile === "function") {
        const watched = watchJest(runFile);
        this.exports = runFile === this.exports ? watched : { __esModule: true, default: watched };
      }
    }
    return result;
  };
}

if (command) guarded(install)();
