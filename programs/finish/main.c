/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-finish MARKER: removes the file MARKER, to show that a job (a oneshot service) has run to its
 * end (lib/host/systemd/outcome.c).
 *
 * It runs as root with the job's environment, which the job's user may be able to change. So it is
 * linked statically, and must call nothing that reads a variable or loads a library. */

#include <errno.h>
#include <unistd.h>

int main(int argc, char *argv[]) {
        return argc != 2 || (unlink(argv[1]) < 0 && errno != ENOENT);
}
