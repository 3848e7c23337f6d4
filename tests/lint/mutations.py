# SPDX-License-Identifier: Apache-2.0
"""Reads the tables of tests/mutations, and checks that each row still applies to the code: its text occurs exactly once."""

import ast
import re
from dataclasses import dataclass
from pathlib import Path

from source import Violation

COLUMNS = ("name", "file", "text", "replacement", "test", "promise")
UPDATES = "tests/explore/run-updates"
SEEDS = "tests/mutations/update-seeds"


@dataclass(frozen=True)
class Mutation:
    table: str
    line: int
    name: str
    path: str
    before: str
    after: str
    test: str
    promise: str

    @property
    def room(self):
        """The part of the tree that the file belongs to: `etcd` for lib/etcd/link.c, `agent` for agent/work.c."""
        folders = self.path.split("/")
        return folders[1] if folders[0] == "lib" else folders[0]

    @property
    def pattern(self):
        """Matches `before` wherever clang-format breaks its lines."""
        return re.compile(r"\s+".join(re.escape(word) for word in self.before.split()).replace(r"\(", r"\(\s*").replace(r"\s*\s+", r"\s*"))

    def apply(self, text):
        return self.pattern.sub(lambda _: self.after.strip(), text)

    @property
    def test_source(self):
        return self.test if self.test.endswith(".py") or self.test == UPDATES else f"{self.test}.c"


def _rows(root):
    """Yield the table, the line and the cells of each row, without running the table."""
    for table in sorted((Path(root) / "tests/mutations").glob("*.py")):
        for node in ast.parse(table.read_text(encoding="utf-8")).body:
            if isinstance(node, ast.Assign):
                for row in node.value.elts:
                    yield str(table.relative_to(root)), row.lineno, ast.literal_eval(row)


def read_mutations(root):
    return [Mutation(table, line, *cells) for table, line, cells in _rows(root)]


def read_seeds(root):
    """Return name -> the seed or script with which UPDATES finds that mutation."""
    path = Path(root) / SEEDS
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    return dict(line.split() for line in lines if line and not line.startswith("#"))


def _faults(root, mutation, names):
    if mutation.name in names:
        yield "another mutation has this name"
    if mutation.table != f"tests/mutations/{mutation.room}.py":
        yield f"{mutation.path} belongs to tests/mutations/{mutation.room}.py"
    if not (root / mutation.test_source).is_file():
        yield f"there is no {mutation.test_source}"
    if mutation.test == UPDATES and mutation.name not in read_seeds(root):
        yield f"{SEEDS} has no seed for it"
    if not (root / mutation.path).is_file():
        yield f"there is no {mutation.path}"
        return
    n_found = len(mutation.pattern.findall((root / mutation.path).read_text(encoding="utf-8")))
    if n_found != 1:
        yield f"its text occurs {n_found} times in {mutation.path}, not once"


def check(root, _law=None):
    violations, names = [], set()
    for table, line, cells in _rows(root):
        if len(cells) != len(COLUMNS):
            violations.append(Violation(table, line, f"a row has {len(COLUMNS)} cells: {', '.join(COLUMNS)}"))
            continue
        mutation = Mutation(table, line, *cells)
        violations += [Violation(table, line, f"{mutation.name}: {fault}") for fault in _faults(Path(root), mutation, names)]
        names.add(mutation.name)
    return violations + [Violation(SEEDS, 1, f"no mutation is called {name}") for name in read_seeds(root) if name not in names]
