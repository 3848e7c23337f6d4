/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Specifiers in the values of a unit file, which stand for parts of the unit's name. */

/* `ret_value` = a copy of `value` with the specifiers %n %N %p %i replaced for the unit of this
 * name (rule 5.3 of tests/compatibility.md); they all stay if that is NULL or cannot be split. A
 * continued value becomes one line, as for systemd. The caller frees it. Returns 0 or -ENOMEM. */
int specifier_expand(const char *value, const char *unit_name, char **ret_value);
