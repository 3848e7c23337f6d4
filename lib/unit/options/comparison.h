/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* One comparison of MachineMetadata: "disk=ssd", "arch!=arm64", "cores>=8", "podman<=5.4.2". */

/* How a machine's value is compared with the unit's. */
typedef enum ComparisonKind {
        COMPARISON_EQUAL,
        COMPARISON_UNEQUAL,  /* also holds if the machine does not have the key */
        COMPARISON_AT_LEAST, /* for 64-bit integers and versions; false for other values */
        COMPARISON_AT_MOST,  /* likewise */
        COMPARISON_PRESENT,  /* the machine has the key; only fleet adds it; no sign or value */
} ComparisonKind;

/* A key, a sign and a value. Strings are owned; comparison_parse() leaves neither empty. */
typedef struct MetadataComparison {
        char *key;
        char *value;
        ComparisonKind kind;
} MetadataComparison;

/* Read a comparison. Blanks around "!=", ">=" and "<=" are ignored; those around "=" belong to key and
 * value, as in fleet 1.0. Returns 0, -ENOMEM, or -EINVAL if the text is not a comparison. */
[[nodiscard]] int comparison_parse(const char *text, MetadataComparison *ret_comparison);

/* Free the strings. */
void comparison_done(MetadataComparison *comparison);

/* "=", "!=", ">=" or "<=". Static. */
const char *comparison_sign(const MetadataComparison *comparison);

/* Is it ">=" or "<=" with a value that is neither an integer nor a version? Then it never holds. */
bool comparison_lacks_number(const MetadataComparison *comparison);

/* Does it hold for a machine's value? NULL = the machine does not have the key. */
bool comparison_holds(const MetadataComparison *comparison, const char *value);
