/* SPDX-License-Identifier: Apache-2.0 */

/* The wiring: creates the parts, connects them, and shuts them down. Only this file names a concrete
 * host and knows agent, engine and API at once; store/backend.c names the concrete stores.
 *
 *     membership --on_up/on_down--> agent, engine        (the lease to work on)
 *     membership, store connection --> API               (available or 503)
 *     all of them --> status hook --> service manager  (STATUS=)
 *
 * The shutdown, after member/leave.c has done its part: close the sockets, then API, agent and
 * engine in parallel (the engine gives up its leader record, so that another machine can lead at
 * once), then membership and store. Unless this machine has left the cluster, the lease is not
 * revoked and no unit is touched: a restarted daemon continues with both. All of this has
 * DAEMON_END_US; whatever has not answered by then is left to expire with the lease.
 */

#include "fleetd/daemon.h"

#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include "agent/member/lease-file.h"
#include "api/openapi/document.h"
#include "fleetd/daemon-private.h"
#include "lib/host/systemd/systemd.h"
#include "lib/loop/program.h"
#include "lib/registry/registry.h"
#include "lib/store/space.h"

enum {

        /* Enough for several unit files; docs/reference/api.md limits what one request may put in the
 * store. */
        HTTP_BODY_MAX_BYTES = 4 * 1024 * 1024,
        HTTP_HEADER_MAX_BYTES = 64 * 1024,
        HTTP_CONNECTIONS_MAX = 512, /* each waiting client holds one */
        HTTP_OUTPUT_MAX_BYTES = 64 * 1024 * 1024,
        HTTP_INPUT_MAX_BYTES = 64 * 1024 * 1024,
        HTTP_IDLE_TIMEOUT_S = 60, /* four times a waiting reply's keep-alive interval */
        HTTP_REQUEST_TIMEOUT_S = 60,
        HTTP_REPLY_TIMEOUT_S = 300, /* tens of megabytes over a slow tunnel */

        /* Each journalctl that follows takes an inotify instance, of which root has 128 by default. */
        LOGS_REQUESTS_MAX = 64,

        /* Descriptors reserved for ourselves: etcd, systemd, unit files, the listening sockets. */
        DAEMON_DESCRIPTORS = 32,
};
/* Time allowed from the signal to the exit, under 2 s in all. The second value applies while
 * the store is unreachable, when no answer can come. */
constexpr uint64_t DAEMON_END_US = 1800 * US_PER_MS;
constexpr uint64_t DAEMON_END_CUT_OFF_US = 300 * US_PER_MS;

/* --- shutdown */

static void on_part_closed(void *userdata) {
        Daemon *daemon = userdata;

        if (--daemon->n_closing > 0)
                return;

        if (daemon->doctor)
                doctor_stop(daemon->doctor);
        if (daemon->reboot)
                reboot_stop(daemon->reboot);
        if (daemon->membership && daemon->leave.stage == LEAVE_DONE) {
                membership_leave(daemon->membership, daemon_close_store, daemon);
                return;
        }
        if (daemon->membership)
                membership_stop(daemon->membership);
        daemon_close_store(daemon);
}

static void on_deadline(LoopTimer *timer) {
        Daemon *daemon = container_of(timer, Daemon, deadline);

        log_line(LOG_NOTICE, "Ending without the last answers from %s or systemd%s",
                 daemon->backend.name,
                 daemon->leave.stage == LEAVE_DONE ? "" : "; units keep running");
        loop_exit(daemon->loop, daemon->exit_code);
}

/* Shuts the parts down, in the order given at the head of this file. */
void daemon_close(Daemon *daemon, int exit_code) {
        if (daemon->is_closing)
                return;

        daemon_stop_state(daemon);
        daemon->is_closing = true;
        daemon->exit_code = exit_code;
        notify_stopping(&daemon->notify, daemon->leave.stage == LEAVE_DONE);
        daemon->reader = child_free(daemon->reader);
        loop_hook_remove(&daemon->status.hook);
        timer_clear(&daemon->connection.deadline);
        timer_clear(&daemon->health);
        idle_memory_stop(&daemon->memory);
        daemon_stop_address(daemon);
        daemon_stop_hardware(daemon);
        daemon->monitor = http_server_free(daemon->monitor);
        daemon_stop_keys(daemon);
        daemon_stop_succession(daemon);
        daemon_stop_backups(daemon);
        daemon_stop_search(daemon);
        daemon_stop_updates(daemon);
        daemon_stop_network(daemon);
        daemon->answers = answers_free(daemon->answers);
        timer_set_in(daemon->loop, &daemon->deadline,
                     store_is_connected(daemon->store) ? DAEMON_END_US : DAEMON_END_CUT_OFF_US);

        daemon->http = http_server_free(daemon->http);
        daemon->https = http_server_free(daemon->https);
        daemon->n_closing = 3;
        api_close(TAKE(daemon->api), on_part_closed, daemon);
        agent_close(daemon->agent, on_part_closed, daemon);
        engine_close(daemon->engine, on_part_closed, daemon);
}

/* --- start-up */

static void on_bad_record(const char *key, const char *why, void *) {
        log_line(LOG_WARNING, "The record %s in the store cannot be read and is skipped: %s", key,
                 why);
}

static rlim_t descriptors_max(void) {
        struct rlimit limit;

        return getrlimit(RLIMIT_NOFILE, &limit) < 0 ? RLIM_INFINITY : limit.rlim_cur;
}

/* Descriptors left for clients of the API's socket, after our own and the other listeners'. */
static rlim_t descriptors_left(const Daemon *daemon) {
        unsigned n_ours = DAEMON_DESCRIPTORS + (daemon->serve ? SERVE_CONNECTIONS_MAX : 0);
        rlim_t n_max = descriptors_max();

        if (*daemon->config->api_listen)
                n_ours += HTTPS_CONNECTIONS_MAX * HTTP_TLS_DESCRIPTORS;
        if (*daemon->config->metrics_listen)
                n_ours += MONITOR_CONNECTIONS_MAX;
        return n_max > n_ours ? n_max - n_ours : 1;
}

static unsigned connections_max(const Daemon *daemon) {
        rlim_t n = descriptors_left(daemon);

        if (n >= HTTP_CONNECTIONS_MAX)
                return HTTP_CONNECTIONS_MAX;

        log_line(LOG_NOTICE, "The API serves %u clients at a time, since LimitNOFILE is %llu",
                 (unsigned)n, (unsigned long long)descriptors_max());
        return (unsigned)n;
}

/* How many journalctl or systemctl may run: their pipes get the descriptors that clients leave. */
static unsigned logs_requests_max(const Daemon *daemon) {
        rlim_t n = descriptors_left(daemon);

        n = n > HTTP_CONNECTIONS_MAX ? (n - HTTP_CONNECTIONS_MAX) / PROGRAM_DESCRIPTORS : 0;
        return n < LOGS_REQUESTS_MAX ? (unsigned)n : LOGS_REQUESTS_MAX;
}

int daemon_make_server(Daemon *daemon, unsigned max_connections, HttpServer **ret_server) {
        const HttpLimits limits = {
                .max_header_bytes = HTTP_HEADER_MAX_BYTES,
                .max_body_bytes = HTTP_BODY_MAX_BYTES,
                .max_connections = max_connections,
                .max_output_bytes = HTTP_OUTPUT_MAX_BYTES,
                .max_input_bytes = HTTP_INPUT_MAX_BYTES,
                .idle_timeout_s = HTTP_IDLE_TIMEOUT_S,
                .request_timeout_s = HTTP_REQUEST_TIMEOUT_S,
                .reply_timeout_s = HTTP_REPLY_TIMEOUT_S,
        };

        return http_server_new(ret_server, daemon->loop, "fleetd/" FLEET_VERSION, &limits,
                               api_handle, daemon->api);
}

static int make_http(Daemon *daemon) {
        int r = daemon_make_server(daemon, connections_max(daemon), &daemon->http);

        if (r < 0)
                return r;

        r = listen_inherited(daemon->http, daemon->runtime->socket_path);
        daemon_renew_access(daemon);
        if (r == 0 && !daemon->https)
                log_line(
                        LOG_NOTICE,
                        "No socket was passed, so there is no API here; systemctl start fleet.socket passes one");
        return r < 0 ? r : 0;
}

/* Publishes the agent's refusal of a unit. If memory runs out, the agent reports it as a failure. */
static void on_refused(void *userdata) {
        (void)daemon_update_member(userdata);
}

static void on_units_changed(void *userdata) {
        const Daemon *daemon = userdata;

        if (daemon->answers)
                answers_review(daemon->answers);
}

/* Makes the agent, which takes over the lease of fleetd's previous run. */
static int make_agent(Daemon *daemon) {
        const char *machine = daemon->identity->machine;
        EarlierRun run = lease_file_read(daemon->runtime->lease_path, machine,
                                         registry_prefix(daemon->registry));
        AgentOptions options = { .machine = machine,
                                 .boot_id = daemon->identity->boot_id,
                                 .job_path = daemon->runtime->job_path,
                                 .requests_path = daemon->runtime->requests_path,
                                 .earlier_lease = run.is_foreign ? 0 : run.lease,
                                 .on_refused = on_refused,
                                 .on_units_changed = on_units_changed,
                                 .userdata = daemon };
        _cleanup_(freep) char *saved_data = NULL;
        int r = daemon_make_disk(daemon, &options);

        r = r ?: daemon_make_data_disk(daemon, &options, &saved_data);
        return r ?: agent_new(&daemon->agent, daemon->registry, daemon->host, &options);
}

/* Makes the parts that do not use the loop yet, so that they can be freed at once on failure. */
static int daemon_make(Daemon *daemon) {
        const Config *config = daemon->config;
        const HostSystemdOptions host_options = {
                .units_directory = config->units_directory,
                .use_user_manager = config->systemd_user,
                .has_names = config->host_names,
                .guard_path = daemon->runtime->guard_path,
                .files_directory = daemon->runtime->files_directory,
                .quadlet_directory = daemon->runtime->quadlet_directory,
                .checks_directory = daemon->runtime->checks_directory,
                .data_directory = daemon->runtime->data_directory,
                .bus_fd = -1,
        };
        int r;

        daemon->status.started_us = env_wall_us(env_system());
        daemon->heartbeat_us = env_system_us();
        r = loop_new(&daemon->loop, env_system());
        r = r ?: daemon_make_store(daemon);
        if (r == 0)
                r = registry_new(&daemon->registry, daemon->store, daemon->loop,
                                 config->etcd_key_prefix);
        if (r < 0)
                return r;
        registry_set_bad_record_fn(daemon->registry, on_bad_record, daemon);
        /* A member cannot know what the store has done while no daemon ran here. */
        if (!daemon->sqlite && (access(state_path(STATE_WITNESS).text, F_OK) == 0 ||
                                access(daemon->runtime->lease_path, F_OK) == 0))
                store_assume_outage(daemon->store);
        return host_systemd_new(&daemon->host, daemon->loop, &host_options) ?: make_agent(daemon);
}

static int watch_signals(Daemon *daemon) {
        static const struct {
                int number;
                void (*fn)(void *userdata);
        } handlers[] = { { SIGTERM, daemon_on_end },
                         { SIGINT, daemon_on_end },
                         { SIGHUP, daemon_on_reload },
                         { SIGUSR1, daemon_on_dump },
                         { SIGURG, daemon_on_resolver } };

        for (size_t i = 0; i < ELEMENTSOF(handlers); i++) {
                daemon->signals[i] = loop_signal_new(daemon->loop, handlers[i].number,
                                                     handlers[i].fn, daemon);
                if (!daemon->signals[i])
                        return -ENOMEM;
        }
        return 0;
}

static bool leads(void *userdata) {
        const Daemon *daemon = userdata;

        return engine_is_leading(daemon->engine);
}

static int make_api(Daemon *daemon) {
        const ApiOptions options = {
                .token_limit = daemon->config->token_limit,
                .metrics = daemon_on_metrics,
                .leads = leads,
                .machine = daemon->identity->machine,
                .report = daemon_report,
                .obstacle = daemon_obstacle,
                .local = daemon_read_local,
                .measure = daemon_measure,
                .userdata = daemon,
                .max_logs_requests = logs_requests_max(daemon),
                .has_user_manager = daemon->config->systemd_user,
                .access = &daemon->access.rules,
                .openapi = openapi_document,
                .state_directory = getenv("STATE_DIRECTORY"),
                .keys = &daemon->access.keys,
                .authority = daemon_read_authority,
                .on_backup = daemon_on_backup,
        };

        return api_new(&daemon->api, daemon->registry, &options);
}

/* Makes the parts that have to be closed before they can be freed. */
static int daemon_start(Daemon *daemon) {
        const EngineOptions engine_options = { .machine = daemon->identity->machine,
                                               .is_disabled = daemon->config->disable_engine,
                                               .eviction_limit = daemon->config->eviction_limit,
                                               .ttl_us = daemon->config->agent_ttl_us,
                                               .on_takeover = daemon_on_takeover,
                                               .userdata = daemon };
        int r = engine_new(&daemon->engine, daemon->registry, &engine_options);

        r = r ?: daemon_start_epoch(daemon);
        r = r ?: daemon_start_state(daemon);
        r = r ?: daemon_start_keys(daemon);
        r = r ?: make_api(daemon);
        r = r ?: make_http(daemon);
        r = r ?: agent_start(daemon->agent);
        if (r < 0)
                return r;

        daemon_apply(daemon, daemon->config);
        daemon_start_status(daemon);
        daemon_start_address(daemon);
        daemon_start_member(daemon);
        daemon_start_network(daemon);
        daemon_start_monitor(daemon);
        daemon_on_resolver(daemon);
        r = daemon_start_doctor(daemon);
        if (r < 0)
                return r;
        notify_start(&daemon->notify, daemon->loop);
        return 0;
}

static void daemon_done(Daemon *daemon) {
        notify_stop(&daemon->notify);
        timer_clear(&daemon->deadline);
        timer_clear(&daemon->leave.beat);
        daemon_stop_hardware(daemon);
        for (size_t i = 0; i < ELEMENTSOF(daemon->signals); i++)
                loop_signal_free(daemon->signals[i]);
        membership_free(daemon->membership);
        doctor_free(daemon->doctor);
        reboot_free(daemon->reboot);
        daemon_free_network(daemon);
        daemon_free_keys(daemon);
        agent_free(daemon->agent);
        daemon_free_disks(daemon);
        engine_free(daemon->engine);
        host_free(daemon->host);
        store_unlisten(&daemon->connection.listener);
        registry_free(daemon->registry);
        daemon_free_store(daemon);
        output_done(&daemon->status.output);
        loop_free(daemon->loop);
        strlist_done(&daemon->connection.unlogged);
        access_done(&daemon->access.rules);
}

static int daemon_serve(Daemon *daemon) {
        int r = daemon_start(daemon);

        if (r < 0) {
                log_line(LOG_ERR, "Cannot start: %s", strerror(-r));
                return DAEMON_EXIT_AGAIN;
        }

        log_about(LOG_NOTICE, &(LogSubject){ .machine = daemon->identity->machine },
                  "fleetd " FLEET_VERSION " runs as machine %s", daemon->identity->machine);
        notify_ready(&daemon->notify);
        r = loop_run(daemon->loop);
        if (r < 0)
                log_line(LOG_ERR, "The event loop failed: %s", strerror(-r));
        return r < 0 ? DAEMON_EXIT_AGAIN : r;
}

int daemon_run(Config *config, const char *config_path, Identity *identity,
               const Runtime *runtime) {
        Daemon daemon = { .config = config,
                          .config_path = config_path,
                          .identity = identity,
                          .runtime = runtime,
                          .deadline.fn = on_deadline };
        const int r = daemon_make(&daemon) ?: watch_signals(&daemon);
        int code;

        if (r < 0) {
                log_line(LOG_ERR, "Cannot start: %s", strerror(-r));
                daemon_done(&daemon);
                return DAEMON_EXIT_AGAIN;
        }

        daemon_check_backups(&daemon);
        code = daemon_serve(&daemon);
        daemon_stop_backups(&daemon);
        daemon_save_keys(&daemon);
        if (daemon.leave.stage == LEAVE_DONE && !daemon.leave.is_shutdown)
                daemon_delete_backups(&daemon);
        if (!daemon.is_closed)
                _exit(code); /* parts that are still busy cannot be freed safely */
        daemon_done(&daemon);
        return code;
}
