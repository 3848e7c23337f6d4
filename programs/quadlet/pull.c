/* SPDX-License-Identifier: Apache-2.0 */

/* Pulls images as the service would:  env VAR=VALUE... podman GLOBAL-FLAG... pull FLAG... -- IMAGE */

#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/secret-files.h"
#include "lib/model/images/registry-login.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/sandbox.h"
#include "lib/unit/unit-name.h"
#include "machine/podman.h"
#include "programs/quadlet/task.h"

/* The settings that affect a pull: each as a Quadlet option, and as a flag in PodmanArgs=. */
static const struct {
        const char *option;
        const char *flag;
} settings[] = {
        { "Arch", "--arch" },
        { "AuthFile", "--authfile" },
        { "CertDir", "--cert-dir" },
        { "Creds", "--creds" },
        { "DecryptionKey", "--decryption-key" },
        { "OS", "--os" },
        { "Platform", "--platform" },
        { "Retry", "--retry" },
        { "RetryDelay", "--retry-delay" },
        { "TLSVerify", "--tls-verify" },
        { "Variant", "--variant" },
};

static const char inspect_format[] =
        "--format={{.ID}} {{.Digest}} {{println .RepoTags}}{{range $path, $_ := .Config.Volumes}}{{println $path}}{{end}}";

/* A command being built. After an error nothing more is added. */
typedef struct Command {
        const Task *task;
        const Source *source;
        const char *section; /* the source's section for podman, such as "Container" */
        StrList *words;
        int error;
} Command;

/* Replaces an attached file's name by its hash: files get their names only when the unit is loaded. */
static int find_attached(const Command *command, char **word) {
        const Source *source = command->source;
        const char *directory = command->task->files_directory;
        int r = 0;

        for (size_t i = 0; r == 0 && i < source->file->n_options; i++) {
                char named[PATH_MAX], content[PATH_MAX];
                AttachedFile file;

                if (attached_read(&source->file->options[i], &file, NULL) < 0)
                        continue;
                (void)snprintf(named, sizeof(named), "%s/%s/%.*s", directory, source->service.text,
                               (int)file.n_name_bytes, file.name);
                (void)snprintf(content, sizeof(content), "%s/%s/.%s", directory,
                               source->service.text, file.hash);
                if (streq_optional(strstr(*word, named), named))
                        r = task_replace(word, named, content);
        }
        return r;
}

/* Adds FLAG=VALUE, or the value alone if `flag` is NULL. */
static void add(Command *command, const char *flag, const char *value) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(freep) char *word = NULL;
        int r = command->error;

        if (r == 0)
                r = flag ? buf_printf(&text, "%s=%s", flag, value)
                         : buf_append_string(&text, value);
        if (r == 0)
                r = specifier_expand(text.data, command->source->service.text, &word);
        if (r == 0)
                r = find_attached(command, &word);
        command->error = r < 0 ? r : strlist_add(command->words, word);
}

/* Splits at blanks outside quotes, in place. */
static int split(char *text, StrList *words) {
        size_t n_bytes = 0;
        char quote = '\0';
        int r = 0;

        for (const char *c = text; r == 0 && *c; c++)
                if (*c == quote)
                        quote = '\0';
                else if (!quote && strchr("\"'", *c))
                        quote = *c;
                else if (quote || !strchr(" \t", *c))
                        text[n_bytes++] = *c;
                else if (n_bytes > 0) {
                        r = strlist_add_bytes(words, text, n_bytes);
                        n_bytes = 0;
                }
        return r == 0 && n_bytes > 0 ? strlist_add_bytes(words, text, n_bytes) : r;
}

static StrList read_list(Command *command, const char *section, const char *name) {
        StrList words = { 0 };

        FOREACH_OPTION_IN_FORCE (option, command->source->file, section, name) {
                _cleanup_(freep) char *line = NULL;

                if (command->error == 0)
                        command->error = specifier_expand(option->value, NULL, &line);
                if (command->error == 0)
                        command->error = split(line, &words);
        }
        return words;
}

/* Adds the unit's registry login, which also applies to the .image files that the unit names. */
static void add_login(Command *command) {
        _cleanup_(secret_uses_done) SecretUses uses = { 0 };
        const Source *unit = command->task->sources;
        char path[PATH_MAX];

        command->error = command->error ?: secret_uses_read(unit->file, &uses, NULL);
        for (size_t i = 0; i < uses.n_items; i++)
                if (uses.items[i].form == SECRET_LOGIN)
                        add(command, uses.items[i].target,
                            secret_files_path(command->task->files_directory, unit->service.text,
                                              &uses.items[i], path));
}

static void add_program(Command *command) {
        _cleanup_(strlist_done) StrList variables = read_list(command, "Service", "Environment");
        _cleanup_(strlist_done)
                StrList modules = read_list(command, command->section, "ContainersConfModule");
        _cleanup_(strlist_done) StrList flags = read_list(command, command->section, "GlobalArgs");

        add(command, NULL, "env");
        add(command, NULL, "--");
        for (size_t i = 0; i < variables.n_items; i++)
                if (strchr(variables.items[i], '=') && !begins_with(variables.items[i], "PATH="))
                        add(command, NULL, variables.items[i]);
        add_login(command);
        add(command, NULL, "podman");
        for (size_t i = 0; i < modules.n_items; i++)
                add(command, "--module", modules.items[i]);
        for (size_t i = 0; i < flags.n_items; i++)
                add(command, NULL, flags.items[i]);
}

static void add_settings(Command *command) {
        _cleanup_(strlist_done) StrList args = read_list(command, command->section, "PodmanArgs");

        for (size_t i = 0; command->error == 0 && i < ELEMENTSOF(settings); i++) {
                _cleanup_(freep) char *option = NULL;
                const char *flag = settings[i].flag, *value;
                bool is_switch = streq(flag, "--tls-verify");

                command->error = quadlet_get(command->source->file, command->section,
                                             settings[i].option, &option);
                value = option;
                if (value && is_switch)
                        value = boolean_parse(value) > 0 ? "true" : "false";
                for (size_t k = 0; k < args.n_items; k++)
                        if (begins_with(args.items[k], flag) && args.items[k][strlen(flag)] == '=')
                                value = args.items[k] + strlen(flag) + 1;
                        else if (streq(args.items[k], flag) && is_switch)
                                value = "true";
                        else if (streq(args.items[k], flag) && k + 1 < args.n_items)
                                value = args.items[k + 1];
                if (value)
                        add(command, flag, value);
        }
}

/* Is a variable or specifier left in podman's arguments? */
static bool needs_systemd(const StrList *words) {
        for (size_t i = words->n_items; i > 0 && !streq(words->items[i - 1], "podman"); i--)
                if (strpbrk(words->items[i - 1], "$%") &&
                    !streq(words->items[i - 1], inspect_format))
                        return true;
        return false;
}

/* Such a service gets no pull in advance. The pull runs as root, with variables such as HOME that may
 * lead to the user's files, and the user would not find the image in root's storage. */
static bool has_own_user(const UnitFile *file) {
        return !sandbox_runs_as_root(file);
}

int pull_command(const Task *task, const Source *source, bool inspects, StrList *ret_words) {
        Command command = { task, source, source->section, ret_words, 0 };
        _cleanup_(strlist_done) StrList images = read_list(&command, command.section, "Image");
        const char *image = images.n_items > 0 ? images.items[images.n_items - 1] : NULL;

        if (!image || quadlet_kind(image) == QUADLET_IMAGE ||
            (!inspects && source_has_policy(source, "never")) || has_own_user(source->file))
                return command.error;

        add_program(&command);
        add(&command, NULL, inspects ? "image" : "pull");
        add(&command, NULL, inspects ? "inspect" : "--quiet");
        if (inspects)
                add(&command, NULL, inspect_format);
        else
                add_settings(&command);
        add(&command, NULL, "--");
        add(&command, NULL, image);
        if (needs_systemd(ret_words))
                strlist_done(ret_words);
        return command.error;
}

/* A hint for the reason of a failed pull, if the service itself might have succeeded; else "". */
static const char *pull_advice(const Source *source) {
        if (!unit_file_has_any(source->file, "Service", "EnvironmentFile", "ExecStartPre", NULL))
                return "";
        return " (fleet pulls before the service's EnvironmentFile= and ExecStartPre= take effect; if the pull needs them, see Images in fleet.unit(5))";
}

/* Sets a hint if the unit's login has no password for the image; podman then pulls without a login. */
static void check_login(const Task *task, const char *image, Diag *ret_hint) {
        _cleanup_(secret_uses_done) SecretUses uses = { 0 };
        const Source *unit = task->sources;

        if (secret_uses_read(unit->file, &uses, NULL) < 0)
                return;
        for (size_t i = 0; i < uses.n_items; i++) {
                _cleanup_(freep) char *json = NULL;
                const SecretUse *use = &uses.items[i];
                char path[PATH_MAX];
                size_t n_bytes;

                (void)secret_files_path(task->files_directory, unit->service.text, use, path);
                if (use->form == SECRET_LOGIN &&
                    file_read(path, UNIT_FILE_MAX_BYTES, &json, &n_bytes) == 0 &&
                    registry_login_lacks_password(json, n_bytes, image))
                        diag_set(
                                ret_hint, 0,
                                " (the secret %s has no password for this registry: " REGISTRY_LOGIN_ADVICE
                                ")",
                                use->name);
        }
}

/* As pull_command(), for the image `name` unless that is NULL. */
static int command_for(const Task *task, const Source *source, bool inspects, const char *name,
                       StrList *ret_words) {
        const int r = pull_command(task, source, inspects, ret_words);

        if (r < 0 || !name || ret_words->n_items == 0)
                return r;
        free(ret_words->items[--ret_words->n_items]);
        return strlist_add(ret_words, name);
}

/* Returns as podman_run(). */
static int run(const StrList *words, int fd, Buf *out) {
        _cleanup_(freep) const char **argv = calloc(words->n_items + 1, sizeof(*argv));

        if (!argv)
                return -ENOMEM;
        memcpy(argv, words->items, words->n_items * sizeof(*argv));
        return podman_run(argv, fd, out);
}

int image_pull(const Task *task, const Source *source, const char *name, Diag *diag) {
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        _cleanup_(strlist_done) StrList words = { 0 };
        Diag hint = { 0 };
        char *error;
        int r = command_for(task, source, false, name, &words);

        if (r < 0 || words.n_items == 0)
                return r;
        r = run(&words, STDERR_FILENO, &said);
        if (r <= 0)
                return r;
        /* Skip the warnings about each attempt, which precede the error. */
        error = text_trim(strstr(said.data, "\nError: ") ?: said.data);
        task_mask(task, error, sizeof(diag->message));
        check_login(task, words.items[words.n_items - 1], &hint);
        return diag_set(diag, -EAGAIN, "cannot pull %s%s: %s", words.items[words.n_items - 1],
                        *hint.message ? hint.message : pull_advice(source), error);
}

void image_done(Image *image) {
        strlist_done(&image->paths);
        *image = (Image){ 0 };
}

int image_inspect(const Task *task, const Source *source, const char *name, Image *image) {
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        _cleanup_(strlist_done) StrList words = { 0 };
        _cleanup_(freep) char *local = NULL;
        char *rest, *line;
        int r = command_for(task, source, true, name, &words);

        image_done(image);
        if (r < 0 || words.n_items == 0)
                return r;
        r = run(&words, STDOUT_FILENO, &said);
        if (r != 0)
                return r < 0 ? r : 0;
        name = words.items[words.n_items - 1];
        local = text_format("localhost/%s", name);
        if (!local)
                return -ENOMEM;

        rest = said.data;
        line = strsep(&rest, "\n");
        (void)snprintf(image->id, sizeof(image->id), "%s", strsep(&line, " ") ?: "");
        (void)snprintf(image->digest, sizeof(image->digest), "%s", strsep(&line, " ") ?: "");
        image->is_local = begins_with(name, "localhost/") || strstr(line ?: "", local);
        while (r == 0 && (line = strsep(&rest, "\n")))
                r = *line ? strlist_add(&image->paths, line) : 0;
        return r ?: 1;
}
