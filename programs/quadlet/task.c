/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/quadlet/task.h"

#include <assert.h>
#include <stdio.h>

#include "lib/base/system/file.h"
#include "programs/quadlet/span.h"

/* The service of a network, volume or image that a unit uses has the hash of its file in its name. So
 * the service never changes and needs no reload. It is also distinct from a unit with the same file, so
 * no container stops when such a unit leaves the machine. */
static void name_service(Source *source) {
        const char *service = quadlet_service(source->name, &source->generated);
        char hash[UNIT_HASH_BYTES];

        unit_text_hash(source->text, strlen(source->text), hash);
        if (source->spans) {
                char both[UNIT_HASH_BYTES + 16];

                unit_text_hash(both,
                               (size_t)snprintf(both, sizeof(both), "%s %u", hash, source->span),
                               hash);
        }
        if (source->is_installed_here)
                (void)snprintf(source->service.text, sizeof(source->service.text), "%s%.*s-%s",
                               task_service_prefix, UNIT_HASH_SHORT, hash, service);
        else
                source->service = source->generated;
}

static const char *take_string(const char **bytes, const char *end) {
        const char *string = *bytes, *nul = memchr(string, '\0', (size_t)(end - string));

        *bytes = nul ? nul + 1 : end;
        return nul ? string : NULL;
}

int task_parse(Task *task, const char *bytes, size_t n_bytes, Diag *diag) {
        const char *end = bytes + n_bytes;

        do {
                Source source = { .name = take_string(&bytes, end) };
                int r;

                source.text = take_string(&bytes, end);
                if (!source.name || !source.text || task->n_sources == ELEMENTSOF(task->sources) ||
                    unit_name_check(source.name, NULL) < 0 ||
                    quadlet_kind(source.name) == QUADLET_NONE)
                        return diag_set(diag, -EBADMSG, "its sources are malformed");
                r = unit_file_parse(source.text, strlen(source.text), &source.file, diag);
                if (r < 0)
                        return r;

                source.kind = quadlet_kind(source.name);
                source.section = quadlet_section(source.kind);
                source.is_installed_here = task->n_sources > 0 && quadlet_is_resource(source.kind);
                source.spans = source.kind == QUADLET_NETWORK && span_is_set(source.file);
                if (source.spans && bytes < end && begins_with(bytes, SPAN_SOURCE_PREFIX)) {
                        (void)take_string(&bytes, end);
                        source.span = (unsigned)strtoul(take_string(&bytes, end) ?: "", NULL, 10);
                }
                name_service(&source);
                task->sources[task->n_sources++] = source;
        } while (bytes < end);
        return spans_plan(task, diag);
}

void task_done(Task *task) {
        while (task->n_sources > 0)
                unit_file_free(task->sources[--task->n_sources].file);
        while (task->n_joined > 0)
                strlist_done(&task->joined[--task->n_joined].names);
        strlist_done(&task->search);
        free(TAKE(task->image));
        free(TAKE(task->pin));
        strlist_done(&task->volumes);
        strlist_done(&task->paths);
}

const char *task_join(const char *a, const char *b, const char *c, char room[PATH_MAX]) {
        (void)path_format(room, "%s/%s/%s", a, b, c);
        return room;
}

int task_replace(char **text, const char *from, const char *to) {
        _cleanup_(buf_done) Buf out = buf_make(UNIT_FILE_MAX_BYTES);
        const char *rest = *text, *found;
        int r = 0;

        assert(from[0] != '\0');

        for (; r == 0 && (found = strstr(rest, from)); rest = found + strlen(from))
                r = buf_printf(&out, "%.*s%s", (int)(found - rest), rest, to);
        if (r == 0)
                r = buf_append_string(&out, rest);
        if (r < 0)
                return r;

        free(*text);
        *text = buf_take_string(&out);
        return 0;
}
