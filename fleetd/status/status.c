/* SPDX-License-Identifier: Apache-2.0 */

/* What the daemon reports about itself: a status text for the service manager, and, on SIGUSR1, its
 * whole state as one line of JSON on standard output (section 8 of tests/compatibility.md). A dump is
 * composed at once and written as fast as its reader takes it (output.h); until it is written, no
 * other is made. */

#include <stdio.h>
#include <unistd.h>

#include "fleetd/daemon-private.h"
#include "fleetd/log/target.h"
#include "lib/model/dump.h"
#include "lib/store/space.h"

enum {

        DUMP_MAX_BYTES = 64 * 1024 * 1024, /* about 100,000 units */
        PHASE_TEXT_BYTES = 256,
};
/* Maximum age of the store's space usage: while the store is full or a client is following
 * events or waiting, and while it is needed only for metrics_listen. */
constexpr uint64_t SPACE_FOLLOWED_US = 5 * US_PER_S;
constexpr uint64_t SPACE_MONITORED_US = 30 * US_PER_S;

static void phase_text(const Daemon *daemon, DaemonPhase phase, char text[PHASE_TEXT_BYTES]) {
        static const struct {
                /* the store's name goes between the two, if `after` is set */
                const char *before, *after;
        } texts[] = {
                [PHASE_WAITING] = { "Waiting for ", "; units run, the API answers 503" },
                [PHASE_FROM_DISK] = { "Waiting for ",
                                      "; units were started from the schedule on disk, the API answers 503" },
                [PHASE_JOINING] = { "Connected to ", ", joining the cluster" },
                [PHASE_MEMBER] = { "Member of the cluster" },
                [PHASE_LEADER] = { "Member of the cluster, leading it" },
                [PHASE_OTHER_HARDWARE] = { "Not in the cluster; no unit runs, the API answers 503" },
                [PHASE_KEPT_OUT] = { "Not in the cluster; units run, the API answers 503" },
                [PHASE_ID_CONFLICT] = { "Not in the cluster: another machine has this machine's ID. See fleetctl doctor" },
                [PHASE_CLOSED] = { "The store is closed, its records are being moved; units run, the API answers 503" },
                [PHASE_FULL] = { "The store is full: units run, but nothing is placed or reported. See fleetctl doctor" },
                [PHASE_LEAVING] = { "Leaving the cluster" },
                [PHASE_CUT_OFF] = { "Lost ",
                                    ", trying to reach it again; units run, the API answers 503" },
        };
        const char *after = texts[phase].after;

        (void)snprintf(text, PHASE_TEXT_BYTES, "%s%s%s", texts[phase].before,
                       after ? daemon->backend.name : "", after ? after : "");
}

DaemonPhase daemon_phase(const Daemon *daemon) {
        if (daemon->leave.stage >= LEAVE_HANDS_OVER)
                return PHASE_LEAVING;
        if (daemon->hardware.has_changed)
                return PHASE_OTHER_HARDWARE;
        if (!store_is_connected(daemon->store) && agent_runs_from_copy(daemon->agent))
                return PHASE_FROM_DISK;
        if (!store_is_connected(daemon->store))
                return daemon->connection.was_connected ? PHASE_CUT_OFF : PHASE_WAITING;
        if (daemon->membership ? membership_is_set_back(daemon->membership)
                               : daemon_judge(daemon).verdict == VERDICT_OTHER_MACHINE)
                return PHASE_KEPT_OUT;
        if (daemon_why_closed(daemon))
                return PHASE_CLOSED;
        if (daemon->membership && membership_id_conflict(daemon->membership))
                return PHASE_ID_CONFLICT;
        if (store_space(daemon->store).is_full)
                return PHASE_FULL;
        if (daemon_lease(daemon) == 0)
                return PHASE_JOINING;
        return engine_is_leading(daemon->engine) ? PHASE_LEADER : PHASE_MEMBER;
}

static void report_leaving(Daemon *daemon) {
        uint64_t n = agent_stats(daemon->agent).n_leaving;
        char text[96];

        if (daemon->status.phase == PHASE_LEAVING && daemon->status.n_leaving == n)
                return;

        daemon->status.phase = PHASE_LEAVING;
        daemon->status.n_leaving = n;
        (void)snprintf(text, sizeof(text), "Leaving the cluster: %llu units are still here",
                       (unsigned long long)n);
        notify_status(&daemon->notify, text, 0);
}

/* Updates the store's space usage. Never wakes the loop. Unlike the built-in store, etcd cannot say
 * later that it was full, and the API must know that reports were held up. */
static void refresh_space(Daemon *daemon) {
        if (daemon->is_closing)
                return;
        if (store_space(daemon->store).is_full || api_is_followed(daemon->api))
                store_space_refresh(daemon->store, SPACE_FOLLOWED_US);
        else if (daemon->monitor)
                store_space_refresh(daemon->store, SPACE_MONITORED_US);
        store_space_watch(daemon->store);
}

/* Sends STATUS=. `fleetd init` and `join` stop waiting on the errnos sent (programs/admin/join/). */
static void report_phase(Daemon *daemon, DaemonPhase phase) {
        const bool is_in = phase == PHASE_MEMBER || phase == PHASE_LEADER;
        const bool is_lost = daemon->sqlite && daemon_judge(daemon).verdict == VERDICT_STORE_LOST;
        const ApiObstacle judged = daemon_explain(daemon, true);
        const char *trouble = judged.why ?: daemon->connection.trouble;
        const char *why = is_in && !is_lost ? "" : trouble;
        char text[sizeof(daemon->connection.trouble) + 2 * (size_t)PHASE_TEXT_BYTES],
                words[PHASE_TEXT_BYTES];

        phase_text(daemon, phase, words);
        (void)snprintf(text, sizeof(text), "%s%s%s%s%s", words, *why ? ": " : "", why,
                       why == judged.why ? "; " : "", why == judged.why ? judged.remedy : "");
        if (phase == PHASE_ID_CONFLICT)
                notify_status(&daemon->notify, text, ENOTUNIQ);
        else
                notify_status(&daemon->notify, text, is_lost ? ENODATA : 0);
}

static void on_status(LoopHook *hook) {
        Daemon *daemon = container_of(hook, Daemon, status.hook);
        DaemonPhase phase = daemon_phase(daemon);

        idle_memory_turn(&daemon->memory, loop_now_us(daemon->loop),
                         daemon->https ? http_server_connections(daemon->https) : 0);
        log_target_report_lost();
        daemon_check_address(daemon);
        daemon_check_state(daemon, false);
        refresh_space(daemon);
        if (phase == PHASE_LEAVING) {
                report_leaving(daemon);
                return;
        }
        if (phase == daemon->status.phase && !daemon->status.is_outdated)
                return;

        daemon->status.phase = phase;
        daemon->status.is_outdated = false;
        report_phase(daemon, phase);
}

/* The daemon's part of the dump: everything that is not about units. */
static int append_dump(const Daemon *daemon, const DumpUnit *units, size_t n_units, Buf *out) {
        int64_t lease = daemon_lease(daemon);
        EngineStats engine = engine_stats(daemon->engine);
        StoreStats store = store_stats(daemon->store);
        AgentStats agent = agent_stats(daemon->agent);
        uint64_t n_failed = 0;
        char lease_text[32], status_text[PHASE_TEXT_BYTES];

        for (size_t i = 0; i < _STORE_KIND_MAX; i++)
                n_failed += store.n_failed[i];
        phase_text(daemon, daemon_phase(daemon), status_text);
        (void)snprintf(lease_text, sizeof(lease_text), "%llx", (unsigned long long)lease);
        const DumpValue values[] = {
                { "Address", .text = daemon->address.own.text },
                { "AgentActions", .number = agent.n_actions },
                { "AgentBusyUnits", .number = agent.n_busy },
                { "AgentFailures", .number = agent.n_failures },
                { "AgentReports", .number = agent.n_reports },
                { "EngineCommits", .number = engine.n_commits },
                { "EngineLeading", .number = engine.is_leader },
                { "EngineMachines", .number = engine.n_machines },
                { "EngineUnits", .number = engine.n_units },
                { "EngineUnplacedUnits", .number = engine.n_unplaced },
                { "HTTPConnections", .number = http_server_connections(daemon->http) },
                { "Lease", .text = lease ? lease_text : "" },
                { "Status", .text = status_text },
                { "Store", .text = daemon->connection.endpoint },
                { "StoreConnected", .number = store_is_connected(daemon->store) },
                { "StoreConnections", .number = store.n_connections },
                { "StoreFailures", .number = n_failed },
                { "StorePending", .number = store.n_pending },
                { "StoreRequests", .number = store.n_requests },
                { "StoreWatches", .number = store.n_watches },
                { "Version", .text = FLEET_VERSION },
        };

        return dump_encode(&(Dump){ .machine = daemon->identity->machine,
                                    .units = units,
                                    .n_units = n_units,
                                    .values = values,
                                    .n_values = ELEMENTSOF(values) },
                           out);
}

void daemon_on_dump(void *userdata) {
        Daemon *daemon = userdata;
        _cleanup_(freep) DumpUnit *units = NULL;
        _cleanup_(buf_done) Buf text = buf_make(DUMP_MAX_BYTES);
        size_t n_units;
        int r;

        if (daemon->is_closing)
                return;

        r = agent_dump(daemon->agent, &units, &n_units);
        r = r ?: append_dump(daemon, units, n_units, &text);
        r = r ?: buf_append_string(&text, "\n");
        r = r ?: output_write(&daemon->status.output, daemon->loop, STDOUT_FILENO, &text);
        if (r == -EBUSY)
                log_line(
                        LOG_NOTICE,
                        "The last dump of the state is still being written; ignoring this request");
        else if (r < 0)
                log_line(LOG_WARNING, "Cannot write the state to standard output: %s",
                         strerror(-r));
}

void daemon_start_status(Daemon *daemon) {
        daemon->status.hook.prepare = on_status;
        loop_hook_add(daemon->loop, &daemon->status.hook);
        idle_memory_start(&daemon->memory, daemon->loop);
}
