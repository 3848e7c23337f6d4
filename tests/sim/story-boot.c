/* SPDX-License-Identifier: Apache-2.0 */

/* Boots without the store. Amid other trouble, a machine's copy of its schedule may be of any age, so only
 * what must never happen is checked. In calm weather the copy is current, and each round checks exactly
 * what starts from it:
 *
 *   some or all machines lose power --> each boots alone --> the store is back --> calm
 *                                       (users go on at the others)
 */

#include "tests/sim/story.h"

enum {
        COMES_EVERY = 8,      /* events */
        TROUBLE_MS = 40000,   /* the longest of a disk, and of the store beyond a ttl */
        DISK_DELAY_MS = 2000, /* the longest of a task */
        ROUNDS = 4,
        CURRENT_MS = 130000, /* by then a disk is well again, and its writer has retried */
        OFF_MS = 30000,      /* longest time until a machine boots */
        START_MS = (SIM_TTL_S + 5) * 1000, /* from then until its units run */
        STEP_MS = 250,
        BACK_MS = 60000, /* from the return of the store until one copy of each unit is left */
};

/* What is wrong with the copy of a machine. */
typedef enum Flaw { FLAW_NONE, FLAW_DAMAGED, FLAW_FOREIGN, FLAW_LEFT, FLAW_OLD } Flaw;

static const char *const flaw_names[] = { "current", "damaged", "from another cluster", "deleted",
                                          "too old" };

/* A machine in a round. */
typedef struct Victim {
        bool is_hit;
        Flaw flaw;
        uint64_t boot_ms;              /* from the beginning of the round */
        bool expects[STORY_UNITS_MAX]; /* the unit is to start from the copy */
        bool allows[STORY_UNITS_MAX];  /* it may */
        uint64_t row_us[STORY_UNITS_MAX];
} Victim;

bool story_has_boots(const Story *story) {
        return story->options.seed >= STORY_BOOT_FROM;
}

static uint64_t now_us(const Story *story) {
        return story->sim.rig.env.now_us;
}

void story_boot_begin(Story *story) {
        for (size_t i = 0; i < story->options.n_machines; i++)
                sim_keep_schedule(&story->sim, i);
        story_jobs_begin(story);
}

/* Trouble */

static uint64_t draw_long_us(Story *story) {
        return (SIM_TTL_S * 1000 - 2000 + story_draw(story, TROUBLE_MS)) * US_PER_MS;
}

static void note_boot(Story *story, size_t i) {
        story->boot.is_alone[i] = story->machines[i].fault == STORY_CUT ||
                                  story->no_quorum_until_us;
        story->boot.n_global_runs[i] = 0;
}

void story_boot_follows(Story *story, size_t i) {
        if (story_draw(story, 3) > 0)
                story_begin_fault(story, i, STORY_CUT, draw_long_us(story));
        note_boot(story, i);
}

static void trouble_disk(Story *story, size_t i) {
        SimDisk *disk = &story->sim.machines[i].disk;
        const uint64_t for_ms = story_draw(story, TROUBLE_MS);
        const bool hangs = story_draw(story, 2);

        story_tell(story, "the disk of machine %zu %s for %llu ms", i, hangs ? "hangs" : "is full",
                   (unsigned long long)for_ms);
        *(hangs ? &disk->hangs_until_us : &disk->full_until_us) = now_us(story) +
                                                                  for_ms * US_PER_MS;
        disk->delay_us = (1 + story_draw(story, DISK_DELAY_MS)) * US_PER_MS;
}

static void restart_daemon(Story *story, size_t i) {
        const bool is_killed = story_draw(story, 2);

        story_tell(story, "the daemon of machine %zu is %s", i, is_killed ? "killed" : "restarted");
        (is_killed ? sim_crash : sim_stop)(&story->sim, i);
        story_start_daemon(story, i);
}

static void cut_power(Story *story, size_t i) {
        if (story->machines[i].fault == STORY_FINE)
                story_begin_fault(story, i, STORY_OFF,
                                  (100 + story_draw(story, OFF_MS / 10)) * US_PER_MS);
}

void story_boot_comes(Story *story) {
        size_t i;
        uint64_t what;

        if (story->mass_until_us || story_draw(story, COMES_EVERY) > 0)
                return;
        i = story_draw(story, story->options.n_machines);
        what = story_draw(story, 60);
        if (what < 20)
                story_jobs_ask(story);
        else if (what < 24)
                trouble_disk(story, i);
        else if (what < 30)
                cut_power(story, i);
        else if (what == 30 && !story->no_quorum_until_us) {
                story_set_quorum(story, draw_long_us(story));
                for (size_t k = 0; k < story->options.n_machines; k++)
                        if (story_draw(story, 4) > 0)
                                cut_power(story, k);
        } else if (what < 36 && story->boot.is_alone[i] && story->machines[i].fault == STORY_CUT)
                restart_daemon(story, i);
}

/* Rounds */

static void run_for_ms(Story *story, uint64_t for_ms) {
        for (uint64_t ms = 0; !story->is_violated && ms < for_ms; ms += 1000) {
                rig_run_ms(&story->sim.rig, 1000);
                story_look(story);
        }
}

static bool is_active(const Story *story, size_t machine, size_t u) {
        return fake_machine_unit_is_active(story->sim.machines[machine].fake, story->units[u].name);
}

static void note_expected(const Story *story, size_t i, Victim *victim) {
        for (size_t u = 0; victim->flaw == FLAW_NONE && u < story->options.n_units; u++) {
                const MirrorRow *row = &story->mirror.units[u].rows[i];

                /* Without a row, a copy that runs has not been handed over. */
                victim->allows[u] = !story_is_exclusive(&story->units[u]) &&
                                    (row->exists ? row->desired == JOB_STATE_LAUNCHED
                                                 : is_active(story, i, u));
                victim->expects[u] = victim->allows[u] && story_stays_up(&story->units[u]);
                victim->row_us[u] = row->exists ? row->same_since_us : 0;
        }
}

static void leave(Story *story, size_t i) {
        SimMachine *machine = &story->sim.machines[i];

        story_begin_fault(story, i, STORY_LEAVES, 0);
        for (uint64_t ms = 0; !machine->has_left && ms < 2 * BACK_MS; ms += STEP_MS) {
                if (ms == BACK_MS)
                        agent_leave_now(machine->agent);
                rig_run_ms(&story->sim.rig, STEP_MS);
        }
        sim_stop(&story->sim, i);
}

static void spoil_copy(Story *story, SimMachine *machine, Flaw flaw) {
        Buf *file = &machine->disk.file;

        if (flaw == FLAW_FOREIGN)
                machine->cluster = streq(machine->cluster, "one") ? "another" : "one";
        if (flaw != FLAW_DAMAGED || file->n_bytes == 0)
                return;
        if (story_draw(story, 2))
                file->n_bytes = story_draw(story, file->n_bytes);
        else
                file->data[story_draw(story, file->n_bytes)] ^= 1;
}

/* With `is_all`, the store is away for all. Otherwise the others take over, unless too many are hit. */
static void strike(Story *story, Victim *victims, bool is_all) {
        const size_t first = story_draw(story, story->options.n_machines);
        const bool is_old = story_draw(story, 10) == 0;
        const Flaw flaw = story_draw(story, 3) ? FLAW_NONE
                                               : (Flaw)(1 + story_draw(story, FLAW_LEFT));

        if (flaw == FLAW_LEFT) {
                leave(story, first);
                run_for_ms(story, BACK_MS);
        }
        for (size_t i = 0; i < story->options.n_machines; i++) {
                victims[i] = (Victim){ .is_hit = is_all || i == first || story_draw(story, 6) == 0,
                                       .flaw = is_old       ? FLAW_OLD
                                               : i == first ? flaw
                                                            : FLAW_NONE,
                                       .boot_ms = story_draw(story, OFF_MS / STEP_MS) * STEP_MS };
                note_expected(story, i, &victims[i]);
        }
        /* Time passes while the simulator takes a daemon down. The other victims learn nothing then. */
        for (size_t i = 0; i < story->options.n_machines; i++)
                if (victims[i].is_hit && story->sim.machines[i].agent)
                        story_begin_fault(story, i, STORY_CUT, 0);
        if (is_all)
                story_set_quorum(story, UINT32_MAX);
        for (size_t i = 0; i < story->options.n_machines; i++)
                if (victims[i].is_hit) {
                        story_begin_fault(story, i, STORY_OFF, 0);
                        story->machines[i].faults = (StoreFaults){ 0 };
                        story_tell(story, "  its copy is %s", flaw_names[victims[i].flaw]);
                        spoil_copy(story, &story->sim.machines[i], victims[i].flaw);
                }
        if (is_old)
                story->sim.rig.env.wall_offset_us += (int64_t)(SIM_MAX_AGE_S + 60) *
                                                     (int64_t)US_PER_S;
}

static void check_started(Story *story, size_t i, const Victim *victim) {
        for (size_t u = 0; u < story->options.n_units; u++) {
                const char *name = story->units[u].name;

                if (victim->expects[u] && !is_active(story, i, u) && !story->units[u].has_exited[i])
                        story_violate(story, "%s has not started from the copy of machine %zu",
                                      name, i);
                if (!victim->allows[u] &&
                    fake_machine_unit_starts(story->sim.machines[i].fake, name) > 0)
                        story_violate(story, "%s has started from the copy of machine %zu", name,
                                      i);
        }
}

static void boot_alone(Story *story, const Victim *victims, bool has_users) {
        for (uint64_t ms = 0; !story->is_violated && ms <= OFF_MS + START_MS; ms += STEP_MS) {
                for (size_t i = 0; i < story->options.n_machines; i++) {
                        if (victims[i].is_hit && ms == victims[i].boot_ms) {
                                story_end_fault(story, i);
                                story_begin_fault(story, i, STORY_CUT, 0);
                                note_boot(story, i);
                        }
                        if (victims[i].is_hit && ms == victims[i].boot_ms + START_MS)
                                check_started(story, i, &victims[i]);
                }
                if (has_users && story_draw(story, 10) == 0)
                        story_user_acts(story);
                rig_run_ms(&story->sim.rig, STEP_MS);
        }
}

/* Neither a restart of the daemon nor the store's return starts a unit again that stays where it is. */
static void check_kept(Story *story, size_t i, const Victim *victim) {
        for (size_t u = 0; u < story->options.n_units; u++) {
                const MirrorRow *row = &story->mirror.units[u].rows[i];
                const char *name = story->units[u].name;
                const unsigned n = fake_machine_unit_starts(story->sim.machines[i].fake, name);

                if (victim->expects[u] && row->exists && row->same_since_us == victim->row_us[u] &&
                    story->units[u].exited_us[i] < story->machines[i].off_us && n != 1)
                        story_violate(story,
                                      "%s has started %u times since the boot of machine %zu", name,
                                      n, i);
        }
        if (story->boot.n_global_runs[i] != 1)
                story_violate(story,
                              "the global job has run %u times since the boot of machine %zu",
                              story->boot.n_global_runs[i], i);
}

static void check_end(Story *story) {
        const char *what = story_check_end(story);

        if (what && !story->is_violated)
                story_violate(story, "after a boot without the store: %s", what);
        if (!story->is_violated)
                story_jobs_check_end(story);
}

static void play_round(Story *story) {
        const bool is_all = story_draw(story, 2);
        Victim victims[SIM_MACHINES_MAX] = { 0 };

        strike(story, victims, is_all);
        boot_alone(story, victims, !is_all);
        for (size_t i = 0; i < story->options.n_machines; i++)
                if (story->machines[i].fault == STORY_CUT && story_draw(story, 4) == 0)
                        restart_daemon(story, i);
        run_for_ms(story, story_draw(story, 2 * START_MS));
        if (is_all)
                story_set_quorum(story, 0);
        for (size_t i = 0; i < story->options.n_machines; i++)
                if (victims[i].is_hit) {
                        rig_run_ms(&story->sim.rig, story_draw(story, 2000));
                        story_end_fault(story, i);
                }
        run_for_ms(story, BACK_MS);
        check_end(story);
        for (size_t i = 0; !story->is_violated && i < story->options.n_machines; i++)
                if (victims[i].is_hit)
                        check_kept(story, i, &victims[i]);
}

void story_boot_in_calm(Story *story) {
        story->is_calm = false;
        for (size_t i = 0; i < story->options.n_machines; i++)
                story->sim.machines[i].disk.delay_us = (1 + story_draw(story, 100)) * US_PER_MS;
        story_jobs_start_dependent(story);
        run_for_ms(story, CURRENT_MS);
        check_end(story);
        for (unsigned i = 0; !story->is_violated && i < ROUNDS; i++)
                play_round(story);
        if (!story->is_violated)
                story_restore_after_boot(story);
}
