/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The daemon's object, shared by its files: daemon.c (parts, start and end), access/access.c (access
 * control), member/member.c (connection to the store, membership), member/address.c (the machine's own
 * address), store/backend.c (choice of the store), status/doctor.c (reports for doctor runs),
 * daemon-reload.c (reloading the configuration), member/leave.c (leaving the cluster), status/status.c
 * (status, metrics and dumps), status/monitor.c (the port for monitors),
 * access/keys.c (roles and revoked keys), daemon-answers.c (names for the resolver). */

#include "agent/agent.h"
#include "agent/member/membership.h"
#include "agent/moves/takeover.h"
#include "agent/requests/doctor.h"
#include "agent/requests/reboot.h"
#include "api/api.h"
#include "engine/engine.h"
#include "fleetd/answers/answers.h"
#include "fleetd/daemon.h"
#include "fleetd/jobs/renewal.h"
#include "fleetd/log/output.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/system/state.h"
#include "lib/builtin/builtin.h"
#include "lib/http/server.h"
#include "lib/loop/child.h"
#include "lib/serve/serve.h"
#include "machine/address.h"
#include "machine/judge.h"
#include "machine/notify.h"

typedef struct Backups Backups;
typedef struct Daemon Daemon;
typedef struct KeyWatch KeyWatch;
typedef struct Succession Succession;

enum {
        HTTPS_CONNECTIONS_MAX = 128,  /* at api_listen */
        MONITOR_CONNECTIONS_MAX = 16, /* at metrics_listen */
        CERTIFICATES_MAX = 6,
};

/* A file of certificates that the configuration names. */
typedef struct Certificate {
        const char *key;  /* static */
        const char *path; /* borrowed from the configuration */
        bool is_authority;
        uint64_t expires_s; /* since 1970 */
} Certificate;

/* A file system, counted as df does: without the blocks that are reserved for root. */
typedef struct StateDisk {
        uint64_t size_bytes;
        uint64_t free_bytes;
} StateDisk;

/* What the daemon is doing, as shown by the service manager; the texts are in phase_text(). */
typedef enum DaemonPhase {
        PHASE_NONE,
        PHASE_WAITING,
        PHASE_FROM_DISK,
        PHASE_JOINING,
        PHASE_MEMBER,
        PHASE_LEADER,
        PHASE_CUT_OFF,
        PHASE_KEPT_OUT, /* by the state on disk */
        PHASE_ID_CONFLICT,
        PHASE_CLOSED,
        PHASE_FULL,
        PHASE_LEAVING,
} DaemonPhase;

/* The stages of a shutdown; see member/leave.c. */
typedef enum DaemonLeave {
        LEAVE_NOT,
        LEAVE_ASKS,
        LEAVE_JOINS,
        LEAVE_HANDS_OVER,
        LEAVE_STOPS,
        LEAVE_SERVES,
        LEAVE_DONE,
} DaemonLeave;

struct Daemon {
        Config *config;          /* borrowed; the one in force */
        const char *config_path; /* borrowed; or NULL */
        Identity *identity;      /* borrowed */
        const Runtime *runtime;  /* borrowed */

        Loop *loop; /* owned, like everything below; NULL until made */
        Store *store;
        Builtin *sqlite; /* the store behind `store`; NULL with etcd */
        Serve *serve;    /* serves the built-in store to other machines, or NULL */
        void (*store_closed)(Store *store, void *userdata); /* see daemon_close_store() */
        const char *store_name;  /* static: "etcd" or "the built-in store" */
        StrList found_servers;   /* URLs of etcd if none is configured */
        StrList member_servers;  /* URLs that are used instead, if the store is replicated */
        ClusterRecord cluster;   /* as last known; zeroed unless this machine has joined by token */
        bool is_cluster_current; /* it has been read from the store since the start */
        Registry *registry;
        Host *host;
        HttpServer *http;
        HttpServer *https;   /* serves api_listen, or NULL */
        HttpServer *monitor; /* serves metrics_listen, or NULL */
        Api *api;
        Agent *agent;
        struct AgentDisk *disk; /* for the copy of its schedule; NULL unless keep_schedule is set */
        char pin[FINGERPRINT_BYTES]; /* with that: of the cluster's authority; or empty */
        Engine *engine;
        Membership *membership;
        Doctor *doctor;
        Reboot *reboot;   /* NULL until this machine is first notified */
        Answers *answers; /* NULL unless this machine has a resolver */
        Renewal *renewal; /* NULL unless this machine has its certificate from the authority */
        struct DiskState *state;
        struct StoreSearch *search; /* NULL unless the store is away */
        Backups *backups; /* NULL unless this machine makes automatic backups, or has some */
        Succession
                *succession; /* NULL unless this machine runs the store, and has the authorities */
        StoreListener connection;
        void *signals[5];
        Notify notify;
        Child *reader; /* owned; reads the files of a reload; NULL = none is under way */
        Output output; /* writes dumps of the state to standard output */

        Access access;                        /* the rules in force */
        KeyTable keys;                        /* the roles and revocations of the cluster... */
        KeyWatch *key_watch;                  /* ...kept up to date; NULL without a TLS listener */
        char access_hash[UNIT_HASH_BYTES];    /* empty if their file is missing or broken */
        Diag access_fault;                    /* why people are locked out, until the next reload */
        uint64_t expires_s[CERTIFICATES_MAX]; /* cache of daemon_certificates()... */
        uint64_t certificates_us;             /* ...and when it was filled; 0 = never */

        OwnAddress address;       /* by which others know this machine */
        LoopIo addresses;         /* reports changes of the machine's addresses... */
        LoopTimer address_change; /* ...which are checked a moment later */
        unsigned n_seen_clients;  /* of the store that we serve, at the last look-up */

        int64_t clock_s;            /* the wall clock less the steady one, after its last step */
        uint64_t named_us;          /* when the host name was last read */
        uint64_t looked_us;         /* when the address was last looked up */
        char endpoint[512];         /* the endpoint of etcd that is connected, or why none is */
        LoopHook status;            /* compares `phase` with the current one */
        LoopTimer settled;          /* set until the work of starting is done */
        LoopTimer connect_deadline; /* set until the store is first reached */
        LoopTimer deadline;         /* set while closing */
        LoopTimer leave_beat;       /* set from the termination signal until we close */
        DaemonLeave leave;          /* how far that has come */
        Takeover *takeover;         /* owned; while leaving, if the store is served here; or NULL */
        uint64_t leave_until_us;    /* the deadline of this stage */
        uint64_t member_us;         /* when we were last a member, once leaving */
        uint64_t n_leaving_reported; /* units still here, as last reported to the service manager */
        StrList troubles;            /* why etcd cannot be reached; not logged yet */
        char trouble[512];           /* the latest reason; empty while the store is reachable */
        char why_out[512];           /* scratch of daemon_report() and daemon_obstacle() */
        bool is_trouble_new;         /* not yet reported to the service manager */
        bool is_removed;     /* its key is revoked, by the word of the store or of the authority */
        DaemonPhase phase;   /* as last reported */
        uint64_t started_us; /* env_wall_us() */
        uint64_t heartbeat_us;  /* when the store last renewed our lease; before that, our start */
        LoopTimer health;       /* set while the machine's record is to get its health */
        uint64_t window_us;     /* start of the window in which turns are counted */
        unsigned n_turns;       /* since then */
        unsigned n_tls_clients; /* in the previous turn */
        unsigned n_tls_uses;    /* stream_tls_uses(), at the last turn */
        unsigned n_closing;     /* parts that have not finished closing */
        int exit_code;
        bool is_shutdown;   /* the whole machine is going down */
        bool was_connected; /* ever */
        bool was_busy;      /* in the previous window */
        bool is_closing;
        bool is_closed; /* every part has closed, so it can be freed */
};

/* Start to shut down, to end with this exit code. Does nothing when called again. */
void daemon_close(Daemon *daemon, int exit_code);

/* Make a server for the API, without a socket. Returns 0 or -ENOMEM. */
int daemon_make_server(Daemon *daemon, unsigned max_connections, HttpServer **ret_server);

/* Put access.conf in force, disconnect clients whose role it lowers, and serve api_listen unless that
 * is done already. Logs what fails. */
void daemon_renew_access(Daemon *daemon);

/* List the files of certificates that can be read; they are read again if the last time is
 * `max_age_us` ago. Returns how many there are. */
size_t daemon_certificates(Daemon *daemon, uint64_t max_age_us,
                           Certificate ret_certificates[static CERTIFICATES_MAX]);

/* Add rules and certificates to the daemon's report. */
void daemon_report_access(Daemon *daemon, ReportRecord *report);

/* Load the roles and revoked keys, and follow them, if clients are admitted by their certificates.
 * Returns 0 or -ENOMEM. */
int daemon_start_keys(Daemon *daemon);

/* Stop following them; save what is unsaved, after the loop has ended; free them, after the store has
 * closed. */
void daemon_stop_keys(Daemon *daemon);
void daemon_save_keys(Daemon *daemon);
void daemon_free_keys(Daemon *daemon);

/* Has `fleetd init` left the keys of the authorities on this machine? */
bool daemon_has_authority(const Daemon *daemon);

/* What is wrong with them, for a doctor run; or NULL. Static. */
const char *daemon_keys_fault(const Daemon *daemon);

/* ServeOptions.refusal, with the Daemon as its userdata. */
const char *daemon_key_refusal(const char *fingerprint, void *userdata);

/* Read what `fleetd init` or `fleetd join` has left about the authority (ApiAuthorityFn). `userdata` is the
 * daemon, or NULL if the order of the addresses does not matter. */
int daemon_read_authority(char ret_pin[static FINGERPRINT_BYTES], StrList *addresses,
                          void *userdata);

/* Renew this machine's certificate from now on, if the configuration names the one from the authority; after a
 * failure, try again now. */
void daemon_start_renewal(Daemon *daemon);

/* Is `path` the certificate that `fleetd init` or `fleetd join` has installed? Does the configuration
 * name it? */
bool daemon_is_own_certificate(const char *path);
bool daemon_has_joined(const Config *config);

/* Read the copy of the record `cluster` from disk, before the store is made. Logs errors. */
void daemon_load_cluster(Daemon *daemon);

/* Take over that record from the store, and follow its members. Returns whether the copy has
 * changed. */
bool daemon_note_cluster(Daemon *daemon, const Record *record);

/* Fill the empty list with the URLs to use, if the store is replicated. Returns 0 or -ENOMEM. */
int daemon_member_servers(const Daemon *daemon, const Config *config, StrList *urls);

/* Begin to judge the state on disk (state/daemon.c): before the store is made, and once the registry knows
 * the epoch. Both return 0 or -ENOMEM. Stop, before the store is closed. */
int daemon_make_state(Daemon *daemon);
int daemon_start_state(Daemon *daemon);
void daemon_stop_state(Daemon *daemon);

/* Judge it again if a file has changed, or at once; and keep the witness current. */
void daemon_check_state(Daemon *daemon, bool is_urgent);

/* BuiltinOptions.check. */
int daemon_check_builtin(BuiltinPosition position, void *userdata, Diag *diag);

/* The latest judgement. */
StateJudgement daemon_judge(const Daemon *daemon);

/* Its cause and remedy, borrowed until the next call; both NULL if nothing is wrong. With `only_obstacles`,
 * likewise if it does not keep the machine out of the cluster. */
ApiObstacle daemon_explain(const Daemon *daemon, bool only_obstacles);

/* False for a clone, and until the machine is known to be none. */
bool daemon_may_join(const Daemon *daemon);

/* While the store is away, ask the authority soon whether it has moved or this machine was removed;
 * and stop asking. Both may be repeated. */
void daemon_start_search(Daemon *daemon);
void daemon_stop_search(Daemon *daemon);

/* Is `path` the certificate that this daemon renews? */
bool daemon_renews(const Daemon *daemon, const char *path);

/* Have the automatic backups looked after soon, if this machine has a part in them (backup/daemon.c); and
 * stop that. */
void daemon_check_backups(Daemon *daemon);
void daemon_stop_backups(Daemon *daemon);

/* Tell them that a key of the cluster has changed; and that a client has
 * fetched a backup, which may be a new generation (ApiOptions.on_backup). */
void daemon_note_backup_keys(Daemon *daemon);
void daemon_on_backup(void *userdata);

/* Add them to the daemon's report. */
void daemon_report_backups(const Daemon *daemon, ReportRecord *report);

/* Delete the copies on a machine that has left. It blocks: only after the loop has ended. */
void daemon_delete_backups(const Daemon *daemon);

/* Put the file that `fleetd restore` has left in place of the built-in store's, if there is one. Returns 0
 * or a negative errno; logs errors. */
int daemon_take_restored_store(void);

/* On a machine that has joined by token, believe only stores of its epoch or a higher one. Returns 0 or
 * -ENOMEM. */
int daemon_start_epoch(Daemon *daemon);

/* Ask whether this machine's store was restored elsewhere, if that is due. Cheap. Stop asking. */
void daemon_check_succession(Daemon *daemon);
void daemon_stop_succession(Daemon *daemon);

/* MembershipListener.on_restored: end, so that the next run follows. */
void daemon_on_restored(void *userdata);

/* Serve metrics_listen, if it is set and not served yet; logs a failure. Stop serving it. */
void daemon_start_monitor(Daemon *daemon);
void daemon_stop_monitor(Daemon *daemon);

/* Why this machine cannot do its work, in words that are safe to publish; NULL if it can. Static. */
const char *daemon_why_unready(const Daemon *daemon);

/* Choose the store and make it. Returns 0 or a negative errno; logs errors. */
int daemon_make_store(Daemon *daemon);

/* Apply another configuration's settings for the store. Returns 0, or a negative errno with a
 * message, and then nothing changes. */
int daemon_configure_store(Daemon *daemon, const Config *next, Diag *diag);

/* The URLs of etcd: those of its members, of the configuration, or else those that were found.
 * Borrowed from the configuration or the daemon. */
const StrList *daemon_servers(const Daemon *daemon, const Config *config);

/* The disk under the built-in store; all 0 if this machine does not have it. */
StateDisk daemon_store_disk(const Daemon *daemon);

/* Stop serving the store, and close it; `closed` as in store_close(). */
void daemon_close_store(Daemon *daemon, void (*closed)(Store *store, void *userdata));

/* Free it. */
void daemon_free_store(Daemon *daemon);

/* Watch the connection to the store, and join the cluster when it is first reached. */
void daemon_start_member(Daemon *daemon);

/* This machine's key is revoked: delete its schedule and its copies of the backups. */
void daemon_note_removal(Daemon *daemon);

/* Become a member, unless the machine is one, has no store, or has to stay out. */
void daemon_try_joining(Daemon *daemon);

/* Is this machine a member, of a store that is reachable and open? */
bool daemon_is_available(const Daemon *daemon);

/* After how long a silence this machine counts as lost: agent_ttl, or for auto what its lease has. */
uint64_t daemon_ttl_us(const Daemon *daemon);

/* The same for other machines with this one's agent_ttl. With auto, they may have a longer lease already. */
uint64_t daemon_others_ttl_us(const Daemon *daemon);

/* With keep_schedule, make the disk and add it to the agent's options; else remove its file. Returns 0
 * or -ENOMEM. */
int daemon_make_disk(Daemon *daemon, AgentOptions *options);

/* Tell the agent what the configuration says about booting from that disk. */
void daemon_apply_boot_rules(Daemon *daemon);

/* Handler of SIGURG: serve the resolver, if there is one. */
void daemon_on_resolver(void *userdata);

/* Have the resolver's answers kept with the copy of the schedule. The userdata must be the daemon. */
void daemon_keep_answers(AgentOptions *options);

/* Tell the answers for the resolver, if there are any, about the store and agent_ttl. */
void daemon_update_answers(Daemon *daemon);

/* Update this machine's record in the cluster to match the configuration. Returns 0, or a negative
 * errno, and then nothing changes. */
int daemon_update_member(Daemon *daemon);

/* The address by which others know this machine, or NULL; borrowed. */
const char *daemon_address(const Daemon *daemon);

/* Look up the address. Returns whether it has changed. */
bool daemon_find_address(Daemon *daemon);

/* Look up the address, and update the machine's record if it has changed. */
void daemon_renew_address(Daemon *daemon);

/* The same, but only if there may be a change; and likewise for the host name. Cheap enough for every
 * turn of the loop. */
void daemon_check_address(Daemon *daemon);

/* Start, and stop, watching the machine's addresses, and renewing the certificate that names them. */
void daemon_start_address(Daemon *daemon);
void daemon_stop_address(Daemon *daemon);

/* Handler of SIGTERM and SIGINT: shut down, and leave the cluster first if the service is being
 * stopped. */
void daemon_on_end(void *userdata);

/* Handler of SIGHUP: reload the configuration, or keep the one in force if the new one is
 * invalid. */
void daemon_on_reload(void *userdata);

/* Pass a configuration's settings to the parts that can change them while running; except those of
 * the store and the membership. */
void daemon_apply(Daemon *daemon, const Config *config);

/* Keep the service manager informed of what the daemon is doing. */
void daemon_start_status(Daemon *daemon);

/* Take part in doctor runs of the cluster. Returns 0 or -ENOMEM. */
int daemon_start_doctor(Daemon *daemon);

/* What the daemon is doing now. */
DaemonPhase daemon_phase(const Daemon *daemon);

/* What keeps this machine out of the cluster although it reaches the store (ApiObstacleFn). */
ApiObstacle daemon_obstacle(void *userdata);

/* Describe this machine and its units, and measure their memory (ApiOptions.local and .measure). */
int daemon_read_local(ApiLocal *ret_local, void *userdata);
int daemon_measure(Usages *ret_usages, void *userdata);

/* Report the state of this daemon (ApiReportFn). */
void daemon_report(ReportRecord *ret_report, void *userdata);

/* Append the daemon's metrics (ApiMetricsFn). */
int daemon_on_metrics(Buf *out, void *userdata);

/* Handler of SIGUSR1: write the state as one line to standard output. */
void daemon_on_dump(void *userdata);
