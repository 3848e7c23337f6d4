/* SPDX-License-Identifier: Apache-2.0 */

/* Lifelike stories: fleet shares its machines with other programs. */

#include "tests/sim/story.h"

enum {
        COMES_EVERY = 5,         /* something happens in one of so many pauses */
        NEWS_US = 50 * US_PER_S, /* for a machine to learn what is not to run, and stop it */
        FIRST = 20,              /* the number of the first special unit... */
        SPECIALS = 5,            /* ...of so many */
};

/* One unit requires the first unit of the story; two others require each other; two fail. */
static void set_kinds(Story *story) {
        StoryUnit *units = story->units + FIRST;

        for (size_t i = 0; i < 3; i++)
                units[i].kind = STORY_NEEDY;
        units[3].kind = STORY_DIES;
        units[4].kind = STORY_RETURNS;
        units[0].needs = &story->units[0];
        units[1].needs = &units[2];
        units[2].needs = &units[1];
}

static const MirrorRow *needed_row(const Story *story, const StoryUnit *unit, size_t machine) {
        return &story->mirror.units[unit->needs - story->units].rows[machine];
}

bool story_lacks(const Story *story, const StoryUnit *unit, size_t machine) {
        return unit->needs &&
               (!needed_row(story, unit, machine)->exists || unit->stays_down[machine]);
}

void story_note_state(Story *story, const MirrorKey *key) {
        StoryUnit *unit = &story->units[key->unit - story->mirror.units];
        size_t machine = (size_t)key->machine;

        if (unit->needs && key->unit->has_failed[machine] &&
            !needed_row(story, unit, machine)->exists)
                unit->stays_down[machine] = true;
}

bool story_ends_along(const Story *story, StoryUnit *unit, size_t machine) {
        const MirrorRow *row;

        if (!unit->needs ||
            fake_machine_unit_is_active(story->sim.machines[machine].fake, unit->needs->name))
                return false;

        row = needed_row(story, unit, machine);
        unit->stays_down[machine] = !row->exists || row->desired != JOB_STATE_LAUNCHED ||
                                    row->idle_us + NEWS_US > story->sim.rig.env.now_us;
        return true;
}

void story_life_begin(Story *story) {
        story->life.is_on = true;
        for (size_t i = 0; i < story->options.n_machines; i++)
                sim_keep_requests(&story->sim, i);
        if (story->options.n_units >= FIRST + SPECIALS)
                set_kinds(story);
        story_journals_begin(story);
}

void story_life_end(Story *story) {
        story_journals_end(story);
}

bool story_is_own(const Story *story, const StoryUnit *unit, size_t machine, uint64_t since_us) {
        const StoryOwn *own = &story->life.own[machine];

        return own->namesake == unit && (own->gone_us == 0 || own->gone_us >= since_us);
}

/* An admin installs a service of the machine's own, or removes it. Each unit has at most one machine
 * that may do so, and can run on the others. */
static void admin_acts(Story *story) {
        const size_t i = story_draw(story, story->options.n_machines);
        const size_t u = story_draw(story, FIRST / story->options.n_machines);
        const StoryUnit *unit = &story->units[u * story->options.n_machines + i];
        FakeMachine *fake = story->sim.machines[i].fake;
        StoryOwn *own = &story->life.own[i];

        if (own->namesake && own->gone_us == 0) {
                story_tell(story, "machine %zu has no %s of its own any more", i,
                           own->namesake->name);
                own->gone_us = story->sim.rig.env.now_us;
                (void)fake_machine_take_name(fake, NULL);
        } else if (unit->kind == STORY_PLAIN && fake_machine_take_name(fake, unit->name)) {
                story_tell(story, "machine %zu gets a %s of its own", i, unit->name);
                *own = (StoryOwn){ .namesake = unit };
        }
}

void story_life_comes(Story *story) {
        if (story_draw(story, COMES_EVERY) > 0)
                return;
        if (story_draw(story, 2))
                story_journal_suffers(story);
        else
                admin_acts(story);
}

void story_life_look(Story *story) {
        story_journals_look(story);
}
