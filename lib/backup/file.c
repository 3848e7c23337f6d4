/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/backup/file.h"

#include <fcntl.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <unistd.h>

#include "lib/base/number.h"
#include "lib/base/system/file.h"
#include "lib/base/system/keyring.h"
#include "lib/base/text.h"

#define MAGIC      "fleet-backup "
#define FIRST_LINE MAGIC "1\n"

enum { CHECKSUM_BYTES = 2 * SHA256_DIGEST_LENGTH + 1, PIECE_BYTES = 16 * 1024 };

struct BackupWriter {
        char *path;
        char *temporary; /* path of the temporary file; NULL while it does not exist */
        FILE *file;
        EVP_MD_CTX *digest;
        Buf entry;
};

/* One pass over a file. */
typedef struct Reader {
        FILE *file; /* borrowed */
        EVP_MD_CTX *digest;
        Buf entry;
} Reader;

static EVP_MD_CTX *digest_new(void) {
        EVP_MD_CTX *digest = EVP_MD_CTX_new();

        if (digest && EVP_DigestInit_ex(digest, EVP_sha256(), NULL) == 1)
                return digest;
        EVP_MD_CTX_free(digest);
        return NULL;
}

static int digest_add(EVP_MD_CTX *digest, const void *bytes, size_t n_bytes) {
        return EVP_DigestUpdate(digest, bytes, n_bytes) == 1 ? 0 : -ENOMEM;
}

static int digest_end(EVP_MD_CTX *digest, char ret_checksum[static CHECKSUM_BYTES]) {
        uint8_t bytes[SHA256_DIGEST_LENGTH];

        if (EVP_DigestFinal_ex(digest, bytes, NULL) != 1)
                return -ENOMEM;
        keyring_hex_encode(bytes, sizeof(bytes), ret_checksum);
        return 0;
}

/* ---- the head */

static bool take_text(const BackupEntry *entry, char *ret_text, size_t n_bytes) {
        if (entry->n_value_bytes >= n_bytes)
                return false;
        memcpy(ret_text, entry->value, entry->n_value_bytes);
        ret_text[entry->n_value_bytes] = '\0';
        return strlen(ret_text) == entry->n_value_bytes;
}

static bool take_number(const BackupEntry *entry, uint64_t *ret_number) {
        char text[19]; /* at most 18 digits, so that the number fits an int64_t */

        return take_text(entry, text, sizeof(text)) &&
               number_parse_within(text, 0, INT64_MAX, ret_number) == 0;
}

bool backup_head_take(BackupHead *head, const BackupEntry *entry) {
        static const char unit[] = "unit/";

        head->n_records += entry->type == BACKUP_RECORD;
        head->n_units += entry->type == BACKUP_RECORD && entry->n_name_bytes > strlen(unit) &&
                         memcmp(entry->name, unit, strlen(unit)) == 0;
        head->n_encrypted += entry->type == BACKUP_ENCRYPTED;
        head->is_interim |= backup_entry_is(entry, BACKUP_HEAD, "interim");
        if (backup_entry_is(entry, BACKUP_HEAD, "at"))
                return take_number(entry, &head->at_s);
        if (backup_entry_is(entry, BACKUP_HEAD, "revision"))
                return take_number(entry, &head->revision);
        if (backup_entry_is(entry, BACKUP_HEAD, "prefix"))
                return take_text(entry, head->prefix, sizeof(head->prefix));
        return true;
}

/* ---- reading */

static void reader_done(Reader *reader) {
        EVP_MD_CTX_free(reader->digest);
        buf_done(&reader->entry);
}

static int read_first_line(Reader *reader) {
        char line[sizeof(FIRST_LINE)] = "";

        if (fseek(reader->file, 0, SEEK_SET) < 0)
                return -errno;
        if (fread(line, 1, sizeof(line) - 1, reader->file) < sizeof(line) - 1 &&
            ferror(reader->file))
                return -errno;
        if (!streq(line, FIRST_LINE))
                return begins_with(line, MAGIC) ? -EPROTONOSUPPORT : -ENOEXEC;
        return digest_add(reader->digest, line, strlen(line));
}

static int read_entry(Reader *reader, BackupEntry *ret_entry) {
        Buf *bytes = &reader->entry;
        size_t n_needed;
        int r;

        buf_clear(bytes);
        while ((r = backup_entry_decode(bytes->data, bytes->n_bytes, ret_entry, &n_needed)) ==
               -EAGAIN) {
                char piece[PIECE_BYTES];
                size_t n = n_needed - bytes->n_bytes;

                n = fread(piece, 1, n < sizeof(piece) ? n : sizeof(piece), reader->file);
                if (n == 0)
                        return ferror(reader->file) ? -EIO : -EBADMSG;
                r = buf_append(bytes, piece, n);
                if (r < 0)
                        return r;
        }
        return r;
}

static int check_end(Reader *reader, const BackupEntry *end, const BackupHead *head) {
        char checksum[CHECKSUM_BYTES], stated[CHECKSUM_BYTES];
        int r = digest_end(reader->digest, checksum);

        if (r < 0)
                return r;
        return backup_entry_is(end, BACKUP_END, "sha256") &&
                               take_text(end, stated, sizeof(stated)) && streq(stated, checksum) &&
                               fgetc(reader->file) == EOF && head->revision > 0 && *head->prefix
                       ? 0
                       : -EBADMSG;
}

static int explain(int r, const char *name, Diag *diag) {
        if (r == -ENOEXEC)
                return diag_set(diag, r, "%s is not a backup of fleet's records", name);
        if (r == -EPROTONOSUPPORT)
                return diag_set(diag, r, "%s was made by a later version: upgrade fleet here",
                                name);
        if (r == -EBADMSG)
                return diag_set(diag, r, "%s is damaged or incomplete: use another backup", name);
        return r < 0 ? diag_set(diag, r, "cannot read %s: %s", name, strerror(-r)) : 0;
}

static int read_once(FILE *file, const char *name, BackupHead *ret_head, BackupVisitFn visit,
                     void *userdata, Diag *diag) {
        _cleanup_(reader_done)
                Reader reader = { file, digest_new(), buf_make(BACKUP_ENTRY_MAX_BYTES) };
        BackupHead head = { 0 };
        BackupEntry entry = { 0 };
        int r = reader.digest ? read_first_line(&reader) : -ENOMEM;

        while (r == 0 && (r = read_entry(&reader, &entry)) == 0 && entry.type != BACKUP_END) {
                if (visit && entry.type != BACKUP_HEAD) {
                        r = visit(&entry, userdata, diag);
                        if (r < 0)
                                return r;
                }
                r = backup_head_take(&head, &entry)
                            ? digest_add(reader.digest, reader.entry.data, reader.entry.n_bytes)
                            : -EBADMSG;
        }
        r = r ?: check_end(&reader, &entry, &head);
        if (r == 0 && ret_head)
                *ret_head = head;
        return explain(r, name, diag);
}

int backup_read_stream(FILE *file, const char *name, BackupHead *ret_head, BackupVisitFn visit,
                       void *userdata, Diag *diag) {
        int r = read_once(file, name, ret_head, NULL, NULL, diag);

        return r == 0 && visit ? read_once(file, name, ret_head, visit, userdata, diag) : r;
}

int backup_read(const char *path, BackupHead *ret_head, BackupVisitFn visit, void *userdata,
                Diag *diag) {
        FILE *file = fopen(path, "re");
        int r;

        if (!file)
                return explain(-errno, path, diag);
        r = backup_read_stream(file, path, ret_head, visit, userdata, diag);
        (void)fclose(file);
        return r;
}

/* ---- writing */

static int write_fail(const char *path, int r, Diag *diag) {
        return diag_set(diag, r, "cannot write %s: %s", path, strerror(-r));
}

BackupWriter *backup_writer_free(BackupWriter *writer) {
        if (!writer)
                return NULL;
        if (writer->file)
                (void)fclose(writer->file);
        if (writer->temporary)
                (void)unlink(writer->temporary);
        free(writer->temporary);
        free(writer->path);
        EVP_MD_CTX_free(writer->digest);
        buf_done(&writer->entry);
        free(writer);
        return NULL;
}

int backup_writer_new(BackupWriter **ret_writer, const char *path, Diag *diag) {
        _cleanup_(backup_writer_freep) BackupWriter *writer = calloc(1, sizeof(*writer));
        _cleanup_(freep) char *temporary = text_format("%s.partial-XXXXXX", path);
        int fd;

        if (writer)
                *writer = (BackupWriter){ .path = strdup(path),
                                          .digest = digest_new(),
                                          .entry = buf_make(BACKUP_ENTRY_MAX_BYTES) };
        if (!writer || !temporary || !writer->path || !writer->digest)
                return write_fail(path, -ENOMEM, diag);
        fd = mkostemp(temporary, O_CLOEXEC);
        if (fd < 0)
                return write_fail(path, -errno, diag);
        writer->temporary = TAKE(temporary);
        writer->file = fdopen(fd, "w+");
        if (!writer->file) {
                (void)close(fd);
                return write_fail(path, -ENOMEM, diag);
        }
        *ret_writer = TAKE(writer);
        return 0;
}

int backup_write_bytes(BackupWriter *writer, const void *bytes, size_t n_bytes, Diag *diag) {
        if (fwrite(bytes, 1, n_bytes, writer->file) == n_bytes)
                return 0;
        return write_fail(writer->path, errno > 0 ? -errno : -EIO, diag);
}

static int write_summed(BackupWriter *writer, const void *bytes, size_t n_bytes, Diag *diag) {
        return digest_add(writer->digest, bytes, n_bytes) < 0
                       ? write_fail(writer->path, -ENOMEM, diag)
                       : backup_write_bytes(writer, bytes, n_bytes, diag);
}

int backup_write_entry(BackupWriter *writer, const BackupEntry *entry, Diag *diag) {
        Buf *bytes = &writer->entry;
        int r;

        buf_clear(bytes);
        r = backup_entry_encode(entry, bytes);
        if (r < 0)
                return write_fail(writer->path, r, diag);
        return entry->type == BACKUP_END
                       ? backup_write_bytes(writer, bytes->data, bytes->n_bytes, diag)
                       : write_summed(writer, bytes->data, bytes->n_bytes, diag);
}

static int write_text(BackupWriter *writer, BackupType type, const char *name, const char *value,
                      Diag *diag) {
        const BackupEntry entry = backup_entry(type, name, value);

        return backup_write_entry(writer, &entry, diag);
}

int backup_write_head(BackupWriter *writer, const BackupHead *head, Diag *diag) {
        char at[24], revision[24];
        int r = write_summed(writer, FIRST_LINE, strlen(FIRST_LINE), diag);

        (void)snprintf(at, sizeof(at), "%" PRIu64, head->at_s);
        (void)snprintf(revision, sizeof(revision), "%" PRIu64, head->revision);
        r = r ?: write_text(writer, BACKUP_HEAD, "at", at, diag);
        r = r ?: write_text(writer, BACKUP_HEAD, "revision", revision, diag);
        if (r == 0 && head->is_interim)
                r = write_text(writer, BACKUP_HEAD, "interim", "true", diag);
        return r ?: write_text(writer, BACKUP_HEAD, "prefix", head->prefix, diag);
}

int backup_write_end(BackupWriter *writer, Diag *diag) {
        char checksum[CHECKSUM_BYTES];

        return digest_end(writer->digest, checksum) < 0
                       ? write_fail(writer->path, -ENOMEM, diag)
                       : write_text(writer, BACKUP_END, "sha256", checksum, diag);
}

int backup_commit(BackupWriter *writer, bool replaces, BackupHead *ret_head, Diag *diag) {
        int r;

        if (fflush(writer->file) != 0)
                return write_fail(writer->path, -errno, diag);
        r = backup_read_stream(writer->file, writer->path, ret_head, NULL, NULL, diag);
        if (r < 0)
                return r;
        r = durable_rename(writer->temporary, writer->path, replaces);
        if (r < 0)
                return write_fail(writer->path, r, diag);

        free(TAKE(writer->temporary));
        return 0;
}
