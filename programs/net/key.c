/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/net/key.h"

#include <stdio.h>

#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"
#include "lib/model/record/network.h"
#include "programs/net/run.h"

enum { TEXT_MAX_BYTES = 4096 };

static bool take(char *text, NetKey *ret_key) {
        text = text_trim(text);
        if (!network_key_is_valid(text))
                return false;
        (void)snprintf(ret_key->text, sizeof(ret_key->text), "%s", text);
        return true;
}

static int ask_wg(const char *verb, const char *input, NetKey *ret_key, Diag *diag) {
        _cleanup_(buf_done) Buf out = buf_make(TEXT_MAX_BYTES);
        const int r = net_run((const char *[]){ "wg", verb, NULL }, input, &out, diag);

        if (r < 0 || take(out.data, ret_key))
                return r;
        return diag_set(diag, -EBADMSG, "wg %s has printed no key", verb);
}

int net_key_load(NetKey *ret_private, Diag *diag) {
        _cleanup_(freep) char *owner = NULL, *stored = NULL, *text = NULL;
        int r = file_read("/etc/machine-id", TEXT_MAX_BYTES, &owner, NULL);

        if (r < 0)
                return diag_set(diag, r, "cannot read /etc/machine-id: %s", strerror(-r));
        if (state_read(STATE_NETWORK_KEY, &stored, NULL) == 0 && begins_with(stored, owner) &&
            take(stored + strlen(owner), ret_private))
                return 0;

        r = ask_wg("genkey", NULL, ret_private, diag);
        if (r < 0)
                return r;
        text = text_format("%s%s\n", owner, ret_private->text);
        if (!text)
                return -ENOMEM;
        return state_write(STATE_NETWORK_KEY, text, diag) ?: 1;
}

int net_key_derive(const NetKey *private, NetKey *ret_public, Diag *diag) {
        return ask_wg("pubkey", private->text, ret_public, diag);
}
