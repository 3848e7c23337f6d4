/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-health --container NAME PODMAN...: one probe of a container's own health check. It runs in the
 * companion (command.c), so it may block.
 *
 * `podman healthcheck run` would count each failure. Probes are frequent during a start, so with
 * HealthOnFailure= podman would end a container that is only slow. Hence this asks podman for the
 * command, and runs it with `podman exec`. */

#include <spawn.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "machine/podman.h"
#include "programs/health/private.h"

enum { WORDS_MAX = 1024 };

/* Ends with NULL. The words are borrowed. */
typedef struct Words {
        const char *items[WORDS_MAX + 1];
        size_t n_items;
} Words;

static void add(Words *words, const char *word) {
        if (words->n_items == WORDS_MAX) {
                (void)fputs("The command has too many words\n", stderr);
                _exit(CONTAINER_EXIT_UNKNOWN);
        }
        words->items[words->n_items++] = word;
}

/* `podman`, followed by the arguments up to NULL. */
static Words begin(char *const *podman, const char *const *arguments) {
        Words words = { 0 };

        while (*podman)
                add(&words, *podman++);
        while (*arguments)
                add(&words, *arguments++);
        return words;
}

/* Adds the command of a container's configuration, whose words each end with NUL: "CMD" and a command,
 * "CMD-SHELL" and a script, or only a command. Returns false if there is none. */
static bool add_test(Words *words, Buf *test) {
        char *word = test->data, *last = memrchr(test->data, '\0', test->n_bytes);

        if (!last || STREQ_ANY(word, "", "NONE"))
                return false;
        if (streq(word, "CMD-SHELL")) {
                add(words, "/bin/sh");
                add(words, "-c");
                for (char *c = word + sizeof("CMD-SHELL"); c < last; c++)
                        *c = *c ?: ' ';
        }
        if (STREQ_ANY(word, "CMD", "CMD-SHELL"))
                word += strlen(word) + 1;
        for (; word <= last; word += strlen(word) + 1)
                add(words, word);
        return true;
}

/* With Notify=healthy, the start ends when podman's own check has passed. */
static void tell_podman(const char *name, char *const *podman) {
        _cleanup_(buf_done) Buf status = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        Words words = begin(podman, (const char *[]){ "container", "inspect", "--format",
                                                      "{{.State.Health.Status}}", name, NULL });

        if (podman_run(words.items, STDOUT_FILENO, &status) != 0 ||
            begins_with(status.data, "healthy"))
                return;
        /* Without the last option, which turns events off: `fleetctl status` shows this one. */
        words = begin(podman, (const char *[]){ NULL });
        words.n_items--;
        add(&words, "healthcheck");
        add(&words, "run");
        add(&words, name);
        (void)podman_run(words.items, STDOUT_FILENO, &status);
}

int container_run(const char *name, char *const *podman, bool is_awaited) {
        static const char format[] =
                "{{with .Config.Healthcheck}}{{range $word := .Test}}{{printf \"%s%c\" $word 0}}{{end}}{{end}}";
        _cleanup_(buf_done) Buf test = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        Words words = begin(
                podman, (const char *[]){ "container", "inspect", "--format", format, name, NULL });
        int status = 0;
        pid_t pid;

        if (podman_run(words.items, STDOUT_FILENO, &test) != 0)
                return CONTAINER_EXIT_UNKNOWN;
        words = begin(podman, (const char *[]){ "exec", name, NULL });
        if (!add_test(&words, &test))
                return EXIT_SUCCESS;
        if (posix_spawnp(&pid, *words.items, NULL, NULL, (char *const *)words.items, environ) !=
                    0 ||
            waitpid(pid, &status, 0) < 0 || !WIFEXITED(status))
                return CONTAINER_EXIT_UNKNOWN;
        if (WEXITSTATUS(status) == 0 && is_awaited)
                tell_podman(name, podman);
        return WEXITSTATUS(status);
}
