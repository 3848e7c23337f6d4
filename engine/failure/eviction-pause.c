/* SPDX-License-Identifier: Apache-2.0 */

/* The eviction pause feeds what the leader sees into the missing set, and passes its decisions on to
 * the view, to engine/brake and to the log.
 *
 * The missing set lives as long as this machine leads, across lists: a machine that vanishes while the
 * view is rebuilt is noticed anyway. A new leader starts from its first list: from its predecessor's
 * engine/brake, and from units whose assignments are on absent machines. An absent machine does not
 * count if it has only assignments that stay anyway (global units, units that fit nowhere else): it may
 * be gone for good.
 */

#include "engine/failure/eviction-pause.h"

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/base/log.h"
#include "lib/store/load.h"

enum {
        PAUSE_NAMES_MAX = 8,              /* machines that one log line names */
        PAUSE_EVICTS_PER_WRITE_MAX = 100, /* evict/ records removed by one transaction */
        /* For every this many machines in engine/brake, its next write waits one second. Otherwise
 * thousands of machines that return one by one would fill the store's history with copies. */
        PAUSE_MACHINES_PER_S = 500,
};
constexpr uint64_t PAUSE_RETRY_US = US_PER_S; /* delay before deciding again when out of memory */

static uint64_t now_us(const EvictionPause *pause) {
        return loop_now_us(term_loop(pause->term));
}

static uint64_t wall_us(const EvictionPause *pause) {
        return env_wall_us(loop_env(term_loop(pause->term)));
}

/* The store */

/* How much later than the store says we may learn that a lease has ended. */
static uint64_t slack_us(const EvictionPause *pause) {
        return PAUSE_SLACK_US + registry_polling_us(pause->term->registry);
}

/* How long machines may take to return after they have lost their leases together. */
static uint64_t rejoin_us(const EvictionPause *pause) {
        return MISSING_RETURN_US + store_rest_max_us(registry_store(pause->term->registry));
}

static void on_connection(StoreListener *listener, bool is_connected, const char *) {
        EvictionPause *pause = container_of(listener, EvictionPause, connection);

        if (is_connected && pause->was_away)
                pause->fresh_until_us = MAX(pause->fresh_until_us,
                                            now_us(pause) + MISSING_RETURN_US);
        pause->was_away = !is_connected;
}

void pause_set_lease(EvictionPause *pause, int64_t lease) {
        if (lease != 0 && pause->lease == 0 && pause->had_lease)
                pause->fresh_until_us = now_us(pause) + rejoin_us(pause);
        pause->had_lease |= lease != 0;
        pause->lease = lease;
}

void pause_await_machines(EvictionPause *pause, uint64_t ttl_us) {
        if (pause->awaited_us == 0)
                pause->awaited_us = now_us(pause) + ttl_us + slack_us(pause);
}

/* Did the store come back so recently that machines may still be reconnecting? */
static bool store_is_fresh(const EvictionPause *pause) {
        return now_us(pause) < pause->fresh_until_us;
}

/* Probing leases */

/* How many machines may vanish at once. */
static size_t missing_limit(const MissingSet *missing_set) {
        return evict_limit(missing_set->rule, missing_set->n_present + missing_set->n_missing);
}

/* Evaluates a lease probe, and gives the machines that caused it time to return, if there is reason
 * to. */
static void on_probe(LeaseProbe *probe) {
        EvictionPause *pause = container_of(probe, EvictionPause, probe);
        MissingSet *missing_set = &pause->missing_set;
        size_t n_others = missing_set->n_present > 0 ? missing_set->n_present - 1 : 0;
        size_t n_silent = probe->n_others > 0 ? howmany(probe->n_silent * n_others, probe->n_others)
                                              : 0;
        bool is_mass = missing_set->n_missing + n_silent > missing_limit(missing_set);

        FOREACH_IN_LIST (KnownMachine, machine, &missing_set->missing, missing_node) {
                int64_t left_s = probe_result(probe, machine->lease).left_s;
                uint64_t until_us;

                if (!machine->awaits_probe || machine->probe_us > pause->probe_us)
                        continue;
                machine->awaits_probe = false;
                if (is_mass)
                        left_s = MAX(left_s, probe->silent_left_s);
                until_us = now_us(pause) + (uint64_t)left_s * US_PER_S + slack_us(pause);
                if ((is_mass || left_s > 0) && machine->retain_until_us < until_us)
                        machine->retain_until_us = until_us;
        }
        pause->is_dirty = true;
}

/* Probes the leases of vanished machines, to recognise a record that was deleted by hand, and the
 * leases of present machines, to see whether more are about to vanish. */
static void pause_probe(EvictionPause *pause) {
        MissingSet *missing_set = &pause->missing_set;
        bool is_due = false;
        int r;

        FOREACH_IN_LIST (KnownMachine, machine, &missing_set->missing, missing_node)
                is_due |= machine->awaits_probe && machine->probe_us <= now_us(pause);
        if (!is_due || probe_is_pending(&pause->probe))
                return;

        pause->probe_us = now_us(pause);
        r = probe_begin(&pause->probe, pause->term, on_probe);
        if (r == 0) {
                FOREACH_IN_LIST (KnownMachine, machine, &missing_set->missing, missing_node)
                        if (machine->awaits_probe)
                                probe_add(&pause->probe, machine->lease, true);
                FOREACH_IN_MAP (KnownMachine, machine, &missing_set->machines, node)
                        if (!list_node_is_linked(&machine->missing_node) &&
                            !streq(machine->id, pause->machine))
                                probe_add(&pause->probe, machine->lease, false);
                r = probe_send(&pause->probe);
        }
        if (r < 0) {
                missing_give_time(missing_set, now_us(pause) + slack_us(pause));
                missing_skip_probes(missing_set);
        }
}

/* Leading */

void pause_begin(EvictionPause *pause, const char *predecessor) {
        missing_done(&pause->missing_set);
        strlist_done(&pause->given_up);
        free(TAKE(pause->predecessor));
        pause->predecessor = predecessor ? strdup(predecessor) : NULL;
        pause->is_synced = pause->is_recorded = false;
        pause->written_version = 0;
}

void pause_end(EvictionPause *pause) {
        timer_clear(&pause->timer);
        timer_clear(&pause->write_delay);
        probe_drop(&pause->probe);
        missing_done(&pause->missing_set);
        strlist_done(&pause->given_up);
}

void pause_on_reset(EvictionPause *pause) {
        missing_begin_list(&pause->missing_set);
        strlist_done(&pause->given_up);
}

static int on_machine(EvictionPause *pause, const Record *record) {
        const char *id = record->key.machine;

        if (!record->is_deleted && record->is_bad && record->lease == 0)
                return 0;
        /* The machine leaves on purpose, and its units have been handed over. */
        if (!record->is_deleted && !record->is_bad && record->machine.is_leaving) {
                missing_left(&pause->missing_set, id);
                return 0;
        }
        if (!record->is_deleted)
                return missing_seen(&pause->missing_set, id,
                                    record->is_bad ? NULL : &record->machine, record->lease);

        missing_gone(&pause->missing_set, id, now_us(pause), wall_us(pause));
        return 0;
}

/* Continues to retain the machines that the previous leader retained. */
static int on_pause(EvictionPause *pause, const Record *record) {
        int r = 0;

        pause->is_recorded = true;
        for (size_t i = 0; r == 0 && !record->is_bad && i < record->pause.n_machines; i++)
                r = missing_add_missing(&pause->missing_set, record->pause.machines[i].id,
                                        &record->pause.machines[i], now_us(pause), wall_us(pause));
        pause->missing_set.is_retaining = !record->is_bad;
        pause->missing_set.since_s = record->pause.since_s;
        return r;
}

static MachineName pause_name_of(const EvictionPause *pause, const char *id) {
        const KnownMachine *machine = missing_find(&pause->missing_set, id);
        const char *hostname = machine ? machine->name.value : NULL;

        FOREACH_IN_MAP (const KnownMachine, other, &pause->missing_set.machines, node)
                if (other != machine && machine_hostnames_equal(hostname, other->name.value))
                        return machine_name(id, hostname, true);
        return machine_name(id, hostname, false);
}

static int on_evict(EvictionPause *pause, const Record *record) {
        LogSubject subject = { .machine = record->key.machine };

        if (record->is_deleted) {
                strlist_remove(&pause->given_up, record->key.machine);
                return 0;
        }
        if (strlist_has(&pause->given_up, record->key.machine))
                return 0;

        if (pause->is_synced)
                log_about(LOG_NOTICE, &subject, "An operator gave up machine %s: its units move",
                          pause_name_of(pause, record->key.machine).text);
        return strlist_add(&pause->given_up, record->key.machine);
}

int pause_on_record(EvictionPause *pause, const Record *record) {
        pause->is_dirty = true;
        switch (record->key.kind) {
        case RECORD_MACHINE:
                return on_machine(pause, record);
        case RECORD_EVICT:
                return on_evict(pause, record);
        case RECORD_PAUSE:
                return pause->is_synced ? 0 : on_pause(pause, record);
        default:
                return 0;
        }
}

/* Does the machine have a unit that would move if the machine were lost? */
static bool has_evictable(const ClusterMachine *machine) {
        FOREACH_IN_LIST (ClusterAssignment, assignment, &machine->assignments, machine_node) {
                const ClusterUnit *unit = assignment->unit;

                /* A unit whose placement has a `why` was planned after the machine was lost, and fits
                 * nowhere else. */
                if (unit->is_known && !unit->is_bad && unit->requirements &&
                    !unit->requirements->global && unit->record.desired != JOB_STATE_INACTIVE &&
                    unit->has_stored && !unit->stored.why &&
                    streq_optional(unit->stored.machine, machine->id))
                        return true;
        }
        return false;
}

/* Adds the machines that a new leader finds missing: absent ones with units that could run
 * elsewhere. */
static int pause_find_missing(EvictionPause *pause, const Cluster *cluster) {
        int r = 0;

        FOREACH_IN_MAP (const ClusterMachine, machine, &cluster->machines, node) {
                MetadataEntry name = { .key = "hostname", .value = machine->hostname };
                const Machine known = { .facts = { .entries = &name,
                                                   .n_entries = name.value ? 1 : 0 } };

                if (r == 0 && !machine->is_present && !machine->is_leaving &&
                    has_evictable(machine))
                        r = missing_add_missing(&pause->missing_set, machine->id, &known,
                                                now_us(pause), wall_us(pause));
        }
        return r;
}

/* Is the previous leader the only missing machine? Its loss is then why there is a new leader. */
static bool pause_lost_leader_only(const EvictionPause *pause) {
        const ListNode *first = list_first(&pause->missing_set.missing);

        return pause->missing_set.n_missing == 1 && pause->predecessor && !store_is_fresh(pause) &&
               streq(container_of(first, KnownMachine, missing_node)->id, pause->predecessor);
}

int pause_on_synced(EvictionPause *pause, const Cluster *cluster) {
        const uint64_t until_us = MAX(now_us(pause) + PAUSE_ELECTION_US, pause->fresh_until_us);
        bool is_first = !pause->is_synced;
        int r;

        pause->is_dirty = pause->is_synced = true;
        missing_end_list(&pause->missing_set, now_us(pause), wall_us(pause));
        if (!is_first)
                return 0;

        r = pause_find_missing(pause, cluster);
        if (!pause_lost_leader_only(pause))
                missing_give_time(&pause->missing_set, until_us);
        return r;
}

/* Deciding */

static void pause_format_names(const EvictionPause *pause, char *names, size_t n_bytes) {
        const MissingSet *missing_set = &pause->missing_set;
        size_t n_named = 0, used = 0;

        names[0] = '\0';
        FOREACH_IN_LIST (const KnownMachine, machine, &missing_set->missing, missing_node) {
                used += (size_t)snprintf(names + used, n_bytes - used, "%s%s",
                                         n_named > 0 ? ", " : "",
                                         pause_name_of(pause, machine->id).text);
                if (++n_named == PAUSE_NAMES_MAX)
                        break;
        }
        if (missing_set->n_missing > n_named)
                (void)snprintf(names + used, n_bytes - used, " and %zu more",
                               missing_set->n_missing - n_named);
}

static void pause_log(const EvictionPause *pause) {
        const MissingSet *missing_set = &pause->missing_set;
        size_t n_machines = missing_set->n_present + missing_set->n_missing;
        char names[PAUSE_NAMES_MAX * (MACHINE_NAME_BYTES + 2) + 32];

        if (!missing_set->is_retaining) {
                log_line(
                        LOG_NOTICE,
                        "Units may move away from lost machines again: %zu of %zu machines are still missing, and have %d s to come back",
                        missing_set->n_missing, n_machines, (int)(rejoin_us(pause) / US_PER_S));
                return;
        }

        pause_format_names(pause, names, sizeof(names));
        log_line(LOG_ERR,
                 "%zu of %zu machines are missing (%s), and at most %zu may vanish at once "
                 "(eviction_limit): no unit is moved away from them. Check the network and etcd. "
                 "This ends when the machines are back. To move the units of machines that will "
                 "not come back: fleetctl evict MACHINE...",
                 missing_set->n_missing, n_machines, names, missing_limit(missing_set));
}

void pause_turn(EvictionPause *pause, Cluster *cluster) {
        MissingSet *missing_set = &pause->missing_set;
        bool was_retaining = missing_set->is_retaining;
        uint64_t next_us;
        int r;

        if (!pause->is_dirty)
                return;
        pause->is_dirty = false;

        if (store_is_fresh(pause))
                missing_give_time(missing_set, pause->fresh_until_us);
        if (now_us(pause) < pause->awaited_us)
                missing_give_time(missing_set, pause->awaited_us);
        missing_extend_time(missing_set, now_us(pause),
                            store_overload_us(registry_store(pause->term->registry)));
        missing_set_given_up(missing_set, &pause->given_up);
        r = missing_evaluate(missing_set, now_us(pause), wall_us(pause), rejoin_us(pause));
        if (missing_set->is_retaining != was_retaining)
                pause_log(pause);

        FOREACH_IN_LIST (const KnownMachine, machine, &missing_set->missing, missing_node)
                cluster_retain_machine(cluster, machine->id, machine->is_retained);
        missing_forget(missing_set, now_us(pause));
        pause_probe(pause);

        next_us = r < 0 ? now_us(pause) + PAUSE_RETRY_US
                        : missing_next_us(missing_set, now_us(pause));
        if (next_us > 0)
                (void)timer_set_at(term_loop(pause->term), &pause->timer, next_us);
        else
                timer_clear(&pause->timer);
}

static void on_timer(LoopTimer *timer) {
        container_of(timer, EvictionPause, timer)->is_dirty = true;
}

/* The records */

/* Has an operator's eviction served its purpose? It has when the machine is back, or has no assignments
 * left and no part in a pause. */
static bool evict_is_over(const EvictionPause *pause, const Cluster *cluster, const char *id) {
        const ClusterMachine *machine = cluster_find_machine(cluster, id);
        const KnownMachine *missing = missing_find(&pause->missing_set, id);

        if (machine && machine->is_present)
                return true;
        return (!machine || machine->n_assignments == 0) &&
               (!missing || !pause->missing_set.is_retaining);
}

static void on_write_delay_over(LoopTimer *timer) {
        container_of(timer, EvictionPause, write_delay)->is_dirty = true;
}

static bool pause_is_due(const EvictionPause *pause) {
        return pause->written_version != pause->missing_set.version &&
               !timer_is_set(&pause->write_delay);
}

bool pause_needs_write(const EvictionPause *pause, const Cluster *cluster) {
        if (!pause->is_synced)
                return false;
        if (pause->missing_set.is_retaining ? pause_is_due(pause) : pause->is_recorded)
                return true;
        for (size_t i = 0; i < pause->given_up.n_items; i++)
                if (evict_is_over(pause, cluster, pause->given_up.items[i]))
                        return true;
        return false;
}

static int compare_machines(const void *a, const void *b) {
        return strcmp(((const Machine *)a)->id, ((const Machine *)b)->id);
}

/* Writes engine/brake; its strings are borrowed from the missing set. */
static void pause_put(const EvictionPause *pause, RegistryWrite *write) {
        const MissingSet *missing_set = &pause->missing_set;
        _cleanup_(freep) Machine *machines = calloc(missing_set->n_missing + 1, sizeof(Machine));
        PauseRecord record = {
                .since_s = missing_set->since_s,
                .limit = missing_limit(missing_set),
                .machines = machines,
        };

        if (machines) {
                FOREACH_IN_LIST (KnownMachine, machine, &missing_set->missing, missing_node)
                        machines[record.n_machines++] = (Machine){
                                .id = machine->id,
                                .primary_ip = machine->address,
                                .metadata = machine->metadata,
                                .facts = { .entries = &machine->name,
                                           .n_entries = machine->name.value ? 1 : 0 },
                                .missing_since_s = machine->missing_since_s,
                        };
                qsort(machines, record.n_machines, sizeof(Machine), compare_machines);
        }
        (void)pause_record_shorten(&record); /* without memory, the write fails as well */
        registry_write_put(write, &(Record){ { RECORD_PAUSE }, .pause = record });
}

void pause_fill(EvictionPause *pause, const Cluster *cluster, RegistryWrite *write) {
        StrList *given_up = &pause->given_up;
        unsigned n_removed = 0;

        if (pause->missing_set.is_retaining && pause_is_due(pause)) {
                uint64_t pause_s = pause->missing_set.n_missing / PAUSE_MACHINES_PER_S;

                if (pause_s > 0)
                        timer_set_in(term_loop(pause->term), &pause->write_delay,
                                     pause_s * US_PER_S);
                pause_put(pause, write);
                pause->is_recorded = true;
                pause->written_version = pause->missing_set.version;
        } else if (!pause->missing_set.is_retaining && pause->is_recorded) {
                registry_write_delete(write, (RecordKey){ .kind = RECORD_PAUSE });
                pause->is_recorded = false;
        }

        for (size_t i = given_up->n_items; i-- > 0 && n_removed < PAUSE_EVICTS_PER_WRITE_MAX;) {
                const char *id = given_up->items[i];

                if (!evict_is_over(pause, cluster, id))
                        continue;
                registry_write_delete(write, (RecordKey){ .kind = RECORD_EVICT, .machine = id });
                strlist_remove(given_up, id);
                n_removed++;
        }
}

void pause_unwritten(EvictionPause *pause) {
        pause->written_version = 0;
        pause->is_recorded = true;
}

/* Public */

void pause_init(EvictionPause *pause, const Term *term, const char *machine, uint64_t seed) {
        *pause = (EvictionPause){
                .term = term,
                .machine = machine,
                .timer.fn = on_timer,
                .write_delay.fn = on_write_delay_over,
        };
        missing_init(&pause->missing_set, seed);
        store_listen(registry_store(term->registry), &pause->connection, on_connection);
}

void pause_done(EvictionPause *pause) {
        assert(!probe_is_pending(&pause->probe));

        store_unlisten(&pause->connection);
        pause_end(pause);
        free(TAKE(pause->predecessor));
}

void pause_set(EvictionPause *pause, EvictRule rule, uint64_t ttl_us) {
        pause->missing_set.rule = rule;
        missing_set_own_ttl(&pause->missing_set, ttl_us);
        pause->missing_set.version++;
        /* The time that machines were given depends on the rule, and on whether this machine
         * watches the store: without watches, it learns later that others have vanished, too. */
        missing_probe_again(&pause->missing_set, now_us(pause));
        pause->is_dirty = true;
}

size_t pause_n_retained(const EvictionPause *pause) {
        size_t n = 0;

        FOREACH_IN_LIST (KnownMachine, machine, &pause->missing_set.missing, missing_node)
                n += machine->is_retained;
        return n;
}
