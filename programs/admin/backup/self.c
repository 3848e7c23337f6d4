/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/backup/self.h"

#include <poll.h>

#include "lib/backup/pages.h"
#include "lib/base/env.h"
#include "lib/model/entity/access.h"
#include "lib/model/entity/entity.h"
#include "programs/admin/backup/authority.h"
#include "programs/admin/backup/folder.h"
#include "programs/admin/pki/authority.h"
#include "programs/admin/pki/local.h"
#include "programs/admin/pki/machine.h"

static int ask_admitted(StrList *admitted, Diag *diag) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        int r = local_get("keys", &key_list_schema, &keys, 0, diag);

        for (size_t i = 0; r == 0 && i < keys.n_items; i++) {
                const KeyRecord *key = &keys.items[i].key;

                if (key->kind == HOLDER_MACHINE && key->name && key->revoked_s == 0)
                        r = strlist_add(admitted, key->name);
        }
        return r;
}

static int add_present(const Machine *machine, void *userdata) {
        BackupMachines *machines = userdata;

        return machine->id && machine->missing_since_s == 0 && !machine->is_leaving &&
                               strlist_has(&machines->admitted, machine->id)
                       ? strlist_add(&machines->present, machine->id)
                       : 0;
}

int backup_ask_machines(BackupMachines *machines, Diag *diag) {
        int r = ask_admitted(&machines->admitted, diag);

        r = r ?: local_each_machine(add_present, machines, 0, diag);
        strlist_sort(&machines->present);
        return r;
}

static int get_page(const char *query, Buf *page, void *userdata, Diag *diag) {
        char path[2 * PATH_MAX];
        int r;

        (void)userdata;
        (void)snprintf(path, sizeof(path), "backup%s", query);
        r = local_send("GET", path, NULL, 0, page, diag);
        return r ?: backup_folder_check_room(page->n_bytes, diag);
}

/* The records alone are better than nothing; the head shows that the keys are missing. */
static int add_authority(BackupWriter *writer, void *userdata, Diag *diag) {
        int r = authority_is_here() ? backup_authority_write(writer, diag) : 0;

        (void)userdata;
        return r == -ENOKEY ? 0 : r;
}

int backup_make(uint64_t after_s, char *ret_path, BackupHead *ret_head, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        char name[BACKUP_FILE_NAME_BYTES], by_clock[BACKUP_FILE_NAME_BYTES];
        int r = backup_folder_list(&names, diag);

        if (r < 0)
                return r;
        /* Backups in quick succession must not run ahead of the clock: only that is announced. */
        backup_name_next(&names, machine_now_s(), name);
        backup_name_next(&(StrList){ 0 }, machine_now_s(), by_clock);
        if (!streq(name, by_clock) || after_s >= machine_now_s())
                (void)poll(NULL, 0, 1000);
        backup_name_next(&names, machine_now_s() > after_s ? machine_now_s() : after_s + 1, name);
        return backup_from_pages(&(BackupSource){ get_page, add_authority },
                                 backup_folder_path(name, ret_path), false, ret_head, diag);
}
