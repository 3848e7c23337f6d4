/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The inside of the systemd backend. Its files are in layers, and each calls only into its own layer
 * and those below. To continue above, a step takes a function from its caller. This header has the
 * structures and the lowest layer, state.h the next, and steps.h those above.
 *
 *   connection   systemd.c   construction, connecting, adopting units; dispatches operations
 *                signal.c    systemd's signals
 *   operations   load.c, start.c, stop.c, reload-unit.c, quadlet.c
 *                manager.c   requests that concern no unit
 *   steps        probe.c     what is there under a unit's name, and whether it is current
 *                slices.c    picking sub-slices
 *                stage.c     calls that operations share
 *                job.c       systemd's jobs; helper.c runs fleet-quadlet in one
 *                forget.c    unloading a unit that others keep in systemd's memory
 *                proof.c     whether the program of a started service runs
 *                why.c       explaining a failure
 *   state        refresh.c   reading the states of units; outcome.c adds how a oneshot service ended
 *                files.c     unit files changed by others
 *                facts.c     how runs have ended, and when timers fire
 *                checks.c    health checks
 *                data.c      the check of local data
 *                names.c     the names of units, and keeping their resolver running
 *                after.c     After= a unit whose check systemd does not wait for
 *                barrier.c   delaying starts and stops that systemd has a job for
 *                relations.c reading which units depend on which
 *                conflicts.c which run a start would end
 *                timer.c     the stamps of timers, and keeping them from firing because of a reload
 *   calls        call.c      sending calls, and what their errors mean
 */

#include <limits.h>
#include <systemd/sd-bus.h>

#include "lib/base/address.h"
#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"
#include "lib/host/backend.h"
#include "lib/host/bus/bus-glue.h"
#include "lib/host/bus/bus-read.h"
#include "lib/host/bus/intern.h"
#include "lib/host/files/directory-watch.h"
#include "lib/host/files/links.h"
#include "lib/host/files/unit-directory.h"
#include "lib/host/systemd/systemd.h"

/* fleet-quadlet runs in a transient unit whose name is this prefix plus that of the service. */
static const char systemd_helper_prefix[] = "fleet-quadlet-";

enum {
        SYSTEMD_CALLS_MAX = 96,     /* single calls in flight; dbus-daemon(1) allows 128 */
        SYSTEMD_BUS_JOBS_MAX = 256, /* jobs in progress over a message bus; see job.c */
        SYSTEMD_BATCH_MAX = 512,    /* operations, or units, that share one call */
        SYSTEMD_EARLY_JOBS = 4,     /* job results kept per operation until a reply names its job */
};

/* systemd does not answer while it reloads: 45 s with 5,000 units (measured on 252). A call
 * may wait for one reload, and a reload for another. */
constexpr uint64_t SYSTEMD_CALL_TIMEOUT_US = 90 * US_PER_S;
constexpr uint64_t SYSTEMD_RELOAD_TIMEOUT_US = 300 * US_PER_S;

typedef struct HostSystemd HostSystemd;
typedef struct SystemdBatch SystemdBatch;
typedef struct SystemdChecks SystemdChecks;
typedef struct SystemdConflicts SystemdConflicts;
typedef struct SystemdData SystemdData;
typedef struct SystemdOp SystemdOp;
typedef struct SystemdReading SystemdReading;

/* The state of the connection. */
typedef enum SystemdConnection {
        SYSTEMD_CONNECTION_DOWN,      /* none; a timer will reconnect */
        SYSTEMD_CONNECTION_OPENING,   /* Subscribe is in progress */
        SYSTEMD_CONNECTION_RELOADING, /* doing a reload that an earlier daemon left undone */
        SYSTEMD_CONNECTION_SYNCING,   /* reading the states */
        SYSTEMD_CONNECTION_RELINKING, /* linking files that systemd cannot find */
        SYSTEMD_CONNECTION_RESYNCING, /* reading the states of the relinked units */
        SYSTEMD_CONNECTION_READY,
} SystemdConnection;

/* The calls that operations share. */
typedef enum SystemdStageId {
        SYSTEMD_STAGE_DISABLE, /* DisableUnitFiles */
        SYSTEMD_STAGE_LINK,    /* LinkUnitFiles */
        SYSTEMD_STAGE_ENABLE,  /* EnableUnitFiles */
        SYSTEMD_STAGE_RELOAD,  /* Reload */
        _SYSTEMD_STAGE_MAX,
} SystemdStageId;

/* How an operation continues after a step. `error` is NULL if there is none; `result` is that of a
 * job, such as "done". */
typedef void (*SystemdThen)(SystemdOp *op);
typedef void (*SystemdOnReply)(SystemdOp *op, sd_bus_message *reply);
typedef void (*SystemdOnStage)(SystemdOp *op, SystemdStageId id, const sd_bus_error *error);
typedef void (*SystemdOnJob)(SystemdOp *op, const char *result);

/* Creates the call of an operation. Returns a negative errno on failure, which ends the operation. */
typedef int (*SystemdCompose)(SystemdOp *op, sd_bus_message **ret_call);

/* Gets the answer to a SystemdCall, even an error reply. Not called if the connection was lost. */
typedef void (*SystemdOnAnswer)(HostSystemd *host, sd_bus_message *reply);

/* The place for one call in flight that belongs to no operation. */
typedef struct SystemdCall {
        HostSystemd *host; /* borrowed */
        sd_bus_slot *slot; /* owned; NULL while there is no call */
        SystemdOnAnswer on_answer;
} SystemdCall;

/* One kind of shared call: the operations that wait for the next call, and the call in flight. */
typedef struct SystemdStage {
        HostSystemd *host; /* borrowed */
        List pending;      /* SystemdOp.node */
        List running;      /* SystemdOp.node; those covered by the call in flight */
        sd_bus_slot *slot; /* owned; the call in flight, or NULL */
        size_t n_sent;     /* number of operations in the call in flight */
        uint64_t covers;   /* HostSystemd.n_changes when that call was made */
        bool is_wanted;    /* a reload is due even if no operation waits for it */
} SystemdStage;

/* A job that ended before we knew which operation it belonged to. */
typedef struct SystemdEarlyJob {
        uint32_t id;        /* 0 = none */
        const char *result; /* interned */
} SystemdEarlyJob;

/* The properties of a failed unit (org.freedesktop.systemd1.Service). */
typedef struct SystemdFailure {
        const char *job_result; /* interned; how the job ended */
        const char *result;     /* interned; Result, or NULL */
        int32_t exec_code;      /* ExecMainCode, a CLD_* of waitid(2) */
        int32_t exec_status;    /* ExecMainStatus: exit status or signal */
        bool is_after_job;      /* the job succeeded, and the unit failed a moment later */
} SystemdFailure;

/* An operation on systemd. */
struct SystemdOp {
        HostOp base;
        ListNode node;          /* in a stage, a batch, or a list of operations waiting to call */
        sd_bus_slot *slot;      /* owned; its own call in flight, or NULL */
        SystemdCompose compose; /* creates the call that it waits to send */
        const char *interface, *member; /* static; for systemd_op_ask() and systemd_op_get() */
        SystemdOnReply on_reply;
        SystemdOnStage on_stage;
        SystemdOnJob on_job;
        SystemdThen on_queued; /* called once systemd has queued the job; or NULL */
        SystemdThen then;      /* the next step after probe.c, forget.c, slices.c or barrier.c */
        SystemdBatch *batch;   /* its batch (barrier.c) until systemd has the job; or NULL */
        /* Called when the unit's states were read; NULL = not waiting for them. */
        void (*on_refreshed)(SystemdOp *op, const sd_bus_error *error);
        HashNode job;        /* in HostSystemd.jobs, by job_key */
        char job_key[12];    /* the job's ID in decimal; empty = none known */
        bool has_job_credit; /* counted in HostSystemd.n_jobs */
        bool is_job_asked;   /* waiting for the reply that names the job */
        bool is_enqueued;    /* the job was asked for by EnqueueUnitJob */
        SystemdEarlyJob early[SYSTEMD_EARLY_JOBS];
        unsigned n_early;        /* results stored in `early` so far; the oldest is overwritten */
        LoopTimer proof;         /* proof.c: when to check next */
        uint64_t proof_until_us; /* when to stop waiting for the program or its health check */
        uint32_t main_pid;       /* of the started service; 0 = not noted */
        bool is_late; /* at the last check, the process had not executed the program yet */
        SystemdFailure failure;
        char *reload_why;          /* owned; why the reload of the service has failed, or NULL */
        uint32_t n_auto_restarts;  /* the unit's count before a reload or the wait for its check */
        uint32_t n_check_restarts; /* restarts that fleet-health had requested before the reload */
        StrList aliases;           /* the aliases that the file being loaded gives the unit */
        StrList starters;          /* probe.c: the machine's units that start one of this name */
        size_t i_starter;          /* the next of these to ask about */
        ListNode alias_node;       /* in HostSystemd.alias_loads */
        char *old_text;            /* owned; the file as it was when the operation began, or NULL */
        size_t n_old_bytes;        /* of old_text */
        uint64_t old_changed_at;   /* SystemdUnit.changed_at before the load */
        unsigned n_reloads;        /* HostSystemd.n_reloads when the file was written */
        bool has_install;          /* the new file has [Install] */
        bool had_install;          /* the replaced file has [Install] */
        bool is_changing;          /* the file is missing or different */
        bool is_written;           /* this operation wrote the file */
        bool has_foreign_file;     /* someone else changed the file meanwhile */
        bool is_probing;           /* checking whether systemd has the unit loaded */
        bool was_known;            /* systemd had the unit in memory before the load */
        bool was_running;          /* the unit was not down when the stop began */
        bool stops_by_restart;     /* the unit is held, so a restart job is used to stop it */
        bool has_reloaded;         /* systemd has reloaded for this operation */
        bool needs_reload;         /* systemd has other content loaded under this name */
        bool is_alone;             /* a shared call failed, so it gets a call of its own */
        uint8_t n_misses;          /* how often systemd has not found the linked file */
};

/* A unit on systemd. */
typedef struct SystemdUnit {
        HostEntry base;
        ListNode refresh;      /* in HostSystemd.refresh_wanted or refresh_running */
        bool is_refresh_alone; /* a shared read failed, so it gets one of its own */
        bool is_relinked;      /* relinking it was tried on this connection */
        bool is_timer_kept;    /* timer.c has prepared this timer for the next reload */
        bool is_marker_new;    /* outcome.c has written its marker again, after a failure */
        bool has_sub_slice;    /* it has the drop-in that names a sub-slice (slices.c) */
        /* HostSystemd.n_changes when its file was changed, if systemd may have the old one loaded; 0
         * = no reload is needed for it. */
        uint64_t changed_at;
        char *own_hash; /* owned; hash to restore after others changed the file; else NULL */
} SystemdUnit;

/* The host. */
struct HostSystemd {
        Host base;                     /* the front-end's part */
        UnitDirectory directory;       /* the unit files */
        DirectoryWatch files;          /* reports changes to them */
        char *link_directory;          /* owned; where systemd keeps its runtime links, or NULL */
        uint64_t link_stamp_us;        /* for links_stamp() */
        const char *files_directory;   /* owned; see HostSystemdOptions */
        const char *quadlet_directory; /* owned; see HostSystemdOptions */
        const char *guard_path;        /* owned; or NULL */
        const char *checks_directory;  /* owned; or NULL */
        SystemdChecks *checks;         /* owned; NULL while no unit has a health check */
        const char *data_directory;    /* owned; or NULL */
        SystemdData *data;             /* owned; NULL until a unit has local data or an image */
        char address[ADDRESS_BYTES];   /* this machine's, for health checks; may be empty */
        bool use_user_manager;
        bool has_names; /* see HostSystemdOptions */
        int given_fd;   /* owned; HostSystemdOptions.bus_fd, or -1 once it is used */
        bool is_given;  /* the connection was passed in, so reconnecting is impossible */
        Intern intern;  /* the names of states and results */

        SystemdConnection connection; /* changed only by systemd.c */
        bool is_adopted;              /* the units found at startup have been reported */
        bool relinks_alone; /* linking several files in one call failed: link them one by one */
        sd_bus *bus;        /* owned; NULL while down */
        BusGlue glue;
        bool lacks_enqueue;     /* systemd has EnqueueUnitJob only since version 242 */
        bool is_bus;            /* `bus` is a connection to a message bus */
        SystemdCall setup_call; /* sets up the connection */
        unsigned candidate;     /* which address of systemd to try next: private socket or bus */
        unsigned n_attempts;    /* attempts to connect since the host was last ready */
        LoopTimer retry;        /* connects again, later */
        LoopDeferred reconnect; /* connects, or drops a broken connection */

        SystemdCall end_call, jobs_call, ping_call, reboot_call; /* manager.c */
        uint64_t waiting_stops; /* manager.c: digest of the stop jobs that were last seen blocked */

        HashMap holds;          /* Hold.node (barrier.c), by the name of the unit */
        HashMap file_holds;     /* the same, for units that await their files (next-files.c) */
        SystemdCall holds_call; /* lists the barriers after connecting */
        List to_batch;          /* SystemdOp.node; starts and stops that begin in the next flush */
        List batches;           /* SystemdBatch.node; those that wait for a barrier to start */
        List late_batches;      /* the same; their starts begin in the next flush */

        SystemdReading *reading;     /* owned; NULL while relations.c has nothing to read */
        SystemdConflicts *conflicts; /* owned; NULL while conflicts.c has no query */

        SystemdCall timer_call; /* timer.c */
        char *timer_name;       /* owned; the timer that `timer_call` asks about, or NULL */
        uint64_t startup_us;    /* when systemd started, on the monotonic clock; 0 = not asked */

        LoopTimer resolver_timer;  /* names.c: starts the resolver if it is needed */
        unsigned n_resolver_tries; /* attempts to start the resolver since it last ran */

        sd_bus_message *own_signal; /* owned; last signal with type-specific properties, or NULL */
        StrList unchecked;          /* units whose facts must be read, starting at the end */
        SystemdCall facts_call;     /* facts.c */
        bool are_facts_checked;     /* each unit with `awaits_facts` is in `unchecked` */

        uint64_t quiet_at_us;   /* until then, others may still be changing files (files.c) */
        uint64_t reload_by_us;  /* when the reload stops waiting for files; 0 = none waits */
        LoopTimer reload_timer; /* checks the files again */
        LoopTimer reload_retry; /* see systemd_reload_later() */

        LoopDeferred flush; /* sends waiting calls */
        SystemdStage stages[_SYSTEMD_STAGE_MAX];
        List calls;           /* SystemdOp.node; those waiting to call */
        unsigned n_calls;     /* single calls in flight */
        unsigned n_probing;   /* loads that will need a link soon */
        uint64_t n_changes;   /* number of file changes that need a reload */
        unsigned n_reloads;   /* reloads of systemd so far, whoever asked for them */
        List alias_loads;     /* SystemdOp.alias_node; loads whose alias links may not exist yet */
        HashMap jobs;         /* SystemdOp.job */
        unsigned n_jobs;      /* operations that have a job or are requesting one */
        List job_waiters;     /* SystemdOp.node; those that may not request a job yet */
        List refresh_wanted;  /* SystemdUnit.refresh */
        List refresh_running; /* SystemdUnit.refresh */
        size_t n_refreshing;  /* number of units in the read in flight */
        SystemdCall refresh_call;                /* the ListUnitsByNames call in flight */
        void (*on_refreshed)(HostSystemd *host); /* called when all wanted states are read */
};

/* Returns where the links of a unit are; it borrows from both arguments. */
static inline UnitLinks systemd_links(const HostSystemd *host, const char *name) {
        return (UnitLinks){ &host->directory, host->link_directory, name };
}

/* Returns the backend of a host, or of an operation that has not ended. */
static inline HostSystemd *systemd_of(const Host *base) {
        return container_of(base, HostSystemd, base);
}
static inline HostSystemd *systemd_of_op(const SystemdOp *op) {
        return systemd_of(op->base.request->host);
}

/* Returns the unit of an operation that has not ended, or NULL. */
static inline SystemdUnit *systemd_op_unit(const SystemdOp *op) {
        return container_of_optional(
                host_entry_find(op->base.request->host, host_op_name(&op->base)), SystemdUnit,
                base);
}

/* Returns the operation of this unit name that has begun, or NULL. */
static inline SystemdOp *systemd_op_find(const HostSystemd *host, const char *name) {
        return container_of_optional(host_op_find(&host->base, name), SystemdOp, base);
}

/* Has the unit stopped or failed? */
static inline bool systemd_unit_is_down(const HostUnit *unit) {
        return STREQ_ANY(unit->active, "inactive", "failed");
}

/* Is it a unit that nearly all others need? Following its dependencies would take many calls. */
static inline bool systemd_name_is_basic(const char *name) {
        return streq(name, "sysinit.target") || streq(name, "-.mount") ||
               streq_optional(strrchr(name, '.'), ".slice");
}

/* Does this result of a job mean success? */
static inline bool systemd_job_succeeded(const char *result) {
        return streq(result, "done") || streq(result, "skipped");
}

/* call.c */

/* Create a call to a method of the manager, with arguments as for sd_bus_message_append(3). This and
 * the following functions return a negative errno on failure. */
[[nodiscard]] int systemd_manager_call(HostSystemd *host, sd_bus_message **ret_call,
                                       const char *member, const char *types, ...);

/* Create a call that gets a property of the object at `path`, or of the unit `name`. If `property` is
 * NULL, the call gets all properties of the interface. The interface "" stands for all interfaces. */
[[nodiscard]] int systemd_property_call(HostSystemd *host, sd_bus_message **ret_call,
                                        const char *path, const char *interface,
                                        const char *property);
[[nodiscard]] int systemd_unit_call(HostSystemd *host, sd_bus_message **ret_call, const char *name,
                                    const char *interface, const char *property);

/* Send a call at once; `call` must be free. A timeout of 0 is the default of sd-bus. */
[[nodiscard]] int systemd_call_send(HostSystemd *host, SystemdCall *call, sd_bus_message *message,
                                    uint64_t timeout_us, SystemdOnAnswer on_answer);

/* Stop waiting for the answer, if there is a call in flight. */
void systemd_call_drop(SystemdCall *call);

/* Append the path of a unit's file to a call. Returns 0 or a negative errno. */
[[nodiscard]] int systemd_append_path(HostSystemd *host, sd_bus_message *call, const char *name);

/* Did sd-bus generate this reply because the connection ended? Then ignore it: the loss is handled
 * in one place. */
bool systemd_reply_is_void(HostSystemd *host);

/* The connection is unusable: drop it in the next turn. May be called from anywhere. */
void systemd_disconnect(HostSystemd *host);

/* Queue a call. `on_reply` also gets error replies, but not those of a lost connection. */
void systemd_op_call(SystemdOp *op, SystemdCompose compose, SystemdOnReply on_reply);

/* Like systemd_op_call(), for a method of the manager that takes only the unit's name. */
void systemd_op_ask(SystemdOp *op, const char *member, SystemdOnReply on_reply);

/* Like systemd_op_call(), to get a property of the unit, or all if `property` is NULL. `interface` NULL
 * means the interface of the unit's type, and "" all interfaces. */
void systemd_op_get(SystemdOp *op, const char *interface, const char *property,
                    SystemdOnReply on_reply);

/* Send waiting calls. */
void systemd_calls_flush(HostSystemd *host);

/* Stop counting the operation in HostSystemd.n_probing. */
void systemd_op_stop_probing(SystemdOp *op);

/* Drop everything that refers to an operation. */
void systemd_op_abandon(SystemdOp *op);

/* Did the call time out? Takes NULL. */
bool systemd_error_is_timeout(const sd_bus_error *error);

/* Is the error temporary, for lack of disk space, memory or descriptors? The first function takes a
 * negative errno. */
bool systemd_errno_is_lack(int error);
bool systemd_error_is_lack(const sd_bus_error *error);

/* End an operation because of an error reply: with -ETIMEDOUT if the call timed out, else with
 * `status` and systemd's message. */
void systemd_op_end_by_error(SystemdOp *op, int status, const char *what,
                             const sd_bus_error *error);

/* End an operation because of a local error, such as a call that could not be sent. */
void systemd_op_end_by_errno(SystemdOp *op, int error);
