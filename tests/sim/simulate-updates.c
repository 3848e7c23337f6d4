/* SPDX-License-Identifier: Apache-2.0 */

/* simulate-updates: plays stories of updates from seeds (update-story.h). Prints a line for each story
 * that breaks a promise; its seed replays it exactly. */

#include <check.h>
#include <inttypes.h>

#include "tests/sim/update-story.h"

static struct {
        uint64_t seed, n_seeds;
        bool is_traced;
} options = { .n_seeds = 1 };

static UpdateStory story; /* large */

START_TEST(test_stories_of_updates) {
        uint64_t n_broken = 0, n_commands = 0, n_failed = 0;

        for (uint64_t seed = options.seed; seed < options.seed + options.n_seeds; seed++) {
                if (!update_story_play(&story, seed, options.is_traced)) {
                        (void)printf("seed %" PRIu64 ", %.3f s: %s\n", seed,
                                     (double)story.broken_us / US_PER_S, story.broken);
                        n_broken++;
                }
                n_commands += story.n_commands;
                for (size_t i = 0; i < story.n_commands; i++)
                        n_failed += story.commands[i].ctl.exit_code != 0;
        }
        (void)printf("%" PRIu64 " stories from seed %" PRIu64 ", %" PRIu64
                     " commands, of which %" PRIu64 " failed or were killed\n",
                     options.n_seeds, options.seed, n_commands, n_failed);
        ck_assert_msg(n_broken == 0,
                      "%" PRIu64 " stories break a promise; play one again: --seed N --trace",
                      n_broken);
}
END_TEST

static bool read_arguments(int argc, char **argv) {
        for (int i = 1; i < argc; i++) {
                if (streq(argv[i], "--seed") && i + 1 < argc)
                        options.seed = strtoull(argv[++i], NULL, 0);
                else if (streq(argv[i], "--seeds") && i + 1 < argc)
                        options.n_seeds = strtoull(argv[++i], NULL, 0);
                else if (streq(argv[i], "--fresh"))
                        options.seed = env_random_below(env_system(), UINT32_MAX);
                else if (streq(argv[i], "--trace"))
                        options.is_traced = true;
                else
                        return false;
        }
        return true;
}

int main(int argc, char **argv) {
        Suite *suite;
        TCase *tcase;
        SRunner *runner;
        int n_failed;

        if (!read_arguments(argc, argv)) {
                (void)fprintf(stderr,
                              "Usage: %s [--seed N | --fresh] [--seeds HOW-MANY] [--trace]\n",
                              argv[0]);
                return EXIT_FAILURE;
        }

        (void)setvbuf(stdout, NULL, _IOLBF, 0); /* a crash must not swallow what was found */
        suite = suite_create("simulate-updates");
        tcase = tcase_create("stories");
        tcase_add_test(tcase, test_stories_of_updates);
        suite_add_tcase(suite, tcase);
        runner = srunner_create(suite);
        srunner_set_fork_status(runner, CK_NOFORK);
        srunner_run_all(runner, CK_NORMAL);
        n_failed = srunner_ntests_failed(runner);
        srunner_free(runner);
        return n_failed > 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
