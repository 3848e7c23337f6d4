/* SPDX-License-Identifier: Apache-2.0 */

/* Reads each input as the schedule on disk, and as its entries, which the checksum would hide from the
 * fuzzer. Whatever is accepted is decided on, and merged into a file that must be valid. */

#include "agent/boot/choose.h"
#include "agent/boot/copy.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        const char *input = n_bytes > 0 ? (const char *)data : "";
        _cleanup_(copy_done) Copy file = { 0 }, news = { 0 }, former = { 0 }, merged = { 0 };
        _cleanup_(boot_choice_done) BootChoice choice = { 0 };
        _cleanup_(buf_done) Buf out = buf_make(COPY_MAX_BYTES);
        _cleanup_(strlist_done) StrList missing = { 0 };

        (void)copy_parse(&file, input, n_bytes);
        if (copy_add_entries(&news, input, n_bytes) < 0 ||
            copy_add_entries(&former, input, n_bytes) < 0)
                return 0;

        (void)copy_is_of(&news, &(CopyOwner){ "m", "/fleet/", "a b" });
        if (boot_choose(&news, &choice) == 0)
                for (size_t i = 0; i < choice.n_units; i++)
                        fuzz_require(choice.units[i].assignment.exclusive_s == 0 ||
                                             choice.units[i].verdict != BOOT_USE,
                                     "no Exclusive unit starts");
        fuzz_require(copy_merge(&news, &former, true, &missing, &out) == 0 && missing.n_items == 0,
                     "the last merge asks for nothing");
        fuzz_require(copy_parse(&merged, out.data, out.n_bytes) == 0, "a merged copy can be read");
        return 0;
}
