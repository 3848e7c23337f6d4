/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/unit-name.h"
#include "tests/sim/story.h"

enum {
        INSTANCES = 9, /* they follow the first unit */
        ROUNDS = 3,
        REQUEST_US = US_PER_S,     /* by then the API has answered */
        SETTLE_US = 10 * US_PER_S, /* by then a request in calm weather is carried out */
};

void story_spread_begin(Story *story) {
        for (unsigned u = 1; u <= INSTANCES && u < story->options.n_units; u++)
                if (story->units[u].kind == STORY_PLAIN)
                        (void)snprintf(story->units[u].name, sizeof(story->units[u].name),
                                       "web@%u.service", u);
}

/* Asks for one in `one_of` instances, some of them at the same moment. */
static void ask_some(Story *story, JobState desired, uint64_t one_of) {
        Rig *rig = &story->sim.rig;

        for (size_t u = 0; u < story->options.n_units; u++) {
                if (!unit_name_is_instance(story->units[u].name) || story_draw(story, one_of) > 0)
                        continue;
                story_ask(story, &story->units[u], desired);
                if (story_draw(story, 3) == 0)
                        virtual_env_run_for(&rig->env, rig->loop, REQUEST_US);
        }
        virtual_env_run_for(&rig->env, rig->loop, SETTLE_US);
}

void story_spread_in_calm(Story *story) {
        for (unsigned i = 0; !story->is_violated && i < ROUNDS; i++) {
                const char *what;

                ask_some(story, JOB_STATE_INACTIVE, 2);
                ask_some(story, JOB_STATE_LAUNCHED, 1);
                what = story_check_end(story);
                if (what && !story->is_violated)
                        story_violate(story, "after instances were started again: %s", what);
        }
}

static unsigned count_on(const Story *story, size_t machine) {
        unsigned n = 0;

        for (size_t u = 0; u < story->options.n_units; u++)
                n += unit_name_is_instance(story->units[u].name) &&
                     story->mirror.units[u].rows[machine].exists;
        return n;
}

/* The instances in the machine's zone, then those on the machine, as one number. */
static unsigned crowding(const Story *story, size_t machine) {
        unsigned n_in_zone = 0;

        for (size_t i = 0; i < story->options.n_machines; i++)
                if (story_is_in_zone_a(story, i) == story_is_in_zone_a(story, machine))
                        n_in_zone += count_on(story, i);
        return n_in_zone * (INSTANCES + 1) + count_on(story, machine);
}

void story_check_spread(Story *story, const MirrorKey *key) {
        if (!story->is_calm || !unit_name_is_instance(key->unit->name) ||
            key->unit->rows[key->machine].exists)
                return;
        for (size_t i = 0; i < story->options.n_machines; i++)
                if (crowding(story, i) < crowding(story, (size_t)key->machine))
                        story_violate(story,
                                      "%s goes to machine %d, and would have fewer siblings on or "
                                      "near machine %zu",
                                      key->unit->name, key->machine, i);
}
