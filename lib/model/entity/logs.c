/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/logs.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/model/json/fields.h"
#include "lib/unit/quadlet.h"

enum { STAMP_BYTES = 32 };

static const char *stamp(uint64_t at_ms, char text[static STAMP_BYTES]) {
        (void)snprintf(text, STAMP_BYTES, "@%" PRIu64 ".%03" PRIu64, at_ms / 1000, at_ms % 1000);
        return text;
}

bool logs_is_reversed(const LogsRequest *logs) {
        return (logs->to_ms > 0 || (logs->grep && !logs->follows)) && logs->lines &&
               !streq(logs->lines, "all");
}

static int journal_words(const LogsRequest *logs, StrList *words) {
        char from[STAMP_BYTES], to[STAMP_BYTES];
        const char *const flags[][2] = {
                /* `systemctl status` also shows the journal that LogNamespace= names. */
                { "--namespace=", "*" },
                { "--no-pager", "" },
                { "--lines=", logs->lines },
                { "--since=", logs->to_ms > 0 ? stamp(logs->from_ms, from) : logs->since },
                { "--until=", logs->to_ms > 0 ? stamp(logs->to_ms, to) : NULL },
                { "--reverse", logs_is_reversed(logs) ? "" : NULL },
                { "--grep=", logs->grep },
                { "--after-cursor=", logs->after },
                { "--output=", logs->output },
                { "--output-fields=", logs->fields },
                { "--all", logs->fields ? "" : NULL },
                { "--follow", logs->follows ? "" : NULL },
                { "--merge", logs->any_boot_of ? "" : NULL },
                { "_MACHINE_ID=", logs->any_boot_of },
        };
        QuadletName room;
        int r = strlist_add(words, "journalctl");

        for (size_t i = 0; r == 0 && i < logs->units->n_items; i++)
                r = strlist_addf(words, "%s%s", logs->is_of_user ? "--user-unit=" : "--unit=",
                                 quadlet_service(logs->units->items[i], &room));
        /* Flag and value are one word, because a value may begin with a dash. */
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(flags); i++)
                if (flags[i][1])
                        r = strlist_addf(words, "%s%s", flags[i][0], flags[i][1]);
        return r;
}

static int status_words(const LogsRequest *logs, StrList *words) {
        const char *const command[] = { "systemctl", logs->is_of_user ? "--user" : NULL, "status",
                                        "-l", "--" };
        QuadletName room;
        int r = 0;

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(command); i++)
                if (command[i])
                        r = strlist_add(words, command[i]);
        for (size_t i = 0; r == 0 && i < logs->units->n_items; i++)
                r = strlist_add(words, quadlet_service(logs->units->items[i], &room));
        return r;
}

/* Reads the last health check from the journal, where podman logs each with the container's labels; one
 * label names the service. podman itself cannot be asked from fleetd's sandbox, or by users other than
 * root. */
static int health_words(const LogsRequest *logs, StrList *words) {
        char pattern[2 * sizeof(QuadletName)];
        QuadletName room;
        const char *const command[] = { "journalctl",
                                        "--no-pager",
                                        "--quiet",
                                        "--reverse",
                                        "--lines=1",
                                        "--output=cat",
                                        "--output-fields=PODMAN_HEALTH_STATUS",
                                        pattern,
                                        "PODMAN_EVENT=health_status",
                                        logs->is_of_user ? "--user" : "_UID=0" };
        int r = 0;

        (void)snprintf(pattern, sizeof(pattern), "--grep=PODMAN_SYSTEMD_UNIT=\\Q%s\\E[,)]",
                       quadlet_service(logs->units->items[0], &room));
        for (size_t i = 0; r == 0 && i < ELEMENTSOF(command); i++)
                r = strlist_add(words, command[i]);
        return r;
}

int logs_words(const LogsRequest *logs, StrList *words) {
        if (logs->kind == LOGS_STATUS && logs->is_health)
                return health_words(logs, words);
        return logs->kind == LOGS_JOURNAL ? journal_words(logs, words) : status_words(logs, words);
}

bool logs_is_text(const LogsRequest *logs) {
        return !streq_optional(logs->output, "export");
}

static int exit_read(const json_t *object, const char *key, void *value, Diag *diag) {
        LogsPiece *piece = value;
        uint64_t code = 0;
        int r = json_in_get_number(object, key, &code, diag);

        if (code > UINT8_MAX)
                return diag_set(diag, -EBADMSG, "\"exit\" must be an exit code");
        piece->is_end = json_in_get(object, key);
        piece->exit_code = (uint8_t)code;
        return r;
}

static void exit_write(JsonOut *out, const char *key, const void *value) {
        const LogsPiece *piece = value;

        if (piece->is_end)
                json_out_number(out, key, piece->exit_code);
}

static const FieldOps exit_ops = { exit_read, exit_write };

static const Field piece_fields[] = {
        { "err", MEMBER(LogsPiece, err) },
        { "exit" },
        { "out", MEMBER(LogsPiece, out) },
};
const Schema logs_piece_schema = { SCHEMA(LogsPiece, piece_fields),
                                   LINKS({ "exit", .ops = &exit_ops }) };
