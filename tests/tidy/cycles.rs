//! Checks that the files of `admin` do not import each other in a cycle.
//!
//! A module depends on its children, so what they share belongs in a sibling, and not in `mod.rs`.

use std::collections::{BTreeMap, BTreeSet};

use crate::layers::paths_of;
use crate::source::{after, before, head, inside, words};
use crate::workspace::{File, Violation, Workspace};

const FOLDER: &str = "akt/src/admin/";

/// The segments of a path, from the crate root.
type Path<'a> = Vec<&'a str>;
type Graph<'a> = BTreeMap<Path<'a>, BTreeSet<Path<'a>>>;

fn imports_have_no_cycle(workspace: &Workspace) -> Vec<Violation> {
    let files = workspace
        .runtime()
        .filter(|file| file.path.starts_with(FOLDER));
    let files: BTreeMap<_, _> = files.map(|file| (module_of(file), file)).collect();
    let mut graph = Graph::new();
    for (module, file) in &files {
        let children = files.keys().filter(|other| other.starts_with(module));
        let mut targets: BTreeSet<_> = children.cloned().collect();
        for path in imports(file) {
            // A module sorts after its parents, so the last match is the innermost.
            targets.extend(files.keys().rfind(|other| path.starts_with(other)).cloned());
        }
        targets.remove(module);
        graph.insert(module.clone(), targets);
    }
    let mut found = Vec::new();
    for (module, file) in &files {
        let mut targets = graph.get(module).into_iter().flatten();
        if let Some(next) = targets.find(|target| reaches(&graph, target, module)) {
            let next = next.join("::");
            found.push(file.whole(format!(
                "import cycle through `{next}`: move what they share to a new file"
            )));
        }
    }
    found
}

fn module_of(file: &File) -> Path<'_> {
    let path = file
        .path
        .trim_start_matches("akt/src/")
        .trim_end_matches(".rs");
    path.split('/').filter(|name| *name != "mod").collect()
}

/// Returns the paths that start with `crate` or `super`, except in tests and in `pub(in …)`.
fn imports(file: &File) -> Vec<Path<'_>> {
    let code = file.code();
    let tests = file.tests_from();
    let mut found = Vec::new();
    for (at, word) in words(code).take_while(|(at, _)| *at < tests) {
        if matches!(word, "crate" | "super")
            && after(code, at, word).starts_with("::")
            && !before(code, at).ends_with("::")
            && !before(code, at).ends_with("(in")
        {
            resolve(
                module_of(file),
                code.get(at..).unwrap_or_default(),
                &mut found,
            );
        }
    }
    found
}

/// Adds the paths that the start of `text` names, relative to `base`.
fn resolve<'a>(mut base: Path<'a>, text: &'a str, found: &mut Vec<Path<'a>>) {
    let text = text.trim_start();
    if text.starts_with('{') {
        for member in paths_of(inside(text)).filter(|member| !member.trim().is_empty()) {
            resolve(base.clone(), member, found);
        }
        return;
    }
    let name = head(text);
    match name {
        "crate" => base.clear(),
        "super" => _ = base.pop(),
        _ => base.push(name),
    }
    match after(text, 0, name).strip_prefix("::") {
        Some(rest) => resolve(base, rest, found),
        None => found.push(base),
    }
}

fn reaches<'a>(graph: &Graph<'a>, from: &Path<'a>, to: &Path<'a>) -> bool {
    let mut seen = BTreeSet::new();
    let mut pending = vec![from];
    while let Some(module) = pending.pop() {
        if seen.insert(module) {
            pending.extend(graph.get(module).into_iter().flatten());
        }
    }
    seen.contains(to)
}

#[cfg(test)]
mod tests {
    use super::imports_have_no_cycle;
    use crate::planted::planted;
    use crate::workspace::holds;

    #[test]
    fn admin_has_no_import_cycle() {
        holds(imports_have_no_cycle);
    }

    #[test]
    fn cycle_is_found() {
        let tree = planted([
            ("akt/src/admin/mod.rs", ""),
            ("akt/src/admin/error.rs", "pub(in crate::admin) struct A;\n"),
            (
                "akt/src/admin/state.rs",
                "use crate::admin::{error::A, tables::{self, B},};\n",
            ),
            ("akt/src/admin/tables/mod.rs", "mod kinds;\n"),
            (
                "akt/src/admin/tables/kinds.rs",
                "fn f() { super::super::state::g(); }\n",
            ),
        ]);
        tree.breaks(
            imports_have_no_cycle,
            [
                ("akt/src/admin/state.rs:", "`admin::tables`"),
                ("akt/src/admin/tables/mod.rs:", "`admin::tables::kinds`"),
                ("akt/src/admin/tables/kinds.rs:", "`admin::state`"),
            ],
        );
    }
}
