/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Stories of a host on a systemd that misbehaves.
 *
 * The systemd backend and the fake manager run on one loop with a virtual clock. In the trouble of
 * a story, calls are answered late, twice, wrongly or not at all, the connection is cut, the daemon
 * restarts, units die, and others change files and reload. Then all is calm, and what the host says
 * must be what the manager has. Everything is drawn from the seed.
 *
 *   story.c           the course of a story
 *   story-hand.c      the requests
 *   story-trouble.c   what goes wrong
 *   story-check.c     the promises of lib/host/host.h
 */

#include <stdint.h>

#include "lib/host/host.h"
#include "tests/sim/virtual-env.h"
#include "tests/unit/host/fake-private.h"

enum { STORY_UNITS = 5, STORY_ASKS_MAX = 4, STORY_NAME_BYTES = 16 };

typedef struct Story Story;
typedef struct StoryUnit StoryUnit;

/* The requests. */
typedef enum StoryVerb {
        STORY_LOAD,
        STORY_START,
        STORY_RESTART,
        STORY_STOP,
        STORY_UNLOAD,
        _STORY_VERB_MAX,
} StoryVerb;

/* A unit file. */
typedef struct StoryText {
        const char *name; /* for people */
        const char *text;
        bool is_unloadable; /* systemd refuses it or cannot use it */
        bool is_failing;    /* its start fails or hangs */
        bool has_install;
} StoryText;

/* How a unit was when a request began. */
typedef struct StoryUnitMark {
        bool is_shown;     /* by the host... */
        bool is_file_told; /* ...with the hash of its file */
        bool is_up, is_down;
        unsigned n_starts, n_stops, n_tampers;
} StoryUnitMark;

/* How things were when a request was made; its unit, when it began. */
typedef struct StoryMark {
        StoryUnitMark unit;
        unsigned n_troubles, n_losses, n_timeouts;
} StoryMark;

/* A request. */
typedef struct StoryAsk {
        HostRequest request;
        StoryUnit *unit;
        StoryVerb verb;
        const StoryText *text; /* to load */
        unsigned number;       /* counts all requests of the story */
        bool is_cancelled;
        StoryMark before;
} StoryAsk;

/* A unit, and what the host told its listener about it. */
struct StoryUnit {
        Story *story;
        char name[STORY_NAME_BYTES];
        StoryAsk asks[STORY_ASKS_MAX];
        unsigned n_asks;       /* pending */
        unsigned last_ended;   /* number of the request that ended last */
        const StoryText *text; /* of the last load that was made; NULL = none */
        bool is_stopped;       /* a stop was its last request, and has succeeded */
        unsigned n_tampers;    /* times that others changed its file... */
        unsigned n_mended;     /* ...up to the last successful load */
        bool is_told;          /* the host reported it, and not yet that it has vanished */
        char told_load[32], told_active[32], told_sub[32], told_hash[UNIT_HASH_BYTES];
};

/* What to play. */
typedef struct StoryOptions {
        uint64_t seed;
        bool is_traced;
} StoryOptions;

/* A story. */
struct Story {
        StoryOptions options;
        VirtualEnv env;
        Loop *loop;
        FakeSystemd *systemd;
        Host *host;         /* NULL while the daemon is down */
        char directory[64]; /* temporary; holds "units/" and the socket */
        StoryUnit units[STORY_UNITS];
        bool is_calm;        /* nothing goes wrong any more... */
        bool is_strict;      /* ...and all has settled, so that every request must succeed */
        bool is_reachable;   /* systemd accepts connections */
        bool is_ready_told;  /* as the host said last */
        bool are_jobs_held;  /* jobs take long */
        bool is_closed;      /* the host has closed */
        bool is_inside_call; /* of the host, so no callback may run */
        bool is_broken;      /* a promise was broken */
        unsigned n_requests, n_troubles, n_losses, n_timeouts;
        uint64_t digest; /* of all that was told */
};

/* story.c */

/* Play the story of a seed. Returns whether every promise was kept; otherwise, it has been
 * printed. */
bool story_play(Story *story, const StoryOptions *options);

/* Returns a random number below `bound`. */
unsigned story_draw(Story *story, unsigned bound);

/* Note an event, and print it if the story is traced. */
void story_tell(Story *story, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* A promise was broken: print it. */
void story_break(Story *story, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Start a daemon's host, or stop it. */
void story_host_start(Story *story);
void story_host_stop(Story *story);

/* story-hand.c */

/* Make a request; `text` only for a load. */
void story_ask(StoryUnit *unit, StoryVerb verb, const StoryText *text);

/* Do something that a caller of the host may do now. */
void story_hand_act(Story *story);

/* Returns a file that every machine can run, other than the unit's last one. */
const StoryText *story_good_text(const StoryUnit *unit);

/* Returns the request's name: "load"... */
const char *story_verb_to_string(StoryVerb verb);

/* story-trouble.c */

/* Let something happen to the manager, to the connection or to a unit. */
void story_trouble_act(Story *story);

/* End all trouble. */
void story_trouble_end(Story *story);

/* FakeJudge of the story. */
FakeVerdict story_judge(const char *member, void *userdata);

/* story-check.c */

/* HostListener callbacks, which check what the host reports. */
void story_on_unit(const HostUnit *unit, void *userdata);
void story_on_ready(bool is_ready, const char *why, void *userdata);

/* Note how things are before a request. */
StoryMark story_mark(const StoryUnit *unit);

/* Check the end of a request. */
void story_check_end(StoryAsk *ask, int status, const char *why);

/* All is calm: check that the host says what the manager has. */
void story_check_calm(Story *story);
