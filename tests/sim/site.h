/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the tests of updates share: a cluster, a folder of unit files, and the processes of their units
 * as the machines see them. Machine 0 serves fleetctl and runs no unit. */

#include "tests/sim/ctl.h"

enum {
        SITE_WORKERS = 4, /* machines 1 to 4 */
        SITE_MACHINES = 1 + SITE_WORKERS,
        SITE_SERVICES_MAX = 6,
        SITE_REPLICAS_MAX = 5,
        SITE_PROGRAMS_MAX = 128,
        SITE_CHILDREN_MAX = 16,
};

typedef enum ServiceKind {
        SERVICE_SINGLE,
        SERVICE_INSTANCES,
        SERVICE_GLOBAL,
        SERVICE_SOCKET, /* instances, each with its socket */
        SERVICE_TIMER,  /* oneshot instances, each with its timer */
        SERVICE_POD,    /* instances of a pod, each with a container */
        SERVICE_JOB,
} ServiceKind;

/* A service in the folder. Those of Site.services are named a, b, c and so on. */
typedef struct Service {
        ServiceKind kind;
        unsigned n_instances; /* if it is a template */
        unsigned program;     /* 0 = it is not in the folder */
        unsigned n_parallel;  /* UpdateParallel=; 0 = not set, as for the next */
        unsigned timeout_s;   /* UpdateTimeout= */
        unsigned port;        /* Port=, on machine 1 */
        bool is_after_a;      /* it has After=a.service */
        bool has_secret;      /* it has Secret=key */
} Service;

/* The last process of a unit on one machine. */
typedef struct Process {
        unsigned program; /* 0 = there was none */
        FakeEvent event;  /* its last one, FAKE_CUT aside */
        uint64_t began_us, event_us;
        uint64_t ready_us; /* 0 = it never was */
} Process;

/* A unit on a machine. Replicas count from 0; a unit that is no instance has only that one. */
typedef struct Copy {
        size_t service, replica, machine;
} Copy;

typedef struct UnitName {
        char text[32];
} UnitName;

/* The fleetctl that a leader runs for an update that it has taken over. */
typedef struct SiteChild {
        Ctl ctl;
        uint32_t number;
        uint64_t term;
        void *userdata; /* for Site.on_child */
} SiteChild;

typedef struct Site Site;

struct Site {
        Sim sim;
        char folder[80];
        bool is_traced;
        Service services[SITE_SERVICES_MAX];
        FakeProgram programs[SITE_PROGRAMS_MAX];
        Process processes[SITE_SERVICES_MAX][SITE_REPLICAS_MAX][SITE_MACHINES];
        bool is_cut[SITE_MACHINES];
        /* Called after each event, with the process as it was before; or NULL. */
        void (*on_event)(Site *site, Copy copy, FakeEvent event, const Process *before);
        SiteChild children[SITE_CHILDREN_MAX];
        /* Called before a child starts, which lets it set `on_request`, and after its end; or NULL. */
        void (*on_child)(Site *site, SiteChild *child, bool has_ended);
};

/* Make the cluster, with all machines joined, and an empty folder. */
void site_init(Site *site, uint64_t seed, bool is_traced);

/* The same with only the first machines, for a test that writes its own files. */
void site_init_some(Site *site, size_t n_machines, uint64_t seed, bool is_traced);

/* Free everything; no fleetctl may be running. */
void site_done(Site *site);

/* The virtual time. */
uint64_t site_now_us(const Site *site);

/* Print a line if the site is traced. */
void site_trace(const Site *site, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* What a trace says of each FakeEvent. */
extern const char *const site_event_words[];

/* Open a file of the folder for writing, or write a whole one. */
FILE *site_open_file(const Site *site, const char *name);
void site_write_file(const Site *site, const char *name, const char *text);

/* Make the folder say what `services` says. */
void site_write_folder(const Site *site);

/* Is the service made of instances? */
bool service_is_template(const Service *service);

/* The name of a replica's unit with this suffix; with NULL, of the unit whose file has the program. */
UnitName site_unit(const Site *site, size_t service, size_t replica, const char *suffix);

/* Append the names of these units for all replicas, each after a blank and `prefix`. */
void site_append_units(const Site *site, size_t service, const char *prefix, Buf *line);

/* Start fleetctl with `ctl`, which has at most its callbacks and its latency set. */
void site_start(Site *site, Ctl *ctl, const char *label, const char *line);

/* Run fleetctl to its end. Fails the test unless it exits with 0. */
void site_run(Site *site, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Does the record of this update contain the text? */
bool site_update_has(const Site *site, uint32_t number, const char *text);

/* Run the cluster until none of its updates is active. Returns false if that takes over an hour. */
bool site_await_updates(Site *site);

/* Disconnect a machine from the network, or connect it again. */
void site_cut(Site *site, size_t machine, bool is_cut);

/* The last process of a copy. */
const Process *site_process(const Site *site, Copy copy);

/* The value of the secret that it was started with, or "". */
const char *site_secret(const Site *site, Copy copy);

/* Does the copy do its work, on a machine that can be reached? A run does from its start on. */
bool site_is_alive(const Site *site, Copy copy);

/* Let the socket or timer of a replica start its service, wherever it can. */
void site_trigger(Site *site, size_t service, size_t replica);

/* Let the process of a copy fail, if it is active. */
void site_crash(Site *site, Copy copy);
