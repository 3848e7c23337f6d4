/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/transfer/checks.h"

#include "lib/unit/quadlet.h"
#include "programs/health/companion.h"
#include "programs/transfer/run.h"

void checks_excuse(const char *service, uint64_t until_us) {
        check_excuse(RUNTIME_DIRECTORY "/checks", service, until_us);
}

static int read_settings(const char *service, UnitFile *settings, Diag *diag) {
        _cleanup_(strlist_done) StrList paths = { 0 };
        int r = run_show_words(service, "FragmentPath", &paths, diag);

        if (r == 0 && paths.n_items == 0)
                return diag_set(diag, -ENOENT, "BackupCommand= cannot run, since %s is not loaded",
                                service);
        r = r ?: run_show_words(service, "DropInPaths", &paths, diag);
        for (size_t i = 0; r == 0 && i < paths.n_items; i++)
                r = companion_add_settings(settings, paths.items[i], diag);
        return r;
}

int checks_print_service(const char *unit, const char *command, const char *fifo, Buf *out,
                         Diag *diag) {
        _cleanup_(buf_done) Buf container = buf_make(PATH_MAX);
        _cleanup_(unit_file_freep) UnitFile *settings = NULL;
        _cleanup_(freep) char *user = NULL;
        CheckSpec spec = { .check.argument = (char *)command };
        QuadletName room;
        const char *service = quadlet_service(unit, &room);
        bool has_modes;
        int r;

        need(unit_file_new(&settings));
        r = read_settings(service, settings, diag) ?: run_show(service, "User", &user, diag);
        if (r != 0)
                return r;
        if (quadlet_kind(unit) == QUADLET_CONTAINER)
                need(check_print_container(settings, "", &container));
        spec.container = container.data;
        need(companion_print(&(Companion){ service, &spec, settings, user, "system.slice", fifo,
                                           .mapped_mode = companion_mapped_mode },
                             out, &has_modes));
        need(buf_printf(out,
                        "\nTimeoutStartSec=1d\nStandardError=journal\nLogLevelMax=debug\n"
                        "[Unit]\nDescription=fleet: dump of %s\n",
                        service));
        return 0;
}
