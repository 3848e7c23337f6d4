/* SPDX-License-Identifier: Apache-2.0 */

/* The resolver's answers, as the copy of the schedule on disk has them. */

#include "fleetd/answers/saved.h"
#include "lib/base/macro.h"
#include "machine/dns-answer.h"
#include "tests/fuzz/fuzz.h"

static void on_name(const char *key, const char *lines, size_t n_bytes, void *) {
        _cleanup_(answer_done) Answer answer = { 0 };

        fuzz_require(*key && *key != '.' && !strchr(key, '/'), "a key names a file in the folder");
        fuzz_require(n_bytes <= strlen(lines), "the lines are within the text");
        fuzz_require(answer_parse(strndup(lines, n_bytes), &answer) == 0, "there is memory");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(freep) char *text = fuzz_string(data, n_bytes);

        saved_each(text, on_name, NULL);
        return 0;
}
