/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The agent makes this machine run the units that are scheduled to it, and reports their states.
 *
 * It watches schedule/<this machine>/ only. For each unit it compares the schedule with the host
 * (agent/core/plan.h, pure). Each unit has its own steps and its own back-off, so a unit that fails or
 * hangs delays no other. While the store is unreachable, the agent keeps the schedule it last knew.
 */

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/macro.h"
#include "lib/host/host.h"
#include "lib/model/dump.h"
#include "lib/registry/registry.h"

typedef struct Agent Agent;

/* What has become of the schedule on disk (docs/reference/boot.md). */
typedef enum AgentCopyEvent {
        AGENT_COPY_USED,    /* it is valid, and units are about to start from it */
        AGENT_COPY_IGNORED, /* it was needed, but is missing, damaged, foreign or too old */
        AGENT_COPY_DELETED, /* it is being deleted: the machine leaves, or was removed */
} AgentCopyEvent;

/* The conditions under which units start from the schedule on disk. */
typedef struct AgentBootRules {
        /* Words that identify the cluster, separated by spaces. A schedule on disk that has none of
         * these words belongs to another cluster. */
        const char *cluster;
        uint64_t wait_us;    /* how long after agent_start() to wait for the store */
        uint64_t max_age_us; /* limit on the file's age since the last store contact; 0 = none */
} AgentBootRules;

enum { AGENT_SAVED_DATA_MAX_BYTES = 64 * 1024 * 1024 }; /* of AgentOptions.saved_data */

/* Options. Strings are copied. */
typedef struct AgentOptions {
        const char *machine;       /* machine ID */
        const char *boot_id;       /* ID of the current boot, or NULL if unknown */
        const char *requests_path; /* folder that keeps each unit's request until the next boot;
                                      or NULL */
        const char *job_path;      /* file that keeps the runs of global jobs until the next boot,
                                      or NULL */
        /* Lease of an earlier run of the daemon since this boot, or 0; requests that its states report
         * as done are not repeated. */
        int64_t earlier_lease;
        /* Called when agent_refused() has changed. The callee publishes the list, so that the leader
         * moves these units to another machine. NULL = refusals are not published. */
        void (*on_refused)(void *userdata);
        void (*on_units_changed)(void *userdata); /* agent_knows_down() may have changed; or NULL */
        /* Optional. Does a saved answer have this unit of WaitFor= on another machine? */
        bool (*is_elsewhere)(const char *awaited, void *userdata);
        struct AgentDisk *disk; /* borrowed; NULL = no schedule is kept on disk */
        AgentBootRules boot;    /* used only if `disk` is set */
        /* Borrowed; keeps the records of data that name this machine. NULL = they last until the agent
         * ends. `saved_data` is what that file has now, or NULL. */
        struct AgentDisk *data_disk;
        const char *saved_data;
        /* Optional. Appends extra text to save with the schedule on disk. Runs in a disk task. */
        int (*pack_extra)(Buf *out, void *userdata);
        /* Optional. `extra` (borrowed) is pack_extra()'s text for AGENT_COPY_USED, else empty. */
        void (*on_copy)(AgentCopyEvent event, const char *extra, void *userdata);
        void *userdata;
        const struct CipherEngine *cipher; /* for tests; NULL = the installed module, in a child */
} AgentOptions;

/* Numbers for /metrics. */
typedef struct AgentStats {
        uint64_t n_units;    /* scheduled here or present on the host */
        uint64_t n_busy;     /* with a step in progress */
        uint64_t n_leaving;  /* still on the host while this machine leaves the cluster */
        uint64_t n_actions;  /* loads, starts, stops and unloads so far */
        uint64_t n_failures; /* failed actions */
        uint64_t n_reports;  /* state transactions so far */
        uint64_t n_locks;    /* Exclusive units whose lock this machine has or wants */
        uint64_t n_expired;  /* times that Exclusive units were stopped because the lease might have
                                expired */
} AgentStats;

/* Create an agent for a host that has not been started. Registry and host are borrowed and must
 * outlive the agent. Returns 0 or -ENOMEM. */
[[nodiscard]] int agent_new(Agent **ret_agent, Registry *registry, Host *host,
                            const AgentOptions *options);

/* Start the host and begin work. Returns 0, -ENOMEM, or the error of host_start(). */
[[nodiscard]] int agent_start(Agent *agent);

/* Set the lease to report on (see agent/member/membership.h); 0 = none at the moment. `revision` is
 * the revision of the machine's record on that lease. A machine that had no lease before starts
 * nothing until it knows its schedule at that revision or later: its units may have been moved to
 * other machines meanwhile. */
void agent_set_lease(Agent *agent, int64_t lease, int64_t revision);

/* Set the address and the host name at which units with Port= are announced. Both are copied, and may
 * be NULL. Call before agent_set_lease(), and when they change. */
void agent_set_address(Agent *agent, const char *address, const char *hostname);

/* Is the unit known to be down on this machine, or to fail its health check? Needs no store. */
bool agent_knows_down(const Agent *agent, const char *name);

/* Tell the agent that another machine may have been using this machine's ID until `until_us`
 * (env_now_us()). Exclusive units that the other machine may be running start here only after they have
 * ended there. Call before agent_set_lease(). */
void agent_set_alone_from(Agent *agent, uint64_t until_us);

/* This run accepts a store that an earlier one has found emptied or restored. The agent notes that
 * there, once. Returns 0 or -ENOMEM. */
[[nodiscard]] int agent_note_restore(Agent *agent);

/* Tell the agent that the lease cannot expire before `until_us` (env_now_us()); `ttl_us` is its TTL.
 * The agent stops its Exclusive units shortly before that, unless a later call extends the time. */
void agent_set_valid_until(Agent *agent, uint64_t until_us, uint64_t ttl_us);

/* Replace AgentOptions.boot. Returns 0 or -ENOMEM. */
[[nodiscard]] int agent_set_boot_rules(Agent *agent, const AgentBootRules *rules);

/* Do the units run by the schedule on disk, because the store has not answered since the boot? */
bool agent_runs_from_copy(const Agent *agent);

/* Have the schedule on disk written again soon, if one is kept. */
void agent_copy_outdated(Agent *agent);

/* This machine was removed from the cluster: delete its schedule on disk. No unit is touched. */
void agent_delete_copy(Agent *agent);

/* The units that this machine refuses to run, e.g. because a local unit has the name. Borrowed. */
const Refusals *agent_refused(const Agent *agent);

/* Return the current numbers. */
AgentStats agent_stats(const Agent *agent);

/* Count the units whose state in the store has differed from systemd's for some seconds. Takes time
 * linear in the units whose reports are due. */
uint64_t agent_count_late(const Agent *agent);

/* List what the agent knows of each unit, sorted by name, for a state dump. The caller frees the
 * array; its strings are borrowed and valid until control returns to the loop. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int agent_dump(const Agent *agent, DumpUnit **ret_units, size_t *ret_n_units);

/* Leave the cluster; the machine's record must already say so. No unit starts here any more, and each
 * unit stops once it runs on another machine. When all remaining units have no other machine, or have
 * failed on it, they are stopped as by agent_leave_now(). `left` runs once, from the loop, when no unit
 * is left on the host. */
void agent_leave(Agent *agent, void (*left)(Agent *agent, void *userdata), void *userdata);

/* The machine is shutting down: do not wait for units that systemd stops only after this daemon. */
void agent_expect_shutdown(Agent *agent);

/* Stop and unload all units now, without waiting until they run elsewhere. Follows agent_leave(), or
 * replaces it on a machine that will get no lease. */
void agent_leave_now(Agent *agent);

/* Start closing. Pending reports are sent first, for at most a second; no unit is touched. The host
 * is closed too. Then `closed` runs once, from the loop, and the agent may be freed. */
void agent_close(Agent *agent, void (*closed)(void *userdata), void *userdata);

/* Free an agent that has closed or was never started. Takes NULL; returns NULL. */
Agent *agent_free(Agent *agent);
DEFINE_CLEANUP(Agent, agent_free)
