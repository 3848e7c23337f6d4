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

enum { PROBE_BUFFER_BYTES = 2048 /* how much of a reply or of a command's output is kept */ };

typedef struct Checked Checked;

/* The state of the whole program. */
typedef struct Checker {
        Loop *loop;
        sd_bus *bus;
        BusGlue glue;
        char *runtime;          /* fleetd's runtime directory */
        char *directory;        /* the folder of checks in `runtime` */
        char *link_directory;   /* systemd's runtime unit directory, such as /run/systemd/system */
        DirectoryWatch results; /* watches the result files in `directory` */
        HashMap units;          /* Checked.node */
} Checker;

/* How a probe has ended. */
typedef enum ProbeOutcome {
        PROBE_PASSED,
        PROBE_FAILED,
        PROBE_TIMED_OUT,
        PROBE_VOID, /* the checker itself has failed, which says nothing about the unit */
} ProbeOutcome;

/* What a probe waits for. */
typedef enum ProbeStep {
        PROBE_IDLE,
        PROBE_CONNECTING,
        PROBE_CONNECTING_LOOPBACK,  /* 127.0.0.1, after the machine's address has failed */
        PROBE_CONNECTING_LOOPBACK6, /* ::1, after 127.0.0.1 has failed too */
        PROBE_READING,
        PROBE_DRAINING, /* already reported; reads the rest, as servers log an early close */
        PROBE_RUNNING,  /* systemd's job for the command */
        PROBE_KILLING,  /* the probe has ended, but its command is still being killed */
} ProbeStep;

/* One run of a check. A unit has one at a time. */
typedef struct Probe {
        ProbeStep step;
        /* Called once with the outcome, perhaps before network_begin() or command_begin() returns. */
        void (*done)(Checked *unit, ProbeOutcome outcome, const char *text);
        LoopIo io;
        int fd;                           /* owned; the socket or the FIFO; or -1 */
        char *buffer;                     /* owned; PROBE_BUFFER_BYTES, once something was read */
        size_t n_bytes;                   /* the number of bytes in `buffer` */
        Address address;                  /* the first address that the probe tries */
        int error;                        /* the errno of the connection to `address` */
        char redirect[DOMAIN_HOST_BYTES]; /* the host name of its second request, or empty */
        sd_bus_slot *slot;                /* owned; the probe's pending D-Bus call, or NULL */
        uint32_t job;                     /* systemd's job for the command; 0 = none known */
        pid_t pid;                        /* the command's PID; 0 = it has not started */
        uint64_t forked_us;
        int32_t exit_code; /* a CLD_* of waitid(2); 0 = it has not ended */
        int32_t exit_status;
} Probe;

/* The state of the unit in systemd, as far as it matters for the check. */
typedef enum UnitPhase {
        UNIT_DOWN,     /* inactive or failed */
        UNIT_CHANGING, /* it is stopping, or its start has not reached ExecStartPost= */
        UNIT_FALLEN,   /* it has ended, and waits for RestartSec= */
        UNIT_PAUSED,   /* in ExecCondition=, where fleet-await can delay the start */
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
        RateLimit texts;     /* limits result writes in which only the text changes */
        Probe probe;
        LoopTimer timer;   /* starts the next probe, times out this one, or frees this object */
        uint64_t due_us;   /* when `timer` is due */
        uint64_t began_us; /* when the last probe began */
        uint64_t start_us; /* when the unit last started or reloaded, or its result was reset */
        sd_bus_slot *slot; /* owned; the call in flight, or NULL */
        char invocation[SD_ID128_STRING_MAX]; /* empty until systemd sends the unit's properties */
        bool has_modes;                       /* see companion_print() */
        uint64_t start_timeout_us;
        pid_t main_pid;
        bool has_main_ended;
        bool outlives_main;  /* ExitType=cgroup */
        pid_t container_pid; /* the container's first process; 0 = not looked for yet */
        char name[];
};

/* unit.c */

/* Returns the unit of this name, or NULL. */
Checked *checked_find(const Checker *checker, const char *name);

/* Handle the states that systemd has reported for a service. It may be a service without a check. */
void checked_on_states(Checker *checker, const char *name, const char *active, const char *sub);

/* Update `main_pid` and `has_main_ended` from the service's D-Bus properties. */
void checked_read_main(Checked *unit, sd_bus_message *properties);

/* Handle a write to the unit's result file, by which fleetd may ask for a new probe. */
void checked_on_result(Checked *unit);

/* network.c */

/* Begin a probe. */
void network_begin(Checked *unit);

/* End the probe because it has timed out. */
void network_expire(Checked *unit, uint64_t waited_ms);

/* command.c */

/* Write the companion's file, from the answer to GetAll for the unit. Returns 0, or a negative errno
 * with a message. */
[[nodiscard]] int command_prepare(Checked *unit, sd_bus_message *properties, Diag *diag);

/* Begin a probe. */
void command_begin(Checked *unit);

/* End the probe as timed out. Returns false, and does nothing, if the delay is systemd's fault. */
bool command_expire(Checked *unit, uint64_t waited_ms);

/* Kill the command, and end the probe without an outcome. */
void command_kill(Checked *unit);

/* Handle systemd's signals about the companion: its properties have changed, or its job has ended. */
void command_on_properties(Checked *unit, sd_bus_message *signal);
void command_on_job(Checked *unit, uint32_t id, const char *result);

/* probe.c */

/* Close the descriptor, free the buffer, and set the probe's step to `next`. */
void probe_close(Probe *probe, ProbeStep next);

/* Read once, into the buffer while it has room. Returns the number of bytes, or a negative errno. */
ssize_t probe_read(Probe *probe);

/* Turn this part of the probe's buffer into a result text, masking secrets. Modifies the buffer. */
void probe_quote(Checked *unit, size_t offset, size_t n_bytes, char ret_text[CHECK_TEXT_BYTES]);

/* Pass the outcome to Probe.done. The text is sanitised first, so it may contain any bytes. */
void probe_report(Checked *unit, ProbeOutcome outcome, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* Call a method of systemd's manager with the arguments `name` and `mode`. Cancels a pending call in
 * `slot`. Returns 0 or a negative errno. */
[[nodiscard]] int probe_call(Checked *unit, sd_bus_slot **slot, const char *method,
                             const char *name, const char *mode, sd_bus_message_handler_t fn);

/* process.c */

/* The letter of a process's state, such as 'T' for stopped; '\0' if there is no such process. */
char process_state(pid_t pid);

/* A child of the process; 0 if it has none. Reads all of /proc. */
pid_t process_find_child(pid_t parent);

/* Kill the processes that descend from those of a service but are outside its control group, as a
 * command in a container is. Returns whether there were any. Reads all of /proc. */
bool process_kill_escaped(const char *service);

/* container.c */

enum { CONTAINER_EXIT_UNKNOWN = 125 /* podman's own status for its errors */ };

/* Run the health command of the container `name` once, and return the exit status. `podman` is the
 * program and its global options, and ends with NULL. With `is_awaited`, podman learns of a pass. */
[[nodiscard]] int container_run(const char *name, char *const *podman, bool is_awaited);

/* main.c and after.c */

/* Connect to systemd's private socket, which gets all signals and needs no message bus. Returns 0 or
 * more, or a negative errno; the caller unrefs the bus in any case. */
[[nodiscard]] int checker_connect(const char *runtime, sd_bus **ret_bus);

/* Block until the check of the unit has passed, or its start has failed. Returns the exit status. */
[[nodiscard]] int after_run(const Checker *checker, const char *runtime, const char *name);
