# SPDX-License-Identifier: Apache-2.0
"""Keeps copies of the files that local.cfg names, so that the proxy still starts and reloads when one is lost or damaged."""

import hashlib
import os
import re
import shutil
from pathlib import Path

from common import PROXY, replace_file

DISK = Path("/var/lib/fleet-entry-proxy")
MEMORY = PROXY / "copies"  # what an admin keeps in /run, such as a key, must not reach the disk
# The word before it tells a file from the path of a URL.
NAMED = re.compile(rb"""#.*|((?:(?<!\S)(?:-f|crt|crt-list|[a-z-]*file|errorfile[ \t]+\d+|lua-load\S*|config|tls-ticket-keys)[ \t]+|map\w*\()["']?)"""
                   rb"""(/[^\s"',)]+)""")
# In a crt-list: the certificate that begins a line, and the files of its options.
LISTED = re.compile(rb"(?m)#.*|(^[ \t]*|-file[ \t]+)(/[^\s\]]+)")


class Copies:
    """They belong to one text of local.cfg. So a new text is accepted only if the files themselves are good."""

    def __init__(self, text: bytes) -> None:
        self.digest = hashlib.sha256(text).hexdigest()
        named = NAMED.findall(text)
        self.lists = {Path(os.fsdecode(path)) for word, path in named if word.startswith(b"crt-list")}
        for path in self.lists:
            named += LISTED.findall(read_list(path)) + LISTED.findall(read_list(self.copy_of(path)))
        self.paths = sorted({Path(os.fsdecode(path)) for _, path in named if path})

    def copy_of(self, path: Path) -> Path:
        plain = Path(os.path.normpath(path))
        return (MEMORY if plain.is_relative_to("/run") or plain.is_relative_to("/var/run") else DISK).joinpath(self.digest, *plain.parts[1:])

    def differs(self, path: Path) -> bool:
        return read_files(path) != read_files(self.copy_of(path))

    def list_choices(self) -> list[list[Path]]:
        """Which files to replace by their copies: as few as possible, so that changes to the others take effect."""
        changed = [path for path in self.paths if self.copy_of(path).exists() and self.differs(path)]
        missing = [path for path in changed if not path.exists()]
        return list(filter(None, [missing, *([*missing, path] for path in changed if path not in missing), changed]))

    def substitute(self, config: bytes, paths: list[Path]) -> bytes:
        """A crt-list that names one of the paths is replaced by a list that names the copy."""
        substitutes = {path: self.copy_of(path) for path in paths}

        def replace(found: re.Match[bytes]) -> bytes:
            path = Path(os.fsdecode(found[2] or b""))
            return found[1] + bytes(substitutes[path]) if path in substitutes else found[0]

        for number, path in enumerate(sorted(self.lists)):
            text = read_list(substitutes.get(path, path))
            if (changed := LISTED.sub(replace, text)) != text:
                substitutes[path] = PROXY / f"crt-list-{number}"
                replace_file(substitutes[path], changed)
        return NAMED.sub(replace, config)

    def save(self, but: list[Path]) -> None:
        """Call this when HAProxy has accepted the files. Raises OSError."""
        for path in (path for path in self.paths if path not in but and self.differs(path)):
            copy, files = self.copy_of(path), read_files(path)
            for name, content in files.items():
                (copy.parent / name).parent.mkdir(parents=True, exist_ok=True)
                replace_file(copy.parent / name, content)
            for name in read_files(copy).keys() - files.keys():
                (copy.parent / name).unlink()
        for folder in (*DISK.glob("*"), *MEMORY.glob("*")):
            if folder.name != self.digest:
                shutil.rmtree(folder)


def read_list(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError:
        return b""  # HAProxy reports it


def read_files(path: Path) -> dict[Path, bytes]:
    """By their paths from the parent. `crt` may name a folder, or a certificate whose key is beside it."""
    files = [path, *path.glob("*"), Path(f"{path}.key")]
    return {file.relative_to(path.parent): file.read_bytes() for file in files if file.is_file()}
