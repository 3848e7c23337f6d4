/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads single files and folders. Together with tree.h, this is all that touches the disk here. */

#include "fleetctl/folder/drop-ins.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/model/record/updates/variables.h"
#include "lib/unit/unit-file.h"

enum {
        _SOURCE_E_OK,
        SOURCE_E_NO_FILE, /* the file or folder does not exist */

        SOURCE_MAX_ENTRIES = 100000, /* of one folder */
        SOURCE_MAX_MIB = 32,         /* of unit files, and of drop-ins, that are read together */
};

/* Read and parse the unit file at `path`. Returns 0, SOURCE_E_NO_FILE if there is nothing at `path`
 * or only a directory, or another negative errno with the cause; for a parse error this
 * includes the line number. `variables` may be NULL, here and below. */
[[nodiscard]] int source_read_unit(const char *path, const Variables *variables,
                                   UnitFile **ret_file, Diag *diag);

/* Append the names in the folder at `path` to `ret_names`, sorted, without hidden ones. Returns 0,
 * SOURCE_E_NO_FILE, or another negative errno with the cause. */
[[nodiscard]] int source_list(const char *path, StrList *ret_names, Diag *diag);

/* Add the drop-ins in the folder at `path`, and append their faults to `ret_faults`. Returns 0, even if
 * there is no such folder, or -E2BIG after adding the fault that a limit was reached. */
[[nodiscard]] int source_read_drop_ins(const char *path, const char *owner,
                                       const Variables *variables, DropIns *ret_drop_ins,
                                       StrList *ret_faults);

/* Append the fault "more than LIMIT WHAT". Returns -E2BIG. */
[[nodiscard]] int source_reach_limit(const char *path, int limit, const char *what,
                                     StrList *ret_faults);

/* Return "FOLDER/NAME", or just the name if the folder is ".". The caller frees it. */
char *source_join(const char *folder, const char *name);

/* --- checkout.c: recognises the placeholders that an incomplete git checkout has for files and
 * folders: pointers of Git LFS, symbolic links as text (core.symlinks=false), and the empty folders of
 * submodules. If they were applied, they would replace the content of units, or have units pruned.
 *
 * `text` is the content of the file at `path`, with a NUL after its `n_bytes`. The checks return 0, or
 * -EBADMSG with a message that names the kind of placeholder, and says how to get the real file. */

/* Check that a file whose content is needed is not a placeholder. */
[[nodiscard]] int checkout_check_file(const char *path, const char *text, size_t n_bytes,
                                      Diag *diag);

/* Is the text a placeholder for what could be a unit file of the type that `path` has? */
bool checkout_stands_for_unit(const char *path, const char *text, size_t n_bytes);

/* Check that a file whose name makes fleet ignore it is not a placeholder for a folder to read. */
[[nodiscard]] int checkout_check_other(const char *path, bool is_named_like_drop_ins, Diag *diag);

/* Check that an empty folder is not a submodule that has yet to be checked out. */
[[nodiscard]] int checkout_check_empty(const char *path, Diag *diag);

/* Return the commit of the git checkout that contains this folder, followed by "-dirty" if the
 * folder differs from the commit. The caller frees the result. Returns NULL if there is no
 * checkout, or git fails. */
char *checkout_commit(const char *folder);

/* --- beside.c: reads one unit file with the drop-ins beside it, such as "web.service.d/". */

/* Read the unit `name` from the file at `path`, which is its own or its template's. Instances= is
 * taken out. Returns as source_read_unit(). */
[[nodiscard]] int beside_read_unit(const char *path, const char *name, UnitFile **ret_file,
                                   Diag *diag);

/* Apply the drop-ins in NAME.d/ beside `path` to a copy of `file`, which may come from elsewhere.
 * `ret_file` is that copy, or NULL if the drop-ins add nothing that `file` lacks. Returns 0, or
 * -EBADMSG with what is wrong with them. */
[[nodiscard]] int beside_add_own(const char *path, const char *name, const UnitFile *file,
                                 UnitFile **ret_file, Diag *diag);

/* Call this if there is no unit file at `path`. Returns -EOPNOTSUPP with a message if the user meant an
 * unsupported Quadlet file, as when "shop.kube" was completed to "shop.kube.service". Otherwise returns
 * 0. */
[[nodiscard]] int beside_check_supported(const char *path, Diag *diag);
