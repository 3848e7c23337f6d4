/* SPDX-License-Identifier: Apache-2.0 */

/* Fetching what a unit is loaded with.
 *
 *   unit file --> first attached file --> handed to the host --> next one ... --> its
 *   secrets (secrets.c) --> step continues
 *
 * A Quadlet unit is also prepared with the files that it names, as the cluster has them now. They need
 * not be scheduled here. For each name in turn:
 *
 *   its unit --> (if there is none, its template) --> its file --> more names
 *
 * Steps that wait for the same content share one read. If the store is slow or the cluster large, reads
 * take turns. After a boot without the store, Agent.recall takes their place.
 */

#include "agent/core/content.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <syslog.h>

#include "agent/core/secrets.h"
#include "agent/core/step.h"
#include "lib/base/log.h"
#include "lib/store/load.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/quadlet.h"

/* A content being fetched, shared by all units that wait for it. */
typedef struct AgentFile {
        HashNode node; /* Agent.files, by key */
        Agent *agent;  /* back pointer */
        RegistryRead read;
        LoopDeferred recall; /* in place of the read */
        RecordKind kind;
        bool is_queued; /* its read waits for the end of another */
        List waiters;   /* AgentOp.file_node */
        char key[]; /* its hash; the name of a unit, whose record has that; or a secret's NAME/VERSION */
} AgentFile;

/* Quadlet sources */

void agent_sources_free(AgentSources *sources) {
        if (!sources)
                return;
        buf_done(&sources->bytes);
        strlist_done(&sources->named);
        free(sources);
}

static void fetch(AgentOp *op, RecordKind kind, const char *key) {
        int r = agent_content_fetch(op, kind, key);

        if (r < 0)
                agent_op_on_content(op, r, NULL);
}

static int append(AgentSources *sources, const char *name, const char *text, size_t n_bytes) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r = unit_file_parse(text, n_bytes, &file, NULL);

        if (r == 0)
                r = buf_printf(&sources->bytes, "%s%c%.*s%c", name, '\0', (int)n_bytes, text, '\0');
        return r < 0 ? r : quadlet_named(file, name, &sources->named);
}

static void take_file(AgentOp *op, const char *name, const char *text, size_t n_bytes) {
        AgentSources *sources = op->sources;
        int r = append(sources, name, text, n_bytes);

        sources->is_template = false;
        if (r == -E2BIG || r == -ENOBUFS)
                agent_op_on_content(
                        op, HOST_E_LOAD,
                        "the Quadlet files that it names are too many, or too large together");
        else if (r < 0 && r != -ENOMEM)
                agent_op_on_content(op, HOST_E_LOAD,
                                    "it, or a file that it names, is not a unit file");
        else if (r == 0 && sources->n_fetched < sources->named.n_items)
                fetch(op, RECORD_UNIT, sources->named.items[sources->n_fetched]);
        else
                agent_op_on_content(op, r, NULL);
}

static void take_absence(AgentOp *op, const char *name) {
        _cleanup_(freep) char *template = NULL;
        int r = op->sources->is_template ? -EINVAL : unit_name_template(name, &template);
        Diag why;

        if (r == 0) {
                op->sources->is_template = true;
                fetch(op, RECORD_UNIT, template);
                return;
        }
        (void)diag_set(&why, 0, "it names %s, which the cluster does not have: submit that", name);
        agent_op_on_content(op, r == -ENOMEM ? r : HOST_E_LACK, why.message);
}

/* `record` is NULL if there is none. */
static void sources_take(AgentOp *op, const Record *record) {
        const char *name = op->sources->named.items[op->sources->n_fetched];

        if (!record || record->is_bad)
                take_absence(op, name);
        else if (record->key.kind == RECORD_UNIT)
                fetch(op, RECORD_FILE, record->unit.file);
        else {
                op->sources->n_fetched++;
                take_file(op, name, record->text, record->n_text_bytes);
        }
}

static void sources_begin(AgentOp *op) {
        op->sources = calloc(1, sizeof(*op->sources));
        if (!op->sources) {
                agent_op_on_content(op, -ENOMEM, NULL);
                return;
        }
        op->sources->bytes = buf_make(UNIT_FILE_MAX_BYTES);
        take_file(op, op->unit->name, op->text, op->n_bytes);
}

/* The unit file and attached files */

/* The option that names the `i`-th attached file, or NULL. */
static const UnitOption *attached_option(const UnitFile *file, size_t i) {
        for (size_t n = 0; n < file->n_options; n++)
                if (attached_is_option(&file->options[n]) && i-- == 0)
                        return &file->options[n];
        return NULL;
}

static void content_end(AgentOp *op) {
        if (op->step == AGENT_STEP_PREPARE && quadlet_kind(op->unit->name) != QUADLET_NONE)
                sources_begin(op);
        else
                agent_op_on_content(op, 0, NULL);
}

/* Continues with the next attached file; after the last one, with the step. */
static void content_next(AgentOp *op) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const UnitOption *option;
        AttachedFile attached;
        Diag diag = { 0 };
        int r = unit_file_parse(op->text, op->n_bytes, &file, NULL);

        if (r == -ENOMEM) {
                agent_op_on_content(op, r, NULL);
                return;
        }
        /* A unit file that does not parse is left for systemd to reject. */
        option = r < 0 ? NULL : attached_option(file, op->n_attached);
        if (!option && r == 0 && secret_is_used(file)) {
                agent_secrets_begin(op, file, content_end);
                return;
        }
        if (!option) {
                content_end(op);
                return;
        }

        r = attached_read(option, &attached, &diag);
        if (r < 0) {
                agent_op_on_content(op, HOST_E_LOAD, diag.message);
                return;
        }
        fetch(op, RECORD_BLOB, attached.hash);
}

static void take_text(AgentOp *op, const Record *record) {
        op->text = malloc(record->n_text_bytes + 1);
        if (!op->text) {
                agent_op_on_content(op, -ENOMEM, NULL);
                return;
        }
        memcpy(op->text, record->text, record->n_text_bytes);
        op->text[record->n_text_bytes] = '\0';
        op->n_bytes = record->n_text_bytes;
        content_next(op);
}

static void take_attached(AgentOp *op, const Record *record) {
        char why[HOST_WHY_MAX_BYTES];
        int r = host_attach(op->unit->agent->host, op->unit->name, record->key.unit, record->text,
                            record->n_text_bytes);

        if (r < 0) {
                (void)snprintf(why, sizeof(why), "cannot write an attached file: %s", strerror(-r));
                agent_op_on_content(op, HOST_E_LACK, why);
                return;
        }
        op->n_attached++;
        content_next(op);
}

bool agent_awaits_first_content(const AgentUnit *unit) {
        return unit->op && unit->op->file && unit->state_revision == 0 &&
               !agent_unit_is_present(unit);
}

/* Continues one of the steps that waited for the content, or fails it. */
static void content_take(AgentOp *op, int status, const Record *record) {
        /* The step gets its full time before it is reported as unfinished. */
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
        else if (op->secrets)
                agent_secrets_take(op, record);
        else if (op->sources)
                sources_take(op, record);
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
                take_text(op, record);
        else
                take_attached(op, record);
}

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

/* Returns as registry_read(). */
static int file_read(AgentFile *file) {
        RegistryRange range = { .key = { .kind = file->kind, .unit = file->key } };
        char name[SECRET_NAME_MAX_BYTES + 1];

        if (file->kind == RECORD_SECRET) {
                (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(file->key, "/"), file->key);
                range.key.machine = name;
                range.key.unit = file->key + strlen(name) + 1;
        }
        file->is_queued = false;
        return registry_read(file->agent->registry, &file->read, &range, on_file);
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
        int r = agent->recall ? agent->recall(agent, file->kind, file->key, &record) : -EAGAIN;

        file_end(file, r, r == 0 && !record.is_deleted ? &record : NULL);
}

static AgentFile *agent_file(Agent *agent, RecordKind kind, const char *hash) {
        HashNode *node = hash_map_get(&agent->files, hash);
        AgentFile *file;

        if (node)
                return container_of(node, AgentFile, node);

        file = calloc(1, sizeof(*file) + strlen(hash) + 1);
        if (!file)
                return NULL;

        file->agent = agent;
        memcpy(file->key, hash, strlen(hash) + 1);
        store_scope_bind(&agent->scope, &file->read.request);
        file->kind = kind;
        file->recall.fn = on_recall;
        if (hash_map_put(&agent->files, &file->node, file->key) < 0) {
                free(file);
                return NULL;
        }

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
        assert(!op->file);

        op->file = agent_file(op->unit->agent, kind, hash);
        if (!op->file)
                return -ENOMEM;
        list_append(&op->file->waiters, &op->file_node);
        return 0;
}

/* An instance has no folder of File= contents; those of its template stand in. */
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
