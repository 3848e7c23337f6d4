/* SPDX-License-Identifier: Apache-2.0 */

/* Supplies this machine's DNS resolver, if it runs, with answers (fleetd/answers/answers.h).
 *
 * fleet-dns.service tells the daemon that it has started by sending SIGURG, as fleet-quadlet does when
 * a network comes or goes. Unlike a socket, a signal costs no descriptor on machines that never run the
 * resolver. And SIGURG is ignored by default, so it does not harm a daemon that does not expect it. */

#include "fleetd/answers/saved.h"
#include "fleetd/daemon-private.h"
#include "lib/unit/options/endpoint.h"
#include "machine/span.h"

static void on_unneeded(void *userdata) {
        Daemon *daemon = userdata;

        daemon->answers = answers_free(daemon->answers);
}

static bool is_down(const char *machine, const char *unit, void *userdata) {
        const Daemon *daemon = userdata;

        return streq(machine, daemon->identity->machine) && agent_knows_down(daemon->agent, unit);
}

static void on_saved(void *userdata) {
        agent_copy_outdated(((const Daemon *)userdata)->agent);
}

static int pack_saved(Buf *out, void *userdata) {
        return saved_pack(((const Daemon *)userdata)->runtime->names_directory, out);
}

/* When the machine boots from the schedule on disk, restores the answers that were saved with it.
 * Recreates the Answers object, so that it loads the restored files. */
static void on_copy(AgentCopyEvent event, const char *saved, void *userdata) {
        Daemon *daemon = userdata;
        int r;

        if (event != AGENT_COPY_USED || !*saved)
                return;
        daemon->answers = answers_free(daemon->answers);
        r = saved_unpack(daemon->runtime->names_directory, saved);
        if (r < 0)
                log_line(
                        LOG_WARNING,
                        "Cannot write the last answers for DNS to %s: %s. Some names do not resolve until the store is back",
                        daemon->runtime->names_directory, strerror(-r));
        else
                log_line(LOG_NOTICE, "Using the last answers for %d name%s under " ENDPOINT_DOMAIN,
                         r, r == 1 ? "" : "s");
        daemon_on_resolver(daemon);
}

static bool is_elsewhere(const char *awaited, void *userdata) {
        const Daemon *daemon = userdata;

        return daemon->answers && answers_have_elsewhere(daemon->answers, awaited);
}

void daemon_keep_answers(AgentOptions *options) {
        options->is_elsewhere = is_elsewhere;
        options->pack_extra = pack_saved;
        options->on_copy = on_copy;
}

void daemon_update_answers(Daemon *daemon) {
        if (daemon->answers)
                answers_set_store(daemon->answers, daemon_is_available(daemon),
                                  daemon_others_ttl_us(daemon));
}

void daemon_on_resolver(void *userdata) {
        Daemon *daemon = userdata;
        const AnswersOptions options = { .registry = daemon->registry,
                                         .machine = daemon->identity->machine,
                                         .asked_directory = "/run/fleet-dns",
                                         .answers_directory = daemon->runtime->names_directory,
                                         .spans_directory = SPAN_DIRECTORY,
                                         .on_unneeded = on_unneeded,
                                         .is_down = is_down,
                                         .on_saved = daemon->disk ? on_saved : NULL,
                                         .userdata = daemon };

        if (daemon->answers)
                answers_resume(daemon->answers);
        else if (!daemon->is_closing && !daemon->config->systemd_user &&
                 answers_are_needed(&options) && answers_new(&daemon->answers, &options) < 0)
                log_line(
                        LOG_ERR,
                        "Out of memory: names under fleet.internal do not resolve here. Run 'systemctl restart fleet'");
        daemon_update_answers(daemon);
}
