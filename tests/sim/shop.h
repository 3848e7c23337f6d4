/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* An application for the tests of deployments: the set "shop", whose containers have the deployable
 * variable TAG, and their processes as the machines see them. A tag is a number. */

#include "tests/sim/site.h"

enum {
        SHOP_TAGS = 10,     /* tags are from 1 to below this */
        SHOP_INSTANCES = 2, /* of web and of worker, in the folder */
        SHOP_INSTANCES_MAX = 5,
        SHOP_MIGRATION_TIMEOUT_S = 60,
};

typedef enum ShopPart {
        SHOP_WEB,     /* instances with a health check and the secret "key" */
        SHOP_WORKER,  /* instances with that secret */
        SHOP_MIGRATE, /* a job, which all others wait for */
        SHOP_REPORT,  /* the job of a timer */
        _SHOP_PART_MAX,
} ShopPart;

/* One way to set the application up. */
typedef struct ShopStyle {
        const char *name;
        const char *order;     /* lines by which a unit waits for the migration */
        const char *web_lines; /* more of them for web's [X-Fleet] */
        bool is_strict;        /* the migration refuses a schema that is newer than its tag */
        size_t leader;         /* the machine that leads at first */
} ShopStyle;

typedef struct Shop {
        Site site;
        const ShopStyle *style;
        /* The tag of each process that is starting or up, or 0. A job has only the instance 0. */
        unsigned running[_SHOP_PART_MAX][SHOP_INSTANCES_MAX][SITE_MACHINES];
        unsigned n_begun[_SHOP_PART_MAX][SHOP_TAGS]; /* the test may reset these */
        bool has_migrated[SHOP_TAGS];
        unsigned schema;    /* the highest of those tags */
        unsigned early_tag; /* of a process that began before its migration had succeeded, or 0 */
        char output[16 * 1024]; /* of the last shop_finish() */
} Shop;

/* The names of the parts, as in those of their units. */
extern const char *const shop_parts[_SHOP_PART_MAX];

/* Make the cluster, set the secret to 1, and apply the folder with TAG=1. site_done() frees it. */
void shop_init(Shop *shop, const ShopStyle *style, bool is_traced);

/* What a part does in a build. The test may change it. */
FakeProgram *shop_program(Shop *shop, ShopPart part, unsigned tag);

/* Make all builds work, and all images available. A strict migration stays strict. */
void shop_repair(Shop *shop);

/* Let the pulls of this image fail, which is static and written as "web:3". */
void shop_lose_image(Shop *shop, const char *image);

/* Wait for a fleetctl that site_start() has started, and free it. Returns its exit code. */
int shop_finish(Shop *shop, Ctl *ctl);

/* Run fleetctl, or `fleetctl secret set`. Return the exit code. */
int shop_run(Shop *shop, const char *format, ...) __attribute__((format(printf, 2, 3)));
int shop_set_secret(Shop *shop, unsigned value);

/* A machine on which a process of the part has this tag, or 0. */
size_t shop_find(const Shop *shop, ShopPart part, unsigned tag);

/* The value of the secret that an instance was started with on a machine; 0 if it is not active. */
unsigned shop_secret(const Shop *shop, ShopPart part, unsigned instance, size_t machine);
