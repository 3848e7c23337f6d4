/* SPDX-License-Identifier: Apache-2.0 */

/* Units whose options put them on one machine form a group. After a warning, the two groups are merged
 * as if the suggested line had been added, so that no unnecessary lines are suggested. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/plan/changes.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/collections/hash-map.h"
#include "lib/model/entity/service.h"
#include "lib/unit/activation.h"
#include "lib/unit/data/data.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/span.h"
#include "lib/unit/unit-name.h"

typedef struct Node Node;

/* A unit, or only a name that units mention. */
struct Node {
        HashNode link;
        const UnitFile *file;       /* NULL if it is only a name */
        const char *path;           /* NULL unless it is in the folder */
        Requirements *requirements; /* owned; NULL without a file */
        StrList named;              /* the Quadlet files that it names */
        Node *parent;               /* towards the root of its group; NULL for the root */
        Node *alias_of;             /* the unit that has this name in Alias=, or NULL */
        Node *activated;            /* the non-global unit that it activates, or NULL */
        Node *anchor;   /* for a network or volume: the unit that its other users should follow */
        bool is_pinned; /* only in a root: the group has a MachineID */
        bool needs_machine; /* false if it is only stored, or a template with instances */
        const char *name;   /* the key of `link` */
};

typedef struct Graph {
        HashMap nodes;
        HashNode **sorted; /* owned: the nodes by name, except those added later for a mere name */
        size_t n_sorted;
        const Changes *changes; /* borrowed */
        StrList *splits;        /* borrowed; see apart_find() */
        StrList *warnings;
        bool has_cluster;
        bool is_part; /* the snapshot has only some of the cluster's units */
} Graph;

static void graph_done(Graph *graph) {
        FOREACH_IN_MAP_SAFE (Node, node, &graph->nodes, link) {
                requirements_free(node->requirements);
                strlist_done(&node->named);
                free(node);
        }
        hash_map_done(&graph->nodes);
        free(graph->sorted);
}

static Node *find(const Graph *graph, const char *name) {
        return container_of_optional(hash_map_get(&graph->nodes, name), Node, link);
}

static Node *find_or_add(Graph *graph, const char *name) {
        Node *node = find(graph, name);

        if (node)
                return node;
        node = must_have(hash_map_put_new(&graph->nodes, name, sizeof(*node)));
        node->name = node->link.key;
        return node;
}

static Node *find_template(const Graph *graph, const char *name) {
        return unit_name_is_instance(name) ? find(graph, service_name(name).text) : NULL;
}

/* The unit that systemd knows by this name, or NULL. */
static Node *find_meant(const Graph *graph, const char *name) {
        Node *exact = find(graph, name), *node = exact;
        const char *other_name;
        QuadletName room;

        for (size_t i = 0;
             !(node && node->file) && (other_name = quadlet_other_name(name, i, &room)); i++)
                node = find(graph, other_name);
        if (node && node->file)
                return node;
        return exact ? exact->alias_of : NULL;
}

/* --- the units --- */

/* podman also creates volumes that have no Quadlet file. Such a volume is called "/NAME.volume" here,
 * which cannot be a unit's name. Paths are skipped, as are names that only the machine can expand. */
static void add_plain_volumes(Node *node) {
        const char *section = quadlet_section(quadlet_kind(node->name));

        FOREACH_OPTION (option, node->file, section, "Volume") {
                const int n = (int)strcspn(option->value, ":/%$");

                if (option->value[n] == ':' && *option->value != '.' &&
                    !strstr(option->value, ".volume:"))
                        xstrlist_addf(&node->named, "/%.*s.volume", n, option->value);
        }
}

static void add_unit(Graph *graph, const char *name, const char *path, const UnitFile *file,
                     bool needs_machine) {
        Node *node = find_or_add(graph, name);

        check_oom(quadlet_named(file, name, &node->named));
        node->file = file;
        node->path = path;
        node->needs_machine = needs_machine && !quadlet_is_resource(quadlet_kind(name));
        add_plain_volumes(node);
        must(requirements_new(&node->requirements, file, name));
}

static void add_units(Graph *graph, const Folder *folder, const Snapshot *cluster,
                      const Changes *changes) {
        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units)
                add_unit(graph, unit->name, unit->path, unit->file, true);
        for (size_t i = 0; i < folder->n_units; i++) {
                Node *template = find_template(graph, folder->units[i].name);

                if (template)
                        template->needs_machine = false;
        }
        for (size_t i = 0; i < changes->n_items; i++)
                if (changes->items[i].kind == CHANGE_PRUNE)
                        (void)find_or_add(graph, changes->items[i].name);
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units)
                if (unit->options && !find(graph, unit->name))
                        add_unit(graph, unit->name, NULL, unit->options,
                                 unit_desired(unit) != JOB_STATE_INACTIVE);
        graph->n_sorted = graph->nodes.n_nodes;
        must(hash_map_sorted(&graph->nodes, &graph->sorted));
}

static void add_aliases(Graph *graph, Node *unit) {
        _cleanup_(strlist_done) StrList words = { 0 };
        QuadletName room;

        must(unit_read_words(unit->file, "Install", "Alias", unit->name, &words));
        if (quadlet_alias(unit->file, unit->name, &room))
                xstrlist_add(&words, room.text);
        for (size_t i = 0; i < words.n_items; i++)
                find_or_add(graph, words.items[i])->alias_of = unit;
}

/* --- groups --- */

static Node *root_of(Node *node) {
        for (; node->parent; node = node->parent)
                node->parent = node->parent->parent ?: node->parent;
        return node;
}

static void join(Node *a, Node *b) {
        a = root_of(a);
        b = root_of(b);
        if (a == b)
                return;
        a->parent = b;
        b->is_pinned |= a->is_pinned;
}

static bool is_global(const Node *node) {
        return node->requirements && node->requirements->global;
}

/* Joins by MachineOf and MachineID. Global peers are skipped: units may follow different copies. */
static void join_peers(Graph *graph, Node *unit) {
        const Requirements *requirements = unit->requirements;
        char id[sizeof("/01234567")]; /* the short ID, in a form that is no unit name */

        for (size_t i = 0; i < requirements->machine_of.n_items; i++) {
                Node *peer = find_or_add(graph, requirements->machine_of.items[i]);

                if (!is_global(peer))
                        join(unit, peer);
        }
        if (!requirements->machine_id)
                return;

        (void)snprintf(id, sizeof(id), "/%.8s", requirements->machine_id);
        join(unit, find_or_add(graph, id));
        root_of(unit)->is_pinned = true;
}

/* May the options of `a` rule out a machine that those of `b` allow? */
static bool is_narrower(const Requirements *a, const Requirements *b) {
        for (size_t i = 0; i < a->n_metadata; i++) {
                const MetadataComparison *x = &a->metadata[i], *y = b->metadata;
                bool is_shared = false;

                for (size_t k = 0; k < b->n_metadata; k++)
                        is_shared |= x->kind == y[k].kind && streq(x->key, y[k].key) &&
                                     streq(x->value, y[k].value);
                if (!is_shared)
                        return true;
        }
        return a->conflicts.n_items > 0;
}

/* The engine keeps a timer, socket or path with its service (engine/schedule/activation-pairs.h), but
 * knows no aliases. */
static void join_activated(Graph *graph, Node *unit) {
        _cleanup_(freep) char *name = NULL;
        Node *other;

        must(unit_activates(unit->file, unit->name, &name));
        other = name ? find_meant(graph, name) : NULL;
        if (!other || is_global(other) ||
            (unit_name_is_template(name) && !unit_name_is_template(unit->name)))
                return;
        unit->activated = other;
        if (quadlet_is_same_service(name, other->name) &&
            !is_narrower(unit->requirements, other->requirements) &&
            activator_follows(unit->name, unit->requirements, other->name, other->requirements))
                join(unit, other);
}

static bool are_pinned(Node *a, Node *b) {
        return root_of(a)->is_pinned && root_of(b)->is_pinned;
}

static bool conflict(const Node *a, const Node *b) {
        return requirements_conflict(a->name, a->requirements, b->name, b->requirements);
}

/* --- warnings --- */

static bool have_same_instance(const char *a, const char *b) {
        UnitNameParts of_a, of_b;

        return unit_name_split(a, &of_a) == 0 && unit_name_split(b, &of_b) == 0 && of_a.instance &&
               of_b.instance && of_a.instance_bytes == of_b.instance_bytes &&
               memcmp(of_a.instance, of_b.instance, of_a.instance_bytes) == 0;
}

/* The name that the file of `unit` must use for `other`. With `by_instance`, each instance has a
 * partner with the same instance name, which is written as %i. */
static const char *name_for(const Node *unit, const Node *other, bool by_instance,
                            QuadletName *room) {
        if (!unit_name_is_template(other->name) &&
            !(by_instance && have_same_instance(unit->name, other->name)))
                return other->name;
        (void)snprintf(room->text, sizeof(room->text), "%.*s@%%i%s", (int)strcspn(other->name, "@"),
                       other->name, strrchr(other->name, '.'));
        return room->text;
}

/* Returns advice on how to keep the two units together, and joins their groups if MachineOf can do
 * that. MachineOf cannot be combined with Global or MachineID. */
static Diag advise(Node *unit, Node *other, bool by_instance) {
        const char *first = conflict(unit, other) ? "remove the Conflicts= between them, and " : "";
        QuadletName room, own_room;
        const char *name = name_for(unit, other, by_instance, &room);
        Diag advice = { 0 };

        if (is_global(unit))
                diag_set(&advice, 0, "add Global=true to [X-Fleet] of %s", name);
        else if (are_pinned(unit, other))
                diag_set(&advice, 0, "give both the same MachineID=");
        else if (root_of(unit)->is_pinned ||
                 (unit->activated == other && !root_of(other)->is_pinned))
                diag_set(&advice, 0, "%sadd MachineOf=%s to [X-Fleet] of %s", first,
                         name_for(other, unit, by_instance, &own_room), name);
        else
                diag_set(&advice, 0, "%sadd MachineOf=%s to [X-Fleet]", first, name);

        if (!is_global(unit) && !are_pinned(unit, other))
                join(unit, other);
        return advice;
}

/* The list for a finding by which a move can take from the unit something that it needs. */
static StrList *splits_of(const Graph *graph, const Node *unit) {
        const Change *change = changes_get(graph->changes, unit->name);

        return change && change_brings_content(change) ? graph->splits : graph->warnings;
}

static void check_activated(Graph *graph, Node *unit) {
        Node *other = unit->activated;
        QuadletName room;

        if (!other || !unit->path || !unit->needs_machine || !other->needs_machine ||
            root_of(other) == root_of(unit))
                return;
        faults_add(splits_of(graph, unit), unit->path,
                   "it activates %s only on the same machine, but they may be apart: %s",
                   name_for(unit, other, true, &room), advise(unit, other, true).message);
}

/* Warns if the activated unit relies on its [Install] section: fleet only loads such a unit. */
static void check_enabled(Graph *graph, Node *unit) {
        _cleanup_(strlist_done) StrList words = { 0 };
        _cleanup_(freep) char *name = NULL;
        const Node *other;

        if (unit->path && unit->needs_machine)
                must(unit_activates(unit->file, unit->name, &name));
        other = name && !unit_name_is_template(name) ? find_meant(graph, name) : NULL;
        if (!other || !other->path ||
            !unit_file_has_any(other->file, "Install", "WantedBy", "RequiredBy", NULL))
                return;
        if (unit_file_has_any(unit->file, "Timer", "OnActiveSec", "OnBootSec", "OnStartupSec",
                              "OnCalendar", NULL))
                return;
        must(unit_read_named(unit->file, DIRECTIVE_PULLS, unit->name, &words));
        if (strlist_has(&words, name))
                return;
        if (streq(strrchr(unit->name, '.'), ".timer"))
                faults_add(
                        graph->warnings, unit->path,
                        "it counts from a run of %s, which fleet only loads in spite of its [Install]: add OnActiveSec=0 to [Timer]",
                        other->name);
        else
                faults_add(
                        graph->warnings, unit->path,
                        "fleet only loads %s, in spite of its [Install]: to start it at once, add Wants=%s to [Unit]; otherwise remove that [Install]",
                        other->name, name);
}

static void check_dependency(Graph *graph, Node *unit, const char *key, const char *word) {
        _cleanup_(strlist_done) StrList templates = { 0 };
        _cleanup_(freep) char *name = NULL;
        Diag advice = { 0 };
        Node *other;

        must(specifier_expand(word, unit->name, &name));
        other = find_meant(graph, name);
        if (!other || is_global(other) || root_of(other) == root_of(unit) ||
            unit->activated == other || other->activated == unit ||
            quadlet_is_resource(quadlet_kind(other->name)) ||
            (unit_name_is_template(other->name) && !unit_name_is_template(unit->name)))
                return;

        must(unit_needs_templates(other->file, other->name, &templates));
        if (strlist_has(&templates, unit->name))
                return;

        /* Suggest a template, which is installed wherever it is needed, and not started by apply. */
        if (strncmp(key, "On", 2) == 0 && streq(strrchr(other->name, '.'), ".service") &&
            !strchr(other->name, '@'))
                diag_set(&advice, 0,
                         "rename it to %1$.*2$s@.service, and write %3$s=%1$.*2$s@%%n.service",
                         other->name, (int)(strlen(other->name) - strlen(".service")), key);
        else
                advice = advise(unit, other, strchr(word, '%'));
        faults_add(splits_of(graph, unit), unit->path,
                   "%s=%s works only on the same machine, but they may be apart: %s", key, word,
                   advice.message);
}

static void check_dependencies(Graph *graph, Node *unit) {
        if (!unit->path || !unit->needs_machine)
                return;
        FOREACH_DIRECTIVE (directive, DIRECTIVE_NEEDS | DIRECTIVE_ON_END) {
                _cleanup_(strlist_done) StrList words = { 0 };

                must(unit_read_words(unit->file, "Unit", directive->name, NULL, &words));
                for (size_t i = 0; i < words.n_items; i++)
                        check_dependency(graph, unit, directive->name, words.items[i]);
        }
}

/* The agent installs templates for the units that need them, except Quadlet and Exclusive ones. */
static void check_templates(Graph *graph, Node *unit) {
        _cleanup_(strlist_done) StrList names = { 0 };

        if (unit->path && unit->needs_machine)
                must(unit_needs_templates(unit->file, unit->name, &names));
        for (size_t i = 0; i < names.n_items; i++) {
                const Node *other = find_meant(graph, names.items[i]);

                if (other && !streq(other->name, names.items[i]))
                        faults_add(
                                graph->warnings, unit->path,
                                "it needs %s, but a Quadlet template does not go to its machine: write %s with podman run instead",
                                other->name, names.items[i]);
                else if (other && other->requirements->exclusive)
                        faults_add(
                                graph->warnings, unit->path,
                                "it needs %s, but an Exclusive template does not go to its machine: remove Exclusive= there",
                                other->name);
        }
}

/* The Quadlet file that makes what podman knows by this name, or NULL. */
static Node *find_maker(const Graph *graph, QuadletKind kind, const char *name) {
        const char *section = quadlet_section(kind);
        QuadletName key, usual;

        (void)snprintf(key.text, sizeof(key.text), "%sName", section);
        for (size_t i = 0; i < graph->n_sorted; i++) {
                Node *node = container_of(graph->sorted[i], Node, link);
                _cleanup_(freep) char *given = NULL, *expanded = NULL;

                if (!node->file || quadlet_kind(node->name) != kind)
                        continue;
                must(quadlet_get(node->file, section, key.text, &given));
                if (given)
                        must(specifier_expand(given, quadlet_service(node->name, &usual),
                                              &expanded));
                (void)snprintf(usual.text, sizeof(usual.text), "systemd-%.*s",
                               (int)(strrchr(node->name, '.') - node->name), node->name);
                if (streq(expanded ?: usual.text, name))
                        return node;
        }
        return NULL;
}

/* `value` begins with podman's name for a network, volume or container; the agent needs file names. */
static void check_podman_name(Graph *graph, Node *unit, const char *key, QuadletKind kind,
                              const char *value) {
        const int n = (int)strcspn(value, ":, \"");
        QuadletName name;
        Node *maker;

        (void)snprintf(name.text, sizeof(name.text), "%.*s", n, value);
        if (n == 0 || strpbrk(name.text, "%$/\\") || quadlet_kind(name.text) != QUADLET_NONE ||
            (kind == QUADLET_NETWORK &&
             STREQ_ANY(name.text, "bridge", "default", "fleet", "host", "none", "ns", "pasta",
                       "podman", "private", "slirp4netns")))
                return;

        maker = find_maker(graph, kind, name.text);
        if (!maker && kind == QUADLET_NETWORK && !root_of(unit)->is_pinned && !graph->is_part) {
                faults_add(
                        graph->warnings, unit->path,
                        "Network= names a network that no file makes: add NAME.network with NetworkName=NAME and write Network=NAME.network, or create it on every machine");
                return;
        }
        if (!maker || is_global(maker) || root_of(maker) == root_of(unit) ||
            strlist_has(&unit->named, maker->name))
                return;
        if (kind != QUADLET_CONTAINER) {
                const char *option = kind == QUADLET_VOLUME ? "Volume=" : "Network=";

                faults_add(
                        graph->warnings, unit->path,
                        "%s= has podman's name for %s, which does not bring that file to its machine: write %s%s",
                        key, maker->name, streq(key, "Mount") ? "source=" : option, maker->name);
                return;
        }
        faults_add(splits_of(graph, unit), unit->path,
                   "%s= reaches %s only on the same machine, but they may be apart: %s", key,
                   maker->name, advise(unit, maker, false).message);
}

static void check_podman_names(Graph *graph, Node *unit) {
        const char *section = quadlet_section(quadlet_kind(unit->name));

        if (!unit->path)
                return;
        FOREACH_OPTION (option, unit->file, section, NULL) {
                const char *key = option->name, *value = option->value + (*option->value == '"'),
                           *at;

                if (streq(key, "Volume"))
                        check_podman_name(graph, unit, key, QUADLET_VOLUME, value);
                else if (streq(key, "Mount") &&
                         (at = strstr(value, "source=") ?: strstr(value, "src=")))
                        check_podman_name(graph, unit, key, QUADLET_VOLUME, strchr(at, '=') + 1);
                else if (STREQ_ANY(key, "Network", "UserNS", "PodmanArgs") &&
                         (at = strstr(value, "container:")) && (at == value || at[-1] != '.'))
                        check_podman_name(graph, unit, key, QUADLET_CONTAINER, strchr(at, ':') + 1);
                else if (streq(key, "Network"))
                        check_podman_name(graph, unit, key, QUADLET_NETWORK, value);
        }
}

/* Skipped for verify, which sees no cluster and reports this fault itself. */
static void check_absent(Graph *graph, Node *unit) {
        for (size_t i = 0; graph->has_cluster && unit->path && i < unit->named.n_items; i++) {
                const char *name = unit->named.items[i];
                const Node *other = find(graph, name);

                if (*name != '/' && !other && !find_template(graph, name) &&
                    !unit_name_is_template(unit->name))
                        faults_add(
                                graph->warnings, unit->path,
                                "it cannot start without %s, which neither the folder nor the cluster has: add that file",
                                name);
        }
}

/* Does the unit use this network or volume, and would it get a separate one on another machine? */
static bool uses_local(const Graph *graph, const Node *unit, const Node *resource) {
        const Node *source = resource->file ? resource : find_template(graph, resource->name);
        const UnitFile *file = source ? source->file : NULL;

        if (!unit->needs_machine || is_global(unit))
                return false;
        /* For local data, data-rivals.c refuses what is unclear. */
        if (quadlet_kind(resource->name) == QUADLET_VOLUME)
                return !unit_data_is_local(unit->file) && !unit_data_is_shared(unit->file);
        return quadlet_kind(resource->name) == QUADLET_NETWORK &&
               !(file && (span_is_set(file) || quadlet_says(file, "Network", "Driver", "macvlan") ||
                          quadlet_says(file, "Network", "Driver", "ipvlan")));
}

/* The highest rank is the unit for others to follow: hard to move, and preferably with a fixed name. */
static unsigned anchor_rank(Node *unit) {
        return 16U * !unit_name_is_template(unit->name) + 8U * root_of(unit)->is_pinned +
               4U * !strchr(unit->name, '@') + 2U * !unit->path + unit_data_is_local(unit->file);
}

static void choose_anchors(Graph *graph, Node *unit) {
        for (size_t i = 0; i < unit->named.n_items; i++) {
                Node *resource = find_or_add(graph, unit->named.items[i]);

                if (uses_local(graph, unit, resource) &&
                    (!resource->anchor || anchor_rank(unit) > anchor_rank(resource->anchor)))
                        resource->anchor = unit;
        }
}

/* Instances of one service share a network to reach other services, so they may be apart. */
static bool are_meant_apart(Node *a, Node *b, QuadletKind shared) {
        return are_pinned(a, b) || conflict(a, b) ||
               (streq(service_name(a->name).text, service_name(b->name).text) &&
                (shared == QUADLET_NETWORK || a->requirements->spread.n_items > 0));
}

/* Do both files say where they go? Then they may well be meant for different machines. */
static bool are_both_placed(const Node *a, const Node *b) {
        return unit_file_get_last(a->file, "X-Fleet", "MachineMetadata") &&
               unit_file_get_last(b->file, "X-Fleet", "MachineMetadata");
}

static void check_shared(Graph *graph, Node *unit, QuadletKind kind) {
        for (size_t i = 0; unit->path && i < unit->named.n_items; i++) {
                const Node *resource = find(graph, unit->named.items[i]);
                const bool by_instance = have_same_instance(unit->name, resource->name);
                Node *other = resource->anchor;
                QuadletName room, other_room;

                if (quadlet_kind(resource->name) != kind || !uses_local(graph, unit, resource) ||
                    root_of(other) == root_of(unit) || are_meant_apart(unit, other, kind))
                        continue;
                faults_add(
                        kind == QUADLET_NETWORK && !are_both_placed(unit, other)
                                ? splits_of(graph, unit)
                                : graph->warnings,
                        unit->path,
                        "it shares %s with %s only on the same machine, but they may be apart: %s%s",
                        *resource->name == '/' ? "a named volume"
                                               : name_for(unit, resource, by_instance, &room),
                        name_for(unit, other, by_instance, &other_room),
                        advise(unit, other, by_instance).message,
                        kind == QUADLET_VOLUME
                                ? ", or Data=shared if the volume is on NFS or the like"
                                : "");
        }
}

static void check_volumes(Graph *graph, Node *unit) {
        check_shared(graph, unit, QUADLET_VOLUME);
}

static void check_networks(Graph *graph, Node *unit) {
        check_shared(graph, unit, QUADLET_NETWORK);
}

void apart_find(const Folder *folder, const Snapshot *cluster, const Changes *changes,
                StrList *ret_splits, StrList *ret_warnings) {
        /* The checks go from the strongest evidence to the weakest. */
        static void (*const passes[])(Graph *, Node *) = {
                check_absent,    add_aliases,        join_peers,     join_activated,
                check_activated, check_dependencies, check_enabled,  check_podman_names,
                choose_anchors,  check_volumes,      check_networks, check_templates,
        };
        _cleanup_(graph_done) Graph graph = { .changes = changes,
                                              .splits = ret_splits,
                                              .warnings = ret_warnings,
                                              .has_cluster = changes->n_items > 0,
                                              .is_part = cluster->is_part };

        add_units(&graph, folder, cluster, changes);
        for (size_t k = 0; k < ELEMENTSOF(passes); k++)
                for (size_t i = 0; i < graph.n_sorted; i++) {
                        Node *node = container_of(graph.sorted[i], Node, link);

                        if (node->file)
                                passes[k](&graph, node);
                }
}
