/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/builtin-store/command.h"

#include <assert.h>

#include "lib/base/collections/array.h"
#include "lib/builtin-store/rules.h"

/* ---- validity */

/* The keys that a transaction puts and deletes. The puts that have been checked are sorted. The whole
 * command shares these two arrays, and each nested transaction appends its own keys at the end. */
typedef struct Written {
        StoreBytes *puts;
        size_t n_puts;
        const StoreCommand **deletes;
        size_t n_deletes;
} Written;

static size_t command_count(const StoreCommand *commands, size_t n_commands) {
        size_t n = n_commands;

        for (size_t i = 0; i < n_commands; i++)
                if (commands[i].kind == STORE_COMMAND_TXN)
                        n += command_count(commands[i].then, commands[i].n_then) +
                             command_count(commands[i].otherwise, commands[i].n_otherwise);
        return n;
}

/* Sorts the puts from index `from` on into those from `first` on. Returns STORE_E_TWICE if a key is put
 * twice, or if one of the deletions [first_delete, last_delete) covers a new put. */
static int written_settle(Written *written, size_t first, size_t from, size_t first_delete,
                          size_t last_delete) {
        const size_t n_puts = written->n_puts - first;

        for (size_t i = first_delete; i < last_delete; i++) {
                const StoreCommand *delete = written->deletes[i];

                /* In this check, etcd treats an open-ended range as empty. So such a deletion may cover
                 * a key that is also put; the two are carried out in order. */
                if (!store_end_is_open(delete->end) &&
                    store_keys_touch(written->puts + from, written->n_puts - from, delete->key,
                                     delete->end))
                        return STORE_E_TWICE;
        }

        return store_keys_unite(written->puts + first, n_puts) < n_puts ? STORE_E_TWICE : 0;
}

static int written_collect(Written *written, const StoreCommand *commands, size_t n_commands);

/* Collects the writes of both branches. Only one branch runs, so both may put the same keys. */
static int written_collect_cases(Written *written, const StoreCommand *txn) {
        size_t first = written->n_puts;
        int r = written_collect(written, txn->then, txn->n_then);

        if (r == 0)
                r = written_collect(written, txn->otherwise, txn->n_otherwise);
        written->n_puts = first + store_keys_unite(written->puts + first, written->n_puts - first);
        return r;
}

/* Adds what the commands write. A nested transaction's puts are checked against the deletions
 * before it, but its deletions are not checked against earlier puts, as in etcd. */
static int written_collect(Written *written, const StoreCommand *commands, size_t n_commands) {
        size_t first = written->n_puts, first_delete = written->n_deletes, from;
        int r = 0;

        for (size_t i = 0; i < n_commands; i++)
                if (commands[i].kind == STORE_COMMAND_DELETE)
                        written->deletes[written->n_deletes++] = &commands[i];

        for (size_t i = 0; r == 0 && i < n_commands; i++) {
                size_t last_delete = written->n_deletes;

                if (commands[i].kind != STORE_COMMAND_TXN)
                        continue;
                from = written->n_puts;
                r = written_collect_cases(written, &commands[i]);
                if (r == 0)
                        r = written_settle(written, first, from, first_delete, last_delete);
        }

        from = written->n_puts;
        for (size_t i = 0; i < n_commands; i++)
                if (commands[i].kind == STORE_COMMAND_PUT)
                        written->puts[written->n_puts++] = commands[i].key;
        return r == 0 ? written_settle(written, first, from, first_delete, written->n_deletes) : r;
}

static int command_check_written_once(const StoreCommand *txn) {
        size_t n = command_count(txn, 1) - 1;
        _cleanup_(freep) StoreBytes *puts = NULL;
        _cleanup_(freep) const StoreCommand **deletes = NULL;

        if (n < 2)
                return 0;

        puts = calloc(n, sizeof(*puts));
        deletes = calloc(n, sizeof(*deletes));
        if (!puts || !deletes)
                return -ENOMEM;
        return written_collect_cases(&(Written){ .puts = puts, .deletes = deletes }, txn);
}

static int command_check_shape(const StoreCommand *command, size_t max_ops);

static int txn_check_shape(const StoreCommand *txn, size_t max_ops) {
        size_t n = txn->n_then > txn->n_otherwise ? txn->n_then : txn->n_otherwise;
        int r = 0;

        n = n > txn->n_tests ? n : txn->n_tests;
        if (n > max_ops)
                return STORE_E_TOO_MANY;
        for (size_t i = 0; i < txn->n_tests; i++)
                if (txn->tests[i].key.n_bytes == 0)
                        return STORE_E_NO_KEY;

        for (size_t i = 0; r == 0 && i < txn->n_then; i++)
                r = command_check_shape(&txn->then[i], max_ops - n);
        for (size_t i = 0; r == 0 && i < txn->n_otherwise; i++)
                r = command_check_shape(&txn->otherwise[i], max_ops - n);
        return r;
}

static int command_check_shape(const StoreCommand *command, size_t max_ops) {
        if (command->kind == STORE_COMMAND_TXN)
                return txn_check_shape(command, max_ops);
        if (command->key.n_bytes == 0)
                return STORE_E_NO_KEY;
        if (command->kind != STORE_COMMAND_PUT)
                return 0;
        if (command->keeps_value && command->value.n_bytes > 0)
                return STORE_E_VALUE_GIVEN;
        return command->keeps_lease && command->lease != 0 ? STORE_E_LEASE_GIVEN : 0;
}

int store_command_check(const StoreCommand *command, size_t max_ops) {
        int r = command_check_shape(command, max_ops);

        return r == 0 && command->kind == STORE_COMMAND_TXN ? command_check_written_once(command)
                                                            : r;
}

static bool commands_write(const StoreCommand *commands, size_t n_commands) {
        for (size_t i = 0; i < n_commands; i++)
                if (store_command_writes(&commands[i]))
                        return true;
        return false;
}

bool store_command_writes(const StoreCommand *command) {
        if (command->kind == STORE_COMMAND_TXN)
                return commands_write(command->then, command->n_then) ||
                       commands_write(command->otherwise, command->n_otherwise);
        return command->kind != STORE_COMMAND_RANGE;
}

/* ---- copying: first the structures, which need alignment, then the bytes */

typedef struct Copy {
        char *structures; /* where the next struct is copied to; NULL while only adding up sizes */
        char *bytes;
        size_t n_structure_bytes;
        size_t n_bytes;
} Copy;

static void copy_bytes(Copy *copy, StoreBytes *bytes) {
        copy->n_bytes += bytes->n_bytes;
        if (!copy->structures)
                return;
        *bytes = store_bytes_copy(copy->bytes, *bytes);
        copy->bytes += bytes->n_bytes;
}

/* Returns the array's copy, or the array itself while only adding up sizes. */
static void *copy_array(Copy *copy, const void *array, size_t n_array_bytes) {
        void *to = copy->structures;

        copy->n_structure_bytes += n_array_bytes;
        if (!to)
                return (void *)array;
        if (n_array_bytes > 0)
                memcpy(to, array, n_array_bytes);
        copy->structures += n_array_bytes;
        return to;
}

static const StoreTest *copy_tests(Copy *copy, const StoreTest *from, size_t n) {
        StoreTest *tests = copy_array(copy, from, n * sizeof(*from));

        for (size_t i = 0; i < n; i++) {
                StoreTest test = from[i];

                copy_bytes(copy, &test.key);
                copy_bytes(copy, &test.end);
                copy_bytes(copy, &test.value);
                if (copy->structures)
                        tests[i] = test;
        }
        return tests;
}

static StoreCommand *copy_commands(Copy *copy, const StoreCommand *from, size_t n) {
        StoreCommand *commands = copy_array(copy, from, n * sizeof(*from));

        for (size_t i = 0; i < n; i++) {
                StoreCommand command = from[i];

                if (command.kind == STORE_COMMAND_TXN) {
                        command.tests = copy_tests(copy, from[i].tests, from[i].n_tests);
                        command.then = copy_commands(copy, from[i].then, from[i].n_then);
                        command.otherwise = copy_commands(copy, from[i].otherwise,
                                                          from[i].n_otherwise);
                } else {
                        bool is_put = command.kind == STORE_COMMAND_PUT;

                        copy_bytes(copy, &command.key);
                        copy_bytes(copy, is_put ? &command.value : &command.end);
                }
                if (copy->structures)
                        commands[i] = command;
        }
        return commands;
}

int store_command_copy(StoreCommand **ret_copy, const StoreCommand *command, size_t *ret_n_bytes) {
        Copy copy = { 0 };
        char *block;

        (void)copy_commands(&copy, command, 1);
        *ret_n_bytes = copy.n_structure_bytes + copy.n_bytes;
        block = malloc(*ret_n_bytes + 1);
        if (!block)
                return -ENOMEM;

        copy = (Copy){ .structures = block, .bytes = block + copy.n_structure_bytes };
        *ret_copy = copy_commands(&copy, command, 1);
        return 0;
}

/* ---- rows and answers. A row's key and value share one allocation, which starts with the key. */

int sqlite_rows_add(SqliteRows *rows, const StoreKv *kv) {
        size_t n_bytes = kv->key.n_bytes + kv->value.n_bytes;
        StoreKv copy = *kv;
        char *bytes;

        if (ARRAY_RESERVE(rows->kvs, rows->n_kvs + 1) < 0)
                return -ENOMEM;
        bytes = malloc(n_bytes + 1);
        if (!bytes)
                return -ENOMEM;

        copy.key = store_bytes_copy(bytes, kv->key);
        copy.value = store_bytes_copy(bytes + kv->key.n_bytes, kv->value);
        rows->kvs[rows->n_kvs++] = copy;
        rows->n_bytes += n_bytes;
        return 0;
}

void sqlite_rows_drop_last(SqliteRows *rows) {
        StoreKv *last;

        assert(rows->n_kvs > 0);

        last = &rows->kvs[--rows->n_kvs];
        rows->n_bytes -= last->key.n_bytes + last->value.n_bytes;
        free((void *)last->key.data);
}

void sqlite_rows_done(SqliteRows *rows) {
        while (rows->n_kvs > 0)
                sqlite_rows_drop_last(rows);
        free(rows->kvs);
        *rows = (SqliteRows){ 0 };
}

void store_answer_done(StoreAnswer *answer) {
        sqlite_rows_done(&answer->rows);
        for (size_t i = 0; i < answer->n_answers; i++)
                store_answer_done(&answer->answers[i]);
        free(answer->answers);
        *answer = (StoreAnswer){ 0 };
}
