# SPDX-License-Identifier: Apache-2.0
"""control.py started|reload|await-reload|stop: the commands of entry.service for the running HAProxy."""

import contextlib
import os
import re
import signal
import sys
import time
from typing import Callable

import handover
import proxy
from common import Failure, run

LOAD_S = 30  # the longest wait for HAProxy to load a configuration; 500 certificates take it a second or two
NOTICE_S = 3  # for so long after fleet has withdrawn an endpoint, its port still belongs to the same service
REQUEST_S = 25  # a stop waits for the requests that are younger than this
PAUSE_S = 0.1


def wait_until(condition: Callable[[], object], timeout_s: float) -> bool:
    deadline = time.monotonic() + timeout_s
    while not condition():
        if time.monotonic() >= deadline:
            return False
        time.sleep(PAUSE_S)
    return True


def test() -> None:
    faults = proxy.find_silent_ports()
    if faults:
        raise Failure("\n".join(faults))


def order_stop_after_reload() -> None:
    """systemd skips ExecStop= if a stop or restart comes during a reload. This unit has no process; it stops first, and waits for the reload to end."""
    settings = ("PartOf=entry.service", "After=entry.service", "StartLimitIntervalSec=0", "IgnoreOnIsolate=yes",
                f"ExecStop=-{sys.executable} -B {__file__} await-reload")
    with contextlib.suppress(Failure):  # it outlasts a restart
        run("systemd-run", "--quiet", "--collect", "--no-block", "--remain-after-exit", "--unit=fleet-entry-stop",
            "--description=fleet's entry: lets a reload end before a stop", *("--property=" + setting for setting in settings), "true")


def await_reload() -> None:
    wait_until(lambda: run("systemctl", "show", "--value", "--property=ActiveState", "entry.service").strip() != b"reloading", 2 * LOAD_S)


def started() -> None:
    test()
    order_stop_after_reload()


def reload() -> None:
    """HAProxy misses the signal while it is loading, which is when its master does not answer."""
    wait_until(proxy.list_workers, LOAD_S)
    former = proxy.current_worker()
    os.kill(int(os.environ["MAINPID"]), signal.SIGUSR2)
    if not wait_until(lambda: proxy.current_worker() not in (former, None), LOAD_S):
        raise Failure(f"HAProxy has not loaded its new configuration within {LOAD_S} s")
    test()


def has_requests(worker: int) -> bool:
    """A stop does not wait for idle connections, or for WebSockets and streams that may never end."""
    ages = re.findall(r" fe=https? .* age=(\d+)s ", proxy.ask_worker(worker, "show sess"))
    return any(int(age_s) < REQUEST_S for age_s in ages)


def hand_over(current: int) -> bool:
    """In a restart, have a temporary proxy serve the ports. Return whether it does."""
    try:
        if not handover.is_restarting():
            return False
        handover.start_temporary()
    except Failure as error:
        print(f"Cannot start a temporary proxy, so the ports are closed during the restart: {error}")
        return False
    return wait_until(lambda: proxy.current_worker() not in (current, None), LOAD_S)


def stop() -> None:
    """Give up the ports, and let requests finish. Then systemd ends what is left. routes.cfg explains proc.stop."""
    current, workers = proxy.current_worker(), proxy.list_workers()
    if not current:
        return

    def is_idle() -> bool:
        return not any(map(has_requests, workers))

    if current in workers and hand_over(current):
        os.kill(current, signal.SIGUSR1)
        # Each kept connection ends with its next answer. Those that are in use get the time for that.
        if not wait_until(lambda: not proxy.list_workers(), NOTICE_S):
            wait_until(is_idle, 2 * REQUEST_S)
        return

    for worker in workers:
        proxy.ask_worker(worker, f"set var proc.stop str({'serve' if worker == current else 'close'})")
    time.sleep(PAUSE_S)  # for requests on their way to the inner frontend, which closes, too
    with contextlib.suppress(ProcessLookupError):
        os.kill(current, signal.SIGUSR1)
    time.sleep(3 * PAUSE_S)  # for connections in their handshake
    if not wait_until(is_idle, NOTICE_S - 1):
        proxy.ask_worker(current, "set var proc.stop str(close)")
        wait_until(is_idle, REQUEST_S)


if __name__ == "__main__":
    try:
        {"started": started, "reload": reload, "await-reload": await_reload, "stop": stop}[sys.argv[1]]()
    except Failure as failure:
        sys.exit(str(failure))
