# SPDX-License-Identifier: Apache-2.0
"""handover.py start|temporary: starts HAProxy with the listening sockets of the one that runs, so that a restart closes no port.

systemd starts a service only after its old processes have ended, and those must first finish their requests. So the stop of a restart runs a temporary
proxy, in a unit of its own. That takes the sockets from the old proxy, and the new proxy takes them from it."""

import contextlib
import os
import signal
import subprocess
import sys
import time

import proxy
from common import PROXY, run

SERVE_S = 900  # the temporary proxy learns of no new domains or certificates, so it must not hide a broken entry for long
FINISH_S = 90  # an idle connection lasts 60 s, and may then bring a last request
PAUSE_S = 0.05


def make_command(*flags: str) -> list[str]:
    takeover = ["-x", str(PROXY / "stats")] if proxy.current_worker() else []
    return ["haproxy", *flags, "-f", str(PROXY / "haproxy.cfg"), *takeover]


def start() -> None:
    temporary = proxy.current_worker()
    os.execvp("haproxy", make_command("-Ws", "-S", str(PROXY / "master")) + (["-sf", str(temporary)] if temporary else []))


def is_restarting() -> bool:
    return b"restart" in run("systemctl", "list-jobs", "--no-legend", "entry.service").split()


def start_temporary() -> None:
    """Raises Failure. The proxy of an earlier restart may still be finishing its requests, so each has another name."""
    settings = ("LimitNOFILE=65536", "NoNewPrivileges=yes", "ProtectHome=yes", "ProtectSystem=strict", f"ReadWritePaths={PROXY}", "Wants=fleet-dns.service",
                "IgnoreOnIsolate=yes")
    run("systemd-run", "--quiet", "--collect", f"--unit=fleet-entry-temporary-{os.getpid()}", "--description=fleet's entry: HAProxy during a restart",
        *("--property=" + setting for setting in settings), sys.executable, "-B", __file__, "temporary")


def expects_successor() -> bool:
    """Not after a stop, which removes the configuration."""
    return (PROXY / "haproxy.cfg").exists()


def serve_temporarily() -> None:
    """systemd ends HAProxy when this returns."""
    former, deadline = proxy.current_worker(), time.monotonic() + SERVE_S
    haproxy = subprocess.Popen(make_command("-db"))
    # A successor sends the signal itself. If HAProxy 2.6 gets a second one while it exits, one of its threads loops for ever.
    while haproxy.poll() is None and proxy.current_worker() in (former, haproxy.pid, None):
        if time.monotonic() >= deadline or not expects_successor():
            haproxy.send_signal(signal.SIGUSR1)
            break
        time.sleep(PAUSE_S)
    with contextlib.suppress(subprocess.TimeoutExpired):
        haproxy.wait(FINISH_S)


if __name__ == "__main__":
    {"start": start, "temporary": serve_temporarily}[sys.argv[1]]()
