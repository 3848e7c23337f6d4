/* SPDX-License-Identifier: Apache-2.0 */

/* systemd's signals.
 *
 * One filter sees every signal. On the private socket, that is every signal about every unit of the
 * machine, so the order of the checks matters: first path or member, by comparing bytes of the
 * header, then the unit's name in the map; only signals about our units are parsed. There is no
 * match rule per unit. On a message bus, four rules subscribe to the same signals. A fifth
 * watches systemd's own connection: when that appears or vanishes (a re-execution, a restarted
 * bus), signals may have been lost, so we treat it as a lost connection.
 *
 *   JobNew             a unit that is down has got a job
 *   JobRemoved         a job has ended: job.c, names.c
 *   PropertiesChanged  ActiveState and SubState of a unit, and its facts: facts.c
 *   Reloading          any reload may change LoadState: all states are read again
 */

#include "lib/base/system/keyring.h"
#include "lib/host/systemd/steps.h"
#include "lib/unit/active-state.h"
#include "lib/unit/unit-name.h"

static const char properties_interface[] = "org.freedesktop.DBus.Properties";

static const char *const match_rules[] = {
        "type='signal',sender='org.freedesktop.systemd1',path='/org/freedesktop/systemd1',"
        "interface='org.freedesktop.systemd1.Manager',member='JobNew'",
        "type='signal',sender='org.freedesktop.systemd1',path='/org/freedesktop/systemd1',"
        "interface='org.freedesktop.systemd1.Manager',member='JobRemoved'",
        "type='signal',sender='org.freedesktop.systemd1',path='/org/freedesktop/systemd1',"
        "interface='org.freedesktop.systemd1.Manager',member='Reloading'",
        "type='signal',sender='org.freedesktop.systemd1',path_namespace='/org/freedesktop/systemd1/unit',"
        "interface='org.freedesktop.DBus.Properties',member='PropertiesChanged'",
        "type='signal',sender='org.freedesktop.DBus',path='/org/freedesktop/DBus',"
        "interface='org.freedesktop.DBus',member='NameOwnerChanged',arg0='org.freedesktop.systemd1'",
};

/* Decodes the unit name from an object path, in which "_2e" is a '.' (sd_bus_path_encode(3)). Does
 * not allocate, because it runs for every signal of the machine. Returns false if the path is not a
 * unit's or the name is too long to be ours. */
static bool unit_name_from_path(const char *path, char ret_name[UNIT_NAME_MAX_BYTES + 1]) {
        size_t n_prefix = sizeof(systemd_unit_path) - 1, n = 0;

        if (strncmp(path, systemd_unit_path, n_prefix) != 0 || path[n_prefix] != '/')
                return false;

        for (const char *c = path + n_prefix + 1; *c; c++) {
                uint8_t decoded = (uint8_t)*c;

                if (n >= UNIT_NAME_MAX_BYTES)
                        return false;
                if (*c == '_') {
                        if (!keyring_hex_decode(c + 1, 1, &decoded))
                                return false;
                        c += 2;
                }
                ret_name[n++] = (char)decoded;
        }

        ret_name[n] = '\0';
        return n > 0;
}

/* Notes whether a job is stopping the unit. A unit that goes down by itself has no job. */
static void note_job(const HostSystemd *host, HostUnit *unit, const char *active,
                     sd_bus_message *signal) {
        if (!STREQ_ANY(active, "deactivating", "inactive", "failed"))
                return;
        unit->has_job = systemd_read_job(signal) != 0;
        unit->was_stopped |= unit->has_job && (active_state_is_up(unit->active) ||
                                               systemd_checks_is_starting(host, unit->name));
}

/* systemd signals "failed" or "inactive" even on its way to "auto-restart". It answers no call in
 * between, so the state that it lists is one that lasts. Only a stop by fleet rules out a restart: a
 * unit may also crash during another job, such as a reload. */
static void confirm_end(HostSystemd *host, HostEntry *entry, HostPhase former) {
        HostUnit *unit = &entry->unit;

        if (!host_run_has_ended(unit, former) || host_unit_is_restarting(unit) ||
            (unit->was_stopped && systemd_op_find(host, unit->name)) ||
            !streq_optional(strrchr(unit->name, '.'), ".service"))
                return;
        unit->may_restart = true;
        systemd_refresh_unit(host, container_of(entry, SystemdUnit, base));
}

static void on_properties_changed(HostSystemd *host, sd_bus_message *signal) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *own = TAKE(host->own_signal);
        char name[UNIT_NAME_MAX_BYTES + 1];
        const char *interface, *active = NULL, *sub = NULL;
        const SystemdProperty wanted[] = { { "ActiveState", "s", &active },
                                           { "SubState", "s", &sub } };
        HostEntry *entry;
        SystemdBefore before;

        if (!unit_name_from_path(sd_bus_message_get_path(signal), name))
                return;
        entry = host_entry_find(&host->base, name);
        if ((!entry && !streq(name, systemd_resolver)) ||
            sd_bus_message_read_basic(signal, 's', &interface) <= 0)
                return;
        /* The signal for the unit's type comes first. Keep it unparsed: most changes do not need it. */
        if (!streq(interface, systemd_unit_interface)) {
                host->own_signal = sd_bus_message_ref(signal);
                return;
        }
        if (systemd_read_properties(signal, wanted, ELEMENTSOF(wanted)) < 0)
                return;
        if (!entry) {
                systemd_names_on_resolver(host, active);
                return;
        }
        if (own && !streq(sd_bus_message_get_path(own), sd_bus_message_get_path(signal)))
                own = sd_bus_message_unref(own);

        /* systemd unloads a unit that has ended. If the file is gone, LoadState changes: read it. */
        if (streq_optional(active, "inactive") && !streq(entry->unit.active, "inactive") &&
            entry->unit.hash[0] == '\0')
                systemd_refresh_unit(host, container_of(entry, SystemdUnit, base));

        /* A socket or another unit has started it. */
        if (streq_optional(sub, "running") && !entry->unit.knows_relations)
                systemd_relations_renew(host, name);

        note_job(host, &entry->unit, active, signal);
        before = systemd_before(&entry->unit);
        systemd_set_states(host, entry, NULL, active, sub);
        systemd_facts_read(host, entry, &before, signal, own);
        confirm_end(host, entry, before.phase);
        if (own && streq_optional(active, "active"))
                systemd_proof_note(host, name, own);
        if (streq_optional(active, "inactive") && systemd_timer_release(host, name))
                entry->unit.has_old_times = true;
        if (STREQ_ANY(active, "inactive", "failed"))
                systemd_stop_on_down(host, name);
}

/* If systemd has to load a unit for a job, it sends no properties before that job runs. */
static void on_job_new(HostSystemd *host, const char *name) {
        HostEntry *entry = host_entry_find(&host->base, name);

        if (entry && streq(entry->unit.active, "inactive") && !systemd_op_find(host, name))
                systemd_note_job(host, entry, true);
}

static void on_manager_signal(HostSystemd *host, sd_bus_message *signal) {
        const char *member = sd_bus_message_get_member(signal), *unit, *result;
        uint32_t id;
        int is_active;

        if (!member)
                return;

        if (streq(member, "JobNew")) {
                if (sd_bus_message_read(signal, "uos", &id, NULL, &unit) >= 0)
                        on_job_new(host, unit);
        } else if (streq(member, "JobRemoved")) {
                if (sd_bus_message_read(signal, "uoss", &id, NULL, &unit, &result) < 0)
                        return;
                systemd_names_on_job(host, unit, result);
                systemd_batch_on_job(host, unit);
                systemd_on_job_removed(host, id, unit, result);
        } else if (streq(member, "Reloading")) {
                if (sd_bus_message_read(signal, "b", &is_active) < 0 || is_active)
                        return;
                host->n_reloads++;
                if (host->connection >= SYSTEMD_CONNECTION_SYNCING)
                        systemd_refresh_all(host);
                /* A reload that we did not request may have changed drop-ins, and thus relations. */
                if (!host->stages[SYSTEMD_STAGE_RELOAD].slot)
                        systemd_relations_renew_all(host);
        }
}

static int on_message(sd_bus_message *message, void *userdata, sd_bus_error *) {
        HostSystemd *host = userdata;
        const char *path = sd_bus_message_get_path(message);

        if (systemd_reply_is_void(host) || !path || !sd_bus_message_is_signal(message, NULL, NULL))
                return 0;

        if (streq(path, systemd_path)) {
                if (sd_bus_message_is_signal(message, systemd_manager_interface, NULL))
                        on_manager_signal(host, message);
        } else if (sd_bus_message_is_signal(message, properties_interface, "PropertiesChanged")) {
                on_properties_changed(host, message);
        } else if (sd_bus_message_is_signal(message, "org.freedesktop.DBus", "NameOwnerChanged")) {
                systemd_disconnect(host);
        }
        return 1;
}

static int on_match_added(sd_bus_message *reply, void *userdata, sd_bus_error *) {
        HostSystemd *host = userdata;

        if (!systemd_reply_is_void(host) && sd_bus_message_is_method_error(reply, NULL))
                systemd_disconnect(host);
        return 0;
}

int systemd_signals_start(HostSystemd *host) {
        int r = sd_bus_add_filter(host->bus, NULL, on_message, host);

        for (size_t i = 0; host->is_bus && i < ELEMENTSOF(match_rules) && r >= 0; i++)
                r = sd_bus_call_method_async(host->bus, NULL, "org.freedesktop.DBus",
                                             "/org/freedesktop/DBus", "org.freedesktop.DBus",
                                             "AddMatch", on_match_added, host, "s", match_rules[i]);
        return r < 0 ? r : 0;
}
