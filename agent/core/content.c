/* SPDX-License-Identifier: Apache-2.0 */

/* Fetching what a unit is loaded with.
 *
 *   unit file --> each attached file, which is handed to the host --> each secret that the host lacks,
 *   which a child decrypts and writes --> the step continues
 *
 * A Quadlet unit is also prepared with the files that it names, as the cluster has them now. They need
 * not be scheduled here. For each name in turn:
 *
 *   its unit --> (if there is none, its template) --> its file --> (its number) --> more names
 *
 * Each stage returns FETCHING if it has asked for another record, and otherwise the status for
 * agent_op_on_content(), with the reason in `why`.
 *
 * Steps that wait for the same content share one read. If the store is slow or the cluster large, reads
 * take turns. After a boot without the store, Agent.recall takes their place.
 */

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>

#include "agent/core/step.h"
#include "lib/base/log.h"
#include "lib/host/host.h"
#include "lib/store/load.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/span.h"

enum { FETCHING = -EINPROGRESS };

/* A content being fetched, shared by all units that wait for it. */
typedef struct AgentFile {
        HashNode node; /* Agent.files, by key */
        Agent *agent;  /* back pointer */
        RegistryRead read;
        LoopDeferred recall; /* takes the content from Agent.recall instead of reading it */
        RecordKind kind;
        bool is_queued; /* its read starts only when another read has ended */
        List waiters;   /* AgentOp.file_node */
        char key[];     /* a character for the kind; then a hash, a unit's name, or a secret's
                           NAME/VERSION */
} AgentFile;

static int fetch(AgentOp *op, RecordKind kind, const char *key) {
        return agent_content_fetch(op, kind, key) ?: FETCHING;
}

static void stage_ended(AgentOp *op, int status, const Diag *why) {
        if (status != FETCHING)
                agent_op_on_content(op, status, why->message);
}

/* Quadlet sources */

static int sources_next(AgentOp *op) {
        return op->n_named < op->named.n_items
                       ? fetch(op, RECORD_UNIT, op->named.items[op->n_named])
                       : 0;
}

static int span_take(AgentOp *op, const Record *record, Diag *why) {
        const char *name = op->n_named > 0 ? op->named.items[op->n_named - 1] : op->unit->name;

        op->reads_span = false;
        if (!record || record->is_bad)
                return diag_set(why, HOST_E_LACK,
                                "the store has no number for %s: destroy that, and submit it again",
                                name);
        return buf_printf(&op->sources, SPAN_SOURCE_PREFIX "%s%c%" PRIu32 "%c", name, '\0',
                          record->span.number, '\0')
                       ?: sources_next(op);
}

static int source_add(AgentOp *op, const char *name, const char *text, size_t n_bytes, Diag *why) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r = unit_file_parse(text, n_bytes, &file, NULL);

        if (r == 0)
                r = buf_printf(&op->sources, "%s%c%.*s%c", name, '\0', (int)n_bytes, text, '\0');
        if (r == 0)
                r = quadlet_named(file, name, &op->named);
        if (r == -E2BIG || r == -ENOBUFS)
                return diag_set(
                        why, HOST_E_LOAD,
                        "the Quadlet files that it names are too many, or too large together");
        if (r < 0 && r != -ENOMEM)
                return diag_set(why, HOST_E_LOAD,
                                "it, or a file that it names, is not a unit file");

        op->reads_template = false;
        op->reads_span = r == 0 && quadlet_kind(name) == QUADLET_NETWORK && span_is_set(file);
        if (op->reads_span)
                return fetch(op, RECORD_SPAN, name);
        return r ?: sources_next(op);
}

static int source_is_missing(AgentOp *op, const char *name, Diag *why) {
        _cleanup_(freep) char *template = NULL;
        int r = op->reads_template ? -EINVAL : unit_name_template(name, &template);

        if (r != 0)
                return diag_set(why, r == -ENOMEM ? r : HOST_E_LACK,
                                "it names %s, which the cluster does not have: submit that", name);
        op->reads_template = true;
        return fetch(op, RECORD_UNIT, template);
}

/* Takes the record of the next named Quadlet file; `record` is NULL if the store has none. */
static int source_take(AgentOp *op, const Record *record, Diag *why) {
        const char *name = op->named.items[op->n_named];

        if (!record || record->is_bad)
                return source_is_missing(op, name, why);
        if (record->key.kind == RECORD_UNIT)
                return fetch(op, RECORD_FILE, record->unit.file);
        op->n_named++;
        return source_add(op, name, record->text, record->n_text_bytes, why);
}

static int sources_begin(AgentOp *op, Diag *why) {
        if (op->step != AGENT_STEP_PREPARE || quadlet_kind(op->unit->name) == QUADLET_NONE)
                return 0;
        op->sources = buf_make(UNIT_FILE_MAX_BYTES);
        return source_add(op, op->unit->name, op->text, op->n_bytes, why);
}

/* Secrets. A missing key may arrive later, and a restore may bring back a missing record. So both are
 * treated as a lack of resources (HOST_E_LACK), and the step is tried again. */

/* The use of the secret that is being fetched, or NULL. */
static const SecretUse *current_use(const AgentOp *op) {
        return op->i_secret < op->secrets.n_items ? &op->secrets.items[op->i_secret] : NULL;
}

static void secret_fail(AgentOp *op, int status, const char *reason) {
        char why[HOST_WHY_MAX_BYTES];

        (void)snprintf(why, sizeof(why), "cannot get version %" PRIu64 " of the secret %s: %s",
                       current_use(op)->version, current_use(op)->name, reason);
        agent_op_on_content(op, status, why);
}

/* Does `use` refer to the secret that is being fetched, and is its file missing on the host? */
static bool host_lacks(const AgentOp *op, const SecretUse *use) {
        return streq(use->name, current_use(op)->name) &&
               !host_has_secret(op->unit->agent->host, op->unit->name, use);
}

/* A secret is fetched once, at its first use. */
static bool secret_is_needed(const AgentOp *op) {
        for (size_t i = 0; i < op->i_secret; i++)
                if (streq(op->secrets.items[i].name, current_use(op)->name))
                        return false;
        for (size_t i = op->i_secret; i < op->secrets.n_items; i++)
                if (host_lacks(op, &op->secrets.items[i]))
                        return true;
        return false;
}

static int secrets_next(AgentOp *op, Diag *why) {
        char key[SECRET_NAME_MAX_BYTES + 32];
        const SecretUse *use;

        while ((use = current_use(op)) && !secret_is_needed(op))
                op->i_secret++;
        if (!use)
                return sources_begin(op, why);
        (void)snprintf(key, sizeof(key), "%s/%" PRIu64, use->name, use->version);
        return fetch(op, RECORD_SECRET, key);
}

/* Runs in the child process. Existing files are not rewritten: a container may have them mounted. */
static int secret_put(const void *value, size_t n_bytes, void *userdata, Diag *diag) {
        const AgentOp *op = userdata;
        int r = 0;

        for (size_t i = op->i_secret; r == 0 && i < op->secrets.n_items; i++)
                if (host_lacks(op, &op->secrets.items[i]))
                        r = host_put_secret(op->unit->agent->host, op->unit->name,
                                            &op->secrets.items[i], value, n_bytes, diag);
        return r;
}

static void on_decrypted(const CipherResult *result, void *userdata) {
        AgentOp *op = userdata;
        Diag why = { 0 };

        op->decryption = NULL;
        if (op->unit->agent->is_closing)
                agent_op_on_content(op, -ECANCELED, NULL);
        else if (result->status < 0)
                secret_fail(op, result->status == -EILSEQ ? HOST_E_LOAD : HOST_E_LACK,
                            result->why.message);
        else {
                /* Prepare a container again: that gives the new secret files their owners. */
                op->unit->is_prepared = false;
                op->i_secret++;
                stage_ended(op, secrets_next(op, &why), &why);
        }
}

static void secret_take(AgentOp *op, const Record *record) {
        CipherJob job = { .verb = CIPHER_DECRYPT,
                          .name = current_use(op)->name,
                          .version = current_use(op)->version,
                          .use = secret_put,
                          .userdata = op };

        if (!record || record->is_bad) {
                secret_fail(op, HOST_E_LACK,
                            record ? "its record in the store is damaged; set the secret again"
                                   : "the store does not have it; set the secret again");
                return;
        }
        job.key = record->secret.key;
        job.input = record->secret.data;
        job.n_input_bytes = strlen(record->secret.data);
        if (cipher_call(&op->unit->agent->cipher, &job, on_decrypted, &op->decryption) < 0)
                agent_op_on_content(op, -ENOMEM, NULL);
}

static int secrets_begin(AgentOp *op, const UnitFile *file, Diag *why) {
        int r = secret_check_pinned(file, why);

        if (r == 0)
                r = secret_uses_read(file, &op->secrets, why);
        if (r != 0)
                return r == -ENOMEM ? r : HOST_E_LOAD;
        return secrets_next(op, why);
}

/* The unit file and attached files */

/* The option that names the `i`-th attached file, or NULL. */
static const UnitOption *attached_option(const UnitFile *file, size_t i) {
        for (size_t n = 0; n < file->n_options; n++)
                if (attached_is_option(&file->options[n]) && i-- == 0)
                        return &file->options[n];
        return NULL;
}

static int attached_next(AgentOp *op, Diag *why) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const UnitOption *option;
        AttachedFile attached;
        int r = unit_file_parse(op->text, op->n_bytes, &file, NULL);

        /* A unit file that does not parse is left for systemd to reject. */
        if (r < 0)
                return r == -ENOMEM ? r : sources_begin(op, why);
        option = attached_option(file, op->n_attached);
        if (!option)
                return secret_is_used(file) ? secrets_begin(op, file, why) : sources_begin(op, why);
        if (attached_read(option, &attached, why) < 0)
                return HOST_E_LOAD;
        return fetch(op, RECORD_BLOB, attached.hash);
}

static int text_take(AgentOp *op, const Record *record, Diag *why) {
        op->text = calloc(1, record->n_text_bytes + 1);
        if (!op->text)
                return -ENOMEM;
        memcpy(op->text, record->text, record->n_text_bytes);
        op->n_bytes = record->n_text_bytes;
        return attached_next(op, why);
}

static int attached_take(AgentOp *op, const Record *record, Diag *why) {
        int r = host_attach(op->unit->agent->host, op->unit->name, record->key.unit, record->text,
                            record->n_text_bytes);

        if (r < 0)
                return diag_set(why, HOST_E_LACK, "cannot write an attached file: %s",
                                strerror(-r));
        op->n_attached++;
        return attached_next(op, why);
}

bool agent_awaits_first_content(const AgentUnit *unit) {
        return unit->op && unit->op->file && unit->state_revision == 0 &&
               !agent_unit_is_present(unit);
}

/* Continues one of the steps that waited for the content, or fails it. */
static void content_take(AgentOp *op, int status, const Record *record) {
        Diag why = { 0 };

        /* Restart the report's timeout, so that the fetch does not count against the step. */
        if (status == 0 && agent_awaits_first_content(op->unit) && op->unit->state_since_us > 0)
                op->unit->state_since_us = loop_now_us(op->unit->agent->loop);
        op->file = NULL;

        if (op->unit->agent->is_closing)
                agent_op_on_content(op, -ECANCELED, NULL);
        else if (status == -ENOENT)
                agent_op_on_content(
                        op, HOST_E_LACK,
                        "the store cannot be reached, and the schedule on disk lacks a file that it needs");
        else if (status != 0)
                agent_op_on_content(op, status < 0 ? status : -EAGAIN, NULL);
        else if (current_use(op))
                secret_take(op, record);
        else if (op->reads_span)
                stage_ended(op, span_take(op, record, &why), &why);
        else if (op->sources.data)
                stage_ended(op, source_take(op, record, &why), &why);
        else if (!record)
                agent_op_on_content(op, HOST_E_LOAD,
                                    op->text ? "an attached file is missing in the store"
                                             : "its unit file is missing in the store");
        else if (record->is_bad)
                agent_op_on_content(
                        op, HOST_E_LOAD,
                        op->text
                                ? "an attached file is broken in the store: the content does not have the hash that it is stored under"
                                : "its unit file in the store is broken: the content does not have the hash that it is stored under");
        else if (!op->text)
                stage_ended(op, text_take(op, record, &why), &why);
        else
                stage_ended(op, attached_take(op, record, &why), &why);
}

/* Reads */

static void file_end(AgentFile *file, int status, const Record *record) {
        ListNode *node;

        hash_map_remove(&file->agent->files, &file->node);
        while ((node = list_pop(&file->waiters)))
                content_take(container_of(node, AgentOp, file_node), status, record);
        free(file);
}

static void read_queued(Agent *agent);

static void on_file(RegistryRead *read, int status, const RegistryPage *page) {
        AgentFile *file = container_of(read, AgentFile, read);
        Agent *agent = file->agent;

        if (status != 0 && status != -ECANCELED)
                log_line(LOG_NOTICE, "Cannot fetch a unit file, trying again: %s",
                         registry_outcome_to_string(status));
        file_end(file, status, status == 0 && page->n_records > 0 ? &page->records[0] : NULL);
        read_queued(agent);
}

int agent_content_read(Agent *agent, RegistryRead *read, RecordKind kind, const char *key,
                       RegistryReadDone done) {
        RegistryRange range = { .key = { .kind = kind, .unit = key } };
        char name[SECRET_NAME_MAX_BYTES + 1];

        if (kind == RECORD_SECRET) {
                (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(key, "/"), key);
                range.key = (RecordKey){ kind, name, key + strlen(name) + 1 };
        }
        store_scope_bind(&agent->scope, &read->request);
        return registry_read(agent->registry, read, &range, done);
}

static int file_read(AgentFile *file) {
        file->is_queued = false;
        return agent_content_read(file->agent, &file->read, file->kind, file->key + 1, on_file);
}

bool agent_reads_content_in_turns(const Agent *agent) {
        const Store *store = registry_store(agent->registry);

        return agent->files.n_nodes > 0 &&
               (store_slowness_us(store) > 0 || store_spread_us(store) > 0);
}

/* Must another read wait for the end of one that is in flight? */
static bool must_queue(const Agent *agent) {
        const bool is_busy = agent_reads_content_in_turns(agent);

        FOREACH_IN_MAP (AgentFile, file, &agent->files, node)
                if (registry_read_is_pending(&file->read))
                        return is_busy || loop_now_us(agent->loop) >=
                                                  file->read.request.started_us + STORE_SLOW_US;
        return false;
}

static AgentFile *find_queued(const Agent *agent) {
        FOREACH_IN_MAP (AgentFile, file, &agent->files, node)
                if (file->is_queued)
                        return file;
        return NULL;
}

static void read_queued(Agent *agent) {
        AgentFile *file;

        while ((file = find_queued(agent)) && !must_queue(agent)) {
                int r = file_read(file);

                if (r < 0)
                        file_end(file, r, NULL);
        }
}

static void on_recall(LoopDeferred *deferred) {
        AgentFile *file = container_of(deferred, AgentFile, recall);
        const Agent *agent = file->agent;
        Record record = { 0 };
        int r = agent->recall ? agent->recall(agent, file->kind, file->key + 1, &record) : -EAGAIN;

        file_end(file, r, r == 0 && !record.is_deleted ? &record : NULL);
}

static AgentFile *file_new(Agent *agent, RecordKind kind, const char *key) {
        AgentFile *file = hash_map_put_new(&agent->files, key, offsetof(AgentFile, key));

        if (!file)
                return NULL;

        file->agent = agent;
        file->kind = kind;
        file->recall.fn = on_recall;
        if (agent->recall)
                loop_defer(agent->loop, &file->recall);
        else if (must_queue(agent))
                file->is_queued = true;
        else if (file_read(file) < 0) {
                hash_map_remove(&agent->files, &file->node);
                free(file);
                return NULL;
        }
        return file;
}

int agent_content_fetch(AgentOp *op, RecordKind kind, const char *hash) {
        Agent *agent = op->unit->agent;
        char key[1 + UNIT_NAME_MAX_BYTES + 1];
        HashNode *node;

        assert(!op->file);

        (void)snprintf(key, sizeof(key), "%c%s", 'A' + kind, hash);
        node = hash_map_get(&agent->files, key);
        op->file = node ? container_of(node, AgentFile, node) : file_new(agent, kind, key);
        if (!op->file)
                return -ENOMEM;
        list_append(&op->file->waiters, &op->file_node);
        return 0;
}

/* Instances that systemd creates have no folder of File= contents, so point to the template's. */
int agent_content_adapt_template(AgentOp *op) {
        static const char own[] = "fleet/files/%n", shared[] = "fleet/files/%p@.service";
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(buf_done) Buf text = buf_make(2 * UNIT_FILE_MAX_BYTES);
        const char *rest = op->text;
        int r = unit_file_parse(op->text, op->n_bytes, &file, NULL);

        if (r == 0)
                r = requirements_new(&requirements, file, op->unit->name);
        if (r < 0)
                return r == -ENOMEM ? r : 0;
        if (requirements->exclusive)
                return -EPERM;

        for (const char *at; r == 0 && (at = strstr(rest, own)); rest = at + strlen(own))
                r = buf_printf(&text, "%.*s%s", (int)(at - rest), rest, shared);
        if (r < 0 || buf_printf(&text, "%s", rest) < 0)
                return -ENOMEM;
        free(op->text);
        op->n_bytes = text.n_bytes;
        op->text = buf_take_string(&text);
        return op->text ? 0 : -ENOMEM;
}
