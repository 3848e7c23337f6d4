/* SPDX-License-Identifier: Apache-2.0 */

/* A followed journal outlasts a restart of fleetd only in JSON, where each line has its cursor. Only
 * whole entries are passed on, and another request continues after the last one. */

#include "fleetctl/client/logs.h"

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/api.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/print/text.h"
#include "lib/model/entity/journal-entry.h"

enum {
        LINE_MAX_BYTES = 1024 * 1024,
        ENTRY_MAX_BYTES = HTTP_REPLY_MAX_BYTES,
        RESUME_FACTOR = 10, /* times --request-timeout, as for a wait */
        FETCH_ENDED = 1,    /* result of on_line() that ends the stream */
};

typedef struct Fetch {
        Http *http;          /* owned */
        const char *machine; /* borrowed */
        bool is_local;       /* the machine must answer without asking the store */
        LogsRequest logs;    /* parameters of the current request */
        long status;         /* HTTP status of the current reply */
        Buf line;            /* the part of the current line received so far */
        bool has_begun;      /* a reply has begun */
        int exit_code;
        bool has_entries;   /* the output is split into journal entries */
        bool is_seeking;    /* entries are read for their cursor, and not printed */
        bool is_broken;     /* a break has been reported, but not the recovery */
        Buf entry;          /* the part of the current entry received so far */
        const char *cursor; /* owned; the last entry's cursor, or NULL */
        Diag *diag;         /* borrowed */
} Fetch;

static void fetch_done(Fetch *fetch) {
        http_free(fetch->http);
        buf_done(&fetch->line);
        buf_done(&fetch->entry);
        free_text(fetch->cursor);
}

static void make_path(const Fetch *fetch, Buf *path) {
        const LogsRequest *logs = &fetch->logs;
        const char *const parameters[][2] = {
                { "&machineID=", fetch->machine },
                { "&local=", fetch->is_local ? "true" : NULL },
                { "&lines=", logs->lines },
                { "&since=", logs->since },
                { "&after=", logs->after },
                { "&output=", logs->output },
                { "&fields=", logs->fields },
                { "&grep=", logs->grep },
                { "&follow=", logs->follows ? "true" : NULL },
                { "&health=", logs->is_health ? "true" : NULL },
        };

        xbuf_printf(path, "/fleet/v1/%s", logs->kind == LOGS_JOURNAL ? "journal" : "status");
        for (size_t i = 0; i < logs->units->n_items; i++)
                api_append_parameter(path, i == 0 ? "?units=" : ",", logs->units->items[i]);
        for (size_t i = 0; i < ELEMENTSOF(parameters); i++)
                if (parameters[i][1])
                        api_append_parameter(path, parameters[i][0], parameters[i][1]);
        if (logs->to_ms > 0)
                xbuf_printf(path, "&previous=true&from=%" PRIu64 "&to=%" PRIu64, logs->from_ms,
                            logs->to_ms);
}

static int pass_on(const char *text, FILE *file) {
        _cleanup_(buf_done) Buf plain = xbuf_make();

        if (!text)
                return 0;
        if (isatty(fileno(file)))
                text_append(&plain, text, strlen(text), "\t\n");
        if (fputs(plain.data ?: text, file) < 0 || fflush(file) != 0)
                return -errno;
        return 0;
}

static int on_entry(Buf *text) {
        _cleanup_(journal_entry_done) JournalEntry entry = { 0 };
        Fetch *fetch = container_of(text, Fetch, entry);
        int r = journal_entry_decode(text->data, text->n_bytes, fetch->logs.units, &entry, NULL);

        check_oom(r);
        if (r == 0) {
                free_text(fetch->cursor);
                fetch->cursor = TAKE(entry.cursor);
        }
        r = buf_append_string(text, "\n");
        return r < 0 || fetch->is_seeking ? r : pass_on(text->data, stdout);
}

static int on_line(Buf *line) {
        _cleanup_(logs_piece_done) LogsPiece piece = { 0 };
        Fetch *fetch = container_of(line, Fetch, line);
        int r;

        r = logs_piece_decode(line->data, line->n_bytes, &piece, fetch->diag);
        if (r < 0)
                return diag_wrap(fetch->diag, r, "the reply is not what the fleet API sends");

        if (fetch->is_broken)
                (void)fputs("Resumed after the last line.\n", stderr);
        fetch->is_broken = false;
        fetch->has_begun = true;
        fetch->exit_code = piece.exit_code;
        r = fetch->has_entries && piece.out
                    ? lines_split(&fetch->entry, piece.out, strlen(piece.out), on_entry)
                    : pass_on(piece.out, stdout);
        if (r == 0)
                r = pass_on(piece.err, stderr);
        return r == 0 && piece.is_end ? FETCH_ENDED : r;
}

static int on_bytes(void *userdata, const char *bytes, size_t n_bytes) {
        Fetch *fetch = userdata;

        return lines_split(&fetch->line, bytes, n_bytes, on_line);
}

/* Returns FETCH_ENDED, or a negative errno with a message. */
static int ask(Fetch *fetch) {
        _cleanup_(buf_done) Buf path = xbuf_make();
        HttpRequest request = { .method = "GET", .on_bytes = on_bytes, .userdata = fetch };
        int r;

        make_path(fetch, &path);
        if (path.n_bytes > PATH_MAX_BYTES)
                return diag_set(fetch->diag, -ENOBUFS, "the request is longer than %d bytes",
                                PATH_MAX_BYTES);

        request.path = path.data;
        buf_clear(&fetch->line);
        buf_clear(&fetch->entry);
        r = http_run(fetch->http, &request, 1, fetch->diag);
        if (r == 0)
                r = api_reply_check(&request, fetch->diag);
        if (r == 0)
                r = diag_set(fetch->diag, -EHOSTUNREACH,
                             "fleet ended its answer before the output ended");
        fetch->status = request.status;
        buf_done(&request.reply);
        return r;
}

/* Reads the cursor of the last entry, to resume from if the reply breaks off before any entry. */
static int seek_end(Fetch *fetch) {
        const LogsRequest wanted = fetch->logs;
        int r;

        fetch->logs.lines = "1";
        fetch->logs.since = fetch->logs.grep = NULL;
        fetch->logs.follows = false;
        fetch->is_seeking = true;
        r = ask(fetch);
        fetch->is_seeking = false;
        fetch->logs = wanted;
        return r;
}

/* A reply that went silent has status 0, and is not resumed: its machine is assumed dead. */
static bool may_resume(const Fetch *fetch, int r) {
        return (fetch->is_broken || fetch->status == HTTP_STATUS_OK) && is_transient(r);
}

/* Returns as ask(). */
static int follow(Fetch *fetch, uint64_t resume_ms) {
        Deadline deadline = { 0 };
        int r;

        fetch->has_entries = true;
        r = fetch->logs.after ? 0 : seek_end(fetch);
        if (r < 0)
                return r;

        while (may_resume(fetch, r = ask(fetch))) {
                if (fetch->status == HTTP_STATUS_OK)
                        deadline = deadline_begin(resume_ms);
                if (!fetch->is_broken)
                        (void)fprintf(stderr, "Interrupted, trying again for %g s: %s\n",
                                      (double)resume_ms / 1000, fetch->diag->message);
                fetch->is_broken = true;
                if (!deadline_pause(&deadline))
                        break;
                fetch->logs.lines = "all";
                if (fetch->cursor) {
                        fetch->logs.after = fetch->cursor;
                        fetch->logs.since = NULL;
                }
        }
        return r;
}

int logs_fetch(const Options *options, const char *machine, const LogsRequest *logs, Diag *diag) {
        _cleanup_(fetch_done) Fetch fetch = { .machine = machine,
                                              .is_local = options->local,
                                              .logs = *logs,
                                              .line = buf_make(LINE_MAX_BYTES),
                                              .entry = buf_make(ENTRY_MAX_BYTES),
                                              .diag = diag };
        int r;

        r = http_new(options, NULL, &fetch.http, diag);
        if (r < 0)
                return r;

        r = logs->follows && streq_optional(logs->output, "json")
                    ? follow(&fetch, RESUME_FACTOR * options->request_timeout_ms)
                    : ask(&fetch);
        if (r == FETCH_ENDED)
                return fetch.exit_code;
        if (!fetch.has_begun && !fetch.is_broken && fetch.status != HTTP_STATUS_OK &&
            fetch.status != HTTP_STATUS_FORBIDDEN)
                return -EHOSTUNREACH;
        return r == -EHOSTUNREACH || r == -ETIME ? -EPIPE : r;
}
