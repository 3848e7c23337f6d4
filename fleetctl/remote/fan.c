/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/remote/fan.h"

#include <assert.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/api.h"
#include "fleetctl/print/text.h"
#include "fleetctl/ssh/child.h"
#include "fleetctl/ssh/scratch.h"
#include "lib/base/system/file.h"
#include "lib/base/system/spawn.h"

enum { READ_BYTES = 16 * 1024 };
enum { OUT, ERR, OUTPUTS };

/* One output of a job. */
typedef struct Output {
        Fan *fan;
        size_t job;
        int (*on_line)(Fan *fan, size_t job, const Buf *line);
        int fd; /* owned; -1 after end of file */
        Buf line;
} Output;

/* The process of a job. */
typedef struct Worker {
        pid_t pid;
        size_t job;
        Output outputs[OUTPUTS];
} Worker;

struct FanPool {
        Fan *fan;
        Ssh *ssh;
        Worker workers[FAN_PARALLEL_MAX];
        size_t n_workers;
        size_t n_started;
};

/* --- in a worker */

/* Signals stay blocked until ssh_fork(), or an inherited handler would remove the parent's files. */
static int work(const FanPool *pool, const sigset_t *mask) {
        Diag diag = { 0 };
        int r;

        (void)signal(SIGTERM, SIG_DFL);
        r = ssh_fork(pool->ssh, &diag);
        if (r < 0)
                return cli_fail_because("Unable to prepare for SSH", r, &diag);
        (void)close_range(STDERR_FILENO + 1, ~0U, 0);
        (void)sigprocmask(SIG_SETMASK, mask, NULL);

        r = pool->fan->run(pool->fan, pool->n_started);
        (void)fflush(stdout);
        scratch_close();
        return r;
}

/* --- in the parent */

static int worker_fork(const FanPool *pool, Worker *worker, const int fds[OUTPUTS]) {
        const Spawn spawn = { { -1, fds[OUT], fds[ERR] }, SIGTERM };
        sigset_t mask;

        (void)fflush(stdout);
        worker->pid = spawn_fork(&spawn, &mask);
        if (worker->pid == 0)
                _exit(work(pool, &mask));
        return worker->pid < 0 ? worker->pid : 0;
}

static int pool_start_one(FanPool *pool) {
        Worker *worker = &pool->workers[pool->n_workers++];
        int write_fds[OUTPUTS], r = 0;

        *worker = (Worker){ .job = pool->n_started };
        for (size_t i = 0; i < OUTPUTS; i++) {
                int fds[2] = { -1, -1 };

                if (pipe2(fds, O_CLOEXEC) < 0)
                        r = -errno;
                worker->outputs[i] = (Output){
                        .fan = pool->fan,
                        .job = worker->job,
                        .on_line = i == OUT ? pool->fan->on_out : pool->fan->on_err,
                        .fd = fds[0],
                        .line = buf_make(FAN_LINE_MAX_BYTES + READ_BYTES),
                };
                write_fds[i] = fds[1];
        }
        if (r == 0)
                r = worker_fork(pool, worker, write_fds);
        for (size_t i = 0; i < OUTPUTS; i++)
                fd_closep(&write_fds[i]);
        pool->n_started++;
        return r;
}

static void output_close(Output *output) {
        fd_closep(&output->fd);
        output->fd = -1;
        buf_done(&output->line);
}

static int output_on_line(Buf *line) {
        Output *output = container_of(line, Output, line);

        return output->on_line(output->fan, output->job, line);
}

static int output_read(Output *output) {
        char bytes[READ_BYTES];
        ssize_t n = read(output->fd, bytes, sizeof(bytes));
        int r;

        if (n < 0)
                return -errno;
        r = lines_split(&output->line, bytes, (size_t)n, output_on_line);
        if (r == 0 && output->line.n_bytes > (n == 0 ? 0 : FAN_LINE_MAX_BYTES)) {
                r = output_on_line(&output->line);
                buf_clear(&output->line);
        }
        if (n == 0)
                output_close(output);
        return r;
}

/* Reaps the workers whose outputs are both closed, which means that they are exiting. */
static void pool_reap(FanPool *pool) {
        for (size_t i = pool->n_workers; i-- > 0;) {
                Worker *worker = &pool->workers[i];
                int status = W_EXITCODE(EXIT_FAILED, 0);

                if (worker->outputs[OUT].fd >= 0 || worker->outputs[ERR].fd >= 0)
                        continue;
                (void)TEMP_FAILURE_RETRY(waitpid(worker->pid, &status, 0));
                pool->fan->on_end(pool->fan, worker->job,
                                  WIFSIGNALED(status) ? 128 + WTERMSIG(status)
                                                      : WEXITSTATUS(status));
                *worker = pool->workers[--pool->n_workers];
        }
}

static int pool_poll(FanPool *pool, int timeout_ms) {
        struct pollfd fds[FAN_PARALLEL_MAX * OUTPUTS + ASK_POLL_FDS];
        size_t n = pool->n_workers * OUTPUTS;
        Ask *ask = ssh_ask(pool->ssh);
        Fan *fan = pool->fan;
        int r = 0;

        for (size_t i = 0; i < n; i++) {
                const Output *output = &pool->workers[i / OUTPUTS].outputs[i % OUTPUTS];
                bool is_held = i % OUTPUTS == OUT && fan->is_held && fan->is_held(fan, output->job);

                /* Pause output while ssh waits for the user to answer a question. */
                fds[i] = (struct pollfd){ .fd = is_held || ask->is_put ? -1 : output->fd,
                                          .events = POLLIN };
        }
        ask_poll(ask, fds + n);
        if (poll(fds, n + ASK_POLL_FDS, timeout_ms) < 0 && errno != EINTR)
                return -errno;

        for (size_t i = 0; r == 0 && i < n; i++)
                if (fds[i].revents)
                        r = output_read(&pool->workers[i / OUTPUTS].outputs[i % OUTPUTS]);
        pool_reap(pool);
        if (r == 0 && fan->on_tick)
                r = fan->on_tick(fan);
        ask_on_poll(ask, fds + n);
        return r;
}

FanPool *fan_pool_new(Fan *fan, Ssh *ssh) {
        FanPool *pool = xcalloc(1, sizeof(*pool));

        assert(fan->n_parallel > 0 && fan->n_parallel <= FAN_PARALLEL_MAX);

        pool->fan = fan;
        pool->ssh = ssh;
        return pool;
}

FanPool *fan_pool_free(FanPool *pool) {
        for (size_t i = 0; pool && i < pool->n_workers; i++) {
                output_close(&pool->workers[i].outputs[OUT]);
                output_close(&pool->workers[i].outputs[ERR]);
                child_end(pool->workers[i].pid);
        }
        free(pool);
        return NULL;
}

bool fan_pool_has_ended(const FanPool *pool) {
        return pool->n_started == pool->fan->n_jobs && pool->n_workers == 0;
}

int fan_pool_turn(FanPool *pool, int timeout_ms) {
        if (pool->n_started < pool->fan->n_jobs && pool->n_workers < pool->fan->n_parallel)
                return pool_start_one(pool);
        return pool_poll(pool, timeout_ms);
}

int fan_run(Fan *fan, Cli *cli, Diag *diag) {
        int r = cli_ssh(cli, diag);
        FanPool *pool = fan_pool_new(fan, cli->ssh);

        while (r == 0 && !fan_pool_has_ended(pool))
                r = fan_pool_turn(pool, FAN_TICK_MS);
        fan_pool_free(pool);
        return r;
}

void fan_print(FILE *file, const char *label, const Buf *line) {
        _cleanup_(buf_done) Buf text = xbuf_make();
        size_t n = line->n_bytes;

        xbuf_printf(&text, "%s: ", label);
        if (n > 0 && line->data[n - 1] == '\r') /* ssh ends its messages with CRLF */
                n--;
        if (isatty(fileno(file)))
                text_append(&text, line->data, n, "\t");
        else
                xbuf_append(&text, line->data, n);
        xbuf_append_string(&text, "\n");
        (void)fwrite(text.data, 1, text.n_bytes, file);
}
