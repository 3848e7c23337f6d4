/* SPDX-License-Identifier: Apache-2.0 */

/* Keeps the names of other sets' units out of the replies to the role deploy. Lists leave such units
 * out, but their names also occur in reasons, in the log of a deployment, and in page tokens. */

#include "api/api-private.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/model/entity/service.h"
#include "lib/unit/quadlet.h"

#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789:_.@\\-"

/* systemd's messages call a container by the name of its service. */
static bool is_hidden(const ApiCall *call, const char *word) {
        const char *dot = strrchr(word, '.');
        QuadletName room;

        if (!dot || dot == word || !unit_suffix_is_valid(dot + 1))
                return false;
        FOREACH_IN_ARRAY (char *, own, call->scope.units.items, call->scope.units.n_items)
                if (streq(*own, word) || streq(quadlet_service(*own, &room), word))
                        return false;
        return true;
}

/* Replaces each hidden name in the owned `*text`, which may be NULL. */
static int hide_in_text(const ApiCall *call, const char **text) {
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

static int hide_in_state(const ApiCall *call, UnitState *state) {
        /* Only those who change units need these. */
        free_text(TAKE(state->relations.needs));
        free_text(TAKE(state->relations.after));
        free_text(TAKE(state->relations.before));
        free_text(TAKE(state->excluded));
        return hide_in_text(call, &state->why) ?: hide_in_text(call, &state->fell);
}

static int hide_in_page(const ApiCall *call, Page *page) {
        int r = 0;

        FOREACH_IN_ARRAY (Unit, unit, page->units, page->n_units)
                r = r ?: hide_in_text(call, &unit->why);
        FOREACH_IN_ARRAY (UnitState, state, page->states, page->n_states)
                r = r ?: hide_in_state(call, state);
        FOREACH_IN_ARRAY (Machine, machine, page->machines, page->n_machines)
                r = r ?: hide_in_text(call, &machine->unhealthy);
        return r;
}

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

static int hide_in_update(const ApiCall *call, UpdateRecord *update) {
        StrList *lists[] = { &update->services,           &update->taken,
                             &update->failures,           &update->progress.failed,
                             &update->progress.blameless, &update->progress.placed,
                             &update->progress.pending,   &update->progress.dependents,
                             &update->progress.awaited };
        int r = hide_in_text(call, &update->error);

        FOREACH_IN_ARRAY (StrList *, list, lists, ELEMENTSOF(lists))
                drop_hidden(call, *list);
        FOREACH_IN_ARRAY (char *, line, update->log.items, update->log.n_items) {
                const char *text = *line;

                r = r ?: hide_in_text(call, &text);
                *line = (char *)text;
        }
        return r;
}

/* The replies that can have such names. */
typedef union Reply {
        Page page;
        Unit unit;
        UnitState state;
        UpdateRecord update;
        UpdateList updates;
        ReleasesRecord releases;
} Reply;

static int hide_in_reply(const ApiCall *call, const Schema *schema, Reply *reply) {
        int r = 0;

        if (schema == &page_schema)
                return hide_in_page(call, &reply->page);
        if (schema == &unit_schema)
                return hide_in_text(call, &reply->unit.why);
        if (schema == &unit_state_schema)
                return hide_in_state(call, &reply->state);
        if (schema == &update_record_schema)
                return hide_in_update(call, &reply->update);
        if (schema == &releases_record_schema)
                drop_hidden(call, &reply->releases.services);
        else
                FOREACH_IN_ARRAY (UpdateRecord, update, reply->updates.items,
                                  reply->updates.n_items)
                        r = r ?: hide_in_update(call, update);
        return r;
}

static bool is_reply(const Schema *schema) {
        return schema == &page_schema || schema == &unit_schema || schema == &unit_state_schema ||
               schema == &update_record_schema || schema == &update_list_schema ||
               schema == &releases_record_schema;
}

int api_call_encode(const ApiCall *call, const Schema *schema, const void *value, Buf *ret_body) {
        Reply reply;
        int r = schema_append(schema, value, ret_body);

        if (r < 0 || !api_call_is_confined(call) || !is_reply(schema))
                return r;
        /* `value` borrows its strings, and a page cannot be copied in another way. */
        r = schema_decode(schema, ret_body->data, ret_body->n_bytes, &reply, NULL);
        buf_clear(ret_body);
        if (r < 0)
                return r;
        r = hide_in_reply(call, schema, &reply) ?: schema_append(schema, &reply, ret_body);
        schema_done(schema, &reply);
        return r;
}

/* No name has a '~', which sorts after all their characters. The scope's units are sorted. */
char *api_call_hide_key(const ApiCall *call, const char *key, const char *unit) {
        const int n_before = (int)(unit - key);

        if (!api_call_is_confined(call) || strlist_has(&call->scope.units, unit))
                return strdup(key);
        FOREACH_IN_ARRAY (char *, own, call->scope.units.items, call->scope.units.n_items)
                if (strcmp(*own, unit) > 0) {
                        const int n_stem = (int)strlen(*own) - 1;

                        return text_format("%.*s%.*s%c~", n_before, key, n_stem, *own,
                                           (*own)[n_stem] - 1);
                }
        return text_format("%.*s~", n_before, key);
}
