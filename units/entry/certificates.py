# SPDX-License-Identifier: Apache-2.0
"""Sees to it that each domain has a certificate in the store, and reports those that have none. One copy runs in the cluster."""

import hashlib
import json
import threading
import time
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from pathlib import Path
from typing import NamedTuple, Optional

from account import Account, make_key
from cluster import NO_DIGEST, REST_S, Listing, Next, call, fetch_secret, read_listing, run_on_changes
from common import ACCOUNT, BINDING, ORDERED, OWN, Certificate, Failure, date, decrypt, hosts_of, normalize_pem, read_certificate, replace_file, report_faults
from pauses import DAY_S, ERROR_PAUSES_S, MINUTE_S, ORDERS_MAX, ORDERS_WINDOW_S, PROBE_PAUSES_S, Attempt, Pauses, doubled
from refusal import Cause, Refusal
from settings import read_authority, read_balancer

RUNTIME = Path("/run/fleet-entry-certificates")
STORED = RUNTIME / "stored.json"  # so that each version of a secret is decrypted only once
PAUSES = Path("/var/lib/fleet-entry-certificates/pauses.json")

SPREAD_S = 5  # until every proxy has a new account
OWN_WARNING_S = 21 * DAY_S
RETRY_S = 5
N_WORKERS = 16
SECRET_NAME_MAX = 128


class Stored(NamedTuple):
    version: str
    certificate: Optional[Certificate]  # None if it is unusable; the proxies report why
    is_from_server: bool  # so that certificates of a server for tests are replaced


def secret_name(host: str) -> str:
    name = ORDERED + host
    return name if len(name) <= SECRET_NAME_MAX else ORDERED + hashlib.sha256(host.encode()).hexdigest()


def renewal_time(certificate: Certificate) -> float:
    return certificate.expires - (certificate.expires - certificate.begins) / 3


def warning_time(certificate: Certificate) -> float:
    return max(renewal_time(certificate), certificate.expires - OWN_WARNING_S)


def read_secret(listing: Listing, name: str) -> bytes:
    return normalize_pem(decrypt(name, fetch_secret(name, listing.versions[name])))


def parse(text: bytes) -> Optional[Certificate]:
    path = RUNTIME / f"certificate-{threading.get_ident()}.pem"
    replace_file(path, text)
    try:
        return read_certificate(path)
    except Failure:
        return None
    finally:
        path.unlink()


def check_issued(text: bytes, host: str, has_valid: bool) -> None:
    """Raise Refusal if it must not replace what the store has. Without a valid one, the dates are ignored, since this machine's clock may be wrong."""
    certificate = parse(text)
    if not certificate:
        flaw = "is malformed or belongs to another key"
    elif not certificate.covers(host):
        flaw = f"is for {certificate.names[0]}"
    elif has_valid and certificate.expires <= max(time.time(), certificate.begins):
        flaw = f"ends, or whose issuer ends, at {date(certificate.expires)}"
    else:
        return
    # It counts against the authority's limits, so the next order is not made at once.
    raise Refusal(f"the authority has sent a certificate that {flaw}", retry_after_s=ERROR_PAUSES_S[1], has_order=True)


def load_stored() -> dict[str, Stored]:
    saved = json.loads(STORED.read_bytes()) if STORED.exists() else {}
    return {name: Stored(version, Certificate(*facts) if facts else None, is_from_server) for name, (version, facts, is_from_server) in saved.items()}


class Keeper:
    def __init__(self) -> None:
        self.authority = read_authority()
        self.origin = f"Ordered from {self.authority.server}\n".encode()
        self.pool = ThreadPoolExecutor(N_WORKERS)
        self.account: Optional[Account] = None
        self.stored = load_stored()
        self.pauses = Pauses.load(PAUSES)
        self.probing: dict[str, Future[None]] = {}
        self.ordering: dict[str, Future[None]] = {}

    # --- what the store has

    def read_stored(self, listing: Listing) -> None:
        stored = {}
        for name, version in listing.versions.items():
            if name in self.stored and self.stored[name].version == version:
                stored[name] = self.stored[name]
            elif name.startswith((OWN, ORDERED)):
                # A key that this machine lacks is no reason to order all certificates again, so that failure ends the step.
                text = read_secret(listing, name)
                stored[name] = Stored(version, parse(text), text.startswith(self.origin))
        if stored != self.stored:
            self.stored = stored
            replace_file(STORED, json.dumps(stored).encode())

    def certificates(self, prefix: str) -> dict[str, Certificate]:
        return {name: one.certificate for name, one in self.stored.items() if name.startswith(prefix) and one.certificate}

    def ordered(self, host: str) -> Optional[Certificate]:
        stored = self.stored.get(secret_name(host))
        return stored.certificate if stored else None

    def left_s(self, host: str) -> float:
        certificate = self.ordered(host)
        return certificate.expires - time.time() if certificate else 0

    def without_own(self, hosts: list[str], or_expiring: bool = False) -> list[str]:
        """The proxies prefer a valid ordered certificate to one with an incomplete chain, so that one is still renewed."""
        own = [one for one in self.certificates(OWN).values() if one.is_in_force() and not (or_expiring and time.time() >= warning_time(one))]
        return [host for host in hosts if not any(one.covers(host) and (one.has_chain or self.left_s(host) <= 0) for one in own)]

    def is_due(self, host: str) -> bool:
        certificate = self.ordered(host)
        return not certificate or not self.stored[secret_name(host)].is_from_server or time.time() >= renewal_time(certificate)

    def remove_unused(self, hosts: list[str]) -> None:
        """A certificate stays until it expires, in case its domain returns."""
        used = set(map(secret_name, hosts))
        for name, certificate in self.certificates(ORDERED).items():
            if name not in used and certificate.expires < time.time():
                call("DELETE", "secrets/" + name)

    # --- the account

    def follow_settings(self, listing: Listing) -> None:
        settings = json.dumps([self.authority, read_balancer(), listing.versions.get(BINDING)])
        if settings != self.pauses.settings and not self.ordering:
            self.pauses, self.account = Pauses(settings, order_times=self.pauses.order_times), None
        if ACCOUNT not in listing.versions and self.authority.server != "none":
            self.account, self.pauses.is_registered, self.pauses.not_before_s = None, False, time.time() + SPREAD_S
            call("PUT", "secrets/" + ACCOUNT, make_key())

    def open_account(self, listing: Listing) -> Account:
        """The key is used once the store has returned it, so that it is the one that the proxies have."""
        if not self.account:
            binding = read_secret(listing, BINDING).decode(errors="replace") if BINDING in listing.versions else None
            self.account = Account(self.authority.server, self.authority.email, read_secret(listing, ACCOUNT), binding)
        return self.account

    # --- orders

    def order(self, account: Account, host: str, attempt: Attempt) -> None:
        """Runs in a worker."""
        text = self.origin + account.order(host)
        check_issued(text, host, self.left_s(host) > 0)
        while True:
            try:
                call("PUT", "secrets/" + secret_name(host), text)
                print(f"Stored a new certificate for {host}")
                return
            except Failure as error:
                attempt.why = f"it was issued, and cannot be stored yet: {error}"
                time.sleep(RETRY_S)

    def note_refusal(self, host: str, refusal: Refusal) -> None:
        pauses, attempt, now_s = self.pauses, self.pauses.attempts[host], time.time()
        attempt.next_s = now_s + attempt.count_failure(refusal, self.left_s(host))
        attempt.why = f"{refusal}; the next order is at {date(attempt.next_s)}"
        print(f"Cannot get a certificate for {host}: {attempt.why}")
        if refusal.cause is Cause.NO_ACCOUNT:
            pauses.is_registered = False
        if refusal.cause is Cause.BUSY or not pauses.is_registered:
            # All hosts wait, but none for so long that its certificate expires.
            halves = [(now_s + one.expires) / 2 for one in self.certificates(ORDERED).values() if now_s < one.expires <= attempt.next_s]
            pauses.not_before_s, pauses.why = max(pauses.not_before_s, min([attempt.next_s, *halves])), attempt.why

    def begin_order(self, account: Account, host: str) -> None:
        pauses, attempt, now_s = self.pauses, self.pauses.attempts[host], time.time()
        attempt.n_probes, attempt.why = 0, Attempt.why
        if now_s < pauses.not_before_s:
            return
        pauses.order_times = [at_s for at_s in pauses.order_times if at_s > now_s - ORDERS_WINDOW_S]
        if len(pauses.order_times) >= ORDERS_MAX and not self.ordered(host):  # renewals are exempt
            attempt.next_s, attempt.why = pauses.order_times[0] + ORDERS_WINDOW_S, f"{ORDERS_MAX} certificates were ordered within three hours"
            return
        if not pauses.is_registered:
            try:
                account.register()
            except Refusal as refusal:
                self.note_refusal(host, refusal)
                return
            pauses.is_registered = True
        # The order counts before it is made, in case this program ends during it.
        pauses.order_times.append(now_s)
        attempt.next_s = now_s + max(MINUTE_S / 2, doubled(ERROR_PAUSES_S, attempt.n_errors))
        pauses.save(PAUSES)
        self.ordering[host] = self.pool.submit(self.order, account, host, attempt)

    def collect_orders(self) -> None:
        for host in [host for host, work in self.ordering.items() if work.done()]:
            error = self.ordering.pop(host).exception()
            if error:
                refusal = error if isinstance(error, Refusal) else Refusal(str(error))
                if not refusal.has_order:
                    del self.pauses.order_times[-1:]
                self.note_refusal(host, refusal)
            else:
                # This pause ends with the next step, unless a wrong clock makes even the new certificate due.
                self.pauses.attempts[host].next_s = time.time() + ERROR_PAUSES_S[1]

    def collect_probes(self, listing: Listing, due: list[str]) -> None:
        for host in [host for host, work in self.probing.items() if work.done()]:
            error = self.probing.pop(host).exception()
            if host in due and error:
                attempt = self.pauses.attempts[host]
                attempt.next_s = time.time() + doubled(PROBE_PAUSES_S, attempt.n_probes)
                attempt.n_probes, attempt.why = attempt.n_probes + 1, str(error)
            elif host in due:
                self.begin_order(self.open_account(listing), host)

    def begin_due(self, listing: Listing, due: list[str]) -> None:
        """Those that have failed least come first, so that bad names delay no others."""
        attempts = self.pauses.attempts
        for host in sorted(due, key=lambda host: attempts[host].n_validations + attempts[host].n_errors + attempts[host].n_probes):
            if len(self.probing) + len(self.ordering) >= N_WORKERS:
                return
            if host in self.probing or host in self.ordering or time.time() < self.pauses.next_s(host):
                continue
            if self.authority.probes:
                self.probing[host] = self.pool.submit(self.open_account(listing).probe, host)
            else:
                self.begin_order(self.open_account(listing), host)

    # --- one step

    def describe(self, host: str) -> str:
        if self.authority.server == "none" or host.startswith("*"):
            why = "a wildcard cannot be ordered" if host.startswith("*") else "ACME is none"
            why += f"; store one with `fleetctl secret set {OWN}NAME`"
        elif self.pauses.not_before_s > max(time.time(), self.pauses.attempts[host].next_s):
            why = self.pauses.why
        else:
            why = self.pauses.attempts[host].why
        certificate = self.ordered(host)
        if certificate:
            return f"the certificate of {host}, which is valid until {date(certificate.expires)}, is not renewed yet: {why}"
        return f"{host} has no certificate: {why}"

    def step(self, listing: Listing) -> tuple[list[str], float]:
        """Return the faults, and the time until something is due."""
        began_s = time.time()
        self.read_stored(listing)
        self.follow_settings(listing)
        hosts = self.without_own(hosts_of(listing.domains), or_expiring=True)  # so that the successor is there in time
        lacking = list(filter(self.is_due, self.without_own(hosts)))
        due = [host for host in hosts if self.is_due(host) and self.authority.server != "none" and not host.startswith("*")]
        # A domain that comes and goes keeps its pause.
        kept = {host: one for host, one in self.pauses.attempts.items()
                if host in due or host in self.ordering or (host not in hosts and one.next_s > began_s)}
        self.pauses.attempts = {host: Attempt() for host in due} | kept
        if ACCOUNT in listing.versions:
            self.collect_probes(listing, due)
            self.begin_due(listing, due)
        self.remove_unused(hosts)

        faults = [f"the certificate or its issuer in the secret {name} {'expires' if one.expires > began_s else 'expired'} at {date(one.expires)}; "
                  "replace or remove it" for name, one in self.certificates(OWN).items() if began_s >= warning_time(one)]
        moments = [at_s for one in self.certificates("").values() for at_s in (one.begins, renewal_time(one), warning_time(one), one.expires) if at_s > began_s]
        return faults + list(map(self.describe, lacking)), min([began_s + REST_S, *moments, *map(self.pauses.next_s, due)]) - time.time()


def turn() -> Next:
    """Take steps until no probe or order is under way."""
    keeper = Keeper()
    while True:
        keeper.collect_orders()  # first, so that the listing has their certificates
        digest = NO_DIGEST
        try:
            listing = read_listing()
            digest = listing.digest
            faults, pause_s = keeper.step(listing)
        except Failure as error:
            faults, pause_s = [f"it cannot order certificates: {error}"], 2 * RETRY_S
            keeper.probing.clear()
        keeper.pauses.save(PAUSES)
        report_faults(RUNTIME, faults)
        if not keeper.probing and not keeper.ordering:
            return Next(digest, pause_s)
        wait([*keeper.probing.values(), *keeper.ordering.values()], 1, FIRST_COMPLETED)


if __name__ == "__main__":
    run_on_changes(turn, RUNTIME)
