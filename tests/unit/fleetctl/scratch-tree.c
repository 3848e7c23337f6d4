/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/unit/fleetctl/scratch-tree.h"

#include <check.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static char folder[64];

static void make_folders(const char *path) {
        char *copy = strdup(path);

        for (char *slash = strchr(copy, '/'); slash; slash = strchr(slash + 1, '/')) {
                *slash = '\0';
                (void)mkdir(copy, 0700);
                *slash = '/';
        }
        free(copy);
}

static void make_entry(const ScratchEntry *entry) {
        static const char arrow[] = "-> ";
        FILE *file;

        make_folders(entry->path);
        if (!entry->text) {
                ck_assert_int_eq(mkdir(entry->path, 0700), 0);
                return;
        }
        if (strncmp(entry->text, arrow, strlen(arrow)) == 0) {
                ck_assert_int_eq(symlink(entry->text + strlen(arrow), entry->path), 0);
                return;
        }
        file = fopen(entry->path, "w");
        ck_assert_ptr_nonnull(file);
        ck_assert_int_ge(fputs(entry->text, file), 0);
        ck_assert_int_eq(fclose(file), 0);
}

void scratch_enter(const ScratchEntry *entries) {
        (void)snprintf(folder, sizeof(folder), "/tmp/fleet-test-XXXXXX");
        ck_assert_ptr_nonnull(mkdtemp(folder));
        ck_assert_int_eq(chdir(folder), 0);
        for (; entries->path; entries++)
                make_entry(entries);
}

static int remove_entry(const char *path, const struct stat *, int, struct FTW *) {
        return remove(path);
}

void scratch_leave(void) {
        ck_assert_int_eq(chdir("/"), 0);
        ck_assert_int_eq(nftw(folder, remove_entry, 16, FTW_DEPTH | FTW_PHYS), 0);
}
