/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/machines.h"
#include "fleetctl/maintenance/maintenance.h"
#include "fleetctl/print/text.h"

enum {
        NOTIFY_MS = 3000, /* time before a request that got no reaction is sent again */
        ATTEMPTS_MAX = 8, /* tries, if the API refuses a reboot that seems safe */
};

static OperationSpec drain_of(const Maintenance *maintenance, const char *id) {
        return (OperationSpec){ OPERATION_DRAIN, id, maintenance->options->parallel.value,
                                .is_for_reboot = true };
}

static int read_record(Maintenance *maintenance, RebootTurn *turn) {
        int r = operations_get_reboot(&maintenance->operations, turn->id, &turn->record,
                                      &maintenance->diag);

        if (r == 0 && turn->record.stage == REBOOT_NONE)
                return diag_set(&maintenance->diag, -ECANCELED,
                                "the request was cancelled by another command");
        if (r == 0 && turn->record.stage == REBOOT_REFUSED)
                return diag_set(&maintenance->diag, -EPERM, "it refuses: %s",
                                turn->record.why ?: "-");
        return r;
}

/* Repeats the request at intervals, and reads the reboot record. */
static int repeat_request(Maintenance *maintenance, RebootTurn *turn, const RebootRecord *request,
                          Deadline *pause) {
        int r = 0;

        if (deadline_has_passed(pause)) {
                r = operations_put_reboot(&maintenance->operations, turn->id, request,
                                          &maintenance->diag);
                *pause = deadline_begin(NOTIFY_MS);
        }
        return r < 0 ? r : read_record(maintenance, turn);
}

int reboot_ask(Maintenance *maintenance, RebootTurn *turn) {
        const Deadline deadline = deadline_begin(maintenance->answer_ms);
        Deadline pause = { 0 };
        int r;

        do
                r = repeat_request(maintenance, turn, &(RebootRecord){ .stage = REBOOT_ASKED },
                                   &pause);
        while (r == 0 && turn->record.stage == REBOOT_ASKED &&
               maintenance_pause(maintenance, &deadline));

        if (r == 0 && turn->record.stage == REBOOT_ASKED)
                return maintenance_unanswered(
                        maintenance, "its fleetd does not answer: it is too old, or hangs");
        turn->is_here = machine_is_local(turn->id);
        return r;
}

static int fail_as_overdue(Maintenance *maintenance, const RebootTurn *turn) {
        return diag_set(&maintenance->diag, -ETIMEDOUT, "it has not %s within %g s (--timeout)",
                        turn->record.stage == REBOOT_DOWN ? "come back" : "gone down",
                        (double)maintenance->options->timeout_ms / 1000);
}

/* Waits until the machine is in the cluster, rebooted or not, and has seen its reboot request. */
static int await_membership(Maintenance *maintenance, RebootTurn *turn) {
        const Deadline deadline = deadline_begin(maintenance->options->timeout_ms);
        int r = read_record(maintenance, turn);

        if (r == 0 && turn->record.stage == REBOOT_DOWN)
                text_print_line(stdout, "Machine %s is away; waiting for it", turn->name.text);
        while (r == 0 && turn->record.stage == REBOOT_DOWN)
                r = maintenance_pause(maintenance, &deadline) ? read_record(maintenance, turn)
                                                              : fail_as_overdue(maintenance, turn);
        return r == 0 && turn->record.stage == REBOOT_ASKED ? reboot_ask(maintenance, turn) : r;
}

static const char *why_left_out(const Maintenance *maintenance, const RebootTurn *turn) {
        if (turn->record.stage != REBOOT_READY)
                return NULL;
        if (maintenance->options->only_if_needed && !turn->record.is_needed)
                return "it needs no reboot";
        if (turn->record.has_store && !strlist_has(&maintenance->named, turn->id))
                return "it has the store, and Exclusive units stop everywhere while it is away. To reboot it, name it";
        return NULL;
}

static int drain_machine(Maintenance *maintenance, const RebootTurn *turn) {
        const OperationSpec drain = drain_of(maintenance, turn->id);
        const Deadline deadline = moves_deadline(maintenance);
        MoveTally moves;
        int r = operations_request(&maintenance->operations, &drain, &maintenance->diag);

        if (r < 0)
                return r;
        text_print_line(stdout, "Machine %s is being drained", turn->name.text);
        r = moves_follow(maintenance, &drain, deadline, &moves);
        if (r != 0 || maintenance->options->force)
                return r;
        if (moves.n_troubled > 0)
                return diag_set(&maintenance->diag, -EBUSY,
                                "not all of its units run elsewhere; --force reboots it anyway");
        /* The drain has waited only for the runs of the units that have moved. */
        return healthy_await_runs(maintenance, turn->id, deadline);
}

/* Tells the machine to reboot. The API refuses if another member of the store has gone down, during the
 * drain or just now; then this waits for the quorum and tries again. */
static int make_due(Maintenance *maintenance, const RebootTurn *turn, const RebootRecord *due) {
        for (int n_attempts = 1;; n_attempts++) {
                int r = operations_put_reboot(&maintenance->operations, turn->id, due,
                                              &maintenance->diag);
                Diag refusal = maintenance->diag;

                if (r != -EBUSY || n_attempts == ATTEMPTS_MAX)
                        return r;
                r = quorum_await_safe(maintenance, turn->id, QUORUM_RESTART);
                if (r <= 0)
                        return r ?: diag_set(&maintenance->diag, -EBUSY, "%s", refusal.message);
        }
}

static void print_due(const RebootTurn *turn) {
        if (turn->record.stage == REBOOT_DUE)
                text_print_line(stdout, "Machine %s was already told to reboot; waiting for it",
                                turn->name.text);
        else
                text_print_line(
                        stdout, "Machine %s reboots%s", turn->name.text,
                        turn->is_here
                                ? ", and this command ends with it. Run it again afterwards: until then the machine stays drained"
                                : "");
}

static int end_boot(Maintenance *maintenance, RebootTurn *turn) {
        _cleanup_(reboot_record_done)
                RebootRecord due = { .stage = REBOOT_DUE, .boot_id = TAKE(turn->record.boot_id) };
        Deadline deadline, pause;
        int r = healthy_list_active(maintenance, turn->id, &due.units);

        if (r < 0)
                return r;
        /* If the local machine is rebooted, print first: there may be no time afterwards. */
        if (turn->is_here)
                print_due(turn);
        r = make_due(maintenance, turn, &due);
        if (r < 0)
                return r;
        if (!turn->is_here)
                print_due(turn);

        deadline = deadline_begin(maintenance->options->timeout_ms);
        pause = deadline_begin(NOTIFY_MS);
        do
                r = repeat_request(maintenance, turn, &due, &pause);
        while (r == 0 && turn->record.stage != REBOOT_BACK &&
               maintenance_pause(maintenance, &deadline));
        return r == 0 && turn->record.stage != REBOOT_BACK ? fail_as_overdue(maintenance, turn) : r;
}

static int undrain_when_healthy(Maintenance *maintenance, const RebootTurn *turn) {
        _cleanup_(progress_record_done) ProgressRecord progress = { 0 };
        const OperationSpec drain = drain_of(maintenance, turn->id);
        int r = quorum_await_caught_up(maintenance, turn->id)
                        ?: healthy_await(maintenance, turn->id, &turn->record.units);

        if (r == 0)
                r = operations_cancel(&maintenance->operations, &drain, &maintenance->diag);
        if (r == 0)
                r = operations_progress(&maintenance->operations, &drain, &progress,
                                        &maintenance->diag);
        if (r < 0)
                return r;
        text_print_line(stdout, "Machine %s is back%s", turn->name.text,
                        r == OPERATIONS_E_NONE ? "" : ", and stays drained until fleetctl undrain");
        return 0;
}

int reboot_carry_out(Maintenance *maintenance, RebootTurn *turn) {
        int r = await_membership(maintenance, turn);
        const char *why = why_left_out(maintenance, turn);

        if (r == 0 && !why && turn->record.stage == REBOOT_READY)
                r = quorum_await_safe(maintenance, turn->id, QUORUM_RESTART);
        if (r == -EDOM && !strlist_has(&maintenance->named, turn->id))
                why = maintenance->diag.message;
        else if (r < 0)
                return r;
        if (why) {
                text_print_line(stdout, "Machine %s is left out: %s", turn->name.text, why);
                return 0;
        }
        if (turn->record.stage == REBOOT_BACK) {
                char date[DATE_BYTES];

                /* Print the date: the request may be left from a run that was abandoned long ago. */
                text_print_line(stdout, "Machine %s has rebooted since the request of %s",
                                turn->name.text, date_format_exact(turn->record.asked_s, date));
                return undrain_when_healthy(maintenance, turn);
        }

        r = drain_machine(maintenance, turn);
        if (r == 0)
                r = end_boot(maintenance, turn);
        return r < 0 ? r : undrain_when_healthy(maintenance, turn);
}

int reboot_forget(Maintenance *maintenance, const char *id) {
        const OperationSpec drain = drain_of(maintenance, id);
        int r = operations_cancel(&maintenance->operations, &drain, &maintenance->diag);

        return r < 0 ? r
                     : operations_delete_reboot(&maintenance->operations, id, &maintenance->diag);
}
