/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The copies of a global unit that updates have stopped since the last start that passed.
 *
 * A copy that has failed by itself blocks no update, since its machine may be the cause. But while a
 * service's database is down, no version starts anywhere, and each command would take one more copy
 * down. So the unit's record lists these copies (Unit.left_down), from the request that stops them.
 * Pure. Each function accepts a step without a list. */

#include "fleetctl/rollout/step.h"

/* What this command knows of a copy. */
typedef enum LeftState {
        LEFT_NONE,     /* it is not in the list */
        LEFT_REPLACED, /* it was running, and its start has no outcome yet */
        LEFT_UNTRIED,  /* an earlier command has listed it */
        LEFT_AWAITED,  /* likewise; it seemed to be up, so it was awaited without a restart */
        LEFT_TRIED,    /* it was started, and has not passed */
} LeftState;

/* The list of one unit. A zeroed one is empty. */
struct LeftDown {
        StrList machines;  /* owned IDs */
        LeftState *states; /* owned array, in the same order */
        StrList known;    /* owned: what the record had when last read, and what was listed since */
        StrList unproven; /* owned: machines whose copy may have been up only for a moment */
        size_t n_needed; /* if the update has ended for these copies, the --parallel that it lacked */
};

/* Is the unit a service that keeps running, at least once it is activated? Only those have a list. */
bool left_down_applies(const Change *change);

/* Is the unit a global service of which updates have left copies down? */
bool change_has_left_down(const Change *change);

/* Fill an empty list with the stored machines. */
void left_down_init(LeftDown *list, const StrList *stored);

/* Add the machines that another command has put into the record meanwhile. A `restart` does not end a
 * running update, and each request replaces the whole list. */
void left_down_adopt(LeftDown *list, const StrList *stored);

/* Free everything and zero the struct. */
void left_down_done(LeftDown *list);

/* Get or set the state of a machine's copy. `machine` is copied. */
LeftState left_down_get(const Step *step, const char *machine);
void left_down_set(const Step *step, const char *machine, LeftState state);

/* Is the copy in the list, and not merely being replaced? How many are? */
bool left_down_has(const Step *step, const char *machine);
size_t left_down_count(const Step *step);

/* Does a copy that is up show that the service works? One that has only just started does not. */
bool left_down_can_rely_on(const Step *step, const char *machine);

/* Note that a request replaces or restarts the copy. */
void left_down_note_request(const Step *step, const Copy *copy);

/* Note the outcomes of the step's copies, none of which is awaited. A start that has passed shows
 * that the others are down because of their machines, so they leave the list. */
void left_down_note_outcomes(const Step *step);

/* A wish to stop running copies. */
typedef struct LeftStop {
        size_t n_stopped;
        size_t n_running; /* those, and the others for which left_down_can_rely_on() holds */
        size_t n_copies;
} LeftStop;

/* The least `n_parallel` with which the step may do that. One copy more than `n_parallel` may be down,
 * so that a broken machine blocks no update, unless that is the last one that runs. */
size_t left_down_least_parallel(const Step *step, LeftStop stop);
size_t left_down_least_for(size_t n_down, LeftStop stop);

/* The list for the step's next request. Borrowed. */
StrList left_down_to_store(const Step *step);

/* May the verdict on the step empty the stored list? */
bool left_down_is_over(const Step *step);
