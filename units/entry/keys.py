# SPDX-License-Identifier: Apache-2.0
"""Decrypts the certificates for the proxy, and chooses which one serves each name."""

import contextlib
import json
import math
import re
import time
from pathlib import Path
from typing import NamedTuple

from common import (DECRYPTED, ORDERED, OWN, PROXY, Certificate, Failure, Secret, State, date, decrypt, decrypted_path, normalize_pem, read_certificate,
                    replace_file, run)

NAMES_PER_LINE = 100  # a line of a crt-list may have 64 kB
_NAME = re.compile(r"(\*\.)?[a-z0-9_.-]{1,253}")  # other characters may be syntax there


class Unpacked(NamedTuple):
    name: str  # of the secret
    path: Path
    certificate: Certificate


def inspect(name: str, path: Path) -> Unpacked:
    """Read and check a decrypted certificate, unless an earlier run has."""
    facts = path.with_suffix(".facts")
    if not facts.exists():
        certificate = read_certificate(path)
        run("haproxy", "-c", "-f", "/dev/stdin", stdin=f"frontend check\n    bind :443 ssl crt {path}\n".encode())
        replace_file(facts, json.dumps(certificate).encode())
    return Unpacked(name, path, Certificate(*json.loads(facts.read_bytes())))


def unpack(name: str, secret: Secret) -> Unpacked:
    path = decrypted_path(name, secret)
    if not path.exists():
        replace_file(path, normalize_pem(decrypt(name, secret)))
    return inspect(name, path)


def find_former(name: str, state: State) -> list[Unpacked]:
    """The earlier values of a secret that are valid now. After a boot, only the state has them."""
    for secret in state["former"].get(name, []):
        with contextlib.suppress(Failure):
            unpack(name, secret)
    found = []
    for path in DECRYPTED.glob("*.pem"):
        if path.stem.rpartition(".")[0] == name and path != decrypted_path(name, state["secrets"][name]):
            with contextlib.suppress(Failure):
                found.append(inspect(name, path))
    return [one for one in found if one.certificate.is_in_force()]


def unpack_all(state: State, faults: list[str]) -> list[Unpacked]:
    """The former value of a secret stays while it works and the present one does not. All other files are removed."""
    DECRYPTED.mkdir(exist_ok=True)
    usable = []
    for name in (name for name in state["secrets"] if name.startswith((OWN, ORDERED))):
        try:
            present = unpack(name, state["secrets"][name])
        except Failure as error:
            faults.append(f"it cannot use the secret {name}: {error}")
            usable += find_former(name, state)
            continue
        if not present.certificate.is_in_force():
            usable += find_former(name, state)
        elif name.startswith(OWN) and not present.certificate.has_chain:
            faults.append(f"the chain in the secret {name} is incomplete, so it serves only names that have no other certificate; "
                          "store it again, followed by the certificate of its issuer")
            usable += [one for one in find_former(name, state) if one.certificate.has_chain]
        usable.append(present)

    kept = {one.path.stem for one in usable}
    for path in DECRYPTED.iterdir():
        if path.stem not in kept:
            path.unlink()
    return usable


def list_certificates(usable: list[Unpacked]) -> list[str]:
    """Return the lines of a crt-list. For a name, HAProxy takes the first certificate that has it, else the first wildcard. So each group gets only the
    names that no better group covers. They are always listed, or HAProxy would add the common name, which clients ignore."""
    own = sorted((one for one in usable if one.name.startswith(OWN) and one.certificate.is_in_force()), key=lambda one: -one.certificate.expires)
    ordered = [one for one in usable if one.name.startswith(ORDERED)]
    groups = ([one for one in own if one.certificate.has_chain], [one for one in ordered if one.certificate.is_in_force()],
              [one for one in own if not one.certificate.has_chain], [one for one in ordered if not one.certificate.is_in_force()])
    lines: list[str] = []
    better: list[Certificate] = []
    for group in groups:
        for one in group:
            names = [name for name in one.certificate.names if _NAME.fullmatch(name) and not any(other.covers(name) for other in better)]
            lines += [" ".join([str(one.path), *names[first:first + NAMES_PER_LINE]]) for first in range(0, len(names), NAMES_PER_LINE)]
        better += [one.certificate for one in group]
    return lines


def describe_not_yet_valid(usable: list[Unpacked], hosts: list[str]) -> list[str]:
    """Return a fault for each certificate that is not valid yet, if one of its hosts has no valid one on this machine."""
    valid = [one.certificate for one in usable if one.certificate.is_in_force()]
    faults = []
    for one in (one for one in usable if one.certificate.begins > time.time()):
        lacking = [host for host in hosts if one.certificate.covers(host) and not any(other.covers(host) for other in valid)]
        if lacking:
            faults.append(f"the certificate in the secret {one.name} is not valid before {date(one.certificate.begins)}, and {lacking[0]} has no other; "
                          "check the clocks of this machine and of the authority")
    return faults


def find_next_change(usable: list[Unpacked]) -> float:
    """When a certificate next begins or expires, so that the list above may differ."""
    moments = (moment for one in usable for moment in (one.certificate.begins, one.certificate.expires))
    return min((moment for moment in moments if moment > time.time()), default=math.inf)


def make_default() -> Path:
    path = PROXY / "default.pem"
    if not path.exists():
        replace_file(path, run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", "-", "-days", "3650",
                               "-subj", "/CN=no certificate for this name yet"))
    return path
