# SPDX-License-Identifier: Apache-2.0
"""Checks the Markdown pages against their sources. It needs no build."""

import re
import subprocess
import sys
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
PAGES = ["*.md", "docs/README.md", "docs/*/*.md", "lib/*/README.md", "tests/*.md", "tests/*/README.md"]
PRODUCT = ["agent", "api", "engine", "fleetctl", "fleetd", "lib", "machine", "programs"]


def prose(path):
    return re.sub(r"^```.*?^```$", "", path.read_text(encoding="utf-8"), flags=re.MULTILINE | re.DOTALL)


def anchors(path):
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in re.findall(r"^#+ (.*)", prose(path), re.MULTILINE)}


def product_strings():
    """Return the product's string literals, one per line. Adjacent ones are joined."""
    code = "\n".join(path.read_text(encoding="utf-8") for folder in PRODUCT for path in (TOP / folder).rglob("*.[ch]"))
    code = re.sub(r'"\s+"', "", re.sub(r"^\s*/\*.*?\*/", "", code, flags=re.MULTILINE | re.DOTALL))
    return "\n".join(re.findall(r'"(.*)"', code))


class Pages(unittest.TestCase):
    def test_the_reference_is_current(self):
        done = subprocess.run([sys.executable, TOP / "docs/man/to-markdown", "--check"], capture_output=True, text=True, check=False)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_every_link_leads_somewhere(self):
        broken = []
        for page in (page for pattern in PAGES for page in TOP.glob(pattern)):
            for name, anchor in re.findall(r"\]\(([\w./@-]*)(?:#([\w-]+))?\)", prose(page)):
                target = page.parent / name if name else page
                if not target.exists() or (anchor and anchor not in anchors(target)):
                    broken.append(f"{page.relative_to(TOP)}: {name}#{anchor}")
        self.assertEqual(broken, [])

    def test_the_index_lists_every_page(self):
        index = prose(TOP / "docs/README.md")
        names = [str(page.relative_to(TOP / "docs")) for page in (TOP / "docs").rglob("*.md")]
        self.assertEqual([name for name in names if f"({name})" not in index], ["README.md"])

    def test_the_packages_install_every_page(self):
        pages = set((TOP / "docs").rglob("*.md"))
        lists = {
            "deb": (TOP / "packaging/debian/fleet.docs").read_text(encoding="utf-8"),
            "rpm": " ".join(re.findall(r"^%doc (.*)", (TOP / "packaging/rpm/fleet.spec").read_text(encoding="utf-8"), re.MULTILINE)),
        }
        for package, patterns in lists.items():
            with self.subTest(package):
                listed = {path for pattern in patterns.split() for path in TOP.glob(pattern)}
                self.assertEqual({page for page in pages if page not in listed and page.parent not in listed}, set())

    def test_no_example_publishes_the_files_of_its_machine(self):
        """Python's web server serves its working directory, which is / for a service, and follows links."""
        paths = [*(page for pattern in PAGES for page in TOP.glob(pattern)), *(TOP / "units/examples").rglob("*.service")]
        services = [(path.name, text) for path in paths for text in re.findall(r"\[Service\]\n(?:.+\n)*", path.read_text(encoding="utf-8"))]
        servers = [(name, text) for name, text in services if "http.server" in text]
        self.assertIn("README.md", dict(servers))
        self.assertEqual([name for name, text in servers if "DynamicUser=yes" not in text or "--directory" not in text], [])

    def test_the_product_has_every_message_of_troubleshooting(self):
        tables = re.findall(r"^\| message \|.*?\n\n", prose(TOP / "docs/guides/troubleshooting.md"), re.MULTILINE | re.DOTALL)
        messages = re.findall(r"`(.+?)`", " ".join(re.findall(r"^\| (.*?) \|", "".join(tables), re.MULTILINE)))
        strings = product_strings()
        self.assertGreater(len(messages), 20)
        self.assertEqual([message for message in messages if not all(part.strip() in strings for part in message.split("..."))], [])


if __name__ == "__main__":
    unittest.main()
