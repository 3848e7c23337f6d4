/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A file that only takes room, in the folder of the notes. A move must write its journal and its holds
 * on the source, and a full disk is a common reason for one. */

/* Make the file whole, if the disk has plenty of room. */
void reserve_keep(const char *directory);

/* Give a part of it back to the disk; only a part, since the units may take what is left. Returns false
 * if it is used up. */
bool reserve_spend(const char *directory);
