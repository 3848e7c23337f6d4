/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a backend of the host provides, and what the front-end (host.c) does for all backends. Only
 * lib/host includes this.
 *
 * The front-end turns each request into an operation, begins one operation per unit name at a time,
 * in the order of the requests, and ends them. It owns the map of units and calls the listener. A
 * backend only carries out operations that have begun.
 */

#include "lib/host/files/data.h"
#include "lib/host/host.h"

typedef struct HostOp HostOp;
typedef struct HostEntry HostEntry;
typedef struct HostQueue HostQueue;

/* What a request asks for. */
typedef enum HostVerb {
        HOST_VERB_LOAD,
        HOST_VERB_START,
        HOST_VERB_RESTART,
        HOST_VERB_STOP,
        HOST_VERB_UNLOAD,
        HOST_VERB_PREPARE,
        HOST_VERB_RELOAD, /* the backend changes it to HOST_VERB_LOAD after the unit's reload */
} HostVerb;

/* A request in progress; the first member of the backend's own structure. */
struct HostOp {
        HostRequest *request; /* borrowed from the caller */
        HostVerb verb;
        bool has_begun;    /* it was passed to the backend */
        bool has_run;      /* for a start or restart: the unit began to run during it */
        bool is_forced;    /* by host_unit_force_stop() or host_force_unload() */
        HostQueue *queue;  /* borrowed; NULL once the operation has ended */
        ListNode node;     /* in the queue of its unit */
        ListNode ready;    /* in Host.ready: begins in the next turn */
        char *origin;      /* owned; the Quadlet unit's name, like web.container; else NULL */
        char *text;        /* owned; the unit file to load, the sources to prepare, or NULL */
        size_t n_bytes;    /* of `text` */
        uint64_t began_us; /* loop_now_us() when it was passed to the backend */
        int status;        /* the operation's result */
        char *why;         /* owned; why it failed, or NULL */
};

/* The operations of one unit name; exists only while it has any. */
struct HostQueue {
        HashNode node; /* first; in the host's queues, by the name of the unit */
        List ops;      /* HostOp.node; the first has begun, or is about to */
};

/* A unit in the host's map; the first member of a backend's own structure. */
struct HostEntry {
        HostUnit unit;
        ListNode changed; /* in Host.changed: to be reported */
};

/* The backend's functions. Its structures for an operation and for a unit start with HostOp and
 * HostEntry, and are zeroed when created. */
typedef struct HostVtable {
        size_t op_bytes;    /* size of its operations */
        size_t entry_bytes; /* size of its units */

        /* See host_start(). */
        int (*start)(Host *host);

        /* Carry out an operation, and call host_op_end() for it, now or later. */
        void (*begin)(Host *host, HostOp *op);

        /* An operation that has begun is ended early: drop everything that refers to it. */
        void (*abandon)(Host *host, HostOp *op);

        /* The operation is about to be freed: free what the backend added to it. */
        void (*release)(Host *host, HostOp *op);

        /* The unit is removed from the host's map: remove it from the backend's lists too. */
        void (*forget)(Host *host, HostEntry *unit);

        /* Return the text of a unit's file, which the caller frees. Errors as host_read(). */
        int (*read)(const Host *host, const char *name, char **ret_text, size_t *ret_n_bytes);

        /* See host_attach(). */
        int (*attach)(Host *host, const char *name, const char *hash, const void *data,
                      size_t n_bytes);

        /* The folder of attached files, beside which secrets are kept; borrowed, or NULL. The function
         * is NULL if the backend has no files. */
        const char *(*files_directory)(const Host *host);

        /* See host_hold(), host_is_held() and host_release(). NULL if the backend has no holds. */
        void (*hold)(Host *host, const char *name);
        bool (*is_held)(const Host *host, const char *name);
        void (*release_hold)(Host *host, const char *name, HostRelease how);

        /* See host_find_conflict() and host_cancel_query(). NULL if units have no conflicts. */
        int (*find_conflict)(Host *host, HostConflictQuery *query);
        void (*cancel_query)(Host *host, HostConflictQuery *query);

        /* See host_skip_starts(). May be NULL. */
        void (*skip_starts)(Host *host, const char *name, bool skips);

        /* See host_await_finish(). May be NULL. */
        void (*await_finish)(Host *host, const char *name);

        /* See host_expect_data(); and the text of a message of lib/host/files/data.h, or NULL. Both
         * are NULL if the backend has no disks. */
        int (*expect_data)(Host *host, const char *name, DataExpectation expected);
        const char *(*data_message)(const Host *host, const char *name, const char *suffix);

        /* See host_tell_image(); NULL if the backend runs no containers. */
        int (*tell_image)(Host *host, const char *name, const char *known);

        /* See host_guard_until() and host_guarded_until_us(). */
        int (*guard_until)(Host *host, uint64_t until_us);
        uint64_t (*guarded_until_us)(const Host *host);

        /* See host_unit_address(). */
        int (*address)(const Host *host, const char *name, char ret_address[INET6_ADDRSTRLEN]);

        /* See host_unit_networks(), _bridge() and host_set_domain_check(). Each may be NULL. */
        int (*networks)(const Host *host, const char *name, StrList *lines);
        int (*bridge)(const Host *host, const char *name, Forwards *ret_forwards);
        int (*set_domain_check)(Host *host, const char *name, bool is_on);

        /* See host_resolve_alias(). NULL if units have no aliases. */
        char *(*resolve_alias)(const Host *host, const char *name);

        /* See host_check_reason(). Only called for a unit whose check is failing. */
        const char *(*check_reason)(const Host *host, const char *name);

        /* See host_check_last_failure(), host_renew_check() and host_find_listener(). Each is NULL
         * if the backend does not support it. */
        char *(*last_failure)(const Host *host, const char *name);
        void (*renew_check)(Host *host, const char *name);
        HostListening (*find_listener)(const Host *host, int family, uint16_t port, bool is_udp);

        /* See host_find_inner_listener(). May be NULL. */
        HostListening (*find_inner_listener)(const Host *host, const char *name, uint16_t port);

        /* See host_check_facts(). NULL if the backend cannot find out. */
        void (*check_facts)(Host *host);

        /* See host_stamp_us() and host_set_stamp(). */
        uint64_t (*stamp_us)(const Host *host, const char *name);
        int (*set_stamp)(Host *host, const char *name, uint64_t wall_us);

        /* Find out why this process is being terminated, and call host_end_is(), now or later. */
        void (*ask_end)(Host *host);

        /* See host_set_stop_timeout(). May be NULL. */
        int (*set_stop_timeout)(Host *host, uint64_t timeout_us);

        /* See host_unblock_stops(). May be NULL. */
        void (*unblock_stops)(Host *host);

        /* Could a unit file be written now? Returns 0 or a negative errno. May be NULL. */
        int (*check_writable)(Host *host);

        /* Ping the service manager, and update Host.pinged_us. NULL if the manager cannot hang. */
        void (*ping)(Host *host);

        /* Ask for a reboot, and call Host.reboot_refused later if it is refused. Returns as
         * host_reboot(). Only called with Host.owns_machine. */
        int (*reboot)(Host *host);

        /* Disconnect from the service manager. Every operation was abandoned before. */
        void (*close)(Host *host);

        /* Free the backend's structure; the front-end has released its part. */
        void (*free)(Host *host);
} HostVtable;

/* The head of every backend's object. */
struct Host {
        const HostVtable *vtable;
        Loop *loop; /* borrowed */
        HostListener listener;
        HashMap units;                               /* HostUnit.node */
        HashMap origins;                             /* HostOrigin.unit.node */
        HashMap queues;                              /* HostQueue.node */
        List ready;                                  /* HostOp.ready */
        List changed;                                /* HostEntry.changed */
        LoopDeferred begin;                          /* begins the operations in `ready` */
        LoopDeferred report;                         /* reports changes */
        LoopDeferred finish;                         /* calls `closed` */
        LoopDeferred answer;                         /* calls `on_end` */
        HostEnd end;                                 /* the answer for on_end */
        void (*on_end)(HostEnd end, void *userdata); /* NULL = no question pending */
        void *end_userdata;
        void (*reboot_refused)(const char *why, void *userdata);
        void *reboot_userdata;
        HostHealth health;        /* result of the last host_check_health() */
        bool was_ready;           /* some host_check_health() has found the host ready */
        uint64_t unready_us;      /* since when the host is not ready (health.c); 0 = it is ready */
        uint64_t pinged_us;       /* when the unanswered ping was sent; 0 = there is none */
        uint64_t n_auto_restarts; /* automatic restarts of all units so far */
        size_t n_pending;         /* requests whose callback has not run */
        bool owns_machine;        /* the service manager is the system's, not a user's */
        bool is_started;          /* host_start() was called */
        bool is_closing;          /* host_close() was called */
        bool is_ready;            /* as the backend reported last */
        bool is_ready_reported;   /* as last reported to the listener */
        const char *lost_why;     /* static; why the host is no longer ready, or NULL */
        char *resolver_fault;     /* owned by the backend; see host_resolver_fault() */
        void (*closed)(void *userdata);
        void *closed_userdata;
};

/* Set up the front-end's part. `host` is zeroed memory of the backend. */
void host_init(Host *host, Loop *loop, const HostVtable *vtable);

/* Returns the unit name of an operation that has not ended. Borrowed from its queue. */
const char *host_op_name(const HostOp *op);

/* Like host_op_name(), but as users know it: web.container rather than web.service. */
static inline const char *host_op_user_name(const HostOp *op) {
        return op->origin ?: host_op_name(op);
}

/* End an operation: its request's callback runs in the next turn, and the next operation of the
 * unit begins. `format` (printf(3)) gives the reason; NULL if status is 0. */
void host_op_end(HostOp *op, int status, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* Returns the operation of this unit name that has begun, or NULL. */
HostOp *host_op_find(const Host *host, const char *name);

/* Abandon and end all operations. */
void host_end_all(Host *host, int status, const char *why);

/* Returns the entry of this name, or NULL. */
HostEntry *host_entry_find(const Host *host, const char *name);

/* Returns the HostUnit of the entry with this name, or NULL. */
const HostUnit *host_entry_unit(const Host *host, const char *name);

/* Add a unit with no known state to the map, without reporting it. Returns 0, -ENOMEM, or -EEXIST
 * if the map has one of this name. */
[[nodiscard]] int host_entry_add(Host *host, const char *name, HostEntry **ret_entry);

/* Note that a job of the unit was cancelled, whoever had requested the job. Unknown names are ignored.
 * Call this before setting the states that result from the cancellation. */
void host_note_cancelled_job(Host *host, const char *name);

/* Set the unit's states, which must be interned; NULL keeps one as it is. If any changes, the unit
 * is reported. */
void host_entry_set_states(Host *host, HostEntry *entry, const char *load, const char *active,
                           const char *sub);

/* Move `relations` into the unit, leaving them empty. Reports the unit if they have changed. */
void host_entry_set_relations(Host *host, HostEntry *entry, HostRelations *relations);

/* The unit has changed: report it in the next turn. */
void host_entry_changed(Host *host, HostEntry *entry);

/* The unit has vanished: remove it from the map, report that, and free it. */
void host_entry_remove(Host *host, HostEntry *entry);

/* Answer a pending host_ask_end(). */
void host_end_is(Host *host, HostEnd end);

/* Set whether the service manager is connected and every state known; if not, `why` (static) says why.
 * The listener hears of changed units first, and of none while the host is not ready. */
void host_set_ready(Host *host, bool is_ready, const char *why);

/* HostVtable.find_listener for this machine. It never blocks: the kernel's reply is ready as soon as
 * the request has been sent. */
HostListening listener_find(const Host *host, int family, uint16_t port, bool is_udp);

/* Where a TCP port listens in the network of a process, whose /proc/PID/net is `directory`. */
HostListening listener_find_in(const char *directory, uint16_t port);
