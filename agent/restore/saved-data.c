/* SPDX-License-Identifier: Apache-2.0 */

/* The file's first line is "1 MACHINE". Each other one is "UNIT STATE ID GENERATION WRITTEN REQUEST
 * PEAK RECORD", with the numbers of a SavedData, and the record as JSON or "-". */

#include "agent/restore/saved-data.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/unit/unit-name.h"

constexpr uint64_t WRITE_PAUSE_US = 250 * US_PER_MS; /* each write costs a process and an fsync() */
constexpr uint64_t WRITE_RETRY_US = 10 * US_PER_S;

static const char version[] = "1 ";
static const char *const state_names[_SAVED_STATE_MAX] = { "current", "diverged", "left" };

CopyDetails saved_details(const SavedData *saved) {
        return saved ? (CopyDetails){ &saved->record.names, saved->request_s, saved->peak }
                     : (CopyDetails){ 0 };
}

SavedData *saved_find(const SavedTable *table, const char *unit) {
        return (SavedData *)hash_map_get(&table->entries, unit);
}

SavedData *saved_set_copy(SavedTable *table, const char *unit, const LocalCopy *copy) {
        SavedData *saved = saved_find(table, unit)
                                   ?: hash_map_put_new(&table->entries, unit, sizeof(*saved));

        if (!saved)
                return NULL;
        table->is_outdated |= !local_copy_equals(&saved->copy, copy);
        if (saved->state == SAVED_CURRENT && copy->written < saved->copy.written)
                saved->peak = MAX(saved->peak, saved->copy.written);
        saved_set_state(table, saved, SAVED_CURRENT);
        if (saved->copy.id != copy->id)
                data_record_done(&saved->record);
        saved->copy = *copy;
        return saved;
}

int saved_set_record(SavedTable *table, SavedData *saved, const DataRecord *record) {
        DataRecord lasting = *record, copy;

        /* This changes every day, and the machine reports it again. */
        lasting.backup = (DataBackup){ 0 };
        if (saved->record.machine && data_record_equals(&lasting, &saved->record))
                return 0;
        if (data_record_copy(&lasting, &copy) < 0)
                return -ENOMEM;
        data_record_done(&saved->record);
        saved->record = copy;
        table->is_outdated = true;
        return 0;
}

static void saved_remove(SavedTable *table, SavedData *saved) {
        hash_map_remove(&table->entries, &saved->node);
        list_remove(&saved->due_node);
        data_record_done(&saved->record);
        free(saved);
        table->is_outdated = true;
}

static void limit_left(SavedTable *table) {
        SavedData *oldest = NULL;
        size_t n_left = 0;

        FOREACH_IN_MAP (SavedData, saved, &table->entries, node) {
                n_left += saved->state == SAVED_LEFT;
                if (saved->state == SAVED_LEFT && !saved->comparison && !saved->is_outdated &&
                    (!oldest || saved->copy.written < oldest->copy.written))
                        oldest = saved;
        }
        if (oldest && n_left >= SAVED_LEFT_MAX)
                saved_remove(table, oldest);
}

void saved_set_state(SavedTable *table, SavedData *saved, SavedState state) {
        if (saved->state == state)
                return;
        if (state == SAVED_LEFT) {
                limit_left(table);
                saved->peak = 0;
                data_record_done(&saved->record);
        }
        saved->state = state;
        table->is_outdated = true;
}

/* ---- reading */

/* Returns 0, -EBADMSG or -ENOMEM. */
static int take_line(SavedTable *table, char *line) {
        _cleanup_(data_record_done) DataRecord record = { 0 };
        const char *unit = strsep(&line, " "), *state_name = strsep(&line, " ");
        SavedState state = SAVED_CURRENT;
        LocalCopy copy = { 0 };
        uint64_t request_s, peak;
        SavedData *saved;
        int json_at = 0, r = 0;

        while (line && state < _SAVED_STATE_MAX && !streq(state_name, state_names[state]))
                state++;
        if (!line || state == _SAVED_STATE_MAX || unit_name_check(unit, NULL) < 0 ||
            sscanf(line, "%" SCNu32 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %" SCNu64 " %n", &copy.id,
                   &copy.generation, &copy.written, &request_s, &peak, &json_at) != 5 ||
            copy.id == 0)
                return -EBADMSG;
        if (!streq(line + json_at, "-"))
                r = data_record_decode(line + json_at, strlen(line + json_at), &record, NULL);
        if (r < 0)
                return r == -ENOMEM ? r : -EBADMSG;
        saved = saved_set_copy(table, unit, &copy);
        if (!saved)
                return -ENOMEM;
        saved_set_state(table, saved, state);
        saved->request_s = request_s;
        saved->peak = peak;
        return record.machine ? saved_set_record(table, saved, &record) : 0;
}

static int take_text(SavedTable *table, const char *text) {
        _cleanup_(freep) char *lines = strdup(text);
        char *rest = lines;
        const char *head = strsep(&rest, "\n");
        bool is_damaged;

        if (!lines)
                return -ENOMEM;
        is_damaged = !rest || !begins_with(head, version);
        if (!is_damaged && !streq(head + strlen(version), table->agent->machine))
                return 0;
        while (rest && *rest && begins_with(head, version)) {
                const int r = take_line(table, strsep(&rest, "\n"));

                if (r == -ENOMEM)
                        return r;
                is_damaged |= r < 0;
        }
        if (is_damaged)
                log_line(
                        LOG_WARNING,
                        "This machine's copy of its records of data is damaged; it is written again");
        table->is_outdated = is_damaged;
        return 0;
}

/* ---- writing */

static int append_entry(Buf *out, const SavedData *saved) {
        int r = buf_printf(
                out, "%s %s %" PRIu32 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " ",
                saved->node.key, state_names[saved->state], saved->copy.id, saved->copy.generation,
                saved->copy.written, saved->request_s, saved->peak);

        if (r == 0)
                r = saved->record.machine ? schema_append(&data_record_schema, &saved->record, out)
                                          : buf_append_string(out, "-");
        return r ?: buf_append_string(out, "\n");
}

/* A change during the task sets `is_outdated` again, so it does not matter which state this sees. */
static int write_run(const AgentDiskTask *task, AgentDisk *disk, Buf *) {
        const SavedTable *table = container_of(task, SavedTable, task);
        _cleanup_(buf_done) Buf text = buf_make(AGENT_SAVED_DATA_MAX_BYTES);
        int r = buf_printf(&text, "%s%s\n", version, table->agent->machine);

        if (table->entries.n_nodes == 0)
                return disk->write(disk, NULL, 0);
        FOREACH_IN_MAP (SavedData, saved, &table->entries, node)
                r = r ?: append_entry(&text, saved);
        return r ?: disk->write(disk, text.data, text.n_bytes);
}

static void write_done(AgentDiskTask *task, int status, const char *, size_t) {
        SavedTable *table = container_of(task, SavedTable, task);

        if (status < 0 && !table->has_failed)
                log_line(LOG_WARNING,
                         "Cannot save this machine's copy of its records of data: %s; trying again",
                         strerror(-status));
        table->is_writing = false;
        table->has_failed = status < 0;
        table->is_outdated |= status < 0;
        timer_set_in(table->agent->loop, &table->pause,
                     status < 0 ? WRITE_RETRY_US : WRITE_PAUSE_US);
}

void saved_table_flush(SavedTable *table) {
        int r;

        if (!table->is_outdated || !table->disk || table->is_writing || timer_is_set(&table->pause))
                return;
        table->is_outdated = false;
        table->is_writing = true;
        r = table->disk->begin(table->disk, &table->task);
        if (r < 0)
                write_done(&table->task, r, "", 0);
}

int saved_table_init(SavedTable *table, Agent *agent, AgentDisk *disk, const char *text) {
        *table = (SavedTable){ .agent = agent,
                               .entries = hash_map_make(agent->units.seed),
                               .disk = disk,
                               .task = { write_run, write_done },
                               .pause.fn = agent_wake };
        return text ? take_text(table, text) : 0;
}

void saved_table_close(SavedTable *table) {
        if (table->is_writing)
                table->disk->cancel(table->disk);
        table->is_writing = false;
        table->disk = NULL;
        timer_clear(&table->pause);
}

void saved_table_done(SavedTable *table) {
        FOREACH_IN_MAP_SAFE (SavedData, saved, &table->entries, node)
                saved_remove(table, saved);
        hash_map_done(&table->entries);
}
