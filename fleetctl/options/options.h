/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The values of all flags from the command line and the environment. The flag tables say which
 * field each flag sets. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"

/* A whole number, and whether the user gave one. */
typedef struct Count {
        uint64_t value;
        bool is_given;
} Count;

/* The flags of all commands. Strings are borrowed from argv, the environment, the settings or the flag
 * tables. */
typedef struct Options {
        /* global */
        const char *endpoint; /* URL of the API; in a comma-separated list, the first is used */
        /* The endpoint from fleetctl.conf or a login, or NULL. If `endpoint` is this very pointer,
         * the whole remembered list of endpoints is used. */
        const char *remembered_endpoint;
        const char *cluster; /* name of a login; NULL = the default one, if any; empty = none */
        struct Login
                *login; /* borrowed: the login in use (fleetctl/client/login/login.h), or NULL */
        const char *driver;          /* how to reach the cluster: "API" */
        const char *etcd_key_prefix; /* accepted and ignored: only fleetd talks to etcd */
        const char *ca_file; /* PEM: authorities trusted to sign the endpoint's certificate; NULL or
                                empty = those of the system */
        const char *cert_file;         /* PEM: our certificate; NULL or empty = none */
        const char *key_file;          /* PEM: its private key; NULL or empty = none */
        uint64_t request_timeout_ms;   /* give up if the API is silent for this long */
        bool debug;                    /* log each request */
        bool experimental_api;         /* accepted and ignored: there is no other API */
        bool no_pager;                 /* accepted and ignored: there is no pager */
        const char *tunnel;            /* SSH host to go through, HOST[:PORT], or NULL */
        const char *ssh_username;      /* NULL = not given: use ssh's configuration, then "core" */
        uint64_t ssh_timeout_ms;       /* limit for establishing an SSH connection */
        const char *known_hosts_file;  /* path, "~" not yet expanded */
        bool strict_host_key_checking; /* are SSH hosts' keys checked? */
        bool help;                     /* show the command's help text instead of running it */
        bool version;                  /* show the version instead of running anything */

        /* commands that change units */
        Count block_attempts; /* how many times to wait WAIT_ATTEMPT_MS; 0 = forever */
        Count parallel;       /* how many units to restart or replace at a time */
        Count healthy_for;    /* how many seconds a unit must keep running after its start */
        bool no_block;        /* do not wait for the outcome */
        bool replace;         /* replace units whose local file differs */
        bool strict;          /* an unknown unit is an error */
        bool trace;           /* export the rollout as a trace */
        bool sign;            /* accepted and ignored, as fleet 1.0 did */

        /* plan, apply, rollback */
        const char *set;        /* name of the folder's set; NULL = what the folder says */
        const char *take_from;  /* another set, whose units may be taken over; or NULL */
        const char *prune;      /* destroy units not in the folder: NULL = no, "" or "all" */
        const char *out;        /* file for the plan, or NULL */
        const char *by;         /* author of new content; NULL = the user */
        Count canary;           /* how many instances of each service to update */
        Count to;               /* number of the version to return to */
        const char *from_unit;  /* whose snapshot to restore */
        const char *to_machine; /* where data is to go */
        bool with_data;
        Count release;           /* number of the release to return to */
        bool show_values;        /* show the values of directives, too */
        bool exit_code;          /* exit with 3 if there is something to do */
        StrList leave_data;      /* owned; units that may start without their data */
        StrList vars, var_files; /* owned; "NAME=VALUE", and files of such lines */
        StrList reset_vars;      /* owned; names of variables that get their defaults */
        bool print;              /* print the login, and save nothing */
        bool rollback;           /* deploy: return to the previous values */
        bool exact;              /* rollback: also create, destroy, start and stop units */
        bool no_revert;          /* leave a unit that failed as it is */

        /* import; the lists are owned */
        StrList domains;                    /* "SERVICE[:PORT]=HOST" */
        StrList profiles, without;          /* profiles to enable, and services to leave out */
        StrList attached_paths, data_paths; /* what the project's mounted paths are */
        StrList secret_names, plain_names;  /* variables that are passwords, and that are none */
        const char *spread;                 /* "", "true", "false", or NULL */
        bool stores_secrets, keeps_secrets;

        /* drain, rebalance, reboot */
        const char *automatic; /* "on", "off", or NULL */
        uint64_t timeout_ms;   /* how long to wait for a machine to come back */
        bool wait;             /* wait until the units have moved */
        bool is_quick;         /* doctor --quick */
        bool dry_run;          /* print the moves, but do not make them */
        bool only_if_needed;   /* skip machines that need no reboot */
        bool force;            /* reboot although units cannot move */
        bool cancel;           /* forget an unfinished reboot */

        const char *range; /* network on: the range for containers, or NULL */

        /* invite, create-token, login, revoke */
        const char *role;       /* name of the role, such as "view" */
        const char *expires;    /* time span until expiry */
        const char *token_file; /* file to read the token from, or NULL */
        const char *key;        /* a fingerprint or a file, or NULL */
        bool may_exec;          /* the person may use exec and run in the sets */
        bool quiet;             /* print only the token */
        bool store;             /* the token also admits members of the store */

        /* status, journal, ssh */
        Count ssh_port;     /* SSH port of the machines */
        const char *unit;   /* connect to the machine of this unit; or NULL */
        bool forward_agent; /* may the machine use the SSH agent? */
        Count lines;        /* number of journal lines */
        const char *since;  /* a time for journalctl, or NULL */
        bool all;           /* run the command on all machines */
        bool follow;        /* keep printing new lines */
        bool local;         /* ask only the API's own machine, not the store; also for list-units */
        const char *grep;   /* show only messages that match, or NULL */
        bool podman_events; /* also show podman's own events */
        bool previous;      /* read the journal on machines that a unit has left */
        bool share_data;    /* run: also while the unit may use its local data */
        bool sudo;          /* read the journal as root */
        const char *output; /* one of journalctl's output formats */

        /* events, ui */
        const char *after; /* revision to begin after, or NULL */
        const char *until; /* time of the last event to show, or NULL */
        Count back;        /* how many past events to show */
        Count port;        /* TCP port of the web page; 0 = any free port */

        /* lists */
        const char *fields; /* comma-separated columns */
        bool full;          /* do not shorten IDs and hashes */
        bool no_legend;     /* leave out the header */
        bool is_json;       /* print JSON instead of a table */

        /* filters for the rows of a list; comma-separated, NULL = all rows */
        const char *state;    /* current states */
        const char *dstate;   /* desired states */
        const char *machine;  /* names of machines; just one in status, journal and ssh */
        const char *metadata; /* KEY=VALUE */
        bool failed;          /* adds "failed" to `state` */
} Options;
