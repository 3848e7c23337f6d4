/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: input.
 *
 * Two sources mark units for a decision: the host, and the schedule (a watch of schedule/<machine>/;
 * the states in state/<machine>/, which an earlier run may have left, are listed with it at the same
 * revision). Once per turn, core/work.c decides on the marked units and core/state.c writes the
 * states that differ.
 *
 * Nothing is decided until the schedule was complete once, this machine was a member of the cluster
 * once, and the host's view is complete: a machine that is kept out because another has its ID must
 * not run what is scheduled to that one. While the schedule is being listed again, or the store is
 * unreachable, the last known assignments stay valid: a unit loses its assignment only when a complete
 * list lacks it or the watch reports its deletion. Only a boot without the store takes them from
 * elsewhere (boot/boot.c).
 */

#include "agent/agent.h"

#include <assert.h>

#include "agent/boot/boot.h"
#include "agent/core/state.h"
#include "agent/core/step.h"
#include "agent/feature-table.h"
#include "agent/health/health.h"
#include "agent/moves/moves.h"
#include "agent/order/order.h"
#include "agent/queries.h"
#include "agent/restore/restore.h"
#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/host/facts.h"
#include "lib/unit/quadlet.h"

/* The schedule */

static void agent_out_of_memory(Agent *agent) {
        log_line(LOG_ERR, "Cannot keep the schedule: %s", strerror(ENOMEM));
        registry_follow_restart(&agent->follow);
}

static void on_reset(RegistryFollow *follow) {
        Agent *agent = container_of(follow, Agent, follow);

        timer_clear(&agent->repair);
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                unit->is_listed = false;
                unit->state_revision = 0;
                unit->digest = 0;
        }
}

/* The agent stops a running unit whose desired state is `loaded`, unless its request is done. So if the
 * old assignment started the unit and the new one only changes the content, mark the start as done. */
static void unit_keep_start(AgentUnit *unit, const ScheduleRecord *assignment) {
        if (agent_request(assignment) != agent_request(&unit->assignment))
                unit->is_kept = false;
        else if (assignment->keeps > 0 && assignment->desired == JOB_STATE_LOADED &&
                 agent_assignment_starts(&unit->assignment)) {
                unit->is_kept = true;
                if (unit->done_generation < agent_request(assignment))
                        unit->done_generation = agent_request(assignment);
        }
}

/* Is this run of the daemon seeing the unit's assignment for the first time, at startup? */
static bool is_first_sight(const AgentUnit *unit) {
        return !unit->agent->was_synced && unit->origin != AGENT_ORIGIN_DISK;
}

/* Replaces the unit's assignment, and resets what depended on the old one, which the caller frees. */
static void unit_take_assignment(AgentUnit *unit, ScheduleRecord assignment) {
        if (is_first_sight(unit)) {
                const bool was_reported = unit->origin == AGENT_ORIGIN_EARLIER_RUN &&
                                          unit->done_generation > 0;

                /* An earlier run's report says which restarts were done. Without one, count the unit as
                 * restarted: otherwise a healthy unit would be restarted just because a lease ended. */
                unit->restarted = was_reported ? unit->done_generation : assignment.restart;
                /* An earlier run may have exited after loading the new file but before the restart. */
                unit->may_run_old = assignment.starts_once &&
                                    unit->done_generation != assignment.generation;
        }
        if (assignment.generation != unit->assignment.generation) {
                unit->was_stopped = false;
                unit->is_restarted_here = unit->assignment.generation > 0 &&
                                          assignment.restart > unit->assignment.generation &&
                                          !agent_unit_is_running(unit);
        }
        unit_keep_start(unit, &assignment);
        unit->assignment = assignment;
}

/* Checks whether the state in the store, perhaps from an earlier run, predates the assignment. */
static void compare_with_state(AgentUnit *unit, const Record *record) {
        const bool is_newer = record->create_revision > unit->state_revision;

        /* A deleted assignment may return with the same request, which must then be carried out again.
         * If that happened while no daemon ran here, the assignment is newer than the state. */
        if (record->is_deleted || (is_first_sight(unit) && is_newer))
                unit->done_generation = 0;
        /* Write the state again even if it is unchanged, so that the next run does not find it
         * older than the assignment. */
        if (!record->is_deleted && unit->state_revision > 0 && is_newer) {
                unit->digest = 0;
                agent_mark_state(unit);
        }
}

/* Does the assignment revert a Quadlet unit to the installed content, after new content failed to be
 * prepared? For a global unit it asks for a restart, which the untouched container does not need. */
static bool assignment_undoes_nothing(const AgentUnit *unit, const ScheduleRecord *assignment) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return quadlet_kind(unit->name) != QUADLET_NONE && unit->why && host_unit &&
               unit->assignment_state == AGENT_ASSIGNMENT_KNOWN &&
               streq(host_unit->hash, assignment->file) &&
               !streq(unit->assignment.file, assignment->file);
}

/* Does the assignment revert content that was applied by a reload? That needs no restart either. */
static bool assignment_undoes_reload(const AgentUnit *unit, const ScheduleRecord *assignment) {
        return unit->reloaded_from == agent_hash_mark(assignment->file) &&
               !streq(unit->assignment.file, assignment->file) &&
               assignment->restart == assignment->generation &&
               unit->assignment.restart <= unit->restarted;
}

static void agent_set_assignment(AgentUnit *unit, const Record *record) {
        _cleanup_(schedule_record_done) ScheduleRecord former = { 0 };
        ScheduleRecord assignment = { 0 };

        if (record->is_bad) {
                unit->assignment_state = AGENT_ASSIGNMENT_BAD;
                return;
        }
        if (!record->is_deleted) {
                if (schedule_record_copy(&record->schedule, &assignment) < 0) {
                        agent_out_of_memory(unit->agent);
                        return;
                }
                if (assignment_undoes_nothing(unit, &assignment) ||
                    assignment_undoes_reload(unit, &assignment))
                        unit->restarted = assignment.restart;
                unit->put_revision = record->mod_revision;
        }
        unit->assignment_state = record->is_deleted ? AGENT_ASSIGNMENT_NONE
                                                    : AGENT_ASSIGNMENT_KNOWN;

        if (unit->assignment.generation > 0 && unit->assignment.generation != assignment.generation)
                host_reset_pull(unit->agent->host, unit->name);
        unit->is_prepared &= !record->is_deleted &&
                             assignment.generation == unit->assignment.generation;
        if (record->is_deleted || !streq(unit->assignment.file, assignment.file))
                unit->reloaded_from = 0;
        unit->assignment_revision = record->mod_revision;
        former = unit->assignment;
        unit_take_assignment(unit, assignment);
        unit->n_retries = 0;
        unit->last_step = AGENT_STEP_NONE;
        unit->must_restart = unit->is_stuck = unit->is_replaced = false;
        timer_clear(&unit->retry);

        compare_with_state(unit, record);
        agent_reconsider_op(unit);
        FOREACH_FEATURE (feature, unit->agent, on_assignment)
                (*feature)->on_assignment(unit, &former);
        agent_mark_work(unit);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Agent *agent = container_of(follow, Agent, follow);
        AgentUnit *unit;

        agent_boot_end(agent);
        if (record->is_deleted && !agent_find(agent, record->key.unit))
                return;

        unit = agent_unit(agent, record->key.unit);
        if (!unit) {
                agent_out_of_memory(agent);
                return;
        }

        if (record->key.kind == RECORD_SCHEDULE) {
                unit->is_listed = true;
                agent_set_assignment(unit, record);
        } else if (record->key.kind == RECORD_OWN_LOCK)
                agent_adopt_lock(unit, record);
        else if (agent_adopt_state(unit, record)) {
                agent_provisional_adopt(unit, &record->state);
                agent_announce_adopt(unit, &record->state);
                agent_mark_adopt(unit, &record->state);
                agent_needs_adopt(unit, &record->state);
        }
}

/* Lists the schedule again if both the last complete list and the one in progress are from before this
 * machine joined. A list that has only just begun has no revision yet; on_synced() checks it. */
static void agent_refresh(Agent *agent) {
        if (!agent_view_is_current(agent) && agent->follow.revision > 0 &&
            agent->follow.revision < agent->member_revision)
                registry_follow_refresh(&agent->follow);
}

static void on_synced(RegistryFollow *follow) {
        Agent *agent = container_of(follow, Agent, follow);
        const int64_t revision = follow->revision;
        static const Record gone = { .is_deleted = true };

        log_line(LOG_DEBUG, "Schedule of this machine complete at revision %lld",
                 (long long)revision);
        agent_boot_end(agent);
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                if (unit->is_listed || agent_is_needed_template(unit))
                        continue;
                if (unit->assignment_state != AGENT_ASSIGNMENT_NONE)
                        agent_set_assignment(unit, &gone);
                /* An earlier run may have seen an assignment that was deleted since. If it returns, its
                 * request must be carried out again. */
                unit->done_generation = 0;
        }

        if (!agent->was_synced)
                agent->first_revision = revision;
        agent->was_synced = true;
        agent->view_revision = revision;
        agent_refresh(agent);
        agent_mark_all(agent);
}

static void on_noticed(RegistryFollow *follow, int64_t revision) {
        Agent *agent = container_of(follow, Agent, follow);

        if (own_writes_noticed(&agent->own, revision, registry_write_is_pending(&agent->write)))
                agent_repair_states(agent);
}

static int agent_follow(Agent *agent) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_noticed = on_noticed,
                                               .on_synced = on_synced };
        const RegistryFollowKey keys[] = {
                { .key = { .kind = RECORD_STATE, .machine = agent->machine }, .is_noticed = true },
                { .key = { .kind = RECORD_OWN_LOCK, .machine = agent->machine },
                  .is_list_only = true },
                { .key = { .kind = RECORD_SCHEDULE, .machine = agent->machine } },
        };

        return registry_follow_start(agent->registry, &agent->follow, keys, ELEMENTSOF(keys), &fns);
}

/* The host */

static void on_host_unit(const HostUnit *host_unit, void *userdata) {
        Agent *agent = userdata;
        AgentUnit *unit = agent_unit(agent, host_unit->name);

        if (!unit) {
                log_unit(LOG_ERR, host_unit->name, "Cannot keep track of %s: %s", host_unit->name,
                         strerror(ENOMEM));
                return;
        }

        FOREACH_FEATURE (feature, agent, on_host_unit)
                (*feature)->on_host_unit(unit, host_unit);
        agent_mark(unit);
        if (agent->on_units_changed)
                agent->on_units_changed(agent->userdata);
}

static void on_host_ready(bool is_ready, const char *why, void *userdata) {
        Agent *agent = userdata;

        if (is_ready) {
                log_line(LOG_INFO, "Connected to systemd");
                agent_mark_all(agent);
                if (agent->on_units_changed)
                        agent->on_units_changed(agent->userdata);
        } else
                log_line(LOG_WARNING, "Lost the connection to systemd: %s; trying again", why);
}

/* Each turn */

static void on_turn(LoopHook *hook) {
        Agent *agent = container_of(hook, Agent, hook);

        if (!agent->is_closing) {
                agent_work(agent);
                agent_leave_turn(agent);
        }
        agent_write_states(agent);
}

void agent_set_lease(Agent *agent, int64_t lease, int64_t revision) {
        bool was_out = agent->lease == 0;

        if (agent->lease == lease)
                return;

        agent->lease = lease;
        if (lease == 0) {
                agent_exclusive_lost(agent);
                return;
        }
        if (was_out) {
                agent->member_revision = revision;
                agent_refresh(agent);
        }
        agent->was_member = true;
        agent->member_since_us = loop_now_us(agent->loop);
        agent_mark_all(agent);
}

AgentStats agent_stats(const Agent *agent) {
        AgentStats stats = agent->stats;

        stats.n_units = agent->units.n_nodes;
        return stats;
}

/* Start and close */

static void on_closed(StoreScope *scope) {
        Agent *agent = container_of(scope, Agent, scope);

        agent->closed(agent->closed_userdata);
}

static void on_host_closed(void *userdata) {
        Agent *agent = userdata;

        store_scope_unref(&agent->scope);
}

/* The last report was written, or has timed out. */
static void on_flushed(Agent *agent) {
        agent_exclusive_close(agent);
        agent_followers_close(agent);
        agent_saved_data_close(agent);
        agent_restore_time_close(agent);
        loop_defer_cancel(&agent->leaving);
        loop_hook_remove(&agent->hook);
        registry_follow_stop(&agent->follow);
        store_scope_ref(&agent->scope);
        store_scope_close(&agent->scope, agent->loop, on_closed);
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node)
                FOREACH_FEATURE (feature, agent, close)
                        (*feature)->close(unit);
        host_close(agent->host, on_host_closed, agent);
}

void agent_close(Agent *agent, void (*closed)(void *userdata), void *userdata) {
        assert(!agent->is_closing);

        agent->is_closing = true;
        agent->closed = closed;
        agent->closed_userdata = userdata;
        agent_boot_close(agent);
        agent_flush_states(agent, on_flushed);
}

int agent_new(Agent **ret_agent, Registry *registry, Host *host, const AgentOptions *options) {
        _cleanup_(agent_freep) Agent *agent = calloc(1, agent_layout(agent_features, false, NULL));
        uint64_t seed;

        if (!agent)
                return -ENOMEM;

        env_random_bytes(loop_env(registry_loop(registry)), &seed, sizeof(seed));
        *agent = (Agent){
                .registry = registry,
                .host = host,
                .loop = registry_loop(registry),
                .units = { .seed = seed, .is_pooled = true },
                .files = hash_map_make(seed),
                .cipher = { registry_loop(registry), .engine = options->cipher },
                .hook.prepare = on_turn,
                .features = agent_features,
                .earlier_lease = options->earlier_lease,
                .on_refused = options->on_refused,
                .on_units_changed = options->on_units_changed,
                .is_elsewhere = options->is_elsewhere,
                .userdata = options->userdata,
                .machine = strdup(options->machine),
        };
        agent->unit_bytes = agent_layout(agent_features, true, agent->offsets);
        (void)agent_layout(agent_features, false, agent->offsets);
        store_scope_bind(&agent->scope, &agent->write.request);
        if (!agent->machine || text_copy(options->boot_id, &agent->boot_id) < 0 ||
            text_copy(options->job_path, &agent->job_path) < 0 ||
            text_copy(options->requests_path, &agent->requests_path) < 0 ||
            agent_boot_new(agent, options, agent_set_assignment) < 0 ||
            agent_saved_data_new(agent, options) < 0)
                return -ENOMEM;

        *ret_agent = TAKE(agent);
        return 0;
}

int agent_start(Agent *agent) {
        const HostListener listener = { .on_unit = on_host_unit,
                                        .on_ready = on_host_ready,
                                        .userdata = agent };
        int r = agent_follow(agent);

        if (r < 0)
                return r;

        loop_hook_add(agent->loop, &agent->hook);
        agent_boot_start(agent);
        return host_start(agent->host, &listener);
}

Agent *agent_free(Agent *agent) {
        if (!agent)
                return NULL;

        FOREACH_IN_MAP_SAFE (AgentUnit, unit, &agent->units, node)
                agent_unit_free(unit);
        agent_boot_free(agent);
        agent_saved_data_free(agent);
        agent_restore_time_free(agent);
        agent_found_free(agent);
        hash_map_done(&agent->units);
        hash_map_done(&agent->files);
        registry_write_clear(&agent->write);
        refusals_done(&agent->refused);
        free(agent->machine);
        free_text(agent->boot_id);
        free_text(agent->job_path);
        free_text(agent->requests_path);
        free(agent);
        return NULL;
}
