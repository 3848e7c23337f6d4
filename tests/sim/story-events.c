/* SPDX-License-Identifier: Apache-2.0 */

/* What is due is taken from the keys and the text of the records, without the daemon's code. */

#include <check.h>
#include <stdio.h>

#include "lib/base/collections/array.h"
#include "tests/sim/history.h"
#include "tests/sim/story.h"

enum {
        SETTLE_MS = 70 * 1000, /* by then, the count of a crash loop is written, too */
        IDLE_MS = 60 * 1000,
};

static bool has_text(const StoreKv *kv, const char *text) {
        return kv->value.n_bytes > 0 &&
               memmem(kv->value.data, kv->value.n_bytes, text, strlen(text));
}

void story_events_note(Story *story, unsigned client, const StoreKv *kv, bool is_deletion) {
        const int from = client < MIRROR_CLIENTS_MAX ? story->owner[client] - 1 : -1;
        StoryEvent event = { .revision = (uint64_t)kv->mod_revision }, *due;
        char key[256];

        (void)snprintf(key, sizeof(key), "%.*s", (int)kv->key.n_bytes, (const char *)kv->key.data);
        if (begins_with(key, "/fleet/history/")) {
                story->events.written_us = story->sim.rig.env.now_us;
                if (from < 0 || story->mirror.leader[0] != '0' + from)
                        story_violate(story, "machine %d writes the history, and does not lead",
                                      from);
        } else if (sscanf(key, "/fleet/unit/%63s", event.unit) == 1 && !has_text(kv, "\"judged\""))
                event.kind = is_deletion ? EVENT_DESTROYED : EVENT_REQUESTED;
        else if (sscanf(key, "/fleet/state/%39[^/]/%63s", event.machine, event.unit) == 2)
                event.kind = is_deletion ? EVENT_REMOVED : EVENT_STATE;
        else if (has_text(kv, "\"reason\"") &&
                 sscanf(key, "/fleet/placement/%63s", event.unit) == 1)
                event.kind = EVENT_PLACED;
        else if (is_deletion && sscanf(key, "/fleet/machine/%39s", event.machine) == 1)
                event.kind = EVENT_GONE;
        if (event.kind == EVENT_UNKNOWN || story->is_by_hand)
                return;

        due = ARRAY_APPEND(story->events.due, story->events.n_due);
        if (!due)
                abort();
        *due = event;
}

static bool is_about(const Event *entry, const StoryEvent *due) {
        return entry->kind == due->kind && (!*due->unit || streq(entry->unit, due->unit)) &&
               (!*due->machine || streq(entry->machine, due->machine));
}

/* Of the states between two failures, and after the last, only the latest is kept. */
static bool may_fold(const Event *entry, const StoryEvent *due) {
        return due->kind == EVENT_STATE && is_about(entry, due) &&
               entry->revision < due->revision &&
               (entry->why || entry->fell || streq(entry->active, "failed") ||
                streq(entry->sub, "auto-restart") || unit_result_is_failure(entry->facts.result));
}

static void check_due(Story *story, const SimHistory *history, const StoryEvent *due) {
        const Event *before = NULL;
        bool is_in_gap = false;
        size_t n = 0;

        for (size_t i = 0; i < history->n_entries; i++) {
                const Event *entry = &history->entries[i];

                is_in_gap |= entry->kind == EVENT_GAP && entry->revision <= due->revision &&
                             due->revision <= entry->last_revision;
                if (!is_about(entry, due))
                        continue;
                n += entry->revision == due->revision;
                if (entry->revision < due->revision &&
                    (!before || entry->revision > before->revision))
                        before = entry;
        }
        if (n > 1 || (n == 0 && !is_in_gap && !(before && may_fold(before, due))))
                story_violate(story, "the history has %zu entries for revision %llu (%s %s)", n,
                              (unsigned long long)due->revision, due->unit, due->machine);
}

void story_events_check(Story *story) {
        _cleanup_(sim_history_done) SimHistory history = { 0 };
        uint64_t first = UINT64_MAX, written_us;
        size_t n_due;

        rig_run_ms(&story->sim.rig, SETTLE_MS);
        history = sim_history_read(&story->sim.rig);
        for (size_t i = 0; i < history.n_entries; i++)
                if (history.entries[i].revision < first)
                        first = history.entries[i].revision;
        if (history.n_entries == 0)
                story_violate(story, "the history is empty");
        for (size_t i = 0; !story->is_violated && i < story->events.n_due; i++)
                if (story->events.due[i].revision >= first)
                        check_due(story, &history, &story->events.due[i]);

        n_due = story->events.n_due;
        written_us = story->events.written_us;
        rig_run_ms(&story->sim.rig, IDLE_MS);
        if (story->events.n_due == n_due && story->events.written_us != written_us)
                story_violate(story, "the history is written although nothing happens");
}
