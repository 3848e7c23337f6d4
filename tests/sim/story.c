/* SPDX-License-Identifier: Apache-2.0 */

/* The course of a story: chooses each event and its time with the story's own random numbers.
 * Between events, time passes on the virtual clock. */

#include "tests/sim/story.h"

#include <check.h>
#include <malloc.h>
#include <stdarg.h>
#include <string.h>

enum {
        PAUSE_MEAN_MS = 150, /* mean time between two events */
        REST_MEAN_MS = 1000, /* the same while many machines are missing, and in calm weather */
        CALM_ACTS = 30,      /* of users in calm weather, in a harsh story */
        /* by then every daemon has heard of everything, and the last late write has arrived */
        CONTACT_US = 20 * US_PER_S,
        CALM_US = 60 * US_PER_S,    /* after this much calm, everything must be as it should be */
        STEADY_US = 20 * US_PER_S,  /* and remain so */
        RESTART_US = 15 * US_PER_S, /* by then a restart in calm weather has ended */
        HAND_ACTS = 5,              /* damages to records by hand */
        REPAIR_US = 10 * US_PER_S,  /* by then the damaged records are repaired */
        HANG_US = 40 * US_PER_S,    /* no journal reads anything for this long */
        LOOK_US = US_PER_S,         /* between looks while calm returns */
        STRAINED_STEPS = 5, /* as many more steps, since each message takes one of its own */
        MEMORY_EVERY = 16,  /* one seed in so many checks the memory */
        MEMORY_ROUNDS = 6,  /* rounds of requests between two measurements */
        MEMORY_SERIES = 3,  /* measurements; a buffer that doubles grows in only one of them */
        MEMORY_SLACK_BYTES = 512, /* for numbers that get longer */
};

uint64_t story_draw(Story *story, uint64_t bound) {
        /* splitmix64 */
        uint64_t z = story->random_state += UINT64_C(0x9e3779b97f4a7c15);

        z = (z ^ (z >> 30)) * UINT64_C(0xbf58476d1ce4e5b9);
        z = (z ^ (z >> 27)) * UINT64_C(0x94d049bb133111eb);
        return (z ^ (z >> 31)) % bound;
}

/* Harsh stories have long failures of many machines at once, and users who stay active in calm
 * weather. All other seeds draw the same numbers as without these events, so their stories stay the
 * same. */
static bool is_harsh(uint64_t seed) {
        return seed % 8 < 3;
}

/* In other stories, records are damaged by hand in calm weather. */
static bool has_hand(uint64_t seed) {
        return seed % 8 == 3 && seed < STORY_STRAINED_FROM;
}

/* In others again, trouble comes twice, the second time with changes around the machines. */
static bool has_changes(uint64_t seed) {
        return seed % 8 == 4 && seed < STORY_STRAINED_FROM;
}

static void tell(const Story *story, FILE *out, const char *format, va_list args)
        __attribute__((format(printf, 3, 0)));

static void tell(const Story *story, FILE *out, const char *format, va_list args) {
        (void)fprintf(out, "%10.3f s  ", (double)story->sim.rig.env.now_us / US_PER_S);
        (void)vfprintf(out, format, args);
        (void)fputc('\n', out);
}

/* FNV-1a over the events and their times. */
static void add_to_digest(Story *story, const char *format, va_list args)
        __attribute__((format(printf, 2, 0)));

static void add_to_digest(Story *story, const char *format, va_list args) {
        char text[2048];
        int n = snprintf(text, sizeof(text), "%llu ",
                         (unsigned long long)story->sim.rig.env.now_us);

        (void)vsnprintf(text + n, sizeof(text) - (size_t)n, format, args);
        for (const char *c = text; *c; c++)
                story->digest = (story->digest ^ (unsigned char)*c) * UINT64_C(0x100000001b3);
}

void story_tell(Story *story, const char *format, ...) {
        va_list args;

        va_start(args, format);
        if (story->options.is_traced)
                tell(story, stdout, format, args);
        else if (story->options.is_digested)
                add_to_digest(story, format, args);
        va_end(args);
}

void story_violate(Story *story, const char *format, ...) {
        va_list args;

        va_start(args, format);
        if (!story->is_violated)
                (void)printf("seed %llu, step %llu:\n", (unsigned long long)story->options.seed,
                             (unsigned long long)story->sim.rig.env.n_turns);
        tell(story, stdout, format, args);
        va_end(args);
        story->is_violated = true;
}

bool story_is_in_zone_a(const Story *story, size_t machine) {
        _cleanup_(metadata_done) Metadata over = { 0 };
        StoreBytes value;
        const char *zone;
        char key[128];

        (void)snprintf(key, sizeof(key), "/fleet/metadata/%s", story->sim.machines[machine].id);
        if (memory_store_read(story->sim.rig.memory, key, &value))
                ck_assert_int_eq(metadata_record_decode((const char *)value.data, value.n_bytes,
                                                        &over, NULL),
                                 0);
        zone = metadata_get(&over, "zone");
        if (!zone)
                zone = strstr(story->sim.machines[machine].metadata, "zone=") + strlen("zone=");
        return streq(zone, "a");
}

bool story_fits(const Story *story, const StoryUnit *unit, size_t machine) {
        if (story_is_own(story, unit, machine, UINT64_MAX) ||
            !story_orders_allow(story, unit, machine))
                return false;
        if (unit->kind == STORY_COMPANION || unit->kind == STORY_NEEDY)
                return story->mirror.units[0].rows[machine].exists;
        return unit->kind != STORY_ZONED || story_is_in_zone_a(story, machine);
}

/* Events of the simulated world */

static void on_commit(unsigned from, const StoreKv *kv, bool is_deletion, void *userdata) {
        Story *story = userdata;
        MirrorKey key = mirror_key(&story->mirror, kv->key);

        story_tell(story, "  store, by %d: %.*s %s%.*s",
                   from < MIRROR_CLIENTS_MAX ? story->owner[from] - 1 : -1, (int)kv->key.n_bytes,
                   (const char *)kv->key.data, is_deletion ? "deleted" : "= ",
                   is_deletion ? 0 : (int)kv->value.n_bytes, (const char *)kv->value.data);
        if (!story->is_by_hand)
                story_check_commit(story, from, &key, kv->value, is_deletion);
        if (key.kind == MIRROR_MACHINE && key.machine >= 0 && !is_deletion)
                story_strain_note_lease(story, (size_t)key.machine, kv->lease);
        if (story->changes.n_former > 0 && !is_deletion)
                story_check_former(story, &key, kv);
        if (story_has_timers(story) && !is_deletion)
                story_timers_check_commit(story, kv);
        if (story_has_boots(story) && !is_deletion)
                story_jobs_note_commit(story, kv);
        if (story->options.keeps_history)
                story_events_note(story, from, kv, is_deletion);
        if (story_has_endpoints(story))
                story_note_endpoint(story, kv, is_deletion);
        if (story->operations.is_on)
                story_orders_check_commit(story, &key, kv, is_deletion);
        mirror_apply(&story->mirror, &key, kv->value, is_deletion, story->sim.rig.env.now_us);
        if (key.kind == MIRROR_STATE && key.unit && key.machine >= 0)
                story_note_state(story, &key);
}

static void on_activity(const char *name, bool is_active, void *userdata) {
        StoryMachine *machine = userdata;
        Story *story = machine->story;
        MirrorUnit *unit = mirror_find(&story->mirror, name, strlen(name));
        size_t i = (size_t)(machine - story->machines);

        if (story->is_over || !unit)
                return;
        story_tell(story, "  machine %zu: %s %s", i, name, is_active ? "is active" : "ends");
        if (i == story_clone(story))
                story_check_clone(story, &story->units[unit - story->mirror.units], is_active);
        else if (story->changes.is_retained)
                story_check_held(story, i, &story->units[unit - story->mirror.units], is_active);
        else
                story_check_activity(story, i, &story->units[unit - story->mirror.units],
                                     is_active);
}

void story_observe(Story *story, size_t i) {
        fake_machine_set_observer(story->sim.machines[i].fake, on_activity, &story->machines[i]);
}

/* The course */

static void begin_class(Story *story) {
        if (story_has_boots(story))
                story_boot_begin(story);
        else if (story_has_timers(story))
                story_timers_begin(story);
        else if (story_has_wait_for(story))
                story_wait_for_begin(story);
        else if (story->options.seed >= STORY_ORDERS_FROM)
                story_orders_begin(story);
        else if (story->options.seed >= STORY_SPREAD_FROM)
                story_spread_begin(story);
        else if (story->options.seed >= STORY_LIFELIKE_FROM)
                story_life_begin(story);
        else if (story->options.seed >= STORY_STRAINED_FROM)
                story_strain_begin(story);
}

void story_begin(Story *story, const StoryOptions *options) {
        static const StoryKind specials[] = {
                STORY_COMPANION, STORY_GLOBAL,    STORY_LONER,         STORY_LONER,
                STORY_ZONED,     STORY_ZONED,     STORY_ZONED,         STORY_ONESHOT,
                STORY_FAILS,     STORY_HANGS,     STORY_SLOW_START,    STORY_SLOW_STOP,
                STORY_SLOW_STOP, STORY_EXCLUSIVE, STORY_EXCLUSIVE_SLOW
        };

        *story = (Story){ .options = *options,
                          .random_state = options->seed,
                          .is_harsh = is_harsh(options->seed) };
        sim_init(&story->sim, story->options.seed, story->options.n_machines, false);
        memory_store_set_observer(story->sim.rig.memory, on_commit, story);
        story->sim.keeps_history = options->keeps_history;
        story->sim.n_standby_units = options->has_standby;
        story->mirror.n_machines = story->options.n_machines;
        story->mirror.n_units = story->options.n_units;
        for (size_t i = 0; i < story->options.n_units; i++) {
                StoryUnit *unit = &story->units[i];
                size_t from_end = story->options.n_units - 1 - i;

                unit->story = story;
                unit->kind = i > 0 && from_end < ELEMENTSOF(specials) ? specials[from_end]
                                                                      : STORY_PLAIN;
                (void)snprintf(unit->name, sizeof(unit->name), "%s%02zu.service",
                               unit->kind == STORY_LONER ? "loner" : "u", i);
                story->mirror.units[i].name = unit->name;
        }
        for (size_t i = 0; i < story->options.n_machines; i++) {
                story->machines[i].story = story;
                story->machines[i].fine_us = story->sim.rig.env.now_us;
                story_observe(story, i);
                story->sim.machines[i].metadata = i % 2 == 0 ? "zone=a" : "zone=b";
                story_own_client(story, i);
        }
        begin_class(story);
        for (size_t i = 0; i < story->options.n_machines; i++) { /* with their metadata */
                sim_stop(&story->sim, i);
                story_start_daemon(story, i);
        }
}

static void run_for_us(Story *story, uint64_t us) {
        virtual_env_run_for(&story->sim.rig.env, story->sim.rig.loop, us);
}

static void pause_for(Story *story, uint64_t mean_ms) {
        run_for_us(story, story_draw(story, 2 * mean_ms) * US_PER_MS + 1);
}

static void play_trouble(Story *story, uint64_t n_steps) {
        n_steps += story->sim.rig.env.n_turns;
        while (!story->is_violated && story->sim.rig.env.n_turns < n_steps) {
                pause_for(story, story->mass_until_us ? REST_MEAN_MS : PAUSE_MEAN_MS);
                story_end_trouble(story, false);
                if (story->changes.are_on && story_draw(story, 10) == 0)
                        story_surroundings_change(story);
                else if (!story->mass_until_us && story_draw(story, 5) == 0)
                        story_trouble_comes(story);
                else
                        story_user_acts(story);
                story_disturb_leader(story);
                if (story->strain.is_on)
                        story_strain_comes(story);
                if (story->life.is_on)
                        story_life_comes(story);
                if (story->operations.is_on)
                        story_orders_come(story);
                if (story_has_wait_for(story))
                        story_wait_for_comes(story);
                if (story_has_boots(story))
                        story_boot_comes(story);
                story_look(story);
        }
}

/* Lets users act while all machines are well. */
static void act_in_calm(Story *story) {
        for (unsigned i = 0; !story->is_violated && i < CALM_ACTS; i++) {
                pause_for(story, REST_MEAN_MS);
                story_user_acts(story);
                story_look(story);
        }
}

static void stay_calm(Story *story) {
        for (uint64_t us = 0; !story->is_violated && us < STEADY_US; us += LOOK_US) {
                const char *what;

                run_for_us(story, LOOK_US);
                story_look(story);
                what = story_check_end(story);
                if (what)
                        story_violate(story, "in calm weather: %s", what);
        }
}

/* Checks that each request is carried out once, and leaves nothing behind. */
static void ask_in_calm(Story *story, bool is_restart) {
        const char *what;

        if (story->is_violated)
                return;
        story_ask_all(story, is_restart);
        run_for_us(story, RESTART_US);
        stay_calm(story);
        story_strain_ease(story, true);
        what = story_check_rest(story);
        story_strain_ease(story, false);
        if (!story->is_violated && what)
                story_violate(story, "in calm weather %s", what);
}

/* Checks that whoever starts a unit that cannot run learns of it. */
static void ask_failing_in_calm(Story *story, bool is_restart) {
        const char *what;

        if (story->is_violated)
                return;
        story_ask_failing(story, is_restart);
        run_for_us(story, RESTART_US);
        what = story_check_rest(story);
        if (!story->is_violated && what)
                story_violate(story, "after starts that failed %s", what);
}

/* Checks that requests are carried out as ever while no machine can log. */
static void ask_without_log(Story *story) {
        story_journals_hang(story, HANG_US);
        ask_in_calm(story, true);
        run_for_us(story, HANG_US);
        stay_calm(story);
}

/* Checks that damaged records are repaired, and that no unit is stopped or started because of
 * it. */
static void damage_in_calm(Story *story) {
        for (unsigned i = 0; !story->is_violated && i < HAND_ACTS; i++) {
                const char *what;

                story_hand_acts(story);
                run_for_us(story, REPAIR_US);
                stay_calm(story);
                what = story_check_rest(story);
                if (!story->is_violated && what)
                        story_violate(story, "after damage by hand %s", what);
        }
}

/* Bytes in use, without the store's history. */
static size_t used_bytes(Story *story) {
        size_t n_bytes;

        story_strain_ease(story, true);
        memory_store_compact(story->sim.rig.memory, rig_revision(&story->sim.rig));
        n_bytes = mallinfo2().uordblks;
        story_strain_ease(story, false);
        return n_bytes;
}

/* Returns how many more bytes are in use after some rounds of requests. */
static size_t play_rounds(Story *story) {
        size_t before = used_bytes(story), after;

        for (unsigned i = 0; i < MEMORY_ROUNDS; i++)
                ask_in_calm(story, true);
        after = used_bytes(story);
        return after > before + MEMORY_SLACK_BYTES ? after - before : 0;
}

/* Checks that repeated requests do not leak memory. A buffer that is kept for reuse may still grow,
 * rarely, to the size that many simultaneous requests need; a leak grows every time. */
static void check_memory(Story *story) {
        size_t n_bytes = 1;

        if (story->options.seed % MEMORY_EVERY != 0 || story->options.keeps_history)
                return;
        ask_in_calm(story, true);
        for (unsigned i = 0; n_bytes > 0 && !story->is_violated && i < MEMORY_SERIES; i++)
                n_bytes = play_rounds(story);
        if (!story->is_violated && n_bytes > 0)
                story_violate(story,
                              "%zu bytes more are in use after %u rounds of requests, the "
                              "%u. time",
                              n_bytes, MEMORY_ROUNDS, MEMORY_SERIES);
}

static void play_calm(Story *story) {
        const char *what = "";
        uint64_t waited_us = 0;

        story_tell(story, "calm comes back");
        story_end_trouble(story, true);
        story_strain_reset(story);
        run_for_us(story, CONTACT_US);
        if (story->is_harsh)
                act_in_calm(story);
        if (story->operations.is_on)
                story_orders_settle(story);
        for (; !story->is_violated && what && waited_us < CALM_US; waited_us += LOOK_US) {
                story_evict_former(story);
                run_for_us(story, LOOK_US);
                story_look(story);
                what = story_check_end(story);
        }
        if (what && !story->is_violated)
                story_violate(story, "%llu s after all trouble ended: %s",
                              (unsigned long long)(waited_us / US_PER_S), what);
        stay_calm(story);
        if (story->is_violated)
                return;
        story->is_calm = true;
        ask_in_calm(story, true);
        ask_in_calm(story, false);
        if (has_hand(story->options.seed))
                damage_in_calm(story);
        if (story->strain.is_on)
                story_strain_in_calm(story);
        if (story->life.is_on) {
                ask_without_log(story);
                ask_failing_in_calm(story, false);
                ask_failing_in_calm(story, true);
        }
        check_memory(story);
}

/* Plays trouble once more, with clones, and machines that change their IDs and addresses. */
static void play_changes(Story *story) {
        story->is_calm = false;
        story->changes.are_on = true;
        for (size_t u = 0; u < story->options.n_units; u++)
                memset(story->units[u].n_starts, 0, sizeof(story->units[u].n_starts));
        play_trouble(story, story->options.n_steps);
        if (!story->is_violated)
                play_calm(story);
        if (!story->is_violated)
                story_lose_the_last(story);
}

void story_end(Story *story) {
        story->is_over = true;
        if (story->life.is_on)
                story_life_end(story);
        memory_store_set_observer(story->sim.rig.memory, NULL, NULL);
        for (size_t i = 0; i < story->options.n_machines; i++) {
                story->machines[i].is_dying = true;
                story_end_fault(story, i);
        }
        sim_done(&story->sim);
        free(TAKE(story->events.due));
}

bool story_play(Story *story, const StoryOptions *options) {
        story_begin(story, options);
        run_for_us(story, 5 * US_PER_S);
        play_trouble(story, story->options.n_steps * (story->strain.is_on ? STRAINED_STEPS : 1) -
                                    story->sim.rig.env.n_turns);
        if (!story->is_violated)
                play_calm(story);
        if (!story->is_violated && options->keeps_history)
                story_events_check(story);
        if (!story->is_violated && has_changes(options->seed))
                play_changes(story);
        if (story_has_boots(story))
                story_boot_in_calm(story);
        else if (story_has_timers(story))
                story_timers_in_calm(story);
        else if (story_has_wait_for(story))
                story_wait_for_in_calm(story);
        else if (story->operations.is_on)
                story_orders_in_calm(story);
        else if (options->seed >= STORY_SPREAD_FROM)
                story_spread_in_calm(story);
        story_end(story);
        return !story->is_violated;
}
