/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A service manager in memory, on the loop's clock, that behaves like systemd: jobs take time,
 * units fail or hang as their content says, and running units survive the daemon. For tests and
 * simulation.
 *
 * Options in the section [X-Fake] of a unit decide how it behaves: QueueMs=N (before a start
 * begins), StartDelayMs=N, StopDelayMs=N, Fail=yes (the start job fails), TimesOut=yes (it does so by its time limit),
 * Dies=yes (its program starts,
 * and fails at once), Returns=yes (it is then started again, a few times), Oneshot=yes (ends well at once, as does a service with Type=oneshot), Hang=yes (the start job never ends), Stay=yes (it
 * cannot be stopped), Bad=yes (refused at load). Exclusive=true in
 * [X-Fleet] binds it to the machine's guard. A unit does not start without the files of those that
 * it needs (lib/unit/needs.h), and is stopped and restarted with them. A timer with
 * PeriodMs=N is due whenever the wall clock is a multiple of that. With LateResult=yes, a oneshot
 * service is inactive a moment before its start job ends.
 *
 * A Quadlet file is its own service, and no later host adopts it. The pull of Image=missing fails, and
 * that of Image=endless never ends. A container starts after its pod, and stops when that ends.
 * Its address is 10.88.0.2 after its first start, 10.88.0.3 after the second, and so on.
 *
 * Program=N makes a unit run one of the machine's programs (FakeProgram). In a pod it is the program of
 * the containers. Image=builds.example/NAME:TAG adds the number TAG to N. A socket does not start while its service runs.
 */

#include "lib/host/host.h"

typedef struct FakeMachine FakeMachine;

/* What a program does once it is started. */
typedef enum FakeCourse {
        FAKE_RUNS,        /* until it is stopped; in a oneshot service, as FAKE_EXITS_0 */
        FAKE_IS_MISSING,  /* as Dies=yes */
        FAKE_EXITS_0,     /* after `after_ms` */
        FAKE_EXITS_1,     /* the same */
        FAKE_NEVER_READY, /* as Hang=yes */
        FAKE_CUTS_OFF,    /* as FAKE_RUNS, with FAKE_CUT after `after_ms` */
        FAKE_FAILS_CHECK, /* as FAKE_RUNS, but its health check never passes */
} FakeCourse;

/* A program. A process keeps the one that it was started with. */
typedef struct FakeProgram {
        FakeCourse course;
        unsigned ready_ms; /* until a service that is no oneshot is active... */
        unsigned after_ms; /* ...and from then on; in a oneshot service, from its start */
} FakeProgram;

/* What becomes of the reload of a service. */
typedef enum FakeReload {
        FAKE_RELOAD_WORKS,
        FAKE_RELOAD_FAILS,
        FAKE_RELOAD_HANGS,
        FAKE_RELOAD_KILLS, /* the service fails */
} FakeReload;

/* What happens to the process of a unit. */
typedef enum FakeEvent {
        FAKE_BEGAN,
        FAKE_READY,    /* its unit is active */
        FAKE_FINISHED, /* it has exited with 0 */
        FAKE_FAILED,
        FAKE_STOPPED, /* by a job of the service manager */
        FAKE_LOST,    /* with the machine's power */
        FAKE_CUT,     /* it takes the network down; that is for the observer to do */
} FakeEvent;

/* Learns of an event. `program` is Program= of the content that the process was started with, or 0. */
typedef void (*FakeProcessObserver)(const char *name, FakeEvent event, unsigned program,
                                    void *userdata);

/* Make a machine: its units with their states and files. It survives any number of hosts, as a real
 * machine survives restarts of its daemon. Returns 0 or -ENOMEM. */
int fake_machine_new(FakeMachine **ret_machine, Loop *loop);

/* Free the machine; its hosts must have been freed. Takes NULL; returns NULL. */
FakeMachine *fake_machine_free(FakeMachine *machine);
DEFINE_CLEANUP(FakeMachine, fake_machine_free)

/* Cut the machine's power and boot it again: every unit and file is gone. */
void fake_machine_reboot(FakeMachine *machine);

/* Disconnect the service manager (every request in flight ends with -ENOTCONN), or connect it
 * again. */
void fake_machine_set_connected(FakeMachine *machine, bool is_connected);

/* Let the machine have a unit of its own of this name (static), so that loads of it end with
 * HOST_E_TAKEN; NULL = none. Returns false if it has fleet's unit of this name: then nothing
 * changes. */
bool fake_machine_take_name(FakeMachine *machine, const char *name);

/* Let the machine run out of room for unit files (loads end with HOST_E_LACK), or have room
 * again. */
void fake_machine_set_full(FakeMachine *machine, bool is_full);

/* Let every start on this machine fail, or no longer. */
void fake_machine_fail_starts(FakeMachine *machine, bool fails);

/* Let the pull of each image fail whose name contains this text (static); NULL = of none. */
void fake_machine_lose_image(FakeMachine *machine, const char *image);

/* How many files units have brought along so far. */
unsigned fake_machine_n_attached(const FakeMachine *machine);

/* Let the service manager refuse a reload that every load and start needs, so that they end with
 * HOST_E_LACK; or let it reload again. */
void fake_machine_refuse_reloads(FakeMachine *machine, bool is_refused);

/* Set how the service manager explains the daemon's end; HOST_END_UNKNOWN at first. */
void fake_machine_set_end(FakeMachine *machine, HostEnd end);

/* Let a unit's process exit by itself: the unit becomes failed (or inactive if `is_clean`). Does
 * nothing if it is not active. */
void fake_machine_unit_exit(FakeMachine *machine, const char *name, bool is_clean);

/* Let a unit's process exit by itself: the service manager will start the unit again (Restart=),
 * which fake_machine_unit_revive() does. Does nothing if it is not active. */
void fake_machine_unit_fall(FakeMachine *machine, const char *name);

/* Let the service manager stop a unit that runs, as a shutdown does. Its process exits with 0. */
void fake_machine_unit_stop(FakeMachine *machine, const char *name);

/* Set what the unit's health check says, until the unit next becomes active. By itself, the check of
 * a unit with HealthCheck= passes while that is active, and is unknown otherwise. */
void fake_machine_set_check(FakeMachine *machine, const char *name, HostCheck check);

/* Set where a port listens, on the machine and in all its containers. By itself that is unknown, which
 * counts as open. */
void fake_machine_set_listening(FakeMachine *machine, uint16_t port, HostListening where);

/* Let its check fail, with HostUnit.is_hopeless, for as long. */
void fake_machine_give_up_check(FakeMachine *machine, const char *name);

/* Let somebody change the file of a loaded unit by hand, while it runs or not. */
void fake_machine_unit_spoil(FakeMachine *machine, const char *name);

/* Let a loaded unit that is not active start by itself, as by Restart= or an operator. */
void fake_machine_unit_revive(FakeMachine *machine, const char *name);

/* Let the service manager run a start job for a loaded unit that is down, as `systemctl start` does. */
void fake_machine_unit_start(FakeMachine *machine, const char *name);

/* How often a unit was started; starting an active one does not count. 0 for an unknown unit. */
unsigned fake_machine_unit_starts(const FakeMachine *machine, const char *name);

/* Set what becomes of the reloads of services that begin from now on. */
void fake_machine_set_unit_reloads(FakeMachine *machine, FakeReload outcome);

/* How often a reload of the unit has begun. 0 for an unknown unit. */
unsigned fake_machine_unit_reloads(const FakeMachine *machine, const char *name);

/* Is the unit active, or reloading? */
bool fake_machine_unit_is_active(const FakeMachine *machine, const char *name);

/* Is the unit active, activating or deactivating? */
bool fake_machine_unit_is_running(const FakeMachine *machine, const char *name);

/* Call `fn` whenever a unit becomes active or stops being so, before anything else learns of it:
 * for invariants. */
void fake_machine_set_observer(FakeMachine *machine,
                               void (*fn)(const char *name, bool is_active, void *userdata),
                               void *userdata);

/* Call `fn` whenever a unit's start begins, and when a oneshot unit has ended well: for
 * invariants. */
void fake_machine_set_run_observer(FakeMachine *machine,
                                   void (*fn)(const char *name, bool has_ended, void *userdata),
                                   void *userdata);

/* Give the machine the programs that Program= numbers, from 1. They are borrowed, and may change. */
void fake_machine_set_programs(FakeMachine *machine, const FakeProgram *programs,
                               size_t n_programs);

/* Call `fn` at each event of a process, before anything else learns of it: for invariants. */
void fake_machine_set_process_observer(FakeMachine *machine, FakeProcessObserver fn,
                                       void *userdata);

/* Program= in the unit's file on this machine; 0 if there is no file, or no such option. */
unsigned fake_machine_unit_program(const FakeMachine *machine, const char *name);

/* The version of the secret "key" that the unit was last started with; 0 if it had none. */
uint64_t fake_machine_unit_secret(const FakeMachine *machine, const char *name);

/* Let a socket get a connection, or a timer elapse. Returns whether that starts its service: the
 * unit must be active, and the service loaded and not running. */
bool fake_machine_trigger(FakeMachine *machine, const char *name);

/* Make a host on the machine, as one run of the daemon has. Only one may exist at a time. Returns 0
 * or -ENOMEM. */
int host_fake_new(Host **ret_host, FakeMachine *machine, Loop *loop);
