/* SPDX-License-Identifier: Apache-2.0 */

/* simulate-updates: plays stories of updates from seeds (update-story.h). */

#include "tests/sim/seeds.h"
#include "tests/sim/update-story.h"

static const char *play(uint64_t seed, bool is_traced) {
        static UpdateStory story; /* large */
        static char text[sizeof(story.broken) + 32];

        if (update_story_play(&story, seed, is_traced))
                return NULL;
        (void)snprintf(text, sizeof(text), "%.3f s: %s", (double)story.broken_us / US_PER_S,
                       story.broken);
        return text;
}

int main(int argc, char **argv) {
        return seeds_main(argc, argv, play);
}
