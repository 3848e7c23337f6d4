/* SPDX-License-Identifier: Apache-2.0 */

/* Says in words on which data each unit will start. Pure. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/data.h"
#include "fleetctl/rollout/data.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/unit/data/data.h"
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

/* The `names` that `others` lacks, as a text that the caller frees. */
static char *join_missing(const StrList *names, const StrList *others) {
        _cleanup_(strlist_done) StrList missing = { 0 };

        for (size_t i = 0; i < names->n_items; i++)
                if (!unit_data_has(others, names->items[i]))
                        xstrlist_add(&missing, names->items[i]);
        return must_have(strlist_join(&missing, ", "));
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

static void note_names(const DataRecord *record, const StrList *before, const StrList *after,
                       Change *change) {
        _cleanup_(freep) char *dropped = join_missing(before, after),
                              *added = join_missing(after, before);

        if (*added && record && names_left_data(record, change))
                NOTE(change, "starts on older data: %s is as the unit has left it earlier", added);
        else if (*added && *dropped)
                NOTE(change, "starts on empty data, unless you have filled %s", added);
        if (*dropped)
                NOTE(change, "no longer names %s; that data is not copied or deleted", dropped);
}

/* The mounts of a container that hold data; the lists have the same order. */
typedef struct Mounts {
        StrList sources, targets;
} Mounts;

static void mounts_done(Mounts *mounts) {
        strlist_done(&mounts->sources);
        strlist_done(&mounts->targets);
}

static void add_mount(Mounts *mounts, const char *source, char *target, const char *flags) {
        if (!source || !target || !unit_source_holds_data(source) || unit_mount_is_read_only(flags))
                return;
        for (size_t n = strlen(target); n > 1 && target[n - 1] == '/'; n--)
                target[n - 1] = '\0';
        xstrlist_add(&mounts->sources, source);
        xstrlist_add(&mounts->targets, target);
}

static void list_mounts(const UnitFile *file, const char *section, Mounts *ret_mounts) {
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

/* The program finds its data by the path in the container, which is no part of the data's name. */
static void note_targets(const Unit *old, Change *change) {
        const char *section = quadlet_section(quadlet_kind(change->name));
        _cleanup_(mounts_done) Mounts before = { 0 }, after = { 0 };

        if (!old->options || quadlet_kind(old->name) != quadlet_kind(change->name))
                return;
        list_mounts(old->options, section, &before);
        list_mounts(change->file, section, &after);
        for (size_t i = 0; i < before.sources.n_items; i++) {
                const char *source = before.sources.items[i], *target = before.targets.items[i];

                if (strlist_has(&after.sources, source) && !has_mount(&after, source, target))
                        NOTE(change, "may start on empty data: %s is no longer mounted at %s",
                             source, target);
        }
        for (size_t i = 0; old->machine_id && i < after.sources.n_items; i++)
                if (!strlist_has(&before.sources, after.sources.items[i]) &&
                    !strlist_has(&before.targets, after.targets.items[i]))
                        NOTE(change,
                             "loses what it has written to %s, unless you have copied that to %s",
                             after.targets.items[i], after.sources.items[i]);
}

/* Returns whether MachineID= takes the unit from the machine with this data. */
static bool note_move(const DataRecord *record, Change *change) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        const DataCopy *older = NULL;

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

        if (!older)
                NOTE(change,
                     "starts on empty data, unless you have copied its data from machine %s",
                     place_of(record).text);
        else if (older->is_diverged)
                NOTE(change,
                     "starts on the diverged copy on machine %s; its data on machine %s stays there",
                     machine_name(older->machine, older->hostname, false).text,
                     place_of(record).text);
        else if (older != data_record_way_back(record))
                NOTE(change,
                     "starts on older data, which it has left on machine %s, unless you have copied the newer data from machine %s",
                     machine_name(older->machine, older->hostname, false).text,
                     place_of(record).text);
        return true;
}

static void note_content(const Intent *intent, Change *change) {
        const DataRecord *record = record_of(intent, change->name);
        _cleanup_(strlist_done) StrList before = { 0 }, after = { 0 };

        if (change->is_global || unit_data_is_waived(change->file)) {
                if (record)
                        NOTE(change,
                             "no longer stays with its data on machine %s, so it may start on empty data",
                             place_of(record).text);
                return;
        }
        if (!record && !change_has_local_data(change) &&
            quadlet_kind(change->name) != QUADLET_VOLUME)
                return;
        if (record && note_move(record, change))
                return;

        data_names_before(intent, change->current->options, change->name, &before);
        data_names_after(intent, change->file, change->name, &after);
        note_names(record, &before, &after, change);
        note_targets(change->current, change);
        if (record && !unit_data_is_local(change->file) &&
            quadlet_kind(change->name) == QUADLET_NONE)
                NOTE(change,
                     "still stays with its data on machine %s; Data=shared or Data=disposable lets it move",
                     place_of(record).text);
}

static void note_rename(const Intent *intent, Change *change) {
        _cleanup_(strlist_done) StrList after = { 0 };

        data_names_after(intent, change->file, change->name, &after);
        for (size_t i = 0; i < change->data_of.n_items; i++) {
                const Unit *old = snapshot_unit(&intent->cluster, change->data_of.items[i]);
                _cleanup_(strlist_done) StrList before = { 0 };

                if (!old) {
                        NOTE(change, "takes over the data that %s has left",
                             change->data_of.items[i]);
                        continue;
                }
                if (changes_get(&intent->changes, old->name) || !old->machine_id)
                        NOTE(change, "takes over the data of %s", old->name);
                else
                        NOTE(change, "has the data of %s, and waits until that has gone: %s",
                             old->name,
                             old->set && *old->set
                                     ? "add --prune"
                                     : "destroy it, since --prune leaves what scale has added");
                data_names_before(intent, old->options, old->name, &before);
                note_names(NULL, &before, &after, change);
                note_targets(old, change);
        }
}

/* Is the unit pruned, and does no other unit take its data? */
static bool leaves_data_unused(const Intent *intent, const Change *pruned) {
        if (pruned->kind != CHANGE_PRUNE || !record_of(intent, pruned->name))
                return false;
        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items)
                if (strlist_has(&change->data_of, pruned->name))
                        return false;
        return true;
}

static void note_similar(const Intent *intent, Change *change) {
        const DataRecord *other = data_find_similar(&intent->data, &intent->changes, change);

        if (other && other->has_unit && !changes_get(&intent->changes, other->unit))
                NOTE(change,
                     "names the same data as %s: it shares that on machine %s, and starts empty on any other. If it is a rename, first run: fleetctl destroy %s",
                     other->unit, place_of(other).text, other->unit);
        else if (other)
                NOTE(change, "does not go to the data of %s. If it is a rename, add MachineID=%s%s",
                     other->unit, other->machine,
                     other->has_unit ? ", and destroy the old unit first" : "");
}

/* `is_doubtful`: the plan leaves other data unused, so this may be meant as a rename. */
static void note_creation(const Intent *intent, Change *change, bool is_doubtful) {
        _cleanup_(strlist_done) StrList names = { 0 };
        const DataRecord *record;

        must(unit_data_list(change->file, change->name, &names));
        record = data_find_left(&intent->data, change);
        if (!record)
                note_similar(intent, change);
        if (!record && is_doubtful)
                NOTE(change, "starts on empty data: it takes over none from the destroyed units");
        if (!record || note_move(record, change))
                return;

        NOTE(change, "goes to the data that %s has left on machine %s%s",
             streq(record->unit, change->name) ? "it" : record->unit, place_of(record).text,
             record->destroyed > 0
                     ? "; it starts on empty data if that machine is absent or does not fit"
                     : "");
        note_names(record, &record->names, &names, change);
}

void data_add_notes(Intent *intent) {
        bool has_unused = false;

        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items)
                if (leaves_data_unused(intent, change)) {
                        NOTE(change, "its data stays on machine %s",
                             place_of(record_of(intent, change->name)).text);
                        has_unused = true;
                }
        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items)
                if (change->data_of.n_items > 0)
                        note_rename(intent, change);
                else if (change->kind == CHANGE_CONTENT)
                        note_content(intent, change);
                else if (change->kind == CHANGE_CREATE && change_has_local_data(change))
                        note_creation(intent, change, has_unused);
}
