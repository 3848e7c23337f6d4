# SPDX-License-Identifier: Apache-2.0
"""Registers the ACME account and orders certificates. Only client.py talks to the authority, in a process that never has a certificate's key."""

import http.client
import json
import secrets
import ssl
import subprocess
import sys
import threading
import time
from pathlib import Path
from typing import Any, Optional

from common import Failure, run, thumbprint
from refusal import ORDER_TIMEOUT_S, REQUEST_TIMEOUT_S, Cause, Refusal

CLIENT = Path(__file__).with_name("client.py")
CLIENT_TIMEOUT_S = ORDER_TIMEOUT_S + 2 * REQUEST_TIMEOUT_S
CLIENTS_MAX = 4  # each is an interpreter with the library
PROBE_TIMEOUT_S = 5
SPACING_S = 0.25  # between the beginnings of two orders
COMMON_NAME_MAX = 64


def make_key() -> bytes:
    return run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256")


def make_certificate_request(key: bytes, host: str) -> str:
    subject = "/CN=" + host if len(host) <= COMMON_NAME_MAX else "/"
    return run("openssl", "req", "-new", "-key", "/dev/stdin", "-subj", subject, "-addext", "subjectAltName=DNS:" + host, stdin=key).decode()


class Account:
    """Its methods may run in several threads at once."""

    def __init__(self, server: str, contact: str, key: bytes, binding: Optional[str]) -> None:
        self.server, self.contact, self.key, self.binding = server, contact, key, binding
        self.thumbprint = thumbprint(key)
        self._url = ""
        self._clients = threading.Semaphore(CLIENTS_MAX)
        self._spacing = threading.Lock()
        self._busy_at_s = 0.0

    def probe(self, host: str) -> None:
        """Raise Failure unless the name leads to an entry that answers challenges for this account. A failed order would count against limits.
        Like the authority, it follows a CDN's redirect to HTTPS, and accepts any certificate there."""
        token, context = secrets.token_hex(16), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        for connection in (http.client.HTTPConnection(host, timeout=PROBE_TIMEOUT_S),
                           http.client.HTTPSConnection(host, timeout=PROBE_TIMEOUT_S, context=context)):
            try:
                connection.request("GET", "/.well-known/acme-challenge/" + token)
                response = connection.getresponse()
                answer = response.read(1000)
            except (OSError, http.client.HTTPException) as error:
                raise Failure(f"http://{host}/ cannot be reached ({error}); point the name at a machine of the entry, and open port 80") from error
            finally:
                connection.close()
            if not response.getheader("Location", "").startswith((f"https://{host}/", f"https://{host}:443/")):
                break
        if answer != f"{token}.{self.thumbprint}".encode():
            raise Failure(f"http://{host}/ is not answered by this entry; point the name at one of its machines")

    def register(self) -> None:
        """Create the account, or update its contact. Raises Refusal."""
        self._run_client(contact=self.contact, binding=self.binding)

    def order(self, host: str) -> bytes:
        """Return a new key and its chain. Raises Failure."""
        queued_s = time.monotonic()
        with self._clients:
            with self._spacing:
                time.sleep(SPACING_S)
            if self._busy_at_s > queued_s:
                raise Refusal(f"{self.server} is busy")
            key = make_key()
            chain = self._run_client(request=make_certificate_request(key, host))["chain"]
        if not chain.rstrip().endswith("-----END CERTIFICATE-----"):
            raise Refusal("the authority has sent no complete certificate", has_order=True)
        return key + chain.encode()

    def _run_client(self, **task: Optional[str]) -> dict[str, Any]:
        task.update(server=self.server, key=self.key.decode(), url=self._url)
        try:
            outcome = json.loads(subprocess.check_output([sys.executable, "-B", CLIENT], input=json.dumps(task).encode(), timeout=CLIENT_TIMEOUT_S))
        except subprocess.TimeoutExpired as error:
            raise Refusal(f"{self.server} has not finished within {CLIENT_TIMEOUT_S} s", has_order=True) from error
        except (OSError, ValueError, subprocess.CalledProcessError) as error:
            raise Refusal("the ACME client has failed; check that python3-acme is installed, and see `fleetctl journal entry-certificates`") from error
        if "why" in outcome:
            refusal = Refusal(outcome["why"], Cause[outcome["cause"]], outcome["retry_after_s"], outcome["has_order"])
            if refusal.cause is Cause.BUSY:
                self._busy_at_s = time.monotonic()
            raise refusal
        self._url = outcome["url"]
        return outcome
