// SPDX-License-Identifier: Apache-2.0
// For `tests/lint/lint eslint`.

import js from "@eslint/js";
import { defineConfig, globalIgnores } from "eslint/config";
import globals from "globals";

export default defineConfig([
  globalIgnores(["fleetctl/ui/page.js"], "Files that are older than this check. Add none."),
  globalIgnores(["build*/"]),
  js.configs.recommended,
  {
    languageOptions: { globals: globals.browser },
    rules: {
      "eqeqeq": "error",
      "max-len": ["error", 160],
      "no-eval": "error",
      "no-var": "error",
      "prefer-const": "error",
      "semi": "error",
    },
  },
]);
