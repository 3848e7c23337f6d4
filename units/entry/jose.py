# SPDX-License-Identifier: Apache-2.0
"""Signs the requests of ACME (RFC 7515). openssl does all work with P-256 keys, which get neither into a file nor into its arguments."""

import hmac
import json
import os
from typing import Any, Callable, Optional

from common import encode, run

NUMBER_BYTES = 32
COMMON_NAME_MAX = 64

Document = dict[str, Any]


def make_key() -> bytes:
    return run("openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256")


def make_certificate_request(key: bytes, host: str) -> bytes:
    subject = "/CN=" + host if len(host) <= COMMON_NAME_MAX else "/"
    return run("openssl", "req", "-new", "-key", "/dev/stdin", "-subj", subject, "-addext", "subjectAltName=DNS:" + host, "-outform", "DER", stdin=key)


def unpack_signature(der: bytes) -> bytes:
    """openssl gives a sequence of two integers, each after a tag and a length. JWS wants both with a fixed size."""
    first_end = 4 + der[3]
    return b"".join(int.from_bytes(number, "big").to_bytes(NUMBER_BYTES, "big") for number in (der[4:first_end], der[first_end + 2:]))


def wrap(header: Document, payload: Optional[Document], signature_of: Callable[[bytes], bytes]) -> Document:
    protected, body = encode(json.dumps(header).encode()), "" if payload is None else encode(json.dumps(payload).encode())
    return {"protected": protected, "payload": body, "signature": encode(signature_of(f"{protected}.{body}".encode()))}


def sign(key: bytes, header: Document, payload: Optional[Document]) -> Document:
    def signature_of(text: bytes) -> bytes:
        with open(os.memfd_create("request"), "wb", buffering=0) as file:
            file.write(text)
            return unpack_signature(run("openssl", "dgst", "-sha256", "-sign", "/dev/stdin", f"/proc/{os.getpid()}/fd/{file.fileno()}", stdin=key))

    return wrap({"alg": "ES256", **header}, payload, signature_of)


def sign_with_secret(secret: bytes, header: Document, payload: Document) -> Document:
    return wrap({"alg": "HS256", **header}, payload, lambda text: hmac.digest(secret, text, "sha256"))
