/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the features of this folder offer to the rest of the agent. Each function takes any unit. */

#include "agent/core/feature.h"
#include "lib/unit/needs.h"

/* The features of this folder; agent/feature-table.c says what each does. */
extern const AgentFeature announce_feature, data_check_feature, data_use_feature, deadline_feature,
        dependencies_feature, differing_feature, images_feature, job_feature, job_former_feature,
        job_once_feature, lock_feature, note_feature, pod_feature, ports_feature, socket_feature,
        templates_feature, timer_feature;

/* A run that the daemon's earlier run has announced stays so, whether or not its ports listen. */
void agent_announce_adopt(AgentUnit *unit, const StateRecord *state);

/* Does the unit's healthy period wait for a port to listen? The unit is marked when one does. */
bool agent_awaits_ports(const AgentUnit *unit);

/* Ask the kernel again about those ports. */
void agent_renew_ports(AgentUnit *unit);

/* dependencies.c */

/* List the unit, and then the units of fleet that it needs, directly or not. Without memory, some are
 * missing. */
void agent_list_needed(const AgentUnit *unit, StrList *ret_names);

/* Likewise, but only those with which systemd stops it: a trigger does not stop with its service. */
void agent_list_stopping(const AgentUnit *unit, StrList *ret_names);

/* Is `other` among the needed ones? */
bool agent_needs(const AgentUnit *unit, const AgentUnit *other);

/* Returns the first needed one that `counts` accepts, or NULL. */
AgentUnit *agent_find_needed(const AgentUnit *unit, bool (*counts)(const AgentUnit *other));

/* Take note of the state that an earlier run of the daemon has reported for the unit. */
void agent_needs_adopt(AgentUnit *unit, const StateRecord *state);

/* Call `visit` once for each unit that is up, and that systemd would stop with `other`, directly or
 * indirectly. Returns whether any call has returned true. */
bool agent_needs_visit(const AgentUnit *other, bool (*visit)(AgentUnit *unit, AgentUnit *data),
                       AgentUnit *data);

/* Iterate over the units that need others: returns the one after `unit`, or for NULL the first. */
const AgentUnit *agent_needs_next(Agent *agent, const AgentUnit *unit);

/* What such a unit needs, borrowed until the next decision on it; NULL for other units. */
const UnitNeeds *agent_needs_names(const AgentUnit *unit);

/* Is `trigger` a socket, path or timer that needs this service, directly or not? */
bool agent_needs_is_trigger(const AgentUnit *trigger, const AgentUnit *service);

/* Returns such a trigger that `counts` accepts, or NULL. */
AgentUnit *agent_needs_find_trigger(const AgentUnit *service,
                                    bool (*counts)(const AgentUnit *trigger));

/* Read the unit's file: what it needs, and whether it is a job. Returns false if there is no memory
 * for that; then the unit is decided on again a little later. */
bool agent_needs_read(AgentUnit *unit);

/* Is `unit` a container, and `pod` a pod that it needs, as far as its needs have been read? */
bool agent_is_in_pod(const AgentUnit *unit, const AgentUnit *pod);

/* differing.c */

/* Is the assignment from a restored backup, and has the unit since succeeded for a later request? */
bool agent_is_superseded(const AgentUnit *unit);

/* exclusive.c */

/* Does this machine have or want a lock for the unit? */
bool agent_has_lock(const AgentUnit *unit);

/* Is the assigned content Exclusive, while the unit runs without the guard, or under a lock with a
 * different stop time? */
bool agent_lacks_lock(const AgentUnit *unit);

/* Is the unit on this machine, with content that is Exclusive? Reads its file. */
bool agent_is_exclusive_here(const AgentUnit *unit);

/* The unit is no longer allowed here: have it stopped and unloaded. */
void agent_bar(AgentUnit *unit);

/* Take over the lock recorded in held/<machine>/<unit>. */
void agent_adopt_lock(AgentUnit *unit, const Record *record);

/* Would the guard let systemd start the unit now? Always true for a unit that is not Exclusive. The
 * unit is marked for work when this becomes true. */
bool agent_exclusive_is_ready(const AgentUnit *unit);

/* Is it an Exclusive unit that may have been stopped before this fleetd process began, either by the
 * guard, or by an earlier fleetd that then unloaded it? */
bool agent_exclusive_has_lapsed(const AgentUnit *unit);

/* The same, unless a user has asked for its stop since. */
bool agent_has_lapsed(const AgentUnit *unit);

/* The lease was lost: stop the Exclusive units here at once. */
void agent_exclusive_lost(Agent *agent);

/* The agent is closing: stop watching the deadline. */
void agent_exclusive_close(Agent *agent);

/* job.c */

/* Is it a job whose run is being prepared, is in progress, or is being recorded? */
bool agent_has_job(const AgentUnit *unit);

/* Is it a job that has failed, and that systemd is about to run again (Restart=)? */
bool agent_job_awaits_retry(const AgentUnit *unit);

/* Has systemd begun a run of this job whose end is not known yet? The unit may already be inactive,
 * since the result of its start comes later. */
bool agent_job_is_under_way(const AgentUnit *unit);

/* request-note.c */

enum { NOTE_LINK_BYTES = 320 /* the target of a link, with its NUL */ };

/* Read or replace the symbolic link <prefix><unit> in AgentOptions.requests_path. Reading returns
 * whether it exists. A NULL target removes it. */
bool agent_link_read(const AgentUnit *unit, const char *prefix, char ret_target[NOTE_LINK_BYTES]);
void agent_link_write(const AgentUnit *unit, const char *prefix, const char *target);

/* Compare or replace a link whose target is a generation. Writing 0 removes it. */
bool agent_link_has_generation(const AgentUnit *unit, const char *prefix, uint64_t generation);
void agent_link_write_generation(const AgentUnit *unit, const char *prefix, uint64_t generation);

/* What else a RequestNote says about its request. */
typedef enum NoteMark {
        NOTE_PLAIN,
        NOTE_DIFFERS, /* the unit runs later content than a restored store has (differing.c) */
        NOTE_LOADED,  /* the request was only to load the unit, and is done */
        NOTE_RAN,     /* the unit is a job, and has succeeded for the request */
} NoteMark;

/* The request that gave a unit its current content. All zero if there is none. */
typedef struct RequestNote {
        uint64_t request; /* the generation of the request */
        uint64_t written; /* the revision of its assignment, plus the store's base */
        NoteMark mark;
} RequestNote;

/* The unit's note, as last recalled or written. */
RequestNote agent_note(const AgentUnit *unit);

/* If the unit has no note in memory, read the one that an earlier fleetd has left. If it says that the
 * unit was loaded as requested, the request counts as done. */
void agent_note_recall(AgentUnit *unit);

/* Does the note say that this assignment's request, which only loads the unit, is done here? */
bool agent_note_has_loaded(const AgentUnit *unit, const ScheduleRecord *assignment);

/* Did the unit get its request before the store was last restored? Calls agent_note_recall(). */
bool agent_note_predates_restore(AgentUnit *unit);

/* Rewrite the note so that agent_note_predates_restore() is false from now on. */
void agent_note_adopt_epoch(AgentUnit *unit);

/* When the unit got its request, in seconds since 1970; 0 if unknown. A request from a restored backup
 * leaves this time unchanged if the unit runs other content (NOTE_DIFFERS). */
uint64_t agent_note_written_s(const AgentUnit *unit);

/* Replace the note. A request of 0 removes it. */
void agent_note_write(AgentUnit *unit, RequestNote note);

/* Note that the unit has the content of this request, and whether it is loaded or has run for it. */
void agent_note_content(AgentUnit *unit, uint64_t request, uint64_t written);

/* socket.c */

/* An Exclusive service may run here again: start the sockets, paths and timers that need it and
 * have failed, which they do when they cannot start it. */
void agent_socket_resume(const AgentUnit *service);

/* The service of this socket, or NULL if fleet has none here or is out of memory. */
AgentUnit *agent_socket_service(const AgentUnit *unit);

/* templates.c */

/* Is it a template that a unit here needs? */
bool agent_is_needed_template(const AgentUnit *unit);

/* Does the unit still wait for a template that it needs? All units are marked when one arrives. */
bool agent_templates_awaited(const AgentUnit *unit);

/* timer.c */

/* Is it a timer with Persistent=true that is not global? */
bool agent_timer_is_persistent(const AgentUnit *unit);

/* Must this timer or service, which is moving away, stay here until the timer's current run ends? */
bool agent_timer_keeps(const AgentUnit *unit);
