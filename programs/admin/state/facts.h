/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads the state directory for state_judge(). It needs OpenSSL and blocks, so it runs in
 * fleet-admin. */

#include "lib/pki/key.h"
#include "machine/config/config.h"
#include "machine/state/judge.h"

/* The result of state_survey(). Do not copy it: `facts` points into the other members. */
typedef struct StateSurvey {
        StateFacts facts;
        PkiCertificate own;         /* this machine's certificate, unless it is damaged */
        char pin[PKI_DIGEST_BYTES]; /* pin of the cluster that the files belong to; or "" */
} StateSurvey;

/* Collect all facts except those about the store, which only fleetd can judge. `pin` is the pin of
 * the expected cluster. `pin` and `config` may be NULL. */
void state_survey(StateSurvey *ret_survey, const char *machine, const Config *config,
                  const char *pin);

/* Do both files exist, and has `a` changed later than `b`? */
bool state_was_changed_after(StateFile a, StateFile b);

/* Note on disk that another machine has this one's ID; otherwise this one would take over whenever that
 * reboots. A failure is ignored: the next check tries again. */
void state_note_clone(const PkiCertificate *own);

/* Was that noted while this machine had the certificate's key? */
bool state_is_known_clone(const PkiCertificate *own);

/* On a machine with the authorities: does the machine that its certificate names run elsewhere, at one
 * of the certificate's addresses? Asking may take some seconds. */
bool state_original_answers(void);

/* If so, state_survey() reports a clone, and etcd is stopped, until the machine has another key. */
void state_look_for_original(void);

/* Returns 0, or -EBADMSG with cause and remedy if a key of the authorities is damaged. The caller
 * must then sign nothing, and make no backup. */
[[nodiscard]] int state_check_authority(const char *machine, Diag *diag);

/* Returns 0, or -ENOTUNIQ with cause and remedy if the facts, which are only those about clones, keep
 * this machine out. */
[[nodiscard]] int state_check_clone(const StateFacts *facts, Diag *diag);

/* Renew this machine's certificate: here if it has the authorities, or else as machine_renew() does. */
[[nodiscard]] int state_renew(const char *machine, const char *address, Diag *diag);
