/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What top and ui know: the picture of the cluster and its latest news, kept current by a feed. */

#include "fleetctl/live/feed.h"
#include "fleetctl/live/news.h"
#include "lib/base/diag.h"
#include "lib/model/usage.h"

/* --- The memory and CPU use of machines and units, from the last two measurements, and when the next one
 * is due. Each makes every daemon write to the store, so they are taken only while somebody looks, and the
 * less often the larger the cluster is. */

/* What a machine or a unit uses. */
typedef struct Use {
        uint64_t memory_mib; /* 0 = unknown */
        uint64_t total_mib;  /* that a machine has; 0 = unknown */
        /* A unit's share of one CPU, as in top(1); a machine's share of all its CPUs. */
        uint64_t cpu_permille;
        bool has_cpu;
} Use;

/* Zeroed is empty. Times are milliseconds since the epoch. */
typedef struct Meter {
        Usages latest, before; /* sorted */
        uint64_t measured_ms;  /* of `latest`; 0 = there is none */
        uint64_t tried_ms;     /* when the last measurement ended, even if it failed */
        uint64_t wanted_until_ms;
        Diag trouble; /* why the last one failed, or empty */
} Meter;

/* Drop the measurements. */
void meter_done(Meter *meter);

/* The time between two measurements of a cluster of this size. */
uint64_t meter_interval_ms(size_t n_machines, size_t n_units);

/* Should a measurement begin? */
bool meter_is_due(const Meter *meter, uint64_t interval_ms, uint64_t now_ms);

/* Take a sorted list as the latest measurement. */
void meter_take(Meter *meter, Usages *usages, uint64_t now_ms);

/* Drop measurements that are too old to show. Returns whether there were any. */
bool meter_expire(Meter *meter, uint64_t interval_ms, uint64_t now_ms);

/* What a unit uses on a machine, or (NULL) the whole machine. */
Use meter_read(const Meter *meter, const char *unit, const char *machine);

/* --- The cluster. */

enum { LIVE_NEWS_MAX = 300 }; /* older news is forgotten */

/* Embed it, call live_init(), then feed_run(). */
typedef struct Live {
        Feed feed;
        Picture picture;
        News news[LIVE_NEWS_MAX]; /* a ring */
        size_t n_news;            /* ever put into it */
        uint64_t n_changes;       /* of the picture, the meter or `is_silent` */
        Meter meter;
        bool is_silent; /* the daemon's heartbeat is overdue */
        bool is_measuring;
} Live;

/* Prepare it; `on_tick` is the feed's. */
void live_init(Live *live, int (*on_tick)(Feed *feed));

/* Free the members. */
void live_done(Live *live);

/* Somebody looks, and is assumed to for `span_ms`: measure memory and CPU until then. */
void live_look(Live *live, uint64_t span_ms);

/* Call this from the feed's on_tick(). It notices a silent daemon, and measures if that is due; during a
 * measurement it calls on_tick() in turn, and events arrive. Returns 0, or what that returned. */
int live_tick(Live *live, Client *client);

/* May the cluster differ from the picture? It was last known to be right at `feed.heard_ms`. */
bool live_is_stale(const Live *live);

/* The i-th latest news, from 0, or NULL. Borrowed until the next event. */
const News *live_news(const Live *live, size_t i);

/* The least time between two overviews, so that those of a large cluster leave time for its events. */
uint64_t live_pace_us(const Live *live);
