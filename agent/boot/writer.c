/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/boot/writer.h"

#include "agent/core/feature.h"
#include "agent/core/step.h"
#include "lib/base/backoff.h"
#include "lib/base/log.h"

enum {
        DELAY_FACTOR = 4,
        CONTACT_S = 3600, /* longest time between rounds; they also pick up re-encrypted secrets */
        STALE_S = 6 * 3600, /* rewrite an unchanged file only at this age: SD cards wear out */
        MERGES_MAX = 64,    /* most merges in one round */
        STATUS_MISSING = 1,
};
/* A write is delayed to gather changes, and not to compete with the units that they start. The
 * delay is DELAY_FACTOR times the duration of the last round, within these bounds. */
constexpr uint64_t DELAY_MIN_US = US_PER_S;
constexpr uint64_t DELAY_MAX_US = 10 * US_PER_S;
constexpr uint64_t DELAY_LEAVING_US = 50 * US_PER_MS;

constexpr uint64_t RETRY_MIN_US = 2 * US_PER_S;
constexpr uint64_t RETRY_MAX_US = 60 * US_PER_S;
constexpr uint64_t HANGS_US = 30 * US_PER_S;
constexpr uint64_t CLOSE_GRACE_US = 700 * US_PER_MS;

static void merge_begin(Writer *writer);
static void round_begin(Writer *writer);
static void fetch_next(Writer *writer);

CopyOwner writer_owner(const Writer *writer) {
        return (CopyOwner){ writer->agent->machine, registry_prefix(writer->agent->registry),
                            writer->cluster };
}

/* The task */

/* Reads the previous file. One that is missing, damaged or foreign is treated as empty. */
static int read_former(const Writer *writer, AgentDisk *disk, Buf *text, Copy *ret_former) {
        const CopyOwner owner = writer_owner(writer);
        int r = disk->read(disk, text);

        r = r ?: copy_parse(ret_former, text->data, text->n_bytes);
        if (r < 0 || !copy_is_of(ret_former, &owner))
                copy_done(ret_former);
        return r == -ENOMEM ? r : 0;
}

static int read_news(const Writer *writer, Buf *extra, Copy *ret_news) {
        _cleanup_(buf_done) Buf text = buf_make(COPY_MAX_BYTES / 8);
        int r = 0;

        if (!writer->keeps_extra && writer->pack_extra &&
            writer->pack_extra(&text, writer->agent->userdata) == 0)
                r = copy_append(extra, "extra", "", 0, text.data, text.n_bytes);
        r = r ?: copy_add_entries(ret_news, extra->data, extra->n_bytes);
        r = r ?: copy_add_entries(ret_news, writer->head.data, writer->head.n_bytes);
        return r ?: copy_add_entries(ret_news, writer->fetched.data, writer->fetched.n_bytes);
}

/* Can the write be skipped, because only the time of the last store contact differs, and little? */
static bool is_needless(const Writer *writer, const Copy *former, const Buf *out) {
        const uint64_t part_s = writer->max_age_us / US_PER_S / 16;
        const uint64_t stale_s = writer->max_age_us > 0 && part_s < STALE_S ? part_s : STALE_S;
        const CopyEntry *contact = copy_find(former, "contact", "");
        _cleanup_(copy_done) Copy next = { 0 };

        if (writer->n_failures > 0 || !contact || writer->noted_s - contact->number >= stale_s ||
            copy_parse(&next, out->data, out->n_bytes) < 0 || next.n_entries != former->n_entries)
                return false;
        for (size_t i = 0; i < next.n_entries; i++) {
                const CopyEntry *a = &former->entries[i], *b = &next.entries[i];

                if (!streq(a->key, b->key) || (a != contact && a->number != b->number) ||
                    a->n_bytes != b->n_bytes || memcmp(a->value, b->value, a->n_bytes) != 0)
                        return false;
        }
        return true;
}

static int task_run(const AgentDiskTask *task, AgentDisk *disk, Buf *answer) {
        const Writer *writer = container_of(task, Writer, task);
        _cleanup_(buf_done) Buf text = buf_make(COPY_MAX_BYTES), extra = buf_make(COPY_MAX_BYTES),
                                out = buf_make(COPY_MAX_BYTES);
        _cleanup_(copy_done) Copy former = { 0 }, news = { 0 };
        _cleanup_(strlist_done) StrList missing = { 0 };
        int r;

        if (writer->doing == WRITER_DELETE)
                return disk->write(disk, NULL, 0);

        r = read_former(writer, disk, &text, &former);
        r = r ?: read_news(writer, &extra, &news);
        r = r ?: copy_merge(&news, &former, writer->is_last, &missing, &out);
        if (r == 0 && missing.n_items == 0)
                return is_needless(writer, &former, &out)
                               ? 0
                               : disk->write(disk, out.data, out.n_bytes);
        for (size_t i = 0; r == 0 && i < missing.n_items; i++)
                r = buf_append(answer, missing.items[i], strlen(missing.items[i]) + 1);
        return r ?: STATUS_MISSING;
}

/* The assignments */

static int append_text(Buf *out, const char *word, const char *name, const char *text) {
        return copy_append(out, word, name, 0, text, strlen(text));
}

static bool has_started(const AgentUnit *unit) {
        return agent_unit_has_content(unit) && agent_assignment_starts(&unit->assignment) &&
               (agent_unit_is_done(unit) || agent_unit_is_running(unit));
}

/* Keep the unit's old entry? Yes if its assignment is unreadable, or while it is handed over. */
static bool keeps_former(const AgentUnit *unit) {
        return unit->assignment_state == AGENT_ASSIGNMENT_BAD ||
               (unit->agent->stay != AGENT_EMPTIES && unit->move != AGENT_MOVE_OVER &&
                agent_progress(agent_unit_active(unit)) > 0);
}

static int append_unit(const AgentUnit *unit, bool with_started, Buf *out) {
        const int64_t revision = registry_base(unit->agent->registry) + unit->assignment_revision;
        ScheduleRecord assignment = unit->assignment;
        _cleanup_(freep) char *json = NULL;
        int r;

        if (unit->assignment_state != AGENT_ASSIGNMENT_KNOWN)
                return keeps_former(unit) ? append_text(out, "schedule/", unit->name, "") : 0;

        FOREACH_FEATURE (feature, unit->agent, save)
                (*feature)->save(unit, &assignment);
        r = schedule_record_encode(&assignment, &json);
        r = r ?: copy_append(out, "schedule/", unit->name, (uint64_t)revision, json, strlen(json));
        if (r == 0 && with_started && has_started(unit))
                r = append_text(out, "started/", unit->name, unit->assignment.file);
        return r;
}

static int head_make(Writer *writer) {
        const CopyOwner owner = writer_owner(writer);
        Buf *out = &writer->head;
        bool any_waits = false;
        int r;

        buf_done(out);
        *out = buf_make(COPY_MAX_BYTES);
        r = append_text(out, "machine", "", owner.machine);
        r = r ?: append_text(out, "prefix", "", owner.prefix);
        r = r ?: append_text(out, "cluster", "", owner.cluster);
        r = r ?: copy_append(out, "contact", "", writer->contact_s, "", 0);
        FOREACH_IN_MAP (AgentUnit, unit, &writer->agent->units, node)
                any_waits |= unit->assignment.has_wait_for;
        FOREACH_IN_MAP (AgentUnit, unit, &writer->agent->units, node)
                r = r ?: append_unit(unit, any_waits, out);
        return r;
}

/* The end of a round */

static void round_clear(Writer *writer) {
        timer_clear(&writer->timer);
        buf_done(&writer->head);
        buf_done(&writer->fetched);
        strlist_done(&writer->missing);
}

static void on_grace(LoopTimer *timer) {
        Writer *writer = container_of(timer, Writer, grace);

        if (writer->phase == WRITER_WRITING)
                writer->disk->cancel(writer->disk);
        timer_clear(&writer->grace);
        round_clear(writer);
        writer->phase = WRITER_CLOSED;
        store_scope_unref(&writer->agent->scope);
}

static void log_outcome(Writer *writer, int status) {
        if (status == writer->error)
                return;
        if (status == 0)
                log_line(LOG_NOTICE, "The schedule on disk is up to date again");
        else
                log_line(
                        LOG_WARNING,
                        "Cannot %s the schedule on disk: %s. Units are not affected, but a boot without the store would find an older schedule, or none. Trying again",
                        writer->doing == WRITER_DELETE ? "delete" : "write",
                        status == -ETIMEDOUT ? "the disk does not answer" : strerror(-status));
        writer->error = status;
}

static void round_end(Writer *writer, int status) {
        Loop *loop = writer->agent->loop;
        const uint64_t delay_us = (loop_now_us(loop) - writer->begun_us) * DELAY_FACTOR;

        log_outcome(writer, status);
        round_clear(writer);
        writer->phase = WRITER_IDLE;
        writer->delay_us = delay_us < DELAY_MAX_US ? delay_us : DELAY_MAX_US;
        if (status == 0)
                writer->n_failures = 0;
        else
                writer->delay_us = backoff_us(writer->n_failures++, RETRY_MIN_US, RETRY_MAX_US);

        if (timer_is_set(&writer->grace) && writer->need >= WRITER_WRITE)
                round_begin(writer);
        else if (timer_is_set(&writer->grace))
                on_grace(&writer->grace);
        else if (status < 0 && writer->need < writer->doing)
                writer->need = writer->doing;
}

/* Fetching */

/* Merges what has been fetched so far, and leaves the rest to a later round. */
static void merge_last(Writer *writer) {
        if (writer->need == WRITER_NOTHING)
                writer->need = WRITER_COMPLETE;
        writer->is_last = true;
        merge_begin(writer);
}

static int append_record(Buf *out, const char *key, const Record *record) {
        _cleanup_(buf_done) Buf text = buf_make(RECORD_MAX_BYTES);
        int r;

        if (!record && begins_with(key, "unit/"))
                return append_text(out, key, "", "");
        if (!record || record->is_bad)
                return copy_append(out, key, "", MERGE_ABSENT, "", 0);
        if (record->key.kind == RECORD_UNIT)
                return append_text(out, key, "", record->unit.file);
        if (record->key.kind != RECORD_SECRET)
                return copy_append(out, key, "", 0, record->text, record->n_text_bytes);
        r = buf_printf(&text, "%s%c%s", record->secret.key, '\0', record->secret.data);
        return r ?: copy_append(out, key, "", 0, text.data, text.n_bytes);
}

static void on_read(RegistryRead *read, int status, const RegistryPage *page) {
        Writer *writer = container_of(read, Writer, read);
        const char *key;

        if (writer->phase != WRITER_FETCHING)
                return;
        key = writer->missing.items[writer->missing.n_items - 1];
        if (status == 0)
                status = append_record(&writer->fetched, key,
                                       page->n_records > 0 ? page->records : NULL);
        strlist_remove(&writer->missing, key);
        if (status == 0) {
                fetch_next(writer);
        } else if (status == -ENOBUFS) {
                writer->is_last = true;
                merge_begin(writer);
        } else
                merge_last(writer);
}

static int fetch(Writer *writer, const char *key) {
        RecordKind kind = RECORD_FILE;

        if (begins_with(key, "kept/"))
                kind = RECORD_BLOB;
        else if (begins_with(key, "unit/"))
                kind = RECORD_UNIT;
        else if (begins_with(key, "span/"))
                kind = RECORD_SPAN;
        else if (begins_with(key, "secret/"))
                kind = RECORD_SECRET;
        return agent_content_read(writer->agent, &writer->read, kind, key + strcspn(key, "/") + 1,
                                  on_read);
}

static void fetch_next(Writer *writer) {
        if (writer->missing.n_items == 0)
                merge_begin(writer);
        else if (!store_is_connected(registry_store(writer->agent->registry)) ||
                 writer->agent->lease == 0 ||
                 fetch(writer, writer->missing.items[writer->missing.n_items - 1]) < 0)
                merge_last(writer);
}

/* Merging */

static void task_done(AgentDiskTask *task, int status, const char *answer, size_t n_bytes) {
        Writer *writer = container_of(task, Writer, task);
        int r = 0;

        timer_clear(&writer->timer);
        writer->phase = WRITER_FETCHING;
        if (status != STATUS_MISSING || writer->need == WRITER_DELETE) {
                round_end(writer, status < 0 ? status : 0);
                return;
        }
        strlist_done(&writer->missing);
        for (size_t i = 0, n; r == 0 && i < n_bytes; i += n + 1) {
                n = strnlen(answer + i, n_bytes - i);
                r = strlist_add_bytes(&writer->missing, answer + i, n);
        }
        if (r < 0)
                round_end(writer, r);
        else
                fetch_next(writer);
}

static void on_timer(LoopTimer *timer) {
        Writer *writer = container_of(timer, Writer, timer);

        if (writer->phase == WRITER_DUE)
                round_begin(writer);
        else
                log_outcome(writer, -ETIMEDOUT);
}

static void merge_begin(Writer *writer) {
        int r;

        writer->is_last |= ++writer->n_merges >= MERGES_MAX;
        /* Keep the extra data of the former file while the units that use it are being stopped. */
        writer->keeps_extra = writer->agent->is_closing || writer->agent->stay != AGENT_STAYS;
        writer->task = (AgentDiskTask){ task_run, task_done,
                                        (size_t)MERGE_MISSING_MAX * COPY_KEY_BYTES };
        r = writer->disk->begin(writer->disk, &writer->task);
        if (r < 0) {
                round_end(writer, r);
                return;
        }
        writer->phase = WRITER_WRITING;
        writer->timer.fn = on_timer;
        timer_set_in(writer->agent->loop, &writer->timer, HANGS_US);
}

static void round_begin(Writer *writer) {
        int r;

        writer->doing = writer->need;
        writer->need = WRITER_NOTHING;
        writer->begun_us = loop_now_us(writer->agent->loop);
        writer->noted_s = writer->contact_s;
        writer->n_merges = 0;
        writer->is_last = writer->agent->is_closing;
        writer->fetched = buf_make(COPY_MAX_BYTES);
        r = writer->doing == WRITER_DELETE ? 0 : head_make(writer);
        if (r < 0)
                round_end(writer, r);
        else
                merge_begin(writer);
}

/* For the feature */

void writer_outdate(Writer *writer) {
        if (!writer->is_deleted && writer->need < WRITER_WRITE)
                writer->need = WRITER_WRITE;
}

void writer_delete(Writer *writer) {
        writer->is_deleted = true;
        writer->need = WRITER_DELETE;
        if (writer->phase != WRITER_DUE)
                return;
        timer_clear(&writer->timer);
        writer->phase = WRITER_IDLE;
}

/* If the store is reachable and the schedule is current, records the time and returns true. This needs
 * no timer, because each renewal of the lease wakes the loop. */
static bool note_contact(Writer *writer) {
        const Agent *agent = writer->agent;
        const uint64_t part_s = writer->max_age_us / US_PER_S / 4 + 1;
        const uint64_t interval_s = writer->max_age_us > 0 && part_s < CONTACT_S ? part_s
                                                                                 : CONTACT_S;

        if (!agent->was_synced || !agent_view_is_current(agent) ||
            !store_is_connected(registry_store(agent->registry)))
                return false;
        writer->contact_s = env_wall_us(loop_env(agent->loop)) / US_PER_S ?: 1;
        /* If the clock was set back, the difference wraps around and is large, too. */
        if (writer->contact_s - writer->noted_s >= interval_s)
                writer_outdate(writer);
        return true;
}

/* A write waits for the host, which alone knows whether units without an assignment still run. */
static bool must_write(const Writer *writer) {
        return writer->need == WRITER_DELETE ||
               (writer->need == WRITER_WRITE && writer->contact_s > 0 && writer->knows_host);
}

void writer_turn(Writer *writer) {
        uint64_t delay_us = writer->delay_us > DELAY_MIN_US ? writer->delay_us : DELAY_MIN_US;

        writer->knows_host |= host_is_ready(writer->agent->host);
        if (note_contact(writer) && writer->need == WRITER_COMPLETE)
                writer_outdate(writer);
        if (writer->phase != WRITER_IDLE || !must_write(writer))
                return;
        if (writer->n_failures == 0 && writer->need == WRITER_DELETE)
                delay_us = 0;
        else if (writer->n_failures == 0 && writer->agent->stay != AGENT_STAYS)
                delay_us = DELAY_LEAVING_US;
        writer->phase = WRITER_DUE;
        writer->timer.fn = on_timer;
        timer_set_in(writer->agent->loop, &writer->timer, delay_us);
}

void writer_close(Writer *writer) {
        const bool is_busy = writer->phase == WRITER_WRITING || writer->phase == WRITER_FETCHING;

        if (!is_busy && !must_write(writer)) {
                timer_clear(&writer->timer);
                writer->phase = WRITER_CLOSED;
                return;
        }
        store_scope_ref(&writer->agent->scope);
        writer->grace.fn = on_grace;
        timer_set_in(writer->agent->loop, &writer->grace, CLOSE_GRACE_US);
        if (!is_busy)
                round_begin(writer);
}

void writer_done(Writer *writer) {
        round_clear(writer);
        free(writer->cluster);
}
