/* SPDX-License-Identifier: Apache-2.0 */

/* SSH connections. A tunnel is an ssh process in the background, the master. Everything that goes
 * through it uses another ssh that shares its connection, so the user answers questions once, and 8
 * parallel requests take one login. The master is a child that ends with fleetctl; its socket is in
 * the scratch folder.
 *
 * Each connection to the API is a channel of the master: libcurl connects to a socket in the
 * scratch folder, and the accepted end becomes the stdin and stdout of an ssh. To reach a unix
 * socket, that ssh runs "fleetctl fd-forward SOCKET" on the remote host; for TCP it uses ssh's own
 * forwarding. */

#include "fleetctl/ssh/ssh.h"

#include <assert.h>
#include <fcntl.h>
#include <poll.h>
#include <pwd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/ssh/argv.h"
#include "fleetctl/ssh/ask.h"
#include "fleetctl/ssh/child.h"
#include "fleetctl/ssh/scratch.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/unix-socket.h"

enum {
        SHELL_NOT_FOUND = 127, /* a shell's exit code if it cannot find the program */
        CHANNEL_END_TICK_MS = 10,
        CHANNEL_END_TICKS = 50,
        CONFIG_MAX_BYTES = 1024 * 1024,
        CHANNELS_MAX = 64, /* processes tracked, to report how they ended */
};

struct Ssh {
        const Options *options; /* borrowed */
        SshHost tunnel;         /* .name is NULL if there is no tunnel */
        char *known_hosts_file; /* owned */
        Ask ask;
        pid_t master; /* 0 = not running */
        HttpTunnel relay;
        int api_fd;                   /* owned; the relay's listening socket, or negative */
        pid_t channels[CHANNELS_MAX]; /* 0 = free */
        int channel_code;             /* exit code of the last channel that failed, or 0 */
};

/* --- paths */

static const char *home_of(const char *user, size_t n_bytes) {
        _cleanup_(freep) char *name = xstrndup(user, n_bytes);
        const char *home = n_bytes == 0 ? getenv("HOME") : NULL;
        const struct passwd *entry;

        if (home && home[0] != '\0')
                return home;
        entry = n_bytes == 0 ? getpwuid(getuid()) : getpwnam(name);
        return entry ? entry->pw_dir : NULL;
}

/* Expands a leading ~ or ~USER (section 2.1 of tests/compatibility.md, --known-hosts-file). */
static int expand_home(const char *text, char **ret_path, Diag *diag) {
        const size_t n_tilde = text[0] == '~' ? strcspn(text, "/") : 0;
        const char *home = n_tilde > 0 ? home_of(text + 1, n_tilde - 1) : "";

        if (!home)
                return diag_set(diag, -ENOENT, "no home directory is known for %s",
                                n_tilde > 1 ? text : "~");
        *ret_path = xformat("%s%s", home, text + n_tilde);
        return 0;
}

/* ssh creates the known-hosts file but not its folder, except for ~/.ssh. Errors are ignored: ssh
 * reports it if it cannot store a key. */
static void make_folder_of(const char *path) {
        _cleanup_(freep) char *folder = xstrdup(path);
        char *slash = strrchr(folder, '/');

        if (!slash || slash == folder)
                return;
        *slash = '\0';
        (void)mkdir(folder, 0700);
}

/* --- the user, if no flag names one (section 2.1 of tests/compatibility.md, --ssh-username)
 *
 * `ssh -G` prints the user, but not whether it was configured. If it prints the local user, ssh is
 * asked again, with a file that includes its configuration and then sets fleet's default user.
 *
 * Connections do not use that file: ssh treats everything that it includes as the user's configuration,
 * and would look in ~/.ssh for what the system's configuration includes by a relative name. */

/* Runs `argv`, an `ssh -G`. Returns 1 if it prints `user`, 0 if not, or a negative errno. */
static int prints_user(const char *const *argv, const char *user, Diag *diag) {
        static const char key[] = "user ";
        const char *path = scratch_path(SCRATCH_SETTINGS);
        _cleanup_(fd_closep) int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        _cleanup_(freep) char *text = NULL;
        int r;

        if (fd < 0)
                return diag_set(diag, -errno, "unable to write %s: %s", path, strerror(errno));
        r = child_run(&(Spawn){ { -1, fd, fd } }, (char *const *)argv, NULL, diag);
        if (r < 0)
                return r;
        if (r != 0 && r != SSH_FAILED)
                return diag_set(diag, -ECANCELED, "'ssh -G' ended with code %d", r);
        r = file_read(path, CONFIG_MAX_BYTES, &text, NULL);
        if (r < 0)
                return diag_set(diag, r, "unable to read %s: %s", path, strerror(-r));

        for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
                if (begins_with(line, key))
                        return streq(line + strlen(key), user);
        return 0;
}

static int write_config(const char *home, const char *path, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(CONFIG_MAX_BYTES);
        int r = ssh_config_text(home, &text);

        if (r == 0)
                r = file_write(path, text.data, text.n_bytes, 0600);
        return r < 0 ? diag_set(diag, r, "unable to write %s: %s", path, strerror(-r)) : 0;
}

/* Sets the call's user to fleet's default user. It does not if the call has a user, if ssh's
 * configuration names one, or if that configuration is broken, which the connection will report. */
static int choose_user(SshCall *call, Diag *diag) {
        const char *config = scratch_path(SCRATCH_CONFIG);
        const char *const as_it_is[] = { "ssh", "-G", "--", call->host->name, NULL };
        const char *const with_default[] = {
                "ssh", "-G", "-F", config, "--", call->host->name, NULL
        };
        const struct passwd *local = call->user ? NULL : getpwuid(getuid());
        int r = local ? prints_user(as_it_is, local->pw_name, diag) : 0;

        if (r <= 0)
                return r;

        r = write_config(local->pw_dir, config, diag);
        if (r == 0)
                r = prints_user(with_default, ssh_default_user, diag);
        if (r > 0)
                call->user = ssh_default_user;
        return r < 0 ? r : 0;
}

/* --- one ssh */

/* Sets the members that are the same for every call, from the flags. */
static SshCall ssh_call(const Ssh *ssh, SshPurpose purpose, const SshHost *host) {
        return (SshCall){
                .purpose = purpose,
                .host = host,
                .user = ssh->options->ssh_username,
                .known_hosts_file = ssh->known_hosts_file,
                .any_host_key = !ssh->options->strict_host_key_checking,
                .timeout_ms = ssh->options->ssh_timeout_ms,
        };
}

static int ssh_start(const SshCall *call, const Spawn *spawn, pid_t *ret_pid, Diag *diag) {
        _cleanup_(strlist_done) StrList list = { 0 };
        _cleanup_(freep) char **argv = NULL;

        if (ssh_argv(call, &list) < 0)
                return diag_set(diag, -E2BIG, "the command for %s is longer than %d bytes",
                                call->host->name, SSH_TEXT_MAX_BYTES);
        argv = xcalloc(list.n_items + 1, sizeof(char *));
        memcpy(argv, list.items, list.n_items * sizeof(char *));
        return child_start(spawn, argv, ask_environment(), ret_pid, diag);
}

/* --- creating and freeing */

int ssh_new(const Options *options, Ssh **ret_ssh, Diag *diag) {
        _cleanup_(ssh_freep) Ssh *ssh = xcalloc(1, sizeof(*ssh));
        int r;

        ssh->options = options;
        ssh->api_fd = -1;
        ssh->ask = ASK_CLOSED;

        if (options->tunnel && options->tunnel[0] != '\0') {
                r = ssh_host_parse(options->tunnel, &ssh->tunnel, diag);
                if (r < 0)
                        return diag_wrap(diag, r, "--tunnel");
        }
        r = expand_home(options->known_hosts_file, &ssh->known_hosts_file, diag);
        if (r < 0)
                return diag_wrap(diag, r, "--known-hosts-file");
        if (options->strict_host_key_checking)
                make_folder_of(ssh->known_hosts_file);

        r = scratch_open(diag);
        if (r == 0)
                r = ask_open(&ssh->ask, diag);
        if (r < 0)
                return r;
        *ret_ssh = TAKE(ssh);
        return 0;
}

int ssh_fork(Ssh *ssh, Diag *diag) {
        ask_close(&ssh->ask);
        return scratch_fork(diag);
}

Ask *ssh_ask(Ssh *ssh) {
        return &ssh->ask;
}

Ssh *ssh_free(Ssh *ssh) {
        if (!ssh)
                return NULL;
        for (size_t i = 0; i < CHANNELS_MAX; i++)
                child_end(ssh->channels[i]);
        child_end(ssh->master);
        fd_closep(&ssh->api_fd);
        ask_close(&ssh->ask);
        scratch_close();
        ssh_host_done(&ssh->tunnel);
        free(ssh->known_hosts_file);
        free(ssh);
        return NULL;
}

/* --- the tunnel */

static int no_connection(const char *host, Diag *diag) {
        return diag_set(
                diag, -EHOSTUNREACH,
                "no SSH connection to %s; ssh has printed the cause above, and 'ssh -v %s' shows more",
                host, host);
}

int ssh_open_tunnel(Ssh *ssh, Diag *diag) {
        SshCall call = ssh_call(ssh, SSH_MASTER, &ssh->tunnel);
        const Spawn spawn = { { -1, STDERR_FILENO, -1 }, .death_signal = SIGTERM };
        ChildWait wait = { .ask = &ssh->ask, .ready_file = scratch_path(SCRATCH_MASTER) };
        int r;

        assert(ssh->tunnel.name);

        if (ssh->master > 0)
                return 0;
        r = choose_user(&call, diag);
        if (r < 0)
                return r;
        call.control_path = wait.ready_file;
        call.probes_host = true;
        r = ssh_start(&call, &spawn, &wait.pid, diag) ?: child_wait(&wait);
        if (r < 0)
                return r;
        if (r != CHILD_READY)
                return no_connection(ssh->tunnel.name, diag);
        ssh->master = wait.pid;

        r = ssh->api_fd = unix_socket_listen(scratch_path(SCRATCH_API));
        return r < 0 ? diag_set(diag, r, "unable to listen at %s: %s", scratch_path(SCRATCH_API),
                                strerror(-r))
                     : 0;
}

/* Collects the exit codes of channels that have ended. */
static void reap_channels(Ssh *ssh) {
        for (size_t i = 0; i < CHANNELS_MAX; i++) {
                int status = 0; /* stays 0 if waitpid() fails */

                if (ssh->channels[i] == 0 || waitpid(ssh->channels[i], &status, WNOHANG) == 0)
                        continue;
                ssh->channels[i] = 0;
                if (WIFEXITED(status) && WEXITSTATUS(status) != 0)
                        ssh->channel_code = WEXITSTATUS(status);
        }
}

static pid_t *free_channel(Ssh *ssh) {
        reap_channels(ssh);
        for (size_t i = 0; i < CHANNELS_MAX; i++)
                if (ssh->channels[i] == 0)
                        return &ssh->channels[i];
        return NULL;
}

static int start_channel(Ssh *ssh, const Endpoint *endpoint, int fd, pid_t *ret_pid, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(SSH_TEXT_MAX_BYTES);
        SshCall call = ssh_call(ssh, endpoint->socket_path ? SSH_CHANNEL : SSH_FORWARD,
                                &ssh->tunnel);
        const Spawn spawn = { { fd, fd, -1 }, .death_signal = SIGTERM };
        int r;

        call.control_path = scratch_path(SCRATCH_MASTER);
        if (endpoint->socket_path) {
                r = buf_append_string(&text, "fleetctl fd-forward ");
                if (r == 0)
                        r = shell_quote(&text, endpoint->socket_path);
                call.command = text.data;
        } else {
                r = endpoint_append_target(endpoint, &text);
                call.target = text.data;
        }
        return r < 0 ? r : ssh_start(&call, &spawn, ret_pid, diag);
}

static int serve(HttpTunnel *relay, const Endpoint *endpoint, Diag *diag) {
        Ssh *ssh = container_of(relay, Ssh, relay);
        pid_t *channel;
        int fd, r = 0;

        while (r == 0 && (channel = free_channel(ssh))) {
                fd = accept4(ssh->api_fd, NULL, NULL, SOCK_CLOEXEC);
                if (fd < 0)
                        return errno == EAGAIN || errno == EINTR ? 0 : -errno;
                r = start_channel(ssh, endpoint, fd, channel, diag);
                (void)close(fd);
        }
        return r;
}

/* The ssh of a channel may end a moment after its connection, so this waits briefly for its exit
 * code. */
static void wait_for_channel(Ssh *ssh) {
        for (int i = 0; i < CHANNEL_END_TICKS && ssh->channel_code == 0; i++) {
                reap_channels(ssh);
                if (ssh->channel_code == 0)
                        (void)poll(NULL, 0, CHANNEL_END_TICK_MS);
        }
}

static int explain(HttpTunnel *relay, const Endpoint *endpoint, const char *cause, Diag *diag) {
        Ssh *ssh = container_of(relay, Ssh, relay);
        const char *host = ssh->tunnel.name;

        wait_for_channel(ssh);
        if (ssh->master > 0 && waitpid(ssh->master, NULL, WNOHANG) != 0) {
                ssh->master = 0;
                return diag_set(diag, -ENOTCONN, "the SSH connection to %s was lost", host);
        }
        if (ssh->channel_code == SHELL_NOT_FOUND && endpoint->socket_path)
                return diag_set(
                        diag, -ENOENT,
                        "unable to talk to fleet at %s on %s: fleetctl was not found there; install it on %s, or name a TCP endpoint with --endpoint",
                        endpoint->text, host, host);
        return diag_set(
                diag, -EHOSTUNREACH,
                "unable to talk to fleet at %s through %s: %s; check that fleetd listens there, and that the SSH user may connect to it",
                endpoint->text, host, cause);
}

HttpTunnel *ssh_relay(Ssh *ssh) {
        ssh->relay = (HttpTunnel){
                .socket_path = scratch_path(SCRATCH_API),
                .serve = serve,
                .explain = explain,
        };
        return &ssh->relay;
}

/* --- jobs */

static int run_call(Ssh *ssh, const SshCall *call, const SshJob *job, Diag *diag) {
        Spawn spawn = { { -1, -1, -1 } };
        ChildWait wait = { .ask = &ssh->ask, .escaper = job->escaper };
        int r;

        if (job->escaper) {
                spawn.fds[STDOUT_FILENO] = job->escaper->outputs[ESCAPER_STDOUT].write_fd;
                spawn.fds[STDERR_FILENO] = job->escaper->outputs[ESCAPER_STDERR].write_fd;
        }
        if (job->leaves_stdin) {
                spawn.fds[STDIN_FILENO] = open("/dev/null", O_RDONLY | O_CLOEXEC);
                if (spawn.fds[STDIN_FILENO] < 0)
                        return -errno;
        }
        r = ssh_start(call, &spawn, &wait.pid, diag);
        fd_closep(&spawn.fds[STDIN_FILENO]);
        if (r == 0)
                r = child_wait(&wait);
        if (r < 0)
                return r;
        if (access(call->marker, F_OK) == 0)
                return job->command ? wait.code : 0;
        return wait.code == SSH_FAILED ? no_connection(job->address, diag) : wait.code;
}

int ssh_run(Ssh *ssh, const SshJob *job, Diag *diag) {
        const SshHost host = { job->address, (uint32_t)ssh->options->ssh_port.value };
        SshCall call = ssh_call(ssh, SSH_SESSION, &host);
        int r;

        r = ssh_host_check(job->address, diag);
        if (r == 0 && ssh->tunnel.name) {
                r = ssh_open_tunnel(ssh, diag);
                call.via = &ssh->tunnel;
                call.control_path = scratch_path(SCRATCH_MASTER);
        }
        if (r == 0)
                r = choose_user(&call, diag);
        if (r < 0)
                return r;

        call.command = job->command;
        call.forward_agent = ssh->options->forward_agent;
        call.has_terminal = job->has_terminal;
        call.probes_host = job->probes_host;
        call.is_batch = job->is_batch;
        call.marker = scratch_path(SCRATCH_CONNECTED);
        (void)unlink(call.marker);
        return run_call(ssh, &call, job, diag);
}
