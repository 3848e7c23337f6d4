/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the sockets that listen on a port, by sock_diag(7). Nothing connects to them. */

#include "lib/host/host.h"

/* See host_find_listener(). It does not wait: the kernel has its answer when the request returns. */
HostListening listener_find(int family, uint16_t port, bool is_udp);
