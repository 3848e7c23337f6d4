# SPDX-License-Identifier: Apache-2.0
"""Reads the domains and the entry's secrets through this machine's fleetd, and runs a script again when they change."""

import http.client
import json
import math
import os
import shutil
import socket
import sys
from pathlib import Path
from typing import Any, Callable, NamedTuple, Optional

from common import Claim, Failure, Secret, replace_file

SOCKET = "/run/fleet.sock"
TIMEOUT_S = 30  # fleetd waits 20 s for the store
NO_DIGEST = "none"  # differs from every digest, so the next turn comes as soon as fleetd answers
REST_S = 600  # the longest pause, in case the clock is set


class Listing(NamedTuple):
    digest: str
    domains: list[Claim]
    versions: dict[str, str]  # by the name of the secret


class Next(NamedTuple):
    """The next turn comes when the listing has another digest, or after the pause."""

    digest: str
    pause_s: float


def call(method: str, path: str, body: Optional[bytes] = None) -> Any:
    """Return the JSON of the answer, or None if it has none. Raises Failure."""
    connection = http.client.HTTPConnection("fleet")
    connection.sock = socket.socket(socket.AF_UNIX)
    try:
        connection.sock.settimeout(TIMEOUT_S)
        connection.sock.connect(SOCKET)
        connection.request(method, "/fleet/v1/" + path, body)
        response = connection.getresponse()
        text = response.read()
        answer = json.loads(text) if text else None
    except (OSError, ValueError, http.client.HTTPException) as error:
        raise Failure(f"fleetd does not answer: {error}") from error
    finally:
        connection.close()
    if response.status >= 300:
        raise Failure(answer["error"]["message"] if answer else f"fleetd has answered with {response.status}")
    return answer


def read_listing() -> Listing:
    listed = call("GET", "domains")
    return Listing(listed["digest"], listed.get("domains", []), {name: version for name, version in map(str.split, listed.get("secrets", []))})


def fetch_secret(name: str, version: str) -> Secret:
    record = call("GET", f"secrets/{name}?version={version}")
    return Secret(version=version, key=record["key"], data=record["data"])


def run_on_changes(turn: Callable[[], Next], runtime: Path, *flags: str) -> None:
    """Replace this process by fleet-entry-watch (programs/entry), which runs the script with --once for each turn."""
    if sys.argv[1:] == ["--once"]:
        following = turn()
        replace_file(runtime / "next", f"{following.digest} {max(0, math.ceil(following.pause_s))}\n".encode())
        return
    watch = Path(shutil.which("fleetd") or "/usr/sbin/fleetd").resolve().parents[1] / "lib/fleet/fleet-entry-watch"
    os.execv(watch, [str(watch), *flags, sys.executable, "-BSu", sys.argv[0], "--once"])
