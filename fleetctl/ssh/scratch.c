/* SPDX-License-Identifier: Apache-2.0 */

/* The private folder. It is a static object so that a signal handler can find it. All paths are
 * formatted in advance, because the handler may do no more than unlink files. A socket's path must
 * be short (unix(7); ssh even binds one that is 17 characters longer), so the folder is created
 * where paths are short. */

#include "fleetctl/ssh/scratch.h"

#include <assert.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/macro.h"

enum {
        FOLDER_MAX_BYTES = 64,
        PATH_MAX_BYTES = FOLDER_MAX_BYTES + 24,
};

static const char *const file_names[_SCRATCH_MAX] = {
        [SCRATCH_ASK] = "ask",           [SCRATCH_ASKPASS] = "fleetctl-askpass",
        [SCRATCH_CONFIG] = "config",     [SCRATCH_MASTER] = "master",
        [SCRATCH_API] = "api",           [SCRATCH_CONNECTED] = "up",
        [SCRATCH_SETTINGS] = "settings",
};
static const int signals[] = { SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE };

static char folder[FOLDER_MAX_BYTES]; /* empty while there is no folder */
static char paths[_SCRATCH_MAX][PATH_MAX_BYTES];
static ScratchFile first_own; /* after a fork, earlier files belong to the parent */

void scratch_close(void) {
        if (folder[0] == '\0')
                return;
        for (size_t i = first_own; i < _SCRATCH_MAX; i++)
                (void)unlink(paths[i]);
        (void)rmdir(folder);
        folder[0] = '\0';
}

static void on_signal(int number) {
        scratch_close();
        (void)raise(number); /* SA_RESETHAND has restored the default action */
}

/* A signal that is ignored, as under nohup(1), stays ignored. */
static void catch_signals(void) {
        for (size_t i = 0; i < ELEMENTSOF(signals); i++) {
                const struct sigaction action = { .sa_handler = on_signal,
                                                  .sa_flags = (int)SA_RESETHAND };
                struct sigaction old;

                if (sigaction(signals[i], NULL, &old) == 0 && old.sa_handler == SIG_DFL)
                        (void)sigaction(signals[i], &action, NULL);
        }
}

static bool make_in(const char *parent) {
        const int n = snprintf(folder, sizeof(folder), "%s/fleetctl-XXXXXX", parent);

        if ((size_t)n < sizeof(folder) && mkdtemp(folder))
                return true;
        folder[0] = '\0';
        return false;
}

int scratch_open(Diag *diag) {
        const char *runtime = getenv("XDG_RUNTIME_DIR");

        if (folder[0] != '\0')
                return 0;

        if (!(runtime && runtime[0] == '/' && make_in(runtime)) && !make_in("/tmp"))
                return diag_set(diag, -errno, "unable to make a private folder in /tmp: %s",
                                strerror(errno));

        for (size_t i = first_own; i < _SCRATCH_MAX; i++)
                (void)snprintf(paths[i], sizeof(paths[i]), "%s/%s", folder, file_names[i]);
        catch_signals();
        oom_set_cleanup(OOM_REMOVE_SCRATCH, scratch_close);
        return 0;
}

int scratch_fork(Diag *diag) {
        folder[0] = '\0';
        first_own = SCRATCH_CONFIG;
        return scratch_open(diag);
}

const char *scratch_path(ScratchFile file) {
        assert(folder[0] != '\0');

        return paths[file];
}
