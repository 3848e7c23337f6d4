/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What has to change for a cluster to match a folder, unit by unit. Pure. */

#include "fleetctl/folder/folder.h"
#include "fleetctl/rollout/change.h"
#include "lib/base/buf.h"
#include "lib/unit/options/domain.h"

enum {
        _CHANGES_E_OK,
        CHANGES_E_FAULTS, /* the folder cannot be applied to this cluster */
};

/* Which units that only the cluster has are pruned. */
typedef enum Prune {
        PRUNE_NONE,
        PRUNE_SET, /* those of the set, unless that is more than half of it */
        PRUNE_ALL, /* those of the set, however many */
} Prune;

/* Options for changes_find(). */
typedef struct ChangesOptions {
        const char *set; /* the units' set afterwards; empty = none; NULL = each keeps its own */
        const char *take_from; /* another set, whose units may be taken over; or NULL */
        bool takes_all;        /* take over units of any other set */
        Prune prune;           /* must be PRUNE_NONE without a set */
        const StrList *gone;   /* other units to prune; or NULL */
        bool has_gates;        /* units wait for the jobs that they are After= */
        bool leaves_jobs;      /* a job that has failed is not run again */
        bool starts_ended;     /* a service that has ended cleanly is started again */
} ChangesOptions;

/* Compare a folder with a cluster; both must outlive the result. The result has all units of the folder
 * and those to prune, sorted by name. Returns 0, or CHANGES_E_FAULTS with every problem appended to
 * `ret_faults`. The caller calls changes_done(), even after an error. */
[[nodiscard]] int changes_find(const Folder *folder, const Snapshot *cluster,
                               const ChangesOptions *options, Changes *ret_changes,
                               StrList *ret_faults);

/* How many units of the set are in the cluster but not in the folder, and are not being pruned? */
size_t changes_count_strays(const Changes *changes, const Snapshot *cluster, const char *set);

/* The change of this unit in the result of changes_find(), or NULL. */
Change *changes_get(const Changes *changes, const char *name);

/* Append the units that `wanted` needs in order to run, by MachineOf=, WaitFor=, Requires= and the
 * like. */
void changes_list_needed(const FolderUnit *wanted, StrList *ret_names);

/* Is there nothing to do? */
bool changes_are_none(const Changes *changes);

/* For each template whose instances get new content, defer all but `n_canaries` (at least 1) of them;
 * instances that have the content already count as canaries. Templates stay as they are, and nothing is
 * pruned. The rollout limits global units. */
void canaries_choose(Changes *changes, size_t n_canaries);

/* --- scaled.c: how a folder treats the numbered instances that `fleetctl scale` has left in the
 * cluster. Pure. */

/* Add to the folder the cluster's instances that have a changing template's content, so that they
 * change with it. If the folder says nothing of a template's instances, also add those in its set, so
 * that they are not pruned. `set` is the folder's, or empty. Instances in `scaled` qualify with any
 * content. */
void scaled_adopt(Folder *folder, const Snapshot *cluster, const char *set, const StrList *scaled);

/* Append a line for each template with Instances= that has a different number of instances in the
 * cluster. `source` is what the user calls the folder. */
void scaled_print(const Folder *folder, const Snapshot *cluster, const char *source, Buf *out);

/* --- apart.c: finds the units of a folder that seem to need another one on their machine, although no
 * option puts them there. Only their author knows what is meant, so fleet does not guess. Pure. */

/* Append "PATH: warning" for each such unit, with the line to add. The needed unit may be in `cluster`,
 * unless `changes` prune it; both may be empty. Instances repeat the warnings of their file.
 * `ret_splits` gets those by which a move could break a unit that `changes` give new content. */
void apart_find(const Folder *folder, const Snapshot *cluster, const Changes *changes,
                StrList *ret_splits, StrList *ret_warnings);

/* --- misspelt.c. Pure. */

/* Append "PATH: fault" for each dependency that names no unit of the folder or of `cluster`, but nearly
 * one of the folder. Units to which `changes` give no new content are skipped; both may be empty. */
void misspelt_find(const Folder *folder, const Snapshot *cluster, const Changes *changes,
                   StrList *ret_faults);

/* --- wait-for.c: what is wrong with the WaitFor= of a folder's units. Pure. */

/* Append "PATH: fault" if WaitFor= forms a cycle among the folder's units, alone or with the units of
 * `cluster` that `changes` do not prune; both may be empty. */
void wait_for_find_circle(const Folder *folder, const Snapshot *cluster, const Changes *changes,
                          StrList *ret_faults);

/* Set `why_waits` of the changes that start a unit which would wait in vain. Append "PATH: warning" for
 * the units that stay as they are, and would do so at their next start. */
void wait_for_find_hints(Changes *changes, const Snapshot *cluster, StrList *ret_warnings);

/* --- domains.c: finds domains that two services want. Pure. */

/* Append "PATH: fault" for each Domain= of the folder that another service has, in the folder or among
 * the claims of `cluster` that `changes` leave alone; both may be empty. Sorts the faults. */
void domains_find_rivals(const Folder *folder, const DomainClaims *cluster, const Changes *changes,
                         StrList *ret_faults);

/* --- show.c: describes changes as text or JSON. Pure. */

/* Options for show_changes(). */
typedef struct ShowOptions {
        const char *folder; /* what the user calls the folder; NULL = there is none */
        const char *set;    /* name of the set; NULL or empty = none */
        bool with_values;   /* show the values of directives, too */
        bool runs_jobs;     /* a job that has changed is run */
        size_t n_strays;    /* changes_count_strays() */
} ShowOptions;

/* Append a line for each change, with the directives that differ below it, and how many units stay as
 * they are. Instances of a template that change alike share a line. */
void show_changes(const Changes *changes, const ShowOptions *options, Buf *out);

/* For programs (docs/reference/api.md): append a JSON array with an object for each change, and a
 * newline. `before` and `after` have the directives that differ, with values only if `with_values`. */
void plan_json(const Changes *changes, bool with_values, Buf *out);
