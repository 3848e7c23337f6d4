/* SPDX-License-Identifier: Apache-2.0 */

/* Pulls images as the service would:  env VAR=VALUE... podman GLOBAL-FLAG... pull FLAG... -- IMAGE */

#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/secret-files.h"
#include "lib/model/registry-login.h"
#include "lib/unit/data/image-volumes.h"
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

static const char volumes_format[] =
        "--format={{range $path, $_ := .Config.Volumes}}{{println $path}}{{end}}";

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

static bool has_policy(const Source *source, const char *policy) {
        return quadlet_says(source->file, "Container", "Pull", policy) ||
               quadlet_says(source->file, "Image", "Policy", policy);
}

/* Is a variable or specifier left in podman's arguments? */
static bool needs_systemd(const StrList *words) {
        for (size_t i = words->n_items; i > 0 && !streq(words->items[i - 1], "podman"); i--)
                if (strpbrk(words->items[i - 1], "$%") &&
                    !streq(words->items[i - 1], volumes_format))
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
            (!inspects && has_policy(source, "never")) || has_own_user(source->file))
                return command.error;

        add_program(&command);
        add(&command, NULL, inspects ? "image" : "pull");
        add(&command, NULL, inspects ? "inspect" : "--quiet");
        if (inspects)
                add(&command, NULL, volumes_format);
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
                        (void)diag_set(
                                ret_hint, 0,
                                " (the secret %s has no password for this registry: " REGISTRY_LOGIN_ADVICE
                                ")",
                                use->name);
        }
}

/* Returns as podman_run(); 0 for an empty command. */
static int run(const StrList *words, int fd, Buf *out) {
        _cleanup_(freep) const char **argv = NULL;

        if (words->n_items == 0)
                return 0;
        argv = calloc(words->n_items + 1, sizeof(*argv));
        if (!argv)
                return -ENOMEM;
        memcpy(argv, words->items, words->n_items * sizeof(*argv));
        return podman_run(argv, fd, out);
}

/* Returns as podman_run(). */
static int pull(const Task *task, const Source *source, Diag *diag) {
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        _cleanup_(strlist_done) StrList words = { 0 };
        Diag hint = { 0 };
        char *error;
        int r = pull_command(task, source, false, &words);

        if (r < 0)
                return r;
        r = run(&words, STDERR_FILENO, &said);
        if (r <= 0)
                return r;
        /* Skip the warnings about each attempt, which precede the error. */
        error = text_trim(strstr(said.data, "\nError: ") ?: said.data);
        task_mask(task, error, sizeof(diag->message));
        check_login(task, words.items[words.n_items - 1], &hint);
        return diag_set(diag, r, "cannot pull %s%s: %s", words.items[words.n_items - 1],
                        *hint.message ? hint.message : pull_advice(source), error);
}

/* Is this the source whose image the unit itself runs? */
static bool has_own_image(const Task *task, const Source *source) {
        return source == task->sources ||
               (source->kind == QUADLET_IMAGE &&
                quadlet_says(task->sources->file, "Container", "Image", source->name));
}

static bool must_keep_volumes(const Task *task, const Source *source) {
        const char *image = unit_file_get_last(source->file, source->section, "Image");

        return image && quadlet_kind(image) != QUADLET_IMAGE && has_own_image(task, source) &&
               image_volumes_prefix(task->sources->file);
}

/* Returns as podman_run(), so 0 if the image is there; or as volumes_require(). A warning that is lost
 * delays no start. */
static int inspect(const Task *task, const Source *source, Diag *diag) {
        _cleanup_(buf_done) Buf volumes = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        _cleanup_(strlist_done) StrList words = { 0 };
        int r = pull_command(task, source, true, &words) ?: run(&words, STDOUT_FILENO, &volumes);

        if (r != 0 || !has_own_image(task, source))
                return r;
        if (!must_keep_volumes(task, source)) {
                (void)volumes_report(task, volumes.data);
                return 0;
        }
        if (words.n_items == 0)
                return diag_set(
                        diag, -EBADMSG,
                        "fleet cannot inspect its image in advance (see Images in fleet.unit(5)): replace ImageVolumes= by a Volume= for each VOLUME");
        (void)volumes_report(task, NULL);
        return volumes_require(task, volumes.data, diag);
}

void task_inspect(const Task *task) {
        for (size_t i = 0; i < task->n_sources; i++)
                if (has_own_image(task, &task->sources[i]))
                        (void)inspect(task, &task->sources[i], NULL);
}

static bool has_digest(const Source *source) {
        return strchr(unit_file_get_last(source->file, source->section, "Image") ?: "", '@');
}

bool task_needs_recheck(const Task *task) {
        for (size_t i = 0; i < task->n_sources; i++)
                if (must_keep_volumes(task, &task->sources[i]) && !has_digest(&task->sources[i]))
                        return true;
        return false;
}

/* May podman replace the image after fleet has inspected it? */
static bool updates_itself(const Source *source) {
        bool pulls = has_policy(source, "always") || has_policy(source, "newer") ||
                     !quadlet_says(source->file, "Container", "AutoUpdate", "");

        FOREACH_OPTION_IN_FORCE (option, source->file, source->section, "PodmanArgs")
                for (const char *at = option->value; (at = strstr(at, "--pull"));) {
                        at += strlen("--pull");
                        at += strspn(at, "= \t\"'");
                        pulls |= begins_with(at, "always") || begins_with(at, "newer");
                }
        return pulls && !has_digest(source);
}

/* Returns as inspect(). */
static int provide_image(const Task *task, const Source *source, Diag *diag) {
        int r;

        if (must_keep_volumes(task, source) && updates_itself(source))
                return diag_set(
                        diag, -EBADMSG,
                        "a restart may pull an image with a VOLUME that ImageVolumes= does not keep: remove the pull policy or AutoUpdate=, and update with 'fleetctl lock FOLDER'");
        if (!has_policy(source, "always")) {
                r = inspect(task, source, diag);
                if (r == 0 || r == -EBADMSG)
                        return r;
        }
        r = pull(task, source, diag);
        if (r != 0)
                return r;
        r = inspect(task, source, diag);
        if (!must_keep_volumes(task, source))
                return 0;
        return r > 0 ? diag_set(diag, r,
                                "podman does not find its image: pull or load it on the machine")
                     : r;
}

int task_pull(const Task *task, Diag *diag) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < task->n_sources; i++)
                if (i == 0 || task->sources[i].is_installed_here)
                        r = provide_image(task, &task->sources[i], diag);
        return r > 0 ? -EAGAIN : r;
}
