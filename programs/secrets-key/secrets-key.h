/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* `fleetd secrets-key`: changes this machine's keyring, without the daemon. `fleetctl secrets-key` runs
 * it on all machines. */

/* `argv[0]` is "secrets-key". Returns the exit code. */
[[nodiscard]] int secrets_key_main(int argc, char **argv);
