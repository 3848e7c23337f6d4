/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A change to one unit by PUT units/NAME or POST units, and the rules that decide it (section 4.6 of
 * tests/compatibility.md). */

#include "api/api-private.h"
#include "lib/base/buf.h"
#include "lib/base/collections/hash-map.h"
#include "lib/base/diag.h"
#include "lib/model/entity/entity.h"
#include "lib/registry/write.h"

/* One unit of a request. */
typedef struct UnitWrite {
        Unit asked; /* owned: the request as decoded; the name is set */
        Buf text;   /* owned: canonical text of the options; empty without options */
        char hash[UNIT_HASH_BYTES]; /* of the text */
        const char *fault;          /* the option rule that is broken, or NULL; owned by `diag` */
        Diag diag;
        UnitScope scope;         /* as the options say */
        UnitRecord record;       /* owned: the record to write */
        int64_t mod_revision;    /* of the record on which this was decided; 0 = there is none */
        int64_t create_revision; /* of that record */
        int status;              /* the answer on success: 201 or 204 */
        bool puts_file;          /* the text must be written */
        bool carries_file;       /* the first change in the request with this text: the one that
                                 writes it */
        bool is_no_request;      /* at most the set changes: the record stays as it is */
        char former[UNIT_HASH_BYTES]; /* hash of the content that is replaced; empty = none is */
        VersionsRecord versions;      /* owned: the unit's versions (write-versions.h) */
        bool puts_versions;
        bool changes_set;          /* the request puts it into another set, or into none */
        const char *former_set;    /* owned: the set that it then leaves, or NULL */
        bool was_launched;         /* the stored record wanted that */
        char *template;            /* owned: see unit_write_find_template() */
        UnitRecord sent;           /* owned: the record in the last transaction... */
        int64_t sent_mod_revision; /* ...the mod_revision that it replaced... */
        const char *sent_action;   /* ...its unit_write_action()... */
        int sent_status;           /* ...and its `status` */
        HashNode node;             /* key: hash; used while files are counted */
} UnitWrite;

/* Free an array of changes. */
void unit_writes_free(UnitWrite *changes, size_t n_changes);

/* Work out the canonical text of the options, its hash, and whether the options break a rule.
 * Returns 0 or -ENOMEM. */
int unit_write_prepare(UnitWrite *change);

/* Decide the change, given what is stored. `record` is NULL if the unit does not exist; `revision`
 * is the store's. Returns 0 with record, mod_revision, status and puts_file set; or the HTTP status
 * of a refusal, with its message in `diag`; or -ENOMEM. */
int unit_write_decide(UnitWrite *change, const Record *record, int64_t revision, Diag *diag);

/* Compare in a transaction that none of the units, sorted by name, has changed since `revision`, at
 * which they were read; and that none of those to be created was removed since then, or since
 * `unknown_revision`, if that is not 0: that of the read before the first transaction whose outcome
 * is unknown, which may have created what was destroyed since. */
void unit_writes_compare(RegistryWrite *txn, const UnitWrite *changes, size_t n_changes,
                         int64_t revision, int64_t unknown_revision);

/* After the decision: set `template` to the name of the unit's template if the unit is a new instance,
 * else to NULL. Returns 0 or -ENOMEM. */
int unit_write_find_template(UnitWrite *change);

/* Does the change need more than the role operate? `model` is the record of `template`, if that is set,
 * or else of the unit; NULL = there is none. Returns NULL, or a static phrase to which the unit's name
 * is appended. */
const char *unit_write_beyond_operate(const UnitWrite *change, const Record *model);

/* What a decided change does, as the name of the matching fleetctl command; static. */
const char *unit_write_action(const UnitWrite *change);

/* Log the changes that were sent to the store. */
void unit_writes_log(const ApiCall *call, const UnitWrite *changes, size_t n_changes);

/* Decode the request into at least one change, sorted by name; the names are valid, and each is there
 * once. Otherwise answers, ends the call and returns false. The outputs are members of the call, which
 * frees the array in either case. */
bool unit_writes_decode(ApiCall *call, UnitWrite **ret_changes, size_t *ret_n_changes);
