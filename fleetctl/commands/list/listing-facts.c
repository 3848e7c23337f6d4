/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/commands/list/listing.h"

#include <inttypes.h>

#include "fleetctl/rollout/snapshot.h"

/* A unit that has just moved may still have a state on its former machine. */
static bool is_copy_of(const UnitState *state, const Unit *unit) {
        return !unit->machine_id || streq_optional(state->machine_id, unit->machine_id);
}

static bool is_of_more_interest(const UnitFacts *a, const UnitFacts *b) {
        if (unit_result_is_failure(a->result) != unit_result_is_failure(b->result))
                return unit_result_is_failure(a->result);
        return a->ended_s > b->ended_s;
}

static UnitFacts facts_of(const void *row, const ListContext *context) {
        const Unit *unit = row;
        const UnitState *states;
        UnitFacts facts = { 0 };
        uint32_t since_s = 0, n_restarts = 0;
        size_t n_states;

        if (context->kind == LIST_STATES)
                return ((const UnitState *)row)->facts;

        states = states_of_unit(context->states, unit->name, &n_states);
        for (size_t i = 0; i < n_states; i++) {
                if (!is_copy_of(&states[i], unit))
                        continue;
                if (is_of_more_interest(&states[i].facts, &facts))
                        facts = states[i].facts;
                if (states[i].facts.since_s > since_s)
                        since_s = states[i].facts.since_s;
                n_restarts += states[i].facts.n_restarts;
        }
        facts.since_s = since_s;
        facts.n_restarts = n_restarts;
        return facts;
}

void listing_append_ended(Cell *cell, const void *row) {
        cell_append_time(cell, facts_of(row, cell->context).ended_s);
}

void listing_append_since(Cell *cell, const void *row) {
        cell_append_time(cell, facts_of(row, cell->context).since_s);
}

void listing_append_result(Cell *cell, const void *row) {
        cell_append(cell, unit_result_to_string(facts_of(row, cell->context).result));
}

void listing_append_exit(Cell *cell, const void *row) {
        const UnitFacts facts = facts_of(row, cell->context);
        const char *name = facts.signal <= UINT8_MAX ? sigabbrev_np((int)facts.signal) : NULL;

        if (facts.signal > 0 && name)
                cell_printf(cell, "SIG%s", name);
        else if (facts.signal > 0)
                cell_printf(cell, "SIG%" PRIu32, facts.signal);
        else if (facts.exit_status > 0 || facts.result == UNIT_RESULT_SUCCESS)
                cell_printf(cell, "%" PRIu32, facts.exit_status);
}

/* A state without a time is from a daemon that does not count. */
void listing_append_restarts(Cell *cell, const void *row) {
        const UnitFacts facts = facts_of(row, cell->context);

        if (facts.since_s > 0 || facts.n_restarts > 0)
                cell_printf(cell, "%" PRIu32, facts.n_restarts);
}

static void add_reason(const char **why, const char *fell) {
        const char *both;

        if (!fell)
                return;
        both = *why ? xformat("%s; %s", *why, fell) : xstrdup(fell);
        free_text(*why);
        *why = both;
}

static void explain_unit(Unit *unit, const Page *page) {
        size_t n_states, n_fallen = 0;
        const UnitState *states = states_of_unit(page, unit->name, &n_states);
        _cleanup_(freep) char *counted = NULL;
        const char *fell = NULL;

        for (size_t i = 0; i < n_states; i++)
                if (states[i].fell && is_copy_of(&states[i], unit)) {
                        fell = fell ?: states[i].fell;
                        n_fallen++;
                }
        if (!fell || unit->machine_id) {
                add_reason(&unit->why, fell);
                return;
        }
        counted = xformat("on %zu of %zu machines, %s%s", n_fallen, n_states,
                          n_fallen > 1 ? "for example, " : "", fell);
        add_reason(&unit->why, counted);
}

void listing_explain_failures(Page *page, const Page *states) {
        for (size_t i = 0; i < page->n_states; i++)
                add_reason(&page->states[i].why, page->states[i].fell);
        for (size_t i = 0; i < page->n_units; i++)
                explain_unit(&page->units[i], states);
}

static void encode_unit(const Unit *unit, const Page *page, Buf *out) {
        _cleanup_(buf_done) Buf object = xbuf_make();
        Page own = { 0 };

        must(unit_encode(unit, &object));
        own.states = (UnitState *)states_of_unit(page, unit->name, &own.n_states);
        xbuf_append_string(out, "{\"states\":");
        must(page_encode_array(&own, out));
        /* It has at least a name. */
        xbuf_printf(out, ",%s", object.data + 1);
}

void listing_encode_with_states(const Page *page, const Page *states, Buf *out) {
        xbuf_append_string(out, "[");
        for (size_t i = 0; i < page->n_units; i++) {
                xbuf_append_string(out, i > 0 ? "," : "");
                encode_unit(&page->units[i], states, out);
        }
        xbuf_append_string(out, "]");
}
