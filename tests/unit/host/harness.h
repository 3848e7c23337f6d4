/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A host under test with a recording listener, over the fake service manager
 * (tests/fakes/host-fake.h) or over host-systemd and a fake systemd. */

#include "lib/host/host.h"
#include "tests/fakes/host-fake.h"
#include "tests/sim/virtual-env.h"
#include "tests/unit/host/fake-systemd.h"

enum { HARNESS_TEXT_BYTES = 2048 };

/* The kind of host. */
typedef enum HarnessKind {
        HARNESS_FAKE,         /* host-fake */
        HARNESS_SYSTEMD,      /* host-systemd, connecting to a listening fake systemd */
        HARNESS_SYSTEMD_PAIR, /* host-systemd, given one end of a socket pair */
        HARNESS_VIRTUAL,      /* HARNESS_SYSTEMD on a clock that moves a millisecond per turn */
} HarnessKind;

/* The host under test. */
typedef struct Harness {
        HarnessKind kind;
        VirtualEnv env;       /* of HARNESS_VIRTUAL */
        size_t n_descriptors; /* that were open before */
        Loop *loop;
        Host *host;           /* NULL while closed */
        FakeMachine *machine; /* of HARNESS_FAKE */
        FakeSystemd *systemd; /* of the others */
        char directory[64];   /* temporary; holds "units/" and the socket */
        unsigned n_ready;     /* times it became ready */
        unsigned n_lost;      /* times the connection was lost */
        unsigned n_told;      /* calls of on_unit() */
        unsigned n_vanished;  /* calls of on_unit() for a vanished unit */
        bool is_closed;
        const char *refused; /* see harness_refuse() */
        unsigned n_refused;
} Harness;

/* A request and its result. */
typedef struct Ask {
        HostRequest request;
        const Host *host; /* borrowed */
        unsigned n_done;  /* calls of its callback */
        int status;
        char why[HARNESS_TEXT_BYTES]; /* empty = none */
} Ask;

/* Create a machine with a host that is ready. */
Harness *harness_open(HarnessKind kind);

/* The same, but neither connected nor started; call harness_start() next. */
Harness *harness_new(HarnessKind kind);

/* Create a host on the machine and start it. */
void harness_start(Harness *harness);

/* Close the host, as an exiting daemon does; the machine stays. */
void harness_stop(Harness *harness);

/* Close and free everything. Fails the test if a descriptor or work for the loop is left. */
void harness_close(Harness *harness);

/* Disconnect or reconnect the service manager. */
void harness_set_connected(Harness *harness, bool is_connected);

/* Run the loop until `is_done` returns true; fails the test after ten seconds. */
void harness_until(Harness *harness, bool (*is_done)(void *userdata), void *userdata);

/* Let time pass. Only for HARNESS_VIRTUAL. */
void harness_pass(Harness *harness, unsigned n_ms);

/* The number of units that the host has. */
size_t harness_count_units(const Harness *harness);

/* Fail the test if the host still counts a call, a probe or a job. Only for host-systemd. */
void harness_check_idle(const Harness *harness);

/* Returns the path of something in the machine's folder. Valid until the next call. */
const char *harness_path(const Harness *harness, const char *name);

/* Is there something at this path in the machine's folder, even a link that leads nowhere? */
bool harness_has(const Harness *harness, const char *name);

/* Run the loop until the host is ready. */
void harness_until_ready(Harness *harness);

/* Run the loop until the request has ended; returns its status. */
int harness_wait(Harness *harness, Ask *ask);

/* Start a request. */
void ask_prepare(Harness *harness, Ask *ask, const char *sources, size_t n_bytes);
void ask_load(Harness *harness, Ask *ask, const char *name, const char *text);
void ask_start(Harness *harness, Ask *ask, const char *name);
void ask_restart(Harness *harness, Ask *ask, const char *name);
void ask_stop(Harness *harness, Ask *ask, const char *name);
void ask_force_stop(Harness *harness, Ask *ask, const char *name);
void ask_unload(Harness *harness, Ask *ask, const char *name);

/* Carry out a request and return its status. */
int do_load(Harness *harness, const char *name, const char *text);
int do_start(Harness *harness, const char *name);
int do_restart(Harness *harness, const char *name);
int do_stop(Harness *harness, const char *name);
int do_unload(Harness *harness, const char *name);

/* Run the loop until the unit has this ActiveState. */
void harness_until_active(Harness *harness, const char *name, const char *active);

/* Run the loop until the fake systemd has received `n` calls that start with this text. */
void harness_until_called(Harness *harness, const char *start, unsigned n);

/* Wait for the next call of this member, which the test must answer. Borrowed. For HARNESS_VIRTUAL. */
struct sd_bus_message *harness_intercept(Harness *harness, const char *member);

/* Let the fake systemd refuse the next `n` calls of this member (static), for lack of memory. */
void harness_refuse(Harness *harness, const char *member, unsigned n);

/* Write a file into the units directory, as an operator would. Only for host-systemd. */
void harness_write_file(const Harness *harness, const char *name, const char *text);

/* Write a file. */
void harness_write_path(const char *path, const char *text);

/* Remove a folder with all that is in it. */
void harness_remove_directory(const char *path);

/* Is this unit's file in the units directory? Only for host-systemd. */
bool harness_has_file(const Harness *harness, const char *name);
