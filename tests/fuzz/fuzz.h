/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The entry point of every fuzz target, called by libFuzzer (https://llvm.org/docs/LibFuzzer.html)
 * or by replay.c, and helpers. */

#include <stddef.h>
#include <stdint.h>

/* Run the code under test on one input. Always returns 0; any fault ends the process. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes);

/* End the process with this message if `claim` is false. */
void fuzz_require(bool claim, const char *message);

/* Return the input as a string, cut at its first NUL; the caller frees it. */
char *fuzz_string(const uint8_t *data, size_t n_bytes);
