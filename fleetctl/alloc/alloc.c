/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/alloc/alloc.h"

#include <stdio.h>
#include <unistd.h>

#include "lib/base/text.h"

static struct {
        void (*run)(void);
        pid_t pid;
} cleanups[_OOM_CLEANUP_MAX];

void oom_set_cleanup(OomCleanup which, void (*run)(void)) {
        cleanups[which].run = run;
        cleanups[which].pid = getpid();
}

/* Uses _exit(): the handlers that exit() runs may allocate, and must not run in a child. */
void out_of_memory(void) {
        for (size_t i = 0; i < _OOM_CLEANUP_MAX; i++)
                if (cleanups[i].run && cleanups[i].pid == getpid())
                        TAKE(cleanups[i].run)();
        (void)fflush(stdout);
        (void)fputs("Out of memory\n", stderr);
        _exit(EXIT_FAILURE);
}

void check_oom(int r) {
        if (r == -ENOMEM)
                out_of_memory();
}

void must(int r) {
        if (r < 0)
                out_of_memory();
}

void *must_have(void *pointer) {
        if (!pointer)
                out_of_memory();
        return pointer;
}

void *xmalloc(size_t n_bytes) {
        return must_have(malloc(n_bytes ?: 1));
}

void *xcalloc(size_t n_items, size_t item_bytes) {
        return must_have(calloc(n_items ?: 1, item_bytes ?: 1));
}

char *xstrdup(const char *string) {
        return must_have(strdup(string));
}

char *xstrndup(const char *string, size_t max_bytes) {
        return must_have(strndup(string, max_bytes));
}

char *xstrdup_optional(const char *string) {
        return string ? xstrdup(string) : NULL;
}

char *xvformat(const char *format, va_list args) {
        return must_have(text_vformat(format, args));
}

void xstrlist_add(StrList *list, const char *string) {
        must(strlist_add(list, string));
}

void xstrlist_add_once(StrList *list, const char *string) {
        must(strlist_add_once(list, string));
}

void xstrlist_add_bytes(StrList *list, const char *bytes, size_t n_bytes) {
        must(strlist_add_bytes(list, bytes, n_bytes));
}

bool xhash_map_add(HashMap *map, HashNode *node, const char *key) {
        int r = hash_map_put(map, node, key);

        check_oom(r);
        return r == 0;
}

void xbuf_append(Buf *buf, const void *bytes, size_t n_bytes) {
        must(buf_append(buf, bytes, n_bytes));
}

void xbuf_append_string(Buf *buf, const char *string) {
        must(buf_append_string(buf, string));
}

void xbuf_printf(Buf *buf, const char *format, ...) {
        _cleanup_(freep) char *text = NULL;
        va_list args;
        int n_bytes;

        va_start(args, format);
        n_bytes = vasprintf(&text, format, args);
        va_end(args);
        must(n_bytes);
        xbuf_append(buf, text, (size_t)n_bytes);
}

char *xbuf_take_string(Buf *buf) {
        return must_have(buf_take_string(buf));
}
