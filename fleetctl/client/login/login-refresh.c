/* SPDX-License-Identifier: Apache-2.0 */

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/login/login.h"
#include "lib/base/env.h"
#include "lib/pki/client.h"
#include "lib/pki/key.h"

#define LOGIN_REFRESHED "refreshed" /* when the last attempt began, in seconds since the epoch */

enum {
        INTERVAL_S = 60,     /* minimum time between two refreshes */
        DUE_INTERVAL_S = 10, /* the same, while the certificate is due for renewal */
        AWAIT_MS = 250,
        LIMIT_S = 60, /* time limit of the background process */
        DONE_FD = 3,
};
constexpr uint64_t ATTEMPT_US = 5 * US_PER_S;

void login_apply(const Login *login, Options *options) {
        options->endpoint = options->remembered_endpoint = login->endpoint_list;
        options->ca_file = login->ca_file;
        options->cert_file = login->cert_file;
        options->key_file = login->key_file;
}

static int lock(const char *directory, int flags) {
        int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

        /* Some network file systems cannot lock a folder. Go on without the lock there: two
         * refreshes at once only do the work twice. */
        if (fd >= 0 && flock(fd, LOCK_EX | flags) < 0 && errno == EWOULDBLOCK) {
                (void)close(fd);
                return -1;
        }
        return fd;
}

int login_lock(const char *directory) {
        return lock(directory, 0);
}

/* ---- the work */

static bool is_usable(const char *api) {
        static const char allowed[] =
                "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:[]";

        return api && begins_with(api, "https://") && strlen(api) <= UINT8_MAX &&
               api[strlen("https://")] &&
               strlen("https://") + strspn(api + strlen("https://"), allowed) == strlen(api);
}

/* Prefers endpoints that the login already has, so that the list changes only when machines do. */
static void choose_endpoints(const Login *login, const Page *machines, StrList *chosen) {
        xstrlist_add(chosen, login->endpoints.items[0]);
        for (int pass = 0; pass < 2; pass++)
                for (size_t i = 0; i < machines->n_machines; i++) {
                        const char *api = machines->machines[i].api;

                        if (chosen->n_items < LOGIN_ENDPOINTS_MAX && is_usable(api) &&
                            (pass == 1 || strlist_has(&login->endpoints, api)))
                                xstrlist_add_once(chosen, api);
                }
}

/* Saves the members of a replicated store as authorities, since each can renew certificates. Errors are
 * ignored: the login works without them. */
static void learn_authorities(const Login *login, Client *client) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        _cleanup_(strlist_done) StrList authorities = { 0 };

        if (client_get_cluster(client, &cluster, &(Diag){ 0 }) == 0 && cluster.n_members > 0 &&
            login_read_lines(login->directory, LOGIN_AUTHORITIES, &authorities, NULL) == 0) {
                must(cluster_record_authorities(&cluster, &authorities));
                (void)login_write_lines(login->directory, LOGIN_AUTHORITIES, &authorities, NULL);
        }
}

int login_learn_endpoints(const Login *login, const Options *options, Diag *diag) {
        Options own = { .driver = "API", .request_timeout_ms = options->request_timeout_ms };
        _cleanup_(client_freep) Client *client = NULL;
        _cleanup_(strlist_done) StrList chosen = { 0 };
        _cleanup_(page_done) Page machines = { 0 };
        int r;

        login_apply(login, &own);
        r = client_new(&own, NULL, &client, diag);
        if (r == 0)
                r = client_list(client, LIST_MACHINES_AND_FACTS, (ListScope){ 0 }, &machines, diag);
        if (r < 0)
                return r;
        learn_authorities(login, client);
        choose_endpoints(login, &machines, &chosen);
        return login_write_lines(login->directory, LOGIN_ENDPOINTS, &chosen, diag);
}

static int renew(const Login *login) {
        _cleanup_(freep) char *certificate = NULL, *machines_ca = NULL;
        _cleanup_(strlist_done) StrList authorities = { 0 };
        _cleanup_(pki_grant_done) PkiGrant grant = { 0 };
        _cleanup_(pki_secret_freep) char *key = NULL;
        const char *directory = login->directory;
        int r;

        r = pki_file_read(directory, LOGIN_KEY, &key, NULL)
                    ?: pki_file_read(directory, LOGIN_CERTIFICATE, &certificate, NULL)
                    ?: pki_file_read(directory, LOGIN_CA, &machines_ca, NULL)
                    ?: login_read_lines(directory, LOGIN_AUTHORITIES, &authorities, NULL);
        if (r == 0)
                r = pki_request(&(PkiRequest){ .kind = PKI_PERSON,
                                               .authorities = &authorities,
                                               .key = key,
                                               .certificate = certificate,
                                               .machines_ca = machines_ca,
                                               .attempt_us = ATTEMPT_US },
                                &grant, &(Diag){ 0 });
        if (r != 0)
                return r;
        return pki_file_write(directory, LOGIN_CERTIFICATE, grant.certificate, 0600, NULL)
                       ?: pki_file_write(directory, LOGIN_CA, grant.machines_ca, 0600, NULL)
                       ?: login_write_lines(directory, LOGIN_AUTHORITIES, &grant.authorities, NULL);
}

static bool is_due(const Login *login) {
        return env_system_wall_s() >= pki_certificate_due_s(&login->certificate);
}

/* Is a refresh due? Also true if the last one is in the future, as after the clock was set back. */
static bool is_time(const Login *login) {
        _cleanup_(freep) char *text = NULL;

        return pki_file_read(login->directory, LOGIN_REFRESHED, &text, NULL) < 0 ||
               env_system_wall_s() - strtoull(text, NULL, 10) >=
                       (is_due(login) ? DUE_INTERVAL_S : INTERVAL_S);
}

/* The lock is released when this process ends. The login is read again under the lock, because
 * another process may have renewed or replaced it. */
static void refresh(const Options *options) {
        _cleanup_(freep) char *stamp = xformat("%llu\n", (unsigned long long)env_system_wall_s());
        _cleanup_(login_freep) Login *login = NULL;

        if (lock(options->login->directory, LOCK_NB) < 0 ||
            login_load(options->login->name, &login, &(Diag){ 0 }) < 0 || !login ||
            !is_time(login) ||
            pki_file_write(login->directory, LOGIN_REFRESHED, stamp, 0600, NULL) < 0)
                return;
        if (is_due(login))
                (void)renew(login);
        (void)login_learn_endpoints(login, options, &(Diag){ 0 });
}

/* ---- the process */

/* The background process must close the command's descriptors, or the reader of a pipe would wait
 * for it. It must not run the command's signal handlers either. */
static int detach(int done_fd) {
        int null = open("/dev/null", O_RDWR);
        sigset_t none;

        for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
                if (null < 0 || dup2(null, fd) < 0)
                        return -1;
        if (dup2(done_fd, DONE_FD) < 0)
                return -1;
        closefrom(DONE_FD + 1);

        for (int number = 1; number < NSIG; number++)
                (void)signal(number, number == SIGPIPE ? SIG_IGN : SIG_DFL);
        (void)sigemptyset(&none);
        (void)sigprocmask(SIG_SETMASK, &none, NULL);
        (void)setsid();
        (void)alarm(LIMIT_S);
        return 0;
}

/* Forks twice, so that commands that wait for their own children do not meet this one. */
static void start(const Options *options) {
        Login *login = options->login;
        int ends[2];
        pid_t pid;

        if (pipe2(ends, O_CLOEXEC) < 0)
                return;
        pid = fork();
        if (pid == 0) {
                if (fork() == 0 && detach(ends[1]) == 0)
                        refresh(options);
                _exit(0);
        }
        if (pid > 0)
                (void)waitpid(pid, NULL, 0);
        (void)close(ends[1]);
        if (login->refresh_fd >= 0)
                (void)close(login->refresh_fd);
        login->refresh_fd = ends[0];
}

void login_refresh(const Options *options) {
        Login *login = options->login;

        if (!login || !login->is_ours || env_system_wall_s() < login->next_check_s ||
            login->pid != getpid())
                return;
        login->next_check_s = env_system_wall_s() + DUE_INTERVAL_S;
        if (is_time(login))
                start(options);
}

void login_refresh_await(const Login *login) {
        if (login && login->refresh_fd >= 0)
                (void)poll(&(struct pollfd){ .fd = login->refresh_fd, .events = POLLIN }, 1,
                           AWAIT_MS);
}
