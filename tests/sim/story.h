/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A story: a cluster, users who change units through its API, and every kind of trouble for its
 * machines and store, all drawn from a seed. While it runs, and again once it is calm, the daemons'
 * promises are checked (story-check.c).
 */

#include <stdio.h>

#include "tests/sim/mirror.h"
#include "tests/sim/story-boot.h"
#include "tests/sim/story-changes.h"
#include "tests/sim/story-endpoints.h"
#include "tests/sim/story-events.h"
#include "tests/sim/story-life.h"
#include "tests/sim/story-orders.h"
#include "tests/sim/story-requests.h"
#include "tests/sim/story-spread.h"
#include "tests/sim/story-strain.h"
#include "tests/sim/story-timers.h"
#include "tests/sim/story-wait-for.h"

enum { STORY_UNITS_MAX = MIRROR_UNITS_MAX };

/* How a unit of the story behaves. */
typedef enum StoryKind {
        STORY_PLAIN,
        STORY_SLOW_STOP, /* its ExecStop takes seconds */
        STORY_SLOW_START,
        STORY_FAILS,     /* its start fails */
        STORY_HANGS,     /* its start never ends */
        STORY_ONESHOT,   /* ends successfully at once */
        STORY_ZONED,     /* needs a machine in zone a or b */
        STORY_LONER,     /* conflicts with the other loners */
        STORY_COMPANION, /* runs where the first unit runs */
        STORY_GLOBAL,
        STORY_EXCLUSIVE,      /* never runs twice */
        STORY_EXCLUSIVE_SLOW, /* the same, and its stop takes nearly as long as allowed */
        STORY_DIES,           /* its program fails as soon as it runs */
        STORY_RETURNS,        /* the same, and it is started again a few times */
        STORY_NEEDY, /* requires another unit (StoryUnit.needs), and runs where the first unit runs */
        STORY_HEAVY, /* has Memory=, which changes with its version */
} StoryKind;

/* What is wrong with a machine; one fault at a time. */
typedef enum StoryFault {
        STORY_FINE,
        STORY_CUT,        /* cut off from the store */
        STORY_CRASHED,    /* its daemon has crashed, and is not up again */
        STORY_STOPPED,    /* an admin has stopped its daemon */
        STORY_OFF,        /* no power */
        STORY_PAUSED,     /* its daemon gets no processor time */
        STORY_NO_SYSTEMD, /* the service manager does not answer */
        STORY_FLAKY,      /* slow and lost answers, late writes */
        STORY_MUTE,       /* its requests to the store are lost or late; its watches work */
        STORY_DEAF,   /* its requests are carried out, but the answers are lost; its watches work */
        STORY_SLOW,   /* every message takes seconds */
        STORY_LEAVES, /* it leaves the cluster; in harsh stories it returns */
        _STORY_FAULT_MAX,
        STORY_OUSTED, /* a clone has taken its place, until that is gone */
} StoryFault;

/* A unit. */
struct StoryUnit {
        Story *story;
        char name[32];
        StoryKind kind;
        const StoryUnit *needs;                 /* it requires this one; or NULL */
        unsigned version;                       /* counts changes of its content */
        uint64_t restart_us;                    /* when a restart was last requested */
        uint64_t active_us;                     /* when it was last active on any machine */
        uint64_t ended_us;                      /* when its last copy ended */
        uint64_t started_us[SIM_MACHINES_MAX];  /* when it last became active there */
        unsigned n_starts[SIM_MACHINES_MAX];    /* starts that are due in calm weather */
        uint64_t exited_us[SIM_MACHINES_MAX];   /* when it last ended by itself there */
        uint64_t endpoint_us[SIM_MACHINES_MAX]; /* when it was last announced or withdrawn there */
        /* since when it has run there without meeting its requirements; 0 = it does not */
        uint64_t misfit_us[SIM_MACHINES_MAX];
        bool has_exited[SIM_MACHINES_MAX]; /* it ended by itself there, and has not started since */
        /* it was stopped there with the unit that it needs, which was not to run */
        bool stays_down[SIM_MACHINES_MAX];
        /* it lost its row there when the leader may not have known that the machine was back */
        bool was_behind[SIM_MACHINES_MAX];
        bool was_surplus[SIM_MACHINES_MAX]; /* it had no row there before the store was restored */
        int mass_machine; /* the machine of its row when many machines failed; -1 = none */
};

/* A machine. */
typedef struct StoryMachine {
        Story *story;
        StoryFault fault;
        uint64_t until_us;   /* when the fault ends */
        uint64_t fine_us;    /* since when all has been well with it */
        uint64_t left_us;    /* when it last became a member again after leaving */
        bool is_out;         /* it has begun to leave, and is not yet a member again */
        uint64_t off_us;     /* when it last lost power */
        uint64_t expired_us; /* when a command last ended its lease before it expired */
        bool has_begun_anew; /* and its daemon then started */
        bool is_expiring;    /* a command is ending its lease */
        bool is_dying;       /* its units are ending because of a fault of the machine */
        StoreFaults faults;  /* of its connection to the store */
} StoryMachine;

/* How to play a story. */
typedef struct StoryOptions {
        uint64_t seed;
        uint64_t n_steps; /* turns of the loops until calm returns */
        size_t n_machines;
        size_t n_units;
        bool is_traced;     /* print the events */
        bool is_digested;   /* hash the events into Story.digest */
        bool keeps_history; /* leaders record events (story-events.h) */
        bool has_standby;   /* leaders name one, however few the units are */
} StoryOptions;

struct Story {
        StoryOptions options;
        Sim sim;
        Mirror mirror;
        uint64_t random_state; /* its own, so that events do not depend on what daemons draw */
        StoryUnit units[STORY_UNITS_MAX];
        StoryMachine machines[SIM_MACHINES_MAX];
        StoryTimer timers[STORY_TIMERS];
        StoryApp app;
        StoryBoot boot;
        StoryEvents events;
        StoryRequest requests[STORY_REQUESTS_MAX];
        StoryWait waits[STORY_WAITS_MAX];
        unsigned char owner[MIRROR_CLIENTS_MAX]; /* number of the client's machine, plus one */
        bool is_harsh;                           /* with additional trouble (story.c) */
        uint64_t mass_us;                        /* when many machines failed at the same time... */
        uint64_t mass_until_us;      /* ...and until when; 0 = they did not, or are back */
        uint64_t no_quorum_until_us; /* 0 = it has a quorum */
        uint64_t is_full_until_us;   /* 0 = the store has space */
        uint64_t full_us;            /* when the store was last full */
        uint64_t quorum_us;          /* since when the store has been well */
        uint64_t n_requests;         /* answered so far */
        uint64_t n_waits;            /* likewise */
        uint64_t n_faults;           /* so far */
        uint64_t digest;             /* of all events, if requested */
        StoryChanges changes;        /* around the machines */
        StoryStrain strain;          /* on the store and the daemons */
        StoryLife life;              /* what machines have besides fleet */
        StoryOrders operations;      /* of operators */
        bool is_by_hand;             /* the current write does not come from a daemon */
        bool is_calm;                /* all trouble is over, and users only request restarts */
        bool is_violated;
        bool is_over; /* the story is being taken down */
};

/* Play the story to its end. Returns true if every promise was kept; otherwise the broken one has
 * been printed with the seed. */
bool story_play(Story *story, const StoryOptions *options);

/* The same in parts, for a test with its own events: make the cluster of a story, with its checks;
 * and take everything down. */
void story_begin(Story *story, const StoryOptions *options);
void story_end(Story *story);

/* Draw a number below `bound` from the story's random numbers. */
uint64_t story_draw(Story *story, uint64_t bound);

/* Log an action of a user, or an event, to the trace. */
void story_tell(Story *story, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Report a broken promise. */
void story_violate(Story *story, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Is the machine in zone a, rather than b? */
bool story_is_in_zone_a(const Story *story, size_t machine);

/* Does any machine currently meet the unit's requirements? */
bool story_fits(const Story *story, const StoryUnit *unit, size_t machine);

/* Does the unit keep running once it is started, unless it ends by itself? Does every start of it
 * fail? */
bool story_stays_up(const StoryUnit *unit);
bool story_must_fail(const StoryUnit *unit);

/* story-trouble.c: begin some trouble; break the leader's connection while it is slow; end the
 * faults whose time is over, or (`is_all`) all; begin and end a fault of machine `i`. */
void story_trouble_comes(Story *story);
void story_disturb_leader(Story *story);
void story_end_trouble(Story *story, bool is_all);
void story_begin_fault(Story *story, size_t i, StoryFault fault, uint64_t for_us);
void story_end_fault(Story *story, size_t i);

/* Take the store's leader away for this long, or with 0 give it back. */
void story_set_quorum(Story *story, uint64_t for_us);

/* Watch the units of machine `i`, and attribute the writes of its store client to it. */
void story_observe(Story *story, size_t i);
void story_own_client(Story *story, size_t i);

/* Start the machine's daemon, with the current faults of its connection to the store. */
void story_start_daemon(Story *story, size_t i);

/* story-calm.c: find what is not as requested or not as recorded; find work in progress that
 * nothing requires in calm weather. Both return NULL if there is nothing. */
const char *story_check_end(Story *story);
const char *story_check_rest(const Story *story);

/* story-look.c, story-check.c: the checks of every look; of every commit, and of every start and end
 * of a unit. */
void story_look(Story *story);
void story_check_commit(Story *story, unsigned client, const MirrorKey *key, StoreBytes value,
                        bool is_deletion);
void story_check_activity(Story *story, size_t machine, StoryUnit *unit, bool is_active);

/* Has the machine been a member, and well, since some time before then? If so, it knew at that time
 * what it had to do, and others knew what it did. */
bool story_was_in_touch(const Story *story, size_t machine, uint64_t then_us);

/* Many machines are about to fail at once: record where units are. And, before those machines are
 * back: check that all units are still there, except for changes by users, if too many machines are
 * missing (engine/failure/eviction-rule.h). */
void story_note_rows(Story *story);
void story_check_rows_kept(Story *story);

/* Is this a unit that may never run on two machines at once, including while it starts or stops? */
bool story_is_exclusive(const StoryUnit *unit);
bool story_is_tied(const StoryUnit *unit); /* it is the first unit, or has MachineOf= on that */
void story_check_exclusive(Story *story, const StoryUnit *unit);

/* story-user.c: send a user's request, or make a unit end by itself. */
void story_user_acts(Story *story);

/* Have users restart every running unit, and wait; or start it, which changes nothing. */
void story_ask_all(Story *story, bool is_restart);

/* Have a user send the unit with this desired state, in calm weather. */
void story_ask(Story *story, StoryUnit *unit, JobState desired);
