/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Interns words that occur often, such as the states of units. */

#include "lib/base/collections/hash-map.h"

enum { INTERN_MAX = 512 }; /* systemd has about 150 names of states and results */

/* A set of words; zero it to start with an empty one. */
typedef struct Intern {
        HashMap words;
} Intern;

/* Returns the only copy of this word, valid as long as `intern`. If there are INTERN_MAX words
 * already, or no memory, a new word becomes "unknown". */
const char *intern_word(Intern *intern, const char *word);

/* Free all words. */
void intern_done(Intern *intern);
