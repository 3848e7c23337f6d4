/* SPDX-License-Identifier: Apache-2.0 */

/* Reloading reads the whole configuration again and puts it in force; if it is invalid, the old one
 * stays in force and the log says why. Settings that can change while the daemon runs change in place:
 * no connection is dropped and no unit is touched. The others (marked in machine/config/config-keys.c)
 * keep their value until a restart, and the log names them.
 *
 * The store comes first, because only it can refuse: a configuration applies as a whole or not at all.
 *
 * The files may be on a disk that hangs. So a child process reads them first, while the loop keeps
 * running; once it has ended they are in memory, and this process reads them without waiting. */

#include <sys/stat.h>
#include <unistd.h>

#include "fleetd/daemon-private.h"
#include "lib/base/system/file.h"
#include "lib/registry/registry.h"

enum { FILE_AHEAD_MAX_BYTES = 1024 * 1024 };

static uint64_t seconds_us(double seconds) {
        return (uint64_t)(seconds * US_PER_S);
}

void daemon_apply(Daemon *daemon, const Config *config) {
        log_set_max_priority(config->verbosity > 0 ? LOG_DEBUG : LOG_INFO);
        registry_set_call_timeout(daemon->registry, seconds_us(config->etcd_request_timeout));
        registry_set_polling(daemon->registry,
                             config->disable_watches ? seconds_us(config->engine_reconcile_interval)
                                                     : 0);
        api_set_token_limit(daemon->api, config->token_limit);
        daemon_apply_boot_rules(daemon);
        engine_set_disabled(daemon->engine, config->disable_engine);
        engine_set_compaction(daemon->engine, daemon->sqlite ? 0 : config->etcd_compact_after_us);
        engine_set_history(daemon->engine, !config->disable_history);
        engine_set_evictions(daemon->engine, config->eviction_limit, config->agent_ttl_us);
}

static void log_reload(const StrList *notices, const StrList *changed, const StrList *to_restart) {
        _cleanup_(freep) char *in_force = strlist_join(changed, ", "),
                              *postponed = strlist_join(to_restart, ", ");

        for (size_t i = 0; i < notices->n_items; i++)
                log_line(LOG_NOTICE, "%s", notices->items[i]);
        if (changed->n_items > 0)
                log_line(LOG_NOTICE, "The configuration was read again; in force from now on: %s",
                         in_force ?: "(out of memory)");
        else
                log_line(
                        LOG_NOTICE,
                        "The configuration was read again; nothing has changed that can change while fleet runs");
        if (to_restart->n_items > 0)
                log_line(LOG_WARNING,
                         "Not in force before fleet is restarted, which touches no unit: %s",
                         postponed ?: "(out of memory)");
}

static int reload(Daemon *daemon, Diag *diag) {
        _cleanup_(strlist_done) StrList notices = { 0 }, changed = { 0 }, to_restart = { 0 };
        _cleanup_(config_done) Config next = { 0 };
        int r = config_load(&next, daemon->config_path, environ, &notices, diag);

        r = r ?: config_compare(daemon->config, &next, &changed, &to_restart);
        r = r ?: daemon_configure_store(daemon, &next, diag);
        if (r < 0)
                return r;

        config_replace(daemon->config, &next);
        daemon_apply(daemon, daemon->config);
        daemon_update_answers(daemon);
        config_log_warnings(&next);
        log_reload(&notices, &changed, &to_restart);
        daemon_start_monitor(daemon);
        daemon_start_renewal(daemon);
        daemon_check_backups(daemon);
        r = daemon_update_member(daemon);
        if (r < 0)
                log_line(LOG_ERR, "Cannot publish this machine's new configuration: %s",
                         strerror(-r));
        return 0;
}

static void on_files_read(size_t, void *userdata) {
        Daemon *daemon = userdata;
        Diag diag = { 0 };
        int r;

        daemon->reader = child_free(daemon->reader);
        daemon_renew_access(daemon); /* a fault in fleet.conf must not delay a revocation */
        r = reload(daemon, &diag);
        if (r < 0)
                log_line(LOG_ERR,
                         "Cannot use the configuration, the one in force stays in force: %s",
                         diag_cause(&diag, r));
        notify_ready(&daemon->notify);
}

static void read_ahead(const char *path) {
        _cleanup_(freep) char *text = NULL;
        struct stat st;

        if (stat(path, &st) == 0 && S_ISREG(st.st_mode))
                (void)file_read(path, FILE_AHEAD_MAX_BYTES, &text, NULL);
}

/* Runs in the child. Errors are left to on_files_read(), which reads the same files. */
static void read_files(int, void *userdata) {
        const Daemon *daemon = userdata;
        Config next = { 0 };

        read_ahead(daemon->config->access_file);
        read_ahead(daemon->config->api_cafile);
        read_ahead(daemon->config->api_certfile);
        read_ahead(daemon->config->api_keyfile);
        if (config_load(&next, daemon->config_path, environ, NULL, NULL) < 0)
                return;

        read_ahead(next.etcd_cafile);
        read_ahead(next.etcd_certfile);
        read_ahead(next.etcd_keyfile);
}

void daemon_on_reload(void *userdata) {
        Daemon *daemon = userdata;
        const ChildWork work = { .run = read_files, .fn = on_files_read, .userdata = daemon };

        if (daemon->is_closing)
                return;

        notify_reloading(&daemon->notify);
        if (!daemon->reader && child_new(&daemon->reader, daemon->loop, &work) < 0)
                on_files_read(0, daemon);
}
