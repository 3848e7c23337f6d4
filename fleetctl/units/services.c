/* SPDX-License-Identifier: Apache-2.0 */

/* This runs the code of fleet-quadlet, so the generator gets what it gets on a machine: one unit at
 * a time, with the files that it names. */

#include <ctype.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/units/args.h"
#include "fleetctl/units/check.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/host/files/generated.h"
#include "lib/model/entity/service.h"
#include "machine/podman.h"
#include "programs/quadlet/task.h"

enum { SOURCES_E_UNUSABLE = 1 /* the generator need not be asked */ };

/* --- sources --- */

/* A network, volume or image can be made from its template; a pod or container must be a unit. */
static const FolderUnit *find_named(const Folder *folder, const char *name) {
        const FolderUnit *unit = folder_find(folder, name);

        if (unit || !quadlet_is_resource(quadlet_kind(name)))
                return unit;
        return folder_find(folder, service_name(name).text);
}

/* Appends a file to the generator's input. Machines get only instances, so if the checked unit is a
 * template, it becomes the instance "i". Files that it names with specifiers are left out. */
static int append_source(const char *name, const UnitFile *file, Buf *out, StrList *named) {
        _cleanup_(unit_file_freep) UnitFile *known = NULL;
        const bool is_template = out->n_bytes == 0 && unit_name_is_template(name);
        const char *suffix = strrchr(name, '.');
        int r;

        must(unit_file_new(&known));
        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options)
                if (!is_template || !quadlet_option_can_name(option) || !strchr(option->value, '%'))
                        must(unit_file_add_option(known, option));
                else if (streq(option->name, "Image"))
                        must(unit_file_add(known, option->section, "Image", "localhost/image"));
        r = buf_printf(out, "%.*s%s%s%c", (int)(suffix - name), name, is_template ? "i" : "",
                       suffix, '\0');
        if (r == 0)
                r = unit_file_print(known, out);
        if (r == 0)
                r = buf_append(out, "", 1);
        return r < 0 ? r : quadlet_named(known, name, named);
}

/* Does Image= name a .build file in the same folder? unit_check_warnings() reports that. */
static bool is_built(const FolderUnit *unit) {
        _cleanup_(freep) char *image = NULL, *path = NULL;

        must(quadlet_get(unit->file, quadlet_section(quadlet_kind(unit->name)), "Image", &image));
        if (!image || !quadlet_unsupported_header(image))
                return false;
        path = unit_args_path(unit->path, image);
        return access(path, F_OK) == 0;
}

/* Collects `unit` and all files that it names. Faults in those are left to their own checks. */
static int gather(const Folder *folder, const FolderUnit *unit, Buf *out, StrList *ret_findings) {
        _cleanup_(strlist_done) StrList named = { 0 };
        size_t n_own = 0;
        int r = 0, outcome = 0;

        for (size_t i = 0; r == 0 && i <= named.n_items; i++) {
                const char *name = i == 0 ? unit->name : named.items[i - 1];
                const FolderUnit *source = find_named(folder, name);

                if (source && quadlet_check(source->file, name, NULL) == 0 && !is_built(source))
                        r = append_source(name, source->file, out, &named);
                else
                        outcome = SOURCES_E_UNUSABLE;
                if (i == 0)
                        n_own = named.n_items;
                else if (!source && i <= n_own)
                        faults_add(ret_findings, unit->path,
                                   "it names %s, which is missing here or cannot be read", name);
        }
        return r < 0 ? r : outcome;
}

/* --- the generator's messages --- */

static bool is_in_a_value(const UnitFile *file, const char *word) {
        FOREACH_OPTION (option, file, NULL, NULL) {
                const char *value = option->value;

                if (streq(option->section, "Unit"))
                        continue;
                for (const char *c = value; (c = strstr(c, word)); c++)
                        if ((c == value || !isalpha((unsigned char)c[-1])) &&
                            !isalpha((unsigned char)c[strlen(word)]))
                                return true;
        }
        return false;
}

/* Appends a message of the generator without the values that it may quote. Messages differ between
 * versions, so this keeps only words before the first quotation mark or colon that consist of letters
 * and occur in no value. "unsupported key" quotes no value, but ends in a temporary path. */
static void append_without_values(char *message, const UnitFile *file, Buf *out) {
        static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
        const char *path = strstr(message, " in /"), *word;
        char *quote = strpbrk(message, "'\":");

        if (path && begins_with(message, "unsupported key ")) {
                xbuf_printf(out, " %.*s", (int)(path - message), message);
                return;
        }
        if (quote)
                memcpy(quote, "'", 2);
        while ((word = strsep(&message, " "))) {
                bool is_plain = !word[strspn(word, letters)] && *word && !is_in_a_value(file, word);

                xbuf_printf(out, " %s", is_plain ? word : "...");
        }
}

static void report_refusal(const Task *task, const FolderUnit *unit, char *message,
                           StrList *ret_findings) {
        _cleanup_(buf_done) Buf said = xbuf_make();
        char *colon = strstr(message, ": ");

        if (!colon) {
                faults_add(ret_findings, unit->path, "%s", message);
                return;
        }
        message = colon + strlen(": ");

        /* The message begins with a quoted file name. Only those about `unit` are reported. */
        for (size_t i = 0; i < task->n_sources; i++) {
                char label[sizeof(QuadletName) + 4];
                char *found;

                (void)snprintf(label, sizeof(label), "\"%s\": ", task->sources[i].name);
                found = strstr(message, label);
                if (found && i > 0)
                        return;
                if (found) {
                        message = found + strlen(label);
                        break;
                }
        }
        append_without_values(message, unit->file, &said);
        faults_add(ret_findings, unit->path, "podman refuses it:%s", said.data);
}

/* --- services --- */

/* Stands in for a missing generator: writes the sections that podman would pass through. */
static int write_remainder(const Task *task, const char *path) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        UnitFile *file = task->sources->file;
        int r;

        unit_file_remove(file, quadlet_section(quadlet_kind(task->name)), NULL);
        unit_file_remove(file, "Quadlet", NULL);
        if (!unit_file_get_last(file, "Service", "ExecStart"))
                must(unit_file_add(file, "Service", "ExecStart", "/bin/true"));
        r = adapt_service(task, task->sources, file);
        if (r == 0)
                r = unit_file_print(file, &text);
        return r < 0 ? r : file_write(path, text.data, text.n_bytes, 0644);
}

static int make_directory(Services *services) {
        const char *parent = getenv("TMPDIR");

        if (*services->directory)
                return 0;
        (void)task_join(parent && *parent == '/' ? parent : "/tmp", ".", "fleetctl-XXXXXX",
                        services->directory);
        if (mkdtemp(services->directory))
                return 0;
        *services->directory = '\0';
        return -errno;
}

static int generate(Services *services, const Task *task, Diag *diag) {
        char made[PATH_MAX], path[PATH_MAX];
        QuadletName room;
        int r = make_directory(services);

        if (r < 0)
                return r;
        if (mkdir(task_join(services->directory, ".", task->name, path), 0700) < 0)
                return -errno;
        (void)task_join(services->directory, task->name, generated_service, made);
        r = services->lacks_generator ? write_remainder(task, made) : task_generate(task, diag);
        if (r < 0)
                return r;
        if (rename(made, task_join(services->directory, ".", quadlet_service(task->name, &room),
                                   path)) < 0)
                return -errno;
        xstrlist_add(&services->paths, path);
        return 0;
}

void services_add(Services *services, const Folder *folder, const FolderUnit *unit,
                  StrList *ret_findings) {
        _cleanup_(buf_done) Buf sources = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(task_done) Task task = { .name = unit->name,
                                           .manager = "--system",
                                           .quadlet_directory = services->directory,
                                           .link_directory = services->directory,
                                           .files_directory = services->directory };
        Diag diag = { 0 };
        int r;

        services->lacks_generator = !podman_generator();
        r = gather(folder, unit, &sources, ret_findings);
        if (r == 0)
                r = task_parse(&task, sources.data, sources.n_bytes, &diag);
        if (r == 0)
                r = generate(services, &task, &diag);
        check_oom(r);
        if (r == -EBADMSG)
                report_refusal(&task, unit, diag.message, ret_findings);
        else if (r < 0)
                faults_add(ret_findings, unit->path, "cannot make its service: %s", strerror(-r));
}

void services_add_plain(Services *services, const FolderUnit *unit, StrList *ret_findings) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        char path[PATH_MAX];
        int r = make_directory(services) ?: unit_file_print(unit->file, &text);

        r = r
                    ?: file_write(task_join(services->directory, ".", unit->name, path), text.data,
                                  text.n_bytes, 0600);
        if (r < 0)
                faults_add(ret_findings, unit->path, "cannot write it for systemd-analyze: %s",
                           strerror(-r));
        else
                xstrlist_add(&services->paths, path);
}

/* "Restart=: ", for the option at this line of a file; empty if there is none. */
static void name_option(const char *path, unsigned long line, Diag *ret_label) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;

        if (file_read(path, UNIT_FILE_MAX_BYTES, &text, &n_bytes) < 0 ||
            unit_file_parse(text, n_bytes, &file, NULL) < 0)
                return;
        for (size_t i = 0; i < file->n_options && file->options[i].line <= line; i++)
                diag_set(ret_label, 0, "%.100s=: ", file->options[i].name);
}

void services_report(const Services *services, const Folder *folder, const char *line,
                     StrList *ret_lines) {
        const char *own = *services->directory ? strstr(line, strrchr(services->directory, '/'))
                                               : NULL;

        if (!own) {
                xstrlist_add_once(ret_lines, line);
                return;
        }

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units) {
                QuadletName room;
                const char *service = quadlet_service(unit->name, &room), *hint;
                const char *rest = own + strlen("/fleetctl-XXXXXX/");
                char path[PATH_MAX], *message;
                unsigned long number;
                Diag label = { 0 };

                rest += begins_with(rest, "./") ? 2 : 0;
                if (!begins_with(rest, service) || rest[strlen(service)] != ':')
                        continue;
                number = strtoul(rest + strlen(service) + 1, &message, 10);
                message += strspn(message, ": ");
                hint = strstr(message, analyze_hint);
                if (hint)
                        name_option(task_join(services->directory, ".", service, path), number,
                                    &label);
                faults_add(ret_lines, unit->path, "in its service: %s%.*s", label.message,
                           (int)(hint ? (size_t)(hint - message) : strlen(message)), message);
                return;
        }
}

void services_done(Services *services) {
        if (*services->directory)
                (void)file_remove_tree(services->directory);
        strlist_done(&services->paths);
}
