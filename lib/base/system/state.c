/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/system/state.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"

enum { TEXT_MAX_BYTES = 16 * 1024 * 1024 };

/* The names are arrays, because pointers would need relocations, which cost memory in every daemon.
 * tests/functional/damage.py reads this table. */
static const struct {
        char name[24];
        mode_t mode;
        bool is_irreplaceable;
} files[] = {
        [STATE_STORE] = { "store.db", 0600, true },
        [STATE_STORE_BUILDING] = { "store.db.restoring", 0600 },
        [STATE_STORE_STAGED] = { "store.db.restored", 0600, true },
        [STATE_STORE_CHOICE] = { "store", 0600 },
        [STATE_WITNESS] = { "witness", 0600 },
        [STATE_SCHEDULE] = { "schedule", 0600 },
        [STATE_DATA] = { "data", 0700 },
        [STATE_DATA_RECORDS] = { "data-records", 0600 },
        [STATE_TRANSFERS] = { "transfers", 0700 },
        [STATE_NETWORK] = { "network", 0700 },
        [STATE_NETWORK_PLAN] = { "network/plan", 0600 },
        [STATE_NETWORK_KEY] = { "network/key", 0600 },
        [STATE_NETWORK_REACHED] = { "network/reached", 0600 },
        [STATE_KEY_TABLE] = { "keys", 0600 },
        [STATE_CLUSTER] = { "cluster", 0600 },
        [STATE_PEERS] = { "peers", 0600 },
        [STATE_RESTORE_PLAN] = { "restore", 0600 },
        [STATE_BACKUP_DUE] = { "backup-due", 0600 },
        [STATE_CLONE] = { "clone", 0600 },
        [STATE_HARDWARE] = { "hardware", 0600 },
        [STATE_SECRETS_KEY] = { "secrets.key", 0600, true },
        [STATE_BACKUPS] = { "backups", 0700, true },

        [STATE_PKI] = { "pki", 0700, true },
        [STATE_MACHINE_KEY] = { "pki/machine.key", 0600, true },
        [STATE_MACHINE_CERTIFICATE] = { "pki/machine.pem", 0644 },
        [STATE_MACHINES_CA] = { "pki/machines-ca.pem", 0644 },
        [STATE_PEOPLE_CA] = { "pki/people-ca.pem", 0644 },
        [STATE_PIN] = { "pki/pin", 0644 },
        [STATE_AUTHORITIES] = { "pki/authorities", 0644 },
        [STATE_JOIN_SETTINGS] = { "pki/cluster.conf", 0600 },
        [STATE_JOIN_NEW_SETTINGS] = { "pki/cluster.conf.new", 0600 },
        [STATE_ETCD_ENVIRONMENT] = { "pki/etcd.env", 0644 },
        [STATE_ETCD_UNUSED] = { "pki/etcd.unused", 0644 },
        [STATE_PEER_CERTIFICATE] = { "pki/peer.pem", 0644 },
        [STATE_PEERS_CA] = { "pki/peers-ca.pem", 0644 },

        [STATE_AUTHORITY] = { "authority", 0700, true },
        [STATE_AUTHORITY_MACHINES] = { "authority/machines.key", 0600, true },
        [STATE_AUTHORITY_PEOPLE] = { "authority/people.key", 0600, true },
        [STATE_AUTHORITY_PEERS] = { "authority/peers.key", 0600, true },
        [STATE_AUTHORITY_SETTINGS] = { "authority/settings", 0600 },
        [STATE_AUTHORITY_JOIN_CONF] = { "authority/join.conf", 0600 },
        [STATE_AUTHORITY_ONLY_TOKENS] = { "authority/only-tokens", 0600 },
        [STATE_AUTHORITY_AWAITED] = { "authority/awaited", 0600 },
        [STATE_AUTHORITY_REPLACED_PIN] = { "authority/replaced-pin", 0600 },
        [STATE_AUTHORITY_REPLACED_KEY] = { "authority/replaced-key", 0600 },
        [STATE_AUTHORITY_FORMER] = { "authority/former.pem", 0600 },
        [STATE_AUTHORITY_CROSS] = { "authority/cross.pem", 0600 },
};

const char *state_directory(const char *list, char room[static PATH_MAX]) {
        list = list ?: getenv("STATE_DIRECTORY");
        if (!list || !*list)
                list = "/var/lib/fleet";
        (void)snprintf(room, PATH_MAX, "%.*s", (int)strcspn(list, ":"), list);
        return room;
}

const char *state_name(StateFile file) {
        return files[file].name;
}

StatePath state_path(StateFile file) {
        StatePath path;
        const size_t n = strlen(state_directory(NULL, path.text));

        (void)snprintf(path.text + n, sizeof(path.text) - n, "/%s", files[file].name);
        return path;
}

bool state_is_path(StateFile file, const char *path) {
        return streq_optional(path, state_path(file).text);
}

bool state_has(StateFile file) {
        return access(state_path(file).text, F_OK) == 0 || errno != ENOENT;
}

bool state_is_replaceable(StateFile file) {
        return !files[file].is_irreplaceable;
}

static int explain(int r, const char *verb, StateFile file, Diag *diag) {
        if (r >= 0)
                return 0;
        return diag_set(diag, r, "cannot %s %s: %s", verb, state_path(file).text, strerror(-r));
}

int state_read(StateFile file, char **ret_text, Diag *diag) {
        return explain(file_read(state_path(file).text, TEXT_MAX_BYTES, ret_text, NULL), "read",
                       file, diag);
}

int state_read_lines(StateFile file, StrList *lines, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        int r = file_read(state_path(file).text, TEXT_MAX_BYTES, &text, NULL);

        for (char *rest = text; r == 0 && rest;) {
                const char *line = text_trim(strsep(&rest, "\n"));

                r = *line ? strlist_add(lines, line) : 0;
        }
        return explain(r == -ENOENT ? 0 : r, "read", file, diag);
}

int state_write(StateFile file, const char *text, Diag *diag) {
        const StatePath path = state_path(file);

        if (file_has_text(path.text, text))
                return 0;
        return explain(durable_write(path.text, text, strlen(text), files[file].mode), "write",
                       file, diag);
}

int state_write_lines(StateFile file, const StrList *lines, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(TEXT_MAX_BYTES);
        int r = 0;

        for (size_t i = 0; r == 0 && i < lines->n_items; i++)
                r = buf_printf(&text, "%s\n", lines->items[i]);
        return explain(r, "write", file, diag) ?: state_write(file, text.data ?: "", diag);
}

int state_remove(StateFile file, Diag *diag) {
        const StatePath path = state_path(file);
        DIR *folder = opendir(path.text);

        if (!folder)
                return explain(durable_remove(path.text), "remove", file, diag);
        for (const struct dirent *entry; (entry = readdir(folder));)
                (void)unlinkat(dirfd(folder), entry->d_name, 0);
        (void)closedir(folder);
        return explain(rmdir(path.text) < 0 && errno != EBUSY ? -errno
                                                              : durable_sync_parent(path.text),
                       "remove", file, diag);
}

/* A mount point cannot be renamed, so move its files into a subfolder that is named like `aside`. */
static int move_files(const char *path, StatePath *aside) {
        const StatePath name = *aside;
        _cleanup_(directory_closep) DIR *folder = opendir(path);
        int r = folder ? 0 : -errno;

        *aside->text = '\0';
        for (const struct dirent *entry; r == 0 && (entry = readdir(folder));) {
                char to[sizeof(aside->text) + sizeof(entry->d_name)];

                if (entry->d_type != DT_REG)
                        continue;
                (void)snprintf(aside->text, sizeof(aside->text), "%.3000s%.100s", path,
                               strrchr(name.text, '/'));
                (void)snprintf(to, sizeof(to), "%s/%s", aside->text, entry->d_name);
                (void)mkdir(aside->text, 0700);
                r = renameat(dirfd(folder), entry->d_name, AT_FDCWD, to) < 0
                            ? -errno
                            : durable_sync_parent(to);
        }
        return r;
}

int state_set_aside(StateFile file, StatePath *ret_path, Diag *diag) {
        /* The file itself is renamed last, so a retry after a crash picks the same name. */
        static const char suffixes[][13] = { "-wal", "-shm", ".corrupt-wal", ".corrupt", "" };
        const StatePath path = state_path(file);
        struct stat st = { 0 };
        const bool exists = rmdir(path.text) < 0 /* an empty folder is simply removed */ &&
                            stat(path.text, &st) == 0;
        int r = 0;

        do
                (void)snprintf(ret_path->text, sizeof(ret_path->text), "%.4000s.%lld", path.text,
                               (long long)st.st_mtime++);
        while (access(ret_path->text, F_OK) == 0);

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(suffixes); i++) {
                _cleanup_(freep) char *from = text_format("%s%s", path.text, suffixes[i]),
                                      *to = text_format("%s%s", ret_path->text, suffixes[i]);

                r = from && to ? durable_rename(from, to, true) : -ENOMEM;
                r = r == -ENOENT ? 0 : r;
        }
        if (r == -EBUSY && S_ISDIR(st.st_mode))
                r = move_files(path.text, ret_path);
        if (!exists)
                *ret_path->text = '\0';
        return explain(r, "rename", file, diag);
}
