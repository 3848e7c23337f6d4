/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The turns of a service with several copies, as far as its dependents are concerned (rule 6 of
 * docs/reference/updates.md). Pure.
 *
 * A rollout that watched only the service itself would take its dependents down on one machine after
 * the other. So a turn ends only when they are back, and those that stay down count as in left-down.h.
 * The old version of a dependent may not work beside the new copy. So if it is changed as well, its
 * step follows: it acts on the machines of the leading step's turn, forwards or back. */

#include "fleetctl/rollout/global/global.h"
#include "fleetctl/rollout/turn/dependents.h"

/* Whether a step may stop the dependents on some machines. */
typedef enum TurnRoom {
        ROOM_FREE,
        ROOM_BUSY, /* not while other copies are on their way, or not so many at once */
        ROOM_NONE, /* too many are left down */
} TurnRoom;

/* A range of machine IDs, with both ends. Zeroed, it has all. */
typedef struct MachineRange {
        const char *first, *last;
} MachineRange;

/* Decide for the step's copies in the range, and set Step.spared. */
TurnRoom turn_find_room(Step *step, MachineRange range);

/* Is a dependent of the step left down, or its own instance as a dependent of another step? */
bool turn_has_left_down(const Step *step);

/* Does a dependent of the step run on this machine? */
bool turn_stops_any(const Step *step, const char *machine);

/* Note a request for the step's copy on `machine` (NULL = its only one). */
void turn_note_request(Step *step, const char *machine);

/* Await the dependents, once the step's own copies have passed. With COPIES_FAILED, it has failed the
 * step's copy beside one that is down. */
CopiesOutcome turn_advance(Step *step, const RolloutPolicy *policy, Requests *requests);

/* Let turn_advance() look at the dependents that earlier commands have left down. Returns false if it
 * has seen them all. */
bool turn_revisit(Step *step);

/* End the turns that their steps have given up, and fail those whose dependents have failed since. */
void turn_settle(Dependents *dependents, const RolloutPolicy *policy);

/* Does `is` hold for a step that this one follows? Is one of those unfinished? */
bool turn_follows(const Step *step, bool (*is)(const Step *leader));
bool turn_is_led(const Step *step);

/* Does a leading step wait for this one to change a copy? */
bool turn_asks_for(const Step *step, const RolloutPolicy *policy);
