/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The terminal on standard input and output, as a full screen. One per process. */

#include <termios.h>

#include "fleetctl/top/view.h"
#include "lib/base/collections/strlist.h"

/* The terminal; zero it first. */
typedef struct Terminal {
        struct termios saved;
        int stderr_fd; /* the real stderr while /dev/null stands in for it; else 0 */
        StrList shown; /* the lines on the screen */
} Terminal;

/* Is there a terminal that supports full-screen output? */
bool terminal_is_there(void);

/* Switch to full-screen mode until terminal_close() is called. Returns 0 or a negative errno. */
[[nodiscard]] int terminal_open(Terminal *terminal);
void terminal_close(Terminal *terminal);

/* Let other code print and read lines, as ssh does to ask about a host, until terminal_take() is
 * called. terminal_take() returns 0 or a negative errno. */
void terminal_lend(Terminal *terminal);
[[nodiscard]] int terminal_take(Terminal *terminal);

enum { TERMINAL_KEYS_BYTES = 4096 }; /* with the NUL */

/* Apply signals and the window's size to the view, and read what was typed, without waiting. Returns
 * whether the screen must be drawn. */
bool terminal_poll(Terminal *terminal, View *view, char ret_keys[static TERMINAL_KEYS_BYTES]);

/* Show these lines, and take ownership of them. Only lines that have changed are sent. */
void terminal_show(Terminal *terminal, StrList *lines);

/* Write a text of our own over the last line, and leave the cursor after it. */
void terminal_say(const View *view, const char *text);

/* Make terminal_show() redraw every line: something else may have written to the screen. */
void terminal_forget(Terminal *terminal);
