/* SPDX-License-Identifier: Apache-2.0 */

/* The metrics of the daemon as a whole; the API adds its own and the store's. Names that fleet 1.0
 * served or documented are kept if the number still means the same (section 9 of
 * tests/compatibility.md lists the ones that were wrong in fleet 1.0); new names follow the same
 * style.
 */

#include <dirent.h>
#include <sys/resource.h>
#include <unistd.h>

#include "fleetd/daemon-private.h"
#include "lib/base/metrics.h"
#include "lib/base/system/file.h"
#include "lib/model/health.h"

static double seconds(uint64_t us) {
        return (double)us / US_PER_S;
}

/* ---- the engine and the agent */

static int append_leadership(const EngineStats *stats, Buf *out) {
        const MetricsSample samples[] = {
                { "fleet_engine_leading", "", "gauge", "1 while this machine leads the cluster.",
                  stats->is_leader },
                { "fleet_engine_leader_start_time", "", "gauge",
                  "When this machine was elected, in seconds since the epoch; 0 while it does not lead.",
                  seconds(stats->leader_since_us) },
                { "fleet_engine_elections_total", "", "counter", "Elections won.",
                  (double)stats->n_elections },
                { "fleet_engine_machines", "", "gauge", "Machines that the leader sees.",
                  (double)stats->n_machines },
                { "fleet_engine_units", "", "gauge", "Units that the leader sees.",
                  (double)stats->n_units },
                { "fleet_engine_holds", "", "gauge", "Exclusive units that some machine holds.",
                  (double)stats->n_locks },
                { "fleet_engine_lost_holds", "", "gauge",
                  "Of them, those whose machines are missing.", (double)stats->n_locks_lost },
                { "fleet_engine_removed_holds_total", "", "counter",
                  "Locks released because their machines were lost.",
                  (double)stats->n_locks_removed },
                { "fleet_engine_unplaced_units", "", "gauge",
                  "Units that should be scheduled but fit on no machine.",
                  (double)stats->n_unplaced },
                { "fleet_engine_data_backups_failed", "", "gauge",
                  "Units with Backup= whose last backup has failed.",
                  (double)stats->n_backups_failed },
                { "fleet_engine_data_backups_overdue", "", "gauge",
                  "Units whose backup was due over an hour ago, and has not ended.",
                  (double)stats->n_backups_overdue },
                { "fleet_engine_data_check_failed", "", "gauge",
                  "1 if the last check of the repository of backups has failed.",
                  stats->has_check_failed },
                { "fleet_engine_evictions_held", "", "gauge",
                  "1 while too many machines are missing for units to be moved away from them.",
                  stats->is_retaining },
                { "fleet_engine_missing_machines", "", "gauge",
                  "Machines that vanished within twice agent_ttl, or while evictions are paused.",
                  (double)stats->n_missing },
                { "fleet_engine_held_machines", "", "gauge",
                  "Of them, those that keep their units.", (double)stats->n_retained },
        };

        return metrics_append(out, samples, ELEMENTSOF(samples));
}

static int append_engine(const Engine *engine, Buf *out) {
        EngineStats stats = engine_stats(engine);
        const MetricsSample samples[] = {
                { "fleet_engine_reconcile_count_total", "", "counter", "Rounds of planning.",
                  (double)stats.n_plans },
                { "fleet_engine_reconcile_failure_count_total", "{type=\"machine_away\"}",
                  "counter",
                  "Machines that disappeared, rounds that failed, and units for which no machine was found.",
                  (double)stats.n_machines_lost },
                { "fleet_engine_reconcile_failure_count_total", "{type=\"run\"}", NULL, NULL,
                  (double)(stats.n_plans_failed + stats.n_commits_failed) },
                { "fleet_engine_reconcile_failure_count_total", "{type=\"schedule\"}", NULL, NULL,
                  (double)stats.n_explained },
                { "fleet_engine_task_count_total", "{type=\"attemptscheduleunit\"}", "counter",
                  "Assignments written and removed.", (double)stats.n_scheduled },
                { "fleet_engine_task_count_total", "{type=\"unscheduleunit\"}", NULL, NULL,
                  (double)stats.n_unscheduled },
                { "fleet_engine_task_failure_count_total", "{type=\"attemptscheduleunit\"}",
                  "counter", "Of them, those whose transaction failed or was refused.",
                  (double)stats.n_scheduled_failed },
                { "fleet_engine_task_failure_count_total", "{type=\"unscheduleunit\"}", NULL, NULL,
                  (double)stats.n_unscheduled_failed },
                { "fleet_engine_commits_total", "", "counter", "Transactions of the engine.",
                  (double)stats.n_commits },
                { "fleet_engine_commit_failures_total", "", "counter",
                  "Of them, those that failed or were refused.", (double)stats.n_commits_failed },
        };
        int r = append_leadership(&stats, out);

        if (r == 0)
                r = metrics_append_histogram(out, "fleet_engine_reconcile_duration_second", "",
                                             "How long a round of planning took, in seconds.",
                                             &stats.plans);
        return r < 0 ? r : metrics_append(out, samples, ELEMENTSOF(samples));
}

static int append_agent(const Agent *agent, Buf *out) {
        AgentStats stats = agent_stats(agent);
        const MetricsSample samples[] = {
                { "fleet_agent_units", "", "gauge",
                  "Units scheduled to this machine or still on it.", (double)stats.n_units },
                { "fleet_agent_busy_units", "", "gauge", "Of them, those being worked on.",
                  (double)stats.n_busy },
                { "fleet_agent_leaving_units", "", "gauge",
                  "Units still here, while this machine leaves the cluster.",
                  (double)stats.n_leaving },
                { "fleet_agent_actions_total", "", "counter", "Loads, starts, stops and unloads.",
                  (double)stats.n_actions },
                { "fleet_agent_action_failures_total", "", "counter", "Of them, those that failed.",
                  (double)stats.n_failures },
                { "fleet_agent_reports_total", "", "counter", "Transactions of unit states.",
                  (double)stats.n_reports },
                { "fleet_agent_held_units", "", "gauge",
                  "Exclusive units that this machine holds, or waits for.", (double)stats.n_locks },
                { "fleet_agent_exclusive_expiries_total", "", "counter",
                  "Times that the Exclusive units here were stopped because the lease might have expired.",
                  (double)stats.n_expired },
        };

        return metrics_append(out, samples, ELEMENTSOF(samples));
}

/* ---- units. Only units in trouble get a series of their own, and at most NAMED_UNITS_MAX, because the
 * monitor has to store every series. */

enum { NAMED_UNITS_MAX = 100 /* per family */ };

static Health health_of(const DumpUnit *unit) {
        StateRecord state = unit->state; /* borrows */

        if (!unit->has_state)
                return HEALTH_IDLE;
        state.waits = NULL; /* a unit that was stopped in order to wait is still down */
        return health_judge(&state, streq_optional(unit->target, "launched") ? EXPECT_START
                                                                             : EXPECT_NOTHING)
                .health;
}

/* systemd's ActiveState; but a unit that could not even be started has failed, too. */
static const char *state_of(const DumpUnit *unit) {
        if (!unit->has_state)
                return "";
        if (health_of(unit) == HEALTH_FAILED)
                return "failed";
        return streq(unit->state.active, "refreshing") ? "reloading" : unit->state.active;
}

static int append_states(const DumpUnit *units, size_t n_units, Buf *out) {
        static const char *const states[] = { "active", "reloading",  "inactive",
                                              "failed", "activating", "deactivating" };
        MetricsFamily family = { "fleet_units", "state", "gauge",
                                 "Units on this machine, by state." };
        int r = 0;

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(states); i++) {
                double n = 0;

                for (size_t j = 0; j < n_units; j++)
                        n += streq(state_of(&units[j]), states[i]);
                r = metrics_append_labelled(out, &family, states[i], n);
        }
        return r;
}

static double has_failed(const DumpUnit *unit, const HostUnit *) {
        return health_of(unit) == HEALTH_FAILED;
}

/* Catches a kill(1), which is no failure for systemd. Jobs are never active, so they are left out. */
static double has_ended(const DumpUnit *unit, const HostUnit *host_unit) {
        return health_of(unit) == HEALTH_ENDED && host_unit && host_unit->was_active;
}

static double count_restarts(const DumpUnit *, const HostUnit *host_unit) {
        return host_unit ? host_unit->n_auto_restarts : 0;
}

/* A family that names the units whose value is not 0. */
typedef struct Trouble {
        MetricsFamily family;
        double (*value)(const DumpUnit *unit, const HostUnit *host_unit);
} Trouble;

static const Trouble troubles[] = {
        { { "fleet_unit_failed", "unit", "gauge", "1 for a unit that has failed on this machine." },
          has_failed },
        { { "fleet_unit_ended", "unit", "gauge",
            "1 for a unit that should run, and has ended without a failure." },
          has_ended },
        { { "fleet_unit_restarts_total", "unit", "counter",
            "Times that systemd started this unit again by itself." },
          count_restarts },
};

static int append_trouble(const Trouble *trouble, const Host *host, const DumpUnit *units,
                          size_t n_units, Buf *out) {
        MetricsFamily family = trouble->family;
        int r = 0;

        for (size_t i = 0; r == 0 && i < n_units && family.n_samples < NAMED_UNITS_MAX; i++) {
                double value = trouble->value(&units[i], host_find(host, units[i].name));

                if (value > 0)
                        r = metrics_append_labelled(out, &family, units[i].name, value);
        }
        return r;
}

static int append_units(const Agent *agent, const Host *host, Buf *out) {
        const MetricsSample restarts = { "fleet_restarts_total", "", "counter",
                                         "Times that systemd started a unit again by itself.",
                                         (double)host_count_auto_restarts(host) };
        _cleanup_(freep) DumpUnit *units = NULL;
        size_t n_units = 0;
        int r = agent_dump(agent, &units, &n_units);

        r = r ?: append_states(units, n_units, out);
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(troubles); i++)
                r = append_trouble(&troubles[i], host, units, n_units, out);
        return r < 0 ? r : metrics_append(out, &restarts, 1);
}

/* ---- the process */

static double count_descriptors(void) {
        _cleanup_(directory_closep) DIR *directory = opendir("/proc/self/fd");
        double n = 0;

        if (!directory)
                return 0;
        for (const struct dirent *entry; (entry = readdir(directory));)
                n += entry->d_name[0] != '.';
        return n - 1; /* without the descriptor that reads the folder */
}

/* Reads memory sizes in bytes (proc(5), statm); 0 if they are unavailable. */
static void read_memory(double *ret_virtual, double *ret_resident) {
        const double page_bytes = (double)sysconf(_SC_PAGESIZE);
        _cleanup_(freep) char *text = NULL;
        char *rest;

        (void)file_read("/proc/self/statm", 256, &text, NULL);
        *ret_virtual = (double)strtoul(text ?: "", &rest, 10) * page_bytes;
        *ret_resident = (double)strtoul(rest, NULL, 10) * page_bytes;
}

static double cpu_seconds(const struct rusage *usage) {
        return (double)(usage->ru_utime.tv_sec + usage->ru_stime.tv_sec) +
               (double)(usage->ru_utime.tv_usec + usage->ru_stime.tv_usec) / US_PER_S;
}

static int append_process(uint64_t started_us, Buf *out) {
        struct rusage usage = { 0 };
        struct rlimit limit = { 0 };
        double virtual, resident;

        (void)getrusage(RUSAGE_SELF, &usage);
        (void)getrlimit(RLIMIT_NOFILE, &limit);
        read_memory(&virtual, &resident);

        const MetricsSample samples[] = {
                { "fleet_process_wakeups_total", "", "counter", "Times that the daemon woke up.",
                  (double)usage.ru_nvcsw },
                { "process_cpu_seconds_total", "", "counter", "Processor time spent, in seconds.",
                  cpu_seconds(&usage) },
                { "process_open_fds", "", "gauge", "Open descriptors.", count_descriptors() },
                { "process_max_fds", "", "gauge", "Descriptors that may be open.",
                  (double)limit.rlim_cur },
                { "process_resident_memory_bytes", "", "gauge", "Resident memory, in bytes.",
                  resident },
                { "process_virtual_memory_bytes", "", "gauge", "Virtual memory, in bytes.",
                  virtual },
                { "process_start_time_seconds", "", "gauge",
                  "When the daemon was started, in seconds since the epoch.", seconds(started_us) },
        };

        return metrics_append(out, samples, ELEMENTSOF(samples));
}

/* ---- the daemon */

static int append_health(const Daemon *daemon, Buf *out) {
        const StateDisk disk = daemon_store_disk(daemon);
        const MetricsSample samples[] = {
                { "fleet_store_disk_size_bytes", "", "gauge",
                  "Size of the disk under the built-in store; 0 if it is not on this machine.",
                  (double)disk.size_bytes },
                { "fleet_store_disk_free_bytes", "", "gauge", "Free space on that disk.",
                  (double)disk.free_bytes },
                { "fleet_entry_faults", "", "gauge",
                  "Faults of the entry on this machine, such as certificates that expire.",
                  daemon_count_entry_faults() },
                { "fleet_ready", "", "gauge",
                  "1 while this machine is a member, and store and systemd answer.",
                  !daemon_why_unready(daemon) },
                { "fleet_heartbeat_age_seconds", "", "gauge",
                  "Time since the store last renewed the lease of this machine.",
                  seconds(loop_now_us(daemon->loop) - daemon->heartbeat_us) },
                { "fleet_heartbeat_ttl_seconds", "", "gauge",
                  "The age at which the machine counts as lost: agent_ttl.",
                  seconds(daemon_ttl_us(daemon)) },
        };

        return metrics_append(out, samples, ELEMENTSOF(samples));
}

static int append_certificates(Daemon *daemon, Buf *out) {
        enum { READ_AGAIN_US = 60 * US_PER_S };
        MetricsFamily family = { "fleet_certificate_left_seconds", "key", "gauge",
                                 "Time until a certificate expires, by its key in fleet.conf." };
        uint64_t now_s = env_system_wall_s();
        Certificate files[CERTIFICATES_MAX];
        size_t n_files = daemon_certificates(daemon, READ_AGAIN_US, files);
        int r = 0;

        for (size_t i = 0; r == 0 && i < n_files; i++)
                r = metrics_append_labelled(out, &family, files[i].key,
                                            (double)files[i].expires_s - (double)now_s);
        return r;
}

/* The entry's counters, which fleet-entry-watch copies from HAProxy. */
static int append_entry(Buf *out) {
        enum { ENTRY_MAX_BYTES = 512 * 1024 };
        _cleanup_(freep) char *text = NULL;

        return file_read("/run/fleet-entry/metrics", ENTRY_MAX_BYTES, &text, NULL) < 0
                       ? 0
                       : buf_append_string(out, text);
}

int daemon_on_metrics(Buf *out, void *userdata) {
        Daemon *daemon = userdata;
        const MetricsSample connections = {
                "fleet_http_connections", "", "gauge", "Open connections to the API.",
                http_server_connections(daemon->http) +
                        (daemon->https ? http_server_connections(daemon->https) : 0)
        };
        int r = append_health(daemon, out);

        r = r ?: append_certificates(daemon, out);
        r = r ?: append_entry(out);
        r = r ?: append_units(daemon->agent, daemon->host, out);
        r = r ?: append_engine(daemon->engine, out);
        r = r ?: append_agent(daemon->agent, out);
        r = r ?: metrics_append(out, &connections, 1);
        return r ?: append_process(daemon->status.started_us, out);
}
