/* SPDX-License-Identifier: Apache-2.0 */

/* A machine does not report every state, so failures are counted in two ways, and the higher number
 * wins: those that were seen, and the restarts that the unit's facts count. */

#include "engine/history/repeats.h"

#include <errno.h>
#include <stdio.h>

#include "engine/keyed.h"
#include "lib/unit/unit-name.h"

enum {
        KEY_BYTES = 2 * (UNIT_NAME_MAX_BYTES + 1),
        CAUSES_MAX = 3, /* so many changes of the cause each begin a new entry */
        FIRST_REPORT_S = 10,
};

typedef struct Repeat {
        HashNode node;
        Event failure;
        Event after;         /* the state since then; EVENT_UNKNOWN if there is none */
        int64_t n_uncounted; /* restarts before the entry began */
        uint32_t n_seen;     /* failures */
        uint32_t n_causes;   /* changes of the cause so far */
        bool is_open;        /* it is in the open batch */
        char key[];
} Repeat;

static bool is_down(const Event *state) {
        return state->why || streq(state->active, "failed") || streq(state->sub, "auto-restart");
}

/* systemd passes through "inactive" before and after the pause of a restart. */
static bool is_between_runs(const Event *state) {
        return is_down(state) || (streq(state->active, "inactive") && state->facts.ended_s > 0);
}

/* Is it down, or up again after a failure that may not have been reported? The facts also describe a
 * run that failed long ago. An older daemon has only `fell`. */
static bool shows_failure(const Event *state) {
        const UnitFacts *facts = &state->facts;

        if (is_down(state) || facts->ended_s == 0)
                return is_down(state) || state->fell;
        return (unit_result_is_failure(facts->result) || facts->n_restarts > 0) &&
               facts->since_s < (uint64_t)facts->ended_s + REPEAT_QUIET_MS / 1000;
}

static bool is_new_failure(const Repeat *repeat, const Event *state) {
        const Event *last = repeat->after.kind == EVENT_STATE ? &repeat->after : &repeat->failure;

        if (is_down(state) && !is_down(last))
                return !is_between_runs(last) || state->why || !shows_failure(last) ||
                       state->facts.ended_s != last->facts.ended_s;
        return shows_failure(state) &&
               (state->facts.ended_s != last->facts.ended_s ||
                (!is_between_runs(last) && state->facts.n_restarts > last->facts.n_restarts));
}

static bool is_quiet(const Repeat *repeat, uint64_t now_ms) {
        return (repeat->failure.last_ms ?: repeat->failure.at_ms) + REPEAT_QUIET_MS < now_ms;
}

static void note_change(Repeats *repeats, const Repeat *repeat, uint64_t delay_ms) {
        if (!repeat->is_open)
                return;
        delay_ms = MIN(delay_ms, REPEAT_DELAY_MAX_MS);
        if (!repeats->has_changed || delay_ms < repeats->delay_ms)
                repeats->delay_ms = delay_ms;
        repeats->has_changed = true;
}

static int assign(Event *to, const Event *event) {
        Event copy;

        if (schema_copy(&event_schema, event, &copy) < 0)
                return -ENOMEM;
        event_done(to);
        *to = copy;
        return 0;
}

static void repeat_free(Repeats *repeats, Repeat *repeat) {
        repeats->n_open -= repeat->is_open;
        event_done(&repeat->failure);
        event_done(&repeat->after);
        keyed_free(&repeats->all, repeat);
}

void repeats_done(Repeats *repeats) {
        FOREACH_IN_MAP_SAFE (Repeat, repeat, &repeats->all, node)
                repeat_free(repeats, repeat);
        hash_map_done(&repeats->all);
        repeats->has_changed = false;
}

static Repeat *repeat_find(const Repeats *repeats, const Event *event, char key[static KEY_BYTES]) {
        (void)snprintf(key, KEY_BYTES, "%s/%s", event->machine, event->unit);
        return keyed_find(&repeats->all, key);
}

bool repeats_have(const Repeats *repeats, const char *machine, const char *unit) {
        char key[KEY_BYTES];

        return repeat_find(repeats, &(Event){ .machine = machine, .unit = unit }, key);
}

static Repeat *repeat_new(Repeats *repeats, const char *key, const Event *failure) {
        Repeat *repeat = KEYED_ADD(&repeats->all, Repeat, key, key);

        if (!repeat || assign(&repeat->failure, failure) < 0) {
                keyed_free(&repeats->all, repeat);
                return NULL;
        }

        repeat->n_seen = failure->count ?: 1;
        repeat->n_uncounted = (int64_t)failure->facts.n_restarts + is_between_runs(failure) -
                              repeat->n_seen;
        repeat->is_open = repeats->n_open < REPEATS_OPEN_MAX;
        repeats->n_open += repeat->is_open;
        return repeat;
}

int repeats_load(Repeats *repeats, const Event *entry) {
        char key[KEY_BYTES];
        Repeat *repeat;

        if (entry->kind != EVENT_STATE)
                return 0;
        repeat = repeat_find(repeats, entry, key);
        if (repeat)
                return assign(&repeat->after, entry);
        return repeat_new(repeats, key, entry) ? 0 : -ENOMEM;
}

/* Are its states written as they come? */
static bool is_passed_on(const Repeat *repeat) {
        return !repeat->is_open && repeat->failure.count == 0;
}

static int repeat_end(Repeats *repeats, Batches *batches, Repeat *repeat) {
        int r = 0;

        if (!is_passed_on(repeat)) {
                r = batches_add(batches, &repeat->failure);
                if (r == 0 && repeat->after.kind == EVENT_STATE)
                        r = batches_add(batches, &repeat->after);
        }
        note_change(repeats, repeat, 0);
        repeat_free(repeats, repeat);
        return r;
}

static int repeat_continue(Repeat *repeat, const Event *state) {
        const bool is_new = is_new_failure(repeat, state);
        const int64_t n_restarted = (int64_t)state->facts.n_restarts +
                                    streq(state->sub, "auto-restart") - repeat->n_uncounted;
        const Event *first = &repeat->failure;
        Event entry = *state;

        if (!is_new && (!is_down(state) || repeat->after.kind == EVENT_STATE))
                return assign(&repeat->after, state);

        repeat->n_seen += is_new;
        entry.count = n_restarted > repeat->n_seen ? (uint32_t)n_restarted : repeat->n_seen;
        if (entry.count < 2)
                entry.count = 0;
        entry.last_ms = is_new ? state->at_ms : first->last_ms;
        entry.last_revision = state->revision;
        entry.at_ms = first->at_ms;
        entry.revision = first->revision;
        entry.is_estimated = first->is_estimated;
        event_done(&repeat->after);
        return assign(&repeat->failure, &entry);
}

static bool has_other_cause(const Repeat *repeat, const Event *state) {
        const UnitResult before = repeat->failure.facts.result, now = state->facts.result;

        return repeat->n_causes < CAUSES_MAX && before != now && before != UNIT_RESULT_NONE &&
               now != UNIT_RESULT_NONE && now != UNIT_RESULT_START_LIMIT_HIT &&
               is_new_failure(repeat, state);
}

static int add_first(Repeats *repeats, Batches *batches, const char *key, const Event *event,
                     uint32_t n_causes) {
        Repeat *repeat;

        if (event->kind != EVENT_STATE || !shows_failure(event) ||
            repeats->all.n_nodes >= REPEATS_MAX)
                return batches_add(batches, event);

        repeat = repeat_new(repeats, key, event);
        if (!repeat)
                return -ENOMEM;
        repeat->n_causes = n_causes;
        /* The first report of a fast loop may come only after some restarts. */
        if (n_causes == 0 && event->facts.ended_s > 0 &&
            event->facts.ended_s < (uint64_t)event->facts.restarts_since_s + FIRST_REPORT_S)
                repeat->n_uncounted = 0;
        note_change(repeats, repeat, 0);
        return is_passed_on(repeat) ? batches_add(batches, event) : 0;
}

int repeats_add(Repeats *repeats, Batches *batches, const Event *event) {
        char key[KEY_BYTES];
        uint32_t n_causes = 0;
        Repeat *repeat;
        int r;

        if (event->kind != EVENT_STATE && event->kind != EVENT_REMOVED)
                return batches_add(batches, event);
        repeat = repeat_find(repeats, event, key);
        if (!repeat)
                return add_first(repeats, batches, key, event, 0);

        if (event->kind == EVENT_STATE && event->generation == repeat->failure.generation &&
            !is_quiet(repeat, event->at_ms)) {
                if (!has_other_cause(repeat, event)) {
                        const uint64_t began_ms = repeat->failure.at_ms;

                        /* The longer it has been failing, the less often that is written. */
                        note_change(repeats, repeat,
                                    event->at_ms > began_ms ? (event->at_ms - began_ms) / 2 : 0);
                        r = repeat_continue(repeat, event);
                        return r == 0 && is_passed_on(repeat) ? batches_add(batches, event) : r;
                }
                n_causes = repeat->n_causes + 1;
        }
        r = repeat_end(repeats, batches, repeat);
        return r < 0 ? r : add_first(repeats, batches, key, event, n_causes);
}

int repeats_expire(Repeats *repeats, Batches *batches, uint64_t now_ms) {
        FOREACH_IN_MAP_SAFE (Repeat, repeat, &repeats->all, node)
                if (is_quiet(repeat, now_ms) && repeat_end(repeats, batches, repeat) < 0)
                        return -ENOMEM;
        return 0;
}

int repeats_fill(const Repeats *repeats, Batch *open) {
        FOREACH_IN_MAP (const Repeat, repeat, &repeats->all, node) {
                int r = repeat->is_open ? batch_add(open, &repeat->failure) : 0;

                if (r == 0 && repeat->is_open && repeat->after.kind == EVENT_STATE)
                        r = batch_add(open, &repeat->after);
                if (r == -ENOMEM)
                        return r;
        }
        return 0;
}
