/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads and writes entities inside larger JSON values. Private to lib/model.
 *
 * x_write() writes an entity as an object into a value under construction. x_read() fills a zeroed
 * entity from a value that must be an object, and returns what json-in.h describes. On error, the
 * entity may be partly filled, and the caller must still free it with x_done().
 */

#include <jansson.h>

#include "lib/base/diag.h"
#include "lib/model/entity.h"
#include "lib/model/json-out.h"

/* Machines, as the member "machines" of an object. Reading returns as described above. */
void machine_list_write(const Machine *machines, size_t n_machines, JsonOut *out);
int machine_list_read(const json_t *object, Machine **ret_machines, size_t *io_n, Diag *diag);

/* Unit, as described above; and its options, as the member "options" of an object. */
void unit_options_write(const UnitFile *options, JsonOut *out);
int unit_options_read(const json_t *object, UnitFile **ret_options, Diag *diag);
void unit_write(const Unit *unit, JsonOut *out);
int unit_read(const json_t *object, Unit *unit, Diag *diag);

/* UnitState, as described above. Members that are as in `before` (may be NULL) are left out. */
void unit_state_write(const UnitState *state, const UnitState *before, JsonOut *out);
int unit_state_read(const json_t *object, const UnitState *before, UnitState *state, Diag *diag);
