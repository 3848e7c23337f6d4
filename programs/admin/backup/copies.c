/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/backup/copies.h"

#include <fcntl.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/system/keyring.h"
#include "programs/admin/backup/folder.h"
#include "programs/admin/pki/local.h"
#include "programs/admin/pki/machine.h"

#define LIST "list"

enum { PIECE_BYTES = 128 * 1024, GENERATIONS_MAX = 100 };

/* ---- the machine that makes the backups */

static int serve_list(PkiMessage *reply, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        int r = backup_folder_list(&names, diag);

        for (size_t i = names.n_items; i > 0 && names.n_items - i < GENERATIONS_MAX; i--)
                pki_message_add(reply, "generation", names.items[i - 1]);
        return r;
}

static int serve_piece(const char *name, const char *offset, PkiMessage *reply, Diag *diag) {
        _cleanup_(freep) uint8_t *bytes = malloc(PIECE_BYTES);
        _cleanup_(freep) char *text = malloc(2 * PIECE_BYTES + 1);
        _cleanup_(fd_closep) int fd = -1;
        char path[PATH_MAX];
        ssize_t n;

        if (!backup_name_is_valid(name) || !offset || strlen(offset) > 18 ||
            offset[strspn(offset, "0123456789")])
                return diag_set(diag, -EKEYREJECTED, "the request names no part of a backup");
        if (!bytes || !text)
                return -ENOMEM;
        fd = open(backup_folder_path(name, path), O_RDONLY | O_CLOEXEC);
        n = fd < 0 ? -1 : pread(fd, bytes, PIECE_BYTES, (off_t)strtoll(offset, NULL, 10));
        if (n < 0)
                return diag_set(diag, -EAGAIN, "cannot read %s: %s", path, strerror(errno));

        keyring_hex_encode(bytes, (size_t)n, text);
        reply->bytes.max_bytes = PKI_BACKUP_REPLY_MAX_BYTES - 1;
        pki_message_add(reply, "data", text);
        return 0;
}

int backup_copies_serve(const char *own, const char *machine, const PkiMessage *request,
                        PkiMessage *reply, Diag *diag) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };
        const char *name = pki_message_get(request, "backup");
        int r = cluster_get(&cluster, diag);

        if (r < 0)
                return -EAGAIN;
        if (!strlist_has(&cluster.backup.copies, machine))
                return diag_set(diag, -EKEYREJECTED,
                                "this machine is not one of those that keep copies of the backups");
        if (!streq_optional(cluster.backup.machine, own))
                return diag_set(diag, -EAGAIN, "the backups are on the machine %.32s",
                                cluster.backup.machine ?: "");
        r = streq(name, LIST) ? serve_list(reply, diag)
                              : serve_piece(name, pki_message_get(request, "offset"), reply, diag);
        pki_message_add(reply, "backup", name);
        return r == 0 && reply->is_short ? -ENOMEM : r;
}

/* ---- a machine that keeps copies */

static int not_understood(Diag *diag) {
        return diag_set(diag, -EBADMSG, "cannot read the reply of the authority about backups");
}

static int read_authorities(const ClusterRecord *cluster, StrList *authorities, Diag *diag) {
        const ClusterMember *maker = cluster_record_member(cluster, cluster->backup.machine ?: "");
        _cleanup_(cluster_record_done) ClusterRecord only = { 0 };
        int r = state_read_lines(STATE_AUTHORITIES, authorities, diag);

        if (r < 0 || !maker)
                return r ?: cluster_record_authorities(cluster, authorities);

        /* Of the members of a replicated store, ask only the one that makes the backups. */
        strlist_done(authorities);
        return cluster_record_add_member(&only, maker)
                       ?: cluster_record_authorities(&only, authorities);
}

static int ask(const StrList *authorities, const char *name, uint64_t offset, PkiGrant *ret_grant,
               Diag *diag) {
        const PkiRequest request = { .authorities = authorities, .backup = name, .offset = offset };
        const int r = machine_request(request, ret_grant, diag);

        if (r == 0 && !streq_optional(pki_message_get(&ret_grant->reply, "backup"), name))
                return not_understood(diag);
        return r;
}

static int fetch_file(const StrList *authorities, const char *name, BackupHead *ret_head,
                      Diag *diag) {
        _cleanup_(backup_writer_freep) BackupWriter *writer = NULL;
        _cleanup_(freep) uint8_t *bytes = malloc(PIECE_BYTES);
        size_t n = PIECE_BYTES;
        char path[PATH_MAX];
        int r = bytes ? backup_writer_new(&writer, backup_folder_path(name, path), diag) : -ENOMEM;

        for (uint64_t offset = 0; r == 0 && n == PIECE_BYTES; offset += n) {
                _cleanup_(pki_grant_done) PkiGrant grant = { 0 };
                const char *text;

                r = ask(authorities, name, offset, &grant, diag);
                if (r < 0)
                        return r;
                text = pki_message_get(&grant.reply, "data");
                n = text ? strlen(text) / 2 : 0;
                if (!text || n > PIECE_BYTES || !keyring_hex_decode(text, n, bytes))
                        return not_understood(diag);
                r = backup_folder_check_room(n, diag) ?: backup_write_bytes(writer, bytes, n, diag);
        }
        return r ?: backup_commit(writer, true, ret_head, diag);
}

int backup_copies_fetch(const ClusterRecord *cluster, size_t n_kept, Diag *diag) {
        _cleanup_(pki_grant_done) PkiGrant list = { 0 };
        _cleanup_(strlist_done) StrList names = { 0 }, authorities = { 0 };
        size_t n_dailies = 0;
        int r = read_authorities(cluster, &authorities, diag);

        r = r ?: ask(&authorities, LIST, 0, &list, diag);
        r = r ?: pki_message_get_all(&list.reply, "generation", &names);
        if (r == 0 && (names.n_items == 0 || names.n_items > GENERATIONS_MAX))
                r = diag_set(diag, -EBADMSG, "the store's machine has no backup to copy");

        /* The newest comes first. If an older one arrives damaged, go on with the others. */
        for (size_t i = 0; r == 0 && i < names.n_items; i++) {
                const char *name = names.items[i];
                char path[PATH_MAX];
                BackupHead head = { 0 };

                if (!backup_name_is_valid(name))
                        return not_understood(diag);
                if (backup_read(backup_folder_path(name, path), &head, NULL, NULL, NULL) < 0)
                        r = fetch_file(&list.authorities, name, &head, diag);
                n_dailies += !head.is_interim;
                if (i > 0 && (r == -EBADMSG || r == -ENOEXEC))
                        r = 0;
        }
        if (r != 0)
                return r;
        /* With 0, the interim ones would go, too. */
        return backup_folder_prune(MAX(n_dailies, n_kept) ?: 1, diag);
}
