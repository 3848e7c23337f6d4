/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Commands of the built-in store: everything that etcd's KV service can do. The daemon's own
 * requests come through store.h, which needs only part of this and uses the same code; requests of
 * clients that the store is served to come through serving.h. Unless stated otherwise, a field
 * means what it does in etcd's API, and edge cases behave as in etcd 3.4.
 */

#include "lib/store/store.h"

/* Outcomes that only commands and the requests of serving.h have. Their numbers follow those of the
 * STORE_E_* in store.h, which these requests can return too. */
enum {
        STORE_E_NO_KEY = _STORE_E_MAX, /* a key is empty */
        /* The requested revision is in the future (store.h reports that as STORE_E_COMPACTED). */
        STORE_E_FUTURE,
        STORE_E_TWICE,          /* the transaction writes a key twice */
        STORE_E_TOO_MANY,       /* the transaction has too many comparisons or commands */
        STORE_E_ABSENT,         /* a put keeps the value or lease of a key that does not exist */
        STORE_E_VALUE_GIVEN,    /* a put has a value although it keeps the old one */
        STORE_E_LEASE_GIVEN,    /* a put has a lease although it keeps the old one */
        STORE_E_LEASE_EXISTS,   /* a lease with this ID exists */
        STORE_E_LEASE_TOO_LONG, /* over STORE_LEASE_TTL_MAX_S */
};

/* The kinds of command. */
typedef enum StoreCommandKind {
        STORE_COMMAND_RANGE,
        STORE_COMMAND_PUT,
        STORE_COMMAND_DELETE,
        STORE_COMMAND_TXN,
} StoreCommandKind;

/* One comparison of a transaction. A key that does not exist has version, revisions and lease 0,
 * and no comparison with its value holds. */
typedef struct StoreTest {
        StoreBytes key;
        /* As in StoreCommand; the test must hold for every key in the range, or for a nonexistent key
         * if the range is empty. */
        StoreBytes end;
        enum {
                STORE_TEST_VERSION,
                STORE_TEST_CREATE,
                STORE_TEST_MOD,
                STORE_TEST_VALUE,
                STORE_TEST_LEASE,
        } target;
        enum {
                STORE_TEST_EQUAL,
                STORE_TEST_GREATER,
                STORE_TEST_LESS,
                STORE_TEST_NOT_EQUAL,
        } result;
        int64_t number;   /* operand, unless the target is the value */
        StoreBytes value; /* operand for the value; compared in byte order */
} StoreTest;

/* A command. Everything in it is borrowed. Members that belong to other kinds are ignored.
 *
 * A transaction is carried out as a whole or not at all. First all comparisons are evaluated,
 * including those of nested transactions, and the leases are checked for existence. Then the
 * commands are carried out in order, and each sees the effects of those before it. All writes of a
 * transaction share one revision; a transaction that writes nothing has no revision of its own. */
typedef struct StoreCommand {
        StoreCommandKind kind;
        StoreBytes key; /* range, put, delete; not empty */
        StoreBytes end; /* range, delete: empty = only `key`; one zero byte = everything from
                           `key` on; else all keys k with key <= k < end */

        /* Put. */
        StoreBytes value;
        int64_t lease;    /* 0 = none */
        bool keeps_value; /* keep the key's value; the key must exist and `value` must be empty */
        bool keeps_lease; /* keep the key's lease; the key must exist and `lease` must be 0 */

        bool wants_previous; /* put, delete: return the previous contents in the answer */

        /* Range. Rows are in byte order of their keys. To sort differently or to filter by revision,
         * the caller must request the range without a limit, and sort or filter the rows itself. */
        int64_t revision; /* read as of this revision; 0 = now, including earlier writes of the
                             same transaction */
        int64_t limit;    /* 0 = all */
        bool keys_only;   /* omit the values */
        bool counts_all;  /* `count` includes the keys beyond the limit, not only the rows */
        bool counts_only; /* return no rows; implies `counts_all` */

        /* Transaction. */
        const StoreTest *tests;
        size_t n_tests;
        const struct StoreCommand *then; /* carried out if all tests hold */
        size_t n_then;
        const struct StoreCommand *otherwise; /* carried out if any test fails */
        size_t n_otherwise;
} StoreCommand;

/* Copies of rows, which outlive the statement that read them. Zeroed is empty. */
typedef struct SqliteRows {
        StoreKv *kvs; /* owned, with their keys and values; a deletion has no create revision */
        size_t n_kvs;
        size_t n_bytes; /* total size of all keys and values */
} SqliteRows;

/* Append a copy of a row. Returns 0 or -ENOMEM. */
[[nodiscard]] int sqlite_rows_add(SqliteRows *rows, const StoreKv *kv);

/* Remove the last row. There must be one. */
void sqlite_rows_drop_last(SqliteRows *rows);

/* Free the rows. */
void sqlite_rows_done(SqliteRows *rows);

/* The result of a command. Zeroed is empty. */
typedef struct StoreAnswer {
        StoreCommandKind kind;
        SqliteRows rows; /* owned. Range: the keys found; put, delete: the previous contents, if
                             requested */
        int64_t count;   /* range: keys in the range; delete: keys deleted */
        bool more;       /* range: the limit cut off some keys */
        bool succeeded;  /* txn: all tests held */
        /* The store's revision after the command; after a write in a transaction, the transaction's own
         * revision. */
        int64_t revision;
        struct StoreAnswer *answers; /* txn: one for each command carried out; owned */
        size_t n_answers;
} StoreAnswer;

/* Is the command valid, whatever the store contains? A transaction may have up to `max_ops`
 * comparisons and as many commands in each branch. For the transactions nested in it, the
 * longest of these three lists is subtracted from `max_ops`, as in etcd. Returns 0, a
 * STORE_E_*, or -ENOMEM. */
[[nodiscard]] int store_command_check(const StoreCommand *command, size_t max_ops);

/* Can the command write? */
bool store_command_writes(const StoreCommand *command);

/* Copy a command and everything in it, as one allocation that the caller frees with free().
 * `*ret_n_bytes` is its size. Returns 0 or -ENOMEM. */
[[nodiscard]] int store_command_copy(StoreCommand **ret_copy, const StoreCommand *command,
                                     size_t *ret_n_bytes);

/* Free what an answer owns. */
void store_answer_done(StoreAnswer *answer);
