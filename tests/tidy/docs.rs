//! Checks that required documents exist, links resolve, the manual's examples are compiled, and the
//! README matches the `hello` example.

use crate::tutorial;
use crate::workspace::{File, Violation, Workspace};

/// The required documents.
const PAPERS: [&str; 9] = [
    "README.md",
    "ARCHITECTURE.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "LICENSE-APACHE",
    "LICENSE-MIT",
    "deny.toml",
    "rust-toolchain.toml",
    ".ci/run",
];

/// Commands that must work on a fresh machine with only Rust installed.
const COMMANDS: [&str; 2] = ["cargo run", "cargo test"];

/// The file that turns the chapters of the manual into doctests.
const CHAPTERS: &str = "tests/src/manual.rs";

/// Checks that every required document exists and is not empty.
fn papers_exist(workspace: &Workspace) -> Vec<Violation> {
    let missing = PAPERS.iter().filter(|path| {
        workspace
            .get(path)
            .is_none_or(|file| file.text.trim().is_empty())
    });
    missing
        .map(|path| Violation::of(path, "is missing or empty"))
        .collect()
}

/// Checks that the README has each command on its own line.
fn commands_are_given(workspace: &Workspace) -> Vec<Violation> {
    let readme = workspace.get("README.md").map_or("", |file| &file.text);
    let missing = COMMANDS
        .iter()
        .filter(|command| !readme.lines().any(|line| line == **command));
    missing
        .map(|command| {
            Violation::of(
                "README.md",
                format!("does not give the command `{command}`"),
            )
        })
        .collect()
}

/// Checks that the README contains the `hello` example, without its header and lint attributes.
fn the_program_is_the_example(workspace: &Workspace) -> Vec<Violation> {
    let hello = ["examples/local/hello.rs", "examples/hello/main.rs"]
        .into_iter()
        .find_map(|path| workspace.get(path));
    let Some(hello) = hello else {
        return vec![Violation::of(
            "examples/local/hello.rs",
            "the program of the README is missing",
        )];
    };
    let is_header =
        |line: &&str| line.starts_with("//!") || line.starts_with("#![") || line.trim().is_empty();
    let program: Vec<_> = hello.text.lines().skip_while(is_header).collect();
    let readme = workspace.get("README.md").map_or("", |file| &file.text);
    let shown = readme
        .split("```rust\n")
        .nth(1)
        .and_then(|rest| rest.split("```").next());
    let shown: Vec<_> = shown.unwrap_or_default().lines().collect();
    let differs = (0..program.len().max(shown.len())).find(|i| program.get(*i) != shown.get(*i));
    differs
        .map(|line| {
            let text = format!(
                "line {} of its program is not that of {}: copy the example",
                line + 1,
                hello.path
            );
            Violation::of("README.md", text)
        })
        .into_iter()
        .collect()
}

/// Checks that each chapter with a Rust example is compiled. The tutorial is compiled as an example.
fn examples_are_compiled(workspace: &Workspace) -> Vec<Violation> {
    let list = workspace.get(CHAPTERS).map_or("", |file| &file.text);
    let is_listed = |file: &File| {
        let attribute = format!("#[doc = include_str!(\"../../{}\")]", file.path);
        list.lines().any(|line| line == attribute)
    };
    documents(workspace)
        .filter(|file| !file.path.starts_with(tutorial::CHAPTERS))
        .filter(|file| file.path.starts_with("docs/") && has_rust_example(file) && !is_listed(file))
        .map(|file| {
            file.whole(format!(
                "its examples are not compiled: add it to {CHAPTERS}"
            ))
        })
        .collect()
}

/// rustdoc also takes a code block without a language for Rust.
fn has_rust_example(file: &File) -> bool {
    let lines = file.text.lines();
    let fences = lines.filter_map(|line| line.trim_start().strip_prefix("```"));
    fences
        .step_by(2)
        .any(|language| language.is_empty() || language.starts_with("rust"))
}

/// Checks that relative links point to files or directories in the repository.
fn links_lead_somewhere(workspace: &Workspace) -> Vec<Violation> {
    let mut found = Vec::new();
    for file in documents(workspace) {
        for (at, target) in links(file) {
            let target = target.split('#').next().unwrap_or_default();
            let elsewhere =
                target.is_empty() || target.contains("://") || target.starts_with("mailto:");
            let path = resolve(&file.path, target);
            let there = workspace
                .files
                .iter()
                .any(|file| file.path == path || file.path.starts_with(&format!("{path}/")));
            if !elsewhere && !there && !workspace.binaries.contains(&path.as_str().into()) {
                found.push(file.at(
                    at,
                    format!("the link leads to `{path}`, which does not exist"),
                ));
            }
        }
    }
    found
}

fn documents(workspace: &Workspace) -> impl Iterator<Item = &File> {
    let files = workspace.files.iter();
    files.filter(|file| file.path.ends_with(".md"))
}

/// Returns each `[text](target)` target outside code, with the offset of its `](`.
fn links(file: &File) -> Vec<(usize, &str)> {
    let mut found = Vec::new();
    let mut fenced = false;
    let mut at = 0;
    for line in file.text.split_inclusive('\n') {
        fenced ^= line.starts_with("```");
        if !fenced {
            for (from, _) in line.match_indices("](") {
                let target = line.get(from + 2..).and_then(|rest| rest.split(')').next());
                found.extend(target.map(|target| (at + from, target)));
            }
        }
        at += line.len();
    }
    found
}

/// Resolves a link to a path relative to the repository root.
fn resolve(from: &str, target: &str) -> String {
    let mut parts: Vec<&str> = from.split('/').collect();
    parts.pop();
    for part in target.split('/') {
        match part {
            "" | "." => {}
            ".." => drop(parts.pop()),
            part => parts.push(part),
        }
    }
    parts.join("/")
}

#[cfg(test)]
mod tests {
    use super::{
        commands_are_given, examples_are_compiled, links_lead_somewhere, papers_exist,
        the_program_is_the_example,
    };
    use crate::planted::planted;
    use crate::workspace::holds;

    #[test]
    fn required_documents_exist() {
        holds(papers_exist);
    }

    #[test]
    fn the_readme_gives_the_commands() {
        holds(commands_are_given);
    }

    #[test]
    fn the_readme_shows_the_example() {
        holds(the_program_is_the_example);
    }

    #[test]
    fn every_link_resolves() {
        holds(links_lead_somewhere);
    }

    #[test]
    fn every_chapter_with_an_example_is_compiled() {
        holds(examples_are_compiled);
    }

    #[test]
    fn a_chapter_that_is_not_compiled_is_found() {
        let list = "#[doc = include_str!(\"../../docs/listed.md\")]\n\
                    // #[doc = include_str!(\"../../docs/no_run.md\")]\n";
        let tree = planted([
            (super::CHAPTERS, list),
            ("docs/bare.md", "```sh\nls\n```\n\n  ```\n  f();\n  ```\n"),
            ("docs/listed.md", "```rust\nf();\n```\n"),
            ("docs/no_run.md", "```rust,no_run\nf();\n```\n"),
            ("docs/shell.md", "```sh\nls\n```\n"),
        ]);
        tree.breaks(
            examples_are_compiled,
            [
                ("docs/bare.md:", "not compiled"),
                ("docs/no_run.md:", "not compiled"),
            ],
        );
    }

    #[test]
    fn missing_document_is_found() {
        let tree = planted([("README.md", "x\n"), ("CHANGELOG.md", " \n")]);
        let found = tree.found(papers_exist);
        assert_eq!(found.len(), super::PAPERS.len() - 1);
        assert!(
            found.iter().any(|line| line.starts_with("CHANGELOG.md:")),
            "{found:?}"
        );
    }

    #[test]
    fn a_missing_command_is_found() {
        let readme = format!(
            "```sh\n{}\n{} --lib\n```\n",
            super::COMMANDS[0],
            super::COMMANDS[1]
        );
        let tree = planted([("README.md", readme.as_str())]);
        tree.breaks(commands_are_given, [("README.md:", super::COMMANDS[1])]);
    }

    #[test]
    fn a_program_that_drifted_is_found() {
        let hello = "//! Hello.\n\nuse akt;\nfn main() {}\n";
        let kept = planted([
            ("examples/local/hello.rs", hello),
            ("README.md", "```rust\nuse akt;\nfn main() {}\n```\n"),
        ]);
        kept.breaks(the_program_is_the_example, []);
        let short = planted([
            ("examples/local/hello.rs", hello),
            ("README.md", "```rust\nuse akt;\n```\n"),
        ]);
        short.breaks(
            the_program_is_the_example,
            [("README.md:", "line 2 of its program")],
        );
        let none = planted([("README.md", "```rust\n```\n")]);
        none.breaks(
            the_program_is_the_example,
            [("examples/local/hello.rs:", "is missing")],
        );
    }

    #[test]
    fn a_broken_link_is_found() {
        let tree = planted([
            (
                "README.md",
                "[a](docs/a.md#x) [b](docs) [c](https://example.org) [d](#e)\n[f](gone.md)\n```text\n[g](gone)\n```\n",
            ),
            ("docs/a.md", "[up](../README.md) [wrong](README.md)\n"),
        ]);
        tree.breaks(
            links_lead_somewhere,
            [
                ("README.md:2:", "`gone.md`"),
                ("docs/a.md:1:", "`docs/README.md`"),
            ],
        );
    }
}
