/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The daemon's object, shared by the files of fleetd. It holds the parts, and a struct for each concern
 * of the daemon itself, whose header also declares the functions for it. */

#include "agent/agent.h"
#include "agent/member/membership.h"
#include "agent/requests/doctor.h"
#include "agent/requests/reboot.h"
#include "api/api.h"
#include "engine/engine.h"
#include "fleetd/access/access.h"
#include "fleetd/answers/answers.h"
#include "fleetd/daemon-jobs.h"
#include "fleetd/daemon.h"
#include "fleetd/jobs/renewal.h"
#include "fleetd/member/hardware.h"
#include "fleetd/member/member.h"
#include "fleetd/memory.h"
#include "fleetd/status/status.h"
#include "fleetd/store/backend.h"
#include "lib/base/log.h"
#include "lib/base/system/state.h"
#include "lib/builtin-store/builtin.h"
#include "lib/http/server.h"
#include "lib/loop/child.h"
#include "lib/store-server/serve.h"
#include "machine/notify.h"

typedef struct Backups Backups;
typedef struct Succession Succession;

/* Lives on the stack of daemon_run(). */
struct Daemon {
        /* Borrowed from the caller of daemon_run() */
        Config *config;          /* the configuration in force */
        const char *config_path; /* NULL = the default file */
        Identity *identity;
        const Runtime *runtime;

        /* The parts: owned, and NULL until they are made */
        Loop *loop;
        Store *store;
        Builtin *sqlite; /* the store behind `store`; NULL with etcd */
        Serve *serve;    /* serves the built-in store to other machines, or NULL */
        Registry *registry;
        Host *host;
        HttpServer *http;
        HttpServer *https;   /* serves api_listen, or NULL */
        HttpServer *monitor; /* serves metrics_listen, or NULL */
        Api *api;
        Agent *agent;
        struct AgentDisk *disk; /* for the schedule on disk; NULL unless keep_schedule is set */
        struct AgentDisk *data_disk; /* for the records of data that name this machine */
        Engine *engine;
        Membership *membership;
        Doctor *doctor;
        Reboot *reboot;         /* NULL until a request first notifies this machine */
        Answers *answers;       /* NULL unless this machine has a resolver */
        DaemonNetwork *network; /* NULL while the network between machines is off */
        Child *reader;          /* reads the files of a reload; NULL = none is under way */
        void *signals[5];

        /* The jobs (fleetd/jobs/): owned */
        struct DiskState *state;
        Renewal *renewal; /* NULL unless this machine has its certificate from the authority */
        struct StoreSearch *search; /* NULL unless the store is unreachable */
        Backups *backups;       /* NULL unless this machine makes automatic backups, or has some */
        Succession *succession; /* NULL unless the store and the authorities are here */
        List updates;           /* updates that this machine has taken over */

        /* The daemon's own state, by concern */
        DaemonHardware hardware;
        DaemonBackend backend;
        DaemonConnection connection;
        DaemonAddress address;
        DaemonAccess access;
        DaemonStatus status;
        DaemonLeave leave;
        IdleMemory memory;
        Notify notify;

        /* This machine in the cluster */
        char pin[FINGERPRINT_BYTES]; /* the authority's fingerprint if `disk` is set; or empty */
        bool is_removed; /* the store or the authority says that this machine's key is revoked */
        uint64_t heartbeat_us; /* when the store last renewed our lease; before that, our start */
        LoopTimer health;      /* set while the machine's record needs a health update */

        /* Closing */
        LoopTimer deadline;
        unsigned n_closing; /* parts that have not finished closing */
        int exit_code;
        bool is_closing;
        bool is_closed; /* every part has closed, so it can be freed */
};

/* Start to shut down, to end with this exit code. Does nothing when called again. */
void daemon_close(Daemon *daemon, int exit_code);

/* Make a server for the API, without a socket. Returns 0 or -ENOMEM. */
[[nodiscard]] int daemon_make_server(Daemon *daemon, unsigned max_connections,
                                     HttpServer **ret_server);

/* Serve on every listening stream socket that the service manager passed (sd_listen_fds(3)), and on
 * no other. Descriptors that cannot be served are logged and closed. Makes `link` a symbolic link
 * to the first unix socket, by which fleet-admin finds this daemon. Returns the number of sockets
 * served, or a negative errno. */
[[nodiscard]] int listen_inherited(HttpServer *server, const char *link);

/* Serve at an address of the configuration, which the machine need not have yet. Returns 0 or a
 * negative errno. */
[[nodiscard]] int listen_at(HttpServer *server, const char *address);

/* With keep_schedule, create the object that saves the schedule on disk, and add it to `options`;
 * otherwise delete the saved schedule. Returns 0 or -ENOMEM. */
[[nodiscard]] int daemon_make_disk(Daemon *daemon, AgentOptions *options);

/* Likewise for the records of data. `*ret_text` must be NULL; the caller frees it after agent_new(). */
[[nodiscard]] int daemon_make_data_disk(Daemon *daemon, AgentOptions *options, char **ret_text);

/* Free both, and end their child processes. */
void daemon_free_disks(Daemon *daemon);

/* Append the words that identify the cluster (AgentBootRules.cluster). Returns 0 or an error. */
[[nodiscard]] int daemon_name_cluster(Daemon *daemon, Buf *out);

/* Pass the agent the configured rules for booting from the schedule on disk. */
void daemon_apply_boot_rules(Daemon *daemon);

/* Handler of SIGURG: serve the resolver, if there is one. */
void daemon_on_resolver(void *userdata);

/* Have the resolver's answers kept with the schedule on disk. The userdata must be the daemon. */
void daemon_keep_answers(AgentOptions *options);

/* Pass the store's availability and agent_ttl to daemon->answers, if it exists. */
void daemon_update_answers(Daemon *daemon);

/* Handler of SIGHUP: reload the configuration, or keep the one in force if the new one is
 * invalid. */
void daemon_on_reload(void *userdata);

/* Pass a configuration's settings to the parts that can change them while running; except those of
 * the store and the membership. */
void daemon_apply(Daemon *daemon, const Config *config);
