/* SPDX-License-Identifier: Apache-2.0 */

/* Runs many machines in one process, for tests/bench/hollow. Each has the daemon's own agent,
 * membership and engine, and a connection to etcd of its own; only its service manager is a fake. The
 * engines watch who leads, and never do. The machines are members at once, and begin to work after
 * SIGUSR1. Runs until it is killed, which is a power cut for all of them.
 *
 *     bench-hollow-machines ENDPOINT FIRST COUNT TTL-SECONDS
 *
 * TTL-SECONDS is agent_ttl; 0 = it is not set.
 */

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>

#include "agent/agent.h"
#include "agent/member/membership.h"
#include "agent/requests/doctor.h"
#include "engine/engine.h"
#include "lib/base/log.h"
#include "lib/etcd/client.h"
#include "tests/fakes/host-fake.h"

enum {
        RACK_MACHINES = 40,
        ZONES = 3,
        BOOT_US = 320 * US_PER_MS,             /* from one machine to the next */
        WORK_US = 15 * US_PER_MS,              /* likewise */
        REQUEST_TIMEOUT_US = 2500 * US_PER_MS, /* the default of etcd_request_timeout */
        TURN_US = 20 *
                  US_PER_MS, /* a turn visits every machine, so work is gathered for this long */
};

typedef struct Hollow {
        Loop *loop;
        const StrList *endpoints;
        uint64_t ttl_us;
        unsigned number;
        char address[32], name[32];
        LoopTimer boot, work;
        bool is_working;
        int64_t revision; /* of its record */
        Agent *agent;
        Engine *engine;
        Membership *membership;
        StoreListener connection;
        Doctor *doctor;
} Hollow;

static void must(int r, const char *what) {
        if (r >= 0)
                return;
        log_line(LOG_ERR, "Cannot %s: %s", what, strerror(-r));
        exit(EXIT_FAILURE);
}

static void on_up(int64_t lease, int64_t revision, void *userdata) {
        Hollow *hollow = userdata;

        hollow->revision = revision;
        if (hollow->is_working)
                agent_set_lease(hollow->agent, lease, revision);
        engine_set_lease(hollow->engine, lease);
}

static void on_down(void *userdata) {
        on_up(0, 0, userdata);
}

static void on_kept(uint64_t until_us, uint64_t ttl_us, void *userdata) {
        agent_set_valid_until(((Hollow *)userdata)->agent, until_us, ttl_us);
}

static uint32_t cluster_ttl_s(void *userdata) {
        return engine_cluster_ttl_s(((Hollow *)userdata)->engine);
}

static void on_connection(StoreListener *listener, bool is_connected, const char *detail) {
        static char last[1024];

        if (!is_connected && strncmp(last, detail, sizeof(last) - 1) != 0) {
                (void)snprintf(last, sizeof(last), "%s", detail);
                log_line(LOG_WARNING, "A hollow machine has no connection: %s", detail);
        }
        if (is_connected)
                membership_renew_early(container_of(listener, Hollow, connection)->membership);
}

static void join(Hollow *hollow, Registry *registry, const char *id) {
        const MembershipListener listener = { .on_up = on_up,
                                              .on_down = on_down,
                                              .on_kept = on_kept,
                                              .cluster_ttl_s = cluster_ttl_s,
                                              .userdata = hollow };
        unsigned rack = hollow->number / RACK_MACHINES;
        char metadata[64];
        MachineRecord record = { .address = hollow->address,
                                 .hostname = hollow->name,
                                 .boot_id = id,
                                 .version = FLEET_VERSION,
                                 .declines_standby = true,
                                 .level = LEVEL_CURRENT };
        const MembershipOptions options = { .machine = id,
                                            .record = &record,
                                            .ttl_us = hollow->ttl_us };

        (void)snprintf(hollow->address, sizeof(hollow->address), "2001:db8::%x", hollow->number);
        (void)snprintf(hollow->name, sizeof(hollow->name), "hollow%u", hollow->number);
        (void)snprintf(metadata, sizeof(metadata), "hollow=yes,rack=r%u,zone=z%u", rack,
                       rack % ZONES);
        must(metadata_parse(metadata, &record.metadata, NULL), "make metadata");
        must(metadata_parse("arch=x86-64,cores=16,memory=64000", &record.facts, NULL),
             "make facts");
        must(membership_new(&hollow->membership, registry, &options, &listener), "join");
        metadata_done(&record.metadata);
        metadata_done(&record.facts);
}

static int64_t on_doctor(ReportRecord *ret_report, void *userdata) {
        const Hollow *hollow = userdata;

        *ret_report = (ReportRecord){ .version = FLEET_VERSION,
                                      .address = hollow->address,
                                      .hostname = hollow->name,
                                      .store = hollow->endpoints->items[0] };
        return membership_lease(hollow->membership);
}

static int on_measure(Usages *, void *) {
        return 0;
}

static void on_notify(void *) {
}

static void on_boot(LoopTimer *timer) {
        Hollow *hollow = container_of(timer, Hollow, boot);
        char id[UNIT_HASH_BYTES];
        const EngineOptions engine = { .machine = id,
                                       .is_disabled = true,
                                       .ttl_us = hollow->ttl_us };
        Registry *registry;
        FakeMachine *fake;
        Store *store;
        Host *host;

        unit_text_hash(&hollow->number, sizeof(hollow->number), id);
        id[32] = '\0';
        must(store_etcd_new(&store, hollow->loop,
                            &(StoreEtcdOptions){ .endpoints = hollow->endpoints }, NULL),
             "make a client");
        must(registry_new(&registry, store, hollow->loop, "/fleet/"), "make a registry");
        registry_set_call_timeout(registry, REQUEST_TIMEOUT_US);
        must(fake_machine_new(&fake, hollow->loop), "make a machine");
        must(host_fake_new(&host, fake, hollow->loop), "make a host");
        must(agent_new(&hollow->agent, registry, host,
                       &(AgentOptions){ .machine = id, .boot_id = id }),
             "make an agent");
        must(engine_new(&hollow->engine, registry, &engine), "make an engine");
        join(hollow, registry, id);
        store_listen(store, &hollow->connection, on_connection);
        must(doctor_new(&hollow->doctor, registry, id,
                        &(DoctorSource){ .fill = on_doctor,
                                         .measure = on_measure,
                                         .on_notify = on_notify,
                                         .userdata = hollow }),
             "answer doctor");
}

static void on_work(LoopTimer *timer) {
        Hollow *hollow = container_of(timer, Hollow, work);

        must(agent_start(hollow->agent), "start an agent");
        hollow->is_working = true;
        agent_set_lease(hollow->agent, membership_lease(hollow->membership), hollow->revision);
}

/* The array ends with a zeroed machine. */
static void on_signal(void *machines) {
        for (Hollow *hollow = machines; hollow->loop; hollow++)
                timer_set_in(hollow->loop, &hollow->work,
                             (uint64_t)(hollow - (Hollow *)machines) * WORK_US);
}

[[noreturn]] static void run(Loop *loop) {
        for (;;) {
                must(loop_turn(loop, US_PER_S), "turn the loop");
                if (loop_next_due_us(loop) > loop_now_us(loop))
                        (void)poll(NULL, 0, TURN_US / US_PER_MS);
        }
}

int main(int argc, char **argv) {
        const StrList endpoints = { .items = argv + 1, .n_items = 1 };
        size_t n_machines = argc == 5 ? strtoul(argv[3], NULL, 10) : 0;
        Hollow *machines;
        Loop *loop;

        if (n_machines == 0) {
                (void)fprintf(stderr, "Usage: %s ENDPOINT FIRST COUNT TTL-SECONDS\n", argv[0]);
                return EXIT_FAILURE;
        }

        log_set_max_priority(LOG_WARNING);
        machines = calloc(n_machines + 1, sizeof(*machines));
        must(machines ? loop_new(&loop, env_system()) : -ENOMEM, "make a loop");
        for (size_t i = 0; i < n_machines; i++) {
                machines[i] = (Hollow){
                        .loop = loop,
                        .endpoints = &endpoints,
                        .ttl_us = strtoull(argv[4], NULL, 10) * US_PER_S,
                        .number = (unsigned)(strtoul(argv[2], NULL, 10) + i),
                        .boot.fn = on_boot,
                        .work.fn = on_work,
                };
                timer_set_in(loop, &machines[i].boot, i * BOOT_US);
        }
        must(loop_signal_new(loop, SIGUSR1, on_signal, machines) ? 0 : -ENOMEM, "await a signal");
        run(loop);
}
