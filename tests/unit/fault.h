/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Allocation faults for unit tests, and the main() of a test program. Link with the dependency
 * `unit_test` of tests/unit/base/meson.build, which redirects the allocations of the program and
 * its static libraries (not of shared ones) to fault.c. */

#include <check.h>
#include <stddef.h>

/* Make one allocation fail: number `n` from here, counting from 0. Later ones succeed again. */
void fault_arm(size_t n);

/* The same, but every later allocation fails, too. */
void fault_arm_lasting(size_t n);

/* Let all allocations succeed again. Returns whether one has failed since fault_arm(). */
bool fault_disarm(void);

/* Fail the test unless `claim` holds. Use this while a fault is armed: Check's own assertions
 * allocate, and would take the fault meant for the code under test. */
void fault_assert(bool claim);

/* Call `run` repeatedly, with its first, second, third ... allocation failing, until it makes no
 * further one. Checks that it returns -ENOMEM whenever an allocation failed, and 0 otherwise. `run`
 * frees what it made. Returns how many allocations it makes. */
size_t fault_sweep(int (*run)(void *context), void *context);

/* Run the tests as a suite; main() returns the result. It also fails if memory that was allocated here
 * has not been freed. */
int tests_run(const char *name, const TTest *const *tests, size_t n_tests);

/* Do not look for memory that has not been freed: for tests that kill child processes, whose memory is
 * freed when they have ended (lib/loop/child.h), maybe after the test. */
void tests_ignore_leaks(void);
