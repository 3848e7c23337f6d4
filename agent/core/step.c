/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: steps, from their beginning to their end. work.c says which there are, and chooses
 * them.
 *
 * A failed load or start ends the request and reports the reason; trying again is up to the user or
 * systemd (Restart=). If the store or systemd is unreachable, the step is retried with back-off. If
 * a load or a start fails because the machine lacks a resource, both happen: the failure is
 * reported, and the unit is loaded again later. content.c fetches what a unit is loaded with.
 */

#include "agent/core/step.h"

#include <assert.h>
#include <stdio.h>

#include "agent/core/feature.h"
#include "lib/base/log.h"
#include "lib/host/host.h"
#include "lib/unit/active-state.h"
#include "lib/unit/change.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/unit-name.h"

constexpr uint64_t STEP_REFUSED_US = 3 * US_PER_S; /* time for the leader to move a refused unit */

/* The end of a step */

/* Frees the unit's step and marks the unit for its next one. */
static void op_end(AgentOp *op) {
        AgentUnit *unit = op->unit;

        assert(!op->file);

        unit->op = NULL;
        unit->agent->stats.n_busy--;
        (void)cipher_cancel(op->decryption);
        secret_uses_done(&op->secrets);
        buf_done(&op->sources);
        strlist_done(&op->named);
        free(op->text);
        free(op);
        agent_mark(unit);
        store_scope_unref(&unit->agent->scope);
}

/* Ends a step that leaves its request open. */
static void op_abandon(AgentOp *op) {
        (void)agent_features_ended(op->unit, op->step, AGENT_UNSETTLED);
        op_end(op);
}

/* After a start, successful or not, marks all restarts requested before it as done. */
static void op_set_restarted(const AgentOp *op) {
        if (agent_step_starts(op->step))
                op->unit->may_run_old = false;
        if (agent_step_starts(op->step) && op->unit->restarted < op->restart)
                op->unit->restarted = op->restart;
}

/* A start whose outcome is unknown may still happen: its job may be in systemd's queue, and the
 * unit looks inactive until the job runs. The end of the next start or stop settles it. */
static void op_note_start(AgentOp *op, bool may_happen) {
        if (agent_step_starts(op->step) || (op->step == AGENT_STEP_STOP && !may_happen))
                op->unit->may_start = may_happen;
}

/* The unit cannot be stopped. If a user asked only for that, the agent reports the failure. If
 * the unit has to leave this machine, the agent keeps trying. */
static void op_fail_to_stop(AgentOp *op, const char *why) {
        AgentUnit *unit = op->unit;

        if (agent_assignment(unit) && unit->bar == AGENT_BAR_NONE) {
                agent_set_done(unit, op->generation, why);
                return;
        }
        if (!unit->is_stuck || !streq_optional(unit->why, why))
                agent_set_done(unit, unit->done_generation, why);
        unit->is_stuck = true;
        agent_retry_later(unit);
}

static void op_fail_to_stop_service(AgentOp *op, const char *reason) {
        char why[HOST_WHY_MAX_BYTES + 64];

        (void)snprintf(why, sizeof(why), "cannot stop its service first: %s", reason);
        agent_set_done(op->unit, op->generation, why);
}

static void op_note_failure(AgentOp *op, const char *why) {
        AgentUnit *unit = op->unit;

        unit->agent->stats.n_failures++;
        if (op->step == AGENT_STEP_LOAD)
                unit->reached = JOB_STATE_INACTIVE;
        op_note_start(op, false);
        /* An Exclusive unit was barred meanwhile, and the guard refused its start. Leave the request
         * open, so that it is carried out once the unit may run here again. */
        if ((agent_step_starts(op->step) || op->reloads) && unit->bar != AGENT_BAR_NONE)
                return;
        op_set_restarted(op);
        if (agent_step_starts(op->step))
                agent_set_done(unit, op->generation, why);
        else if (agent_step_loads(op->step) || op->step == AGENT_STEP_PREPARE) {
                agent_set_done(unit, op->generation, why);
                unit->is_unprepared = op->step == AGENT_STEP_PREPARE;
                if (unit->is_kept)
                        unit->failure = AGENT_FAILURE_CONTENT;
        } else if (op->step == AGENT_STEP_STOP_SERVICE)
                op_fail_to_stop_service(op, why);
        else if (op->step == AGENT_STEP_STOP)
                op_fail_to_stop(op, why);
        else {
                log_unit(LOG_WARNING, unit->name, "Cannot %s %s: %s",
                         agent_step_to_string(op->step), unit->name, why);
                agent_retry_later(unit);
        }
}

static void op_fail(AgentOp *op, const char *why) {
        if (op->is_upkeep)
                log_unit(LOG_WARNING, op->unit->name, "Cannot prepare %s: %s", op->unit->name, why);
        if (!agent_features_ended(op->unit, op->step, AGENT_FAILED))
                op_note_failure(op, why);
        op_end(op);
}

static void op_fail_to_refuse(AgentOp *op, const char *cause) {
        char why[HOST_WHY_MAX_BYTES + 160];

        (void)snprintf(
                why, sizeof(why),
                "%s; it is not tried elsewhere, since this machine has refused %d units already; 'systemctl restart fleet' there clears that list",
                cause, REFUSALS_MAX);
        op_fail(op, why);
}

/* Refuses the unit, usually because this machine has its own unit of this name. The agent reports that,
 * and the leader moves the unit away. If it is still here after a while, because it is global, the
 * request fails. */
static void op_refuse(AgentOp *op, const char *why) {
        AgentUnit *unit = op->unit;
        Agent *agent = unit->agent;
        int r;

        op->status = HOST_E_TAKEN;
        if (!agent->on_refused || unit_name_is_template(unit->name) ||
            refusals_get(&agent->refused, unit->name, op->generation)) {
                op_fail(op, why);
                return;
        }
        r = refusals_set(&agent->refused, unit->name, op->generation, why);
        if (r == -ENOSPC) {
                op_fail_to_refuse(op, why);
                return;
        }
        if (r < 0) {
                op_fail(op, why);
                return;
        }

        log_unit(LOG_NOTICE, unit->name, "Refusing %s: %s", unit->name, why);
        unit->last_step = AGENT_STEP_NONE;
        timer_set_in(agent->loop, &unit->retry, STEP_REFUSED_US);
        agent->on_refused(agent->userdata);
        op_abandon(op);
}

bool agent_is_refused(const AgentUnit *unit) {
        return unit->assignment_state == AGENT_ASSIGNMENT_KNOWN &&
               unit->done_generation < unit->assignment.generation &&
               refusals_get(&unit->agent->refused, unit->name, unit->assignment.generation);
}

const Refusals *agent_refused(const Agent *agent) {
        return &agent->refused;
}

/* Reports a lack of resources, once, and retries later. */
static void op_lack(AgentOp *op, const char *reason) {
        AgentUnit *unit = op->unit;
        char why[HOST_WHY_MAX_BYTES + 64];

        (void)snprintf(why, sizeof(why), "%s; fleet tries again by itself", reason);

        if (op->is_upkeep)
                log_unit(LOG_WARNING, unit->name, "Cannot prepare %s: %s", unit->name, why);
        else if (unit->failure != AGENT_FAILURE_LACK || unit->done_generation != op->generation ||
                 !streq_optional(unit->why, why)) {
                unit->agent->stats.n_failures++;
                if (op->step == AGENT_STEP_LOAD)
                        unit->reached = JOB_STATE_INACTIVE;
                agent_set_done(unit, op->generation, why);
                unit->failure = AGENT_FAILURE_LACK;
                unit->is_unprepared = op->step == AGENT_STEP_PREPARE;
        }
        unit->last_step = AGENT_STEP_NONE;
        agent_retry_later(unit);
        op_abandon(op);
}

/* The resource is available again, so the failure no longer applies. */
static void unit_end_lack(AgentUnit *unit) {
        if (unit->failure != AGENT_FAILURE_LACK)
                return;
        unit->failure = AGENT_FAILURE_REQUEST;
        unit->done_generation = unit->is_kept ? agent_request(&unit->assignment) : 0;
        free(TAKE(unit->why));
}

static void op_succeed(AgentOp *op) {
        AgentUnit *unit = op->unit;
        const bool is_current = op->generation == unit->assignment.generation;

        if (op->step == AGENT_STEP_PREPARE)
                unit->is_prepared = is_current;
        else if (op->step == AGENT_STEP_LOAD) {
                unit->reached = JOB_STATE_LOADED;
                unit->knows_runs = true;
        } else if (op->step == AGENT_STEP_REPLACE)
                unit->reached = JOB_STATE_LAUNCHED;
        else if (op->step == AGENT_STEP_UNLOAD)
                unit->reached = JOB_STATE_INACTIVE;
        else if (op->step == AGENT_STEP_STOP) {
                unit->reached = JOB_STATE_LOADED;
                unit->was_stopped = is_current;
                if (unit->is_stuck)
                        free(TAKE(unit->why));
                unit->is_stuck = false;
        }
        op_set_restarted(op);
        op_note_start(op, false);
        if (agent_step_loads(op->step))
                unit_end_lack(unit);
        /* A reload completes the request: a service that ends right after it is not restarted. */
        if (!agent_features_ended(unit, op->step, AGENT_SUCCEEDED) &&
            (agent_step_starts(op->step) || (op->reloads && op->step == AGENT_STEP_REPLACE)))
                agent_set_done(unit, op->generation, NULL);
        op_end(op);
}

static void op_try_again(AgentOp *op, const char *why) {
        log_unit(LOG_WARNING, op->unit->name, "Cannot %s %s, trying again: %s",
                 agent_step_to_string(op->step), op->unit->name, why);
        op->unit->is_prepared = false;
        agent_retry_later(op->unit);
        op_abandon(op);
}

/* A start cancels the stop of a unit that is not held (hold.c). A connection starts a socket's service,
 * and the restart of a unit starts the socket or timer that it needs. For new content that is as good
 * as a start right after the stop, which the next decision deals with. */
static bool op_may_be_cancelled(const AgentOp *op) {
        const AgentUnit *unit = op->unit;

        return op->step == AGENT_STEP_STOP && agent_assignment(unit) &&
               !agent_unit_has_content(unit) &&
               (unit->assignment.starts_once ||
                (agent_unit_is_trigger(unit) && !unit->was_stopped));
}

void agent_op_on_host(HostRequest *request, int status, const char *why) {
        AgentOp *op = container_of(request, AgentOp, request);

        if (status == HOST_E_JOB && op_may_be_cancelled(op))
                status = 0;
        op->status = status;
        if (status != 0 && op->step == AGENT_STEP_STOP_SERVICE)
                op->unit->last_step = AGENT_STEP_NONE;

        switch (status) {
        case 0:
                op_succeed(op);
                break;
        case -ECANCELED:
        case -ENOTCONN:
                /* The next decision finds out what became of the step. If the connection to systemd is
                 * lost, that decision waits until it is back. */
                op_note_start(op, true);
                op_abandon(op);
                break;
        case HOST_E_LOAD:
        case HOST_E_JOB:
        case HOST_E_NO_UNIT:
                op_fail(op, why);
                break;
        case HOST_E_TAKEN:
                op_refuse(op, why);
                break;
        case HOST_E_LACK:
                /* A start may lack resources for a daemon-reload that an interrupted load skipped. */
                if (agent_step_loads(op->step) || op->step == AGENT_STEP_START ||
                    op->step == AGENT_STEP_PREPARE)
                        op_lack(op, why);
                else
                        op_fail(op, why);
                break;
        default:
                if (status == -ETIMEDOUT)
                        op_note_start(op, true);
                op_try_again(op, why ? why : strerror(-status));
        }
}

/* Content */

/* Does the assignment still ask for the step? */
static bool op_is_current(const AgentOp *op) {
        return agent_assignment(op->unit) && op->unit->assignment.generation == op->generation &&
               op->unit->bar == AGENT_BAR_NONE;
}

/* Decides whether the service must reload its files, and sets op->reloads. Returns as op_compare(). */
static int op_choose_reload(AgentOp *op, const UnitFile *file) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        AgentUnit *unit = op->unit;
        const HostUnit *host_unit = agent_host_unit(unit);

        if (op->step == AGENT_STEP_INSTALL && !active_state_is_up(host_unit->active))
                /* A service that is starting may have read the old files: try again later. */
                return agent_progress(host_unit->active) > 0 && !host_unit_is_restarting(host_unit)
                               ? -EBUSY
                               : 0;
        if (op->step == AGENT_STEP_REPLACE &&
            (!active_state_is_up(host_unit->active) || unit->is_unsteady))
                return -EAGAIN;
        if (!op_is_current(op))
                return -EAGAIN;
        if (requirements_new(&requirements, file, NULL) < 0)
                return -ENOMEM;

        unit->reloaded_from = requirements->global ? agent_hash_mark(host_unit->hash) : 0;
        op->reloads = true;
        return 0;
}

/* Decides how the running unit gets the new content. Returns 0, -EAGAIN if that needs a restart, or
 * another negative errno to try again later. */
static int op_compare(AgentOp *op) {
        _cleanup_(unit_file_freep) UnitFile *old_file = NULL, *new_file = NULL;
        AgentUnit *unit = op->unit;
        const HostUnit *host_unit = agent_host_unit(unit);
        UnitChange change = UNIT_CHANGE_RESTART;
        int r = agent_unit_read(unit, &old_file);

        if (r == 0)
                r = unit_file_parse(op->text, op->n_bytes, &new_file, NULL);
        if (r == -ENOMEM)
                return r;
        if (r == 0 && host_unit)
                change = unit_file_change(old_file, new_file);

        if (change == UNIT_CHANGE_RESTART)
                r = op->step == AGENT_STEP_REPLACE ? -EAGAIN : 0;
        else if (change == UNIT_CHANGE_RELOAD_UNIT || host_unit->is_reload_open)
                r = op_choose_reload(op, new_file);
        if (r == -EAGAIN)
                unit->must_restart = op->generation == unit->assignment.generation;
        return r;
}

static void op_load(AgentOp *op) {
        Agent *agent = op->unit->agent;
        const bool may_run = op->step == AGENT_STEP_REPLACE ||
                             (op->step == AGENT_STEP_INSTALL && agent_unit_is_running(op->unit));
        int r = may_run ? op_compare(op) : 0;

        if (unit_name_is_template(op->unit->name))
                r = agent_content_adapt_template(op);
        if (r == -EPERM) {
                op_refuse(op, "it is Exclusive, so systemd may not make instances of it");
                return;
        }
        if (r == 0)
                r = host_set_domain_check(agent->host, op->unit->name,
                                          op->unit->assignment.checks_domain);
        if (r == 0)
                r = (op->reloads ? host_unit_reload : host_load)(agent->host, &op->request,
                                                                 op->unit->name, op->text,
                                                                 op->n_bytes, agent_op_on_host);
        if (r == 0)
                return;
        if (r != -EAGAIN)
                agent_retry_later(op->unit);
        op_abandon(op);
}

static void op_prepare(AgentOp *op) {
        if (!op_is_current(op))
                op_abandon(op);
        else if (!op->sources.data) /* it only needed its secrets */
                op_succeed(op);
        else if (host_prepare(op->unit->agent->host, &op->request, op->sources.data,
                              op->sources.n_bytes, agent_op_on_host) < 0)
                op_try_again(op, "out of memory");
}

void agent_op_on_content(AgentOp *op, int status, const char *why) {
        assert(op->unit->op == op);

        op->status = status;
        switch (status) {
        case 0:
                if (op->step == AGENT_STEP_PREPARE)
                        op_prepare(op);
                else
                        op_load(op);
                break;
        case HOST_E_LOAD:
                op_fail(op, why);
                break;
        case HOST_E_LACK:
                op_lack(op, why);
                break;
        default:
                if (status != -ECANCELED)
                        agent_retry_later(op->unit);
                op_abandon(op);
        }
}

/* The beginning of a step */

/* RefuseManualStop= guards against commands. It must not leave a second copy running, nor a unit on a
 * machine that has left the cluster, where nothing could ever stop it. */
static bool must_force_stop(const AgentUnit *unit) {
        return unit->is_replaced || unit->agent->stay == AGENT_EMPTIES;
}

/* Even if this unit is down, use a restart: it also restarts the units that need it. */
bool agent_op_restarts(const AgentOp *op) {
        return op->step == AGENT_STEP_RESTART ||
               (op->step == AGENT_STEP_START && op->unit->is_restarted_here &&
                op->restart > op->unit->restarted);
}

static int op_begin(AgentUnit *unit, AgentOp *op) {
        Host *host = unit->agent->host;

        FOREACH_FEATURE (feature, unit->agent, begin) {
                int r = (*feature)->begin(op);

                if (r != 0)
                        return r;
        }

        switch (op->step) {
        case AGENT_STEP_LOAD:
        case AGENT_STEP_REPLACE:
                /* Requests completed with the old content must be carried out again. */
                if (unit->failure != AGENT_FAILURE_LACK)
                        unit->done_generation = 0;
                unit->may_run_old = unit->assignment.starts_once && agent_unit_is_present(unit);
                [[fallthrough]];
        case AGENT_STEP_INSTALL:
        case AGENT_STEP_PREPARE:
        case AGENT_STEP_REPAIR:
                return agent_content_fetch(op, RECORD_FILE, unit->assignment.file);
        case AGENT_STEP_START:
        case AGENT_STEP_RESTART:
                unit->reached = op->desired;
                if (agent_op_restarts(op))
                        return host_unit_restart(host, &op->request, unit->name, agent_op_on_host);
                return host_unit_start(host, &op->request, unit->name, agent_op_on_host);
        case AGENT_STEP_STOP:
                /* This stop undoes the start that counted as done, so the start must be repeated. */
                if (unit->is_kept) {
                        unit->is_kept = false;
                        unit->done_generation = 0;
                }
                if (must_force_stop(unit))
                        return host_unit_force_stop(host, &op->request, unit->name,
                                                    agent_op_on_host);
                return host_unit_stop(host, &op->request, unit->name, agent_op_on_host);
        case AGENT_STEP_UNLOAD:
                unit->is_prepared = false;
                /* In a shutdown, systemd starts nothing any more. */
                if (!agent_assignment(unit) && !unit->agent->is_shutdown)
                        return host_force_unload(host, &op->request, unit->name, agent_op_on_host);
                return host_unload(host, &op->request, unit->name, agent_op_on_host);
        default:
                assert(false);
                return -EINVAL;
        }
}

void agent_begin(AgentUnit *unit, AgentStep step) {
        Agent *agent = unit->agent;
        AgentOp *op = calloc(1, sizeof(*op));
        int r = -ENOMEM;

        assert(!unit->op);
        assert(!agent->is_closing);

        if (op) {
                *op = (AgentOp){ .unit = unit,
                                 .step = step,
                                 .generation = unit->assignment.generation,
                                 .asked = agent_request(&unit->assignment),
                                 .restart = unit->assignment.restart,
                                 .desired = unit->assignment.desired };
                r = op_begin(unit, op);
        }
        if (r < 0) {
                free(op);
                agent_retry_later(unit);
                return;
        }

        if (agent_step_loads(step) || step == AGENT_STEP_UNLOAD)
                unit->installed = 0;
        if (step == AGENT_STEP_REPAIR && !agent_unit_has_content(unit))
                log_unit(
                        LOG_NOTICE, unit->name,
                        "The file of %s was changed or removed by hand: putting it back; the unit is not restarted",
                        unit->name);
        log_unit(LOG_DEBUG, unit->name, "%s: %s", unit->name, agent_step_to_string(step));
        unit->op = op;
        unit->last_step = step;
        store_scope_ref(&agent->scope);
        agent->stats.n_busy++;
        agent->stats.n_actions++;
}

void agent_give_up_start(AgentUnit *unit) {
        if (unit->op && (agent_step_starts(unit->op->step) ||
                         unit->op->step == AGENT_STEP_PREPARE || unit->op->reloads))
                host_cancel(&unit->op->request);
}

void agent_reconsider_op(AgentUnit *unit) {
        AgentOp *op = unit->op;

        /* Cancel an outdated pull or reload: it may take long, and blocks all other steps. */
        if (op && (op->step == AGENT_STEP_PREPARE || op->reloads) && !op_is_current(op))
                host_cancel(&op->request);
        /* On an unhealthy host the load may never end, while the next machine waits for our lock. */
        if (op && op->step == AGENT_STEP_LOAD && !agent_assignment(unit) &&
            host_health(unit->agent->host) != HOST_HEALTHY)
                host_cancel(&op->request);

        /* Otherwise only a start can take forever, and only a change that undoes it may cancel it:
         * the user no longer wants the unit to run, wants other content, or wants a restart. A
         * restart is not cancelled for the next one, because systemd would merge the two. */
        if (!op || !agent_step_starts(op->step))
                return;
        /* If only the content has changed, let the start of a launched unit finish; cancel others. */
        if (agent_assignment(unit) && unit->assignment.keeps > 0 &&
            agent_request(&unit->assignment) == op->asked) {
                if (unit->assignment.desired != JOB_STATE_LAUNCHED)
                        host_cancel(&op->request);
                return;
        }
        if (!agent_assignment(unit) || unit->assignment.desired != op->desired ||
            !agent_unit_has_content(unit) ||
            (op->step == AGENT_STEP_START && unit->assignment.restart > op->restart))
                host_cancel(&op->request);
}
