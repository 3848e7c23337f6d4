/* SPDX-License-Identifier: Apache-2.0 */

/* fleetctl runs in a fiber, which a timer of the rig's loop resumes. The linker sends its calls for the
 * clock, for pauses and for its surroundings here (--wrap).
 *
 * A run that is killed is not abandoned, which would leak its memory. It continues alone, while the
 * cluster stands still: each request fails and each pause passes at once, until main() returns. */

#include "tests/sim/ctl.h"

#include <check.h>
#include <poll.h>
#include <stdarg.h>

#include "fleetctl/command.h"
#include "lib/base/log.h"

enum { OUTPUT_MAX_BYTES = 16 * 1024 * 1024, WORDS_MAX = 64 };

int fleetctl_main(int argc, char **argv);

Env *wrap_env_system(void) __asm__("__wrap_env_system");
Env *real_env_system(void) __asm__("__real_env_system");
int wrap_poll(struct pollfd *fds, nfds_t n_fds, int timeout_ms) __asm__("__wrap_poll");
int real_poll(struct pollfd *fds, nfds_t n_fds, int timeout_ms) __asm__("__real_poll");
int wrap_isatty(int fd) __asm__("__wrap_isatty");
int real_isatty(int fd) __asm__("__real_isatty");
char *wrap_getenv(const char *name) __asm__("__wrap_getenv");
char *real_getenv(const char *name) __asm__("__real_getenv");

/* Simulated machines have no journal, and the real one would run ssh. */
bool wrap_tail_print_failure(void) __asm__("__wrap_tail_print_failure");
bool wrap_tail_print_failure(void) {
        return false;
}

/* The simulated workstation has no systemd to ask. */
UnitFile *wrap_analyze_list_keys(void) __asm__("__wrap_analyze_list_keys");
UnitFile *wrap_analyze_list_keys(void) {
        UnitFile *keys = NULL;

        if (unit_file_new(&keys) < 0)
                abort();
        return keys;
}

/* The real one needs lib/http, which exchange.c replaces. */
const Command cmd_ui = { .name = "ui" };

static Ctl *current;

static uint64_t ctl_now_us(Env *) {
        return current->sim->rig.env.now_us + current->skipped_us;
}

static uint64_t ctl_wall_us(Env *env) {
        return ctl_now_us(env) + current->sim->rig.env.wall_offset_us +
               (uint64_t)current->sim->ctl_ahead_us;
}

static void ctl_random_bytes(Env *, void *bytes, size_t n_bytes) {
        env_random_bytes(&current->sim->rig.env.env, bytes, n_bytes);
}

Env *wrap_env_system(void) {
        static const EnvVtable vtable = { ctl_now_us, ctl_wall_us, ctl_random_bytes };
        static Env env = { &vtable };

        return current ? &env : real_env_system();
}

int wrap_poll(struct pollfd *fds, nfds_t n_fds, int timeout_ms) {
        if (!current)
                return real_poll(fds, n_fds, timeout_ms);
        if (n_fds > 0 || timeout_ms < 0)
                abort();
        for (uint64_t until_us = ctl_now_us(NULL) + (uint64_t)timeout_ms * US_PER_MS;
             ctl_now_us(NULL) < until_us;)
                ctl_pause_until(until_us);
        return 0;
}

int wrap_isatty(int fd) {
        return current ? 0 : real_isatty(fd);
}

char *wrap_getenv(const char *name) {
        static char user[] = "user";

        if (!current)
                return real_getenv(name);
        return streq(name, "SUDO_USER") ? user : NULL;
}

Ctl *ctl_current(void) {
        return current;
}

void ctl_wake_by(Ctl *ctl, uint64_t by_us) {
        if (timer_is_set(&ctl->wake) && ctl->wake_us <= by_us)
                return;
        ctl->wake_us = by_us;
        timer_set_at(ctl->sim->rig.loop, &ctl->wake, by_us);
}

void ctl_pause_until(uint64_t until_us) {
        if (current->is_killed) {
                current->skipped_us = until_us - current->sim->rig.env.now_us;
                return;
        }
        ctl_wake_by(current, until_us);
        fiber_yield();
}

void ctl_trace(const Ctl *ctl, const char *format, ...) {
        va_list args;

        if (!ctl->label)
                return;
        (void)printf("%10.3f s  %s ", (double)ctl->sim->rig.env.now_us / US_PER_S, ctl->label);
        va_start(args, format);
        (void)vprintf(format, args);
        va_end(args);
        (void)putchar('\n');
}

static ssize_t on_output(void *cookie, const char *bytes, size_t n_bytes) {
        Ctl *ctl = cookie;

        return ctl->is_killed || buf_append(&ctl->output, bytes, n_bytes) == 0 ? (ssize_t)n_bytes
                                                                               : 0;
}

static void ctl_trace_output(Ctl *ctl) {
        for (const char *end;
             ctl->output.data && (end = strchr(ctl->output.data + ctl->n_printed, '\n'));) {
                const char *line = ctl->output.data + ctl->n_printed;

                ctl_trace(ctl, "| %.*s", (int)(end - line), line);
                ctl->n_printed += (size_t)(end - line) + 1;
        }
}

static void ctl_main(void *userdata) {
        Ctl *ctl = userdata;
        char *argv[WORDS_MAX + 1] = { 0 };

        memcpy(argv, ctl->words.items, ctl->words.n_items * sizeof(*argv));
        ctl->exit_code = fleetctl_main((int)ctl->words.n_items, argv);
}

/* The standard streams and the log belong to the process, so they change with the stack. */
static void ctl_resume(Ctl *ctl) {
        FILE *const out = stdout, *const err = stderr;
        int priority = LOG_DEBUG;
        bool has_returned;

        while (!log_is_shown(priority))
                priority--;
        log_set_max_priority(LOG_INFO);
        stdout = ctl->out ?: ctl->stream;
        stderr = ctl->err ?: ctl->stream;
        current = ctl;
        has_returned = fiber_resume(ctl->fiber);
        current = NULL;
        ctl->out = has_returned ? NULL : stdout;
        ctl->err = has_returned ? NULL : stderr;
        stdout = out;
        stderr = err;
        log_set_sink(NULL);
        log_set_max_priority(priority);

        ctl_trace_output(ctl);
        if (!has_returned)
                return;
        timer_clear(&ctl->wake);
        ctl->fiber = fiber_free(ctl->fiber);
        (void)fclose(ctl->stream);
        strlist_done(&ctl->words);
        if (ctl->is_killed)
                ctl->exit_code = CTL_KILLED;
        ctl_trace(ctl, "exits with %d", ctl->exit_code);
        if (ctl->on_exit)
                ctl->on_exit(ctl);
}

static void on_wake(LoopTimer *timer) {
        ctl_resume(container_of(timer, Ctl, wake));
}

void ctl_start(Ctl *ctl, const char *line) {
        ctl_trace(ctl, "fleetctl %s", line);
        ck_assert_int_eq(strlist_add(&ctl->words, "fleetctl"), 0);
        for (line += strspn(line, " "); *line; line += strspn(line, " ")) {
                size_t n_bytes = strcspn(line, " ");

                ck_assert_int_eq(strlist_add_bytes(&ctl->words, line, n_bytes), 0);
                line += n_bytes;
        }
        ck_assert_uint_le(ctl->words.n_items, WORDS_MAX);

        ctl->output = buf_make(OUTPUT_MAX_BYTES);
        ctl->stream = fopencookie(ctl, "w", (cookie_io_functions_t){ .write = on_output });
        ck_assert_ptr_nonnull(ctl->stream);
        (void)setvbuf(ctl->stream, NULL, _IOLBF, 0);
        ctl->fiber = fiber_new(ctl_main, ctl);
        ctl->wake.fn = on_wake;
        /* Now, so that it reads its files before the caller changes them again. */
        ctl_resume(ctl);
}

bool ctl_is_running(const Ctl *ctl) {
        return ctl->fiber;
}

static bool has_ended(void *userdata) {
        return !ctl_is_running(userdata);
}

bool ctl_wait(Ctl *ctl, uint64_t limit_ms) {
        Rig *rig = &ctl->sim->rig;

        return virtual_env_run(&rig->env, rig->loop, rig->env.now_us + limit_ms * US_PER_MS,
                               has_ended, ctl);
}

void ctl_kill(Ctl *ctl) {
        if (!ctl_is_running(ctl))
                return;
        ctl->is_killed = true;
        ctl_resume(ctl);
}

void ctl_done(Ctl *ctl) {
        ctl_kill(ctl);
        buf_done(&ctl->output);
}
