/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/host/files/data.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/unit/sandbox.h"

enum { EXPECTATION_BYTES = 32 };

const char *data_file_path(const char *directory, const char *service, const char *suffix,
                           char room[PATH_MAX]) {
        (void)path_format(room, "%s/%s%s", directory, service, suffix);
        return room;
}

int data_file_set(const char *directory, const char *service, const char *suffix,
                  const char *text) {
        char path[PATH_MAX];

        (void)data_file_path(directory, service, suffix, path);
        if (!text)
                return unlink(path) < 0 && errno != ENOENT ? -errno : 0;
        return file_has_text(path, text) ? 0 : file_write(path, text, strlen(text), 0600);
}

int data_expectation_write(const char *directory, const char *service, DataExpectation expected) {
        char text[EXPECTATION_BYTES];

        (void)snprintf(text, sizeof(text), "%" PRIu32 " %u\n", expected.id, (unsigned)expected.use);
        return data_file_set(directory, service, data_file_expected, expected.id ? text : NULL);
}

int data_expectation_read(const char *directory, const char *service,
                          DataExpectation *ret_expected) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];
        unsigned use;
        uint32_t id;
        int r = file_read(data_file_path(directory, service, data_file_expected, path),
                          EXPECTATION_BYTES, &text, NULL);

        *ret_expected = (DataExpectation){ 0 };
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (sscanf(text, "%" SCNu32 " %u", &id, &use) != 2 || use > DATA_OPTIONAL)
                return -EBADMSG;
        *ret_expected = (DataExpectation){ id, (DataUse)use };
        return 0;
}

const char *data_second_check_prefix(const UnitFile *file) {
        const char *prefix = NULL;

        FOREACH_OPTION_IN_FORCE (option, file, "Service", "ExecStartPre") {
                if (memchr(option->value, '+', strspn(option->value, "-@:+!")))
                        return "+";
                if (sandbox_runs_as_root(file) ||
                    unit_file_is_true(file, "Service", "PermissionsStartOnly"))
                        prefix = "";
        }
        return prefix;
}

const char *data_hold_path(const char *directory, uint32_t id, char room[PATH_MAX]) {
        (void)path_format(room, "%s/%" PRIu32 ".held", directory, id);
        return room;
}

void data_wake_transfers(const char *directory) {
        char path[PATH_MAX];

        (void)path_format(path, "%s" DATA_WAKE_SUFFIX, directory);
        fd_closep(&(int){ open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) });
}
