/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-data: keeps a unit from starting without its local data. systemd runs it in services of their
 * own (lib/host/systemd/data.c), and it meets fleetd only in the files of lib/host/files/data.h.
 *
 *   check     before a start: wait until no data is missing
 *   prepared  after ExecStartPre=: check what that has mounted (mounts.h)
 *   started   note the folders as the unit creates and fills them, for the first minutes
 *   stopped   note them once more, and forget those that have never had data
 *
 * Each round reads everything again, since a wait can end by a mount, an update or `data forget`. */

#include <stdio.h>

#include "lib/base/text.h"
#include "lib/unit/unit-name.h"
#include "programs/data/reserve.h"
#include "programs/data/run.h"

static int run_command(Run *run, const char *word) {
        if (streq(word, "check")) {
                run->command = COMMAND_CHECK;
                check_run(run);
                return 0;
        }
        if (streq(word, "stopped"))
                run->command = COMMAND_STOPPED;
        else
                run->command = streq(word, "started") ? COMMAND_STARTED : COMMAND_PREPARED;
        return observe_run(run);
}

int main(int argc, char **argv) {
        static Run run; /* too large for the stack */
        int r;

        if (argc != 8 || !STREQ_ANY(argv[1], "check", "prepared", "started", "stopped") ||
            unit_name_check(argv[2], NULL) < 0) {
                (void)fputs(
                        "Usage, by systemd: fleet-data check|prepared|started|stopped SERVICE UNITS-DIR QUADLET-DIR DATA-DIR NOTES-DIR STATE-ROOT\n",
                        stderr);
                return 2;
        }

        run.arguments = (DataArguments){ argv[2], argv[3], argv[4], argv[5], argv[6], argv[7] };
        r = run_command(&run, argv[1]);
        reserve_keep(run.arguments.notes_directory);
        /* The unit was unloaded while it waited: its data has moved, and this start must not happen. */
        if (run.was_held && run.expected.id == 0)
                return 1;
        /* The unit's file is gone if it was unloaded right after its stop. */
        if (r >= 0 || r == -ENOENT)
                return 0;
        (void)fprintf(stderr, "Cannot note the data of %s: %s\n", argv[2], strerror(-r));
        return 1;
}
