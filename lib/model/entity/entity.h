/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The entities of the HTTP API (section 4.3 of tests/compatibility.md), for server and client. "Our
 * addition" marks what fleet 1.0 did not have (docs/reference/api.md). lib/model/json/schema.h
 * describes the encoders and decoders. */

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/base/macro.h"
#include "lib/model/due.h"
#include "lib/model/facts.h"
#include "lib/model/job-state.h"
#include "lib/model/json/schema.h"
#include "lib/model/level.h"
#include "lib/model/metadata.h"
#include "lib/model/record/monitor.h"
#include "lib/model/record/secret.h"
#include "lib/model/wait-cause.h"
#include "lib/unit/unit-file.h"

/* The API's entity Unit. Strings are owned; a zeroed one is empty. */
typedef struct Unit {
        const char *name;  /* or NULL: a request body may leave it to the URL */
        UnitFile *options; /* or NULL if no options were given */
        /* Or NULL; the decoder accepts any word, and the API checks it. */
        const char *desired_state;
        const char *current_state; /* or NULL */
        const char *machine_id;    /* or NULL; with `restart`, the only machine to restart it on */
        const char *why; /* our addition ("why"): why it is not in its desired state, or NULL */

        /* Our additions, for requests that change content; `set` is in replies, too
         * (docs/reference/api.md). Each may be NULL. */
        const char *set;      /* the set that the unit belongs to; in a request, empty = no set */
        const char *replaces; /* hash of the content that is replaced, or "none" */
        const char *by;       /* who submits the content */

        /* Our additions ("former", "upto"), set only while a global unit is updated machine by machine
         * (docs/reference/api.md): machines whose ID is at most `upto` have `options`; the others have
         * the content with the hash `former`. */
        const char *former;
        const char *upto;
        /* "replacesUpto", in requests: the `upto` that must be stored now, or NULL for any. */
        const char *replaces_upto;

        /* Our additions for updates (docs/reference/api.md). */
        /* "healthyMs": the healthy period; in replies, only until the update has ended. */
        uint32_t healthy_ms;
        uint32_t update;    /* in replies, with `generation`: the update that made that request */
        bool keeps_running; /* "keepRunning", in requests: new content starts and stops nothing */
        bool follows_job;   /* "followsJob", in requests: the start skips jobs that have just run */
        bool keeps_update;  /* "keepUpdate", in a start or restart: `update` stays as it is */
        bool skips_jobs;    /* "skipsJobs", in requests: the start repeats no job at all */
        bool awaits_runs;   /* "awaitsRuns", in requests: the start ends no run of another unit */
        bool is_proven;     /* "proven", in requests: WaitFor= ignores jobs of failed updates */
        bool starts_first;  /* "startFirst", in requests: if possible, start the new copy first */
        bool starts_once;   /* "startOnce", in requests: start it, although it stays loaded */
        bool has_failed;    /* "failed", in replies: the last update to this content has failed */
        bool is_moving;     /* "moving", in replies: an old copy may still run on another machine */
        bool must_run;      /* "mustRun", in waits: it has failed if it ends */
        bool restart;       /* our addition ("restart"), in requests: restart the unit */
        bool has_run;       /* "hasRun": the job counts as run, and is not started */
        bool is_on_demand;  /* "onDemand", in replies: it is loaded, but nobody has stopped it */
        uint32_t stopped_s; /* "stoppedAt": if somebody has, the time of its last request */
        uint64_t generation; /* in replies, if asked for: that of the last request; 0 = not known */
        /* "replacesGeneration", in requests: the generation that must be stored, or 0 for any. */
        uint64_t replaces_generation;
        /* "seenGeneration", in the requests of a stored update: the unit's generation when the update
         * began, or 1 if it did not exist. 0 = do not check for changes by others. */
        uint64_t seen_generation;
        const char *home; /* in requests that create it: the machine with its local data, or NULL */
        StrList data_of;  /* in requests: the units whose local data it takes over */
        /* "leftDown": the machines on which updates have stopped a global unit since its last start
         * that passed. */
        StrList left_down;
} Unit;
DECLARE_ENTITY(Unit, unit)

/* The API's entity Machine. Strings are owned. */
typedef struct Machine {
        /* Our addition ("missingSince"): seconds since the epoch; 0 = it is not missing. */
        uint64_t missing_since_s;

        const char *id;         /* machine ID */
        const char *primary_ip; /* or NULL */
        const char *api;        /* our addition ("api"): URL of its API by TLS, or NULL */
        const char *version;    /* our addition ("version"): of its fleetd, or NULL */
        const char *unhealthy;  /* our addition ("unhealthy"): why it cannot start units, or NULL */
        Metadata metadata;      /* configured metadata merged with that set over the API */
        Metadata facts;         /* our addition ("facts"): automatically detected metadata */
        FeatureLevel level;     /* our addition ("level"), sent with the facts: its feature level */
        bool has_level;         /* `level` was asked for, and so reported */
        /* Our addition ("drained"): its units move away, and it gets no new ones. */
        bool is_drained;
        /* Our addition ("leaving"): it hands over its units to leave the cluster. */
        bool is_leaving;
} Machine;
DECLARE_ENTITY(Machine, machine)

/* The machine's host name, borrowed from its facts; or NULL. */
const char *machine_hostname(const Machine *machine);

/* Is the machine, which may be NULL, in the cluster and open to further units? */
static inline bool machine_takes_units(const Machine *machine) {
        return machine && machine->missing_since_s == 0 && !machine->is_drained &&
               !machine->is_leaving && !machine->unhealthy;
}

/* How a unit depends on the other units of its machine, according to systemd there. Each member is a
 * list of names separated by spaces, and may be incomplete or NULL. */
typedef struct UnitRelations {
        const char *needs;  /* units whose stop or restart also stops or restarts this one */
        const char *after;  /* units that start before this one */
        const char *before; /* units that start after this one */
} UnitRelations;

/* Does any of the lists have a name? */
static inline bool unit_relations_any(const UnitRelations *relations) {
        return relations->needs || relations->after || relations->before;
}

/* Does a timer or a path start the unit? systemd orders it after these. */
static inline bool unit_relations_have_trigger(const UnitRelations *relations) {
        return relations->after &&
               (strstr(relations->after, ".timer") || strstr(relations->after, ".path"));
}

/* Why a unit is down, as the API shows it. The agent derives it from DueRecord. */
typedef enum StopCause {
        STOP_CAUSE_UNKNOWN,
        STOP_CAUSE_NEED,     /* a unit of fleet that it needs has taken it down */
        STOP_CAUSE_CONFLICT, /* a start by an update stops it by Conflicts=; it may still be up */
        STOP_CAUSE_OUTSIDE,  /* anything else has stopped it, such as systemctl or a backup */
        STOP_CAUSE_PENDING,  /* likewise, but it still has a job, which may be a restart */
        STOP_CAUSE_BLOCKED,  /* as after CONFLICT, but its return would stop a running service */
        _STOP_CAUSE_MAX,
} StopCause;

/* The API's entity UnitState. Strings are owned; each may be NULL. */
typedef struct UnitState {
        const char *name;
        const char *machine_id;
        const char *hash;
        const char *load;     /* systemdLoadState */
        const char *active;   /* systemdActiveState */
        const char *sub;      /* systemdSubState */
        const char *why;      /* our addition ("why"): why the last request failed there, or NULL */
        const char *fell;     /* our addition ("fell"): how it stopped unexpectedly, or NULL */
        const char *current;  /* our addition ("currentState"), if asked for: as in Unit */
        bool is_differing;    /* our addition ("differs"): as in StateRecord */
        bool is_stale;        /* our addition ("stale"): as in StateRecord */
        bool is_stopped;      /* our addition ("stopped"): as in StateRecord */
        bool is_unready;      /* our addition ("unready"): as in StateRecord */
        bool has_closed_port; /* our addition ("closedPort"): as in StateRecord */
        StopCause stop_cause; /* our addition ("stopCause"): as in StateRecord */
        WaitCause
                wait_cause; /* our addition ("waitCause"): set if `why` is no failure, but a wait */
        const char *excluded; /* our addition ("excluded"): as in StateRecord */
        /* our addition ("dataWarning"): as in StateRecord */
        const char *data_warning;
        DueRecord due;           /* our additions ("due", "dueFor", "dueSince", "hadPassed") */
        HeldSecrets secrets;     /* our additions ("secrets", "secretsAt"): as in StateRecord */
        UnitRelations relations; /* our additions ("needs", "after", "before") */
        UnitFacts facts;         /* our additions, if asked for */
} UnitState;
DECLARE_ENTITY(UnitState, unit_state)

/* Does the copy come from a later request than the restored store knows? A differing state without a
 * hash does not count: that unit is only waiting for its local data. */
static inline bool unit_state_is_newer(const UnitState *state) {
        return state->is_differing && state->hash && *state->hash;
}

/* Does the machine hold the unit back after a restore, because newer data may be elsewhere? */
static inline bool unit_state_doubts_data(const UnitState *state) {
        return state->is_differing && !unit_state_is_newer(state);
}

/* One page of a list. At most one of the arrays is used, depending on the list. */
typedef struct Page {
        Unit *units; /* owned array, or NULL */
        size_t n_units;
        Machine *machines; /* owned array, or NULL */
        size_t n_machines;
        UnitState *states; /* owned array, or NULL */
        size_t n_states;
        bool is_terse;   /* in JSON, each state omits the strings that equal the previous state's */
        bool is_limited; /* "limited": a list of machines has only those of the client's sets */
        const char *next_page_token; /* NULL on the last page */
} Page;
DECLARE_ENTITY(Page, page)

/* The most units in one wait or batch, which is the number of operations that a transaction can
 * hold. The decoder accepts one more, so that the API can see the excess and refuse the request. */
enum { REQUEST_UNITS_MAX = 4096 };

/* The body of POST units, {"units":[Unit,...]}: a Page of which only the units are read. */
extern const Schema batch_schema;

/* Extract nextPageToken without decoding the page; the caller frees it. Returns NULL if out of memory,
 * or unless the JSON begins with the token, as page_encode() writes it for units and states. */
char *page_peek_token(const char *json);

/* Append the entries of a page as one array, "[]" if there are none. Returns like an encoder. */
[[nodiscard]] int page_encode_array(const Page *page, Buf *out);

/* Append the error body {"error":{"code":C,"message":"M"}}, code first (section 4.1 of
 * tests/compatibility.md). `code` must not be negative. */
[[nodiscard]] int error_encode(int code, const char *message, Buf *out);

/* Read an error body. The caller frees the message, which may be empty. Returns 0, -ENOMEM, or
 * -EBADMSG if it is not an error body. */
[[nodiscard]] int error_decode(const char *json, size_t n_bytes, int *ret_code,
                               const char **ret_message);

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
[[nodiscard]] int metadata_changes_decode(const char *json, size_t n_bytes,
                                          MetadataChange **ret_changes, size_t *ret_n, Diag *diag);
void metadata_changes_free(MetadataChange *changes, size_t n_changes);

/* The body of POST /fleet/v1/wait (docs/reference/api.md):
 * {"state":"launched","timeoutMs":2000,"units":[{"name":..,"machineID":..},..]}, with
 * "healthyMs":2000 and "machines":true if asked for. */
typedef struct WaitRequest {
        const char *state;   /* "inactive", "loaded", "launched" or "gone" */
        uint64_t timeout_ms; /* 0 = until the client disconnects */
        uint64_t healthy_ms; /* for "launched": how long a unit must then keep running */
        /* Report where global units are scheduled, instead of waiting for them. */
        bool wants_machines;
        /* Each has a name, and may have machine_id (for "gone": the machine that had the unit),
         * healthy_ms (overrides the request's) and must_run. */
        Unit *units;
        size_t n_units;
} WaitRequest;
DECLARE_ENTITY(WaitRequest, wait_request)

/* One line of the reply to a wait (docs/reference/api.md). Strings are owned. */
typedef struct WaitResult {
        const char *name;
        const char *outcome; /* "reached", "failed", "timeout", "unknown-unit"; or not final, so the
                                wait continues: "unplaced", "waiting", "scheduled" */
        const char *state;   /* current state in fleet, or NULL */
        const char *machine_id;   /* or NULL */
        const char *primary_ip;   /* of that machine, or NULL */
        const char *machine_name; /* the machine's name for messages; NULL if reached, or unknown */
        bool is_silent;  /* "silent": it has failed because its machine has stopped answering */
        const char *why; /* reason for anything but "reached", or NULL */
        WaitCause wait_cause; /* set if `why` is what the unit waits for on its machine */
} WaitResult;
DECLARE_ENTITY(WaitResult, wait_result)

/* A finding of a doctor run, from GET /fleet/v1/doctor (docs/reference/api.md). Strings are owned. */
typedef struct Finding {
        const char *check;   /* name of the check that found it */
        const char *subject; /* unit, machine or record concerned, or NULL */
        const char *name;    /* the machine's name for messages, if `subject` is one; or NULL */
        const char *what;    /* the fact that was found */
        const char *remedy;  /* what to do, or NULL */
        bool is_note;        /* worth knowing, but not a problem */
        /* The rest is set only in the answer to alerts=true. */
        bool is_planned; /* an update, a move or a reboot explains it */
        FindingKind kind;
        const char *id;  /* the same in each run while the problem lasts; findings may share it */
        const char *set; /* the set concerned, or NULL */
        uint32_t number; /* at least 1; the sum for an `id` grows when there is a further failure */
} Finding;

/* One check. Strings are owned. */
typedef struct CheckResult {
        const char *name;
        const char *summary; /* what was checked, as text for people */
        uint64_t n_problems; /* notes excluded; may exceed the number of findings listed */
} CheckResult;

/* The result of a doctor run. */
typedef struct DoctorOutcome {
        const char *machine; /* machine whose API answered */
        CheckResult *checks; /* owned array, in display order */
        size_t n_checks;
        Finding *findings; /* owned array, in the same order */
        size_t n_findings;
        const char *progress; /* if set, what the run is still doing; there is no result yet */
} DoctorOutcome;
DECLARE_ENTITY(DoctorOutcome, doctor_outcome)

/* Append a copy of the finding. Returns 0 or -ENOMEM. */
[[nodiscard]] int doctor_outcome_add(DoctorOutcome *outcome, const Finding *finding);

/* Limits of the answer to GET removals/MACHINE (docs/reference/api.md). */

enum { REMOVAL_UNITS_MAX = 16 /* most units named in Removal.data */ };

/* The answer to GET removals/MACHINE: what the cluster would lose with the machine. Owns `data`. */
typedef struct Removal {
        bool is_member;
        bool is_server;           /* it is the machine that answers this request */
        bool has_store;           /* it is in the cluster, and has the built-in store */
        bool has_authority;       /* it is in the cluster, and has the keys of the authorities */
        bool is_store_built_in;   /* some machine of the cluster has the built-in store */
        bool is_store_replicated; /* the store is the etcd that fleet runs */
        StrList data;             /* the first few units whose local data is on the machine */
        uint64_t n_data;          /* how many units have local data there */
        uint64_t n_awaited;       /* other machines that have not rejoined since a restore */
} Removal;
DECLARE_ENTITY(Removal, removal)
