/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/care/reboot.h"

#include <errno.h>
#include <time.h>

#include "fleetctl/care/moves.h"
#include "fleetctl/care/well.h"
#include "fleetctl/client/patience.h"
#include "lib/base/file.h"

enum {
        RING_MS = 3000, /* between two requests to a daemon that shows no reaction */
        ID_FILE_MAX_BYTES = 64,
};

static Order drain_of(const Care *care, const char *id) {
        return (Order){ ORDER_DRAIN, id, care->options->parallel.value, .is_for_reboot = true };
}

static bool is_this_machine(const char *id) {
        _cleanup_(freep) char *own = NULL;

        return file_read("/etc/machine-id", ID_FILE_MAX_BYTES, &own, NULL) == 0 &&
               begins_with(own, id);
}

static int read_order(Care *care, RebootTurn *turn) {
        int r = orders_get_reboot(&care->orders, turn->id, &turn->order, &care->diag);

        if (r == 0 && turn->order.stage == REBOOT_NONE)
                return diag_set(&care->diag, -ECANCELED, "somebody has withdrawn the order");
        if (r == 0 && turn->order.stage == REBOOT_REFUSED)
                return diag_set(&care->diag, -EPERM, "it refuses: %s", turn->order.why ?: "-");
        return r;
}

/* Repeats a request now and then, and reads the order. */
static int urge(Care *care, RebootTurn *turn, const RebootRecord *request, Patience *pause) {
        int r = 0;

        if (patience_is_over(pause)) {
                r = orders_put_reboot(&care->orders, turn->id, request, &care->diag);
                *pause = patience_begin(RING_MS);
        }
        return r < 0 ? r : read_order(care, turn);
}

int reboot_ask(Care *care, RebootTurn *turn) {
        const Patience patience = patience_begin(care->answer_ms);
        Patience pause = { 0 };
        int r;

        do
                r = urge(care, turn, &(RebootRecord){ .stage = REBOOT_ASKED }, &pause);
        while (r == 0 && turn->order.stage == REBOOT_ASKED && care_pause(care, &patience));

        if (r == 0 && turn->order.stage == REBOOT_ASKED)
                return care_unanswered(
                        care, "its fleetd does not answer: it is of an earlier version, or hangs");
        turn->is_here = is_this_machine(turn->id);
        return r;
}

static int fail_as_overdue(Care *care, const RebootTurn *turn) {
        return diag_set(&care->diag, -ETIMEDOUT, "it has not %s within %g s (--timeout)",
                        turn->order.stage == REBOOT_DOWN ? "come back" : "gone down",
                        (double)care->options->timeout_ms / 1000);
}

/* Waits until the machine is there, with whichever boot, and knows of its order. */
static int await_presence(Care *care, RebootTurn *turn) {
        const Patience patience = patience_begin(care->options->timeout_ms);
        int r = read_order(care, turn);

        if (r == 0 && turn->order.stage == REBOOT_DOWN)
                care_say(stdout, "Machine %s is away; waiting for it", turn->name);
        while (r == 0 && turn->order.stage == REBOOT_DOWN)
                r = care_pause(care, &patience) ? read_order(care, turn)
                                                : fail_as_overdue(care, turn);
        return r == 0 && turn->order.stage == REBOOT_ASKED ? reboot_ask(care, turn) : r;
}

static const char *why_left_out(const Care *care, const RebootTurn *turn) {
        if (turn->order.stage != REBOOT_READY)
                return NULL;
        if (care->options->only_if_needed && !turn->order.is_needed)
                return "it needs no reboot";
        if (turn->order.has_store && !strlist_has(&care->named, turn->id))
                return "it has the store, and Exclusive units stop everywhere while it is away. To "
                       "reboot it, name it";
        return NULL;
}

static int empty(Care *care, const RebootTurn *turn) {
        const Order drain = drain_of(care, turn->id);
        Moves moves;
        int r;

        r = orders_give(&care->orders, &drain, &care->diag);
        if (r < 0)
                return r;
        care_say(stdout, "Machine %s is being drained", turn->name);
        r = moves_follow(care, &drain, moves_deadline(care), &moves);
        if (r == 0 && moves.n_troubled > 0 && !care->options->force)
                return diag_set(
                        &care->diag, -EBUSY,
                        "not all of its units run elsewhere; --force reboots it all the same");
        return r;
}

static int end_boot(Care *care, RebootTurn *turn) {
        _cleanup_(reboot_record_done)
                RebootRecord due = { .stage = REBOOT_DUE, .boot_id = TAKE(turn->order.boot_id) };
        const Patience patience = patience_begin(care->options->timeout_ms);
        Patience pause = { 0 };
        int r = well_list_active(care, turn->id, &due.units);

        if (r < 0)
                return r;
        if (turn->order.stage == REBOOT_DUE)
                care_say(stdout, "Machine %s was already told to reboot; waiting for it",
                         turn->name);
        else
                care_say(
                        stdout, "Machine %s reboots%s", turn->name,
                        turn->is_here
                                ? ", and this command ends with it. Run it again afterwards: until "
                                  "then the machine stays drained"
                                : "");
        do
                r = urge(care, turn, &due, &pause);
        while (r == 0 && turn->order.stage != REBOOT_BACK && care_pause(care, &patience));
        return r == 0 && turn->order.stage != REBOOT_BACK ? fail_as_overdue(care, turn) : r;
}

/* With the date, because the order may be of a call that was given up long ago. */
static void tell_done_before(const RebootTurn *turn) {
        time_t at = (time_t)turn->order.asked_s;
        char date[64] = "";
        struct tm local;

        if (localtime_r(&at, &local))
                (void)strftime(date, sizeof(date), "%F %T", &local);
        care_say(stdout, "Machine %s has rebooted since the order of %s", turn->name, date);
}

static int put_back(Care *care, const RebootTurn *turn) {
        _cleanup_(progress_record_done) ProgressRecord progress = { 0 };
        const Order drain = drain_of(care, turn->id);
        int r = well_await(care, turn->id, &turn->order.units);

        if (r == 0)
                r = orders_withdraw(&care->orders, &drain, &care->diag);
        if (r == 0)
                r = orders_progress(&care->orders, &drain, &progress, &care->diag);
        if (r < 0)
                return r;
        care_say(stdout, "Machine %s is back%s", turn->name,
                 r == ORDERS_E_NONE ? "" : ", and stays drained until fleetctl undrain");
        return 0;
}

int reboot_carry_out(Care *care, RebootTurn *turn) {
        int r = await_presence(care, turn);
        const char *why = why_left_out(care, turn);

        if (r < 0)
                return r;
        if (why) {
                care_say(stdout, "Machine %s is left out: %s", turn->name, why);
                return 0;
        }
        if (turn->order.stage == REBOOT_BACK) {
                tell_done_before(turn);
                return put_back(care, turn);
        }

        r = empty(care, turn);
        if (r == 0)
                r = end_boot(care, turn);
        return r < 0 ? r : put_back(care, turn);
}

int reboot_forget(Care *care, const char *id) {
        const Order drain = drain_of(care, id);
        int r = orders_withdraw(&care->orders, &drain, &care->diag);

        return r < 0 ? r : orders_delete_reboot(&care->orders, id, &care->diag);
}
