/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A story of updates: users change a folder and run the real fleetctl, while machines are lost and
 * drained, daemons restart, and fleetctl is killed or started a second time. update-story.c draws the
 * events from the seed; update-check.c has the promises. If there is a job, it is service 0. */

#include "tests/sim/site.h"

enum {
        UPDATE_COMMANDS_MAX = 48,
        UPDATE_HEALTHY_US = 2 * US_PER_S, /* fleetctl's default */
};

typedef enum UpdateVerb {
        VERB_APPLY,
        VERB_ROLLBACK_SET,
        VERB_ROLLBACK, /* these concern one service */
        VERB_RESTART,
        VERB_START, /* with --replace, as is the next */
        VERB_LOAD,
        VERB_SCALE,
        VERB_OTHER, /* drain, undrain */
} UpdateVerb;

typedef struct UpdateStory UpdateStory;

/* A run of fleetctl. */
typedef struct UpdateCommand {
        Ctl ctl;
        UpdateStory *story;
        char label[8];
        UpdateVerb verb;
        size_t service;      /* that it names */
        unsigned n_parallel; /* --parallel, or 0 */
        unsigned n_canaries; /* --canary, or 0 */
        bool prunes;
        Service folder[SITE_SERVICES_MAX]; /* when it made its plan */
        Service seen[SITE_SERVICES_MAX];   /* when it last listed the updates */
        uint64_t began_us;
        uint64_t ended_us; /* 0 = it runs */
} UpdateCommand;

/* The last request to change a unit. It dates a decision of fleetctl, and says whose that was. */
typedef struct UpdateRequest {
        const UpdateCommand *by; /* NULL = there was none */
        uint64_t at_us;

        unsigned n_parallel; /* more, if two commands have asked at once */
} UpdateRequest;

/* What the checks remember of a copy, besides its last process. */
typedef struct CopyPast {
        uint64_t down_us;    /* since when no process is ready; 0 = one is, or none has begun */
        uint64_t stopped_us; /* when the last one was stopped... */
        unsigned
                others_down; /* ...and which replicas fleetctl knew to be down: a bit for each instance, or machine */
        const UpdateCommand *by; /* that has begun the last process in place of another, or NULL */
        bool replaces_ready;     /* and that other one was ready */
        bool replaces_healthy;   /* for so long that the command could know */
        unsigned former;         /* the program before that command's last change */
} CopyPast;

/* The runs of the job with one program. */
typedef struct JobPast {
        uint64_t began_us, finished_us; /* of the last run, and of the last that ended well; or 0 */
        size_t machine;                 /* of the last run */
} JobPast;

struct UpdateStory {
        Site site;
        uint64_t seed;
        VirtualEnv dice; /* the story's own, so that it stays the same when the product changes */
        unsigned n_programs;
        UpdateCommand commands[UPDATE_COMMANDS_MAX];
        size_t n_commands;
        bool is_drained[SITE_MACHINES];
        bool is_triggering; /* a socket or timer is starting its service */

        /* for the checks */
        UpdateRequest requests[SITE_SERVICES_MAX][SITE_REPLICAS_MAX];
        CopyPast copies[SITE_SERVICES_MAX][SITE_REPLICAS_MAX][SITE_MACHINES];
        JobPast runs[SITE_PROGRAMS_MAX];
        uint64_t troubled_us[SITE_MACHINES]; /* when it was last off, cut off or without a daemon */
        uint64_t lost_us[SITE_MACHINES];     /* when that began */
        char broken[512];                    /* the first promise that was broken, or "" */
        uint64_t broken_us;
};

/* Play the story of a seed. Returns whether it keeps every promise. */
bool update_story_play(UpdateStory *story, uint64_t seed, bool is_traced);

/* Record a broken promise, unless there is one. */
void update_story_fail(UpdateStory *story, const char *format, ...)
        __attribute__((format(printf, 2, 3)));

/* Is the machine off, cut off, or without a daemon? */
bool update_check_is_away(const UpdateStory *story, size_t machine);

/* Call this before a machine goes away, and before it returns. */
void update_check_trouble(UpdateStory *story, size_t machine);

/* For Site.on_event, Site.on_child, Ctl.on_request and Ctl.on_exit. */
void update_check_event(Site *site, Copy copy, FakeEvent event, const Process *before);
void update_check_child(Site *site, SiteChild *child, bool has_ended);
void update_check_request(Ctl *ctl, const char *method, const char *target, const char *body);
void update_check_exit(Ctl *ctl);
