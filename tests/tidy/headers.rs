//! Every Rust file starts with a module header.

use crate::workspace::{Violation, Workspace};

fn files_have_headers(workspace: &Workspace) -> Vec<Violation> {
    let headless = workspace.rust().filter(|file| {
        let header = file
            .text
            .lines()
            .next()
            .and_then(|line| line.strip_prefix("//!"));
        header.is_none_or(|text| text.trim().is_empty())
    });
    headless
        .map(|file| file.at(0, "no header: begin with `//! ` and what lives here"))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::files_have_headers;
    use crate::planted::planted;
    use crate::workspace::holds;

    #[test]
    fn every_file_has_a_header() {
        holds(files_have_headers);
    }

    #[test]
    fn a_file_without_header_is_found() {
        let tree = planted([
            ("a/src/bare.rs", "use x;\n"),
            ("a/src/comment.rs", "// What lives here.\n"),
            ("a/src/empty.rs", "//! \n\nuse x;\n"),
            ("a/src/good.rs", "//! What lives here.\n"),
            ("ui-tests/fail/case.rs", "use akt::prelude::*;\n"),
        ]);
        tree.breaks(
            files_have_headers,
            [
                ("a/src/bare.rs:1:", "no header"),
                ("a/src/comment.rs:1:", "no header"),
                ("a/src/empty.rs:1:", "no header"),
            ],
        );
    }
}
