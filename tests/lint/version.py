# SPDX-License-Identifier: Apache-2.0
"""Checks that the rpm and the first section of NEWS.md have the version of the build. The other packages take theirs from meson.build."""

import re
from pathlib import Path

from source import Violation, read

BUILD = "meson.build"
# The first match counts.
PLACES = [
    ("NEWS.md", r"^## (.*)"),
    ("packaging/rpm/fleet.spec", r"^Version: +(.*)"),
    ("packaging/rpm/fleet.spec", r"^%changelog\n\* .* - (.*)-\d+$"),
]


def find(root: str, path: str, pattern: str) -> tuple[str, int]:
    """Return the version that the file states, and its line."""
    text = read(root, path) if (Path(root) / path).is_file() else ""
    match = re.search(pattern, text, re.MULTILINE)
    return (match[1], text.count("\n", 0, match.start(1)) + 1) if match else ("no version", 1)


def check(root: str, _law: object) -> list[Violation]:
    built, _ = find(root, BUILD, r"^  version: '(.*)',$")
    stated = [(path, *find(root, path, pattern)) for path, pattern in PLACES]
    return [Violation(path, line, f"has {version}, but {BUILD} has {built}") for path, version, line in stated if version != built]
