//! Checks that each statement binds or assigns one value.

use crate::source::{before, inside};
use crate::workspace::{Violation, Workspace};

/// The CI fixtures are test inputs, and the bank benchmark reports the line counts of its programs.
const EXEMPT: [&str; 2] = [".ci/fixtures/", "benches/benches/bank/"];

/// Rejects `let (a, b) = (x, y);` and `(a, b) = (x, y);`. Destructuring the result of a call is
/// allowed, and so is matching several values at once with `if let` or `let ... else`.
fn one_value_per_statement(workspace: &Workspace) -> Vec<Violation> {
    let mut found = Vec::new();
    for file in workspace.rust() {
        if EXEMPT.iter().any(|root| file.path.starts_with(root)) {
            continue;
        }
        let code = file.code();
        for (at, _) in code.match_indices('(') {
            if starts_statement(before(code, at)) && assigns_tuple(&code[at..]) {
                found.push(file.at(at, "a tuple of separate values: write one statement each"));
            }
        }
    }
    found
}

/// Returns whether a pattern or an assignment's target can follow `code`.
fn starts_statement(code: &str) -> bool {
    let code = code.strip_suffix("let").unwrap_or(code).trim_end();
    code.ends_with([';', '{', '}', ']', '|']) || code.ends_with("=>")
}

/// Returns whether `code` starts with `(a, b) = (x, y)`, and the expression ends there.
fn assigns_tuple(code: &str) -> bool {
    let rest = skip_group(code);
    // Skip a type annotation.
    let rest = rest.strip_prefix(": ").map_or(rest, skip_group);
    let Some(value) = rest.strip_prefix('=').map(str::trim_start) else {
        return false;
    };
    value.starts_with('(')
        && inside(value).contains(',')
        && skip_group(value).starts_with([';', ',', '}'])
}

/// Returns the code after the bracketed group at the start of `code`.
fn skip_group(code: &str) -> &str {
    let end = inside(code).len() + "()".len();
    code.get(end..).unwrap_or_default().trim_start()
}

#[cfg(test)]
mod tests {
    use super::one_value_per_statement;
    use crate::planted::planted;
    use crate::workspace::holds;

    #[test]
    fn statements_bind_one_value() {
        holds(one_value_per_statement);
    }

    #[test]
    fn tuple_bindings_are_found() {
        let code = "fn f() {
            let (a, b) = (x, y);
            (s.a, s.b) = (
                g(x), y);
            let (a, b): (u8, u8) = (1, 2);
            match x { _ => (a, b) = (x, y), }
            let (a, b) = g(x, y);
            let (Some(a), Some(b)) = (x, y) else { return };
            if let (Some(a), Some(b)) = (x, y) {}
            let (a, b) = (x, y).into();
        }";
        planted([("tests/a.rs", code), ("benches/benches/bank/a.rs", code)]).breaks(
            one_value_per_statement,
            [
                ("tests/a.rs:2:", "one statement each"),
                ("tests/a.rs:3:", "one statement each"),
                ("tests/a.rs:5:", "one statement each"),
                ("tests/a.rs:6:", "one statement each"),
            ],
        );
    }
}
