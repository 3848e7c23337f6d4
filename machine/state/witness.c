/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/state/witness.h"

#include <inttypes.h>
#include <stdio.h>

#include "lib/base/macro.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"

#define NUMBERS " %" PRIx64 " %" PRIu64 " %" PRId64 " %" PRId64 " %" PRId64 " %d "

int witness_read(Witness *ret_witness) {
        _cleanup_(freep) char *text = NULL;
        const int r = state_read(STATE_WITNESS, &text, NULL);
        Witness *w = ret_witness;
        int is_deletion;
        char end;

        *w = (Witness){ 0 };
        if (r == -ENOENT)
                return r;
        /* Reading the final newline into `end` proves that the line is complete. */
        // NOLINTNEXTLINE(cert-err34-c): a number that overflows only makes a store seem older
        if (r == 0 &&
            sscanf(text, "%32s" NUMBERS "%1023[^\n]%c", w->machine, &w->cluster, &w->epoch,
                   &w->file, &w->base, &w->revision, &is_deletion, w->key, &end) == 9 &&
            w->base >= 0 && w->revision > 0) {
                w->is_deletion = is_deletion;
                return 0;
        }
        *w = (Witness){ 0 };
        return -EBADMSG;
}

int witness_write(const Witness *w, Diag *diag) {
        _cleanup_(freep) char *text = text_format("%s" NUMBERS "%s\n", w->machine, w->cluster,
                                                  w->epoch, w->file, w->base, w->revision,
                                                  w->is_deletion, w->key);

        return text ? state_write(STATE_WITNESS, text, diag) : -ENOMEM;
}
