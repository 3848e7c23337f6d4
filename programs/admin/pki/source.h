/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What keeps one client of the authority from shutting out the others, or guessing tokens. Pure. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/address.h"

enum {
        GUESSES_MAX = 10,           /* wrong tokens from one source... */
        GUESSES_PERIOD_S = 60,      /* ...in this time */
        GUESSES_SOURCES_MAX = 1024, /* beyond these, the one that began first is forgotten */
};

/* Where a client is: an IPv4 address, or an IPv6 network of 64 bits, since one host may use all of it. */
typedef struct Source {
        uint8_t bytes[16];
} Source;

/* The source of a peer's address. */
Source source_of(const Address *address);

/* Which of `n` connections, the oldest first, makes room for a new one: the oldest from the source that has the
 * most. */
size_t source_choose_victim(const Source *sources, size_t n);

/* Recent wrong tokens; zeroed is none. */
typedef struct Guesses {
        struct Guesser {
                Source source;
                uint64_t until_us;
                unsigned n_wrong;
        } items[GUESSES_SOURCES_MAX];
} Guesses;

/* May this source try a token now? */
bool guesses_allow(const Guesses *guesses, const Source *source, uint64_t now_us);

/* Count a wrong token. */
void guesses_count(Guesses *guesses, const Source *source, uint64_t now_us);
