/* SPDX-License-Identifier: Apache-2.0 */

/* Waits for all units with one request; the server replies with a line for each outcome. Each line
 * is printed at once and its unit crossed off.
 *
 * If no machine can take a unit, the engine reports that as soon as it has tried, and the wait
 * continues: a machine may join, or a conflicting unit may leave. Users who did not ask for a long
 * wait still get an answer: once no machine can take any of the open units, the wait ends after
 * WAIT_UNPLACED_MS. One more request at that moment finds units that have found a machine after
 * all, and the wait continues for those. The same goes for a unit whose WaitFor= names one that is
 * missing, stopped or failed. */

#include "fleetctl/units/wait.h"

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/hash-map.h"
#include "lib/base/env.h"
#include "lib/model/machine-name.h"

enum { WAIT_OVER = 1 }; /* positive result of a callback: stop waiting */

/* What the latest outcome of a unit says. */
typedef enum AwaitedState {
        AWAITED_OPEN,
        AWAITED_UNPLACED, /* no machine takes it */
        AWAITED_BLOCKED,  /* a WaitFor= unit is missing, stopped or failed */
        AWAITED_OVER,     /* the outcome is final */
} AwaitedState;

/* One unit to wait for. */
typedef struct Awaited {
        HashNode node;  /* in Wait.awaited */
        WaitItem *item; /* borrowed */
        AwaitedState state;
} Awaited;

/* What a unit reports once it has reached this WaitSpec.state. */
static const char *reported_state(const char *state) {
        return streq(state, "gone") ? "inactive" : state;
}

/* Is a unit in this state on a machine? */
static bool has_place(const char *state) {
        return STREQ_ANY(state, "launched", "loaded");
}

typedef struct Wait {
        ClientWaiter waiter;
        Client *client;       /* borrowed */
        const WaitSpec *spec; /* borrowed */
        Diag *diag;           /* borrowed; why the wait failed */
        Awaited *all;         /* owned array */
        HashMap awaited;
        size_t n_units;
        size_t n_done;
        uint64_t done_us;          /* when the first unit finished */
        size_t n_failed;           /* finished units that did not reach the state */
        size_t n_unplaced;         /* open units that are unplaced or blocked */
        uint64_t only_unplaced_us; /* since when all open units are unplaced or blocked; else 0 */
        bool is_cut_short;         /* ended early, by spec->until or spec->on_tick */
        Progress progress;
} Wait;

static const Flag down_rows[] = {
        NO_BLOCK_FLAG(NO_BLOCK_HELP),
        BLOCK_ATTEMPTS_FLAG("Wait at most N times 2 seconds; 0 waits forever"),
        { .name = "strict",
          .help = "Fail, and change nothing, if a name or a pattern matches no unit",
          FLAG_SETS(strict) },
        { .name = "set",
          .metavar = "NAME",
          .help = "Destroy all units of this set, and delete its releases; local data stays",
          FLAG_SETS(set) },
};

const FlagTable destroy_flags = { down_rows, ELEMENTSOF(down_rows) };
const FlagTable down_flags = { down_rows, ELEMENTSOF(down_rows) - 1 }; /* without --set */
const FlagTable wait_flags = { down_rows, ELEMENTSOF(down_rows) - 2 }; /* and without --strict */

/* --- printing --- */

/* Returns " on 0c1f1a2b.../10.77.0.11" as fleet 1.0 did, or nothing. `buf` holds the text. */
static const char *where_by_id(const WaitResult *result, Buf *buf) {
        if (!result->machine_id)
                return "";
        xbuf_append_string(buf, " on ");
        label_append(buf, result->machine_id, result->primary_ip, false);
        return buf->data;
}

/* Returns " on web1", unless the server has sent no name. */
static const char *where(const WaitResult *result, Buf *buf) {
        if (!result->machine_id || !result->machine_name)
                return where_by_id(result, buf);
        xbuf_printf(buf, " on %s",
                    machine_name_stored(result->machine_id, result->machine_name).text);
        return buf->data;
}

static void print_reached(const Wait *wait, const WaitResult *result) {
        _cleanup_(buf_done) Buf place = xbuf_make();
        const char *state = wait->spec->state;

        if (streq(state, "gone"))
                (void)printf("Destroyed %s\n", result->name);
        else
                (void)printf("Unit %s %s%s\n", result->name, state,
                             has_place(state) ? where_by_id(result, &place) : "");
        (void)fflush(stdout);
}

void wait_print_failed(const WaitResult *result) {
        _cleanup_(buf_done) Buf place = xbuf_make();

        text_print_line(stderr, "Unit %s failed%s: %s", result->name, where(result, &place),
                        result->why ?: "its machine gave no reason");
}

/* Is `why` new for this item? Each wait receives the reason again, but it is printed once. */
static bool is_news(WaitItem *item, const char *why) {
        if (item->printed && streq(item->printed, why))
                return false;
        free(item->printed);
        item->printed = xstrdup(why);
        return true;
}

static void print_unplaced(WaitItem *item, const WaitResult *result) {
        _cleanup_(buf_done) Buf place = xbuf_make();
        const char *why = result->why ? result->why : "no machine fits";

        if (item->voice != WAIT_SAYS_TIMEOUTS && is_news(item, why))
                text_print_line(stderr, "Unit %s%s: %s", result->name,
                                result->machine_id ? where(result, &place) : " cannot be placed",
                                why);
}

/* --- outcomes --- */

static bool is_stuck(const Awaited *unit) {
        return unit->state == AWAITED_UNPLACED || unit->state == AWAITED_BLOCKED;
}

static void set_state(Wait *wait, Awaited *unit, AwaitedState state) {
        wait->n_unplaced -= is_stuck(unit);
        unit->state = state;
        wait->n_unplaced += is_stuck(unit);
}

static void settle(Wait *wait, Awaited *unit, WaitEnd end) {
        set_state(wait, unit, AWAITED_OVER);
        unit->item->end = end;
        if (wait->n_done++ == 0)
                wait->done_us = env_system_us();
        wait->n_failed += end != WAIT_END_REACHED;
}

static void on_reached(Wait *wait, Awaited *unit, const WaitResult *result) {
        if (wait->spec->ret_machines && result->why)
                print_unplaced(unit->item, result);
        else if (!wait->spec->ret_machines && unit->item->voice == WAIT_SAYS_ALL)
                print_reached(wait, result);
        settle(wait, unit, WAIT_END_REACHED);
}

static void pass_on_failure(const Wait *wait, const WaitResult *result) {
        if (wait->spec->on_failed && result->machine_id && !result->is_silent)
                wait->spec->on_failed(result->name, result->machine_id, wait->spec->userdata);
}

static void on_failed(Wait *wait, Awaited *unit, const WaitResult *result) {
        if (unit->item->voice != WAIT_SAYS_TIMEOUTS) {
                wait_print_failed(result);
                pass_on_failure(wait, result);
        }
        settle(wait, unit, result->is_silent ? WAIT_END_SILENT : WAIT_END_FAILED);
}

static void on_timeout(Wait *wait, Awaited *unit, const WaitResult *result) {
        WaitItem *item = unit->item;
        const bool waits = wait_cause_awaits_units(result->wait_cause);

        /* Time spent on WaitFor= earns more time, unless the user has set --block-attempts. */
        item->has_more_time = !item->outlasts_wait && item->has_waited && !waits &&
                              !wait->spec->block_attempts.is_given;
        item->has_waited &= !item->has_more_time;
        if (item->outlasts_wait || item->has_more_time) {
                settle(wait, unit, WAIT_END_NONE);
                return;
        }
        text_print_line(
                stderr,
                "Error waiting for units: timed out waiting for unit %s to report state %s%s%s",
                result->name, reported_state(wait->spec->state), result->why ? ": " : "",
                result->why ?: "");
        if (!waits)
                pass_on_failure(wait, result);
        item->awaits_run = result->wait_cause == WAIT_CAUSE_CONFLICT;
        settle(wait, unit, waits ? WAIT_END_WAITING : WAIT_END_TIMEOUT);
}

static void on_unknown(Wait *wait, Awaited *unit, const WaitResult *result) {
        bool is_reached = !has_place(wait->spec->state); /* a unit that is gone is on no machine */

        if (is_reached)
                print_reached(wait, result);
        else
                (void)fprintf(stderr, "Unit %s was destroyed meanwhile\n", result->name);
        settle(wait, unit, is_reached ? WAIT_END_REACHED : WAIT_END_FAILED);
}

static void on_unplaced(Wait *wait, Awaited *unit, const WaitResult *result) {
        if (wait->spec->unplaced_is_done) {
                if (unit->item->voice == WAIT_SAYS_ALL)
                        (void)printf("Unit %s inactive\n", result->name);
                (void)fflush(stdout);
                settle(wait, unit, WAIT_END_REACHED);
                return;
        }

        print_unplaced(unit->item, result);
        set_state(wait, unit, AWAITED_UNPLACED);
        if (unit->item->ends_unplaced)
                settle(wait, unit, WAIT_END_UNPLACED);
}

static void on_waiting(Wait *wait, Awaited *unit, const WaitResult *result) {
        _cleanup_(buf_done) Buf place = xbuf_make();
        const char *why = result->why ?: "waits";
        const char *verb = begins_with(why, "its ") ? "waits: "
                                                    : ""; /* most reasons have their own */

        if (is_news(unit->item, why))
                text_print_line(stderr, "Unit %s%s %s%s", result->name, where(result, &place), verb,
                                why);
        unit->item->has_waited |= wait_cause_awaits_units(result->wait_cause);
        set_state(wait, unit,
                  result->wait_cause == WAIT_CAUSE_BLOCKED ? AWAITED_BLOCKED : AWAITED_OPEN);
}

/* Adds the machine only once: the server names it again after a reply broke off. */
static void on_scheduled(Wait *wait, Awaited *, const WaitResult *result) {
        StrList *machines = wait->spec->ret_machines;

        if (machines && result->machine_id)
                xstrlist_add_once(machines, result->machine_id);
}

static int wait_on_result(ClientWaiter *waiter, const WaitResult *result) {
        static const struct {
                const char *outcome;
                void (*handle)(Wait *wait, Awaited *unit, const WaitResult *result);
        } outcomes[] = {
                { "reached", on_reached },     { "failed", on_failed },
                { "timeout", on_timeout },     { "unplaced", on_unplaced },
                { "waiting", on_waiting },     { "unknown-unit", on_unknown },
                { "scheduled", on_scheduled },
        };
        Wait *wait = container_of(waiter, Wait, waiter);
        Awaited *unit = container_of_optional(hash_map_get(&wait->awaited, result->name), Awaited,
                                              node);

        if (!unit || unit->state == AWAITED_OVER)
                return 0;

        /* Outcomes that only later versions know are not final, so they are ignored. */
        for (size_t i = 0; i < ELEMENTSOF(outcomes); i++)
                if (streq(result->outcome, outcomes[i].outcome)) {
                        progress_clear(&wait->progress);
                        outcomes[i].handle(wait, unit, result);
                }

        return wait->n_done == wait->n_units ? WAIT_OVER : 0;
}

/* Asks the cluster, because no outcome reports that a unit is no longer blocked. */
static bool is_still_blocked(const Wait *wait, const Awaited *unit) {
        _cleanup_(page_done) Page states = { 0 };
        char *name = (char *)unit->node.key;
        const StrList names = { &name, 1 };

        if (client_list(wait->client, LIST_STATES, (ListScope){ .units = &names }, &states,
                        &(Diag){ 0 }) < 0)
                return false;
        for (size_t i = 0; i < states.n_states; i++)
                if (streq(states.states[i].name, name) &&
                    states.states[i].wait_cause == WAIT_CAUSE_BLOCKED)
                        return true;
        return false;
}

/* Reopens the units that have found a machine or are no longer blocked. Returns 0 if there were any,
 * WAIT_OVER if not, or a negative errno. */
static int find_placed(Wait *wait) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(freep) Unit *units = xcalloc(wait->n_unplaced, sizeof(*units));
        int r, result = WAIT_OVER;

        for (size_t i = 0; i < wait->n_units; i++)
                if (is_stuck(&wait->all[i]))
                        xstrlist_add(&names, wait->all[i].node.key);
        r = client_get_units(wait->client, &names, units, wait->diag);

        for (size_t i = 0; i < names.n_items; i++) {
                Awaited *unit = container_of(hash_map_get(&wait->awaited, names.items[i]), Awaited,
                                             node);

                /* The unit's outcome may have arrived during the request. A unit that is retained
                 * for a missing machine has a machine too, but also a reason. */
                if (r == 0 && is_stuck(unit) &&
                    (unit->state == AWAITED_BLOCKED ? !is_still_blocked(wait, unit)
                                                    : units[i].machine_id && !units[i].why)) {
                        set_state(wait, unit, AWAITED_OPEN);
                        result = 0;
                }
                unit_done(&units[i]);
        }
        return r < 0 ? r : result;
}

/* Does the caller want to know at once what has happened so far? This is asked once per tick, so
 * that outcomes that arrive together are reported together. */
static bool has_news(const Wait *wait, uint64_t now_us) {
        return (wait->spec->until == WAIT_UNTIL_ANY && wait->n_done > 0 &&
                (wait->n_failed > 0 ||
                 now_us >= wait->done_us + wait->spec->gather_ms * US_PER_MS)) ||
               (wait->spec->until == WAIT_UNTIL_MISSED && wait->n_failed > 0);
}

static int wait_on_tick(ClientWaiter *waiter) {
        Wait *wait = container_of(waiter, Wait, waiter);
        uint64_t now_us = env_system_us();

        progress_show(&wait->progress, wait->spec->n_before + wait->n_done);
        wait->is_cut_short = has_news(wait, now_us) ||
                             (wait->spec->on_tick &&
                              wait->spec->on_tick(&wait->progress, wait->spec->userdata));
        if (wait->is_cut_short)
                return WAIT_OVER;

        if (wait->spec->block_attempts.is_given || wait->n_unplaced == 0 ||
            wait->n_unplaced < wait->n_units - wait->n_done) {
                wait->only_unplaced_us = 0;
                return 0;
        }

        if (wait->only_unplaced_us == 0)
                wait->only_unplaced_us = now_us;
        if (now_us - wait->only_unplaced_us < WAIT_UNPLACED_MS * (uint64_t)US_PER_MS)
                return 0;

        return find_placed(wait);
}

static void wait_on_break(ClientWaiter *waiter, const Diag *cause, uint64_t resume_ms) {
        Wait *wait = container_of(waiter, Wait, waiter);

        progress_clear(&wait->progress);
        (void)fprintf(
                stderr,
                "The reply from fleet broke off: %s\nThe units are not affected; waiting at most %g s for fleet to answer again\n",
                cause->message, (double)resume_ms / 1000);
}

/* --- the wait --- */

static void wait_done(Wait *wait) {
        hash_map_done(&wait->awaited);
        free(wait->all);
}

int wait_for_items(Client *client, const WaitSpec *spec, WaitItem *const *items, size_t n_items,
                   Diag *diag) {
        _cleanup_(freep) Unit *units = xcalloc(n_items + 1, sizeof(*units));
        _cleanup_(wait_done) Wait wait = {
                .waiter = { wait_on_result, wait_on_tick, wait_on_break },
                .client = client,
                .spec = spec,
                .diag = diag,
                .all = xcalloc(n_items + 1, sizeof(Awaited)),
                .n_units = n_items,
                .progress = progress_begin(spec->done, spec->n_before + n_items + spec->n_after),
        };
        WaitRequest request = {
                .state = spec->state,
                .timeout_ms = spec->timeout_ms ?: spec->block_attempts.value * WAIT_ATTEMPT_MS,
                .wants_machines = spec->ret_machines != NULL,
                .units = units,
                .n_units = n_items,
        };
        int r = 0;

        assert(n_items <= WAIT_MAX_UNITS);
        assert(STREQ_ANY(spec->state, "launched", "loaded", "inactive", "gone"));

        for (size_t i = 0; r == 0 && i < n_items; i++) {
                wait.all[i].item = items[i];
                items[i]->has_more_time = false;
                r = hash_map_put(&wait.awaited, &wait.all[i].node, items[i]->unit.name);
                /* The request has the longest healthy period. */
                request.healthy_ms = MAX(request.healthy_ms, items[i]->unit.healthy_ms);
        }
        if (r < 0)
                return r;

        for (size_t i = 0; i < n_items; i++) {
                units[i] = items[i]->unit;
                /* healthy_ms 0 means the request's period, so a real 0 is sent as 1. */
                units[i].healthy_ms = units[i].healthy_ms == request.healthy_ms
                                              ? 0
                                              : MAX(units[i].healthy_ms, 1);
        }
        r = client_wait_units(client, &request, &wait.waiter, diag);
        progress_clear(&wait.progress);

        /* Unless the wait was cut short, the units without an outcome are unplaced or blocked. */
        for (size_t i = 0; r >= 0 && !wait.is_cut_short && i < n_items; i++)
                if (wait.all[i].state != AWAITED_OVER)
                        items[i]->end = wait.all[i].state == AWAITED_BLOCKED ? WAIT_END_WAITING
                                                                             : WAIT_END_UNPLACED;
        return r < 0 ? r : 0;
}

void wait_tally_add(WaitTally *tally, const WaitItem *item) {
        tally->n_units++;
        if (item->end == WAIT_END_REACHED)
                return;
        tally->n_missed++;
        tally->n_unplaced += item->end == WAIT_END_UNPLACED;
        tally->n_waiting += item->end == WAIT_END_WAITING && !item->awaits_run;
        tally->missed = item->unit.name;
}

int wait_tally_summarise(const WaitTally *tally, const char *state, Diag *diag) {
        if (tally->n_missed == 0)
                return 0;

        if (tally->n_unplaced > 0)
                (void)fputs(
                        "The request stands: fleet keeps looking for a machine. --block-attempts=0 waits for that, 'fleetctl unload' takes it back.\n",
                        stderr);
        if (tally->n_waiting > 0)
                (void)fputs(
                        "The request stands: a unit starts once those of its WaitFor= are ready. --block-attempts=0 waits for that, 'fleetctl stop' takes it back.\n",
                        stderr);
        if (tally->n_units == 1)
                return diag_set(diag, WAIT_E_UNITS, "unit %s did not reach state %s", tally->missed,
                                reported_state(state));
        return diag_set(diag, WAIT_E_UNITS, "%zu of %zu units did not reach state %s",
                        tally->n_missed, tally->n_units, reported_state(state));
}

/* A unit that its machine cannot load never reports "loaded", but it is as stopped as it can be. */
static bool is_stopped_unloaded(Client *client, const Unit *unit) {
        _cleanup_(page_done) Page states = { 0 };
        _cleanup_(unit_done) Unit entity = { 0 };
        char *name = (char *)unit->name;
        const StrList names = { &name, 1 };
        bool is_reported = false;
        Diag ignored = { 0 };

        if (client_list(client, LIST_STATES, (ListScope){ .units = &names }, &states, &ignored) < 0)
                return false;
        for (size_t i = 0; i < states.n_states; i++) {
                const UnitState *state = &states.states[i];

                if (!streq(state->name, name) ||
                    (unit->machine_id && !streq_optional(state->machine_id, unit->machine_id)))
                        continue;
                if (state->is_stale || streq_optional(state->load, "loaded") ||
                    !STREQ_ANY(state->active, "inactive", "failed"))
                        return false;
                is_reported = true;
        }
        return is_reported && client_get_units(client, &names, &entity, &ignored) == 0 &&
               streq_optional(entity.desired_state, "loaded");
}

/* Waits for the units of one request. */
static int wait_for_some(Client *client, const WaitSpec *spec, const Unit *units, size_t n_units,
                         WaitTally *tally, Diag *diag) {
        _cleanup_(freep) WaitItem *items = xcalloc(n_units, sizeof(*items));
        _cleanup_(freep) WaitItem **pointers = xcalloc(n_units, sizeof(*pointers));
        int r;

        for (size_t i = 0; i < n_units; i++) {
                items[i].unit = (Unit){ .name = units[i].name, .machine_id = units[i].machine_id };
                items[i].voice = spec->voice;
                pointers[i] = &items[i];
        }

        r = wait_for_items(client, spec, pointers, n_units, diag);
        for (size_t i = 0; i < n_units; i++) {
                if (spec->unplaced_is_done && items[i].end == WAIT_END_FAILED &&
                    is_stopped_unloaded(client, &items[i].unit)) {
                        (void)printf("Unit %s inactive\n", units[i].name);
                        items[i].end = WAIT_END_REACHED;
                }
                wait_tally_add(tally, &items[i]);
                free(items[i].printed);
        }
        return r;
}

/* How many of the next units fit into one request? It may contain each name only once, and the
 * copies of a global unit are adjacent. */
static size_t count_distinct(const Unit *units, size_t n_units) {
        size_t n = 1;

        while (n < n_units && n < WAIT_MAX_UNITS && !streq(units[n].name, units[n - 1].name))
                n++;
        return n;
}

int wait_for_units(Client *client, const WaitSpec *spec, const Unit *units, size_t n_units,
                   Diag *diag) {
        WaitTally tally = { 0 };
        int r = 0;

        assert(client);

        for (size_t i = 0, n; r == 0 && i < n_units; i += n) {
                n = count_distinct(units + i, n_units - i);
                r = wait_for_some(client, spec, units + i, n, &tally, diag);
        }
        return r < 0 ? r : wait_tally_summarise(&tally, spec->state, diag);
}

int wait_find_machines(Client *client, const WaitSpec *spec, const char *name,
                       StrList *ret_machines, Diag *diag) {
        const Unit unit = { .name = name };
        WaitSpec search = *spec;

        search.ret_machines = ret_machines;
        return wait_for_units(client, &search, &unit, 1, diag);
}
