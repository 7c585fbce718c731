"""Makes pytest and unittest run only the tests in tests.txt, or all but those in left-out.txt.

It is loaded only if a scenario selects tests.
"""

import os

DIRECTORY = "/run/antithesis/"
IS_INVERTED = os.path.exists(DIRECTORY + "left-out.txt")
LONGEST_NAME = 400
FIXTURES = ("setUpClass", "tearDownClass", "setUpModule", "tearDownModule")
IN_WORKER = """
import _pytest.config
scope = {}
with open("/run/antithesis/select.txt") as file:
    exec(file.read(), scope)
scope["select_in_pytest"](_pytest.config)
"""
# The outermost runner, while it runs. A runner that a test starts keeps all of its tests.
running = []


def listed_names():
    with open(DIRECTORY + ("left-out.txt" if IS_INVERTED else "tests.txt"), "rb") as file:
        return set(file.read().decode("utf-8").split("\n"))


def is_listed(name, names, separators):
    """Whether this test runs. A list of the tests that run may have its class or its file instead."""
    import re

    name = re.sub("\x1b\\[[^@-~]*[@-~]|[\x00-\x1f\x7f-\x9f]", "", re.sub("[\t\n\x1e]", " ", name))[:LONGEST_NAME]
    if IS_INVERTED:
        return name not in names
    return name in names or any(name[: match.start()] in names for match in re.finditer(separators, name))


def select_in_pytest(module):
    class Plugin:
        @module.hookimpl(trylast=True)
        def pytest_collection_modifyitems(self, config, items):
            names, kept, dropped = listed_names(), [], []
            for item in items:
                (kept if is_listed(item.nodeid, names, r"::|\[") else dropped).append(item)
            items[:] = kept
            config.hook.pytest_deselected(items=dropped)

        @module.hookimpl(optionalhook=True)
        def pytest_xdist_newgateway(self, gateway):
            gateway.remote_exec(IN_WORKER).waitclose()

        def pytest_sessionstart(self, session):
            # A few tests cannot reach the coverage that the whole suite must have.
            options = getattr(session.config.pluginmanager.get_plugin("_cov"), "options", None)
            if options:
                options.cov_fail_under = 0

        def pytest_sessionfinish(self, session, exitstatus):
            # A script may go on to another runner, which has the listed tests.
            if exitstatus == 5:
                session.exitstatus = 0

    class Loader:
        def pytest_configure(self, config):
            if not running:
                running.append(config)
                config.add_cleanup(running.pop)
                config.pluginmanager.register(Plugin(), "seedstorm-selection")

    original = module.get_config

    def get_config(*args, **kwargs):
        config = original(*args, **kwargs)
        config.pluginmanager.register(Loader(), "seedstorm-selection-loader")
        return config

    module.get_config = get_config


def prune(test, names):
    """Removes the other tests from a suite. Returns whether anything is left."""
    # Django's parallel suite has `subsuites`.
    parts = getattr(test, "subsuites", getattr(test, "_tests", None))
    if isinstance(parts, list) and not hasattr(test, "id"):
        parts[:] = [part for part in parts if prune(part, names)]
        return bool(parts)
    # A module that cannot be imported may have a listed test.
    if type(test).__name__ == "_FailedTest" and any(test._testMethodName + "." in name for name in names):
        return True
    return not hasattr(test, "id") or is_listed(test.id(), names, r"\.")


def select_in_unittest(module):
    original = module.TextTestRunner.run

    def run(self, test):
        if running:
            return original(self, test)
        has_any = prune(test, {name.rpartition(".")[0] if name.endswith(FIXTURES) else name for name in listed_names()})
        running.append(self)
        try:
            result = original(self, test)
        finally:
            running.pop()
        if not has_any:
            result.testsRun = 1  # This avoids exit code 5, as for pytest.
        return result

    module.TextTestRunner.run = run


def install(waiting):
    """Extends what sitecustomize.py does after the import of each runner."""
    for name, select in (("_pytest.config", select_in_pytest), ("unittest.runner", select_in_unittest)):
        if name in waiting:
            waiting[name] = lambda module, steps=(waiting[name], select): [step(module) for step in steps]
