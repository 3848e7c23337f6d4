/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Usages as the member "memory" of an object. Private to lib/model. */

#include "lib/model/json-in.h"
#include "lib/model/json-out.h"
#include "lib/model/usage.h"

/* Write it, unless the list is empty; append its entries to a list, returning as usages_decode(). */
void usages_write(const Usages *usages, JsonOut *out);
int usages_read(const json_t *object, Usages *usages, Diag *diag);
