/* SPDX-License-Identifier: Apache-2.0 */

/* A Compose project: its file, then .env and the override file, each after a form feed. Whatever they
 * say, no file leaves the folder, no value becomes a line of its own, and no message has a control
 * character. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/compose/compose.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/quadlet.h"
#include "tests/fuzz/fuzz.h"

static struct {
        const char *path, *text;
} files[] = { { "compose.yaml" }, { ".env" }, { "compose.override.yaml" }, { "conf/a", "text\n" } };

static const char *text_of(const char *path) {
        for (size_t i = 0; i < ELEMENTSOF(files); i++)
                if (streq(path, files[i].path))
                        return files[i].text;
        return NULL;
}

static PathKind get_kind(const char *path) {
        if (streq(path, "conf"))
                return PATH_FOLDER;
        return text_of(path) ? PATH_FILE : PATH_ABSENT;
}

static int read_file(const char *path, char **ret_text, size_t *ret_n_bytes) {
        if (!text_of(path))
                return -ENOENT;
        *ret_text = xstrdup(text_of(path));
        *ret_n_bytes = strlen(*ret_text);
        return 0;
}

static int list_folder(const char *, StrList *ret_names) {
        return strlist_add(ret_names, "a");
}

static char *get_variable(const char *name) {
        return streq(name, "PWD") ? (char *)"/home/anna" : NULL;
}

static void check_unit(const Buf *text) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        fuzz_require(quadlet_parse(text->data, text->n_bytes, &file, NULL) == 0,
                     "a unit does not parse");
        fuzz_require(file->ignored_line == 0, "a line is no option");
        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options) {
                fuzz_require(!strpbrk(option->value, "\r\n"), "a line is continued");
                fuzz_require(!streq(option->name, "Injected"), "a value has become an option");
        }
}

static void check_messages(const StrList *messages) {
        for (size_t i = 0; i < messages->n_items; i++)
                fuzz_require(!strpbrk(messages->items[i], "\n\r\033"),
                             "a message has a control character");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        static const ComposeSystem system = { get_kind, read_file, list_folder, get_variable };
        char *path = (char *)"compose.yaml", *domain = (char *)"web=example.com";
        _cleanup_(compose_result_done) ComposeResult result = { 0 };
        _cleanup_(freep) char *text = fuzz_string(data, n_bytes);
        const Options options = { .domains = { &domain, strstr(text, "80:") ? 1 : 0 } };
        char *rest = text;

        for (size_t i = 0; i < 3; i++)
                files[i].text = strsep(&rest, "\f");
        compose_translate(
                &(ComposeRequest){ { &path, 1 },
                                   "app",
                                   &options,
                                   &system,
                                   .layout = n_bytes % 2 ? COMPOSE_SPREAD_OUT : COMPOSE_TOGETHER },
                &result);
        check_messages(&result.faults);
        check_messages(&result.notes);
        if (result.faults.n_items > 0)
                return 0;

        fuzz_require(result.n_files >= 2, "neither a fault nor a unit");
        FOREACH_IN_ARRAY (const ComposeItem, file, result.files, result.n_files) {
                fuzz_require(attached_name_is_valid(file->name, strlen(file->name)),
                             "a file has a dangerous name");
                if (begins_with(file->name, "app-") && file->content.n_bytes <= UNIT_FILE_MAX_BYTES)
                        check_unit(&file->content);
        }
        return 0;
}
