/* SPDX-License-Identifier: Apache-2.0 */

#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "programs/net/span.h"

static const char *locate(const char *folder, unsigned number, const char *suffix,
                          char room[PATH_MAX]) {
        (void)path_format(room, "%s/n%u%s", folder, number, suffix);
        return room;
}

/* Leaves `ret_text` NULL if the file is missing. */
static int read_file(const char *folder, unsigned number, const char *suffix, char **ret_text) {
        char path[PATH_MAX];
        const int r = file_read(locate(folder, number, suffix, path), SPAN_HOSTS_MAX_BYTES,
                                ret_text, NULL);

        return r == -ENOENT ? 0 : r;
}

static int read_network(Spans *spans, unsigned number) {
        _cleanup_(freep) char *unit = NULL, *answer = NULL, *hosts = NULL;
        const int r = read_file(SPAN_DIRECTORY, number, SPAN_KEY_SUFFIX, &unit);

        if (r < 0 || !unit)
                return r;
        return read_file(SPAN_ANSWERS, number, SPAN_KEY_SUFFIX, &answer)
                       ?: read_file(SPAN_DIRECTORY, number, SPAN_HOSTS_SUFFIX, &hosts)
                       ?: spans_add(spans, (SpanFiles){ number, unit, answer, hosts });
}

int spans_read(Spans *spans) {
        int r = 0;

        if (access(SPAN_DIRECTORY, F_OK) < 0)
                return 0;
        for (unsigned number = 0; r == 0 && number < SPAN_NETWORKS_MAX; number++)
                r = read_network(spans, number);
        return r;
}

static void warn_if_full(const Span *span) {
        FOREACH_IN_ARRAY (const ShortName, name, span->names, span->n_names)
                if (name->n_targets > 0 && name->address == 0 && !name->is_direct) {
                        log_line(
                                LOG_WARNING,
                                "The network of %s has more than %d names, so that name resolves to the addresses of its containers, which change",
                                name->name, SPAN_STABLE_MAX);
                        return;
                }
}

/* Returns 1 if the file has changed. */
static int publish(const Span *span) {
        _cleanup_(buf_done) Buf text = buf_make(SPAN_HOSTS_MAX_BYTES);
        char path[PATH_MAX];
        const int r = span_print_hosts(span, &text);

        if (r < 0 ||
            file_has_text(locate(SPAN_DIRECTORY, span->number, SPAN_HOSTS_SUFFIX, path), text.data))
                return r;
        warn_if_full(span);
        return file_write(path, text.data, text.n_bytes, 0644) ?: 1;
}

int spans_publish(const Spans *spans) {
        bool is_here[SPAN_NETWORKS_MAX] = { 0 }, has_changed = false;
        char path[PATH_MAX];
        int error = 0;

        FOREACH_IN_ARRAY (const Span, span, spans->items, spans->n_items) {
                const int r = span->is_known ? publish(span) : 0;

                is_here[span->number] = true;
                has_changed |= r != 0;
                error = r < 0 ? r : error;
        }
        for (unsigned number = 0; number < SPAN_NETWORKS_MAX; number++)
                if (!is_here[number])
                        (void)unlink(locate(SPAN_DIRECTORY, number, SPAN_HOSTS_SUFFIX, path));
        if (has_changed)
                return spans_end_flows(spans) ?: error;
        return error;
}
