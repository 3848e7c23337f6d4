/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/memory.h"

#include <inttypes.h>
#include <stdio.h>

enum { KIBI = 1024 };

static const char digits[] = "0123456789";

/* Reads "12" or "1.5", whatever the locale. Returns what follows, or NULL. */
static const char *read_decimal(const char *text, double *ret_number) {
        double number = 0, divisor = 1;

        if (strspn(text, digits) == 0)
                return NULL;
        for (size_t n = strspn(text, digits); n > 0; n--)
                number = 10 * number + (*text++ - '0');
        for (size_t n = *text == '.' ? strspn(++text, digits) : 0; n > 0; n--) {
                number = 10 * number + (*text++ - '0');
                divisor *= 10;
        }
        *ret_number = number / divisor;
        return text;
}

int memory_parse(const char *text, uint32_t *ret_mib) {
        static const char suffixes[] = "BKMGT";
        const char *suffix;
        double number, mib;

        text = read_decimal(text, &number);
        if (!text)
                return -EINVAL;
        text += strspn(text, " ");
        suffix = *text ? strchr(suffixes, *text++) : suffixes;
        if (!suffix || *text)
                return -EINVAL;

        for (; suffix > suffixes; suffix--)
                number *= KIBI;
        mib = number / KIBI / KIBI;
        /* Also refuses NaN, which results from a number with hundreds of digits. */
        if (!(mib <= MEMORY_MAX_MIB))
                return -EINVAL;
        *ret_mib = (uint32_t)mib + ((uint32_t)mib < mib);
        return 0;
}

const char *memory_format(uint64_t mib, char text[MEMORY_TEXT_BYTES]) {
        bool is_gib = mib > 0 && mib % KIBI == 0;

        (void)snprintf(text, MEMORY_TEXT_BYTES, "%" PRIu64 "%c", is_gib ? mib / KIBI : mib,
                       is_gib ? 'G' : 'M');
        return text;
}

bool memory_is_hint(const UnitOption *option) {
        return streq(option->section, "Service") &&
               STREQ_ANY(option->name, "MemoryMin", "MemoryLow");
}

static uint32_t service_mib(const UnitFile *file, const char *name) {
        const char *value = unit_file_get_last(file, "Service", name);
        uint32_t mib;

        return value && memory_parse(value, &mib) == 0 ? mib : 0;
}

uint32_t memory_hint_mib(const UnitFile *file) {
        uint32_t min_mib = service_mib(file, "MemoryMin"), low_mib = service_mib(file, "MemoryLow");

        return min_mib > low_mib ? min_mib : low_mib;
}

int memory_check(const UnitFile *file, Diag *diag) {
        const char *value = unit_file_get_last(file, "X-Fleet", "Memory");
        uint32_t mib;

        /* Refuse a bare number except 0: it means bytes, but the metadata `memory` suggests MiB. */
        if (!value || (memory_parse(value, &mib) == 0 &&
                       (mib == 0 || !strchr(digits, value[strlen(value) - 1]))))
                return 0;
        return diag_set(diag, -EINVAL, "Memory=: give a size with K, M, G or T, as in Memory=512M");
}
