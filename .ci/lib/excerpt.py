"""Writes the part of a test binary that one file needs: `excerpt.py FILE FOLDER`.

The excerpt has the binary's module tree, without the modules that the file does not reach through a
path. So the tests keep their names and their imports. `tests/one.rs` includes `FOLDER/root.rs`.
The script prints the prefix of the file's test names.
"""

import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path

# `mod name;` with its attributes, of which `#[path]` is the last.
DECLARATION = re.compile(
    r'^(?P<attributes>(?:(?:#\[(?!path)|///).*\n)*)(?:#\[path = "(?P<path>.*)"\]\n)?'
    r"(?P<item>(?:pub(?:\(\w+\))? )?mod (?P<name>\w+);)",
    re.MULTILINE,
)
INNER_ATTRIBUTE = re.compile(r"^(?://!.*|#!\[(?s:.*?)\]$)", re.MULTILINE)
INCLUDE = re.compile(r'(include_(?:str|bytes)!\()"')
COMMENT = re.compile(r"^\s*//.*", re.MULTILINE)
# The tokens of paths and of the groups in `use` items, and any other token.
TOKEN = re.compile(r"\w+|::|\S")


@dataclass(eq=False)
class Module:
    file: Path
    names: tuple[str, ...] = ()
    parent: Module | None = None
    children: dict[str, Module] = field(default_factory=dict)

    def ancestry(self) -> Iterator[Module]:
        yield self
        if self.parent:
            yield from self.parent.ancestry()

    def subtree(self) -> Iterator[Module]:
        yield self
        for child in self.children.values():
            yield from child.subtree()


def load_children(module: Module) -> Module:
    folder = module.file.parent
    for found in DECLARATION.finditer(module.file.read_text()):
        name = found["name"]
        file = folder / (found["path"] or f"{name}.rs")
        if not file.exists():
            file = folder / name / "mod.rs"
        module.children[name] = load_children(Module(file.resolve(), (*module.names, name), module))
    return module


def paths_in(source: str) -> Iterator[tuple[str, ...]]:
    """Yields each path that has a `::`, and its prefixes. `a::{b, c}` has the paths `a::b` and `a::c`."""
    groups: list[tuple[str, ...]] = []
    path: tuple[str, ...] = ()
    previous = ""
    for token in TOKEN.findall(COMMENT.sub("", source)):
        if token == "{" and previous == "::":
            groups.append(path)
        elif token == "}" and groups:
            groups.pop()
        elif token == "::" and path:
            yield path
        elif token.isidentifier():
            prefix = path if previous == "::" else groups[-1] if groups else ()
            path = (*prefix, token)
            if prefix:
                yield path
        previous = token


def modules_named_by(module: Module, root: Module) -> Iterator[Module]:
    """Yields the modules that a file may name. A relative path may start in any enclosing module."""
    for path in paths_in(module.file.read_text()):
        starts = [root] if path[0] == "crate" else module.ancestry()
        for current in starts:
            for name in (name for name in path if name not in ("crate", "self", "super")):
                if name not in current.children:
                    break
                current = current.children[name]
                yield current


def modules_needed_by(selected: Module, root: Module) -> set[Module]:
    needed: set[Module] = set()
    waiting = [*selected.subtree(), *selected.ancestry()]
    while waiting:
        module = waiting.pop()
        if module not in needed:
            needed.add(module)
            waiting.extend(modules_named_by(module, root))
    return needed


def write_excerpt(module: Module, needed: set[Module], folder: Path) -> Path:
    """Returns the file to compile for a module. Only a file that declares modules is copied."""
    if module.parent and not module.children:
        return module.file

    def blank(text: str) -> str:
        # The copy keeps the line numbers of the original.
        return "\n" * text.count("\n")

    def declare(found: re.Match[str]) -> str:
        child = module.children[found["name"]]
        if child not in needed:
            return blank(found[0])
        path = write_excerpt(child, needed, folder)
        return f'{found["attributes"]}#[path = "{path}"]{"\n" if found["path"] else " "}{found["item"]}'

    text = DECLARATION.sub(declare, module.file.read_text())
    text = INCLUDE.sub(lambda found: f'{found[1]}"{module.file.parent}/', text)
    if not module.parent:
        # An included file cannot have them.
        text = INNER_ATTRIBUTE.sub(lambda found: blank(found[0]), text)
    copy = folder.joinpath(*module.names, "mod.rs" if module.parent else "root.rs")
    # Cargo would rebuild the tests after any write.
    if not copy.exists() or copy.read_text() != text:
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(text)
    return copy


def main(file: Path, folder: Path) -> None:
    candidates = {file, file / "mod.rs", file / "main.rs"}
    for main_file in sorted(Path("tests").glob("**/main.rs")):
        root = load_children(Module(main_file.resolve()))
        for module in root.subtree():
            if module.file in candidates:
                write_excerpt(root, modules_needed_by(module, root), folder)
                print("".join(f"{name}::" for name in module.names))
                return
    sys.exit(f"no test binary has {file} as a module")


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), Path(sys.argv[2]))
