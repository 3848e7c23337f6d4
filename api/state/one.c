/* SPDX-License-Identifier: Apache-2.0 */

/* GET state/NAME: the state of a unit on its machine; for a global unit, its state on one of its
 * machines (section 4.5 of tests/compatibility.md). If no machine reports the unit, the answer is
 * 404.
 */

#include "api/list.h"
#include "api/scope.h"
#include "lib/unit/unit-name.h"

typedef struct StateCall {
        ApiCall call;
        Buf body; /* the encoded first state found */
        bool wants_facts;
} StateCall;

static void state_done(ApiCall *call) {
        buf_done(&container_of(call, StateCall, call)->body);
}

static int state_reply(ApiCall *call) {
        StateCall *state = container_of(call, StateCall, call);

        if (state->body.n_bytes > 0)
                return api_call_reply(call, 200, &state->body);
        return api_call_error(call, 404, "unit state does not exist");
}

static void machine_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_STATE, call->machines.items[i], call->name };
}

/* Encodes the state, unless one was found before. */
static int machine_take(ApiCall *call, size_t, const RegistryPage *page) {
        StateCall *state = container_of(call, StateCall, call);
        const Record *record = page->records;
        UnitState entity;

        if (page->n_records == 0 || record->is_bad || state->body.n_bytes > 0)
                return 0;

        /* One copy is enough: start no further reads. */
        call->fetch.next = call->fetch.n_items;
        entity = list_state_of(record);
        if (!state->wants_facts)
                entity.facts = (UnitFacts){ 0 };
        return api_call_encode(call, &unit_state_schema, &entity, &state->body);
}

/* Looks for the state on call->machines. */
static int read_states(ApiCall *call) {
        return api_call_fetch(call, call->machines.n_items, machine_range, machine_take,
                              state_reply);
}

/* The unit has no placement. If it should have one, it is global, or about to be placed. */
static int on_unit(ApiCall *call, const Record *record) {
        if (!record || record->is_bad || record->unit.desired == JOB_STATE_INACTIVE)
                return state_reply(call);
        return api_call_read_machines(call, read_states);
}

static int on_placement(ApiCall *call, const Record *record) {
        if (!record)
                return api_call_get(call, (RecordKey){ RECORD_UNIT, .unit = call->name }, on_unit);
        if (record->is_bad || !record->placement.machine)
                return state_reply(call);
        if (strlist_add(&call->machines, record->placement.machine) < 0)
                return -ENOMEM;
        return read_states(call);
}

static int state_start(ApiCall *call) {
        StateCall *state = container_of(call, StateCall, call);

        state->body = buf_make(API_REPLY_MAX_BYTES);
        state->wants_facts = list_parameter_is(call->exchange, "facts", "true");
        if (unit_name_check(call->name, NULL) < 0)
                return state_reply(call);
        return api_call_get(call, (RecordKey){ RECORD_PLACEMENT, .unit = call->name },
                            on_placement);
}

const ApiHandler api_state_get = { state_start, sizeof(StateCall), .done = state_done };
