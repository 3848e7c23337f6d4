/* SPDX-License-Identifier: Apache-2.0 */

/* The watches of a story. Each keeps all that it has reported, and is compared at the end with what
 * the store did: nothing is missing, nothing comes twice, and no revision comes in parts. */

#include <stdio.h>
#include <stdlib.h>

#include "tests/contract/wire/story.h"

static void watching_on_report(StoreWatch *watch, const StoreWatchReport *report) {
        Watching *w = container_of(watch, Watching, watch);
        Story *story = w->client->story;

        if (report->kind != STORE_WATCH_EVENTS) {
                w->is_compacted = report->kind == STORE_WATCH_COMPACTED;
                w->compacted = report->revision;
                story_say(story, "    watch %u was ended, at %lld", w->number,
                          (long long)report->revision);
                if (!w->is_compacted)
                        story_break(story, "watch %u was denied", w->number);
                return;
        }

        story_say(story, "    watch %u reports %zu events, up to %lld", w->number, report->n_events,
                  (long long)report->revision);
        if (report->n_events == 0 ||
            report->revision != report->events[report->n_events - 1].kv.mod_revision)
                story_break(story, "watch %u reports another revision than that of its last event",
                            w->number);
        for (size_t i = 0; i < report->n_events; i++) {
                if (w->n_rows == w->n_allocated) {
                        w->n_allocated = w->n_allocated * 2 + 16;
                        w->rows = reallocarray(w->rows, w->n_allocated, sizeof(*w->rows));
                        if (!w->rows)
                                abort();
                }
                w->rows[w->n_rows++] = row_of_event(&report->events[i]);
        }
}

void watching_start(Client *client) {
        Story *story = client->story;
        int64_t now = truth_revision(&story->server.truth);
        Watching *w = calloc(1, sizeof(*w));

        if (!w)
                abort();
        w->client = client;
        w->number = ++story->n_watches;
        w->watch.is_background = w->number % 3 == 0;
        w->first = story_draw(story, KEYS);
        w->end = w->first + 1 + story_draw(story, KEYS - w->first);
        w->from = story_happens(story, 50) ? now + story_draw(story, 4)
                                           : 1 + story_draw(story, (unsigned)now);
        list_append(&story->watches, &w->node);
        story_say(story, "client %u: watch %u of k%u to k%u from %lld", client->number, w->number,
                  w->first, w->end - 1, (long long)w->from);
        if (store_watch_start(client->store, &w->watch, key_bytes(w->first),
                              w->end == w->first + 1 ? (StoreBytes){ 0 } : key_bytes(w->end),
                              w->from, watching_on_report) < 0)
                story_break(story, "watch %u could not be started", w->number);
}

void watching_stop_one(Client *client) {
        Story *story = client->story;

        for (ListNode *n = list_first(&story->watches); n; n = list_next(&story->watches, n)) {
                Watching *w = container_of(n, Watching, node);

                if (w->client != client || !w->watch.store || !story_happens(story, 30))
                        continue;
                story_say(story, "client %u stops watch %u", client->number, w->number);
                store_watch_stop(&w->watch);
                return;
        }
}

bool watching_has_any(const Client *client) {
        const List *watches = &client->story->watches;

        for (ListNode *n = list_first(watches); n; n = list_next(watches, n)) {
                const Watching *w = container_of(n, Watching, node);

                if (w->client == client && w->watch.store)
                        return true;
        }
        return false;
}

/* Returns what is wrong, or NULL. */
static const char *watching_judge_one(const Story *story, const Watching *w) {
        const Truth *truth = &story->server.truth;
        size_t n = 0;

        for (size_t i = truth_index(truth, w->from); i < truth->n_events; i++) {
                const Row *row = &truth->events[i].row;

                if (row->key < w->first || row->key >= w->end)
                        continue;
                if (n < w->n_rows) {
                        if (!row_equals(row, &w->rows[n], false))
                                return "it reported something else than happened";
                        n++;
                        continue;
                }

                /* What it has not reported: only a watch that is off may lack something. */
                if (n > 0 && row->mod_revision == w->rows[n - 1].mod_revision)
                        return "it reported a part of a revision";
                if (w->watch.store)
                        return "it missed something";
                break;
        }
        if (n < w->n_rows)
                return "it reported more than happened";
        if (w->is_compacted &&
            (w->watch.next_revision >= w->compacted || w->compacted > story->server.compacted))
                return "it was ended, but what comes next was not compacted";
        return NULL;
}

void watching_judge(Story *story) {
        for (ListNode *n = list_first(&story->watches); n; n = list_next(&story->watches, n)) {
                const Watching *w = container_of(n, Watching, node);
                const char *wrong = watching_judge_one(story, w);

                if (wrong)
                        story_break(story, "watch %u, after %zu events, up to %lld: %s", w->number,
                                    w->n_rows, (long long)w->watch.next_revision - 1, wrong);
        }
}

void watching_done(Story *story) {
        ListNode *node;

        while ((node = list_pop(&story->watches))) {
                Watching *w = container_of(node, Watching, node);

                free(w->rows);
                free(w);
        }
}
