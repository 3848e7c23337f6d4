/* SPDX-License-Identifier: Apache-2.0 */

/* Quadlet files: the input is the text of one. It goes, under the name of each kind, through all
 * that fleet does with it short of calling podman. */

#include <errno.h>

#include "lib/host/files/generated.h"
#include "lib/unit/data/data.h"
#include "programs/quadlet/task.h"
#include "tests/fuzz/fuzz.h"

static void require_pull(const Task *task, const Source *source) {
        _cleanup_(strlist_done) StrList words = { 0 };

        if (pull_command(task, source, false, &words) == 0 && words.n_items > 0)
                fuzz_require(streq(words.items[words.n_items - 2], "--"),
                             "the image cannot pass for a flag");
}

static void require_source(const Task *task, const Source *source) {
        _cleanup_(strlist_done) StrList named = { 0 };
        Diag diag = { 0 };
        int r = quadlet_check(source->file, source->name, &diag);

        fuzz_require(r == 0 || (r == -EINVAL && *diag.message), "a refusal has a reason");
        (void)quadlet_named(source->file, source->name, &named);
        fuzz_require(named.n_items <= QUADLET_NAMED_MAX, "what a file names has a limit");
        (void)unit_data_is_local(source->file);
        require_pull(task, source);
        if (adapt_source(task, source, source->file) == 0)
                (void)adapt_service(task, source, source->file);
}

static void require_seal(char *text) {
        _cleanup_(buf_done) Buf sealed = buf_make(4 * UNIT_FILE_MAX_BYTES);

        if (generated_seal("a.container", text, "[Service]\n", &sealed) == 0)
                fuzz_require(generated_unseal(sealed.data), "a sealed service opens again");
        (void)generated_unseal(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        static const char *const names[] = { "web@1.container", "app.pod", "app.network",
                                             "data@1.volume", "web.image" };
        _cleanup_(buf_done) Buf sources = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(freep) char *text = fuzz_string(data, n_bytes);
        _cleanup_(task_done) Task task = { .name = names[0],
                                           .quadlet_directory = "/q",
                                           .files_directory = "/f" };
        int r = 0;

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(names); i++)
                r = buf_printf(&sources, "%s%c%s%c", names[i], '\0', text, '\0');
        if (r == 0)
                r = task_parse(&task, sources.data, sources.n_bytes, NULL);
        for (size_t i = 0; r == 0 && i < task.n_sources; i++)
                require_source(&task, &task.sources[i]);
        require_seal(text);
        return 0;
}
