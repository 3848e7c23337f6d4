/* SPDX-License-Identifier: Apache-2.0 */

/* podman creates a network or volume once, and never changes it. A machine removes a network when the
 * last unit that names it has left, and keeps a volume. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/difference.h"
#include "fleetctl/plan/intent.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/model/job-state.h"
#include "lib/unit/data/data.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/span.h"
#include "lib/unit/unit-name.h"

static char *name_in_podman(const UnitFile *file, const char *unit) {
        char *name = NULL;

        if (quadlet_kind(unit) == QUADLET_VOLUME && !unit_name_is_template(unit))
                must(unit_data_resolve_volume(file, unit, &name));
        else
                must(quadlet_get(file, quadlet_section(quadlet_kind(unit)),
                                 quadlet_kind(unit) == QUADLET_VOLUME ? "VolumeName"
                                                                      : "NetworkName",
                                 &name));
        return name ?: xformat("systemd-%.*s", (int)(strrchr(unit, '.') - unit), unit);
}

static bool keeps_name(const Unit *old, const Change *change) {
        _cleanup_(freep) char *before = name_in_podman(old->options, old->name),
                              *after = name_in_podman(change->file, change->name);

        return streq(before, after);
}

/* An option that differs and decides how it behaves, or NULL. */
static const char *find_changed(const Unit *old, const Change *change) {
        _cleanup_(difference_done) Difference difference = { 0 };

        if (span_is_set(old->options) != span_is_set(change->file))
                return "Span";
        difference_find(old->options, change->file, &difference);
        FOREACH_IN_ARRAY (const DifferentLine, line, difference.lines, difference.n_lines)
                if (streq(line->option->section, quadlet_section(quadlet_kind(old->name))) &&
                    !STREQ_ANY(line->option->name, "Label", "ServiceName", "NetworkName",
                               "VolumeName", "NetworkDeleteOnStop"))
                        return line->option->name;
        return NULL;
}

static bool uses(const Unit *unit, const char *network) {
        _cleanup_(strlist_done) StrList named = { 0 };

        if (!unit->options || unit_desired(unit) == JOB_STATE_INACTIVE)
                return false;
        xstrlist_add(&named, unit->name);
        check_oom(quadlet_named(unit->options, unit->name, &named));
        for (size_t i = 0; i < named.n_items; i++)
                if (streq(named.items[i], network) ||
                    streq(service_name(named.items[i]).text, network))
                        return true;
        return false;
}

/* The units that use it may be in any folder. */
static void check_network(Client *client, const Unit *old, const Change *change, const char *option,
                          StrList *ret_faults) {
        _cleanup_(snapshot_done) Snapshot cluster = { 0 };
        _cleanup_(strlist_done) StrList users = { 0 };
        _cleanup_(freep) char *names = NULL;
        Diag diag = { 0 };

        if (snapshot_read(client, NULL, &cluster, &diag) < 0) {
                faults_add(ret_faults, "Error reading the cluster", "%s", diag.message);
                return;
        }
        FOREACH_IN_ARRAY (const Unit, unit, cluster.units.units, cluster.units.n_units)
                if (uses(unit, old->name))
                        xstrlist_add(&users, unit->name);
        if (users.n_items == 0)
                return;
        names = must_have(strlist_join(&users, " "));
        faults_add(
                ret_faults, change->path ?: change->name,
                "the change of %s= would have no effect, since podman cannot change a network that is in use. This stops its units, and keeps their volumes; run it first: fleetctl unload %s",
                option, names);
}

static void check_change(Client *client, const Unit *old, const Change *change,
                         StrList *ret_faults) {
        const char *option = old->options ? find_changed(old, change) : NULL;

        if (streq_optional(option, "Span") && streq(old->name, change->name))
                faults_add(ret_faults, change->path ?: change->name, "%s", span_is_fixed);
        else if (option && quadlet_kind(old->name) == QUADLET_NETWORK)
                check_network(client, old, change, option, ret_faults);
        else if (option && keeps_name(old, change))
                faults_add(
                        ret_faults, change->path ?: change->name,
                        "the change of %s= would have no effect, since podman cannot change a volume: give it another VolumeName=, or another name in its Compose file. If no machine has that volume, first run: fleetctl destroy %s",
                        option, old->name);
}

/* Is `old` the same network or volume, in a file that has left the set's folder? */
static bool is_renamed(const Intent *intent, const Unit *old, const Change *change) {
        return old->options && quadlet_kind(old->name) == quadlet_kind(change->name) &&
               intent->set && *intent->set && streq_optional(old->set, intent->set) &&
               !folder_find(&intent->folder, old->name) && keeps_name(old, change);
}

static bool spans(const Unit *unit) {
        return quadlet_kind(unit->name) == QUADLET_NETWORK && unit->options &&
               span_is_set(unit->options);
}

/* The containers would keep running, and fail at their next start. `spared` are no users afterwards. */
static void check_users(Client *client, const StrList *networks, const StrList *spared,
                        StrList *ret_faults) {
        _cleanup_(snapshot_done) Snapshot cluster = { 0 };
        Diag diag = { 0 };

        if (networks->n_items > 0 && snapshot_read(client, NULL, &cluster, &diag) < 0) {
                faults_add(ret_faults, "Error reading the cluster", "%s", diag.message);
                return;
        }
        FOREACH_IN_ARRAY (char *, network, networks->items, networks->n_items)
                FOREACH_IN_ARRAY (const Unit, unit, cluster.units.units, cluster.units.n_units)
                        if (uses(unit, *network) && !strlist_has(spared, unit->name))
                                faults_add(
                                        ret_faults, *network,
                                        "%s could not start again without it: destroy that too, or first take it out of this network",
                                        unit->name);
}

void resources_check_destroyed(Client *client, const Unit *units, size_t n_units,
                               StrList *ret_faults) {
        _cleanup_(strlist_done) StrList networks = { 0 }, spared = { 0 };

        FOREACH_IN_ARRAY (const Unit, unit, units, n_units) {
                xstrlist_add(&spared, unit->name);
                if (spans(unit))
                        xstrlist_add(&networks, unit->name);
        }
        check_users(client, &networks, &spared, ret_faults);
}

/* changes_find() has checked the folder's own units. */
void resources_check_pruned(Client *client, const Changes *changes, StrList *ret_faults) {
        _cleanup_(strlist_done) StrList networks = { 0 }, spared = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                xstrlist_add(&spared, change->name);
                if (change->kind == CHANGE_PRUNE && spans(change->current))
                        xstrlist_add(&networks, change->name);
        }
        check_users(client, &networks, &spared, ret_faults);
}

void resources_check(Client *client, const Intent *intent, StrList *ret_faults) {
        const Page *units = &intent->cluster.units;

        resources_check_pruned(client, &intent->changes, ret_faults);
        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items) {
                const QuadletKind kind = quadlet_kind(change->name);

                if ((kind != QUADLET_NETWORK && kind != QUADLET_VOLUME) || !change->file ||
                    !change_brings_content(change))
                        continue;
                if (change->current)
                        check_change(client, change->current, change, ret_faults);
                FOREACH_IN_ARRAY (const Unit, old, units->units, units->n_units)
                        if (is_renamed(intent, old, change))
                                check_change(client, old, change, ret_faults);
        }
}
