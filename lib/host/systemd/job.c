/* SPDX-License-Identifier: Apache-2.0 */

/* systemd's jobs: requesting one, and waiting for its result.
 *
 * StartUnit, StopUnit and their like answer with the path of a job; JobRemoved reports the result
 * of the job with that path. We subscribe to the signal before the first call, so it cannot be
 * missed, but it may arrive before the answer. So while an operation waits for its answer, it keeps
 * the last few job results of its unit.
 *
 * EnqueueUnitJob also lists the other jobs of the transaction. It is used if the caller wants to know
 * which units a start stops (HostRequest.on_conflict).
 *
 * A job takes as long as the unit's own timeouts allow; there is no timeout here. "done" and
 * "skipped" are success, as for systemctl(1): if a Condition= of a unit is not met, the unit is not
 * started, and nothing is wrong with it.
 *
 * For each job requested over a message bus, systemd watches the requester with a match rule of its
 * own. A bus allows 512 of these per connection, and systemd 252 drops its bus connection when it
 * exceeds that. So over a message bus, at most SYSTEMD_BUS_JOBS_MAX of our jobs are in progress at
 * a time. The private socket has no such limit, and none is applied there.
 *
 * Before a failed unit is started, its failed state is reset, which also resets its start limit: an
 * explicit start must not be refused for earlier failures. A restart does the same; otherwise it
 * could stop a unit and then not be allowed to start it. A restart remains a single job: systemd
 * turns it into a start when the stop is done.
 */

#include <assert.h>
#include <stdio.h>

#include "lib/host/systemd/steps.h"
#include "lib/unit/active-state.h"
#include "lib/unit/unit-name.h"

static const struct {
        const char *verb;
        const char *method; /* the D-Bus method of systemd's manager */
} jobs[] = {
        [HOST_VERB_START] = { "start", "StartUnit" },
        [HOST_VERB_RESTART] = { "restart", "RestartUnit" },
        [HOST_VERB_STOP] = { "stop", "StopUnit" },
        [HOST_VERB_RELOAD] = { "reload", "ReloadUnit" },
};

const char *systemd_job_verb(const SystemdOp *op) {
        assert(op->base.verb < ELEMENTSOF(jobs) && jobs[op->base.verb].verb);

        return jobs[op->base.verb].verb;
}

static void job_ended(SystemdOp *op, const char *result) {
        if (op->job_key[0] != '\0') {
                hash_map_remove(&systemd_of_op(op)->jobs, &op->job);
                op->job_key[0] = '\0';
        }
        op->on_queued = NULL;
        op->on_job(op, result);
}

void systemd_note_job(HostSystemd *host, HostEntry *entry, bool has_job) {
        if (entry->unit.has_job == has_job)
                return;
        entry->unit.has_job = has_job;
        entry->unit.is_restart_queued = false;
        host_entry_changed(&host->base, entry);
}

void systemd_on_job_removed(HostSystemd *host, uint32_t id, const char *unit, const char *result) {
        char key[sizeof(((SystemdOp *)NULL)->job_key)];
        HashNode *node;
        HostEntry *entry = host_entry_find(&host->base, unit);
        SystemdOp *op;

        if (entry) {
                systemd_note_job(host, entry, false);
                entry->unit.lacked_need = streq(result, "dependency");
                if (entry->unit.lacked_need)
                        host_entry_changed(&host->base, entry);
        }
        if (streq(result, "canceled"))
                host_note_cancelled_job(&host->base, unit);

        (void)snprintf(key, sizeof(key), "%u", id);
        node = hash_map_get(&host->jobs, key);
        if (node) {
                job_ended(container_of(node, SystemdOp, job), intern_word(&host->intern, result));
                return;
        }

        op = systemd_op_find(host, unit);
        if (!op && begins_with(unit, systemd_helper_prefix))
                op = systemd_op_find(host, unit + strlen(systemd_helper_prefix));
        if (op && op->is_job_asked)
                op->early[op->n_early++ % SYSTEMD_EARLY_JOBS] =
                        (SystemdEarlyJob){ id, intern_word(&host->intern, result) };
}

/* Returns the job ID from a job's path; 0 if it is not one. */
static uint32_t job_id_from_path(const char *path) {
        static const char prefix[] = "/org/freedesktop/systemd1/job/";
        unsigned long id;
        char *end;

        if (!begins_with(path, prefix))
                return 0;
        id = strtoul(path + sizeof(prefix) - 1, &end, 10);
        return *end == '\0' && id <= UINT32_MAX ? (uint32_t)id : 0;
}

void systemd_job_follow(SystemdOp *op, uint32_t id, SystemdOnJob then) {
        int r;

        op->on_job = then;
        (void)snprintf(op->job_key, sizeof(op->job_key), "%u", id);
        r = hash_map_put(&systemd_of_op(op)->jobs, &op->job, op->job_key);
        if (r == 0) {
                if (op->on_queued)
                        TAKE(op->on_queued)(op);
                return;
        }

        /* -EEXIST: systemd merges the jobs of one unit, and another of fleet's unit names can be an
         * alias of this one. The first operation gets the result. */
        op->job_key[0] = '\0';
        host_op_end(&op->base, r == -ENOMEM ? r : HOST_E_JOB, "%s",
                    r == -ENOMEM ? "out of memory"
                                 : "another unit of fleet is the same unit of systemd");
}

void systemd_job_await(SystemdOp *op, sd_bus_message *reply) {
        const char *path = "";
        uint32_t id;

        assert(op->is_job_asked && op->on_job);

        (void)sd_bus_message_read_basic(reply, 'o', &path);
        id = job_id_from_path(path);
        if (id == 0) {
                host_op_end(&op->base, HOST_E_JOB, "systemd named no job: %s", path);
                return;
        }

        op->is_job_asked = false;
        for (size_t i = 0; i < SYSTEMD_EARLY_JOBS; i++)
                if (op->early[i].id == id) {
                        job_ended(op, op->early[i].result);
                        return;
                }

        systemd_job_follow(op, id, op->on_job);
}

/* Separates errors of StartUnit that concern the unit file from those of the job. */
static int status_of_start_error(const sd_bus_error *error) {
        if (STREQ_ANY(error->name, "org.freedesktop.systemd1.NoSuchUnit",
                      "org.freedesktop.systemd1.LoadFailed",
                      "org.freedesktop.systemd1.BadUnitSetting",
                      "org.freedesktop.systemd1.UnitMasked"))
                return HOST_E_LOAD;
        return HOST_E_JOB;
}

/* Ends the operation with advice if another unit that it needs is missing; only systemd's message names
 * that unit. Returns false for other errors, and if the missing unit is the operation's own. */
static bool end_by_missing_unit(SystemdOp *op, const char *what, const sd_bus_error *error) {
        static const char before[] = "Unit ", after[] = " not found.";
        char name[UNIT_NAME_MAX_BYTES + 1];
        const char *end;

        if (!sd_bus_error_has_name(error, "org.freedesktop.systemd1.NoSuchUnit") ||
            !error->message || !begins_with(error->message, before))
                return false;
        end = strchrnul(error->message + strlen(before), ' ');
        (void)snprintf(name, sizeof(name), "%.*s", (int)(end - error->message - strlen(before)),
                       error->message + strlen(before));
        if (!streq(end, after) || streq(name, host_op_name(&op->base)))
                return false;

        systemd_op_abandon(op);
        host_op_end(
                &op->base, HOST_E_LOAD,
                "%s: %s If the cluster has it, the two may be apart: add MachineOf=%s to [X-Fleet] (for a Quadlet file or an alias, the name of its file)",
                what, error->message, name);
        return true;
}

/* Follows the job that systemd_stop_by_conflict() has caused, unless that has already ended. */
static void on_conflict_asked(SystemdOp *op, sd_bus_message *properties) {
        const sd_bus_error *error = sd_bus_message_get_error(properties);
        const uint32_t id = error ? 0 : systemd_read_job(properties);
        const char *active = "";

        (void)systemd_read_properties(properties, &(SystemdProperty){ "ActiveState", "s", &active },
                                      1);
        if (error)
                systemd_op_end_by_error(op, HOST_E_JOB, "systemd does not stop the unit", error);
        else if (id != 0)
                systemd_job_follow(op, id, op->on_job);
        else if (active_state_is_down(active))
                job_ended(op, "done");
        else
                host_op_end(&op->base, HOST_E_JOB,
                            "it has RefuseManualStop=, and a conflicting unit has not stopped it");
}

/* The job must exist before the batch continues, so that it is ordered with the other stops. */
static void force_stop(SystemdOp *op) {
        op->is_job_asked = false;
        systemd_stop_by_conflict(systemd_of_op(op), host_op_name(&op->base));
        systemd_batch_leave(systemd_of_op(op), op);
        systemd_op_get(op, systemd_unit_interface, NULL, on_conflict_asked);
}

/* A job that is older than ours was not caused by it. Leaves the reply where that of StartUnit begins:
 * at the path of the job. */
static void read_transaction(SystemdOp *op, sd_bus_message *reply) {
        _cleanup_(strlist_done) StrList stopped = { 0 };
        HostRequest *request = op->base.request;
        uint32_t own = 0, id;
        const bool has_jobs = sd_bus_message_read(reply, "uosos", &own, NULL, NULL, NULL, NULL) >
                                      0 &&
                              sd_bus_message_enter_container(reply, 'a', "(uosos)") > 0;
        const char *name, *type;

        while (has_jobs && sd_bus_message_read(reply, "(uosos)", &id, NULL, &name, NULL, &type) > 0)
                if (id > own && streq(type, "stop") && host_entry_find(request->host, name))
                        (void)strlist_add(&stopped, name);
        if (stopped.n_items > 0)
                request->on_conflict(request, &stopped);
        (void)sd_bus_message_rewind(reply, true);
        (void)sd_bus_message_skip(reply, "u");
}

static HostVerb job_verb(const SystemdOp *op) {
        return op->stops_by_restart ? HOST_VERB_RESTART : op->base.verb;
}

static bool lists_transaction(SystemdOp *op) {
        return op->base.request->on_conflict && !systemd_of_op(op)->lacks_enqueue &&
               job_verb(op) != HOST_VERB_STOP && job_verb(op) != HOST_VERB_RELOAD;
}

static int compose_job(SystemdOp *op, sd_bus_message **ret_call) {
        const HostVerb verb = job_verb(op);

        if (op->base.verb != HOST_VERB_STOP)
                systemd_outcome_begin(systemd_of_op(op), host_op_name(&op->base));
        op->is_job_asked = true;
        op->is_enqueued = lists_transaction(op);
        if (op->is_enqueued)
                return systemd_manager_call(systemd_of_op(op), ret_call, "EnqueueUnitJob", "sss",
                                            host_op_name(&op->base), jobs[verb].verb, "replace");
        /* A reload must not take the place of a stop that waits in the queue. */
        return systemd_manager_call(systemd_of_op(op), ret_call, jobs[verb].method, "ss",
                                    host_op_name(&op->base),
                                    verb == HOST_VERB_RELOAD ? "fail" : "replace");
}

static void on_job_asked(SystemdOp *op, sd_bus_message *reply) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);
        bool is_stop = op->base.verb == HOST_VERB_STOP;
        char what[64];

        if (op->is_enqueued && sd_bus_error_has_name(error, SD_BUS_ERROR_UNKNOWN_METHOD)) {
                systemd_of_op(op)->lacks_enqueue = true;
                systemd_op_call(op, compose_job, on_job_asked);
                return;
        }
        if (op->is_enqueued && !error)
                read_transaction(op, reply);
        if (is_stop && op->base.is_forced && !op->stops_by_restart &&
            sd_bus_error_has_name(error, "org.freedesktop.systemd1.OnlyByDependency")) {
                force_stop(op);
                return;
        }
        (void)snprintf(what, sizeof(what), "systemd does not %s the unit", systemd_job_verb(op));
        systemd_batch_leave(systemd_of_op(op), op);
        if (!error)
                systemd_job_await(op, reply);
        else if (op->stops_by_restart && !systemd_error_is_timeout(error))
                job_ended(op, "failed");
        else if (is_stop && sd_bus_error_has_name(error, "org.freedesktop.systemd1.NoSuchUnit"))
                host_op_end(&op->base, 0, NULL);
        else if (op->base.verb == HOST_VERB_RELOAD && !systemd_error_is_timeout(error))
                op->on_job(op, error->message ?: error->name); /* on_job restores the old files */
        else if (!end_by_missing_unit(op, what, error))
                systemd_op_end_by_error(op, is_stop ? HOST_E_JOB : status_of_start_error(error),
                                        what, error);
}

int systemd_job_compose_stop(SystemdOp *op, sd_bus_message **ret_call) {
        return systemd_manager_call(systemd_of_op(op), ret_call, "StopUnit", "ss",
                                    host_op_name(&op->base), "replace");
}

static void on_failure_reset(SystemdOp *op, sd_bus_message *) {
        systemd_op_call(op, compose_job, on_job_asked);
}

static bool op_resets_failure(const SystemdOp *op, const HostUnit *unit) {
        return op->base.verb == HOST_VERB_RESTART || op->stops_by_restart ||
               (op->base.verb == HOST_VERB_START && unit && streq(unit->active, "failed"));
}

/* systemd sends about twenty messages for each start. While many jobs run, read the messages in
 * batches, because waking for each would take processor time from the jobs. */
static void set_n_jobs(HostSystemd *host, unsigned n_jobs) {
        enum { MANY_JOBS = 64, GATHER_US = 10 * US_PER_MS };

        host->n_jobs = n_jobs;
        host->glue.gather_us = n_jobs >= MANY_JOBS ? GATHER_US : 0;
}

void systemd_job_ask(SystemdOp *op, SystemdOnJob then) {
        HostSystemd *host = systemd_of_op(op);
        const HostUnit *unit = host_entry_unit(&host->base, host_op_name(&op->base));

        assert(!op->has_job_credit);

        op->on_job = then;
        if (host->is_bus && host->n_jobs >= SYSTEMD_BUS_JOBS_MAX) {
                systemd_batch_leave(host, op);
                list_append(&host->job_waiters, &op->node);
                return;
        }

        set_n_jobs(host, host->n_jobs + 1);
        op->has_job_credit = true;
        if (op_resets_failure(op, unit))
                systemd_op_ask(op, "ResetFailedUnit", on_failure_reset);
        else
                systemd_op_call(op, compose_job, on_job_asked);
}

void systemd_job_credit_return(HostSystemd *host, SystemdOp *op) {
        ListNode *node;

        if (!op->has_job_credit)
                return;

        op->has_job_credit = false;
        set_n_jobs(host, host->n_jobs - 1);
        if (host->reading)
                loop_defer(host->base.loop, &host->flush);
        node = list_pop(&host->job_waiters);
        if (node) {
                SystemdOp *next = container_of(node, SystemdOp, node);

                systemd_job_ask(next, next->on_job);
        }
}
