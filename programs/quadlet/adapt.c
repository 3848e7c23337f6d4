/* SPDX-License-Identifier: Apache-2.0 */

/* Adapts the Quadlet files that podman's generator reads, and the services that it writes. */

#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/directive.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/unit-name.h"
#include "programs/quadlet/span.h"

static bool is_dependency(const UnitOption *option) {
        return streq(option->section, "Unit") && directive_find(option->name);
}

static const char *service_of(const Task *task, const char *name, QuadletName *room) {
        FOREACH_IN_ARRAY (const Source, source, task->sources, task->n_sources)
                if (quadlet_is_same_service(source->name, name) ||
                    streq_optional(quadlet_alias(source->file, source->name, room), name))
                        return source->service.text;
        return quadlet_service(name, room);
}

/* Appends `word` with its specifiers unexpanded, unless its unit has another name on the machine. */
static int append_dependency(const Task *task, const Source *source, const char *word, Buf *out) {
        _cleanup_(freep) char *name = NULL;
        const char *service;
        QuadletName room;
        int r = specifier_expand(word, source->generated.text, &name);

        if (r < 0)
                return r;
        service = service_of(task, name, &room);
        return buf_append_string(out, streq(service, name) ? word : service);
}

/* Replaces each unit in a dependency by the name that its service has on this machine. */
static int rename_dependencies(const Task *task, const Source *source, UnitOption *option) {
        _cleanup_(buf_done) Buf out = buf_make(UNIT_FILE_MAX_BYTES);
        char *rest = option->value;
        const char *word;
        int r = 0;

        while (r == 0 && (word = strsep(&rest, " \t"))) {
                r = append_dependency(task, source, word, &out);
                if (r == 0 && rest)
                        r = buf_append_string(&out, " ");
        }
        if (r < 0)
                return r;

        free(option->value);
        option->value = buf_take_string(&out);
        return 0;
}

/* Expands specifiers where the option names another source: the generator takes "%i" literally. */
static int expand_named(const Task *task, const Source *source, UnitOption *option) {
        _cleanup_(freep) char *value = NULL;
        int r = specifier_expand(option->value, source->name, &value);

        for (size_t i = 1; r == 0 && i < task->n_sources; i++)
                if (strstr(value, task->sources[i].name)) {
                        free(option->value);
                        option->value = TAKE(value);
                        break;
                }
        return r;
}

/* Names an instance of any kind but a container, since podman's versions disagree on that, and some
 * refuse their own choice. The pattern is that of containers: systemd-data_1 for data@1.volume. */
static int name_instance(const Source *source, UnitFile *file) {
        char key[32], value[sizeof(QuadletName)];
        const char *service = source->generated.text;
        int r;

        (void)snprintf(value, sizeof(value), "%.*s", (int)(strrchr(service, '.') - service),
                       service);
        r = unit_file_add(file, source->section, "ServiceName", value);

        (void)snprintf(key, sizeof(key), "%sName", source->section);
        if (r < 0 || source->kind == QUADLET_IMAGE ||
            unit_file_get_last(file, source->section, key))
                return r;
        (void)snprintf(value, sizeof(value), "systemd-%.*s",
                       (int)(strrchr(source->name, '.') - source->name), source->name);
        value[strcspn(value, "@")] = '_';
        return unit_file_add(file, source->section, key, value);
}

static int add_defaults(const Source *source, UnitFile *file) {
        char label[sizeof(task_label) + sizeof(QuadletName)];

        /* Otherwise the pod would end whenever its only container is replaced. */
        if (source->kind == QUADLET_POD && !unit_file_get(file, "Pod", "ExitPolicy"))
                return unit_file_add(file, "Pod", "PodmanArgs", "--exit-policy=continue");
        /* The default name in later versions. podman 4 uses "systemd-%N", and then refuses the "@". */
        if (source->kind == QUADLET_CONTAINER && unit_name_is_instance(source->name) &&
            quadlet_says(file, "Container", "ContainerName", ""))
                return unit_file_add(file, "Container", "ContainerName", "systemd-%p_%i");
        if (source->kind != QUADLET_NETWORK)
                return 0;
        (void)snprintf(label, sizeof(label), "%s=%s", task_label, source->name);
        return unit_file_add(file, "Network", "Label", label);
}

/* Removes ServiceName=, so that the service is named after its file; adapt_service() adds an alias
 * instead. podman derives a container's name from the service's, so ContainerName= is set here. */
static int drop_service_name(const Source *source, UnitFile *file) {
        _cleanup_(freep) char *pattern = NULL, *name = NULL;
        QuadletName room;
        const char *alias = quadlet_alias(file, source->name, &room);
        int r;

        unit_file_remove(file, source->section, "ServiceName");
        if (!alias || source->kind != QUADLET_CONTAINER)
                return unit_file_has_section(file, source->section)
                               ? 0
                               : unit_file_add(file, source->section, "PodmanArgs", "");

        r = quadlet_get(file, source->section, "ContainerName", &pattern);
        if (r == 0) {
                const char *usual = strchr(alias, '@') ? "systemd-%p_%i" : "systemd-%N";

                r = specifier_expand(pattern ?: usual, alias, &name);
        }
        return r < 0 ? r : unit_file_add(file, source->section, "ContainerName", name);
}

/* Expands the specifiers in the name of a container, pod or network. The generator would refuse them,
 * or copy them into the service of the referring unit, where they mean that unit. A volume's name is
 * left as podman makes it: with another name, the container would lose its data. */
static int spell_out_name(const Source *source, UnitFile *file) {
        _cleanup_(freep) char *pattern = NULL, *name = NULL;
        char key[32];
        int r;

        (void)snprintf(key, sizeof(key), "%sName", source->section);
        r = quadlet_get(file, source->section, key, &pattern);
        if (r < 0 || !pattern || source->kind == QUADLET_VOLUME)
                return r;
        r = specifier_expand(pattern, source->generated.text, &name);
        return r < 0 ? r : unit_file_add(file, source->section, key, name);
}

int adapt_source(const Task *task, const Source *source, UnitFile *file) {
        size_t last = source->file->n_options - 1;
        int r;

        FOREACH_OPTION (option, file, source->section, "ServiceName")
                last--;
        r = drop_service_name(source, file);
        if (r == 0)
                r = add_defaults(source, file);
        if (r == 0 && source->kind != QUADLET_CONTAINER && unit_name_is_instance(source->name))
                r = name_instance(source, file);
        if (r == 0 && task->n_sources > 1 && source != task->sources)
                r = spell_out_name(source, file);
        if (r == 0)
                r = adapt_source_names(task, source, file);
        quadlet_end_line(file, last);
        for (size_t i = 0; r == 0 && i < file->n_options; i++)
                if (is_dependency(&file->options[i]))
                        r = rename_dependencies(task, source, &file->options[i]);
                else if (quadlet_option_can_name(&file->options[i]))
                        r = expand_named(task, source, &file->options[i]);
        return r ?: adapt_source_spans(task, source, file);
}

bool source_has_policy(const Source *source, const char *policy) {
        return quadlet_says(source->file, "Container", "Pull", policy) ||
               quadlet_says(source->file, "Image", "Policy", policy);
}

const Source *task_image_source(const Task *task) {
        if (task->sources->kind != QUADLET_CONTAINER)
                return NULL;
        FOREACH_IN_ARRAY (const Source, source, task->sources, task->n_sources)
                if (source->kind == QUADLET_IMAGE &&
                    quadlet_says(task->sources->file, "Container", "Image", source->name))
                        return source;
        return task->sources;
}

bool source_follows_tag(const Source *source) {
        return source_has_policy(source, "always") || source_has_policy(source, "newer");
}

int adapt_image(const Task *task, const Source *source, UnitFile *file) {
        int r = 0;

        if (!task->image)
                return 0;
        if (source == task_image_source(task))
                r = unit_file_add(file, source->section,
                                  source->kind == QUADLET_IMAGE ? "ImageTag" : "Image",
                                  task->image);
        if (r == 0 && source == task->sources && source_follows_tag(source))
                r = unit_file_add(file, "Container", "Pull", "missing");
        return r;
}

/* With CgroupsMode=no-conmon a container is outside the service's control group, where systemd's
 * SIGKILL misses it. So the generator's ExecStopPost=, which is the last one, must not wait for
 * StopTimeout= again once ExecStop= has run out of time. */
static int kill_if_exclusive(const Source *source, UnitFile *file) {
        _cleanup_(requirements_freep) Requirements *wanted = NULL;
        int r = requirements_new(&wanted, source->file, source->name);

        for (size_t i = file->n_options; r == 0 && wanted->exclusive && i > 0; i--)
                if (unit_option_is(&file->options[i - 1], "Service", "ExecStopPost"))
                        return task_replace(&file->options[i - 1].value, " rm ", " rm --time=0 ");
        return r;
}

/* After the source's own RequiresMountsFor=, the generator adds one for each path that is mounted.
 * podman 5.4 does not quote these, so systemd would split them at blanks, and not wait for the disk. */
static int quote_mount_paths(const Source *source, UnitFile *file) {
        size_t n_own = 0, n_seen = 0;

        FOREACH_OPTION (option, source->file, "Unit", "RequiresMountsFor")
                n_own++;
        FOREACH_IN_ARRAY (UnitOption, option, file->options, file->n_options) {
                char *quoted;

                if (!unit_option_is(option, "Unit", "RequiresMountsFor") || ++n_seen <= n_own ||
                    *option->value == '"' || !strpbrk(option->value, " \t'\""))
                        continue;
                if (task_replace(&option->value, "\"", "\\\"") < 0)
                        return -ENOMEM;
                quoted = text_format("\"%s\"", option->value);
                if (!quoted)
                        return -ENOMEM;
                free(option->value);
                option->value = quoted;
        }
        return 0;
}

const char *source_kind_word(const Source *unit) {
        return unit->kind == QUADLET_POD ? "pod" : "container";
}

int source_given_name(const Source *unit, char **ret_pattern) {
        return quadlet_get(unit->file, unit->section,
                           unit->kind == QUADLET_POD ? "PodName" : "ContainerName", ret_pattern);
}

/* The generator's commands follow those of the unit. */
static UnitOption *last_command(UnitFile *file, const char *key) {
        for (size_t i = file->n_options; i > 0; i--)
                if (unit_option_is(&file->options[i - 1], "Service", key))
                        return &file->options[i - 1];
        return NULL;
}

static int put_before(UnitOption *command, const char *check) {
        const bool may_fail = *command->value == '-';
        char *value = text_format("%s%s %s", may_fail ? "-" : "", check, command->value + may_fail);

        if (!value)
                return -ENOMEM;
        free(command->value);
        command->value = value;
        return 0;
}

/* Has each start check that the name is not taken (foreign.c). */
static int add_name_check(const Task *task, const Source *source, UnitFile *file) {
        _cleanup_(freep) char *pattern = NULL, *check = NULL;
        UnitOption *removal = last_command(file, "ExecStopPost");
        UnitOption *creation = source->kind == QUADLET_POD ? last_command(file, "ExecStartPre")
                                                           : NULL;
        const int r = source_given_name(source, &pattern);

        /* podman refuses such a name anyway. */
        if (r < 0 || !pattern || strpbrk(pattern, "\"\\\n"))
                return r;
        /* It runs the command that follows it, if any. Only one exit status prevents that, since the
         * service outlasts a downgrade to a program without the check. */
        check = text_format(
                "/bin/sh -c '\"$$0\" name \"$$1\" \"$$2\" \"$$3\" \"$$4\"; test $$? != %d && shift 4 && exec \"$$@\"' %s %s \"%s\" %%n \"%s\"",
                EXIT_NAME_TAKEN, FLEET_QUADLET, source_kind_word(source), pattern,
                task->units_directory ?: "");
        if (!check)
                return -ENOMEM;
        /* It also runs after a refusal, and may go by the name instead of a file with the ID. */
        if (removal && !strstr(removal->value, "file=") && put_before(removal, check) < 0)
                return -ENOMEM;
        return creation ? put_before(creation, check)
                        : unit_file_add(file, "Service", "ExecStartPre", check);
}

/* A volume that is started as a unit has a second service, beside that of the containers that name it.
 * If both create it at once, one fails in spite of --ignore. So the first try does not count. */
static int add_first_try(UnitFile *file) {
        const UnitOption *creation = last_command(file, "ExecStart");
        _cleanup_(freep) char *command = NULL;

        if (!creation)
                return 0;
        command = text_format("-%s", creation->value);
        return command ? unit_file_add(file, "Service", "ExecStartPre", command) : -ENOMEM;
}

int adapt_service(const Task *task, const Source *source, UnitFile *file) {
        char input[PATH_MAX], files[PATH_MAX];
        QuadletName room;
        const char *alias = quadlet_alias(source->file, source->name, &room);
        int r = alias && !source->is_installed_here ? unit_file_add(file, "Install", "Alias", alias)
                                                    : 0;

        /* Redirect relative paths from the generator's input folder to the unit's attached files. */
        (void)task_join(task->quadlet_directory, task->name, "in", input);
        (void)snprintf(files, sizeof(files), "%s/%%n", task->files_directory);

        /* With SourcePath=, systemd would ask for a reload whenever the next version is prepared. */
        unit_file_remove(file, "Unit", "SourcePath");
        for (size_t i = 0; r == 0 && i < file->n_options; i++)
                r = is_dependency(&file->options[i])
                            ? rename_dependencies(task, source, &file->options[i])
                            : task_replace(&file->options[i].value, input, files);
        if (r == 0)
                r = quote_mount_paths(source, file);
        if (r == 0 && !quadlet_is_resource(source->kind))
                r = kill_if_exclusive(source, file) ?: add_name_check(task, source, file);
        if (r == 0 && source->kind == QUADLET_VOLUME)
                r = add_first_try(file);
        if (r == 0)
                r = adapt_service_names(task, source, file)
                            ?: adapt_service_spans(task, source, file);
        if (r < 0 || !source->is_installed_here)
                return r;

        r = unit_file_add(file, "Unit", "IgnoreOnIsolate", "yes");
        return r < 0 ? r : unit_file_add(file, "Unit", "CollectMode", "inactive-or-failed");
}
