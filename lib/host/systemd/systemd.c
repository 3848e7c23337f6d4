/* SPDX-License-Identifier: Apache-2.0 */

/* The systemd backend: construction, connection, and adopting the units that exist.
 *
 *   DOWN ── connect ──> OPENING ── Subscribe answered ──┬────────────────> SYNCING
 *    ^                                                  └─> RELOADING ──────^
 *    │
 *    │   SYNCING ── all states read ──┬────────────────────────────> READY
 *    │                                └─> RELINKING ──> RESYNCING ────^
 *    │
 *    └── the connection ends, in any state: everything in flight ends with -ENOTCONN, and a timer
 *        with back-off reconnects
 *
 * RELOADING follows if an earlier daemon died between changing a file and the reload for it,
 * RELINKING if links to existing files are missing: these are linked in one call, or one by one if
 * that fails.
 *
 * There are two ways to systemd, tried in this order: its private socket (for root, or the user's
 * own manager), then the message bus. If one does not lead to an answer from systemd, the next is
 * tried. The private socket has no bus: no Hello, no names, no match rules. Every signal of the
 * manager arrives there, so each is checked as cheaply as possible (signal.c). In return,
 * the bus need not copy them, and fleet also works without a D-Bus daemon.
 *
 * Nothing blocks: sd_bus_start(3) connects a Unix socket, which succeeds or fails at once, and
 * queues the rest.
 */

#include "lib/host/systemd/systemd.h"

#include <unistd.h>

#include "lib/base/backoff.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/host/files/attached-files.h"
#include "lib/host/files/guard.h"
#include "lib/host/files/secret-files.h"
#include "lib/host/systemd/steps.h"

/* systemd's addresses. Those of a user's manager come from the environment, and may be missing. */
static const char system_private_address[] = "unix:path=/run/systemd/private";
static const char system_bus_address[] = "unix:path=/run/dbus/system_bus_socket";
static const char system_link_directory[] = "/run/systemd/system";

enum { SYSTEMD_WAYS = 2 };
/* back-off between attempts to connect. */
constexpr uint64_t SYSTEMD_RETRY_MIN_US = 100 * US_PER_MS;
constexpr uint64_t SYSTEMD_RETRY_MAX_US = 2 * US_PER_S;

/* Adopting units */

static void connection_ready(HostSystemd *host) {
        host->connection = SYSTEMD_CONNECTION_READY;
        host->n_attempts = 0;

        /* The first time, report the units found in the folder, as their states are now known. */
        if (!host->is_adopted)
                FOREACH_IN_MAP (HostEntry, entry, &host->base.units, unit.node)
                        host_entry_changed(&host->base, entry);
        systemd_names_connect(host);
        systemd_checks_connect(host);
        systemd_relations_renew_all(host);
        host->is_adopted = true;
        host_set_ready(&host->base, true, NULL);
}

static bool entry_is_unlinked(const HostEntry *entry) {
        return streq(entry->unit.load, "not-found") && entry->unit.hash[0] != '\0';
}

static bool needs_relink(const SystemdUnit *unit) {
        return entry_is_unlinked(&unit->base) && !unit->is_relinked;
}

static void relink_again(HostSystemd *host, bool alone) {
        host->relinks_alone = alone;
        FOREACH_IN_MAP (SystemdUnit, unit, &host->base.units, base.unit.node)
                unit->is_relinked = false;
}

static void connection_sync(HostSystemd *host, SystemdConnection state) {
        host->connection = state;
        if (state == SYSTEMD_CONNECTION_SYNCING)
                relink_again(host, false);
        FOREACH_IN_MAP (SystemdUnit, unit, &host->base.units, base.unit.node)
                if (state == SYSTEMD_CONNECTION_SYNCING || entry_is_unlinked(&unit->base))
                        systemd_refresh_unit(host, unit);
        if (list_is_empty(&host->refresh_wanted) && list_is_empty(&host->refresh_running))
                connection_ready(host);
}

static bool relink_units(HostSystemd *host);

static void on_relinked(HostSystemd *host, sd_bus_message *reply) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);
        const bool has_timed_out = systemd_error_is_timeout(error);

        if (error)
                log_line(LOG_DEBUG, "Cannot link unit files again: %s", error->message);
        if (error && !has_timed_out && !host->relinks_alone)
                relink_again(host, true);
        if (has_timed_out || !relink_units(host))
                connection_sync(host, SYSTEMD_CONNECTION_RESYNCING);
}

static int relink_compose(HostSystemd *host, sd_bus_message **ret_call) {
        int r = systemd_manager_call(host, ret_call, "LinkUnitFiles", "");

        if (r >= 0)
                r = sd_bus_message_open_container(*ret_call, 'a', "s");
        FOREACH_IN_MAP (SystemdUnit, unit, &host->base.units, base.unit.node) {
                const UnitLinks links = systemd_links(host, unit->base.unit.name);

                if (r < 0 || !needs_relink(unit))
                        continue;
                unit_links_link(&links);
                unit->is_relinked = true;
                r = systemd_append_path(host, *ret_call, unit->base.unit.name);
                if (host->relinks_alone)
                        break;
        }

        if (r >= 0)
                r = sd_bus_message_close_container(*ret_call);
        return r < 0 ? r : sd_bus_message_append(*ret_call, "bb", true, true);
}

/* Links the files that systemd cannot find. Returns false if there are none or the call fails. */
static bool relink_units(HostSystemd *host) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        bool is_needed = false;
        int r;

        FOREACH_IN_MAP (SystemdUnit, unit, &host->base.units, base.unit.node)
                is_needed |= needs_relink(unit);
        if (!is_needed)
                return false;

        r = relink_compose(host, &call);
        if (r >= 0)
                r = systemd_call_send(host, &host->setup_call, call, SYSTEMD_CALL_TIMEOUT_US,
                                      on_relinked);
        if (r >= 0)
                host->connection = SYSTEMD_CONNECTION_RELINKING;
        return r >= 0;
}

static void on_refreshed(HostSystemd *host) {
        if (host->connection == SYSTEMD_CONNECTION_SYNCING && relink_units(host))
                return;
        if (host->connection == SYSTEMD_CONNECTION_SYNCING ||
            host->connection == SYSTEMD_CONNECTION_RESYNCING)
                connection_ready(host);
}

static void on_reloaded(HostSystemd *host, sd_bus_message *reply) {
        systemd_timers_clear(host);
        if (sd_bus_message_is_method_error(reply, NULL)) {
                /* systemd may have old content for any unit, so each unit's next load must reload. */
                host->n_changes++;
                FOREACH_IN_MAP (SystemdUnit, unit, &host->base.units, base.unit.node)
                        unit->changed_at = host->n_changes;
                systemd_reload_later(host);
        } else
                (void)unit_directory_set_stale(&host->directory, false);
        connection_sync(host, SYSTEMD_CONNECTION_SYNCING);
}

/* Called again in each flush until the reload has begun. */
static int connection_reload(HostSystemd *host) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r;

        host->connection = SYSTEMD_CONNECTION_RELOADING;
        if (!systemd_timers_keep(host))
                return 0;
        r = systemd_manager_call(host, &call, "Reload", "");
        return r < 0 ? r
                     : systemd_call_send(host, &host->setup_call, call, SYSTEMD_RELOAD_TIMEOUT_US,
                                         on_reloaded);
}

/* The connection */

static void on_subscribed(HostSystemd *host, sd_bus_message *reply) {
        if (sd_bus_message_is_method_error(reply, NULL)) {
                systemd_disconnect(host);
                return;
        }

        host->candidate = 0;
        if (!unit_directory_is_stale(&host->directory))
                connection_sync(host, SYSTEMD_CONNECTION_SYNCING);
        else if (connection_reload(host) < 0)
                systemd_disconnect(host);
}

static void connection_drop(HostSystemd *host) {
        host->connection = SYSTEMD_CONNECTION_DOWN;
        systemd_call_drop(&host->setup_call);
        systemd_refresh_clear(host);
        systemd_stages_clear(host);
        systemd_timers_clear(host);
        systemd_manager_drop(host);
        systemd_facts_drop(host);
        systemd_holds_clear(host);
        systemd_relations_clear(host);
        systemd_conflicts_clear(host);
        loop_defer_cancel(&host->flush);
        loop_defer_cancel(&host->reconnect);
        bus_glue_detach(&host->glue);
        host->bus = sd_bus_close_unref(host->bus);
}

static void connection_retry_later(HostSystemd *host) {
        uint64_t delay_us = backoff_next_us(&host->n_attempts, loop_env(host->base.loop),
                                            SYSTEMD_RETRY_MIN_US, SYSTEMD_RETRY_MAX_US);

        timer_set_in(host->base.loop, &host->retry, delay_us);
}

/* Drops the connection and schedules a new attempt. Never called from a callback of sd-bus. */
static void connection_lost(HostSystemd *host, int error) {
        log_line(LOG_DEBUG, "Lost systemd: %s", strerror(-error));
        connection_drop(host);
        host_set_ready(&host->base, false, "the connection to systemd was lost");
        host_end_all(&host->base, -ENOTCONN, "the connection to systemd was lost");
        connection_retry_later(host);
}

static void on_lost(BusGlue *glue, int error) {
        connection_lost(container_of(glue, HostSystemd, glue), error);
}

/* Starts the configured connection in `host->bus`, and subscribes to systemd's signals. */
static int connection_start(HostSystemd *host) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r = sd_bus_start(host->bus);

        if (r >= 0)
                r = bus_glue_attach(&host->glue, host->base.loop, host->bus, on_lost);
        if (r >= 0)
                r = systemd_signals_start(host);
        /* systemd answers in order, so the holds are known before the host is ready. */
        if (r >= 0)
                r = systemd_holds_adopt(host);
        if (r >= 0)
                r = systemd_manager_call(host, &call, "Subscribe", "");
        return r < 0 ? r
                     : systemd_call_send(host, &host->setup_call, call, SYSTEMD_CALL_TIMEOUT_US,
                                         on_subscribed);
}

/* Connects to `address`, or if that is NULL over the descriptor that was passed in. */
static int connection_open(HostSystemd *host, const char *address, bool is_bus) {
        _cleanup_(sd_bus_unrefp) sd_bus *bus = NULL;
        int r = sd_bus_new(&bus);

        if (r >= 0)
                r = address ? sd_bus_set_address(bus, address)
                            : sd_bus_set_fd(bus, host->given_fd, host->given_fd);
        if (r >= 0 && is_bus)
                r = sd_bus_set_bus_client(bus, true);
        if (r < 0)
                return r;

        host->given_fd = -1;
        host->bus = TAKE(bus);
        host->is_bus = is_bus;
        r = connection_start(host);
        if (r < 0) {
                connection_drop(host);
                return r;
        }
        host->connection = SYSTEMD_CONNECTION_OPENING;
        return 0;
}

static int connection_open_user(HostSystemd *host, bool is_bus) {
        const char *runtime = getenv("XDG_RUNTIME_DIR"),
                   *session = getenv("DBUS_SESSION_BUS_ADDRESS");
        _cleanup_(freep) char *address = NULL;

        if (is_bus && session)
                return connection_open(host, session, true);
        if (!runtime)
                return -ENOENT;
        address = text_format("unix:path=%s/%s", runtime, is_bus ? "bus" : "systemd/private");
        return address ? connection_open(host, address, is_bus) : -ENOMEM;
}

static int connection_open_way(HostSystemd *host, unsigned way) {
        const char *address = getenv("DBUS_SYSTEM_BUS_ADDRESS");
        bool is_bus = way > 0;

        if (host->is_given)
                return host->given_fd < 0 ? -ENOTCONN : connection_open(host, NULL, false);
        if (host->use_user_manager)
                return connection_open_user(host, is_bus);
        if (is_bus)
                return connection_open(host, address ? address : system_bus_address, true);
        return geteuid() == 0 ? connection_open(host, system_private_address, false) : -EACCES;
}

static void on_retry(LoopTimer *timer) {
        HostSystemd *host = container_of(timer, HostSystemd, retry);

        loop_defer(host->base.loop, &host->reconnect);
}

static void on_reconnect(LoopDeferred *deferred) {
        HostSystemd *host = container_of(deferred, HostSystemd, reconnect);
        int r = -ENOTCONN;

        if (host->bus) {
                connection_lost(host, -ECONNABORTED);
                return;
        }

        for (unsigned i = 0; i < SYSTEMD_WAYS && r < 0; i++)
                r = connection_open_way(host, host->candidate++ % SYSTEMD_WAYS);
        if (r < 0 && (!host->is_given || host->given_fd >= 0))
                connection_retry_later(host);
}

/* The backend's functions */

static void on_flush(LoopDeferred *deferred) {
        HostSystemd *host = container_of(deferred, HostSystemd, flush);

        if (!host->bus)
                return;

        if (host->connection == SYSTEMD_CONNECTION_RELOADING && !host->setup_call.slot &&
            connection_reload(host) < 0)
                systemd_disconnect(host);
        links_stamp(host->link_directory, &host->link_stamp_us);
        systemd_next_files_flush(host);
        systemd_batch_flush(host);
        systemd_calls_flush(host);
        systemd_stages_flush(host);
        systemd_refresh_flush(host);
        systemd_conflicts_flush(host);
        systemd_relations_flush(host);
}

static int host_systemd_start(Host *base) {
        HostSystemd *host = systemd_of(base);
        int r = unit_directory_create(&host->directory);

        if (r == 0)
                r = systemd_files_adopt(host);
        if (r == 0)
                r = systemd_quadlet_adopt(host);
        if (r == 0)
                r = systemd_checks_adopt(host);
        if (r == 0)
                r = systemd_data_adopt(host);
        if (r < 0)
                return r;

        systemd_checks_adopt_containers(host);
        systemd_reset_stop_timeout(host);
        systemd_reload_unit_adopt(host);
        systemd_slices_adopt(host);
        secret_files_sweep(host->files_directory, host->directory.path);
        loop_defer(base->loop, &host->reconnect);
        return 0;
}

static void host_systemd_begin(Host *base, HostOp *base_op) {
        static void (*const begins[])(SystemdOp * op) = {
                [HOST_VERB_LOAD] = systemd_load_begin,
                [HOST_VERB_START] = systemd_start_begin,
                [HOST_VERB_RESTART] = systemd_start_begin,
                [HOST_VERB_STOP] = systemd_stop_begin,
                [HOST_VERB_UNLOAD] = systemd_unload_begin,
                [HOST_VERB_PREPARE] = systemd_prepare_begin,
                [HOST_VERB_RELOAD] = systemd_reload_unit_begin,
        };
        SystemdOp *op = container_of(base_op, SystemdOp, base);

        if (systemd_of(base)->connection != SYSTEMD_CONNECTION_READY)
                host_op_end(base_op, -ENOTCONN, "systemd is not connected");
        else if (systemd_quadlet_admit(op))
                begins[base_op->verb](op);
}

static void host_systemd_abandon(Host *base, HostOp *op) {
        HostEntry *unit = host_entry_find(base, host_op_name(op));

        systemd_op_abandon(container_of(op, SystemdOp, base));
        /* The load may have changed the unit's states, and will not read them any more. */
        if (op->verb == HOST_VERB_LOAD && unit)
                systemd_refresh_unit(systemd_of(base), container_of(unit, SystemdUnit, base));
}

static void host_systemd_release(Host *base, HostOp *base_op) {
        HostSystemd *host = systemd_of(base);
        SystemdOp *op = container_of(base_op, SystemdOp, base);

        systemd_job_credit_return(host, op);
        systemd_batch_leave(host, op);
        if (op->has_foreign_file && !base->is_closing)
                systemd_files_scan(host);
        list_remove(&op->alias_node);
        strlist_done(&op->aliases);
        strlist_done(&op->starters);
        free(op->old_text);
        free(op->reload_why);
}

static void host_systemd_forget(Host *base, HostEntry *entry) {
        (void)base;
        list_remove(&container_of(entry, SystemdUnit, base)->refresh);
        free(container_of(entry, SystemdUnit, base)->own_hash);
}

static int host_systemd_read(const Host *base, const char *name, char **ret_text,
                             size_t *ret_n_bytes) {
        return unit_directory_read(&systemd_of(base)->directory, name, ret_text, ret_n_bytes);
}

static int host_systemd_guard_until(Host *base, uint64_t until_us) {
        HostSystemd *host = systemd_of(base);

        return host->guard_path ? guard_write(host->guard_path, until_us) : -EOPNOTSUPP;
}

static uint64_t host_systemd_guarded_until_us(const Host *base) {
        const HostSystemd *host = systemd_of(base);
        uint64_t until_us;

        return host->guard_path && guard_read(host->guard_path, &until_us) == 0 ? until_us : 0;
}

static void host_systemd_close(Host *base) {
        HostSystemd *host = systemd_of(base);

        timer_clear(&host->retry);
        directory_watch_stop(&host->files);
        systemd_checks_clear(host);
        systemd_data_clear(host);
        systemd_names_clear(host);
        connection_drop(host);
        FOREACH_IN_MAP (SystemdUnit, unit, &base->units, base.unit.node)
                free(TAKE(unit->own_hash));
}

static void host_systemd_free(Host *base) {
        HostSystemd *host = systemd_of(base);

        host_systemd_close(base);
        if (host->given_fd >= 0)
                (void)close(host->given_fd);
        hash_map_done(&host->jobs);
        intern_done(&host->intern);
        unit_directory_done(&host->directory);
        free(host->link_directory);
        free_text(host->guard_path);
        free_text(host->checks_directory);
        free_text(host->data_directory);
        free_text(host->quadlet_directory);
        free_text(host->files_directory);
        free(host);
}

static int host_systemd_attach(Host *base, const char *name, const char *hash, const void *data,
                               size_t n_bytes) {
        return attached_files_put(systemd_of(base)->files_directory, name, hash, data, n_bytes);
}

static const char *host_systemd_files_directory(const Host *base) {
        return systemd_of(base)->files_directory;
}

static char *systemd_resolve_alias(const Host *base, const char *name) {
        return links_resolve_alias(systemd_of(base)->link_directory, name);
}

static int systemd_check_writable(Host *base) {
        return unit_directory_check(&systemd_of(base)->directory);
}

static const HostVtable host_systemd_vtable = {
        .op_bytes = sizeof(SystemdOp),
        .entry_bytes = sizeof(SystemdUnit),
        .start = host_systemd_start,
        .begin = host_systemd_begin,
        .abandon = host_systemd_abandon,
        .release = host_systemd_release,
        .forget = host_systemd_forget,
        .read = host_systemd_read,
        .attach = host_systemd_attach,
        .files_directory = host_systemd_files_directory,
        .hold = systemd_hold,
        .is_held = systemd_is_held,
        .release_hold = systemd_release,
        .find_conflict = systemd_conflicts_find,
        .cancel_query = systemd_conflicts_cancel,
        .skip_starts = systemd_outcome_skip,
        .await_finish = systemd_outcome_await,
        .expect_data = systemd_data_expect,
        .data_message = systemd_data_message,
        .tell_image = systemd_quadlet_tell,
        .guard_until = host_systemd_guard_until,
        .guarded_until_us = host_systemd_guarded_until_us,
        .address = systemd_names_address,
        .resolve_alias = systemd_resolve_alias,
        .check_reason = systemd_checks_reason,
        .last_failure = systemd_checks_last_failure,
        .networks = systemd_names_networks,
        .bridge = systemd_names_bridge,
        .set_domain_check = systemd_checks_set_domain,
        .renew_check = systemd_checks_renew,
        .find_listener = listener_find,
        .find_inner_listener = systemd_names_listener,
        .check_facts = systemd_facts_check,
        .stamp_us = systemd_timer_stamp_us,
        .set_stamp = systemd_timer_set_stamp,
        .ask_end = systemd_end_begin,
        .set_stop_timeout = systemd_set_stop_timeout,
        .unblock_stops = systemd_unblock_stops,
        .check_writable = systemd_check_writable,
        .ping = systemd_ping,
        .reboot = systemd_reboot,
        .close = host_systemd_close,
        .free = host_systemd_free,
};

static int link_directory_init(HostSystemd *host) {
        const char *runtime = getenv("XDG_RUNTIME_DIR");

        if (!host->use_user_manager)
                host->link_directory = strdup(system_link_directory);
        else if (!runtime)
                return 0;
        else
                host->link_directory = text_format("%s/systemd/user", runtime);
        return host->link_directory ? 0 : -ENOMEM;
}

int host_systemd_new(Host **ret_host, Loop *loop, const HostSystemdOptions *options) {
        HostSystemd *host = calloc(1, sizeof(HostSystemd));
        int r;

        if (!host)
                return -ENOMEM;

        host_init(&host->base, loop, &host_systemd_vtable);
        host->intern.words = hash_map_make(host->base.units.seed);
        host->use_user_manager = options->use_user_manager;
        host->has_names = options->has_names;
        host->given_fd = -1;
        host->is_given = options->bus_fd >= 0;
        host->retry.fn = on_retry;
        host->reconnect.fn = on_reconnect;
        host->flush.fn = on_flush;
        host->on_refreshed = on_refreshed;
        host->base.owns_machine = !options->use_user_manager;
        for (size_t i = 0; i < ELEMENTSOF(host->stages); i++)
                host->stages[i].host = host;

        r = unit_directory_init(&host->directory, options->units_directory);
        if (r >= 0)
                r = link_directory_init(host);
        if (r >= 0)
                r = text_copy(options->guard_path, &host->guard_path);
        if (r >= 0)
                r = text_copy(options->checks_directory, &host->checks_directory);
        if (r >= 0)
                r = text_copy(options->data_directory, &host->data_directory);
        if (r >= 0)
                r = text_copy(options->files_directory, &host->files_directory);
        if (r >= 0)
                r = text_copy(options->quadlet_directory, &host->quadlet_directory);
        if (r < 0) {
                host_systemd_free(&host->base);
                return r;
        }

        host->given_fd = options->bus_fd;
        *ret_host = &host->base;
        return 0;
}
