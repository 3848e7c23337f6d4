/* SPDX-License-Identifier: Apache-2.0 */

/* Plays stories of the etcd client (story.h). Prints the promise that was broken, and the seed,
 * which repeats the story exactly. */

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "tests/contract/wire/story.h"

static Story story; /* large */
static char last_words[64];

/* Prints the seed even if a story ends in a crash or a failed assertion. */
static void on_crash(int signal_number) {
        (void)!write(STDERR_FILENO, last_words, strlen(last_words));
        (void)signal(signal_number, SIG_DFL);
        (void)raise(signal_number);
}

/* What the parts log belongs to the trace. */
static void on_log(int, const LogSubject *, const char *text) {
        story_say(&story, "        %s", text);
}

static bool read_number(int argc, char **argv, int *i, const char *name, uint64_t *ret_number) {
        if (!streq(argv[*i], name) || *i + 1 == argc)
                return false;
        *ret_number = strtoull(argv[++*i], NULL, 0);
        return true;
}

/* Plays a story, and once more if asked to: both must be the same to the last event. */
static bool play(const StoryOptions *options, bool is_replayed) {
        uint64_t digest;
        bool is_kept;

        (void)snprintf(last_words, sizeof(last_words), "the story was that of seed %llu\n",
                       (unsigned long long)options->seed);
        is_kept = story_play(&story, options);
        digest = story.digest;

        if (!is_replayed || !is_kept)
                return is_kept;
        (void)story_play(&story, options);
        if (story.digest != digest)
                (void)printf("seed %llu is not the same twice\n",
                             (unsigned long long)options->seed);
        return story.digest == digest;
}

int main(int argc, char **argv) {
        StoryOptions options = { 0 };
        bool is_replayed = false;
        uint64_t n_seeds = 1, n_frames = 0, n_requests = 0, n_failed = 0;

        for (int i = 1; i < argc; i++) {
                if (read_number(argc, argv, &i, "--seed", &options.seed) ||
                    read_number(argc, argv, &i, "--seeds", &n_seeds))
                        continue;
                if (streq(argv[i], "--trace")) {
                        options.is_traced = true;
                } else if (streq(argv[i], "--replay")) {
                        is_replayed = true;
                } else {
                        (void)fprintf(stderr,
                                      "Usage: %s [--seed N] [--seeds HOW-MANY] [--trace] "
                                      "[--replay]\n",
                                      argv[0]);
                        return EXIT_FAILURE;
                }
        }

        /* These stories are not about the disk, and it would take most of their time. */
        if (access("/dev/shm", W_OK) == 0)
                (void)setenv("TMPDIR", "/dev/shm", 0);
        (void)signal(SIGABRT, on_crash);
        (void)signal(SIGSEGV, on_crash);
        log_set_sink(on_log);
        log_set_max_priority(options.is_traced ? LOG_DEBUG : LOG_ERR);
        for (uint64_t i = 0; i < n_seeds; i++) {
                n_failed += !play(&options, is_replayed);
                n_frames += story.wire.n_frames;
                n_requests += story.n_requests;
                options.seed++;
        }
        (void)printf("%llu stories, %llu requests, %llu frames, %llu broken\n",
                     (unsigned long long)n_seeds, (unsigned long long)n_requests,
                     (unsigned long long)n_frames, (unsigned long long)n_failed);
        return n_failed > 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
