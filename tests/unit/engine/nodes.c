/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/unit/engine/nodes.h"

#include <stdio.h>

#include "lib/base/log.h"

static void on_lease(Lease *lease, LeaseEvent event) {
        Node *node = container_of(lease, Node, lease);

        if (event == LEASE_HELD || event == LEASE_LOST)
                engine_set_lease(node->engine, event == LEASE_HELD ? lease->id : 0);
}

void node_start(Fixture *f, size_t i, bool is_disabled, int64_t adopt) {
        Node *node = &f->nodes[i];
        const EngineOptions options = { .machine = node->machine,
                                        .is_disabled = is_disabled,
                                        .eviction_limit = { .percent = 100 },
                                        .ttl_us = TTL_S * US_PER_S };

        *node = (Node){ 0 };
        (void)snprintf(node->machine, sizeof(node->machine), "e%zu", i);
        node->client = rig_connect(&f->rig);
        ck_assert_int_eq(engine_new(&node->engine, f->rig.registries[node->client], &options), 0);
        lease_start(&node->lease, f->rig.stores[node->client], f->rig.loop, TTL_S, adopt, on_lease);
}

static void on_engine_closed(void *userdata) {
        ((Node *)userdata)->is_closed = true;
}

static bool node_is_closed(void *userdata) {
        return ((Node *)userdata)->is_closed;
}

/* The daemon stops in an orderly way; its lease remains until it expires. */
void node_stop(Fixture *f, size_t i) {
        Node *node = &f->nodes[i];

        engine_close(node->engine, on_engine_closed, node);
        rig_wait(&f->rig, 10000, node_is_closed, node);
        node->engine = engine_free(node->engine);
        lease_stop(&node->lease);
        rig_close(&f->rig, node->client);
}

/* The daemon dies: nothing more from it reaches the store. */
void node_kill(Fixture *f, size_t i) {
        rig_cut(&f->rig, f->nodes[i].client, true);
        node_stop(f, i);
}

static void on_schedule(StoreWatch *watch, const StoreWatchReport *report) {
        Fixture *f = container_of(watch, Fixture, watch);

        for (size_t i = 0; i < report->n_events; i++) {
                const StoreEvent *event = &report->events[i];
                char row[32];
                unsigned k;

                (void)snprintf(row, sizeof(row), "%.*s",
                               (int)event->kv.key.n_bytes - (int)strlen("/fleet/schedule/"),
                               (const char *)event->kv.key.data + strlen("/fleet/schedule/"));
                f->n_row_events++;
                for (k = 0; k < f->n_assignments && !streq(f->assignments[k], row); k++)
                        ;
                if (event->kind == STORE_EVENT_PUT && k == f->n_assignments &&
                    k < ELEMENTSOF(f->assignments))
                        memcpy(f->assignments[f->n_assignments++], row, sizeof(row));
                if (event->kind == STORE_EVENT_DELETE && k < f->n_assignments)
                        memcpy(f->assignments[k], f->assignments[--f->n_assignments], sizeof(row));
        }

        for (unsigned i = 0; i < f->n_assignments; i++)
                for (unsigned k = 0; k < i; k++)
                        f->was_doubled |= streq(strchr(f->assignments[i], '/'),
                                                strchr(f->assignments[k], '/'));
}

void set_up(Fixture *f, uint64_t seed, size_t n_nodes) {
        *f = (Fixture){ 0 };
        log_set_max_priority(LOG_CRIT);
        rig_init(&f->rig, seed);
        f->observer = rig_connect(&f->rig);
        ck_assert_int_eq(store_watch_start(f->rig.stores[f->observer], &f->watch,
                                           store_bytes("/fleet/schedule/"),
                                           store_bytes("/fleet/schedule0"), 1, on_schedule),
                         0);
        for (size_t i = 0; i < n_nodes; i++)
                node_start(f, i, false, 0);
}

void tear_down(Fixture *f) {
        for (size_t i = 0; i < N_NODES; i++)
                if (f->nodes[i].engine)
                        node_stop(f, i);
        store_watch_stop(&f->watch);
        rig_done(&f->rig);
        log_set_max_priority(LOG_INFO);
}

/* The leading node, or -1. Fails the test if two nodes claim to lead and both hold the record. */
int leader_of(const Fixture *f) {
        int leader = -1;

        for (int i = 0; i < N_NODES; i++)
                if (f->nodes[i].engine && engine_stats(f->nodes[i].engine).is_leader)
                        leader = leader < 0 ? i : N_NODES;
        return leader;
}

bool somebody_leads(void *userdata) {
        int leader = leader_of(userdata);

        return leader >= 0 && leader < N_NODES;
}

int wait_for_leader(Fixture *f, uint64_t limit_ms) {
        rig_wait(&f->rig, limit_ms, somebody_leads, f);
        return leader_of(f);
}
