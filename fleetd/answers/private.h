/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by answers.c (which names are followed), name.c (the endpoints of one name, and its file),
 * hosts.c (finding machines by their host names), spans.c (networks that span machines) and inquiries.c
 * (endpoints whose records are gone).
 *
 * Callbacks only note what has changed; the timer Answers.work then decides and writes the files. */

#include "fleetd/answers/answers.h"
#include "lib/base/collections/foreach.h"
#include "lib/host/files/directory-watch.h"
#include "lib/registry/follow.h"
#include "machine/dns-answer.h"

/* What the store says about the endpoint's machine. */
typedef enum Presence {
        PRESENCE_UNKNOWN,    /* not read since the endpoint's record was deleted */
        PRESENCE_SAME_LEASE, /* its lease is unchanged, so it withdrew the endpoint */
        PRESENCE_NEW_LEASE,  /* it was lost and is back, and may announce the endpoint again */
        PRESENCE_ABSENT,
} Presence;

/* Whether the eviction pause keeps the units of the endpoint's machine. */
typedef enum PauseVerdict {
        PAUSE_VERDICT_UNKNOWN,
        PAUSE_VERDICT_NONE,
        PAUSE_VERDICT_RETAINED,
} PauseVerdict;

/* What the retention of an endpoint depends on. Times are env_now_us(). */
typedef struct RetentionCase {
        Presence presence;
        PauseVerdict pause;
        bool is_unassigned; /* the leader has taken the unit from the machine */
        bool is_store_away;
        uint64_t back_us; /* when the store last returned; 0 = it was never away */
        uint64_t lost_us; /* when the record was deleted, or the machine was last retained */
        uint64_t ttl_us;  /* agent_ttl */
        bool is_replaced; /* it is unassigned, and another machine announces the unit */
} RetentionCase;

/* Returns until when an endpoint stays in DNS after its record is gone, unless the facts in `c`
 * change: 0 = it is removed at once, UINT64_MAX = it stays without a limit. Pure.
 *
 * A record disappears when its machine withdraws it, or when the machine's lease ends. An ended
 * lease proves little: the store or the network may have failed, while the unit still serves. */
uint64_t retention_until_us(const RetentionCase *c);

/* What is known of an endpoint's record. */
typedef enum EntryState {
        ENTRY_ANNOUNCED,
        ENTRY_UNSEEN,  /* the running list has not returned the record yet */
        ENTRY_GONE,    /* the record is gone; its machine must be read next */
        ENTRY_ASKED,   /* the record is gone; its machine is being read */
        ENTRY_MISSING, /* the record is gone, and Entry.presence is known */
} EntryState;

/* An endpoint; or, for a host name, a machine. */
typedef struct Entry {
        char *data;    /* owned: the fields that the resolver reads */
        char *machine; /* owned */
        char *unit;    /* owned; "-" for a machine */
        int64_t lease;
        EntryState state;
        Presence presence;
        uint64_t lost_us; /* as in RetentionCase */
        bool was_retained;
        bool is_down; /* AnswersOptions.is_down(): it is left out of the file, but may recover */
} Entry;

/* A name that is followed. */
typedef struct Name {
        HashNode node;
        Answers *answers;
        RegistryFollow follow; /* stopped for a network, and for a host name without machines */
        Entry *entries;        /* owned */
        size_t n_entries;
        bool is_known;          /* it has an answer, from the store or from its file */
        bool is_dirty;          /* its file is outdated */
        bool is_saved;          /* its saved answer (saved.h) is up to date */
        bool is_incomplete;     /* a record was dropped, for lack of room */
        bool is_sought;         /* a host name that the scan under way looks for */
        bool depends_on_routes; /* it has an endpoint on a bridge of another machine */
        bool is_network;        /* its endpoints are the containers of a spanning network */
        char key[];
} Name;

/* The eviction pause; followed while a machine with endpoints is lost. */
typedef struct PauseView {
        RegistryFollow follow;
        StrList retained, given_up; /* IDs of machines */
        bool retains_all;           /* the record cannot name all machines */
        bool is_synced;
} PauseView;

/* The search for host names. */
typedef struct HostScan {
        RegistryFollow follow;
        uint64_t ended_us; /* when the last search ended; 0 = there was none */
        size_t n_machines; /* machine records that the last search read */
} HostScan;

/* The names that this machine's resolver asks for, and what their retention depends on. */
struct Answers {
        AnswersOptions options;
        Loop *loop;
        HashMap names;
        HashMap inquiries; /* by machine ID; see inquiries.c */
        PauseView pause;
        HostScan scan;
        RegistryFollow spans; /* all endpoints, while a name is a network */
        size_t n_networks;
        DirectoryWatch asked;
        LoopTimer work;
        LoopTimer sweep;   /* delays dropping names that the resolver has removed */
        int error;         /* error of the last run of `work`, or 0 */
        uint64_t ended_us; /* when the resolver's directory was found missing; 0 = it is there */
        bool is_unsure;    /* the directory must be read again */
        bool is_store_away;
        uint64_t back_us; /* as in RetentionCase */
        uint64_t ttl_us;
        uint64_t routes_digest; /* the last ip_route_digest(); 0 while no name depends on it */
        uint64_t routes_due_us; /* when it is compared next */
};

/* Make Answers.work run at this time or earlier; 0 = in the next turn, UINT64_MAX = no need. */
void answers_work_at(Answers *answers, uint64_t at_us);

/* Make Answers.work run within a second, to retry something that has failed. */
void answers_retry(Answers *answers);

/* Add a name, with the entries of its file if it has one. Returns 0 or -ENOMEM. */
[[nodiscard]] int name_add(Answers *answers, const char *key);

/* Is it ANSWER_ALL_MACHINES? That follows the records of all machines, and needs no search. */
bool name_is_of_all_machines(const Name *name);

/* Remove and free a name, and its file if `with_file`. */
void name_free(Name *name, bool with_file);

/* Start to follow the name's records, if not started yet. Returns 0 or a negative errno. */
[[nodiscard]] int name_follow(Name *name);

/* Take note of the start of a list, of an endpoint's or a machine's record, and of the list's end. */
void name_on_reset(Name *name);
void name_on_record(Name *name, const Record *record);
void name_on_synced(Name *name);

/* Remove an entry; the last one takes its place. */
void name_remove_entry(Name *name, size_t i);

/* Write the file and the saved answer if they are outdated. Returns 0 or a negative errno. */
[[nodiscard]] int name_publish(Name *name);

/* Does a unit of this machine name the network with this key? */
bool spans_are_asked_for(const Answers *answers, const char *key);

/* Start or stop following the endpoints for the networks. Returns 0 or a negative errno. */
[[nodiscard]] int spans_follow(Answers *answers);

/* Append Entry.data for a network. Returns -ENOENT if the endpoint is not in it, or as buf_append(). */
[[nodiscard]] int spans_format(const Name *name, const EndpointRecord *endpoint, Buf *data);

/* Append the lines of a network's saved answer whose short names have no endpoint now: each keeps its
 * last ones, as other names do (saved.h). Modifies `saved`, which may be NULL. Returns 0 or -ENOMEM. */
[[nodiscard]] int spans_add_saved(const Name *name, char *saved, Buf *text);

/* The key of a machine's host name; false if it has none, or no address. */
bool hosts_key(const MachineRecord *record, char ret_key[static ANSWER_KEY_BYTES]);

/* Start a search if a host name needs one, and it is time. */
void hosts_work(Answers *answers);

/* Remove the entries whose retention has ended, and start the reads that the others need. */
void inquiries_work(Answers *answers);

/* Cancel and free all inquiries, and stop watching the eviction pause. */
void inquiries_done(Answers *answers);
