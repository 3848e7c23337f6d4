/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/data.h"

#include <stdio.h>

#include "fleetctl/client/api.h"
#include "lib/model/facts.h"

int client_list_data(Client *client, DataList *ret_list, Diag *diag) {
        ClientCall call = { "GET", "data", .reads = { &data_list_schema, ret_list } };
        const int r = client_call(client, &call, diag);

        for (size_t i = 0; r == 0 && i < ret_list->n_items; i++)
                if (!ret_list->items[i].unit) {
                        data_list_done(ret_list);
                        return diag_set(diag, -EBADMSG,
                                        "the server has listed data without its unit");
                }
        return r;
}

BackupAge data_backup_age(const DataRecord *record, uint64_t now_s) {
        static const char *const troubles[] = {
                [BACKUP_IN_ORDER] = "", [BACKUP_FAILED] = ", failed", [BACKUP_OVERDUE] = ", overdue"
        };
        const char *trouble = record->has_unit ? troubles[data_backup_state(record, now_s)] : "";
        const uint64_t made_s = record->backup.made_s;
        const uint64_t age_ms = now_s > made_s ? (now_s - made_s) * 1000 : 0;
        char span[SPAN_TEXT_BYTES];
        BackupAge age = { 0 };

        if (made_s > 0)
                (void)snprintf(age.text, sizeof(age.text), "%s ago%s", span_format(age_ms, span),
                               trouble);
        else if (record->backup.calendar)
                (void)snprintf(age.text, sizeof(age.text), "none yet%s", trouble);
        return age;
}

int client_forget_data(Client *client, const char *unit, Diag *diag) {
        return client_call(client, &(ClientCall){ "DELETE", "data", unit, .is_change = true },
                           diag);
}

int client_dismiss_diverged(Client *client, const char *unit, Diag *diag) {
        ClientCall call = { "DELETE", "data", unit, .query = "?diverged=true", .is_change = true };

        return client_call(client, &call, diag);
}
