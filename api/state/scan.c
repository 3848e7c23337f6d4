/* SPDX-License-Identifier: Apache-2.0 */

/* GET state?order=machine: the states in the order in which they are stored, so that a page takes a
 * single read. Unlike the list by unit, it also has copies on machines that a unit is no longer placed
 * on. */

#include <errno.h>

#include "api/list.h"
#include "lib/base/collections/foreach.h"

static void on_states(ApiCall *call, const RegistryPage *page) {
        ListCall *list = container_of(call, ListCall, call);
        size_t n_records = list_cut(list, page), n_states = 0;
        bool more = page->more || n_records < page->n_records;
        _cleanup_(freep) UnitState *states = calloc(n_records + 1, sizeof(*states));
        _cleanup_(freep) char *last = more ? api_key_text(&page->records[n_records - 1].key) : NULL;

        if (!states || (more && !last)) {
                api_call_fail(call, -ENOMEM);
                return;
        }
        FOREACH_IN_ARRAY (const Record, record, page->records, n_records) {
                if (record->is_bad || !begins_with(record->key.unit, list->unit_prefix))
                        continue;
                states[n_states] = list_state_of(record);
                if (list->wants_current)
                        states[n_states].current = job_state_to_string(record->state.state);
                n_states++;
        }
        list_reply(list, (Page){ .states = states, .n_states = n_states },
                   more || !*list->until ? last : list->until);
}

void list_bound_states(const char *after, char ret_until[static 3]) {
        *ret_until = '\0';
        for (const char *digit = "0123456789abcde"; after && *digit && !*ret_until; digit++) {
                const char until[] = { *digit, '~', '\0' };

                if (strcmp(until, after) > 0)
                        memcpy(ret_until, until, sizeof(until));
        }
}

void list_states_by_machine(ListCall *list) {
        _cleanup_(freep) char *unit = list_parameter(list->call.exchange, "unitName");
        _cleanup_(freep) char *machine = list_parameter(list->call.exchange, "machineID");

        list->is_large = true;
        list_bound_states(list->machine_prefix ? NULL : list->token.after, list->until);
        if (unit || machine)
                api_call_error(
                        &list->call, 400,
                        "order=machine takes unitPrefix and machinePrefix, not unitName or machineID");
        else
                list_read(list, RECORD_STATE, on_states);
}
