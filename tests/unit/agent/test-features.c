/* SPDX-License-Identifier: Apache-2.0 */

/* The order of the agent's features. */

#include "agent/boot/boot.h"
#include "agent/feature-table.h"
#include "agent/health/health.h"
#include "agent/order/order.h"
#include "agent/units/units.h"
#include "tests/unit/fault.h"

static size_t place_of(const AgentFeature *feature) {
        size_t i = 0;

        for (; agent_features[i] != feature; i++)
                ck_assert_ptr_nonnull(agent_features[i]);
        return i;
}

START_TEST(test_the_table_is_sorted_by_phase) {
        AgentPhase last = AGENT_PHASE_GATE;

        for (size_t i = 0; agent_features[i]; i++) {
                const AgentFeature *feature = agent_features[i];

                ck_assert_msg(feature->phase >= last, "row %zu has no phase, or an earlier one", i);
                ck_assert_uint_eq(place_of(feature), i);
                last = feature->phase;
                if (last == AGENT_PHASE_GATE || last == AGENT_PHASE_OBSERVE)
                        ck_assert_msg(!feature->filter, "row %zu may have no filter", i);
        }
}
END_TEST

START_TEST(test_the_order_within_the_phases) {
        static const struct {
                const AgentFeature *first, *then;
                const char *why;
        } rows[] = {
                { &boot_feature, &deadline_feature, "it hides the units that wait for the store" },
                { &mark_feature, &due_feature, "a new mark is acted on in the same decision" },
                { &wait_for_feature, &blocked_feature, "blocked.c reads the reasons of WaitFor=" },
                { &after_feature, &together_feature, "nothing may defer a gathered start" },
                { &unstarted_feature, &together_feature, "likewise" },
                { &conflicts_feature, &announce_feature, "a unit stays announced while it waits" },
                { &job_former_feature, &images_feature,
                  "nothing may replace the steps of images.c" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                ck_assert_msg(place_of(rows[i].first) < place_of(rows[i].then), "row %zu: %s", i,
                              rows[i].why);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_the_table_is_sorted_by_phase,
                                       test_the_order_within_the_phases };

        return tests_run("agent features", tests, ELEMENTSOF(tests));
}
