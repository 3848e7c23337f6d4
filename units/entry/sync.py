# SPDX-License-Identifier: Apache-2.0
"""Keeps a copy of the cluster's domains and certificates on this machine, has the proxy load it, and reports what keeps the proxy from working."""

import contextlib
import json
import re
import time
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import proxy
from cluster import NO_DIGEST, REST_S, Listing, Next, fetch_secret, read_listing, run_on_changes
from common import ORDERED, OWN, PROXY, REFUSED, STATE, Claim, Delay, Failure, State, decrypted_path, load_state, replace_file, report_faults, run
from settings import read_balancer
from stalled import Stalled

RUNTIME = Path("/run/fleet-entry")
RETRY_S = 5
FAULT_S = 60  # between looks at a fault that may last
RELOAD_S = 1  # the least time between the beginnings of two reloads, each of which leaves a process until its connections have ended
UPDATE_S = 3600  # from a new content to the stop of the old copy, which may wait for an image


def current_key() -> str:
    try:
        return run("fleetd", "secrets-key", "list").decode().partition("\n")[0]
    except Failure:
        return ""  # the domains are served all the same


def choose_claims(listed: list[Claim], former: list[Claim]) -> list[Claim]:
    """A new domain takes no requests from a wider one before it is served. Once it has been, it keeps them, even while its service is down.
    The store does not know what has been served before, so that is decided here."""
    routed = {claim["domain"] for claim in former}
    wider = {claim["domain"]: str(claim.get("within")) for claim in listed if claim.get("within")}

    def must_wait(domain: str) -> bool:
        return domain not in routed and domain in wider and (wider[domain] in routed or must_wait(wider[domain]))

    # Without the other members, whose changes need no reload.
    return [Claim(domain=claim["domain"], target=claim["target"], unit=claim["unit"]) for claim in listed if not must_wait(claim["domain"])]


def choose_delays(listed: list[Claim], former: dict[str, Delay]) -> dict[str, Delay]:
    """If an update shortens StopDelay=, the copy that it stops still has the longer one."""
    delays = {}
    for claim in listed:
        delay, known = Delay(ms=int(str(claim.get("stopDelayMs", 0))), until_s=0), former.get(claim["unit"])
        if known and known["ms"] > delay["ms"] and not 0 < known["until_s"] < time.time():
            delay = Delay(ms=known["ms"], until_s=known["until_s"] or time.time() + known["ms"] / 1000 + UPDATE_S)
        if delay["ms"]:
            delays[claim["unit"]] = delay
    return delays


def take_listing(state: State, listing: Listing, key: str) -> None:
    """Raises Failure, and then changes nothing."""
    secrets, former = {}, {}
    for name, version in listing.versions.items():
        known = state["secrets"].get(name)
        # A new key of the cluster encrypts the same version again.
        secrets[name] = known if known and (known["version"], known["key"]) == (version, key) else fetch_secret(name, version)
        if known and name.startswith((OWN, ORDERED)):
            former[name] = state["former"].get(name, [])
            if known["version"] != version:
                former[name] = [one for one in [*former[name], known] if decrypted_path(name, one).exists()]
    state["domains"], state["secrets"] = choose_claims(listing.domains, state["domains"]), secrets
    state["delays"] = choose_delays(listing.domains, state["delays"])
    state["former"] = {name: values for name, values in former.items() if values}


def update_copy() -> Next:
    state, key, following = load_state()[0], current_key(), Next(NO_DIGEST, REST_S)
    state["balancer"] = read_balancer()
    try:
        listing = read_listing()
        following = Next(listing.digest, RETRY_S)
        take_listing(state, listing, key)
        following = Next(listing.digest, FAULT_S if key and any(one["key"] != key for one in state["secrets"].values()) else REST_S)
    except Failure as error:
        print(f"Cannot read the domains, so they stay as they are: {error}")
    text = json.dumps(state).encode()
    if not STATE.exists() or STATE.read_bytes() != text:
        replace_file(STATE, text)
    return following


def explain_refusal() -> list[str]:
    try:
        lines = REFUSED.read_text(errors="replace").splitlines()
    except FileNotFoundError:
        return []
    alerts = [line.partition(" : ")[2] for line in lines if line.startswith("[ALERT]")]
    return ["the proxy cannot start or reload: " + " ".join(alerts or lines)]


def is_foreign(pid: int) -> bool:
    """The entry's own processes have the ports also while it starts, reloads or stops."""
    try:
        with open(f"/proc/{pid}/cgroup") as groups:
            return not re.search(r"/(entry|fleet-entry-temporary-\d+)\.service$", groups.read(), re.MULTILINE)
    except (FileNotFoundError, ProcessLookupError):
        return False


def explain_silence() -> list[str]:
    own = run("systemctl", "show", "--value", "--property=ActiveState", "entry.service").strip()
    if own == b"active":
        return proxy.find_silent_ports()
    return [f"port {port} is taken by {name} (PID {pid}); stop that, or give the machine the metadata entry=false"
            for port in proxy.PORTS for pid, name in list(proxy.find_listeners(port).items())[:1] if is_foreign(pid)]


def until_next_change_s() -> float:
    return float((PROXY / "next-change").read_text()) - time.time()


def update_proxy() -> tuple[list[str], float]:
    """Return the faults, and the time until the next look."""
    info = proxy.ask("show info")
    if not info:
        return explain_refusal() + explain_silence(), RETRY_S
    if load_state()[1] not in info or until_next_change_s() <= 0:
        began = time.monotonic()
        try:
            run("systemctl", "reload", "--job-mode=fail", "entry.service")  # by default, it would cancel a stop
        except Failure:
            return ["HAProxy refuses its new configuration; see `fleetctl journal entry.service`", *explain_refusal(), *proxy.find_silent_ports()], RETRY_S
        finally:
            time.sleep(max(0, began + RELOAD_S - time.monotonic()))
    silent = proxy.find_silent_ports()
    unreachable = [f"it cannot reach {server.endpoint[0]} port {server.endpoint[1]}, an endpoint of {server.service}; "
                   "open that port for this machine in the firewalls between them" for server in proxy.list_servers() if server.is_failing and server.endpoint]
    faults = silent + (PROXY / "faults").read_text(errors="replace").splitlines() + unreachable
    return faults, min(until_next_change_s(), RETRY_S if silent else REST_S, FAULT_S if unreachable else REST_S)


def update() -> Next:
    try:
        following = update_copy()
        faults, pause_s = update_proxy()
    except (OSError, Failure) as error:
        report_faults(RUNTIME, [f"it cannot be kept up to date: {error}"])
        time.sleep(RETRY_S)
        return Next(NO_DIGEST, 0)
    report_faults(RUNTIME, faults)
    return Next(following.digest, min(following.pause_s, pause_s))


def turn() -> Next:
    """The dead machine may be the one with the store, so its requests are ended while the update waits."""
    stalled = Stalled()
    with ThreadPoolExecutor(1) as pool:
        updating = pool.submit(update)
        while True:
            with contextlib.suppress(Failure):
                stalled.look()
            if wait([updating], 1).done:
                if not stalled.is_busy:
                    return updating.result()
                time.sleep(1)
                updating = pool.submit(update)


if __name__ == "__main__":
    run_on_changes(turn, RUNTIME, "--proxy")
