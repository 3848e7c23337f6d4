/* SPDX-License-Identifier: Apache-2.0 */

/* Check writes the place of every assertion that holds to a file, to report it after a crash, and reads
 * them all back. That took much of the time of long tests. The linker's --wrap sends those calls here. */

void __wrap__mark_point(const char *file, int line);

void __wrap__mark_point(const char *, int) {
}
