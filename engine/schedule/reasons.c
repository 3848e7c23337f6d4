/* SPDX-License-Identifier: Apache-2.0 */

/* Reasons.
 *
 * Machines are named in this order: first those that MachineID matches, or that have a peer, or
 * that satisfy MachineMetadata, since something else is in the way there; then the others; by ID
 * within each group. Only the named machines are examined individually. The rest are counted from
 * the pool, so that a thousand units that fit on none of thousands of machines do not stall the
 * leader.
 *
 * Named machines with the same obstacle share a clause. Each clause gets an equal share of the text,
 * not counting the names, which leaves room for the count of the rest at the end.
 */

#include "engine/schedule/reasons.h"

#include <assert.h>

#include "engine/schedule/fit.h"
#include "engine/view/data-affinity.h"
#include "engine/view/memory.h"
#include "lib/unit/options/memory.h"

enum {
        LIST_BYTES_MAX = 700, /* for what is in the way on the named machines */
        REST_BYTES_MAX = 220, /* for the count of the rest */
};

/* A reason in the making: the machines to name, for one unit. */
typedef struct Reason {
        Candidates *candidates;  /* borrowed */
        const ClusterUnit *unit; /* borrowed */
        const Group *group;      /* borrowed: the unit moves with these; or NULL */
        const ClusterMachine *machines[CANDIDATES_LISTED];
        size_t n_machines;
        size_t n_close; /* of these, those that come closest */
} Reason;

/* What goes before the name of a unit that this one follows. */
static const char *peer_prefix(const ClusterUnit *unit) {
        return unit->requirements->machine_of.n_items > 0 ? "MachineOf=" : "its service ";
}

/* Appends the text, cut to `n_max` bytes between UTF-8 characters. Returns 0 or -ENOMEM. */
static int append_cut(Buf *out, const Buf *text, size_t n_max) {
        static const char dots[] = "...";
        size_t n = text->n_bytes;
        int r;

        if (n == 0)
                return 0;
        if (n <= n_max)
                return buf_append(out, text->data, n);

        n = n_max - (sizeof(dots) - 1);
        while (n > 0 && ((unsigned char)text->data[n] & 0xC0) == 0x80)
                n--;
        r = buf_append(out, text->data, n);
        return r < 0 ? r : buf_append_string(out, dots);
}

/* Appends the comparisons of the key that are alternatives, or the others. `start` is where the
 * first of all began. */
static int append_comparisons(Buf *out, size_t start, const Requirements *requirements,
                              const char *key, bool are_alternatives) {
        const char *separator = are_alternatives ? " or " : " and ";
        int r = 0;

        for (size_t i = 0; r == 0 && i < requirements->n_metadata; i++) {
                const MetadataComparison *wanted = &requirements->metadata[i];

                if (streq(wanted->key, key) &&
                    (wanted->kind == COMPARISON_EQUAL) == are_alternatives)
                        r = buf_printf(out, "%s%s%s%s", out->n_bytes > start ? separator : "", key,
                                       comparison_sign(wanted), wanted->value);
        }
        return r;
}

/* What MachineMetadata wants of the key: "disk=ssd or disk=hdd", "cores>=4 and cores<=8". */
static int append_wanted(Buf *out, const Requirements *requirements, const char *key) {
        size_t start = out->n_bytes;
        int r = append_comparisons(out, start, requirements, key, true);

        return r < 0 ? r : append_comparisons(out, start, requirements, key, false);
}

static int append_metadata_misfit(Buf *out, const ClusterUnit *unit, const ClusterMachine *machine,
                                  const char *key) {
        const char *value = metadata_get(&machine->merged, key);
        int r = buf_append_string(out, "metadata ");

        if (r == 0)
                r = append_wanted(out, unit->requirements, key);
        if (r == 0)
                r = value ? buf_printf(out, " wanted, has %s=%s", key, value)
                          : buf_printf(out, " wanted, has no %s", key);
        return r;
}

static int append_conflict(Buf *out, const ClusterUnit *unit, const ClusterUnit *other) {
        /* Which of the two units declares the conflict? */
        if (fit_declares_conflict(unit, other))
                return buf_printf(out, "conflicts with %s", other->name);
        return buf_printf(out, "%s conflicts with it", other->name);
}

static int append_port(Buf *out, const ClusterUnit *unit, const ClusterUnit *other) {
        char port[PORTS_TEXT_BYTES] = "";

        (void)ports_clash(&unit->requirements->ports, &other->requirements->ports, port);
        return buf_printf(out, "port %s is taken by %s", port, other->name);
}

static int append_memory(Buf *out, const ClusterMachine *machine, const Misfit *misfit) {
        char wanted[MEMORY_TEXT_BYTES], left[MEMORY_TEXT_BYTES], all[MEMORY_TEXT_BYTES];

        (void)memory_format(misfit->wanted_mib, wanted);
        if (machine->memory_mib == 0)
                return buf_printf(out, "Memory=%s wanted, has no metadata memory in MiB", wanted);
        return buf_printf(out, "Memory=%s wanted, has %s left of %s", wanted,
                          memory_format(misfit->left_mib, left),
                          memory_format(machine->memory_mib, all));
}

static int append_podman(Buf *out, const ClusterUnit *unit, const ClusterMachine *machine) {
        char text[PODMAN_NEED_TEXT_BYTES];

        return buf_append_string(out, podman_need_format(&unit->file->podman,
                                                         metadata_get(&machine->merged, "podman"),
                                                         text));
}

/* What is in the way on some of the named machines. */
typedef struct Clause {
        Buf text;
        bool has_names_last; /* "TEXT on NAMES" instead of "NAMES: TEXT" */
        bool is_repeated;    /* an earlier machine has the same */
} Clause;

static int describe_misfit(Clause *clause, const Reason *reason, const ClusterMachine *machine) {
        Buf *out = &clause->text;
        Cluster *cluster = reason->candidates->cluster;
        const ClusterUnit *unit = reason->unit;
        const Group *group = reason->group;
        Misfit misfit = group ? fit_together(cluster, group->units, group->n_units, machine, &unit)
                              : fit_explain(cluster, unit, machine);

        switch (misfit.kind) {
        case MISFIT_DRAINED:
                return buf_append_string(out, "is drained");
        case MISFIT_UNHEALTHY:
                return buf_append_string(out, "is unhealthy (fleetctl doctor)");
        case MISFIT_LEVEL:
                return buf_printf(out, "its fleetd does not support %s: upgrade it",
                                  feature_name(fit_feature(unit)));
        case MISFIT_PODMAN:
                return append_podman(out, unit, machine);
        case MISFIT_MEMORY:
                return append_memory(out, machine, &misfit);
        case MISFIT_REPLACES:
                return buf_printf(out, "would replace %s", misfit.other->name);
        case MISFIT_METADATA:
                return append_metadata_misfit(out, unit, machine, misfit.key);
        case MISFIT_REFUSED:
                return buf_append_string(out, misfit.why);
        case MISFIT_PEER:
                return buf_printf(out, "%s%s is not there", peer_prefix(unit), misfit.other->name);
        case MISFIT_CONFLICT:
                return append_conflict(out, unit, misfit.other);
        case MISFIT_PORT:
                return append_port(out, unit, misfit.other);
        case MISFIT_REPLACED:
                clause->has_names_last = true;
                return buf_printf(out, "replaced by %s", misfit.other->name);
        case MISFIT_MACHINE_ID:
                return buf_printf(out, "MachineID=%s", unit->requirements->machine_id);
        case MISFIT_NONE:
        case MISFIT_ABSENT:
        case MISFIT_HOME: /* explained for the whole unit */
                break;
        }
        return buf_append_string(out, "fits by itself");
}

/* Adds a machine to those to be named, once. If there are too many, those with the lowest IDs
 * stay. */
static void list_machine(Reason *reason, const ClusterMachine *machine) {
        size_t at = reason->n_machines;

        while (at > 0 && strcmp(machine->id, reason->machines[at - 1]->id) <= 0) {
                if (machine == reason->machines[--at])
                        return;
        }
        if (at == CANDIDATES_LISTED)
                return;
        if (reason->n_machines < CANDIDATES_LISTED)
                reason->n_machines++;
        memmove(&reason->machines[at + 1], &reason->machines[at],
                (reason->n_machines - at - 1) * sizeof(ClusterMachine *));
        reason->machines[at] = machine;
}

/* Appends the names of the machines that have the clause of machine `first`. */
static int append_names(const Reason *reason, Clause *clauses, size_t first, Buf *out) {
        int r = 0;

        for (size_t i = first; r == 0 && i < reason->n_machines; i++) {
                if (!streq(clauses[i].text.data ?: "", clauses[first].text.data ?: ""))
                        continue;
                clauses[i].is_repeated = i > first;
                r = buf_printf(out, "%s%s", i > first ? ", " : "",
                               cluster_machine_name(reason->machines[i]).text);
        }
        return r;
}

static int append_clause(const Reason *reason, Clause *clauses, size_t i, Buf *out) {
        size_t share = LIST_BYTES_MAX / reason->n_machines - strlen("; ");
        int r = buf_append_string(out, i > 0 ? "; " : "");

        if (clauses[i].has_names_last)
                return r ?: append_cut(out, &clauses[i].text, share)
                                     ?: buf_append_string(out, " on ")
                                     ?: append_names(reason, clauses, i, out);
        return r ?: append_names(reason, clauses, i, out)
                             ?: buf_append_string(out, ": ")
                             ?: append_cut(out, &clauses[i].text, share);
}

static int append_listed(const Reason *reason, Buf *out) {
        Clause clauses[CANDIDATES_LISTED] = { 0 };
        int r = 0;

        for (size_t i = 0; r == 0 && i < reason->n_machines; i++) {
                clauses[i].text = buf_make(SIZE_MAX / 4);
                r = describe_misfit(&clauses[i], reason, reason->machines[i]);
        }
        for (size_t i = 0; r == 0 && i < reason->n_machines; i++)
                if (!clauses[i].is_repeated)
                        r = append_clause(reason, clauses, i, out);
        for (size_t i = 0; i < reason->n_machines; i++)
                buf_done(&clauses[i].text);
        return r;
}

/* "; and 412 more: metadata region=eu" */
static int append_rest(const Reason *reason, size_t n_rest, const Buf *lacks, Buf *out) {
        int r;

        if (n_rest == 0)
                return 0;

        r = buf_printf(out, "%sand %zu more", reason->n_machines > 0 ? "; " : "", n_rest);
        if (r == 0 && lacks->n_bytes > 0)
                r = buf_append_string(out, ": ");
        return r < 0 ? r : append_cut(out, lacks, REST_BYTES_MAX);
}

static int write_named(Reason *reason, Buf *out) {
        _cleanup_(buf_done) Buf lacks = buf_make(SIZE_MAX / 4);
        const Cluster *cluster = reason->candidates->cluster;
        const char *machine_id = reason->unit->requirements->machine_id;
        size_t first, n;
        int r;

        r = buf_printf(&lacks, "MachineID=%s", machine_id);
        if (r < 0)
                return r;

        candidates_named(reason->candidates, machine_id, &first, &n);
        if (n == 0) {
                r = append_cut(out, &lacks, LIST_BYTES_MAX);
                return r < 0 ? r : buf_append_string(out, ": no such machine is registered");
        }

        for (size_t i = first; i < first + n; i++)
                list_machine(reason, cluster->by_id[i]);
        r = append_listed(reason, out);
        return r < 0 ? r : append_rest(reason, cluster->n_present - n, &lacks, out);
}

static void list_machines_of(Reason *reason, const ClusterUnit *peer) {
        FOREACH_IN_LIST (const ClusterAssignment, assignment, &peer->assignments, unit_node)
                if (assignment->is_wanted && assignment->machine->is_present)
                        list_machine(reason, assignment->machine);
}

/* How many of the named machines lack the key. */
static size_t n_listed_without(const Reason *reason, const char *key) {
        const Requirements *requirements = reason->unit->requirements;
        size_t n = 0;

        for (size_t i = 0; i < reason->n_machines; i++) {
                const char *missing = metadata_unmet_key(&reason->machines[i]->merged,
                                                         requirements);

                n += missing && streq(missing, key);
        }
        return n;
}

static int append_count(Buf *out, size_t n, size_t n_rest, const char *what) {
        if (n == 0)
                return 0;
        if (n == n_rest)
                return buf_append_string(out, what);
        return buf_printf(out, "%s%zu %s", out->n_bytes > 0 ? ", " : "", n, what);
}

static bool is_refused_on(const ClusterUnit *unit, const ClusterMachine *machine) {
        return refusals_get(&machine->refused, unit->name, unit->record.generation);
}

/* Counts the unnamed machines of the pool that are neither drained nor full, but too old or refuse the
 * unit. That means examining each, so refusals are counted only if a named machine refuses. */
static void count_unable(const Reason *reason, const CandidatesPool *pool, size_t *ret_n_old,
                         size_t *ret_n_refusing) {
        const ClusterUnit *unit = reason->unit;
        bool may_be_any = fit_feature(unit) != FEATURE_NONE;

        *ret_n_old = *ret_n_refusing = 0;
        for (size_t i = 0; i < reason->n_machines; i++)
                may_be_any |= is_refused_on(unit, reason->machines[i]);
        for (size_t i = reason->n_close; may_be_any && i < pool->n_machines; i++) {
                const ClusterMachine *machine = reason->candidates->cluster->by_id[pool->ranks[i]];

                if (machine->is_drained ||
                    unit->requirements->memory_mib > memory_left_mib(machine, 0))
                        continue;
                if (fit_lacks_level(unit, machine))
                        ++*ret_n_old;
                else if (is_refused_on(unit, machine) || fit_lacks_podman(unit, machine))
                        ++*ret_n_refusing;
        }
}

/* What is in the way on the unnamed machines of the pool. The named ones are its first. */
static int append_taken(const Reason *reason, const CandidatesPool *pool, size_t n_rest, Buf *out) {
        size_t n_drained = pool->n_drained, n_full = pool->n_full, n_old, n_refusing;
        int r;

        count_unable(reason, pool, &n_old, &n_refusing);
        for (size_t i = 0; i < reason->n_close; i++) {
                const ClusterMachine *machine = reason->candidates->cluster->by_id[pool->ranks[i]];

                if (machine->is_drained)
                        n_drained--;
                else if (reason->unit->requirements->memory_mib > memory_left_mib(machine, 0))
                        n_full--;
        }
        r = append_count(out, n_drained, n_rest, "drained");
        if (r == 0)
                r = append_count(out, n_full, n_rest, "with too little memory left");
        if (r == 0)
                r = append_count(out, n_old, n_rest, "with too old a fleetd");
        if (r == 0)
                r = append_count(out, n_refusing, n_rest, "unable to run it");
        return r < 0 ? r
                     : append_count(out,
                                    pool->n_machines - reason->n_close - n_drained - n_full -
                                            n_old - n_refusing,
                                    n_rest,
                                    fit_needs_ports(reason->candidates->cluster, reason->unit)
                                            ? "conflicts or taken ports"
                                            : "conflicts");
}

/* What the unnamed machines lack, with numbers if they do not all lack the same. */
static int append_lacks(const Reason *reason, const CandidatesPool *pool, size_t n_rest, Buf *out) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < pool->n_missing; i++) {
                const CandidatesMissing *missing = &pool->missing[i];
                size_t n = missing->n_machines - n_listed_without(reason, missing->key);

                if (n == 0)
                        continue;
                r = append_count(out, n, n_rest, "metadata ");
                if (r == 0)
                        r = append_wanted(out, reason->unit->requirements, missing->key);
        }
        return r < 0 ? r : append_taken(reason, pool, n_rest, out);
}

/* "no machine has gpu=yes (3 machines)" */
static int write_unmet(const Reason *reason, const char *key, Buf *out) {
        _cleanup_(buf_done) Buf wanted = buf_make(SIZE_MAX / 4);

        return append_wanted(&wanted, reason->unit->requirements, key)
                       ?: buf_append_string(out, "no machine has ")
                       ?: append_cut(out, &wanted, LIST_BYTES_MAX)
                       ?: buf_printf(out, " (%zu machines)", reason->candidates->cluster->n_present);
}

static int write_others(Reason *reason, Buf *out) {
        _cleanup_(buf_done) Buf lacks = buf_make(SIZE_MAX / 4);
        const Cluster *cluster = reason->candidates->cluster;
        CandidatesPool *pool;
        size_t n_rest;
        int r;

        r = candidates_pool(reason->candidates, reason->unit, &pool);
        if (r < 0)
                return r;

        for (size_t i = 0; cluster->n_present > 1 && i < pool->n_missing; i++)
                if (pool->missing[i].n_machines == cluster->n_present)
                        return write_unmet(reason, pool->missing[i].key, out);

        for (size_t i = 0; i < pool->n_machines && i < CANDIDATES_LISTED; i++)
                list_machine(reason, cluster->by_id[pool->ranks[i]]);
        reason->n_close = reason->n_machines;
        for (size_t i = 0; i < cluster->n_present && reason->n_machines < CANDIDATES_LISTED; i++)
                if (metadata_unmet_key(&cluster->by_id[i]->merged, reason->unit->requirements))
                        list_machine(reason, cluster->by_id[i]);

        n_rest = cluster->n_present - reason->n_machines;
        r = append_listed(reason, out);
        if (r == 0)
                r = append_lacks(reason, pool, n_rest, &lacks);
        return r < 0 ? r : append_rest(reason, n_rest, &lacks, out);
}

/* Does the peer follow the unit in turn? Units that name each other are placed together or not at
 * all, so neither waits for the other. */
static bool is_followed_by(const ClusterUnit *unit, const ClusterUnit *peer) {
        FOREACH_IN_LIST (ClusterLink, link, &peer->extra->follows, companion_node)
                if (link->peer == unit)
                        return true;
        return false;
}

static int write_companion(Reason *reason, Buf *out) {
        _cleanup_(buf_done) Buf lacks = buf_make(SIZE_MAX / 4);
        const ClusterUnit *unit = reason->unit;
        char port[PORTS_TEXT_BYTES];
        int r = 0;

        for (ListNode *node = list_first(&unit->extra->follows); r == 0 && node;
             node = list_next(&unit->extra->follows, node)) {
                const ClusterUnit *peer = container_of(node, ClusterLink, companion_node)->peer;

                if (peer != unit && peer->requirements &&
                    fit_keeps_off(reason->candidates->cluster, peer, unit) == MISFIT_PORT &&
                    ports_clash(&unit->requirements->ports, &peer->requirements->ports, port))
                        return buf_printf(out,
                                          "it must be on the machine of %s, which has port %s, too",
                                          peer->name, port);
                if (is_followed_by(unit, peer))
                        continue;
                if (!cluster_present_assignment(peer)) {
                        buf_clear(&lacks);
                        r = buf_printf(&lacks, "%s%s is on no machine", peer_prefix(unit),
                                       peer->name);
                        return r < 0 ? r : append_cut(out, &lacks, LIST_BYTES_MAX);
                }
                list_machines_of(reason, peer);
                if (lacks.n_bytes == 0 && !cluster_unit_is_global(peer))
                        r = buf_printf(&lacks, "%s%s", peer_prefix(unit), peer->name);
        }
        if (r == 0 && reason->n_machines == 0)
                return write_others(reason, out);
        if (r == 0)
                r = append_listed(reason, out);
        return r < 0 ? r
                     : append_rest(reason,
                                   reason->candidates->cluster->n_present - reason->n_machines,
                                   &lacks, out);
}

static int write_home(Reason *reason, DataAffinity home, Buf *out) {
        const ClusterMachine *machine = cluster_find_machine(reason->candidates->cluster,
                                                             home.machine);
        int r = home.owner == reason->unit ? buf_append_string(out, "its data")
                                           : buf_printf(out, "the data of %s", home.owner->name);

        if (r == 0)
                r = buf_printf(out, " is on machine %s",
                               cluster_name_of(reason->candidates->cluster, home.machine).text);
        if (r < 0)
                return r;
        if (!machine || !machine->is_present)
                return buf_printf(
                        out,
                        ", which is %s; to begin elsewhere without the data, destroy %s and start it again",
                        machine && machine->is_leaving ? "leaving" : "not there", home.owner->name);

        list_machine(reason, machine);
        r = buf_append_string(out, "; ");
        return r < 0 ? r : append_listed(reason, out);
}

int reason_write(Candidates *candidates, const ClusterUnit *unit, const ClusterMachine *lost,
                 Buf *out) {
        Reason reason = { .candidates = candidates, .unit = unit };
        DataAffinity home = affinity_of(unit);
        int r = 0;

        assert(out->n_bytes == 0);

        if (home.machine)
                return write_home(&reason, home, out);
        if (lost)
                r = buf_printf(out, "its machine %s is %s, and no other fits: ",
                               cluster_machine_name(lost).text,
                               lost->is_leaving ? "leaving" : "not there");
        if (r < 0)
                return r;

        if (candidates->cluster->n_present == 0)
                return buf_append_string(out, !list_is_empty(&candidates->cluster->leaving_machines)
                                                      ? "no machine is registered that stays"
                                                      : "no machine is registered");
        if (unit->requirements->machine_id)
                return write_named(&reason, out);
        if (!list_is_empty(&unit->extra->follows))
                return write_companion(&reason, out);
        return write_others(&reason, out);
}

int reason_write_staying(Candidates *candidates, const Group *group, Buf *out) {
        Reason reason = { .candidates = candidates, .unit = group->units[0], .group = group };
        const Cluster *cluster = candidates->cluster;
        const Buf nothing = { 0 };
        CandidatesPool *pool;
        int r;

        r = candidates_pool(candidates, reason.unit, &pool);
        if (r < 0)
                return r;

        for (size_t i = 0; i < pool->n_machines && reason.n_machines < CANDIDATES_LISTED; i++)
                if (pool->ranks[i] != group->machine->rank)
                        list_machine(&reason, cluster->by_id[pool->ranks[i]]);
        for (size_t i = 0; i < cluster->n_present && reason.n_machines < CANDIDATES_LISTED; i++)
                if (i != group->machine->rank)
                        list_machine(&reason, cluster->by_id[i]);
        if (reason.n_machines == 0)
                return buf_append_string(out, "there is no other machine");

        r = append_listed(&reason, out);
        return r < 0 ? r
                     : append_rest(&reason, cluster->n_present - 1 - reason.n_machines, &nothing,
                                   out);
}
