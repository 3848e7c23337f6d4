/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What fleetd exchanges with fleet-data about the data of units. Each file is in the
 * folder "data" of the runtime directory, and is named after the service: db.service.missing. */

#include <limits.h>
#include <stdint.h>

#include "lib/model/record/data/data.h"
#include "lib/unit/unit-file.h"

/* Written by fleetd: a DataExpectation. Without this file, nothing is checked. */
static const char data_file_expected[] = ".expected";

/* Messages for people. From fleet-data: why the start waits; that a boot would not bring its disk back.
 */
static const char data_file_missing[] = ".missing";
static const char data_file_boot[] = ".boot";

/* A hold that a restore or a move will release is empty, and so is ".missing" then. Such a wait is no
 * fault, and has these words. */
static const char data_why_held[] = "waits for its data, which is being moved or restored";

/* Between the runs of fleet-data: the mounts before the last start; and, empty, that it has ended that
 * start because the unit did not mount its data. */
static const char data_file_mounts[] = ".mounts";
static const char data_file_refused[] = ".refused";

/* If the service's ExecStartPre= commands have the right to mount a disk, one more asks for a second
 * check. Returns its prefix, "+" or "", which gives it no more rights than those have; else NULL. */
const char *data_second_check_prefix(const UnitFile *file);

/* Written by fleetd, empty: the unit has Backup=. */
static const char data_file_backup[] = ".backup";

/* What the cluster knows of a unit's data; as in its assignment. */
typedef struct DataExpectation {
        uint32_t id; /* 0 = it has no local data */
        DataUse use;
} DataExpectation;

/* Write the path of a file to `room`, and return it. A path that is too long becomes "". */
const char *data_file_path(const char *directory, const char *service, const char *suffix,
                           char room[PATH_MAX]);

/* Write a file unless it has this text, or remove it if `text` is NULL. Returns 0 or a negative errno.
 */
[[nodiscard]] int data_file_set(const char *directory, const char *service, const char *suffix,
                                const char *text);

/* Write the expectation, or remove it if its ID is 0. Returns 0 or a negative errno. */
[[nodiscard]] int data_expectation_write(const char *directory, const char *service,
                                         DataExpectation expected);

/* Read the expectation; its ID is 0 if there is none. Returns 0 or a negative errno. */
[[nodiscard]] int data_expectation_read(const char *directory, const char *service,
                                        DataExpectation *ret_expected);

/* The path of a hold, in `room`. While fleet-transfer has this file for some data, no unit starts on
 * it; a content says why. It is in the folder "data" of the runtime or of the state directory. */
const char *data_hold_path(const char *directory, uint32_t id, char room[PATH_MAX]);

/* Have systemd run `fleet-transfer plan`, by a file beside the folder (units/fleet-transfers.path). */
#define DATA_WAKE_SUFFIX ".due"
void data_wake_transfers(const char *directory);
