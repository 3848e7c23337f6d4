/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/apply/changes.h"

#include <assert.h>
#include <stdlib.h>

#include "lib/base/collections/foreach.h"
#include "lib/unit/unit-name.h"

/* How suitable an instance is as a canary, best first. */
typedef enum Merit {
        MERIT_HAS_IT, /* it is one already */
        MERIT_DOWN,   /* nothing is lost if it fails */
        MERIT_UP,
        MERIT_IDLE, /* it would show nothing */
        MERIT_NEW,
        _MERIT_MAX,
} Merit;

static Merit merit_of(const Change *change) {
        if (change->kind == CHANGE_CREATE)
                return MERIT_NEW;
        if (change->kind != CHANGE_CONTENT)
                return MERIT_HAS_IT;
        if (!change->has_state || change->health == HEALTH_IDLE)
                return MERIT_IDLE;
        return health_is_up(change->health) ? MERIT_UP : MERIT_DOWN;
}

static bool is_instance(const Change *change) {
        return change->kind != CHANGE_PRUNE && change->kind != CHANGE_LATER &&
               change->desired != JOB_STATE_INACTIVE && !change->is_global;
}

/* An instance with content of its own may be up to date without having received anything new. */
static bool has_new_content(Change *const *service, size_t n, const Change *instance) {
        for (size_t i = 0; i < n; i++)
                if (change_brings_content(service[i]) &&
                    streq(service[i]->becomes, instance->becomes))
                        return true;
        return false;
}

/* A template that stays has a content that all instances have had. A canary that returns to it is no trial. */
static bool is_withdrawn(Change *const *service, size_t n, const Change *instance) {
        for (size_t i = 0; instance->kind == CHANGE_CONTENT && i < n; i++)
                if (unit_name_is_template(service[i]->name) && !change_brings_content(service[i]) &&
                    streq(service[i]->becomes, instance->becomes))
                        return true;
        return false;
}

/* The changes are those of one service. */
static void choose(Change *const *service, size_t n, size_t n_canaries) {
        bool is_changed = false;

        for (size_t i = 0; i < n; i++)
                is_changed |= service[i]->kind == CHANGE_CONTENT;

        for (Merit merit = 0; is_changed && merit < _MERIT_MAX; merit++)
                for (size_t i = 0; i < n; i++) {
                        Change *change = service[i];

                        if (!is_instance(change) || merit_of(change) != merit ||
                            is_withdrawn(service, n, change))
                                continue;
                        if (merit == MERIT_HAS_IT)
                                n_canaries -= n_canaries > 0 && has_new_content(service, n, change);
                        else if (n_canaries > 0)
                                n_canaries--;
                        else
                                change->kind = CHANGE_LATER;
                }
}

/* Orders by template: the part of the name before the instance, then the type. */
static int compare_templates(const Change *a, const Change *b) {
        const size_t n_bytes = strcspn(a->name, "@") + 1;

        return strncmp(a->name, b->name, n_bytes)
                       ?: strcmp(strrchr(a->name, '.'), strrchr(b->name, '.'));
}

static int compare_changes(const void *left, const void *right) {
        const Change *a = *(Change *const *)left, *b = *(Change *const *)right;

        return compare_templates(a, b) ?: strcmp(a->name, b->name);
}

void canaries_choose(Changes *changes, size_t n_canaries) {
        _cleanup_(freep) Change **sorted = xcalloc(changes->n_items + 1, sizeof(*sorted));

        assert(n_canaries > 0);

        for (size_t i = 0; i < changes->n_items; i++)
                sorted[i] = &changes->items[i];
        qsort(sorted, changes->n_items, sizeof(*sorted), compare_changes);

        for (size_t i = 0, n; i < changes->n_items; i += n) {
                for (n = 1;
                     i + n < changes->n_items && compare_templates(sorted[i], sorted[i + n]) == 0;
                     n++)
                        continue;
                choose(sorted + i, n, n_canaries);
        }
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                if (change->kind == CHANGE_PRUNE || change->predecessors.n_items > 0 ||
                    (change->kind == CHANGE_CONTENT && unit_name_is_template(change->name)))
                        change->kind = CHANGE_LATER;
}
