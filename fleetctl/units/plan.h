/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Plans what submit, load and start have to write. For each unit this determines whether the
 * cluster has it, where its content comes from, and whether that replaces the content in the
 * cluster (section 2.6 of tests/compatibility.md). Planning changes nothing. */

#include "fleetctl/client/client.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/hash-map.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"
#include "lib/model/entity/entity.h"
#include "lib/unit/unit-file.h"

enum { PLAN_MAX_UNITS = 4096 }; /* per request, the server's limit (docs/reference/api.md) */

/* What happens to a unit's content. */
typedef enum PlanAction {
        PLAN_KEEP,    /* the cluster's content stays */
        PLAN_CREATE,  /* the cluster does not have the unit */
        PLAN_REPLACE, /* the cluster's content is replaced */
} PlanAction;

/* One unit of the plan. */
typedef struct PlanEntry {
        HashNode node;    /* in Plan.by_name */
        const char *name; /* borrowed from Plan.resolved */
        const char *path; /* where its file would be; borrowed from Plan.resolved */
        Unit current;     /* as stored in the cluster; its name is NULL if unknown */
        UnitFile *local;  /* owned; its file or, for an instance, the template's, with the drop-ins
                             beside it; or NULL */
        char *local_path; /* owned; path of that file */
        bool is_local_template;
        /* Owned; its template's content from elsewhere, with the drop-ins that the instance has here;
         * or NULL. */
        UnitFile *adapted;
        UnitFile *content; /* owned; content to write; NULL for PLAN_KEEP */
        PlanAction action;
        bool is_global;
        bool is_template; /* --replace changes its content but not its desired state */
} PlanEntry;

/* An instance in the cluster with the content that its template has before the plan replaces it. */
typedef struct PlanInstance {
        const Unit *unit;          /* borrowed from Plan.listed */
        const PlanEntry *template; /* borrowed from Plan.entries */
} PlanInstance;

/* The plan, in the order of the command line. A zeroed one is empty. */
typedef struct Plan {
        Resolved resolved;  /* the units that the words mean */
        PlanEntry *entries; /* owned array, parallel to resolved.names */
        size_t n_entries;
        HashMap by_name;
        StrList templates;       /* names of templates looked up in the cluster */
        Unit *cluster_templates; /* owned array, parallel to templates; zeroed if unknown */
        Page listed;             /* the instances of the templates that are replaced */
        PlanInstance *instances; /* owned array, sorted; omits units that are in `entries` */
        size_t n_instances;
        StrList notes;     /* for stdout: units that are already the same */
        StrList differing; /* for stderr: units that differ from their files, without --replace */
        StrList warnings;  /* for stderr: what else is not done */
        StrList spelling;  /* for the log: warnings of the new contents */
        Pins pins;         /* pins the secrets' versions in the local files */
} Plan;

/* Options for planning. */
typedef struct PlanOptions {
        bool replace;        /* replace units that differ */
        bool only_inactive;  /* with `replace`: only units whose desired state is inactive */
        bool skip_templates; /* let patterns match no templates */
} PlanOptions;

/* Free everything and zero the plan. */
void plan_done(Plan *plan);

/* Plan for the units that `words` mean, PLAN_MAX_UNITS at most. New contents are checked the way
 * the server checks them. Returns 0, or a negative errno with the message of fleet 1.0 for the
 * first faulty unit. The caller calls plan_done(), even after an error. */
[[nodiscard]] int plan_make(Client *client, const StrList *words, const PlanOptions *options,
                            Plan *ret_plan, Diag *diag);

/* --- offer.c: when a template is replaced, offers to replace its instances as well. */

/* Ask the user whether to replace the plan's instances as well. Returns false if there are none, if
 * there is no terminal to ask at, or if the answer is not yes. */
bool offer_instances(const Plan *plan);

/* Report on stderr which instances keep the old content, and how to replace them. */
void offer_print_kept(const Plan *plan);
