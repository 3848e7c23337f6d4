/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* PUT units/NAME and POST units: the change of each unit, the rules that decide it (section 4.6 of
 * tests/compatibility.md), and the steps of the call. */

#include "api/api-private.h"
#include "lib/base/buf.h"
#include "lib/base/collections/hash-map.h"
#include "lib/base/diag.h"
#include "lib/model/entity/entity.h"
#include "lib/registry/write.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/outline.h"
#include "lib/unit/quadlet.h"

/* What the last transaction has sent for a unit. */
typedef struct SentUnit {
        UnitRecord record;    /* owned */
        int64_t mod_revision; /* that this record was to replace */
        const char *action;   /* unit_write_action(), or NULL */
} SentUnit;

/* One unit of a request. A batch has thousands, so its size counts (docs/reference/limits.md). */
typedef struct UnitWrite {
        Unit asked;           /* owned: the request as decoded; the name is set */
        Buf text;             /* owned: canonical text of the options; empty without options */
        UnitOutline *outline; /* owned: of the text, if that may differ from the options; or NULL */
        const char *fault;    /* owned: the option rule that is broken, or NULL */
        UnitRecord record;    /* owned: the record to write */
        int64_t mod_revision; /* of the stored record that was read; 0 = there is none */
        int64_t create_revision; /* of the stored record that was read */
        uint16_t status;         /* the answer on success: 201 or 204 */
        uint16_t sent_status;    /* `status` of the last transaction */
        UnitScope scope : 3;     /* as the options say */
        bool puts_file : 1;      /* the text must be written */
        /* Of the changes in the request that have this text, this is the first, which writes it. */
        bool carries_file : 1;
        bool changes_content : 1; /* the unit is new, or its record gets another `file` */
        bool was_unconfirmed : 1; /* the stored request still waits for its verdict */
        bool is_no_request : 1;   /* at most its set changes; the unit's record is not written */
        bool puts_versions : 1;
        bool changes_set : 1;       /* the request puts it into another set, or into none */
        bool was_launched : 1;      /* the stored desired state was launched */
        char hash[UNIT_HASH_BYTES]; /* of the text */
        VersionsRecord versions;    /* owned: the unit's versions */
        DomainClaims domains;       /* owned: the Domain= values of its new content */
        const char *former;         /* owned: hash of the content that is replaced, or NULL */
        const char *former_set;     /* owned: with `changes_set`, the set it leaves, or NULL */
        char *template;             /* owned: see unit_write_find_template() */
        char *origin;               /* owned: a new instance's template, for domain-check.c */
        SentUnit *sent;             /* owned; NULL before the first transaction */
        HashNode node;              /* key: hash; used to find changes with the same text */
} UnitWrite;

/* The content as machines will read it, or NULL. Use this, not `asked.options`: a value with a line
 * break becomes several options. */
static inline const UnitFile *unit_write_content(const UnitWrite *change) {
        return change->outline ? &change->outline->file : change->asked.options;
}

enum {
        /* Most units in a request whose versions are recorded: more do not fit into one transaction. A
         * larger request records no versions, so it may neither name a set nor send new content that
         * has File=. */
        VERSIONS_BATCH_MAX = 1024,
};

/* A content that the request replaces. */
typedef struct FormerText {
        const char *hash; /* borrowed from its change */
        char *text;       /* owned; NULL = it is not in the store */
        size_t n_bytes;
} FormerText;

/* A file attached to new content. */
typedef struct NeededFile {
        const UnitWrite *change;
        AttachedFile file; /* borrows from the change */
} NeededFile;

/* A version of a secret that new content pins. */
typedef struct NeededSecret {
        const UnitWrite *change; /* the first change that pins this version */
        SecretPin pin;
        char version[SECRET_VERSION_BYTES];
} NeededSecret;

/* What a request reads in order to record the units' former contents and their sets. */
typedef struct VersionsRead {
        UnitWrite **changes; /* owned array of borrowed changes: those whose unit exists, and whose
                                 content or set may change */
        size_t n_changes;
        FormerText *formers; /* owned array: each content once */
        size_t n_formers;
        NeededFile *needed; /* owned array */
        size_t n_needed;
        const NeededFile *missing; /* the first of `needed` that is not in the store, or NULL */
        NeededSecret *secrets;     /* owned array: each version once */
        size_t n_secrets;
        const NeededSecret *missing_secret; /* the first of `secrets` that is not stored, or NULL */
} VersionsRead;

enum { NAME_CONFLICTS_COMPARED_MAX = 8 /* most units of a small request; see NameConflict */ };

/* A name that must be free for a change.
 * web.container and web.service make the same service, so only one of them may be created.
 *
 * Such name conflicts are rare. So a small request only compares that the other names are absent, and
 * reads them if the transaction fails. A large one has no room for the comparisons, and reads first. If
 * the other unit is created in between, whichever of the two reaches a machine second fails there. */
typedef struct NameConflict {
        size_t i_change;
        size_t number; /* for quadlet_other_name() */
} NameConflict;

/* The NameConflicts of a whole request. A zeroed struct is empty. */
typedef struct NameConflicts {
        NameConflict *items; /* owned */
        size_t n_items;
        QuadletName name; /* buffer for the name that write_conflict_key() returns */
} NameConflicts;

/* A stored unit whose content must be read for the search for circles. */
typedef struct CircleUnit {
        char *name; /* owned */
        char file[UNIT_HASH_BYTES];
} CircleUnit;

/* One request's search for circles of WaitFor=. A zeroed one is empty. */
typedef struct Circles {
        StartOrder order;
        size_t n_named;    /* how many names of order.named have been looked up */
        StrList keys;      /* unit names to read; "web@" stands for all names with that prefix */
        size_t i_key;      /* index of the first key of this round of reads */
        CircleUnit *units; /* owned array: found in this round */
        size_t n_units;
        size_t n_read; /* units found in all rounds together */
} Circles;

typedef struct Spans Spans;
typedef struct WriteCall WriteCall;

/* The state of one PUT units/NAME or POST units. */
struct WriteCall {
        ApiCall call;
        UnitWrite *changes; /* owned, in byte order of the names */
        size_t n_changes;
        VersionsRead versions;
        NameConflicts conflicts;
        Circles circles;
        Spans *spans;           /* owned; NULL unless a network may have or need a number */
        DomainClaims contested; /* owned: claims of other services to the domains of the changes */
        const DomainClaim *taken; /* an entry of `contested` that refuses the request, or NULL */
        size_t n_claims_read;     /* how many changes have their `domains` filled in */
        bool has_claims;          /* a change has domains */
        bool reads_names;         /* read the conflicting names first (see NameConflict) */
        bool is_batch;
        bool is_admin;
        char author[ACCESS_USER_BYTES];
        uint32_t at_s;   /* when the request came, since the epoch */
        bool is_signed;  /* the author is known, and not just claimed */
        bool maybe_made; /* the outcome of an earlier transaction is unknown */
        /* How many records of the last read match what that transaction sent, and how many do not. */
        size_t n_as_sent, n_otherwise;
        int refusal; /* HTTP status of the first refused unit at the last read, or 0 */
        size_t i_refused;
        Diag refusal_diag;
        /* Revision of the read before the first transaction whose outcome is unknown. */
        int64_t unknown_revision;
        size_t n_texts_done;  /* contents that have been written */
        bool splits_texts;    /* contents get transactions of their own */
        uint64_t deadline_us; /* loop_now_us() until which a batch is retried after conflicts */
};

/* The WriteCall that contains `call`. */
static inline WriteCall *write_of(ApiCall *call) {
        return container_of(call, WriteCall, call);
}

/* The change of this unit, or NULL. */
const UnitWrite *write_find_change(const WriteCall *write, const char *name);

/* write-check.c and access.c */

/* Work out the canonical text of the options, its hash, and whether the options break a rule.
 * Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_write_prepare(UnitWrite *change);

/* Decide the change, given what is stored. `record` is NULL if the unit does not exist; `revision`
 * is the store's. Returns 0 with record, mod_revision, status and puts_file set; or the HTTP status
 * of a refusal, with its message in `diag`; or -ENOMEM. */
[[nodiscard]] int unit_write_decide(UnitWrite *change, const Record *record, int64_t revision,
                                    Diag *diag);

/* After the decision: set `template` to the name of the unit's template if the unit is a new instance,
 * else to NULL. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_write_find_template(UnitWrite *change);

/* Does the change need more than the role operate? `model` is the record of `template`, if that is set,
 * or else of the unit; NULL = there is none. Returns NULL if operate is enough, or else a static phrase
 * such as "submitting", to which the caller appends the unit's name. */
const char *unit_write_beyond_operate(const UnitWrite *change, const Record *model);

/* What a decided change does, as the name of the matching fleetctl command; static. */
const char *unit_write_action(const UnitWrite *change);

/* Log the changes that were sent to the store. */
void write_log(ApiCall *call);

/* rollout.c: new content for a global unit, machine by machine (`former` and `upto` in
 * docs/reference/api.md) */

/* Does the request say which machines have which content? */
bool unit_rollout_is_asked(const Unit *asked);

/* Check the request's `former` and `upto`. `stored` is the unit's record, or NULL. Returns 0, or an
 * HTTP status with a message in `diag`. */
[[nodiscard]] int unit_rollout_check(const UnitWrite *change, const UnitRecord *stored, Diag *diag);

/* Record in `change->record` which machines have which content from now on. Call it after everything
 * else has been decided. Returns 0 or -ENOMEM. */
[[nodiscard]] int unit_rollout_decide(UnitWrite *change, const UnitRecord *stored);

/* spans.c */

/* A step: number the new networks with Span=true, or set write->refusal; then continue with `then`. */
[[nodiscard]] int write_check_spans(ApiCall *call, ApiStep then);

/* Count the records span/ to write; add them to the transaction. */
size_t write_count_spans(const WriteCall *write);
void write_put_spans(const WriteCall *write, RegistryWrite *txn);

/* Takes NULL; returns NULL. */
Spans *spans_free(Spans *spans);

/* circles.c */

/* A step: refuse content that closes a circle of WaitFor=, or continue with write_read_versions(). */
[[nodiscard]] int write_check_circles(ApiCall *call);

/* Free everything; it is empty afterwards. */
void circles_done(Circles *circles);

/* Add comparisons, as many as fit, that the units that were read are unchanged since `revision`: a
 * concurrent request may add the other half of a circle. */
void circles_compare(const Circles *circles, RegistryWrite *txn, int64_t revision);

/* write-versions.c */

/* A step: read and decide the versions of the units, then continue with write_check_domains(). */
[[nodiscard]] int write_read_versions(ApiCall *call);

/* Free everything; it is empty afterwards. */
void versions_read_done(VersionsRead *read);

/* The key of the secret's version. It borrows from `needed`. */
static inline RecordKey needed_secret_key(const NeededSecret *needed) {
        return (RecordKey){ RECORD_SECRET, .machine = needed->pin.name, .unit = needed->version };
}

/* domain-check.c */

/* A step: decide Version.checks_domain of the new contents, then continue with `then`. */
[[nodiscard]] int write_decide_domain_checks(WriteCall *write, ApiStep then);

/* domains.c */

/* A step: refuse a domain that another service has, or continue with write_commit(). */
[[nodiscard]] int write_check_domains(WriteCall *write);

/* Add the records domains/ to the transaction, and note in each change's record whether it has one. */
void write_put_domains(WriteCall *write, RegistryWrite *txn);

/* write-commit.c */

/* A step: write the changes, and answer. */
[[nodiscard]] int write_commit(WriteCall *write);

/* Answer with success, or with a refusal because of this unit, and end the call. */
[[nodiscard]] int write_succeed(WriteCall *write);
[[nodiscard]] int write_refuse(WriteCall *write, int status, const char *name, const char *message);

/* The key of the `i`-th of write->conflicts, valid until the next call. */
RecordKey write_conflict_key(WriteCall *write, size_t i);

/* Check a `leftDown` of a request or a verdict. Returns 0, or 400 with a message. */
[[nodiscard]] int unit_left_down_check(const StrList *machines, Diag *diag);
