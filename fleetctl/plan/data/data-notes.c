/* SPDX-License-Identifier: Apache-2.0 */

/* Says in words on which data each unit will start, and finds those that would lose theirs. Pure. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/data/data.h"
#include "fleetctl/rollout/data.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/model/machine-name.h"
#include "lib/unit/data/data.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"

#define NOTE(change, ...) xstrlist_addf(&(change)->data_notes, __VA_ARGS__)

static MachineName place_of(const DataRecord *record) {
        return machine_name(record->machine, record->hostname, false);
}

/* The unit's record, unless it has none that binds it. */
static const DataRecord *record_of(const Intent *intent, const char *unit) {
        const DataRecord *record = data_list_find(&intent->data, unit);

        return record && !record->is_forgotten ? record : NULL;
}

/* One change, and the data that it goes to or leaves. */
typedef struct Case {
        Intent *intent;
        Change *change;
        const DataRecord *record;
        const StrList *former; /* as in DataLoss, or NULL */
} Case;

/* After a restore of the store, the record may name older data than the user does. */
static bool is_in_doubt(const Case *c) {
        size_t n_states;
        const UnitState *states = states_of_unit(&c->intent->cluster.states, c->record->unit,
                                                 &n_states);

        FOREACH_IN_ARRAY (const UnitState, state, states, n_states)
                if (unit_state_doubts_data(state))
                        return true;
        return c->record->is_in_doubt;
}

/* Takes `why`. `machine` and `names` are as in DataLoss, and may be NULL. A unit that has never been
 * active has nothing to lose. */
static void note_loss(const Case *c, const char *machine, const StrList *names, char *why) {
        DataLoss loss = { c->change->name, why };

        xstrlist_add_once(&c->change->data_notes, why);
        if ((c->record->use == DATA_UNUSED && !data_record_way_back(c->record)) || is_in_doubt(c)) {
                free(why);
                return;
        }
        loss.machine = xstrdup_optional(machine);
        if (names)
                must(strlist_copy(names, &loss.names));
        if (c->former)
                must(strlist_copy(c->former, &loss.former));
        *XARRAY_APPEND(c->intent->losses, c->intent->n_losses) = loss;
}

static void subtract(const StrList *names, const StrList *others, StrList *ret_rest) {
        for (size_t i = 0; i < names->n_items; i++)
                if (!unit_data_has(others, names->items[i]))
                        xstrlist_add(ret_rest, names->items[i]);
}

/* Does the new content name data that the unit has left on its present machine? */
static bool names_left_data(const DataRecord *record, const Change *change) {
        _cleanup_(strlist_done) StrList names = { 0 };

        must(unit_data_list(change->file, change->name, &names));
        FOREACH_IN_ARRAY (const DataCopy, copy, record->left, record->n_left)
                if (streq(copy->machine, record->machine) &&
                    unit_data_overlaps(&copy->names, &names))
                        return true;
        return false;
}

/* The mounts of a unit that hold data; the lists have the same order. */
typedef struct Mounts {
        StrList sources, targets;
        bool has_read_only; /* those count, too */
} Mounts;

static void mounts_done(Mounts *mounts) {
        strlist_done(&mounts->sources);
        strlist_done(&mounts->targets);
}

static void add_mount(Mounts *mounts, const char *source, char *target, const char *flags) {
        if (!source || !target || !unit_source_holds_data(source) ||
            (unit_mount_is_read_only(flags) && !mounts->has_read_only))
                return;
        for (size_t n = strlen(target); n > 1 && target[n - 1] == '/'; n--)
                target[n - 1] = '\0';
        xstrlist_add(&mounts->sources, source);
        xstrlist_add(&mounts->targets, target);
}

/* [-]SOURCE[:TARGET[:FLAGS]] ... Without a target, the unit sees the folder in any case. */
static void list_bind_paths(const UnitFile *file, Mounts *ret_mounts) {
        _cleanup_(strlist_done) StrList words = { 0 };

        must(unit_read_words(file, "Service", "BindPaths", NULL, &words));
        for (size_t i = 0; i < words.n_items; i++) {
                char *rest = words.items[i] + (words.items[i][0] == '-');
                const char *source = strsep(&rest, ":");

                add_mount(ret_mounts, source, strsep(&rest, ":"), "");
        }
}

static void list_mounts(const UnitFile *file, const char *section, Mounts *ret_mounts) {
        list_bind_paths(file, ret_mounts);
        FOREACH_OPTION_IN_FORCE (option, file, section, "Volume") {
                _cleanup_(freep) char *value = xstrdup(option->value);
                char *rest = value;
                const char *source = strsep(&rest, ":");
                char *target = strsep(&rest, ":");

                add_mount(ret_mounts, source, target, rest ?: "");
        }
        FOREACH_OPTION_IN_FORCE (option, file, section, "Mount") {
                _cleanup_(freep) char *value = xstrdup(option->value);
                char *rest = value, *source = NULL, *target = NULL, *field;

                while ((field = strsep(&rest, ","))) {
                        const char *key = strsep(&field, "=");

                        if (STREQ_ANY(key, "source", "src"))
                                source = field;
                        else if (STREQ_ANY(key, "destination", "dest", "dst", "target"))
                                target = field;
                }
                add_mount(ret_mounts, source, target, option->value);
        }
}

static bool has_mount(const Mounts *mounts, const char *source, const char *target) {
        for (size_t i = 0; i < mounts->sources.n_items; i++)
                if (streq(mounts->sources.items[i], source) &&
                    streq(mounts->targets.items[i], target))
                        return true;
        return false;
}

/* The program finds its data by the path at which it is mounted, which is no part of the data's name.
 * Returns whether another source takes the place of one, which only the names can judge. */
static bool note_targets(const Case *c, const Unit *old) {
        const char *section = quadlet_section(quadlet_kind(c->change->name));
        _cleanup_(mounts_done) Mounts before = { 0 }, after = { .has_read_only = true };
        bool is_replaced = false;

        if (!old || !old->options || quadlet_kind(old->name) != quadlet_kind(c->change->name))
                return false;
        list_mounts(old->options, section, &before);
        list_mounts(c->change->file, section, &after);
        for (size_t i = 0; i < before.sources.n_items; i++) {
                const char *source = before.sources.items[i], *target = before.targets.items[i];
                bool has_new_source = false;

                if (has_mount(&after, source, target) ||
                    data_keeps_image_volume(c->record, c->change, target))
                        continue;
                for (size_t k = 0; k < after.sources.n_items; k++)
                        has_new_source |= streq(after.targets.items[k], target) &&
                                          !strlist_has(&before.sources, after.sources.items[k]);
                is_replaced |= has_new_source;
                if (!has_new_source)
                        note_loss(c, NULL, NULL,
                                  xformat("may start on empty data: %s is no longer mounted at %s",
                                          source, target));
        }
        return is_replaced;
}

/* `old` is the unit with the former content, or NULL. */
static void note_names(const Case *c, const Unit *old, const StrList *before,
                       const StrList *after) {
        _cleanup_(strlist_done) StrList dropped = { 0 }, added = { 0 };
        _cleanup_(freep) char *of_dropped = NULL, *of_added = NULL;
        const bool is_replaced = note_targets(c, old);

        subtract(before, after, &dropped);
        subtract(after, before, &added);
        of_dropped = must_have(strlist_join(&dropped, ", "));
        of_added = must_have(strlist_join(&added, ", "));
        if (*of_added && (*of_dropped || is_replaced)) {
                if (names_left_data(c->record, c->change))
                        note_loss(
                                c, NULL, NULL,
                                xformat("starts on older data: %s is as the unit has left it earlier",
                                        of_added));
                else
                        note_loss(&(Case){ c->intent, c->change, c->record, &dropped },
                                  c->record->machine, &added,
                                  xformat("starts on empty data, unless you have filled %s",
                                          of_added));
        }
        if (*of_dropped)
                NOTE(c->change, "no longer names %s; that data is not copied or deleted",
                     of_dropped);
}

/* Returns whether MachineID= takes the unit from the machine with this data. */
static bool note_move(const Case *c) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };
        const DataRecord *record = c->record;
        const DataCopy *older = NULL;
        Change *change = c->change;

        must(requirements_new(&requirements, change->file, change->name));
        if (requirements_allow_machine(requirements, record->machine))
                return false;
        change->stays_with_data = streq_optional(record->overruled, requirements->machine_id);
        if (change->stays_with_data) {
                NOTE(change,
                     "stays with its data on machine %s, since its MachineID= leads to older data",
                     place_of(record).text);
                return false;
        }
        FOREACH_IN_ARRAY (const DataCopy, copy, record->left, record->n_left)
                if (requirements_allow_machine(requirements, copy->machine))
                        older = copy;

        data_names_after(c->intent, change->file, change->name, &names);
        if (!older)
                note_loss(
                        c, requirements->machine_id, &names,
                        xformat("starts on empty data, unless you have copied its data from machine %s, as fleetctl data move does",
                                place_of(record).text));
        else if (older->is_diverged)
                NOTE(change,
                     "starts on the diverged copy on machine %s; its data on machine %s stays there",
                     machine_name(older->machine, older->hostname, false).text,
                     place_of(record).text);
        else if (older != data_record_way_back(record))
                note_loss(
                        c, NULL, NULL,
                        xformat("starts on older data, which it has left on machine %s, unless you have copied the newer data from machine %s",
                                machine_name(older->machine, older->hostname, false).text,
                                place_of(record).text));
        return true;
}

/* Compares the new content with that of `old`, which has the data. */
static void note_successor(const Case *c, const Unit *old) {
        _cleanup_(strlist_done) StrList before = { 0 }, after = { 0 };

        data_names_before(c->intent, old->options, old->name, &before);
        data_names_after(c->intent, c->change->file, c->change->name, &after);
        /* A service may go on using data that its file has ceased to name. */
        if (before.n_items == 0 && quadlet_kind(old->name) == QUADLET_NONE)
                note_names(c, old, &c->record->names, &after);
        else
                note_names(c, old, &before, &after);
}

/* A .volume file has no record: the units that mount it have. */
static void note_volume(Intent *intent, Change *change) {
        _cleanup_(strlist_done) StrList before = { 0 }, after = { 0 };
        _cleanup_(freep) char *name = xformat("volume:%s", change->name);

        data_names_before(intent, change->current->options, change->name, &before);
        data_names_after(intent, change->file, change->name, &after);
        if (strlist_equals(&before, &after))
                return;
        FOREACH_IN_ARRAY (const DataRecord, record, intent->data.items, intent->data.n_items)
                if (!record->is_forgotten && strlist_has(&record->names, name))
                        note_loss(
                                &(Case){ intent, change, record, &before }, record->machine, &after,
                                xformat("leaves %s on %s until its next restart, which is on empty data unless you have filled %s",
                                        record->unit, before.items[0], after.items[0]));
}

static void note_content(Intent *intent, Change *change) {
        const Case c = { intent, change, record_of(intent, change->name) };

        if (!c.record)
                return;
        if (unit_data_is_waived(change->file))
                NOTE(change,
                     "no longer stays with its data on machine %s, so it may start on empty data",
                     place_of(c.record).text);
        else if (change->is_global)
                note_loss(&c, NULL, NULL,
                          xformat("becomes global, and starts on empty data on all machines but %s",
                                  place_of(c.record).text));
        else if (!note_move(&c)) {
                note_successor(&c, change->current);
                if (!unit_data_is_local(change->file) && quadlet_kind(change->name) == QUADLET_NONE)
                        NOTE(change,
                             "still stays with its data on machine %s; Data=shared or Data=disposable lets it move",
                             place_of(c.record).text);
        }
}

const char *data_advise_removal(const Unit *old) {
        return old->set && *old->set ? "add --prune"
                                     : "destroy it, since --prune leaves what scale has added";
}

static void note_rename(Intent *intent, Change *change) {
        for (size_t i = 0; i < change->data_of.n_items; i++) {
                const Unit *old = snapshot_unit(&intent->cluster, change->data_of.items[i]);
                const Case c = { intent, change, record_of(intent, change->data_of.items[i]) };

                if (!old)
                        NOTE(change, "takes over the data that %s has left",
                             change->data_of.items[i]);
                else if (changes_search(&intent->changes, old->name))
                        NOTE(change, "takes over the data of %s%s", old->name,
                             unit_name_is_instance(change->name) &&
                                             !unit_name_is_instance(old->name)
                                     ? " if it runs on its machine; an instance on another begins empty"
                                     : "");
                else
                        NOTE(change, "has the data of %s, which must go first: %s", old->name,
                             data_advise_removal(old));
                if (old && c.record)
                        note_successor(&c, old);
        }
}

/* Is the unit pruned, now or by a later --prune, and does no other unit take its data? */
static bool leaves_data_unused(const Intent *intent, const Unit *old) {
        if (!old || !data_is_outgoing(intent, old) || !record_of(intent, old->name))
                return false;
        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items)
                if (strlist_has(&change->data_of, old->name))
                        return false;
        return true;
}

/* The record of the data that a new unit goes to: its own, or that of a removed unit with the same
 * names. NULL if there is none. */
static const DataRecord *find_left(const Intent *intent, const char *unit, const StrList *names) {
        if (record_of(intent, unit))
                return record_of(intent, unit);
        FOREACH_IN_ARRAY (const DataRecord, record, intent->data.items, intent->data.n_items)
                if (!record->has_unit && !record->is_forgotten &&
                    unit_data_overlaps(names, &record->names) &&
                    unit_data_may_be_renamed(record->unit, unit))
                        return record;
        return NULL;
}

/* Has the service of this unit other units, before the changes and after them? */
static bool is_scaled(const Intent *intent, const char *unit) {
        const ServiceName service = service_name(unit);

        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items)
                if (change->current && change->file &&
                    streq(service_name(change->name).text, service.text))
                        return true;
        return false;
}

/* May the new unit be meant to replace that of the record, although it does not get that data? It may
 * if both change in one step, as a unit with StateDirectory=%N does, or if it names the same data. */
static bool may_replace(const Case *c, const StrList *names) {
        const DataRecord *record = c->record;
        const Unit *old = snapshot_unit(&c->intent->cluster, record->unit);

        if (record->is_forgotten || (names->n_items > 0) != (record->names.n_items > 0) ||
            streq(service_name(record->unit).text, service_name(c->change->name).text))
                return false;
        if (record->has_unit ? !leaves_data_unused(c->intent, old)
                             : !unit_data_overlaps(names, &record->names))
                return false;
        return !is_scaled(c->intent, record->unit) && !is_scaled(c->intent, c->change->name);
}

/* For a new unit that goes to no data. Only with MachineID= is there a machine to ask. */
static void note_fresh(Intent *intent, Change *change, const StrList *names) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(strlist_done) StrList resolved = { 0 };

        must(requirements_new(&requirements, change->file, change->name));
        data_names_after(intent, change->file, change->name, &resolved);
        FOREACH_IN_ARRAY (const DataRecord, record, intent->data.items, intent->data.n_items) {
                const Case c = { intent, change, record };

                if (!may_replace(&c, names))
                        continue;
                note_loss(
                        &c, requirements->machine_id, &resolved,
                        xformat("starts on empty data, and not on that of %s on machine %s, unless its MachineID= leads to a copy",
                                record->unit, place_of(record).text));
                return;
        }
}

static void note_creation(Intent *intent, Change *change) {
        _cleanup_(strlist_done) StrList names = { 0 };
        Case c = { intent, change };

        must(unit_data_list(change->file, change->name, &names));
        c.record = find_left(intent, change->name, &names);
        if (!c.record)
                note_fresh(intent, change, &names);
        if (!c.record || note_move(&c))
                return;

        NOTE(change, "goes to the data that %s has left on machine %s",
             streq(c.record->unit, change->name) ? "it" : c.record->unit, place_of(c.record).text);
        note_names(&c, NULL, &c.record->names, &names);
}

void data_add_notes(Intent *intent) {
        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items)
                if (leaves_data_unused(intent, change->current))
                        NOTE(change, "its data stays on machine %s",
                             place_of(record_of(intent, change->name)).text);
                else if (change->data_of.n_items > 0)
                        note_rename(intent, change);
                else if (change->kind == CHANGE_CONTENT &&
                         quadlet_kind(change->name) == QUADLET_VOLUME)
                        note_volume(intent, change);
                else if (change->kind == CHANGE_CONTENT)
                        note_content(intent, change);
                else if (change->kind == CHANGE_CREATE && change_has_local_data(change))
                        note_creation(intent, change);
}
