# SPDX-License-Identifier: Apache-2.0
"""What the programs of the entry share: the names of its secrets and files, and reading keys and certificates."""

import base64
import codecs
import contextlib
import hashlib
import json
import os
import re
import ssl
import subprocess
import time
from pathlib import Path
from typing import NamedTuple, TypedDict

ACCOUNT = "entry.account"
BINDING = "entry.eab"
ORDERED = "entry.acme."  # and a host name
OWN = "entry.own."  # and any name

STATE = Path("/var/lib/fleet-entry/state.json")  # sync.py writes it, and configure.py reads it
PROXY = Path("/run/fleet-entry-proxy")
DECRYPTED = PROXY / "decrypted"
REFUSED = PROXY / "refused"  # why the last run of configure.py has failed

FAULTS_MAX = 15  # fleetd reads 8,192 bytes
FAULT_MAX_BYTES = 500

_LABEL = r"[a-z0-9]([a-z0-9-]*[a-z0-9])?"
_DOMAIN = re.compile(rf"(\*\.)?{_LABEL}(\.{_LABEL})*(/[A-Za-z0-9._~-]+)*")
_TARGET = re.compile(rf"_{_LABEL}\._tcp(\.{_LABEL})+")


class Claim(TypedDict):
    domain: str
    target: str
    unit: str


class Delay(TypedDict):
    """A unit's StopDelay=."""
    ms: int
    until_s: float  # 0, or when it is forgotten because the unit now has a shorter one


class Secret(TypedDict):
    """One version, encrypted as in the store."""

    version: str
    key: str
    data: str


class Balancer(TypedDict):
    """A CDN or load balancer in front of the entry."""

    ranges: list[str]
    sends_proxy: bool


class State(TypedDict):
    domains: list[Claim]
    delays: dict[str, Delay]  # by unit
    secrets: dict[str, Secret]
    former: dict[str, list[Secret]]  # of certificates: the values that were in use when the present one came
    balancer: Balancer


class Failure(Exception):
    """Its text is for people."""


class Certificate(NamedTuple):
    names: list[str]
    begins: float
    expires: float
    has_chain: bool

    def covers(self, host: str) -> bool:
        return host in self.names or "*." + host.partition(".")[2] in self.names

    def is_in_force(self) -> bool:
        return self.begins <= time.time() < self.expires


def run(*command: str, stdin: bytes = b"") -> bytes:
    """Return what the command prints, or raise Failure."""
    try:
        done = subprocess.run(command, input=stdin, capture_output=True, timeout=60, check=False)
    except (OSError, subprocess.TimeoutExpired) as error:
        raise Failure(f"cannot run {command[0]}: {error}") from error
    if done.returncode != 0:
        raise Failure(done.stderr.decode(errors="replace").strip() or f"{command[0]} has exited with {done.returncode}")
    return done.stdout


def replace_file(path: Path, content: bytes, mode: int = 0o600) -> None:
    """Readers find the old content or the new one, also after a power cut."""
    temporary = path.with_name(path.name + ".new")
    with open(os.open(temporary, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, mode), "wb") as file:
        file.write(content)
        file.flush()
        os.fsync(file.fileno())
    temporary.rename(path)


def date(seconds: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(seconds))


def report_faults(folder: Path, faults: list[str]) -> None:
    """`fleetctl doctor` shows these lines."""
    lines = [" ".join(fault.split()).encode()[:FAULT_MAX_BYTES] for fault in faults[:FAULTS_MAX]]
    if len(faults) > FAULTS_MAX:
        lines.append(f"and {len(faults) - FAULTS_MAX} more faults".encode())
    replace_file(folder / "faults", b"".join(line + b"\n" for line in lines), 0o644)


def load_state() -> tuple[State, str]:
    """Return the state, and the digest by which the proxy shows that it has loaded it."""
    state = State(domains=[], delays={}, secrets={}, former={}, balancer=Balancer(ranges=[], sends_proxy=False))
    try:
        text = STATE.read_bytes()
        state.update(json.loads(text))
    except (FileNotFoundError, ValueError):
        return state, "none"
    return state, hashlib.sha256(text).hexdigest()


def is_valid(claim: Claim) -> bool:
    """The API has checked this, but a record may have been written without it."""
    return bool(_DOMAIN.fullmatch(claim["domain"]) and _TARGET.fullmatch(claim["target"]))


def hosts_of(domains: list[Claim]) -> list[str]:
    return sorted({claim["domain"].partition("/")[0] for claim in domains if is_valid(claim)})


def decrypt(name: str, secret: Secret) -> bytes:
    return run("fleetd", "secrets-key", "decrypt", stdin=f"{name} {secret['version']} {secret['key']} {secret['data']}".encode())


def normalize_pem(text: bytes) -> bytes:
    """The files that were concatenated may begin with a byte order mark, or lack the final newline."""
    return re.sub(rb"(-----END [A-Z0-9 ]+-----)(?![\r\n])", rb"\1\n", text.replace(codecs.BOM_UTF8, b""))


def decrypted_path(name: str, secret: Secret) -> Path:
    return DECRYPTED / f"{name}.{secret['version']}.pem"


def is_signed(path: Path, *trusted: str, stdin: bytes = b"") -> bool:
    with contextlib.suppress(Failure):
        run("openssl", "verify", "-no_check_time", *trusted, str(path), stdin=stdin)
        return True
    return False


def read_dates(text: bytes) -> tuple[float, float]:
    begins, expires = (ssl.cert_time_to_seconds(date.decode()) for date in re.findall(rb"^not(?:Before|After)=(.*)$", text, re.MULTILINE))
    return begins, expires


def find_issuers(path: Path) -> list[tuple[float, float]]:
    """Return the validity of each certificate in the file that has signed the first."""
    others = re.findall(rb"-----BEGIN CERTIFICATE-----.*?-----END CERTIFICATE-----", path.read_bytes(), re.DOTALL)[1:]
    only_stdin = "-partial_chain", "-trusted", "/dev/stdin"
    return [read_dates(run("openssl", "x509", "-noout", "-dates", stdin=other)) for other in others if is_signed(path, *only_stdin, stdin=other)]


def read_certificate(path: Path) -> Certificate:
    """Read a file with a key and its chain. Raises Failure if a server could not use it."""
    try:
        ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER).load_cert_chain(path, password=b"")
    except ssl.SSLError as error:
        raise Failure(f"it is not a certificate with its unencrypted key, in PEM format ({error.reason or error.strerror})") from error
    text = run("openssl", "x509", "-in", str(path), "-noout", "-dates", "-ext", "subjectAltName,extendedKeyUsage").decode(errors="replace")
    names = re.findall(r"dns:([^,\s]+)", text.lower())
    if not names:
        raise Failure("the certificate has no host name as a subject alternative name")
    if "X509v3 Extended Key Usage" in text and not re.search("TLS Web Server Authentication|Any Extended Key Usage", text):
        raise Failure("the certificate is not for servers: its extended key usage lacks serverAuth")
    (begins, expires), issuers = read_dates(text.encode()), find_issuers(path)
    if issuers:
        # Clients accept it only while its issuer is valid, too.
        return Certificate(names, max(begins, min(one[0] for one in issuers)), min(expires, max(one[1] for one in issuers)), True)
    # It may be its own issuer, or that is trusted by this machine. Only clients may have a private root.
    return Certificate(names, begins, expires, is_signed(path, "-CAfile", str(path)) or is_signed(path, "-trusted_first"))


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def public_key(account_key: bytes) -> dict[str, str]:
    """Of a P-256 key, as a JSON Web Key. In DER it ends with the two coordinates."""
    point = run("openssl", "pkey", "-pubout", "-outform", "DER", stdin=account_key)[-64:]
    return {"crv": "P-256", "kty": "EC", "x": encode(point[:32]), "y": encode(point[32:])}


def thumbprint(account_key: bytes) -> str:
    """As RFC 7638 defines it."""
    return encode(hashlib.sha256(json.dumps(public_key(account_key), separators=(",", ":")).encode()).digest())
