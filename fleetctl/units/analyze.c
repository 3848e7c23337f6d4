/* SPDX-License-Identifier: Apache-2.0 */

/* systemd-analyze reads a file as systemd will: it finds units in the same folder and ignores
 * sections that begin with "X-". Any output counts as a finding, because it also exits with 0 where
 * systemd would merely ignore the option it complains about.
 *
 * Versions before 250 have no option to leave out the faults of other units, so they are run again
 * without it.
 *
 * Its messages quote values, which may be secret: whole or in part, unescaped, at any place in the
 * sentence. So a message about a line of a file is replaced, unless it is known to quote none. */

#include <fcntl.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/ssh/child.h"
#include "fleetctl/units/check.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/unit/unit-name.h"

enum { KEYS_MAX_BYTES = 256 * 1024 }; /* systemd 252 lists about 30 KB */

/* Reads to the end. Output that exceeds the buffer's limit is read and dropped. */
static int read_output(int fd, Buf *text) {
        char chunk[4096];
        int r = 0;
        ssize_t n;

        while ((n = TEMP_FAILURE_RETRY(read(fd, chunk, sizeof(chunk)))) != 0) {
                if (n < 0)
                        return -errno;
                if (r == 0)
                        r = buf_append(text, chunk, (size_t)n);
                check_oom(r);
        }
        return 0;
}

/* Runs a program with empty input. Returns its code as in ChildWait, or a negative errno. */
static int run(char *const *argv, char *const *environment, Buf *ret_text, Diag *diag) {
        _cleanup_(fd_closep) int reader = -1, nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
        ChildWait wait = { 0 };
        int pipe_fds[2], r;

        if (nothing < 0 || pipe2(pipe_fds, O_CLOEXEC) < 0)
                return diag_set(diag, -errno, "cannot run %s: %s", argv[0], strerror(errno));
        reader = pipe_fds[0];

        r = child_start(&(Spawn){ { nothing, pipe_fds[1], pipe_fds[1] } }, argv, environment,
                        &wait.pid, diag);
        (void)close(pipe_fds[1]);
        if (r < 0)
                return r;

        r = read_output(reader, ret_text);
        if (r == 0)
                r = child_wait(&wait);
        if (r < 0)
                return diag_set(diag, r, "cannot read the output of %s: %s", argv[0], strerror(-r));
        return wait.code;
}

/* `knows_option`: systemd-analyze has --recursive-errors=, which hides the faults of other units. */
static int analyze(const StrList *paths, bool knows_option, char *const *environment, Buf *ret_text,
                   Diag *diag) {
        _cleanup_(freep) char **argv = xcalloc(paths->n_items + 6, sizeof(*argv));
        size_t n = 0;
        int r;

        argv[n++] = (char *)"systemd-analyze";
        argv[n++] = (char *)"verify";
        argv[n++] = (char *)"--man=no";
        if (knows_option)
                argv[n++] = (char *)"--recursive-errors=no";
        argv[n++] = (char *)"--";
        memcpy(argv + n, paths->items, paths->n_items * sizeof(*argv));

        r = run(argv, environment, ret_text, diag);
        if (r < 0)
                return r == -ENOENT ? ANALYZE_E_ABSENT : r;
        return ret_text->n_bytes > 0 || r > 0 ? ANALYZE_E_FINDINGS : 0;
}

static int ask_calendar(const char *calendar) {
        const char *const argv[] = { "systemd-analyze", "calendar", "--", calendar, NULL };
        _cleanup_(buf_done) Buf said = buf_make(PATH_MAX);

        return run((char *const *)argv, NULL, &said, &(Diag){ 0 });
}

bool analyze_rejects_calendar(const char *calendar) {
        return !streq(calendar, "daily") && ask_calendar(calendar) > 0 &&
               ask_calendar("daily") == 0;
}

/* systemd is asked only once. Its answer has the syntax of a unit file. */
static const char *ask_keys(void) {
        static const char *const programs[] = { "/usr/lib/systemd/systemd",
                                                "/lib/systemd/systemd" };
        static char text[KEYS_MAX_BYTES + 1];
        static size_t n_tried;

        while (!*text && n_tried < ELEMENTSOF(programs)) {
                const char *const argv[] = { programs[n_tried++], "--dump-configuration-items",
                                             NULL };
                _cleanup_(buf_done) Buf said = buf_make(KEYS_MAX_BYTES);

                if (run((char *const *)argv, NULL, &said, &(Diag){ 0 }) == 0 && said.n_bytes > 0)
                        memcpy(text, said.data, said.n_bytes);
        }
        return text;
}

UnitFile *analyze_list_keys(void) {
        const char *text = ask_keys();
        UnitFile *keys = NULL;

        if (unit_file_parse(text, strlen(text), &keys, NULL) < 0)
                must(unit_file_new(&keys));
        return keys;
}

bool analyze_is_warning(const char *line) {
        return strstr(line, ": Special user nobody") || strstr(line, ": Standard output type") ||
               strstr(line, ": Unit uses ") || strstr(line, ": /var/run is obsolete");
}

static bool quotes_no_value(const char *message) {
        static const char *const beginnings[] = {
                "Assignment outside of section",
                "Missing '='",
                "Missing key name",
                "Special user nobody",
                "Standard output type",
                "Support for option ",
                "Unit uses ",
                "Unknown key ",
                "Unknown lvalue ",
                "Unknown section ",
        };

        for (size_t i = 0; i < ELEMENTSOF(beginnings); i++)
                if (begins_with(message, beginnings[i]))
                        return true;
        return false;
}

static const char *paraphrase(const char *message) {
        static const char *const causes[][2] = {
                { "Failed to resolve",
                  "a specifier cannot be resolved: write %% for a percent sign" },
                { "Unbalanced quoting", "a quote is not closed" },
                { "Invalid syntax", "a quote is not closed, or an escape sequence is unknown" },
                { "Ignoring unknown escape", "an escape sequence is unknown" },
                { "Invalid environment assignment", "a word is not NAME=VALUE: quote blanks" },
                { "path is not absolute", "the path is not absolute" },
                { "legacy directory /var/run", "/var/run is obsolete: write /run" },
                { "Failed to parse", "the value cannot be parsed" },
        };

        for (size_t i = 0; i < ELEMENTSOF(causes); i++)
                if (strstr(message, causes[i][0]))
                        return causes[i][1];
        return "systemd objects to the value";
}

/* The message of "/PATH:LINE: MESSAGE", or NULL. */
static const char *find_message(const char *line) {
        for (const char *colon = line; (colon = strchr(colon, ':')); colon++) {
                size_t n_digits = strspn(colon + 1, "0123456789");

                if (n_digits > 0 && begins_with(colon + 1 + n_digits, ": "))
                        return colon + 1 + n_digits + strlen(": ");
        }
        return NULL;
}

/* "web.service: ..." or "Unit web.service ..." */
static bool is_about_unit(const char *line) {
        const char *start = begins_with(line, "Unit ") ? line + strlen("Unit ") : line;
        _cleanup_(freep) char *name = xstrndup(start, strcspn(start, ": "));

        return unit_name_check(name, NULL) == 0;
}

/* Appends a line of output without any option's value. `in_value` is true while lines may be the rest
 * of a quoted value that contains newlines; such lines are dropped. */
static int append_line(const char *line, bool *in_value, Buf *out) {
        const char *message = find_message(line), *command = strstr(line, ": Command ");

        if (command && (!message || command < message)) {
                *in_value = false;
                return buf_printf(
                        out,
                        "%.*s: a program that it runs is not executable: it is missing here, or lacks the permission\n",
                        (int)(command - line), line);
        }
        if (message && !quotes_no_value(message)) {
                *in_value = true;
                return buf_printf(out, "%.*s%s%s\n", (int)(message - line), line,
                                  paraphrase(message), analyze_hint);
        }
        *in_value = *in_value && !message && !is_about_unit(line);
        return *in_value || !*line ? 0 : buf_printf(out, "%s\n", line);
}

int analyze_units(const StrList *paths, const StrList *places, Buf *ret_text, Diag *diag) {
        _cleanup_(buf_done) Buf path = xbuf_make(), said = buf_make(ret_text->max_bytes);
        char *environment[] = { NULL, NULL };
        bool in_value = false;
        int r, error = 0;

        /* A final colon makes systemd append its default search path. */
        for (size_t i = 0; i < places->n_items; i++)
                xbuf_printf(&path, "%s%s:", i == 0 ? "SYSTEMD_UNIT_PATH=" : "", places->items[i]);
        environment[0] = path.data;

        r = analyze(paths, true, environment, &said, diag);
        if (r == ANALYZE_E_FINDINGS && said.n_bytes > 0 &&
            strstr(said.data, "--recursive-errors")) {
                buf_clear(&said);
                r = analyze(paths, false, environment, &said, diag);
        }
        if (r != ANALYZE_E_FINDINGS)
                return r;

        /* Lines beyond the limit of `ret_text` are dropped. */
        for (char *rest = said.data, *line; error == 0 && (line = strsep(&rest, "\n"));)
                error = append_line(line, &in_value, ret_text);
        check_oom(error);
        return r;
}
