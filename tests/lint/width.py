# SPDX-License-Identifier: Apache-2.0
"""Limits the width of the comments in the product. clang-format does not break their lines."""

from source import Law, Violation, c_files, read, without_comments

COLUMNS = 104


def check(root: str, _law: Law) -> list[Violation]:
    violations = []
    for path in c_files(root):
        if path.startswith("tests/"):
            continue
        text = read(root, path)
        code = without_comments(text, keep_strings=True)
        for number, (line, code_line) in enumerate(zip(text.split("\n"), code.split("\n")), 1):
            if line[COLUMNS:] != code_line[COLUMNS:]:
                violations.append(Violation(path, number, f"has a comment beyond column {COLUMNS}"))
    return violations
