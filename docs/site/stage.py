"""Collects the site's pages for mdBook, and writes SUMMARY.md and llms.txt. `.ci/site` runs it.

The tables in docs/README.md are the only list of chapters. Pages keep their paths in the
repository, so the same relative links work in both places.
"""

import argparse
import os
import re
import shutil
import sys
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[2]
README = ROOT / "README.md"
CONTENTS = ROOT / "docs/README.md"
SOURCE_URL = os.environ.get("AKT_SOURCE_URL", ROOT.as_uri())
SITE_URL = os.environ.get("AKT_SITE_URL", ".")

ROW = re.compile(r"\| \[(?P<title>.+?)\]\((?P<path>.+?\.md)\) \| (?P<topics>.+) \|")
# Code is matched too, so that nothing inside it is taken for a link.
CODE_OR_LINK = re.compile(r"```.*?```|`[^`]*`|\]\((?P<path>[^):#]+)(?=[#)])", re.DOTALL)

API_PAGE = """# API reference

- [`akt`](api/akt/index.html), with all features
- [`akt-mongodb`](api/akt_mongodb/index.html)
"""


class Page(NamedTuple):
    title: str
    path: Path
    topics: str


def read_parts() -> dict[str, list[Page]]:
    parts: dict[str, list[Page]] = {}
    pages: list[Page] = []
    for line in CONTENTS.read_text("utf-8").splitlines():
        if line.startswith("## "):
            pages = parts.setdefault(line.removeprefix("## "), [])
        elif row := ROW.fullmatch(line):
            path = (CONTENTS.parent / row["path"]).resolve()
            pages.append(Page(row["title"], path, plain_text(row["topics"])))
    return parts


def plain_text(markdown: str) -> str:
    return re.sub(r"\[(.+?)\]\(.+?\)", r"\1", " ".join(markdown.split()))


def site_path(path: Path) -> Path:
    """mdBook renders a README as index.html, but does not adjust the links to it."""
    relative = path.relative_to(ROOT)
    return relative.with_name("index.md") if path.name == "README.md" else relative


def rewrite_links(page: Path, published: set[Path]) -> str:
    def rewrite(match: re.Match[str]) -> str:
        if match["path"] is None:
            return match[0]
        target = (page.parent / match["path"]).resolve()
        if not target.exists():
            sys.exit(f"{page}: the link to {match['path']} is broken")
        if target in published:
            return f"]({os.path.relpath(site_path(target), site_path(page).parent)}"
        return f"]({SOURCE_URL}/{target.relative_to(ROOT)}"

    return CODE_OR_LINK.sub(rewrite, page.read_text("utf-8"))


def summary(parts: dict[str, list[Page]], has_api: bool) -> str:
    lines = ["# Summary", "", f"[Introduction]({site_path(README)})", f"[Contents]({site_path(CONTENTS)})"]
    if has_api:
        lines.append("[API reference](api-reference.md)")
    for part, pages in parts.items():
        lines += ["", f"# {part}", ""]
        lines += [f"- [{page.title}]({site_path(page.path)})" for page in pages]
    return "\n".join(lines) + "\n"


def llms_txt(parts: dict[str, list[Page]]) -> str:
    title, introduction = README.read_text("utf-8").split("\n\n")[:2]
    lines = [title, "", f"> {plain_text(introduction)}"]
    for part, pages in parts.items():
        lines += ["", f"## {part}", ""]
        lines += [f"- [{page.title}]({SITE_URL}/{site_path(page.path)}): {page.topics}" for page in pages]
    return "\n".join(lines) + "\n"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("output", type=Path)
    parser.add_argument("--api", action="store_true", help="link to the API reference")
    options = parser.parse_args()

    parts = read_parts()
    published = {README, CONTENTS, *ROOT.glob("docs/images/*")}
    published.update(page.path for pages in parts.values() for page in pages)
    if unlisted := set(ROOT.glob("docs/**/*.md")) - published:
        sys.exit(f"{min(unlisted)}: add this chapter to a table in docs/README.md")

    for path in published:
        copy = options.output / site_path(path)
        copy.parent.mkdir(parents=True, exist_ok=True)
        if path.suffix == ".md":
            copy.write_text(rewrite_links(path, published), "utf-8")
        else:
            shutil.copy(path, copy)
    (options.output / "SUMMARY.md").write_text(summary(parts, options.api), "utf-8")
    (options.output / "llms.txt").write_text(llms_txt(parts), "utf-8")
    if options.api:
        (options.output / "api-reference.md").write_text(API_PAGE, "utf-8")


if __name__ == "__main__":
    main()
