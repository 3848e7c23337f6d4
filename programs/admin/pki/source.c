/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/env.h"
#include "programs/admin/pki/signer.h"

Source source_of(const Address *address) {
        Source source = { 0 };

        if (address->any.sa_family == AF_INET) {
                memset(source.bytes + 10, 0xff, 2);
                memcpy(source.bytes + 12, &address->v4.sin_addr, 4);
        } else if (address->any.sa_family == AF_INET6)
                memcpy(source.bytes, &address->v6.sin6_addr,
                       IN6_IS_ADDR_V4MAPPED(&address->v6.sin6_addr) ? 16 : 8);
        return source;
}

static bool is_same(const Source *a, const Source *b) {
        return memcmp(a->bytes, b->bytes, sizeof(a->bytes)) == 0;
}

size_t source_choose_victim(const Source *sources, size_t n) {
        size_t victim = 0, n_most = 0;

        for (size_t i = 0; i + n_most < n; i++) {
                size_t n_same = 0;

                for (size_t k = i; k < n; k++)
                        n_same += is_same(&sources[i], &sources[k]);
                if (n_same > n_most) {
                        n_most = n_same;
                        victim = i;
                }
        }
        return victim;
}

/* Returns the index of this source's entry, or else of the entry whose period ends first. */
static size_t find(const Guesses *guesses, const Source *source) {
        size_t first = 0;

        for (size_t i = 0; i < GUESSES_SOURCES_MAX; i++) {
                if (is_same(&guesses->items[i].source, source))
                        return i;
                if (guesses->items[i].until_us < guesses->items[first].until_us)
                        first = i;
        }
        return first;
}

static bool is_counting(const struct Guesser *guesser, const Source *source, uint64_t now_us) {
        return is_same(&guesser->source, source) && now_us < guesser->until_us;
}

bool guesses_allow(const Guesses *guesses, const Source *source, uint64_t now_us) {
        const struct Guesser *guesser = &guesses->items[find(guesses, source)];

        return !is_counting(guesser, source, now_us) || guesser->n_wrong < GUESSES_MAX;
}

void guesses_count(Guesses *guesses, const Source *source, uint64_t now_us) {
        struct Guesser *guesser = &guesses->items[find(guesses, source)];

        if (!is_counting(guesser, source, now_us))
                *guesser = (struct Guesser){ *source,
                                             now_us + (uint64_t)GUESSES_PERIOD_S * US_PER_S };
        guesser->n_wrong++;
}
