/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The secrets of a unit on the host. They must be there before its file is prepared or loaded. A load
 * removes the versions that the file does not pin, and an unload removes all. */

#include "lib/host/host.h"
#include "lib/unit/options/secret.h"

/* Does the host have the value for this use by the unit? */
bool host_has_secret(const Host *host, const char *name, const SecretUse *use);

/* Give it the value. Changes only files, so it may be called in a child process. Returns 0, or with a
 * message: -EILSEQ if the value does not suit this use, or another negative errno. */
int host_put_secret(const Host *host, const char *name, const SecretUse *use, const void *value,
                    size_t n_bytes, Diag *diag);

/* Remove the secrets of a unit that was never loaded. */
void host_drop_secrets(const Host *host, const char *name);
