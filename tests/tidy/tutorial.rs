//! Follows the tutorial as a reader does, and checks that the result is the `tickets` example.
//!
//! | Code block | Effect on the reader's `src` folder, which starts as the template's |
//! |---|---|
//! | `rust,ignore`, `html` | Is the whole file that the text before the block names last, as `` `src/NAME` `` |
//! | `diff` | Edits that file. A line with `@@` separates two hunks |
//! | `sh` | `rm` removes a file, and `cp` copies one from the example |

use std::collections::BTreeMap;

use crate::workspace::{File, Violation, Workspace};

pub(crate) const CHAPTERS: &str = "docs/tutorial/";
const TEMPLATE: &str = "examples/template/src/";
const EXAMPLE: &str = "examples/tickets/";
const FENCE: &str = "```";

/// The text of each file, by its name.
type Sources = BTreeMap<String, String>;

struct Block<'a> {
    offset: usize,
    language: &'a str,
    code: &'a str,
    /// The source file that the text before the block names last.
    target: Option<&'a str>,
}

fn tutorial_ends_with_the_example(workspace: &Workspace) -> Vec<Violation> {
    let example = example_sources(workspace);
    let mut sources = sources_in(workspace, TEMPLATE);
    let chapters = workspace.files.iter();
    for chapter in chapters.filter(|file| file.path.starts_with(CHAPTERS)) {
        for block in blocks(chapter) {
            // Later edits build on this one, so their failures would only repeat it.
            if let Err(reason) = apply(&block, &mut sources, &example) {
                return vec![chapter.at(block.offset, reason)];
            }
        }
    }

    for name in example.keys() {
        sources.entry(name.clone()).or_default();
    }
    let differences = sources.iter().filter_map(|(name, text)| {
        let expected = example.get(name).map_or("", String::as_str);
        let difference = first_difference(text, expected)?;
        Some(Violation::of(&format!("{EXAMPLE}{name}"), difference))
    });
    differences.collect()
}

fn sources_in(workspace: &Workspace, folder: &str) -> Sources {
    let files = workspace.files.iter().filter_map(|file| {
        let name = file.path.strip_prefix(folder)?;
        Some((name.to_owned(), file.text.clone()))
    });
    files.collect()
}

/// Returns the example without what it needs only as a part of this workspace.
fn example_sources(workspace: &Workspace) -> Sources {
    let mut sources = sources_in(workspace, EXAMPLE);
    sources.remove("contracts.txt");
    if let Some(main) = sources.get_mut("main.rs") {
        let lines = main.split_inclusive('\n');
        let without_lints: String = lines.filter(|line| !line.starts_with("#![")).collect();
        *main = without_lints.replace("tickets/contracts.txt", "contracts.txt");
    }
    sources
}

fn blocks(chapter: &File) -> Vec<Block<'_>> {
    let mut blocks = Vec::new();
    let mut offset = 0;
    let mut parts = chapter.text.split(FENCE);
    while let (Some(text), Some(fenced)) = (parts.next(), parts.next()) {
        offset += text.len();
        let (language, code) = fenced.split_once('\n').unwrap_or((fenced, ""));
        let mention = text.rsplit_once("`src/");
        blocks.push(Block {
            offset,
            language,
            code,
            target: mention.and_then(|(_, rest)| rest.split('`').next()),
        });
        offset += fenced.len() + 2 * FENCE.len();
    }
    blocks
}

fn apply(block: &Block<'_>, sources: &mut Sources, example: &Sources) -> Result<(), String> {
    let target = block.target.ok_or("name the block's file before it");
    match block.language {
        "rust,ignore" | "html" => {
            sources.insert(target?.to_owned(), block.code.to_owned());
        }
        "diff" => {
            let text = sources.entry(target?.to_owned()).or_default();
            for hunk in block.code.split("@@\n") {
                *text = patched(text, hunk)?;
            }
        }
        "sh" => {
            for command in block.code.lines() {
                run(command, sources, example)?;
            }
        }
        "console" | "text" => {}
        language => return Err(format!("a `{language}` block would not be checked")),
    }
    Ok(())
}

fn patched(text: &str, hunk: &str) -> Result<String, String> {
    // Each side starts with a line break, so that it matches only whole lines.
    let side = |other_sign: char| {
        let lines = hunk.lines().filter(|line| !line.starts_with(other_sign));
        lines.fold("\n".to_owned(), |side, line| {
            side + line.get(1..).unwrap_or_default() + "\n"
        })
    };
    let old = side('+');
    match text.matches(&old).count() {
        1 => Ok(text.replace(&old, &side('-'))),
        count => Err(format!("the file has these lines {count} times:{old}")),
    }
}

fn run(command: &str, sources: &mut Sources, example: &Sources) -> Result<(), String> {
    let missing = || format!("the file of `{command}` does not exist");
    if let Some(name) = command.strip_prefix("rm src/") {
        sources.remove(name).ok_or_else(missing)?;
    } else if let Some(arguments) = command.strip_prefix(&format!("cp ../akt/{EXAMPLE}")) {
        let name = arguments.trim_end_matches(" src/");
        let text = example.get(name).ok_or_else(missing)?;
        sources.insert(name.to_owned(), text.clone());
    }
    Ok(())
}

fn first_difference(tutorial: &str, example: &str) -> Option<String> {
    let mut tutorial = tutorial.lines();
    let mut example = example.lines();
    loop {
        match (example.next(), tutorial.next()) {
            (None, None) => return None,
            (has, shown) if has != shown => {
                let [has, shown] = [has, shown].map(|line| line.unwrap_or("nothing more"));
                return Some(format!("has `{has}` where the tutorial has `{shown}`"));
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::tutorial_ends_with_the_example;
    use crate::planted::planted;
    use crate::workspace::{HERE, holds};

    #[test]
    fn the_tutorial_shows_the_example() {
        assert!(HERE.has("examples/tickets/main.rs"));
        holds(tutorial_ends_with_the_example);
    }

    #[test]
    fn a_tutorial_that_drifted_is_found() {
        let chapter = "```sh\nrm src/old.rs\ncp ../akt/examples/tickets/copied.rs src/\n```\n\
                       Create `src/new.rs`:\n```rust,ignore\nnew\n```\n\
                       Unlike `src/new.rs`, edit `src/main.rs`:\n```diff\n-a\n+b\n@@\n c\n+d\n```\n";
        for (from, to, expected) in [
            ("", "", None),
            ("+b", "+x", Some("main.rs: has `b` where")),
            ("\nnew\n", "\nnew\nx\n", Some("new.rs: has `nothing more`")),
            ("rm src/old.rs", "", Some("old.rs: has `nothing more`")),
            ("cp ", "ls ", Some("copied.rs: has `copied`")),
            ("src/old", "src/x", Some("1.md:1: the file of `rm")),
            ("-a", "-x", Some("1.md:10: the file has these lines 0")),
            (" c\n", "", Some("1.md:10: the file has these lines 4")),
            ("Create `src/new.rs`", "", Some("1.md:6: name the")),
            ("rust,ignore", "rust", Some("1.md:6: a `rust` block")),
        ] {
            let tree = planted([
                ("docs/tutorial/1.md", &chapter.replace(from, to)),
                ("examples/template/src/main.rs", "//!\na\nc\naa\n"),
                ("examples/template/src/old.rs", "old\n"),
                ("examples/tickets/copied.rs", "copied\n"),
                ("examples/tickets/main.rs", "//!\n#![x]\nb\nc\nd\naa\n"),
                ("examples/tickets/new.rs", "new\n"),
            ]);
            let found = tree.found(tutorial_ends_with_the_example);
            match expected {
                Some(part) => assert!(found.concat().contains(part), "{from}: {found:?}"),
                None => assert!(found.is_empty(), "{found:?}"),
            }
        }
    }
}
