# SPDX-License-Identifier: Apache-2.0
"""Mutations of lib/model/; `run` says what the columns are."""

MUTATIONS = [
    ("refused-for-ever", "lib/model/record/machine.c",
     "refusal && refusal->generation == generation ?",
     "refusal && generation > 0 ?",
     "tests/unit/agent/test-refusal", "a machine that has the name free again is never tried again"),
    ("refusal-drops-another", "lib/model/record/machine.c",
     "if (!former && refusals->n_entries >= REFUSALS_MAX)",
     "if (!former && refusals->n_entries > REFUSALS_MAX)",
     "tests/unit/model/test-refusals", "the list of refused units exceeds its limit"),
    ("refusal-is-not-stored", "lib/model/record/machine.c",
     "MEMBER_ARRAY(MachineRecord, refused.entries, refused.n_entries)",
     "MEMBER_ARRAY(MachineRecord, unstarted.entries, unstarted.n_entries)",
     "tests/unit/agent/test-refusal", "a unit whose name a machine uses itself does not go to another machine"),
    ("reload-overlooks-a-metadata-value", "lib/model/metadata.c",
     "!streq(a->entries[i].value, b->entries[i].value)", "false",
     "tests/unit/fleetd/test-config-bounds", "a reload names every key that has changed"),
    ("quadlet-is-no-level", "lib/model/record/machine.c",
     "*level = LEVEL_2_0;", "*level = LEVEL_BASE;",
     "tests/unit/api/test-name-conflicts", "the previous release still takes Quadlet units"),
    ("kept-job-has-not-run", "lib/model/record/record.h",
     "(keeps > 0 && run >= keeps)", "(keeps > 0 && run > keeps)",
     "tests/unit/api/test-doctor", "a finished job stays finished with new content"),
    ("watched-copy-may-restart", "lib/model/health.c",
     "if (state->fell && is_watched(expectation))", "if (false)",
     "tests/unit/model/test-health", "a watched copy that systemd had to restart has failed"),
]
