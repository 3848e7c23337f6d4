/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/backup.h"

#include "fleetctl/client/api.h"
#include "lib/backup/pages.h"

enum { STATUS_GONE = 410 };

static int get_page(const char *query, Buf *page, void *client, Diag *diag) {
        _cleanup_(client_call_done)
                ClientCall call = { "GET", "backup", .query = query, .feature = FEATURE_BACKUPS,
                                    .request.is_slow = true };
        int r = client_call_run(client, &call, diag);

        if (r < 0)
                return call.request.status == STATUS_GONE ? -ESTALE : r;
        buf_done(page);
        *page = call.request.reply;
        call.request.reply = (Buf){ 0 };
        return 0;
}

int client_backup(Client *client, const char *path, bool replaces, BackupHead *ret_head,
                  Diag *diag) {
        return backup_from_pages(&(BackupSource){ get_page, .userdata = client }, path, replaces,
                                 ret_head, diag);
}
