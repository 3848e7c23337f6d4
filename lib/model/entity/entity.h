/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The entities of the HTTP API (section 4.3 of tests/compatibility.md) and of our additions to it
 * (docs/api.md), for server and client. lib/model/json/schema.h describes their encoders and
 * decoders. */

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"
#include "lib/model/facts.h"
#include "lib/model/job-state.h"
#include "lib/model/json/schema.h"
#include "lib/model/level.h"
#include "lib/model/metadata.h"
#include "lib/model/record/secret.h"
#include "lib/unit/unit-file.h"

/* Unit. Strings are owned; a zeroed one is empty. */
typedef struct Unit {
        const char *name;          /* or NULL: a request body may leave it to the URL */
        UnitFile *options;         /* or NULL if no options were given */
        const char *desired_state; /* or NULL; after decoding it may be an unknown word, so that the
                                      API can report it */
        const char *current_state; /* or NULL */
        const char *machine_id;    /* or NULL; with `restart`, the only machine to restart it on */
        bool restart;              /* our addition ("restart"), in requests: restart the unit */
        const char *why; /* our addition ("why"): why it is not in its desired state, or NULL */

        /* Our additions, for requests that change content; `set` is in replies, too (docs/api.md).
         * Each may be NULL. */
        const char *set;      /* the set that the unit belongs to; empty in a request: to none */
        const char *replaces; /* hash of the content that is replaced, or "none" */
        const char *by;       /* who submits the content */

        /* Our additions ("former", "upto"), while a global unit gets new content machine by machine
         * (docs/api.md): machines whose ID is at most `upto` have `options`, the others the content
         * with the hash `former`. Or NULL. */
        const char *former;
        const char *upto;
        /* "replacesUpto", in requests: the stored `upto`, or NULL for any. */
        const char *replaces_upto;

        /* Our additions for updates (docs/api.md). */
        /* "healthyMs": the healthy period; in replies, only until the update has ended. */
        uint32_t healthy_ms;
        bool keeps_running; /* "keepRunning", in requests: new content starts and stops nothing */
        bool follows_job; /* "followsJob", in requests: its start repeats no job that has just run */
        bool starts_first; /* "startFirst", in requests: replace its copy by moving it, if it can */
        bool starts_once;  /* "startOnce", in requests: start it, although it stays loaded */
        bool has_failed;   /* "failed", in replies: the last update to this content has failed */
        bool must_run;     /* "mustRun", in waits: it has failed if it ends */
        uint64_t generation; /* in replies, on request: of the last request; 0 = not known */
        /* "replacesGeneration", in requests: the same, or 0 for any. */
        uint64_t replaces_generation;
        /* "seenGeneration", in the requests of a stored update: the unit's generation when the update
         * began, or 1 if it did not exist. 0 = a later change by others does not matter. */
        uint64_t seen_generation;
        uint32_t update;  /* in replies, with `generation`: as in UnitRecord */
        bool has_run;     /* "hasRun", in requests: likewise */
        const char *home; /* in requests that create the unit: likewise; or NULL */
} Unit;
DECLARE_ENTITY(Unit, unit)

/* Machine. Strings are owned. */
typedef struct Machine {
        /* Our addition ("missingSince"): when it went missing, in seconds since the epoch; 0 =
         * present. */
        uint64_t missing_since_s;

        const char *id;         /* machine ID */
        const char *primary_ip; /* or NULL */
        const char *api;        /* our addition ("api"): URL of its API by TLS, or NULL */
        const char *version;    /* our addition ("version"): of its fleetd, or NULL */
        const char *unhealthy;  /* our addition ("unhealthy"): why it cannot start units, or NULL */
        Metadata metadata;      /* configured metadata merged with that set over the API */
        Metadata facts;         /* our addition ("facts"): automatically detected metadata */
        FeatureLevel level;     /* our addition ("level"), with the facts: that of its fleetd... */
        bool has_level;         /* ...which servers before 2.1.0 do not report */
        /* Our addition ("drained"): its units move away, and it gets no new ones. */
        bool is_drained;
        bool is_leaving; /* our addition ("leaving"): it is leaving the cluster and handing over
                              its units */
} Machine;
DECLARE_ENTITY(Machine, machine)

/* Its host name, borrowed from its facts; or NULL. */
const char *machine_hostname(const Machine *machine);

/* How a unit depends on the other units of its machine, according to systemd there. Each list has names
 * that are separated by spaces, and may be incomplete or NULL. */
typedef struct UnitRelations {
        const char *needs;  /* their stop or restart takes it along */
        const char *after;  /* it starts after them */
        const char *before; /* they start after it */
} UnitRelations;

/* Does any of the lists have a name? */
static inline bool unit_relations_any(const UnitRelations *relations) {
        return relations->needs || relations->after || relations->before;
}

/* UnitState. Strings are owned; each may be NULL. */
typedef struct UnitState {
        const char *name;
        const char *machine_id;
        const char *hash;
        const char *load;    /* systemdLoadState */
        const char *active;  /* systemdActiveState */
        const char *sub;     /* systemdSubState */
        const char *why;     /* our addition ("why"): why the last request failed there, or NULL */
        const char *fell;    /* our addition ("fell"): as in StateRecord */
        const char *current; /* our addition ("currentState"), on request: as in a Unit */
        bool is_differing;   /* our addition ("differs"): as in StateRecord */
        bool is_stale;       /* our addition ("stale"): as in StateRecord */
        bool is_stopped;     /* our addition ("stopped"): as in StateRecord */
        HeldSecrets secrets; /* our additions ("secrets", "secretsAt"): as in StateRecord */
        UnitRelations relations; /* our additions ("needs", "after", "before") */
        UnitFacts facts;         /* our additions, on request */
} UnitState;
DECLARE_ENTITY(UnitState, unit_state)

/* One page of a list. At most one of the arrays is used, depending on the list. */
typedef struct Page {
        Unit *units; /* owned array, or NULL */
        size_t n_units;
        Machine *machines; /* owned array, or NULL */
        size_t n_machines;
        UnitState *states; /* owned array, or NULL */
        size_t n_states;
        bool is_terse; /* in JSON, a state has only what differs from the one before (docs/api.md) */
        const char *next_page_token; /* NULL on the last page */
} Page;
DECLARE_ENTITY(Page, page)

/* The most units in one wait or batch, which is the number of operations that a transaction can
 * hold. The decoder accepts one more, so that the API can see the excess and refuse the request. */
enum { REQUEST_UNITS_MAX = 4096 };

/* The body of POST units: a Page of which only the units are read. */
extern const Schema batch_schema;

/* The token of a page without decoding it, which the caller frees. NULL unless the JSON begins with the
 * token as page_encode() writes it for units and states, or if out of memory. */
char *page_peek_token(const char *json);

/* Append the entries of a page as one array, "[]" if there are none. Returns like an encoder. */
int page_encode_array(const Page *page, Buf *out);

/* The body of POST /fleet/v1/units, {"units":[Unit,...]}, is also a Page with units: decode it with
 * page_decode(). */

/* Append the error body {"error":{"code":C,"message":"M"}}, code first (section 4.1 of
 * tests/compatibility.md). `code` must not be negative. */
int error_encode(int code, const char *message, Buf *out);

/* Read an error body. The caller frees the message, which may be empty. Returns 0, -ENOMEM, or
 * -EBADMSG if it is not an error body. */
int error_decode(const char *json, size_t n_bytes, int *ret_code, const char **ret_message);

/* One change of machine metadata (section 4.8 of tests/compatibility.md). Strings are owned. */
typedef struct MetadataChange {
        const char *machine; /* machine ID */
        const char *key;     /* only characters that fleet 1.0 allowed */
        const char *value;   /* not empty; NULL for the op "remove" */
} MetadataChange;

/* Decode the body of PATCH machines. The whole list is checked first. A value may be a string,
 * {"value":"..."} or {"Value":"..."}. On -EBADMSG, `diag` contains one of the messages of fleet
 * 1.0. -E2BIG is as for schema_decode_body(). The caller frees the changes with
 * metadata_changes_free(). */
int metadata_changes_decode(const char *json, size_t n_bytes, MetadataChange **ret_changes,
                            size_t *ret_n, Diag *diag);
void metadata_changes_free(MetadataChange *changes, size_t n_changes);

/* The body of POST /fleet/v1/wait (docs/api.md):
 * {"state":"launched","timeoutMs":2000,"units":[{"name":..,"machineID":..},..]}, with
 * "healthyMs":2000 and "machines":true if asked for. */
typedef struct WaitRequest {
        const char *state;   /* "inactive", "loaded", "launched" or "gone" */
        uint64_t timeout_ms; /* 0 = until the client disconnects */
        uint64_t healthy_ms; /* for "launched": how long a unit must then keep running */
        /* Report where global units are scheduled, instead of waiting for them. */
        bool wants_machines;
        Unit *units; /* name is set; machine_id is a hint for "gone": the machine that had the unit;
                        healthy_ms, if set, replaces the request's; must_run */
        size_t n_units;
} WaitRequest;
DECLARE_ENTITY(WaitRequest, wait_request)

/* One line of the reply to a wait (docs/api.md). Strings are owned. */
typedef struct WaitResult {
        const char *name;
        const char *outcome; /* "reached", "failed", "timeout", "unknown-unit"; or not final, so the
                                wait continues: "unplaced", "waiting", "scheduled" */
        const char *state;   /* current state in fleet, or NULL */
        const char *machine_id;   /* or NULL */
        const char *primary_ip;   /* of that machine, or NULL */
        const char *machine_name; /* for people, unless the unit has reached the state; or NULL */
        bool is_silent;  /* "silent": it has failed because its machine has stopped answering */
        const char *why; /* reason for anything but "reached", or NULL */
} WaitResult;
DECLARE_ENTITY(WaitResult, wait_result)

/* A finding of a doctor run, from GET /fleet/v1/doctor (docs/api.md). Strings are owned. */
typedef struct Finding {
        const char *check;   /* name of the check that found it */
        const char *subject; /* unit, machine or record concerned, or NULL */
        const char *name;    /* for people, if the subject is a machine; or NULL */
        const char *what;    /* the fact that was found */
        const char *remedy;  /* what to do, or NULL */
        bool is_note;        /* worth knowing, but not a problem */
} Finding;

/* One check. Strings are owned. */
typedef struct CheckResult {
        const char *name;
        const char *summary; /* what was checked, as text for people */
        uint64_t n_problems; /* number of problems, notes excluded; may exceed the number of
                                findings listed */
} CheckResult;

/* The result of a doctor run. */
typedef struct DoctorOutcome {
        const char *machine; /* machine whose API answered */
        CheckResult *checks; /* owned array, in display order */
        size_t n_checks;
        Finding *findings; /* owned array, in the same order */
        size_t n_findings;
        const char *progress; /* if set, the run is still doing this, and there is no result yet */
} DoctorOutcome;
DECLARE_ENTITY(DoctorOutcome, doctor_outcome)

/* Append a copy of the finding. Returns 0 or -ENOMEM. */
int doctor_outcome_add(DoctorOutcome *outcome, const Finding *finding);

/* The answer to GET removals/MACHINE (docs/api.md): what the cluster would lose with a machine. */

enum { REMOVAL_UNITS_MAX = 16 /* that are named */ };

/* All is owned. */
typedef struct Removal {
        bool is_member;
        bool is_server;           /* it is the machine that answers */
        bool has_store;           /* as in its record, while it is a member */
        bool has_authority;       /* likewise */
        bool is_store_built_in;   /* some member has the store */
        bool is_store_replicated; /* it is the etcd that fleet runs */
        StrList data;             /* the first units whose local data is there... */
        uint64_t n_data;          /* ...and the number of all */
        uint64_t n_awaited;       /* other machines that have yet to follow a restore */
} Removal;
DECLARE_ENTITY(Removal, removal)
