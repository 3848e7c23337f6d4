# SPDX-License-Identifier: Apache-2.0
"""doctor in a lab that `fleetd init` has not set up. Its store is open, which is a problem."""

from harness import Result

OPEN_STORE = "the store is open to everyone"


def beside_open_store(told: Result) -> Result:
    """The result of doctor, with the exit code 0 if the open store is its only problem."""
    problems = [line for line in told.out.splitlines() if line.startswith("  ! ")]
    is_only = told.rc == 1 and len(problems) == 1 and OPEN_STORE in problems[0]
    return Result(told.command, 0 if is_only else told.rc, told.out, told.err)
