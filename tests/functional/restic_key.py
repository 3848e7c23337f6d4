# SPDX-License-Identifier: Apache-2.0
"""A repository that opens fast. restic chooses a key that takes half a second to derive, at every call, and has no option for that.
The format of a key file is in restic's design document."""

import base64
import hashlib
import json
import os

from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes
from cryptography.hazmat.primitives.poly1305 import Poly1305

from transfers import PASSWORD, REPOSITORY, restic


def _seal(key, data):
    """AES-256 in counter mode, and Poly1305-AES."""
    nonce = os.urandom(16)
    sealed = Cipher(algorithms.AES(key[:32]), modes.CTR(nonce)).encryptor().update(data)
    mask = Cipher(algorithms.AES(key[32:48]), modes.ECB()).encryptor().update(nonce)
    return nonce + sealed + Poly1305.generate_tag(key[48:] + mask, sealed)


def weaken_key(machine):
    """Replace the key of REPOSITORY by a cheap one for the same password. Does nothing until fleet has created the repository."""
    for path in list((machine.root / REPOSITORY[1:]).glob("keys/*")):
        file = json.loads(path.read_text())
        if file["N"] == 2:
            continue
        key = hashlib.scrypt(PASSWORD.encode(), salt=base64.b64decode(file["salt"]), n=2, r=1, p=1, dklen=64)
        data = _seal(key, restic(machine, "--no-lock", "--quiet", "cat", "masterkey").ok().encode())
        text = json.dumps({**file, "N": 2, "r": 1, "p": 1, "data": base64.b64encode(data).decode()}).encode()
        path.with_name(hashlib.sha256(text).hexdigest()).write_bytes(text)
        path.unlink()
