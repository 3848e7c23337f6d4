/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A line of the reply to GET events (docs/reference/api.md). */

#include <stdint.h>

#include "lib/model/facts.h"
#include "lib/model/json/schema.h"
#include "lib/model/wait-cause.h"

enum { EVENTS_HEARTBEAT_S = 5 /* the longest gap between lines on a healthy stream */ };

/* What a client asks for. */
typedef struct EventsQuery {
        int64_t after; /* begin after this revision; 0 = see `back` */
        int64_t back;  /* begin at most this many revisions before the present */
        bool lists;    /* first list the records as of that revision */
        bool follows;  /* keep streaming after the present is reached */
} EventsQuery;

/* Parse the parameter `after` or `back`: a positive decimal number. Returns 0 or -EINVAL. */
[[nodiscard]] int events_number_parse(const char *text, int64_t *ret_number);

/* What has happened. */
typedef enum EventKind {
        EVENT_UNKNOWN,   /* from a newer version */
        EVENT_MARK,      /* everything up to this revision has been sent */
        EVENT_PRESENT,   /* like EVENT_MARK, and the stream has caught up with the store */
        EVENT_REQUESTED, /* a user wants the unit in the state `desired` */
        EVENT_DESTROYED,
        EVENT_PLACED,
        EVENT_UNPLACED, /* the unit has no machine; `why` is set if it should have one */
        EVENT_STATE,    /* the unit's state on the machine has changed */
        EVENT_FINISHED, /* the unit is a job, and has succeeded */
        EVENT_REMOVED,  /* the machine no longer reports the unit */
        EVENT_MEMBER,   /* the machine has joined, or its record has changed; `why` if unhealthy */
        EVENT_LEAVING,
        EVENT_GONE,
        EVENT_EVICTED,
        EVENT_DRAINED, /* a drain of the machine was requested */
        EVENT_UNDRAINED,
        EVENT_REBOOTING, /* the machine was told to reboot now */
        EVENT_LEADER,    /* `machine` is the leader; if that is NULL, there is none */
        EVENT_RETAINED,  /* eviction pause: `n_machines` missing machines keep their units */
        /* Only in the history: */
        EVENT_VERDICT,  /* the update to `hash` has ended: it is healthy, or `has_failed` */
        EVENT_BACKUP,   /* an automatic backup has failed on the machine, for the reason in `why` */
        EVENT_GAP,      /* events may be missing up to `last_ms`, or up to now if it is unset */
        EVENT_TRANSFER, /* the backup, restore or move in `change` has ended; `why` if it failed */
        _EVENT_KIND_MAX,
} EventKind;

/* Convert between a kind and its word in JSON. Any other word is EVENT_UNKNOWN. */
const char *event_kind_to_string(EventKind kind);
EventKind event_kind_from_string(const char *word);

/* An event. Strings are owned, and may be NULL unless its kind needs them. */
typedef struct Event {
        EventKind kind;
        uint64_t revision;
        uint64_t at_ms;      /* when the daemon saw it, since the epoch; 0 = before the request */
        uint64_t generation; /* of the user's request that the event makes or answers */
        uint64_t keeps;      /* as in UnitRecord */
        uint64_t n_machines;
        bool is_listed; /* not a change, but part of the initial listing */
        bool is_restart;
        bool is_ordered;    /* PLACED: a drain, a rebalance or an update moves the unit */
        bool is_store_full; /* MARK, PRESENT: the store is full now (not at `revision`) */
        bool is_limited;    /* MARK, PRESENT: the stream has only the events of the client's sets */
        bool is_differing;  /* STATE: as in StateRecord */
        const char *unit;
        const char *machine;
        const char *hostname;
        const char *address;
        const char *desired;
        const char *hash;
        /* STATE: hash of the content on the machine; not in the history. `hash` cannot carry it, since
         * clients compare that member between daemons of different versions. */
        const char *content;
        const char *by;     /* who made the request */
        const char *active; /* this and the next six members are as in StateRecord */
        const char *sub;
        const char *why;
        const char *waits;
        WaitCause wait_cause;
        const char *fell;
        UnitFacts facts;
        /* REQUESTED: "created", "updated" (new content) or "reverted" (the content before). */
        const char *change;
        const char *reason; /* PLACED: why the leader chose the machine, if it has just done so */
        const char *from;   /* PLACED: ID of the machine that it moves from */
        bool has_failed;    /* VERDICT: the update has failed */
        /* Only in the history: */
        bool is_estimated; /* no leader saw it happen, so `at_ms` is a guess */
        uint32_t count;    /* STATE: failures since `at_ms`, if several; the event shows the last */
        uint64_t last_ms;  /* time of the last of these failures, or the end of a gap */
        uint64_t last_revision; /* the store's revision at `last_ms` */
        const char *from_hostname;
} Event;
DECLARE_ENTITY(Event, event)
