/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/sim/seeds.h"

#include <check.h>
#include <inttypes.h>
#include <stdio.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"

static struct {
        uint64_t seed, n_seeds;
        bool is_traced;
        SeedsPlay play;
} options = { .n_seeds = 1 };

START_TEST(test_stories_with_fleetctl) {
        uint64_t n_broken = 0;

        for (uint64_t seed = options.seed; seed < options.seed + options.n_seeds; seed++) {
                const char *broken = options.play(seed, options.is_traced);

                if (broken)
                        (void)printf("seed %" PRIu64 ", %s\n", seed, broken);
                n_broken += broken != NULL;
        }
        (void)printf("%" PRIu64 " stories from seed %" PRIu64 "\n", options.n_seeds, options.seed);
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

int seeds_main(int argc, char **argv, SeedsPlay play) {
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
        options.play = play;
        suite = suite_create(basename(argv[0]));
        tcase = tcase_create("stories");
        tcase_add_test(tcase, test_stories_with_fleetctl);
        suite_add_tcase(suite, tcase);
        runner = srunner_create(suite);
        srunner_set_fork_status(runner, CK_NOFORK);
        srunner_run_all(runner, CK_NORMAL);
        n_failed = srunner_ntests_failed(runner);
        srunner_free(runner);
        return n_failed > 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
