/* SPDX-License-Identifier: Apache-2.0 */

/* Needs only the few sequences that all terminals in use share (console_codes(4)). */

#include "fleetctl/top/terminal.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"

static volatile sig_atomic_t must_end, must_suspend;
static Terminal *open_terminal;

static void on_signal(int number) {
        if (number == SIGTSTP)
                must_suspend = true;
        else
                must_end = true;
}

bool terminal_is_there(void) {
        return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) &&
               !streq_optional(getenv("TERM"), "dumb");
}

/* The client reports retries on stderr, which would scroll the screen. */
static void terminal_mute(Terminal *terminal) {
        _cleanup_(fd_closep)
                const int fd = isatty(STDERR_FILENO) ? open("/dev/null", O_WRONLY | O_CLOEXEC) : -1;
        int saved_fd = fd < 0 ? -1 : fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);

        if (saved_fd >= 0) {
                terminal->stderr_fd = saved_fd;
                (void)dup2(fd, STDERR_FILENO);
        }
}

int terminal_take(Terminal *terminal) {
        struct termios mode = terminal->saved;

        mode.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
        mode.c_cc[VMIN] = 1;
        if (tcsetattr(STDIN_FILENO, TCSANOW, &mode) < 0)
                return -errno;
        terminal_mute(terminal);

        /* Hide the cursor, and turn off line wrapping. */
        (void)fputs("\033[?25l\033[?7l", stdout);
        return 0;
}

void terminal_lend(Terminal *terminal) {
        (void)fputs("\033[?7h\033[?25h", stdout);
        (void)fflush(stdout);
        (void)tcsetattr(STDIN_FILENO, TCSANOW, &terminal->saved);
        if (terminal->stderr_fd > 0) {
                (void)dup2(terminal->stderr_fd, STDERR_FILENO);
                (void)close(terminal->stderr_fd);
        }
        terminal->stderr_fd = 0;
        terminal_forget(terminal);
}

static void close_open_terminal(void) {
        terminal_close(open_terminal);
}

int terminal_open(Terminal *terminal) {
        static const int signals[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGTSTP };
        const struct sigaction action = { .sa_handler = on_signal, .sa_flags = SA_RESTART };
        int r;

        for (size_t i = 0; i < ELEMENTSOF(signals); i++)
                (void)sigaction(signals[i], &action, NULL);
        if (tcgetattr(STDIN_FILENO, &terminal->saved) < 0)
                return -errno;
        r = terminal_take(terminal);
        if (r < 0)
                return r;
        (void)fputs("\033[?1049h", stdout); /* the alternate screen */
        open_terminal = terminal;
        oom_set_cleanup(OOM_RESTORE_TERMINAL, close_open_terminal);
        return 0;
}

void terminal_close(Terminal *terminal) {
        oom_set_cleanup(OOM_RESTORE_TERMINAL, NULL);
        (void)fputs("\033[?1049l", stdout);
        terminal_lend(terminal);
}

void terminal_forget(Terminal *terminal) {
        strlist_done(&terminal->shown);
}

static void terminal_suspend(Terminal *terminal) {
        must_suspend = false;
        terminal_close(terminal);
        (void)raise(SIGSTOP);
        if (terminal_open(terminal) < 0)
                must_end = true;
}

static void terminal_measure(Terminal *terminal, View *view) {
        struct winsize size;

        if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) < 0 || size.ws_row == 0 || size.ws_col == 0)
                size = (struct winsize){ .ws_row = 24, .ws_col = 80 };
        if (size.ws_row != view->n_lines || size.ws_col != view->n_columns)
                terminal_forget(terminal);
        view->n_lines = size.ws_row;
        view->n_columns = size.ws_col;
}

bool terminal_poll(Terminal *terminal, View *view, char ret_keys[static TERMINAL_KEYS_BYTES]) {
        struct pollfd input = { .fd = STDIN_FILENO, .events = POLLIN };

        memset(ret_keys, 0, TERMINAL_KEYS_BYTES);
        if (must_suspend)
                terminal_suspend(terminal);
        if (must_end ||
            (poll(&input, 1, 0) > 0 && read(STDIN_FILENO, ret_keys, TERMINAL_KEYS_BYTES - 1) <= 0))
                view->mode = VIEW_CLOSED;
        if (strchr(ret_keys, '\f'))
                terminal_forget(terminal);
        terminal_measure(terminal, view);
        return *ret_keys || terminal->shown.n_items == 0;
}

void terminal_show(Terminal *terminal, StrList *lines) {
        for (size_t i = 0; i < lines->n_items; i++)
                if (i >= terminal->shown.n_items ||
                    !streq(lines->items[i], terminal->shown.items[i]))
                        (void)printf("\033[%zuH\033[K%s", i + 1, lines->items[i]);
        (void)fflush(stdout);
        terminal_forget(terminal);
        terminal->shown = *lines;
        *lines = (StrList){ 0 };
}

void terminal_say(const View *view, const char *text) {
        (void)printf("\033[%zuH\033[K%s", view->n_lines, text);
}
