/* SPDX-License-Identifier: Apache-2.0 */

/* What `why` says about a machine. A missing machine without units is only in the history. */

#include <inttypes.h>

#include "fleetctl/why/evidence.h"

enum { EVENTS_MAX = 5 };

/* The last event in which the machine came or went. A new name or address is skipped. */
static const Event *last_change(const HistoryPage *history) {
        for (size_t i = history->n_events; i-- > 0;) {
                const Event *event = &history->events[i];

                if (event->kind == EVENT_LEAVING || event->kind == EVENT_GONE ||
                    (event->kind == EVENT_MEMBER &&
                     !STREQ_ANY(event->change, "renamed", "changed")))
                        return event;
        }
        return NULL;
}

/* Since when the machine has been a member, or missing; 0 if unknown. */
static uint64_t since_ms(const Evidence *evidence, const Machine *machine) {
        const Event *event = last_change(&evidence->history);
        const bool is_missing = !machine || machine->missing_since_s > 0;

        if (event && (event->kind == EVENT_GONE) == is_missing)
                return event->at_ms;
        return machine ? machine->missing_since_s * 1000 : 0;
}

static void add_present(Lines *lines, const Machine *machine) {
        const Evidence *evidence = lines->evidence;
        const Event *gone = evidence_last(evidence, HISTORY_KIND(EVENT_GONE), NULL);
        const Event *drained = evidence_last(evidence, HISTORY_KIND(EVENT_DRAINED), NULL);
        uint64_t at_ms = since_ms(evidence, machine);
        const char *address = machine ? machine->primary_ip : NULL;
        const char *word = "member", *cause = NULL;

        if (!machine && gone && streq_optional(gone->change, "left")) {
                word = "out of the cluster";
                cause = "its fleetd was stopped, and has left in good order";
        } else if (!machine || machine->missing_since_s > 0) {
                word = "missing";
                cause = "it stopped renewing its lease: it is down or cut off, or its fleetd is";
        } else if (machine->unhealthy) {
                word = "unhealthy";
                cause = machine->unhealthy;
        } else if (machine->is_leaving) {
                word = "leaving";
        } else if (machine->is_drained) {
                word = "drained";
                at_ms = drained ? drained->at_ms : 0;
        }
        lines_add(lines, NULL, "%s%s%s: %s%s", lines_machine_and_id(lines, evidence->name),
                  address ? " at " : "", address ?: "", word, lines_since(lines, at_ms));
        if (cause)
                lines_add(lines, "Cause", "%s", cause);
        if (machine && machine->missing_since_s > 0)
                lines_add(
                        lines, "Waits",
                        "for its return or its eviction: too many machines vanished at once, so its units stay");
}

static void add_drain(Lines *lines) {
        const ProgressRecord *drain = &lines->evidence->drain;
        size_t n_shown = 0;

        if (drain->n_left > 0)
                lines_add(lines, "Waits", "for %" PRIu64 " unit%s to move", drain->n_left,
                          drain->n_left == 1 ? "" : "s");
        for (size_t i = 0; i < drain->units.n_items && n_shown < WHY_ITEMS_MAX; i++) {
                const ProgressUnit *unit = &drain->units.items[i];

                if (unit->state != PROGRESS_STUCK && unit->state != PROGRESS_MISFIT &&
                    unit->state != PROGRESS_PINNED)
                        continue;
                lines_add(lines, "Staying", "%s: %s", unit->unit,
                          unit->why ?: progress_state_to_string(unit->state));
                n_shown++;
        }
}

static void add_events(Lines *lines) {
        const HistoryPage *history = &lines->evidence->history;
        const Event *found[EVENTS_MAX];
        size_t n = 0;

        for (size_t i = history->n_events; n < EVENTS_MAX && i-- > 0;)
                if (HISTORY_KIND(history->events[i].kind) & WHY_MACHINE_KINDS)
                        found[n++] = &history->events[i];
        while (n-- > 0)
                lines_add(lines, "Events", "%s", lines_event(lines, found[n]));
}

static void add_moves(Lines *lines) {
        const Evidence *evidence = lines->evidence;
        size_t n = 0;

        for (size_t i = evidence->history.n_events; i-- > 0;) {
                const Event *event = &evidence->history.events[i];

                if (event->kind != EVENT_PLACED || !event->unit || !event->machine ||
                    !streq_optional(event->from, evidence->name))
                        continue;
                if (n++ == WHY_ITEMS_MAX) {
                        lines_add(lines, "Moved",
                                  "and more: fleetctl events --since=-7d --machine=%.8s",
                                  evidence->name);
                        break;
                }
                lines_add(lines, "Moved", "%s %s to %s", lines_time(lines, event->at_ms),
                          event->unit, lines_machine(lines, event->machine));
        }
}

/* The commands use the short ID, because a host name may be ambiguous. */
static void add_advice(Lines *lines, const Machine *machine, const UnitState *worst) {
        const char *id = lines->evidence->name;

        if (!machine || machine->missing_since_s > 0)
                lines_add(lines, "Try",
                          "on that machine: systemctl status fleet; journalctl -u fleet");
        if (machine && machine->missing_since_s > 0)
                lines_add(lines, "Try", "fleetctl evict %.8s, if it will not return soon", id);
        else if (machine && machine->unhealthy)
                lines_add(lines, "Try", "fleetctl ssh %.8s -- journalctl -u fleet -n 50", id);
        else if (machine && machine->is_drained)
                lines_add(lines, "Try", "fleetctl undrain %.8s, to have it take units again", id);
        if (worst)
                lines_add(lines, "Try", "fleetctl why %s", worst->name);
}

void why_describe_machine(const Evidence *evidence, Why *ret_why) {
        const Machine *machine = page_find_machine(&evidence->machines, evidence->name);
        Lines lines = { evidence, ret_why };
        const UnitState *worst;

        add_present(&lines, machine);
        add_drain(&lines);
        if (machine && machine->missing_since_s == 0)
                lines_add(&lines, "Units", "%s",
                          evidence->states.n_states > 0
                                  ? lines_count(&lines, &evidence->states, EXPECT_NOTHING)
                                  : "none");
        worst = lines_add_worst(&lines, &evidence->states, EXPECT_NOTHING);
        add_events(&lines);
        add_moves(&lines);
        (void)lines_add_failures(&lines);
        lines_add_gaps(&lines);
        add_advice(&lines, machine, worst);
        strlist_done(&lines.scratch);
}
