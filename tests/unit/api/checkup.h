/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A healthy cluster, and doctor runs on it (GET doctor, docs/reference/api.md). */

#include "tests/unit/api/fixture.h"

/* The values of its records. */
#define HASH   "da39a3ee5e6b4b0d3255bfef95601890afd80709" /* of an empty file */
#define UNIT   "{\"desired\":\"launched\",\"file\":\"" HASH "\",\"generation\":4}"
#define ROW    UNIT
#define PLACED "{\"generation\":4,\"machine\":\"m1\"}"
#define STATE(active, hash, generation, more)                                        \
        "{\"active\":\"" active "\",\"generation\":" #generation ",\"hash\":\"" hash \
        "\",\"load\":\"loaded\",\"state\":\"launched\",\"sub\":\"running\"" more "}"
#define HOLD "{\"machine\":\"m1\",\"stop\":4}"
#define UP   STATE("active", HASH, 4, "")

/* Write a daemon's answer to any doctor run. `more` has further members, each after a comma. */
void answer(Fixture *f, const char *key, int64_t ahead_ms, const char *more);

/* Create a cluster of one machine, which leads and runs a unit. */
Fixture *healthy(void);

/* The outcome of a doctor run, which the caller frees. */
char *doctor(Fixture *f);

/* Fail the test unless the outcome of a doctor run contains this text. */
void expect_part(Fixture *f, const char *part);
