"""Reports the tests of pytest, unittest and trial to seedstorm. It must load in every version of Python."""
import os
import sys
import time

HERE = os.path.dirname(__file__)
COMMAND = os.environ.get("SEEDSTORM_SUITE", "").partition(":")[0]
# Tests may replace these functions.
CALLS = (os.open, os.write, os.close, os.getpid, time.sleep)
# The id of the process, while a runner reports.
claims = []
hidden_variables = {}
# Holds `random.seed`, until the project seeds that module itself.
reseeders = []
# unittest reports no success for a test with a skipped subtest.
with_passed_subtest = set()


def send(*fields):
    open_file, write, close, getpid, _ = CALLS
    if not claims or claims[0] != getpid():
        return
    fields = [str(field).replace("\t", " ").replace("\n", "\x1e") for field in fields]
    line = "\t".join(["seedstorm-test", COMMAND, "python"] + fields) + "\n"
    try:
        file = open_file(HERE + "/sdk.jsonl", 1)
        write(file, line.encode("utf-8", "replace"))
        close(file)
    except OSError:
        pass  # A test may have used up all file descriptors.


def send_after_output(event):
    """Reports and output take different ways. The sleep lets all earlier output arrive first."""
    try:
        sys.stdout.flush()
    except Exception:
        pass  # A test may have closed or replaced it.
    sleep = CALLS[-1]
    sleep(0.001)
    send(event)


def send_ready():
    """The shared boot ends here, so each run then gets random numbers of its own."""
    send("ready")
    while reseeders:
        reseeders.pop()()


def hide():
    """Hides this file from the programs that tests start."""
    if "SEEDSTORM_SUITE" not in os.environ:
        return
    saved = {name: os.environ.pop(name) for name in ("SEEDSTORM_SUITE", "PYTHONPATH") if name in os.environ}
    hidden_variables.update(saved)
    paths = [path for path in saved.get("PYTHONPATH", HERE).split(":") if path != HERE]
    if paths:
        os.environ["PYTHONPATH"] = ":".join(paths)


def claim():
    """Returns whether this is the outermost runner. If so, its session begins."""
    if claims:
        return False
    hide()
    claims.append(os.getpid())
    send_after_output("open")
    return True


def release():
    send_after_output("close")
    claims.pop()
    os.environ.update(hidden_variables)


def send_report(report):
    details, name = report.longrepr, report.nodeid or "collection"
    if report.failed:
        text = str(details)[-20000:]
        marked = "\n".join(line[1:] for line in text.splitlines() if line.startswith("E  "))
        message = getattr(getattr(details, "reprcrash", None), "message", None) or marked or text
        send("failed", name, message[:4000], text)
    elif report.skipped and not hasattr(report, "wasxfail"):
        send("skipped", name, details[-1].replace("Skipped: ", "", 1) if isinstance(details, (tuple, list)) else "")


def watch_pytest(module):
    class Plugin:
        workers = 0

        def __init__(self):
            self.called = set()
            self.started = 0

        @module.hookimpl(optionalhook=True)
        def pytest_xdist_setupnodes(self, specs):
            self.workers = len(specs)

        @module.hookimpl(optionalhook=True)
        def pytest_xdist_node_collection_finished(self):
            self.workers -= 1
            if not self.workers:
                send_ready()

        @module.hookimpl(tryfirst=True)
        def pytest_runtestloop(self):
            if not self.workers:
                send_ready()

        def pytest_collectreport(self, report):
            send_report(report)

        def pytest_runtest_logstart(self, nodeid):
            self.started += 1
            send("start", nodeid)

        def pytest_runtest_logreport(self, report):
            send_report(report)
            if report.when == "call" and (report.passed or hasattr(report, "wasxfail")):
                self.called.add(report.nodeid)
            elif report.when == "teardown":
                send("passed" if report.nodeid in self.called else "stop", report.nodeid)

        def pytest_sessionfinish(self, session, exitstatus):
            if exitstatus == 5 or session.config.option.collectonly:
                send("empty")
            elif session.testsfailed and self.started < session.testscollected:
                send("abort")
            if session.testsfailed and exitstatus == 2:  # An error in the collection, or `-x` with xdist.
                send("code", 2)

    class Loader:
        @module.hookimpl(hookwrapper=True)
        def pytest_load_initial_conftests(self):
            outcome = yield
            error = outcome.excinfo and outcome.excinfo[1]
            if type(error).__name__ == "ConftestImportFailure" and claim():
                send("failed", os.path.relpath(str(error.path)), error)
                send("code", 4)
                release()

        def pytest_configure(self, config):
            if claim():
                config.add_cleanup(release)
                config.pluginmanager.register(Plugin(), "seedstorm")

    original = module.get_config

    def get_config(*args, **kwargs):
        hide()  # Tests may copy the variables while they are imported.
        config = original(*args, **kwargs)
        config.pluginmanager.register(Loader(), "seedstorm-loader")
        return config

    module.get_config = get_config


def name_of(test):
    name = (test.test_case if type(test).__name__ == "_SubTest" else test).id()
    if type(test).__name__ == "_ErrorHolder":  # Such as "setUpClass (shop.Orders)".
        method, _, owner = name.rstrip(")").partition(" (")
        return owner + "." + method
    return name


def send_error(test, error, detail=""):
    import traceback

    if isinstance(error, tuple):
        frames = ["%s:%s" % (frame.f_code.co_filename, line) for frame, line in traceback.walk_tb(error[2])]
        message = "".join(traceback.format_exception_only(error[0], error[1])).rstrip()
    else:  # Twisted's `Failure`.
        frames = ["%s:%s" % (frame[1], frame[2]) for frame in error.frames]
        message = "%s: %s" % (error.type.__name__, error.getErrorMessage())
    if type(test).__name__ == "_FailedTest":  # Its message is the traceback of an import.
        frames, message = [message], message.splitlines()[-1]
    send("failed", name_of(test), message[:4000] + detail, "\n".join(frames))


def end_subtest(test, part, error):
    if error:
        send_error(test, error, part.id()[len(test.id()):])
    else:
        with_passed_subtest.add(name_of(test))


def end_with_unexpected_success(test, *todo):
    """It is a failure in unittest, but not in trial, which also passes the mark of the test."""
    send("passed" if todo else "failed", name_of(test), "unexpected success")


OBSERVERS = {
    "startTest": lambda test: send("start", name_of(test)),
    "stopTest": lambda test: send("passed" if name_of(test) in with_passed_subtest else "stop", name_of(test)),
    "addSuccess": lambda test: send("passed", name_of(test)),
    "addExpectedFailure": lambda test, *details: send("passed", name_of(test)),
    "addUnexpectedSuccess": end_with_unexpected_success,
    "addSkip": lambda test, reason: send("skipped", name_of(test), reason),
    "addError": send_error,
    "addFailure": send_error,
    "addSubTest": end_subtest,
}


def observed(method, observer):
    def call(*args, **kwargs):
        try:
            observer(*(args + tuple(kwargs.values())))
        except Exception:
            pass  # An unusual test object must not stop the runner, whose exit code still counts.
        return method(*args, **kwargs)

    return call


def watch_random(module):
    if hasattr(module, "seed") and hasattr(module, "setstate"):
        reseeders.append(module.seed)
        for name in ("seed", "setstate"):
            wrapper = observed(getattr(module, name), lambda *args: reseeders.clear())
            # pickle finds a function by these names.
            wrapper.__module__, wrapper.__name__, wrapper.__qualname__ = "random", name, name
            setattr(module, name, wrapper)


def count_tests(suite):
    """Returns 0 for a suite that cannot count, such as one with a plain function."""
    try:
        return suite.countTestCases()
    except AttributeError:
        return 0


def watch_runner(runner):
    """Observes a class that has the methods of unittest's `TextTestRunner`."""
    hide()
    original = runner.run

    def run(self, test, *args, **kwargs):
        if not claim():
            return original(self, test, *args, **kwargs)
        # The instances of trial's runners accept no new attribute.
        own, make_result = type(self), type(self)._makeResult

        def make_observed_result(self):
            own._makeResult = make_result  # A test may start another runner.
            result = make_result(self)
            inner = getattr(result, "_originalReporter", result)  # `trial --unclean-warnings` drops some errors.
            for name, observer in OBSERVERS.items():
                if hasattr(inner, name):
                    setattr(inner, name, observed(getattr(inner, name), observer))
            return result

        own._makeResult = make_observed_result
        send_ready()
        try:
            count = count_tests(test)  # trial removes each test from its suite.
            result = original(self, test, *args, **kwargs)
            if getattr(result, "shouldStop", False) and result.testsRun < count:
                send("abort")
            return result
        finally:
            own._makeResult = make_result
            release()

    runner.run = run


class Finder:
    """Changes a module once it has been imported."""

    waiting = {
        "_pytest.config": watch_pytest,
        "unittest.runner": lambda module: watch_runner(module.TextTestRunner),
        "twisted.trial.runner": lambda module: watch_runner(module.TrialRunner),
        "twisted.trial._dist.disttrial": lambda module: watch_runner(module.DistTrialRunner),
        "random": watch_random,
    }

    def find_spec(self, name, path=None, target=None):
        watch = self.waiting.pop(name, None)
        if not watch:
            return None
        from importlib.machinery import PathFinder, SourceFileLoader

        class WatchingLoader(SourceFileLoader):
            def exec_module(self, module):
                SourceFileLoader.exec_module(self, module)
                watch(module)

        spec = PathFinder.find_spec(name, path)
        if not spec or type(spec.loader) is not SourceFileLoader:
            return None
        spec.loader = WatchingLoader(name, spec.origin)
        return spec


if COMMAND and sys.version_info >= (3, 5):
    sys.meta_path.insert(0, Finder())
    if "random" in sys.modules:
        Finder.waiting.pop("random")(sys.modules["random"])

# This file hides the one of the installation or the project, which must still run.
sys.path[:] = [path for path in sys.path if path != HERE]
own = sys.modules.pop("sitecustomize")
try:
    import sitecustomize  # noqa: F401
except ImportError:
    pass
finally:
    sys.modules.setdefault("sitecustomize", own)
