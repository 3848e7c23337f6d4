/* SPDX-License-Identifier: Apache-2.0 */

/* Reads and checks ReloadOn=. An update renames the new file over the old one. So a service sees it if
 * it opens the path again, but not if it got a copy, descriptor or mount of the file at its start. */

#include <stdio.h>

#include "lib/unit/options/attached.h"
#include "lib/unit/unit-file.h"
#include "lib/unit/unit-name.h"

static const char blanks[] = " \t\n\\";

/* This text, followed by a unit's name, is in the path of the folder with its attached files. */
static const char files_folder[] = "fleet/files/";

/* How an option uses a path. */
typedef enum Use {
        USE_PATH, /* the path is only passed on to the program */
        USE_CREDENTIAL,
        USE_ENVIRONMENT,
        USE_DESCRIPTOR,
        USE_MOUNT,
        USE_PRIVATE_MOUNT, /* an overlay, or a directory whose owner podman changes */
} Use;

/* For each kind of use, why the service would not see a changed file after a reload. */
static const char obstacles[][80] = {
        [USE_CREDENTIAL] =
                "copies it only when the unit starts; let the service read the file itself",
        [USE_ENVIRONMENT] =
                "reads it only when the unit starts; let the service read the file itself",
        [USE_DESCRIPTOR] =
                "opens it only when the unit starts; let the service open the file itself",
        [USE_MOUNT] = "mounts the single file, which keeps its old content; mount its directory",
        [USE_PRIVATE_MOUNT] =
                "mounts it as an overlay or with another owner; mount its directory as it is",
};

static const struct {
        char key[24];
        Use use;
} uses[] = {
        { "LoadCredential", USE_CREDENTIAL },
        { "LoadCredentialEncrypted", USE_CREDENTIAL },
        { "EnvironmentFile", USE_ENVIRONMENT },
        { "OpenFile", USE_DESCRIPTOR },
        { "StandardInput", USE_DESCRIPTOR },
        { "BindPaths", USE_MOUNT },
        { "BindReadOnlyPaths", USE_MOUNT },
        { "Volume", USE_MOUNT },
        { "Mount", USE_MOUNT },
};

/* Reading */

/* Adds the name that a word of ReloadOn= has on the machine. `word` is a path, as in File=. */
static int add_name(const UnitFile *file, const char *word, int n_bytes, StrList *names,
                    Diag *diag) {
        _cleanup_(freep) char *path = strndup(word, (size_t)n_bytes);
        const char *name = path;

        if (!path)
                return -ENOMEM;
        attached_path_to_name(path);
        if (*word == '/' && strchr(path, '/'))
                name = strrchr(path, '/') + 1;
        if (!attached_find(file, &name))
                return diag_set(diag, -EINVAL,
                                "ReloadOn=%.*s: no such file is attached; add it with File=",
                                n_bytes < 200 ? n_bytes : 200, word);
        return strlist_add(names, name);
}

int reload_on_read(const UnitFile *file, StrList *ret_names, Diag *diag) {
        int r = 0;

        FOREACH_OPTION_IN_FORCE (option, file, "X-Fleet", "ReloadOn") {
                const char *word = option->value;

                while (r == 0 && *(word += strspn(word, blanks))) {
                        const size_t n_bytes = strcspn(word, blanks);

                        if (ret_names->n_items == ATTACHED_MAX)
                                return diag_set(diag, -EINVAL, "ReloadOn= names more than %d files",
                                                ATTACHED_MAX);
                        r = add_name(file, word, (int)n_bytes, ret_names, diag);
                        word += n_bytes;
                }
        }
        return r;
}

bool reload_on_covers(const StrList *names, const UnitOption *option) {
        AttachedFile attached;

        if (names->n_items == 0 || attached_read(option, &attached, NULL) < 0)
                return false;
        for (size_t i = 0; i < names->n_items; i++)
                if (attached_is_within(&attached, names->items[i]))
                        return true;
        return false;
}

/* Checking */

typedef struct Check {
        const UnitFile *file;
        UnitFile attached; /* only its File= options, borrowed, to keep searches short */
        StrList reloaded;  /* the names of the files that ReloadOn= covers */
        Diag *diag;
} Check;

static bool can_reload(const UnitFile *file) {
        return unit_file_get_last(file, "Service", "ExecReload") ||
               streq_optional(unit_file_get_last(file, "Service", "Type"), "notify-reload") ||
               unit_file_has_any(file, "Container", "ReloadCmd", "ReloadSignal", NULL);
}

static bool has_word(const char *list, const char *word) {
        for (const char *at = list; (at = strstr(at, word)); at++)
                if (at > list && strchr(":,", at[-1]) && strchr(":,=", at[strlen(word)]))
                        return true;
        return false;
}

static Use use_of(const UnitOption *option) {
        const char *value = option->value;

        if ((streq(option->name, "Volume") && (has_word(value, "O") || has_word(value, "U"))) ||
            (streq(option->name, "Mount") &&
             (has_word(value, "U=true") || has_word(value, "chown=true"))))
                return USE_PRIVATE_MOUNT;
        for (size_t i = 0; i < ELEMENTSOF(uses); i++)
                if (streq(uses[i].key, option->name))
                        return uses[i].use;
        return USE_PATH;
}

/* Refuses if `option` uses a file of ReloadOn= in a way that a reload does not update. `used` is a
 * file, a directory or a pattern in the unit's folder. */
static int check_use(const Check *check, const UnitOption *option, Use use, const char *used) {
        for (size_t i = 0; use != USE_PATH && i < check->reloaded.n_items; i++) {
                const char *name = check->reloaded.items[i];
                const AttachedFile file = { .name = name, .n_name_bytes = strlen(name) };

                if (use == USE_MOUNT
                            ? streq(name, used)
                            : attached_is_within(&file, used) ||
                                      (use == USE_ENVIRONMENT && unit_glob_matches(used, name)))
                        return diag_set(
                                check->diag, -EINVAL,
                                "ReloadOn=: a reload cannot deliver %s: %.100s= %s, or remove it from ReloadOn=",
                                name, option->name, obstacles[use]);
        }
        return 0;
}

/* Checks the absolute paths into the unit's folder. In a command, SOURCE:/TARGET is a mount. */
static int check_absolute(const Check *check, const UnitOption *option) {
        const Use use = use_of(option);
        const char *at = option->value;
        int r = 0;

        while (r == 0 && (at = strstr(at, files_folder))) {
                char name[ATTACHED_NAME_MAX_BYTES + 2];
                size_t n_bytes;

                at += strlen(files_folder);
                at += strcspn(at, "/ \t\n\"':,");
                n_bytes = strcspn(at, " \t\n\\\"':,");
                (void)snprintf(name, sizeof(name), "%.*s", (int)n_bytes, at);
                attached_path_to_name(name);
                at += n_bytes;
                r = check_use(check, option,
                              use == USE_PATH && begins_with(at, ":/") ? USE_MOUNT : use, name);
        }
        return r;
}

/* In podman's sections, a relative path means an attached file. */
static int check_relative(const Check *check, const UnitOption *option) {
        _cleanup_(freep) char *value = strdup(option->value);
        const Use use = use_of(option);
        const char *name;
        int r = value ? 0 : -ENOMEM;

        for (char *rest = value; r == 0 && (name = attached_cut_path(option->name, &rest));) {
                if (*name == '/')
                        continue;
                attached_path_to_name(value + (name - value));
                if (attached_find(&check->attached, &name))
                        r = check_use(check, option, use, name);
        }
        return r;
}

static int check_options(const Check *check) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < check->file->n_options; i++) {
                const UnitOption *option = &check->file->options[i];
                const bool is_podmans = STREQ_ANY(option->section, "Container", "Pod");

                if (is_podmans || streq(option->section, "Service"))
                        r = check_absolute(check, option);
                if (r == 0 && is_podmans)
                        r = check_relative(check, option);
                if (r == -EINVAL && !unit_option_is_in_force(check->file, option))
                        r = 0;
        }
        return r;
}

static int check_delivery(const UnitFile *file, const StrList *names, Diag *diag) {
        _cleanup_(freep) UnitOption *options = calloc(ATTACHED_MAX, sizeof(*options));
        Check check = { .file = file, .attached.options = options, .diag = diag };
        int r = options ? 0 : -ENOMEM;

        FOREACH_OPTION (option, file, "X-Fleet", "File") {
                if (r < 0 || check.attached.n_options == ATTACHED_MAX)
                        break;
                options[check.attached.n_options++] = *option;
                if (reload_on_covers(names, option))
                        r = strlist_add_bytes(&check.reloaded, option->value,
                                              strcspn(option->value, " "));
        }
        if (r == 0)
                r = check_options(&check);
        strlist_done(&check.reloaded);
        return r;
}

int reload_on_check(const UnitFile *file, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        int r = reload_on_read(file, &names, diag);

        if (r < 0 || names.n_items == 0)
                return r;
        if (unit_runs_once(file))
                return diag_set(
                        diag, -EINVAL,
                        "ReloadOn=: a job cannot be reloaded, and reads its files at each run; remove ReloadOn=");
        if (!can_reload(file))
                return diag_set(
                        diag, -EINVAL, "ReloadOn=: the unit has no way to reload; add %s",
                        unit_file_has_section(file, "Container")
                                ? "ExecReload= to [Service], or ReloadCmd= or ReloadSignal= to [Container]"
                                : "ExecReload= or Type=notify-reload to [Service]");
        return check_delivery(file, &names, diag);
}
