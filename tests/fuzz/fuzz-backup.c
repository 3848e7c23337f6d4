/* SPDX-License-Identifier: Apache-2.0 */

/* The file of a backup, and the entries of a page: each has exactly one spelling. */

#include "lib/backup/file.h"
#include "tests/fuzz/fuzz.h"

static int count(const BackupEntry *entry, void *userdata, Diag *) {
        *(size_t *)userdata += entry->type == BACKUP_RECORD;
        return 0;
}

static void read_file(const uint8_t *data, size_t n_bytes) {
        FILE *file = fmemopen((void *)data, n_bytes, "r");
        BackupHead head = { 0 };
        size_t n_records = 0;

        if (!file)
                return;
        (void)backup_read_stream(file, "file", &head, count, &n_records, NULL);
        (void)fclose(file);
        fuzz_require(n_records == head.n_records, "only the records of a sound file are visited");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        const char *bytes = (const char *)data;
        BackupHead head = { 0 };
        BackupEntry entry;
        size_t n;

        if (n_bytes == 0)
                return 0;
        read_file(data, n_bytes);
        for (size_t at = 0; backup_entry_decode(bytes + at, n_bytes - at, &entry, &n) == 0;
             at += n) {
                _cleanup_(buf_done) Buf again = buf_make(BACKUP_ENTRY_MAX_BYTES);

                (void)backup_head_take(&head, &entry);
                fuzz_require(backup_entry_encode(&entry, &again) == 0 && again.n_bytes == n &&
                                     memcmp(again.data, bytes + at, n) == 0,
                             "an entry is written as it was read");
        }
        return 0;
}
