/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/why/evidence.h"

void evidence_done(Evidence *evidence) {
        free(evidence->name);
        free(evidence->only);
        history_page_done(&evidence->history);
        page_done(&evidence->machines);
        page_done(&evidence->states);
        unit_done(&evidence->unit);
        unit_versions_done(&evidence->versions);
        releases_record_done(&evidence->releases);
        page_done(&evidence->instances);
        free(evidence->activator);
        free(evidence->activated);
        page_done(&evidence->activated_states);
        progress_record_done(&evidence->drain);
        *evidence = (Evidence){ 0 };
}

const Machine *evidence_machine(const Evidence *evidence, const char *id) {
        for (size_t i = 0; id && i < evidence->machines.n_machines; i++)
                if (streq_optional(evidence->machines.machines[i].id, id))
                        return &evidence->machines.machines[i];
        return NULL;
}

const Event *evidence_last(const Evidence *evidence, uint32_t kinds, const char *unit) {
        for (size_t i = evidence->history.n_events; i-- > 0;) {
                const Event *event = &evidence->history.events[i];

                if ((HISTORY_KIND(event->kind) & kinds) &&
                    (!unit || streq_optional(event->unit, unit)))
                        return event;
        }
        return NULL;
}

bool event_is_failure(const Event *event) {
        return event->kind == EVENT_STATE && event->unit && event->machine &&
               (event->why || event->count > 1 || unit_result_is_failure(event->facts.result) ||
                streq_optional(event->active, "failed") ||
                (event->sub && begins_with(event->sub, "auto-restart")));
}
