/* SPDX-License-Identifier: Apache-2.0 */

/* The file of global jobs: the machine ID and the key prefix, each on a line, then a line for each
 * job, the newest last:
 *
 *   14 ended setup.service
 *   17 begun backup.service
 *   19 failed migrate.service
 *   20 claimed report.service
 *   22 timeout import.service
 *
 * The number is the generation of the request. It also tells stores apart, because generations come
 * from revisions: see job_file_adopt() and its caller.
 */

#include "agent/units/job-file.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/system/file.h"

enum { FILE_BYTES_MAX = 512 * 1024 }; /* 1,000 runs, with the longest names */

/* One line of the file, parsed. */
typedef struct Entry {
        JobRun run;
        const char *unit; /* borrowed from the text */
} Entry;

/* Removes the first line from the text and returns it; NULL at the end. */
static const char *next_line(char **text) {
        return *text && **text != '\0' ? strsep(text, "\n") : NULL;
}

/* Removes the first entry from the text. Returns false at the end, and at a malformed line. */
static bool next_entry(char **text, Entry *ret_entry) {
        const char *line = next_line(text);
        char how[8];
        int n = 0;

        if (!line || sscanf(line, "%" SCNu64 " %7s %n", &ret_entry->run.generation, how, &n) != 2 ||
            n == 0)
                return false;
        ret_entry->run.has_ended = streq(how, "ended");
        ret_entry->run.has_timed_out = streq(how, "timeout");
        ret_entry->run.has_failed = streq(how, "failed") || ret_entry->run.has_timed_out;
        ret_entry->run.is_unstarted = streq(how, "claimed");
        ret_entry->unit = line + n;
        return true;
}

/* Reads the file, and returns the text after its two header lines; NULL if it is unreadable, or belongs
 * to another machine or cluster. The caller frees `ret_text`. */
static char *file_open(const JobFile *file, char **ret_text) {
        const char *machine, *prefix;
        char *rest;

        *ret_text = NULL;
        if (!file->path || file_read(file->path, FILE_BYTES_MAX, ret_text, NULL) < 0)
                return NULL;

        rest = *ret_text;
        machine = next_line(&rest);
        prefix = next_line(&rest);
        return machine && prefix && streq(machine, file->machine) && streq(prefix, file->prefix)
                       ? rest
                       : NULL;
}

static size_t count_lines(const char *text) {
        size_t n = 0;

        for (; text && (text = strchr(text, '\n')); text++)
                n++;
        return n;
}

static const char *run_word(const JobRun *run) {
        if (run->has_ended)
                return "ended";
        if (run->has_timed_out)
                return "timeout";
        if (run->has_failed)
                return "failed";
        return run->is_unstarted ? "claimed" : "begun";
}

static int append_entry(Buf *buf, const char *unit, const JobRun *run) {
        return buf_printf(buf, "%" PRIu64 " %s %s\n", run->generation, run_word(run), unit);
}

/* Rewrites the file. Leaves out the entry of `unit`, entries above `generation`, and the oldest ones if
 * the file is full. Then appends `run` for `unit`, unless `run` is NULL. */
static int file_renew(const JobFile *file, uint64_t generation, const char *unit,
                      const JobRun *run) {
        _cleanup_(buf_done) Buf buf = buf_make(FILE_BYTES_MAX);
        _cleanup_(freep) char *text = NULL;
        char *rest = file_open(file, &text);
        size_t n_entries = count_lines(rest);
        Entry entry;
        int r;

        r = buf_printf(&buf, "%s\n%s\n", file->machine, file->prefix);
        while (r == 0 && next_entry(&rest, &entry))
                if (n_entries-- < JOB_FILE_RUNS_MAX && entry.run.generation <= generation &&
                    !streq(entry.unit, unit))
                        r = append_entry(&buf, entry.unit, &entry.run);
        if (r == 0 && run)
                r = append_entry(&buf, unit, run);
        return r < 0 ? r : file_write(file->path, buf.data, buf.n_bytes, 0600);
}

void job_file_adopt(const JobFile *file, uint64_t generation) {
        if (file->path && access(file->path, F_OK) == 0 &&
            file_renew(file, generation, "", NULL) < 0)
                (void)unlink(file->path);
}

JobRun job_file_read(const JobFile *file, const char *unit) {
        _cleanup_(freep) char *text = NULL;
        char *rest = file_open(file, &text);
        Entry entry;

        while (next_entry(&rest, &entry))
                if (streq(entry.unit, unit))
                        return entry.run;
        return (JobRun){ 0 };
}

int job_file_write(const JobFile *file, const char *unit, const JobRun *run) {
        return file->path ? file_renew(file, UINT64_MAX, unit, run) : 0;
}
