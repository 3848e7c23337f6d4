/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Paths in a container that has secrets as variables (env.c). */

/* Where podman mounts the program of --init-path. */
#define ENV_PROGRAM "/run/podman-init"

/* A folder with one file for each variable. */
#define ENV_FOLDER "/run/fleet-env"

/* The init that podman would have used. */
#define ENV_INIT "/run/fleet-init"
