/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the features of this folder offer to the rest of the agent. Each function takes any unit. */

#include "agent/feature-table.h"

/* dependencies.c */

/* `other` is about to be stopped. If it is to run again: remember which units stop with it. */
void agent_needs_stop(const AgentUnit *other);

/* Call `visit` once for each unit that is up, and that systemd would stop with `other`, directly or
 * indirectly. Returns whether any call has returned true. */
bool agent_needs_visit(const AgentUnit *other, bool (*visit)(AgentUnit *unit, AgentUnit *data),
                       AgentUnit *data);

/* Returns a unit that keeps running here until its successor does, and that systemd would stop with
 * `other`; or NULL. */
const AgentUnit *agent_needs_keeper(const AgentUnit *other);

/* The unit need not run here any more: mark the units that it may have kept here. */
void agent_needs_release(const AgentUnit *unit);

/* Read the unit's file: what it needs, and whether it is a job. Returns false if there is no memory
 * for that; then the unit is decided on again a little later. */
bool agent_needs_read(AgentUnit *unit);

/* differing.c */

/* Is the unit's assignment from a backup, and has the unit succeeded since, for a later request? */
bool agent_is_superseded(const AgentUnit *unit);

/* exclusive.c */

/* Does this machine have or want a lock for the unit? */
bool agent_has_lock(const AgentUnit *unit);

/* Does the assignment have Exclusive content for a unit that runs without the guard, or under a lock
 * with another stop time? */
bool agent_lacks_lock(const AgentUnit *unit);

/* Is the unit on this machine, with content that is Exclusive? Reads its file. */
bool agent_is_exclusive_here(const AgentUnit *unit);

/* The unit is no longer allowed here: have it stopped and unloaded. */
void agent_bar(AgentUnit *unit);

/* Take over the lock recorded in held/<machine>/<unit>. */
void agent_adopt_lock(AgentUnit *unit, const Record *record);

/* Would the guard let systemd start the unit now? True for a unit that is not Exclusive. The unit
 * is marked for work when that becomes so. */
bool agent_exclusive_is_ready(const AgentUnit *unit);

/* Is it an Exclusive unit that may have been stopped before this run of the daemon took over: by the
 * guard, or by an earlier run, which has then unloaded it? */
bool agent_exclusive_has_lapsed(const AgentUnit *unit);

/* The lease was lost: stop the Exclusive units here at once. */
void agent_exclusive_lost(Agent *agent);

/* The agent is closing: stop watching the deadline. */
void agent_exclusive_close(Agent *agent);

/* job.c */

/* Is it a job whose run is being prepared, is in progress, or is being recorded? */
bool agent_has_job(const AgentUnit *unit);

/* request-note.c */

enum { NOTE_LINK_BYTES = 96 /* the target of a link, with its NUL */ };

/* Read or replace the symbolic link <prefix><unit> in AgentOptions.requests_path. Reading returns
 * whether it exists. A NULL target removes it. */
bool agent_link_read(const AgentUnit *unit, const char *prefix, char ret_target[NOTE_LINK_BYTES]);
void agent_link_write(const AgentUnit *unit, const char *prefix, const char *target);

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

/* When the unit got its request, in seconds since 1970; 0 if that is not known. A request from a backup
 * from which the unit differs does not count. */
uint64_t agent_note_written_s(const AgentUnit *unit);

/* Replace the note. A request of 0 removes it. */
void agent_note_write(AgentUnit *unit, RequestNote note);

/* Note that the unit has the content of this request, and whether it is loaded or has run for it. */
void agent_note_content(AgentUnit *unit, uint64_t request, uint64_t written);

/* socket.c */

/* An Exclusive service may run here again. Start its sockets and paths that have failed, as they do
 * when they cannot start it. */
void agent_socket_resume(const AgentUnit *service);

/* The service of this socket, or NULL if fleet has none here or is out of memory. */
AgentUnit *agent_socket_service(const AgentUnit *unit);

/* templates.c */

/* Is it a template that a unit here needs? */
bool agent_is_needed_template(const AgentUnit *unit);

/* Is a template that the unit needs still to come? All units are marked when one has arrived. */
bool agent_templates_awaited(const AgentUnit *unit);

/* timer.c */

/* Is it a timer with Persistent=true that is not global? */
bool agent_timer_is_persistent(const AgentUnit *unit);

/* Must a unit that is handed over stay, so that a timer's run can end here? */
bool agent_timer_keeps(const AgentUnit *unit);
