/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the next run of the daemon must know about a unit's request, even without a state in the
 * store. */

#include "agent/core/unit.h"

/* What has become of the request. */
typedef enum NoteMark {
        NOTE_PLAIN,
        NOTE_DIFFERS, /* the unit runs later content than a restored store has (differing.c) */
        NOTE_LOADED,  /* the request was only to load the unit, and is done */
        NOTE_RAN,     /* the unit is a job, and has succeeded for the request */
} NoteMark;

/* The request for which a unit has its content. All zero if there is none. */
typedef struct RequestNote {
        uint64_t request; /* its generation */
        uint64_t written; /* the revision of its assignment, plus the store's base */
        NoteMark mark;
} RequestNote;

/* The unit's note, as last recalled or written. */
RequestNote agent_note(const AgentUnit *unit);

/* If the unit has no note, read the one that an earlier run has left. If that says that the unit was
 * loaded as requested, the request counts as done. */
void agent_note_recall(AgentUnit *unit);

/* Did the unit get its request from a store of a lower epoch? Recalls the note. */
bool agent_note_predates_restore(AgentUnit *unit);

/* Let it count as a unit of the present epoch. */
void agent_note_adopt_epoch(AgentUnit *unit);

/* When the note was last changed, in seconds since 1970; 0 if that is not known. */
uint64_t agent_note_written_s(const AgentUnit *unit);

/* Replace the note. A request of 0 removes it. */
void agent_note_write(AgentUnit *unit, RequestNote note);

/* Note that the unit has the content of this request, and whether it is loaded or has run as requested. */
void agent_note_content(AgentUnit *unit, uint64_t request, uint64_t written);
