/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/view/data-rename.h"

#include "lib/unit/data/data.h"

/* What speaks for a source; each outweighs all that follow. The number of common names comes last. */
enum { SCORE_LINKED = 4 * DATA_NAMES_MAX, SCORE_METADATA_FITS = 2 * DATA_NAMES_MAX };

typedef struct Choice {
        const ClusterData *own;
        ClusterData *best;
        size_t score;
} Choice;

static ClusterData *find_data(const Cluster *cluster, const char *name) {
        const ClusterUnit *unit = name ? cluster_find_unit(cluster, name) : NULL;

        return unit ? unit->extra->data : NULL;
}

static bool follows(const ClusterUnit *unit, const ClusterUnit *peer) {
        FOREACH_IN_LIST (const ClusterLink, link, &unit->extra->follows, companion_node)
                if (link->peer == peer)
                        return true;
        return false;
}

static bool is_other_side(const ClusterData *own, const ClusterData *other) {
        return other && other != own && !follows(own->unit, other->unit) &&
               !follows(other->unit, own->unit);
}

/* A claim needs no undoing: it counts only as long as the heir has a machine. */
static const ClusterData *heir_of(const ClusterData *data) {
        const ClusterData *heir = find_data(data->cluster, data->heir);

        return heir && cluster_present_assignment(heir->unit) ? heir : NULL;
}

static bool has_volume_file(const StrList *names) {
        for (size_t i = 0; i < names->n_items; i++)
                if (quadlet_kind(names->items[i]) == QUADLET_VOLUME)
                        return true;
        return false;
}

/* For units that a rename links. With only Data=local, their data has no names to compare. */
static bool overlaps(const StrList *a, const StrList *b) {
        return unit_data_overlaps(a, b) || (a->n_items == 0 && b->n_items == 0);
}

/* Two .volume files can describe one volume, which only the client that made the request knows. */
static bool may_overlap(const StrList *a, const StrList *b) {
        return overlaps(a, b) || (has_volume_file(a) && has_volume_file(b));
}

/* Has `other` taken this unit's data? Without a home, it may be a new unit with the old one's name. */
static bool has_taken(const ClusterData *other, const ClusterData *own) {
        if (!streq_optional(other->record.from, own->unit->name))
                return false;
        return own->unit->stored.home ? may_overlap(&own->names, &other->record.names)
                                      : overlaps(&own->names, &other->record.names);
}

static bool has_left_behind(const ClusterData *other, const ClusterData *own) {
        return !other->unit->is_known && !other->unit->is_bad && !own->unit->stored.home &&
               unit_data_overlaps(&own->names, &other->record.names) &&
               !unit_data_overlaps(&own->names, &own->record.names) &&
               unit_data_may_be_renamed(other->unit->name, own->unit->name);
}

/* Of equal sources, the one that was used last wins. All leaders agree on that. */
static bool is_better(const Choice *choice, const ClusterData *data, size_t score) {
        if (!choice->best || score != choice->score)
                return score >= choice->score;
        if (data->revision != choice->best->revision)
                return data->revision > choice->best->revision;
        return strcmp(data->unit->name, choice->best->unit->name) < 0;
}

/* After a restore has lost a rename, a machine writes the record of the new name again. The copy
 * belongs to the former name as long as that has a record. */
static bool is_second_name(const ClusterData *data) {
        return data->record.claimed > 0 && data->record.is_switched &&
               cluster_data_record(find_data(data->cluster, data->record.from));
}

static void consider(Choice *choice, ClusterData *data, size_t score) {
        const Requirements *requirements = choice->own->unit->requirements;
        const ClusterData *heir = heir_of(data);
        const ClusterMachine *machine;

        if (!cluster_data_record(data) || data->record.is_forgotten || is_second_name(data) ||
            !is_other_side(choice->own, data) || (heir && heir != choice->own) ||
            !requirements_allow_machine(requirements, data->record.machine))
                return;

        machine = cluster_find_machine(data->cluster, data->record.machine);
        if (machine && !metadata_unmet_key(&machine->merged, requirements))
                score += SCORE_METADATA_FITS;
        score += unit_data_count_common(&choice->own->names, &data->record.names);
        if (is_better(choice, data, score)) {
                choice->best = data;
                choice->score = score;
        }
}

/* Has the unit been placed with data of its own? After a failed rename, its record may have only what
 * the old unit has not taken back. */
static bool is_established(const ClusterData *own) {
        if (!cluster_data_record(own) || !own->unit->stored.home)
                return false;
        for (size_t i = 0; i < own->of.n_items; i++) {
                const ClusterData *old = find_data(own->cluster, own->of.items[i]);

                if (old && has_taken(old, own) &&
                    streq_optional(old->record.machine, own->record.machine) &&
                    !overlaps(&own->record.names, &old->record.names))
                        return false;
        }
        return true;
}

ClusterData *rename_source(const ClusterUnit *unit) {
        const ClusterData *own = unit->extra->data;
        Choice choice = { .own = own };

        if (!own || !unit->requirements || unit->requirements->global || unit->stored.machine ||
            is_established(own) || own->record.is_forgotten)
                return NULL;

        for (size_t i = 0; i < own->of.n_items; i++) {
                ClusterData *named = find_data(own->cluster, own->of.items[i]);

                if (named && may_overlap(&own->names, &named->record.names))
                        consider(&choice, named, SCORE_LINKED);
        }
        FOREACH_IN_LIST (ClusterData, other, &own->cluster->open_data, open_node)
                if (has_taken(other, own))
                        consider(&choice, other, SCORE_LINKED);
                else if (has_left_behind(other, own))
                        consider(&choice, other, 0);
        return choice.best;
}

static bool is_rival(const ClusterData *own, const ClusterData *other,
                     const ClusterMachine *machine) {
        const ClusterAssignment *assignment;

        if (!is_other_side(own, other))
                return false;
        assignment = cluster_find_assignment(other->unit, machine);
        return assignment && assignment->is_wanted;
}

const ClusterUnit *rename_rival(const ClusterUnit *unit, const ClusterMachine *machine) {
        const ClusterData *own = unit->extra->data, *other;

        if (!own || unit->requirements->global || streq_optional(unit->stored.machine, machine->id))
                return NULL;

        other = heir_of(own);
        if (is_rival(own, other, machine))
                return other->unit;
        other = find_data(own->cluster, own->record.from);
        if (is_rival(own, other, machine) && overlaps(&own->names, &other->names))
                return other->unit;
        for (size_t i = 0; !is_established(own) && i < own->of.n_items; i++) {
                other = find_data(own->cluster, own->of.items[i]);
                if (is_rival(own, other, machine) && may_overlap(&own->names, &other->record.names))
                        return other->unit;
        }
        FOREACH_IN_LIST (const ClusterData, taker, &own->cluster->open_data, open_node)
                if (has_taken(taker, own) && is_rival(own, taker, machine))
                        return taker->unit;
        return NULL;
}

int rename_claim(const ClusterUnit *unit) {
        ClusterData *source = rename_source(unit);

        if (!source)
                return 0;
        shared_text_unref(TAKE(source->heir));
        return shared_text_get(&source->cluster->texts, unit->name, &source->heir);
}

bool rename_has_same_data(const ClusterUnit *unit, const ClusterMachine *machine) {
        const ClusterData *own = unit->extra->data;

        FOREACH_IN_LIST (const ClusterAssignment, assignment, &machine->assignments, machine_node) {
                const ClusterUnit *other = assignment->unit;

                if (own && assignment->is_wanted &&
                    !(unit->family && unit->family == other->family) &&
                    is_other_side(own, other->extra->data) && !cluster_unit_is_global(other) &&
                    unit_data_overlaps(&own->names, &other->extra->data->names))
                        return true;
        }
        return false;
}
