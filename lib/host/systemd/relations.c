/* SPDX-License-Identifier: Apache-2.0 */

/* Reads from systemd how fleet's units depend on each other (HostUnit.relations). Its answer covers
 * every source: a unit's file, the machine's drop-ins, [Install] sections, mounts, slices and Quadlet.
 * A stop also propagates through units that are not fleet's, so the needs of those are followed.
 *
 * Each property takes a call, because GetAll makes systemd search its directories of unit files. There
 * is one call at a time, and none while systemd has many of our jobs, so no start is slowed down. */

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/host/files/origin.h"
#include "lib/host/systemd/state.h"
#include "lib/unit/directive.h"

enum {
        RELATED_MAX_BYTES = 8192, /* of one list, which goes into each report of the unit */
        BUSY_JOBS = 16,
};

static const Directive *next_property(const Directive *previous) {
        return directive_next(previous, DIRECTIVE_STOPS_WITH | DIRECTIVE_AFTER | DIRECTIVE_BEFORE |
                                                DIRECTIVE_UPHOLDS);
}

static HostRelation relation_of(const Directive *directive) {
        if (directive->effects & DIRECTIVE_STOPS_WITH)
                return HOST_NEEDS;
        if (directive->effects & DIRECTIVE_UPHOLDS)
                return HOST_UPHOLDS;
        return directive->effects & DIRECTIVE_AFTER ? HOST_AFTER : HOST_BEFORE;
}

struct SystemdReading {
        StrList waiting;           /* the units with HostUnit.awaits_relations */
        char *name;                /* owned; the unit that is being read, or NULL */
        const Directive *property; /* the one that is being read */
        StrList found[_HOST_RELATION_MAX];
        StrList foreign;   /* the units outside fleet that `name` needs, directly or not */
        size_t n_followed; /* if not 0, `property` is that of foreign.items[n_followed - 1] */
        SystemdCall call;
};

void systemd_relations_renew(HostSystemd *host, const char *name) {
        HostEntry *entry = host_entry_find(&host->base, name);

        if (!entry || entry->unit.awaits_relations || !systemd_name_can_be_loaded(name) ||
            (host->base.units.n_nodes == 1 && !entry->unit.relations))
                return;
        if (!host->reading)
                host->reading = calloc(1, sizeof(*host->reading));
        if (!host->reading || strlist_add(&host->reading->waiting, name) < 0)
                return;
        entry->unit.awaits_relations = entry->unit.knows_relations = true;
        loop_defer(host->base.loop, &host->flush);
}

/* Skips units that are down, because systemd would have to load them again for each call. */
void systemd_relations_renew_all(HostSystemd *host) {
        FOREACH_IN_MAP (HostEntry, entry, &host->base.units, unit.node)
                if (!systemd_unit_is_down(&entry->unit))
                        systemd_relations_renew(host, entry->unit.name);
}

static void forget_unit(SystemdReading *reading) {
        free(TAKE(reading->name));
        reading->property = next_property(NULL);
        strlist_done(&reading->foreign);
        reading->n_followed = 0;
        for (HostRelation i = 0; i < _HOST_RELATION_MAX; i++)
                strlist_done(&reading->found[i]);
}

/* Sorts the names, and joins as many as fit. Returns NULL if there are none, or no memory. */
static char *join_first(const char *unit, StrList *names) {
        StrList first = *names;
        size_t n_bytes = 0;

        strlist_sort(names);
        for (first.n_items = 0; first.n_items < names->n_items; first.n_items++) {
                n_bytes += strlen(names->items[first.n_items]) + 1;
                if (n_bytes > RELATED_MAX_BYTES)
                        break;
        }
        if (first.n_items < names->n_items)
                log_unit(
                        LOG_WARNING, unit,
                        "Only %zu of %zu related units are reported, so an update of the others may restart it twice; group them with a target",
                        first.n_items, names->n_items);
        return first.n_items > 0 ? strlist_join(&first, " ") : NULL;
}

static void end_unit(HostSystemd *host) {
        SystemdReading *reading = host->reading;
        HostEntry *entry = host_entry_find(&host->base, reading->name);
        HostRelations relations = { 0 };

        if (entry) {
                for (HostRelation i = 0; i < _HOST_RELATION_MAX; i++)
                        relations.names[i] = join_first(reading->name, &reading->found[i]);
                host_entry_set_relations(&host->base, entry, &relations);
        }
        forget_unit(reading);
}

static void add_related(HostSystemd *host, HostRelation relation, const char *name) {
        const HostOrigin *origin = host_origin_of(&host->base, name);
        SystemdReading *reading = host->reading;

        if (streq(name, reading->name))
                return;
        if (host_entry_find(&host->base, name))
                (void)strlist_add_once(&reading->found[relation],
                                       origin ? origin->unit.name : name);
        else if (relation == HOST_NEEDS && !systemd_name_is_basic(name))
                (void)strlist_add_once(&reading->foreign, name);
}

/* Returns false if nothing more is to be read for this unit. */
static bool advance(SystemdReading *reading) {
        reading->property = reading->n_followed > 0
                                    ? directive_next(reading->property, DIRECTIVE_STOPS_WITH)
                                    : next_property(reading->property);
        if (!reading->property && reading->n_followed < reading->foreign.n_items) {
                reading->n_followed++;
                reading->property = directive_next(NULL, DIRECTIVE_STOPS_WITH);
        }
        return reading->property;
}

static const char *asked_unit(const SystemdReading *reading) {
        return reading->n_followed > 0 ? reading->foreign.items[reading->n_followed - 1]
                                       : reading->name;
}

static void on_property(HostSystemd *host, sd_bus_message *reply) {
        SystemdReading *reading = host->reading;
        const HostRelation relation = relation_of(reading->property);
        const bool has_names = systemd_enter_strings(reply);
        const char *name;

        while (has_names && sd_bus_message_read_basic(reply, 's', &name) > 0)
                add_related(host, relation, name);
        /* Give up on an error about the unit itself. systemd has Upholds= only since version 249. */
        if (!has_names && relation != HOST_UPHOLDS && reading->n_followed == 0)
                forget_unit(reading);
        else if (!advance(reading))
                end_unit(host);
        loop_defer(host->base.loop, &host->flush);
}

/* Do not ask during a load or unload: the call would make systemd load a file that is changing. */
static bool can_ask(const HostSystemd *host, const char *name) {
        const HostOp *op = host_op_find(&host->base, name);

        return host_entry_find(&host->base, name) &&
               (!op || (op->verb != HOST_VERB_LOAD && op->verb != HOST_VERB_UNLOAD));
}

static void stop_awaiting(HostSystemd *host, const char *name) {
        HostEntry *entry = host_entry_find(&host->base, name);

        if (entry)
                entry->unit.awaits_relations = false;
}

/* Picks the next unit to read, unless the current one can go on. Returns false if none is left. */
static bool choose_unit(HostSystemd *host) {
        SystemdReading *reading = host->reading;

        while (!reading->name || !can_ask(host, reading->name)) {
                forget_unit(reading);
                if (reading->waiting.n_items == 0)
                        return false;
                reading->name = reading->waiting.items[--reading->waiting.n_items];
                stop_awaiting(host, reading->name);
        }
        return true;
}

void systemd_relations_flush(HostSystemd *host) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        SystemdReading *reading = host->reading;

        if (!reading || reading->call.slot || host->n_jobs > BUSY_JOBS)
                return;
        if (!choose_unit(host) ||
            systemd_unit_call(host, &call, asked_unit(reading), systemd_unit_interface,
                              reading->property->name) < 0 ||
            systemd_call_send(host, &reading->call, call, SYSTEMD_CALL_TIMEOUT_US, on_property) < 0)
                systemd_relations_clear(host);
}

void systemd_relations_clear(HostSystemd *host) {
        SystemdReading *reading = TAKE(host->reading);

        if (!reading)
                return;
        for (size_t i = 0; i < reading->waiting.n_items; i++)
                stop_awaiting(host, reading->waiting.items[i]);
        systemd_call_drop(&reading->call);
        forget_unit(reading);
        strlist_done(&reading->waiting);
        free(reading);
}
