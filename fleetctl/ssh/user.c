/* SPDX-License-Identifier: Apache-2.0 */

/* `ssh -G` prints the user, but not whether it was configured or is just the local one. In that case
 * ssh is asked again, with a file that includes its configuration and then sets the default.
 *
 * Connections do not use that file: ssh treats everything that it includes as the user's configuration,
 * and would look in ~/.ssh for what the system's configuration includes by a relative name. */

#include "fleetctl/ssh/user.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <unistd.h>

#include "fleetctl/ssh/child.h"
#include "fleetctl/ssh/scratch.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"

enum { CONFIG_MAX_BYTES = 1024 * 1024 };

/* Runs ssh with all its output going to the file. Returns as child_run(). */
static int run_into(const char *const *argv, const char *path, Diag *diag) {
        int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        const ChildSpec spec = {
                .argv = (char *const *)argv, .stdin_fd = -1, .stdout_fd = fd, .stderr_fd = fd
        };
        int r;

        if (fd < 0)
                return diag_set(diag, -errno, "unable to write %s: %s", path, strerror(errno));
        r = child_run(&spec, NULL, diag);
        (void)close(fd);
        return r;
}

/* Does this `ssh -G` print this user? Returns 1, 0 or a negative errno. */
static int prints_user(const char *const *argv, const char *user, Diag *diag) {
        static const char key[] = "user ";
        const char *path = scratch_path(SCRATCH_SETTINGS);
        _cleanup_(freep) char *text = NULL;
        int r;

        r = run_into(argv, path, diag);
        if (r < 0)
                return r;
        if (r != 0 && r != SSH_FAILED)
                return diag_set(diag, -ECANCELED, "'ssh -G' ended with code %d", r);
        r = file_read(path, CONFIG_MAX_BYTES, &text, NULL);
        if (r < 0)
                return diag_set(diag, r, "unable to read %s: %s", path, strerror(-r));

        for (char *rest = text, *line; (line = strsep(&rest, "\n"));)
                if (strncmp(line, key, strlen(key)) == 0)
                        return streq(line + strlen(key), user);
        return 0;
}

static int write_config(const char *home, const char *path, Diag *diag) {
        _cleanup_(buf_done) Buf text = buf_make(CONFIG_MAX_BYTES);
        int r = ssh_config_text(home, &text);

        if (r == 0)
                r = file_write(path, text.data, text.n_bytes, 0600);
        return r < 0 ? diag_set(diag, r, "unable to write %s: %s", path, strerror(-r)) : 0;
}

int ssh_user_find(const SshHost *host, const char **ret_user, Diag *diag) {
        const char *config = scratch_path(SCRATCH_CONFIG);
        const char *const as_it_is[] = { "ssh", "-G", "--", host->name, NULL };
        const char *const with_default[] = { "ssh", "-G", "-F", config, "--", host->name, NULL };
        const struct passwd *local = getpwuid(getuid());
        int r;

        *ret_user = NULL;
        r = local ? prints_user(as_it_is, local->pw_name, diag) : 0;
        if (r <= 0)
                return r;

        r = write_config(local->pw_dir, config, diag);
        if (r == 0)
                r = prints_user(with_default, ssh_default_user, diag);
        if (r > 0)
                *ret_user = ssh_default_user;
        return r < 0 ? r : 0;
}
