# SPDX-License-Identifier: Apache-2.0
"""Runs each check on a tree with one planted violation, which it must report, and on the same tree without, where it must report none."""

import tempfile
from pathlib import Path

from source import Violation

SPEC = "Version: 1.2.0\n%changelog\n* A date - 1.2.0-1\n"

CLEAN = {
    "meson.build": "  version: '1.2.0',\n",
    "NEWS.md": "## 1.2.0\n## 1.1.0\n",
    "packaging/rpm/fleet.spec": SPEC,
    "tests/functional/test_a.py": "class A:\n    def test_a(self):\n        pass\n",
    "lib/base/a.h": "#pragma once\n\n/* Says what it promises. */\n[[nodiscard]] int a(void);\n[[nodiscard]] int a2(void);\n",
    "lib/loop/b.c": '#include "lib/base/a.h"\n\n#include <event2/event.h>\n\n[[nodiscard]] int a(void) {\n        return 0; /* time() */\n}\n',
}

MUTATIONS = 'MUTATIONS = [("a-b", "lib/loop/b.c", "return 0;", "return 1;", "lib/loop/b", "a promise")]\n'

FUNCTION_OF_71_LINES = "int f(void) {\n" + "        f();\n" * 68 + "        return 0;\n}\n"

# check, file, its text, part of the violation that the check must report
PLANTED = [
    ("layers", "lib/base/x.c", '#include "lib/loop/b.h"\n', "lib/base may not include"),
    ("layers", "agent/x.c", '#include "engine/plan.h"\n', "agent may not include"),
    ("layers", "fleetctl/x.c", '#include "lib/store/store.h"\n', "fleetctl may not include"),
    ("layers", "fleetctl/client/x.c", '#include "fleetctl/cli.h"\n', "fleetctl/client may not include"),
    ("layers", "agent/x.c", "#include <curl/curl.h>\n", "belongs to fleetctl/client"),
    ("layers", "lib/http/x.c", "#include <systemd/sd-bus.h>\n", "belongs to lib/host"),
    ("layers", "lib/base/x.c", '#include "a.h"\n', "not a path from the root"),
    ("layers", "fleetd/jobs/x.c", '#include "lib/pki/client.h"\n', "blocks, and fleetd/jobs runs in an event loop"),
    ("layers", "fleetd/x.c", '#include "programs/admin/join/setup.h"\n', "fleetd may not include"),
    ("layers", "helpers/x.c", "int x;\n", "is in no part"),
    ("banned", "lib/unit/x.c", "void f(char *a) {\n        strcpy(a, a);\n}\n", "calls strcpy()"),
    ("banned", "engine/x.c", "long f(void) {\n        return time(0);\n}\n", "calls time(); only"),
    ("size", "lib/unit/x.c", FUNCTION_OF_71_LINES.replace("f();\n", "f();\n", 1).replace("return", "f();\n        return"), "f() has 72 lines"),
    ("size", "lib/unit/x.c", "int x;\n" * 1001, "has 1001 lines"),
    ("size", "lib/unit/x.h", "int x;\n" * 501, "has 501 lines"),
    ("comments", "lib/unit/x.h", "int f(void);\n", "`int f(void);`"),
    ("comments", "lib/unit/x.h", "/* Says. */\nint f(void);\n\nint g(void);\n", "`int g(void);`"),
    ("comments", "lib/unit/x.h", "/* Says. */\nstruct S {\n        int a;\n\n        int b;\n};\n", "`int b;`"),
    ("comments", "lib/unit/x.h", "/* Says. */\nenum {\n        A,\n\n        B,\n};\n", "`B,`"),
    ("comments", "lib/unit/x.h", "#define LIMIT 5\n", "`#define LIMIT 5`"),
    ("comments", "lib/unit/x.h", "/* Far. */\n\ntypedef int (*Fn)(int);\n", "`typedef int (*Fn)(int);`"),
    ("width", "lib/unit/x.c", f"/* {'x' * 99} */\n", "x.c:1: has a comment beyond column 104"),
    ("width", "lib/unit/x.h", f"/* Says.\n * {'x' * 102}\n */\n", "x.h:2: has a comment beyond"),
    ("width", "lib/unit/x.c", f"int x; // {'x' * 95}\n", "x.c:1: has a comment beyond"),
    *(("conditionals", "lib/unit/x.c", f"int f(void) {{\n        {statement};\n}}\n", "x.c:2: nests conditional") for statement in [
        "return a ? b : c ? d : e",
        "return a ? b ? c : d : e",
        "return (a ? b : c) ? d : e",
        "return (a ? b : c) == d\n ? e : f",
        "return (a ? b : c) <= d ? e : f",
        "x = a ? g(1, b ? c : d) : e",
        "x = a ? (T){ .t = b ? c : d } : e",
        "x = a ? b : c ?: d",
        "x = a ?: g(b ? c : d)",
        "g(1, t[a ? b : c] ?: d)",
    ]),
    ("conditionals", "lib/unit/x.h", "#define F(a) \\\n        (a ? 1 : b ? 2 : 3)\n", "x.h:2: nests conditional"),
    ("results", "lib/unit/x.h", "/* Says. */\nint f(void);\n", "x.h:2: f() lacks"),
    ("names", "tests/unit/x.c", "START_TEST(test_a) {\n}\n", "has a test_a, too"),
    ("compatibility", "tests/compatibility.md", "| rule | here | test |\n|---|---|---|\n| 1.1 x | as it was | |\n", "has 3 cells"),
    ("compatibility", "tests/compatibility.md", "| 1.1 x | as it was | by hand |\n", "names no test"),
    ("compatibility", "tests/compatibility.md", "| 1.1 x | as it was | `test_that_is_not_there` |\n", "there is no test test_that_is_not_there"),
    ("compatibility", "tests/compatibility.md", "| 1.1 x | as it was | `unit/test-x.test_x` |\n", "there is no test unit/test-x.test_x"),
    ("compatibility", "tests/reliability.md", "| a fault | | | | `test_x` |\n", "has 5 cells"),
    ("compatibility", "tests/reliability.md", "| a fault | | | nothing stops | by hand |\n", "names no test"),
    ("mutations", "tests/mutations/loop.py", MUTATIONS.replace("return 0", "return 2"), "its text occurs 0 times in lib/loop/b.c"),
    ("mutations", "tests/mutations/loop.py", MUTATIONS.replace("return 0;", " "), "not once"),
    ("mutations", "tests/mutations/loop.py", MUTATIONS.replace("b.c", "c.c"), "there is no lib/loop/c.c"),
    ("mutations", "tests/mutations/loop.py", MUTATIONS.replace("loop/b\"", "loop/c\""), "there is no lib/loop/c.c"),
    ("mutations", "tests/mutations/loop.py", MUTATIONS + MUTATIONS, "another mutation has this name"),
    ("mutations", "tests/mutations/loop.py", MUTATIONS.replace('"a promise"', ""), "a row has 6 cells"),
    ("mutations", "tests/mutations/base.py", MUTATIONS, "belongs to tests/mutations/loop.py"),
    ("version", "NEWS.md", "## Unreleased\n## 1.2.0\n", "NEWS.md:1: has Unreleased"),
    ("version", "packaging/rpm/fleet.spec", SPEC.replace(": 1.2", ": 1.1"), "spec:1: has 1.1.0"),
    ("version", "packaging/rpm/fleet.spec", SPEC.replace("- 1.2", "- 1.1"), "spec:3: has 1.1.0"),
    ("format", "lib/unit/x.c", "int  x;\n", "clang-format"),
    ("flake8", "tests/functional/x.py", "import os\n", "F401"),
    ("flake8", "scripts/x", "#!/usr/bin/env python3\nimport os\n", "F401"),
    ("flake8", "tests/lint/run", "#!/usr/bin/python3\nimport os\n", "F401"),
    ("flake8", "tests/functional/x.py", f"X = '{'x' * 155}'\n", "E501"),
    ("mypy", "scripts/x-y", "#!/usr/bin/python3\ndef f(a):\n    return a\n", "no-untyped-def"),
    ("mypy", "docs/x.py", "X: int = 'a'\n", "Incompatible types"),
    ("eslint", "fleetctl/ui/x.js", "nowhere();\n", "fleetctl/ui/x.js:1: 'nowhere' is not defined"),
]

# code that a check must accept
INNOCENT = [
    ("banned", "lib/base/env.c", "long f(void) {\n        return time(0);\n}\n"),
    ("banned", "lib/unit/x.c", 'const char *f(void) {\n        return "strcpy(a, b)";\n}\n'),
    ("banned", "lib/unit/x.c", "long f(T *t) {\n        return t->time(t) + my_time(0);\n}\n"),
    ("size", "lib/unit/x.c", FUNCTION_OF_71_LINES.replace("        f();\n", "", 1)),
    ("layers", "tests/unit/x.c", "#include <nghttp2/nghttp2.h>\n"),
    ("comments", "lib/unit/x.h", "typedef struct S S;\nstruct T;\n\n/* Says. */\nS *s_free(S *s);\nDEFINE_CLEANUP(S, s_free)\n"),
    ("comments", "lib/unit/x.h", "/* Says. */\nstruct S {\n        int a;\n\n        int b; /* says */\n};\n"),
    ("comments", "lib/unit/x.h", "/* Says. */\nenum {\n        _A_OK,\n\n        A, /* says */\n\n        _A_MAX,\n};\n"),
    ("comments", "lib/unit/x.h", "typedef enum A {\n        A, /* says */\n\n        B, /* says */\n} A;\n"),
    ("comments", "lib/unit/x.h", "/* Says. */\nstatic inline int f(void) {\n        return 0;\n}\n"),
    ("width", "lib/unit/x.c", f"/* {'x' * 98} */\n"),
    ("width", "lib/unit/x.c", f"/* Says. */ char x[] = \"/* {'x' * 104} */\";\n"),
    ("width", "tests/unit/x.c", f"/* {'x' * 99} */\n"),
    *(("conditionals", "lib/unit/x.c", f"int f(void) {{\n        {statement};\n}}\n") for statement in [
        "return a() ?: b(x ?: y) ?: c()",
        "g(a ? b : c, d ? e : f)",
        "x = (a ? b : c) + (d ? e : f)",
        "x = a ? b : c;\n        y = d ? e : f",
        "x[a ? b : c] = d ? e : f",
        "T t = { .a = a ? b : c, .d = d ?: e }",
        "if (a ? b : c)\n                return d ? e : f",
        "if (a) {\n                x = a ? b : c;\n        }\n        return d ? e : f",
        "return a ? \"b ? c : d\" : '?' /* e ? f : g */",
    ]),
    ("conditionals", "lib/unit/x.h", "#define A (a ? b : c)\n#define D d ? e : f\n"),
    ("conditionals", "tests/unit/x.c", "int x = a ? b : c ? d : e;\n"),
    ("mutations", "tests/mutations/loop.py", MUTATIONS),
    ("flake8", "tests/functional/harness.py", "import os\n"),
    ("flake8", "scripts/x", "#!/bin/sh\nexec python3 x.py\n"),
    ("flake8", "tests/functional/x.py", f"X = '{'x' * 154}'\n"),
    ("mypy", "scripts/x-y", "#!/usr/bin/python3\ndef f(a: int) -> int:\n    return a\n"),
    ("mypy", "tests/functional/x.py", "def f(a):\n    return a\n"),
    ("eslint", "fleetctl/ui/x.js", "document.title ??= `${document.body?.id}`;\n"),
    ("eslint", "fleetctl/ui/page.js", "nowhere();\n"),
]


def circle_of(n):
    return {f"agent/x{i}.c": f"void f{i}(void) {{\n        f{(i + 1) % n}();\n}}\n" for i in range(n)}


def run(checks, law):
    """Return failures, as violations in this file."""
    wrong = []

    def expect(name, files, said, must_say):
        if name not in checks:
            return
        with tempfile.TemporaryDirectory() as root:
            for path, text in files.items():
                (Path(root) / path).parent.mkdir(parents=True, exist_ok=True)
                (Path(root) / path).write_text(text, encoding="utf-8")
            found = [str(violation) for violation in checks[name](root, law)]
        if must_say and not any(said in line for line in found):
            wrong.append(Violation("tests/lint/selftest.py", 1, f"{name} did not notice what should give {said!r}: {found}"))
        if not must_say and found:
            wrong.append(Violation("tests/lint/selftest.py", 1, f"{name} complains without cause: {found}"))

    for name in checks:
        expect(name, CLEAN, "", must_say=False)
    for name, path, text, said in PLANTED:
        expect(name, {**CLEAN, path: text}, said, must_say=True)
    expect("size", {f"agent/x{i}.c": "" for i in range(31)}, "has 31 C files", must_say=True)
    expect("circles", circle_of(6), "6 files call one another", must_say=True)
    expect("circles", circle_of(5), "", must_say=False)
    for name, path, text in INNOCENT:
        expect(name, {**CLEAN, path: text}, "", must_say=False)
    return wrong
