/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/census.h"

static void on_pulse(Pulse *pulse);

/* 0 if the machine has been forgotten meanwhile. */
static int64_t lease_of(const Census *census, size_t i) {
        const RollMachine *machine = roll_find(census->roll, census->machines.items[i]);

        return machine ? machine->lease : 0;
}

static size_t end_of_look(const Census *census) {
        size_t end = census->n_done + PULSE_LOOKS_MAX;

        return end < census->machines.n_items ? end : census->machines.n_items;
}

static void look_at_next(LoopDeferred *deferred) {
        Census *census = container_of(deferred, Census, next_look);

        if (pulse_begin(&census->pulse, registry_store(census->registry), on_pulse) < 0)
                return;
        for (size_t i = census->n_done; i < end_of_look(census); i++)
                pulse_add(&census->pulse, lease_of(census, i), false);
        (void)pulse_go(&census->pulse);
}

static void mark_overdue(Census *census) {
        for (size_t end = end_of_look(census); census->n_done < end; census->n_done++) {
                ClusterMachine *machine = cluster_find_machine(
                        census->cluster, census->machines.items[census->n_done]);

                if (machine)
                        machine->is_overdue = pulse_is_overdue(&census->pulse,
                                                               lease_of(census, census->n_done));
        }
}

static void on_pulse(Pulse *pulse) {
        Census *census = container_of(pulse, Census, pulse);

        if (!pulse->is_dropped)
                mark_overdue(census);
        if (!pulse->is_dropped && census->n_done < census->machines.n_items)
                loop_defer(registry_loop(census->registry), &census->next_look);
        census->look_ended(census);
}

static void on_expiry(LoopTimer *timer) {
        census_stop(container_of(timer, Census, expiry));
}

void census_on_loss(Census *census) {
        const Cluster *cluster = census->cluster;
        /* An overdue lease has less than half of its time left; the window is twice that time. */
        const uint64_t marked_us = census->roll->window_us / 4;
        Loop *loop = registry_loop(census->registry);

        if (census->roll->n_missing < 2 || cluster->n_present <= PULSE_LOOKS_MAX ||
            timer_is_set(&census->expiry) || census_is_busy(census))
                return;

        for (size_t i = 0; i < cluster->n_present; i++)
                (void)strlist_add(&census->machines, cluster->by_id[i]->id);
        census->expiry.fn = on_expiry;
        census->next_look.fn = look_at_next;
        timer_set_in(loop, &census->expiry, marked_us);
        loop_defer(loop, &census->next_look);
}

void census_stop(Census *census) {
        for (size_t i = 0; i < census->n_done; i++) {
                ClusterMachine *machine = cluster_find_machine(census->cluster,
                                                               census->machines.items[i]);

                if (machine)
                        machine->is_overdue = false;
        }
        census->n_done = 0;
        strlist_done(&census->machines);
        timer_clear(&census->expiry);
        loop_defer_cancel(&census->next_look);
        pulse_drop(&census->pulse);
}

bool census_is_busy(const Census *census) {
        return pulse_is_pending(&census->pulse);
}
