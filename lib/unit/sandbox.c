/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/sandbox.h"

#include "lib/unit/needs.h"
#include "lib/unit/value.h"

const SandboxDirectory sandbox_directories[SANDBOX_DIRECTORIES] = {
        { "RuntimeDirectory", "RUNTIME_DIRECTORY", 't', "/run" },
        { "StateDirectory", "STATE_DIRECTORY", 'S', "/var/lib" },
        { "CacheDirectory", "CACHE_DIRECTORY", 'C', "/var/cache" },
        { "LogsDirectory", "LOGS_DIRECTORY", 'L', "/var/log" },
        { "ConfigurationDirectory", "CONFIGURATION_DIRECTORY", 'E', "/etc" },
};

/* If `path` is in `folder` or equals it, returns the folder's length plus 1; otherwise 0. */
static size_t cover(const char *folder, size_t n_bytes, const char *path) {
        while (n_bytes > 0 && folder[n_bytes - 1] == '/')
                n_bytes--;
        return strncmp(folder, path, n_bytes) == 0 && (!path[n_bytes] || path[n_bytes] == '/')
                       ? n_bytes + 1
                       : 0;
}

/* The prefix that `word` leaves out: /bin, /sbin and /lib are links into /usr, and %t is /run. */
static const char *implied_parent(const char *word) {
        if (begins_with(word, "/bin") || begins_with(word, "/sbin") || begins_with(word, "/lib"))
                return "/usr";
        return begins_with(word, "%t") ? "/run" : "";
}

static size_t cover_word(const char *word, const char *path) {
        const size_t n_bytes = strcspn(word, ":");
        const char *above = implied_parent(word);
        const size_t n_skipped = *word == '%' && *above ? 2 : 0;
        const size_t n = begins_with(path, above) && n_bytes > 0
                                 ? cover(word + n_skipped, n_bytes - n_skipped,
                                         path + strlen(above))
                                 : 0;

        return n > 0 ? n + strlen(above) : 0;
}

/* Like cover(), for the longest folder in the setting that contains `path`. For a bind mount,
 * "SOURCE[:DESTINATION[:OPTIONS]]", the destination is used. */
static size_t cover_setting(const UnitFile *file, const char *setting, const char *path) {
        _cleanup_(strlist_done) StrList words = { 0 };
        size_t n_most = 0;

        (void)unit_read_words(file, "Service", setting, NULL, &words);
        for (size_t i = 0; i < words.n_items; i++) {
                const char *word = words.items[i] + strspn(words.items[i], "-+"),
                           *colon = strchr(word, ':');
                const size_t n = cover_word(
                        colon && begins_with(setting, "Bind") ? colon + 1 : word, path);

                n_most = n > n_most ? n : n_most;
        }
        return n_most;
}

const SandboxRule *sandbox_forbids(const UnitFile *file, const char *path, bool executes) {
        static const SandboxRule inaccessible = { "InaccessiblePaths" },
                                 temporary = { "TemporaryFileSystem", "BindReadOnlyPaths" },
                                 no_exec = { "NoExecPaths", "ExecPaths" };
        const size_t n_temporary = cover_setting(file, temporary.setting, path);

        if (cover_setting(file, inaccessible.setting, path) > 0)
                return &inaccessible;
        if (n_temporary > cover_setting(file, temporary.exception, path) &&
            n_temporary > cover_setting(file, "BindPaths", path))
                return &temporary;
        return executes && cover_setting(file, no_exec.setting, path) >
                                       cover_setting(file, no_exec.exception, path)
                       ? &no_exec
                       : NULL;
}

const char *sandbox_own_network(const UnitFile *file) {
        if (unit_file_get_last(file, "Service", "NetworkNamespacePath"))
                return "NetworkNamespacePath";
        return unit_file_is_true(file, "Service", "PrivateNetwork") ? "PrivateNetwork" : NULL;
}

bool sandbox_runs_as_root(const UnitFile *file) {
        char room[UNIT_VALUE_BYTES];
        const char *user = unit_value_join(unit_file_get_last(file, "Service", "User"), room);

        return STREQ_ANY(user ?: "root", "root", "0") &&
               !unit_file_is_true(file, "Service", "DynamicUser");
}

bool sandbox_denies_network(const UnitFile *file) {
        _cleanup_(strlist_done) StrList denied = { 0 }, allowed = { 0 };

        return unit_read_words(file, "Service", "IPAddressDeny", NULL, &denied) == 0 &&
               unit_read_words(file, "Service", "IPAddressAllow", NULL, &allowed) == 0 &&
               strlist_has(&denied, "any") && allowed.n_items == strlist_has(&allowed, "localhost");
}

static const char *service_value(const UnitFile *file, const char *name) {
        return unit_file_get_last(file, "Service", name) ?: "";
}

bool sandbox_truncates_output(const UnitFile *file) {
        return begins_with(service_value(file, "StandardOutput"), "truncate:") ||
               begins_with(service_value(file, "StandardError"), "truncate:");
}

bool sandbox_resets_files(const UnitFile *file) {
        for (size_t i = 0; i < SANDBOX_DIRECTORIES - 1; i++)
                if (*service_value(file, sandbox_directories[i].setting))
                        return true;
        return sandbox_truncates_output(file);
}
