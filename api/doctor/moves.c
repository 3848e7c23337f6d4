/* SPDX-License-Identifier: Apache-2.0 */

/* Finds units that a move of their data has left down, because the move back has failed, too. */

#include "api/doctor/checks.h"
#include "lib/model/entity/start-watch.h"
#include "lib/model/health.h"

static const char *find_down(const DoctorView *view, const TransferRecord *move) {
        for (size_t i = 0; i < move->starts.n_items; i++) {
                const DoctorAssignment *assignment = doctor_assignment(
                        view,
                        &(RecordKey){ RECORD_SCHEDULE, move->machine, move->starts.items[i] });

                if (assignment && assignment->has_state &&
                    assignment->record.desired == JOB_STATE_LAUNCHED &&
                    !health_is_up(health_judge(&assignment->state, EXPECT_START).health))
                        return move->starts.items[i];
        }
        return NULL;
}

static const TransferRecord *find_last_way_back(const DoctorView *view,
                                                const TransferRecord *move) {
        const TransferRecord *last = NULL;

        FOREACH_IN_ARRAY (const TransferRecord, back, view->moves.items, view->moves.n_items) {
                const TransferPart *part = transfer_find_part(back, move->parts[0].unit);

                if (part && part->id == move->parts[0].new_id &&
                    streq_optional(back->machine, move->fallbacks.items[0]) &&
                    (!last || back->at_s > last->at_s))
                        last = back;
        }
        return last;
}

static void check_move(Findings *findings, const DoctorView *view, const TransferRecord *move) {
        const char *unit = move->parts[0].unit, *down = find_down(view, move);
        const DataRecord *data = data_list_find(&view->moved, unit);
        const TransferRecord *back = find_last_way_back(view, move);

        if (down && back && data && data->id == move->parts[0].new_id)
                findings_add(findings, down, start_way_out(unit, move->fallbacks.items[0]).message,
                             "it does not run since its move, and the move back has failed: %s",
                             back->why);
}

void check_data_moves(Findings *findings, const DoctorView *view) {
        FOREACH_IN_ARRAY (const TransferRecord, move, view->moves.items, view->moves.n_items)
                if (move->stage == TRANSFER_DONE && move->fallbacks.n_items > 0)
                        check_move(findings, view, move);
}
