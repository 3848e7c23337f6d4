/* SPDX-License-Identifier: Apache-2.0 */

/* fleetd, the daemon that runs on every machine. main() reads the arguments, the configuration and
 * the machine's identity; daemon.h does the rest. */

#include <stdio.h>
#include <unistd.h>

#include "fleetd/daemon.h"
#include "fleetd/log/target.h"
#include "fleetd/memory.h"
#include "lib/base/log.h"
#include "lib/base/macro.h"
#include "machine/state/store-choice.h"
#include "programs/secrets-key/secrets-key.h"
#include "programs/store/command.h"

typedef struct Arguments {
        const char *config_path; /* or NULL */
        bool help;
        bool print_config;
        bool version;
} Arguments;

static void print_usage(FILE *file, const char *program) {
        (void)fprintf(file,
                      "Usage: %s [--config FILE]\n"
                      "       %s store SUBCOMMAND\n"
                      "       fleetd init [OPTION..]\n"
                      "       fleetd join [OPTION..] ADDRESS [TOKEN]\n"
                      "       fleetd backup\n"
                      "       fleetd restore [OPTION..] [FILE]\n"
                      "       fleetd follow [OPTION..] ADDRESS\n"
                      "       fleetd replace-authorities [--finish [--force]]\n"
                      "       fleetd secrets-key SUBCOMMAND\n"
                      "\n"
                      "  --config FILE    read FILE in place of " CONFIG_DEFAULT_PATH "\n"
                      "  --print-config   print a configuration file with every key, its meaning,\n"
                      "                   and its default\n"
                      "  --version        print the version\n"
                      "  --help           print this\n"
                      "  init --help      how to set up the first machine of a cluster\n"
                      "  join --help      how to add this machine to one\n"
                      "  store --help     list the subcommands for maintaining a store\n",
                      program, program);
}

static void print_help(const char *program) {
        print_usage(stdout, program);
        (void)fputs(
                "\nKeys of the configuration; what they mean is in fleet.conf(5) and in what --print-config prints.\n"
                "FLEET_ and a key in capitals is the environment variable that overrides it.\n",
                stdout);
        config_print_help(stdout);
}

/* Returns 0, or -EINVAL with a message. As in fleet 1.0, one dash is as good as two. */
static int parse_arguments(Arguments *arguments, int argc, char **argv, Diag *diag) {
        if (argc == 2 && streq(argv[1], "version")) {
                arguments->version = true;
                return 0;
        }

        for (int i = 1; i < argc; i++) {
                const char *word = argv[i], *name;

                if (word[0] != '-' || word[1] == '\0')
                        return diag_set(
                                diag, -EINVAL,
                                "%s takes no arguments. Did you mean to invoke fleetctl instead?",
                                argv[0]);
                name = word + (word[1] == '-' ? 2 : 1);
                if (streq(name, "config") && i + 1 == argc)
                        return diag_set(diag, -EINVAL, "%s: --config needs a file", argv[0]);

                if (streq(name, "config"))
                        arguments->config_path = argv[++i];
                else if (begins_with(name, "config="))
                        arguments->config_path = name + strlen("config=");
                else if (streq(name, "version"))
                        arguments->version = true;
                else if (streq(name, "help") || streq(name, "h"))
                        arguments->help = true;
                else if (streq(name, "print-config"))
                        arguments->print_config = true;
                else
                        return diag_set(diag, -EINVAL, "%s: there is no option %s", argv[0], word);
        }
        return 0;
}

static int load_config(Config *ret_config, const char *path, Diag *diag) {
        _cleanup_(strlist_done) StrList notices = { 0 };
        const int r = config_load(ret_config, path, environ, &notices, diag);

        if (r < 0)
                return r;

        log_set_max_priority(ret_config->verbosity > 0 ? LOG_DEBUG : LOG_INFO);
        for (size_t i = 0; i < notices.n_items; i++)
                log_line(LOG_NOTICE, "%s", notices.items[i]);
        config_log_warnings(ret_config);
        return 0;
}

/* Is the error temporary (memory, descriptors, disk space, a disk fault)? */
static bool is_transient(int error) {
        return error == -ENOMEM || error == -EMFILE || error == -ENFILE || error == -ENOSPC ||
               error == -EIO;
}

static int run(const Arguments *arguments) {
        _cleanup_(config_done) Config config = { 0 };
        _cleanup_(identity_done) Identity identity = { 0 };
        _cleanup_(runtime_done) Runtime runtime = { .lock_fd = -1 };
        Diag diag = { 0 };
        int r;

        log_target_start();
        r = load_config(&config, arguments->config_path, &diag);
        r = r ?: store_check_choice(&config, &diag);
        r = r ?: identity_read(&identity, "", &diag);
        r = r ?: runtime_open(&runtime, getenv("RUNTIME_DIRECTORY"), &diag);
        if (r < 0) {
                log_line(LOG_ERR, "Cannot start: %s", diag_cause(&diag, r));
                return is_transient(r) ? DAEMON_EXIT_AGAIN : EXIT_FAILURE;
        }
        return daemon_run(&config, arguments->config_path, &identity, &runtime);
}

/* These commands need OpenSSL, which fleetd does not link. */
static int run_setup(char **argv) {
        (void)execv(FLEET_ADMIN, argv);
        (void)fprintf(stderr, "fleetd %s: cannot run " FLEET_ADMIN ": %s\n", argv[1],
                      strerror(errno));
        return EXIT_FAILURE;
}

int main(int argc, char **argv) {
        Arguments arguments = { 0 };
        Diag diag = { 0 };

        if (argc > 1 && STREQ_ANY(argv[1], "init", "backup", "join", "restore", "follow",
                                  "replace-authorities"))
                return run_setup(argv);
        if (argc > 1 && streq(argv[1], "secrets-key"))
                return secrets_key_main(argc - 1, argv + 1);
        if (argc > 1 && streq(argv[1], "store"))
                return store_command_main(argc - 1, argv + 1);

        memory_save();
        if (parse_arguments(&arguments, argc, argv, &diag) < 0) {
                (void)fprintf(stderr, "%s\n", diag.message);
                print_usage(stderr, argv[0]);
                return EXIT_FAILURE;
        }

        if (arguments.help)
                print_help(argv[0]);
        else if (arguments.version)
                (void)puts("fleetd version " FLEET_VERSION);
        else if (arguments.print_config)
                config_print_sample(stdout);
        else
                return run(&arguments);
        return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}
