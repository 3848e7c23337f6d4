/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The subcommands of fleet-admin, listed in main.c, and what fleetd has to know of their results.
 * Each gets its name as argv[0], and returns an exit status, or a negative errno with a message. */

#include "lib/base/diag.h"

typedef struct Setup Setup;

/* `fleetd init`, `join`, `follow` and `restore`. setup_main() (join/setup.h) calls these four. */
[[nodiscard]] int command_init(Setup *setup, Diag *diag);
[[nodiscard]] int command_join(Setup *setup, Diag *diag);
[[nodiscard]] int command_follow(Setup *setup, Diag *diag);
[[nodiscard]] int command_restore(Setup *setup, Diag *diag);

/* secure, for fleet-secure.service: waits until all machines have joined, then makes the store require
 * certificates. */
[[nodiscard]] int command_secure(int argc, char **argv, Diag *diag);

/* members [--crl]: runs fleet-members.service (members/private.h), or only writes its first CRL. */
[[nodiscard]] int command_members(int argc, char **argv, Diag *diag);

/* check ADDRESS, which fleetd runs: judges the state on disk, and repairs what a renewal of the
 * certificate can repair. It prints the three numbers of a StateJudgement, or nothing while another
 * command is changing the machine. */
[[nodiscard]] int command_check(int argc, char **argv, Diag *diag);

/* check-member MACHINE, for fleet-etcd.service: fails if this machine is, or may be, a clone. */
[[nodiscard]] int command_check_member(int argc, char **argv, Diag *diag);

/* ports MACHINE, which `fleetctl doctor` runs. If MACHINE is this machine's ID, it prints a line
 * for each other machine that has ports which cannot be reached from here. A line has the message,
 * a tab, and the remedy. */
[[nodiscard]] int command_ports(int argc, char **argv, Diag *diag);

/* renew [--force] [ADDRESS]: renews this machine's certificate if it is due, or does not name
 * ADDRESS. */
[[nodiscard]] int command_renew(int argc, char **argv, Diag *diag);

/* serve: the authority, on the socket that systemd passes. */
[[nodiscard]] int command_serve(int argc, char **argv, Diag *diag);

/* replace-authorities [--finish [--force]]: carries out `fleetd replace-authorities`. */
[[nodiscard]] int command_replace(int argc, char **argv, Diag *diag);

enum { LOCATE_EXIT_REVOKED = 10 }; /* this machine was removed */

/* locate [--replicated]: finds out why the store does not answer; see pki/locate.c. May return
 * LOCATE_EXIT_REVOKED. */
[[nodiscard]] int command_locate(int argc, char **argv, Diag *diag);

/* What a machine does for the backups. */
typedef enum BackupRole {
        BACKUP_ROLE_NONE,
        BACKUP_ROLE_COPIES, /* it keeps copies */
        BACKUP_ROLE_MAKES,  /* it makes backups, but runs no authority to serve copies of them */
        BACKUP_ROLE_SHARES, /* it makes them, and others keep copies */
} BackupRole;

/* backup: carries out `fleetd backup`, which makes one of the automatic backups now. */
[[nodiscard]] int command_backup(int argc, char **argv, Diag *diag);

/* backups SOCKET MACHINE GENERATIONS store|client, which fleetd runs (fleetd/jobs/backups.c): makes or
 * fetches the backups that are due. Whatever the outcome, it prints three numbers: the seconds until
 * its next run, or 0 for never; the BackupRole; and the time of the newest backup here, or 0.
 *
 * backups delete: deletes the automatic backups on this machine. */
[[nodiscard]] int command_backups(int argc, char **argv, Diag *diag);

/* succession, which fleetd runs: close this machine's store if a restore has replaced it. Returns a
 * SuccessionStatus. */
[[nodiscard]] int command_succession(int argc, char **argv, Diag *diag);

/* The exit status of `fleet-admin succession`; any other one is a failure. */
typedef enum SuccessionStatus {
        SUCCESSION_EXIT_NONE = 0,    /* no machine has a restored store (one of a higher epoch) */
        SUCCESSION_EXIT_SILENT = 10, /* none was found, but a non-member did not answer */
        SUCCESSION_EXIT_CLOSED = 11, /* one was found, and this machine's store is closed now */
        SUCCESSION_EXIT_UNSURE = 12, /* unknown: this machine's store does not answer */
} SuccessionStatus;
