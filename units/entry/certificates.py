# SPDX-License-Identifier: Apache-2.0
"""Sees to it that each domain has a certificate in the store, and reports those that have none. One copy runs in the cluster."""

import codecs
import hashlib
import json
import os
import time
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import NamedTuple, Optional

from acme import Account
from cluster import Follower, call
from common import ACCOUNT, ORDERED, OWN, Certificate, Failure, State, decrypt, find_own, hosts_of, read_certificate, replace_file, report_faults, run

RUNTIME = Path("/run/fleet-entry-certificates")
ATTEMPTS = Path("/var/lib/fleet-entry-certificates/attempts.json")
MINUTE_S, HOUR_S, DAY_S = 60, 3600, 86400

# Let's Encrypt allows 5 failures an hour for a name, and 300 orders in 3 hours for an account (https://letsencrypt.org/docs/rate-limits/).
ORDER_PAUSE_S, ORDER_PAUSE_MAX_S = 5 * MINUTE_S, DAY_S
ORDERS_MAX, ORDERS_WINDOW_S = 300, 3 * HOUR_S
PROBE_PAUSE_S, PROBE_PAUSE_MAX_S = 1, MINUTE_S
SPREAD_S = 5  # until every proxy has a new account
OWN_WARNING_S = 21 * DAY_S
TURN_S = 5
N_WORKERS = 16
SECRET_NAME_MAX = 128


@dataclass
class Attempt:
    """For a host that needs a certificate. The pauses double with each number."""

    n_orders: int = 0
    n_probes: int = 0  # that have failed since the last order
    next_s: float = 0
    why: str = "it is being ordered"


class Stored(NamedTuple):
    version: str
    certificate: Optional[Certificate]  # None if it is unusable; the proxies report why
    origin: bytes  # its first line


def secret_name(host: str) -> str:
    name = ORDERED + host
    return name if len(name) <= SECRET_NAME_MAX else ORDERED + hashlib.sha256(host.encode()).hexdigest()


def date(seconds: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(seconds))


class Keeper:
    def __init__(self, server: str, email: str, probes: bool) -> None:
        self.server, self.email, self.probes = server, email, probes
        self.origin = f"Ordered from {server}".encode()  # so that certificates of a server for tests are replaced
        self.follower = Follower({})
        self.pool = ThreadPoolExecutor(N_WORKERS)
        self.account: Optional[Account] = None
        self.not_before_s = 0.0
        self.stored: dict[str, Stored] = {}
        self.probing: dict[str, Future[None]] = {}
        self.ordering: dict[str, Future[None]] = {}
        self.attempts: dict[str, Attempt] = {}
        self.order_times: list[float] = []
        self.load_attempts()

    def load_attempts(self) -> None:
        try:
            saved = json.loads(ATTEMPTS.read_bytes())
            self.attempts, self.order_times = {host: Attempt(**one) for host, one in saved["attempts"].items()}, saved["orders"]
        except (FileNotFoundError, ValueError):
            pass

    def save_attempts(self) -> None:
        attempts = {host: asdict(one) for host, one in self.attempts.items() if one.n_orders > 0}
        replace_file(ATTEMPTS, json.dumps({"attempts": attempts, "orders": self.order_times}).encode())

    def read_stored(self, state: State) -> None:
        stored = {}
        for name, secret in state["secrets"].items():
            if name in self.stored and self.stored[name].version == secret["version"]:
                stored[name] = self.stored[name]
            elif name.startswith((OWN, ORDERED)):
                # A key that this machine lacks is no reason to order all certificates again, so that failure ends the turn.
                text = decrypt(name, secret).replace(codecs.BOM_UTF8, b"")
                stored[name] = Stored(secret["version"], parse(text), text.partition(b"\n")[0])
        self.stored = stored

    def open_account(self, state: State) -> None:
        """The key is used once the store has returned it, so that it is the one that the proxies have."""
        if ACCOUNT not in state["secrets"]:
            self.account = None
            if time.time() >= self.not_before_s:
                self.not_before_s = time.time() + SPREAD_S
                call("PUT", "secrets/" + ACCOUNT, run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256"))
        elif not self.account:
            self.account = Account(self.server, self.email, decrypt(ACCOUNT, state["secrets"][ACCOUNT]))

    def is_due(self, host: str) -> bool:
        stored = self.stored.get(secret_name(host))
        if not stored or not stored.certificate or stored.origin != self.origin:
            return True
        return stored.certificate.expires - time.time() < (stored.certificate.expires - stored.certificate.begins) / 3

    def order(self, account: Account, host: str) -> None:
        """Runs in a worker."""
        text = self.origin + b"\n" + account.order(host)
        while True:
            try:
                call("PUT", "secrets/" + secret_name(host), text)
                print(f"Stored a new certificate for {host}")
                return
            except Failure as error:
                self.attempts.get(host, Attempt()).why = f"it was issued, and cannot be stored yet: {error}"
                time.sleep(TURN_S)

    def begin_order(self, account: Account, host: str, attempt: Attempt) -> None:
        """The order counts before it is made, in case this program ends during it."""
        now_s = time.time()
        self.order_times = [at_s for at_s in self.order_times if at_s > now_s - ORDERS_WINDOW_S]
        if len(self.order_times) >= ORDERS_MAX:
            attempt.next_s, attempt.why = self.order_times[0] + ORDERS_WINDOW_S, f"{ORDERS_MAX} certificates were ordered within three hours"
            return
        self.order_times.append(now_s)
        attempt.next_s = now_s + min(ORDER_PAUSE_S * 2 ** min(attempt.n_orders, 20), ORDER_PAUSE_MAX_S)
        attempt.n_orders, attempt.n_probes, attempt.why = attempt.n_orders + 1, 0, Attempt.why
        self.save_attempts()
        self.ordering[host] = self.pool.submit(self.order, account, host)
        self.ordering[host].add_done_callback(lambda _: self.follower.changed.set())

    def collect(self, account: Account) -> None:
        for host in [host for host, work in self.ordering.items() if work.done()]:
            error = self.ordering.pop(host).exception()
            if error and host in self.attempts:
                self.attempts[host].why = f"{error}; the next order is at {date(self.attempts[host].next_s)}"
                print(f"Cannot get a certificate for {host}: {self.attempts[host].why}")
                self.save_attempts()
        for host in [host for host, work in self.probing.items() if work.done()]:
            error, attempt = self.probing.pop(host).exception(), self.attempts.get(host)
            if attempt and error:
                attempt.next_s = time.time() + min(PROBE_PAUSE_S * 2 ** min(attempt.n_probes, 20), PROBE_PAUSE_MAX_S)
                attempt.n_probes, attempt.why = attempt.n_probes + 1, str(error)
            elif attempt:
                self.begin_order(account, host, attempt)

    def begin_due(self, account: Account, due: list[str]) -> None:
        """Those that have failed least come first, so that bad names delay no others."""
        for host in sorted(due, key=lambda host: self.attempts[host].n_orders + self.attempts[host].n_probes):
            if len(self.probing) + len(self.ordering) >= N_WORKERS:
                return
            if host in self.probing or host in self.ordering or time.time() < max(self.attempts[host].next_s, self.not_before_s):
                continue
            if self.probes:
                self.probing[host] = self.pool.submit(account.probe, host)
                self.probing[host].add_done_callback(lambda _: self.follower.changed.set())
            else:
                self.begin_order(account, host, self.attempts[host])

    def remove_unused(self, hosts: list[str]) -> None:
        """A certificate stays until it expires, in case its domain returns."""
        used = set(map(secret_name, hosts))
        for name, stored in self.stored.items():
            if name.startswith(ORDERED) and name not in used and stored.certificate and stored.certificate.expires < time.time():
                call("DELETE", "secrets/" + name)

    def describe(self, host: str) -> str:
        stored = self.stored.get(secret_name(host))
        why = self.attempts[host].why if self.server != "none" else f"ACME is none; store one with `fleetctl secret set {OWN}NAME`"
        if stored and stored.certificate:
            return f"the certificate of {host}, which is valid until {date(stored.certificate.expires)}, is not renewed yet: {why}"
        return f"{host} has no certificate: {why}"

    def turn(self, state: State) -> list[str]:
        """Return the faults."""
        self.read_stored(state)
        own = [(name, one.certificate) for name, one in self.stored.items() if name.startswith(OWN) and one.certificate]
        hosts = [host for host in hosts_of(state) if not find_own(own, host)]
        due = list(filter(self.is_due, hosts))
        # A domain that comes and goes keeps its pause.
        served = set(hosts) - set(due)
        kept = {host: one for host, one in self.attempts.items() if host not in served and (host in due or one.next_s > time.time())}
        self.attempts = {host: Attempt() for host in due} | kept
        if self.server != "none":
            self.open_account(state)
        if self.account:
            self.collect(self.account)
            self.begin_due(self.account, due)
        self.remove_unused(hosts)
        return [f"the certificate in the secret {name} {'expires' if one.expires > time.time() else 'expired'} at {date(one.expires)}; replace or remove it"
                for name, one in own if one.expires - time.time() < min(OWN_WARNING_S, (one.expires - one.begins) / 3)] + list(map(self.describe, due))


def parse(text: bytes) -> Optional[Certificate]:
    path = RUNTIME / "certificate.pem"
    replace_file(path, text)
    try:
        return read_certificate(path)
    except Failure:
        return None
    finally:
        path.unlink()


def main() -> None:
    keeper = Keeper(os.environ["ACME"], os.environ["EMAIL"], os.environ["PROBE"] != "no")
    while True:
        state = keeper.follower.wait(1 if keeper.attempts else TURN_S)
        try:
            faults = keeper.turn(state) if state else []
        except Failure as error:
            faults = [f"it cannot order certificates: {error}"]
        report_faults(RUNTIME, faults)


if __name__ == "__main__":
    main()
