/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The API's description in OpenAPI 3.0, as JSON. The build makes it with generate.c. */
extern const char openapi_document[];
