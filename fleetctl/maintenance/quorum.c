/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/maintenance/maintenance.h"

enum {
        PAUSE_MS = 400,  /* added to the usual pause, as each check connects to every member */
        DOWN_FACTOR = 2, /* times --request-timeout: enough for the restart of a member */
};

static bool pause_until(Maintenance *maintenance, const Deadline *deadline) {
        if (!maintenance_pause(maintenance, deadline))
                return false;
        sleep_ms(PAUSE_MS);
        return true;
}

int quorum_await_safe(Maintenance *maintenance, const char *id, QuorumAction action) {
        const Deadline deadline = deadline_begin(maintenance->options->timeout_ms);
        const uint64_t down_ms = DOWN_FACTOR * maintenance->options->request_timeout_ms;
        Deadline down_deadline = deadline_begin(down_ms);
        Diag why = { 0 }, printed = { 0 };

        do {
                _cleanup_(quorum_done) Quorum quorum = { 0 };
                int r = operations_get_members(&maintenance->operations, &quorum,
                                               &maintenance->diag);

                if (r < 0)
                        return r;
                switch (quorum_decide(&quorum, id, action, &why)) {
                case QUORUM_SAFE:
                        return quorum_find(&quorum, id) != NULL;
                case QUORUM_TOO_FEW:
                        return diag_set(&maintenance->diag, -EDOM, "%s", why.message);
                case QUORUM_DAMAGED:
                        if (deadline_has_passed(&down_deadline))
                                return diag_set(&maintenance->diag, -EPERM, "%s", why.message);
                        break;
                case QUORUM_LATER:
                        if (!streq(why.message, printed.message))
                                text_print_line(stdout, "Machine %s waits: %s",
                                                maintenance_name(maintenance, id).text,
                                                why.message);
                        printed = why;
                        down_deadline = deadline_begin(down_ms);
                        break;
                }
        } while (pause_until(maintenance, &deadline));
        return diag_set(&maintenance->diag, -ETIMEDOUT, "%s (after %g s, --timeout)", why.message,
                        (double)deadline.span_ms / 1000);
}

/* A learner cannot show that it has caught up, and nothing depends on it. */
static bool has_caught_up(const QuorumMember *member) {
        return !member || member->health == QUORUM_HEALTHY || member->is_learner;
}

int quorum_await_caught_up(Maintenance *maintenance, const char *id) {
        const Deadline deadline = deadline_begin(maintenance->options->timeout_ms);
        bool has_printed = false;

        do {
                _cleanup_(quorum_done) Quorum quorum = { 0 };
                int r = operations_get_members(&maintenance->operations, &quorum,
                                               &maintenance->diag);

                if (r < 0 || has_caught_up(quorum_find(&quorum, id)))
                        return r;
                if (!has_printed)
                        text_print_line(stdout, "Waiting for the store's member on %s to catch up",
                                        maintenance_name(maintenance, id).text);
                has_printed = true;
        } while (pause_until(maintenance, &deadline));
        return diag_set(
                &maintenance->diag, -ETIMEDOUT,
                "it is back, but its member of the store has not caught up within %g s (--timeout); see journalctl -u fleet-etcd there",
                (double)deadline.span_ms / 1000);
}
