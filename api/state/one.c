/* SPDX-License-Identifier: Apache-2.0 */

/* GET state/NAME: the state of a unit on its machine; for a global unit, its state on one of its
 * machines (section 4.5 of tests/compatibility.md). If no machine reports the unit, the answer is
 * 404.
 */

#include <errno.h>

#include "api/list.h"
#include "lib/model/entity/entity.h"
#include "lib/unit/unit-name.h"

typedef struct StateCall {
        ApiCall call;
        StrList machines; /* to read its state on, for a global unit */
        Buf body;         /* the encoded first state found */
        bool wants_facts;
} StateCall;

static void state_done(ApiCall *call) {
        StateCall *state = container_of(call, StateCall, call);

        strlist_done(&state->machines);
        buf_done(&state->body);
}

static void state_reply(ApiCall *call) {
        StateCall *state = container_of(call, StateCall, call);

        if (state->body.n_bytes > 0)
                api_call_reply(call, 200, &state->body);
        else
                api_call_error(call, 404, "unit state does not exist");
}

/* Encode the state, unless one was found before. */
static int state_keep(StateCall *state, const RegistryPage *page) {
        const Record *record = page->records;
        UnitState entity;

        if (page->n_records == 0 || record->is_bad || state->body.n_bytes > 0)
                return 0;

        entity = list_state_of(record);
        if (!state->wants_facts)
                entity.facts = (UnitFacts){ 0 };
        return unit_state_encode(&entity, &state->body);
}

static void on_state(ApiCall *call, const RegistryPage *page) {
        int r = state_keep(container_of(call, StateCall, call), page);

        if (r < 0)
                api_call_fail(call, r);
        else
                state_reply(call);
}

static void machine_range(ApiCall *call, size_t i, RegistryRange *range) {
        StateCall *state = container_of(call, StateCall, call);

        range->key = (RecordKey){ .kind = RECORD_STATE,
                                  .machine = state->machines.items[i],
                                  .unit = call->name };
}

static int machine_take(ApiCall *call, size_t i, const RegistryPage *page) {
        (void)i;
        /* One copy is enough: start no further reads. */
        if (page->n_records > 0 && !page->records->is_bad)
                call->fetch.next = call->fetch.n_items;
        return state_keep(container_of(call, StateCall, call), page);
}

static void on_machines(ApiCall *call, const RegistryPage *page) {
        StateCall *state = container_of(call, StateCall, call);

        if (list_machine_ids(page, &state->machines) < 0)
                api_call_fail(call, -ENOMEM);
        else
                api_call_fetch(call, state->machines.n_items, machine_range, machine_take,
                               state_reply);
}

/* The unit has no placement. If it should have one, it is global, or about to be placed. */
static void on_unit(ApiCall *call, const RegistryPage *page) {
        const RegistryRange machines = { .key = { .kind = RECORD_MACHINE }, .keys_only = true };

        if (page->n_records == 0 || page->records->is_bad ||
            page->records->unit.desired == JOB_STATE_INACTIVE)
                state_reply(call);
        else
                api_call_read(call, &machines, on_machines);
}

static void on_placement(ApiCall *call, const RegistryPage *page) {
        RegistryRange range = { .key = { .kind = RECORD_UNIT, .unit = call->name } };

        if (page->n_records == 0) {
                api_call_read(call, &range, on_unit);
                return;
        }
        if (page->records->is_bad || !page->records->placement.machine) {
                state_reply(call);
                return;
        }

        range.key = (RecordKey){ .kind = RECORD_STATE,
                                 .machine = page->records->placement.machine,
                                 .unit = call->name };
        api_call_read(call, &range, on_state);
}

static void state_start(ApiCall *call) {
        const RegistryRange range = { .key = { .kind = RECORD_PLACEMENT, .unit = call->name } };
        StateCall *state = container_of(call, StateCall, call);

        state->body = buf_make(API_REPLY_MAX_BYTES);
        state->wants_facts = list_parameter_is(call->exchange, "facts", "true");
        if (unit_name_check(call->name, NULL) < 0)
                state_reply(call);
        else
                api_call_read(call, &range, on_placement);
}

const ApiHandler api_state_get = { state_start, sizeof(StateCall), .done = state_done };
