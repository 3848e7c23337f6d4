# SPDX-License-Identifier: Apache-2.0
"""Orders one certificate with uacme. The proxies answer the challenge by themselves."""

import contextlib
import email.utils
import enum
import http.client
import json
import os
import pwd
import re
import secrets
import ssl
import subprocess
import tempfile
import threading
import time
from pathlib import Path
from typing import Any, Iterator, Optional

from common import BINDING, Failure, thumbprint

PROBE_TIMEOUT_S = 5
ORDER_TIMEOUT_S = 180
SPACING_S = 0.25  # each run of uacme looks the account up, and Let's Encrypt admits 5 such requests a second
RETRY_AFTER_MAX_S = 7 * 86400
CHALLENGE_TRIES = 10


class Cause(enum.Enum):
    VALIDATION = enum.auto()  # the authority has tried the challenge in vain
    UNKNOWN_CHALLENGE = enum.auto()
    BUSY = enum.auto()  # the authority as a whole
    NO_ACCOUNT = enum.auto()
    HAS_ACCOUNT = enum.auto()
    OTHER = enum.auto()


class Refusal(Failure):
    def __init__(self, why: str, cause: Cause = Cause.OTHER, retry_after_s: float = 0, has_order: bool = False) -> None:
        super().__init__(why)
        self.cause, self.retry_after_s, self.has_order = cause, retry_after_s, has_order


def read_retry_after(headers: str) -> float:
    """The header has seconds or a date."""
    found = re.search(r"^retry-after:[ \t]*(.*?)\s*$", headers, re.MULTILINE | re.IGNORECASE)
    if not found:
        return 0
    try:
        seconds = int(found[1]) if found[1].isdigit() else email.utils.parsedate_to_datetime(found[1]).timestamp() - time.time()
    except (TypeError, ValueError):
        return 0
    return max(0, min(seconds, RETRY_AFTER_MAX_S))


def read_document(text: str) -> dict[str, Any]:
    try:
        return dict(json.JSONDecoder().raw_decode(text, text.index("{"))[0])
    except ValueError:
        return {}


def read_refusal(trace: str) -> Refusal:
    """uacme has one exit status for all failures, so the cause comes from the authority's last response in its trace."""
    headers, _, body = trace.rpartition(": HTTP headers")[2].partition(": HTTP body")
    status = int((re.findall(r"^HTTP/\S+ (\d+)", headers, re.MULTILINE) or ["0"])[-1])
    document = read_document(body)
    problem = document["error"] if isinstance(document.get("error"), dict) else document
    own_words = [line for line in trace.splitlines() if line.startswith("uacme: ")][-2:]
    why, cause = str(problem.get("detail") or "; ".join(own_words) or "uacme has failed"), Cause.OTHER
    if document.get("status") == "invalid" and "finalize" not in document:
        cause = Cause.VALIDATION
    elif any("token" not in challenge for challenge in document.get("challenges", [])):
        why, cause = "the authority lists a kind of challenge first that this uacme cannot skip; install uacme 1.8 or later", Cause.UNKNOWN_CHALLENGE
    elif status == 503:
        cause = Cause.BUSY
    elif problem.get("type") == "urn:ietf:params:acme:error:accountDoesNotExist":
        cause = Cause.NO_ACCOUNT
        if re.search(r'"externalAccountRequired":\s*true', trace):
            why = f"the authority needs an external account binding; store KEYID:KEY as the secret {BINDING}"
    elif status == 200 and document.get("status") == "valid":
        cause = Cause.HAS_ACCOUNT
    return Refusal(why, cause, read_retry_after(headers), '"finalize"' in trace)


class Account:
    """Its methods may run in several threads at once."""

    def __init__(self, server: str, contact: str, key: bytes, binding: Optional[str]) -> None:
        self.server, self.contact, self.key, self.binding = server, contact, key, binding
        self.thumbprint = thumbprint(key)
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
        flags = []
        if self.binding is not None:
            found = re.fullmatch(r'([^\s:"\\]+):([A-Za-z0-9_+/-]+)=*', self.binding.strip())
            if not found:
                raise Refusal(f"the secret {BINDING} must be KEYID:KEY, with the key in base64 as the authority gave it")
            flags = ["--eab", found[1] + ":" + found[2].replace("+", "-").replace("/", "_")]
        with self._folder() as folder:
            try:
                self._uacme(folder, *flags, "new", self.contact)
            except Refusal as refusal:
                if refusal.cause is not Cause.HAS_ACCOUNT:
                    raise
                self._uacme(folder, "update", self.contact)

    def order(self, host: str) -> bytes:
        """Return a new key and its chain. Raises Failure."""
        with self._folder() as folder:
            for n_left in reversed(range(CHALLENGE_TRIES)):
                try:
                    # The default is P-384, with which OpenSSL 3.0 takes about 40 times as long to sign a handshake.
                    self._uacme(folder, "--bits", "256", "--hook", "/bin/sh", "issue", host)
                    break
                except Refusal as refusal:
                    # Before 1.8, uacme gives up at a challenge without a token. Authorities shuffle the list, and nothing has been validated yet.
                    if refusal.cause is not Cause.UNKNOWN_CHALLENGE or n_left == 0:
                        raise
            return read_as_nobody(folder / "private" / host / "key.pem") + read_as_nobody(folder / host / "cert.pem")

    @contextlib.contextmanager
    def _folder(self) -> Iterator[Path]:
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)
            (folder / "private").mkdir(mode=0o700)
            (folder / "private/key.pem").write_bytes(self.key)
            # uacme runs "HOOK begin TYPE ...". With the shell as the hook, no file has to be executable.
            (folder / "begin").write_text('test "$1" = http-01\n')
            (folder / "done").touch()
            (folder / "failed").touch()
            for path in [*folder.rglob("*"), folder]:
                os.chown(path, pwd.getpwnam("nobody").pw_uid, -1)
            yield folder

    def _uacme(self, folder: Path, *words: str) -> None:
        queued_s = time.monotonic()
        with self._spacing:
            time.sleep(SPACING_S)
        if self._busy_at_s > queued_s:
            raise Refusal(f"{self.server} is busy")
        nobody = pwd.getpwnam("nobody")
        try:
            subprocess.run(["uacme", "-vvv", "--acme-url", self.server, "--confdir", folder, "--type", "EC", "--yes", *words], cwd=folder, user=nobody.pw_uid,
                           group=nobody.pw_gid, extra_groups=[], stdin=subprocess.DEVNULL, capture_output=True, timeout=ORDER_TIMEOUT_S, check=True)
        except FileNotFoundError as error:
            raise Refusal("uacme is not installed on this machine") from error
        except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
            refusal = read_refusal((error.stderr or b"").decode(errors="replace"))
            if isinstance(error, subprocess.TimeoutExpired):
                refusal.args = (f"{self.server} has not finished the order within {ORDER_TIMEOUT_S} s ({refusal})",)
            if refusal.cause is Cause.BUSY:
                self._busy_at_s = time.monotonic()
            raise refusal from None


def read_as_nobody(path: Path) -> bytes:
    """uacme could have left a link to a file of root's."""
    with open(path, "rb") as file:
        if os.fstat(file.fileno()).st_uid != pwd.getpwnam("nobody").pw_uid:
            raise Failure(f"uacme has not written {path.name}")
        return file.read()
