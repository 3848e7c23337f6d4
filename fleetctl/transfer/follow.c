/* SPDX-License-Identifier: Apache-2.0 */

#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/api.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/print/progress.h"
#include "fleetctl/print/text.h"
#include "fleetctl/transfer/request.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/model/entity/start-watch.h"

enum {
        MB = 1000 * 1000,
        POLL_MS = 200,
        REMIND_MS = 3000,
        TAKE_MS = 30 * 1000, /* for a machine to take the request */
        PATIENCE_MS = 60 *
                      1000,  /* for the store, and for a target that is stuck after the switch */
        LINE_MS = 10 * 1000, /* between lines of progress, without a terminal */
};

typedef struct Follower {
        Request *request;
        char id[TRANSFER_ID_BYTES];
        Progress progress;
        Deadline take, remind, line, stuck;
        bool has_told_stop, has_told_wait;
        bool is_way_back; /* a machine has asked for it, so it is not ours to repeat or give up */
} Follower;

static int call_patiently(Client *client, ClientCall call, Diag *diag) {
        const Deadline deadline = deadline_begin(PATIENCE_MS);
        int r;

        do {
                ClientCall attempt = call;

                r = client_call(client, &attempt, diag);
        } while (deadline_retries(&deadline, r));
        return r;
}

static int send_request(Follower *follower, Diag *diag) {
        const Request *request = follower->request;

        follower->remind = deadline_begin(REMIND_MS);
        return call_patiently(request->client,
                              (ClientCall){ "PUT", "transfers", follower->id,
                                            .sends = { &transfer_record_schema, &request->asked } },
                              diag);
}

static void show_start(Follower *follower, const TransferRecord *now) {
        const bool is_starting = now->stage == TRANSFER_SWITCHED && now->starts.n_items > 0;

        if (is_starting && !deadline_has_passed(&follower->line))
                return;
        if (is_starting)
                text_print_line(stderr, "Waiting for the start; see: fleetctl why %s",
                                follower->request->unit);
        follower->line = deadline_begin(LINE_MS);
}

static void show(Follower *follower, const TransferRecord *now) {
        char text[64];

        if (now->stage >= TRANSFER_COPIED) {
                progress_clear(&follower->progress);
                if (now->source && now->stage != TRANSFER_FAILED && !now->is_down &&
                    !follower->has_told_stop)
                        text_print_line(stdout,
                                        "Copied %" PRIu64 " MB; stopping %s to copy the rest",
                                        (now->total_bytes + MB - 1) / MB, follower->request->unit);
                follower->has_told_stop = true;
                show_start(follower, now);
                return;
        }
        if (now->is_waiting && !follower->has_told_wait)
                text_print_line(
                        stderr,
                        "Waiting for a lock in the repository; that of a lost machine lasts 30 minutes");
        follower->has_told_wait |= now->is_waiting;
        if (now->done_bytes == 0)
                return;
        (void)snprintf(text, sizeof(text), "Copied %" PRIu64 " of %" PRIu64 " MB",
                       now->done_bytes / MB, (now->total_bytes + MB - 1) / MB);
        if (follower->progress.is_terminal)
                progress_show_text(&follower->progress, text);
        else if (deadline_has_passed(&follower->line)) {
                text_print_line(stderr, "%s", text);
                follower->line = deadline_begin(LINE_MS);
        }
}

/* Returns 0 if it is too late for that. */
static int give_up(const Follower *follower, const char *why, Diag *diag) {
        ClientCall call = { "DELETE", "transfers", follower->id };

        if (!follower->is_way_back &&
            client_call(follower->request->client, &call, &(Diag){ 0 }) < 0)
                return 0;
        return diag_set(diag, -EHOSTDOWN, "%s", why);
}

/* Returns 0 to go on waiting. */
static int judge(Follower *follower, const TransferRecord *now, Diag *diag) {
        const bool is_taken = now->stage > TRANSFER_ASKED && (!now->source || now->source_key);
        const MachineName name = request_machine_name(
                follower->request,
                is_taken || now->stage == TRANSFER_ASKED ? now->machine : now->source);
        _cleanup_(freep) char *why = NULL;

        if (now->stage == TRANSFER_FAILED || (now->stage == TRANSFER_DONE && now->why))
                return diag_set(diag, -EREMOTEIO, "%s", now->why ?: "it has failed");
        if (now->stage == TRANSFER_SWITCHED && (now->lacks_machine || now->why)) {
                if (!deadline_has_passed(&follower->stuck))
                        return 0;
                return diag_set(
                        diag, -EINPROGRESS,
                        "the data is on machine %s now, and the unit starts there by itself once this is over: %s",
                        name.text, now->why ?: "the machine is not in the cluster");
        }
        follower->stuck = deadline_begin(PATIENCE_MS);
        if (now->stage >= TRANSFER_SWITCHED)
                return 0;
        if (now->lacks_machine)
                return give_up(
                        follower,
                        "a machine that takes part has left the cluster; the data is as it was",
                        diag);
        if (is_taken)
                return 0;
        if (!deadline_has_passed(&follower->take))
                return !follower->is_way_back && deadline_has_passed(&follower->remind)
                               ? send_request(follower, diag)
                               : 0;
        why = xformat(
                "machine %s does not take the request; see there: systemctl status 'fleet-transfer*'",
                name.text);
        return give_up(follower, why, diag);
}

static int follow(Follower *follower, Diag *diag) {
        Request *request = follower->request;
        TransferRecord *now = &request->outcome;
        int r = 0;

        follower->progress = progress_begin("copied", 1);
        follower->line = deadline_begin(LINE_MS);
        follower->stuck = deadline_begin(PATIENCE_MS);
        follower->take = deadline_begin(TAKE_MS);
        while (r == 0 && now->stage != TRANSFER_DONE) {
                (void)fflush(stdout);
                sleep_ms(POLL_MS);
                transfer_record_done(now);
                r = call_patiently(request->client,
                                   (ClientCall){ "GET", "transfers", follower->id,
                                                 .reads = { &transfer_record_schema, now } },
                                   diag);
                if (r != 0) {
                        diag_wrap(diag, r,
                                  "its outcome is unknown (see later: fleetctl data list)");
                        break;
                }
                show(follower, now);
                r = judge(follower, now, diag);
        }
        progress_clear(&follower->progress);
        for (size_t i = 0; i < now->notes.n_items; i++)
                text_print_line(request->asked.verb == TRANSFER_SNAPSHOTS ? stderr : stdout, "%s",
                                now->notes.items[i]);
        return r;
}

int request_run(Request *request, TransferVerb verb, Diag *diag) {
        Follower follower = { request };

        transfer_record_done(&request->outcome);
        transfer_id_make(follower.id);
        request->asked.verb = verb;
        return send_request(&follower, diag) ?: follow(&follower, diag);
}

/* The moves that may follow a failed start. */
typedef struct Attempts {
        TransferRecord after; /* the move whose units have failed */
        bool was_followed[START_ATTEMPTS_MAX];
} Attempts;

static void attempts_done(Attempts *attempts) {
        transfer_record_done(&attempts->after);
}

/* Gives the follower the ID of the next attempt, and returns its machine; or NULL if none begins. They
 * come in any order, since the target passes over machines that are away. */
static const char *await_attempt(Follower *follower, Attempts *attempts) {
        const Deadline deadline = deadline_begin(TAKE_MS);

        while (!deadline_has_passed(&deadline)) {
                for (unsigned i = 0; i < start_count_attempts(&attempts->after); i++) {
                        start_way_back_id(attempts->after.id ?: "", i, follower->id);
                        if (attempts->was_followed[i] ||
                            client_call(follower->request->client,
                                        &(ClientCall){ "GET", "transfers", follower->id },
                                        &(Diag){ 0 }) < 0)
                                continue;
                        attempts->was_followed[i] = true;
                        return attempts->after.fallbacks.items[i / START_BACK_ATTEMPTS];
                }
                sleep_ms(POLL_MS);
        }
        return NULL;
}

/* `asked` borrows its machine, and outlives the outcome. */
static void note_switch(Request *request) {
        TransferRecord *asked = &request->asked;

        FOREACH_IN_ARRAY (char *, id, asked->fallbacks.items, asked->fallbacks.n_items)
                if (streq(*id, request->outcome.machine))
                        asked->machine = *id;
}

/* It follows each attempt, since a further one would bar the user's next command. */
int request_follow_back(Request *request, Diag *diag) {
        _cleanup_(attempts_done) Attempts attempts = { request->outcome };
        const TransferRecord *now = &request->outcome;
        int r = -EREMOTEIO;

        request->outcome = (TransferRecord){ 0 };
        strlist_done(&request->asked.starts);
        for (size_t n = 0; n < start_count_attempts(&attempts.after); n++) {
                Follower follower = { request, .is_way_back = true };
                const char *machine;

                cli_warn("%s", diag->message);
                machine = await_attempt(&follower, &attempts);
                transfer_record_done(&request->outcome);
                if (!machine)
                        return diag_set(
                                diag, -ETIMEDOUT,
                                "no further move has begun yet; see on machine %s: journalctl -u 'fleet-transfer@*'",
                                request_machine_name(request, request->asked.machine).text);
                text_print_line(stdout, "Moving %s %s to machine %s", request->unit,
                                streq(machine, request->asked.source) ? "back" : "on",
                                request_machine_name(request, machine).text);
                r = follow(&follower, diag);
                if (now->stage == TRANSFER_SWITCHED || now->stage == TRANSFER_DONE) {
                        note_switch(request);
                        break;
                }
        }
        return r;
}

/* A unit that keeps restarting is active most of the time. */
static bool has_just_fallen(const UnitState *state) {
        return state && state->fell &&
               state->facts.ended_s + START_FAILING_MS / 1000 > env_system_wall_s();
}

void request_note_states(Request *request) {
        TransferRecord *asked = &request->asked;
        bool has_ended = false;

        for (size_t i = 0; i < request->group.n_items; i++) {
                const char *name = request->group.items[i];
                const UnitState *state = states_find(&request->cluster.states, name, asked->source);
                const bool returns = transfer_find_part(asked, name) &&
                                     transfer_is_return(asked, request->home);

                if (start_has_ended(state))
                        has_ended |= returns;
                else if (has_just_fallen(state) ||
                         start_check(snapshot_unit(&request->cluster, name), state, &(Diag){ 0 }) <
                                 0)
                        asked->is_down |= returns;
                else if (state && health_is_up(unit_state_health(state, EXPECT_START).health))
                        xstrlist_add(&asked->starts, name);
        }
        /* One that has finished is no reason to stop the others early. */
        asked->is_down |= has_ended && asked->starts.n_items == 0;
}

/* Going by the states from before the transfer. Those of a lost machine are unknown. */
static bool may_end(const Request *request, const char *name) {
        const UnitState *before = request->home ? states_find(&request->cluster.states, name,
                                                              request->home->machine)
                                                : NULL;

        return before ? start_has_ended(before) : !streq(name, request->unit);
}

/* Returns the worst result of start_watch(), and whose that is. */
static int watch_group(const Request *request, StartWatch *starts, const char **ret_name,
                       Diag *diag) {
        int result = 0;

        for (size_t i = 0; result != -EIO && i < request->group.n_items; i++) {
                Diag why = { 0 };
                const char *name = request->group.items[i];
                const int r = start_watch(
                        &starts[i], snapshot_unit(&request->cluster, name),
                        states_find(&request->cluster.states, name, request->asked.machine),
                        env_system_us() / US_PER_MS, &why);

                if (r == -EIO || (r < 0 && result == 0)) {
                        result = r;
                        *ret_name = name;
                        *diag = why;
                }
        }
        return result;
}

static int read_group(Request *request, Diag *diag) {
        const Deadline deadline = deadline_begin(PATIENCE_MS);
        int r;

        do {
                snapshot_done(&request->cluster);
                r = snapshot_read(request->client, &request->group, &request->cluster, diag);
        } while (deadline_retries(&deadline, r));
        return r;
}

int request_await_units(Request *request, Diag *diag) {
        _cleanup_(freep) StartWatch *starts = xcalloc(request->group.n_items, sizeof(StartWatch));
        const MachineName machine = request_machine_name(request, request->asked.machine);
        Deadline line = deadline_begin(LINE_MS);
        const char *name = request->unit;
        int r = -EAGAIN;

        for (size_t i = 0; i < request->group.n_items; i++) {
                starts[i].may_end = may_end(request, request->group.items[i]);
                /* The target of a move has already seen these run. */
                if (strlist_has(&request->asked.starts, request->group.items[i]))
                        starts[i].steady_ms = START_STEADY_MS;
        }
        while (r == -EAGAIN) {
                sleep_ms(POLL_MS);
                r = read_group(request, diag);
                if (r < 0)
                        return diag_wrap(
                                diag, r,
                                "the data is in place on machine %s, but the state of %s is unknown",
                                machine.text, name);
                r = watch_group(request, starts, &name, diag);
                if (r == -EAGAIN && deadline_has_passed(&line)) {
                        text_print_line(stderr, "Waiting for %s: %s", name, diag->message);
                        line = deadline_begin(LINE_MS);
                }
        }
        if (r == 0)
                return 0;
        return diag_wrap(
                diag, r,
                "the data is in place on machine %s, but %s does not run (see: fleetctl why %s)",
                machine.text, name, name);
}
