# SPDX-License-Identifier: Apache-2.0
"""Checks that every row of the tables in tests/compatibility.md, docs/reference/limits.md and tests/reliability.md names tests that exist."""

import re
from pathlib import Path

from names import defined_tests
from source import Violation

DOCUMENTS = {  # the headings that its tables may have; the last cell of a row names the tests
    "tests/compatibility.md": [("rule", "here", "test")],
    "docs/reference/limits.md": [("what", "limit", "what happens there", "test")],
    "tests/reliability.md": [("fault", "what the user sees", "how long", "what is guaranteed", "test"), ("promise", "test")],
}
EMPTY = {"what the user sees", "how long"}  # cells that may be empty


def _cells(line):
    """Split a table row into cells; `\\|` does not end a cell."""
    return [cell.strip() for cell in re.split(r"(?<!\\)\|", line.strip())[1:-1]]


def _check_row(document, number, headings, cells, tests):
    if len(cells) != len(headings) or not all(cell or heading in EMPTY for heading, cell in zip(headings, cells)):
        return [Violation(document, number, f"a row has {len(headings)} cells: {', '.join(headings)}")]
    named = re.findall(r"`((?:[\w/-]+\.)?\w+)`", cells[-1])
    faults = [f"there is no test {name}" for name in named if name not in tests] if named else ["names no test"]
    return [Violation(document, number, fault) for fault in faults]


def _check_document(root, document, tables, tests):
    violations, headings = [], tables[0]
    for number, line in enumerate((root / document).read_text(encoding="utf-8").splitlines(), 1):
        if not line.startswith("|"):
            continue
        cells = _cells(line)
        if tuple(cells) in tables:
            headings = tuple(cells)
        elif not all(set(cell) <= set("-:") for cell in cells):
            violations += _check_row(document, number, headings, cells, tests)
    return violations


def check(root, _law):
    root = Path(root)
    tests = defined_tests(root)
    present = [document for document in DOCUMENTS if (root / document).is_file()]
    return [violation for document in present for violation in _check_document(root, document, DOCUMENTS[document], tests)]
