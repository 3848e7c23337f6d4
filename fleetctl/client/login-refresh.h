/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Keeps a login fresh while it is used: renews the certificate when that is due, and learns the endpoints
 * of the machines. A process in the background does the work, so a slow or absent authority neither delays
 * nor fails a command. */

#include "fleetctl/client/login.h"
#include "fleetctl/options/options.h"

/* Start that process for `options->login`, if it is time to. Cheap enough to call all the time. */
void login_refresh(const Options *options);

/* Give it a moment to finish: in a container, it would end with the command. Takes NULL. */
void login_refresh_await(const Login *login);

/* Learn the endpoints and the authorities now. Errors as client_list(). */
int login_learn_endpoints(const Login *login, const Options *options, Diag *diag);

/* Set the endpoints and the files of `options` to those of the login, from which it then borrows. */
void login_apply(const Login *login, Options *options);

/* Lock the folder of a login against a refresh, waiting for one that runs. Returns a descriptor to close, or -1. */
int login_lock(const char *directory);
