/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What `fleetd init` and `fleetd join` share. They run in fleet-admin, and block.
 *
 * Each command first examines the machine, and refuses, if it must, before it changes anything.
 * Then every step compares what exists with what should exist, and replaces whole files. So the
 * next run finishes an interrupted one.
 *
 * Functions return 0, or a negative errno with a message. setup_main() gives some errors their own
 * exit status. */

#include "lib/base/retry.h"
#include "lib/base/system/state.h"
#include "lib/model/entity/access.h"
#include "lib/model/entity/entity.h"
#include "lib/pki/token.h"
#include "machine/config/config.h"
#include "machine/state/hardware.h"
#include "machine/state/identity.h"
#include "programs/admin/join/edit.h"
#include "programs/admin/join/options.h"
#include "programs/admin/pki/local.h"

/* Every program that changes the state directory locks this file, except fleetd and its renewals. */
#define SETUP_LOCK_PATH "/run/fleet-setup.lock"

/* The ports that are used unless fleet.conf sets others. */
enum { SETUP_API_PORT = 4443, SETUP_STORE_PORT = 2379 };

/* The state of one run of a command. It owns all its members. */
typedef struct Setup {
        SetupOptions options;
        Identity identity;
        HardwareChange hardware; /* never HARDWARE_OTHER, which setup_open() refuses */
        Config config;           /* fleet.conf as it is on disk */
        Edit edit; /* the text of fleet.conf, with the changes that are yet to be written */
        int lock_fd;
        char joined_by
                [ADDRESS_BYTES]; /* own address on the route to the store in fleet.conf; or "" */
        bool has_changed;
        bool must_certify; /* renew this machine's certificate: it may lack the store's names */
} Setup;

/* Parse the command line, call `run` with the lock held, and report its error. Returns the exit
 * status. */
[[nodiscard]] int setup_main(int argc, char **argv, int (*run)(Setup *setup, Diag *diag));

/* Wait for other runs to end; read the identity and the configuration. `lock_fd` must be -1. */
[[nodiscard]] int setup_open(Setup *setup, Diag *diag);

/* On a clone with a new ID, remove the original's note of its hardware. That lets a store start here,
 * so the original's must be out of use. */
[[nodiscard]] int setup_forget_original(const Setup *setup, Diag *diag);

/* For a command that starts a store: fails with -ENOTUNIQ if this disk has brought one from other
 * hardware. */
[[nodiscard]] int setup_check_copied_store(const Setup *setup, Diag *diag);

/* Release the lock, and free what setup_open() has read. The options are kept. */
void setup_close(Setup *setup);

/* Print a line "Changed: ...". */
void setup_report(Setup *setup, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The state of this machine's certificate. */
typedef enum Credentials {
        CREDENTIALS_NONE,
        CREDENTIALS_FOREIGN,  /* it was signed by another authority */
        CREDENTIALS_UNUSABLE, /* damaged, incomplete, or for another machine ID */
        CREDENTIALS_EXPIRED,
        CREDENTIALS_VALID,
} Credentials;

/* Check this machine's certificate against the authority whose key has the fingerprint `pin`.
 * `ret_certificate` is set if the certificate is expired or valid. */
Credentials setup_credentials(const Setup *setup, const char *pin, PkiCertificate *ret_certificate);

/* For `fleetd restore`: do what `fleetd init` does, but print only the changes. `ret_token` gets a join
 * token and must have room for PKI_TOKEN_BYTES; pass NULL to create none. */
[[nodiscard]] int init_restored(Setup *setup, char ret_address[static ADDRESS_BYTES],
                                char *ret_token, Diag *diag);

/* For `fleetd replace-authorities`. init_record_key() records this machine's key. init_create_token()
 * creates a join token, which the authority accepts even while it refuses all other tokens. */
[[nodiscard]] int init_record_key(const Setup *setup, const PkiCertificate *certificate,
                                  Diag *diag);
[[nodiscard]] int init_create_token(const Setup *setup, const char *pin, bool is_for_store,
                                    char ret_text[static PKI_TOKEN_BYTES], Diag *diag);

/* Choose the address at which other machines reach this one: the first that exists of `given`,
 * public_ip, Setup.joined_by, the address of the default route, and any other address. If the machine
 * has no address, the result is "". */
[[nodiscard]] int setup_own_address(const Setup *setup, const char *given,
                                    char ret_address[static ADDRESS_BYTES], Diag *diag);

/* If the file or folder exists, move it aside and report that. The report calls it `what`. */
[[nodiscard]] int setup_set_aside(Setup *setup, StateFile file, const char *what, Diag *diag);

/* On a machine with the authorities, repair damaged state files, or refuse (state/repair.c). */
[[nodiscard]] int repair_files(Setup *setup, Diag *diag);

/* Set aside the store and the backups, so that `fleetd init` begins a new cluster. */
[[nodiscard]] int repair_begin_afresh(Setup *setup, Diag *diag);

/* Stop this machine's authority, and rename its folder. */
[[nodiscard]] int join_retire_authorities(Setup *setup, Diag *diag);

/* ---- the configuration (configure.c) */

/* Refuse, unless --force is given, if `value` of `key` names a certificate installed by hand. */
[[nodiscard]] int configure_check_certificate(const Setup *setup, const char *key,
                                              const char *value, const char *effect, Diag *diag);

/* In the edited configuration, set PREFIX_certfile and PREFIX_keyfile to this machine's files, and
 * PREFIX_cafile to the file `authority`. If `authority` is _STATE_FILE_MAX, unset all three. */
void configure_files(Setup *setup, const char *prefix, StateFile authority);

/* In the edited configuration, set `key` to this port on all IPv4 and IPv6 addresses. */
void configure_listen(Setup *setup, const char *key, uint16_t port);

/* In the edited configuration, set up the API over TLS, keep_schedule, --address and --metadata. */
void configure_machine(Setup *setup);

/* In the edited configuration, remove the settings for serving a store, or for using etcd. */
void configure_no_serving(Setup *setup);
void configure_no_etcd(Setup *setup);

/* In the edited configuration, serve no store; use the one at `url`, with the machine's certificate. */
void configure_use_store(Setup *setup, const char *url);

/* Copy the settings that all machines of a cluster share from the text `from` to `to`. Skip those that
 * are set in `own`, which may be the same as `to`. `from` and `own` may be NULL. */
void configure_copy_shared(Edit *to, const char *from, const Edit *own);

/* Take metrics_listen from the authority's settings, unless fleet.conf has the key. An address of the
 * authority's machine becomes this machine's address on the way to it. */
void configure_inherit_metrics(Setup *setup, const char *settings);

/* Does the configuration on disk select the built-in store? */
bool configure_uses_builtin(const Setup *setup);

/* Does the configuration on disk name no store, and has fleetd never chosen one on this machine? */
bool configure_has_no_store(const Setup *setup);

/* Would fleetd start with the edited text, and find its new ports free? */
[[nodiscard]] int configure_check(const Setup *setup, Diag *diag);

/* Check and write the edited text, if it differs, and note that fleetd must be restarted. */
[[nodiscard]] int configure_write(Setup *setup, Diag *diag);

/* Does anything listen at this value of api_listen or store_listen? */
bool configure_port_is_taken(const char *listen);

/* ---- systemd and fleetd (service.c) */

/* Run `systemctl --quiet VERB UNIT`. */
[[nodiscard]] int service_do(const char *verb, const char *unit, Diag *diag);

/* Does the unit run? */
bool service_is_active(const char *unit);

/* Refuse if fleet.service has variables that would override what is written to fleet.conf. */
[[nodiscard]] int service_check_environment(Diag *diag);

/* Return the number that Environment= assigns to a variable, in the unit or its drop-ins; 0 if it is
 * not set. `assignment` is the variable's name followed by "=". */
int64_t service_number(const char *unit, const char *assignment);

/* Stop and disable the authority. */
[[nodiscard]] int service_stop_authority(Diag *diag);

/* Enable and start a unit, unless it is already enabled and running. */
[[nodiscard]] int service_enable(Setup *setup, const char *unit, Diag *diag);

/* Make the next service_start_fleet() restart fleetd, even if only a later run calls it. */
[[nodiscard]] int service_note_restart(Diag *diag);

/* Enable fleet, and start or restart it if needed. */
[[nodiscard]] int service_restart_fleet(Setup *setup, Diag *diag);

/* Call service_restart_fleet(), then wait as service_await_member() does. */
[[nodiscard]] int service_start_fleet(Setup *setup, Diag *diag);

/* Wait until the API answers, which shows that this machine has become a member. Returns -ENOTUNIQ
 * if another machine has our ID; -ENODATA if the built-in store has lost its records. */
[[nodiscard]] int service_await_member(const Setup *setup, Diag *diag);

/* Does fleetd say that its built-in store has lost its records? */
bool service_has_lost_store(void);

/* Like local_get() and a MachineWalk, but with only one attempt, and without starting fleetd. */
[[nodiscard]] int service_get(const char *path, const Schema *schema, void *ret_value, Diag *diag);
MachineWalk service_walk_machines(Diag *diag);

/* ---- securing an open store (secure.c) */

/* Is an open store, which anybody can write without TLS, in the middle of being secured? */
bool secure_is_pending(void);

/* Is `fleetd replace-authorities` under way? That command also uses STATE_AUTHORITY_ONLY_TOKENS. */
bool secure_is_replacing(void);

/* Create the file STATE_AUTHORITY_ONLY_TOKENS if it is missing. While it exists, the authority
 * accepts only the tokens that it lists. */
[[nodiscard]] int secure_begin(Diag *diag);

/* If STATE_AUTHORITY_ONLY_TOKENS exists, discard the tokens and roles that others have written.
 * Then either close the plain port, or say which machines are missing and have fleet-secure.service
 * close it later. */
[[nodiscard]] int secure_continue(Setup *setup, Diag *diag);

/* Is the token listed in STATE_AUTHORITY_ONLY_TOKENS? Also true if that file does not exist. */
bool secure_admits(const char *id, const char *hash);

/* Add the token to STATE_AUTHORITY_ONLY_TOKENS, if that file exists. */
[[nodiscard]] int secure_admit(const char *id, const char *hash, Diag *diag);

/* Release the setup lock, and wait until the store's port without TLS is closed. */
[[nodiscard]] int secure_await(Setup *setup, Diag *diag);

/* The list of the members of an open cluster that have yet to switch to TLS. A member that disappears
 * stays in the list, since it may be rebooting. Anybody can forge the records that the list is based
 * on, but that can only close the plain port early or late. Both functions are pure. */
enum { AWAITED_MAX = 400 }; /* more than the built-in store accepts */

/* Add the member to the list, as "ID NAME (ADDRESS)", or remove it if it has switched, which means
 * that it has a key and serves the API over TLS. Returns 0 or -ENOMEM. */
[[nodiscard]] int awaited_note(StrList *awaited, const Machine *machine, const KeyList *keys);

/* Format the start of the list for a message: "m2 (10.0.0.2), m3 (10.0.0.3) and 7 more". */
void awaited_format(const StrList *awaited, char *ret_text, size_t n_bytes);
