/* SPDX-License-Identifier: Apache-2.0 */

/* The file can set the same flags as the environment. Here, however, a mistake is an error: ignoring it
 * could send a command to the wrong cluster. */

#include "fleetctl/options/settings.h"

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/options/flags.h"
#include "fleetctl/options/suggest.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/config-text.h"
#include "lib/base/log.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"

enum { FILE_MAX_BYTES = 64 * 1024 };

/* Context for parsing one file. All members are borrowed. */
typedef struct Reader {
        Settings *settings;
        const char *path, *home;
} Reader;

static const Flag *flag_of(const char *name, Diag *diag) {
        Suggestions near = { .typed = name, .n_typed = strlen(name) };

        FOREACH_IN_ARRAY (const Flag, flag, global_flags.flags, global_flags.n_flags) {
                if (!flag->has_environment)
                        continue;
                if (streq(flag->name, name))
                        return flag;
                suggestions_offer(&near, flag->name);
        }
        diag_set(diag, 0, "\"%s\" is not a global flag that can be set here", name);
        (void)suggestions_append(&near, "", diag, 0);
        return NULL;
}

/* Paths are relative to the file's folder. */
static char *value_resolve(const Reader *reader, const Flag *flag, const char *value) {
        int n_folder_bytes = (int)(strrchr(reader->path, '/') - reader->path);

        if (!streq_optional(flag->metavar, "FILE") || !*value || *value == '/')
                return xstrdup(value);
        if (reader->home && begins_with(value, "~/"))
                return xformat("%s%s", reader->home, value + 1);
        return xformat("%.*s/%s", n_folder_bytes, reader->path, value);
}

static int on_assignment(ConfigAssignment *assignment, void *userdata, Diag *diag) {
        const char *name = assignment->key, *value = assignment->value;
        const char *warning = config_text_warning(assignment, false);
        const Reader *reader = userdata;
        const char *dot = strchr(name, '.');
        _cleanup_(freep) char *resolved = NULL;
        const Flag *flag;

        if (streq(name, "fields"))
                return diag_set(diag, -EINVAL,
                                "say whose fields these are, as in list-units.fields");
        if (dot && streq(dot, ".fields")) {
                xstrlist_add(&reader->settings->fields, value);
                xstrlist_add_bytes(&reader->settings->commands, name, (size_t)(dot - name));
                return 0;
        }

        flag = flag_of(name, diag);
        if (!flag || flag_assign(flag, value, &(Options){ 0 }, diag) < 0)
                return -EINVAL;
        if (warning)
                log_line(LOG_WARNING, "%s:%u: %s: %s", reader->path, assignment->line, name,
                         warning);

        resolved = value_resolve(reader, flag, value);
        xstrlist_add(&reader->settings->values, resolved);
        xstrlist_add(&reader->settings->names, name);
        return 0;
}

int settings_parse(Settings *settings, const char *path, const char *home, char *text,
                   size_t n_bytes, Diag *diag) {
        return config_text_parse(path, text, n_bytes, on_assignment,
                                 &(Reader){ settings, path, home }, diag);
}

static const char *folder_in(const char *variable) {
        const char *folder = getenv(variable);

        return folder && *folder == '/' ? folder : NULL;
}

int settings_load(Settings *settings, Diag *diag) {
        const char *folder = folder_in("XDG_CONFIG_HOME"), *home = folder_in("HOME");
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX] = "";
        size_t n_bytes;
        int r;

        if (folder)
                (void)snprintf(path, sizeof(path), "%s/fleetctl.conf", folder);
        else if (home)
                (void)snprintf(path, sizeof(path), "%s/.config/fleetctl.conf", home);
        /* A file in another user's home directory, as after su(1), also counts as missing. */
        if (access(path, F_OK) < 0)
                return 0;

        r = file_read(path, FILE_MAX_BYTES, &text, &n_bytes);
        if (r < 0)
                return diag_set(diag, r, "unable to read %s: %s", path, strerror(-r));
        return settings_parse(settings, path, home, text, n_bytes, diag);
}

void settings_apply(const Settings *settings, Options *options) {
        for (size_t i = 0; i < settings->names.n_items; i++) {
                const Flag *flag = flag_of(settings->names.items[i], NULL);

                (void)flag_assign(flag, settings->values.items[i], options, NULL);
                if (flag->offset == offsetof(Options, endpoint))
                        options->remembered_endpoint = options->endpoint;
        }
}

const char *settings_fields(const Settings *settings, const char *command) {
        for (size_t i = settings->commands.n_items; i-- > 0;)
                if (streq(settings->commands.items[i], command))
                        return *settings->fields.items[i] ? settings->fields.items[i] : NULL;
        return NULL;
}

void settings_done(Settings *settings) {
        strlist_done(&settings->commands);
        strlist_done(&settings->fields);
        strlist_done(&settings->names);
        strlist_done(&settings->values);
}
