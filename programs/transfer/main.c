/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-transfer: backs up, restores and moves the local data of units, with restic and rsync. It runs
 * outside fleetd's sandbox, only while there is work, and reaches the cluster through fleetd's socket.
 *
 *   plan                  fleet-transfers.service: see plan.c
 *   run ID, ended ID      fleet-transfer@ID.service: see job.h
 *   connect ADDRESS KEY   rsync's remote shell: see wire.h */

#include <poll.h>
#include <signal.h>

#include "lib/host/files/data.h"
#include "programs/transfer/repository/restic.h"
#include "programs/transfer/wire.h"

enum { CONCLUDE_PAUSE_MS = 2000 };

static const char interrupted[] = "it was interrupted, as by a reboot; try again";

static int work(Job *job, Diag *diag) {
        const bool is_source = job_is_source(job);
        int r;

        if (job->record.stage != (is_source ? TRANSFER_TAKEN : TRANSFER_ASKED))
                return diag_set(diag, -EINTR, "%s", interrupted);
        r = job_save(job, diag);
        if (r == 0 && job->record.verb == TRANSFER_MOVE)
                r = wire_own_key(is_source ? &job->news.source_key : &job->news.key, diag);
        r = r ?: job_report(job, TRANSFER_TAKEN, diag);
        r = r ?: places_list(job, diag);
        if (r < 0)
                return r;

        job->reported_us = env_system_us();
        switch (job->record.verb) {
        case TRANSFER_BACKUP:
                return backup_run(job, diag);
        case TRANSFER_SNAPSHOTS:
                return snapshots_run(job, diag);
        case TRANSFER_INSPECT:
                return inspect_run(job, diag);
        case TRANSFER_RESTORE:
                return restore_run(job, diag);
        default:
                return is_source ? move_send(job, diag) : move_receive(job, diag);
        }
}

static int run_job(const char *id, Diag *diag) {
        _cleanup_(job_done) Job job = { id };
        const char *why = interrupted;
        Diag failure = { 0 }, logged = { 0 };
        int r = identity_read(&job.identity, "", diag);

        if (r < 0)
                return r;
        r = job_load(&job, diag);
        if (r == -ENOENT) {
                r = job_read(&job, API_RETRY_US, diag);
                if (r < 0 || transfer_has_ended(&job.record))
                        return r == -ESTALE ? 0 : r;
                r = work(&job, &failure);
                why = r < 0 ? diag_cause(&failure, r) : NULL;
        } else if (r < 0)
                return r;

        (void)fprintf(stderr, "%s of %s: %s\n", transfer_verb_to_string(job.record.verb),
                      job.record.n_parts > 0 ? job.record.parts[0].unit : "all units",
                      why ?: "done");
        while (job_conclude(&job, why, diag) < 0) {
                if (!streq(logged.message, diag->message))
                        (void)fprintf(stderr, "Cannot conclude it yet: %s\n", diag->message);
                logged = *diag;
                (void)poll(NULL, 0, CONCLUDE_PAUSE_MS);
        }
        if (why == interrupted && job.record.verb == TRANSFER_BACKUP)
                locks_tidy(&job);
        job_forget(&job);
        return 0;
}

int main(int argc, char **argv) {
        const char *id = argc == 3 && transfer_id_is_valid(argv[2]) ? argv[2] : NULL;
        Diag diag = { 0 };
        int r = 0;

        (void)signal(SIGPIPE, SIG_IGN);
        if (argc == 2 && streq(argv[1], "plan"))
                r = plan_run(&diag);
        else if (argc >= 4 && streq(argv[1], "connect"))
                r = wire_connect(argv[2], argv[3], &diag);
        else if (id && streq(argv[1], "run"))
                r = run_job(id, &diag);
        else if (id && streq(argv[1], "ended")) {
                services_thaw(id);
                dump_tidy(id);
                data_wake_transfers(DATA_DIRECTORY);
        } else {
                (void)fputs("fleet-transfer is run by systemd; see: fleetctl data --help\n",
                            stderr);
                return 2;
        }
        if (r < 0)
                (void)fprintf(stderr, "%s\n", diag_cause(&diag, r));
        return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
