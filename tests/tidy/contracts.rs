//! Checks that contract lock files cover every type that is sent between nodes.

use crate::workspace::{File, Violation, Workspace};

const LOCK: &str = "contracts.txt";

/// Checks that each message, grain, remote actor and remote protocol next to a lock file is listed
/// in it. A lock file applies by prefix: `examples/distributed/grains.contracts.txt` covers
/// `examples/distributed/grains.rs`.
fn locks_are_complete(workspace: &Workspace) -> Vec<Violation> {
    let mut found = Vec::new();
    for lock in &workspace.files {
        let Some(folder) = lock.path.strip_suffix(LOCK) else {
            continue;
        };
        let heads = lock
            .text
            .lines()
            .filter(|line| !line.starts_with([' ', '#']));
        // A generic actor has one line per instantiation: `actor bank.Shelf<u64>`.
        let known: Vec<&str> = heads
            .filter_map(|line| line.split(' ').nth(1)?.split('<').next())
            .collect();
        for file in workspace
            .rust()
            .filter(|file| file.path.starts_with(folder))
        {
            for (at, name) in travelling(file) {
                let of_type = format!(".{name}");
                if !known
                    .iter()
                    .any(|known| *known == name || known.ends_with(&of_type))
                {
                    let text =
                        format!("`{name}` travels between nodes: add it to the test of {LOCK}");
                    found.push(file.at(at, text));
                }
            }
        }
    }
    found
}

/// Checks that every remote example has a lock file, so that wire changes are detected.
fn examples_have_locks(workspace: &Workspace) -> Vec<Violation> {
    let locks: Vec<&str> = workspace
        .files
        .iter()
        .filter_map(|file| file.path.strip_suffix(LOCK))
        .collect();
    let mut found = Vec::new();
    for file in workspace.rust() {
        let is_locked = locks.iter().any(|prefix| file.path.starts_with(prefix));
        if is_locked || !file.path.starts_with("examples/") {
            continue;
        }
        for (at, name) in travelling(file) {
            let is_called = !file
                .text
                .get(at..)
                .unwrap_or_default()
                .starts_with("#[message");
            if is_called {
                let text = format!(
                    "other nodes call `{name}`: test what it looks like there, with a {LOCK}"
                );
                found.push(file.at(at, text));
            }
        }
    }
    found
}

/// Returns the file's top-level wire types, by their `name` option or identifier.
fn travelling(file: &File) -> Vec<(usize, &str)> {
    let code = file.code();
    let mut found = Vec::new();
    for (at, _) in code.match_indices("#[") {
        let rest = code.get(at..).unwrap_or_default();
        let attribute = rest.split(']').next().unwrap_or_default();
        let travels = attribute.starts_with("#[grain(")
            || attribute.starts_with("#[actor(") && attribute.contains("remote")
            || attribute.starts_with("#[protocol(") && attribute.contains("remote")
            || attribute.starts_with("#[message") && !attribute.contains("part");
        let mut words = rest.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let ty = words.find(|word| matches!(*word, "struct" | "enum" | "trait"));
        if let (true, Some(_), Some(ty)) = (travels, ty, words.next()) {
            let written = file.text.get(at..at + attribute.len()).unwrap_or_default();
            let name = written.split("name = \"").nth(1);
            let name = name.and_then(|name| name.split('"').next());
            found.push((at, name.unwrap_or(ty)));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::{examples_have_locks, locks_are_complete};
    use crate::planted::planted;
    use crate::workspace::{HERE, holds};

    #[test]
    fn every_lock_is_complete() {
        assert!(HERE.has("examples/flights/contracts.txt"));
        holds(locks_are_complete);
        holds(examples_have_locks);
    }

    #[test]
    fn an_example_without_a_lock_is_found() {
        let code = "#[message]\nstruct Order;\n#[actor]\nstruct Here;\n\
                    #[protocol(remote)]\npub trait Ledger {}\n";
        let tree = planted([
            ("examples/shop.contracts.txt", ""),
            ("examples/shop.rs", code),
            ("examples/durable/bank.rs", code),
            ("tests/bank.rs", code),
        ]);
        tree.breaks(
            examples_have_locks,
            [("examples/durable/bank.rs:5:", "call `Ledger`")],
        );
    }

    #[test]
    fn missing_lock_entries_are_found() {
        let code = "#[message]\n#[derive(Debug)]\npub struct Order;\n#[message(part)]\nenum Kind { A }\n\
                    #[actor(remote, name = \"shop.Desk\")]\nstruct Desk;\n#[actor]\nstruct Here;\n\
                    #[grain(key = u64)]\nstruct Till;\n";
        let tree = planted([
            (
                "shop/contracts.txt",
                "# Head\nactor shop.Desk\n  sell id 1\nmessage it.Order types 1\n",
            ),
            ("shop/main.rs", code),
            ("other/main.rs", code),
        ]);
        tree.breaks(locks_are_complete, [("shop/main.rs:10:", "`Till` travels")]);
    }
}
