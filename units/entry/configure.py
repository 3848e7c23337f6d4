# SPDX-License-Identifier: Apache-2.0
"""Writes HAProxy's configuration from the copy that sync.py keeps on this machine. It needs neither fleetd nor the store."""

import codecs
import hashlib
import json
import math
import re
import socket
import sys
import time
from collections import Counter, defaultdict
from pathlib import Path
from typing import NamedTuple

from common import (ACCOUNT, ORDERED, OWN, PROXY, STATE, Certificate, Failure, Secret, State, decrypt, find_own, hosts_of, is_valid, read_certificate,
                    replace_file, report_faults, run, thumbprint)

FILES = Path("/run/fleet/files/entry.service")
ROUTE = b"    use_backend %[base,concat(/),map_beg(/run/fleet-entry-proxy/routes)] if METH_GET\n    default_backend inner"
SECTION = re.compile(rb"^[ \t]*(global|defaults|frontend|backend|listen|userlist|cache|peers|resolvers|ring|http-errors|mailers)\b", re.MULTILINE)
DECRYPTED = PROXY / "decrypted"
SERVERS_MIN = 8  # HAProxy needs a slot for each endpoint of a service, also for those that are yet to come


class Unpacked(NamedTuple):
    name: str  # of the secret
    path: Path
    certificate: Certificate


def load_state() -> tuple[State, str]:
    """Return the state, and its digest."""
    try:
        text = STATE.read_bytes()
        return json.loads(text), hashlib.sha256(text).hexdigest()
    except (FileNotFoundError, ValueError):
        return State(domains=[], secrets={}), "none"


def unpack(name: str, secret: Secret) -> Unpacked:
    """Decrypt, read and check a certificate, unless an earlier run has."""
    path = DECRYPTED / f"{name}.{secret['version']}.pem"
    if not path.with_suffix(".json").exists():
        replace_file(path, decrypt(name, secret).replace(codecs.BOM_UTF8, b""))
        certificate = read_certificate(path)
        run("haproxy", "-c", "-f", "/dev/stdin", stdin=f"frontend check\n    bind :443 ssl crt {path}\n".encode())
        replace_file(path.with_suffix(".json"), json.dumps(certificate).encode())
    return load_unpacked(path)


def load_unpacked(path: Path) -> Unpacked:
    return Unpacked(path.stem.rpartition(".")[0], path, Certificate(*json.loads(path.with_suffix(".json").read_bytes())))


def unpack_all(state: State, faults: list[str]) -> list[Unpacked]:
    """The former value of a secret stays while the present one is unusable, or is not valid now. All other files are removed."""
    usable, lacking = [], set()
    for name, secret in state["secrets"].items():
        try:
            if name.startswith((OWN, ORDERED)):
                usable.append(unpack(name, secret))
                if not usable[-1].certificate.is_in_force():
                    lacking.add(name)
        except Failure as error:
            faults.append(f"it cannot use the secret {name}: {error}")
            lacking.add(name)
    former = (load_unpacked(path.with_suffix(".pem")) for path in DECRYPTED.glob("*.json") if path.stem.rpartition(".")[0] in lacking)
    usable = [one for one in former if one.certificate.is_in_force()] + usable

    kept = {one.path.stem for one in usable}
    for path in DECRYPTED.iterdir():
        if path.stem not in kept:
            path.unlink()
    return usable


def list_certificates(usable: list[Unpacked]) -> list[Path]:
    """For a name, HAProxy takes the first certificate that has it, else the first wildcard, else the very first."""
    own = sorted((one for one in usable if one.name.startswith(OWN) and one.certificate.is_in_force()), key=lambda one: -one.certificate.expires)
    by_name = [(one.name, one.certificate) for one in own]
    ordered = [one for one in usable if one.name.startswith(ORDERED) and not find_own(by_name, one.certificate.names[0])]
    return [make_default()] + [one.path for one in own + ordered]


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


def find_thumbprint(state: State, faults: list[str]) -> str:
    try:
        return thumbprint(decrypt(ACCOUNT, state["secrets"][ACCOUNT])) if ACCOUNT in state["secrets"] else "none"
    except Failure as error:
        faults.append(f"it cannot use the secret {ACCOUNT}: {error}")
        return "none"


def has_ipv6() -> bool:
    try:
        socket.socket(socket.AF_INET6).close()
    except OSError:
        return False
    return True


def find_routes(state: State) -> dict[str, str]:
    """Return the backend for each prefix of host and path. Its name lists its targets: two, while a domain moves from one service to another."""
    targets = defaultdict(set)
    for claim in state["domains"]:
        targets[claim["domain"] + "/"].add(claim["target"])
    return {prefix: ":".join(sorted(names)) for prefix, names in targets.items()}


def print_backend(name: str, n_units: Counter[str]) -> str:
    text = f"backend {name} from services\n"
    for number, target in enumerate(name.split(":")):
        n_servers = max(SERVERS_MIN, 1 << n_units[target].bit_length())
        text += f"    server-template endpoint{number}- {n_servers} {target}.fleet.internal check observe layer4\n"
    return text + "    server hold abns@fleet-entry-hold backup\n"


def split_frontend(local: bytes) -> tuple[bytes, bytes]:
    """Return the lines that continue the frontend, and the sections that follow. HAProxy wants use_backend after the frontend's other rules."""
    section = SECTION.search(local)
    end = section.start() if section else len(local)
    return local[:end], local[end:]


def print_config(state: State, digest: str, faults: list[str]) -> bytes:
    # A service counts once for each of its units, whatever the number of its domains.
    units = Counter(target for target, _ in {(claim["target"], claim["unit"]) for claim in state["domains"]})
    head = f"global\n    description {digest}\n    setenv ENTRY_THUMBPRINT {find_thumbprint(state, faults)}\n"
    head += f"    presetenv ENTRY_CERTIFICATES {PROXY}/certificates\n"
    # With one `bind` for both kinds of address, HAProxy loads each certificate once.
    for name, port in ("HTTP", 80), ("HTTPS", 443):
        head += f"    setenv ENTRY_{name} 0.0.0.0:{port}" + (f",[::]:{port}\n" if has_ipv6() else "\n")
    fixed = (FILES / "haproxy.cfg").read_bytes()
    local = (FILES / "local.cfg").read_bytes().replace(codecs.BOM_UTF8, b"").replace(b"\r\n", b"\n")
    before, after = split_frontend(local)
    backends = (print_backend(name, units).encode() for name in sorted(set(find_routes(state).values())))
    return b"\n".join([head.encode(), fixed, before, ROUTE, after, *backends])


def write_lines(name: str, lines: list[str]) -> None:
    replace_file(PROXY / name, "".join(line + "\n" for line in lines).encode())


def main() -> None:
    state, digest = load_state()
    faults = [f"it leaves out the malformed domain {claim['domain']!r} of {claim['unit']!r}" for claim in state["domains"] if not is_valid(claim)]
    state["domains"] = list(filter(is_valid, state["domains"]))
    DECRYPTED.mkdir(exist_ok=True)

    routes = find_routes(state)
    write_lines("routes", [f"{prefix} {routes[prefix]}" for prefix in sorted(routes, reverse=True)])
    write_lines("hosts", hosts_of(state))
    usable = unpack_all(state, faults)
    write_lines("next-change", [str(find_next_change(usable))])
    write_lines("certificates", list(map(str, list_certificates(usable))))
    replace_file(PROXY / "haproxy.cfg", print_config(state, digest, faults))
    report_faults(PROXY, faults)
    # Each certificate has been checked. Loading hundreds once more would double the time of a reload.
    write_lines("default-only", [str(make_default())])
    run("env", f"ENTRY_CERTIFICATES={PROXY}/default-only", "haproxy", "-c", "-f", str(PROXY / "haproxy.cfg"))


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        sys.exit(str(failure))
