/* SPDX-License-Identifier: Apache-2.0 */

/* Two units that name the same data share it on one machine, and have two copies on two. Either may be
 * meant, so the files must say which. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/plan/data/data.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/model/metadata.h"
#include "lib/unit/data/data.h"
#include "lib/unit/data/undeclared.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"

/* A unit as it will be after the changes. */
typedef struct Party {
        const char *name;
        const UnitFile *file;
        const char *path;           /* of its new content, or NULL */
        const StrList *data_of;     /* as in Change, or NULL */
        const char *machine;        /* where it is, or NULL */
        Requirements *requirements; /* owned */
        StrList names, added;       /* its data, and that which only its new content names */
        unsigned side;              /* the SIDE_* bits of the pair that is being judged */
} Party;

enum { SIDE_NEW = 1, SIDE_OTHER = 2 };

typedef struct Parties {
        Party *items;
        size_t n_items;
        size_t n_changed; /* these come first */
        Client *client;   /* NULL without a cluster */
        Page machines;    /* read when it is first needed */
} Parties;

static void parties_done(Parties *parties) {
        FOREACH_IN_ARRAY (Party, party, parties->items, parties->n_items) {
                requirements_free(party->requirements);
                strlist_done(&party->names);
                strlist_done(&party->added);
        }
        free(parties->items);
        page_done(&parties->machines);
}

static void add_party(Parties *parties, const Intent *intent, Party party, const Unit *current) {
        const DataRecord *record = data_list_find(&intent->data, party.name);
        _cleanup_(strlist_done) StrList before = { 0 };

        if (!party.file || unit_name_is_template(party.name) ||
            quadlet_is_resource(quadlet_kind(party.name)))
                return;
        must(requirements_new(&party.requirements, party.file, party.name));
        if (party.requirements->global) {
                requirements_free(party.requirements);
                return;
        }
        if (!unit_data_is_shared(party.file))
                data_names_after(intent, party.file, party.name, &party.names);
        if (party.path && current)
                data_names_before(intent, current->options, party.name, &before);
        for (size_t i = 0; party.path && i < party.names.n_items; i++)
                if (!unit_data_has(&before, party.names.items[i]))
                        xstrlist_add(&party.added, party.names.items[i]);
        /* Where a unit happens to be does not say what its new file means. */
        if (current && party.added.n_items == 0)
                party.machine = record && !record->is_forgotten ? record->machine
                                                                : current->machine_id;
        party.machine = party.requirements->machine_id ?: party.machine;
        *XARRAY_APPEND(parties->items, parties->n_items) = party;
}

/* If they cannot be read, there are none, and so none keeps two units apart. */
static const Page *machines_of(Parties *parties) {
        if (parties->client)
                (void)machines_read_all(TAKE(parties->client), &parties->machines, &(Diag){ 0 });
        return &parties->machines;
}

/* --- together or apart --- */

/* Marks the unit, and all that MachineOf= ties to it. */
static void mark_side(Parties *parties, Party *party, unsigned side) {
        party->side |= side;
        FOREACH_IN_ARRAY (Party, other, parties->items, parties->n_items)
                if (!(other->side & side) &&
                    (strlist_has(&party->requirements->machine_of, other->name) ||
                     strlist_has(&other->requirements->machine_of, party->name)))
                        mark_side(parties, other, side);
}

/* Do both want certain values for this key, but none in common? */
static bool differ_in_key(const Requirements *a, const Requirements *b, const char *key) {
        bool is_compared = false;

        FOREACH_IN_ARRAY (const MetadataComparison, x, a->metadata, a->n_metadata)
                FOREACH_IN_ARRAY (const MetadataComparison, y, b->metadata, b->n_metadata) {
                        if (x->kind != COMPARISON_EQUAL || y->kind != COMPARISON_EQUAL ||
                            !streq(x->key, key) || !streq(y->key, key))
                                continue;
                        if (streq(x->value, y->value))
                                return false;
                        is_compared = true;
                }
        return is_compared;
}

/* Does MachineMetadata= of `a` rule out the machines of `b`? */
static bool avoids(Parties *parties, const Party *a, const Party *b) {
        const Requirements *wanted = a->requirements;
        _cleanup_(metadata_done) Metadata merged = { 0 };
        const Machine *machine;

        FOREACH_IN_ARRAY (const MetadataComparison, x, wanted->metadata, wanted->n_metadata)
                if (differ_in_key(wanted, b->requirements, x->key))
                        return true;
        if (wanted->n_metadata == 0 || !b->machine ||
            machines_find_one(machines_of(parties), b->machine, 1, &machine, &(Diag){ 0 }) < 0)
                return false;
        must(metadata_merge(&machine->facts, &machine->metadata, &merged));
        return metadata_unmet_key(&merged, wanted);
}

static bool are_apart(Parties *parties, const Party *a, const Party *b) {
        /* MachineID= may have only the beginning of an ID. */
        if (a->machine && b->machine)
                return !begins_with(a->machine, b->machine) && !begins_with(b->machine, a->machine);
        return requirements_conflict(a->name, a->requirements, b->name, b->requirements) ||
               avoids(parties, a, b) || avoids(parties, b, a);
}

static bool is_settled(Parties *parties, Party *party, Party *other) {
        FOREACH_IN_ARRAY (Party, each, parties->items, parties->n_items)
                each->side = 0;
        mark_side(parties, party, SIDE_NEW);
        if (other->side)
                return true;
        mark_side(parties, other, SIDE_OTHER);
        FOREACH_IN_ARRAY (const Party, a, parties->items, parties->n_items)
                for (size_t i = 0; a->side == SIDE_NEW && i < parties->n_items; i++)
                        if (parties->items[i].side == SIDE_OTHER &&
                            are_apart(parties, a, &parties->items[i]))
                                return true;
        return false;
}

/* --- the faults --- */

/* A name with a variable, or a specifier that only systemd knows, may differ from unit to unit. */
static const char *find_common(const Party *party, const Party *other) {
        for (size_t i = 0; other != party && i < party->added.n_items; i++)
                if (unit_data_has(&other->names, party->added.items[i]) &&
                    !strpbrk(party->added.items[i] + 1, "%$") &&
                    (unit_data_is_local(party->file) || unit_data_is_local(other->file)))
                        return party->added.items[i];
        return NULL;
}

/* Instances are spread over the machines, so each has its own data as long as there are enough. */
static void check_instances(Parties *parties, const Party *party, const char *data, size_t n,
                            StrList *ret_faults) {
        const Requirements *requirements = party->requirements;
        size_t n_machines;

        if (requirements->machine_of.n_items > 0 || requirements->conflicts.n_items > 0 ||
            requirements->ports.n_ranges > 0)
                return;
        n_machines = machines_of(parties)->n_machines;
        if (n_machines > 0 && n > n_machines)
                faults_add(
                        ret_faults, party->path,
                        "%zu instances name %s, so two would use it on one machine: put %%i into that name, or add Data=shared to [X-Fleet] if they are to share it",
                        n, data);
}

/* What the file of `party` calls the other unit: in a template, each instance has its own partner. The
 * caller frees it. */
static char *name_for(const Party *party, const Party *other) {
        const char *own = strchr(party->name, '@'), *at = strchr(other->name, '@');
        const char *dot = strrchr(other->name, '.');

        if (!own || !at || strncmp(own, at, (size_t)(dot - at) + 1) != 0)
                return xstrdup(other->name);
        return xformat("%.*s@%%i%s", (int)(at - other->name), other->name, dot);
}

static void check_party(Parties *parties, Party *party, StrList *ret_faults) {
        const ServiceName service = service_name(party->name);
        const char *of_instances = NULL;
        size_t n_instances = 1;

        /* The advice names a unit that the cluster has, if there is one. */
        for (size_t i = 0; i < parties->n_items; i++) {
                Party *other = &parties->items[(parties->n_changed + i) % parties->n_items];
                const char *data = find_common(party, other);
                _cleanup_(freep) char *name = NULL;

                if (data && streq(service_name(other->name).text, service.text)) {
                        of_instances = data;
                        n_instances++;
                        continue;
                }
                /* Of two new units, only the second is told. */
                if (!data || (other > party && unit_data_has(&other->added, data)) ||
                    (party->data_of && strlist_has(party->data_of, other->name)) ||
                    is_settled(parties, party, other))
                        continue;
                name = name_for(party, other);
                faults_add(
                        ret_faults, party->path,
                        "%1$s is also the data of %2$s. To share it, add MachineOf=%2$s to [X-Fleet]%3$s. For data of its own, use another name, or add Conflicts=%2$s%3$s%4$s",
                        data, name,
                        party->requirements->machine_id ? " in place of MachineID=" : "",
                        other->path ? "" : ". For a rename, first destroy the old unit");
                return;
        }
        if (of_instances)
                check_instances(parties, party, of_instances, n_instances, ret_faults);
}

/* Only the owner knows whether two copies on shared data are worse than none while a machine is cut
 * off, and whether data may go unchecked. */
static void check_file(const char *name, const char *path, const UnitFile *file,
                       StrList *ret_faults) {
        _cleanup_(strlist_done) StrList unchecked = { 0 };

        if (unit_data_is_shared(file) && !strchr(name, '@') &&
            !quadlet_is_resource(quadlet_kind(name)) &&
            !unit_file_is_true(file, "X-Fleet", "Global") &&
            !unit_file_get_last(file, "X-Fleet", "Exclusive"))
                faults_add(
                        ret_faults, path,
                        "Data=shared needs Exclusive= in [X-Fleet]: true stops the unit on a machine that is cut off, and false lets it run there beside its successor");
        if (!unchecked_data_is_accepted(file, name))
                must(unchecked_data_find(file, name, &unchecked));
        for (size_t i = 0; i < unchecked.n_items; i++)
                faults_add(ret_faults, path, "%s; or accept that with Data=local in [X-Fleet]",
                           unchecked.items[i]);
}

static void check_parties(Parties *parties, StrList *ret_faults) {
        FOREACH_IN_ARRAY (Party, party, parties->items, parties->n_items)
                if (party->added.n_items > 0)
                        check_party(parties, party, ret_faults);
}

void data_verify(const Folder *folder, StrList *ret_faults) {
        const Intent intent = { .folder = *folder };
        _cleanup_(parties_done) Parties parties = { 0 };

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units) {
                check_file(unit->name, unit->path, unit->file, ret_faults);
                add_party(&parties, &intent, (Party){ unit->name, unit->file, unit->path }, NULL);
        }
        check_parties(&parties, ret_faults);
}

static bool adds_data(const Parties *parties) {
        FOREACH_IN_ARRAY (const Party, party, parties->items, parties->n_items)
                if (party->added.n_items > 0)
                        return true;
        return false;
}

int data_find_rivals(Client *client, const Intent *intent, StrList *ret_faults, Diag *diag) {
        _cleanup_(strlist_done) StrList changed = { 0 };
        _cleanup_(snapshot_done) Snapshot all = { 0 };
        _cleanup_(parties_done) Parties parties = { .client = client };
        Intent whole = *intent;
        int r = 0;

        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items) {
                const char *path = change->path ?: change->name;

                if (change_brings_content(change) || change->kind == CHANGE_PRUNE)
                        xstrlist_add(&changed, change->name);
                if (!change_brings_content(change) || !change->file)
                        continue;
                check_file(change->name, path, change->file, ret_faults);
                add_party(&parties, intent,
                          (Party){ change->name, change->file, path, &change->data_of },
                          change->current);
        }
        parties.n_changed = parties.n_items;
        if (adds_data(&parties) && intent->cluster.is_part) {
                r = snapshot_read(client, NULL, &all, diag);
                whole.cluster = all;
        }
        if (r == 0 && adds_data(&parties)) {
                const Page *units = &whole.cluster.units;

                FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                        if (!strlist_has(&changed, unit->name))
                                add_party(&parties, &whole, (Party){ unit->name, unit->options },
                                          unit);
                check_parties(&parties, ret_faults);
        }
        faults_sort(ret_faults);
        return r;
}
