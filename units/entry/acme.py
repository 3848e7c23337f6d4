# SPDX-License-Identifier: Apache-2.0
"""Orders one certificate by ACME (RFC 8555). The proxies answer the challenge by themselves."""

import base64
import email.message
import email.utils
import enum
import http.client
import json
import re
import secrets
import ssl
import threading
import time
import urllib.error
import urllib.request
from typing import NamedTuple, Optional

import jose
from common import BINDING, Failure, encode, public_key, thumbprint
from jose import Document

PROBE_TIMEOUT_S = 5
REQUEST_TIMEOUT_S = 30
ORDER_TIMEOUT_S = 180
POLL_S = 1
SPACING_S = 0.25  # between the beginnings of two orders
RETRY_AFTER_MAX_S = 7 * 86400
RESPONSE_MAX_BYTES = 1 << 20
NONCE_TRIES = 10
ERROR = "urn:ietf:params:acme:error:"


class Cause(enum.Enum):
    VALIDATION = enum.auto()  # the authority has tried the challenge in vain
    BUSY = enum.auto()  # the authority as a whole
    NO_ACCOUNT = enum.auto()
    OTHER = enum.auto()


class Refusal(Failure):
    def __init__(self, why: str, cause: Cause = Cause.OTHER, retry_after_s: float = 0, has_order: bool = False) -> None:
        super().__init__(why)
        self.cause, self.retry_after_s, self.has_order = cause, retry_after_s, has_order


def read_retry_after(value: str) -> float:
    """The header has seconds or a date."""
    try:
        seconds = int(value) if value.strip().isdigit() else email.utils.parsedate_to_datetime(value).timestamp() - time.time()
    except (TypeError, ValueError):
        return 0
    return max(0, min(seconds, RETRY_AFTER_MAX_S))


class Response(NamedTuple):
    status: int
    headers: email.message.Message
    body: bytes

    def document(self) -> Document:
        """Empty if the body is something else, such as the error page of a CDN."""
        try:
            return dict(json.loads(self.body))
        except (TypeError, ValueError):
            return {}

    def retry_after_s(self) -> float:
        return read_retry_after(self.headers.get("Retry-After", ""))


def read_refusal(response: Response) -> Refusal:
    problem, cause = response.document(), Cause.OTHER
    if response.status == 503:
        cause = Cause.BUSY
    elif problem.get("type") == ERROR + "accountDoesNotExist":
        cause = Cause.NO_ACCOUNT
    return Refusal(str(problem.get("detail") or f"the authority answers with HTTP status {response.status}"), cause, response.retry_after_s())


def member(document: Document, name: str) -> str:
    if not isinstance(document.get(name), str):
        raise Refusal(f'the answer of the authority lacks "{name}"; check that ACME is the URL of an ACME directory')
    return str(document[name])


def explain(document: Document) -> str:
    """Why an order or an authorization is not valid."""
    details = [one["error"].get("detail") for one in (document, *document.get("challenges", [])) if one.get("error")]
    return str(next(filter(None, details), f"the authority gives the order the status {document.get('status')}"))


def read_binding(text: str) -> tuple[str, bytes]:
    found = re.fullmatch(r"([^\s:]+):([A-Za-z0-9_+/-]+)=*", text.strip())
    if not found or len(found[2]) % 4 == 1:
        raise Refusal(f"the secret {BINDING} must be KEYID:KEY, with the key in base64 as the authority gave it")
    return found[1], base64.urlsafe_b64decode(found[2] + "==")


class Session:
    """The requests of one registration or order. All methods raise Refusal."""

    def __init__(self, server: str, key: bytes, account_url: str = "") -> None:
        self.account_url, self._key, self._nonce = account_url, key, ""
        self._schemes = "https://", server.partition("//")[0] + "//"
        self._deadline_s = time.monotonic() + ORDER_TIMEOUT_S
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._context.load_default_certs()
        self.directory = self._check(self._send("GET", server)).document()

    def _send(self, method: str, url: str, body: Optional[bytes] = None) -> Response:
        if not url.startswith(self._schemes):
            raise Refusal(f"the authority refers to {url!r}, which is no HTTPS URL")
        headers = {"User-Agent": "fleet-entry", **({"Content-Type": "application/jose+json"} if body else {})}
        try:
            try:
                answer = urllib.request.urlopen(urllib.request.Request(url, body, headers, method=method), timeout=REQUEST_TIMEOUT_S, context=self._context)
            except urllib.error.HTTPError as refused:
                answer = refused
            with answer:
                response = Response(answer.status, answer.headers, answer.read(RESPONSE_MAX_BYTES))
        except (OSError, ValueError, http.client.HTTPException) as error:
            raise Refusal(f"{url} cannot be reached ({getattr(error, 'reason', error)})") from error
        self._nonce = response.headers.get("Replay-Nonce", "")
        return response

    @staticmethod
    def _check(response: Response) -> Response:
        if response.status >= 300:
            raise read_refusal(response)
        return response

    def post(self, url: str, payload: Optional[Document] = None) -> Response:
        """Without a payload, it only reads."""
        signer: Document = {"kid": self.account_url} if self.account_url else {"jwk": public_key(self._key)}
        for _ in range(NONCE_TRIES):
            if not self._nonce:
                self._check(self._send("HEAD", member(self.directory, "newNonce")))
            response = self._send("POST", url, json.dumps(jose.sign(self._key, {"nonce": self._nonce, "url": url, **signer}, payload)).encode())
            if response.document().get("type") != ERROR + "badNonce":
                break
        return self._check(response)

    def log_in(self, payload: Document) -> None:
        self.account_url = self.post(member(self.directory, "newAccount"), payload).headers.get("Location", "")

    def poll(self, url: str, last: Response) -> Document:
        """Read an order or authorization until the authority has done its part. `last` may say when to begin."""
        pause_s = last.retry_after_s()
        while time.monotonic() < self._deadline_s:
            # A last look comes at the deadline in any case, since giving up leads to a whole new order.
            time.sleep(max(0, min(pause_s, self._deadline_s - time.monotonic())))
            last = self.post(url)
            if last.document().get("status") not in ("pending", "processing"):
                return last.document()
            pause_s = max(POLL_S, last.retry_after_s())
        raise Refusal(f"the authority has not finished the order within {ORDER_TIMEOUT_S} s", retry_after_s=pause_s)

    def authorize(self, url: str) -> None:
        response = self.post(url)
        authorization = response.document()
        if authorization.get("status") == "pending":
            challenge = next((one for one in authorization.get("challenges", []) if one.get("type") == "http-01"), None)
            if not challenge:
                raise Refusal("the authority offers no HTTP challenge for this name")
            if challenge.get("status") != "processing":
                response = self.post(member(challenge, "url"), {})
            authorization = self.poll(url, response)
        if authorization.get("status") != "valid":
            raise Refusal(explain(authorization), Cause.VALIDATION if authorization.get("status") == "invalid" else Cause.OTHER)

    def complete(self, created: Response, host: str) -> bytes:
        """Take a new order to its end. Return the key and the chain."""
        url, key = created.headers.get("Location", ""), jose.make_key()
        for authorization in created.document().get("authorizations", []):
            self.authorize(authorization)
        order = self.poll(url, created)
        if order.get("status") != "ready":
            raise Refusal(explain(order))
        order = self.poll(url, self.post(member(order, "finalize"), {"csr": encode(jose.make_certificate_request(key, host))}))
        if order.get("status") != "valid":
            raise Refusal(explain(order))
        chain = self.post(member(order, "certificate")).body
        if not chain.rstrip().endswith(b"-----END CERTIFICATE-----"):
            raise Refusal("the authority has sent no complete certificate")
        return key + chain


class Account:
    """Its methods may run in several threads at once."""

    def __init__(self, server: str, contact: str, key: bytes, binding: Optional[str]) -> None:
        self.server, self.contact, self.key, self.binding = server, contact, key, binding
        self.thumbprint = thumbprint(key)
        self._url = ""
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
        session, contact = Session(self.server, self.key), {"contact": ["mailto:" + self.contact]}
        try:
            session.log_in({"onlyReturnExisting": True})
            session.post(session.account_url, contact)
        except Refusal as refusal:
            if refusal.cause is not Cause.NO_ACCOUNT:
                raise
            session.log_in({"termsOfServiceAgreed": True, **contact, **self._bind(session.directory)})
        self._url = session.account_url

    def _bind(self, directory: Document) -> Document:
        if self.binding is not None:
            name, secret = read_binding(self.binding)
            return {"externalAccountBinding": jose.sign_with_secret(secret, {"kid": name, "url": member(directory, "newAccount")}, public_key(self.key))}
        if (directory.get("meta") or {}).get("externalAccountRequired"):
            raise Refusal(f"the authority needs an external account binding; store KEYID:KEY as the secret {BINDING}", Cause.NO_ACCOUNT)
        return {}

    def order(self, host: str) -> bytes:
        """Return a new key and its chain. Raises Failure."""
        queued_s, created = time.monotonic(), None
        with self._spacing:
            time.sleep(SPACING_S)
        if self._busy_at_s > queued_s:
            raise Refusal(f"{self.server} is busy")
        try:
            session = Session(self.server, self.key, self._url)
            if not session.account_url:
                session.log_in({"onlyReturnExisting": True})
                self._url = session.account_url
            created = session.post(member(session.directory, "newOrder"), {"identifiers": [{"type": "dns", "value": host}]})
            return session.complete(created, host)
        except Refusal as refusal:
            refusal.has_order = created is not None
            if refusal.cause is Cause.BUSY:
                self._busy_at_s = time.monotonic()
            raise
