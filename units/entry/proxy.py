# SPDX-License-Identifier: Apache-2.0
"""Asks the running HAProxy about its processes and servers, and tests that it serves."""

import re
import socket
import ssl
from typing import NamedTuple, Optional

from common import PROXY, run

PORTS = 80, 443
TIMEOUT_S = 5
MAINTENANCE = 0x23  # the bits of srv_admin_state with which a server is down whatever its check says
TEST_SOURCE = "127.0.0.154"  # haproxy.cfg answers this address itself, before an admin's rules


class Server(NamedTuple):
    name: str  # BACKEND/SERVER
    service: str
    endpoint: Optional[tuple[str, int]]
    is_failing: bool


def ask(command: str, socket_name: str = "stats") -> str:
    """Return the answer of the current worker, or "" if there is none."""
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(TIMEOUT_S)
            connection.connect(str(PROXY / socket_name))
            connection.sendall(command.encode() + b"\n")
            connection.shutdown(socket.SHUT_WR)
            return connection.makefile(errors="replace").read()
    except OSError:
        return ""


def ask_worker(pid: int, command: str) -> str:
    """Only the master reaches a worker that a reload has replaced."""
    return ask(f"@!{pid} {command}", "master")


def current_worker() -> Optional[int]:
    found = re.search(r"^Pid: (\d+)", ask("show info"), re.MULTILINE)
    return int(found[1]) if found else None


def list_workers() -> list[int]:
    return list(map(int, re.findall(r"^(\d+) +worker", ask("show proc", "master"), re.MULTILINE)))


def list_servers(pid: Optional[int] = None) -> list[Server]:
    """The slots for the endpoints of fleet's services; not the servers of an admin's own backends."""
    lines = (ask_worker(pid, "show servers state") if pid else ask("show servers state")).splitlines()[1:]
    columns = lines[0].lstrip("# ").split() if lines else []
    servers = []
    for row in (dict(zip(columns, line.split())) for line in lines[1:]):
        if row.get("srvrecord", "").endswith(".fleet.internal"):
            endpoint = (row["srv_addr"], int(row["srv_port"])) if row["srv_addr"] != "-" else None
            is_failing = bool(endpoint) and row["srv_op_state"] == "0" and not int(row["srv_admin_state"]) & MAINTENANCE
            servers.append(Server(f"{row['be_name']}/{row['srv_name']}", row["srvrecord"].split(".")[-3], endpoint, is_failing))
    return servers


def find_listeners(port: int) -> dict[int, str]:
    """The name of each process that listens on the port, by its PID. A test by bind() could take a port from the proxy as it starts."""
    listeners = run("ss", "-Htlnp", f"sport = :{port}").decode(errors="replace")
    return {int(pid): name for name, pid in re.findall(r'"([^"]*)",pid=(\d+)', listeners)}


def find_silent_ports() -> list[str]:
    """Send a request to each port. Return the faults."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    faults = []
    for port in PORTS:
        try:
            with socket.create_connection(("127.0.0.1", port), TIMEOUT_S, (TEST_SOURCE, 0)) as plain:
                with context.wrap_socket(plain) if port == 443 else plain as connection:
                    connection.sendall(b"GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
                    if not connection.recv(1000).startswith(b"HTTP/"):
                        raise ConnectionError("no HTTP response")
        except OSError as error:
            faults.append(f"HAProxy does not answer on port {port} ({error}); check local.cfg, and see `fleetctl journal entry.service`")
    return faults
