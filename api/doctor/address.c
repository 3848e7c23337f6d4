/* SPDX-License-Identifier: Apache-2.0 */

/* Finds machines that share an address or have none: a connection to that address may reach any of
 * them. */

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "api/doctor/doctor.h"

static const char *address_of(const DoctorMachine *machine) {
        return machine->record.address ? machine->record.address : "";
}

static int compare(const void *a, const void *b) {
        const DoctorMachine *x = *(const DoctorMachine *const *)a;
        const DoctorMachine *y = *(const DoctorMachine *const *)b;
        int r = strcmp(address_of(x), address_of(y));

        return r != 0 ? r : strcmp(x->id, y->id);
}

int doctor_addresses_read(const DoctorView *view, DoctorAddresses *ret_addresses) {
        DoctorAddresses addresses = { 0 };

        addresses.machines = calloc(view->machines.n_nodes + 1, sizeof(*addresses.machines));
        if (!addresses.machines)
                return -ENOMEM;
        for (HashNode *node = hash_map_first(&view->machines); node;
             node = hash_map_next(&view->machines, node)) {
                const DoctorMachine *machine = container_of(node, DoctorMachine, node);

                if (machine->is_present && !machine->is_bad)
                        addresses.machines[addresses.n_machines++] = machine;
        }
        qsort(addresses.machines, addresses.n_machines, sizeof(*addresses.machines), compare);
        *ret_addresses = addresses;
        return 0;
}

void doctor_addresses_done(DoctorAddresses *addresses) {
        free(addresses->machines);
        *addresses = (DoctorAddresses){ 0 };
}

/* "0c1f1a2b (web1), 1d2e3f4a (web2) and 5 more". */
static void name_them(const DoctorMachine *const *machines, size_t n_machines, char *text,
                      size_t n_bytes) {
        size_t n = 0;

        *text = '\0';
        for (size_t i = 0; i < n_machines && n < n_bytes; i++) {
                if (i == DOCTOR_NAMES_MAX) {
                        (void)snprintf(text + n, n_bytes - n, " and %zu more", n_machines - i);
                        return;
                }
                n += (size_t)snprintf(text + n, n_bytes - n, "%s%s", i > 0 ? ", " : "",
                                      machines[i]->name.text);
        }
}

bool doctor_addresses_next(DoctorAddresses *addresses, DoctorShared *ret_shared) {
        while (addresses->i_next < addresses->n_machines) {
                const DoctorMachine *const *first = &addresses->machines[addresses->i_next];
                const char *address = address_of(*first);
                size_t n = 1, n_left = addresses->n_machines - addresses->i_next;

                while (n < n_left && streq(address_of(first[n]), address))
                        n++;
                addresses->i_next += n;
                if (n == 1 && *address)
                        continue;

                ret_shared->address = *address ? address : NULL;
                ret_shared->n_machines = n;
                name_them(first, n, ret_shared->names, sizeof(ret_shared->names));
                return true;
        }
        return false;
}
