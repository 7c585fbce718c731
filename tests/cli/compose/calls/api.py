"""Each route mishandles a failed call in one way, unless FIXED is set."""
import _thread
import os
import time

from web import FIXED, call, serve

state = {"free": 5, "has_failed": False}


def put_notes(key):
    try:
        return call("store", f"PUT /keys/{key}"), b"{}"
    except OSError:
        state["has_failed"] = True
        return 200, {"1": b'{"success": false}', "page": b"<p>Try again"}.get(os.environ.get("FIXED"), b"{}")


def get_notes(key):
    return call("store", f"GET /keys/{key}")


def put_drafts(key):
    """Ignores the error of its write, but not that of the read which follows."""
    try:
        call("store", f"PUT /keys/{key}")
    except OSError:
        if FIXED:
            raise
    call("store", f"GET /keys/{key}")
    return 200


def put_pages(key):
    """Is correct: it shows an error on its page."""
    try:
        return call("store", f"PUT /keys/{key}"), b"<p>Saved"
    except OSError:
        return 200, b"<p>Try again"


def put_batches(key):
    """Is correct: it has a result or an error for each item."""
    try:
        return call("store", f"PUT /keys/{key}"), b'[{"stored": 1}]'
    except OSError:
        return 200, b'[{"problem": {"message": "no store"}}]'


def put_pings(key):
    """Never answers after a failure."""
    try:
        return call("store", f"PUT /keys/{key}")
    except OSError:
        return time.sleep(1000)


def get_alerts():
    """Gives the next client a server error after a failed call."""
    has_failed, state["has_failed"] = state["has_failed"], False
    return 500 if has_failed else 200


def put_sessions(key):
    try:
        return call("store", f"PUT /keys/{key}")
    except OSError:
        return 503 if FIXED else 401


def put_reports(key):
    try:
        return call("store", f"PUT /keys/{key}")
    except OSError:
        print("giving up", flush=True)
        return 503 if FIXED else os._exit(3)


def put_images(key):
    try:
        return call("store", f"PUT /keys/{key}")
    except OSError:
        return 503 if FIXED else os.abort()


def put_locks(key):
    """Keeps its lock after a failure, although the store is reachable again."""
    was_locked, state["is_locked"] = state.get("is_locked"), True
    status = call("store", f"PUT /keys/{key}")
    state["is_locked"] = was_locked
    return 503 if was_locked else status


def put_letters(key):
    """Is correct: it stores each letter after a delay that varies, and tries until that works."""
    def store():
        time.sleep(1 + int(key) % 7)
        while True:
            try:
                if call("store", f"PUT /keys/{key}") == 200:
                    return
            except OSError:
                time.sleep(1)

    _thread.start_new_thread(store, ())
    return 202


def put_uploads(key):
    """Leaks one of five slots with each failure."""
    assert state["free"]
    state["free"] -= not FIXED
    status = call("store", f"PUT /keys/{key}")
    state["free"] += not FIXED
    return status


serve(globals())
