/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Passes ssh's questions on to the user. Questions about unknown host keys are asked on stderr and
 * answered on stdin, whether or not these are a terminal (section 3 of tests/compatibility.md, SSH
 * transport). Passwords and the like are asked for on the terminal.
 *
 * ssh runs the program in SSH_ASKPASS for each question. Here that is fleetctl itself, as the
 * helper. The helper passes the question to the fleetctl that started ssh, because only that one
 * has the user's stdin; the stdin of an ssh behind a proxy is a connection. */

#include <poll.h>

#include "lib/base/buf.h"
#include "lib/base/diag.h"

enum { ASK_POLL_FDS = 2 }; /* number of entries that ask_poll() fills in */

/* The state of the fleetctl that runs ssh. */
typedef struct Ask {
        int listen_fd; /* owned; negative while closed */
        int peer_fd;   /* owned; the helper whose question is being handled, or -1 */
        bool is_put;   /* the question has been printed, and the answer is being read */
        Buf text;      /* the question, then the answer */
} Ask;

/* A closed Ask. */
#define ASK_CLOSED ((Ask){ .listen_fd = -1, .peer_fd = -1 })

/* Listen for helpers in the scratch folder. Returns 0, or a negative errno with a message. */
[[nodiscard]] int ask_open(Ask *ask, Diag *diag);

/* Close the sockets and free the text. `ask` is then ASK_CLOSED. */
void ask_close(Ask *ask);

/* Fill in the descriptors and events for poll(2). */
void ask_poll(const Ask *ask, struct pollfd fds[ASK_POLL_FDS]);

/* Handle the events that poll(2) returned. */
void ask_on_poll(Ask *ask, const struct pollfd fds[ASK_POLL_FDS]);

/* The environment variables that make ssh use the helper, as NAME=VALUE with a final NULL. They
 * stay valid for the life of the process. */
char *const *ask_environment(void);

/* Was this process started as the helper? */
bool ask_is_helper(const char *argv0);

/* Run as the helper: read the question from `argv[1]` and write the answer to stdout. Returns the
 * exit code. */
[[nodiscard]] int ask_help(char *const *argv);

/* Does ssh ask whether to trust a host key? */
bool ask_is_host_key(const char *question);

/* Append the question as fleet 1.0 words it. Errors as buf_append(). */
[[nodiscard]] int ask_append_question(Buf *out, const char *question);

/* Translate the user's line for ssh: "yes" for yes and y, a fingerprint unchanged (ssh compares
 * it), and "no" for anything else. */
const char *ask_answer(const char *line);
