/* SPDX-License-Identifier: Apache-2.0 */

/* One loop:
 *
 *     whose turn has come? -> request it -> wait for news -> settle it, or bring the former back
 *
 * Each wait covers all units that are under way. It ends early if another one may have its turn then,
 * or if one has failed and waits for its former content. */

#include "fleetctl/apply/carry-out.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "fleetctl/apply/order.h"
#include "fleetctl/apply/outcome.h"
#include "fleetctl/apply/rivals.h"
#include "fleetctl/apply/versions.h"
#include "fleetctl/units/found.h"
#include "fleetctl/units/remove.h"
#include "fleetctl/units/replace-global.h"
#include "fleetctl/units/wait.h"
#include "lib/model/job-state.h"
#include "lib/unit/quadlet.h"

enum {
        FEW_UNITS = 16, /* which fleetd watches each by itself */
        OUTCOME_MAX_BYTES = 16 * 1024 * 1024,
        SEND_MAX_UNITS =
                1024, /* in one request, if the cluster is to keep their versions (docs/api.md) */
};

/* What is known of a step that is under way. */
typedef struct Flight {
        StrList machines; /* of a global unit, whose copies are awaited one after the other */
        size_t i_machine;
        UnitVersions versions; /* read if the unit had its new content before this command */
} Flight;

/* One invocation. */
typedef struct Work {
        const Cli *cli; /* borrowed */
        const How *how; /* borrowed */
        Order order;
        Flight *flights; /* owned array, parallel to the order's steps */
        size_t *due;     /* owned array, with room for all steps */
        bool is_stopped; /* no further unit has its turn */
} Work;

static void work_done(Work *work) {
        for (size_t i = 0; work->flights && i < work->order.n_steps; i++) {
                strlist_done(&work->flights[i].machines);
                unit_versions_done(&work->flights[i].versions);
        }
        free(work->flights);
        free(work->due);
        order_done(&work->order);
}

/* Reports why, and lets nothing else begin. */
static void stop(Work *work, int error, const Diag *diag) {
        (void)cli_fail_because("Stopped", error, diag);
        order_stop(&work->order);
        work->is_stopped = true;
}

/* --- requests --- */

static bool needs_request(const Change *change) {
        return change_brings_content(change) || change->kind == CHANGE_STATE ||
               change->kind == CHANGE_SET;
}

/* Is there anything to wait for after the request? */
static bool is_awaited(const Change *change) {
        return change->kind != CHANGE_SET && change->wanted->desired != JOB_STATE_INACTIVE;
}

/* Members are borrowed. */
static Unit request_for(const Work *work, const Change *change) {
        const char *desired = job_state_to_string(change->wanted->desired);

        return (Unit){
                .name = change->name,
                .options = change_brings_content(change) ? change->wanted->file : NULL,
                .desired_state = change->kind == CHANGE_SET ? NULL : desired,
                .set = change->changes_set ? work->how->set : NULL,
                .replaces = change->replaces,
                .by = change_brings_content(change) ? work->how->by : NULL,
        };
}

/* Sends the units in one request if it can hold them, and otherwise in several. */
static int send_units(Client *client, const Unit *units, size_t n_units, Diag *diag) {
        size_t n_half = n_units / 2;
        int r = n_units <= SEND_MAX_UNITS ? client_set_units(client, units, n_units, diag) : -E2BIG;

        if (r != -E2BIG || n_units == 1)
                return r;
        *diag = (Diag){ 0 };
        r = send_units(client, units, n_half, diag);
        return r < 0 ? r : send_units(client, units + n_half, n_units - n_half, diag);
}

static int send_due(const Work *work, size_t n_due, Diag *diag) {
        _cleanup_(freep) Unit *units = calloc(n_due + 1, sizeof(*units));
        size_t n_units = 0;

        if (!units)
                return -ENOMEM;
        for (size_t i = 0; i < n_due; i++) {
                const Change *change = work->order.steps[work->due[i]].change;

                if (needs_request(change))
                        units[n_units++] = request_for(work, change);
        }
        return n_units > 0 ? send_units(work->cli->client, units, n_units, diag) : 0;
}

/* --- beginning --- */

static WaitSpec wait_spec(const Work *work, JobState state) {
        return (WaitSpec){
                .state = job_state_to_string(state),
                .done = job_state_to_string(state),
                .healthy_ms = state == JOB_STATE_LAUNCHED ? work->how->healthy_ms : 0,
        };
}

static void tell_stored(const Change *change) {
        const char *note = "";

        if (change->current && quadlet_kind(change->name) == QUADLET_IMAGE)
                note = "; containers that name it get it when they are restarted";
        else if (change->current && quadlet_is_resource(quadlet_kind(change->name)))
                note = "; on machines that have it already, podman leaves it as it is";
        (void)printf("Unit %s stored%s\n", change->name, note);
}

/* Begins to wait for a unit that has been requested. */
static int board(Work *work, size_t i_step, Diag *diag) {
        const Change *change = work->order.steps[i_step].change;
        const WaitSpec spec = wait_spec(work, change->wanted->desired);
        Flight *flight = &work->flights[i_step];
        int r;

        if (!is_awaited(change)) {
                if (change_brings_content(change))
                        tell_stored(change);
                order_move(&work->order, i_step, STEP_DONE);
                return 0;
        }
        if (!change->is_global)
                return 0;
        r = wait_find_machines(work->cli->client, &spec, change->name, &flight->machines, diag);
        if (r == WAIT_E_UNITS)
                order_move(&work->order, i_step, STEP_FAILED);
        else if (r == 0 && flight->machines.n_items == 0)
                order_move(&work->order, i_step, STEP_DONE);
        return r < 0 ? r : 0;
}

/* Replaces a running global unit, and settles it. */
static int replace_copies(Work *work, size_t i_step, Diag *diag) {
        const Change *change = work->order.steps[i_step].change;
        const ReplaceGlobal global = {
                .current = change->current,
                .request = request_for(work, change),
                .n_parallel = work->how->n_parallel,
                .healthy_s = work->how->healthy_ms / 1000,
                .keeps_failed = work->how->keeps_failed,
        };
        int r = replace_global(work->cli, &global, diag);

        if (r == REPLACE_GLOBAL_E_FAILED)
                (void)cli_fail("Unit %s: %s", change->name, diag->message);
        if (r >= 0)
                order_move(&work->order, i_step, r == 0 ? STEP_DONE : STEP_FAILED);
        return r < 0 ? r : 0;
}

/* Returns as roll_out(): after a refused request, the units that are under way are still awaited. */
static int begin(Work *work, size_t n_due, Diag *diag) {
        int r;

        if (work->order.steps[work->due[0]].change->is_by_machine)
                return replace_copies(work, work->due[0], diag);

        r = rivals_check(work->cli->client, &work->order, work->due, n_due, diag);
        if (r == 0)
                r = send_due(work, n_due, diag);
        if (r < 0) {
                for (size_t i = 0; i < n_due; i++)
                        order_move(&work->order, work->due[i], STEP_LEFT);
                stop(work, r, diag);
                return 0;
        }
        for (size_t i = 0; r == 0 && i < n_due; i++)
                r = board(work, work->due[i], diag);
        (void)fflush(stdout);
        return r;
}

/* --- outcomes --- */

/* Did the command change what the unit runs by? If it replaces other instances of the template, an
 * earlier one that was interrupted may have changed this one. */
static bool can_revert(const Work *work, const Step *step) {
        const Change *change = step->change;

        if (work->how->keeps_failed || work->is_stopped || step->state != STEP_UNDER_WAY ||
            change->wanted->desired != JOB_STATE_LAUNCHED)
                return false;
        return change->kind == CHANGE_CONTENT ? change->runs && change->current->options
                                              : change->current && step->service->is_replaced;
}

/* Returns what the unit ran by before, or NULL if that is not known. */
static UnitFile *find_former(Work *work, size_t i_step) {
        const Change *change = work->order.steps[i_step].change;
        UnitVersions *versions = &work->flights[i_step].versions;
        Diag diag = { 0 };

        if (change->kind == CHANGE_CONTENT)
                return change->current->options;
        if (client_get_versions(work->cli->client, change->name, versions, &diag) < 0)
                return NULL;
        return versions_get(versions, 1, &diag);
}

static int revert(Work *work, size_t i_step, Diag *diag) {
        Step *step = &work->order.steps[i_step];
        const Change *change = step->change;
        const Unit former = {
                .name = change->name,
                .options = find_former(work, i_step),
                .desired_state = job_state_to_string(JOB_STATE_LAUNCHED),
                .replaces = change->becomes,
                .by = work->how->by,
        };
        bool was_global;
        int r = former.options ? unit_file_hash(former.options, step->former) : 0;

        if (r == 0 && former.options)
                r = client_set_units(work->cli->client, &former, 1, diag);
        order_move(&work->order, i_step, r == 0 && former.options ? STEP_REVERTING : STEP_FAILED);
        work->flights[i_step].i_machine = 0;
        if (found_is_global(&former, &was_global) == 0 && !was_global)
                strlist_done(&work->flights[i_step].machines);
        if (r == 0 && former.options)
                (void)printf("Unit %s gets its former content back\n", change->name);
        (void)fflush(stdout);
        return r;
}

static void settle(Work *work, size_t i_step, WaitEnd end) {
        const Step *step = &work->order.steps[i_step];
        Flight *flight = &work->flights[i_step];
        bool is_reverting = step->state == STEP_REVERTING;
        Diag diag = { 0 };
        int r;

        if (end == WAIT_END_NONE)
                return;
        if (end == WAIT_END_MISSED && can_revert(work, step)) {
                r = revert(work, i_step, &diag);
                if (r < 0)
                        stop(work, r, &diag);
                return;
        }
        if (end == WAIT_END_REACHED && ++flight->i_machine < flight->machines.n_items)
                return;
        order_move(&work->order, i_step,
                   end == WAIT_END_MISSED ? STEP_FAILED
                   : is_reverting         ? STEP_REVERTED
                                          : STEP_DONE);
}

/* Units that are under way to the same state. */
typedef struct Crowd {
        Unit *units;   /* owned array; members are borrowed */
        size_t *steps; /* owned array, parallel */
        WaitEnd *ends; /* owned array, parallel */
        size_t n_units;
} Crowd;

static void crowd_done(Crowd *crowd) {
        free(crowd->units);
        free(crowd->steps);
        free(crowd->ends);
}

/* In a wait for many units, a copy of a global unit counts as missing until its machine reports it. So
 * copies are awaited when few other units are, or none. */
static void drop_copies(Crowd *crowd) {
        size_t n_plain = 0;

        if (crowd->n_units <= FEW_UNITS)
                return;
        for (size_t i = 0; i < crowd->n_units; i++) {
                if (crowd->units[i].machine_id)
                        continue;
                crowd->units[n_plain] = crowd->units[i];
                crowd->steps[n_plain++] = crowd->steps[i];
        }
        if (n_plain > 0)
                crowd->n_units = n_plain;
}

static int crowd_gather(const Work *work, JobState state, Crowd *ret_crowd) {
        size_t n_max = work->order.n_under_way + 1;

        ret_crowd->units = calloc(n_max, sizeof(Unit));
        ret_crowd->steps = calloc(n_max, sizeof(size_t));
        ret_crowd->ends = calloc(n_max, sizeof(WaitEnd));
        if (!ret_crowd->units || !ret_crowd->steps || !ret_crowd->ends)
                return -ENOMEM;

        for (size_t i = 0; i < work->order.n_steps && ret_crowd->n_units < WAIT_MAX_UNITS; i++) {
                const Step *step = &work->order.steps[i];
                const Flight *flight = &work->flights[i];

                if ((step->state != STEP_UNDER_WAY && step->state != STEP_REVERTING) ||
                    step->change->wanted->desired != state)
                        continue;
                ret_crowd->steps[ret_crowd->n_units] = i;
                ret_crowd->units[ret_crowd->n_units++] = (Unit){
                        .name = step->change->name,
                        .machine_id = flight->machines.n_items > 0
                                              ? flight->machines.items[flight->i_machine]
                                              : NULL,
                };
        }
        drop_copies(ret_crowd);
        return 0;
}

static WaitUntil wait_until(const Work *work, const Crowd *crowd) {
        for (size_t i = 0; i < work->order.n_steps; i++)
                if (work->order.steps[i].state == STEP_WAITING)
                        return WAIT_UNTIL_ANY;
        for (size_t i = 0; i < crowd->n_units; i++)
                if (can_revert(work, &work->order.steps[crowd->steps[i]]))
                        return WAIT_UNTIL_MISSED;
        return WAIT_UNTIL_ALL;
}

static int await(Work *work, JobState state, Diag *diag) {
        _cleanup_(crowd_done) Crowd crowd = { 0 };
        WaitSpec spec = wait_spec(work, state);
        int r;

        r = crowd_gather(work, state, &crowd);
        if (r < 0 || crowd.n_units == 0)
                return r;

        spec.until = wait_until(work, &crowd);
        for (size_t i = 0; i < work->order.n_steps; i++) {
                spec.n_before += work->order.steps[i].state >= STEP_DONE;
                spec.n_after += work->order.steps[i].state == STEP_WAITING;
        }
        r = wait_for_news(work->cli->client, &spec, crowd.units, crowd.n_units, crowd.ends, diag);
        for (size_t i = 0; r == 0 && i < crowd.n_units; i++)
                settle(work, crowd.steps[i], crowd.ends[i]);
        return r;
}

/* --- all of it --- */

/* Returns a negative errno only if there is no point in waiting any longer. */
static int roll_out(Work *work, Diag *diag) {
        int r = 0;

        while (r == 0) {
                size_t n_due = order_next(&work->order, work->due);

                if (n_due == 0 && work->order.n_under_way == 0)
                        return 0;
                if (n_due > 0)
                        r = begin(work, n_due, diag);
                if (r == 0)
                        r = await(work, JOB_STATE_LOADED, diag);
                if (r == 0)
                        r = await(work, JOB_STATE_LAUNCHED, diag);
        }
        return r;
}

static int prune(const Cli *cli, const Changes *changes) {
        _cleanup_(freep) Unit *units = calloc(changes->n_items + 1, sizeof(*units));
        size_t n_units = 0;

        if (!units)
                return cli_fail("Out of memory");
        for (size_t i = 0; i < changes->n_items; i++)
                if (changes->items[i].kind == CHANGE_PRUNE)
                        units[n_units++] = (Unit){
                                .name = changes->items[i].name,
                                .machine_id = changes->items[i].current->machine_id,
                                .replaces = changes->items[i].replaces,
                        };
        return n_units > 0 ? remove_units(cli, units, n_units) : EXIT_OK;
}

/* Returns whether all is well. */
static bool tell_outcome(const Work *work, const Changes *changes) {
        _cleanup_(buf_done) Buf text = buf_make(OUTCOME_MAX_BYTES);
        bool is_well = !work->is_stopped && order_is_well(&work->order);

        (void)fflush(stdout);
        if (outcome_describe(changes, &work->order, work->how->source, &text) < 0)
                (void)cli_fail("Out of memory");
        else
                (void)fwrite(text.data, 1, text.n_bytes, is_well ? stdout : stderr);
        return is_well;
}

int carry_out(const Cli *cli, const Changes *changes, const How *how) {
        _cleanup_(work_done) Work work = { .cli = cli, .how = how };
        Diag diag = { 0 };
        int code = EXIT_OK, r;

        r = order_make(changes, how->n_parallel, &work.order);
        if (r < 0)
                return cli_fail("Out of memory");
        work.flights = calloc(work.order.n_steps + 1, sizeof(*work.flights));
        work.due = calloc(work.order.n_steps + 1, sizeof(*work.due));
        if (!work.flights || !work.due)
                return cli_fail("Out of memory");

        r = roll_out(&work, &diag);
        if (r < 0)
                stop(&work, r, &diag);
        if (!work.is_stopped && order_is_well(&work.order))
                code = prune(cli, changes);
        return tell_outcome(&work, changes) ? code : EXIT_FAILED;
}
