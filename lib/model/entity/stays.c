/* SPDX-License-Identifier: Apache-2.0 */

/* A stay begins with the unit's placement or, for a global unit, with its first state. It ends when the
 * machine no longer reports the unit. A placement elsewhere ends it too, unless this machine reports
 * further states: the old copy runs until the new one does. */

#include "lib/model/entity/stays.h"

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"

typedef enum NoteKind {
        NOTE_NONE,
        NOTE_GAP,
        NOTE_PLACED,
        NOTE_REPORTED,
        NOTE_STOPPING, /* reported as stopping, so it was here before */
        NOTE_REMOVED,
        NOTE_MOVED,     /* moved away from this machine */
        NOTE_ELSEWHERE, /* placed on another machine, or on none */
        NOTE_DESTROYED,
} NoteKind;

typedef struct StayNote {
        uint64_t at_ms, revision;
        uint64_t from_ms, to_ms; /* the time for which the event shows the unit here */
        NoteKind kind;
        bool is_loaded;  /* the state shows that the unit was loaded */
        bool has_reason; /* the state says why the unit has failed or waits */
} StayNote;

typedef enum Presence {
        PRESENCE_NONE,
        PRESENCE_HERE,
        PRESENCE_LEAVING, /* placed elsewhere or destroyed; a further report extends the stay */
} Presence;

void stays_done(Stays *stays) {
        free(stays->notes);
        free(stays->items);
        *stays = (Stays){ 0 };
}

static NoteKind kind_of(const Event *event, const char *machine) {
        const bool is_here = streq_optional(event->machine, machine);

        switch (event->kind) {
        case EVENT_GAP:
                return NOTE_GAP;
        case EVENT_PLACED:
                if (is_here)
                        return NOTE_PLACED;
                return streq_optional(event->from, machine) ? NOTE_MOVED : NOTE_ELSEWHERE;
        case EVENT_UNPLACED:
                return NOTE_ELSEWHERE;
        case EVENT_DESTROYED:
                return NOTE_DESTROYED;
        case EVENT_STATE:
                if (!is_here)
                        return NOTE_NONE;
                return streq_optional(event->active, "deactivating") ? NOTE_STOPPING
                                                                     : NOTE_REPORTED;
        case EVENT_REMOVED:
                return is_here ? NOTE_REMOVED : NOTE_NONE;
        default:
                return NOTE_NONE;
        }
}

static uint64_t minus(uint64_t a, uint64_t b) {
        return a > b ? a - b : 0;
}

/* The earliest time that an event mentions. A machine that was cut off reports its state late. */
static uint64_t begin_of(const Event *event) {
        const UnitFacts *facts = &event->facts;
        const uint64_t times[] = { (uint64_t)facts->since_s * 1000,
                                   minus((uint64_t)facts->ended_s * 1000, facts->run_ms) };
        uint64_t begin_ms = event->at_ms;

        for (size_t i = 0; i < ELEMENTSOF(times); i++)
                if (times[i] > 0 && times[i] < begin_ms)
                        begin_ms = times[i];
        return begin_ms;
}

int stays_note(Stays *stays, const Event *event, const char *machine) {
        const NoteKind kind = kind_of(event, machine);
        StayNote *note;

        if (kind == NOTE_NONE)
                return 0;
        note = ARRAY_APPEND(stays->notes, stays->n_notes);
        if (!note)
                return -ENOMEM;
        *note = (StayNote){ .at_ms = event->at_ms,
                            .revision = event->revision,
                            .from_ms = begin_of(event),
                            .to_ms = event->last_ms > event->at_ms ? event->last_ms : event->at_ms,
                            .kind = kind,
                            .is_loaded = event->kind == EVENT_STATE &&
                                         (!streq_optional(event->active, "inactive") ||
                                          event->facts.since_s > 0 || event->facts.ended_s > 0),
                            .has_reason = event->kind == EVENT_STATE &&
                                          (event->why || event->waits) };
        return 0;
}

static int compare_notes(const void *left, const void *right) {
        const StayNote *a = left, *b = right;

        if (a->at_ms != b->at_ms)
                return a->at_ms < b->at_ms ? -1 : 1;
        return (a->revision > b->revision) - (a->revision < b->revision);
}

/* Was the unit on this machine before the history begins? `first` is the machine's first note. If that
 * is a state, and the unit is placed only later, the answer is yes: the placement shows that the unit
 * is not global, so an earlier placement must be missing. */
static bool was_here_before(const Stays *stays, const StayNote *first) {
        if (first->kind != NOTE_REPORTED)
                return first->kind != NOTE_PLACED;
        FOREACH_IN_ARRAY (const StayNote, note, stays->notes, stays->n_notes)
                if (note->kind == NOTE_ELSEWHERE || note->kind == NOTE_MOVED)
                        return note > first;
        return false;
}

static int begin_stay(Stays *stays, const StayNote *note, uint64_t first_ms) {
        const uint64_t free_ms = stays->n_items > 0 ? stays->items[stays->n_items - 1].to_ms + 1
                                                    : 1;
        uint64_t from_ms = minus(note->from_ms, STAY_MARGIN_MS);
        Stay *stay;

        if (stays->n_items == 0 && first_ms > 0 && first_ms < from_ms &&
            was_here_before(stays, note))
                from_ms = first_ms;
        if (from_ms < free_ms)
                from_ms = free_ms;
        stay = ARRAY_APPEND(stays->items, stays->n_items);
        if (!stay)
                return -ENOMEM;
        *stay = (Stay){ .from_ms = from_ms, .to_ms = from_ms, .loaded_ms = UINT64_MAX };
        return 0;
}

static bool begins_stay(const Stays *stays, NoteKind kind, Presence presence) {
        if (kind == NOTE_PLACED)
                return presence != PRESENCE_HERE;
        if (kind == NOTE_REPORTED || kind == NOTE_STOPPING)
                return presence == PRESENCE_NONE;
        return (kind == NOTE_REMOVED || kind == NOTE_MOVED) && stays->n_items == 0;
}

static bool is_departure(NoteKind kind) {
        return kind == NOTE_MOVED || kind == NOTE_ELSEWHERE || kind == NOTE_DESTROYED;
}

/* Updates `loaded_ms`. `*is_in_doubt`: the machine may have refused the unit earlier in this stay. */
static void note_loading(Stay *stay, const StayNote *note, bool *is_in_doubt) {
        if (note->is_loaded && stay->loaded_ms == UINT64_MAX)
                stay->loaded_ms = *is_in_doubt ? minus(note->from_ms, STAY_MARGIN_MS)
                                               : stay->from_ms;
        if (!note->is_loaded && note->has_reason) {
                stay->loaded_ms = UINT64_MAX;
                *is_in_doubt = true;
        }
}

int stays_find(Stays *stays, uint64_t first_ms) {
        Presence presence = PRESENCE_NONE;
        bool is_in_doubt = false;

        ARRAY_SORT(stays->notes, stays->n_notes, compare_notes);
        FOREACH_IN_ARRAY (const StayNote, note, stays->notes, stays->n_notes) {
                Stay *stay;

                if (note->kind == NOTE_GAP) {
                        first_ms = note->to_ms;
                        is_in_doubt = true;
                        continue;
                }
                if (begins_stay(stays, note->kind, presence)) {
                        if (begin_stay(stays, note, first_ms) < 0)
                                return -ENOMEM;
                        presence = PRESENCE_HERE;
                        is_in_doubt = note->kind == NOTE_REPORTED;
                }
                if (presence == PRESENCE_NONE ||
                    (presence == PRESENCE_LEAVING && is_departure(note->kind)))
                        continue;

                if (note->kind == NOTE_REMOVED)
                        presence = PRESENCE_NONE;
                else if (is_departure(note->kind))
                        presence = PRESENCE_LEAVING;
                stay = &stays->items[stays->n_items - 1];
                note_loading(stay, note, &is_in_doubt);
                stay->is_open = presence == PRESENCE_HERE;
                if (stay->to_ms < note->to_ms + STAY_MARGIN_MS)
                        stay->to_ms = note->to_ms + STAY_MARGIN_MS;
        }
        return 0;
}
