/* SPDX-License-Identifier: Apache-2.0 */

/* The JSON of events. */

#include "lib/model/entity-event.h"

#include <errno.h>

#include "lib/model/health.h"
#include "lib/model/json-in.h"
#include "lib/model/json-out.h"

enum { NUMBER_DIGITS_MAX = 18 /* any such number fits an int64_t */ };

int events_number_parse(const char *text, int64_t *ret_number) {
        size_t n_digits = strspn(text, "0123456789");

        if (text[n_digits] || n_digits > NUMBER_DIGITS_MAX || strspn(text, "0") == n_digits)
                return -EINVAL;
        *ret_number = strtoll(text, NULL, 10);
        return 0;
}

/* The kinds, and the members without which each makes no sense. */
static const struct {
        const char *word;
        const char *needs[4];
} kinds[_EVENT_KIND_MAX] = {
        [EVENT_UNKNOWN] = { "unknown" },
        [EVENT_MARK] = { "mark" },
        [EVENT_PRESENT] = { "present" },
        [EVENT_REQUESTED] = { "requested", { "name", "desiredState" } },
        [EVENT_DESTROYED] = { "destroyed", { "name" } },
        [EVENT_PLACED] = { "placed", { "name", "machineID" } },
        [EVENT_UNPLACED] = { "unplaced", { "name" } },
        [EVENT_STATE] = { "state",
                          { "name", "machineID", "systemdActiveState", "systemdSubState" } },
        [EVENT_FINISHED] = { "finished", { "name", "machineID" } },
        [EVENT_REMOVED] = { "removed", { "name", "machineID" } },
        [EVENT_MEMBER] = { "member", { "machineID" } },
        [EVENT_LEAVING] = { "leaving", { "machineID" } },
        [EVENT_GONE] = { "gone", { "machineID" } },
        [EVENT_EVICTED] = { "evicted", { "machineID" } },
        [EVENT_DRAINED] = { "drained", { "machineID" } },
        [EVENT_UNDRAINED] = { "undrained", { "machineID" } },
        [EVENT_REBOOTING] = { "rebooting", { "machineID" } },
        [EVENT_LEADER] = { "leader" },
        [EVENT_RETAINED] = { "retained" },
};

typedef struct Member {
        const char *key;
        enum { MEMBER_KIND, MEMBER_STRING, MEMBER_NUMBER, MEMBER_BOOL } type;
        size_t offset;
} Member;

static const Member members[] = {
        { "atMs", MEMBER_NUMBER, offsetof(Event, at_ms) },
        { "by", MEMBER_STRING, offsetof(Event, by) },
        { "desiredState", MEMBER_STRING, offsetof(Event, desired) },
        { "differs", MEMBER_BOOL, offsetof(Event, is_differing) },
        { "event", MEMBER_KIND, offsetof(Event, kind) },
        { "fell", MEMBER_STRING, offsetof(Event, fell) },
        { "generation", MEMBER_NUMBER, offsetof(Event, generation) },
        { "hash", MEMBER_STRING, offsetof(Event, hash) },
        { "hostname", MEMBER_STRING, offsetof(Event, hostname) },
        { "keeps", MEMBER_NUMBER, offsetof(Event, keeps) },
        { "listed", MEMBER_BOOL, offsetof(Event, is_listed) },
        { "machineID", MEMBER_STRING, offsetof(Event, machine) },
        { "machines", MEMBER_NUMBER, offsetof(Event, n_machines) },
        { "name", MEMBER_STRING, offsetof(Event, unit) },
        { "ordered", MEMBER_BOOL, offsetof(Event, is_ordered) },
        { "primaryIP", MEMBER_STRING, offsetof(Event, address) },
        { "restart", MEMBER_BOOL, offsetof(Event, is_restart) },
        { "revision", MEMBER_NUMBER, offsetof(Event, revision) },
        { "storeFull", MEMBER_BOOL, offsetof(Event, is_store_full) },
        { "systemdActiveState", MEMBER_STRING, offsetof(Event, active) },
        { "systemdSubState", MEMBER_STRING, offsetof(Event, sub) },
        { "waits", MEMBER_STRING, offsetof(Event, waits) },
        { "why", MEMBER_STRING, offsetof(Event, why) },
};

void event_done(Event *event) {
        for (size_t i = 0; i < ELEMENTSOF(members); i++)
                if (members[i].type == MEMBER_STRING)
                        freep((char *)event + members[i].offset);
        *event = (Event){ 0 };
}

static void member_write(const Member *member, const Event *event, JsonOut *json) {
        const void *value = (const char *)event + member->offset;

        if (member->type == MEMBER_KIND)
                json_out_string(json, member->key, kinds[event->kind].word);
        else if (member->type == MEMBER_STRING)
                json_out_string(json, member->key, *(const char *const *)value);
        else if (member->type == MEMBER_BOOL)
                json_out_true(json, member->key, *(const bool *)value);
        else if (*(const uint64_t *)value > 0)
                json_out_number(json, member->key, *(const uint64_t *)value);
}

int event_encode(const Event *event, Buf *out) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '{');
        for (size_t i = 0; i < ELEMENTSOF(members); i++)
                member_write(&members[i], event, &json);
        json_out_close(&json, '}');
        return json_out_end(&json);
}

static int kind_read(const json_t *root, const char *key, EventKind *ret_kind, Diag *diag) {
        _cleanup_(freep) const char *word = NULL;
        EventKind kind = _EVENT_KIND_MAX - 1;
        int r = json_in_require_string(root, key, &word, diag);

        if (r < 0)
                return r;
        while (kind != EVENT_UNKNOWN && !streq(word, kinds[kind].word))
                kind--;

        for (size_t i = 0; i < ELEMENTSOF(kinds->needs) && kinds[kind].needs[i]; i++)
                if (json_string_length(json_in_get(root, kinds[kind].needs[i])) == 0)
                        return diag_set(diag, -EBADMSG, "the event \"%s\" lacks \"%s\"", word,
                                        kinds[kind].needs[i]);
        *ret_kind = kind;
        return 0;
}

static int member_read(const Member *member, const json_t *root, Event *event, Diag *diag) {
        void *value = (char *)event + member->offset;

        if (member->type == MEMBER_KIND)
                return kind_read(root, member->key, value, diag);
        if (member->type == MEMBER_STRING)
                return json_in_get_string(root, member->key, value, diag);
        if (member->type == MEMBER_BOOL)
                return json_in_get_bool(root, member->key, value, diag);
        return json_in_get_number(root, member->key, value, diag);
}

int event_decode(const char *json, size_t n_bytes, Event *ret_event, Diag *diag) {
        _cleanup_(event_done) Event event = { 0 };
        json_auto_t *root = NULL;
        int r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(members); i++)
                r = member_read(&members[i], root, &event, diag);
        if (r < 0)
                return r;
        if (event.revision == 0)
                return diag_set(diag, -EBADMSG, "the event lacks \"revision\"");

        event.is_differing |= health_reason_is_differs(event.waits);
        *ret_event = event;
        event = (Event){ 0 };
        return 0;
}
