/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Clients that wait (POST wait, docs/reference/api.md), and the records that they wait for. */

#include "tests/unit/api/fixture.h"

/* The hash of the plain unit's file. */
#define FILE_HASH "86943ac9f3754cb90f8dd38bf6da7b0cad074592"

/* A wait without a timeout for a.service to be launched. */
#define LAUNCH "{\"state\":\"launched\",\"timeoutMs\":0,\"units\":[{\"name\":\"a.service\"}]}"

/* Create the API with a machine m1 at 10.0.0.1, and a plain unit's file. */
Fixture *start(void);

/* Send a wait with this body. */
Client wait_open(Fixture *f, const char *body);

/* Fail the test unless the client has received this. */
void expect_line(Client *client, const char *line);

/* Store a global unit g.service at generation 3, and its file. */
void put_global(Fixture *f);

/* Store the record of a unit, and its state on m1. `why` may be NULL. */
void put_unit(Fixture *f, const char *name, const char *desired, unsigned generation);
void put_state(Fixture *f, const char *name, const char *state, const char *active,
               unsigned generation, const char *why);
