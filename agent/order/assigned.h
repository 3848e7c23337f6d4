/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads the content that is assigned to a unit, for decisions before the unit is stopped to load it. */

#include "agent/core/unit.h"

/* A read. All zero before it begins. */
typedef struct AssignedFile {
        AgentUnit *unit; /* back pointer */
        RegistryFollow follow;
        bool is_read;
        UnitFile *file; /* owned; NULL until it is read, or if that is impossible */
        int error;      /* -ENOMEM if that is why, otherwise 0 */
} AssignedFile;

/* Read it from the host at once, or else from the store, and then mark the unit for work. Returns 0 or
 * a negative errno; call assigned_file_done() in both cases. */
[[nodiscard]] int assigned_file_read(AssignedFile *assigned, AgentUnit *unit);

/* End the read, and free the content. */
void assigned_file_done(AssignedFile *assigned);
