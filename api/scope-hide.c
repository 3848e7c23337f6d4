/* SPDX-License-Identifier: Apache-2.0 */

/* Keeps other sets out of the replies to a limited role. Lists leave their units out, but the names
 * also occur in reasons, in the log of a deployment, and in page tokens. Of machines, view and operate
 * learn only the names and addresses of those that have their units. */

#include "api/api-private.h"
#include "api/scope.h"
#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/model/entity/access.h"
#include "lib/model/entity/endpoint.h"
#include "lib/model/entity/history.h"
#include "lib/model/entity/secret.h"
#include "lib/model/entity/service.h"
#include "lib/model/entity/versions.h"
#include "lib/model/json/fields.h"
#include "lib/unit/quadlet.h"

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789:_.@\\-"

/* systemd's messages call a container by the name of its service. */
static bool is_hidden(const ApiCall *call, const char *word) {
        const char *dot = strrchr(word, '.');
        QuadletName room;

        if (!dot || dot == word || !unit_suffix_is_valid(dot + 1))
                return false;
        if (api_call_sees_unit(call, word))
                return false;
        FOREACH_IN_ARRAY (char *, own, call->scope.units.items, call->scope.units.n_items)
                if (streq(quadlet_service(*own, &room), word))
                        return false;
        return true;
}

int api_call_hide_in_text(const ApiCall *call, const char **text) {
        _cleanup_(buf_done) Buf out = buf_make(API_REPLY_MAX_BYTES);
        int r = 0;

        for (const char *at = *text ?: ""; r == 0 && *at;) {
                size_t n = strspn(at, NAME_CHARACTERS) ?: 1;
                char word[UNIT_NAME_MAX_BYTES + 1] = "";

                while (n > 1 && strchr(".:", at[n - 1]))
                        n--;
                if (n < sizeof(word))
                        memcpy(word, at, n);
                /* A reason that was cut short may end in a part of a name. */
                if (is_hidden(call, word))
                        r = buf_append_string(&out, "another unit");
                else if (!begins_with(at + n, "...;") && !streq(at + n, "..."))
                        r = buf_append(&out, at, n);
                else if (!strchr(NAME_CHARACTERS, *at))
                        r = buf_append(&out, at, 1);
                at += n;
        }
        if (r == 0 && out.data) {
                free_text(*text);
                *text = buf_take_string(&out);
        }
        return r;
}

/* Such a reason tells of the metadata, the memory and the units of many machines. */
const char *api_call_hide_placement(const ApiCall *call, const char *why) {
        if (!why || !api_call_hides_machines(call))
                return why;
        return "the cluster cannot place it now; an admin can see why";
}

static int hide_in_unit(const ApiCall *call, void *value) {
        return api_call_hide_in_text(call, &((Unit *)value)->why);
}

static int hide_in_wait(const ApiCall *call, void *value) {
        return api_call_hide_in_text(call, &((WaitResult *)value)->why);
}

static int hide_in_state(const ApiCall *call, void *value) {
        UnitState *state = value;

        /* Only those who change units need these. */
        free_text(TAKE(state->relations.needs));
        free_text(TAKE(state->relations.after));
        free_text(TAKE(state->relations.before));
        free_text(TAKE(state->excluded));
        free_text(TAKE(state->due.cause));
        return api_call_hide_in_text(call, &state->data_warning) ?: api_call_hide_in_text(call, &state->why) ?: api_call_hide_in_text(call, &state->fell);
}

/* Keeps what is needed to name the machine, and to read a journal there. */
static int strip_machine(Machine *machine) {
        const char *hostname = machine_hostname(machine);
        Machine bare = { .missing_since_s = machine->missing_since_s,
                         .id = TAKE(machine->id),
                         .primary_ip = TAKE(machine->primary_ip),
                         .api = TAKE(machine->api),
                         .level = machine->level,
                         .has_level = machine->has_level };
        const int r = hostname ? metadata_set(&bare.facts, "hostname", hostname) : 0;

        machine_done(machine);
        *machine = bare;
        return r;
}

static int hide_machines(const ApiCall *call, Machine *machines, size_t *n_machines) {
        int r = 0;

        for (size_t i = *n_machines; i-- > 0;)
                if (!api_call_hides_machines(call))
                        r = r ?: api_call_hide_in_text(call, &machines[i].unhealthy);
                else if (api_call_sees_machine(call, machines[i].id))
                        r = r ?: strip_machine(&machines[i]);
                else {
                        machine_done(&machines[i]);
                        array_remove(machines, n_machines, i, sizeof(*machines));
                }
        return r;
}

static int hide_in_page(const ApiCall *call, void *value) {
        Page *page = value;
        int r = hide_machines(call, page->machines, &page->n_machines);

        FOREACH_IN_ARRAY (Unit, unit, page->units, page->n_units)
                r = r ?: hide_in_unit(call, unit);
        FOREACH_IN_ARRAY (UnitState, state, page->states, page->n_states)
                r = r ?: hide_in_state(call, state);
        return r;
}

static int hide_in_pause(const ApiCall *call, void *value) {
        PauseRecord *pause = value;
        const int r = hide_machines(call, pause->machines, &pause->n_machines);

        pause->limit = pause->n_more = 0;
        if (pause->n_machines == 0)
                pause->since_s = 0;
        return r;
}

/* Keeps the times of restores, which commands check. That machines are not back since
 * one stays known, too: it keeps a unit from starting on empty data. */
static int hide_in_cluster(const ApiCall *, void *value) {
        ClusterRecord *cluster = value;
        ClusterRecord bare = { .epoch = cluster->epoch, .restored_s = cluster->restored_s };
        const int r = cluster->awaited.n_items > 0 ? strlist_add(&bare.awaited, "(hidden)") : 0;

        cluster_record_done(cluster);
        *cluster = bare;
        return r;
}

static int hide_in_data(const ApiCall *call, void *value) {
        DataList *list = value;

        FOREACH_IN_ARRAY (DataRecord, data, list->items, list->n_items)
                if (!api_call_sees_unit(call, data->from))
                        free_text(TAKE(data->from));
        return 0;
}

/* Events */

bool api_call_sees_event(const ApiCall *call, const Event *event) {
        switch (event->kind) {
        case EVENT_MARK:
        case EVENT_PRESENT:
        case EVENT_GAP:
                return true;
        case EVENT_MEMBER:
        case EVENT_LEAVING:
        case EVENT_GONE:
        case EVENT_EVICTED:
                return api_call_sees_machine(call, event->machine);
        default:
                return api_call_sees_unit(call, event->unit);
        }
}

static int hide_in_event(const ApiCall *call, void *value) {
        Event *event = value;

        if (event->kind != EVENT_GAP && !event->unit) {
                free_text(TAKE(event->why));
                free_text(TAKE(event->by));
                event->n_machines = 0;
        }
        if (event->why && (event->kind == EVENT_PLACED || event->kind == EVENT_UNPLACED)) {
                _cleanup_(freep) const char *why = TAKE(event->why);

                if (text_copy(api_call_hide_placement(call, why), &event->why) < 0)
                        return -ENOMEM;
        }
        return api_call_hide_in_text(call, &event->why) ?: api_call_hide_in_text(call, &event->waits)
                       ?: api_call_hide_in_text(call, &event->fell) ?: api_call_hide_in_text(call, &event->reason);
}

static int hide_in_history(const ApiCall *call, void *value) {
        HistoryPage *page = value;
        int r = 0;

        FOREACH_IN_ARRAY (Event, event, page->events, page->n_events)
                r = r ?: hide_in_event(call, event);
        return r;
}

/* Updates */

/* An update also restarts the units of other sets that require its own. */
static void drop_hidden(const ApiCall *call, StrList *entries) {
        for (size_t i = entries->n_items; i-- > 0;) {
                char word[UNIT_NAME_MAX_BYTES + 1] = "";
                const size_t n = strcspn(entries->items[i], " ");

                if (n < sizeof(word))
                        memcpy(word, entries->items[i], n);
                if (is_hidden(call, word))
                        strlist_remove(entries, entries->items[i]);
        }
}

static int hide_in_update(const ApiCall *call, void *value) {
        UpdateRecord *update = value;
        StrList *lists[] = { &update->services,           &update->taken,
                             &update->failures,           &update->progress.failed,
                             &update->progress.blameless, &update->progress.placed,
                             &update->progress.pending,   &update->progress.dependents,
                             &update->progress.awaited };
        int r;

        /* These are for the client of a deployment, and may quote the reasons of placements. */
        if (api_call_hides_machines(call)) {
                free_text(TAKE(update->error));
                free_text(TAKE(update->owner));
                strlist_done(&update->log);
        }
        r = api_call_hide_in_text(call, &update->error);
        FOREACH_IN_ARRAY (StrList *, list, lists, ELEMENTSOF(lists))
                drop_hidden(call, *list);
        FOREACH_IN_ARRAY (char *, line, update->log.items, update->log.n_items) {
                const char *text = *line;

                r = r ?: api_call_hide_in_text(call, &text);
                *line = (char *)text;
        }
        return r;
}

static int hide_in_updates(const ApiCall *call, void *value) {
        UpdateList *list = value;
        int r = 0;

        FOREACH_IN_ARRAY (UpdateRecord, update, list->items, list->n_items)
                r = r ?: hide_in_update(call, update);
        return r;
}

static int hide_in_releases(const ApiCall *call, void *value) {
        drop_hidden(call, &((ReleasesRecord *)value)->services);
        return 0;
}

/* Replies */

/* All that a limited role may get. Without `hide`, the handler has put in only what the client sees. */
static const struct {
        const Schema *schema;
        int (*hide)(const ApiCall *call, void *value);
} replies[] = {
        { &cluster_record_schema, hide_in_cluster },
        { &data_list_schema, hide_in_data },
        { &domains_record_schema },
        { &event_schema, hide_in_event },
        { &history_page_schema, hide_in_history },
        { &page_schema, hide_in_page },
        { &pause_record_schema, hide_in_pause },
        { &releases_record_schema, hide_in_releases },
        { &secret_list_schema },
        { &service_list_schema },
        { &set_record_schema },
        { &unit_schema, hide_in_unit },
        { &unit_state_schema, hide_in_state },
        { &unit_versions_schema },
        { &update_list_schema, hide_in_updates },
        { &update_record_schema, hide_in_update },
        { &usages_schema },
        { &wait_result_schema, hide_in_wait },
        { &whoami_schema },
};

int api_call_encode(const ApiCall *call, const Schema *schema, const void *value, Buf *ret_body) {
        _cleanup_(freep) void *copy = NULL;
        size_t i = 0;
        int r = schema_append(schema, value, ret_body);

        if (r < 0 || !api_call_is_confined(call))
                return r;
        while (i < ELEMENTSOF(replies) && replies[i].schema != schema)
                i++;
        if (i == ELEMENTSOF(replies))
                return -EPERM;
        if (!replies[i].hide)
                return 0;

        /* `value` borrows its strings, and a page cannot be copied in another way. */
        copy = calloc(1, schema->n_bytes);
        r = copy ? schema_decode(schema, ret_body->data, ret_body->n_bytes, copy, NULL) : -ENOMEM;
        buf_clear(ret_body);
        if (r < 0)
                return r;
        r = replies[i].hide(call, copy) ?: schema_append(schema, copy, ret_body);
        schema_done(schema, copy);
        return r;
}

/* Page tokens */

/* The first bytes of `prefix`, and a word just before the first of the sorted `names` that follows
 * `name`. No name has a '~', which sorts after all their characters. */
static char *key_before_next(const StrList *names, const char *name, const char *prefix,
                             int n_prefix_bytes) {
        FOREACH_IN_ARRAY (char *, own, names->items, names->n_items)
                if (strcmp(*own, name) > 0) {
                        const int n_stem = (int)strlen(*own) - 1;

                        return text_format("%.*s%.*s%c~", n_prefix_bytes, prefix, n_stem, *own,
                                           (*own)[n_stem] - 1);
                }
        return text_format("%.*s~", n_prefix_bytes, prefix);
}

char *api_call_hide_key(const ApiCall *call, const char *key, const char *unit) {
        if (api_call_sees_unit(call, unit))
                return strdup(key);
        return key_before_next(&call->scope.units, unit, key, (int)(unit - key));
}

char *api_call_hide_machine_key(const ApiCall *call, const char *key) {
        const char *slash = strchr(key, '/');
        _cleanup_(freep) char *machine = strndup(key, strcspn(key, "/"));

        if (!machine)
                return NULL;
        if (api_call_sees_machine(call, machine))
                return slash ? api_call_hide_key(call, key, slash + 1) : strdup(key);
        return key_before_next(&call->scope.machines, machine, "", 0);
}
