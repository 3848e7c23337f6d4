# SPDX-License-Identifier: Apache-2.0
"""Mutations of programs/; `run` says what the columns are."""

MUTATIONS = [
    ("dns-junk-evicts-names-in-use", "programs/dns/table.c",
     "victim = oldest_empty ?: oldest_used;", "victim = oldest_used ?: oldest_empty;",
     "tests/unit/fleetd/test-answers", "names without endpoints make room only for each other"),
    ("check-waits-for-its-timeout", "programs/health/tally.c",
     "own_us < cut_us ? own_us : cut_us", "own_us != cut_us ? own_us : cut_us",
     "tests/unit/fleetd/test-health", "a frozen unit is failing after the interval times the failures, whatever the timeout"),
]
