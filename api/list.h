/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the list routes share: the parameters that say which part of a list is wanted
 * (docs/reference/api.md), and the answer. */

#include "api/api-private.h"
#include "lib/model/entity/entity.h"
#include "lib/model/entity/secret.h"

/* The requested page (section 4.4 of tests/compatibility.md). */
typedef struct PageToken {
        uint16_t page;    /* page number, if the token has the form of fleet 1.0; else 0 */
        int64_t revision; /* 0 = now */
        char *after;      /* owned: the last key of the previous page; NULL = from the start */
} PageToken;

/* Free the members. */
void page_token_done(PageToken *token);
/* Decode a token. Returns 0; -EINVAL, with the message of fleet 1.0 in `diag`; or -ENOMEM. */
[[nodiscard]] int page_token_decode(const char *text, uint16_t limit, PageToken *ret_token,
                                    Diag *diag);
/* Encode the token of the page that follows `after`. The caller frees it; NULL = out of memory. */
char *page_token_encode(uint16_t limit, int64_t revision, const char *after);

enum {
        /* A large page ends with the entry that takes it past roughly this many bytes... */
        LIST_LARGE_BYTES = 1024 * 1024,
        LIST_LARGE_RECORDS = 4000, /* ...or after this many records were read */
        LIST_LARGE_UNITS = 500,    /* ...or units: each needs its own read, and clients time out */
        LIST_LARGE_STATELESS = 2000, /* ...or units whose states are not read */
        LIST_ENTRY_BYTES = 64,       /* rough size of an entry without its strings */
};

/* The first member of every list call. Strings are owned. */
typedef struct ListCall {
        ApiCall call;
        PageToken token;
        char *unit_prefix;    /* unitPrefix=, or NULL */
        char *machine_prefix; /* machinePrefix=, or NULL */
        bool is_large;        /* pages=large */
        bool is_terse;        /* terse=true */
        bool is_stateless;    /* states=false */
        bool wants_current;   /* current=true */
        bool wants_facts;     /* facts=true */
        char until[3];        /* upper bound of this page's keys, if more pages follow; or empty */
        RecordKind kind;      /* the argument of list_read() */
        ApiReadStep then;     /* the argument of list_read() */
} ListCall;

/* Read the parameters. If the token is invalid, or no name can begin with the given prefixes, answers,
 * ends the call and returns false. The handler must set `is_consistent`. */
bool list_call_begin(ListCall *list);

/* Free the members. */
void list_call_done(ListCall *list);

/* The value of a parameter, which the caller frees. NULL if it is missing, or empty: fleet 1.0 ignored
 * empty filters. */
char *list_parameter(const HttpExchange *exchange, const char *name);

/* Can a unit name or a machine ID begin with this text? True for NULL. */
bool list_can_begin_a_name(const char *prefix);

/* Does the parameter have this value? */
bool list_parameter_is(const HttpExchange *exchange, const char *name, const char *value);

/* A step: read the records of the page that the token names, then run `then`; or answer, if there are
 * none. RECORD_UNIT is filtered by `unit_prefix`, all other kinds by `machine_prefix`. */
[[nodiscard]] int list_read(ListCall *list, RecordKind kind, ApiReadStep then);

/* The range of records of `kind` for the same units or machines as this page, up to the key `last`. */
RegistryRange list_range(const ListCall *list, RecordKind kind, const char *last);

/* How many of the records that were read fit into the page (see LIST_LARGE_BYTES). */
size_t list_cut(const ListCall *list, const RegistryPage *page);

/* Answer with these entries, and end the call. Unless `last` is NULL, another page follows after this
 * key, at the call's revision. */
[[nodiscard]] int list_reply(ListCall *list, Page page, const char *last);

/* A state record as the API shows it. Borrows from the record. */
UnitState list_state_of(const Record *record);

/* For each read, etcd walks its index to the end of the range, whatever the limit. So in a long
 * list of states, a page covers only machines whose IDs have the same first digit. This writes the
 * end of the range for the page that follows the key `after`. It writes "" for the last range, and
 * if `after` is NULL. */
void list_bound_states(const char *after, char ret_until[static 3]);

/* The unit's machine, or NULL. If it has none, a machine on which the unit may still be stopping. */
const char *list_machine_of(const PlacementRecord *placement);

/* Add a current/ or secret/ record to a list of secrets. All current/ records must come first. Returns
 * 0 or -ENOMEM. */
[[nodiscard]] int list_take_secret(SecretList *list, const Record *record);
