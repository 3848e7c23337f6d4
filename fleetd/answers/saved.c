/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/answers/saved.h"

#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "machine/dns-answer.h"

/* No key ends like this, so the resolver ignores such a file. */
static const char suffix[] = ".saved";

typedef struct Packing {
        const char *directory;
        Buf text;
        int result;
} Packing;

int saved_set(const char *directory, const char *key, const char *lines) {
        char path[PATH_MAX];

        (void)path_format(path, "%s/%s%s", directory, key, suffix);
        if (!lines)
                return unlink(path) == 0;
        if (file_has_text(path, lines))
                return 0;
        return file_write(path, lines, strlen(lines), 0600) ?: 1;
}

char *saved_get(const char *directory, const char *key) {
        char path[PATH_MAX], *lines;

        (void)path_format(path, "%s/%s%s", directory, key, suffix);
        return file_read(path, ANSWER_FILE_MAX_BYTES, &lines, NULL) == 0 ? lines : NULL;
}

static void pack_one(const char *key, void *userdata) {
        _cleanup_(freep) char *lines = NULL;
        Packing *packing = userdata;
        char path[PATH_MAX];
        int r;

        (void)path_format(path, "%s/%s%s", packing->directory, key, suffix);
        r = file_read(path, ANSWER_FILE_MAX_BYTES, &lines, NULL);
        r = r ?: buf_printf(&packing->text, "=%s\n%s", key, lines);
        if (r == -ENOMEM)
                packing->result = r;
}

int saved_pack(const char *directory, Buf *out) {
        Packing packing = { directory, buf_make(SAVED_MAX_BYTES) };

        (void)answer_each_file(directory, pack_one, &packing);
        if (packing.result == 0 && packing.text.data)
                packing.result = buf_append_string(out, packing.text.data);
        buf_done(&packing.text);
        return packing.result;
}

void saved_each(const char *text,
                void (*fn)(const char *key, const char *lines, size_t n_bytes, void *userdata),
                void *userdata) {
        while (*text == '=') {
                const char *key_end = strchr(text, '\n');
                const char *next = key_end ? strstr(key_end, "\n=") : NULL;
                char key[ANSWER_KEY_BYTES] = "";

                if (!key_end)
                        return;
                next = next ? next + 1 : key_end + strlen(key_end);
                if (key_end - text <= (ptrdiff_t)sizeof(key))
                        memcpy(key, text + 1, (size_t)(key_end - text - 1));
                if (answer_key_is_valid(key))
                        fn(key, key_end + 1, (size_t)(next - key_end - 1), userdata);
                text = next;
        }
}

static void unpack_one(const char *key, const char *lines, size_t n_bytes, void *userdata) {
        Packing *packing = userdata;
        char path[PATH_MAX], saved_path[PATH_MAX];
        int r;

        (void)path_format(path, "%s/%s", packing->directory, key);
        (void)path_format(saved_path, "%s/%s%s", packing->directory, key, suffix);
        (void)mkdir(packing->directory, 0755);
        r = file_write(path, lines, n_bytes, 0644) ?: file_write(saved_path, lines, n_bytes, 0600);
        if (r < 0)
                packing->result = r;
        else if (packing->result >= 0)
                packing->result++;
}

int saved_unpack(const char *directory, const char *text) {
        Packing packing = { directory };

        saved_each(text, unpack_one, &packing);
        return packing.result;
}
