/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/loop/cipher.h"

#include <limits.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/loop/child.h"

enum { CIPHER_TIMEOUT_S = 60 /* a disk that hangs must not hold up the queue forever */ };

struct CipherCall {
        Cipher *cipher; /* borrowed */
        ListNode node;  /* in Cipher.calls, whose first call is the running one */
        LoopDeferred begin;
        CipherJob job; /* its strings and input point into `bytes` */
        CipherDone done;
        Child *child;         /* owned, or NULL */
        CipherResult *result; /* owned; NULL until the job begins */
        size_t n_bytes;
        char bytes[]; /* name, key and input */
};

static void dequeue(CipherCall *call) {
        Cipher *cipher = call->cipher;
        const bool was_first = list_first(&cipher->calls) == &call->node;
        ListNode *next;

        list_remove(&call->node);
        next = list_first(&cipher->calls);
        if (was_first && next)
                loop_defer(cipher->loop, &container_of(next, CipherCall, node)->begin);
}

static void call_free(CipherCall *call) {
        loop_defer_cancel(&call->begin);
        (void)child_free(call->child);
        free(call->result);
        explicit_bzero(call->bytes, call->n_bytes);
        free(call);
}

CipherCall *cipher_cancel(CipherCall *call) {
        if (call) {
                dequeue(call);
                call_free(call);
        }
        return NULL;
}

static void call_end(CipherCall *call, const CipherResult *result) {
        dequeue(call);
        call->done(result, call->job.userdata);
        call_free(call);
}

void cipher_run(const CipherJob *job, const char *module, const char *keyring,
                CipherResult *result) {
        const ModuleHead *head;

        /* A core dump would put the keys on the disk. */
        (void)prctl(PR_SET_DUMPABLE, 0);
        result->status = module_load(&head, module ?: FLEET_CIPHER_MODULE, CIPHER_ENGINE_SYMBOL,
                                     "secrets", &result->why);
        if (result->status == 0)
                result->status = ((const CipherEngine *)head)->run(job, keyring, result);
}

/* Runs in the child. */
static void run(int fd, void *userdata) {
        CipherCall *call = userdata;
        CipherResult *result = call->result;
        char path[PATH_MAX];

        (void)alarm(CIPHER_TIMEOUT_S);
        cipher_run(&call->job, call->cipher->module, keyring_path(call->cipher->directory, path),
                   result);
        (void)file_write_all(fd, result, offsetof(CipherResult, data) + strlen(result->data));
}

static void on_child_end(size_t n_bytes, void *userdata) {
        CipherCall *call = userdata;
        const int code = child_exit_code(call->child);

        if (code != 0 || n_bytes < offsetof(CipherResult, data))
                call->result->status = diag_set(
                        &call->result->why, -EIO,
                        "the process that encrypts and decrypts secrets ended with status %d",
                        code);
        call_end(call, call->result);
}

static void on_begin(LoopDeferred *deferred) {
        CipherCall *call = container_of(deferred, CipherCall, begin);
        const Cipher *cipher = call->cipher;
        int r;

        call->result = calloc(1, sizeof(*call->result) + CIPHER_DATA_MAX_BYTES + 1);
        if (!call->result) {
                const CipherResult no_memory = { -ENOMEM, { "out of memory" } };

                call_end(call, &no_memory);
                return;
        }
        if (cipher->engine) {
                char path[PATH_MAX];

                call->result->status = cipher->engine->run(
                        &call->job, keyring_path(cipher->directory, path), call->result);
                call_end(call, call->result);
                return;
        }

        r = child_new(&call->child, cipher->loop,
                      &(ChildWork){ .run = run,
                                    .fn = on_child_end,
                                    .userdata = call,
                                    .answer = call->result,
                                    .n_max_bytes = offsetof(CipherResult, data) +
                                                   CIPHER_DATA_MAX_BYTES });
        if (r == 0)
                return;
        call->result->status = diag_set(&call->result->why, r,
                                        "cannot start a process for secrets: %s", strerror(-r));
        call_end(call, call->result);
}

int cipher_call(Cipher *cipher, const CipherJob *job, CipherDone done, CipherCall **ret_call) {
        const char *key = job->key ?: "";
        const size_t n_name = strlen(job->name) + 1, n_key = strlen(key) + 1;
        const size_t n_bytes = n_name + n_key + job->n_input_bytes + 1;
        CipherCall *call = calloc(1, sizeof(*call) + n_bytes);

        if (!call)
                return -ENOMEM;

        call->cipher = cipher;
        call->begin.fn = on_begin;
        call->done = done;
        call->n_bytes = n_bytes;
        call->job = *job;
        call->job.name = memcpy(call->bytes, job->name, n_name);
        call->job.key = memcpy(call->bytes + n_name, key, n_key);
        call->job.input = memcpy(call->bytes + n_name + n_key, job->input ?: "",
                                 job->n_input_bytes);
        if (list_is_empty(&cipher->calls))
                loop_defer(cipher->loop, &call->begin);
        list_append(&cipher->calls, &call->node);
        *ret_call = call;
        return 0;
}
