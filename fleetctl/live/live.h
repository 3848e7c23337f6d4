/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What top and ui know: the picture of the cluster and its latest news, kept current by a feed. */

#include "fleetctl/live/applications.h"
#include "fleetctl/live/feed.h"
#include "fleetctl/live/news.h"
#include "lib/base/diag.h"
#include "lib/model/entity/service.h"
#include "lib/model/record/data/data.h"
#include "lib/model/usage.h"

/* --- The memory and CPU use of machines and units, computed from the last two measurements, and
 * the time of the next measurement. A measurement makes every daemon write to the store. So
 * fleetctl measures only while somebody looks, and less often in a larger cluster. */

/* What a machine or a unit uses. */
typedef struct Use {
        uint64_t memory_mib; /* 0 = unknown */
        uint64_t total_mib;  /* the machine's total memory; 0 = unknown */
        /* A unit's share of one CPU, as in top(1); a machine's share of all its CPUs. */
        uint64_t cpu_permille;
        bool has_cpu;
} Use;

/* The last two measurements. Zeroed is empty. Times are milliseconds since the epoch. */
typedef struct Meter {
        Usages latest, before; /* sorted */
        uint64_t measured_ms;  /* when `latest` was measured; 0 = never */
        uint64_t tried_ms;     /* when the last measurement ended, even if it failed */
        uint64_t wanted_until_ms;
        Diag trouble; /* why the last measurement failed, or empty */
} Meter;

/* The time between two measurements of a cluster of this size. */
uint64_t meter_interval_ms(size_t n_machines, size_t n_units);

/* Should a measurement begin? */
bool meter_is_due(const Meter *meter, uint64_t interval_ms, uint64_t now_ms);

/* Make `usages`, which must be sorted, the latest measurement. Takes over its content. */
void meter_take(Meter *meter, Usages *usages, uint64_t now_ms);

/* Drop measurements that are too old to show. Returns whether there were any. */
bool meter_expire(Meter *meter, uint64_t interval_ms, uint64_t now_ms);

/* What a unit uses on a machine, or what the whole machine uses if `unit` is NULL. */
Use meter_read(const Meter *meter, const char *unit, const char *machine);

/* --- The cluster. */

enum { LIVE_NEWS_MAX = 300 }; /* older news is forgotten */

/* The cluster's current state and recent news. Embed it, call live_init(), then feed_run(). */
typedef struct Live {
        Feed feed;
        Picture picture;
        News news[LIVE_NEWS_MAX]; /* a ring buffer */
        size_t n_news;            /* how many were ever added to `news` */
        uint64_t n_changes;       /* counts changes of the picture, meter, details or `is_silent` */
        Meter meter;
        Applications applications;
        uint64_t read_ms, n_read_changes; /* time and `n_changes` when `applications` was read */
        DataList data;
        uint64_t data_read_ms; /* when `data` was asked for last, even in vain; 0 = never */
        uint64_t data_as_of_s; /* when it was read */
        bool has_read_lost;    /* the picture has the history's lost machines */
        bool is_silent;        /* the daemon's heartbeat is overdue */
        bool is_asking;        /* live_tick() waits for a reply */
        int tick_result;       /* what the feed's on_tick() returned during that wait */
} Live;

/* Initialise `live`, with `on_tick` as the callback of its feed. */
void live_init(Live *live, int (*on_tick)(Feed *feed));

/* Free the members. */
void live_done(Live *live);

/* Keep measuring memory and CPU for the next `span_ms`, because a user is watching. */
void live_look(Live *live, uint64_t span_ms);

/* Call this from the feed's on_tick(). It detects a silent daemon, and measures usage or refreshes the
 * applications when that is due. During those requests events still arrive, and on_tick() is called
 * recursively. Returns 0, or what the recursive on_tick() returned. */
[[nodiscard]] int live_tick(Live *live, Client *client);

/* Read what the feed does not carry: applications, data, machines lost earlier. Errors are ignored. */
void live_read_details(Live *live, Client *client);

/* May the cluster differ from the picture? It was last known to be right at `feed.heard_ms`. */
bool live_is_stale(const Live *live);

/* The i-th latest news, from 0, or NULL. Borrowed until the next event. */
const News *live_news(const Live *live, size_t i);

/* The minimum time between two overviews. It grows with the cluster, to leave time for its events. */
uint64_t live_pace_us(const Live *live);

/* --- overview.c: what top and ui show: machines, units and news, worst or latest first. Pure. */

/* Which version a copy has, while its group has several. */
typedef enum CopyVersion {
        COPY_ALIKE,
        COPY_OLD,
        COPY_NEW,
} CopyVersion;

/* "old version" or "new version"; NULL for COPY_ALIKE. Static. */
const char *copy_version_to_string(CopyVersion version);

/* What is said about a unit's local data: "data on m2, backup 3 h ago". */
typedef struct DataNote {
        HealthGroup health; /* failing with a failed or overdue backup, unsettled without any */
        char text[2 * UNIT_NAME_MAX_BYTES]; /* empty if there is no data */
} DataNote;

/* A unit on a machine, or on none. */
typedef struct OverviewUnit {
        const char *name;
        const char *machine;      /* ID, or NULL */
        const char *machine_name; /* or NULL */
        Verdict verdict;
        uint64_t since_ms; /* when its state last changed, since the epoch; 0 = unknown */
        uint64_t n_restarts;
        Use use;
        CopyVersion version;
        const DataRecord *data; /* its local data, or NULL */
        bool is_global;         /* the unit has a row for each of its machines */
        size_t group;           /* private */
        const Event *state;     /* private; NULL if none is reported */
} OverviewUnit;

/* The instances of a template, the copies of a global unit, or a single unit. The counts and sums
 * include all of the group's units, even those that the filter hides. */
typedef struct OverviewGroup {
        char *name;                 /* "worker@.service", or the unit's; owned */
        char *label;                /* "worker@* 17/18": 17 of `n_all` are up; owned */
        const OverviewUnit **units; /* the rows that match, worst first; at least one */
        size_t n_units;
        size_t n_all; /* if 1, show the unit and not the group */
        ServiceCount count;
        size_t counts[_GROUP_MAX];
        /* How many copies a rollout has yet to reach; 0 = there is no rollout. For instances, the
         * number is known only after one of them was seen to change, or if their set's update has
         * stopped halfway. */
        size_t n_outdated;
        size_t n_updated;       /* with such copies: how many have the newer version */
        bool is_reverting;      /* the rollout leads back to the older one */
        const DataRecord *data; /* of the unit whose backup is worst; or NULL */
        uint64_t n_restarts;
        Use use;
        const Application *application; /* NULL if the unit's set is not known yet */
        HealthGroup application_rank;   /* private */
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

/* The arrays are owned. Strings are borrowed until the next event, and must be escaped for display. */
typedef struct Overview {
        OverviewUnit *units;
        size_t n_units;
        OverviewGroup *groups; /* of `units`; by application, and worst first */
        size_t n_groups;
        const OverviewUnit **members; /* private */
        OverviewMachine *machines;
        size_t n_machines;
        const News *news[LIVE_NEWS_MAX];
        size_t n_news;

        /* These three count the whole cluster, regardless of the filter. */
        size_t totals[_GROUP_MAX]; /* units, by HealthGroup */
        size_t n_present;          /* machines in the cluster */
        size_t n_lost;
        Diag alarm;    /* a problem with the cluster or the connection, or empty */
        bool is_stale; /* as live_is_stale(); the alarm says since when, and why */
} Overview;

/* Make an overview of the rows with `match` in their name, service, set, domains, machine or state,
 * ignoring case; "" matches all, and "*" any text in a name. It is empty while the feed is starting.
 * Free it with overview_done(). */
void overview_make(const Live *live, const char *match, Overview *ret_overview);

/* Would an overview with this `match` have that news? */
bool overview_matches_news(const Applications *applications, const News *news, const char *match);

/* Describe the data of a unit, or of a group, which names the unit. */
DataNote overview_unit_data(const Live *live, const OverviewUnit *unit);
DataNote overview_group_data(const Live *live, const OverviewGroup *group);

/* "updating" or "reverting" for a group with outdated copies; "mixed" if they stay so. Static. */
const char *overview_rollout_word(const OverviewGroup *group);

/* Free the arrays. */
void overview_done(Overview *overview);
