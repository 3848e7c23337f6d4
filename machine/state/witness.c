/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/state/witness.h"

#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"

#define NUMBERS " %" PRIx64 " %" PRIu64 " %" PRId64 " %" PRId64 " %" PRId64 " %d "

enum {
        BUILTIN_LINE_BYTES = 256,      /* enough for a first line without a key */
        LATER_BYTES = 19 + 1 + 16 + 1, /* the second line; fixed, so that each covers the last */
        COPY_BYTES = 32 + BUILTIN_LINE_BYTES + LATER_BYTES,
};

/* Returns the length of the first line with its newline, or 0 if it cannot be used. */
static size_t parse_first(const char *text, Witness *w) {
        int is_deletion, n_bytes;
        char end;

        /* Reading the final newline into `end` proves that the line is complete. */
        /* A number that overflows only makes a store seem older. */
        if (sscanf(text, "%32s" NUMBERS "%1023[^\n]%c%n", w->machine, &w->cluster, &w->epoch,
                   &w->file, &w->base, &w->revision, &is_deletion, w->key, &end, &n_bytes) != 9 ||
            w->base < 0 || w->revision <= 0)
                return 0;
        w->is_deletion = is_deletion;
        return (size_t)n_bytes;
}

/* Without the checksum, a torn write of 200 over 199 could read as 299, and refuse a sound store. */
static void format_later(int64_t file, int64_t revision, char ret_line[static LATER_BYTES + 1]) {
        const int64_t position[] = { file, revision };

        (void)snprintf(ret_line, LATER_BYTES + 1, "%019" PRId64 " %016" PRIx64 "\n",
                       MAX(revision, 0), text_digest(0, position, sizeof(position)));
}

/* Returns the revision of the second line, or 0 if that is missing or torn. */
static int64_t parse_later(const char *text, int64_t file) {
        const int64_t revision = strtoll(text, NULL, 10);
        char expected[LATER_BYTES + 1];

        format_later(file, revision, expected);
        return strncmp(text, expected, LATER_BYTES) == 0 ? revision : 0;
}

int witness_read(Witness *ret_witness) {
        _cleanup_(freep) char *text = NULL;
        const int r = state_read(STATE_WITNESS, &text, NULL);
        Witness w = { 0 };
        const size_t n_bytes = r == 0 ? parse_first(text, &w) : 0;
        int64_t later;

        *ret_witness = (Witness){ 0 };
        if (n_bytes == 0)
                return r == -ENOENT ? r : -EBADMSG;
        later = parse_later(text + n_bytes, w.file);
        w.revision = MAX(w.revision, later);
        *ret_witness = w;
        return 0;
}

int witness_write(const Witness *w, Diag *diag) {
        _cleanup_(freep) char *text = text_format("%s" NUMBERS "%s\n", w->machine, w->cluster,
                                                  w->epoch, w->file, w->base, w->revision,
                                                  w->is_deletion, w->key);

        return text ? state_write(STATE_WITNESS, text, diag) : -ENOMEM;
}

static bool has_same_origin(const Witness *a, const Witness *b) {
        return streq(a->machine, b->machine) && a->cluster == b->cluster && a->epoch == b->epoch &&
               a->base == b->base;
}

/* The file is opened each time, because commands remove it while the daemon runs. */
int witness_advance(const Witness *w) {
        _cleanup_(fd_closep)
                const int fd = open(state_path(STATE_WITNESS).text, O_RDWR | O_CLOEXEC);
        char text[BUILTIN_LINE_BYTES] = "", later[LATER_BYTES + 1];
        Witness first;
        size_t n_bytes;

        if (fd < 0 || read(fd, text, sizeof(text) - 1) < 0)
                return -errno;
        n_bytes = parse_first(text, &first);
        if (n_bytes == 0 || first.file != w->file)
                return -ESTALE;
        format_later(w->file, w->revision, later);
        if (pwrite(fd, later, LATER_BYTES, (off_t)n_bytes) != LATER_BYTES)
                return -EIO;
        return has_same_origin(&first, w) ? 0 : -ESTALE;
}

int witness_sync(void) {
        _cleanup_(fd_closep)
                const int fd = open(state_path(STATE_WITNESS).text, O_RDONLY | O_CLOEXEC);

        return fd < 0 || fdatasync(fd) < 0 ? -errno : 0;
}

/* ---- the daemon's copy: a line with its PID and the digest below, then the two lines of the file */

static uint64_t digest_directory(void) {
        const StatePath path = state_path(STATE_WITNESS);

        return text_digest(0, path.text, strlen(path.text));
}

void witness_publish(int lock_fd, const Witness *w) {
        char text[COPY_BYTES], later[LATER_BYTES + 1];
        int n_bytes;

        format_later(w->file, w->revision, later);
        n_bytes = snprintf(text, sizeof(text), "%d %" PRIx64 "\n%s" NUMBERS "-\n%s", (int)getpid(),
                           digest_directory(), w->machine, w->cluster, w->epoch, w->file, w->base,
                           w->revision, w->is_deletion, later);
        (void)!pwrite(lock_fd, text, (size_t)n_bytes, 0);
}

/* Fails for a text that was read during a write: its two lines differ. */
static bool parse_copy(const char *text, Witness *w) {
        char *rest;
        const long pid = strtol(text, &rest, 10);
        size_t n_bytes;

        if (pid <= 0 || strtoull(rest, &rest, 16) != digest_directory() || *rest++ != '\n')
                return false;
        n_bytes = parse_first(rest, w);
        return n_bytes > 0 && parse_later(rest + n_bytes, w->file) == w->revision &&
               (kill((pid_t)pid, 0) == 0 || errno == EPERM);
}

static bool read_copy(const char *lock_path, Witness *ret_witness) {
        _cleanup_(freep) char *text = NULL;

        *ret_witness = (Witness){ 0 };
        return file_read(lock_path, COPY_BYTES, &text, NULL) == 0 && parse_copy(text, ret_witness);
}

int witness_read_latest(const char *lock_path, Witness *ret_witness) {
        return read_copy(lock_path, ret_witness) ? 0 : witness_read(ret_witness);
}

int witness_remove(const char *lock_path, Diag *diag) {
        Witness copy;

        if (read_copy(lock_path, &copy) && truncate(lock_path, 0) < 0)
                return diag_set(diag, -errno, "cannot empty %s: %s", lock_path, strerror(errno));
        return state_remove(STATE_WITNESS, diag);
}
