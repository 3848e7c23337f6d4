/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Changes around a story's machines: another machine with the same ID, a new ID or address, a
 * restored store. Only story.h includes this. */

#include "tests/sim/mirror.h"

typedef struct Story Story;
typedef struct StoryUnit StoryUnit;

enum {
        STORY_FORMER_MAX = 16, /* former IDs of machines */
};

/* Another machine with the same ID as one of the story's. */
typedef struct StoryClone {
        bool is_there;
        bool is_member; /* it was a member at the last look */
        /* the original has been a member, and well, since before the clone came */
        bool is_original_sure;
        size_t of;         /* the original; kept after the clone is gone */
        uint64_t since_us; /* when it came */
        uint64_t until_us; /* when it will go */
        uint64_t gone_us;  /* when the last one went */
        uint64_t both_us;  /* since when both have been members, and well; 0 = they are not */
} StoryClone;

/* An ID that a machine had before it got another one. */
typedef struct StoryFormer {
        char id[33];
        uint64_t since_us;   /* when it got the new one */
        uint64_t renewed_us; /* the last renewal of its lease has arrived by then */
        bool is_gone;        /* its records were checked */
} StoryFormer;

/* The changes of a story. */
typedef struct StoryChanges {
        bool are_on;      /* there are changes at the moment */
        bool is_retained; /* no unit may stop, whatever the store says */
        StoryClone clone;
        StoryFormer former[STORY_FORMER_MAX];
        size_t n_former;
        uint64_t cloned_us[SIM_MACHINES_MAX]; /* when a clone last took its place in the cluster */
        /* one more than the number of the machine that it was once a clone of; 0 = none */
        int clone_of[SIM_MACHINES_MAX];
} StoryChanges;

/* story-surroundings.c: begin a change around a machine; end those whose time is over, or
 * (`is_all`) all; check them at every look. */
void story_surroundings_change(Story *story);
void story_end_changes(Story *story, bool is_all);
void story_look_around(Story *story);

/* The number that a clone has, or would have. Was machine `from` a clone of machine `of`, whose
 * records disappear when it ends its old lease? */
size_t story_clone(const Story *story);
bool story_was_clone(const Story *story, int from, int of);

/* May a clone of the machine, present or recently gone, have taken its place? */
bool story_is_doubted(const Story *story, size_t machine);

/* Check the start or end of a unit on a clone, and each record written for an abandoned ID. */
void story_check_clone(Story *story, StoryUnit *unit, bool is_active);
void story_check_former(Story *story, const MirrorKey *key, const StoreKv *kv);

/* As an operator, give up the abandoned IDs if they alone keep the leader from moving units. */
void story_evict_former(Story *story);

/* Does the store still say that the unit is on a machine whose ID is abandoned? */
bool story_has_former_word(const Story *story, const StoryUnit *unit);

/* story-past.c: restore the store to an earlier state. Until the daemons are restarted, check each
 * end of a unit. */
void story_lose_the_last(Story *story);
void story_check_held(Story *story, size_t machine, const StoryUnit *unit, bool is_active);

/* story-hand.c: damage records that daemons write. */
void story_hand_acts(Story *story);
