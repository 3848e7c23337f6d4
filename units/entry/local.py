# SPDX-License-Identifier: Apache-2.0
"""Reads local.cfg, an admin's own settings."""

import codecs
import re
import socket
from pathlib import Path
from typing import NamedTuple

import proxy
from common import Failure

SECTION = re.compile(rb"^[ \t]*(global|defaults|frontend|backend|listen|userlist|cache|peers|resolvers|ring|http-errors|mailers"
                     rb"|program|fcgi-app|log-forward|crt-store)(?=\s|$)", re.MULTILINE)
TCP_ADDRESS = re.compile(r"(?:(?:ipv|tcp)[46]?@)?\[?([^@/]*?)\]?:(\d+)(?:-(\d+))?")


class Local(NamedTuple):
    rules: bytes  # the lines that continue the frontend. HAProxy wants use_backend after them
    sections: bytes  # what follows

    def has_rules(self) -> bool:
        return bool(re.search(rb"^[ \t]*[^#\s]", self.rules, re.MULTILINE))

    def has_log(self) -> bool:
        return bool(re.search(rb"^[ \t]*(no[ \t]+)?log(\s|$)", self.rules, re.MULTILINE))

    def has_defaults(self, name: str) -> bool:
        return name.encode() in re.findall(rb"^[ \t]*defaults[ \t]+(\S+)", self.sections, re.MULTILINE)

    def services(self) -> set[str]:
        """Those with settings of their own."""
        return {name.decode() for name in re.findall(rb"^[ \t]*defaults[ \t]+service-([a-z0-9-]+)(?!\S)", self.sections, re.MULTILINE)}

    def backends(self) -> set[str]:
        """The entry's backends that it names."""
        names = re.findall(rb"(?:_backend[ \t]+|\()(_[a-z0-9-]+\._tcp(?:\.[a-z0-9-]+)+)", self.rules + self.sections)
        return {name.decode() for name in names}


def globals_first(text: bytes) -> bytes:
    """Move an admin's `global` sections up to the entry's. Newer versions of HAProxy refuse some of their settings after any other section."""
    first, others, depth = [], [], 0
    starts = [0, *(section.start() for section in SECTION.finditer(text)), len(text)]
    for section in (text[start:end] for start, end in zip(starts, starts[1:])):
        n_opened = len(re.findall(rb"(?m)^\s*\.if\b", section)) - len(re.findall(rb"(?m)^\s*\.endif\b", section))
        if section.lstrip().startswith(b"global") and depth == n_opened == 0:
            first.append(section)
        else:
            others.append(section)
        depth += n_opened
    return b"".join(first + others)


def check_port(host: str, port: int) -> None:
    """`haproxy -c` does not try ports, and HAProxy gives up all that it has when it cannot get a new one."""
    if port in proxy.PORTS:
        raise Failure(f"local.cfg cannot bind port {port}, which the entry itself has; remove that line")
    try:
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        socket.create_server((host.strip("*"), port), family=family).close()
    except (OSError, OverflowError) as error:
        listeners = proxy.find_listeners(port)
        if listeners and proxy.current_worker() not in listeners:
            raise Failure(f"local.cfg cannot bind port {port}, which is taken by {min(listeners.values())}; choose another") from error


def read_local(path: Path) -> Local:
    text = path.read_bytes().replace(codecs.BOM_UTF8, b"").replace(b"\r\n", b"\n")
    for addresses in re.findall(r"^[ \t]*bind[ \t]+(\S+)", text.decode(errors="replace"), re.MULTILINE):
        for address in filter(None, map(TCP_ADDRESS.fullmatch, addresses.strip("\"'").split(","))):
            for port in range(int(address[2]), int(address[3] or address[2]) + 1):
                check_port(address[1], port)
    section = SECTION.search(text)
    end = section.start() if section else len(text)
    return Local(text[:end], text[end:])
