/* SPDX-License-Identifier: Apache-2.0 */

/* The rule by which a member of the store may go. */

#include "lib/model/quorum.h"
#include "tests/unit/fault.h"

enum { MEMBERS_MAX = 7 };

static const char *const names[MEMBERS_MAX] = { "a", "b", "c", "d", "e", "f", "g" };

/* A letter per member: healthy, behind, down; healthy but rebooting (R: and down), stopping, maintained or
 * being removed (x); a learner that runs (l), is down (L), or runs and is rebooting (k). */
static Quorum make(const char *letters, QuorumMember members[static MEMBERS_MAX]) {
        size_t n = strlen(letters);

        for (size_t i = 0; i < n; i++) {
                char c = letters[i];

                members[i] = (QuorumMember){
                        .machine = names[i],
                        .health = strchr("dRL", c)   ? QUORUM_DOWN
                                  : strchr("blk", c) ? QUORUM_BEHIND
                                                     : QUORUM_HEALTHY,
                        .absence = strchr("rRk", c) ? QUORUM_REBOOTS
                                   : c == 's'       ? QUORUM_STOPS
                                   : c == 'm'       ? QUORUM_MAINTAINED
                                   : c == 'x'       ? QUORUM_REMOVED
                                                    : QUORUM_STAYS,
                        .is_learner = strchr("lLk", c),
                };
        }
        return (Quorum){ members, n };
}

/* The first member is to go. */
START_TEST(test_quorum_verdicts) {
        static const struct {
                const char *members;
                QuorumVerdict restart, remove;
        } rows[] = {
                { "", QUORUM_SAFE, QUORUM_SAFE },
                { "h", QUORUM_TOO_FEW, QUORUM_TOO_FEW },
                { "hl", QUORUM_TOO_FEW, QUORUM_TOO_FEW },
                { "hh", QUORUM_TOO_FEW, QUORUM_SAFE },
                { "hhl", QUORUM_TOO_FEW, QUORUM_SAFE },
                { "hx", QUORUM_TOO_FEW, QUORUM_LATER },
                { "hhh", QUORUM_SAFE, QUORUM_SAFE },
                { "dhh", QUORUM_SAFE, QUORUM_SAFE },
                { "hhd", QUORUM_DAMAGED, QUORUM_DAMAGED },
                { "hhdl", QUORUM_DAMAGED, QUORUM_DAMAGED },
                { "hhb", QUORUM_LATER, QUORUM_LATER },
                { "hhr", QUORUM_LATER, QUORUM_LATER },
                { "hhR", QUORUM_LATER, QUORUM_LATER },
                { "hhs", QUORUM_LATER, QUORUM_LATER },
                { "hhx", QUORUM_LATER, QUORUM_LATER },
                { "hhm", QUORUM_LATER, QUORUM_SAFE },
                { "hhhd", QUORUM_DAMAGED, QUORUM_SAFE },
                { "hhhL", QUORUM_SAFE, QUORUM_SAFE },
                { "hhhk", QUORUM_LATER, QUORUM_SAFE },
                { "hhhhr", QUORUM_SAFE, QUORUM_SAFE },
                { "hhhrd", QUORUM_LATER, QUORUM_LATER },
                { "hhhdd", QUORUM_DAMAGED, QUORUM_DAMAGED },
                { "dhhhd", QUORUM_SAFE, QUORUM_SAFE },
                { "Lh", QUORUM_SAFE, QUORUM_SAFE },
                { "lh", QUORUM_TOO_FEW, QUORUM_SAFE },
                { "lhh", QUORUM_SAFE, QUORUM_SAFE },
                { "lhhd", QUORUM_DAMAGED, QUORUM_SAFE },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                QuorumMember members[MEMBERS_MAX];
                const Quorum quorum = make(rows[i].members, members);
                Diag diag = { 0 };

                ck_assert_msg(quorum_decide(&quorum, "a", QUORUM_RESTART, &diag) == rows[i].restart,
                              "restart: %s", rows[i].members);
                ck_assert_int_eq(*diag.message == '\0', rows[i].restart == QUORUM_SAFE);
                ck_assert_msg(quorum_decide(&quorum, "a", QUORUM_REMOVE, NULL) == rows[i].remove,
                              "remove: %s", rows[i].members);
                ck_assert_int_eq(quorum_decide(&quorum, "z", QUORUM_RESTART, NULL), QUORUM_SAFE);
        }
}
END_TEST

/* Five members are sent away in every order and way, as far as the rule allows. However many of the
 * removals have taken effect by then, the members that stay are a majority. */
START_TEST(test_no_series_breaks_the_quorum) {
        for (unsigned series = 0; series < 10 * 10 * 10 * 10; series++) {
                QuorumMember members[MEMBERS_MAX];
                const Quorum quorum = make("hhhhh", members);
                size_t n_staying = quorum.n_members, n_removed = 0;

                for (unsigned rest = series, step = 0; step < 4; step++, rest /= 10) {
                        QuorumMember *member = &members[rest % 5];
                        QuorumAction action = rest % 10 < 5 ? QUORUM_RESTART : QUORUM_REMOVE;

                        if (member->absence != QUORUM_STAYS ||
                            quorum_decide(&quorum, member->machine, action, NULL) != QUORUM_SAFE)
                                continue;
                        member->absence = action == QUORUM_REMOVE ? QUORUM_REMOVED : QUORUM_REBOOTS;
                        n_staying--;
                        n_removed += action == QUORUM_REMOVE;
                }
                for (size_t n_gone = 0; n_gone <= n_removed; n_gone++)
                        ck_assert_uint_gt(2 * n_staying, quorum.n_members - n_gone);
        }
}
END_TEST

/* What a later version may say counts against a member. */
START_TEST(test_quorum_unknown_words) {
        static const char json[] = "{\"members\":[{\"health\":\"odd\"},"
                                   "{\"health\":\"healthy\",\"away\":\"odd\"},"
                                   "{\"health\":\"healthy\"}]}";
        _cleanup_(quorum_done) Quorum quorum = { 0 };

        ck_assert_int_eq(quorum_decode(json, strlen(json), &quorum, NULL), 0);
        ck_assert_ptr_nonnull(quorum_member_trouble(&quorum.members[0]));
        ck_assert_ptr_nonnull(quorum_member_trouble(&quorum.members[1]));
        ck_assert_ptr_null(quorum_member_trouble(&quorum.members[2]));
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_quorum_verdicts,
                test_no_series_breaks_the_quorum,
                test_quorum_unknown_words,
        };

        return tests_run("model quorum", tests, ELEMENTSOF(tests));
}
