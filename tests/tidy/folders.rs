//! Checks the rules of the folders in `persistence` and `grain`.

use crate::source::{after, before, words};
use crate::workspace::{Violation, Workspace};

/// What the code in a folder of `akt/src` must not use. Tests are exempt.
struct Rule {
    folder: &'static str,
    /// The rule, as the rest of a sentence about the folder.
    text: &'static str,
    modules: &'static [&'static str],
    words: &'static [&'static str],
}

const BACKENDS: &[&str] = &["MemoryStore", "SqliteStore", "PostgresStore"];

const RULES: &[Rule] = &[
    Rule {
        folder: "persistence/store",
        text: "imports no other part of `persistence`",
        modules: &[
            "backends",
            "backup",
            "collections",
            "data",
            "encryption",
            "entity",
            "identity",
            "index",
            "jobs",
            "journal",
            "keys",
            "records",
            "rename",
        ],
        words: BACKENDS,
    },
    Rule {
        folder: "persistence/backends",
        text: "knows nothing that runs on a store",
        modules: &[
            "collections",
            "data",
            "entity",
            "identity",
            "index",
            "jobs",
            "journal",
        ],
        words: &["Journal"],
    },
    Rule {
        folder: "persistence/records",
        text: "does no I/O",
        modules: &["backends", "entity", "journal"],
        words: &["async", "await", "Store"],
    },
    Rule {
        folder: "persistence/journal",
        text: "names no backend",
        modules: &["backends"],
        words: BACKENDS,
    },
    Rule {
        folder: "persistence/entity",
        text: "names no backend",
        modules: &["backends"],
        words: BACKENDS,
    },
    Rule {
        folder: "persistence/keys",
        text: "works outside of an activation, on any store",
        modules: &["backends", "entity"],
        words: BACKENDS,
    },
    Rule {
        folder: "persistence/jobs",
        text: "activates no entity",
        modules: &["backends", "entity"],
        words: &["DurableGrains", "grains"],
    },
    Rule {
        folder: "grain/directory",
        text: "leaves durability to the `Owner` trait",
        modules: &["durable", "persistence"],
        words: &[],
    },
    Rule {
        folder: "grain/handoff",
        text: "leaves durability to the `Owner` trait",
        modules: &["durable", "persistence"],
        words: &[],
    },
    Rule {
        folder: "grain/routing",
        text: "treats durable grains like any others",
        modules: &["durable", "persistence"],
        words: &[],
    },
    Rule {
        folder: "grain/status",
        text: "sends no message to a grain",
        modules: &["delivery", "inbound", "router"],
        words: &["ask_encoded"],
    },
];

/// The most files directly in `persistence` or `grain`.
const LOOSE_FILES: usize = 12;

fn folders_keep_their_rules(workspace: &Workspace) -> Vec<Violation> {
    let mut found = Vec::new();
    for rule in RULES {
        let prefix = format!("akt/src/{}/", rule.folder);
        for file in workspace
            .runtime()
            .filter(|file| file.path.starts_with(&prefix))
        {
            let code = file.code();
            let tests = file.tests_from();
            for (at, word) in words(code).take_while(|(at, _)| *at < tests) {
                if rule.words.contains(&word)
                    || (rule.modules.contains(&word) && is_module(code, at, word))
                {
                    found.push(file.at(
                        at,
                        format!("`{word}` is used, but `{}` {}", rule.folder, rule.text),
                    ));
                }
            }
        }
    }
    found
}

/// Returns `true` if `word` is a module in a path that starts outside of the file's own module.
fn is_module(code: &str, at: usize, word: &str) -> bool {
    let before = before(code, at);
    let rest = after(code, at, word);
    let is_nested =
        before.ends_with("::") && !before.ends_with("self::") && !before.ends_with("std::");
    let is_in_group = before.rsplit(';').next().is_some_and(|statement| {
        statement.contains("persistence::{") || statement.contains("grain::{")
    });
    (is_nested && (rest.starts_with("::") || rest.starts_with(';'))) || is_in_group
}

/// `grain/durable` has one condition, on the module.
fn durable_grains_are_gated_once(workspace: &Workspace) -> Vec<Violation> {
    let files = workspace
        .runtime()
        .filter(|file| file.path.starts_with("akt/src/grain/durable/"));
    let conditions =
        files.filter_map(|file| Some((file, file.text.find("feature = \"persistence\"")?)));
    conditions
        .map(|(file, at)| file.at(at, "the whole folder needs this feature"))
        .collect()
}

fn few_files_are_loose(workspace: &Workspace) -> Vec<Violation> {
    let is_crowded = |folder: &&str| {
        let names = workspace
            .runtime()
            .filter_map(|file| file.path.strip_prefix(*folder));
        names.filter(|name| !name.contains('/')).count() > LOOSE_FILES
    };
    let crowded = ["akt/src/persistence/", "akt/src/grain/"]
        .into_iter()
        .filter(is_crowded);
    crowded
        .map(|folder| Violation::of(folder, "too many loose files: put the new one in a folder"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::{
        RULES, durable_grains_are_gated_once, few_files_are_loose, folders_keep_their_rules,
    };
    use crate::planted::planted;
    use crate::workspace::holds;

    #[test]
    fn folders_show_the_design() {
        holds(folders_keep_their_rules);
        holds(durable_grains_are_gated_once);
        holds(few_files_are_loose);
    }

    #[test]
    fn every_rule_has_a_folder() {
        for rule in RULES {
            let folder = format!("{}/../akt/src/{}", env!("CARGO_MANIFEST_DIR"), rule.folder);
            assert!(std::path::Path::new(&folder).is_dir(), "{}", rule.folder);
        }
    }

    #[test]
    fn a_broken_rule_is_found() {
        let tree = planted([
            (
                "akt/src/grain/directory/a.rs",
                "use crate::persistence::Store;\n",
            ),
            (
                "akt/src/persistence/jobs/a.rs",
                "use crate::persistence::{Store, entity};\n",
            ),
            (
                "akt/src/persistence/jobs/fine.rs",
                "fn f(entity: u8) { g(entity); }\n",
            ),
            ("akt/src/persistence/records/a.rs", "async fn f() {}\n"),
        ]);
        tree.breaks(
            folders_keep_their_rules,
            [
                ("akt/src/persistence/records/a.rs:1:", "does no I/O"),
                ("akt/src/persistence/jobs/a.rs:1:", "activates no entity"),
                ("akt/src/grain/directory/a.rs:1:", "`Owner` trait"),
            ],
        );
    }
}
