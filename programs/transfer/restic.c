/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/transfer/restic.h"

#include "lib/base/retry.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"
#include "lib/loop/cipher.h"

enum {
        ANSWER_S = 30, /* restic itself tries an unreachable repository for many minutes */
        /* restic takes the lock of another machine for stale after 30 minutes. */
        SCHEDULED_LOCK_WAIT_S = 3600,
        LOCK_WAIT_S = 15,
        LOCK_PAUSE_MS = 2000,
        MASKED_MIN_BYTES = 4,
};

/* The secret */

static int add_variable(StrList *variables, char *line) {
        static const char name_bytes[] =
                "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_";
        char *value = begins_with(line, "export ") ? line + strlen("export ") : line;
        const char *name = text_trim(strsep(&value, "="));
        size_t n_bytes;

        if (!value || !*name || name[strspn(name, name_bytes)] != '\0')
                return -EINVAL;
        value = text_trim(value);
        n_bytes = strlen(value);
        if (n_bytes >= 2 && strchr("\"'", *value) && value[n_bytes - 1] == *value) {
                value[n_bytes - 1] = '\0';
                value++;
        }
        need(strlist_addf(variables, "%s=%s", name, value));
        return 0;
}

static int take_secret(const void *bytes, size_t n_bytes, void *variables, Diag *diag) {
        _cleanup_(freep) char *text = need_pointer(strndup(bytes, n_bytes));
        char *rest = text + utf8_mark_bytes(text);

        for (unsigned number = 1; rest; number++) {
                char *line = text_trim(strsep(&rest, "\n"));

                if (*line && *line != '#' && add_variable(variables, line) < 0)
                        return diag_set(diag, -EINVAL, "line %u is not NAME=VALUE", number);
        }
        return 0;
}

static int read_secret(Restic *restic, Diag *diag) {
        _cleanup_(freep) CipherResult *result = need_pointer(
                calloc(1, sizeof(*result) + CIPHER_DATA_MAX_BYTES + 1));
        _cleanup_(transfer_secret_done) TransferSecret secret = { 0 };
        const int r = daemon_get("backup-secret", &transfer_secret_schema, &secret, API_RETRY_US,
                                 diag);

        if (r < 0)
                return r;
        cipher_run(&(CipherJob){ CIPHER_DECRYPT, TRANSFER_SECRET, secret.version, secret.key,
                                 secret.data, strlen(secret.data), take_secret,
                                 &restic->variables },
                   NULL, state_path(STATE_SECRETS_KEY).text, result);
        if (result->status < 0)
                return diag_set(diag, result->status,
                                "cannot use the secret " TRANSFER_SECRET ": %s",
                                result->why.message);
        restic->environment = need_pointer(calloc(restic->variables.n_items + 1, sizeof(char *)));
        for (size_t i = 0; i < restic->variables.n_items; i++)
                restic->environment[i] = restic->variables.items[i];
        return 0;
}

static void mask(char *text, const char *secret, size_t n_bytes) {
        if (n_bytes < MASKED_MIN_BYTES)
                return;
        for (char *at; (at = memmem(text, strlen(text), secret, n_bytes));) {
                memset(at, '*', 3);
                memmove(at + 3, at + n_bytes, strlen(at + n_bytes) + 1);
        }
}

/* Of the repository's URL, only a password is masked: the rest helps to find the fault. */
static void mask_variable(char *text, const char *variable) {
        const char *value = strchr(variable, '=') + 1;
        const char *host = strstr(value, "://"), *end = strrchr(value, '@');
        const char *password = host ? strchr(host + 1, ':') : NULL;

        if (!begins_with(variable, "RESTIC_REPOSITORY="))
                mask(text, value, strlen(value));
        if (password && end && end > password)
                mask(text, password + 1, (size_t)(end - password - 1));
}

/* Runs */

/* A cache would grow with the repository, on a disk that must not fill. */
Run restic_command(const Restic *restic, const char *command) {
        Run run = { .environment = restic->environment, .tick = job_tick, .userdata = restic->job };

        words_add(&run.words, "restic", command, "--no-cache", "--quiet", NULL);
        return run;
}

int restic_explain(const Restic *restic, const Run *run, int result, Diag *diag) {
        if (result != -ECHILD || !run->errors || !*run->errors)
                return result;
        for (size_t i = 0; i < restic->variables.n_items; i++)
                mask_variable(run->errors, restic->variables.items[i]);
        for (char *at = text_trim(run->errors); (at = strchr(at, '\n'));)
                *at = ' ';
        return diag_set(diag, result, "restic %s has failed: %.300s", run->words.items[1],
                        run->errors);
}

/* Runs a command that takes no time unless the repository is silent. */
static int ask(const Restic *restic, const char *command, const char *object, bool *ret_has_output,
               Diag *diag) {
        _cleanup_(run_done) Run run = restic_command(restic, command);
        int r;

        words_add(&run.words, "--no-lock", object, NULL);
        run.deadline_us = env_system_us() + (uint64_t)ANSWER_S * US_PER_S;
        r = restic_explain(restic, &run, run_program(&run, diag), diag);
        if (r == -ETIMEDOUT)
                return diag_set(diag, r, "it has not answered within %d s", ANSWER_S);
        if (ret_has_output)
                *ret_has_output = r == 0 && *run.output;
        return r;
}

int restic_run_locking(const Restic *restic, Run *run, ResticAttempt attempt, Diag *diag) {
        const uint64_t wait_s = restic->job->record.is_scheduled ? SCHEDULED_LOCK_WAIT_S
                                                                 : LOCK_WAIT_S;
        const uint64_t begin_us = env_system_us();
        /* The lock that was in the way may be gone when we look, so one failure without any is no
         * proof. */
        unsigned n_unexplained = 0;

        for (;;) {
                const int result = attempt ? attempt(restic->job, run, diag)
                                           : run_program(run, diag);
                const int r = restic_explain(restic, run, result, diag);
                const uint64_t waited_ms = (env_system_us() - begin_us) / US_PER_MS;
                bool has_locks = false;

                if (r != -ECHILD)
                        return r;
                (void)ask(restic, "unlock", NULL, NULL, &(Diag){ 0 });
                (void)ask(restic, "list", "locks", &has_locks, &(Diag){ 0 });
                n_unexplained = has_locks ? 0 : n_unexplained + 1;
                if (n_unexplained > 1)
                        return r;
                if (has_locks && waited_ms > wait_s * 1000)
                        return diag_wrap(
                                diag, r,
                                "the repository is locked; if its holder is gone, try again in 30 minutes");
                /* At random, since two machines that lock at the same moment both give way. */
                (void)poll(NULL, 0,
                           (int)env_random_below(env_system(), LOCK_PAUSE_MS + waited_ms / 10));
        }
}

/* Opening */

/* Two `restic init` at once would leave a repository with two master keys. So only the oldest of the
 * running backups may do it. Returns 1, 0 or a negative errno. */
static int may_create(const Job *job, Diag *diag) {
        _cleanup_(transfer_list_done) TransferList list = { 0 };
        const int r = daemon_get("transfers", &transfer_list_schema, &list, API_RETRY_US, diag);

        FOREACH_IN_ARRAY (const TransferRecord, other, list.items, list.n_items)
                if (other->verb == TRANSFER_BACKUP && !other->lacks_machine &&
                    other->created < job->record.created)
                        return 0;
        return r ?: 1;
}

/* restic refuses to create a repository where one is, as after a wrong password. */
static int open_or_create(const Restic *restic, Diag *diag) {
        const Retry retry = retry_for((uint64_t)2 * ANSWER_S * US_PER_S, LOCK_PAUSE_MS);

        for (;;) {
                const int is_first = may_create(restic->job, diag);
                const int r = is_first < 0 ? is_first : ask(restic, "cat", "config", NULL, diag);

                if (r != -ECHILD)
                        return r;
                if (is_first && ask(restic, "init", NULL, NULL, &(Diag){ 0 }) == 0) {
                        job_note(
                                restic->job,
                                "Created the repository. Keep a copy of the secret " TRANSFER_SECRET
                                " outside the cluster");
                        return 0;
                }
                if (is_first || !retry_pause(&retry))
                        return r;
        }
}

int restic_open(Restic *restic, Job *job, bool creates, Diag *diag) {
        int r;

        restic->job = job;
        r = read_secret(restic, diag);
        if (r < 0)
                return r;
        r = creates ? open_or_create(restic, diag) : ask(restic, "cat", "config", NULL, diag);
        if (r == -ECHILD || r == -ETIMEDOUT)
                return diag_wrap(diag, r,
                                 "cannot open the repository that the secret " TRANSFER_SECRET
                                 " names");
        return r;
}

void restic_close(Restic *restic) {
        strlist_done(&restic->variables);
        free(restic->environment);
}
