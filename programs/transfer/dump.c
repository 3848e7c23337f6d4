/* SPDX-License-Identifier: Apache-2.0 */

/* BackupCommand= runs like the command of a health check: in a service with the unit's user, sandbox
 * and secrets, or in its container. Its output reaches restic through a FIFO. This process keeps the
 * FIFO open until the command has succeeded, so restic never takes half a dump for a whole one. */

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/unit/data/backup.h"
#include "programs/transfer/checks.h"
#include "programs/transfer/repository/restic.h"

typedef struct Dump {
        Job *job;
        Run *backup;
        Path service, file, fifo;
        int reader, writer; /* of the FIFO; the reader goes to restic */
} Dump;

static void dump_done(Dump *dump) {
        (void)run_words(NULL, NULL, "systemctl", "stop", dump->service.text, NULL);
        (void)unlink(dump->file.text);
        (void)unlink(dump->fifo.text);
        fd_closep(&dump->reader);
        fd_closep(&dump->writer);
}

static int write_service(const Dump *dump, Diag *diag) {
        const Unit *unit = &dump->job->units[0];
        _cleanup_(buf_done) Buf text = buf_make(OUTPUT_MAX_BYTES);
        int r = checks_print_service(unit->name, backup_command(unit->options), dump->fifo.text,
                                     &text, diag);

        if (r < 0)
                return r;
        r = file_write(dump->file.text, text.data, text.n_bytes, 0644);
        return r < 0 ? diag_set(diag, r, "cannot write %s: %s", dump->file.text, strerror(-r)) : 0;
}

static int open_fifo(Dump *dump, Diag *diag) {
        if (mkfifo(dump->fifo.text, 0600) < 0)
                return fail_errno(diag, "create", dump->fifo.text);
        dump->reader = open(dump->fifo.text, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
        if (dump->reader >= 0)
                dump->writer = open(dump->fifo.text, O_WRONLY | O_CLOEXEC);
        if (dump->writer < 0 || fcntl(dump->reader, F_SETFL, 0) < 0)
                return fail_errno(diag, "open", dump->fifo.text);
        return 0;
}

/* Starts restic at the first byte. Returns -EPIPE if restic has ended. */
static int on_tick(void *userdata, Diag *diag) {
        const Dump *dump = userdata;
        siginfo_t end = { 0 };

        if (dump->backup->pid == 0 && poll(&(struct pollfd){ dump->reader, POLLIN }, 1, 0) > 0) {
                dump->backup->input = dump->reader;
                return run_start(dump->backup, diag);
        }
        if (dump->backup->pid > 0 &&
            waitid(P_PID, (id_t)dump->backup->pid, &end, WEXITED | WNOHANG | WNOWAIT) == 0 &&
            end.si_pid != 0)
                return diag_set(diag, -EPIPE, "restic has ended before the dump");
        return dump->backup->tick(dump->backup->userdata, diag);
}

static Dump dump_make(const char *id) {
        Dump dump = { .service = path_of("fleet-dump-%s.service", id),
                      .fifo = path_of(RUNTIME_DIRECTORY "/dump-%s", id),
                      .reader = -1,
                      .writer = -1 };

        dump.file = path_of("/run/systemd/system/%s", dump.service.text);
        return dump;
}

void dump_tidy(const char *id) {
        Dump dump = dump_make(id);

        if (access(dump.file.text, F_OK) == 0)
                dump_done(&dump);
}

int dump_run(Job *job, Run *backup, Diag *diag) {
        _cleanup_(dump_done) Dump dump = dump_make(job->id);
        _cleanup_(run_done) Run start = { .tick = on_tick, .userdata = &dump };
        int r;

        dump.job = job;
        dump.backup = backup;
        words_add(&start.words, "systemctl", "start", dump.service.text, NULL);
        r = write_service(&dump, diag) ?: open_fifo(&dump, diag);
        r = r ?: run_program(&start, diag) ?: on_tick(&dump, diag);
        if (r == -EPIPE)
                return run_await(backup, diag) ?: r;
        if (r == -ECHILD)
                r = diag_set(diag, -EIO, "BackupCommand= has failed; see there: journalctl -u %s",
                             dump.service.text);
        if (r == 0 && backup->pid == 0)
                r = diag_set(
                        diag, -ENODATA,
                        "BackupCommand= has printed nothing; it must write the dump to its standard output");
        if (r < 0) {
                run_done(backup);
                return r;
        }
        fd_closep(&dump.writer);
        dump.writer = -1;
        return run_await(backup, diag);
}
