/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads what restic prints, in any version from 0.14 on. */

#include <jansson.h>
#include <stdint.h>

/* Why restic has failed. The values are its exit statuses from 0.17 on. */
typedef enum ResticCause {
        RESTIC_OTHER = 1,
        RESTIC_NO_REPOSITORY = 10, /* the storage itself has said so */
        RESTIC_LOCKED = 11,
} ResticCause;

/* The cause, from the exit status and the standard error. */
ResticCause restic_cause(int status, const char *errors);

/* How often has it announced that it tries a request again? */
size_t restic_count_retries(const char *errors);

/* The standard error as one line, without JSON and without all but the last retry. The caller frees
 * it. */
char *restic_plain_errors(const char *errors);

/* The member "time" of a snapshot or lock, in seconds since the epoch; 0 if it has none. */
uint64_t restic_time_of(const json_t *object);
