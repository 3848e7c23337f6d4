# SPDX-License-Identifier: Apache-2.0
"""Follows the domains and the entry's secrets, through this machine's fleetd."""

import http.client
import json
import socket
import threading
import time
from typing import Any, Optional

from common import Failure, Secret, State, run

SOCKET = "/run/fleet.sock"
TIMEOUT_S = 90  # fleetd holds a request for up to 60 s
RETRY_S = 1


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


class Follower:
    """`state` is replaced as a whole after each change; it is None until the store has answered. Then `changed` is set."""

    def __init__(self, known: dict[str, Secret]) -> None:
        self.state: Optional[State] = None
        self.changed = threading.Event()
        self._known = known
        self._listed: dict[str, Any] = {"digest": ""}
        self._thread = threading.Thread(target=self._follow, daemon=True)
        self._thread.start()

    def wait(self, timeout_s: float) -> Optional[State]:
        self.changed.wait(timeout_s)
        self.changed.clear()
        if not self._thread.is_alive():
            raise SystemExit("The thread that follows the cluster has ended")
        return self.state

    def _fetch(self, name: str, version: str, key: str) -> Secret:
        known = self._known.get(name)
        # A new key of the cluster encrypts the same version again.
        if not known or known["version"] != version or known["key"] != key:
            record = call("GET", f"secrets/{name}?version={version}")
            known = self._known[name] = Secret(version=version, key=record["key"], data=record["data"])
        return known

    def _read(self) -> None:
        listed = call("GET", "domains?after=" + self._listed["digest"]) or self._listed
        try:
            key = run("fleetd", "secrets-key", "list").decode().partition("\n")[0]
        except Failure:
            key = ""  # the domains are served all the same
        self._known = {name: self._fetch(name, version, key) for name, version in map(str.split, listed.get("secrets", []))}
        self._listed = listed
        self.state = State(domains=listed.get("domains", []), secrets=dict(self._known))
        self.changed.set()

    def _follow(self) -> None:
        said = ""
        while True:
            try:
                self._read()
                said = ""
            except Failure as error:
                if str(error) != said:
                    print(f"Cannot read the domains, so they stay as they are: {error}")
                said = str(error)
                time.sleep(RETRY_S)
