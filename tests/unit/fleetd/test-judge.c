/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/state/judge.h"

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* This machine has seen revision 20 in the file 7, which is here. */
#define SEEN .has_builtin = true, .witness = { "own", .epoch = 3, .file = 7, .revision = 20 }

typedef struct Row {
        StateVerdict verdict;
        StateFacts facts;
} Row;

static void check_rows(const Row *rows, size_t n_rows) {
        for (size_t i = 0; i < n_rows; i++) {
                StateFacts facts = rows[i].facts;

                facts.machine = "own";
                ck_assert_msg(state_judge(&facts).verdict == rows[i].verdict, "row %zu: %d", i,
                              state_judge(&facts).verdict);
        }
}

START_TEST(test_a_lost_store_is_not_a_new_one) {
        static const Row rows[] = {
                { VERDICT_SOUND, { .has_builtin = true } },
                { VERDICT_SOUND, { SEEN, .file = 7, .revision = 20 } },
                { VERDICT_SOUND, { SEEN, .file = 7, .revision = 21 } },
                { VERDICT_STORE_LOST, { SEEN } },
                { VERDICT_STORE_LOST, { SEEN, .file = 7, .revision = 19 } },
                { VERDICT_STORE_LOST, { SEEN, .file = 8, .revision = 99 } },
                { VERDICT_STORE_LOST, { .has_builtin = true, .is_witness_damaged = true } },
                { VERDICT_STORE_LOST, { .is_store_behind = true } },
                { VERDICT_ETCD_LOST, { .is_store_behind = true, .accepts_on_restart = true } },
                { VERDICT_REPLACED, { .is_store_behind = true, .is_store_replaced = true } },
                /* A witness of an earlier epoch, or of another machine, proves nothing. */
                { VERDICT_SOUND, { SEEN, .epoch = 4, .file = 8, .revision = 1 } },
                { VERDICT_SOUND,
                  { .has_builtin = true, .witness = { "other", .file = 7, .revision = 20 } } },
                /* Older versions left no witness. */
                { VERDICT_SOUND,
                  { .has_builtin = true, .has_backups = true, .file = 7, .revision = 1 } },
                { VERDICT_STORE_LOST, { .has_builtin = true, .has_backups = true } },
        };

        check_rows(rows, ELEMENTSOF(rows));
}
END_TEST

START_TEST(test_whose_keys) {
        static const Row rows[] = {
                { VERDICT_SOUND, { .holder = "own" } },
                { VERDICT_OTHER_MACHINE, { .holder = "other" } },
                { VERDICT_OTHER_MACHINE, { SEEN, .holder = "own", .has_original = true } },
                { VERDICT_SHARED_KEY, { .holder = "other", .has_schedule = true } },
                { VERDICT_OTHER_CLUSTER, { .holder = "other", .is_foreign = true } },
                { VERDICT_CLOCK_BEHIND, { .is_premature = true, .is_store_behind = true } },
                /* A removed machine is never sent to a restore. */
                { VERDICT_REMOVED,
                  { .is_revoked = true, .is_store_behind = true, .is_member_empty = true } },
        };

        check_rows(rows, ELEMENTSOF(rows));
}
END_TEST

START_TEST(test_each_damaged_file_is_named) {
        for (StateFile file = STATE_SECRETS_KEY; file < _STATE_FILE_MAX; file++) {
                const StateJudgement judgement = state_judge(
                        &(StateFacts){ "own", .damaged = STATE_FILES(file) });
                char why[STATE_WHY_BYTES];

                ck_assert_int_eq(judgement.verdict,
                                 file == STATE_SECRETS_KEY ? VERDICT_SECRETS_KEY_DAMAGED
                                 : file < STATE_AUTHORITY  ? VERDICT_DAMAGED
                                                           : VERDICT_AUTHORITY_DAMAGED);
                ck_assert_ptr_nonnull(state_explain(judgement, why));
                ck_assert_ptr_nonnull(strstr(why, state_name(file)));
        }
}
END_TEST

START_TEST(test_each_cause_has_a_remedy) {
        for (StateVerdict verdict = VERDICT_AUTHORITY_DAMAGED; verdict <= VERDICT_SOUND;
             verdict++) {
                char why[STATE_WHY_BYTES];
                const char *remedy = state_explain((StateJudgement){ verdict }, why);

                ck_assert_int_eq(remedy != NULL, verdict != VERDICT_SOUND);
                ck_assert_int_eq(*why != '\0', verdict != VERDICT_SOUND);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_a_lost_store_is_not_a_new_one, test_whose_keys,
                                       test_each_damaged_file_is_named,
                                       test_each_cause_has_a_remedy };

        return tests_run("judge", tests, ELEMENTSOF(tests));
}
