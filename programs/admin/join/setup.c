/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/join/setup.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/model/record/cluster.h"
#include "lib/model/record/machine.h"
#include "machine/address.h"
#include "programs/admin/pki/machine.h"
#include "programs/admin/state/facts.h"

enum { CONFIG_MAX_BYTES = 1024 * 1024 };
/* Extra time to wait, even with a short --timeout: fleet-secure.service may hold the lock. */
constexpr uint64_t LOCK_GRACE_US = 60 * US_PER_S;

static int take_lock(Setup *setup, Diag *diag) {
        const Retry retry = retry_for(setup->options.timeout_us + LOCK_GRACE_US, 50);

        setup->lock_fd = open(SETUP_LOCK_PATH, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
        if (setup->lock_fd < 0)
                return diag_set(diag, -EIO, "cannot open %s: %s", SETUP_LOCK_PATH, strerror(errno));
        while (flock(setup->lock_fd, LOCK_EX | LOCK_NB) < 0)
                if (!retry_pause(&retry))
                        return diag_set(diag, -ETIMEDOUT,
                                        "another command of fleetd is still changing this machine");
        return 0;
}

static int read_config(Setup *setup, Diag *diag) {
        int r = config_load(&setup->config, NULL, (char *[]){ NULL }, NULL, diag);

        if (r < 0)
                return -EBADMSG;
        r = file_read(CONFIG_DEFAULT_PATH, CONFIG_MAX_BYTES, &setup->edit.text, NULL);
        if (r < 0 && r != -ENOENT)
                return diag_set(diag, -EIO, "cannot read " CONFIG_DEFAULT_PATH ": %s",
                                strerror(-r));
        return 0;
}

static int check_hardware(const Setup *setup, bool serves_store, Diag *diag) {
        return state_check_clone(&(StateFacts){ setup->identity.machine,
                                                .hardware = setup->hardware,
                                                .serves_store = serves_store },
                                 diag);
}

int setup_forget_original(const Setup *setup, Diag *diag) {
        return setup->hardware == HARDWARE_OTHER_NEW_ID ? state_remove(STATE_HARDWARE, diag) : 0;
}

int setup_check_copied_store(const Setup *setup, Diag *diag) {
        const bool serves_store = state_has(STATE_ETCD_ENVIRONMENT) ||
                                  (setup->config.store_listen.n_items > 0 &&
                                   state_has(STATE_STORE));

        return check_hardware(setup, serves_store, diag);
}

int setup_open(Setup *setup, Diag *diag) {
        char host[CLUSTER_HOST_BYTES];
        int r = take_lock(setup, diag);

        if (r == 0 && identity_read(&setup->identity, "", diag) < 0)
                r = -EIO;
        setup->hardware = hardware_compare("", setup->identity.machine);
        r = r ?: check_hardware(setup, false, diag);
        r = r ?: read_config(setup, diag);
        if (r == 0 && setup->config.etcd_servers.n_items > 0 &&
            config_names_fleet_store(&setup->config) &&
            cluster_url_parse(setup->config.etcd_servers.items[0], host, NULL))
                (void)address_towards(host, setup->joined_by);
        return r;
}

void setup_close(Setup *setup) {
        identity_done(&setup->identity);
        config_done(&setup->config);
        edit_done(&setup->edit);
        fd_closep(&setup->lock_fd);
        *setup = (Setup){ .options = setup->options, .lock_fd = -1 };
}

static int exit_status(int error) {
        switch (error) {
        case -EINVAL:
                return 2;
        case -EALREADY: /* the command refuses because of this machine's state */
        case -ENODATA:
                return 3;
        case -EKEYREJECTED:
        case -EKEYREVOKED:
        case -ENOKEY:
                return 4;
        case -EAGAIN:
        case -ETIME:
        case -ETIMEDOUT:
                return 5;
        case -ENOTUNIQ:
                return 6;
        default:
                return EXIT_FAILURE;
        }
}

/* --force gives a clone a new key, and so the place of its original. That is wrong while it answers. */
static int check_original(const Setup *setup, Diag *diag) {
        PkiCertificate own;

        if (!setup->options.is_forced ||
            machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own, NULL, NULL) < 0 ||
            !streq(own.name, setup->identity.machine) || !state_original_answers())
                return 0;
        return diag_set(
                diag, -ENOTUNIQ,
                "this is a clone of a machine that still runs with its ID: switch that one off for good, or give this one an ID of its own: " MACHINE_NEW_ID_COMMAND);
}

static int open_and_run(Setup *setup, int (*run)(Setup *setup, Diag *diag), Diag *diag) {
        int r;

        if (geteuid() != 0)
                return diag_set(diag, -EPERM, "only root can set up a machine: use sudo");
        if (access("/run/systemd/system", F_OK) < 0)
                return diag_set(
                        diag, -EIO,
                        "systemd does not run here; in an image, run this at the first boot");

        /* Use the same state directory as fleet.service, which does not get the caller's variables. */
        (void)unsetenv("STATE_DIRECTORY");
        r = service_check_environment(diag);
        r = r ?: setup_open(setup, diag);
        r = r ?: check_original(setup, diag);
        return r < 0 ? r : run(setup, diag);
}

int setup_main(int argc, char **argv, int (*run)(Setup *setup, Diag *diag)) {
        Setup setup = { .lock_fd = -1 };
        Diag diag = { 0 };
        int r;

        (void)setvbuf(stdout, NULL, _IOLBF, 0);
        r = setup_options_parse(argc, argv, &setup.options, &diag);
        if (r == 0 && setup.options.wants_help)
                setup_options_help(argv[0]);
        else if (r == 0)
                r = open_and_run(&setup, run, &diag);
        setup_close(&setup);
        setup_options_done(&setup.options);
        if (r == 0)
                return EXIT_SUCCESS;
        (void)fprintf(stderr, "fleetd %s: %s\n", argv[0], diag_cause(&diag, r));
        return exit_status(r);
}

void setup_report(Setup *setup, const char *format, ...) {
        _cleanup_(freep) char *text = NULL;
        va_list args;

        va_start(args, format);
        text = text_vformat(format, args);
        va_end(args);
        (void)printf("Changed: %s\n", text ?: format);
        setup->has_changed = true;
}

int setup_own_address(const Setup *setup, const char *given, char ret_address[static ADDRESS_BYTES],
                      Diag *diag) {
        _cleanup_(strlist_done) StrList all = { 0 };
        const char *address = *given ? given : setup->config.public_ip;
        char routed[ADDRESS_BYTES];
        int r;

        if (!*address)
                address = setup->joined_by;
        if (!*address && address_of_default_route(routed))
                address = routed;
        r = machine_addresses(address, 1, &all, diag);
        (void)snprintf(ret_address, ADDRESS_BYTES, "%s", all.n_items > 0 ? all.items[0] : "");
        return r;
}

int setup_set_aside(Setup *setup, StateFile file, const char *what, Diag *diag) {
        StatePath to;
        const int r = state_set_aside(file, &to, diag);

        if (r == 0 && *to.text)
                setup_report(setup, "moved the former %s to %s", what, to.text);
        return r;
}

Credentials setup_credentials(const Setup *setup, const char *pin,
                              PkiCertificate *ret_certificate) {
        StateSurvey survey;

        state_survey(&survey, setup->identity.machine, &setup->config, pin);
        *ret_certificate = survey.own;
        survey.facts.damaged &= STATE_FILES(STATE_JOIN_SETTINGS) - STATE_FILES(STATE_PKI);
        switch (state_judge(&survey.facts).verdict) {
        case VERDICT_NOT_JOINED:
                return CREDENTIALS_NONE;
        case VERDICT_OTHER_CLUSTER:
                return CREDENTIALS_FOREIGN;
        case VERDICT_DAMAGED:
        case VERDICT_OTHER_MACHINE:
        case VERDICT_SHARED_KEY:
                return CREDENTIALS_UNUSABLE;
        case VERDICT_EXPIRED:
        case VERDICT_CLOCK_BEHIND:
                return CREDENTIALS_EXPIRED;
        default:
                return CREDENTIALS_VALID;
        }
}
