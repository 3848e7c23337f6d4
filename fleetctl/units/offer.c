/* SPDX-License-Identifier: Apache-2.0 */

/* Asks on stderr and reads the answer from stdin, and only if both are terminals, so that a script
 * behaves the same whoever starts it. If the user declines or cannot be asked, fleetctl prints the
 * commands that replace the instances later. There are up to three, because instances keep their
 * desired states and each command sets a different one. */

#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "fleetctl/units/args.h"
#include "fleetctl/units/plan.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/job-state.h"

enum { NAMES_MAX = 10 }; /* instances listed before the question; the commands name all of them */

static const char *desired_of(const PlanInstance *instance) {
        return instance->unit->desired_state ?: job_state_to_string(JOB_STATE_INACTIVE);
}

bool offer_instances(const Plan *plan) {
        char answer[16];

        if (plan->n_instances == 0 || !isatty(STDIN_FILENO) || !isatty(STDERR_FILENO))
                return false;

        (void)fprintf(stderr, "Instances that have the content of the replaced template:\n");
        for (size_t i = 0; i < plan->n_instances && i < NAMES_MAX; i++)
                (void)fprintf(stderr, "  %s (%s)\n", plan->instances[i].unit->name,
                              desired_of(&plan->instances[i]));
        if (plan->n_instances > NAMES_MAX)
                (void)fprintf(stderr, "  ... and %zu more\n", plan->n_instances - NAMES_MAX);
        (void)fprintf(stderr, "Replace them, too? Those that run are restarted. [y/N] ");
        (void)fflush(stderr);
        if (!fgets(answer, sizeof(answer), stdin))
                return false;
        answer[strcspn(answer, "\r\n")] = '\0';
        return strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0;
}

/* Prints the command that replaces the instances with this desired state, if there are any. It names
 * them by paths in the template's folder, so that they get the template's new content. */
static void print_command(const Plan *plan, const char *desired, const char *command) {
        size_t n = 0;

        FOREACH_IN_ARRAY (const PlanInstance, instance, plan->instances, plan->n_instances) {
                _cleanup_(freep) char *path = NULL;

                if (!streq(desired_of(instance), desired))
                        continue;
                path = unit_args_path(instance->template->path, instance->unit->name);
                if (n++ == 0)
                        (void)fprintf(stderr, "  fleetctl %s --replace", command);
                (void)fprintf(stderr, " %s", path);
        }
        if (n > 0)
                (void)fputc('\n', stderr);
}

void offer_print_kept(const Plan *plan) {
        if (plan->n_instances == 0)
                return;

        (void)fprintf(
                stderr,
                "%zu instance%s of what was replaced still ha%s the old content. To replace %s, too:\n",
                plan->n_instances, plan->n_instances == 1 ? "" : "s",
                plan->n_instances == 1 ? "s" : "ve", plan->n_instances == 1 ? "it" : "them");
        print_command(plan, job_state_to_string(JOB_STATE_LAUNCHED), "start");
        print_command(plan, job_state_to_string(JOB_STATE_LOADED), "load");
        print_command(plan, job_state_to_string(JOB_STATE_INACTIVE), "submit");
}
