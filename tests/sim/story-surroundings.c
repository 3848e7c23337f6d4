/* SPDX-License-Identifier: Apache-2.0 */

/* Changes around machines: a clone with the ID of another machine, for a while; a new ID; a new
 * address. The daemons must work out which machine is which (agent/member/membership.h), and that is
 * checked here.
 *
 * The clone is the last machine of the simulation, but not one of the story's, so checks of all
 * machines skip it. If its original is in trouble, the clone may take its place, and the original
 * is then out. */

#include <check.h>
#include <string.h>
#include <sys/param.h>

#include "engine/failure/eviction-rule.h"
#include "tests/sim/story.h"

enum {
        CLONE_MAX_MS = 60000,
        CLONE_STAYS_EVERY = 3, /* one clone in so many gets its own ID in the end, and stays */
        CLONE_RACES_EVERY =
                3,          /* with one clone in so many, the original boots at the same moment */
        DOWN_MAX_MS = 8000, /* while a machine gets another ID or address */
};

/* A machine that has been well for this long is heard at once. */
static const uint64_t known_us = 10 * US_PER_S;
/* A booting machine joins the cluster within this time, which it needs to see that no other machine
 * has its ID. */
static const uint64_t join_us = 12 * US_PER_S;
/* A unit that a member has begun to start runs after this time. */
static const uint64_t start_us = 5 * US_PER_S;
/* A returning machine learns within this time that another has taken its place. */
static const uint64_t both_us = 5 * US_PER_S;
/* The last write of a daemon that has ended arrives within this time. */
static const uint64_t late_us = 17 * US_PER_S;
/* A lease that is not renewed has expired after this time, and its records are gone. */
static const uint64_t gone_us = (SIM_TTL_S + 5) * US_PER_S;
/* The units of an abandoned ID have moved after this time, unless too many machines are missing
 * (story_evict_former()). */
static const uint64_t moved_us = 60 * US_PER_S;

static uint64_t now_us(const Story *story) {
        return story->sim.rig.env.now_us;
}

static bool is_member(const Story *story, size_t machine) {
        const SimMachine *m = &story->sim.machines[machine];

        return m->agent && membership_lease(m->membership) != 0;
}

/* Has the store been well for this long? */
static bool is_store_well(const Story *story, uint64_t for_us) {
        return !story->no_quorum_until_us && !story->is_full_until_us &&
               story->quorum_us + for_us < now_us(story);
}

/* Clones */

size_t story_clone(const Story *story) {
        return story->options.n_machines;
}

/* Makes the clone distinguishable from its original, or not. */
static void name_clone(Story *story, size_t clone, size_t original) {
        SimMachine *machine = &story->sim.machines[clone];
        const SimMachine *of = &story->sim.machines[original];
        const bool is_alike = story_draw(story, 2);

        memcpy(machine->id, of->id, sizeof(machine->id));
        (void)snprintf(machine->hostname, sizeof(machine->hostname), "clone");
        (void)snprintf(machine->address, sizeof(machine->address), "192.0.2.250");
        if (is_alike) {
                memcpy(machine->hostname, of->hostname, sizeof(machine->hostname));
                memcpy(machine->address, of->address, sizeof(machine->address));
        }
        machine->metadata = of->metadata;
        story_tell(story, "a clone of machine %zu comes as machine %zu, %s", original, clone,
                   is_alike ? "with its name and address" : "with a name of its own");
}

static void clone_comes(Story *story, size_t i, uint64_t for_us) {
        const size_t clone = story_clone(story);

        if (story->changes.clone.is_there || clone == SIM_MACHINES_MAX)
                return;
        if (story->sim.n_machines == clone) {
                (void)sim_add_machine(&story->sim);
                story->machines[clone].story = story;
                story_observe(story, clone);
        }
        story->changes.clone = (StoryClone){
                .is_there = true,
                .of = i,
                .since_us = now_us(story),
                .until_us = now_us(story) + for_us,
                .is_original_sure = is_member(story, i) &&
                                    story->machines[i].fine_us + known_us < now_us(story),
        };
        name_clone(story, clone, i);
        if (story->machines[i].fault == STORY_FINE && story_draw(story, CLONE_RACES_EVERY) == 0) {
                story_begin_fault(story, i, STORY_OFF, 0);
                story_end_fault(story, i);
        }
        story_start_daemon(story, clone);
}

/* Makes the clone a regular machine of the cluster, with all its units. */
static void settle_clone(Story *story, size_t clone) {
        SimMachine *machine = &story->sim.machines[clone];

        story_tell(story, "machine %zu gets an ID of its own", clone);
        sim_stop(&story->sim, clone);
        memset(machine->id, '0' + (int)clone, sizeof(machine->id) - 1);
        story->options.n_machines = story->mirror.n_machines = clone + 1;
        mirror_rename(&story->mirror, clone, '\0', now_us(story));
        story_start_daemon(story, clone);
        story->changes.clone_of[clone] = (int)story->changes.clone.of + 1;
        story->machines[clone].has_begun_anew = true;
        story->machines[clone].fine_us = now_us(story);
}

static void clone_goes(Story *story) {
        const size_t clone = story_clone(story);

        story->changes.clone.is_there = false;
        story->changes.clone.gone_us = now_us(story);
        if (clone + 1 < SIM_MACHINES_MAX && story_draw(story, CLONE_STAYS_EVERY) == 0) {
                settle_clone(story, clone);
                return;
        }
        story_tell(story, "the clone of machine %zu is gone", story->changes.clone.of);
        sim_power_off(&story->sim, clone);
}

/* Has the original been a member, and well, since the clone came? */
static bool is_beyond_doubt(Story *story) {
        const StoryMachine *original = &story->machines[story->changes.clone.of];

        if (original->fault != STORY_FINE ||
            original->expired_us >= story->changes.clone.since_us || !is_store_well(story, 0))
                story->changes.clone.is_original_sure = false;
        return story->changes.clone.is_original_sure;
}

/* Checks that only one of the two is a member. If one was lost for a while and finds the other in
 * its place, it is out. */
static void look_at_clone(Story *story) {
        const size_t i = story->changes.clone.of;
        StoryMachine *original = &story->machines[i];
        const bool is_original_sure = is_beyond_doubt(story);

        if (!story->changes.clone.is_there || !is_member(story, story_clone(story))) {
                story->changes.clone.is_member = false;
                story->changes.clone.both_us = 0;
                return;
        }
        if (!story->changes.clone.is_member && is_original_sure)
                story_violate(story, "machine %zu is well, and a clone takes its place", i);
        story->changes.clone.is_member = true;
        story->changes.cloned_us[i] = now_us(story);
        if (original->fault == STORY_FINE)
                original->fault = STORY_OUSTED;
        if (!is_member(story, i) || original->fault != STORY_OUSTED ||
            !is_store_well(story, both_us))
                story->changes.clone.both_us = 0;
        else if (story->changes.clone.both_us == 0)
                story->changes.clone.both_us = now_us(story);
        else if (story->changes.clone.both_us + both_us < now_us(story))
                story_violate(story, "machine %zu and its clone are in the cluster", i);
}

/* Checks that the machine that was out is back after the clone has gone. */
static void look_at_ousted(Story *story) {
        StoryMachine *original = &story->machines[story->changes.clone.of];

        if (original->fault != STORY_OUSTED || story->changes.clone.is_member ||
            !is_member(story, story->changes.clone.of))
                return;
        original->fault = STORY_FINE;
        original->fine_us = now_us(story);
        original->has_begun_anew = false;
        story_tell(story, "machine %zu has its place again", story->changes.clone.of);
}

bool story_was_clone(const Story *story, int from, int of) {
        return from >= 0 && of >= 0 && story->changes.clone_of[from] == of + 1;
}

bool story_is_doubted(const Story *story, size_t machine) {
        const StoryClone *clone = &story->changes.clone;

        return clone->of == machine && !clone->is_original_sure && clone->since_us > 0 &&
               (clone->is_there || clone->gone_us + gone_us >= now_us(story));
}

void story_check_clone(Story *story, StoryUnit *unit, bool is_active) {
        if (is_active && !is_member(story, story_clone(story)) &&
            story->changes.cloned_us[story->changes.clone.of] + start_us < now_us(story))
                story_violate(story, "%s starts on a clone, which is not in the cluster",
                              unit->name);
        unit->active_us = now_us(story);
        if (story_is_exclusive(unit))
                story_check_exclusive(story, unit);
}

/* Another ID */

/* Ends the daemon or the machine; it returns with another ID, but otherwise unchanged. */
static void identity_changes(Story *story, size_t i, uint64_t for_us) {
        static const StoryFault faults[] = { STORY_STOPPED, STORY_CRASHED, STORY_OFF };
        SimMachine *machine = &story->sim.machines[i];
        const char rest = story->mirror.machines[i].rest;
        /* A renewal that was lost in the machine's last trouble may still be under way. */
        const uint64_t renewed_us = MAX(now_us(story), story->machines[i].fine_us + late_us);

        if (rest == 'f' || story->changes.n_former == STORY_FORMER_MAX ||
            (story->changes.n_former > 0 &&
             story->changes.former[story->changes.n_former - 1].since_us + moved_us >=
                     now_us(story)) ||
            (story->changes.clone.is_there && story->changes.clone.of == i))
                return;
        story_begin_fault(story, i, faults[story_draw(story, ELEMENTSOF(faults))],
                          for_us % (DOWN_MAX_MS * US_PER_MS));
        story->changes.former[story->changes.n_former] = (StoryFormer){ .since_us = now_us(story),
                                                                        .renewed_us = renewed_us };
        memcpy(story->changes.former[story->changes.n_former++].id, machine->id,
               sizeof(machine->id));
        mirror_rename(&story->mirror, i, rest ? (char)(rest + 1) : 'a', now_us(story));
        memset(machine->id + 1, story->mirror.machines[i].rest, sizeof(machine->id) - 2);
        story_tell(story, "machine %zu gets the ID %s", i, machine->id);
}

void story_check_former(Story *story, const MirrorKey *key, const StoreKv *kv) {
        if (key->kind != MIRROR_MACHINE && key->kind != MIRROR_STATE)
                return;
        for (size_t f = 0; f < story->changes.n_former; f++)
                if (memmem(kv->key.data, kv->key.n_bytes, story->changes.former[f].id, 32) &&
                    story->changes.former[f].since_us + late_us < now_us(story))
                        story_violate(story, "%.*s is written, and no machine has that ID any more",
                                      (int)kv->key.n_bytes, (const char *)kv->key.data);
}

static bool has_record(const Story *story, const char *kind, const char *id, const char *unit) {
        StoreBytes value;
        char key[128];

        (void)snprintf(key, sizeof(key), "/fleet/%s/%s%s%s", kind, id, unit ? "/" : "",
                       unit ? unit : "");
        return memory_store_read(story->sim.rig.memory, key, &value);
}

bool story_has_former_word(const Story *story, const StoryUnit *unit) {
        for (size_t f = 0; f < story->changes.n_former; f++)
                if (has_record(story, "state", story->changes.former[f].id, unit->name))
                        return true;
        return false;
}

/* To the leader an abandoned ID is a missing machine, and it never returns. */
void story_evict_former(Story *story) {
        const char *missing[STORY_FORMER_MAX];
        size_t n_missing = 0;
        StoreBytes pause;

        if (!memory_store_read(story->sim.rig.memory, "/fleet/engine/brake", &pause))
                return;
        for (size_t f = 0; f < story->changes.n_former; f++)
                if (memmem(pause.data, pause.n_bytes, story->changes.former[f].id, 32))
                        missing[n_missing++] = story->changes.former[f].id;
        if (n_missing < evict_limit((EvictRule){ .percent = SIM_EVICTION_PERCENT },
                                    story->options.n_machines + n_missing))
                return;

        for (size_t i = 0; i < n_missing; i++) {
                char key[64];

                (void)snprintf(key, sizeof(key), "evict/%s", missing[i]);
                story_tell(story, "an operator gives up %s", missing[i]);
                rig_set(&story->sim.rig, key, "{}");
        }
}

/* Checks that the records on the lease of an abandoned ID are gone. */
static void look_at_former(Story *story) {
        for (size_t f = 0; f < story->changes.n_former; f++) {
                StoryFormer *former = &story->changes.former[f];
                bool is_there;

                if (former->is_gone || former->renewed_us + gone_us >= now_us(story) ||
                    !is_store_well(story, gone_us))
                        continue;
                former->is_gone = true;
                is_there = has_record(story, "machine", former->id, NULL);
                for (size_t u = 0; u < story->options.n_units; u++)
                        is_there |= has_record(story, "state", former->id, story->units[u].name);
                if (is_there)
                        story_violate(story, "the cluster has records of %s, whose ID has changed",
                                      former->id);
        }
}

/* Another address */

static void address_changes(Story *story, size_t i, uint64_t for_us) {
        const bool is_reboot = story_draw(story, 2);
        char address[16];

        (void)snprintf(address, sizeof(address), "192.0.2.%u",
                       2 + (unsigned)story_draw(story, 200));
        if (is_reboot)
                story_begin_fault(story, i, STORY_OFF, for_us % (DOWN_MAX_MS * US_PER_MS));
        story_tell(story, "machine %zu gets the address %s", i, address);
        sim_set_address(&story->sim, i, address);
}

/* Checks that a healthy machine that has restarted is in the cluster: changes around it must not
 * keep it out. */
static void look_at_joining(Story *story) {
        for (size_t i = 0; i < story->options.n_machines; i++) {
                const StoryMachine *machine = &story->machines[i];

                if (machine->fault != STORY_FINE || !machine->has_begun_anew ||
                    machine->fine_us + join_us >= now_us(story) || is_member(story, i) ||
                    (machine->expired_us > 0 && machine->expired_us + join_us >= now_us(story)) ||
                    !is_store_well(story, join_us) || story_is_doubted(story, i))
                        continue;
                story_violate(story, "machine %zu is well, and kept out of the cluster", i);
        }
}

/* All of that */

void story_surroundings_change(Story *story) {
        static void (*const changes[])(Story * story, size_t i, uint64_t for_us) = {
                clone_comes,
                identity_changes,
                address_changes,
        };
        const size_t what = story_draw(story, ELEMENTSOF(changes));
        const size_t i = story_draw(story, story->options.n_machines);
        const uint64_t for_us = (100 + story_draw(story, CLONE_MAX_MS)) * US_PER_MS;

        if (story->machines[i].fault != STORY_FINE)
                return;
        changes[what](story, i, for_us);
        story->n_faults++;
}

void story_end_changes(Story *story, bool is_all) {
        if (story->changes.clone.is_there &&
            (is_all || story->changes.clone.until_us <= now_us(story)))
                clone_goes(story);
}

void story_look_around(Story *story) {
        look_at_clone(story);
        look_at_ousted(story);
        look_at_former(story);
        look_at_joining(story);
}
