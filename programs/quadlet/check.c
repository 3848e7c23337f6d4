/* SPDX-License-Identifier: Apache-2.0 */

/* Gives a container that takes the check of its image that check as HealthCmd=. Left to itself, podman
 * ignores it in an image of OCI's format. In Docker's, it ignores the unit's HealthInterval= and the
 * like, and runs the check without the variables that are secrets. */

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "machine/podman.h"
#include "programs/quadlet/env.h"
#include "programs/quadlet/project.h"

enum { CONFIGURATION_MAX_BYTES = 4 * 1024 * 1024, DIGEST_BYTES = 72 };

static const char section[] = "Container";

static bool has_flag(const UnitFile *file, const char *flag) {
        FOREACH_OPTION_IN_FORCE (option, file, section, "PodmanArgs")
                if (strstr(option->value, flag))
                        return true;
        return false;
}

static void encode_base64(const char *text, char *ret_digits) {
        static const char digits[] =
                "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

        for (size_t n_left = strlen(text), n; n_left > 0; n_left -= n, text += n) {
                unsigned bits = 0;

                n = n_left < 3 ? n_left : 3;
                for (size_t i = 0; i < n; i++)
                        bits |= (unsigned)(unsigned char)text[i] << (16 - 8 * i);
                for (size_t i = 0; i < 4; i++)
                        *ret_digits++ = i <= n ? digits[bits >> (18 - 6 * i) & 63] : '=';
        }
        *ret_digits = '\0';
}

/* No command of podman's prints the configuration as the registry has served it, short of copying all
 * layers. Its storage has it in a file that is named after its digest, which is the image's ID. */
static int read_configuration(const char *id, char **ret_json, size_t *ret_n_bytes) {
        static const char format[] =
                "--format={{.Store.GraphRoot}}/{{.Store.GraphDriverName}}-images";
        _cleanup_(buf_done) Buf folder = buf_make(PATH_MAX);
        char digest[DIGEST_BYTES], name[2 * DIGEST_BYTES], path[PATH_MAX];
        int r = podman_ask((const char *[]){ "podman", "info", format, NULL }, &folder);

        (void)snprintf(digest, sizeof(digest), "sha256:%.64s", id);
        encode_base64(digest, name);
        r = r ?: path_format(path, "%s/%s/=%s", text_trim(folder.data), id, name);
        return r ?: file_read(path, CONFIGURATION_MAX_BYTES, ret_json, ret_n_bytes);
}

/* Escapes whatever Quadlet or systemd would take for its own. */
static int print_command(const StrList *words, bool needs_variables, Buf *out) {
        int r;

        /* podman gives an array of one word to a shell, which the image may lack. */
        if (words->n_items == 1 && !needs_variables && !strpbrk(*words->items, " \t\r\n\"'\\$%"))
                return buf_printf(out, "CMD %s", *words->items);
        r = buf_append_string(out, needs_variables ? "[\"" ENV_PROGRAM "\",\"--\",\"" : "[\"");
        for (size_t i = 0; r == 0 && i < words->n_items; i++) {
                const char *end = i + 1 < words->n_items ? "\",\"" : "\"]";

                for (const char *c = words->items[i]; r == 0 && *c; c++)
                        r = strchr("\"\\$%", *c) || (unsigned char)*c < ' '
                                    ? buf_printf(out, "\\u%04x", (unsigned)*c)
                                    : buf_append(out, c, 1);
                r = r ?: buf_append_string(out, end);
        }
        return r;
}

static int add_default(UnitFile *file, const char *key, const char *value) {
        return quadlet_says(file, section, key, "") ? unit_file_add(file, section, key, value) : 0;
}

static int add_number(UnitFile *file, const char *key, uint64_t number, const char *unit) {
        char value[32];

        (void)snprintf(value, sizeof(value), "%" PRIu64 "%s", number, unit);
        return number > 0 ? add_default(file, key, value) : 0;
}

int check_add(const ImageCheck *check, UnitFile *file) {
        _cleanup_(buf_done) Buf command = buf_make(UNIT_FILE_MAX_BYTES);
        const size_t last = file->n_options - 1;
        int r;

        if (check->command.n_items == 0)
                return 0;
        r = print_command(&check->command, has_flag(file, "--init-path=" FLEET_ENV), &command);
        r = r ?: unit_file_add(file, section, "HealthCmd", command.data);
        /* In a unit of time that fleetd reads, too. */
        r = r ?: add_number(file, "HealthInterval", check->interval_ns / 1000, "us");
        r = r ?: add_number(file, "HealthTimeout", check->timeout_ns / 1000, "us");
        r = r ?: add_number(file, "HealthStartPeriod", check->start_period_ns / 1000, "us");
        r = r ?: add_number(file, "HealthRetries", check->n_retries, "");
        /* Otherwise a start that fails the first check would take a whole interval. */
        if (quadlet_awaits_health(file)) {
                r = r ?: add_default(file, "HealthStartupCmd", command.data);
                r = r ?: add_default(file, "HealthStartupInterval", "1s");
        }
        quadlet_end_line(file, last);
        return r;
}

int adapt_check(const Task *task, UnitFile *file) {
        _cleanup_(freep) char *pattern = NULL, *image = NULL, *json = NULL;
        _cleanup_(buf_done) Buf id = buf_make(PATH_MAX);
        ImageCheck check = { 0 };
        size_t n_bytes;
        int r;

        if (!task->units_directory || !quadlet_takes_image_check(file) ||
            has_flag(file, "--health-cmd"))
                return 0;
        r = quadlet_get(file, section, "Image", &pattern)
                    ?: specifier_expand(pattern ?: "", task->sources->generated.text, &image);
        /* Without the image's check, podman says at the start what is missing. */
        if (r < 0 ||
            podman_ask((const char *[]){ "podman", "image", "inspect", "--format={{.ID}}", "--",
                                         image, NULL },
                       &id) != 0 ||
            read_configuration(text_trim(id.data), &json, &n_bytes) != 0)
                return r;
        r = image_check_parse(json, n_bytes, &check) ?: check_add(&check, file);
        strlist_done(&check.command);
        return r == -EBADMSG ? 0 : r;
}
