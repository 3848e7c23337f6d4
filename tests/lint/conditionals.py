# SPDX-License-Identifier: Apache-2.0
"""Refuses nested conditional expressions in the product.

`a ? b : c` may have no other conditional in its condition or its branches, and may not be an operand of one. The form without a middle operand
may be combined with itself, as in `a() ?: b() ?: c()`.
"""

import re
from dataclasses import dataclass, field

from source import Law, Violation, c_files, line_of, read, without_comments

_TOKEN = re.compile(r"\?\s*:|[=!]=|(?<![<>])[<>]=|[?=,;()\[\]{}]")
_DIRECTIVE = re.compile(r"^[ \t]*#(?:.*\\\n)*.*\n", re.MULTILINE)
_STATEMENT_HEAD = re.compile(r"\b(?:if|for|while|switch|FOREACH_\w+)\s*$")


@dataclass
class Level:
    """What has been read between a pair of brackets. The lists hold the offsets of question marks."""

    is_statement: bool = False  # the brackets are those of a block, or of a statement such as `if`
    own: list[int] = field(default_factory=list)  # in the current expression, outside further brackets
    inner: list[int] = field(default_factory=list)  # in the current expression, inside further brackets
    earlier: list[int] = field(default_factory=list)  # in the expressions before it


def check(root: str, _law: Law) -> list[Violation]:
    violations = []
    for path in c_files(root):
        if not path.startswith("tests/"):
            code = without_comments(read(root, path))
            for line in sorted({line_of(code, offset) for offset in nested(code)}):
                violations.append(Violation(path, line, "nests conditional expressions; use `if`, a variable or a function"))
    return violations


def nested(code: str) -> list[int]:
    """Return the offset of the first question mark of each expression that breaks the rule."""
    # A directive ends with its line, as a statement does with its semicolon.
    code = _DIRECTIVE.sub(lambda match: match.group()[:-1] + ";", code)
    short = {match.start() for match in re.finditer(r"\?\s*:", code)}
    found = []
    levels = [Level()]

    def end_expression(level: Level) -> None:
        marks = level.own + level.inner
        if level.own and len(marks) > 1 and not short.issuperset(marks):
            found.append(min(marks))
        level.earlier += marks
        level.own, level.inner = [], []

    for match in _TOKEN.finditer(code):
        token, before = match.group(), code[max(match.start() - 40, 0):match.start()]
        if token.startswith("?"):
            levels[-1].own.append(match.start())
        elif token in ("=", ",", ";"):
            end_expression(levels[-1])
            levels[-1].is_statement |= token == ";"
        elif token in ("(", "[", "{"):
            levels.append(Level(is_statement=bool(_STATEMENT_HEAD.search(before))))
        elif token in (")", "]", "}") and len(levels) > 1:
            level = levels.pop()
            end_expression(level)
            if not level.is_statement:
                levels[-1].inner += level.earlier
    return found
