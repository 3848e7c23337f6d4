/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* One shop (shop.h), for the tests of single deployments. */

#include <check.h>

#include "tests/sim/shop.h"

extern const FakeProgram crashes, hangs;
extern Shop shop;
extern Site *const site;
extern Ctl earlier; /* a command that is under way */
extern bool is_traced;
extern unsigned n_writes_left; /* for count_write() */
extern Ctl *victim;

#define EXPECT(code, ...) \
        ck_assert_msg(shop_run(&shop, __VA_ARGS__) == (code), "%.3000s", shop.output)
#define EXPECT_EARLIER(code) \
        ck_assert_msg(shop_finish(&shop, &earlier) == (code), "%.3000s", shop.output)
#define EXPECT_SAID(text) ck_assert_msg(strstr(shop.output, text), "%.3000s", shop.output)
#define EXPECT_TAGS(text) ck_assert_str_eq(tags(), text)

/* Start the shop with tag 1. End it with site_done(). */
void set_up(void);

/* The tags of web's processes, of the workers', and of a run of the timer's job: "22 22 2". Static. */
const char *tags(void);

/* Start the earlier command, and return once it has started a process of the part with that tag. */
void begin(const char *command, const char *argument, ShopPart part, unsigned tag);

/* The path of a file in the shop's folder, which is static; append to that file. */
const char *path_of(const char *name);
void append_to(const char *name, const char *lines);

/* For Ctl.on_request: the process becomes the `victim` when `n_writes_left` reaches 0. */
void count_write(Ctl *ctl, const char *method, const char *target, const char *body);

/* For Site.on_child: count_write() for each child of the leader. */
void count_writes(Site *unused, SiteChild *child, bool has_ended);

/* Deploy tag 2, which must fail, and kill its owner after that many writes. */
void fail_without_owner_after(unsigned n_writes);
