/* SPDX-License-Identifier: Apache-2.0 */

/* Makes a fleetd that is not installed load its modules from the build folder. The linker sends its
 * calls of dlopen() here. */

#include <string.h>

void *__real_dlopen(const char *path, int flags);
void *__wrap_dlopen(const char *path, int flags);

void *__wrap_dlopen(const char *path, int flags) {
        return __real_dlopen(strstr(path, "fleet-tls.so") ? TLS_MODULE : SQLITE_MODULE, flags);
}
