# SPDX-License-Identifier: Apache-2.0
"""A function in a header of the product that returns `int` is [[nodiscard]], so that only a cast to void drops an error."""

import re

from source import Law, Violation, c_files, line_of, read, without_comments

# They return an argument or a constant, so that a call and a `return` are one statement.
_ECHOES = {"diag_set", "diag_wrap", "api_call_reply", "api_call_reply_as", "api_call_error", "api_call_give_up"}
_DECLARATION = re.compile(r"^(?:static inline )?int (\w+)\(", re.MULTILINE)


def check(root: str, _law: Law) -> list[Violation]:
    violations = []
    for path in c_files(root):
        if path.endswith(".h") and not path.startswith("tests/"):
            code = without_comments(read(root, path))
            for match in _DECLARATION.finditer(code):
                if match.group(1) not in _ECHOES:
                    violations.append(Violation(path, line_of(code, match.start()), f"{match.group(1)}() lacks [[nodiscard]]"))
    return violations
