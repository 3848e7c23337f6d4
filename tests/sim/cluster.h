/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A cluster in one process. Each machine has a service manager in memory and, while its daemon
 * runs, a client of the store, a registry, a membership, an agent, an engine and an API, connected as
 * in the daemon, on a loop of its own. All share one virtual clock and one seed.
 */

#include "agent/agent.h"
#include "agent/member/membership.h"
#include "engine/engine.h"
#include "tests/fakes/host-fake.h"
#include "tests/sim/disk.h"
#include "tests/sim/exchange.h"
#include "tests/sim/rig.h"

enum {
        SIM_MACHINES_MAX = 8,        /* in a story */
        SIM_LARGE_MACHINES_MAX = 40, /* in any test */
        SIM_TTL_S = 15,
        SIM_EVICTION_PERCENT = 33, /* eviction_limit */
        SIM_MAX_AGE_S = 7 * 86400, /* schedule_max_age */
};

typedef struct Sim Sim;

/* A machine and its daemon. */
typedef struct SimMachine {
        Sim *sim;    /* back pointer */
        char id[33]; /* machine ID: its number, 32 times, unless a story changes it */
        char hostname[16];
        char address[16];
        char boot_id[16];     /* the number of its boot */
        char lease_path[128]; /* in the machine's /run, as is the next one */
        char job_path[128];
        const char *requests_path; /* borrowed; NULL = its daemons forget them */
        char requests_folder[128]; /* that path, after sim_keep_requests() */
        SimDisk disk, data_disk;
        const char *
                cluster; /* static; what identifies its cluster; NULL = it keeps no schedule on disk */
        Loop *loop;      /* owned; of its daemon */
        /* the configuration: read when the daemon starts, and by sim_reload() */
        const char *metadata; /* borrowed, or NULL */
        uint64_t ttl_s;       /* agent_ttl; 0 = auto */
        uint64_t timeout_us;  /* etcd_request_timeout */
        uint64_t poll_us; /* engine_reconcile_interval, if disable_watches is set; 0 = it is not */
        bool is_engine_disabled;
        bool checks_epoch;    /* as a machine that has joined by token */
        uint64_t known_epoch; /* ...and what it has on disk */
        FakeMachine *fake;    /* owned */
        size_t client;        /* the daemon's client, in Sim.rig */
        Host *host; /* owned; this and what follows is NULL while the daemon is not running */
        Agent *agent;
        Engine *engine;
        Membership *membership;
        ExchangeServer server; /* of its API */
        bool is_closing;       /* it ends */
        bool is_leaving;       /* it is handing over its units... */
        bool has_left;         /* ...and has finished */
        unsigned n_closing;    /* parts that have not finished closing */
        unsigned n_changes;    /* changes of its units' activity so far */
} SimMachine;

struct Sim {
        Rig rig;
        SimMachine machines[SIM_LARGE_MACHINES_MAX];
        size_t n_machines;
        bool is_engine_disabled;
        size_t n_small;         /* EngineOptions.n_small; read when a daemon starts */
        size_t n_standby_units; /* likewise */
        bool keeps_history;     /* read when a daemon starts, and by sim_reload() */
        /* The daemon would run fleetctl for an update, or end all such runs. Read when it starts; with
         * NULL, it takes nothing over. */
        void (*on_takeover)(SimMachine *machine, uint32_t number, uint64_t term);
        void (*on_stop)(SimMachine *machine);
        int64_t ctl_ahead_us; /* how far the clock of each fleetctl is ahead of the machines' */
        char directory[64];   /* holds the files of the daemons; removed at the end */
};

/* Make machines that are running, with daemons that are starting. With `is_engine_disabled` there
 * is no leader: the test writes the schedule itself. */
void sim_init(Sim *sim, uint64_t seed, size_t n_machines, bool is_engine_disabled);

/* Add a machine that is off; sim_start() boots it. Returns its number. */
size_t sim_add_machine(Sim *sim);

/* From the next start of its daemon on, the machine keeps its requests in /run. */
void sim_keep_requests(Sim *sim, size_t i);

/* From the next start of its daemon on, the machine keeps its schedule on disk, and its requests in /run. */
void sim_keep_schedule(Sim *sim, size_t i);

/* Stop and free everything. */
void sim_done(Sim *sim);

/* Start the daemon; stop it properly; kill it, so that nothing of it reaches the store any more.
 * Units keep running.
 */
void sim_start(Sim *sim, size_t i);
void sim_stop(Sim *sim, size_t i);
void sim_crash(Sim *sim, size_t i);

/* Make the machine leave the cluster, as `systemctl stop` does; `has_left` tells when it has
 * finished. Then, or earlier, sim_stop() ends the daemon, and its lease if it has left. */
void sim_leave(Sim *sim, size_t i);

/* Have the daemon, if it runs, read its configuration again (SIGHUP). */
void sim_reload(Sim *sim, size_t i);

/* Have the daemon judge its host and update its record, as the real one does with each renewal. */
void sim_check_health(Sim *sim, size_t i);

/* Change the address that the daemon reports to the cluster, at once or when it next starts. */
void sim_set_address(Sim *sim, size_t i, const char *address);

/* Cut the machine's power: the daemon, its units and /run are gone. sim_start() boots it. */
void sim_power_off(Sim *sim, size_t i);

/* Disconnect the daemon from the store, or reconnect it. */
void sim_cut(Sim *sim, size_t i, bool is_cut);

/* Suspend the daemon's process at any point of its work, or continue it (SIGSTOP, SIGCONT). */
void sim_pause(Sim *sim, size_t i, bool is_paused);

/* As a user, store the unit with this content and desired state, under a new generation. */
void sim_submit(Sim *sim, const char *unit, const char *text, JobState desired);

/* As a user, restart the unit on one machine, or, with NULL, on all. */
void sim_restart(Sim *sim, const char *unit, const char *machine);

/* As a user, destroy the unit. */
void sim_destroy(Sim *sim, const char *unit);

/* Write, or remove, a machine's schedule row with its file, when no engine leads. */
void sim_set_row(Sim *sim, size_t machine, const char *unit, const char *text, JobState desired,
                 uint64_t generation);
void sim_remove_row(Sim *sim, size_t machine, const char *unit);

/* The value that an agent has decrypted for this version of a secret; "" if none has, of late. */
const char *sim_secret(uint64_t version);

/* The unit's state record from this machine, or "". */
const char *sim_state(Sim *sim, size_t machine, const char *unit);

/* Count the machines on which the unit is active. */
unsigned sim_copies(const Sim *sim, const char *unit);

/* Count the machines on which the unit runs, including those where it is starting or stopping. */
unsigned sim_running(const Sim *sim, const char *unit);

/* Run until this many copies are active. Fails the test if that takes longer than the limit. */
void sim_wait_copies(Sim *sim, const char *unit, unsigned n_copies, uint64_t limit_ms);

/* Run until the unit's state record from this machine contains `text` (NULL: until there is none).
 * Fails the test if that takes longer than the limit. */
void sim_wait_state(Sim *sim, size_t machine, const char *unit, const char *text,
                    uint64_t limit_ms);
