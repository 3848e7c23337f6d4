/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The parts of fleet-exec that touch the machine. They block, and unless stated otherwise return 0 or a
 * negative errno with a message. */

#include <limits.h>
#include <sys/types.h>

#include "programs/exec/service.h"

/* The folder of lib/host/files/data.h. */
#define DATA_DIRECTORY "/run/fleet/data"

/* manager.c: asks systemd */

/* Fill in the target, whose order is set. */
[[nodiscard]] int target_read(Target *target, Diag *diag);

/* Free the members. */
void target_done(Target *target);

/* The exit code of a failed service's command, or 128 + its signal. Returns a negative
 * errno if the command has not run to its end. */
[[nodiscard]] int manager_exit_code(const char *service);

/* Has systemd a job for this unit? In doubt it has. */
bool manager_has_job(const char *unit);

/* Run `systemctl VERB UNIT`, and drop its errors. Returns whether it has succeeded. */
bool manager_do(const char *verb, const char *unit);

/* admit.c */

/* May the command run? -EPERM: not for this client; -EBUSY: not now. */
[[nodiscard]] int target_admit(const Target *target, Diag *diag);

/* command.c */

/* The standard streams of a command. */
enum { STREAM_INPUT, STREAM_OUTPUT, STREAM_ERRORS, _STREAM_MAX };

/* A command's service, and its streams. Descriptors are owned, or -1. */
typedef struct Command {
        const char *id; /* borrowed */
        char service[NAME_MAX + 1];
        bool has_terminal;
        int fds[_STREAM_MAX];     /* our ends, which do not block; a terminal has no errors */
        int far_fds[_STREAM_MAX]; /* the other ends, which systemd opens again for the command */
        pid_t starter;            /* the systemctl that waits for the service; 0 = none */
        int starter_fd;           /* ends when that does */
} Command;

/* Make the streams, and write the service. -EBUSY: not now. After an error, too, the caller calls
 * command_tidy(). */
[[nodiscard]] int command_prepare(Command *ret_command, const Target *target, const char *id,
                                  Diag *diag);

/* Have systemd start it. Returns 0 or a negative errno. */
[[nodiscard]] int command_start(Command *command);

/* Once `starter_fd` has ended: calls command_tidy(), and returns as manager_exit_code(), or 0. */
[[nodiscard]] int command_finish(Command *command);

/* Set the size of the terminal, if there is one. */
void command_resize(const Command *command, uint16_t rows, uint16_t columns);

/* End and remove whatever the command with this ID has left. With `has_succeeded`, its service is known
 * to have ended well. */
void command_tidy(const char *id, bool has_succeeded);

/* strays.c */

/* End the processes that the exec with this ID and service has started in a container. */
void strays_end(const char *id, const char *service, bool has_terminal);

/* session.c */

/* Start the command, and carry its streams until the client has its exit code and has closed. Ends
 * earlier if the client is lost, `daemon_fd` is closed, or SIGTERM arrives. */
void session_run(Command *command, int client_fd, int daemon_fd);
