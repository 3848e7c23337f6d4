/* SPDX-License-Identifier: Apache-2.0 */

/* Restores the store from a slightly old snapshot, in calm weather: the last commits disappear, and
 * others take their place. No daemon can know which of them the user wants, so each leaves running
 * units alone. Once the daemons are restarted, the store's contents apply as they are.
 *
 * Stories with boots end with `fleetd restore` instead: after a power cut the machines boot alone, and
 * follow a store with older records and a higher epoch, one by one. */

#include <check.h>
#include <string.h>

#include "tests/sim/story.h"

enum {
        LOST_ACTS = 8,              /* of users; the restore undoes some of them */
        LOST_PAUSE_MS = 1000,       /* between them, on average */
        SETTLED_US = 30 * US_PER_S, /* by then their requests are carried out */
        OTHERS_MAX = 60,            /* most commits of other clients afterwards */
        AWAY_MAX_MS = 1200,         /* how much later a machine may connect to the restored store */
        HELD_US = 60 * US_PER_S,    /* until someone restarts the daemons... */
        RESTART_MS = 1500,          /* ...one after the other, on average */
        CONVERGED_US = 60 * US_PER_S, /* how long after that everything must match the store */
};

static void run_for_us(Story *story, uint64_t us) {
        virtual_env_run_for(&story->sim.rig.env, story->sim.rig.loop, us);
}

static void act_a_little(Story *story) {
        for (unsigned i = 0; !story->is_violated && i < LOST_ACTS; i++) {
                run_for_us(story, story_draw(story, 2 * LOST_PAUSE_MS) * US_PER_MS + 1);
                story_user_acts(story);
                story_look(story);
        }
        run_for_us(story, SETTLED_US);
}

static void read_again(Story *story, const char *kind, const char *machine, const char *unit) {
        StoreBytes value;
        MirrorKey key;
        char name[128];

        (void)snprintf(name, sizeof(name), "/fleet/%s%s%s%s%s", kind, machine ? "/" : "",
                       machine ? machine : "", unit ? "/" : "", unit ? unit : "");
        if (!memory_store_read(story->sim.rig.memory, name, &value))
                return;
        key = mirror_key(&story->mirror, store_bytes(name));
        mirror_apply(&story->mirror, &key, value, false, story->sim.rig.env.now_us);
}

/* Treats all contents of the store as new. */
static void read_all_again(Story *story) {
        mirror_forget(&story->mirror);
        read_again(story, "engine/leader", NULL, NULL);
        for (size_t i = 0; i < story->options.n_machines; i++)
                read_again(story, "machine", story->sim.machines[i].id, NULL);
        for (size_t u = 0; u < story->options.n_units; u++) {
                const char *unit = story->units[u].name;

                read_again(story, "unit", NULL, unit);
                read_again(story, "placement", NULL, unit);
                for (size_t i = 0; i < story->options.n_machines; i++) {
                        read_again(story, "schedule", story->sim.machines[i].id, unit);
                        read_again(story, "state", story->sim.machines[i].id, unit);
                }
        }
}

/* Writes as another user of the same store. */
static void others_write(Story *story) {
        for (uint64_t n = story_draw(story, OTHERS_MAX); n > 0; n--)
                ck_assert_int_eq(memory_store_write(story->sim.rig.memory, "/others/key",
                                                    store_bytes("value")),
                                 0);
}

static void restore(Story *story, int64_t revision) {
        story_tell(story, "the store is at revision %lld, and put back to %lld",
                   (long long)rig_revision(&story->sim.rig), (long long)revision);
        for (size_t i = 0; i < story->options.n_machines; i++) {
                for (size_t u = 0; u < story->options.n_units; u++)
                        story->units[u].was_surplus[i] = !story->mirror.units[u].rows[i].exists;
                sim_cut(&story->sim, i, true);
        }
        run_for_us(story, US_PER_MS);
        ck_assert_int_eq(memory_store_roll_back(story->sim.rig.memory, revision), 0);
        read_all_again(story);
        others_write(story);
        for (size_t i = 0; i < story->options.n_machines; i++) {
                run_for_us(story, story_draw(story, AWAY_MAX_MS) * US_PER_MS);
                sim_cut(&story->sim, i, false);
        }
        others_write(story);
}

static void restart_daemons(Story *story) {
        for (size_t i = 0; i < story->options.n_machines; i++) {
                story_tell(story, "the daemon of machine %zu is restarted", i);
                sim_stop(&story->sim, i);
                story_start_daemon(story, i);
                story->machines[i].fine_us = story->sim.rig.env.now_us;
                run_for_us(story, story_draw(story, 2 * RESTART_MS) * US_PER_MS);
        }
        for (size_t u = 0; u < story->options.n_units; u++)
                memset(story->units[u].n_starts, 0, sizeof(story->units[u].n_starts));
}

/* A copy that was only waiting for its successor may still hand over. */
void story_check_held(Story *story, size_t machine, const StoryUnit *unit, bool is_active) {
        if (!is_active && !story_is_exclusive(unit) && !unit->has_exited[machine] &&
            !unit->was_surplus[machine])
                story_violate(story, "%s is stopped on machine %zu, since the store was restored",
                              unit->name, machine);
}

void story_lose_the_last(Story *story) {
        const int64_t first = rig_revision(&story->sim.rig);
        const char *what;
        int64_t last;

        story->is_calm = false;
        act_a_little(story);
        last = rig_revision(&story->sim.rig);
        if (story->is_violated || last == first)
                return;

        story->is_by_hand = story->changes.is_retained = true;
        restore(story, first + (int64_t)story_draw(story, (uint64_t)(last - first)));
        run_for_us(story, HELD_US);
        story->changes.is_retained = false;
        restart_daemons(story);
        run_for_us(story, CONVERGED_US);
        story->is_by_hand = false;
        what = story_check_end(story);
        if (!what)
                what = story_check_rest(story);
        if (what && !story->is_violated)
                story_violate(story, "after a restart with a restored store: %s", what);
}

/* The agents' notes are files, whose real times are compared with the epoch. */
static const uint64_t epoch = UINT64_C(40000000000);

static void remove_locks(Story *story, const char *unit) {
        char key[128];

        (void)snprintf(key, sizeof(key), "hold/%s", unit);
        rig_remove(&story->sim.rig, key);
        for (size_t i = 0; i < story->options.n_machines; i++) {
                (void)snprintf(key, sizeof(key), "held/%s/%s", story->sim.machines[i].id, unit);
                rig_remove(&story->sim.rig, key);
        }
}

/* No machine reaches the store meanwhile. It ends without leases and locks, as a restored one begins. */
static void restore_with_epoch(Story *story, int64_t revision) {
        char text[64];

        story_tell(story, "the store is restored to revision %lld, with a higher epoch",
                   (long long)revision);
        ck_assert_int_eq(memory_store_roll_back(story->sim.rig.memory, revision), 0);
        run_for_us(story, (SIM_TTL_S + 1) * US_PER_S);
        for (size_t u = 0; u < story->options.n_units; u++)
                if (story_is_exclusive(&story->units[u]))
                        remove_locks(story, story->units[u].name);
        remove_locks(story, "job2.service");
        remove_locks(story, "vault.service");
        for (size_t i = 0; i < story->options.n_machines; i++) {
                (void)snprintf(text, sizeof(text), "awaited/%s", story->sim.machines[i].id);
                rig_set(&story->sim.rig, text, "{}");
        }
        (void)snprintf(text, sizeof(text), "{\"epoch\":%llu}", (unsigned long long)epoch);
        rig_set(&story->sim.rig, "cluster", text);
        read_all_again(story);
}

static void boot_all_alone(Story *story) {
        for (size_t i = 0; i < story->options.n_machines; i++)
                story_begin_fault(story, i, STORY_CUT, 0);
        for (size_t i = 0; i < story->options.n_machines; i++) {
                story_begin_fault(story, i, STORY_OFF, 0);
                story->sim.machines[i].checks_epoch = true;
                story_end_fault(story, i);
                story_begin_fault(story, i, STORY_CUT, 0);
                story->boot.is_alone[i] = true;
        }
        run_for_us(story, SETTLED_US);
}

static void follow_in_turn(Story *story) {
        const size_t first = story_draw(story, story->options.n_machines);

        for (size_t k = 0; k < story->options.n_machines; k++) {
                const size_t i = (first + k) % story->options.n_machines;

                for (size_t u = 0; u < story->options.n_units; u++)
                        if (story_is_exclusive(&story->units[u]) &&
                            sim_running(&story->sim, story->units[u].name) > 0)
                                story_violate(story, "%s runs before machine %zu has followed",
                                              story->units[u].name, i);
                story_tell(story, "machine %zu follows", i);
                sim_stop(&story->sim, i);
                story_start_daemon(story, i);
                story_end_fault(story, i);
                run_for_us(story, story_draw(story, 2) ? story_draw(story, SETTLED_US) : US_PER_S);
        }
}

/* `ran_on` has a bit for each machine on which the unit ran before the restore. */
static void check_restored(Story *story, size_t u, unsigned ran_on) {
        const StoryUnit *unit = &story->units[u];
        const MirrorUnit *record = &story->mirror.units[u];
        const bool is_free = unit->kind == STORY_PLAIN || story_is_exclusive(unit);
        const unsigned n = sim_copies(&story->sim, unit->name);
        bool is_kept = false;

        for (size_t i = 0; i < story->options.n_machines; i++)
                is_kept |= (ran_on >> i & 1) &&
                           fake_machine_unit_is_active(story->sim.machines[i].fake, unit->name) &&
                           fake_machine_unit_starts(story->sim.machines[i].fake, unit->name) == 1;
        if ((unit->kind != STORY_GLOBAL && n > 1) ||
            (is_free && record->exists && record->desired == JOB_STATE_LAUNCHED && n == 0))
                story_violate(story, "after a restore, %s has %u copies", unit->name, n);
        else if (is_free && ran_on && !is_kept)
                story_violate(story, "after a restore, %s has lost its process", unit->name);
}

void story_restore_after_boot(Story *story) {
        const int64_t backup = rig_revision(&story->sim.rig);
        unsigned ran_on[STORY_UNITS_MAX] = { 0 };

        act_a_little(story);
        if (story->is_violated)
                return;
        boot_all_alone(story);
        for (size_t u = 0; u < story->options.n_units; u++)
                for (size_t i = 0; i < story->options.n_machines; i++) {
                        ran_on[u] |= (unsigned)fake_machine_unit_is_active(
                                             story->sim.machines[i].fake, story->units[u].name)
                                     << i;
                        story->units[u].was_surplus[i] =
                                true; /* check_restored() judges the stops */
                }

        story->is_by_hand = story->changes.is_retained = true;
        restore_with_epoch(story, backup);
        follow_in_turn(story);
        run_for_us(story, 2 * CONVERGED_US);
        for (size_t u = 0; !story->is_violated && u < story->options.n_units; u++)
                check_restored(story, u, ran_on[u]);
}
