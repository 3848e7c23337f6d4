/* SPDX-License-Identifier: Apache-2.0 */

/* The missing machines are in a list as well as in the map, so that the cost
 * of a decision depends only on their number. */

#include "engine/failure/missing-machines.h"

#include <sys/param.h>

#include "engine/keyed.h"

void missing_init(MissingSet *missing_set, uint64_t seed) {
        *missing_set = (MissingSet){ .machines = hash_map_make(seed), .gone = hash_map_make(seed) };
}

void missing_set_own_ttl(MissingSet *missing_set, uint64_t ttl_us) {
        const uint64_t longest_us = (uint64_t)missing_set->longest_ttl_s * US_PER_S;

        missing_set->own_ttl_us = ttl_us;
        missing_set->window_us = 2 * MAX(longest_us, ttl_us);
}

static void missing_count_ttl(MissingSet *missing_set, const KnownMachine *machine) {
        missing_set->longest_ttl_s = MAX(missing_set->longest_ttl_s, machine->ttl_s);
        if (machine->has_auto_ttl && machine->ttl_s > missing_set->longest_auto_ttl_s)
                missing_set->longest_auto_ttl_s = machine->ttl_s;
}

static void missing_set_ttl(MissingSet *missing_set, KnownMachine *machine, uint32_t ttl_s,
                            bool is_auto) {
        if (machine->ttl_s > 0 && (machine->ttl_s != ttl_s || machine->has_auto_ttl != is_auto))
                missing_set->has_lost_longest |= machine->ttl_s == missing_set->longest_ttl_s ||
                                                 machine->ttl_s == missing_set->longest_auto_ttl_s;
        machine->ttl_s = ttl_s;
        machine->has_auto_ttl = is_auto;
        missing_count_ttl(missing_set, machine);
}

static void missing_update_window(MissingSet *missing_set) {
        if (missing_set->has_lost_longest) {
                missing_set->has_lost_longest = false;
                missing_set->longest_ttl_s = missing_set->longest_auto_ttl_s = 0;
                FOREACH_IN_MAP (const KnownMachine, machine, &missing_set->machines, node)
                        missing_count_ttl(missing_set, machine);
        }
        missing_set_own_ttl(missing_set, missing_set->own_ttl_us);
}

static void missing_free_machine(MissingSet *missing_set, KnownMachine *machine) {
        missing_set_ttl(missing_set, machine, 0, false);
        if (list_node_is_linked(&machine->missing_node))
                missing_set->n_missing--;
        else
                missing_set->n_present--;
        list_remove(&machine->missing_node);
        metadata_done(&machine->metadata);
        free(machine->address);
        free_text(machine->name.value);
        keyed_free(&missing_set->machines, machine);
}

void missing_done(MissingSet *missing_set) {
        FOREACH_IN_MAP_SAFE (KnownMachine, machine, &missing_set->machines, node)
                missing_free_machine(missing_set, machine);
        hash_map_free_all(&missing_set->gone);
        *missing_set = (MissingSet){ .machines = hash_map_make(missing_set->machines.seed),
                                     .gone = hash_map_make(missing_set->gone.seed),
                                     .rule = missing_set->rule,
                                     .own_ttl_us = missing_set->own_ttl_us,
                                     .window_us = 2 * missing_set->own_ttl_us };
}

KnownMachine *missing_find(const MissingSet *missing_set, const char *id) {
        return keyed_find(&missing_set->machines, id);
}

/* Adds a present machine of which nothing is known yet. NULL if out of memory. */
static KnownMachine *missing_new_machine(MissingSet *missing_set, const char *id) {
        KnownMachine *machine = KEYED_ADD(&missing_set->machines, KnownMachine, id, id);

        keyed_free(&missing_set->gone, keyed_find(&missing_set->gone, id));
        missing_set->n_present += machine != NULL;
        return machine;
}

static int machine_set_details(KnownMachine *machine, const char *address, const char *hostname,
                               const Metadata *metadata) {
        _cleanup_(freep) char *name = hostname ? strdup(hostname) : NULL;
        _cleanup_(freep) char *copy = address ? strdup(address) : NULL;
        Metadata copied;

        if ((address && !copy) || (hostname && !name) || metadata_copy(metadata, &copied) < 0)
                return -ENOMEM;

        metadata_done(&machine->metadata);
        machine->metadata = copied;
        free(machine->address);
        machine->address = TAKE(copy);
        free_text(machine->name.value);
        machine->name = (MetadataEntry){ .key = "hostname", .value = TAKE(name) };
        return 0;
}

static void missing_return(MissingSet *missing_set, KnownMachine *machine) {
        if (!list_node_is_linked(&machine->missing_node))
                return;

        list_remove(&machine->missing_node);
        missing_set->n_missing--;
        missing_set->n_present++;
        missing_set->version++;
        machine->vanished_us = machine->missing_since_s = machine->retain_until_us = 0;
        machine->awaits_probe = machine->is_given_up = machine->is_retained = false;
}

int missing_seen(MissingSet *missing_set, const char *id, const MachineRecord *record,
                 int64_t lease) {
        KnownMachine *machine = missing_find(missing_set, id)
                                        ?: missing_new_machine(missing_set, id);

        if (!machine)
                return -ENOMEM;

        missing_return(missing_set, machine);
        machine->lease = lease;
        machine->is_listed = true;
        if (!record)
                return 0;
        missing_set_ttl(missing_set, machine, record->ttl_s, record->has_auto_ttl);
        return machine_set_details(machine, record->address, record->hostname, &record->metadata);
}

/* While the cluster changes its TTL, machines with the shorter TTL vanish first, at the earliest after
 * two thirds of it. Machines with the longer TTL that were cut off at the same time are overdue only
 * after half of theirs. The probe waits for the difference, so that it finds them too. */
static uint64_t probe_delay_us(const MissingSet *missing_set, const KnownMachine *machine) {
        const uint64_t overdue_s = missing_set->longest_auto_ttl_s / 2 + 1;
        const uint64_t silent_s = (uint64_t)machine->ttl_s * 2 / 3;

        return machine->has_auto_ttl && overdue_s > silent_s ? (overdue_s - silent_s) * US_PER_S
                                                             : 0;
}

static void missing_mark(MissingSet *missing_set, KnownMachine *machine, uint64_t now_us,
                         uint64_t wall_us) {
        list_append(&missing_set->missing, &machine->missing_node);
        missing_set->n_missing++;
        missing_set->n_present--;
        missing_set->version++;
        machine->vanished_us = now_us;
        machine->probe_us = now_us + probe_delay_us(missing_set, machine);
        machine->missing_since_s = wall_us / US_PER_S;
        machine->awaits_probe = true;
}

void missing_gone(MissingSet *missing_set, const char *id, uint64_t now_us, uint64_t wall_us) {
        KnownMachine *machine = missing_find(missing_set, id);

        if (machine && !list_node_is_linked(&machine->missing_node))
                missing_mark(missing_set, machine, now_us, wall_us);
}

void missing_left(MissingSet *missing_set, const char *id) {
        KnownMachine *machine = missing_find(missing_set, id);

        keyed_free(&missing_set->gone, keyed_find(&missing_set->gone, id));
        if (!machine)
                return;

        missing_set->version++;
        missing_free_machine(missing_set, machine);
}

void missing_begin_list(MissingSet *missing_set) {
        FOREACH_IN_MAP (KnownMachine, machine, &missing_set->machines, node)
                machine->is_listed = false;
}

void missing_end_list(MissingSet *missing_set, uint64_t now_us, uint64_t wall_us) {
        FOREACH_IN_MAP (KnownMachine, machine, &missing_set->machines, node)
                if (!machine->is_listed && !list_node_is_linked(&machine->missing_node))
                        missing_mark(missing_set, machine, now_us, wall_us);
}

int missing_add_missing(MissingSet *missing_set, const char *id, const Machine *known,
                        uint64_t now_us, uint64_t wall_us) {
        KnownMachine *machine;

        if (missing_find(missing_set, id))
                return 0;

        machine = missing_new_machine(missing_set, id);
        if (!machine)
                return -ENOMEM;

        missing_mark(missing_set, machine, now_us, wall_us);
        if (known->missing_since_s > 0)
                machine->missing_since_s = known->missing_since_s;
        return machine_set_details(machine, known->primary_ip, machine_hostname(known),
                                   &known->metadata);
}

void missing_give_time(MissingSet *missing_set, uint64_t until_us) {
        FOREACH_IN_LIST (KnownMachine, machine, &missing_set->missing, missing_node)
                if (machine->awaits_probe && machine->retain_until_us < until_us)
                        machine->retain_until_us = until_us;
}

void missing_extend_time(MissingSet *missing_set, uint64_t now_us, uint64_t ttl_us) {
        FOREACH_IN_LIST (KnownMachine, machine, &missing_set->missing, missing_node) {
                const uint64_t until_us = MIN(
                        now_us + ttl_us / 3, machine->vanished_us + MISSING_OVERLOAD_TTLS * ttl_us);

                if (ttl_us > 0 && (machine->is_retained || machine->awaits_probe))
                        machine->retain_until_us = MAX(machine->retain_until_us, until_us);
        }
}

void missing_probe_again(MissingSet *missing_set, uint64_t now_us) {
        FOREACH_IN_LIST (KnownMachine, machine, &missing_set->missing, missing_node)
                machine->awaits_probe |= machine->retain_until_us > now_us;
}

void missing_skip_probes(MissingSet *missing_set) {
        FOREACH_IN_LIST (KnownMachine, machine, &missing_set->missing, missing_node)
                machine->awaits_probe = false;
}

void missing_set_given_up(MissingSet *missing_set, const StrList *ids) {
        FOREACH_IN_LIST (KnownMachine, machine, &missing_set->missing, missing_node)
                machine->is_given_up = false;
        for (size_t i = 0; i < ids->n_items; i++) {
                KnownMachine *machine = missing_find(missing_set, ids->items[i]);

                if (machine)
                        machine->is_given_up = list_node_is_linked(&machine->missing_node);
        }
}

/* Does this missing machine keep its units for now, whatever happens to other machines? */
static bool machine_has_time(const KnownMachine *machine, uint64_t now_us) {
        return machine->awaits_probe || machine->retain_until_us > now_us;
}

static int missing_decide(MissingSet *missing_set) {
        _cleanup_(freep) uint64_t *vanished = reallocarray(NULL, missing_set->n_missing + 1,
                                                           sizeof(*vanished));
        EvictCase c = {
                .rule = missing_set->rule,
                .window_us = missing_set->window_us,
                .vanished = vanished,
                .n_present = missing_set->n_present,
                .is_retaining = missing_set->is_retaining,
        };

        if (!vanished)
                return -ENOMEM;

        FOREACH_IN_LIST (const KnownMachine, machine, &missing_set->missing, missing_node) {
                vanished[c.n_vanished++] = machine->vanished_us;
                c.n_waiting += !machine->is_given_up;
        }
        missing_set->is_retaining = evict_retains(&c);
        return 0;
}

/* Do all missing machines still have time to come back? Then nothing is decided or logged yet:
 * machines that return in time are no failure. */
static bool missing_is_early(const MissingSet *missing_set, uint64_t now_us) {
        FOREACH_IN_LIST (KnownMachine, machine, &missing_set->missing, missing_node)
                if (!machine_has_time(machine, now_us))
                        return false;
        return true;
}

int missing_evaluate(MissingSet *missing_set, uint64_t now_us, uint64_t wall_us,
                     uint64_t return_us) {
        bool was_retaining = missing_set->is_retaining;
        int r = 0;

        missing_update_window(missing_set);
        if (missing_set->is_retaining || !missing_is_early(missing_set, now_us))
                r = missing_decide(missing_set);
        if (missing_set->is_retaining != was_retaining) {
                missing_set->version++;
                missing_set->since_s = missing_set->is_retaining ? wall_us / US_PER_S : 0;
        }

        FOREACH_IN_LIST (KnownMachine, machine, &missing_set->missing, missing_node) {
                if (was_retaining && !missing_set->is_retaining)
                        machine->retain_until_us = now_us + return_us;
                machine->is_retained = !machine->is_given_up &&
                                       (missing_set->is_retaining || r < 0 ||
                                        machine_has_time(machine, now_us));
        }
        return r;
}

static void missing_add_gone(MissingSet *missing_set, const char *id, uint64_t since_us) {
        KnownMachine *machine = KEYED_ADD(&missing_set->gone, KnownMachine, id, id);

        if (machine)
                machine->vanished_us = since_us;
}

void missing_forget(MissingSet *missing_set, uint64_t now_us) {
        FOREACH_IN_LIST_SAFE (KnownMachine, machine, &missing_set->missing, missing_node)
                if (!missing_set->is_retaining && !machine->is_retained &&
                    (machine->is_given_up ||
                     evict_forgets(machine->vanished_us, now_us, missing_set->window_us))) {
                        missing_add_gone(missing_set, machine->id, machine->vanished_us);
                        missing_free_machine(missing_set, machine);
                }
}

uint64_t missing_next_us(const MissingSet *missing_set, uint64_t now_us) {
        uint64_t next_us = 0;

        FOREACH_IN_LIST (const KnownMachine, machine, &missing_set->missing, missing_node) {
                uint64_t at_us = machine->retain_until_us;

                if (machine->awaits_probe && machine->probe_us > now_us)
                        at_us = machine->probe_us;
                if (at_us <= now_us)
                        at_us = machine->vanished_us + missing_set->window_us;
                if (at_us > now_us && (next_us == 0 || at_us < next_us))
                        next_us = at_us;
        }
        return next_us;
}

uint64_t missing_absent_since_us(MissingSet *missing_set, const char *id, uint64_t now_us) {
        const KnownMachine *machine = missing_find(missing_set, id);

        if (machine)
                return list_node_is_linked(&machine->missing_node) ? machine->vanished_us : now_us;
        machine = keyed_find(&missing_set->gone, id);
        if (machine)
                return machine->vanished_us;
        missing_add_gone(missing_set, id, now_us);
        return now_us;
}

void missing_drop_gone(MissingSet *missing_set, uint64_t for_us, uint64_t now_us) {
        FOREACH_IN_MAP_SAFE (KnownMachine, machine, &missing_set->gone, node)
                if (now_us - machine->vanished_us >= for_us)
                        keyed_free(&missing_set->gone, machine);
}
