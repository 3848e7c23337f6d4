/* SPDX-License-Identifier: Apache-2.0 */

/* Converts etcd's messages to commands of the store. */

#include "lib/store-server/codec.h"

void *serve_allocate(Arena *arena, size_t n, size_t n_bytes) {
        void *bytes = arena_allocate(arena, n * n_bytes + 1);

        return bytes ? memset(bytes, 0, n * n_bytes) : NULL;
}

/* Does the request need sorting or filtering by revision, which the store does not do? */
static bool range_needs_postprocessing(const Etcd__RangeRequest *request) {
        return request->sort_order != ETCD__RANGE_REQUEST__SORT_ORDER__NONE ||
               request->min_mod_revision != 0 || request->max_mod_revision != 0 ||
               request->min_create_revision != 0 || request->max_create_revision != 0;
}

static int command_of_range(const Etcd__RangeRequest *request, StoreCommand *ret_command) {
        bool sorts = request->sort_target != ETCD__RANGE_REQUEST__SORT_TARGET__KEY;
        bool wants_values = request->sort_target == ETCD__RANGE_REQUEST__SORT_TARGET__VALUE;
        int64_t limit = request->limit > 0 && !range_needs_postprocessing(request) ? request->limit
                                                                                   : 0;

        if (request->sort_order < ETCD__RANGE_REQUEST__SORT_ORDER__NONE ||
            request->sort_order > ETCD__RANGE_REQUEST__SORT_ORDER__DESCEND ||
            request->sort_target < ETCD__RANGE_REQUEST__SORT_TARGET__KEY ||
            request->sort_target > ETCD__RANGE_REQUEST__SORT_TARGET__VALUE)
                return STORE_E_INVALID;

        *ret_command = (StoreCommand){
                .kind = STORE_COMMAND_RANGE,
                .key = etcd_bytes_of(request->key),
                .end = etcd_bytes_of(request->range_end),
                .revision = request->revision > 0 ? request->revision : 0,
                /* With a sort target but no order, etcd reads one row more than the limit and sorts
                 * only those rows; see range_response() in answer.c. */
                .limit = limit > 0 && limit < INT64_MAX && sorts ? limit + 1 : limit,
                .keys_only = request->keys_only && !wants_values,
                .counts_all = true,
                .counts_only = request->count_only,
        };
        return 0;
}

static void command_of_put(const Etcd__PutRequest *request, StoreCommand *ret_command) {
        *ret_command = (StoreCommand){
                .kind = STORE_COMMAND_PUT,
                .key = etcd_bytes_of(request->key),
                .value = etcd_bytes_of(request->value),
                .lease = request->lease,
                .keeps_value = request->ignore_value,
                .keeps_lease = request->ignore_lease,
                .wants_previous = request->prev_kv,
        };
}

static void command_of_delete(const Etcd__DeleteRangeRequest *request, StoreCommand *ret_command) {
        *ret_command = (StoreCommand){
                .kind = STORE_COMMAND_DELETE,
                .key = etcd_bytes_of(request->key),
                .end = etcd_bytes_of(request->range_end),
                .wants_previous = request->prev_kv,
        };
}

/* Returns the number to compare with. As in etcd, it is 0 if it was given for another target. */
static int64_t compare_number(const Etcd__Compare *compare) {
        static const Etcd__Compare__TargetUnionCase cases[] = {
                [ETCD__COMPARE__TARGET__VERSION] = ETCD__COMPARE__TARGET_UNION_VERSION,
                [ETCD__COMPARE__TARGET__CREATE] = ETCD__COMPARE__TARGET_UNION_CREATE_REVISION,
                [ETCD__COMPARE__TARGET__MOD] = ETCD__COMPARE__TARGET_UNION_MOD_REVISION,
                [ETCD__COMPARE__TARGET__LEASE] = ETCD__COMPARE__TARGET_UNION_LEASE,
        };

        /* All the numbers are in one union, so `version` reads whichever was set. */
        return compare->target != ETCD__COMPARE__TARGET__VALUE &&
                               compare->target_union_case == cases[compare->target]
                       ? compare->version
                       : 0;
}

static int test_fill(StoreTest *test, const Etcd__Compare *compare) {
        static const int targets[] = {
                [ETCD__COMPARE__TARGET__VERSION] = STORE_TEST_VERSION,
                [ETCD__COMPARE__TARGET__CREATE] = STORE_TEST_CREATE,
                [ETCD__COMPARE__TARGET__MOD] = STORE_TEST_MOD,
                [ETCD__COMPARE__TARGET__VALUE] = STORE_TEST_VALUE,
                [ETCD__COMPARE__TARGET__LEASE] = STORE_TEST_LEASE,
        };
        static const int results[] = {
                [ETCD__COMPARE__RESULT__EQUAL] = STORE_TEST_EQUAL,
                [ETCD__COMPARE__RESULT__GREATER] = STORE_TEST_GREATER,
                [ETCD__COMPARE__RESULT__LESS] = STORE_TEST_LESS,
                [ETCD__COMPARE__RESULT__NOT_EQUAL] = STORE_TEST_NOT_EQUAL,
        };

        if ((size_t)compare->target >= ELEMENTSOF(targets) ||
            (size_t)compare->result >= ELEMENTSOF(results))
                return STORE_E_INVALID;

        *test = (StoreTest){
                .key = etcd_bytes_of(compare->key),
                .end = etcd_bytes_of(compare->range_end),
                .number = compare_number(compare),
        };
        test->target = targets[compare->target];
        test->result = results[compare->result];
        if (compare->target_union_case == ETCD__COMPARE__TARGET_UNION_VALUE)
                test->value = etcd_bytes_of(compare->value);
        return 0;
}

static int commands_of_ops(Etcd__RequestOp *const *ops, size_t n_ops, Arena *arena,
                           const StoreCommand **ret_commands) {
        StoreCommand *commands = serve_allocate(arena, n_ops, sizeof(*commands));

        if (!commands)
                return -ENOMEM;

        for (size_t i = 0; i < n_ops; i++) {
                /* An empty operation gets the same error as from etcd. All other kinds share one
                 * union, so `range` serves for each of them. */
                int r = ops[i]->request_case == ETCD__REQUEST_OP__REQUEST__NOT_SET
                                ? STORE_E_ABSENT
                                : serve_command_of(&ops[i]->range->base, arena, &commands[i]);

                if (r != 0)
                        return r;
        }
        *ret_commands = commands;
        return 0;
}

static int command_of_txn(const Etcd__TxnRequest *request, Arena *arena,
                          StoreCommand *ret_command) {
        StoreTest *tests = serve_allocate(arena, request->n_compare, sizeof(*tests));
        StoreCommand command = {
                .kind = STORE_COMMAND_TXN,
                .tests = tests,
                .n_tests = request->n_compare,
                .n_then = request->n_success,
                .n_otherwise = request->n_failure,
        };
        int r = 0;

        if (!tests)
                return -ENOMEM;

        for (size_t i = 0; r == 0 && i < request->n_compare; i++)
                r = test_fill(&tests[i], request->compare[i]);
        if (r == 0)
                r = commands_of_ops(request->success, request->n_success, arena, &command.then);
        if (r == 0)
                r = commands_of_ops(request->failure, request->n_failure, arena,
                                    &command.otherwise);
        if (r == 0)
                *ret_command = command;
        return r;
}

int serve_command_of(const ProtobufCMessage *request, Arena *arena, StoreCommand *ret_command) {
        if (request->descriptor == &etcd__range_request__descriptor)
                return command_of_range((const Etcd__RangeRequest *)request, ret_command);
        if (request->descriptor == &etcd__txn_request__descriptor)
                return command_of_txn((const Etcd__TxnRequest *)request, arena, ret_command);
        if (request->descriptor == &etcd__put_request__descriptor)
                command_of_put((const Etcd__PutRequest *)request, ret_command);
        else
                command_of_delete((const Etcd__DeleteRangeRequest *)request, ret_command);
        return 0;
}
