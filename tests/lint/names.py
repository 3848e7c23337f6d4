# SPDX-License-Identifier: Apache-2.0
"""Checks that no two tests have the same name, so that a name in a document or in a log leads to one test."""

import re
from pathlib import Path

from source import Violation, c_files, line_of, read

DEFINITION = re.compile(r"^(?:START_TEST\((\w+)\)| *def (test_\w+)\()", re.MULTILINE)


def defined_tests(root):
    """Return a map from the name of each test to the places that define it, each a path and a line."""
    found = {}
    for path in (f"tests/{name}" for name in c_files(Path(root) / "tests", (".c", ".py"))):
        text = read(root, path)
        for match in DEFINITION.finditer(text):
            found.setdefault(match[1] or match[2], []).append((path, line_of(text, match.start())))
    return found


def check(root, _law):
    return [Violation(*place, f"{first[0]} has a {name}, too; say in the name what this one tests")
            for name, (first, *others) in defined_tests(root).items() for place in others]
