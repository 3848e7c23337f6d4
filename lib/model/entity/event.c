/* SPDX-License-Identifier: Apache-2.0 */

/* The JSON of events. */

#include "lib/model/entity/event.h"

#include "lib/model/health.h"
#include "lib/model/json/fields.h"

enum { NUMBER_DIGITS_MAX = 18 /* any such number fits an int64_t */ };

int events_number_parse(const char *text, int64_t *ret_number) {
        size_t n_digits = strspn(text, "0123456789");

        if (text[n_digits] || n_digits > NUMBER_DIGITS_MAX || strspn(text, "0") == n_digits)
                return -EINVAL;
        *ret_number = strtoll(text, NULL, 10);
        return 0;
}

/* The kinds, and the members that each requires. */
static const struct {
        char word[16];
        char needs[4][24];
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
        [EVENT_VERDICT] = { "verdict", { "name" } },
        [EVENT_BACKUP] = { "backup" },
        [EVENT_GAP] = { "gap" },
        [EVENT_TRANSFER] = { "transfer", { "name", "machineID" } },
};

const char *event_kind_to_string(EventKind kind) {
        return kinds[kind].word;
}

EventKind event_kind_from_string(const char *word) {
        EventKind kind = _EVENT_KIND_MAX - 1;

        while (kind != EVENT_UNKNOWN && !streq(word, kinds[kind].word))
                kind--;
        return kind;
}

static int kind_read(const json_t *root, const char *key, void *ret_kind, Diag *diag) {
        const char *word;
        EventKind kind;
        int r = json_in_require_string(root, key, &word, diag);

        if (r < 0)
                return r;
        kind = event_kind_from_string(word);

        for (size_t i = 0; i < ELEMENTSOF(kinds->needs) && *kinds[kind].needs[i]; i++)
                if (json_string_length(json_in_get(root, kinds[kind].needs[i])) == 0)
                        return diag_set(diag, -EBADMSG, "the event \"%s\" lacks \"%s\"", word,
                                        kinds[kind].needs[i]);
        *(EventKind *)ret_kind = kind;
        return 0;
}

static void kind_write(JsonOut *out, const char *key, const void *kind) {
        json_out_string(out, key, kinds[*(const EventKind *)kind].word);
}

static const FieldOps kind_ops = { kind_read, kind_write };

static int event_finish(void *value, Diag *diag) {
        Event *event = value;

        event->is_differing |= health_reason_is_differs(event->waits);
        return event->revision > 0 ? 0 : diag_set(diag, -EBADMSG, "the event lacks \"revision\"");
}

static const Field event_fields[] = {
        { "atMs", MEMBER(Event, at_ms) },
        { "by", MEMBER(Event, by) },
        { "change", MEMBER(Event, change) },
        { "content", MEMBER(Event, content) },
        { "count", MEMBER(Event, count) },
        { "desiredState", MEMBER(Event, desired) },
        { "differs", MEMBER(Event, is_differing) },
        { "estimated", MEMBER(Event, is_estimated) },
        { "event", offsetof(Event, kind) },
        { "failed", MEMBER(Event, has_failed) },
        { "fell", MEMBER(Event, fell) },
        { "from", MEMBER(Event, from) },
        { "fromHostname", MEMBER(Event, from_hostname) },
        { "generation", MEMBER(Event, generation) },
        { "hash", MEMBER(Event, hash) },
        { "hostname", MEMBER(Event, hostname) },
        { "keeps", MEMBER(Event, keeps) },
        { "lastMs", MEMBER(Event, last_ms) },
        { "lastRevision", MEMBER(Event, last_revision) },
        { "limited", MEMBER(Event, is_limited) },
        { "listed", MEMBER(Event, is_listed) },
        { "machineID", MEMBER(Event, machine) },
        { "machines", MEMBER(Event, n_machines) },
        { "name", MEMBER(Event, unit) },
        { "ordered", MEMBER(Event, is_ordered) },
        { "primaryIP", MEMBER(Event, address) },
        { "reason", MEMBER(Event, reason) },
        { "restart", MEMBER(Event, is_restart) },
        { "revision", MEMBER(Event, revision) },
        { "since", offsetof(Event, facts) },
        { "storeFull", MEMBER(Event, is_store_full) },
        { "systemdActiveState", MEMBER(Event, active) },
        { "systemdSubState", MEMBER(Event, sub) },
        { "waitCause", MEMBER_WORD(Event, wait_cause) },
        { "waits", MEMBER(Event, waits) },
        { "why", MEMBER(Event, why) },
};
const Schema event_schema = { SCHEMA(Event, event_fields), .finish = event_finish,
                              LINKS({ "event", .ops = &kind_ops },
                                    { "since", .ops = &unit_facts_ops },
                                    { "waitCause", .words = &wait_cause_words }) };
