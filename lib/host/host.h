/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The host: the service manager of this machine. It knows the units that fleet gave it (files
 * in its units directory), carries out one request per unit at a time, and reports every change of
 * their states.
 *
 * Requests follow the contract of lib/loop/loop.h and end exactly once with 0, a HOST_E_* or a
 * negative errno: -ECANCELED (host_cancel(), or the host closes), -ENOTCONN (the connection to the
 * service manager was lost: whether it carried out the request is unknown; check the unit's state
 * once connected again), -ETIMEDOUT (no answer in time), -ENOMEM. The `why` of a failure is for
 * people, and quotes the service manager where possible.
 */

#include <netinet/in.h>
#include <stdint.h>

#include "lib/base/collections/hash-map.h"
#include "lib/base/collections/list.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/macro.h"
#include "lib/loop/loop.h"
#include "lib/unit/options/forward.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/unit-file.h"

typedef struct Host Host;
typedef struct HostFacts HostFacts;
typedef struct HostRequest HostRequest;
typedef struct HostUnit HostUnit;

/* Documented outcomes. */
enum {
        _HOST_E_OK,
        HOST_E_LOAD,    /* the file cannot be installed, or the manager cannot use it */
        HOST_E_JOB,     /* the job did not succeed: failed, timeout, dependency... */
        HOST_E_NO_UNIT, /* the host has no unit of this name */
        HOST_E_TAKEN,   /* the name or an alias is taken by another unit on this machine */
        HOST_E_LACK,    /* the machine lacks disk space, memory or descriptors; a later try may
                           succeed */
        _HOST_E_MAX,
};

/* Longest reason; longer texts are truncated. */
enum { HOST_WHY_MAX_BYTES = 1000 };

/* Called when a request ends. `why` is NULL if status is 0, else text that is borrowed until the
 * callback returns. */
typedef void (*HostDone)(HostRequest *request, int status, const char *why);

/* A request; embed it and zero it before the first use. */
struct HostRequest {
        HostDone done;
        /* Optional, and set by the caller. If the request queues a start that stops other units of the
         * host by Conflicts=, also indirectly, this is called before their stops are reported. It must
         * not cancel the request. */
        void (*on_conflict)(HostRequest *request, const StrList *stopped);
        /* Likewise: queue it after this turn's other starts, so that it wins any conflict. */
        bool goes_last;
        Host *host;              /* borrowed; NULL while idle */
        struct HostOp *op;       /* owned; NULL while idle */
        LoopDeferred completion; /* calls `done` */
};

/* The result of a unit's health check: HealthCheck=, or else a container's HealthCmd=. */
typedef enum HostCheck {
        HOST_CHECK_NONE,    /* the unit has no check */
        HOST_CHECK_UNKNOWN, /* there is no result yet, or the checker does not work */
        HOST_CHECK_PASSING,
        HOST_CHECK_FAILING, /* also during the restart that this causes, until the check passes */
        HOST_CHECK_PENDING, /* HealthCmd=, for which no start waits, has yet to pass in this run */
        HOST_CHECK_SPARED,  /* the same, in a run that began before fleet followed that check */
} HostCheck;

/* How a unit depends on other units of the host, according to the service manager. */
typedef enum HostRelation {
        HOST_NEEDS,   /* it is stopped or restarted whenever one of them is */
        HOST_AFTER,   /* it starts after them, and stops before them */
        HOST_BEFORE,  /* the reverse */
        HOST_UPHOLDS, /* while it runs, they are started again whenever they stop */
        _HOST_RELATION_MAX,
} HostRelation;

/* For each HostRelation, the related units' names, sorted and separated by spaces; or NULL. They are
 * read when the unit starts, so a relation to a unit loaded later is listed only by that later unit. */
typedef struct HostRelations {
        char *names[_HOST_RELATION_MAX];
} HostRelations;

/* A unit as the host sees it. Owned by the host, valid until the next change is reported. Strings
 * are interned or owned by the host, never NULL. */
struct HostUnit {
        HashNode node;      /* in the host's map of units, by name */
        char *name;         /* owned */
        const char *load;   /* LoadState; "" = unknown */
        const char *active; /* ActiveState; "" = unknown */
        const char *sub;    /* SubState; "" = unknown */
        /* Hash of the unit's file in the units directory; empty if that is missing or unreadable. */
        char hash[UNIT_HASH_BYTES];
        bool was_active;      /* it was seen active since it last began to start */
        bool was_interrupted; /* its latest start was cancelled, for example by a stop */
        bool has_timed_out;   /* a oneshot service that has failed by its own TimeoutStartSec= */
        /* A timer that stopped with the drop-in of systemd/timer.c, so a start by systemd would count
         * from the previous activation. Cleared by host_unit_start() or host_unit_restart(). */
        bool has_old_times;
        /* host_prepare() has generated a service that differs from the loaded one. */
        bool is_outdated : 1;
        HostCheck check : 3;
        bool is_hopeless : 1; /* its check is failing, and several restarts have not helped */
        /* host_unit_reload() was interrupted, and no load has followed. The running service may have
         * read other attached files than those that its unit file names. */
        bool is_reload_open : 1;
        bool needs_resolver : 1; /* it uses fleet's DNS names; see host_resolver_fault() */
        /* A oneshot service that has run successfully. It counts only after host_await_finish(). */
        bool has_finished : 1;
        bool is_gone : 1;      /* the unit has vanished, and is freed once that is reported */
        bool awaits_facts : 1; /* it may have changed unnoticed; see host_check_facts() */
        bool was_reported_inactive : 1; /* it was last reported as inactive before `awaits_facts` */
        bool was_stopped : 1;           /* a job has stopped it since it last ran, or is doing so */
        bool has_job : 1;           /* it is down or stopping, and has a job that may start it */
        bool lacked_need : 1;       /* its last job has failed because that of a needed unit did */
        bool is_restart_queued : 1; /* it is inactive after RestartSec=, and that job is the start */
        /* Its run has just ended, and it is not yet known whether an automatic restart follows. It is
         * reported again once that is known. */
        bool may_restart : 1;
        bool awaits_relations : 1; /* `relations` is about to be read again */
        bool knows_relations : 1;  /* they have been asked for since its last load */
        uint32_t n_auto_restarts;  /* restarts seen so far, by Restart= or for its health check */
        uint32_t since_s;          /* time of its last change of state; see facts.h */
        HostFacts *facts;          /* its other facts (facts.h); NULL if there are none */
        HostRelations *relations;  /* NULL if it has none */
};

/* The names of the units that have this relation to `unit`, or NULL. Takes NULL. */
static inline const char *host_unit_related(const HostUnit *unit, HostRelation relation) {
        return unit && unit->relations ? unit->relations->names[relation] : NULL;
}

/* Has the unit ended, and is the service manager about to start it again (Restart=)? */
bool host_unit_is_restarting(const HostUnit *unit);

/* Callbacks, called from the loop only. */
typedef struct HostListener {
        /* A unit appeared, changed its state or its file, or vanished (unit->hash is empty and load
         * is ""). `unit` is borrowed until this returns. */
        void (*on_unit)(const HostUnit *unit, void *userdata);
        /* Either the service manager is connected and every unit's state is known (true), or the
         * connection was lost (false; `why` says how, and states stay as last known). Before it is
         * called with true, on_unit() has been called for each unit. */
        void (*on_ready)(bool is_ready, const char *why, void *userdata);
        void *userdata;
} HostListener;

/* Connect, adopt the units in the units directory, and start calling the listener, which is copied.
 * May be called once. Returns 0 or a negative errno (-ENOMEM, or the error of creating the units
 * directory). A missing service manager is not an error: the host keeps trying, with back-off, and
 * reports with on_ready(). */
[[nodiscard]] int host_start(Host *host, const HostListener *listener);

/* Is the service manager connected and every unit's state known? */
bool host_is_ready(const Host *host);

/* Ask the service manager for a sign of life, unless it is not ready or a ping is unanswered. */
void host_ping(Host *host);

/* How long the pending host_ping() has been unanswered; 0 if there is none. */
uint64_t host_silence_us(const Host *host);

/* The sum of HostUnit.n_auto_restarts over all units, including those that are gone. */
uint64_t host_count_auto_restarts(const Host *host);

/* Returns the unit of this name, or NULL. Borrowed until the next change is reported. */
const HostUnit *host_find(const Host *host, const char *name);

/* Why the unit's check is failing, quoting its last result; NULL unless it is HOST_CHECK_FAILING.
 * Borrowed until the next change is reported. */
const char *host_check_reason(const Host *host, const char *name);

/* Why the resolver for fleet.internal does not run although it is needed, and what to do; or NULL.
 * When this changes, the units that need it are reported. Borrowed until then. */
const char *host_resolver_fault(const Host *host);

/* Why the unit's latest health probe failed, or NULL if it did not. The caller frees the text. */
char *host_check_last_failure(const Host *host, const char *name);

/* Probe the unit now. Its check is not HOST_CHECK_PASSING until this probe or a later one has
 * passed. */
void host_renew_check(Host *host, const char *name);

/* Where a port of this machine is open. With several sockets, the highest value applies. */
typedef enum HostListening {
        HOST_LISTENING_UNKNOWN,
        HOST_LISTENING_NOWHERE,
        HOST_LISTENING_OTHER_FAMILY, /* only for IPv6 if IPv4 was asked for, or the reverse */
        HOST_LISTENING_LOOPBACK,     /* only on a loopback address */
        HOST_LISTENING_OUTSIDE,
} HostListening;

/* Ask the kernel where a port is open for clients of this family: AF_INET or AF_INET6. */
HostListening host_find_listener(const Host *host, int family, uint16_t port, bool is_udp);

/* The same for a TCP port, or with 0 for any, in a running container or pod that is announced. */
HostListening host_find_inner_listener(const Host *host, const char *name, uint16_t port);

/* Get the own IP address of a running container or pod that has Port= or HealthCheck=. Returns 0, or a
 * negative errno (-ENOENT if it has none) with `ret_address` empty. */
[[nodiscard]] int host_unit_address(const Host *host, const char *name,
                                    char ret_address[INET6_ADDRSTRLEN]);

/* Has the start of this container or pod found it on a bridge that only this machine reaches? Then
 * `ret_forwards` has the ports that are published for it, if any. */
bool host_unit_bridge(const Host *host, const char *name, Forwards *ret_forwards);

/* Append the lines of SpanMember of a container or pod that was started in networks that span machines.
 * Returns 0, also if there are none, or -ENOMEM. */
[[nodiscard]] int host_unit_networks(const Host *host, const char *name, StrList *lines);

/* Say whether the unit's health check asks for its domain, from now on. Call it before a load. Returns
 * 0 or a negative errno. */
[[nodiscard]] int host_set_domain_check(Host *host, const char *name, bool is_on);

/* Read the unit's file on this machine. The caller frees it. Returns 0, -ENOENT if there is none,
 * or another negative errno. */
[[nodiscard]] int host_read(const Host *host, const char *name, UnitFile **ret_file);

/* Store the content of an attached file (File=) on the machine, before the unit file
 * that names it is loaded. Returns 0 or a negative errno. */
[[nodiscard]] int host_attach(Host *host, const char *name, const char *hash, const void *data,
                              size_t n_bytes);

/* Make a Quadlet unit ready to be loaded, without touching what runs: have podman generate its
 * service, and pull its images. `sources` is name, NUL, text, NUL for the unit, then for each file
 * that it names, directly or indirectly. Ends with HOST_E_LOAD if podman refuses them, and with
 * HOST_E_LACK if a pull fails. From then on the host has the unit, at first without a hash, until it
 * is unloaded; a load of other text than was prepared ends with -ESTALE. Returns as host_load(). */
[[nodiscard]] int host_prepare(Host *host, HostRequest *request, const char *sources,
                               size_t n_bytes, HostDone done);

/* Load a unit: write its file (canonical text), link it, enable it if it has [Install], and make sure
 * that the service manager will use this content. That takes a reload only if the file of a loaded
 * unit changed; pending loads share one. A running unit is not restarted. Ends with HOST_E_LOAD if the
 * service manager refuses the file, with HOST_E_TAKEN, and with HOST_E_LACK if the machine lacks a
 * resource: then load it again, whatever hash the unit shows. Returns 0, -ENOMEM, -ESHUTDOWN. */
[[nodiscard]] int host_load(Host *host, HostRequest *request, const char *name, const char *text,
                            size_t n_bytes, HostDone done);

/* Install the attached files that `text` names for a running service, reload the service (`systemctl
 * reload`), then load `text` as host_load() does. If the reload fails or the service ends, the old unit
 * file stays, the old attached files are restored, and the request ends with HOST_E_JOB. Ends with
 * -EAGAIN if the service is not up. Returns as host_load(). */
[[nodiscard]] int host_unit_reload(Host *host, HostRequest *request, const char *name,
                                   const char *text, size_t n_bytes, HostDone done);

/* Start a unit, after resetting its failed state. Ends when the job has ended: with 0 on success, else
 * with HOST_E_JOB. If the job can succeed before the program runs (as with Type=simple), the request
 * ends a moment later, and with HOST_E_JOB if the program did not start. After an interrupted load, the
 * service manager may have to reload first, so that it does not start the old content; if it refuses,
 * the request fails as a load does. Returns as host_load(). */
[[nodiscard]] int host_unit_start(Host *host, HostRequest *request, const char *name,
                                  HostDone done);

/* Restart a unit: stop it completely, then start it. A unit that does not run is started. Ends as
 * host_unit_start(). Returns as host_load(). */
[[nodiscard]] int host_unit_restart(Host *host, HostRequest *request, const char *name,
                                    HostDone done);

/* Stop a unit. Ends when the job has ended, so every ExecStop line has run; at once if the unit
 * does not run. The unit is not left failed just because its program answers the stop with a
 * non-zero exit status. For a unit that is held, this is the first half of a restart: the units
 * that need it stop with it, and their starts wait for its own. Returns as host_load(). */
[[nodiscard]] int host_unit_stop(Host *host, HostRequest *request, const char *name, HostDone done);

/* Like host_unit_stop(), but also stops a unit with RefuseManualStop=, as a shutdown would. */
[[nodiscard]] int host_unit_force_stop(Host *host, HostRequest *request, const char *name,
                                       HostDone done);

/* Hold a unit: any start of it waits, whoever requests it, until host_unit_start(), host_unit_restart()
 * or host_release(). The unit need not be loaded yet. A hold outlasts this daemon. Placing it can fail
 * silently, and it may end early when a unit that is related to no other is stopped. */
void host_hold(Host *host, const char *name);

/* Is the unit held by host_hold()? The answer is valid only while the host is ready. */
bool host_is_held(const Host *host, const char *name);

/* What host_release() does with a start that the hold has delayed. */
typedef enum HostRelease {
        HOST_RELEASE_START,
        HOST_RELEASE_CANCEL,
} HostRelease;

/* End the unit's hold, if it has one. */
void host_release(Host *host, const char *name, HostRelease how);

/* The answer of host_find_conflict(). */
typedef struct HostConflict {
        int status;      /* 0 or a negative errno */
        const char *run; /* borrowed: the unit that would be stopped, or NULL */
        bool is_run;     /* that is a run; otherwise it was found by `finds_service` */
        bool is_along;   /* that run was found by `finds_dependent` */
        bool has_runs;   /* some run may be in progress on the machine */
} HostConflict;

/* Its question. Zero it, and set the first members, which are borrowed until the answer. */
typedef struct HostConflictQuery HostConflictQuery;
struct HostConflictQuery {
        const char *name;     /* the unit that is to be started or restarted */
        const UnitFile *file; /* the content that it gets before that start, or NULL */
        /* It must not cancel another query. */
        void (*done)(HostConflictQuery *query, const HostConflict *answer);
        bool finds_service;    /* also look for any service or unit of the host that is up */
        bool finds_dependent;  /* also look for a run that has begun, and restarts with the unit */
        ListNode node;         /* in a list of the backend, while the query is pending */
        char *run;             /* owned by the backend */
        bool is_run, is_along; /* set by the backend */
};

/* Ask which run a start or restart of the unit would end now, because of Conflicts=. A run is that of a
 * oneshot service, or of a service that a timer has started; it need not be fleet's. A unit whose start
 * is queued already ends none. The queries of one turn are answered in one turn. Returns 1 if `done`
 * will be called, once and from the loop; 0 if there is no such run; or a negative errno. */
[[nodiscard]] int host_find_conflict(Host *host, HostConflictQuery *query);

/* Withdraw a query, so that `done` is not called. Does nothing if it is not pending. */
void host_cancel_query(Host *host, HostConflictQuery *query);

/* If `skips`, have the service manager skip every start of this oneshot service, as if a condition had
 * failed; otherwise end the skipping. It outlasts the daemon, but not the unit's file or a boot.
 * Errors are not reported. */
void host_skip_starts(Host *host, const char *name, bool skips);

/* Have HostUnit.has_finished leave out the runs of this oneshot service that have ended so far. That
 * outlasts the daemon, but not the unit's file or a boot. Errors are not reported. */
void host_await_finish(Host *host, const char *name);

/* Restore HostUnit.was_stopped, as an earlier daemon reported it, unless the unit runs again. */
void host_adopt_stop(Host *host, const char *name);

/* Unload a stopped unit: disable it, reset its failed state, remove its link and its file. Ends
 * with 0 even if there was no such unit. Call only after a host_unit_stop() has ended. Returns as
 * host_load(). */
[[nodiscard]] int host_unload(Host *host, HostRequest *request, const char *name, HostDone done);

/* Like host_unload(), for a unit that is not loaded again next. If the service manager keeps it for
 * another unit, which could start it, the manager reloads. */
[[nodiscard]] int host_force_unload(Host *host, HostRequest *request, const char *name,
                                    HostDone done);

/* Let Exclusive units run until `until_us` (env_now_us()). After that time the host stops them and
 * starts none, even if this daemon is dead or stuck. Each call must give a later time. Returns 0, or a
 * negative errno, in which case the previous time remains in force. */
[[nodiscard]] int host_guard_until(Host *host, uint64_t until_us);

/* The time of the last host_guard_until() since boot, even of an earlier daemon; 0 = none. */
uint64_t host_guarded_until_us(const Host *host);

/* Returns the name, as systemd has it, of the loaded unit that has this Alias=. The caller frees it.
 * NULL if there is none, or no memory. */
char *host_resolve_alias(const Host *host, const char *name);

/* The stamp of a persistent timer: when it last fired on this machine (env_wall_us()); 0 if that is
 * unknown. It outlives the unit's file and the boot. */
uint64_t host_stamp_us(const Host *host, const char *name);

/* Set a timer's stamp. The service manager reads it only when the timer starts, and fires the timer at
 * once if it was due after that time. Returns 0 or a negative errno. */
[[nodiscard]] int host_set_stamp(Host *host, const char *name, uint64_t wall_us);

/* Stop waiting for a request: its callback runs from the loop with -ECANCELED. The service manager
 * is not asked to undo anything. Does nothing if the request is idle or has already ended and its
 * callback is due. */
void host_cancel(HostRequest *request);

/* Why this process is being terminated, according to the service manager. */
typedef enum HostEnd {
        HOST_END_UNKNOWN,  /* no job runs for our service, we are not a service, or no answer */
        HOST_END_STOP,     /* our service is being stopped */
        HOST_END_SHUTDOWN, /* our service is being stopped because the machine shuts down */
        HOST_END_RESTART,  /* our service is being restarted */
} HostEnd;

/* Ask why this process is being terminated, after it received the signal. Only one such question may be
 * pending. `on_end` runs once, from the loop, within a few seconds, unless the host is closed first. */
void host_ask_end(Host *host, void (*on_end)(HostEnd end, void *userdata), void *userdata);

/* Give the daemon's own stop this much time if the service manager reloads during it; 0 takes that
 * back. Returns 0 or a negative errno. */
[[nodiscard]] int host_set_stop_timeout(Host *host, uint64_t timeout_us);

/* Let the requested stops go ahead that wait for the daemon's own stop, which waits for them. Call this
 * about once a second while the daemon is being stopped. Errors are not reported. */
void host_unblock_stops(Host *host);

/* Why this service manager cannot reboot the machine, as a static text; NULL if it can. */
const char *host_why_no_reboot(const Host *host);

/* Request an orderly reboot; asking twice does no harm. If the service manager refuses, `refused` runs
 * from the loop with a borrowed text, unless a later call was made or the connection has ended. Returns
 * 0, -EOPNOTSUPP (see host_why_no_reboot()), -ENOTCONN or -ENOMEM. */
[[nodiscard]] int host_reboot(Host *host, void (*refused)(const char *why, void *userdata),
                              void *userdata);

/* Start closing: pending requests end with -ECANCELED, and the listener is not called any more; no
 * unit is touched. Then `closed` runs once, from the loop, and the host may be freed. */
void host_close(Host *host, void (*closed)(void *userdata), void *userdata);

/* Free a host that has closed or was never started. Takes NULL; returns NULL. */
Host *host_free(Host *host);
DEFINE_CLEANUP(Host, host_free)

/* The secrets of a unit on the host. They must be there before its file is prepared or loaded. A load
 * removes the versions that the file does not pin, and an unload removes all. */

/* Does the host already have the secret's value for this use by the unit? */
bool host_has_secret(const Host *host, const char *name, const SecretUse *use);

/* Store a secret's value for the unit. Changes only files, so it may run in a child process. Returns 0,
 * or with a message: -EILSEQ if the value does not suit this use, or another negative errno. */
[[nodiscard]] int host_put_secret(const Host *host, const char *name, const SecretUse *use,
                                  const void *value, size_t n_bytes, Diag *diag);

/* Remove the secrets of a unit that was never loaded. */
void host_drop_secrets(const Host *host, const char *name);

/* health.c: can this machine start units? */

/* What is wrong with a machine. */
typedef enum HostHealth {
        HOST_HEALTHY,
        HOST_SILENT, /* the service manager does not answer, or is not connected */
        HOST_FULL,   /* there is no space for unit files */
        HOST_OVER_QUOTA,
        HOST_READ_ONLY,
        HOST_IO_ERROR,
} HostHealth;

/* Check the host's health, and ping the service manager. Silence for `limit_us` means HOST_SILENT, so
 * call this several times within that period. Returns whether the result has changed. */
bool host_check_health(Host *host, uint64_t limit_us);

/* The result of the last check. */
HostHealth host_health(const Host *host);

/* Is a ping unanswered, even one that was sent in this turn? */
bool host_ping_is_pending(const Host *host);

/* Has host_check_health() ever found the host ready? If not, host_find() may miss running units. */
bool host_was_ready(const Host *host);

/* What is wrong, as static text for people; NULL for HOST_HEALTHY. */
const char *host_health_to_string(HostHealth health);
