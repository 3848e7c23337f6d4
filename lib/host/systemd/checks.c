/* SPDX-License-Identifier: Apache-2.0 */

/* Health checks: binds a unit to fleet-health, and follows the results that fleet-health writes
 * (lib/host/files/check.h). Their folder is watched only while a unit has a check. */

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/drop-in.h"
#include "lib/host/files/origin.h"
#include "lib/host/systemd/state.h"
#include "lib/unit/active-state.h"
#include "lib/unit/quadlet.h"

/* A unit that has a check. */
typedef struct CheckedUnit {
        HashNode node;       /* first; in SystemdChecks.units, by name */
        char *reason;        /* owned; why the check is failing, else NULL */
        uint32_t n_restarts; /* CheckResult.n_restarts, as read last */
        bool is_active_early;
        bool is_podmans; /* HEALTH_CHECK_PODMAN */
        /* Interned; systemd's real states while we show the unit as starting, or else NULL. */
        const char *early_active, *early_sub;
} CheckedUnit;

struct SystemdChecks {
        HostSystemd *host; /* back pointer */
        DirectoryWatch watch;
        HashMap units;
};

static CheckedUnit *checked_find(const HostSystemd *host, const char *name) {
        HashNode *node = host->checks ? hash_map_get(&host->checks->units, name) : NULL;

        return container_of_optional(node, CheckedUnit, node);
}

/* Units that are active early (CheckSpec.is_active_early) */

static bool has_passed(const HostSystemd *host, const char *name) {
        return check_has_passed(host->checks_directory, host->link_directory, name);
}

static void checked_read(HostSystemd *host, CheckedUnit *checked);

/* A unit that is already up is never shown as starting again, for example when it gets a check. */
void systemd_checks_show_states(HostSystemd *host, const HostUnit *unit, const char **active,
                                const char **sub) {
        CheckedUnit *checked = checked_find(host, unit->name);

        if (!checked || !*active || !*sub)
                return;
        /* The result may be that of the former run. */
        if (checked->is_podmans && !streq(*active, unit->active))
                checked_read(host, checked);
        checked->early_active = checked->early_sub = NULL;
        if (!checked->is_active_early || !active_state_is_up(*active) ||
            active_state_is_up(unit->active) || has_passed(host, unit->name))
                return;
        checked->early_active = intern_word(&host->intern, *active);
        checked->early_sub = intern_word(&host->intern, *sub);
        *active = "activating";
        *sub = "start-post";
}

static void end_early_start(HostSystemd *host, CheckedUnit *checked, HostEntry *entry) {
        const char *active = TAKE(checked->early_active);

        if (active)
                host_entry_set_states(&host->base, entry, NULL, active, checked->early_sub);
}

bool systemd_checks_is_active_early(const HostSystemd *host, const char *name) {
        const CheckedUnit *checked = checked_find(host, name);

        return checked && checked->is_active_early;
}

bool systemd_checks_any_active_early(const HostSystemd *host) {
        if (!host->checks)
                return false;
        FOREACH_IN_MAP (const CheckedUnit, checked, &host->checks->units, node)
                if (checked->is_active_early)
                        return true;
        return false;
}

bool systemd_checks_is_starting(const HostSystemd *host, const char *name) {
        const CheckedUnit *checked = checked_find(host, name);

        return checked && checked->early_active;
}

/* Results */

static HostCheck check_of(const HostSystemd *host, CheckVerdict verdict) {
        char path[PATH_MAX];

        if (verdict == CHECK_STARTING || !host->checks->watch.is_on ||
            access(check_path(host->checks_directory, "", check_running_name, path), F_OK) < 0)
                return HOST_CHECK_UNKNOWN;
        return verdict == CHECK_PASSING ? HOST_CHECK_PASSING : HOST_CHECK_FAILING;
}

static void checked_read(HostSystemd *host, CheckedUnit *checked) {
        HostEntry *entry = host_entry_find(&host->base, checked->node.key);
        _cleanup_(freep) char *reason = NULL;
        CheckResult result;
        HostCheck check;
        bool is_hopeless, is_changed;

        if (!entry)
                return;
        /* A failing unit whose result was reset stays failing until a new probe has a result. */
        if (check_result_read(host->checks_directory, checked->node.key, &result) == 0 &&
            result.verdict == CHECK_STARTING && entry->unit.check == HOST_CHECK_FAILING &&
            result.n_restarts == checked->n_restarts &&
            check_of(host, CHECK_FAILING) == HOST_CHECK_FAILING)
                return;
        check = check_of(host, result.verdict);
        if (checked->is_podmans && check != HOST_CHECK_FAILING &&
            !has_passed(host, checked->node.key))
                check = check_is_spared(host->checks_directory, host->link_directory,
                                        checked->node.key)
                                ? HOST_CHECK_SPARED
                                : HOST_CHECK_PENDING;
        is_hopeless = check == HOST_CHECK_FAILING && result.verdict == CHECK_HOPELESS;
        if (check == HOST_CHECK_FAILING)
                reason = text_format(HEALTH_CHECK_REASON "%s", result.text);
        is_changed = check != entry->unit.check || is_hopeless != entry->unit.is_hopeless ||
                     !streq_optional(reason, checked->reason);

        entry->unit.check = check;
        /* Count the restarts: the unit may recover before we report it, and a rollout must know. */
        if (result.n_restarts > checked->n_restarts) {
                const uint32_t n_new = result.n_restarts - checked->n_restarts;

                entry->unit.n_auto_restarts += n_new;
                host->base.n_auto_restarts += n_new;
                host_facts_add_check_restarts(&host->base, entry, n_new);
                is_changed = true;
        }
        checked->n_restarts = result.n_restarts;
        if (checked->early_active && has_passed(host, checked->node.key))
                end_early_start(host, checked, entry);
        entry->unit.is_hopeless = is_hopeless;
        if (!is_changed)
                return;
        free(checked->reason);
        checked->reason = TAKE(reason);
        /* A new unit is reported once its states are known. */
        if (*entry->unit.load)
                host_entry_changed(&host->base, entry);
}

void systemd_checks_read(HostSystemd *host, const char *name) {
        CheckedUnit *checked = checked_find(host, name);

        if (checked)
                checked_read(host, checked);
}

static void write_address(const HostSystemd *host) {
        char path[PATH_MAX];

        if (host->address[0] != '\0')
                (void)file_write(check_path(host->checks_directory, "", check_address_name, path),
                                 host->address, strlen(host->address), 0644);
}

static void on_file(DirectoryWatch *watch, const char *name);

static void checks_watch(HostSystemd *host) {
        int r;

        (void)mkdir(host->checks_directory, 0755);
        write_address(host);
        r = directory_watch_start(&host->checks->watch, host->base.loop, host->checks_directory,
                                  on_file);
        if (r < 0)
                log_line(
                        LOG_WARNING,
                        "Cannot watch %s: %s; failing health checks are not reported until the next unit with a check is loaded",
                        host->checks_directory, strerror(-r));
}

static void on_file(DirectoryWatch *watch, const char *name) {
        HostSystemd *host = container_of(watch, SystemdChecks, watch)->host;

        if (name && !streq(name, check_running_name)) {
                systemd_checks_read(host, name);
                return;
        }
        if (!name)
                checks_watch(host);
        FOREACH_IN_MAP (CheckedUnit, checked, &host->checks->units, node)
                checked_read(host, checked);
}

const char *systemd_checks_reason(const Host *base, const char *name) {
        const CheckedUnit *checked = checked_find(systemd_of(base), name);

        return checked && checked->reason ? checked->reason : HEALTH_CHECK_REASON "out of memory";
}

uint32_t systemd_checks_count_restarts(HostSystemd *host, const char *name) {
        const CheckedUnit *checked = checked_find(host, name);

        systemd_checks_read(host, name);
        return checked ? checked->n_restarts : 0;
}

char *systemd_checks_last_failure(const Host *base, const char *name) {
        const HostSystemd *host = systemd_of(base);
        CheckResult result;

        if (!checked_find(host, name) ||
            check_result_read(host->checks_directory, name, &result) < 0 || !*result.text)
                return NULL;
        return strdup(result.text);
}

void systemd_checks_reset(HostSystemd *host, const char *name, bool has_result) {
        char path[PATH_MAX];

        if (!checked_find(host, name))
                return;
        (void)unlink(check_path(host->checks_directory, check_pause_folder, name, path));
        if (!has_result)
                (void)unlink(check_path(host->checks_directory, "", name, path));
        systemd_checks_read(host, name);
}

/* Rewrites the result file, so that fleet-health reads the check again. A passing result is reset to
 * CHECK_STARTING, a failing one only with `resets_failure`. Returns false if the unit has no check. */
static bool renew_result(HostSystemd *host, const char *name, bool resets_failure) {
        CheckedUnit *checked = checked_find(host, name);
        CheckResult result;

        if (!checked || check_result_read(host->checks_directory, name, &result) < 0)
                return checked;
        if (result.verdict == CHECK_PASSING || resets_failure)
                result = (CheckResult){ CHECK_STARTING, result.n_restarts };
        (void)check_result_write(host->checks_directory, name, &result);
        checked_read(host, checked);
        return true;
}

void systemd_checks_renew(Host *base, const char *name) {
        (void)renew_result(systemd_of(base), name, false);
}

int systemd_checks_set_domain(Host *base, const char *name, bool is_on) {
        const char *directory = systemd_of(base)->checks_directory;
        char path[PATH_MAX], folder[PATH_MAX];
        QuadletName room;

        if (!directory)
                return 0;
        (void)check_path(directory, check_domain_folder, quadlet_service(name, &room), path);
        if (!is_on) {
                (void)unlink(path);
                return 0;
        }
        (void)mkdir(directory, 0755);
        (void)mkdir(check_path(directory, check_domain_folder, "", folder), 0755);
        return file_write(path, "", 0, 0644);
}

bool systemd_checks_forget(HostSystemd *host, const char *name) {
        return renew_result(host, name, true);
}

static void on_time_limit(SystemdOp *op, sd_bus_message *reply) {
        const uint64_t now_us = loop_now_us(systemd_of_op(op)->base.loop);
        uint64_t limit_us = UINT64_MAX;

        (void)systemd_read_value(reply, "t", &limit_us);
        op->proof_until_us = limit_us < UINT64_MAX - now_us ? now_us + limit_us : UINT64_MAX;
        op->proof.fn(&op->proof);
}

void systemd_checks_await(SystemdOp *op, void (*poll)(LoopTimer *timer)) {
        op->proof.fn = poll;
        systemd_op_get(op, NULL, "TimeoutStartUSec", on_time_limit);
}

CheckVerdict systemd_checks_verdict(HostSystemd *host, const char *name) {
        CheckResult result;

        (void)check_result_read(host->checks_directory, name, &result);
        return result.verdict;
}

void host_systemd_set_address(Host *base, const char *address) {
        HostSystemd *host = systemd_of(base);

        if (!*address || streq(address, host->address))
                return;
        (void)snprintf(host->address, sizeof(host->address), "%s", address);
        if (host->checks)
                write_address(host);
}

/* Adding and removing the checks of units */

/* Reads the kind of check from the drop-in, which must exist. Call checked_add() first. */
static int checked_read_spec(HostSystemd *host, const char *name) {
        _cleanup_(check_spec_done) CheckSpec spec = { 0 };
        const int r = check_spec_read(host->link_directory, name, &spec);
        CheckedUnit *checked = checked_find(host, name);

        if (r < 0)
                return r == -ENOMEM ? r : 0;
        checked->is_active_early = spec.is_active_early;
        checked->is_podmans = spec.check.kind == HEALTH_CHECK_PODMAN;
        checked_read(host, checked);
        return 0;
}

static int checked_add(HostSystemd *host, const char *name) {
        CheckedUnit *checked = checked_find(host, name);

        if (!host->checks) {
                host->checks = calloc(1, sizeof(SystemdChecks));
                if (!host->checks)
                        return -ENOMEM;
                host->checks->host = host;
                host->checks->units = hash_map_make(host->base.units.seed);
        }
        if (!host->checks->watch.is_on)
                checks_watch(host);
        if (!checked) {
                checked = hash_map_put_new(&host->checks->units, name, sizeof(CheckedUnit));
                if (!checked)
                        return -ENOMEM;
                /* So that the first read does not count restarts from before this daemon as new. */
                checked->n_restarts = UINT32_MAX;
        }
        checked_read(host, checked);
        return 0;
}

static void checked_free(SystemdChecks *checks, CheckedUnit *checked) {
        hash_map_remove(&checks->units, &checked->node);
        free(checked->reason);
        free(checked);
}

void systemd_checks_clear(HostSystemd *host) {
        if (!host->checks)
                return;
        FOREACH_IN_MAP_SAFE (CheckedUnit, checked, &host->checks->units, node)
                checked_free(host->checks, checked);
        hash_map_done(&host->checks->units);
        directory_watch_stop(&host->checks->watch);
        free(TAKE(host->checks));
}

static int checks_unbind(HostSystemd *host, const char *name) {
        CheckedUnit *checked = checked_find(host, name);
        HostEntry *entry = host_entry_find(&host->base, name);
        int r = drop_in_remove(host->link_directory, name, check_drop_in_name);
        char path[PATH_MAX];

        if (r < 0 || !checked)
                return r < 0 ? r : 0;

        systemd_checks_reset(host, name, false);
        (void)unlink(check_path(host->checks_directory, check_passed_folder, name, path));
        (void)unlink(check_path(host->checks_directory, check_spared_folder, name, path));
        (void)unlink(check_path(host->checks_directory, check_domain_folder, name, path));
        (void)unlink(check_path(host->checks_directory, check_output_folder, name, path));
        (void)unlink(check_path(host->link_directory, check_companion_prefix, name, path));
        if (entry) {
                entry->unit.check = HOST_CHECK_NONE;
                end_early_start(host, checked, entry);
        }
        checked_free(host->checks, checked);
        if (host->checks->units.n_nodes == 0)
                systemd_checks_clear(host);
        return 0;
}

int systemd_checks_bind(HostSystemd *host, const char *name, const char *text) {
        _cleanup_(buf_done) Buf drop_in = buf_make(UNIT_FILE_MAX_BYTES);
        int r = text ? check_print_drop_in(name, text, &drop_in, NULL) : 0;

        if (r < 0)
                return r;
        if (drop_in.n_bytes == 0)
                return checks_unbind(host, name);
        if (!host->checks_directory)
                return -ENOTDIR;
        r = checked_add(host, name);
        if (r >= 0)
                r = drop_in_set(host->link_directory, name, check_drop_in_name, drop_in.data);
        if (r >= 0)
                r = checked_read_spec(host, name);
        if (r >= 0)
                systemd_checks_renew(&host->base, name);
        return r;
}

/* fleet 2.4.0 gave a container with HealthCmd= no drop-in. */
static void adopt_container(HostSystemd *host, const char *name) {
        _cleanup_(buf_done) Buf drop_in = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(freep) char *text = NULL;

        if (!host_origin_of(&host->base, name) ||
            drop_in_exists(host->link_directory, name, check_drop_in_name) ||
            unit_directory_read(&host->directory, name, &text, NULL) < 0 ||
            check_print_drop_in(name, text, &drop_in, NULL) < 0 || drop_in.n_bytes == 0)
                return;
        check_spare(host->checks_directory, host->link_directory, name);
        (void)unit_directory_set_stale(&host->directory, true);
        (void)systemd_checks_bind(host, name, text);
}

void systemd_checks_adopt_containers(HostSystemd *host) {
        if (!host->checks_directory)
                return;
        FOREACH_IN_MAP (HostEntry, entry, &host->base.units, unit.node)
                adopt_container(host, entry->unit.name);
}

/* fleet-health learns of a service when that starts, or when it starts itself. */
void systemd_checks_connect(HostSystemd *host) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        char path[PATH_MAX];

        if (!host->checks)
                return;
        FOREACH_IN_MAP (const CheckedUnit, checked, &host->checks->units, node) {
                const HostUnit *unit = host_entry_unit(&host->base, checked->node.key);

                if (!unit || unit->check != HOST_CHECK_SPARED ||
                    access(check_path(host->checks_directory, "", unit->name, path), F_OK) == 0)
                        continue;
                if (systemd_manager_call(host, &call, "RestartUnit", "ss", "fleet-health.service",
                                         "fail") >= 0)
                        (void)sd_bus_send(host->bus, call, NULL);
                return;
        }
}

int systemd_checks_admit(const char *name, const char *text, Diag *why) {
        _cleanup_(buf_done) Buf drop_in = buf_make(UNIT_FILE_MAX_BYTES);

        return check_print_drop_in(name, text, &drop_in, why) == -EINVAL ? HOST_E_LOAD : 0;
}

int systemd_checks_adopt(HostSystemd *host) {
        int r = 0;

        if (!host->checks_directory || access(host->checks_directory, F_OK) < 0)
                return 0;
        FOREACH_IN_MAP (HostEntry, entry, &host->base.units, unit.node)
                if (r == 0 &&
                    drop_in_exists(host->link_directory, entry->unit.name, check_drop_in_name))
                        r = checked_add(host, entry->unit.name)
                                    ?: checked_read_spec(host, entry->unit.name);
        return r;
}
