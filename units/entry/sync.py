# SPDX-License-Identifier: Apache-2.0
"""Keeps a copy of the cluster's domains and certificates on this machine, has the proxy load it, and reports what keeps the proxy from working."""

import hashlib
import json
import re
import socket
import time
from pathlib import Path
from typing import Optional

from cluster import Follower
from common import PROXY, STATE, Failure, Secret, State, replace_file, report_faults, run

LOOK_S = 5  # between looks at the proxy while nothing changes
RELOAD_S = 1  # the least time between the beginnings of two reloads, each of which leaves a process until its connections have ended
LOAD_S = 20  # the longest wait for HAProxy to load a configuration; 500 certificates take it a second or two
FAILS_CHECK = ("0", "2")  # srv_op_state and srv_check_result of such a server


def ask_proxy(command: str) -> Optional[str]:
    """Return HAProxy's answer, or None if it does not run."""
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(LOOK_S)
            connection.connect(str(PROXY / "stats"))
            connection.sendall(command.encode() + b"\n")
            return connection.makefile(errors="replace").read()
    except OSError:
        return None


def find_taken_ports() -> list[str]:
    """A test by bind() could take a port from the proxy as it starts."""
    faults = []
    for port in 80, 443:
        listeners = run("ss", "-Htlnp", f"sport = :{port}").decode(errors="replace")
        if listeners:
            program = re.search(r'"(.*?)",pid=(\d+)', listeners)
            holder = f"{program[1]} (PID {program[2]})" if program else "another program"
            faults.append(f"port {port} is taken by {holder}; stop that, or give the machine the metadata entry=false")
    return faults


def find_unreachable() -> list[str]:
    lines = (ask_proxy("show servers state") or "").splitlines()[1:]
    columns = lines[0].lstrip("# ").split() if lines else []
    servers = (dict(zip(columns, line.split())) for line in lines[1:] if line)
    return [f"it cannot reach {server['srv_addr']} port {server['srv_port']}, an endpoint of {server['srvrecord'].split('.')[-3]}; "
            "open that port for this machine in the firewalls between them"
            for server in servers if (server["srv_op_state"], server["srv_check_result"]) == FAILS_CHECK and server["srv_addr"] != "-"]


def load_known() -> dict[str, Secret]:
    try:
        return dict(json.loads(STATE.read_bytes())["secrets"])
    except (OSError, ValueError, KeyError):
        return {}


def save(state: State) -> str:
    """Return the digest by which the proxy shows that it has loaded this state."""
    text = json.dumps(state).encode()
    if not STATE.exists() or STATE.read_bytes() != text:
        replace_file(STATE, text)
    return hashlib.sha256(text).hexdigest()


def await_loaded(digest: str) -> None:
    """Until then the former process answers, and another reload would only begin the work again."""
    deadline = time.monotonic() + LOAD_S
    while digest not in (ask_proxy("show info") or "") and time.monotonic() < deadline:
        time.sleep(0.1)


def update_proxy(digest: Optional[str]) -> tuple[list[str], bool]:
    """Return the faults, and whether the proxy was reloaded. HAProxy may miss a reload that comes during another, so it is asked what it has."""
    info = ask_proxy("show info")
    if not info:
        return find_taken_ports(), False
    if (digest and digest not in info) or time.time() >= float((PROXY / "next-change").read_text()):
        try:
            run("systemctl", "reload", "--job-mode=fail", "entry.service")  # by default, it would cancel a stop
        except Failure:
            return ["HAProxy refuses its new configuration, and keeps the former one; see `fleetctl journal entry.service`"], False
        await_loaded(digest or "")
        return [], True
    return (PROXY / "faults").read_text(errors="replace").splitlines() + find_unreachable(), False


def main() -> None:
    follower = Follower(load_known())
    saved: Optional[State] = None
    digest, was_reloaded = None, False
    while True:
        state = follower.wait(0 if was_reloaded else LOOK_S)
        began = time.monotonic()
        try:
            if state and state != saved:
                digest, saved = save(state), state
            faults, was_reloaded = update_proxy(digest)
        except (OSError, Failure) as error:
            faults, was_reloaded = [f"it cannot be kept up to date: {error}"], False
        if was_reloaded:
            time.sleep(max(0, began + RELOAD_S - time.monotonic()))
        else:
            report_faults(Path("/run/fleet-entry"), faults)


if __name__ == "__main__":
    main()
