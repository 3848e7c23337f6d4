/* SPDX-License-Identifier: Apache-2.0 */

/* Simulated machines in the network: their numbers, what they write back after a restore, and what a
 * change costs them. Each has its own connection to the store, and a disk that keeps its plan. */

#include <stdio.h>

#include "agent/network/network.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

enum { MACHINES_MAX = NETWORK_MACHINES_MAX + 1, STORY_MACHINES = 24, SETTLE_MS = 300000 };

static const char on[] = "{\"range\":\"10.32.0.0/12\",\"since\":100,\"stage\":\"on\"}";

typedef struct Node {
        struct World *world;
        Network *network; /* NULL while it is down */
        size_t client;
        NetworkPlan disk;
        char id[16], address[16], key[48];
        uint32_t number; /* when the world was last checked */
        unsigned n_plans;
        bool is_removed;
} Node;

typedef struct World {
        Rig rig;
        Node nodes[MACHINES_MAX];
        size_t n_nodes;
        bool shares_client; /* the rig has too few for each machine */
        StoreFaults faults;
} World;

/* Plays fleet-net. */
static int on_plan(const NetworkPlan *plan, void *userdata) {
        Node *node = userdata;

        node->n_plans++;
        network_plan_done(&node->disk);
        ck_assert_int_eq(network_plan_copy(plan, &node->disk), 0);
        return network_set_report(node->network,
                                  &(TunnelRecord){ plan->network.since_s, plan->network.stage,
                                                   .key = node->key, .asked = plan->asked });
}

static void on_fault(void *) {
}

static void on_end(void *userdata) {
        Node *node = userdata;

        network_stop(node->network);
        node->network = network_free(node->network);
        network_plan_done(&node->disk);
}

typedef struct Grant {
        StoreRequest request;
        int64_t lease;
} Grant;

static void on_granted(StoreRequest *request, int status, const StoreReply *reply) {
        ck_assert_int_eq(status, 0);
        container_of(request, Grant, request)->lease = reply->lease;
}

static int64_t grant(Rig *rig, size_t client) {
        Grant grant = { 0 };

        ck_assert_int_eq(store_lease_grant(rig->stores[client], &grant.request, 1000000,
                                           STORE_CALL_TIMEOUT_US, on_granted),
                         0);
        while (grant.lease == 0)
                rig_run_ms(rig, 1);
        return grant.lease;
}

static void start(Node *node) {
        World *world = node->world;
        const NetworkPlan fresh = { .machine = node->id };
        NetworkMember member = { .address = node->address };

        node->client = world->shares_client ? 0 : rig_connect(&world->rig);
        member.lease = grant(&world->rig, node->client);
        store_memory_set_faults(world->rig.stores[node->client], &world->faults);
        ck_assert_int_eq(network_new(&node->network,
                                     &(NetworkOptions){ world->rig.registries[node->client],
                                                        on_plan, on_fault, on_end, node },
                                     node->disk.machine ? &node->disk : &fresh),
                         0);
        ck_assert_int_eq(network_set_member(node->network, &member), 0);
        node->is_removed = false;
}

static void stop(Node *node) {
        if (!node->network)
                return;
        network_stop(node->network);
        if (node->world->shares_client)
                rig_run_ms(&node->world->rig, 1);
        else
                rig_close(&node->world->rig, node->client);
        node->network = network_free(node->network);
}

static Node *add_node(World *world) {
        Node *node = &world->nodes[world->n_nodes++];

        *node = (Node){ world };
        (void)snprintf(node->id, sizeof(node->id), "%08x",
                       (unsigned)env_random_below(&world->rig.env.env, UINT32_MAX));
        (void)snprintf(node->address, sizeof(node->address), "192.0.2.%u", (uint8_t)world->n_nodes);
        (void)snprintf(node->key, sizeof(node->key), "%042uA=", (unsigned)world->n_nodes);
        start(node);
        return node;
}

static World *world_new(uint64_t seed, size_t n_nodes, bool shares_client) {
        World *world = calloc(1, sizeof(*world));

        rig_init(&world->rig, seed);
        world->shares_client = shares_client;
        if (shares_client)
                (void)rig_connect(&world->rig);
        rig_set(&world->rig, "network", on);
        while (world->n_nodes < n_nodes)
                (void)add_node(world);
        rig_run_ms(&world->rig, SETTLE_MS);
        return world;
}

static void world_free(World *world) {
        FOREACH_IN_ARRAY (Node, node, world->nodes, world->n_nodes) {
                stop(node);
                network_plan_done(&node->disk);
        }
        rig_done(&world->rig);
        free(world);
}

/* As the API does. */
static void remove_node(Node *node) {
        Rig *rig = &node->world->rig;

        stop(node);
        rig_run_ms(rig, 10000); /* its lease outlasts its late writes */
        for (uint32_t number = 1; number <= NETWORK_MACHINES_MAX; number++) {
                _cleanup_(freep) char *key = text_format("peer/%u", number), *json = NULL;
                _cleanup_(peer_record_done) PeerRecord peer = { 0 };
                const char *text = rig_get(rig, key);
                PeerRecord removed;

                if (!text || peer_record_decode(text, strlen(text), &peer, NULL) < 0 ||
                    !streq(peer.machine, node->id))
                        continue;
                removed = peer_record_removed(&peer, env_wall_us(&rig->env.env) / US_PER_S);
                ck_assert_int_eq(peer_record_encode(&removed, &json), 0);
                rig_set(rig, key, json);
        }
        node->is_removed = true;
        node->number = 0;
}

static void set_faults(World *world, StoreFaults faults) {
        world->faults = faults;
        FOREACH_IN_ARRAY (Node, node, world->nodes, world->n_nodes)
                if (node->network)
                        store_memory_set_faults(world->rig.stores[node->client], &faults);
}

static const PeerRecord *find_peer(const NetworkPlan *plan, const char *id) {
        const PeerRecord *found = NULL;

        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers)
                if (!peer->is_removed && streq(peer->machine, id)) {
                        ck_assert_ptr_null(found);
                        found = peer;
                }
        return found;
}

/* All machines agree on everybody's number and key, and on who is removed. Returns how many have got
 * another number. */
static unsigned check_agreement(World *world) {
        unsigned n_renumbered = 0;

        set_faults(world, (StoreFaults){ 0 });
        FOREACH_IN_ARRAY (Node, node, world->nodes, world->n_nodes)
                if (!node->network && !node->is_removed)
                        start(node);
        rig_run_ms(&world->rig, SETTLE_MS);
        FOREACH_IN_ARRAY (Node, node, world->nodes, world->n_nodes) {
                const uint32_t number = node->is_removed ? 0
                                                         : network_plan_self(&node->disk)->number;

                FOREACH_IN_ARRAY (const Node, other, world->nodes, world->n_nodes) {
                        const PeerRecord *peer = other->network ? find_peer(&other->disk, node->id)
                                                                : NULL;

                        if (!other->network)
                                continue;
                        ck_assert(network_is_on(&other->disk.network));
                        ck_assert_uint_eq(peer ? peer->number : 0, number);
                        ck_assert(!peer || streq_optional(peer->key, node->key));
                }
                n_renumbered += node->number > 0 && node->number != number;
                node->number = number;
        }
        return n_renumbered;
}

static void restore(World *world, int64_t revision) {
        FOREACH_IN_ARRAY (Node, node, world->nodes, world->n_nodes)
                stop(node);
        rig_run_ms(&world->rig, 10000);
        ck_assert_int_eq(memory_store_roll_back(world->rig.memory, revision), 0);
}

static void play_step(World *world) {
        Env *env = &world->rig.env.env;
        Node *node = &world->nodes[env_random_below(env, world->n_nodes)];
        const uint64_t choice = env_random_below(env, 4);

        if (choice == 0 && world->n_nodes < STORY_MACHINES)
                (void)add_node(world);
        else if (choice == 1 && node != world->nodes)
                remove_node(node);
        else if (!node->network)
                start(node);
        else
                stop(node);
        rig_run_ms(&world->rig, env_random_below(env, 100));
}

/* Machines join, stop and are removed while requests are lost or come late. Then the store goes back to
 * any earlier time, also to one before the network. No leader takes part, so elections do not matter. */
START_TEST(test_numbers_stay_unique) {
        static const StoreFaults faults = { .latency_jitter_us = 50 * US_PER_MS,
                                            .lose_request_ppm = 50000,
                                            .lose_reply_ppm = 50000,
                                            .late_apply_ppm = 500000,
                                            .late_apply_us = 5 * US_PER_S,
                                            .lagging = "/fleet/network" };

        for (uint64_t seed = 1; seed <= 12; seed++) {
                World *world = world_new(seed, 8, false);

                for (int round = 0; round < 4; round++) {
                        set_faults(world, faults);
                        for (int i = 0; i < 15; i++)
                                play_step(world);
                        ck_assert_uint_eq(check_agreement(world), 0);

                        restore(world,
                                1 + (int64_t)env_random_below(&world->rig.env.env,
                                                              (uint64_t)rig_revision(&world->rig)));
                        ck_assert_uint_eq(check_agreement(world), 0);
                }
                world_free(world);
        }
}
END_TEST

/* Only a machine that joins a restored store before the others are back can take a number away. */
START_TEST(test_a_number_that_is_given_twice_across_a_restore) {
        World *world = world_new(1, 2, false);
        const Node *loser = &world->nodes[1];
        _cleanup_(freep) char *key = NULL, *json = NULL;

        (void)check_agreement(world);
        restore(world, 2);
        key = text_format("peer/%u", loser->number);
        json = text_format(
                "{\"machine\":\"new\",\"number\":%u,\"serial\":9000000000,\"since\":100}",
                loser->number);
        rig_set(&world->rig, key, json);
        ck_assert_uint_eq(check_agreement(world), 1);
        ck_assert_str_eq(rig_get(&world->rig, key), json);
        world_free(world);
}
END_TEST

START_TEST(test_a_change_among_100_machines_costs_each_one_event) {
        World *world = world_new(1, 100, true);
        int64_t revision = rig_revision(&world->rig);
        uint64_t n_requests;

        ck_assert_int_lt(revision, 4 * 100);
        memory_store_set_costs(world->rig.memory, (MemoryCosts){ .request_us = 1 });
        rig_run_ms(&world->rig, SETTLE_MS);
        ck_assert_int_eq(rig_revision(&world->rig), revision);

        FOREACH_IN_ARRAY (Node, node, world->nodes, world->n_nodes)
                node->n_plans = 0;
        n_requests = memory_store_load(world->rig.memory).n_requests;
        (void)add_node(world);
        rig_run_ms(&world->rig, SETTLE_MS);
        /* All are the newcomer's: its lease, two lists, two watches, its entry and its report. */
        ck_assert_uint_le(memory_store_load(world->rig.memory).n_requests - n_requests, 10);
        ck_assert_int_le(rig_revision(&world->rig) - revision, 3);
        FOREACH_IN_ARRAY (const Node, node, world->nodes, 100) {
                ck_assert_uint_le(node->n_plans, 2);
                ck_assert_uint_eq(node->disk.n_peers, 101);
        }
        world_free(world);
}
END_TEST

START_TEST(test_the_128th_machine_waits_for_a_number) {
        World *world = world_new(1, NETWORK_MACHINES_MAX, true);
        const uint32_t number = network_plan_self(&world->nodes[5].disk)->number;
        const Node *last = add_node(world);

        rig_run_ms(&world->rig, SETTLE_MS);
        ck_assert_pstr_eq(network_fault(last->network), "the network has no number left for it");
        remove_node(&world->nodes[5]);
        rig_run_ms(&world->rig, SETTLE_MS);
        ck_assert_ptr_null(network_fault(last->network));
        ck_assert_uint_eq(network_plan_self(&last->disk)->number, number);
        world_free(world);
}
END_TEST

START_TEST(test_off_reaches_a_machine_that_was_away) {
        World *world = world_new(1, 2, false);
        Node *away = &world->nodes[1];
        _cleanup_(freep) char *report = text_format("tunnel/%s", away->id);

        stop(away);
        rig_set(&world->rig, "network", "{\"since\":101,\"stage\":\"off\"}");
        rig_run_ms(&world->rig, 1000);
        ck_assert_ptr_null(world->nodes[0].network);
        ck_assert(rig_has(&world->rig, report));
        start(away);
        rig_run_ms(&world->rig, 1000);
        ck_assert_ptr_null(away->network);
        ck_assert(!rig_has(&world->rig, report));
        ck_assert(strstr(rig_get(&world->rig, "network"), "off"));
        world_free(world);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_numbers_stay_unique,
                test_a_number_that_is_given_twice_across_a_restore,
                test_a_change_among_100_machines_costs_each_one_event,
                test_the_128th_machine_waits_for_a_number,
                test_off_reaches_a_machine_that_was_away,
        };

        return tests_run("agent network", tests, ELEMENTSOF(tests));
}
