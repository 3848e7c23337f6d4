/* SPDX-License-Identifier: Apache-2.0 */

/* Writes the reason why a unit is on no machine. Machines are named in this order: first those that
 * MachineID matches, or that have a peer, or that satisfy MachineMetadata, since something else is in
 * the way there; then the others; by ID within each group. Only the named machines are examined
 * individually. The rest are counted from the pool, so that a thousand units that fit on none of
 * thousands of machines do not stall the leader.
 *
 * Named machines with the same obstacle share a clause. Each clause gets an equal share of the text,
 * not counting the names, which leaves room for the count of the rest at the end. */

#include <assert.h>
#include <sys/param.h>

#include "engine/schedule/fit.h"
#include "engine/schedule/placement.h"
#include "engine/view/data-affinity.h"
#include "engine/view/memory.h"
#include "lib/unit/options/memory.h"

enum {
        LIST_BYTES_MAX = 700, /* for the obstacles on the machines that are named */
        REST_BYTES_MAX = 220, /* for the summary of the other machines */
};

/* The state for writing one unit's reason: the machines to name. */
typedef struct Reason {
        Candidates *candidates;  /* borrowed */
        Cluster *cluster;        /* borrowed */
        const ClusterUnit *unit; /* borrowed */
        const Group *group;      /* borrowed: the group that the unit moves with, or NULL */
        const ClusterMachine *machines[CANDIDATES_LISTED];
        size_t n_machines;
        size_t n_close; /* how many of `machines` satisfy MachineMetadata */
} Reason;

/* A text that is being written. It keeps its first error, so that each append needs no check. */
typedef struct Text {
        Buf buf;
        int error;
} Text;

/* What is in the way on some of the named machines. */
typedef struct Clause {
        Text text;
        bool has_names_last; /* "TEXT on NAMES" instead of "NAMES: TEXT" */
        bool is_repeated;    /* an earlier machine has the same text */
} Clause;

static Text text_make(void) {
        return (Text){ .buf = buf_make(SIZE_MAX / 4) };
}

static void text_done(Text *text) {
        buf_done(&text->buf);
}

static void note_error(Text *text, int r) {
        text->error = text->error ?: r;
}

static void append(Text *out, const char *string) {
        note_error(out, buf_append_string(&out->buf, string));
}

#define APPENDF(out, ...) note_error(out, buf_printf(&(out)->buf, __VA_ARGS__))

/* Appends the text, cut to `n_max` bytes between UTF-8 characters. */
static void append_cut(Text *out, const Text *text, size_t n_max) {
        const char *data = text->buf.data ?: "", *dots = text->buf.n_bytes > n_max ? "..." : "";
        size_t n = MIN(text->buf.n_bytes, n_max - strlen(dots));

        while (n > 0 && ((unsigned char)data[n] & 0xC0) == 0x80)
                n--;
        note_error(out, text->error ?: buf_append(&out->buf, data, n));
        append(out, dots);
}

/* What goes before the name of a unit that this one follows. */
static const char *peer_prefix(const ClusterUnit *unit) {
        return unit->requirements->machine_of.n_items > 0 ? "MachineOf=" : "its service ";
}

/* Appends the key's "=" comparisons, joined by "or"; or else its other ones, joined by "and". `start`
 * is the offset in `out` of the key's first comparison. */
static void append_comparisons(Text *out, size_t start, const Requirements *requirements,
                               const char *key, bool are_alternatives) {
        const char *separator = are_alternatives ? " or " : " and ";

        FOREACH_IN_ARRAY (const MetadataComparison, wanted, requirements->metadata,
                          requirements->n_metadata)
                if (streq(wanted->key, key) &&
                    (wanted->kind == COMPARISON_EQUAL) == are_alternatives)
                        APPENDF(out, "%s%s%s%s", out->buf.n_bytes > start ? separator : "", key,
                                comparison_sign(wanted), wanted->value);
}

/* What MachineMetadata wants of the key: "disk=ssd or disk=hdd", "cores>=4 and cores<=8". */
static void append_wanted(Text *out, const Requirements *requirements, const char *key) {
        const size_t start = out->buf.n_bytes;

        append_comparisons(out, start, requirements, key, true);
        append_comparisons(out, start, requirements, key, false);
}

static void append_metadata_misfit(Text *out, const ClusterUnit *unit,
                                   const ClusterMachine *machine, const char *key) {
        const char *value = metadata_get(&machine->merged, key);

        append(out, "metadata ");
        append_wanted(out, unit->requirements, key);
        if (value)
                APPENDF(out, " wanted, has %s=%s", key, value);
        else
                APPENDF(out, " wanted, has no %s", key);
}

static void append_memory(Text *out, const ClusterMachine *machine, const Misfit *misfit) {
        char wanted[MEMORY_TEXT_BYTES], left[MEMORY_TEXT_BYTES], all[MEMORY_TEXT_BYTES];

        (void)memory_format(misfit->wanted_mib, wanted);
        if (machine->memory_mib == 0)
                APPENDF(out, "Memory=%s wanted, has no metadata memory in MiB", wanted);
        else
                APPENDF(out, "Memory=%s wanted, has %s left of %s", wanted,
                        memory_format(misfit->left_mib, left),
                        memory_format(machine->memory_mib, all));
}

static void describe_misfit(Clause *clause, const Reason *reason, const ClusterMachine *machine) {
        char port[PORTS_TEXT_BYTES] = "", podman[PODMAN_NEED_TEXT_BYTES];
        Text *out = &clause->text;
        const ClusterUnit *unit = reason->unit;
        const Group *group = reason->group;
        Misfit misfit = group ? fit_together(reason->cluster, group->units, group->n_units, machine,
                                             &unit)
                              : fit_explain(reason->cluster, unit, machine);

        switch (misfit.kind) {
        case MISFIT_DRAINED:
                append(out, "is drained");
                break;
        case MISFIT_UNHEALTHY:
                append(out, "is unhealthy (fleetctl doctor)");
                break;
        case MISFIT_LEVEL:
                APPENDF(out, "its fleetd does not support %s: upgrade it",
                        feature_name(unit->file->feature));
                break;
        case MISFIT_PODMAN:
                append(out, podman_need_format(&unit->file->podman,
                                               metadata_get(&machine->merged, "podman"), podman));
                break;
        case MISFIT_MEMORY:
                append_memory(out, machine, &misfit);
                break;
        case MISFIT_REPLACES:
                APPENDF(out, "would replace %s", misfit.other->name);
                break;
        case MISFIT_METADATA:
                append_metadata_misfit(out, unit, machine, misfit.key);
                break;
        case MISFIT_REFUSED:
                append(out, misfit.why);
                break;
        case MISFIT_PEER:
                APPENDF(out, "%s%s is not there", peer_prefix(unit), misfit.other->name);
                break;
        case MISFIT_CONFLICT:
                if (fit_declares_conflict(unit, misfit.other))
                        APPENDF(out, "conflicts with %s", misfit.other->name);
                else
                        APPENDF(out, "%s conflicts with it", misfit.other->name);
                break;
        case MISFIT_PORT:
                (void)ports_clash(&unit->requirements->ports, &misfit.other->requirements->ports,
                                  port);
                APPENDF(out, "%s is taken by %s", port, misfit.other->name);
                break;
        case MISFIT_REPLACED:
                clause->has_names_last = true;
                APPENDF(out, "replaced by %s", misfit.other->name);
                break;
        case MISFIT_DATA_IN_USE:
                APPENDF(out,
                        "%s uses that data (after a rename, unload, prune or destroy it; to share the data, name it in MachineOf=)",
                        misfit.other->name);
                break;
        case MISFIT_MACHINE_ID:
                APPENDF(out, "MachineID=%s", unit->requirements->machine_id);
                break;
        case MISFIT_NONE:
        case MISFIT_ABSENT:
        case MISFIT_HOME: /* write_home() explains this once for all machines */
                append(out, "fits by itself");
        }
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
static void append_names(const Reason *reason, Clause *clauses, size_t first, Text *out) {
        for (size_t i = first; i < reason->n_machines; i++) {
                if (!streq(clauses[i].text.buf.data ?: "", clauses[first].text.buf.data ?: ""))
                        continue;
                clauses[i].is_repeated = i > first;
                APPENDF(out, "%s%s", i > first ? ", " : "",
                        cluster_machine_name(reason->machines[i]).text);
        }
}

static void append_clause(const Reason *reason, Clause *clauses, size_t i, Text *out) {
        const size_t share = LIST_BYTES_MAX / reason->n_machines - strlen("; ");

        if (i > 0)
                append(out, "; ");
        if (clauses[i].has_names_last) {
                append_cut(out, &clauses[i].text, share);
                append(out, " on ");
                append_names(reason, clauses, i, out);
        } else {
                append_names(reason, clauses, i, out);
                append(out, ": ");
                append_cut(out, &clauses[i].text, share);
        }
}

static void append_listed(const Reason *reason, Text *out) {
        Clause clauses[CANDIDATES_LISTED];

        for (size_t i = 0; i < reason->n_machines; i++) {
                clauses[i] = (Clause){ .text = text_make() };
                describe_misfit(&clauses[i], reason, reason->machines[i]);
                note_error(out, clauses[i].text.error);
        }
        for (size_t i = 0; i < reason->n_machines; i++) {
                if (!clauses[i].is_repeated)
                        append_clause(reason, clauses, i, out);
                text_done(&clauses[i].text);
        }
}

/* Appends a summary of the machines not named, like "; and 412 more: metadata region=eu". */
static void append_rest(const Reason *reason, size_t n_rest, const Text *lacks, Text *out) {
        if (n_rest == 0)
                return;

        APPENDF(out, "%sand %zu more%s", reason->n_machines > 0 ? "; " : "", n_rest,
                lacks->buf.n_bytes > 0 ? ": " : "");
        append_cut(out, lacks, REST_BYTES_MAX);
}

static void write_named(Reason *reason, Text *out) {
        _cleanup_(text_done) Text lacks = text_make();
        const char *machine_id = reason->unit->requirements->machine_id;
        size_t first, n;

        APPENDF(&lacks, "MachineID=%s", machine_id);
        candidates_named(reason->candidates, machine_id, &first, &n);
        if (n == 0) {
                append_cut(out, &lacks, LIST_BYTES_MAX);
                append(out, ": no such machine is registered");
                return;
        }

        for (size_t i = first; i < first + n; i++)
                list_machine(reason, reason->cluster->by_id[i]);
        append_listed(reason, out);
        append_rest(reason, reason->cluster->n_present - n, &lacks, out);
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

static void append_count(Text *out, size_t n, size_t n_rest, const char *what) {
        if (n > 0 && n == n_rest)
                append(out, what);
        else if (n > 0)
                APPENDF(out, "%s%zu %s", out->buf.n_bytes > 0 ? ", " : "", n, what);
}

static bool is_refused_on(const ClusterUnit *unit, const ClusterMachine *machine) {
        return refusals_get(&machine->refused, unit->name, unit->record.generation);
}

/* Counts the pool's unnamed machines that are neither drained nor full, but too old or refuse the unit.
 * That is slow, so it is done only if the unit needs a feature or a named machine refuses it. */
static void count_unable(const Reason *reason, const CandidatesPool *pool, size_t *ret_n_old,
                         size_t *ret_n_refusing) {
        const ClusterUnit *unit = reason->unit;
        bool may_be_any = unit->file->feature != FEATURE_NONE;

        *ret_n_old = *ret_n_refusing = 0;
        for (size_t i = 0; i < reason->n_machines; i++)
                may_be_any |= is_refused_on(unit, reason->machines[i]);
        for (size_t i = reason->n_close; may_be_any && i < pool->n_machines; i++) {
                const ClusterMachine *machine = reason->cluster->by_id[pool->ranks[i]];

                if (machine->is_drained ||
                    unit->requirements->memory_mib > memory_left_mib(machine, 0))
                        continue;
                if (fit_lacks_level(unit, machine))
                        ++*ret_n_old;
                else if (is_refused_on(unit, machine) || fit_lacks_podman(unit, machine))
                        ++*ret_n_refusing;
        }
}

/* Appends the obstacles on the pool's unnamed machines, which come after its first `n_close`. */
static void append_taken(const Reason *reason, const CandidatesPool *pool, size_t n_rest,
                         Text *out) {
        const bool needs_ports = fit_needs_ports(reason->cluster, reason->unit);
        size_t n_drained = pool->n_drained, n_full = pool->n_full, n_old, n_refusing, n_others;

        count_unable(reason, pool, &n_old, &n_refusing);
        for (size_t i = 0; i < reason->n_close; i++) {
                const ClusterMachine *machine = reason->cluster->by_id[pool->ranks[i]];

                if (machine->is_drained)
                        n_drained--;
                else if (reason->unit->requirements->memory_mib > memory_left_mib(machine, 0))
                        n_full--;
        }
        n_others = pool->n_machines - reason->n_close - n_drained - n_full - n_old - n_refusing;
        append_count(out, n_drained, n_rest, "drained");
        append_count(out, n_full, n_rest, "with too little memory left");
        append_count(out, n_old, n_rest, "with too old a fleetd");
        append_count(out, n_refusing, n_rest, "unable to run it");
        append_count(out, n_others, n_rest, needs_ports ? "conflicts or taken ports" : "conflicts");
}

/* What the unnamed machines lack, with numbers if they do not all lack the same. */
static void append_lacks(const Reason *reason, const CandidatesPool *pool, size_t n_rest,
                         Text *out) {
        FOREACH_IN_ARRAY (const CandidatesMissing, missing, pool->missing, pool->n_missing) {
                size_t n = missing->n_machines - n_listed_without(reason, missing->key);

                append_count(out, n, n_rest, "metadata ");
                if (n > 0)
                        append_wanted(out, reason->unit->requirements, missing->key);
        }
        append_taken(reason, pool, n_rest, out);
}

static void write_others(Reason *reason, Text *out) {
        _cleanup_(text_done) Text lacks = text_make();
        const Cluster *cluster = reason->cluster;
        CandidatesPool *pool;
        size_t n_rest;

        note_error(out, candidates_pool(reason->candidates, reason->unit, &pool));
        if (out->error != 0)
                return;

        /* "no machine has gpu=yes (3 machines)" */
        for (size_t i = 0; cluster->n_present > 1 && i < pool->n_missing; i++)
                if (pool->missing[i].n_machines == cluster->n_present) {
                        append_wanted(&lacks, reason->unit->requirements, pool->missing[i].key);
                        append(out, "no machine has ");
                        append_cut(out, &lacks, LIST_BYTES_MAX);
                        APPENDF(out, " (%zu machines)", cluster->n_present);
                        return;
                }

        for (size_t i = 0; i < pool->n_machines && i < CANDIDATES_LISTED; i++)
                list_machine(reason, cluster->by_id[pool->ranks[i]]);
        reason->n_close = reason->n_machines;
        for (size_t i = 0; i < cluster->n_present && reason->n_machines < CANDIDATES_LISTED; i++)
                if (metadata_unmet_key(&cluster->by_id[i]->merged, reason->unit->requirements))
                        list_machine(reason, cluster->by_id[i]);

        n_rest = cluster->n_present - reason->n_machines;
        append_listed(reason, out);
        append_lacks(reason, pool, n_rest, &lacks);
        append_rest(reason, n_rest, &lacks, out);
}

/* Does the peer follow the unit in turn? Units that name each other are placed together or not at
 * all, so neither waits for the other. */
static bool is_followed_by(const ClusterUnit *unit, const ClusterUnit *peer) {
        FOREACH_IN_LIST (ClusterLink, link, &peer->extra->follows, companion_node)
                if (link->peer == unit)
                        return true;
        return false;
}

static void write_companion(Reason *reason, Text *out) {
        _cleanup_(text_done) Text lacks = text_make();
        const ClusterUnit *unit = reason->unit;
        char port[PORTS_TEXT_BYTES];

        FOREACH_IN_LIST (ClusterLink, link, &unit->extra->follows, companion_node) {
                const ClusterUnit *peer = link->peer;

                if (peer != unit && peer->requirements &&
                    fit_keeps_off(reason->cluster, peer, unit) == MISFIT_PORT &&
                    ports_clash(&unit->requirements->ports, &peer->requirements->ports, port)) {
                        APPENDF(out, "it must be on the machine of %s, which has %s, too",
                                peer->name, port);
                        return;
                }
                if (is_followed_by(unit, peer))
                        continue;
                if (!cluster_present_assignment(peer)) {
                        buf_clear(&lacks.buf);
                        APPENDF(&lacks, "%s%s is on no machine", peer_prefix(unit), peer->name);
                        append_cut(out, &lacks, LIST_BYTES_MAX);
                        return;
                }
                list_machines_of(reason, peer);
                if (lacks.buf.n_bytes == 0 && !cluster_unit_is_global(peer))
                        APPENDF(&lacks, "%s%s", peer_prefix(unit), peer->name);
        }
        if (reason->n_machines == 0) {
                write_others(reason, out);
                return;
        }
        append_listed(reason, out);
        append_rest(reason, reason->cluster->n_present - reason->n_machines, &lacks, out);
}

/* An instance has no own file for MachineID=. After `destroy`, it prefers the recorded machine. */
static void append_doubt(DataAffinity home, Text *out) {
        APPENDF(out,
                ", unless a leader before 2.4.0 has moved it, or a restored store has missed a move; name the right machine, as in MachineID=%s",
                home.machine);
        if (home.owner->family && streq(home.recorded, home.owner->name))
                APPENDF(out, "; or to accept this one, destroy %s and add it again", home.recorded);
}

static void write_home(Reason *reason, DataAffinity home, Text *out) {
        const ClusterMachine *machine = cluster_find_machine(reason->cluster, home.machine);

        if (home.owner == reason->unit)
                append(out, "its data");
        else
                APPENDF(out, "the data of %s", home.owner->name);
        APPENDF(out, " is on machine %s", cluster_name_of(reason->cluster, home.machine).text);
        if (machine && machine->is_leaving) {
                append(out, ", which is leaving; it starts when the machine is back");
                return;
        }
        if (!machine || !machine->is_present) {
                const DataRecord *record = affinity_record(home.owner);
                const bool has_backup = record && data_may_have_snapshot(record);

                APPENDF(out,
                        ", which is not there; it starts when the machine is back. Only if the data is lost for good: fleetctl data %s %s",
                        has_backup ? "restore" : "forget",
                        has_backup ? home.owner->name : home.recorded);
                return;
        }

        if (home.is_in_doubt) {
                append_doubt(home, out);
                return;
        }

        list_machine(reason, machine);
        append(out, "; ");
        append_listed(reason, out);
}

int reason_write(Candidates *candidates, const ClusterUnit *unit, const ClusterMachine *lost,
                 Buf *out) {
        Reason reason = { candidates, candidates->cluster, unit };
        DataAffinity home = affinity_of(unit);
        Text text = { .buf = *out };

        assert(out->n_bytes == 0);

        if (lost && !home.machine)
                APPENDF(&text, "its machine %s is %s, and no other fits: ",
                        cluster_machine_name(lost).text,
                        lost->is_leaving ? "leaving" : "not there");
        if (home.machine)
                write_home(&reason, home, &text);
        else if (reason.cluster->n_present == 0 && list_is_empty(&reason.cluster->leaving_machines))
                append(&text, "no machine is registered");
        else if (reason.cluster->n_present == 0)
                append(&text, "no machine is registered that stays");
        else if (unit->requirements->machine_id)
                write_named(&reason, &text);
        else if (!list_is_empty(&unit->extra->follows))
                write_companion(&reason, &text);
        else
                write_others(&reason, &text);
        *out = text.buf;
        return text.error;
}

int reason_write_staying(Candidates *candidates, const Group *group, Buf *out) {
        Reason reason = { candidates, candidates->cluster, group->units[0], group };
        const Cluster *cluster = candidates->cluster;
        Text text = { .buf = *out };
        CandidatesPool *pool;
        int r = candidates_pool(candidates, reason.unit, &pool);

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

        append_listed(&reason, &text);
        append_rest(&reason, cluster->n_present - 1 - reason.n_machines, &(Text){ 0 }, &text);
        *out = text.buf;
        return text.error;
}
