/* SPDX-License-Identifier: Apache-2.0 */

/* stop, unload and destroy: stop units that are in the cluster.
 *
 * Looks up the units, sorts them, sends the changes and waits. The decision depends on a unit's
 * desired state, not on its current one, so a unit that never found a machine can be stopped and
 * unloaded like any other. */

#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/plan/intent.h"
#include "fleetctl/rollout/checks/newer.h"
#include "fleetctl/units/expand.h"
#include "fleetctl/units/found.h"
#include "fleetctl/units/lost.h"
#include "fleetctl/units/pulled.h"
#include "fleetctl/units/wait.h"
#include "fleetctl/update/update.h"
#include "lib/base/buf.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/job-state.h"
#include "lib/unit/active-state.h"
#include "lib/unit/unit-name.h"

enum { REQUEST_MAX_UNITS = 4096 }; /* docs/reference/api.md */

/* How stop and unload differ. */
typedef struct TakeDown {
        const char *verb;      /* "stop" */
        const char *done;      /* "stopped" */
        const char *target;    /* desired state to set and to wait for */
        bool may_run_anyway;   /* can a unit be running although it is already in that state? */
        bool refuse_inactive;  /* is it an error if a unit is already meant to be inactive? */
        bool unplaced_is_done; /* a unit that no machine takes counts as finished */
        bool waits_by_copy; /* the API reports `target` of a global unit only for a named machine */
        bool awaits_locks;  /* see LostWatch */
} TakeDown;

/* The units of one command, grouped by what to do with them. Arrays are owned, units borrowed. */
typedef struct Sorted {
        Unit *changed; /* the units to send, with their new desired state */
        size_t n_changed;
        Unit *awaited; /* the units to wait for; only their names are set */
        size_t n_awaited;
        StrList globals; /* those of them whose copies are awaited one by one */
        Unit *leaving;   /* units that are damaged or were inactive already; awaited as inactive */
        size_t n_leaving;
        size_t n_refused;
        Buf triggered; /* the lines to print once the changes are sent */
} Sorted;

static void sorted_done(Sorted *sorted) {
        free(sorted->changed);
        free(sorted->awaited);
        free(sorted->leaving);
        strlist_done(&sorted->globals);
        buf_done(&sorted->triggered);
}

/* Without its content a unit cannot be assigned as loaded, so it is stopped by unloading it. */
static void sort_damaged(const Unit *unit, Sorted *sorted) {
        cli_warn(
                "%s is damaged in the store, so it can only be unloaded or destroyed; to repair it, run fleetctl start --replace with its file",
                unit->name);
        *XARRAY_APPEND(sorted->changed, sorted->n_changed) = (Unit){
                .name = unit->name, .desired_state = job_state_to_string(JOB_STATE_INACTIVE)
        };
        *XARRAY_APPEND(sorted->leaving, sorted->n_leaving) = (Unit){ .name = unit->name };
}

/* Adds a unit to `sorted`. A refused unit is no error if only a pattern selected it (`is_match`). */
static void sort_one(const Unit *unit, bool is_match, bool no_block, const TakeDown *how,
                     Sorted *sorted) {
        const char *inactive = job_state_to_string(JOB_STATE_INACTIVE);
        const char *desired = unit->desired_state ?: inactive;
        const bool is_global = found_is_global(unit);

        if (found_is_damaged(unit)) {
                sort_damaged(unit, sorted);
                return;
        }
        if (!is_global && how->refuse_inactive && streq(desired, inactive)) {
                if (!is_match)
                        (void)cli_fail("Unable to %s unit %s in state inactive", how->verb,
                                       unit->name);
                sorted->n_refused += !is_match;
                return;
        }
        if (!is_global && !how->may_run_anyway && streq(desired, how->target) &&
            streq(unit->current_state ?: inactive, how->target)) {
                *XARRAY_APPEND(sorted->leaving, sorted->n_leaving) = (Unit){ .name = unit->name };
                return;
        }

        *XARRAY_APPEND(sorted->changed, sorted->n_changed) = (Unit){ .name = unit->name,
                                                                     .desired_state = how->target };
        if (is_global && how->waits_by_copy)
                xstrlist_add(&sorted->globals, unit->name);
        *XARRAY_APPEND(sorted->awaited, sorted->n_awaited) = (Unit){ .name = unit->name };
        if (is_global || no_block)
                xbuf_printf(&sorted->triggered, "Triggered %sunit %s %s\n",
                            is_global ? "global " : "", unit->name, how->verb);
}

static int conclude(const Sorted *sorted, const TakeDown *how, int r, const Diag *diag) {
        _cleanup_(buf_done) Buf names = xbuf_make();

        /* "[a.service b.service]", as Go prints a list (section 3 of tests/compatibility.md,
         * stop). */
        for (size_t i = 0; i < sorted->n_changed; i++)
                xbuf_printf(&names, "%s%s", i > 0 ? " " : "", sorted->changed[i].name);

        if (r != 0)
                return cli_fail("Failed to %s units [%s]. err: %s", how->verb, names.data ?: "",
                                diag_cause(diag, r));
        if (sorted->n_refused > 0 && sorted->n_changed == 0)
                return EXIT_FAILED;

        (void)fprintf(stderr, "Successfully %s units [%s].\n", how->done, names.data ?: "");
        return sorted->n_refused > 0 ? EXIT_FAILED : EXIT_OK;
}

/* Sends as many units per request as the server allows. Unlike starting, stopping need not be all
 * or nothing: each unit should stop, whatever happens to the others. */
static int send_all(Client *client, const Sorted *sorted, Diag *diag) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < sorted->n_changed; i += REQUEST_MAX_UNITS)
                r = client_set_units(client, sorted->changed + i,
                                     MIN(sorted->n_changed - i, REQUEST_MAX_UNITS), diag);
        return r;
}

/* Waits on the machines that are assigned a global unit, and on those that it is leaving. */
static int wait_for_copies(Client *client, const WaitSpec *spec, char *name, LostWatch *watch,
                           Diag *diag) {
        _cleanup_(strlist_done) StrList machines = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        _cleanup_(freep) Unit *copies = NULL;
        const StrList names = { &name, 1 };
        int r = wait_find_machines(client, spec, name, &machines, diag);

        /* The list by unit has no states of a global unit that fits on no machine any more. */
        if (r == 0)
                r = client_list(client, LIST_STATES,
                                (ListScope){ .units = machines.n_items > 0 ? &names : NULL },
                                &states, diag);
        if (r != 0)
                return r;
        for (size_t i = 0; i < states.n_states; i++)
                if (streq(states.states[i].name, name)) {
                        xstrlist_add_once(&machines, states.states[i].machine_id);
                        xstrlist_add_once(&watch->awaited, states.states[i].machine_id);
                }
        copies = xcalloc(machines.n_items, sizeof(*copies));
        for (size_t i = 0; i < machines.n_items; i++)
                copies[i] = (Unit){ .name = name, .machine_id = machines.items[i] };
        return wait_for_units(client, spec, copies, machines.n_items, diag);
}

static int wait_for_all(const Cli *cli, const Found *found, const Sorted *sorted,
                        const TakeDown *how, LostWatch *watch, Diag *diag) {
        _cleanup_(freep) Unit *others = xcalloc(sorted->n_awaited, sizeof(*others));
        WaitSpec spec = {
                .state = how->target,
                .done = how->done,
                .unplaced_is_done = how->unplaced_is_done,
                .block_attempts = { cli->options.block_attempts.value, true },
        };
        size_t n_others = 0;
        int r;

        for (size_t i = 0; i < sorted->n_awaited; i++)
                if (!strlist_has(&sorted->globals, sorted->awaited[i].name))
                        others[n_others++] = sorted->awaited[i];
        r = wait_for_units(cli->client, &spec, others, n_others, diag);
        for (size_t i = 0; r == 0 && i < sorted->globals.n_items; i++)
                r = wait_for_copies(cli->client, &spec, sorted->globals.items[i], watch, diag);
        spec.state = job_state_to_string(JOB_STATE_INACTIVE);
        spec.voice = WAIT_SAYS_FAILURES;
        r = r ?: wait_for_units(cli->client, &spec, sorted->leaving, sorted->n_leaving, diag);
        spec.state = how->target;
        return r ?: lost_await_old_copies(cli->client, found, &spec, watch, diag);
}

/* Stops the units once more that were pulled in during the wait. The launched units have had their
 * start by then, so this stop lasts, and takes those along that require the unit. */
static int stop_pulled_in(const Cli *cli, const Sorted *first, const TakeDown *how,
                          LostWatch *watch, Diag *diag) {
        _cleanup_(sorted_done) Sorted sorted = { .triggered = xbuf_make() };
        _cleanup_(strlist_done) StrList stopped = { 0 };
        _cleanup_(strlist_done) StrList running = { 0 };
        _cleanup_(found_done) Found found = { 0 };
        Diag cause = { 0 };
        int r;

        FOREACH_IN_ARRAY (const Unit, unit, first->awaited, first->n_awaited)
                xstrlist_add(&stopped, unit->name);
        r = pulled_find_running(cli->client, &stopped, &running, &cause);
        if (r == -EINPROGRESS)
                return diag_set(diag, r, "%s", cause.message);
        if (is_transient(r))
                return diag_set(diag, r,
                                "cannot check whether other units have started them again: %s",
                                diag_cause(&cause, r));
        if (running.n_items == 0)
                return 0;

        found.units = xcalloc(running.n_items, sizeof(Unit));
        found.n_units = running.n_items;
        r = client_get_units(cli->client, &running, found.units, diag);
        if (r != 0)
                return r;
        FOREACH_IN_ARRAY (const Unit, unit, found.units, found.n_units) {
                if (!streq_optional(unit->desired_state, how->target))
                        return diag_set(diag, -ECANCELED,
                                        "another request has changed one of them meanwhile");
                (void)fprintf(stderr,
                              "Unit %s was started again by another unit: stopping it once more\n",
                              unit->name);
                sort_one(unit, false, false, how, &sorted);
        }
        lost_list_machines(cli->client, &found, watch);
        return send_all(cli->client, &sorted, diag)
                       ?: wait_for_all(cli, &found, &sorted, how, watch, diag);
}

static int take_down_found(const Cli *cli, const Found *found, const TakeDown *how) {
        _cleanup_(sorted_done) Sorted sorted = { .triggered = xbuf_make() };
        _cleanup_(lost_watch_done) LostWatch watch = { .awaits_locks = how->awaits_locks };
        Diag diag = { 0 };
        int r;

        for (size_t i = 0; i < found->n_units; i++)
                sort_one(&found->units[i], found->is_match[i], cli->options.no_block, how, &sorted);
        if (!cli->options.no_block)
                lost_list_machines(cli->client, found, &watch);
        r = send_all(cli->client, &sorted, &diag);
        if (r < 0)
                return conclude(&sorted, how, r, &diag);

        (void)fputs(sorted.triggered.data ?: "", stdout);
        (void)fflush(stdout);
        if (cli->options.no_block)
                return sorted.n_refused > 0 ? EXIT_FAILED : EXIT_OK;

        r = wait_for_all(cli, found, &sorted, how, &watch, &diag);
        if (r == 0 && how->may_run_anyway)
                r = stop_pulled_in(cli, &sorted, how, &watch, &diag);
        r = r ?: lost_confirm_stop(cli->client, found, &watch, &diag);
        return conclude(&sorted, how, r, &diag);
}

/* A unit that was created after a backup outlives the restore, although the store lacks it. Returns
 * EXIT_FAILED if one of the missing units runs like that, and otherwise `code`. Only the list of all
 * states has such units, so a cluster that was never restored is spared that read. */
static int check_restored(const Cli *cli, const Found *found, int code) {
        _cleanup_(machine_names_done) MachineNames names = { .client = cli->client };
        _cleanup_(page_done) Page states = { 0 };
        Diag diag = { 0 };
        int r;

        if (found->missing.n_items == 0 || !client_may_be_restored(cli->client))
                return code;
        r = client_list(cli->client, LIST_STATES, (ListScope){ 0 }, &states, &diag);
        if (r < 0)
                return cli_fail_because("Cannot check that the unknown units do not run", r, &diag);
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states) {
                _cleanup_(buf_done) Buf machine = xbuf_make();

                if (!state->is_differing || !state->name || !state->machine_id ||
                    !strlist_has(&found->missing, state->name) ||
                    active_state_is_down(state->active))
                        continue;
                machine_names_append(&names, state->machine_id, &machine);
                code = cli_fail(
                        "Unit %s keeps running on %s, since the restored store lacks it. Stop it there with systemctl.",
                        state->name, machine.data);
        }
        return code;
}

/* Fails if one of these names, which have taken nothing down, evidently means a unit that runs. */
static int check_meant(const Cli *cli, const StrList *names, const char *verb, int code) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        _cleanup_(page_done) Page page = { 0 };
        Diag diag = { 0 };
        int r = 0;

        FOREACH_IN_ARRAY (char *const, name, names->items, names->n_items)
                if (unit_name_check(*name, NULL) == 0)
                        xstrlist_addf(&prefixes, "%.*s",
                                      (int)((strchr(*name, '@') ?: strrchr(*name, '.')) - *name),
                                      *name);
        if (prefixes.n_items > 0)
                r = client_list(cli->client, LIST_UNITS, (ListScope){ .units = &prefixes }, &page,
                                &diag);
        if (r < 0)
                return cli_fail_because("Cannot check that the unknown units do not run", r, &diag);
        FOREACH_IN_ARRAY (char *const, name, names->items, names->n_items)
                FOREACH_IN_ARRAY (const Unit, unit, page.units, page.n_units) {
                        const char *at;

                        if (!unit->name || !streq_optional(unit->desired_state, "launched") ||
                            !service_name_may_mean(*name, unit->name))
                                continue;
                        at = unit_name_is_instance(*name) ? NULL : strchr(unit->name, '@');
                        code = at ? cli_fail(
                                            "Unit %s keeps running. To %s all instances, run: fleetctl %s '%.*s@*%s'",
                                            unit->name, verb, verb, (int)(at - unit->name),
                                            unit->name, strrchr(unit->name, '.'))
                                  : cli_fail("Unit %s keeps running. To %s it, run: fleetctl %s %s",
                                             unit->name, verb, verb, unit->name);
                        break;
                }
        return code;
}

static bool is_missing(const char *name, void *userdata) {
        const Found *found = userdata;
        bool is_meant = strlist_has(&found->missing, name);

        FOREACH_IN_ARRAY (char *const, word, found->unmatched.items, found->unmatched.n_items) {
                _cleanup_(unit_pattern_done) UnitPattern pattern = { 0 };

                is_meant |= unit_pattern_init(&pattern, *word, &(Diag){ 0 }) == 0 &&
                            unit_pattern_matches(&pattern, name);
        }
        return is_meant;
}

static bool sees_only_some_sets(const Cli *cli) {
        _cleanup_(whoami_done) Whoami whoami = { 0 };

        return client_whoami(cli->client, &whoami, &(Diag){ 0 }) == 0 &&
               role_is_limited(whoami.role);
}

/* A word that names no unit is no error, unless something that it means may still run. */
static int check_missing(const Cli *cli, const Found *found, const char *verb, int code) {
        if (found->missing.n_items > 0 && sees_only_some_sets(cli))
                return cli_fail(
                        "Your role is limited to sets, so it cannot %s a unit outside them.", verb);
        if (found->missing.n_items + found->unmatched.n_items > 0 && !cli->options.no_block)
                code = lost_confirm_earlier(cli->client, is_missing, (void *)found) ?: code;
        return check_meant(cli, &found->missing, verb, check_restored(cli, found, code));
}

/* Returns as found_look_up(). */
static int look_up(Cli *cli, Found *ret_found) {
        const int r = found_look_up_even_damaged(cli, ret_found);

        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (char *, name, ret_found->missing.items, ret_found->missing.n_items)
                (void)cli_fail("Unit %s does not exist.", *name);
        newer_warn_of_doubt(cli->client, ret_found->units, ret_found->n_units);
        return 0;
}

static int take_down(Cli *cli, const TakeDown *how) {
        _cleanup_(strlist_done) StrList templates = { 0 };
        _cleanup_(found_done) Found found = { 0 };
        int code;

        if (look_up(cli, &found) < 0)
                return EXIT_FAILED;
        /* A template never runs, so there is nothing to take down. */
        for (size_t i = 0; i < found.n_units; i++)
                if (!found.is_match[i] && unit_name_is_template(found.units[i].name)) {
                        service_name_note_miss(cli->client, found.units[i].name);
                        xstrlist_add(&templates, found.units[i].name);
                }
        code = found.n_units > 0 ? take_down_found(cli, &found, how) : found_fail_empty();
        return check_missing(cli, &found, how->verb, check_meant(cli, &templates, how->verb, code));
}

static int run_stop(Cli *cli) {
        static const TakeDown how = {
                .verb = "stop",
                .done = "stopped",
                .target = "loaded",
                .may_run_anyway = true, /* its timer or socket, or an operator, may start it */
                .refuse_inactive = true,
                .unplaced_is_done = true,
                .waits_by_copy = true,
                .awaits_locks = true,
        };

        return take_down(cli, &how);
}

const Command cmd_stop = {
        .name = "stop",
        .usage = "[--no-block] [--block-attempts=N] [--strict] UNIT...",
        .summary = "Stop units, leaving them on their machines",
        .description = "Stops the units and leaves them loaded on their machines, so that\n"
                       "a later start is quick. Waits until they have ended. This also\n"
                       "stops a loaded unit that its timer or socket has started.\n"
                       "\n"
                       "The exit code is 1 while a copy may still run on a lost machine.\n"
                       "The request stands, and that machine obeys it when it returns. If\n"
                       "it is off for good, 'fleetctl remove' ends the doubt. An Exclusive\n"
                       "unit is instead awaited until its copy is certainly down.\n",
        .examples = { { "Stop web.service until it is started again", "web.service" } },
        .flags = &down_flags,
        TAKES_UNITS(COMMAND_ARGS_UNITS),
        .run = run_stop,
};

static int run_unload(Cli *cli) {
        static const TakeDown how = {
                .verb = "unload",
                .done = "unloaded",
                .target = "inactive",
        };

        return take_down(cli, &how);
}

const Command cmd_unload = {
        .name = "unload",
        .usage = "[--no-block] [--block-attempts=N] [--strict] UNIT...",
        .summary = "Stop units, and remove them from their machines",
        .description = "Stops the units and removes their files from the machines. They\n"
                       "stay in the cluster. Waits until they have ended and their\n"
                       "ExecStop= commands have run.\n"
                       "\n"
                       "The exit code is 1 while a copy may still run on a lost machine.\n",
        .examples = { { "Take web.service off its machine, but keep its unit file",
                        "web.service" } },
        .flags = &down_flags,
        TAKES_UNITS(COMMAND_ARGS_UNITS),
        .run = run_unload,
};

static int finish_destroy(const Cli *cli, const Found *found, LostWatch *watch) {
        const WaitSpec spec = {
                .state = "gone",
                .done = "destroyed",
                .block_attempts = { cli->options.block_attempts.value, true },
        };
        Diag diag = { 0 };
        const int r = lost_await_old_copies(cli->client, found, &spec, watch, &diag)
                              ?: lost_confirm_stop(cli->client, found, watch, &diag);

        return r == 0 ? EXIT_OK : cli_fail("Error destroying units: %s", diag_cause(&diag, r));
}

static int run_destroy(Cli *cli) {
        _cleanup_(found_done) Found found = { 0 };
        _cleanup_(lost_watch_done) LostWatch watch = { 0 };
        _cleanup_(strlist_done) StrList faults = { 0 };
        int code;

        if (cli->options.set)
                return set_remove(cli);
        if (cli->args.n_items == 0)
                return cli_fail_arguments(&cmd_destroy);
        if (look_up(cli, &found) < 0)
                return EXIT_FAILED;
        if (found.n_units == 0)
                return check_missing(cli, &found, "destroy", found_fail_empty());
        resources_check_destroyed(cli->client, found.units, found.n_units, &faults);
        FOREACH_IN_ARRAY (char *, fault, faults.items, faults.n_items)
                (void)cli_fail("%s", *fault);
        if (faults.n_items > 0)
                return cli_fail("Nothing was destroyed.");
        if (!cli->options.no_block)
                lost_list_machines(cli->client, &found, &watch);
        code = remove_units(cli, found.units, found.n_units, 0);
        if (code == EXIT_OK && !cli->options.no_block)
                code = finish_destroy(cli, &found, &watch);
        return check_missing(cli, &found, "destroy", code);
}

const Command cmd_destroy = {
        .name = "destroy",
        .usage = "[--no-block] [--block-attempts=N] [--strict] UNIT...|--set=NAME",
        .summary = "Stop units, and remove them from the cluster",
        .description = "Stops the units, then removes their files from the machines and\n"
                       "their content from the cluster. Waits until they have ended and\n"
                       "their ExecStop= commands have run. This cannot be undone;\n"
                       "'fleetctl cat UNIT' shows what would be lost.\n"
                       "\n"
                       "The exit code is 1 while a copy may still run on a lost machine.\n",
        .examples = { { "Stop and delete web.service", "web.service" },
                      { "Remove a preview, with its releases", "--set=preview-42" } },
        .flags = &destroy_flags,
        TAKES(COMMAND_ARGS_UNITS, 0, COMMAND_ARGS_ANY, "No units given", EXIT_OK),
        .run = run_destroy,
};
