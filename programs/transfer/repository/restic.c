/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/transfer/repository/restic.h"

#include <inttypes.h>
#include <unistd.h>

#include "lib/base/retry.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"
#include "lib/loop/cipher.h"

enum {
        ANSWER_S = 30,       /* restic itself tries an unreachable repository for many minutes */
        AWAITED_RETRIES = 3, /* if a person waits; they take about 3 s */
        ERRORS_READ_BYTES = 8192,
        CREATE_PAUSE_MS = 2000,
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

Run restic_command(const Restic *restic, const char *command) {
        Run run = { .environment = restic->environment, .tick = job_tick, .userdata = restic->job };

        words_add(&run.words, "restic", command, "--no-cache", "--quiet", NULL);
        return run;
}

static int quote_errors(const Restic *restic, const char *errors, int result, Diag *diag) {
        _cleanup_(freep) char *text = restic_plain_errors(errors);

        for (size_t i = 0; i < restic->variables.n_items; i++)
                mask_variable(text, restic->variables.items[i]);
        return diag_set(diag, result, "restic says: %.300s", text);
}

int restic_explain(const Restic *restic, Run *run, int result, Diag *diag) {
        if (result != -ECHILD || !run->errors)
                return result;
        run->status = (int)restic_cause(run->status, run->errors);
        return *run->errors ? quote_errors(restic, run->errors, result, diag) : result;
}

typedef struct Question {
        const Restic *restic;
        const Run *run;
        uint64_t deadline_us;
} Question;

/* From 0.17 on, restic also retries after answers such as "unknown key". What it prints when it is
 * interrupted would hide them. */
static int watch_question(void *userdata, Diag *diag) {
        const Question *question = userdata;
        const bool is_late = env_system_us() > question->deadline_us;
        char errors[ERRORS_READ_BYTES] = "";

        /* Half a line could end with half a password, which would not be masked. */
        (void)!pread(question->run->errors_fd, errors, sizeof(errors) - 1, 0);
        *(strrchr(errors, '\n') ?: errors) = '\0';
        if (is_late && !*errors)
                return diag_set(diag, -ETIMEDOUT, "it has not answered within %d s", ANSWER_S);
        if (is_late || (!question->restic->job->record.is_scheduled &&
                        restic_count_retries(errors) >= AWAITED_RETRIES))
                return quote_errors(question->restic, errors, -ETIMEDOUT, diag);
        return 0;
}

int restic_ask(const Restic *restic, Run *run, Diag *diag) {
        Question question = { restic, run, env_system_us() + (uint64_t)ANSWER_S * US_PER_S };
        int r;

        run->tick = watch_question;
        run->userdata = &question;
        r = run_program(run, diag);
        run->tick = NULL;
        run->userdata = NULL;
        return restic_explain(restic, run, r, diag);
}

int restic_list(const Restic *restic, const char *kind, StrList *ids, Diag *diag) {
        _cleanup_(run_done) Run run = restic_command(restic, "list");
        int r;

        words_add(&run.words, "--no-lock", kind, NULL);
        r = restic_ask(restic, &run, diag);
        for (char *rest = r == 0 ? text_trim(run.output) : NULL; rest && *rest;)
                words_add(ids, strsep(&rest, "\n"), NULL);
        return r;
}

/* Opening */

int restic_is_oldest(const Job *job, Diag *diag) {
        _cleanup_(transfer_list_done) TransferList list = { 0 };
        const int r = daemon_get("transfers", &transfer_list_schema, &list, API_RETRY_US, diag);

        FOREACH_IN_ARRAY (const TransferRecord, other, list.items, list.n_items)
                if (other->verb == TRANSFER_BACKUP && !other->lacks_machine &&
                    other->created < job->record.created)
                        return 0;
        return r ?: 1;
}

/* Returns the place without its login. */
static const char *find_location(const Restic *restic) {
        const char *place = "";

        FOREACH_IN_ARRAY (char *, variable, restic->variables.items, restic->variables.n_items)
                if (begins_with(*variable, "RESTIC_REPOSITORY=") ||
                    begins_with(*variable, "RESTIC_REPOSITORY_FILE="))
                        place = (strrchr(*variable, '@') ?: strchr(*variable, '=')) + 1;
        return place;
}

/* A folder is empty while its share is not mounted, so that proves nothing. A server's answer does. */
static bool is_folder(const Restic *restic) {
        return *find_location(restic) == '/' || begins_with(find_location(restic), "local:");
}

/* A new login or a final slash leads to the same place. */
static Path digest_location(const Restic *restic) {
        const char *place = find_location(restic);
        size_t n_bytes = strlen(place);

        while (n_bytes > 0 && place[n_bytes - 1] == '/')
                n_bytes--;
        return path_of("%016" PRIx64, text_digest(1, place, n_bytes));
}

/* A backup of 2.4.0 may have been anywhere. */
static bool has_had_repository(const Restic *restic) {
        const DataList *list = &restic->job->data;
        const Path location = digest_location(restic);

        FOREACH_IN_ARRAY (const DataRecord, data, list->items, list->n_items)
                if (streq_optional(data->backup.repository.location, location.text) ||
                    (data->backup.made_s > 0 && !data->backup.repository.location))
                        return true;
        return false;
}

static int take_config(const Restic *restic, const char *output, Diag *diag) {
        json_auto_t *config = json_loads(strchr(output, '{') ?: "", JSON_DISABLE_EOF_CHECK, NULL);
        const char *id = json_string_value(json_object_get(config, "id"));
        DataRepository *repository = &restic->job->news.repository;

        if (!id)
                return diag_set(diag, -EBADMSG, "restic has not named its repository");
        free_text(TAKE(repository->id));
        free_text(TAKE(repository->location));
        need(text_copy(id, &repository->id)
                     ?: text_copy(digest_location(restic).text, &repository->location));
        return 0;
}

/* Returns -ENOMEDIUM if the storage says that it has no repository. */
static int read_config(const Restic *restic, Diag *diag) {
        _cleanup_(run_done) Run run = restic_command(restic, "cat");
        int r;

        words_add(&run.words, "--no-lock", "config", NULL);
        r = restic_ask(restic, &run, diag);
        if (r == -ECHILD && run.status == RESTIC_NO_REPOSITORY)
                return -ENOMEDIUM;
        return r ?: take_config(restic, run.output, diag);
}

static int create(Restic *restic, Diag *diag) {
        _cleanup_(run_done) Run run = restic_command(restic, "init");
        const int r = restic_ask(restic, &run, diag);

        if (r < 0)
                return r;
        restic->is_new = true;
        job_note(restic->job, "Created the repository. Keep a copy of the secret " TRANSFER_SECRET
                              " outside the cluster");
        return read_config(restic, diag);
}

/* Two `restic init` at once would leave a repository with two master keys. */
static int open_or_create(Restic *restic, Diag *diag) {
        const Retry retry = retry_for((uint64_t)2 * ANSWER_S * US_PER_S, CREATE_PAUSE_MS);

        for (;;) {
                const int is_first = restic_is_oldest(restic->job, diag);
                const int r = is_first < 0 ? is_first : read_config(restic, diag);

                if (r == -ENOMEDIUM && is_first)
                        return create(restic, diag);
                if (r != -ENOMEDIUM || !retry_pause(&retry))
                        return r;
        }
}

int restic_begin(Restic *restic, Job *job, Diag *diag) {
        restic->job = job;
        return read_secret(restic, diag);
}

int restic_open(Restic *restic, Job *job, bool creates, Diag *diag) {
        int r = restic_begin(restic, job, diag);
        bool is_known;

        if (r < 0)
                return r;
        is_known = has_had_repository(restic);
        r = creates && !(is_known && is_folder(restic)) ? open_or_create(restic, diag)
                                                        : read_config(restic, diag);
        if (r == -ENOMEDIUM && is_known)
                return diag_wrap(
                        diag, r,
                        "cannot open the repository that has had this cluster's backups; mount its storage, or correct the secret " TRANSFER_SECRET
                        ". If it is lost for good, run 'restic init' with that secret's variables");
        if (r == -ECHILD || r == -ETIMEDOUT || r == -ENOMEDIUM)
                return diag_wrap(diag, r,
                                 "cannot open the repository that the secret " TRANSFER_SECRET
                                 " names");
        return r;
}

void restic_close(Restic *restic) {
        strlist_done(&restic->variables);
        free(restic->environment);
}
