/* SPDX-License-Identifier: Apache-2.0 */

/* The stored updates (lib/model/record/update.h).
 *
 *   GET updates          lists them
 *   POST updates         begins one, or joins the active one with the same request. The same
 *                        transaction stops all others that are in its way, so the latest request wins
 *   PUT updates/NUMBER   replaces one, for its owner
 *   POST deployments/SET begins one that has no owner, so that the leader runs it
 *
 * An owner's other requests name its update and term; api_call_check_owner() refuses former owners. */

#include "api/api-private.h"
#include "api/list.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/options/secret.h"

typedef struct UpdatesCall {
        ApiCall call;
        UpdateRecord asked;
        UpdateList stored;
        UpdateRecord *own; /* for a POST: the requested update; points into `stored` */
        bool has_stopped_other;
        uint64_t unfinished; /* for a deployment: number of the set's unfinished release, or 0 */
} UpdatesCall;

static UpdatesCall *updates_of(ApiCall *call) {
        return container_of(call, UpdatesCall, call);
}

static void updates_done(ApiCall *call) {
        update_record_done(&updates_of(call)->asked);
        update_list_done(&updates_of(call)->stored);
}

static RecordKey key_of(uint32_t number, char room[SECRET_VERSION_BYTES]) {
        return (RecordKey){ RECORD_UPDATE, .unit = secret_version_format(number, room) };
}

static void put_update(ApiCall *call, UpdateRecord *record) {
        char room[SECRET_VERSION_BYTES];

        record->at_s = api_call_wall_s(call);
        registry_write_put(&call->write,
                           &(Record){ key_of(record->number, room), .update = *record });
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
                call->owner.update = (uint32_t)secret_version_parse(update);
                call->owner.term = secret_version_parse(term ?: "");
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

/* Deletes another update that is too old, or marks one that overlaps. Returns 0 or -ENOMEM. */
static int write_other(UpdatesCall *self, UpdateRecord *other, bool is_kept) {
        char room[SECRET_VERSION_BYTES];

        if (!update_is_active(other) && !is_kept) {
                registry_write_delete(&self->call.write, key_of(other->number, room));
                return 0;
        }
        if (other->is_outdated || !update_overlaps(other, &self->asked))
                return 0;
        other->is_outdated = !update_is_active(other);
        self->has_stopped_other |= update_is_active(other);
        if (update_is_active(other) && update_overrule(other, &self->asked) < 0)
                return -ENOMEM;
        put_update(&self->call, other);
        return 0;
}

static int reply_own(ApiCall *call) {
        UpdatesCall *self = updates_of(call);

        self->own->has_stopped_other = self->has_stopped_other;
        return api_call_reply_value(call, &update_record_schema, self->own);
}

static int write_begun(ApiCall *call) {
        UpdatesCall *self = updates_of(call);
        size_t n_active = 0, n_ended = 0;
        int r = take_request(self);

        api_call_begin_write(call);
        registry_write_if_unchanged_since(&call->write, (RecordKey){ RECORD_UPDATE }, "0", "a",
                                          call->revision);
        for (size_t i = self->stored.n_items; r == 0 && i-- > 0;) {
                UpdateRecord *record = &self->stored.items[i];

                n_ended += !update_is_active(record);
                if (record != self->own)
                        r = write_other(self, record, n_ended <= UPDATES_KEPT);
                n_active += update_is_active(record);
        }
        if (r < 0)
                return r;
        if (n_active > UPDATES_ACTIVE_MAX)
                return api_call_error(call, 429, "%d updates are under way already",
                                      UPDATES_ACTIVE_MAX);
        put_update(call, self->own);
        return api_call_save(call, reply_own);
}

/* Only a cluster's first update checks the level of all machines; later ones check the leader's. */
static int on_others(ApiCall *call) {
        UpdatesCall *self = updates_of(call);
        const LevelScope scope = self->stored.n_items > 0 ? LEVEL_OF_LEADER : LEVEL_OF_ALL;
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
        return api_call_require_level(call, (LevelNeed){ FEATURE_UPDATES, scope }, write_begun);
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

/* Storing an update without an owner raises its term, so the old owner's late heartbeat is refused. */
static int on_stored(ApiCall *call, const Record *record) {
        const UpdateRecord *stored = record && !record->is_bad ? &record->update : NULL;
        UpdateRecord next = updates_of(call)->asked; /* a shallow copy */

        if (stored && stored->nonce == next.nonce)
                return api_call_reply(call, 204, NULL);
        if (!stored || stored->term != next.term)
                return refuse_former_owner(call, stored);
        next.number = stored->number;
        next.term += !next.owner;
        next.has_stopped_other = false;
        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, record->key, record->mod_revision);
        put_update(call, &next);
        return api_call_commit(call);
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

static int on_deployed_others(ApiCall *call) {
        UpdatesCall *self = updates_of(call);
        bool is_free = self->unfinished == 0;

        FOREACH_IN_ARRAY (UpdateRecord, record, self->stored.items, self->stored.n_items) {
                const bool is_related = update_overlaps(record, &self->asked);

                self->own = record;
                if (record->nonce == self->asked.nonce || record == find_same(self))
                        return reply_own(call);
                if (is_related && record->progress.release == self->unfinished)
                        is_free |= record->kind == UPDATE_DEPLOY;
                if (is_related && record->kind != UPDATE_DEPLOY && update_is_active(record))
                        return api_call_error(
                                call, 409,
                                "an admin's update of %s is running: deploy again once it has ended",
                                call->name);
        }
        if (!is_free)
                return api_call_error(
                        call, 409,
                        "an admin's update of %s is unfinished: an admin must finish it or roll it back; see: fleetctl history --set=%s",
                        call->name, call->name);
        return api_call_require_level(call, (LevelNeed){ FEATURE_DEPLOY, LEVEL_OF_ALL },
                                      write_begun);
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

/* Fills in the rest of a deployment whose values have been checked. Returns 0 or -ENOMEM. */
static int describe(UpdateRecord *asked, const char *set, const StrList *uses) {
        _cleanup_(freep) char *values = strlist_join(&asked->values, " ");
        int r = text_copy(set, &asked->set);

        asked->kind = UPDATE_DEPLOY;
        asked->command = values ? text_format("fleetctl deploy --set=%s %s", set, values) : NULL;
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
        int r = check_values(&self->asked.values, present, &diag);

        if (r < 0 || !present)
                return api_call_refuse(call, r == -EPERM ? 403 : 400, diag.message);
        self->unfinished = release_is_unfinished(releases->outcome) ? releases->to : 0;
        if (!self->asked.set)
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
