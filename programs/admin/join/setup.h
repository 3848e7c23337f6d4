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
#include "machine/config.h"
#include "machine/identity.h"
#include "programs/admin/join/edit.h"
#include "programs/admin/join/options.h"
#include "programs/admin/pki/local.h"

/* Whoever changes the state on disk, other than fleetd and its renewals, has an flock() on it. */
#define SETUP_LOCK_PATH "/run/fleet-setup.lock"

/* Unless fleet.conf has others. */
enum { SETUP_API_PORT = 4443, SETUP_STORE_PORT = 2379 };

/* A run. All is owned. */
typedef struct Setup {
        SetupOptions options;
        Identity identity;
        Config config; /* as it is on disk */
        Edit edit;     /* its text, with the changes that are yet to be written */
        int lock_fd;
        char joined_by
                [ADDRESS_BYTES]; /* its address towards the store that it had joined at first; or "" */
        bool has_changed;
        bool must_certify; /* sign its certificate again: it may lack the names that a store needs */
} Setup;

/* Parse the command line, call `run` with the lock held, and report its error. Returns the exit
 * status. */
int setup_main(int argc, char **argv, int (*run)(Setup *setup, Diag *diag));

/* Wait for other runs to end; read the identity and the configuration. `lock_fd` must be -1. */
int setup_open(Setup *setup, Diag *diag);

/* Undo that; the options stay. */
void setup_close(Setup *setup);

/* Print a line "Changed: ...". */
void setup_report(Setup *setup, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The state of this machine's certificate. */
typedef enum Credentials {
        CREDENTIALS_NONE,
        CREDENTIALS_FOREIGN,  /* of another authority */
        CREDENTIALS_UNUSABLE, /* damaged, incomplete, or for another machine ID */
        CREDENTIALS_EXPIRED,
        CREDENTIALS_VALID,
} Credentials;

/* Judge it for the authority with this pin. `ret_certificate` is set if it is expired or valid. */
Credentials setup_credentials(const Setup *setup, const char *pin, PkiCertificate *ret_certificate);

/* For `fleetd restore`: do what `fleetd init` does, and print nothing but the changes. `ret_token` has
 * PKI_TOKEN_BYTES, or is NULL for no token. */
int init_restored(Setup *setup, char ret_address[static ADDRESS_BYTES], char *ret_token,
                  Diag *diag);

/* For `fleetd replace-authorities`. The first function records this machine's key. The second creates a
 * token for machines, which the authority accepts even while it accepts no other tokens. */
int init_record_key(const Setup *setup, const PkiCertificate *certificate, Diag *diag);
int init_create_token(const Setup *setup, const char *pin, bool is_for_store,
                      char ret_text[static PKI_TOKEN_BYTES], Diag *diag);

/* Choose the address at which other machines reach this one. It is the first that exists of:
 * `given`; public_ip; the address towards the store that the machine has joined; that of the
 * default route; any address. Without any, it is "". */
int setup_own_address(const Setup *setup, const char *given, char ret_address[static ADDRESS_BYTES],
                      Diag *diag);

/* Set a file or folder aside, if it exists, and report that. `what` names it for people. */
int setup_set_aside(Setup *setup, StateFile file, const char *what, Diag *diag);

/* Repair what the survey finds on a machine with the authorities, or refuse (state/repair.c). */
int repair_files(Setup *setup, Diag *diag);

/* Set aside the store and the backups, so that `fleetd init` begins a new cluster. */
int repair_begin_afresh(Setup *setup, Diag *diag);

/* Stop this machine's authority, and rename its folder. */
int join_retire_authorities(Setup *setup, Diag *diag);

/* ---- the configuration (configure.c) */

/* Refuse, unless forced, if this value of `key` is a certificate that was installed by hand. */
int configure_check_certificate(const Setup *setup, const char *key, const char *value,
                                const char *effect, Diag *diag);

/* In the edited configuration, set PREFIX_certfile and PREFIX_keyfile to this machine's files, and
 * PREFIX_cafile to the file `authority`. If `authority` is _STATE_FILE_MAX, unset all three. */
void configure_files(Setup *setup, const char *prefix, StateFile authority);

/* Edit: the key becomes this port on all addresses, of IPv4 and IPv6. */
void configure_listen(Setup *setup, const char *key, uint16_t port);

/* Edit: the API over TLS, --address and --metadata. */
void configure_machine(Setup *setup);

/* Edit: the machine serves no store; it uses no etcd. */
void configure_no_serving(Setup *setup);
void configure_no_etcd(Setup *setup);

/* Edit: the machine serves no store, and uses the one at this URL with its own certificate. */
void configure_use_store(Setup *setup, const char *url);

/* Copy the settings that a cluster's machines share from the text `from`, except those that
 * `own` has, which may be `to`. Both may be NULL. */
void configure_copy_shared(Edit *to, const char *from, const Edit *own);

/* Does the configuration on disk select the built-in store? */
bool configure_uses_builtin(const Setup *setup);

/* Does it name no store, and has fleetd never chosen one here? */
bool configure_has_no_store(const Setup *setup);

/* Would fleetd start with the edited text, and find its new ports free? */
int configure_check(const Setup *setup, Diag *diag);

/* Check and write the edited text, if it differs, and note that fleetd must be restarted. */
int configure_write(Setup *setup, Diag *diag);

/* Does anything listen at this value of api_listen or store_listen? */
bool configure_port_is_taken(const char *listen);

/* ---- systemd and fleetd (service.c) */

/* Run `systemctl --quiet VERB UNIT`. */
int service_do(const char *verb, const char *unit, Diag *diag);

/* Does the unit run? */
bool service_is_active(const char *unit);

/* Refuse if fleet.service has variables that would override what is written to fleet.conf. */
int service_check_environment(Diag *diag);

/* The number that Environment= gives a variable of the unit, drop-ins included; 0 if there is none.
 * `assignment` is its name and "=". */
int64_t service_number(const char *unit, const char *assignment);

/* Stop and disable the authority. */
int service_stop_authority(Diag *diag);

/* Enable and start a unit, unless it is both. */
int service_enable(Setup *setup, const char *unit, Diag *diag);

/* Have the next service_start_fleet() restart fleetd, also that of a later run. */
int service_note_restart(Diag *diag);

/* Enable fleet, and start or restart it if needed. */
int service_restart_fleet(Setup *setup, Diag *diag);

/* The same; then wait as service_await_member(). */
int service_start_fleet(Setup *setup, Diag *diag);

/* Wait until the API answers, which shows that this machine has become a member. Returns -ENOTUNIQ
 * if another machine has our ID; -ENODATA if the built-in store has lost its records. */
int service_await_member(const Setup *setup, Diag *diag);

/* Does fleetd say that its built-in store has lost its records? */
bool service_has_lost_store(void);

/* local_get() and a walk over the machines, with one attempt, and without starting fleetd. */
int service_get(const char *path, const Schema *schema, void *ret_value, Diag *diag);
MachineWalk service_walk_machines(Diag *diag);

/* ---- securing an open store (secure.c) */

/* Is an open store being secured? */
bool secure_is_pending(void);

/* Is `fleetd replace-authorities` under way? It has STATE_AUTHORITY_ONLY_TOKENS, too. */
bool secure_is_replacing(void);

/* Refuse if a member's fleetd is too old to join. */
int secure_check_members(const Setup *setup, Diag *diag);

/* Create the file STATE_AUTHORITY_ONLY_TOKENS if it is missing. While it exists, the authority
 * accepts only the tokens that it lists. */
int secure_begin(Diag *diag);

/* If STATE_AUTHORITY_ONLY_TOKENS exists, discard the tokens and roles that others have written.
 * Then either close the plain port, or say which machines are missing and have fleet-secure.service
 * close it later. */
int secure_continue(Setup *setup, Diag *diag);

/* Would the authority accept this token, as far as that file says? */
bool secure_admits(const char *id, const char *hash);

/* Add the token to that file, if it exists. */
int secure_admit(const char *id, const char *hash, Diag *diag);

/* Give up the lock, and wait until the plain port is closed. */
int secure_await(Setup *setup, Diag *diag);

/* The list of the members of an open cluster that have yet to switch to TLS. A member that disappears
 * stays in the list, since it may be rebooting. Anybody can forge the records that the list is based
 * on, but that can only close the plain port early or late. Both functions are pure. */
enum { AWAITED_MAX = 400 }; /* more than the built-in store accepts */

/* Add the member to the list, as "ID NAME (ADDRESS)", or remove it if it has switched, which means
 * that it has a key and serves the API over TLS. Returns 0 or -ENOMEM. */
int awaited_note(StrList *awaited, const Machine *machine, const KeyList *keys);

/* Write the first of them for people: "m2 (10.0.0.2), m3 (10.0.0.3) and 7 more". */
void awaited_format(const StrList *awaited, char *ret_text, size_t n_bytes);
