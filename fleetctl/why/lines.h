/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writes the lines that the answers for units and machines share. Pure. */

#include "fleetctl/live/verdict.h"
#include "fleetctl/why/evidence.h"
#include "lib/model/health.h"

enum { WHY_ITEMS_MAX = 3 }; /* failures, copies or units under one label */

/* An answer that is being written. The first error sticks, so only the end checks for it. */
typedef struct Lines {
        const Evidence *evidence;
        Why *why;
        const char *label; /* of the last line */
        StrList scratch;   /* the strings that the functions below have returned */
} Lines;

/* Free the scratch strings. */
void lines_end(Lines *lines);

/* Add a line; a NULL label makes the heading. */
void lines_add(Lines *lines, const char *label, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* These return a part of a line, never NULL, which lasts until lines_end(). */
const char *lines_format(Lines *lines, const char *format, ...)
        __attribute__((format(printf, 2, 3)));
/* "Dec 25 03:12:04" */
const char *lines_time(Lines *lines, uint64_t at_ms);
/* " since Dec 25 03:12:04 (5 min ago)"; empty for 0. */
const char *lines_since(Lines *lines, uint64_t at_ms);
/* The host name of a machine, as far as anything has it; else its short ID. */
const char *lines_machine(Lines *lines, const char *id);
/* "m2 (539e425f)": host names need not be unique, and not all machines are read to find out. */
const char *lines_machine_and_id(Lines *lines, const char *id);
/* The time of an event and what has happened. */
const char *lines_event(Lines *lines, const Event *event);

/* The verdicts that `why` tells apart. */
typedef enum StateKind {
        STATE_OTHER,
        STATE_RUNNING,
        STATE_WAITING,
        STATE_STOPPED,
        STATE_IDLE,  /* it is inactive until its timer, socket or path starts it */
        STATE_ENDED, /* by itself, or with a failure */
} StateKind;

/* A Verdict with its kind, so that no decision depends on the word. */
typedef struct StateVerdict {
        StateKind kind;
        HealthGroup health;
        const char *word;
        const char *why; /* or NULL */
} StateVerdict;

/* Judge a state. The reason is borrowed from it, or lasts until lines_end(). */
StateVerdict lines_judge(Lines *lines, const UnitState *state, Expectation expectation);

/* Count the states by their words: "17 running, 1 failed". */
const char *lines_count(Lines *lines, const Page *states, Expectation expectation);

/* Add the worst of the states that are not in order. Returns the first of them, or NULL. */
const UnitState *lines_add_worst(Lines *lines, const Page *states, Expectation expectation);

/* Add the last failures in the history. Returns the very last, or NULL. */
const Event *lines_add_failures(Lines *lines);

/* Add what the history lacks. */
void lines_add_gaps(Lines *lines);
