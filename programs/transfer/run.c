/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/transfer/run.h"

#include <poll.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/base/system/spawn.h"

enum {
        PAUSE_MAX_MS = 20,
        TERMINATE_MS = 1000, /* time for rsync to end its children, and for restic to unlock */
};
constexpr uint64_t WORDS_TIMEOUT_US = 120 * US_PER_S;

void need(int r) {
        if (r >= 0)
                return;
        (void)fprintf(stderr, "fleet-transfer cannot go on: %s\n", strerror(-r));
        _exit(EXIT_FAILURE);
}

void *need_pointer(void *pointer) {
        need(pointer ? 0 : -ENOMEM);
        return pointer;
}

static void add_all(StrList *list, va_list words) {
        for (const char *word; (word = va_arg(words, const char *));)
                need(strlist_add(list, word));
}

void words_add(StrList *list, ...) {
        va_list words;

        va_start(words, list);
        add_all(list, words);
        va_end(words);
}

int fail_errno(Diag *diag, const char *verb, const char *object) {
        const int error = errno;

        return diag_set(diag, -error, "cannot %s %s: %s", verb, object, strerror(error));
}

static char *take_text(int fd) {
        char *text = NULL;

        (void)lseek(fd, 0, SEEK_SET);
        need(file_read_fd(fd, OUTPUT_MAX_BYTES, &text, NULL));
        (void)close(fd);
        return text;
}

static void collect(Run *run) {
        run->pid = 0;
        free(run->output);
        free(run->errors);
        run->output = take_text(run->output_fd);
        run->errors = take_text(run->errors_fd);
}

static void terminate(Run *run) {
        (void)kill(run->pid, SIGINT);
        for (int ms = 0; waitpid(run->pid, NULL, WNOHANG) == 0; ms += PAUSE_MAX_MS) {
                if (ms >= TERMINATE_MS) {
                        (void)kill(run->pid, SIGKILL); /* do not wait: it may hang on a disk */
                        break;
                }
                (void)poll(NULL, 0, PAUSE_MAX_MS);
        }
        collect(run);
}

void run_done(Run *run) {
        if (run->pid > 0)
                terminate(run);
        strlist_done(&run->words);
        free(TAKE(run->output));
        free(TAKE(run->errors));
}

int run_start(Run *run, Diag *diag) {
        _cleanup_(freep) char **argv = need_pointer(calloc(run->words.n_items + 1, sizeof(char *)));
        pid_t pid;

        memcpy(argv, run->words.items, run->words.n_items * sizeof(char *));
        run->output_fd = memfd_create("output", MFD_CLOEXEC);
        run->errors_fd = memfd_create("errors", MFD_CLOEXEC);
        need(run->output_fd < 0 || run->errors_fd < 0 ? -errno : 0);
        pid = spawn_program(
                &(Spawn){ { run->input ?: -1, run->output_fd, run->errors_fd }, SIGKILL }, argv,
                run->environment);
        if (pid > 0) {
                const struct rlimit limit = { run->file_max_bytes, run->file_max_bytes };

                if (run->file_max_bytes > 0)
                        (void)prlimit(pid, RLIMIT_FSIZE, &limit, NULL);
                run->pid = pid;
                return 0;
        }
        collect(run);
        if (pid == -ENOENT)
                return diag_set(diag, pid, "%s is not installed; install it, and try again",
                                argv[0]);
        return diag_set(diag, pid, "cannot run %s: %s", argv[0], strerror(-pid));
}

int run_await(Run *run, Diag *diag) {
        const char *name = run->words.items[0];
        int status = 0;

        for (int ms = 1; waitpid(run->pid, &status, WNOHANG) == 0; ms += ms < PAUSE_MAX_MS) {
                int r = run->tick ? run->tick(run->userdata, diag) : 0;

                if (r == 0 && run->deadline_us > 0 && env_system_us() > run->deadline_us)
                        r = diag_set(diag, -ETIMEDOUT, "%s did not end in time", name);
                if (r < 0) {
                        terminate(run);
                        return r;
                }
                (void)poll(NULL, 0, ms);
        }
        collect(run);
        if (status == 0)
                return 0;
        run->status = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
        if (!WIFEXITED(status))
                return diag_set(diag, -ECHILD, "%s was killed by signal %d", name,
                                WTERMSIG(status));
        return diag_set(diag, -ECHILD, "%s has failed: %.*s", name, (int)strcspn(run->errors, "\n"),
                        run->errors);
}

int run_program(Run *run, Diag *diag) {
        return run_start(run, diag) ?: run_await(run, diag);
}

int run_words(char **ret_output, Diag *diag, ...) {
        _cleanup_(run_done) Run run = { .deadline_us = env_system_us() + WORDS_TIMEOUT_US };
        va_list words;
        int r;

        va_start(words, diag);
        add_all(&run.words, words);
        va_end(words);
        r = run_program(&run, diag);
        if (r == 0 && ret_output)
                *ret_output = need_pointer(strdup(text_trim(run.output)));
        return r;
}

int run_show(const char *unit, const char *property, char **ret_value, Diag *diag) {
        return run_words(ret_value, diag, "systemctl", "show", "--value", "--property", property,
                         "--", unit, NULL);
}

int run_show_words(const char *unit, const char *property, StrList *words, Diag *diag) {
        _cleanup_(freep) char *value = NULL;
        const int r = run_show(unit, property, &value, diag);

        for (char *at = value; at && *at; at += *at == ' ') {
                char *const word = at, *end = at;

                for (bool is_quoted = false; *at && (is_quoted || *at != ' '); at++) {
                        if (*at == '"') {
                                is_quoted = !is_quoted;
                                continue;
                        }
                        at += is_quoted && *at == '\\' && at[1];
                        *end++ = *at;
                }
                need(strlist_add_bytes(words, word, (size_t)(end - word)));
        }
        return r;
}

pid_t run_fork(void) {
        sigset_t mask;
        const pid_t pid = spawn_fork(&(Spawn){ { -1, -1, -1 }, SIGKILL }, &mask);

        need(pid);
        if (pid == 0)
                (void)sigprocmask(SIG_SETMASK, &mask, NULL);
        return pid;
}

void run_end_child(pid_t pid) {
        if (pid <= 0)
                return;
        (void)kill(pid, SIGKILL);
        (void)waitpid(pid, NULL, 0);
}
