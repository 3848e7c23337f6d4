/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/live/picture.h"

#include <ctype.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/unit/unit-name.h"

enum { KEY_BYTES = 2 * (UNIT_NAME_MAX_BYTES + 1) };

typedef struct Entry {
        HashNode node;
        Event event;
        union {
                PictureUpdate update; /* in PICTURE_UNITS */
                MachineName name;     /* in PICTURE_MACHINES; for a missing or shared host name */
                /* In PICTURE_HOSTNAMES, where event.machine is the host name, and event.why the ID of
                 * the first machine that had it. */
                bool is_shared;
        };
} Entry;

static void key_make(char ret_key[static KEY_BYTES], PicturePart part, const char *unit,
                     const char *machine) {
        bool has_unit = part == PICTURE_UNITS || part == PICTURE_JOBS ||
                        part == PICTURE_PLACEMENTS || part == PICTURE_STATES;
        bool has_machine = part == PICTURE_STATES || part == PICTURE_MACHINES ||
                           part == PICTURE_DRAINS || part == PICTURE_HOSTNAMES;

        (void)snprintf(ret_key, KEY_BYTES, "%s/%s", has_unit ? unit : "",
                       has_machine ? machine : "");
        for (char *c = ret_key; part == PICTURE_HOSTNAMES && *c; c++)
                *c = (char)tolower((unsigned char)*c);
}

static Entry *entry_find(const Picture *picture, PicturePart part, const char *unit,
                         const char *machine) {
        char key[KEY_BYTES];

        key_make(key, part, unit, machine);
        return container_of_optional(hash_map_get(&picture->parts[part], key), Entry, node);
}

static void entry_free(HashMap *map, Entry *entry) {
        hash_map_remove(map, &entry->node);
        event_done(&entry->event);
        free(entry);
}

void picture_done(Picture *picture) {
        for (HashMap *map = picture->parts; map < picture->parts + _PICTURE_PART_MAX; map++) {
                FOREACH_IN_MAP_SAFE (Entry, entry, map, node)
                        entry_free(map, entry);
                hash_map_done(map);
        }
}

/* Drops the entry of the event's object, and stores the event instead if the object still exists.
 * Returns the new entry, or NULL. */
static Entry *picture_set(Picture *picture, PicturePart part, Event *event, bool exists) {
        Entry *entry = entry_find(picture, part, event->unit, event->machine);
        char key[KEY_BYTES];

        if (entry)
                entry_free(&picture->parts[part], entry);
        if (!exists)
                return NULL;

        key_make(key, part, event->unit, event->machine);
        entry = must_have(hash_map_put_new(&picture->parts[part], key, sizeof(*entry)));
        entry->event = *event;
        *event = (Event){ 0 };
        return entry;
}

const PictureUpdate *picture_update(const Event *request) {
        return &container_of(request, Entry, event)->update;
}

static void picture_set_request(Picture *picture, Event *event) {
        const Event *before = picture_find(picture, PICTURE_UNITS, event->unit, NULL);
        PictureUpdate update = before ? *picture_update(before) : (PictureUpdate){ 0 };

        if (before && before->hash && !streq_optional(before->hash, event->hash)) {
                update = (PictureUpdate){ event->revision, event->generation,
                                          .is_revert = streq_optional(event->change, "reverted") };
                (void)snprintf(update.former, sizeof(update.former), "%s", before->hash);
        }
        picture_set(picture, PICTURE_UNITS, event, true)->update = update;
}

/* Once two machines have had a host name, it stays marked as shared: old news may be about either. */
static void picture_note_hostname(Picture *picture, const char *hostname, const char *machine) {
        Entry *entry = entry_find(picture, PICTURE_HOSTNAMES, NULL, hostname);

        if (entry)
                entry->is_shared |= !streq(entry->event.why, machine);
        else
                picture_set(picture, PICTURE_HOSTNAMES,
                            &(Event){ .machine = xstrdup(hostname), .why = xstrdup(machine) },
                            true);
}

static void picture_set_machine(Picture *picture, Event *event) {
        const char *machine = event->machine, *hostname = event->hostname;

        picture_set(picture, PICTURE_MACHINES, event, true)->name = machine_name(machine, hostname,
                                                                                 true);
        if (hostname)
                picture_note_hostname(picture, hostname, machine);
}

static void picture_miss_machine(Picture *picture, const Event *event) {
        Entry *entry = entry_find(picture, PICTURE_MACHINES, NULL, event->machine);

        if (!entry)
                return;
        entry->event.kind = entry->event.kind == EVENT_LEAVING ? EVENT_EVICTED : event->kind;
        entry->event.at_ms = event->at_ms;
}

void picture_add_former(Picture *picture, Event *event) {
        if (!event->machine || entry_find(picture, PICTURE_MACHINES, NULL, event->machine))
                return;
        if (streq_optional(event->change, "left"))
                event->kind = EVENT_EVICTED;
        picture_set_machine(picture, event);
}

void picture_apply(Picture *picture, Event *event) {
        switch (event->kind) {
        case EVENT_REQUESTED:
                picture_set_request(picture, event);
                return;
        case EVENT_DESTROYED:
                picture_set(picture, PICTURE_JOBS, event, false);
                picture_set(picture, PICTURE_UNITS, event, false);
                return;
        case EVENT_FINISHED:
                picture_set(picture, PICTURE_JOBS, event, true);
                return;
        case EVENT_PLACED:
        case EVENT_UNPLACED:
                picture_set(picture, PICTURE_PLACEMENTS, event, event->machine || event->why);
                return;
        case EVENT_STATE:
        case EVENT_REMOVED:
                picture_set(picture, PICTURE_STATES, event, event->kind == EVENT_STATE);
                return;
        case EVENT_MEMBER:
        case EVENT_LEAVING:
                picture_set_machine(picture, event);
                return;
        case EVENT_GONE:
        case EVENT_EVICTED:
                picture_miss_machine(picture, event);
                return;
        case EVENT_DRAINED:
        case EVENT_UNDRAINED:
                picture_set(picture, PICTURE_DRAINS, event, event->kind == EVENT_DRAINED);
                return;
        case EVENT_LEADER:
                picture_set(picture, PICTURE_LEADER, event, event->machine);
                return;
        case EVENT_RETAINED:
                picture_set(picture, PICTURE_RETAINED, event, event->n_machines > 0);
                return;
        default:
                return;
        }
}

const Event *picture_find(const Picture *picture, PicturePart part, const char *unit,
                          const char *machine) {
        const Entry *entry = entry_find(picture, part, unit, machine);

        return entry ? &entry->event : NULL;
}

const Event *picture_next(const Picture *picture, PicturePart part, const Event *event) {
        const HashMap *map = &picture->parts[part];
        HashNode *node = event ? hash_map_next(map, &container_of(event, Entry, event)->node)
                               : hash_map_first(map);

        return node ? &container_of(node, Entry, node)->event : NULL;
}

bool picture_has_machine(const Picture *picture, const char *machine) {
        const Event *known = picture_find(picture, PICTURE_MACHINES, NULL, machine);

        return known && (known->kind == EVENT_MEMBER || known->kind == EVENT_LEAVING);
}

const char *picture_machine_name(const Picture *picture, const char *machine) {
        const Entry *known = entry_find(picture, PICTURE_MACHINES, NULL, machine), *host;

        if (!known)
                return machine;
        if (!known->event.hostname)
                return known->name.text;
        host = entry_find(picture, PICTURE_HOSTNAMES, NULL, known->event.hostname);
        return host && host->is_shared ? known->name.text : known->event.hostname;
}
