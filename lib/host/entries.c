/* SPDX-License-Identifier: Apache-2.0 */

/* Changed units are collected and reported once per turn, always before a request that ended
 * because of the change. A vanished unit stays in memory until that was reported. No callback of
 * the host's user ever runs from the stack of a backend. */

#include <assert.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/collections/pool.h"
#include "lib/host/facts.h"
#include "lib/host/files/origin.h"
#include "lib/host/front.h"

HostEntry *host_entry_find(const Host *host, const char *name) {
        return container_of_optional(hash_map_get(&host->units, name), HostEntry, unit.node);
}

int host_entry_add(Host *host, const char *name, HostEntry **ret_entry) {
        size_t name_bytes = strlen(name) + 1;
        HostEntry *entry;
        int r;

        /* The name is stored right after the entry, which saves a second allocation. */
        entry = pool_allocate(host->vtable->entry_bytes + name_bytes);
        if (!entry)
                return -ENOMEM;

        entry->unit.name = memcpy((char *)entry + host->vtable->entry_bytes, name, name_bytes);
        entry->unit.load = entry->unit.active = entry->unit.sub = "";
        r = hash_map_put(&host->units, &entry->unit.node, entry->unit.name);
        if (r < 0) {
                pool_release(entry);
                return r;
        }

        *ret_entry = entry;
        return 0;
}

void host_entry_changed(Host *host, HostEntry *entry) {
        if (host->is_closing)
                return;

        list_append_once(&host->changed, &entry->changed);
        loop_defer(host->loop, &host->report);
}

static bool state_assign(const char **slot, const char *state) {
        if (!state || streq(*slot, state))
                return false;

        *slot = state;
        return true;
}

bool host_unit_is_restarting(const HostUnit *unit) {
        return begins_with(unit->sub, "auto-restart"); /* systemd 254 adds "auto-restart-queued" */
}

void host_entry_set_states(Host *host, HostEntry *entry, const char *load, const char *active,
                           const char *sub) {
        bool was_restarting = host_unit_is_restarting(&entry->unit);
        const HostPhase former = host_unit_phase(&entry->unit);
        bool is_changed = false;

        assert(!entry->unit.is_gone);

        if (state_assign(&entry->unit.active, active)) {
                is_changed = true;
                entry->unit.has_timed_out = false;
                entry->unit.has_finished = former == HOST_PHASE_RUNNING &&
                                           streq(active, "inactive") &&
                                           !entry->unit.was_interrupted;
                entry->unit.is_restart_queued = was_restarting && entry->unit.has_job &&
                                                streq(active, "inactive");
                if (STREQ_ANY(active, "activating", "active"))
                        entry->unit.was_interrupted = entry->unit.was_stopped =
                                entry->unit.has_job = false;
        }
        is_changed |= state_assign(&entry->unit.sub, sub);
        if (STREQ_ANY(entry->unit.active, "activating", "active"))
                entry->unit.was_active = streq(entry->unit.active, "active");
        if (!was_restarting && host_unit_is_restarting(&entry->unit)) {
                entry->unit.n_auto_restarts++;
                host->n_auto_restarts++;
        }
        if (is_changed) {
                entry->unit.may_restart = false;
                host_facts_follow(host, entry, former);
        }
        is_changed |= state_assign(&entry->unit.load, load);
        if (is_changed)
                host_entry_changed(host, entry);
}

void host_note_cancelled_job(Host *host, const char *name) {
        HostEntry *entry = host_entry_find(host, name);

        if (entry && streq(entry->unit.active, "activating"))
                entry->unit.was_interrupted = entry->unit.was_stopped = true;
}

static void host_relations_done(HostRelations *relations) {
        for (HostRelation i = 0; i < _HOST_RELATION_MAX; i++)
                free(TAKE(relations->names[i]));
}

void host_unit_forget_relations(HostUnit *unit) {
        if (unit->relations)
                host_relations_done(unit->relations);
        free(TAKE(unit->relations));
}

void host_entry_set_relations(Host *host, HostEntry *entry, HostRelations *relations) {
        HostUnit *unit = &entry->unit;
        bool is_changed = false, has_any = false;

        for (HostRelation i = 0; i < _HOST_RELATION_MAX; i++) {
                is_changed |= !streq(host_unit_related(unit, i) ?: "", relations->names[i] ?: "");
                has_any |= relations->names[i] != NULL;
        }
        if (is_changed) {
                host_unit_forget_relations(unit);
                unit->relations = has_any ? calloc(1, sizeof(*relations)) : NULL;
                for (HostRelation i = 0; unit->relations && i < _HOST_RELATION_MAX; i++)
                        unit->relations->names[i] = TAKE(relations->names[i]);
                host_entry_changed(host, entry);
        }
        host_relations_done(relations);
}

void host_entry_remove(Host *host, HostEntry *entry) {
        assert(!entry->unit.is_gone);

        hash_map_remove(&host->units, &entry->unit.node);
        host->vtable->forget(host, entry);

        entry->unit.is_gone = true;
        entry->unit.load = entry->unit.active = entry->unit.sub = "";
        entry->unit.hash[0] = '\0';
        entry->unit.check = HOST_CHECK_NONE;
        host_facts_done(&entry->unit);
        host_unit_forget_relations(&entry->unit);
        host_entry_changed(host, entry);
        if (!list_node_is_linked(&entry->changed))
                pool_release(entry);
}

void host_report_changes(Host *host) {
        ListNode *node;

        /* Report nothing while the view is incomplete; changes follow once the host is ready. */
        if (!host->is_ready && !host->is_closing)
                return;

        while ((node = list_pop(&host->changed))) {
                HostEntry *entry = container_of(node, HostEntry, changed);
                HostOrigin *origin = host_origin_of(host, entry->unit.name);

                if (!host->is_closing)
                        host->listener.on_unit(origin ? host_origin_show(host, origin)
                                                      : &entry->unit,
                                               host->listener.userdata);
                if (entry->unit.is_gone)
                        pool_release(entry);
        }
}

void host_on_report(LoopDeferred *deferred) {
        Host *host = container_of(deferred, Host, report);

        host_report_changes(host);
        if (host->is_closing || host->is_ready == host->is_ready_reported)
                return;

        /* Quadlet units that an earlier daemon only prepared have no entry. */
        if (host->is_ready)
                FOREACH_IN_MAP (HostOrigin, origin, &host->origins, unit.node)
                        host->listener.on_unit(host_origin_show(host, origin),
                                               host->listener.userdata);
        host->is_ready_reported = host->is_ready;
        host->listener.on_ready(host->is_ready, host->lost_why, host->listener.userdata);
}

void host_set_ready(Host *host, bool is_ready, const char *why) {
        assert(is_ready == !why);

        host->is_ready = is_ready;
        host->lost_why = why;
        if (!host->is_closing)
                loop_defer(host->loop, &host->report);
}
