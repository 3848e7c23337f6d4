/* SPDX-License-Identifier: Apache-2.0 */

/* Reading the states of units with ListUnitsByNames: one call for many units, one call at a time.
 * Adopted and newly loaded units get their states this way, and so do all units after a reload;
 * everything else arrives by signals, of which the end of a run is confirmed here. The call makes
 * systemd load a unit that it does not have, which tells whether it can use the file. A unit that is
 * missing in the answer keeps its states.
 *
 * A unit that is requested again while it is being read is read again. If a call for several units
 * fails, it is repeated for each alone. If it times out, or systemd lacks a resource even for a
 * single unit, the connection is dropped, because no state can then be trusted.
 */

#include <assert.h>

#include "lib/base/collections/foreach.h"
#include "lib/host/systemd/state.h"
#include "lib/host/systemd/steps.h"
#include "lib/unit/unit-name.h"

bool systemd_name_can_be_loaded(const char *name) {
        const char *suffix = strrchr(name, '.');

        return suffix && !unit_name_is_template(name) &&
               !STREQ_ANY(suffix, ".busname", ".snapshot");
}

static void refresh_add(HostSystemd *host, SystemdUnit *unit) {
        list_remove(&unit->refresh);
        list_append(&host->refresh_wanted, &unit->refresh);
        loop_defer(host->base.loop, &host->flush);
}

void systemd_refresh_unit(HostSystemd *host, SystemdUnit *unit) {
        assert(!unit->base.unit.is_gone);

        if (!systemd_name_can_be_loaded(unit->base.unit.name))
                return;

        unit->is_refresh_alone = false;
        refresh_add(host, unit);
}

void systemd_refresh_all(HostSystemd *host) {
        FOREACH_IN_MAP (SystemdUnit, unit, &host->base.units, base.unit.node)
                systemd_refresh_unit(host, unit);
}

static void read_states(HostSystemd *host, sd_bus_message *reply) {
        const char *name, *load, *active, *sub;
        uint32_t job;
        int r = sd_bus_message_enter_container(reply, 'a', "(ssssssouso)");

        while (r > 0 && (r = sd_bus_message_read(reply, "(ssssssouso)", &name, NULL, &load, &active,
                                                 &sub, NULL, NULL, &job, NULL, NULL)) > 0) {
                HostEntry *entry = host_entry_find(&host->base, name);
                HostPhase former;

                if (!entry)
                        continue;
                /* By CollectMode=, systemd may have unloaded it and forgotten its failure. */
                if (entry->unit.may_restart && streq(active, "inactive"))
                        active = sub = NULL;
                former = host_unit_phase(&entry->unit);
                systemd_set_states(host, entry, load, active, sub);
                systemd_facts_miss(host, entry, former);
                systemd_note_job(
                        host, entry,
                        job != 0 && (entry->unit.has_job || systemd_unit_is_down(&entry->unit)));
        }
}

static void on_reply(HostSystemd *host, sd_bus_message *reply) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);
        bool is_shared = host->n_refreshing > 1;
        List done = { 0 };
        ListNode *node;

        if (systemd_error_is_timeout(error) ||
            (error && !is_shared && systemd_error_is_lack(error))) {
                systemd_disconnect(host);
                return;
        }

        list_splice(&done, &host->refresh_running);
        if (!error)
                read_states(host, reply);
        while ((node = list_pop(&done))) {
                SystemdUnit *unit = container_of(node, SystemdUnit, refresh);
                SystemdOp *op = systemd_op_find(host, unit->base.unit.name);

                unit->is_refresh_alone = error && is_shared;
                if (unit->is_refresh_alone) {
                        refresh_add(host, unit);
                        continue;
                }
                if (unit->base.unit.may_restart)
                        host_entry_changed(&host->base, &unit->base);
                unit->base.unit.may_restart = false;
                if (op && op->on_refreshed)
                        TAKE(op->on_refreshed)(op, error);
        }

        if (list_is_empty(&host->refresh_wanted))
                host->on_refreshed(host);
        else
                loop_defer(host->base.loop, &host->flush);
}

static void refresh_gather(HostSystemd *host) {
        ListNode *node;

        host->n_refreshing = 0;
        while (host->n_refreshing < SYSTEMD_BATCH_MAX &&
               (node = list_first(&host->refresh_wanted))) {
                bool is_alone = container_of(node, SystemdUnit, refresh)->is_refresh_alone;

                if (is_alone && host->n_refreshing > 0)
                        return;
                list_remove(node);
                list_append(&host->refresh_running, node);
                host->n_refreshing++;
                if (is_alone)
                        return;
        }
}

static int refresh_send(HostSystemd *host) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r = systemd_manager_call(host, &call, "ListUnitsByNames", "");

        if (r >= 0)
                r = sd_bus_message_open_container(call, 'a', "s");
        FOREACH_IN_LIST (SystemdUnit, unit, &host->refresh_running, refresh)
                if (r >= 0)
                        r = sd_bus_message_append_basic(call, 's', unit->base.unit.name);
        if (r >= 0)
                r = sd_bus_message_close_container(call);
        return r < 0 ? r
                     : systemd_call_send(host, &host->refresh_call, call, SYSTEMD_CALL_TIMEOUT_US,
                                         on_reply);
}

void systemd_refresh_flush(HostSystemd *host) {
        if (host->refresh_call.slot || list_is_empty(&host->refresh_wanted))
                return;

        refresh_gather(host);
        if (refresh_send(host) < 0)
                systemd_disconnect(host);
}

void systemd_refresh_clear(HostSystemd *host) {
        while (list_pop(&host->refresh_wanted))
                ;
        while (list_pop(&host->refresh_running))
                ;
        systemd_call_drop(&host->refresh_call);
}
