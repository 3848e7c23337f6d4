# SPDX-License-Identifier: Apache-2.0
"""Finds the examples of the documentation, in the code blocks of the Markdown pages (PAGES) and under EXAMPLE in the manual pages, and
compares their output.

The word after the fence gives the kind of the block:

    console   commands typed as root on a machine of a cluster, in lines that begin with "# ", and their output
    sh        commands for the host
    ini       lines of fleet.conf
    json      bodies of the API, one per line
    c         C code that compiles against the tree
    ini-unit  a unit file
    fleetctl  command lines of fleetctl (in its manual page)
    haproxy   recipes for the entry, which test_entry.py runs
    text      a drawing or an excerpt, which cannot be run
"""

import re
from dataclasses import dataclass
from pathlib import Path

TOP = Path(__file__).resolve().parent.parent.parent
KINDS = {"console", "sh", "ini", "ini-unit", "json", "c", "text", "fleetctl", "haproxy"}
PAGES = ["README.md", "docs/README.md", "docs/*/*.md", "lib/*/README.md", "tests/*.md", "tests/*/README.md"]
MANUALS = {"fleet.conf.5.in": "ini", "fleet.unit.5.in": "ini-unit", "fleetctl.1.in": "fleetctl"}

# Text that differs between clusters.
_VARIABLE = [
    (re.compile(r"\b[0-9a-f]{40}\b"), "HASH"),
    (re.compile(r"\b[0-9a-f]{32}\b"), "ID"),
    (re.compile(r"\b[0-9a-f]{8}(\.\.\.)?(?![0-9a-f])"), "ID"),
    (re.compile(r"(?<=failed on )m\d\b"), "HOST"),
    (re.compile(r"\b10\.\d+\.\d+\.\d+\b"), "ADDRESS"),
    (re.compile(r"\b\d+(\.\d+)? m?s\b"), "TIME"),
    (re.compile(r"\b\w{3} \w{3} +\d+ [\d:]+ .*\d{4}$"), "DATE"),
    (re.compile(r"\b\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\b"), "DATE"),
    (re.compile(r"\b(to|yester)day \d\d:\d\d\b"), "DATE"),
    (re.compile(r"\s+"), " "),
]


@dataclass
class Example:
    path: str
    line: int
    kind: str
    text: str

    def __str__(self):
        return f"{self.path}:{self.line}"


@dataclass
class Step:
    command: str
    output: str


def find(kind=None):
    """Return the examples of all documents, of one kind or of all."""
    found = []
    for path in (path for pattern in PAGES for path in sorted(TOP.glob(pattern))):
        text = path.read_text(encoding="utf-8")
        for match in re.finditer(r"^```(\S*)\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
            line = text.count("\n", 0, match.start()) + 1
            found.append(Example(str(path.relative_to(TOP)), line, match[1], match[2]))
    for name, its_kind in MANUALS.items():
        path = TOP / "docs/man" / name
        text = path.read_text(encoding="utf-8")
        for match in re.finditer(r"^\.SH EXAMPLES?\n\.nf\n(.*?)^\.fi$", text, re.MULTILINE | re.DOTALL):
            line = text.count("\n", 0, match.start()) + 1
            found.append(Example(str(path.relative_to(TOP)), line, its_kind, match[1].replace("\\-", "-").replace("\\e", "\\")))
    return [example for example in found if kind in (None, example.kind)]


def steps(example):
    """Split a console block into commands and their outputs. A command with a here-document includes that."""
    found, until = [], None
    for line in example.text.splitlines():
        if until is not None:
            found[-1].command += "\n" + line
            until = None if line == until else until
        elif line.startswith("# "):
            found.append(Step(line[2:], ""))
            here = re.search(r"<<'?(\w+)'?", line)
            until = here[1] if here else None
        else:
            found[-1].output += line + "\n"
    return found


def same(text):
    """Return the lines of an output without their variable parts, sorted, since results arrive in any order."""
    lines = []
    for line in text.splitlines():
        for pattern, name in _VARIABLE:
            line = pattern.sub(name, line)
        if line.strip() and not re.fullmatch(r"Waiting for .* to serve", line.strip()):  # only a busy host takes long enough for that
            lines.append(line.strip())
    return sorted(lines)
