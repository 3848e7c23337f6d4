/* SPDX-License-Identifier: Apache-2.0 */

/* The life of a command's service. Its file is all the state there is, so a second run of this program
 * can clear away what a killed one has left. After a boot, nothing of it remains. */

#include <fcntl.h>
#include <pty.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/system/spawn.h"
#include "machine/podman.h"
#include "programs/exec/files.h"
#include "programs/exec/private.h"
#include "programs/health/companion.h"

enum { PIPE_BYTES = 1024 * 1024 };

/* The mode lets a command of any user open /dev/stdout. Others have no path to the pipe. */
static int open_pipe(Command *command, int stream, char ret_path[PATH_MAX]) {
        int fds[2];

        if (pipe2(fds, O_CLOEXEC | O_NONBLOCK) < 0)
                return -errno;
        command->fds[stream] = fds[stream == STREAM_INPUT];
        command->far_fds[stream] = fds[stream != STREAM_INPUT];
        (void)fcntl(fds[0], F_SETPIPE_SZ, PIPE_BYTES);
        if (fchmod(fds[0], 0666) < 0)
                return -errno;
        return path_format(ret_path, "/proc/%d/fd/%d", (int)getpid(), command->far_fds[stream]);
}

static int open_terminal(Command *command, char ret_path[PATH_MAX]) {
        const int fd = posix_openpt(O_RDWR | O_NOCTTY | O_NONBLOCK | O_CLOEXEC);
        struct termios modes;

        command->fds[STREAM_INPUT] = command->fds[STREAM_OUTPUT] = fd;
        if (fd < 0 || unlockpt(fd) < 0 || ptsname_r(fd, ret_path, PATH_MAX) != 0 ||
            tcgetattr(fd, &modes) < 0)
                return -errno;
        modes.c_iflag |= IUTF8;
        command->far_fds[STREAM_INPUT] = open(ret_path, O_RDWR | O_NOCTTY | O_CLOEXEC);
        return command->far_fds[STREAM_INPUT] < 0 || tcsetattr(fd, TCSANOW, &modes) < 0 ? -errno
                                                                                        : 0;
}

void command_resize(const Command *command, uint16_t rows, uint16_t columns) {
        if (command->has_terminal)
                (void)ioctl(command->fds[STREAM_INPUT], TIOCSWINSZ,
                            &(struct winsize){ .ws_row = rows, .ws_col = columns });
}

/* The lock makes one step of looking for other commands, and adding this one. */
static int write_sole(const Target *target, const char *file, const Buf *text, Diag *diag) {
        _cleanup_(strlist_done) StrList others = { 0 };
        _cleanup_(fd_closep) int lock_fd = -1;
        int r;

        (void)mkdir(DATA_DIRECTORY, 0700);
        lock_fd = open(DATA_DIRECTORY, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (lock_fd < 0 || flock(lock_fd, LOCK_EX) < 0)
                return -errno;
        r = commands_list(target->service.text, &others);
        if (r == 0 && others.n_items > 0)
                return diag_set(
                        diag, -EBUSY,
                        "another command uses the local data of %s, as %s. Wait for its end; if both can share the data, add --share-data",
                        target->order.unit, others.items[0]);
        return r ?: file_write(file, text->data, text->n_bytes, 0644);
}

int command_prepare(Command *ret_command, const Target *target, const char *id, Diag *diag) {
        const ExecRequest *request = &target->order.request;
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        char paths[_STREAM_MAX][PATH_MAX], file[PATH_MAX];
        const Wiring wiring = { id, { paths[0], paths[1], paths[2] }, companion_mapped_mode };
        Command *command = ret_command;
        int r = 0;

        *command = (Command){ .id = id,
                              .has_terminal = request->terminal,
                              .fds = { -1, -1, -1 },
                              .far_fds = { -1, -1, -1 },
                              .starter_fd = -1 };
        /* The name ends as the unit's does, so %i means the same. */
        if (snprintf(command->service, sizeof(command->service), COMMAND_PREFIX "%s-%s", id,
                     target->service.text) >= (int)sizeof(command->service))
                return diag_set(diag, -EBUSY, "the name of the unit is too long for a command");
        if (command->has_terminal)
                r = open_terminal(command, paths[0]);
        for (int i = 0; r == 0 && !command->has_terminal && i < _STREAM_MAX; i++)
                r = open_pipe(command, i, paths[i]);
        command_resize(command, (uint16_t)request->rows, (uint16_t)request->columns);

        r = r ?: service_print(target, &wiring, &text);
        if (r == -EINVAL)
                return diag_set(diag, -EBUSY, "%s does not start with `podman run`",
                                target->order.unit);
        r = r ?: path_format(file, COMMAND_FOLDER "%s", command->service);
        if (r == 0 && target_is_sole_user(target))
                return write_sole(target, file, &text, diag);
        return r ?: file_write(file, text.data, text.n_bytes, 0644);
}

int command_start(Command *command) {
        const char *const argv[] = { "systemctl", "start", "--", command->service, NULL };
        int fds[2];
        pid_t pid;

        if (pipe2(fds, O_CLOEXEC) < 0)
                return -errno;
        pid = spawn_program(&(Spawn){ { fds[0], fds[1], fds[1] }, SIGKILL }, (char *const *)argv,
                            NULL);
        (void)close(fds[1]);
        command->starter_fd = fds[0];
        command->starter = pid < 0 ? 0 : pid;
        return pid < 0 ? pid : 0;
}

int command_finish(Command *command) {
        int status = -1, result;

        (void)waitpid(command->starter, &status, 0);
        (void)close(command->starter_fd);
        command->starter = 0;
        command->starter_fd = -1;
        result = status == 0 ? 0 : manager_exit_code(command->service);
        /* Before the client learns of the end, since its next command may need the data. */
        command_tidy(command->id, result == 0);
        return result;
}

/* Ends what the service with this text has started in a container, if anything. */
static void tidy_container(const char *id, const char *service, const char *text,
                           bool has_succeeded) {
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        char variable[PATH_MAX], copy[PATH_MAX], limit[PATH_MAX];

        (void)path_format(variable, COMMAND_VARIABLE "=%s", id);
        (void)path_format(copy, COPY_PREFIX "%s", id);
        (void)path_format(limit, "--time=%d", COMMAND_STOP_S);
        if (strstr(text, variable))
                strays_end(id, service, strstr(text, COMMAND_TERMINAL_LINE) != NULL);
        else if (strstr(text, copy) && !has_succeeded)
                (void)podman_ask((const char *[]){ "podman", "rm", "--force", limit, "--volumes",
                                                   "--ignore", copy, NULL },
                                 &said);
}

static void tidy_service(const char *id, const char *path, bool has_succeeded) {
        _cleanup_(freep) char *text = NULL;
        const char *service = path + strlen(COMMAND_FOLDER);

        (void)file_read(path, UNIT_FILE_MAX_BYTES, &text, NULL);
        tidy_container(id, service, text ?: "", has_succeeded);
        if (!has_succeeded) {
                (void)manager_do("stop", service);
                (void)manager_do("reset-failed", service);
                /* Again, since podman may have been about to start it. */
                tidy_container(id, service, text ?: "", false);
        }
        (void)unlink(path);
}

void command_tidy(const char *id, bool has_succeeded) {
        _cleanup_(globfree) glob_t found = { 0 };
        char pattern[PATH_MAX];

        if (path_format(pattern, COMMAND_FOLDER COMMAND_PREFIX "%s-*.service", id) == 0 &&
            glob(pattern, 0, NULL, &found) == 0)
                tidy_service(id, *found.gl_pathv, has_succeeded);
}
