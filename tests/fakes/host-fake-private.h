/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the files of the fake service manager share: host-fake.c is the host, host-fake-unit.c has
 * the units and their jobs, host-fake-process.c their programs, host-fake-habits.c reads how a unit behaves, and host-fake-machine.c is
 * for tests. */

#include "lib/host/backend.h"
#include "lib/unit/needs.h"
#include "tests/fakes/host-fake.h"

typedef struct FakeHost FakeHost;

/* What a unit is to others. */
typedef enum FakeRole {
        FAKE_ROLE_NONE,
        FAKE_ROLE_SOCKET,
        FAKE_ROLE_TIMER,
        FAKE_ROLE_POD,
} FakeRole;

/* The behaviour that the content of a unit asks for. */
typedef struct FakeHabits {
        uint64_t queue_us;
        uint64_t start_us;
        uint64_t stop_us;
        uint64_t period_us; /* of a persistent timer; 0 = it is none */
        unsigned program;   /* 0 = none */
        uint64_t secret;    /* the version of the secret "key" that it pins, or 0 */
        FakeRole role;
        bool fails, times_out, is_oneshot, hangs, is_bad, is_exclusive, stays, dies, returns;
        bool has_check, has_late_result;
} FakeHabits;

/* The job of a unit. */
typedef enum FakeJob {
        FAKE_JOB_NONE,
        FAKE_JOB_START,
        FAKE_JOB_STOP,
        FAKE_JOB_RESTART, /* becomes a start when the stop is done */
        FAKE_JOB_RELOAD,
} FakeJob;

/* A unit of the machine. */
typedef struct FakeUnit {
        HashNode node;
        FakeMachine *machine; /* borrowed */
        char *name;           /* owned */
        char hash[UNIT_HASH_BYTES];
        FakeHabits habits;               /* of its file */
        FakeHabits started;              /* those of its last start, and of the program then */
        FakeProgram program;             /* of its last start */
        UnitNeeds needs;                 /* units that it cannot start without */
        char *text;                      /* owned; its file, if has_file */
        size_t n_bytes;                  /* of `text` */
        const char *load, *active, *sub; /* static */
        FakeJob job;
        HostCheck check;   /* as set by the test; HOST_CHECK_NONE = it follows the state */
        LoopTimer timer;   /* the job's end */
        LoopTimer course;  /* the next thing that its program does */
        LoopTimer elapse;  /* of a persistent timer */
        uint64_t fired_us; /* wall time from which that counts */
        unsigned n_starts;
        unsigned n_deaths; /* since the last start job */
        unsigned n_reloads;
        FakeReload reload; /* of its last reload */
        bool is_reload_open;
        bool has_file;
        bool has_exited;  /* it is inactive because its running service has exited with 0 */
        bool is_hopeless; /* if `check` is failing */
        bool is_queued;   /* the job is a start that has not begun */
        bool awaits_pod;  /* the same, until its pod is active */
} FakeUnit;

/* The stamp of a persistent timer. */
typedef struct FakeStamp {
        char name[32]; /* "" = unused */
        uint64_t wall_us;
} FakeStamp;

/* See fake_machine_set_listening(). */
typedef struct FakePort {
        uint16_t number; /* 0 = unused */
        HostListening where;
} FakePort;

/* The machine. */
struct FakeMachine {
        Loop *loop;                /* borrowed */
        HashMap units;             /* FakeUnit.node */
        FakeHost *host;            /* borrowed; or NULL */
        LoopTimer guard;           /* set while Exclusive units may run */
        uint64_t guarded_until_us; /* 0 = never set since the boot */
        FakeStamp stamps[4];       /* on its disk */
        FakePort ports[4];
        bool is_connected;
        const char *taken; /* borrowed: name that the machine uses itself, or NULL */
        bool is_full;
        bool fails_starts;
        unsigned n_attached; /* files that units brought along */
        bool refuses_reloads;
        FakeReload unit_reloads;
        HostEnd end; /* how the service manager explains the daemon's end */
        void (*observer)(const char *name, bool is_active, void *userdata);
        void *observer_userdata;
        void (*run_observer)(const char *name, bool has_ended, void *userdata);
        void *run_observer_userdata;
        FakeProcessObserver process_observer;
        void *process_observer_userdata;
        const char *lost_image;      /* static, or NULL */
        const FakeProgram *programs; /* borrowed */
        size_t n_programs;
};

/* One run of the daemon. */
struct FakeHost {
        Host base;
        FakeMachine *machine; /* borrowed */
        LoopTimer connect;    /* adopts the units that are there */
        bool has_started;
};

/* An operation: it waits for the service manager's answer, and then, for some verbs, for the
 * job. */
typedef struct FakeOp {
        HostOp base;
        LoopTimer timer;
        bool is_waiting_for_job;
} FakeOp;

/* The unit of this name; NULL if the machine has none. */
FakeUnit *fake_machine_find(const FakeMachine *machine, const char *name);

/* The same, but a unit that is missing is added, without a file. Returns 0 or -ENOMEM. */
int fake_machine_add(FakeMachine *machine, const char *name, FakeUnit **ret_unit);

/* Remove a unit and free it. */
void fake_machine_remove(FakeMachine *machine, FakeUnit *unit);

/* Tell the host the states of a unit. */
void fake_machine_publish(FakeMachine *machine, FakeUnit *unit);

/* Is it active; is it inactive or failed? */
bool host_fake_unit_is_active(const FakeUnit *unit);
bool host_fake_unit_is_dead(const FakeUnit *unit);

/* Change its states, which are static, and tell everybody. */
void host_fake_unit_set_state(FakeUnit *unit, const char *active, const char *sub);

/* Begin a job, which ends the one before. */
void host_fake_unit_begin_job(FakeUnit *unit, FakeJob job);

/* Begin the reload of an active unit. If that works, the operation that waits continues as a load. */
void host_fake_unit_begin_reload(FakeUnit *unit);

/* Read how a unit behaves, and which others it needs. Returns 0 or -ENOMEM; the caller frees
 * `ret_needs` in any case. */
int host_fake_habits_read(const char *name, const char *text, size_t n_bytes,
                          FakeHabits *ret_habits, UnitNeeds *ret_needs);

/* host-fake-timer.c: the start job of a persistent timer is done; a unit that such timers may have
 * started has ended. */
void host_fake_timer_start(FakeUnit *unit);
void host_fake_timers_go_on(const FakeUnit *service);

/* host-fake-process.c: a start begins, which settles `started` and `program`; the unit is about to
 * get this ActiveState; tell the observer. */
void host_fake_process_begin(FakeUnit *unit);
void host_fake_process_follow(FakeUnit *unit, const char *active);
void host_fake_process_tell(const FakeUnit *unit, FakeEvent event);

/* The service that a socket or timer starts, and the pod of a container; NULL if there is none. */
FakeUnit *host_fake_unit_service(const FakeUnit *unit);
FakeUnit *host_fake_unit_pod(const FakeUnit *unit);

/* See HostVtable. */
uint64_t host_fake_stamp_us(const Host *base, const char *name);
int host_fake_set_stamp(Host *base, const char *name, uint64_t wall_us);
