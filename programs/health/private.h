/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The inside of fleet-health. Each file calls only into those below it.
 *
 *   main.c      connects to systemd, and hands its signals on
 *   unit.c      follows one unit: when to probe, the result, restarts
 *   network.c   a probe by TCP or HTTP
 *   command.c   a probe by a command
 *   probe.c     what both kinds share
 *   process.c   what /proc says about processes
 */

#include <systemd/sd-bus.h>

#include "lib/base/address.h"
#include "lib/base/collections/hash-map.h"
#include "lib/base/log.h"
#include "lib/host/bus/bus-glue.h"
#include "lib/host/bus/bus-read.h"
#include "lib/host/files/directory-watch.h"
#include "lib/loop/loop.h"
#include "programs/health/tally.h"

enum { PROBE_BUFFER_BYTES = 2048 /* kept of a reply, or of output */ };

typedef struct Checked Checked;

/* The program. */
typedef struct Checker {
        Loop *loop;
        sd_bus *bus;
        BusGlue glue;
        char *runtime;          /* fleetd's runtime directory */
        char *directory;        /* the folder of checks in it */
        char *link_directory;   /* of systemd */
        DirectoryWatch results; /* of `directory` */
        HashMap units;          /* Checked.node */
} Checker;

/* How a probe has ended. */
typedef enum ProbeOutcome {
        PROBE_PASSED,
        PROBE_FAILED,
        PROBE_TIMED_OUT,
        PROBE_VOID, /* it says nothing about the unit: the fault is on this side */
} ProbeOutcome;

/* What a probe waits for. */
typedef enum ProbeStep {
        PROBE_IDLE,
        PROBE_CONNECTING,
        PROBE_CONNECTING_LOOPBACK,  /* after the machine's address has refused */
        PROBE_CONNECTING_LOOPBACK6, /* after that, too */
        PROBE_READING,
        PROBE_DRAINING, /* it has ended; a server would log a connection that is closed early */
        PROBE_RUNNING,  /* systemd's job for the command */
        PROBE_KILLING,  /* it has ended, but the command has not */
} ProbeStep;

/* One run of a check. A unit has one at a time. */
typedef struct Probe {
        ProbeStep step;
        /* Gets the outcome, once, perhaps before the probe's beginning returns. */
        void (*done)(Checked *unit, ProbeOutcome outcome, const char *text);
        LoopIo io;
        int fd;            /* owned; the socket or the FIFO; or -1 */
        char *buffer;      /* owned; PROBE_BUFFER_BYTES, once something was read */
        size_t n_bytes;    /* in it */
        Address address;   /* that it connects to first */
        int error;         /* of that connection */
        sd_bus_slot *slot; /* owned; its call in flight, or NULL */
        uint32_t job;      /* systemd's job for the command; 0 = none known */
        pid_t pid;         /* of the command; 0 = it has not begun */
        uint64_t forked_us;
        int32_t exit_code; /* a CLD_* of waitid(2); 0 = it has not ended */
        int32_t exit_status;
} Probe;

/* What the unit does, as far as its check is concerned. */
typedef enum UnitPhase {
        UNIT_DOWN,     /* inactive or failed */
        UNIT_CHANGING, /* it is stopping, or its start has not reached ExecStartPost= */
        UNIT_FALLEN,   /* it waits for RestartSec= */
        UNIT_PAUSED,   /* in ExecCondition= */
        UNIT_STARTING, /* it waits for the first pass, usually in ExecStartPost= */
        UNIT_UP,
} UnitPhase;

/* A unit that has a check, from its start until shortly after its end. */
struct Checked {
        HashNode node;
        Checker *checker; /* back pointer */
        CheckSpec spec;
        UnitPhase phase;
        Tally tally;
        uint32_t n_restarts; /* CheckResult.n_restarts */
        char *text;          /* owned; the last failure, or NULL */
        RateLimit texts;     /* changes of that alone */
        Probe probe;
        LoopTimer timer;   /* the next probe, the end of this one, or the end of the object */
        uint64_t due_us;   /* of the timer */
        uint64_t began_us; /* the last probe */
        uint64_t start_us; /* when its present version began */
        sd_bus_slot *slot; /* owned; the call in flight, or NULL */
        char invocation[SD_ID128_STRING_MAX]; /* empty until systemd has sent its properties */
        bool has_modes;                       /* see companion_print() */
        uint64_t start_timeout_us;
        pid_t main_pid;
        bool has_main_ended;
        bool outlives_main;  /* ExitType=cgroup */
        pid_t container_pid; /* its first process; 0 = not looked for yet */
        char name[];
};

/* unit.c */

/* Returns the unit of this name, or NULL. */
Checked *checked_find(const Checker *checker, const char *name);

/* systemd has reported the states of a service, which may have no check. */
void checked_on_states(Checker *checker, const char *name, const char *active, const char *sub);

/* Take what these properties of the service say about its main process. */
void checked_read_main(Checked *unit, sd_bus_message *properties);

/* Its result file was written, perhaps by fleetd to ask for a new probe. */
void checked_on_result(Checked *unit);

/* network.c */

/* Begin a probe. */
void network_begin(Checked *unit);

/* End it, because its time is over. */
void network_expire(Checked *unit, uint64_t waited_ms);

/* command.c */

/* Write the companion's file, from the answer to GetAll for the unit. Returns 0, or a negative errno
 * with a message. */
int command_prepare(Checked *unit, sd_bus_message *properties, Diag *diag);

/* Begin a probe. */
void command_begin(Checked *unit);

/* End it, because its time is over. Returns false, and does nothing, if it is systemd that is late. */
bool command_expire(Checked *unit, uint64_t waited_ms);

/* End it without an outcome. */
void command_kill(Checked *unit);

/* Properties of the unit's companion have changed; a job of it has ended. */
void command_on_properties(Checked *unit, sd_bus_message *signal);
void command_on_job(Checked *unit, uint32_t id, const char *result);

/* probe.c */

/* Close the descriptor, free the buffer, and take this step. */
void probe_close(Probe *probe, ProbeStep next);

/* Read once, into the buffer while it has room. Returns the number of bytes, or a negative errno. */
ssize_t probe_read(Probe *probe);

/* Make a result's text of this part of the buffer, which it changes. The unit's secrets are masked. */
void probe_quote(Checked *unit, size_t offset, size_t n_bytes, char ret_text[CHECK_TEXT_BYTES]);

/* Report the outcome with this text, which may have any bytes. */
void probe_report(Checked *unit, ProbeOutcome outcome, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* Call a method of systemd's manager for a unit, with one more text. Cancels the call in `slot`.
 * Returns 0 or a negative errno. */
int probe_call(Checked *unit, sd_bus_slot **slot, const char *method, const char *name,
               const char *mode, sd_bus_message_handler_t fn);

/* process.c */

/* The letter of a process's state, such as 'T' for stopped; '\0' if there is no such process. */
char process_state(pid_t pid);

/* A child of the process; 0 if it has none. Reads all of /proc. */
pid_t process_find_child(pid_t parent);

/* Kill the processes that descend from those of a service but are outside its control group, as a
 * command in a container is. Returns whether there were any. Reads all of /proc. */
bool process_kill_escaped(const char *service);

/* main.c and after.c */

/* Connect to systemd's private socket, which gets all signals and needs no message bus. Returns 0 or
 * more, or a negative errno; the caller unrefs the bus in any case. */
int checker_connect(const char *runtime, sd_bus **ret_bus);

/* Block until the check of the unit has passed, or its start has failed. Returns the exit status. */
int after_run(const Checker *checker, const char *runtime, const char *name);
