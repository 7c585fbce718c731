"""Reports the tests of pytest and unittest to seedstorm. It must load in every version of Python."""
import os
import sys

HERE = os.path.dirname(__file__)
COMMAND = os.environ.get("SEEDSTORM_SUITE")
# Tests may replace these functions.
CALLS = (os.open, os.write, os.close, os.getpid)
# The id of the process and its original variables, while a runner reports.
claims = []


def send(*fields):
    open_file, write, close, getpid = CALLS
    if not claims or claims[0][0] != getpid():
        return
    fields = [str(field).replace("\t", " ").replace("\n", "\x1e") for field in fields]
    line = "\t".join(["seedstorm-test", COMMAND, "python"] + fields) + "\n"
    try:
        file = open_file(HERE + "/sdk.jsonl", 1)
        write(file, line.encode("utf-8", "replace"))
        close(file)
    except OSError:
        pass  # A test may have used up all file descriptors.


def claim():
    """Returns whether this is the outermost runner. If so, hides this file from the programs that its tests start."""
    if claims:
        return False
    saved = {name: os.environ.pop(name) for name in ("SEEDSTORM_SUITE", "PYTHONPATH") if name in os.environ}
    claims.append((os.getpid(), saved))
    paths = [path for path in saved.get("PYTHONPATH", HERE).split(":") if path != HERE]
    if paths:
        os.environ["PYTHONPATH"] = ":".join(paths)
    return True


def release():
    os.environ.update(claims.pop()[1])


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

        @module.hookimpl(optionalhook=True)
        def pytest_xdist_setupnodes(self, specs):
            self.workers = len(specs)

        @module.hookimpl(optionalhook=True)
        def pytest_xdist_node_collection_finished(self):
            self.workers -= 1
            if not self.workers:
                send("ready")

        @module.hookimpl(tryfirst=True)
        def pytest_runtestloop(self):
            if not self.workers:
                send("ready")

        def pytest_collectreport(self, report):
            send_report(report)

        def pytest_runtest_logstart(self, nodeid):
            send("start", nodeid)

        def pytest_runtest_logreport(self, report):
            send_report(report)
            if report.when == "call" and (report.passed or hasattr(report, "wasxfail")):
                self.called.add(report.nodeid)
            elif report.when == "teardown":
                send("passed" if report.nodeid in self.called else "stop", report.nodeid)

        def pytest_sessionfinish(self, exitstatus):
            if exitstatus == 5:
                send("empty")

    class Loader:
        def pytest_configure(self, config):
            if claim():
                config.add_cleanup(release)
                config.pluginmanager.register(Plugin(), "seedstorm")

    original = module.get_config

    def get_config(*args, **kwargs):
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

    frames = ["%s:%s" % (frame.f_code.co_filename, line) for frame, line in traceback.walk_tb(error[2])]
    message = "".join(traceback.format_exception_only(error[0], error[1])).rstrip()
    if type(test).__name__ == "_FailedTest":  # Its message is the traceback of an import.
        frames, message = [message], message.splitlines()[-1]
    send("failed", name_of(test), message[:4000] + detail, "\n".join(frames))


OBSERVERS = {
    "startTest": lambda test: send("start", name_of(test)),
    "stopTest": lambda test: send("stop", name_of(test)),
    "addSuccess": lambda test: send("passed", name_of(test)),
    "addExpectedFailure": lambda test, error: send("passed", name_of(test)),
    "addUnexpectedSuccess": lambda test: send("failed", name_of(test), "unexpected success"),
    "addSkip": lambda test, reason: send("skipped", name_of(test), reason),
    "addError": send_error,
    "addFailure": send_error,
    "addSubTest": lambda test, part, error: error and send_error(test, error, part.id()[len(test.id()):]),
}


def observed(method, observer):
    def call(*args, **kwargs):
        try:
            observer(*(args + tuple(kwargs.values())))
        except Exception:
            pass  # An unusual test object must not stop the runner, whose exit code still counts.
        return method(*args, **kwargs)

    return call


def watch_unittest(module):
    original = module.TextTestRunner.run

    def run(self, test):
        if not claim():
            return original(self, test)
        make_result = self._makeResult

        def make_observed_result():
            result = make_result()
            for name, observer in OBSERVERS.items():
                if hasattr(result, name):
                    setattr(result, name, observed(getattr(result, name), observer))
            return result

        self._makeResult = make_observed_result
        send("ready")
        try:
            return original(self, test)
        finally:
            self._makeResult = make_result
            release()

    module.TextTestRunner.run = run


class Finder:
    """Changes the module of a runner once it has been imported."""

    waiting = {"_pytest.config": watch_pytest, "unittest.runner": watch_unittest}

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

# This file hides the one of the installation or the project, which must still run.
sys.path[:] = [path for path in sys.path if path != HERE]
own = sys.modules.pop("sitecustomize")
try:
    import sitecustomize  # noqa: F401
except ImportError:
    pass
finally:
    sys.modules.setdefault("sitecustomize", own)
