/* SPDX-License-Identifier: Apache-2.0 */

/* The formats that show fields (journalctl(1)):
 *
 *   verbose   a line of four blanks and NAME=; the further lines of a value are indented more
 *   json...   an object for each entry, whose values are strings, null or arrays
 *   cat       the bare values of the fields that were asked for
 *
 * `systemctl status` draws a tree of processes. Each has one line: blanks, branches in UTF-8 or ASCII,
 * the PID, and the command line. Its other lines show commands as the unit file has them, unexpanded.
 */

#include "api/logs/redact.h"

#include <ctype.h>

#include "lib/base/macro.h"

#define VERBOSE_INDENT  "    "
#define NAME_CHARACTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"

/* `list` has a blank before each word. */
static bool is_listed(const char *list, const char *name, size_t n_bytes) {
        for (const char *word = list; *word;) {
                size_t n = strcspn(++word, " ");

                if (n == n_bytes && memcmp(word, name, n) == 0)
                        return true;
                word += n;
        }
        return false;
}

/* Must this field be hidden? Those with a command line are, and all COREDUMP fields except those known
 * to be harmless. */
static bool is_omitted(const char *name, size_t n_bytes) {
        static const char prefix[] = "COREDUMP";
        static const char hidden[] = " _CMDLINE OBJECT_CMDLINE PODMAN_CONTAINER_INSPECT_DATA";
        static const char shown[] =
                " _CGROUP _COMM _CWD _EXE _FILENAME _GID _HOSTNAME _OWNER_UID"
                " _PACKAGE_JSON _PACKAGE_NAME _PACKAGE_VERSION _PID _PROC_CGROUP"
                " _PROC_LIMITS _PROC_STATUS _RLIMIT _ROOT _SESSION _SIGNAL"
                " _SIGNAL_NAME _SLICE _TIMESTAMP _TRUNCATED _UID _UNIT _USER_UNIT";
        const size_t n_prefix = sizeof(prefix) - 1;

        if (n_bytes < n_prefix || memcmp(name, prefix, n_prefix) != 0)
                return is_listed(hidden, name, n_bytes);
        return !is_listed(shown, name + n_prefix, n_bytes - n_prefix);
}

/* Filters logs->fields. An empty list would mean journalctl's default, so it gets a dummy field. */
static int redact_fields(LogsRequest *logs) {
        static const char none[] = "FLEET_NO_FIELD";
        char *list = malloc(strlen(logs->fields) + sizeof(none)), *end = list;

        if (!list)
                return -ENOMEM;

        for (const char *name = logs->fields; *name; name += *name == ',') {
                size_t n = strcspn(name, ",");

                if (n > 0 && strspn(name, NAME_CHARACTERS) == n && !is_omitted(name, n)) {
                        if (end > list)
                                *end++ = ',';
                        end = mempcpy(end, name, n);
                }
                name += n;
        }
        if (end == list)
                end = stpcpy(list, none);
        *end = '\0';
        free_text(logs->fields);
        logs->fields = list;
        return 0;
}

int redact_request(LogsRequest *logs, Redactor *ret_redactor) {
        *ret_redactor = (Redactor){ 0 };
        if (logs->kind == LOGS_STATUS)
                ret_redactor->state = REDACT_STATUS_LINE;
        else if (streq_optional(logs->output, "verbose"))
                ret_redactor->state = REDACT_VERBOSE_NAME;
        else if (logs->output && begins_with(logs->output, "json"))
                ret_redactor->state = REDACT_JSON_OUTSIDE;
        return logs->fields ? redact_fields(logs) : 0;
}

/* Each of the following takes one byte, and returns the new end of the output. */

static char *pass(const Redactor *redactor, char c, char *out) {
        if (!redactor->is_omitted)
                *out++ = c;
        return out;
}

static char *pass_held(Redactor *redactor, char *out) {
        size_t n = redactor->is_omitted ? 0 : redactor->n_held;

        redactor->n_held = 0;
        return mempcpy(out, redactor->held, n);
}

static char *take_verbose_name(Redactor *redactor, char c, char *out) {
        const size_t n_indent = sizeof(VERBOSE_INDENT) - 1;
        const char *line = redactor->held;
        size_t n = redactor->n_held;

        if (c != '=' && c != '\n' && n < REDACT_HELD_BYTES - 1) {
                redactor->held[redactor->n_held++] = c;
                return out;
        }
        if (n < n_indent || memcmp(line, VERBOSE_INDENT, n_indent) != 0)
                redactor->is_omitted = false;
        else if (n > n_indent && line[n_indent] != ' ')
                redactor->is_omitted = is_omitted(line + n_indent, n - n_indent);
        if (c != '\n')
                redactor->state = REDACT_VERBOSE_VALUE;
        return pass(redactor, c, pass_held(redactor, out));
}

/* Collects a field's name. The comma before it is written only once the field is known to be shown. */
static char *take_json_name(Redactor *redactor, char c, char *out) {
        const char *quote = memchr(redactor->held, '"', redactor->n_held);
        const char *end = redactor->held + redactor->n_held;

        if (!quote || c != '"') {
                if (redactor->n_held < REDACT_HELD_BYTES - 1)
                        redactor->held[redactor->n_held++] = c;
                return out;
        }
        redactor->state = REDACT_JSON_VALUE;
        redactor->is_omitted = is_omitted(quote + 1, (size_t)(end - quote - 1));
        if (redactor->has_member)
                out = pass(redactor, ',', out);
        redactor->has_member |= !redactor->is_omitted;
        return pass(redactor, c, pass_held(redactor, out));
}

static char *take_json_value(Redactor *redactor, char c, char *out) {
        if (c == ',' && redactor->depth == 0) {
                redactor->state = REDACT_JSON_NAME;
                return out;
        }
        if (c == '}')
                *redactor = (Redactor){ .state = REDACT_JSON_OUTSIDE };
        else if (c == '"')
                redactor->state = REDACT_JSON_STRING;
        else if (c == '[')
                redactor->depth++;
        else if (c == ']' && redactor->depth > 0)
                redactor->depth--;
        return pass(redactor, c, out);
}

/* The state after one more byte of a line of the status. */
static RedactState follow_status(RedactState state, unsigned char c) {
        switch (state) {
        case REDACT_STATUS_LINE:
                return c == ' ' ? REDACT_STATUS_INDENT : REDACT_STATUS_REST;
        case REDACT_STATUS_INDENT:
                if (c == ' ')
                        return state;
                return isalnum(c) ? REDACT_STATUS_REST : REDACT_STATUS_BRANCH;
        case REDACT_STATUS_BRANCH:
                if (isdigit(c))
                        return REDACT_STATUS_PID;
                return isalpha(c) ? REDACT_STATUS_REST : state;
        case REDACT_STATUS_PID:
                if (c == ' ')
                        return REDACT_STATUS_PROGRAM;
                return isdigit(c) ? state : REDACT_STATUS_REST;
        case REDACT_STATUS_PROGRAM:
                return c == ' ' ? REDACT_STATUS_REST : state;
        default:
                return state;
        }
}

/* A process that has set its title has it as one quoted word, which is cut like a command line. */
static char *take_status(Redactor *redactor, char c, char *out) {
        const bool is_program = redactor->state == REDACT_STATUS_PROGRAM;

        if (c == '\n') {
                *redactor = (Redactor){ .state = REDACT_STATUS_LINE };
        } else {
                redactor->is_omitted |= is_program && c == ' ';
                redactor->state = follow_status(redactor->state, (unsigned char)c);
        }
        return is_program && c == '"' ? out : pass(redactor, c, out);
}

static char *take(Redactor *redactor, char c, char *out) {
        switch (redactor->state) {
        case REDACT_OFF:
                break;
        case REDACT_VERBOSE_NAME:
                return take_verbose_name(redactor, c, out);
        case REDACT_VERBOSE_VALUE:
                if (c == '\n')
                        redactor->state = REDACT_VERBOSE_NAME;
                break;
        case REDACT_JSON_OUTSIDE:
                if (c == '{')
                        redactor->state = REDACT_JSON_NAME;
                break;
        case REDACT_JSON_NAME:
                return take_json_name(redactor, c, out);
        case REDACT_JSON_VALUE:
                return take_json_value(redactor, c, out);
        case REDACT_JSON_STRING:
                if (c == '\\')
                        redactor->state = REDACT_JSON_ESCAPE;
                else if (c == '"')
                        redactor->state = REDACT_JSON_VALUE;
                break;
        case REDACT_JSON_ESCAPE:
                redactor->state = REDACT_JSON_STRING;
                break;
        case REDACT_STATUS_LINE ... REDACT_STATUS_REST:
                return take_status(redactor, c, out);
        }
        return pass(redactor, c, out);
}

size_t redact(Redactor *redactor, const char *bytes, size_t n_bytes, char *out) {
        char *end = out;

        for (size_t i = 0; i < n_bytes; i++)
                end = take(redactor, bytes[i], end);
        return (size_t)(end - out);
}
