/* SPDX-License-Identifier: Apache-2.0 */

/* The file fleet.states of a folder: whatever it says, states stay valid and no template is started. */

#include <stdlib.h>
#include <string.h>

#include "fleetctl/folder/folder.h"
#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        FolderUnit units[] = { { .name = (char *)"a.service", .desired = JOB_STATE_LAUNCHED },
                               { .name = (char *)"b@.service", .desired = JOB_STATE_INACTIVE } };
        Folder folder = { .units = units, .n_units = ELEMENTSOF(units) };
        _cleanup_(strlist_done) StrList faults = { 0 };
        _cleanup_(freep) char *text = fuzz_string(data, n_bytes);

        states_apply(text, "fleet.states", &folder, &faults);
        fuzz_require(units[0].desired >= 0 && units[0].desired < _JOB_STATE_MAX,
                     "an invalid state");
        fuzz_require(units[1].desired == JOB_STATE_INACTIVE, "a template is started");
        return 0;
}
