/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a unit requires of its machine: the [X-Fleet] section (tests/compatibility.md, 5.2). */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"
#include "lib/unit/options/comparison.h"
#include "lib/unit/options/ports.h"
#include "lib/unit/unit-file.h"

enum { REQUIREMENTS_SPREAD_MAX = 3 /* keys of Spread: region, zone and rack, say */ };

typedef struct Requirements Requirements;

/* The requirements of one unit, with specifiers expanded. The lists contain no NULL strings. */
struct Requirements {
        char *machine_id;   /* MachineID, or NULL; full ID or its first 8 characters (section 6 of
                               tests/compatibility.md) */
        StrList machine_of; /* units that must be on the same machine, all of them */
        StrList conflicts;  /* globs of units that may not be on the same machine */
        StrList replaces;   /* globs of units that this one replaces */
        StrList spread;     /* metadata keys over which the instances of its template are spread */
        Ports ports;        /* the ports that no other unit may use while this one is started */
        MetadataComparison *metadata; /* owned array: MachineMetadata; see metadata_unmet_key() */
        size_t n_metadata;
        uint32_t memory_mib;      /* Memory=, which is reserved on its machine; 0 = none */
        uint32_t memory_hint_mib; /* expected use: Memory= if set, else memory_hint_mib() */
        bool global;              /* runs on every machine that fits */
        bool exclusive;           /* never runs twice, whatever fails */
        bool try_elsewhere;       /* moves when systemd gives up on it */
        /* Position in the file, from 1, of the first option with an invalid boolean; 0 = none. */
        unsigned unclear;
};

/* Read the requirements of `file`. With `unit_name`, the specifiers %n %N %p %i are expanded for it;
 * NULL leaves them, as validation without a name does (section 4.6 of tests/compatibility.md). If the
 * name is that of a Quadlet file, the unit also requires podman, and the machine of its pod. Returns 0
 * or -ENOMEM. Unknown keys and malformed values are ignored, as in fleet 1.0; requirements_check() and
 * requirements_unknown_keys() report them. */
[[nodiscard]] int requirements_new(Requirements **ret_requirements, const UnitFile *file,
                                   const char *unit_name);

/* Free the requirements, which may be NULL. Returns NULL. */
Requirements *requirements_free(Requirements *requirements);
DEFINE_CLEANUP(Requirements, requirements_free)

/* Check the requirements, which were read from `file`. Returns 0, or -EINVAL with a message about the
 * first violation. The order is: invalid booleans; comparisons that lack a number; the checks of single
 * options, such as Port=; the limits (256 values per key, 256 bytes per unit or glob); the rules of
 * section 4.6 of tests/compatibility.md, from the second on; and what Exclusive demands of the rest of
 * the file. fleet 1.0 checks neither the booleans nor Exclusive. */
[[nodiscard]] int requirements_check(const Requirements *requirements, const UnitFile *file,
                                     Diag *diag);

/* Replace the value "y" by "true" in Global= and Exclusive=. Stored contents have it so, and it is
 * part of their hash. Call it for files that come from a user. Returns 0 or -ENOMEM. */
[[nodiscard]] int requirements_spell_out(UnitFile *file);

/* The value that requirements_spell_out() gives an option: its own, or a static string. */
const char *requirements_spelling(const UnitOption *option);

/* Append to `ret_keys` the names of the options in [X-Fleet] that fleet does not know, for
 * warnings. Returns 0 or -ENOMEM. */
[[nodiscard]] int requirements_unknown_keys(const UnitFile *file, StrList *ret_keys);

/* Does this option of [X-Fleet] have one value, rather than a list? */
bool requirements_key_is_single(const char *name);

/* Can a change of this option of [X-Fleet] move a running unit? True for an unknown option. */
bool requirements_key_can_move(const char *name);

/* The known option of [X-Fleet] with this number, from 0, or NULL after the last; for suggestions.
 * Deprecated spellings are left out. */
const char *requirements_key(size_t number);

/* Does a unit called `a` with requirements `ra` conflict with unit `b` with `rb`? Symmetric; a unit
 * never conflicts with itself (section 6 of tests/compatibility.md). */
bool requirements_conflict(const char *a, const Requirements *ra, const char *b,
                           const Requirements *rb);

/* Does unit `a` with requirements `ra` replace unit `b`? A unit never replaces itself. */
bool requirements_replace(const char *a, const Requirements *ra, const char *b);

/* Does MachineID allow this machine? True when there is no MachineID. */
bool requirements_allow_machine(const Requirements *requirements, const char *machine_id);
