/* SPDX-License-Identifier: Apache-2.0 */

#include <check.h>

#include "engine/schedule/group.h"
#include "lib/unit/unit-name.h"
#include "tests/sim/story.h"

enum {
        HEAVY_FIRST = 10, /* units */
        HEAVY_END = 18,
        DRAINED_MAX = 2,
        SETTLE_MAX_S = 600, /* a unit whose start hangs takes MOVE_TIMEOUT_US, perhaps twice */
        HOURS_MAX = 5,      /* until rebalancing moves nothing any more */
};

static uint64_t now_us(const Story *story) {
        return story->sim.rig.env.now_us;
}

/* A record of the store, or "". Static. */
static const char *stored(const Story *story, const char *kind, const char *name,
                          const char *rest) {
        static char text[1 << 15];
        StoreBytes value = { 0 };

        (void)snprintf(text, sizeof(text), "/fleet/%s/%s%s%s", kind, name, *rest ? "/" : "", rest);
        if (!memory_store_read(story->sim.rig.memory, text, &value))
                return "";
        (void)snprintf(text, sizeof(text), "%.*s", (int)value.n_bytes, (const char *)value.data);
        return text;
}

static unsigned long number_after(const char *text, const char *word) {
        text = strstr(text, word);
        return text ? strtoul(text + strlen(word), NULL, 10) : 0;
}

static bool is_drained(const Story *story, size_t machine) {
        return *stored(story, "order", story->sim.machines[machine].id, "drain");
}

/* Operators */

void story_orders_begin(Story *story) {
        static const char *const metadata[] = { "memory=4096,zone=a", "memory=2048,zone=b",
                                                "memory=3072,zone=a", "memory=4096,zone=b" };

        story->operations.is_on = true;
        story_spread_begin(story);
        for (size_t i = 0; i < story->options.n_machines; i++)
                story->sim.machines[i].metadata = metadata[i % ELEMENTSOF(metadata)];
        for (size_t u = HEAVY_FIRST; u < HEAVY_END && u < story->options.n_units; u++)
                if (story->units[u].kind == STORY_PLAIN)
                        story->units[u].kind = STORY_HEAVY;
}

static void set_order(Story *story, const char *machine, const char *verb, bool is_on) {
        char key[96];

        story_tell(story, "an operator %s %s for %.8s", is_on ? "orders" : "withdraws", verb,
                   machine);
        (void)snprintf(key, sizeof(key), "order/%s/%s", machine, verb);
        if (is_on)
                rig_set(&story->sim.rig, key, story_draw(story, 2) ? "{}" : "{\"parallel\":5}");
        else
                rig_remove(&story->sim.rig, key);
        (void)snprintf(key, sizeof(key), "progress/%s/%s", machine, verb);
        rig_remove(&story->sim.rig, key);
}

static void set_drained(Story *story, size_t machine, bool is_on) {
        story->operations.is_answered[machine] = false;
        set_order(story, story->sim.machines[machine].id, "drain", is_on);
}

void story_orders_come(Story *story) {
        const size_t machine = story_draw(story, story->options.n_machines);
        const uint64_t what = story_draw(story, 150);
        size_t n_drained = 0;

        if (story->is_full_until_us)
                return;
        for (size_t i = 0; i < story->options.n_machines; i++)
                n_drained += is_drained(story, i);
        if (what < 4)
                set_drained(story, machine, !is_drained(story, machine) && n_drained < DRAINED_MAX);
        else if (what < 7)
                set_order(story, OPERATION_CLUSTER, what == 4 ? "preview" : "rebalance", true);
        else if (what == 7)
                set_order(story, OPERATION_CLUSTER, "auto", story_draw(story, 2));
}

/* Memory */

static long file_mib(const Story *story, const char *file) {
        return (long)number_after(stored(story, "file", file, ""), "Memory=") * 1024;
}

/* By the contents that the rows name, not by what the leader says that it has set aside. A row that
 * was changed while its machine was away counts once the leader has looked at it. */
static long left_mib(const Story *story, size_t machine) {
        const SimMachine *m = &story->sim.machines[machine];
        long mib = (long)number_after(m->metadata, "memory=");

        for (size_t u = HEAVY_FIRST; u < HEAVY_END && u < story->options.n_units; u++) {
                const MirrorUnit *unit = &story->mirror.units[u];

                if (unit->rows[machine].exists &&
                    (story->is_calm ||
                     !strstr(stored(story, "schedule", m->id, unit->name), "short")))
                        mib -= file_mib(story, unit->rows[machine].file);
        }
        return mib;
}

bool story_orders_allow(const Story *story, const StoryUnit *unit, size_t machine) {
        const MirrorUnit *record = &story->mirror.units[unit - story->units];

        if (!story->operations.is_on || unit->kind == STORY_GLOBAL || record->rows[machine].exists)
                return true;
        return !is_drained(story, machine) &&
               (unit->kind != STORY_HEAVY ||
                file_mib(story, record->file) <= left_mib(story, machine));
}

/* Checks */

void story_orders_look(Story *story) {
        if (*stored(story, "order", OPERATION_CLUSTER, "rebalance") ||
            *stored(story, "order", OPERATION_CLUSTER, "auto"))
                story->operations.rebalanced_us = now_us(story);
        for (size_t i = 0; i < story->options.n_machines; i++) {
                if (is_drained(story, i))
                        story->operations.drained_us[i] = now_us(story);
                if (left_mib(story, i) < 0)
                        story_violate(story,
                                      "the units of machine %zu have %ld MiB more than it has", i,
                                      -left_mib(story, i));
        }
}

uint64_t story_orders_cause_us(const Story *story, const StoryUnit *unit, size_t machine) {
        const StoryOrders *operations = &story->operations;

        if (operations->from[unit - story->units])
                return now_us(story);
        return operations->drained_us[machine] > operations->rebalanced_us
                       ? operations->drained_us[machine]
                       : operations->rebalanced_us;
}

/* A rebalance that a person asks for has no cooldown, so a unit may move on; but never in a circle. */
static void check_rebalanced(Story *story, size_t u, const PlacementRecord *record) {
        unsigned *left = &story->operations.left[u];

        if (story_is_exclusive(&story->units[u]))
                story_violate(story, "%s is Exclusive, and rebalanced", story->units[u].name);
        if (*left & 1U << (*record->machine - '0'))
                story_violate(story, "%s is rebalanced back to a machine that it has left",
                              story->units[u].name);
        *left |= 1U << (*record->from - '0');
        story->operations.n_moves++;
}

static void check_placement(Story *story, MirrorUnit *unit, const PlacementRecord *record) {
        const size_t u = (size_t)(unit - story->mirror.units);
        const char *from = record->from ? record->from : "";

        if (*from && *from != story->operations.from[u]) {
                /* The copy there is surplus now, as on a machine that leaves. */
                unit->rows[*from - '0'].was_lost = true;
                story->units[u].mass_machine = -1;
                if (unit->rows[*record->machine - '0'].after & 1U << (*from - '0'))
                        story_violate(story, "%s must end before its successor starts", unit->name);
                if (story->operations.is_rebalancing && !record->is_return)
                        check_rebalanced(story, u, record);
        }
        story->operations.from[u] = *from;
}

static void check_arrival(Story *story, const MirrorKey *key) {
        const size_t u = (size_t)(key->unit - story->mirror.units);

        if (story->operations.is_answered[key->machine] && !key->unit->rows[key->machine].exists &&
            story->units[u].kind != STORY_GLOBAL && story->operations.from[u] != '0' + key->machine)
                story_violate(story, "machine %d is drained, and gets %s", key->machine,
                              key->unit->name);
}

void story_orders_check_commit(Story *story, const MirrorKey *key, const StoreKv *kv,
                               bool is_deletion) {
        _cleanup_(placement_record_done) PlacementRecord record = { 0 };

        if (key->kind == MIRROR_PROGRESS && key->machine >= 0)
                story->operations.is_answered[key->machine] = !is_deletion;
        if (key->kind == MIRROR_SCHEDULE && !is_deletion)
                check_arrival(story, key);
        if (key->kind != MIRROR_PLACEMENT)
                return;
        if (!is_deletion)
                ck_assert_int_eq(
                        placement_record_decode(kv->value.data, kv->value.n_bytes, &record, NULL),
                        0);
        check_placement(story, key->unit, &record);
}

/* Calm weather */

static const char *unfinished_drain(const Story *story, size_t machine) {
        const char *json = stored(story, "progress", story->sim.machines[machine].id, "drain");
        _cleanup_(progress_record_done) ProgressRecord progress = { 0 };

        if (progress_record_decode(json, strlen(json), &progress, NULL) < 0 || !progress.is_done)
                return "a drain is not done";
        for (size_t u = 0; u < story->options.n_units; u++) {
                const StoryUnit *unit = &story->units[u];
                const ProgressUnit *entry = progress_list_find(&progress.units, unit->name);

                /* The leader does not know of copies that a partition has left; fleetctl looks for those. */
                if (unit->kind == STORY_GLOBAL || (!story->mirror.units[u].rows[machine].exists &&
                                                   story->operations.from[u] != '0' + (int)machine))
                        continue;
                if (!entry || entry->state == PROGRESS_MOVED)
                        return "a drain is done, and does not name a unit that stays";
                for (size_t i = 0; entry->state != PROGRESS_STUCK && i < story->options.n_machines;
                     i++)
                        if (i != machine && story_fits(story, unit, i))
                                return "a unit stays on a drained machine, and fits elsewhere";
        }
        return NULL;
}

static const char *unfinished(const Story *story) {
        const char *what = NULL;

        if (*stored(story, "order", OPERATION_CLUSTER, "rebalance") ||
            *stored(story, "order", OPERATION_CLUSTER, "preview"))
                return "rebalancing has not ended";
        for (size_t u = 0; u < story->options.n_units; u++) {
                const MirrorUnit *unit = &story->mirror.units[u];

                if (story->operations.from[u] &&
                    !streq(unit->active[*unit->machine - '0'], "failed"))
                        return "a move has not ended";
        }
        for (size_t i = 0; !what && i < story->options.n_machines; i++)
                what = is_drained(story, i) ? unfinished_drain(story, i) : NULL;
        return what;
}

void story_orders_settle(Story *story) {
        const char *what = "";

        set_order(story, OPERATION_CLUSTER, "auto", false);
        for (unsigned s = 0; what && !story->is_violated && s < SETTLE_MAX_S; s += 10) {
                story_look(story);
                rig_run_ms(&story->sim.rig, 10000);
                what = unfinished(story);
        }
        if (what && !story->is_violated)
                story_violate(story, "in calm weather %s", what);
}

static unsigned count_rows(const Story *story, size_t machine) {
        unsigned n = 0;

        for (size_t u = 0; u < story->options.n_units; u++)
                n += story->mirror.units[u].rows[machine].exists;
        return n;
}

/* The first unit has a companion, and instances go by their spread. */
static void check_even(Story *story) {
        for (size_t u = 1; u < story->options.n_units; u++) {
                const MirrorUnit *unit = &story->mirror.units[u];

                if (story->units[u].kind != STORY_PLAIN || unit_name_is_instance(unit->name) ||
                    !unit->is_placed || unit->desired != JOB_STATE_LAUNCHED ||
                    story->operations.from[u])
                        continue;
                for (size_t i = 0; i < story->options.n_machines; i++)
                        if (count_rows(story, i) + 1 <
                            count_rows(story, (size_t)(*unit->machine - '0')))
                                story_violate(
                                        story,
                                        "rebalancing has ended, and %s should be on machine %zu",
                                        unit->name, i);
        }
}

void story_orders_in_calm(Story *story) {
        StoryOrders *operations = &story->operations;

        for (size_t i = 0; i < story->options.n_machines; i++)
                set_drained(story, i, false);
        story_orders_settle(story);
        operations->is_rebalancing = true;
        operations->n_moves = 1;
        /* Clocks have jumped by hours during the trouble. */
        story->sim.rig.env.wall_offset_us += UINT64_C(100) * GROUP_COOLDOWN_S * US_PER_S;
        for (unsigned i = 0; !story->is_violated && operations->n_moves > 0 && i < HOURS_MAX; i++) {
                story->sim.rig.env.wall_offset_us += (uint64_t)GROUP_COOLDOWN_S * US_PER_S;
                memset(operations->left, 0, sizeof(operations->left));
                operations->n_moves = 0;
                set_order(story, OPERATION_CLUSTER, "rebalance", true);
                story_orders_settle(story);
        }
        if (!story->is_violated && operations->n_moves > 0)
                story_violate(story, "rebalancing still moves units after %d hours", HOURS_MAX);
        if (!story->is_violated)
                check_even(story);
}
