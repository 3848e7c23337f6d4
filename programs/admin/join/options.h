/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The command lines of `fleetd init`, `join`, `restore` and `follow`. */

#include "lib/base/address.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/pki/token.h"

/* The parsed options. Pointers are borrowed from the arguments, and NULL if not given. */
typedef struct SetupOptions {
        char address[ADDRESS_BYTES]; /* "" = not given */
        const char *metadata;
        const char *token_file;
        uint64_t timeout_us;
        bool is_forced;
        bool wants_help;
        bool wants_store; /* --replicated of init and restore, or --store of join */

        /* init */
        StrList names;        /* owned */
        uint64_t lifetime_s;  /* 0 = not given */
        uint64_t token_ttl_s; /* never 0 */
        bool wants_no_token;
        bool wants_wait;
        bool wants_close;

        /* restore; also `names` */
        const char *backup;
        const char *secrets_key;

        /* join, follow */
        const char *authority;
        const char *token; /* an argument, or `typed` */
        char typed[PKI_TOKEN_LINE_BYTES];
} SetupOptions;

/* Parse the command line; argv[0] is the subcommand, such as "init" or "join". Hides tokens from
 * the process list, and asks for a token if join has none. Call setup_options_done() in any case.
 * Returns 0, -ENOMEM, or -EINVAL with a message that quotes no token. */
[[nodiscard]] int setup_options_parse(int argc, char **argv, SetupOptions *ret_options, Diag *diag);

/* Free the members. */
void setup_options_done(SetupOptions *options);

/* Print the help for this subcommand. */
void setup_options_help(const char *command);
