/* SPDX-License-Identifier: Apache-2.0 */

/* Finds the run that a start would end (host_find_conflict()).
 *
 * systemd cannot try a transaction without carrying it out. Nor does the job mode "fail" help: if only
 * the running unit names the conflict, that mode lets both run. So this file follows the dependencies
 * that systemd reports, from any source:
 *
 *   unit --restart reaches--> units --pull in--> units --conflict with--> units --stop reaches--> run
 *                             \--with `finds_dependent`, one may be the run
 *
 * That takes a call for each unit on the way. So a round of queries first asks whether any run is in
 * progress on the machine, which is rare:
 *
 *   JOBS --no oneshot has one--> TIMERS --none is running--> no conflicts
 *     \---------------------------\--> UNITS, for one query after the other
 *
 * A query with `finds_service` looks for a service, too, so its round begins at UNITS. */

#include "lib/base/collections/foreach.h"
#include "lib/host/systemd/state.h"
#include "lib/unit/active-state.h"
#include "lib/unit/needs.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/quadlet.h"

typedef enum Phase {
        PHASE_JOBS,
        PHASE_TIMERS,
        PHASE_UNITS,
} Phase;

/* The job that the transaction would have for a unit. */
typedef enum Effect {
        EFFECT_RESTART, /* only if the unit is not down */
        EFFECT_START,
        EFFECT_STOP,
        _EFFECT_MAX,
} Effect;

/* The units that get one kind of job. They are kept while they lead to no run, since the queries of a
 * round have many in common. */
typedef struct Reached {
        StrList names;
        size_t n_read;
} Reached;

struct SystemdConflicts {
        List next, open, answered; /* HostConflictQuery.node; the last two are the present round */
        Phase phase;
        HostConflictQuery
                *current; /* in `open`; the query that `reached` is being read for, or NULL */
        Reached reached[_EFFECT_MAX];
        Effect effect;       /* that of the unit which `call` reads */
        bool has_passed_run; /* `reached` has a run that counts for other queries */
        SystemdCall call;
};

static void forget_units(SystemdConflicts *conflicts) {
        for (Effect i = 0; i < _EFFECT_MAX; i++) {
                strlist_done(&conflicts->reached[i].names);
                conflicts->reached[i].n_read = 0;
        }
        conflicts->current = NULL;
        conflicts->has_passed_run = false;
}

static void end_round(HostSystemd *host, int status) {
        SystemdConflicts *conflicts = host->conflicts;
        const bool has_runs = conflicts->phase == PHASE_UNITS;
        ListNode *node;

        systemd_call_drop(&conflicts->call);
        forget_units(conflicts);
        conflicts->phase = PHASE_JOBS;
        list_splice(&conflicts->answered, &conflicts->open);
        while ((node = list_pop(&conflicts->answered))) {
                HostConflictQuery *query = container_of(node, HostConflictQuery, node);
                _cleanup_(freep) char *run = TAKE(query->run);

                query->done(query, &(HostConflict){ status, status < 0 ? NULL : run, query->is_run,
                                                    query->is_along, has_runs });
        }
        loop_defer(host->base.loop, &host->flush);
}

/* Ends the round if the error is temporary. Any other one is left to the start itself. */
static bool ends_by_error(HostSystemd *host, sd_bus_message *reply) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);

        if (!systemd_error_is_timeout(error) && !(error && systemd_error_is_lack(error)))
                return false;
        end_round(host, -EAGAIN);
        return true;
}

static void continue_with(HostSystemd *host, Phase phase) {
        host->conflicts->phase = phase;
        loop_defer(host->base.loop, &host->flush);
}

/* Is any run in progress? */

/* fleet may be starting thousands of its own services, whose type is known without a call. */
static bool may_be_oneshot(const HostSystemd *host, const char *name) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        if (!streq_optional(strrchr(name, '.'), ".service") || systemd_name_is_barrier(name) ||
            begins_with(name, systemd_helper_prefix))
                return false;
        return !systemd_op_find(host, name) ||
               unit_directory_parse(&host->directory, name, &file) < 0 || unit_runs_once(file) ||
               unit_is_oneshot_service(file);
}

static bool enter_list(sd_bus_message *reply, const char *type) {
        return !sd_bus_message_is_method_error(reply, NULL) &&
               sd_bus_message_enter_container(reply, 'a', type) > 0;
}

static void on_jobs(HostSystemd *host, sd_bus_message *reply) {
        const bool has_jobs = enter_list(reply, "(usssoo)");
        const char *name;

        if (ends_by_error(host, reply))
                return;
        while (has_jobs &&
               sd_bus_message_read(reply, "(usssoo)", NULL, &name, NULL, NULL, NULL, NULL) > 0)
                if (may_be_oneshot(host, name)) {
                        continue_with(host, PHASE_UNITS);
                        return;
                }
        continue_with(host, PHASE_TIMERS);
}

static void on_timers(HostSystemd *host, sd_bus_message *reply) {
        if (ends_by_error(host, reply))
                return;
        if (enter_list(reply, "(ssssssouso)") && sd_bus_message_at_end(reply, false) == 0)
                continue_with(host, PHASE_UNITS);
        else
                end_round(host, 0);
}

/* Following the dependencies */

/* Returns 0 or -ENOMEM, like the next two. */
static int add_named(Reached *reached, sd_bus_message *properties, const char *property) {
        const bool has_names = systemd_enter_names(properties, property);
        const char *name;

        while (has_names && sd_bus_message_read_basic(properties, 's', &name) > 0)
                if (!systemd_name_is_basic(name) && strlist_add_once(&reached->names, name) < 0)
                        return -ENOMEM;
        return 0;
}

static int add_dependents(Reached *reached, sd_bus_message *properties) {
        int r = 0;

        FOREACH_DIRECTIVE (directive, DIRECTIVE_STOPS_WITH)
                r = r ?: add_named(reached, properties, directive->reverse);
        return r;
}

static int add_for_start(SystemdConflicts *conflicts, sd_bus_message *properties) {
        Reached *stopped = &conflicts->reached[EFFECT_STOP];
        int r = 0;

        FOREACH_DIRECTIVE (directive, DIRECTIVE_PULLS)
                r = r ?: add_named(&conflicts->reached[EFFECT_START], properties, directive->name);
        FOREACH_DIRECTIVE (directive, DIRECTIVE_EXCLUDES) {
                r = r ?: add_named(stopped, properties, directive->name);
                r = r ?: add_named(stopped, properties, directive->reverse);
        }
        return r;
}

static bool has_timer(sd_bus_message *properties) {
        const bool has_names = systemd_enter_names(properties, "TriggeredBy");
        const char *name;

        while (has_names && sd_bus_message_read_basic(properties, 's', &name) > 0)
                if (systemd_name_is_timer(name))
                        return true;
        return false;
}

static bool is_run(sd_bus_message *properties) {
        const char *type = "", *sub = "";
        const SystemdProperty wanted[] = { { "Type", "s", &type }, { "SubState", "s", &sub } };

        (void)systemd_read_properties(properties, wanted, ELEMENTSOF(wanted));
        if (streq(type, "oneshot"))
                return systemd_read_job(properties) != 0;
        return *type && has_timer(properties) &&
               (streq(sub, "running") || systemd_read_job(properties) != 0);
}

static bool is_down(sd_bus_message *properties) {
        const char *active = "inactive";

        (void)systemd_read_properties(properties, &(SystemdProperty){ "ActiveState", "s", &active },
                                      1);
        return active_state_is_down(active);
}

/* A run that is only queued, or pauses before a retry, loses nothing in a restart. */
static bool has_begun_run(sd_bus_message *properties) {
        const char *sub = "";

        (void)systemd_read_properties(properties, &(SystemdProperty){ "SubState", "s", &sub }, 1);
        return (begins_with(sub, "start") || streq(sub, "running")) && is_run(properties);
}

static void end_query(SystemdConflicts *conflicts) {
        HostConflictQuery *query = TAKE(conflicts->current);

        if (query->finds_service || conflicts->has_passed_run)
                forget_units(conflicts);
        list_remove(&query->node);
        list_append(&conflicts->answered, &query->node);
}

static bool is_sought(const HostSystemd *host, const char *name, sd_bus_message *properties) {
        if (is_run(properties))
                return true;
        return host->conflicts->current->finds_service && !is_down(properties) &&
               (streq_optional(strrchr(name, '.'), ".service") ||
                host_entry_find(&host->base, name));
}

static bool is_sought_along(SystemdConflicts *conflicts, const char *name,
                            sd_bus_message *properties) {
        if (!has_begun_run(properties))
                return false;
        conflicts->has_passed_run = true;
        return conflicts->current->finds_dependent &&
               !quadlet_is_same_service(name, conflicts->current->name);
}

/* Returns 0 or -ENOMEM. */
static int take_unit(HostSystemd *host, sd_bus_message *properties) {
        SystemdConflicts *conflicts = host->conflicts;
        Reached *reached = &conflicts->reached[conflicts->effect];
        const char *name = reached->names.items[reached->n_read++];
        const bool has_job = systemd_read_job(properties) != 0;

        /* Its start only waits for its hold to end, and the run may be waiting for that start. */
        if (has_job && is_down(properties) &&
            quadlet_is_same_service(name, conflicts->current->name) &&
            conflicts->effect != EFFECT_STOP) {
                end_query(conflicts);
                forget_units(conflicts);
                return 0;
        }
        if (conflicts->effect == EFFECT_START)
                return add_for_start(conflicts, properties);
        if (!has_job && is_down(properties))
                return 0;
        if (conflicts->effect == EFFECT_RESTART && !is_sought_along(conflicts, name, properties))
                return add_for_start(conflicts, properties) ?: add_dependents(reached, properties);
        if (conflicts->effect == EFFECT_STOP && !is_sought(host, name, properties))
                return add_dependents(reached, properties);

        conflicts->current->is_run = is_run(properties);
        conflicts->current->is_along = conflicts->effect == EFFECT_RESTART;
        conflicts->current->run = strdup(name);
        if (!conflicts->current->run)
                return -ENOMEM;
        end_query(conflicts);
        forget_units(conflicts);
        return 0;
}

static void on_unit(HostSystemd *host, sd_bus_message *reply) {
        if (ends_by_error(host, reply))
                return;
        if (take_unit(host, reply) < 0)
                end_round(host, -ENOMEM);
        else
                continue_with(host, PHASE_UNITS);
}

/* systemd does not know this content yet. Returns 0 or -ENOMEM, like the next one. */
static int add_from_file(Reached *reached, const HostConflictQuery *query, DirectiveEffect effect) {
        _cleanup_(strlist_done) StrList names = { 0 };
        int r = query->file ? unit_read_named(query->file, effect, query->name, &names) : 0;
        QuadletName room;

        FOREACH_IN_ARRAY (char *, name, names.items, names.n_items)
                if (r == 0 && strlist_add_once(&reached->names, quadlet_service(*name, &room)) < 0)
                        r = -ENOMEM;
        return r;
}

static int begin_query(HostSystemd *host, HostConflictQuery *query) {
        Reached *reached = host->conflicts->reached;
        QuadletName room;
        const char *name = quadlet_service(query->name, &room);
        const HostUnit *unit = host_entry_unit(&host->base, name);
        const Effect effect = !unit || systemd_unit_is_down(unit) ? EFFECT_START : EFFECT_RESTART;

        if (query->finds_service)
                forget_units(host->conflicts);
        host->conflicts->current = query;
        if (strlist_add_once(&reached[effect].names, name) < 0)
                return -ENOMEM;
        return add_from_file(&reached[EFFECT_START], query, DIRECTIVE_PULLS)
                       ?: add_from_file(&reached[EFFECT_STOP], query, DIRECTIVE_EXCLUDES);
}

/* Returns the next unit to read, or NULL; sets `effect`. */
static const char *choose_unit(SystemdConflicts *conflicts) {
        for (Effect i = 0; i < _EFFECT_MAX; i++) {
                const Reached *reached = &conflicts->reached[i];

                conflicts->effect = i;
                if (reached->n_read < reached->names.n_items)
                        return reached->names.items[reached->n_read];
        }
        return NULL;
}

/* Creates no call if the round has all its answers. Returns a negative errno on failure. */
static int compose_unit(HostSystemd *host, sd_bus_message **ret_call) {
        SystemdConflicts *conflicts = host->conflicts;
        const char *name;

        while (!(name = choose_unit(conflicts))) {
                if (conflicts->current)
                        end_query(conflicts);
                if (list_is_empty(&conflicts->open))
                        return 0;
                if (begin_query(host, container_of(list_first(&conflicts->open), HostConflictQuery,
                                                   node)) < 0)
                        return -ENOMEM;
        }
        return systemd_unit_call(host, ret_call, name,
                                 conflicts->effect == EFFECT_START ? systemd_unit_interface : "",
                                 NULL);
}

/* Rounds */

static void send_next(HostSystemd *host) {
        static const SystemdOnAnswer on_answers[] = {
                [PHASE_JOBS] = on_jobs, [PHASE_TIMERS] = on_timers, [PHASE_UNITS] = on_unit
        };
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        SystemdConflicts *conflicts = host->conflicts;
        int r;

        if (conflicts->phase == PHASE_JOBS)
                r = systemd_manager_call(host, &call, "ListJobs", "");
        else if (conflicts->phase == PHASE_TIMERS)
                r = systemd_manager_call(host, &call, "ListUnitsByPatterns", "asas", 1, "running",
                                         1, "*.timer");
        else
                r = compose_unit(host, &call);
        if (r >= 0 && call)
                r = systemd_call_send(host, &conflicts->call, call, SYSTEMD_CALL_TIMEOUT_US,
                                      on_answers[conflicts->phase]);
        if (r < 0 || !call)
                end_round(host, r < 0 ? r : 0);
}

void systemd_conflicts_flush(HostSystemd *host) {
        SystemdConflicts *conflicts = host->conflicts;

        if (!conflicts || conflicts->call.slot)
                return;
        if (conflicts->phase == PHASE_JOBS) {
                list_splice(&conflicts->open, &conflicts->next);
                FOREACH_IN_LIST (const HostConflictQuery, query, &conflicts->open, node)
                        if (query->finds_service)
                                conflicts->phase = PHASE_UNITS;
        }
        if (conflicts->phase == PHASE_JOBS && list_is_empty(&conflicts->open))
                free(TAKE(host->conflicts));
        else
                send_next(host);
}

int systemd_conflicts_find(Host *base, HostConflictQuery *query) {
        HostSystemd *host = systemd_of(base);
        QuadletName room;
        const HostUnit *unit = host_entry_unit(base, quadlet_service(query->name, &room));

        /* As after the stop for an update, which take_unit() would find out later. */
        if (unit && unit->has_job && systemd_unit_is_down(unit))
                return 0;
        if (!host->conflicts)
                host->conflicts = calloc(1, sizeof(*host->conflicts));
        if (!host->conflicts)
                return -ENOMEM;
        list_append(&host->conflicts->next, &query->node);
        loop_defer(base->loop, &host->flush);
        return 1;
}

void systemd_conflicts_cancel(Host *base, HostConflictQuery *query) {
        HostSystemd *host = systemd_of(base);

        list_remove(&query->node);
        free(TAKE(query->run));
        if (query != host->conflicts->current)
                return;
        systemd_call_drop(&host->conflicts->call);
        forget_units(host->conflicts);
        continue_with(host, PHASE_UNITS);
}

void systemd_conflicts_clear(HostSystemd *host) {
        if (!host->conflicts)
                return;
        list_splice(&host->conflicts->open, &host->conflicts->next);
        end_round(host, -ENOTCONN);
        free(TAKE(host->conflicts));
}
