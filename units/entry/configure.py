# SPDX-License-Identifier: Apache-2.0
"""Writes HAProxy's configuration from the copy that sync.py keeps on this machine. It needs neither fleetd nor the store."""

import contextlib
import re
import socket
import sys
from collections import Counter, defaultdict
from pathlib import Path

from common import ACCOUNT, PROXY, REFUSED, Failure, State, decrypt, hosts_of, is_valid, load_state, replace_file, report_faults, run, thumbprint
from copies import Copies
from keys import describe_not_yet_valid, find_next_change, list_certificates, make_default, unpack_all
from local import Local, globals_first, read_local
from proxy import TEST_SOURCE

FILES = Path(__file__).parent
SERVERS_MIN = 8  # HAProxy needs a slot for each endpoint of a service, also for those that are yet to come
# By the name of the port. As with plain HTTP, a service is known by its address, so its certificate is not verified.
PROTOCOLS = {"_https": " ssl verify none no-check-ssl sni req.fhdr(host),field(1,:),lower,rtrim(.)", "_grpc": " proto h2"}
# As in routes.cfg.
HANDOVER = b"""    use_backend successor-h2 if entry_is_replaced { req.fhdr(content-type) -m beg application/grpc }
    use_backend successor if entry_is_replaced
"""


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


def routes_by_host(routes: dict[str, str], local: Local) -> bool:
    """Does the host alone choose the backend? routes.cfg has shorter rules for that."""
    return not local.has_rules() and not any(prefix.count("/") > 1 or prefix.startswith("*") or "_grpc." in name for prefix, name in routes.items())


def find_sole_hosts(routes: dict[str, str]) -> dict[str, str]:
    """Return the host of each backend that has only one route."""
    n_routes = Counter(routes.values())
    return {name: prefix.partition("/")[0] for prefix, name in routes.items() if n_routes[name] == 1}


def find_delays(state: State, routes: dict[str, str]) -> dict[str, int]:
    """Return the longest StopDelay= of each backend's units, in milliseconds, for hold.lua."""
    delays: dict[str, int] = defaultdict(int)
    for claim in state["domains"]:
        if claim["unit"] in state["delays"]:
            name = routes[claim["domain"] + "/"]
            delays[name] = max(delays[name], state["delays"][claim["unit"]]["ms"])
    return delays


def list_backends(routes: dict[str, str], local: Local) -> list[str]:
    """What local.cfg names always has a backend. So its settings are tested when they are applied, and no change of a domain makes them invalid."""
    names = {*routes.values(), *local.backends()}
    return sorted(names | {"_http._tcp." + service for service in local.services() - {name.rpartition(".")[2] for name in names}})


def print_rules(local: Local) -> bytes:
    """A replaced process skips an admin's rules, so its requests must reach the new process before an admin's use_backend can take them."""
    return re.sub(rb"(?m)^(?=[ \t]*use_backend\s)", HANDOVER, local.rules)


def print_backend(name: str, n_units: Counter[str], local: Local, notes_host: bool) -> str:
    targets = name.split(":")
    defaults = next(filter(local.has_defaults, ("service-" + target.rpartition(".")[2] for target in targets)), "services")
    text = f"backend {name} from {defaults}\n"
    if notes_host:
        text += "    http-request set-var(txn.entry_host) req.fhdr(host)\n"
    for number, target in enumerate(targets):
        n_servers = max(SERVERS_MIN, 1 << n_units[target].bit_length())
        protocol = PROTOCOLS.get(target.partition(".")[0], "")
        text += f"    server-template endpoint{number}- {n_servers} {target}.fleet.internal check observe layer4{protocol}\n"
    return text + "    server hold abns@fleet-entry-hold backup" + (" proto h2\n" if name.startswith("_grpc.") else "\n")


def print_head(state: State, digest: str, local: Local, faults: list[str]) -> str:
    head = f"global\n    description {digest}\n    presetenv ENTRY_CERTIFICATES {PROXY}/certificates\n"
    head += f"    setenv ENTRY_THUMBPRINT {find_thumbprint(state, faults)}\n    setenv ENTRY_TEST_SOURCE {TEST_SOURCE}\n"
    # With one `bind` for both kinds of address, HAProxy loads each certificate once.
    for name, port in ("HTTP", 80), ("HTTPS", 443):
        head += f"    setenv ENTRY_{name} 0.0.0.0:{port}" + (f",[::]:{port}\n" if has_ipv6() else "\n")
    flags = {"HAS_BALANCER": bool(state["balancer"]["ranges"]), "EXPECTS_PROXY": state["balancer"]["sends_proxy"], "HAS_RULES": local.has_rules(),
             "HAS_LOG": local.has_log(), "ROUTES_BY_HOST": routes_by_host(find_routes(state), local)}
    # The master keeps its environment across reloads.
    return head + "".join(f"    setenv ENTRY_{name} 1\n" if is_set else f"    unsetenv ENTRY_{name}\n" for name, is_set in flags.items())


def print_config(state: State, digest: str, local: Local, faults: list[str]) -> bytes:
    # A service counts once for each of its units, whatever the number of its domains.
    units = Counter(target for target, _ in {(claim["target"], claim["unit"]) for claim in state["domains"]})
    routes = find_routes(state)
    noting_host = set(routes.values()) - set(find_sole_hosts(routes)) if routes_by_host(routes, local) else set()
    backends = (print_backend(name, units, local, name in noting_host).encode() for name in list_backends(routes, local))
    # An admin's sections get the last defaults. Those for services resolve only fleet's names.
    defaults = b"" if b".fleet.internal" in local.sections else b"defaults entry-local from entry-backends"
    return b"\n".join([print_head(state, digest, local, faults).encode(), (FILES / "haproxy.cfg").read_bytes(), print_rules(local),
                       (FILES / "routes.cfg").read_bytes(), defaults, local.sections + b"\n", *backends])


def write_lines(name: str, lines: list[str]) -> None:
    replace_file(PROXY / name, "".join(line + "\n" for line in lines).encode())


def check(config: bytes) -> None:
    replace_file(PROXY / "next.cfg", config)
    run("env", f"ENTRY_CERTIFICATES={PROXY}/default-only", "haproxy", "-c", "-f", str(PROXY / "next.cfg"))


def write_next(config: bytes, copies: Copies) -> list[Path]:
    """Write a next.cfg that HAProxy accepts, or raise Failure. Return the files of local.cfg whose copies it names."""
    try:
        check(config)
        return []
    except Failure as error:
        for paths in copies.list_choices():
            with contextlib.suppress(Failure):
                check(copies.substitute(config, paths))
                print(f"{error}\nUsing the last good copy of", *paths)
                return paths
        raise


def main() -> None:
    state, digest = load_state()
    faults = [f"it leaves out the malformed domain {claim['domain']!r} of {claim['unit']!r}" for claim in state["domains"] if not is_valid(claim)]
    state["domains"] = list(filter(is_valid, state["domains"]))
    local = read_local(FILES / "local.cfg")

    routes = find_routes(state)
    write_lines("routes", [f"{prefix} {routes[prefix]}" for prefix in sorted(routes, reverse=True)])
    write_lines("host-routes", [f"{prefix[:-1]} {name}" for prefix, name in routes.items()])
    write_lines("sole-hosts", [f"{name} {host}" for name, host in find_sole_hosts(routes).items()])
    write_lines("delays", [f"{name} {ms}" for name, ms in find_delays(state, routes).items()])
    write_lines("hosts", hosts_of(state["domains"]))
    write_lines("counted", [f"{host} {host}" for host in hosts_of(state["domains"])])
    write_lines("trusted", state["balancer"]["ranges"])
    usable = unpack_all(state, faults)
    write_lines("next-change", [str(find_next_change(usable))])
    faults += describe_not_yet_valid(usable, hosts_of(state["domains"]))
    write_lines("certificates", [str(make_default()), *list_certificates(usable)])  # the first serves all other names
    # Each certificate has been checked. Loading hundreds once more would double the time of a reload.
    write_lines("default-only", [str(make_default())])
    copies = Copies(local.rules + local.sections)
    lost = write_next(globals_first(print_config(state, digest, local, faults)), copies)
    faults += [f"{path}, which local.cfg names, is missing or invalid, so its last good copy is used; restore it, and run `systemctl reload entry`"
               for path in lost]
    try:
        copies.save(but=lost)
    except OSError as error:
        faults.append(f"it cannot keep copies of the files that local.cfg names: {error}")
    report_faults(PROXY, faults)
    (PROXY / "next.cfg").rename(PROXY / "haproxy.cfg")
    REFUSED.unlink(missing_ok=True)


if __name__ == "__main__":
    try:
        main()
    except Failure as failure:
        with contextlib.suppress(OSError):
            replace_file(REFUSED, str(failure).encode())
        sys.exit(str(failure))
