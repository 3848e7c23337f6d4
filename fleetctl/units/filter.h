/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Selects the rows of a list by name, state, machine and metadata. Criteria that the user does not
 * give select everything. Pure. */

#include "fleetctl/options/options.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/model/entity/entity.h"

/* What a row must match. A zeroed filter matches every row. */
typedef struct Filter {
        UnitPattern *names; /* owned array: any of these, or any name if empty */
        size_t n_names;
        StrList prefixes;  /* literal prefixes of the patterns in `names` */
        StrList machines;  /* any of these; as typed, until passed to machines_look_up() */
        StrList states;    /* any of these */
        StrList desired;   /* any of these */
        Metadata metadata; /* all of these */
} Filter;

/* Create the filter for lists of units from --state, --dstate, --machine and `words`, which are
 * unit names and may contain braces and patterns. The caller calls filter_done(), even after an
 * error. Returns 0, or -EINVAL or -E2BIG with a message. */
[[nodiscard]] int filter_init_units(Filter *filter, const Options *options, const StrList *words,
                                    Diag *diag);

/* Create the filter for list-machines from --metadata and `words`, which name machines.
 * Otherwise as above. */
[[nodiscard]] int filter_init_machines(Filter *filter, const Options *options, const StrList *words,
                                       Diag *diag);

/* Append the parts of a flag's value "a,b", which may be NULL. Returns 0, or -EINVAL with a
 * message for an empty part, which would match nothing. */
[[nodiscard]] int filter_read_list(const char *flag, const char *text, StrList *ret_parts,
                                   Diag *diag);

/* Free everything and zero the filter. */
void filter_done(Filter *filter);

/* Does this row match the filter? --state compares with a unit's current state, and with the load,
 * active and sub state of a UnitState. */
bool filter_keeps_unit(const Filter *filter, const Unit *unit);
bool filter_keeps_state(const Filter *filter, const UnitState *state);
bool filter_keeps_machine(const Filter *filter, const Machine *machine);
