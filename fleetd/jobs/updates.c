/* SPDX-License-Identifier: Apache-2.0 */

/* Runs fleetctl for each update that this machine has taken over as the leader
 * (engine/failure/takeover.h), and copies its output into the log. */

#include <inttypes.h>

#include "fleetd/daemon-private.h"
#include "lib/base/collections/foreach.h"
#include "lib/loop/program.h"

/* One run of fleetctl. */
typedef struct Resumed {
        ListNode node; /* Daemon.updates */
        Daemon *daemon;
        uint32_t number;
        uint64_t term;
        Program *program;                /* owned */
        Diag lines[_PROGRAM_OUTPUT_MAX]; /* the line that is being read, cut to this size */
        Diag last_error;                 /* the last line of its standard error */
} Resumed;

static void resumed_free(Resumed *resumed) {
        list_remove(&resumed->node);
        (void)program_free(resumed->program);
        free(resumed);
}

/* Reports the run as failed. The engine ignores that if the update has ended or has another owner. */
static void resumed_fail(Resumed *resumed, const char *why) {
        engine_takeover_failed(resumed->daemon->engine, resumed->number, resumed->term, why);
        resumed_free(resumed);
}

static void on_end(int code, void *userdata) {
        Resumed *resumed = userdata;

        if (code > 128 || !*resumed->last_error.message)
                diag_set(&resumed->last_error, 0, "fleetctl has ended with the code %d", code);
        resumed_fail(resumed, resumed->last_error.message);
}

static void on_output(ProgramOutput output, const char *bytes, size_t n_bytes, void *userdata) {
        Resumed *resumed = userdata;
        Diag *line = &resumed->lines[output];
        size_t n = strlen(line->message);
        const int r = program_read(resumed->program);

        for (size_t i = 0; i < n_bytes; i++) {
                if (bytes[i] != '\n' && n + 1 < sizeof(line->message))
                        line->message[n++] = bytes[i];
                if (bytes[i] != '\n')
                        continue;
                log_line(LOG_INFO, "Update %" PRIu32 ": %s", resumed->number, line->message);
                if (output == PROGRAM_STDERR)
                        resumed->last_error = *line;
                *line = (Diag){ 0 };
                n = 0;
        }
        if (r < 0)
                resumed_fail(resumed, strerror(-r));
}

/* The flags override whatever fleetctl.conf says about the way to the cluster. */
static int start(Resumed *resumed) {
        const Daemon *daemon = resumed->daemon;
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = strlist_add(&words, FLEETCTL);

        r = r ?: strlist_addf(&words, "--endpoint=unix://%s", daemon->runtime->socket_path);
        r = r ?: strlist_add(&words, "--cluster=");
        r = r ?: strlist_add(&words, "--tunnel=");
        r = r ?: strlist_add(&words, "resume-update");
        r = r ?: strlist_addf(&words, "%" PRIu32, resumed->number);
        r = r ?: strlist_addf(&words, "%" PRIu64, resumed->term);
        r = r
                    ?: program_new(&resumed->program, daemon->loop, &words,
                                   &(ProgramListener){ on_output, on_end, resumed });
        return r ?: program_read(resumed->program);
}

/* If memory runs out, the update stays without an owner, and the leader takes it over again. */
void daemon_on_takeover(uint32_t number, uint64_t term, void *userdata) {
        Daemon *daemon = userdata;
        Resumed *resumed;
        int r;

        FOREACH_IN_LIST_SAFE (Resumed, earlier, &daemon->updates, node)
                if (earlier->number == number)
                        resumed_free(earlier);
        resumed = daemon->is_closing ? NULL : malloc(sizeof(*resumed));
        if (!resumed)
                return;

        log_line(LOG_NOTICE, "Update %" PRIu32 " has no owner: this machine takes it over", number);
        *resumed = (Resumed){ .daemon = daemon, .number = number, .term = term };
        list_append(&daemon->updates, &resumed->node);
        r = start(resumed);
        if (r < 0)
                resumed_fail(resumed, strerror(-r));
}

void daemon_stop_updates(Daemon *daemon) {
        FOREACH_IN_LIST_SAFE (Resumed, resumed, &daemon->updates, node)
                resumed_free(resumed);
}
