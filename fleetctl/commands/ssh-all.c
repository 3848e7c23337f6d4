/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/commands/ssh-all.h"

#include <errno.h>

#include "fleetctl/remote/fan.h"
#include "fleetctl/remote/way.h"
#include "fleetctl/units/filter.h"

enum { LABEL_MAX_BYTES = 1024 };

typedef struct Target {
        Place place;
        Buf label;
        int code;
} Target;

typedef struct All {
        Fan fan;
        Cli *cli;
        int (*run_at)(Cli *cli, const Place *place);
        Filter filter;
        Places places;
        Target *targets; /* owned: one for each job */
} All;

static void all_done(All *all) {
        for (size_t i = 0; i < all->fan.n_jobs; i++)
                buf_done(&all->targets[i].label);
        free(all->targets);
        places_done(&all->places);
        filter_done(&all->filter);
}

static int run(Fan *fan, size_t job) {
        All *all = container_of(fan, All, fan);

        return all->run_at(all->cli, &all->targets[job].place);
}

static int on_out(Fan *fan, size_t job, const Buf *line) {
        return fan_print(stdout, container_of(fan, All, fan)->targets[job].label.data, line);
}

static int on_err(Fan *fan, size_t job, const Buf *line) {
        return fan_print(stderr, container_of(fan, All, fan)->targets[job].label.data, line);
}

static void on_end(Fan *fan, size_t job, int code) {
        container_of(fan, All, fan)->targets[job].code = code;
}

static int on_tick(Fan *fan) {
        (void)fan;
        return fflush(stdout) == 0 ? 0 : -errno;
}

static int compare_targets(const void *a, const void *b) {
        const Target *x = a, *y = b;

        return x->code != y->code ? x->code - y->code : strverscmp(x->label.data, y->label.data);
}

static int choose_targets(All *all, Diag *diag) {
        const Page *machines = &all->places.machines;

        all->targets = calloc(machines->n_machines + 1, sizeof(Target));
        if (!all->targets)
                return -ENOMEM;
        for (size_t i = 0; i < machines->n_machines; i++) {
                Target *target;

                if (!filter_keeps_machine(&all->filter, &machines->machines[i]))
                        continue;
                target = &all->targets[all->fan.n_jobs++];
                target->place = places_get(&all->places, machines->machines[i].id);
                target->label = buf_make(LABEL_MAX_BYTES);
                if (place_append_label(&target->place, &target->label) < 0)
                        return -ENOMEM;
        }
        qsort(all->targets, all->fan.n_jobs, sizeof(Target), compare_targets);
        return all->fan.n_jobs > 0 ? 0 : diag_set(diag, -ENOENT, "no machine matches");
}

/* Prints a line for each exit code, and names the machines that failed. */
static int summarize(Target *targets, size_t n_targets) {
        int code = 0;

        qsort(targets, n_targets, sizeof(Target), compare_targets);
        for (size_t first = 0, end = 0; first < n_targets; first = end) {
                code = targets[first].code;
                while (end < n_targets && targets[end].code == code)
                        end++;
                (void)fprintf(stderr, "Exit code %d%s on %zu of %zu machines%s", code,
                              code == EXIT_NO_SSH ? " or no connection" : "", end - first,
                              n_targets, code ? ":" : "");
                for (size_t i = first; code && i < end; i++)
                        (void)fprintf(stderr, " %s", targets[i].label.data);
                (void)fputc('\n', stderr);
        }
        return code ? EXIT_FAILED : EXIT_OK;
}

static int check_usage(All *all, Diag *diag) {
        const Options *options = &all->cli->options;

        if (options->machine || options->unit)
                return diag_set(diag, -EINVAL,
                                "--all and --metadata do not go with --machine or --unit");
        if (all->cli->args.n_items == 0)
                return diag_set(diag, -EINVAL, "--all and --metadata need a command");
        if (options->parallel.value < 1 || options->parallel.value > FAN_PARALLEL_MAX)
                return diag_set(diag, -EINVAL, "--parallel must be from 1 to %d", FAN_PARALLEL_MAX);
        return filter_init_machines(&all->filter, options, &(StrList){ 0 }, diag);
}

int ssh_all(Cli *cli, int (*run_at)(Cli *cli, const Place *place)) {
        _cleanup_(all_done) All all = {
                .fan = { .n_parallel = cli->options.parallel.value,
                         run,
                         on_out,
                         on_err,
                         on_end,
                         NULL,
                         on_tick },
                .cli = cli,
                .run_at = run_at,
        };
        Diag diag = { 0 };
        Ssh *ssh;
        int r;

        r = check_usage(&all, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (places_read(cli, &all.places) < 0)
                return EXIT_FAILED;

        r = choose_targets(&all, &diag);
        if (r == 0)
                r = cli_ssh(cli, &ssh, &diag);
        if (r == 0)
                r = fan_run(&all.fan, ssh);
        return r < 0 ? cli_fail_because("Unable to proceed", r, &diag)
                     : summarize(all.targets, all.fan.n_jobs);
}
