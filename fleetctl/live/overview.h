/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What top and ui show: machines, units and news, worst or latest first. Pure. */

#include "fleetctl/live/live.h"
#include "lib/model/entity/service.h"

/* A unit on a machine, or on none. */
typedef struct OverviewUnit {
        const char *name;
        const char *machine;      /* ID, or NULL */
        const char *machine_name; /* or NULL */
        Verdict verdict;
        uint64_t since_ms; /* of its state, since the epoch; 0 = unknown */
        uint64_t n_restarts;
        Use use;
        bool is_global; /* the unit has a row for each of its machines */
        size_t group;   /* private */
} OverviewUnit;

/* The instances of a template, the copies of a global unit, or a unit that is neither. The counts and
 * sums are of all of them, whatever matches. */
typedef struct OverviewGroup {
        char *name;                 /* "worker@.service", or the unit's; owned */
        char *label;                /* "worker 17/18", with those that are up, and `n_all`; owned */
        const OverviewUnit **units; /* those that match, worst first; at least one */
        size_t n_units;
        size_t n_all; /* if 1, show the unit and not the group */
        ServiceCount count;
        size_t counts[_GROUP_MAX];
        /* How many a rollout has yet to reach; 0 = there is none. For instances, it is known once one of
         * them was seen to change. */
        size_t n_outdated;
        uint64_t n_restarts;
        Use use;
} OverviewGroup;

/* A machine. */
typedef struct OverviewMachine {
        const char *id;
        const char *name;
        const char *address; /* or NULL */
        Verdict verdict;
        size_t n_units[_GROUP_MAX];
        size_t n_all_units;
        Use use;
} OverviewMachine;

/* The arrays are owned. Strings are borrowed until the next event, and not yet safe to show. */
typedef struct Overview {
        OverviewUnit *units;
        size_t n_units;
        OverviewGroup *groups; /* of `units`, worst first */
        size_t n_groups;
        const OverviewUnit **members; /* private */
        OverviewMachine *machines;
        size_t n_machines;
        const News *news[LIVE_NEWS_MAX];
        size_t n_news;

        /* Of the whole cluster, whatever matches. */
        size_t totals[_GROUP_MAX]; /* units */
        size_t n_present;          /* machines */
        size_t n_lost;
        Diag alarm;           /* a problem with the cluster or the connection, or empty */
        bool is_stale;        /* as live_is_stale(); the alarm says since when, and why */
        uint64_t measured_ms; /* when memory and CPU were, since the epoch; 0 = they are unknown */
} Overview;

/* Make the overview of what has `match` in its name, its machine's name or its state, in any case; ""
 * matches all. It is empty while the feed is starting. The caller calls overview_done(). */
void overview_make(const Live *live, const char *match, Overview *ret_overview);

/* Would an overview with this `match` have that news? */
bool overview_matches_news(const News *news, const char *match);

/* Free the arrays. */
void overview_done(Overview *overview);
