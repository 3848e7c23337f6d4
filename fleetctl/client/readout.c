/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/readout.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/client/api.h"
#include "fleetctl/client/lines.h"
#include "fleetctl/print/text.h"

enum {
        LINE_MAX_BYTES = 1024 * 1024,
        STATUS_FORBIDDEN = 403,
        FETCH_ENDED = 1, /* ends the stream */
};

typedef struct Fetch {
        HttpStream stream;
        Buf line;
        bool has_begun;
        int exit_code;
        Diag *diag; /* borrowed */
} Fetch;

static int make_path(const char *machine, const Readout *readout, Buf *path) {
        const char *const parameters[][2] = {
                { "&machineID=", machine },
                { "&lines=", readout->lines },
                { "&since=", readout->since },
                { "&after=", readout->after },
                { "&output=", readout->output },
                { "&fields=", readout->fields },
                { "&follow=", readout->follows ? "true" : NULL },
                { "&health=", readout->is_health ? "true" : NULL },
        };
        int r = buf_printf(path, "/fleet/v1/%s",
                           readout->kind == READOUT_JOURNAL ? "journal" : "status");

        for (size_t i = 0; r == 0 && i < readout->units->n_items; i++)
                r = api_append_parameter(path, i == 0 ? "?units=" : ",", readout->units->items[i]);
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(parameters); i++)
                if (parameters[i][1])
                        r = api_append_parameter(path, parameters[i][0], parameters[i][1]);
        return r;
}

static int pass_on(const char *text, FILE *file) {
        _cleanup_(buf_done) Buf plain = buf_make(4 * (size_t)LINE_MAX_BYTES);
        int r;

        if (!text)
                return 0;
        r = isatty(fileno(file)) ? text_append(&plain, text, strlen(text), "\t\n") : 0;
        if (r < 0)
                return r;
        return fputs(plain.data ? plain.data : text, file) < 0 || fflush(file) != 0 ? -errno : 0;
}

static int on_line(Buf *line) {
        _cleanup_(readout_piece_done) ReadoutPiece piece = { 0 };
        Fetch *fetch = container_of(line, Fetch, line);
        int r;

        r = readout_piece_decode(line->data, line->n_bytes, &piece, fetch->diag);
        if (r < 0)
                return diag_wrap(fetch->diag, r, "the reply is not what the fleet API sends");

        fetch->has_begun = true;
        fetch->exit_code = piece.exit_code;
        r = pass_on(piece.out, stdout);
        if (r == 0)
                r = pass_on(piece.err, stderr);
        return r == 0 && piece.is_end ? FETCH_ENDED : r;
}

static int on_bytes(HttpStream *stream, const char *bytes, size_t n_bytes) {
        Fetch *fetch = container_of(stream, Fetch, stream);

        return lines_split(&fetch->line, bytes, n_bytes, on_line);
}

static int on_tick(HttpStream *stream) {
        (void)stream;
        return 0;
}

static int ask(Http *http, const char *path, Diag *diag) {
        Fetch fetch = { .stream = { on_bytes, on_tick },
                        .line = buf_make(LINE_MAX_BYTES),
                        .diag = diag };
        HttpRequest request = { .method = "GET", .path = path };
        int r;

        r = http_stream(http, &request, &fetch.stream, diag);
        if (r == 0)
                r = api_reply_check(&request, diag);
        if (r == 0)
                r = diag_set(diag, -EPIPE, "fleet ended its answer before the output ended");
        buf_done(&request.reply);
        buf_done(&fetch.line);

        if (r == FETCH_ENDED)
                return fetch.exit_code;
        if (!fetch.has_begun && request.status != HTTP_STATUS_OK &&
            request.status != STATUS_FORBIDDEN)
                return -EHOSTUNREACH;
        return r == -EHOSTUNREACH ? -EPIPE : r;
}

int readout_fetch(const Options *options, const char *machine, const Readout *readout, Diag *diag) {
        _cleanup_(buf_done) Buf path = buf_make(PATH_MAX_BYTES);
        _cleanup_(http_freep) Http *http = NULL;
        int r;

        r = make_path(machine, readout, &path);
        if (r == -ENOBUFS)
                return diag_set(diag, -EHOSTUNREACH, "the request is longer than %d bytes",
                                PATH_MAX_BYTES);
        if (r == 0)
                r = http_new(options, NULL, &http, diag);
        return r < 0 ? r : ask(http, path.data, diag);
}
