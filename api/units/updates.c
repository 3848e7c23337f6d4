/* SPDX-License-Identifier: Apache-2.0 */

/* The stored updates (lib/model/record/updates/update.h).
 *
 *   GET updates          lists them
 *   POST updates         begins one, or joins the active one with the same request. The same
 *                        transaction stops all others that are in its way, so the latest request wins
 *   PUT updates/NUMBER   stores its owner's progress and event, and the outcome of its release
 *   POST deployments/SET begins one that has no owner, so that the leader runs it
 *
 * An owner's other requests name its update and term; api_call_check_owner() refuses former owners. */

#include "api/api-private.h"
#include "api/list.h"
#include "api/scope.h"
#include "api/units/releases.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/options/secret.h"

/* How long after its end the client of a deployment may still ask for the log. */
enum { LOG_KEPT_S = 60 };

typedef struct UpdatesCall {
        ApiCall call;
        UpdateRecord asked;
        UpdateList stored;
        UpdateRecord *own; /* for a POST: the requested update; points into `stored` */
        bool has_stopped_other;
        int64_t mod_revision;    /* for a PUT: of the stored update */
        ReleasesRecord releases; /* of the update's set */
        /* For a POST: the updates with a release that it ends; they point into `stored`. */
        UpdateRecord *superseded[UPDATES_ACTIVE_MAX];
        size_t n_superseded;
} UpdatesCall;

static UpdatesCall *updates_of(ApiCall *call) {
        return container_of(call, UpdatesCall, call);
}

static void updates_done(ApiCall *call) {
        update_record_done(&updates_of(call)->asked);
        releases_record_done(&updates_of(call)->releases);
        update_list_done(&updates_of(call)->stored);
}

static RecordKey key_of(uint32_t number, char room[SECRET_VERSION_BYTES]) {
        return (RecordKey){ RECORD_UPDATE, .unit = secret_version_format(number, room) };
}

static void put_update(ApiCall *call, UpdateRecord *record) {
        char room[SECRET_VERSION_BYTES];
        Record stored = { key_of(record->number, room), .update = *record }; /* borrows */

        stored.update.at_s = record->at_s = api_call_wall_s(call);
        stored.update.event = UPDATE_EVENT_NONE;
        stored.update.unfinished = (StrList){ 0 };
        registry_write_put(&call->write, &stored);
}

/* Adds the outcome of the update's event to the transaction. `stored` has the releases of its set, or
 * is NULL. Returns 0 or -ENOMEM. */
static int put_outcome(ApiCall *call, const UpdateRecord *update, const Record *stored) {
        _cleanup_(releases_record_done) ReleasesRecord next = { 0 };
        int r;

        if (!stored || stored->is_bad)
                return 0;
        r = releases_record_copy(&stored->releases, &next)
                    ?: update_note_in_releases(update, &next);
        if (r <= 0)
                return r;
        next.serial++;
        next.at_s = update->at_s;
        releases_write(&call->write, update->set, &stored->releases, stored->mod_revision, &next);
        return 0;
}

/* --- owners --- */

static int refuse_former_owner(ApiCall *call, const UpdateRecord *record) {
        if (!record)
                return api_call_error(call, 410, "the cluster no longer has this update");
        if (record->is_overruled && record->error)
                return api_call_error(call, 410, "%s", record->error);
        if (record->owner)
                return api_call_error(call, 410, "%s continues this update", record->owner);
        return api_call_error(call, 410, "this update was taken over, was paused, or has ended");
}

static int on_owned(ApiCall *call, const Record *record) {
        const UpdateRecord *update = record && !record->is_bad ? &record->update : NULL;
        ApiOwner *owner = &call->owner;

        if (!update || update->term != owner->term)
                return refuse_former_owner(call, update);
        owner->revision = record->mod_revision;
        free_text(TAKE(owner->by));
        if (update->n_tries > 0 && text_copy(update->by, &owner->by) < 0)
                return -ENOMEM;
        return owner->then(call);
}

int api_call_check_owner(ApiCall *call, ApiStep then) {
        _cleanup_(freep) char *update = NULL, *term = NULL;
        char room[SECRET_VERSION_BYTES];

        if (call->exchange && call->owner.update == 0) {
                update = list_parameter(call->exchange, "update");
                term = list_parameter(call->exchange, "term");
        }
        if (update) {
                call->owner.update = (uint32_t)number_parse(update);
                call->owner.term = number_parse(term ?: "");
                if (call->owner.update == 0 || call->owner.term == 0)
                        return api_call_error(call, 400, "update and term must be numbers");
                if (api_role(call->api, call->exchange) != ROLE_ADMIN)
                        return api_call_refuse(call, 403, "only an admin can own an update");
        }
        if (call->owner.update == 0)
                return then(call);
        call->owner.then = then;
        return api_call_get(call, key_of(call->owner.update, room), on_owned);
}

/* --- GET --- */

static int compare_numbers(const void *left, const void *right) {
        const UpdateRecord *a = left, *b = right;

        return (a->number > b->number) - (a->number < b->number);
}

static int list_start(ApiCall *call);

/* Adds an update to `stored`. A damaged record is skipped; doctor reports it. */
static int take_update(ApiCall *call, const Record *record) {
        UpdateList *list = &updates_of(call)->stored;
        UpdateRecord *copy;

        if (record->is_bad ||
            (call->handler->start == list_start && !api_call_sees_set(call, record->update.set)))
                return 0;
        copy = ARRAY_APPEND(list->items, list->n_items);
        if (!copy || update_record_copy(&record->update, copy) < 0)
                return -ENOMEM;
        ARRAY_SORT(list->items, list->n_items, compare_numbers);
        return 0;
}

static int read_all(ApiCall *call, ApiStep then) {
        const RegistryRange range = { { RECORD_UPDATE }, .limit = UPDATES_ACTIVE_MAX };

        update_list_done(&updates_of(call)->stored);
        return api_call_scan(call, (ApiScan){ range, take_update, then });
}

static int reply_list(ApiCall *call) {
        return api_call_reply_value(call, &update_list_schema, &updates_of(call)->stored);
}

static int list_start(ApiCall *call) {
        return read_all(call, reply_list);
}

const ApiHandler api_updates_list = { list_start, sizeof(UpdatesCall), .done = updates_done };

/* --- POST --- */

/* Finds the update to reuse: the one that the request names, because its owner has planned again, or an
 * active one with the same request. */
static UpdateRecord *find_same(const UpdatesCall *self) {
        FOREACH_IN_ARRAY (UpdateRecord, record, self->stored.items, self->stored.n_items)
                if (record->number == self->asked.number ||
                    (update_is_active(record) && !record->is_overruled &&
                     streq(record->request, self->asked.request)))
                        return record;
        return NULL;
}

/* Puts the requested update into `self->own`. If it joins an active update, that update's number and
 * progress are kept. Returns 0 or -ENOMEM. */
static int take_request(UpdatesCall *self) {
        UpdateList *stored = &self->stored;
        const uint32_t last = stored->n_items > 0 ? stored->items[stored->n_items - 1].number : 0;
        UpdateRecord next = self->asked, copy; /* `next` is a shallow copy */

        self->own = find_same(self) ?: ARRAY_APPEND(stored->items, stored->n_items);
        if (!self->own)
                return -ENOMEM;
        if (self->own->number > 0 && self->own->number != self->asked.number)
                next.progress = self->own->progress;
        self->has_stopped_other |= self->own->number != self->asked.number;
        next.number = self->own->number ?: last + 1;
        next.term = self->own->term + 1;
        next.owner = next.kind == UPDATE_DEPLOY ? NULL : next.by;
        next.covers = (StrList){ 0 };
        if (update_record_copy(&next, &copy) < 0)
                return -ENOMEM;
        update_record_done(self->own);
        *self->own = copy;
        return 0;
}

/* Counts the updates that have ended, from the newest on. */
typedef struct Kept {
        size_t n_ended;
        size_t n_older; /* those beyond UPDATES_KEPT that stay */
} Kept;

/* Marks an ended update as outdated, or deletes it. The last one of a set or a service stays, however
 * many updates others have had. What does not fit into the transaction is left to the next one. */
static void write_ended(UpdatesCall *self, UpdateRecord *other, Kept *kept) {
        const bool is_older = ++kept->n_ended > UPDATES_KEPT;
        const bool is_outdated = other->is_outdated || update_overlaps(other, &self->asked);
        const bool is_followed = other->at_s + LOG_KEPT_S > api_call_wall_s(&self->call);
        char room[SECRET_VERSION_BYTES];

        if (self->call.write.n_ops + (size_t)2 * UPDATES_ACTIVE_MAX + 1 >= STORE_TXN_OPS_MAX)
                return;
        if (is_older && (is_outdated || ++kept->n_older > UPDATES_LAST_KEPT))
                registry_write_delete(&self->call.write, key_of(other->number, room));
        else if (is_older && other->log.n_items > 0 && !is_followed) {
                strlist_done(&other->log);
                put_update(&self->call, other);
        } else if (is_outdated && !other->is_outdated) {
                other->is_outdated = true;
                put_update(&self->call, other);
        }
}

/* Returns 0 or -ENOMEM. */
static int write_overruled(UpdatesCall *self, UpdateRecord *other) {
        const bool was_active = update_is_active(other);

        self->has_stopped_other |= was_active || other->owner;
        if (update_overrule(other, &self->asked) < 0)
                return -ENOMEM;

        put_update(&self->call, other);
        if (was_active && !update_is_active(other) && other->set && other->progress.release > 0 &&
            self->n_superseded < ELEMENTSOF(self->superseded)) {
                other->event = UPDATE_EVENT_SUPERSEDE;
                self->superseded[self->n_superseded++] = other;
        }
        return 0;
}

static void superseded_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_RELEASES, .unit = updates_of(call)->superseded[i]->set };
}

/* Of several updates of one set, only the one that its releases name writes them. */
static int superseded_take(ApiCall *call, size_t i, const RegistryPage *page) {
        const UpdateRecord *update = updates_of(call)->superseded[i];

        if (page->n_records == 0 || page->records->releases.update != update->number)
                return 0;
        return put_outcome(call, update, page->records);
}

static int reply_own(ApiCall *call) {
        UpdatesCall *self = updates_of(call);

        self->own->has_stopped_other = self->has_stopped_other;
        return api_call_reply_value(call, &update_record_schema, self->own);
}

static int save_begun(ApiCall *call) {
        return api_call_save(call, reply_own);
}

static int write_begun(ApiCall *call) {
        UpdatesCall *self = updates_of(call);
        size_t n_active = 0;
        Kept kept = { 0 };
        int r = take_request(self);

        self->n_superseded = 0;
        api_call_begin_write(call);
        registry_write_if_unchanged_since(&call->write, (RecordKey){ RECORD_UPDATE }, "0", "a",
                                          call->revision);
        for (size_t i = self->stored.n_items; r == 0 && i-- > 0;) {
                UpdateRecord *record = &self->stored.items[i];

                if (!update_has_work(record))
                        write_ended(self, record, &kept);
                else if (record != self->own && update_overlaps(record, &self->asked))
                        r = write_overruled(self, record);
                n_active += update_is_active(record);
        }
        if (r < 0)
                return r;
        if (n_active > UPDATES_ACTIVE_MAX)
                return api_call_error(call, 429, "%d updates are under way already",
                                      UPDATES_ACTIVE_MAX);
        put_update(call, self->own);
        return api_call_fetch(call, self->n_superseded, superseded_range, superseded_take,
                              save_begun);
}

/* Only a cluster's first update checks the level of all machines; later ones check the leader's. */
static int on_others(ApiCall *call) {
        UpdatesCall *self = updates_of(call);
        const UpdateRecord *replaced = NULL;

        FOREACH_IN_ARRAY (UpdateRecord, record, self->stored.items, self->stored.n_items) {
                self->own = record;
                if (record->nonce == self->asked.nonce)
                        return reply_own(call);
                if (record->number == self->asked.number)
                        replaced = record;
        }
        if (self->asked.number > 0 && (!replaced || replaced->term != self->asked.term))
                return refuse_former_owner(call, replaced);
        return write_begun(call);
}

static int begin_attempt(ApiCall *call) {
        return read_all(call, on_others);
}

static void draw_nonce(ApiCall *call) {
        updates_of(call)->asked.nonce = 1 + (uint32_t)env_random_below(
                                                    loop_env(api_call_loop(call)), INT32_MAX);
}

static int begin_start(ApiCall *call) {
        UpdateRecord *asked = &updates_of(call)->asked;

        if (!api_call_decode_json(call, &update_record_schema, asked))
                return 0;
        call->logged.action = "update";
        asked->state = UPDATE_RUNNING;
        asked->n_tries = 0;
        draw_nonce(call);
        return api_call_name_author(call, &asked->by) ?: api_call_attempt(call);
}

const ApiHandler api_updates_begin = { begin_start,
                                       sizeof(UpdatesCall),
                                       .attempt = begin_attempt,
                                       .done = updates_done,
                                       .fail = api_call_retry_if_compacted,
                                       .is_consistent = true };

/* --- PUT --- */

/* Storing an update without an owner raises its term, so the old owner's late heartbeat is refused.
 * `releases` is the record of its set, or NULL. */
static int write_put(ApiCall *call, const Record *releases) {
        UpdatesCall *self = updates_of(call);
        UpdateRecord next = self->asked; /* a shallow copy */
        char room[SECRET_VERSION_BYTES];

        next.term += !next.owner;
        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, key_of(next.number, room), self->mod_revision);
        put_update(call, &next);
        return put_outcome(call, &next, releases) ?: api_call_commit(call);
}

static int on_stored(ApiCall *call, const Record *record) {
        const UpdateRecord *stored = record && !record->is_bad ? &record->update : NULL;
        UpdateRecord *asked = &updates_of(call)->asked;

        if (stored && stored->nonce == asked->nonce)
                return api_call_reply(call, 204, NULL);
        if (!stored || stored->term != asked->term || !update_has_work(stored))
                return refuse_former_owner(call, stored);
        /* Without an event, the state is stored as it was sent. */
        if (asked->event != UPDATE_EVENT_NONE) {
                asked->state = stored->state;
                update_next(asked, asked->event);
        }
        asked->number = stored->number;
        asked->has_stopped_other = false;
        updates_of(call)->mod_revision = record->mod_revision;
        if (!asked->set || asked->progress.release == 0)
                return write_put(call, NULL);
        return api_call_get(call, (RecordKey){ RECORD_RELEASES, .unit = asked->set }, write_put);
}

static int put_attempt(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_UPDATE, .unit = call->name }, on_stored);
}

static int put_start(ApiCall *call) {
        if (!api_call_decode_json(call, &update_record_schema, &updates_of(call)->asked))
                return 0;
        if (!secret_record_version_is_valid(call->name))
                return api_call_error(call, 400, "this is not the number of an update");
        draw_nonce(call);
        return api_call_attempt(call);
}

const ApiHandler api_update_put = { put_start, sizeof(UpdatesCall), .attempt = put_attempt,
                                    .done = updates_done };

/* --- POST deployments --- */

/* Chooses the values of `deploy --rollback`: none if the last deployment is to be taken back, or has
 * been. `last` is that deployment, or NULL. Returns 0, -ENOMEM, or -ENOENT if there is no way back. */
static int choose_previous(UpdatesCall *self, const UpdateRecord *last) {
        const Release *base = releases_complete(&self->releases, 0);
        const Release *previous = releases_previous(&self->releases);

        strlist_done(&self->asked.values);
        if (previous == base || (last && !last->is_rollback && update_is_active(last)))
                return 0;
        if (!previous)
                return -ENOENT;
        FOREACH_IN_ARRAY (char *, value, previous->variables.values.items,
                          previous->variables.values.n_items)
                /* A variable that was not deployable then may have had any text. */
                if (variables_find(&base->variables.deployable, *value) &&
                    !strlist_has(&base->variables.values, *value) &&
                    variable_check_deployable(*value, NULL) == 0 &&
                    strlist_add(&self->asked.values, *value) < 0)
                        return -ENOMEM;
        return self->asked.values.n_items > 0 ? 0 : -ENOENT;
}

static int begin_deployment(ApiCall *call, const UpdateRecord *last) {
        UpdatesCall *self = updates_of(call);
        UpdateRecord *asked = &self->asked;
        int r = asked->is_rollback ? choose_previous(self, last) : 0;

        if (r == -ENOENT)
                return api_call_error(
                        call, 409,
                        "the set %s keeps no earlier release with other values: deploy the values that you want",
                        call->name);
        if (r == 0 && last)
                r = update_inherit(asked, last, &self->releases);
        return r ?: write_begun(call);
}

static int on_deployed_others(ApiCall *call) {
        UpdatesCall *self = updates_of(call);
        const ReleasesRecord *releases = &self->releases;
        const UpdateRecord *same = find_same(self), *last = NULL;

        FOREACH_IN_ARRAY (UpdateRecord, record, self->stored.items, self->stored.n_items) {
                self->own = record;
                if (record->nonce == self->asked.nonce || record == same)
                        return reply_own(call);
                if (!update_overlaps(record, &self->asked))
                        continue;
                if (record->kind == UPDATE_DEPLOY)
                        last = record;
                else if (update_is_active(record))
                        return api_call_error(
                                call, 409,
                                "an admin's update of %s is running: deploy again once it has ended",
                                call->name);
        }
        if (release_is_unfinished(releases->outcome) && !releases_is_deployed(releases))
                return api_call_error(
                        call, 409,
                        "an admin's update of %s is unfinished: an admin must finish it or roll it back; see: fleetctl history --set=%s",
                        call->name, call->name);
        return begin_deployment(call, last);
}

static int check_values(const StrList *values, const Release *present, Diag *diag) {
        int r = values->n_items > 0 ? 0 : diag_set(diag, -EINVAL, "a deployment needs a variable");

        FOREACH_IN_ARRAY (char *, value, values->items, values->n_items) {
                if (!present || !variables_find(&present->variables.deployable, *value))
                        return diag_set(
                                diag, -EPERM,
                                "%.*s is not deployable: an admin must apply the set with a line Deploy= for it in fleet.set, and that apply must succeed",
                                (int)strcspn(*value, "="), *value);
                if (variables_find(values, *value) != value)
                        return diag_set(diag, -EINVAL, "%.*s is given twice",
                                        (int)strcspn(*value, "="), *value);
                r = r ?: variable_check_deployable(*value, diag);
        }
        return r;
}

static int check_rollback(const Release *present, Diag *diag) {
        if (present && present->variables.deployable.n_items > 0)
                return 0;
        return diag_set(diag, -EPERM,
                        "the set has no deployable variable: an admin can use 'fleetctl rollback'");
}

/* Fills in the rest of a deployment whose values have been checked. Returns 0 or -ENOMEM. */
static int describe(UpdateRecord *asked, const char *set, const StrList *uses) {
        _cleanup_(freep) char *values = asked->is_rollback ? strdup("--rollback")
                                                           : strlist_join(&asked->values, " ");
        int r = text_copy(set, &asked->set);

        asked->kind = UPDATE_DEPLOY;
        asked->command = values ? text_format(DEPLOYMENT_COMMAND "--set=%s %s", set, values) : NULL;
        if (r < 0 || !asked->command)
                return -ENOMEM;
        unit_text_hash(asked->command, strlen(asked->command), asked->request);
        for (size_t i = 0; r == 0 && i < uses->n_items; i++) {
                _cleanup_(freep) char *service = strndup(uses->items[i],
                                                         strcspn(uses->items[i], " "));

                r = service ? strlist_add_once(&asked->services, service) : -ENOMEM;
        }
        return r ?: strlist_copy(&asked->services, &asked->covers);
}

static int on_releases(ApiCall *call, const Record *record) {
        const ReleasesRecord *releases = record && !record->is_bad ? &record->releases : NULL;
        const Release *present = releases ? releases_present(releases) : NULL;
        UpdatesCall *self = updates_of(call);
        Diag diag = { 0 };
        int r = self->asked.is_rollback ? check_rollback(present, &diag)
                                        : check_values(&self->asked.values, present, &diag);

        if (r < 0 || !present)
                return api_call_refuse(call, r == -EPERM ? 403 : 400, diag.message);
        releases_record_done(&self->releases);
        r = releases_record_copy(releases, &self->releases);
        if (r == 0 && !self->asked.set)
                r = describe(&self->asked, call->name, &present->variables.uses);
        return r ?: read_all(call, on_deployed_others);
}

static int deploy_attempt(ApiCall *call) {
        return api_call_get(call, (RecordKey){ RECORD_RELEASES, .unit = call->name }, on_releases);
}

static void deploy_audit(ApiCall *call) {
        api_call_log(call, (LogSubject){ .action = "deploy" },
                     strstr(updates_of(call)->asked.command, "--set="));
}

static int deploy_start(ApiCall *call) {
        UpdateRecord *asked = &updates_of(call)->asked;

        if (!api_call_check_set(call) || !api_call_decode_json(call, &deployment_schema, asked))
                return 0;
        if (asked->is_rollback && asked->values.n_items > 0)
                return api_call_error(call, 400, "a rollback takes no variables");
        draw_nonce(call);
        return api_call_name_author(call, &asked->by) ?: api_call_attempt(call);
}

const ApiHandler api_deploy = { deploy_start,
                                sizeof(UpdatesCall),
                                .attempt = deploy_attempt,
                                .done = updates_done,
                                .fail = api_call_retry_if_compacted,
                                .audit = deploy_audit,
                                .is_consistent = true };
