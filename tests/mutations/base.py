# SPDX-License-Identifier: Apache-2.0
"""Mutations of lib/base/; `run` says what the columns are."""

MUTATIONS = [
    ("y-is-no-boolean", "lib/base/text.c",
     "\"y\"",
     "\"yy\"",
     "tests/unit/base/test-boolean", "booleans are spelt as in systemd"),
]
