/* SPDX-License-Identifier: Apache-2.0 */

/* Takes the tasks turn by turn:
 *
 *     request the turn's changes -> print them -> wait for all its units -> next turn, or stop
 *
 * All units of a turn are waited for, even if one fails, because all of them have been requested. A
 * global unit that is changed as a whole is waited for machine by machine. */

#include "fleetctl/units/rollout.h"

#include <errno.h>
#include <stdio.h>

#include "fleetctl/print/label.h"
#include "fleetctl/units/plan.h"
#include "fleetctl/units/turns.h"
#include "fleetctl/units/wait.h"
#include "lib/base/buf.h"
#include "lib/model/job-state.h"
#include "lib/unit/unit-name.h"

enum {
        LEFT_SHOWN_MAX = 16, /* longest list of units that were left alone */
        LEFT_MAX_BYTES = 16 * 1024,
};

/* One invocation. */
typedef struct Rollout {
        const Cli *cli;        /* borrowed */
        const RolloutHow *how; /* borrowed */
} Rollout;

/* --- turns --- */

/* A task on its way to a turn. */
typedef struct Ticket {
        RolloutTask task; /* its turn is SIZE_MAX until it has one */
        Service *service; /* NULL if the unit is no instance, and so waits for none */
        Rank rank;
} Ticket;

static int ticket_make(Turns *turns, const RolloutTask *task, Ticket *ret_ticket) {
        Ticket ticket = { .task = *task, .rank = task->is_replaced ? RANK_AT_STAKE : RANK_FIRST };
        int r = 0;

        ticket.task.turn = SIZE_MAX;
        if (unit_name_is_instance(task->name))
                r = turns_find_service(turns, task->name, &ticket.service);
        if (ticket.service)
                ticket.service->n_open[ticket.rank]++;
        *ret_ticket = ticket;
        return r;
}

/* Gives this turn to all tasks that are due, and copies them to `ret_tasks`. Returns their number. */
static size_t begin_turn(const Turns *turns, size_t turn, Ticket *tickets, size_t n_tickets,
                         RolloutTask *ret_tasks) {
        size_t n = 0;

        for (Ticket *ticket = tickets; ticket < tickets + n_tickets; ticket++) {
                if (ticket->task.turn < turn ||
                    (ticket->service && !turns_is_due(turns, ticket->service, ticket->rank)))
                        continue;
                if (ticket->service)
                        ticket->service->n_under_way++;
                ticket->task.turn = turn;
                ret_tasks[n++] = ticket->task;
        }
        return n;
}

static void end_turn(size_t turn, const Ticket *tickets, size_t n_tickets) {
        for (const Ticket *ticket = tickets; ticket < tickets + n_tickets; ticket++) {
                if (ticket->task.turn != turn || !ticket->service)
                        continue;
                ticket->service->n_under_way--;
                ticket->service->n_open[ticket->rank]--;
        }
}

/* A rollout stops at the first turn that fails, so all turns can be worked out in advance. */
int rollout_arrange(RolloutTask *tasks, size_t n_tasks, size_t n_parallel) {
        _cleanup_(freep) Ticket *tickets = calloc(n_tasks + 1, sizeof(*tickets));
        _cleanup_(turns_done) Turns turns = { 0 };
        int r;

        if (!tickets)
                return -ENOMEM;

        r = turns_make(n_tasks, n_parallel, &turns);
        for (size_t i = 0; r == 0 && i < n_tasks; i++)
                r = ticket_make(&turns, &tasks[i], &tickets[i]);
        for (size_t turn = 0, n = 0; r == 0 && n < n_tasks; turn++) {
                n += begin_turn(&turns, turn, tickets, n_tasks, tasks + n);
                end_turn(turn, tickets, n_tasks);
        }
        return r;
}

/* --- requests --- */

/* How many of the next tasks fit into one request? A request may contain each name only once, and
 * the copies of a global unit are adjacent. */
static size_t count_distinct(const RolloutTask *tasks, size_t n_tasks) {
        size_t n = 1;

        while (n < n_tasks && n < PLAN_MAX_UNITS && !streq(tasks[n].name, tasks[n - 1].name))
                n++;
        return n;
}

static int ask_some(const Rollout *rollout, const RolloutTask *tasks, size_t n_tasks, Diag *diag) {
        _cleanup_(freep) Unit *units = calloc(n_tasks, sizeof(*units));
        size_t n_units = 0;

        if (!units)
                return -ENOMEM;

        /* Members are borrowed: the array must not be passed to unit_done(). */
        for (size_t i = 0; i < n_tasks; i++)
                if (tasks[i].request.name)
                        units[n_units++] = tasks[i].request;
        return client_set_units(rollout->cli->client, units, n_units, diag);
}

static int ask(const Rollout *rollout, const RolloutTask *tasks, size_t n_tasks, Diag *diag) {
        int r = 0;

        for (size_t i = 0, n; r == 0 && i < n_tasks; i += n) {
                n = count_distinct(tasks + i, n_tasks - i);
                r = ask_some(rollout, tasks + i, n, diag);
        }
        return r;
}

static void print_asked(const Rollout *rollout, const RolloutTask *tasks, size_t n_tasks) {
        for (size_t i = 0; i < n_tasks; i++)
                if (tasks[i].news)
                        (void)printf("Unit %s %s\n", tasks[i].name, tasks[i].news);
        for (size_t i = 0; i < n_tasks; i++)
                if (tasks[i].is_triggered && (i == 0 || !streq(tasks[i].name, tasks[i - 1].name)))
                        (void)printf("Triggered %sunit %s %s\n",
                                     tasks[i].is_global ? "global " : "", tasks[i].name,
                                     rollout->how->verb);
        (void)fflush(stdout);
}

/* --- outcomes --- */

static WaitSpec wait_spec(const Rollout *rollout, const char *state) {
        bool is_launch = streq(state, job_state_to_string(JOB_STATE_LAUNCHED));

        return (WaitSpec){
                .state = state,
                .done = rollout->how->done ? rollout->how->done : state,
                .healthy_ms = is_launch ? rollout->how->healthy_s * 1000 : 0,
                .block_attempts = rollout->cli->options.block_attempts,
        };
}

/* What to wait for. */
typedef struct Awaited {
        StrList *machines; /* owned array, parallel to the tasks: where global units shall be */
        size_t n_lists;
        Unit *units; /* owned array; its members are borrowed */
        size_t n_units;
} Awaited;

static void awaited_done(Awaited *awaited) {
        for (size_t i = 0; i < awaited->n_lists; i++)
                strlist_done(&awaited->machines[i]);
        free(awaited->machines);
        free(awaited->units);
}

/* Adds the unit of a task, or its copy on `machine`. */
static int awaited_add(Awaited *awaited, const RolloutTask *task, const char *machine) {
        Unit *units = reallocarray(awaited->units, awaited->n_units + 1, sizeof(*units));

        if (!units)
                return -ENOMEM;
        awaited->units = units;
        units[awaited->n_units++] = (Unit){ .name = task->name, .machine_id = machine };
        return 0;
}

/* Adds a task that is to reach the state of `spec`. A global unit that is changed as a whole is
 * waited for on each machine that shall have it. */
static int awaited_add_task(Awaited *awaited, const Rollout *rollout, const WaitSpec *spec,
                            const RolloutTask *task, Diag *diag) {
        StrList *machines = &awaited->machines[awaited->n_lists++];
        int r;

        if (!streq_optional(task->state, spec->state))
                return 0;
        if (!task->is_global || task->machine)
                return awaited_add(awaited, task, task->machine);

        r = wait_find_machines(rollout->cli->client, spec, task->name, machines, diag);
        for (size_t i = 0; r == 0 && i < machines->n_items; i++)
                r = awaited_add(awaited, task, machines->items[i]);
        return r;
}

/* Waits for all tasks of a turn that shall reach this state. */
static int await_state(const Rollout *rollout, const RolloutTask *tasks, size_t n_tasks,
                       JobState state, Diag *diag) {
        const WaitSpec spec = wait_spec(rollout, job_state_to_string(state));
        _cleanup_(awaited_done) Awaited awaited = { 0 };
        int missed = 0, r = 0;

        awaited.machines = calloc(n_tasks, sizeof(*awaited.machines));
        if (!awaited.machines)
                return -ENOMEM;

        for (size_t i = 0; r >= 0 && i < n_tasks; i++) {
                r = awaited_add_task(&awaited, rollout, &spec, &tasks[i], missed ? NULL : diag);
                missed = missed ? missed : r;
        }
        if (r >= 0)
                r = wait_for_units(rollout->cli->client, &spec, awaited.units, awaited.n_units,
                                   missed ? NULL : diag);
        return missed ? missed : r;
}

static int await(const Rollout *rollout, const RolloutTask *tasks, size_t n_tasks, Diag *diag) {
        int loaded, launched;

        loaded = await_state(rollout, tasks, n_tasks, JOB_STATE_LOADED, diag);
        if (loaded < 0)
                return loaded;
        launched = await_state(rollout, tasks, n_tasks, JOB_STATE_LAUNCHED,
                               loaded == 0 ? diag : NULL);
        return loaded != 0 ? loaded : launched;
}

/* --- the end --- */

static int describe_left(const RolloutTask *tasks, size_t n_tasks, Buf *out) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < n_tasks && i < LEFT_SHOWN_MAX; i++) {
                r = buf_printf(out, "%s%s%s", i > 0 ? ", " : "", tasks[i].name,
                               tasks[i].machine ? " on " : "");
                if (r == 0 && tasks[i].machine)
                        r = label_append_id(out, tasks[i].machine, false);
        }
        if (r == 0 && n_tasks > LEFT_SHOWN_MAX)
                r = buf_printf(out, " and %zu more", n_tasks - LEFT_SHOWN_MAX);
        return r;
}

static int conclude(const Rollout *rollout, const char *error, const RolloutTask *left,
                    size_t n_left, const Diag *diag) {
        _cleanup_(buf_done) Buf names = buf_make(LEFT_MAX_BYTES);

        (void)cli_fail("%s: %s", error, diag->message[0] ? diag->message : "out of memory");
        if (n_left > 0 && describe_left(left, n_left, &names) == 0)
                (void)cli_fail("Not %s, because of that: %s", rollout->how->undone, names.data);
        return EXIT_FAILED;
}

static size_t count_turn(const RolloutTask *tasks, size_t n_tasks) {
        size_t n = 1;

        while (n < n_tasks && tasks[n].turn == tasks[0].turn)
                n++;
        return n;
}

int rollout_check(const Cli *cli, Diag *diag) {
        if (cli->options.parallel.value > 0)
                return 0;
        return diag_set(diag, -EINVAL, "--parallel must be at least 1");
}

int rollout(const Cli *cli, const RolloutHow *how, const RolloutTask *tasks, size_t n_tasks,
            size_t *ret_n_asked) {
        const Rollout self = { .cli = cli, .how = how };
        Diag diag = { 0 };

        *ret_n_asked = 0;
        for (size_t i = 0, n; i < n_tasks; i += n) {
                const RolloutTask *turn = tasks + i;
                size_t n_left = n_tasks - i;

                n = count_turn(turn, n_left);
                /* If the only request fails, its message says it all. */
                if (ask(&self, turn, n, &diag) < 0)
                        return conclude(&self, how->ask_error, turn, n < n_tasks ? n_left : 0,
                                        &diag);
                *ret_n_asked += n;
                print_asked(&self, turn, n);
                if (!cli->options.no_block && await(&self, turn, n, &diag) != 0)
                        return conclude(&self, how->wait_error, turn + n, n_left - n, &diag);
        }
        return EXIT_OK;
}
