/* SPDX-License-Identifier: Apache-2.0 */

/* All that journals and status bring in: the query, a program's output, the lines of the reply, the
 * entries in them, and what a proxy may send instead. */

#include "api/logs/redact.h"
#include "api/logs/wire.h"
#include "fleetctl/client/http/explain.h"
#include "fleetctl/remote/journals.h"
#include "tests/fuzz/fuzz.h"

enum { MAX_BYTES = 64 * 1024 * 1024 };

static bool is_harmless(const char *word) {
        static const char *const flags[] = {
                "--no-pager",       "--lines=", "--since=", "--after-cursor=", "--output=",
                "--output-fields=", "--all",    "--follow", "--until=",        "--reverse"
        };

        for (size_t i = 0; i < ELEMENTSOF(flags); i++)
                if (begins_with(word, flags[i]))
                        return true;
        return streq(word, "--namespace=*") ||
               (begins_with(word, "--unit=") && !strpbrk(word, "*?[/ "));
}

static void try_query(const char *text) {
        _cleanup_(logs_query_done) LogsQuery query = { 0 };
        _cleanup_(strlist_done) StrList words = { 0 };

        if (logs_query_parse(&query, text, &(Diag){ 0 }) < 0)
                return;
        fuzz_require(redact_request(&query.logs, &(Redactor){ 0 }) == 0, "there is memory");
        fuzz_require(logs_words(&query.logs, &words) == 0, "there is memory");
        fuzz_require(begins_with(words.items[1], "--unit="), "nobody gets the whole journal");
        for (size_t i = 1; i < words.n_items; i++)
                fuzz_require(is_harmless(words.items[i]),
                             "a client chooses no flag and no pattern");
}

/* Appends what a client gets of output that the daemon reads in steps. */
static void carry_over(const char *bytes, size_t n_bytes, size_t n_step, Buf *out) {
        LogsCarry carry = { 0 };

        for (size_t i = 0; i < n_bytes; i += n_step) {
                _cleanup_(freep) char *text = logs_text(
                        &carry, bytes + i, n_bytes - i < n_step ? n_bytes - i : n_step);
                _cleanup_(logs_piece_done) LogsPiece piece = { 0 };
                _cleanup_(buf_done) Buf line = buf_make(MAX_BYTES);

                fuzz_require(logs_piece_encode(&(LogsPiece){ .out = text }, &line) == 0 &&
                                     logs_piece_decode(line.data, line.n_bytes, &piece, NULL) == 0,
                             "any output can be sent");
                (void)buf_append_string(out, piece.out ? piece.out : "");
        }
}

static void try_output(const char *bytes, size_t n_bytes) {
        _cleanup_(buf_done) Buf whole = buf_make(MAX_BYTES), parts = buf_make(MAX_BYTES);

        carry_over(bytes, n_bytes, n_bytes, &whole);
        carry_over(bytes, n_bytes, n_bytes / 8 + 1, &parts);
        fuzz_require(streq_optional(whole.data, parts.data), "it does not matter where reads end");
}

static void try_redact(RedactState state, const char *bytes, size_t n_bytes) {
        char out[1 + REDACT_HELD_BYTES];
        Redactor redactor = { .state = state };
        size_t n_passed = 0;

        for (size_t i = 0; i < n_bytes; i++)
                n_passed += redact(&redactor, bytes + i, 1, out);
        fuzz_require(n_passed <= n_bytes, "nothing is added");
}

static void try_entry(const char *bytes, size_t n_bytes) {
        const StrList units = { .items = &(char *){ (char *)"a.service" }, .n_items = 1 };
        _cleanup_(journal_entry_done) JournalEntry entry = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(MAX_BYTES);

        if (journal_entry_decode(bytes, n_bytes, &units, &entry, NULL) < 0)
                return;
        fuzz_require(entry_format_append(entry_format_find("short-iso-precise"), &entry, "|",
                                         &text) == 0,
                     "there is memory");
        for (const char *c = text.data; *c; c++)
                fuzz_require((unsigned char)*c >= ' ' || *c == '\t' || begins_with(c, "\n|"),
                             "each line is text, and has its heading");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(freep) char *text = fuzz_string(data, n_bytes);
        _cleanup_(logs_piece_done) LogsPiece piece = { 0 };
        const HttpRequest request = { .method = "PUT", .status = 502, .reply.data = text };
        Diag diag = { 0 };

        try_query(text);
        try_output((const char *)data, n_bytes);
        try_redact(REDACT_JSON_OUTSIDE, (const char *)data, n_bytes);
        try_redact(REDACT_STATUS_LINE, (const char *)data, n_bytes);
        try_redact(REDACT_VERBOSE_NAME, (const char *)data, n_bytes);
        try_entry((const char *)data, n_bytes);
        (void)logs_piece_decode((const char *)data, n_bytes, &piece, NULL);
        (void)http_check_sender(&request, &(Endpoint){ .text = (char *)"there" }, &diag);
        fuzz_require(!strpbrk(diag.message, "<\033\n"), "a proxy's markup is not shown");
        return 0;
}
