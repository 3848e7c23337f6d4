/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/due.h"

#include "lib/model/json/fields.h"

static const FieldWord words[_DUE_STATE_MAX] = {
        [DUE_STARTING] = "starting", [DUE_REQUEST] = "request", [DUE_RUN] = "run",
        [DUE_UPDATE] = "update",     [DUE_NEED] = "need",       [DUE_STOPPED] = "stopped",
        [DUE_CONFLICT] = "conflict", [DUE_FAILED] = "failed",
};
const FieldWords due_words = { words, _DUE_STATE_MAX, .other = DUE_NEED };

const char *due_to_text(DueState state) {
        static const char texts[_DUE_STATE_MAX][72] = {
                [DUE_STARTING] = "it is being started again",
                [DUE_REQUEST] = "it waits until fleet has started another unit",
                [DUE_RUN] = "it waits for a run that its start would end",
                [DUE_UPDATE] = "it waits for its turn in the update",
                [DUE_NEED] =
                        "it waits for a unit that it needs, which has failed or left the machine",
                [DUE_STOPPED] = "it waits for a unit that it needs, which has been stopped",
                [DUE_CONFLICT] = "its start would stop a running service (Conflicts=)",
                [DUE_FAILED] = "it does not start again; its machine keeps trying",
        };

        return texts[state];
}
