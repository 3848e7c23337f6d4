/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What `fleetctl login` keeps on a workstation, below ~/.config/fleet:
 *
 *   clusters/NAME/    a login: the files named below
 *   default-cluster   the name of the cluster to use without --cluster
 *   pending/ID.key    the key for a token that has not been answered yet
 *
 * Each file is replaced in one step, so readers need no lock. */

#include <sys/types.h>

#include "fleetctl/options/options.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"
#include "lib/pki/key.h"

/* The files of a login. */
#define LOGIN_KEY         "user.key"
#define LOGIN_CERTIFICATE "user.pem"
#define LOGIN_CA          "machines-ca.pem"
#define LOGIN_AUTHORITIES "authorities" /* where to renew the certificate; one per line */
#define LOGIN_ENDPOINTS   "endpoints"   /* one per line; the first, used to log in, is kept */
#define LOGIN_LAST        "last"        /* the endpoint that answered last */
#define LOGIN_TOKEN       "token-id"    /* the invitation's ID, to recognise a repeated login */

enum { LOGIN_ENDPOINTS_MAX = 8 /* if none answers, each costs a timeout */ };

/* A login. All members are owned. */
typedef struct Login {
        char *name;      /* of the cluster */
        char *directory; /* NULL if the login comes from FLEETCTL_LOGIN */
        char *ca_file, *cert_file, *key_file;
        StrList endpoints;
        char *endpoint_list; /* `endpoints` with commas, the one that answered last first */
        char *last;
        PkiCertificate certificate;
        char pin[PKI_DIGEST_BYTES];
        bool is_ours;          /* we own the folder (not so under sudo), and may write to it */
        uint64_t next_check_s; /* for login_refresh() */
        int refresh_fd;        /* pipe, at EOF once the last refresh ends; -1 = none started */
        pid_t pid; /* the process that loaded the login; its forked workers do not refresh it */
} Login;

/* Takes NULL; returns NULL. */
Login *login_free(Login *login);
DEFINE_CLEANUP(Login, login_free)

/* The path of ~/.config/fleet, followed by `below`; the caller frees it. Returns 0, or -ENOENT with
 * a message. */
[[nodiscard]] int login_path(const char *below, char **ret_path, Diag *diag);

/* Check the name of a cluster. Returns 0, or -EINVAL with a message. */
[[nodiscard]] int login_name_check(const char *name, Diag *diag);

/* Read a login. Returns 0, or a negative errno with a message: -ENOENT if there is none. */
[[nodiscard]] int login_load(const char *name, Login **ret_login, Diag *diag);

/* A login as one line, for FLEETCTL_LOGIN. `parts` are the key, the certificate, the machines'
 * authority and the endpoints, each on a line. The caller frees it. */
enum { LOGIN_PARTS = 4 };
char *login_to_line(const char *const parts[LOGIN_PARTS]);

/* Parse a line of login_to_line(), writing no files. Returns 0, or a negative errno with a message. */
[[nodiscard]] int login_from_line(const char *line, Login **ret_login, Diag *diag);

/* Append the names of all logins, sorted. Returns 0, or a negative errno with a message. */
[[nodiscard]] int login_list(StrList *names, Diag *diag);

/* Delete a login, and the default if it is this one. Returns as login_load(). */
[[nodiscard]] int login_forget(const char *name, Diag *diag);

/* The name of the default cluster, which the caller frees. NULL if there is none, or if another user
 * has chosen it, so that `sudo fleetctl` uses the local socket. */
char *login_default(void);

/* Choose the default cluster; NULL = none. Returns 0, or a negative errno with a message. */
[[nodiscard]] int login_set_default(const char *name, Diag *diag);

/* Read or write a file with one item per line. Both return 0, or a negative errno with a message. */
[[nodiscard]] int login_read_lines(const char *directory, const char *file, StrList *lines,
                                   Diag *diag);
[[nodiscard]] int login_write_lines(const char *directory, const char *file, const StrList *lines,
                                    Diag *diag);

/* Returns 0, or -EKEYEXPIRED with a message that says what to do. */
[[nodiscard]] int login_check_expiry(const Login *login, Diag *diag);

/* Remember that this endpoint has answered. Failures are ignored. */
void login_note_answer(Login *login, const char *endpoint);

/* --- login-refresh.c keeps a login fresh while it is used: renews the certificate when that is
 * due, and learns the endpoints of the machines. A process in the background does the work, so a
 * slow or absent authority neither delays nor fails a command. */

/* Start the background refresh of `options->login`, if one is due. Cheap enough to call often. */
void login_refresh(const Options *options);

/* Wait briefly for the refresh: in a container, it is killed when fleetctl exits. Takes NULL. */
void login_refresh_await(const Login *login);

/* Learn the endpoints and the authorities now. Errors as client_list(). */
[[nodiscard]] int login_learn_endpoints(const Login *login, const Options *options, Diag *diag);

/* Set the endpoints and the files of `options` to those of the login, from which it then borrows. */
void login_apply(const Login *login, Options *options);

/* Lock the folder of a login against a refresh, waiting for one that runs. Returns a descriptor to
 * close, or -1. */
[[nodiscard]] int login_lock(const char *directory);
