/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What is wrong with the files of a tree taken together. Pure. */

#include "fleetctl/folder/tree.h"
#include "lib/base/collections/strlist.h"

/* Sort the files and keep one of each name. Faults are files of the same name, and links that give
 * a unit a second name. */
void tree_check_files(Tree *tree, StrList *ret_faults);

/* The file of this name, or NULL. Call tree_check_files() first. */
TreeFile *tree_find(const Tree *tree, const char *name);

/* The file of the template of which this is an instance, or NULL. */
TreeFile *tree_find_template(const Tree *tree, const char *name);

/* Check the sorted drop-ins. Faults are those of the same name for the same units, and those that
 * no unit has claimed. */
void tree_check_drop_ins(const Tree *tree, StrList *ret_faults);
