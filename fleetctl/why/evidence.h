/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What why.c has read, and the pure functions that put it into the lines of why.h. */

#include "fleetctl/live/picture.h"
#include "fleetctl/why/why.h"
#include "lib/model/entity/history.h"
#include "lib/model/health.h"
#include "lib/model/record/operation.h"

/* Everything is owned; what does not apply or could not be read is zeroed. */
typedef struct Evidence {
        uint64_t now_ms;
        char *name;          /* of the unit; or the ID of the machine */
        char *only;          /* machine ID, if one copy of a global unit is asked about */
        HistoryPage history; /* oldest first */
        Diag unread;         /* error from reading the history; else empty */
        Page machines;       /* sorted; the machines to be named, unless gone without units */
        Page states;         /* of the unit, of a template's instances, or on the machine */
        bool has_more;       /* `states` or `instances` holds only the first page */

        /* The following members are set when a unit is explained. */
        Unit unit; /* zeroed if it was destroyed; only the name if it is damaged */
        bool is_global, is_exclusive;
        UnitVersions versions;
        ReleasesRecord releases; /* the releases of the unit's set */
        UpdateList updates;      /* all updates in the cluster */
        Page instances;          /* for a template: the first page of its instances */
        char *activator;         /* the timer, socket or path that starts it */
        char *activated;         /* the unit that it starts; `history` has its events, too */
        Page activated_states;   /* the state of `activated` on the same machine */

        /* Set when a drained machine is explained. */
        ProgressRecord drain;
} Evidence;

/* The latest event of one of `kinds` (HISTORY_KIND()), or NULL. `unit` NULL matches any unit. */
const Event *evidence_last(const Evidence *evidence, uint32_t kinds, const char *unit);

/* The kinds of events that are about a machine itself. */
#define WHY_MACHINE_KINDS                                                                      \
        (HISTORY_KIND(EVENT_MEMBER) | HISTORY_KIND(EVENT_LEAVING) | HISTORY_KIND(EVENT_GONE) | \
         HISTORY_KIND(EVENT_EVICTED) | HISTORY_KIND(EVENT_DRAINED) |                           \
         HISTORY_KIND(EVENT_UNDRAINED) | HISTORY_KIND(EVENT_REBOOTING) |                       \
         HISTORY_KIND(EVENT_BACKUP))

/* Fill in a zeroed answer. */
void why_describe_unit(const Evidence *evidence, Why *ret_why);
void why_describe_machine(const Evidence *evidence, Why *ret_why);

/* --- lines.c: writes the lines that the answers for units and machines share. */

enum { WHY_ITEMS_MAX = 3 }; /* failures, copies or units under one label */

/* An answer that is being written. */
typedef struct Lines {
        const Evidence *evidence;
        Why *why;
        const char *label; /* the label of the last line added */
        StrList scratch;   /* the strings that the functions below have returned */
} Lines;

/* Add a line; a NULL label makes the heading. */
void lines_add(Lines *lines, const char *label, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* These return a part of a line, never NULL, which lasts until `scratch` is freed. */
const char *lines_format(Lines *lines, const char *format, ...)
        __attribute__((format(printf, 2, 3)));
/* "Dec 25 03:12:04" */
const char *lines_time(Lines *lines, uint64_t at_ms);
/* " since Dec 25 03:12:04 (5 min ago)"; empty for 0. */
const char *lines_since(Lines *lines, uint64_t at_ms);
/* A machine's host name from the machine list or the history; else its short ID. */
const char *lines_machine(Lines *lines, const char *id);
/* "m2 (539e425f)". The ID is added because machines that were not read may have the same name. */
const char *lines_machine_and_id(Lines *lines, const char *id);
/* The time of an event and what has happened. */
const char *lines_event(Lines *lines, const Event *event);

/* The verdicts that `why` tells apart. */
typedef enum StateKind {
        STATE_OTHER,
        STATE_UP,
        STATE_WAITING,
        STATE_STOPPED,
        STATE_IDLE,  /* it is inactive until its timer, socket or path starts it */
        STATE_ENDED, /* it has exited by itself, or has failed */
} StateKind;

/* A Verdict with its kind, so that no decision depends on the word. */
typedef struct StateVerdict {
        StateKind kind;
        HealthGroup health;
        const char *word;
        const char *why; /* or NULL */
} StateVerdict;

/* Judge a state. The reason is borrowed from it, or is in `scratch`. */
StateVerdict lines_judge(Lines *lines, const UnitState *state, Expectation expectation);

/* Count the states by their words: "17 running, 1 failed". */
const char *lines_count(Lines *lines, const Page *states, Expectation expectation);

/* Add a line for each of the worst failing or unsettled states. Returns the worst, or NULL. */
const UnitState *lines_add_worst(Lines *lines, const Page *states, Expectation expectation);

/* Add the last failures in the history. Returns the very last, or NULL. */
const Event *lines_add_failures(Lines *lines);

/* Add lines that say where the history is missing or incomplete. */
void lines_add_gaps(Lines *lines);
