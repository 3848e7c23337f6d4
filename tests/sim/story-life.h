/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What lifelike stories have in addition: journals that are slow or hang, units that need each other,
 * units that fail as soon as they run, and machines with units of their own. Only story.h includes
 * this. */

#include "fleetd/log/flow.h"
#include "tests/sim/cluster.h"

typedef struct Story Story;
typedef struct StoryUnit StoryUnit;

/* The seeds of lifelike stories begin here, beyond all that were ever drawn before there were such
 * stories. So every older seed still tells the same story. */
#define STORY_LIFELIKE_FROM UINT64_C(1000000000000)

/* The journal of a machine, and what the machine's daemon has logged since it started. */
typedef struct StoryJournal {
        Story *story;
        LogFlow flow;
        Env env;              /* the daemon's clock: it goes on while the daemon waits */
        LoopHook hook;        /* reports lost lines in each turn, as the daemon does */
        uint64_t busy_us;     /* until then, the daemon waits */
        uint64_t line_us;     /* how long the journal takes to read a line... */
        uint64_t slow_us;     /* ...until then; afterwards, no time */
        uint64_t read_us;     /* when it will have read all that is in its queue */
        uint64_t n_logged;    /* lines */
        uint64_t n_taken;     /* lines in the journal, without reports of lost ones */
        uint64_t n_told_lost; /* lines that are lost according to the journal */
        uint64_t untold_us;   /* since when it could learn of others; 0 = there are none */
} StoryJournal;

/* A unit that a machine has of its own, by the name of one of the story's units. */
typedef struct StoryOwn {
        const StoryUnit *namesake; /* NULL = there has been none */
        uint64_t gone_us;          /* when it was removed; 0 = it is there */
} StoryOwn;

typedef struct StoryLife {
        bool is_on;
        StoryOwn own[SIM_MACHINES_MAX];
        StoryJournal journals[SIM_MACHINES_MAX];
} StoryLife;

/* Begin a lifelike story, before its daemons start, and end it. The other functions do nothing in
 * other stories. */
void story_life_begin(Story *story);
void story_life_end(Story *story);

/* Something happens, or nothing. */
void story_life_comes(Story *story);

/* The checks of every look. */
void story_life_look(Story *story);

/* Does the machine have a unit of its own of this name, or (`since_us`) has it had one since then? */
bool story_is_own(const Story *story, const StoryUnit *unit, size_t machine, uint64_t since_us);

/* May the unit be down on the machine because of the one that it needs? That one is not scheduled
 * there, or its user has stopped it, and this one with it. */
bool story_lacks(const Story *story, const StoryUnit *unit, size_t machine);

/* A machine has reported the unit. If its start has failed because the one that it needs was not
 * scheduled there, it stays down until its user starts it again. */
void story_note_state(Story *story, const MirrorKey *key);

/* The unit has ended on the machine. Returns whether it was stopped with the one that it needs. */
bool story_ends_along(const Story *story, StoryUnit *unit, size_t machine);

/* story-journal.c: daemons begin to log, and stop; that of machine `i` starts anew; a journal is
 * slow or hangs for a while; all of them hang, so that nothing is logged; check them. */
void story_journals_begin(Story *story);
void story_journals_end(Story *story);
void story_journal_restart(Story *story, size_t i);
void story_journal_suffers(Story *story);
void story_journals_hang(Story *story, uint64_t for_us);
void story_journals_look(Story *story);

/* story-user.c: have users start, or restart, all units whose starts fail, and wait. */
void story_ask_failing(Story *story, bool is_restart);
