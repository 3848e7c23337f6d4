/* SPDX-License-Identifier: Apache-2.0 */

/* Applies a feed's events to a picture, and keeps their descriptions. */

#include "fleetctl/live/live.h"
#include "fleetctl/client/api.h"

#include "fleetctl/client/data.h"
#include "fleetctl/print/text.h"
#include "lib/base/env.h"
#include "lib/base/macro.h"

enum {
        BACK_REVISIONS = 100,
        LOST_SHOWN_MS = 24 * 3600 * 1000,
        UNWATCHED_DATA_MS = 60 * 1000, /* between two reads of the data while nobody looks */
        READS_PER_INTERVAL = 5,        /* limits refreshes of the applications per meter interval */
        SILENT_MS = (EVENTS_HEARTBEAT_S + 2) * 1000,
};
constexpr uint64_t PACE_US = 250 * US_PER_MS;
constexpr uint64_t PACE_PER_STATE_US = 20;

/* --- the meter --- */

enum {
        /* With these intervals, one top or ui causes at most 10 writes and about 10 kB a second. */
        INTERVAL_MS = 5000,
        INTERVAL_PER_MACHINE_MS = 100,
        INTERVAL_PER_UNIT_MS = 10,
        /* The second measurement comes this many times sooner than usual, because CPU use needs two. */
        SECOND_SOONER = 4,
        KEPT_INTERVALS = 3,
        PERMILLE = 1000,
};

static void meter_done(Meter *meter) {
        usages_done(&meter->latest);
        usages_done(&meter->before);
        meter->measured_ms = 0;
}

uint64_t meter_interval_ms(size_t n_machines, size_t n_units) {
        return INTERVAL_MS + (uint64_t)INTERVAL_PER_MACHINE_MS * n_machines +
               (uint64_t)INTERVAL_PER_UNIT_MS * n_units;
}

/* If the clock is set back, the subtractions here and below wrap, so the intervals count as over. */
bool meter_is_due(const Meter *meter, uint64_t interval_ms, uint64_t now_ms) {
        if (meter->latest.n_items > 0 && meter->before.n_items == 0 && !*meter->trouble.message)
                interval_ms /= SECOND_SOONER;
        return now_ms < meter->wanted_until_ms && now_ms - meter->tried_ms >= interval_ms;
}

void meter_take(Meter *meter, Usages *usages, uint64_t now_ms) {
        usages_done(&meter->before);
        meter->before = meter->latest;
        meter->latest = *usages;
        *usages = (Usages){ 0 };
        meter->measured_ms = meter->tried_ms = now_ms;
}

bool meter_expire(Meter *meter, uint64_t interval_ms, uint64_t now_ms) {
        if (meter->measured_ms == 0 || now_ms - meter->measured_ms < KEPT_INTERVALS * interval_ms)
                return false;
        meter_done(meter);
        return true;
}

static const Usage *entry_of(const Usages *usages, const char *unit, const char *machine) {
        static const Usage none;

        return usages_find(usages, unit, machine).items ?: &none;
}

Use meter_read(const Meter *meter, const char *unit, const char *machine) {
        const Usage *now = entry_of(&meter->latest, unit, machine);
        const Usage *was = entry_of(&meter->before, unit, machine);
        const uint64_t to_ms = entry_of(&meter->latest, NULL, machine)->uptime_ms;
        const uint64_t from_ms = entry_of(&meter->before, NULL, machine)->uptime_ms;
        Use use = { now->used_mib, now->total_mib };

        /* A restart of the unit or a reboot resets the counters; then CPU use is unknown. */
        use.has_cpu = was->cpu_ms > 0 && now->cpu_ms >= was->cpu_ms && from_ms > 0 &&
                      to_ms > from_ms;
        if (use.has_cpu)
                use.cpu_permille = (now->cpu_ms - was->cpu_ms) * PERMILLE / (to_ms - from_ms) /
                                   (now->n_cpus ?: 1);
        return use;
}

/* --- the cluster --- */

static int on_event(Feed *feed, Event *event) {
        Live *live = container_of(feed, Live, feed);
        News news;

        news_make(&live->picture, event, &news);
        if (news.text) {
                News *slot = &live->news[live->n_news++ % LIVE_NEWS_MAX];

                news_done(slot);
                *slot = news;
        }
        live->n_changes++;
        picture_apply(&live->picture, event);
        return 0;
}

/* Keeps the applications and the data, because this may be called while they are being read. */
static void on_gap(Feed *feed) {
        Live *live = container_of(feed, Live, feed);

        picture_done(&live->picture);
        meter_done(&live->meter);
        for (size_t i = 0; i < LIVE_NEWS_MAX; i++)
                news_done(&live->news[i]);
        live->n_news = 0;
        live->has_read_lost = false;
        live->n_changes++;
}

void live_init(Live *live, int (*on_tick)(Feed *feed)) {
        client_speak_plainly();
        *live = (Live){ .feed = {
                                .query = { .back = BACK_REVISIONS, .lists = true, .follows = true },
                                .on_event = on_event,
                                .on_tick = on_tick,
                                .on_gap = on_gap } };
}

void live_done(Live *live) {
        on_gap(&live->feed);
        applications_done(&live->applications);
        data_list_done(&live->data);
}

void live_look(Live *live, uint64_t span_ms) {
        live->meter.wanted_until_ms = date_now_ms() + span_ms;
}

bool live_is_stale(const Live *live) {
        return live->feed.state == FEED_LOST || live->is_silent;
}

/* Calls the feed's on_tick() during a request. Aborts the request if the daemon is silent, so that the
 * feed can reconnect. */
static int on_asking(void *userdata) {
        Live *live = userdata;

        live->tick_result = live->tick_result ?: live->feed.on_tick(&live->feed);
        return live->tick_result != 0 || live->is_silent ? -ETIMEDOUT : 0;
}

static void measure(Live *live, Client *client) {
        _cleanup_(usages_done) Usages usages = { 0 };
        Diag diag = { 0 };
        int r = client_memory(client, &usages, &diag);

        if (r == 0)
                meter_take(&live->meter, &usages, date_now_ms());
        else if (!*diag.message)
                diag_set(&diag, r, "%s", strerror(-r));
        live->meter.trouble = r == 0 ? (Diag){ 0 } : diag;
        live->meter.tried_ms = date_now_ms();
}

/* The feed begins only BACK_REVISIONS ago. The history has the machines that were lost before that. */
static void read_lost_machines(Live *live, Client *client) {
        const HistoryQuery query = { .since_ms = date_now_ms() - LOST_SHOWN_MS,
                                     .kinds = HISTORY_KIND(EVENT_GONE) |
                                              HISTORY_KIND(EVENT_EVICTED),
                                     .limit = LIVE_NEWS_MAX };
        _cleanup_(history_page_done) HistoryPage page = { 0 };

        live->has_read_lost = client_history(client, &query, &page, &(Diag){ 0 }) != -ETIMEDOUT;
        for (size_t i = page.n_events; i-- > 0;)
                picture_add_former(&live->picture, &page.events[i]);
}

/* No event tells of a backup, or that one is overdue. */
static void read_data(Live *live, Client *client) {
        DataList list = { 0 };

        live->data_read_ms = date_now_ms();
        if (client_list_data(client, &list, &(Diag){ 0 }) < 0) {
                data_list_done(&list);
                return;
        }
        data_list_done(&live->data);
        live->data = list;
        live->data_as_of_s = date_now_ms() / 1000;
}

static bool is_data_due(const Live *live, uint64_t interval_ms, uint64_t now_ms) {
        const uint64_t age_ms = now_ms - live->data_read_ms;

        if (live->data_read_ms == 0 || age_ms < interval_ms)
                return false;
        return now_ms < live->meter.wanted_until_ms ||
               (live->data.n_items > 0 && age_ms >= UNWATCHED_DATA_MS);
}

void live_read_details(Live *live, Client *client) {
        const uint64_t n_changes = live->n_changes;

        if (!live->has_read_lost)
                read_lost_machines(live, client);
        read_data(live, client);
        applications_refresh(&live->applications, client);
        live->read_ms = date_now_ms();
        live->n_read_changes = n_changes + 1; /* ask() counts this read as a change, too */
}

/* Calls `read` with a copy of the client that keeps calling the feed's on_tick() while it waits.
 * Requests from on_tick() itself use the original client, so they do not recurse. */
static int ask(Live *live, const Client *client, void (*read)(Live *live, Client *client)) {
        Client ticking = *client;

        ticking.on_tick = on_asking;
        ticking.on_tick_userdata = live;
        live->is_asking = true;
        live->tick_result = 0;
        read(live, &ticking);
        live->is_asking = false;
        live->n_changes++;
        return live->tick_result;
}

/* Uses the wall clock, which also advances while a laptop is suspended. */
int live_tick(Live *live, Client *client) {
        const HashMap *parts = live->picture.parts;
        const uint64_t now_ms = date_now_ms();
        const uint64_t interval_ms = meter_interval_ms(parts[PICTURE_MACHINES].n_nodes,
                                                       parts[PICTURE_STATES].n_nodes);
        const bool is_silent = live->feed.state == FEED_CURRENT &&
                               now_ms > live->feed.heard_ms + SILENT_MS;

        live->n_changes += is_silent != live->is_silent;
        live->is_silent = is_silent;
        live->n_changes += meter_expire(&live->meter, interval_ms, now_ms);
        if (live->feed.state != FEED_CURRENT || is_silent || live->is_asking)
                return 0;
        if (now_ms - live->read_ms >= interval_ms / READS_PER_INTERVAL &&
            (live->applications.is_updating || live->n_changes != live->n_read_changes))
                return ask(live, client, live_read_details);
        if (!live->feed.is_store_full && meter_is_due(&live->meter, interval_ms, now_ms))
                return ask(live, client, measure);
        if (is_data_due(live, interval_ms, now_ms))
                return ask(live, client, read_data);
        return 0;
}

const News *live_news(const Live *live, size_t i) {
        return i < live->n_news && i < LIVE_NEWS_MAX
                       ? &live->news[(live->n_news - 1 - i) % LIVE_NEWS_MAX]
                       : NULL;
}

uint64_t live_pace_us(const Live *live) {
        return PACE_US + PACE_PER_STATE_US * live->picture.parts[PICTURE_STATES].n_nodes;
}
