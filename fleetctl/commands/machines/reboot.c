/* SPDX-License-Identifier: Apache-2.0 */

/* reboot: checks with all machines first, then reboots one at a time. The reboot requests are
 * removed only when all are done, so that a second run knows which machines have rebooted. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/maintenance/maintenance.h"
#include "fleetctl/rollout/policy.h"

/* The order of reboots: one in progress first, so that two machines are never down at once; then the
 * other machines; then the local one; and last the machine with the store. */
static int rank(const RebootTurn *turn) {
        if (turn->record.stage >= REBOOT_DUE)
                return 0;
        if (turn->record.has_store)
                return 3;
        return turn->is_here ? 2 : 1;
}

static int compare_turns(const void *left, const void *right) {
        const RebootTurn *a = left, *b = right;

        if (rank(a) != rank(b))
                return rank(a) - rank(b);
        return strverscmp(a->name.text, b->name.text) ?: strcmp(a->id, b->id);
}

/* Removes the requests that have not begun, so that doctor does not report them as unfinished. */
static int give_up(Maintenance *maintenance, const RebootTurn *turns, size_t n_turns) {
        for (size_t i = 0; i < n_turns; i++)
                if (turns[i].record.stage < REBOOT_DUE)
                        (void)reboot_forget(maintenance, turns[i].id);
        return cli_fail("No machine was rebooted");
}

/* Asks each machine whether it can reboot. If any cannot, reports them all and calls give_up(). */
static int ask_all(Maintenance *maintenance, RebootTurn *turns, size_t n_turns) {
        int code = EXIT_OK;

        for (size_t i = 0; i < n_turns; i++) {
                int r = reboot_ask(maintenance, &turns[i]);

                if (r < 0)
                        code = maintenance_fail(maintenance, "rebooting", turns[i].id, r);
                if (r < 0 && r != -ENOMSG && r != -EPERM)
                        return code;
        }
        return code == EXIT_OK ? code : give_up(maintenance, turns, n_turns);
}

static int take_turns(Maintenance *maintenance, RebootTurn *turns, size_t n_turns) {
        bool has_begun = false;

        /* Retry requests for --timeout: the machine with our API or the store may reboot, too. */
        if (maintenance->operations.timeout_ms < maintenance->options->timeout_ms)
                maintenance->operations.timeout_ms = maintenance->options->timeout_ms;

        ARRAY_SORT(turns, n_turns, compare_turns);
        for (size_t i = 0; i < n_turns; i++) {
                int r = reboot_carry_out(maintenance, &turns[i]);

                has_begun |= turns[i].record.stage >= REBOOT_DUE;
                if (r < 0) {
                        (void)maintenance_fail(maintenance, "rebooting", turns[i].id, r);
                        /* The first reboot was refused, as for the quorum: nothing to resume. */
                        if (!has_begun && (r == -EDOM || r == -EPERM))
                                return give_up(maintenance, turns, n_turns);
                        return cli_fail(
                                "Run the same command again to continue, or with --cancel to give up and undrain the machine");
                }
        }
        return EXIT_OK;
}

static int reboot_all(Maintenance *maintenance) {
        size_t n_turns = maintenance->chosen.n_items;
        _cleanup_(freep) RebootTurn *turns = xcalloc(n_turns, sizeof(*turns));
        int code;

        for (size_t i = 0; i < n_turns; i++)
                turns[i] = (RebootTurn){ maintenance->chosen.items[i],
                                         maintenance_name(maintenance,
                                                          maintenance->chosen.items[i]) };

        if (maintenance_check_newer(maintenance) < 0)
                return maintenance_fail(maintenance, "rebooting", NULL, -ESTALE);
        maintenance_warn_of_data(maintenance);
        code = ask_all(maintenance, turns, n_turns);
        if (code == EXIT_OK)
                code = take_turns(maintenance, turns, n_turns);
        for (size_t i = 0; i < n_turns; i++)
                reboot_record_done(&turns[i].record);
        return code;
}

static int run(Cli *cli) {
        _cleanup_(maintenance_done) Maintenance maintenance = { 0 };
        int code = maintenance_begin(&maintenance, cli, "reboots");

        if (code == EXIT_OK && !cli->options.cancel)
                code = reboot_all(&maintenance);
        for (size_t i = 0; code == EXIT_OK && i < maintenance.chosen.n_items; i++) {
                const char *id = maintenance.chosen.items[i];
                int r = reboot_forget(&maintenance, id);

                if (r < 0) {
                        (void)maintenance_fail(&maintenance, "removing the reboot request of", id,
                                               r);
                        return cli_fail("To remove the rest, run the command with --cancel");
                }
                if (cli->options.cancel)
                        text_print_line(stdout, "Machine %s has no pending reboot",
                                        maintenance_name(&maintenance, id).text);
        }
        return code;
}

static const Flag rows[] = {
        { .name = "only-if-needed",
          .help = "Only machines that have /run/reboot-required",
          FLAG_SETS(only_if_needed) },
        FORCE_FLAG(
                "Reboot a machine even if some of its units cannot move, or a job that stays is running"),
        TIMEOUT_FLAG("900",
                     "How long a machine may take to drain, to come back, and to run its units"),
        HEALTHY_FOR_FLAG("2", "How long these units must keep running"),
        { .name = "cancel",
          .help = "Cancel an unfinished reboot of these machines",
          FLAG_SETS(cancel) },
        MAINTENANCE_PARALLEL_FLAG,
};

const Command cmd_reboot = {
        .name = "reboot",
        .usage =
                "[--only-if-needed] [--force] [--timeout=SECONDS] [--healthy-for=SECONDS] [--parallel=N] [--cancel] MACHINE...",
        .summary = "Reboot machines one after the other, each drained first",
        .description = "Drains a machine, reboots it, waits until it is back and the units\n"
                       "that stayed on it run again, undrains it, and takes the next.\n"
                       "Global and pinned units go down with their machine, jobs only after\n"
                       "their run. Any other unit that cannot move stops the command, as\n"
                       "does a machine that does not come back. Called again, it resumes\n"
                       "where it stopped, and reboots no machine twice. A machine that was\n"
                       "drained by hand stays drained.\n"
                       "\n"
                       "MACHINE is as for drain. The machine with the built-in store comes\n"
                       "last, and only if it is named without a pattern.\n"
                       "\n"
                       "A member of a replicated store is rebooted only while the others\n"
                       "have a quorum without it, even with --force, and so never if there\n"
                       "are fewer than three. It counts as back when it has caught up.\n",
        .examples = { { "Reboot the machine m2, and then m3", "m2 m3" } },
        .flags = FLAG_TABLE(rows),
        TAKES_MACHINES,
        .run = run,
};
