/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The state of a daemon as one JSON object, for troubleshooting (section 8 of
 * tests/compatibility.md, SIGUSR1):
 *
 *     {"Agent":{"Cache":{"TargetStates":{"web.service":"launched"}}},
 *      "Fleetd":{...},
 *      "UnitStateGenerator":{"Subscribed":["web.service"]},
 *      "UnitStatePublisher":{"Cache":{"web.service":{...}},"ToPublish":{"other.service":null}}}
 *
 * A state is {"activeState","loadState","machineState":{"ID"},"subState","unitHash"}. `Cache`
 * contains the states in the store, or null if the stored one is outdated. `ToPublish` contains the
 * states that will replace them, or null if the record will be deleted. `Fleetd` is our addition.
 */

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/model/record/record.h"

/* A unit of the agent. All strings are borrowed. */
typedef struct DumpUnit {
        const char *name;
        const char *target; /* desired state in its assignment, or NULL if it has none */
        StateRecord state;  /* valid if has_state */
        bool has_state;
        bool is_published;  /* the store has a state for the unit; outdated if is_to_publish */
        bool is_to_publish; /* `state` is waiting to be written, or the stored one to be deleted */
        bool is_subscribed; /* the agent follows systemd's signals about the unit */
} DumpUnit;

/* A member of "Fleetd": the text if there is one, else the number. */
typedef struct DumpValue {
        const char *key;
        const char *text; /* or NULL */
        uint64_t number;
} DumpValue;

/* The whole dump. Everything is borrowed. */
typedef struct Dump {
        const char *machine; /* machine ID */
        const DumpUnit *units;
        size_t n_units;
        const DumpValue *values;
        size_t n_values;
} Dump;

/* Append the dump as one line without a newline. Errors as buf_append(), in which case `out` is
 * unchanged. */
[[nodiscard]] int dump_encode(const Dump *dump, Buf *out);
