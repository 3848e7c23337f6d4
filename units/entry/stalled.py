# SPDX-License-Identifier: Apache-2.0
"""Ends the requests that were sent to a dead machine.

TCP's keep-alive ends those that had arrived there, but it does not probe while data is unacknowledged. TCP_USER_TIMEOUT would also end an upload that a
service is slow to read. And a failing check alone may only mean that a service is busy, or is finishing its requests."""

import re
import time

import proxy
from common import run

RETRANSMISSIONS = 5  # on a LAN, they take about 7 s
WATCH_S = 20  # longer than the keep-alive of haproxy.cfg takes

Endpoint = tuple[str, int]


def count_retransmissions() -> dict[Endpoint, int]:
    """For each peer that this machine is connected to, the most times that one segment has been sent again without an answer."""
    counts: dict[Endpoint, int] = {}
    for line in run("ss", "-Htno", "state", "established").decode().splitlines():
        address, _, port = line.split()[3].rpartition(":")
        peer, timer = (address.strip("[]"), int(port)), re.search(r"timer:\(on,[^,]*,(\d+)\)", line)
        counts[peer] = max(counts.get(peer, 0), int(timer[1]) if timer else 0)
    return counts


class Stalled:
    def __init__(self) -> None:
        self._failing_since: dict[Endpoint, float] = {}
        self._endpoints: dict[tuple[int, str], Endpoint] = {}  # by worker and server; a slot loses its address when the machine's lease ends
        self.is_busy = False  # there are connections to an endpoint that has begun to fail

    def look(self) -> None:
        for server in proxy.list_servers():
            if server.is_failing and server.endpoint:
                self._failing_since.setdefault(server.endpoint, time.monotonic())
        if not self._failing_since:
            return
        counts = {peer: count for peer, count in count_retransmissions().items() if peer in self._failing_since}
        self.is_busy = any(time.monotonic() < self._failing_since[peer] + WATCH_S for peer in counts)
        for worker in proxy.list_workers() if counts else []:
            for server in proxy.list_servers(worker):
                endpoint = server.endpoint or self._endpoints.get((worker, server.name))
                if not endpoint:
                    continue
                self._endpoints[worker, server.name] = endpoint
                if counts.get(endpoint, 0) >= RETRANSMISSIONS:
                    print(f"Ending the requests to {server.service} at {endpoint[0]} port {endpoint[1]}, whose machine does not answer")
                    proxy.ask_worker(worker, "shutdown sessions server " + server.name)
