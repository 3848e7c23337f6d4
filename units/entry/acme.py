# SPDX-License-Identifier: Apache-2.0
"""Orders one certificate with uacme. The proxies answer the challenge by themselves."""

import http.client
import os
import pwd
import re
import secrets
import subprocess
import tempfile
from pathlib import Path

from common import Failure, thumbprint

PROBE_TIMEOUT_S = 5
ORDER_TIMEOUT_S = 180


class Account:
    def __init__(self, server: str, email: str, key: bytes) -> None:
        self.server, self.email, self.key = server, email, key
        self.thumbprint = thumbprint(key)
        self.is_registered = False

    def probe(self, host: str) -> None:
        """Raise Failure unless the name leads to an entry that answers challenges for this account. A failed order would count against limits."""
        token = secrets.token_hex(16)
        connection = http.client.HTTPConnection(host, timeout=PROBE_TIMEOUT_S)
        try:
            connection.request("GET", "/.well-known/acme-challenge/" + token)
            answer = connection.getresponse().read(1000)
        except (OSError, http.client.HTTPException) as error:
            raise Failure(f"http://{host}/ cannot be reached ({error}); point the name at a machine of the entry, and open port 80") from error
        finally:
            connection.close()
        if answer != f"{token}.{self.thumbprint}".encode():
            raise Failure(f"http://{host}/ is not answered by this entry; point the name at one of its machines")

    def order(self, host: str) -> bytes:
        """Return a new key and its chain. Raises Failure."""
        with tempfile.TemporaryDirectory() as name:
            folder = Path(name)
            self._prepare(folder)
            if not self.is_registered:
                self._register(folder)
            # The default is P-384, with which OpenSSL 3.0 takes about 40 times as long to sign a handshake.
            self._uacme(folder, "--bits", "256", "--hook", "/bin/sh", "issue", host)
            return read_as_nobody(folder / "private" / host / "key.pem") + read_as_nobody(folder / host / "cert.pem")

    def _prepare(self, folder: Path) -> None:
        (folder / "private").mkdir(mode=0o700)
        (folder / "private/key.pem").write_bytes(self.key)
        # uacme runs "HOOK begin TYPE ...". With the shell as the hook, no file has to be executable.
        (folder / "begin").write_text('test "$1" = http-01\n')
        (folder / "done").touch()
        (folder / "failed").touch()
        for path in [*folder.rglob("*"), folder]:
            os.chown(path, pwd.getpwnam("nobody").pw_uid, -1)

    def _register(self, folder: Path) -> None:
        try:
            self._uacme(folder, "new", self.email)
        except Failure as refusal:
            # uacme also fails if the account exists.
            try:
                self._uacme(folder, "update", self.email)
            except Failure:
                raise refusal from None
        self.is_registered = True

    def _uacme(self, folder: Path, *words: str) -> None:
        nobody = pwd.getpwnam("nobody")
        try:
            done = subprocess.run(["uacme", "--acme-url", self.server, "--confdir", folder, "--type", "EC", "--yes", *words], cwd=folder, user=nobody.pw_uid,
                                  group=nobody.pw_gid, extra_groups=[], stdin=subprocess.DEVNULL, capture_output=True, timeout=ORDER_TIMEOUT_S, check=False)
        except FileNotFoundError as error:
            raise Failure("uacme is not installed on this machine") from error
        except subprocess.TimeoutExpired as error:
            raise Failure(f"{self.server} has not finished the order within {ORDER_TIMEOUT_S} s") from error
        if done.returncode != 0:
            text = done.stderr.decode(errors="replace")
            print(text.strip())
            # The server's own explanation, if there is one.
            raise Failure((re.findall(r'"detail": "(.*)"', text) or text.strip().splitlines()[:1] or ["uacme has failed"])[0])


def read_as_nobody(path: Path) -> bytes:
    """uacme could have left a link to a file of root's."""
    with open(path, "rb") as file:
        if os.fstat(file.fileno()).st_uid != pwd.getpwnam("nobody").pw_uid:
            raise Failure(f"uacme has not written {path.name}")
        return file.read()
