/* SPDX-License-Identifier: Apache-2.0 */

/* A later command stops an admin's update, since its user knows of both. Nobody would notice a stopped
 * deployment, so that takes turns with `scale` and `secret set` instead. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/update/update.h"
#include "lib/base/collections/foreach.h"

enum {
        POLL_MS = 500,
        STOP_ATTEMPTS_MAX = 5,
};

/* Returns -ECANCELED if an update has ended or changed its owner meanwhile. */
static int stop_once(Client *client, const char *service, const UpdateRecord *later, Diag *diag) {
        _cleanup_(update_list_done) UpdateList list = { 0 };
        int r = updates_list(client, &list, diag);

        FOREACH_IN_ARRAY (UpdateRecord, record, list.items, list.n_items) {
                if (r < 0 || record->state != UPDATE_RUNNING || record->kind == UPDATE_DEPLOY ||
                    !strlist_has(&record->services, service))
                        continue;
                record->event = UPDATE_EVENT_OVERRULE;
                update_next(record, record->event);
                must(update_blame(record, later));
                free_text(TAKE(record->owner));
                r = updates_put(client, record, diag);
        }
        return r;
}

int update_stop_all(Client *client, const char *service, const char *command, Diag *diag) {
        const UpdateRecord later = { .command = command, .by = client_author(client) };
        int r = -ECANCELED;

        for (size_t i = 0; r == -ECANCELED && i < STOP_ATTEMPTS_MAX; i++)
                r = stop_once(client, service, &later, diag);
        client->owner = (ClientOwner){ 0 };
        return r == -EPERM ? 0 : r;
}

static bool is_deployment_of(const UpdateRecord *other, const UpdateRecord *own) {
        return other->kind == UPDATE_DEPLOY && update_overlaps(other, own);
}

static bool is_later(const UpdateRecord *other, const UpdateRecord *own) {
        return other->number > own->number && update_overlaps(other, own);
}

static int await_all(Client *client,
                     bool (*counts)(const UpdateRecord *other, const UpdateRecord *own),
                     const UpdateRecord *own, Diag *diag) {
        for (uint32_t announced = 0;; sleep_ms(POLL_MS)) {
                _cleanup_(update_list_done) UpdateList list = { 0 };
                const int r = client_waits(client, diag) ?: updates_list(client, &list, diag);
                const UpdateRecord *awaited = NULL;

                FOREACH_IN_ARRAY (const UpdateRecord, other, list.items, list.n_items)
                        if (update_is_active(other) && counts(other, own))
                                awaited = other;
                if (!awaited)
                        return r ?: announced > 0;
                if (awaited->number != announced)
                        update_print_status(stderr, "Waiting for its end: ", awaited);
                announced = awaited->number;
        }
}

int update_await_deployments(Client *client, const StrList *services, Diag *diag) {
        return await_all(client, is_deployment_of, &(UpdateRecord){ .covers = *services }, diag);
}

int update_await_later(Client *client, const UpdateRecord *own, Diag *diag) {
        return await_all(
                client, is_later,
                &(UpdateRecord){ .number = own->number, .set = own->set, .covers = own->services },
                diag);
}

void update_note_all(Client *client, const char *set, const StrList *services) {
        _cleanup_(update_list_done) UpdateList list = { 0 };
        const UpdateRecord asked = { .set = set, .covers = services ? *services : (StrList){ 0 } };

        (void)updates_list(client, &list, &(Diag){ 0 });
        FOREACH_IN_ARRAY (const UpdateRecord, record, list.items, list.n_items)
                if (update_is_notable(record) && update_overlaps(record, &asked))
                        update_print_status(stderr, "Note: ", record);
}
