# SPDX-License-Identifier: Apache-2.0
"""Reads and checks the variables of fleet.set. A unit runs this file before its start, so that a wrong value fails the update."""

import ipaddress
import os
import re
import sys
from typing import NamedTuple

from common import Balancer, Failure


class Authority(NamedTuple):
    server: str  # a URL, or "none"
    email: str
    probes: bool


def read_boolean(name: str) -> bool:
    value = os.environ[name].lower()
    if value not in ("yes", "true", "on", "1", "no", "false", "off", "0"):
        raise Failure(f"{name}={os.environ[name]}: expected yes or no")
    return value in ("yes", "true", "on", "1")


def read_balancer() -> Balancer:
    try:
        ranges = [str(ipaddress.ip_network(word)) for word in os.environ["TRUSTED"].replace(",", " ").split()]
    except ValueError as error:
        raise Failure(f"TRUSTED: {error}; write addresses or ranges such as 192.0.2.0/24") from error
    if "%" in os.environ["TRUSTED"]:
        raise Failure("TRUSTED: write the addresses without % and an interface")
    if read_boolean("PROXY") and not ranges:
        raise Failure("PROXY=yes needs the addresses of the load balancer: add --var TRUSTED=RANGE")
    return Balancer(ranges=ranges, sends_proxy=read_boolean("PROXY"))


def read_authority() -> Authority:
    server, email = os.environ["ACME"], os.environ["EMAIL"]
    if server != "none":
        if not re.fullmatch(r"https?://[^/\s]+(/\S*)?", server):
            raise Failure(f"ACME={server}: expected the URL of an ACME directory, or none")
        if not re.fullmatch(r'(?!-)[^@\s,<>"\\]+@[\w.-]+', email):
            raise Failure(f"EMAIL={email}: the certificate authority needs your email address; add --var EMAIL=ADDRESS, or --var ACME=none")
    return Authority(server, email, read_boolean("PROBE"))


def check_library() -> None:
    """Raise Failure if certificates are to be ordered, and client.py lacks its library."""
    from importlib import metadata  # slow, and only needed before a start

    if os.environ["ACME"] != "none" and not any(int(one.version.partition(".")[0]) >= 2 for one in metadata.distributions(name="acme")):
        raise Failure("install python3-acme (2.1 or later) on each machine of the entry; with only your own certificates, add --var ACME=none")


if __name__ == "__main__":
    try:
        read_balancer()
        if "EMAIL" in os.environ:
            read_authority()
        if "TRUST_LINKS" in os.environ:
            read_boolean("TRUST_LINKS")
        check_library()
    except Failure as failure:
        sys.exit(str(failure))
