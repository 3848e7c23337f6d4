/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The cluster as its events have described it: the latest event about each object. No I/O. */

#include "lib/base/collections/hash-map.h"
#include "lib/model/entity/event.h"
#include "lib/model/health.h"
#include "lib/unit/unit-file.h"

/* The kinds of objects in the picture. */
typedef enum PicturePart {
        PICTURE_UNITS,      /* by unit */
        PICTURE_PLACEMENTS, /* by unit */
        PICTURE_JOBS,       /* by unit */
        PICTURE_STATES,     /* by unit and machine */
        /* By machine. Lost (EVENT_GONE) and departed (EVENT_EVICTED) ones are kept for their names. */
        PICTURE_MACHINES,
        PICTURE_HOSTNAMES, /* private */
        PICTURE_DRAINS,    /* by machine */
        PICTURE_LEADER,    /* one at most */
        PICTURE_RETAINED,  /* the eviction pause; one at most */
        _PICTURE_PART_MAX,
} PicturePart;

/* The picture; zeroed is empty. */
typedef struct Picture {
        HashMap parts[_PICTURE_PART_MAX];
} Picture;

/* Free everything; the picture is empty afterwards. */
void picture_done(Picture *picture);

/* Apply an event. The picture may take over its strings, and then zeroes the event. */
void picture_apply(Picture *picture, Event *event);

/* The same for the history's EVENT_GONE or EVENT_EVICTED, unless the machine is already known. */
void picture_add_former(Picture *picture, Event *event);

/* The latest event about an object, or NULL. Names that are not part of the key are ignored. Borrowed
 * until the next change, like all results below. */
const Event *picture_find(const Picture *picture, PicturePart part, const char *unit,
                          const char *machine);

/* Iterate over a part, in no order. Pass NULL to get the first event; returns NULL after the last. */
const Event *picture_next(const Picture *picture, PicturePart part, const Event *event);

/* The last change of a unit's content that the picture has seen; zeroed is none. */
typedef struct PictureUpdate {
        uint64_t revision;
        uint64_t generation;          /* of the request that changed the content */
        char former[UNIT_HASH_BYTES]; /* hash of the content before the change */
        bool is_revert;               /* it has brought an earlier content back */
} PictureUpdate;

/* The last change of a unit's content. `request` must be an event from PICTURE_UNITS. */
const PictureUpdate *picture_update(const Event *request);

/* Is this machine in the cluster, even if it is leaving? */
bool picture_has_machine(const Picture *picture, const char *machine);

/* The machine's name (lib/model/machine-name.h), or `machine` itself if it was never seen. */
const char *picture_machine_name(const Picture *picture, const char *machine);

/* --- verdict.c: the health of units and machines, as a word and a reason. */

/* The health of a unit or a machine, worst first. */
typedef enum HealthGroup {
        GROUP_FAILING,
        GROUP_UNSETTLED, /* starting, restarted unexpectedly, or ended by itself */
        GROUP_ACTIVE,
        GROUP_INACTIVE,
        _GROUP_MAX,
} HealthGroup;

/* "failing", "unsettled", "active" or "inactive". Static. */
const char *health_group_to_string(HealthGroup health);

/* A health with its word and reason. Strings are static, or borrowed from the arguments. */
typedef struct Verdict {
        HealthGroup health;
        const char *word;
        const char *why; /* or NULL */
} Verdict;

/* The standard verdict for a health. `word` is used if the unit is up, starting or stopping. */
Verdict verdict_of_health(HealthVerdict health, const char *word);

/* The health of a unit on a machine, and the verdict on it, from its EVENT_STATE. */
HealthVerdict verdict_health(const Picture *picture, const Event *state);
Verdict verdict_of_state(const Picture *picture, const Event *state);

/* The verdict on a unit that has no state, from its EVENT_REQUESTED. */
Verdict verdict_of_request(const Picture *picture, const Event *request);

/* The verdict on a machine, from its event in PICTURE_MACHINES. Only "unhealthy" has a reason. */
Verdict verdict_of_machine(const Picture *picture, const Event *machine);
