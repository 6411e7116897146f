//! Checks for unfinished work, ignored tests and tests that sleep.

use crate::source::{after, before, words};
use crate::workspace::{File, Violation, Workspace};

/// Markers of unfinished work, concatenated so that this file does not match them.
const MARKS: [&str; 2] = [concat!("TO", "DO"), concat!("FIX", "ME")];

/// Placeholder and debugging macros.
const MACROS: [&str; 3] = ["todo", "unimplemented", "dbg"];

fn nothing_is_unfinished(workspace: &Workspace) -> Vec<Violation> {
    let mut found = Vec::new();
    for file in &workspace.files {
        // Skip generated data and lock files.
        if !is_written_by_hand(file) {
            continue;
        }
        for (at, word) in words(&file.text) {
            if MARKS.contains(&word) {
                found.push(file.at(at, format!("`{word}`: finish it or leave it out")));
            }
        }
    }
    for file in workspace.rust() {
        let code = file.code();
        for (at, word) in words(code) {
            if MACROS.contains(&word) && after(code, at, word).starts_with('!') {
                found.push(file.at(at, format!("`{word}!`: finish it or leave it out")));
            }
        }
    }
    found
}

fn no_test_is_ignored(workspace: &Workspace) -> Vec<Violation> {
    let mut found = Vec::new();
    for file in workspace.rust() {
        let code = file.code();
        for (at, word) in words(code) {
            // `.ci/services` runs the tests that need a server.
            let runs_elsewhere = || {
                [
                    "needs PostgreSQL",
                    "needs .ci/services",
                    "slow; run by .ci/full",
                ]
                .iter()
                .any(|reason| file.text[at..].starts_with(&format!("ignore = \"{reason}\"")))
            };
            if word == "ignore" && before(code, at).ends_with("#[") && !runs_elsewhere() {
                found.push(file.at(at, "a test that never runs: repair or remove it"));
            }
        }
        let fence = concat!("```", "ignore");
        for (at, _) in file.text.match_indices(fence) {
            found.push(file.at(
                at,
                "an example that is never compiled: repair it, or mark it `text`",
            ));
        }
    }
    found
}

/// Everything in these files runs on the simulator's clock or a paused one.
const IN_VIRTUAL_TIME: [&str; 7] = [
    "tests/distributed/simulation/attached_streams.rs",
    "tests/distributed/simulation/consistency.rs",
    "tests/distributed/simulation/graceful_stop.rs",
    "tests/distributed/simulation/live.rs",
    "tests/distributed/simulation/start_hooks.rs",
    "tests/local/stream/started_work.rs",
    "tests/local/system/accepted_work.rs",
];

/// Tests must wait for a condition with a timeout, or sleep in virtual time.
fn tests_do_not_sleep(workspace: &Workspace) -> Vec<Violation> {
    let mut found = Vec::new();
    for file in workspace
        .rust()
        .filter(|file| !IN_VIRTUAL_TIME.contains(&file.path.as_str()))
    {
        let code = file.code();
        if !code.contains("sleep") {
            continue;
        }
        let tests_from = file.tests_from();
        for (at, word) in words(code).filter(|(at, _)| *at >= tests_from) {
            let call = after(code, at, word).starts_with('(') && !before(code, at).ends_with("fn");
            if matches!(word, "sleep" | "sleep_until") && call && !may_sleep(code, at) {
                let text = "a test sleeps: wait for a condition with a deadline, or use `start_paused = true`";
                found.push(file.at(at, text));
            }
        }
    }
    found
}

/// Returns whether the sleep at `at` is in virtual time or in an intentionally slow handler or hook.
fn may_sleep(code: &str, at: usize) -> bool {
    let before = before(code, at);
    // `thread::sleep` would block a runtime thread.
    if before.ends_with("thread::") {
        return false;
    }
    // A saga's durable sleep is the subject of its test.
    if before.ends_with("ctx.") {
        return true;
    }
    let attributes = ["test(", "test]", "[handler]", "[handler(", "[on("];
    let nearest = attributes
        .iter()
        .filter_map(|name| before.rfind(name))
        .max();
    let attribute = nearest.and_then(|from| before.get(from..)?.lines().next());
    attribute.is_some_and(|line| {
        line.contains("start_paused") || line.starts_with("[handler") || line.starts_with("[on(")
    })
}

fn is_written_by_hand(file: &File) -> bool {
    ["rs", "md", "toml", "yml", "yaml", "sh"].iter().any(|end| {
        file.path
            .rsplit_once('.')
            .is_some_and(|(_, extension)| extension == *end)
    }) || file.path.starts_with(".ci/")
}

#[cfg(test)]
mod tests {
    use super::{no_test_is_ignored, nothing_is_unfinished, tests_do_not_sleep};
    use crate::planted::planted;
    use crate::workspace::holds;

    #[test]
    fn nothing_is_left_unfinished() {
        holds(nothing_is_unfinished);
    }

    #[test]
    fn every_test_runs() {
        holds(no_test_is_ignored);
    }

    #[test]
    fn no_test_sleeps() {
        holds(tests_do_not_sleep);
    }

    #[test]
    fn unfinished_work_is_found() {
        let mark = super::MARKS[0];
        let comment = format!("// {mark}: later\n");
        let script = format!("# {mark}\n");
        let tree = planted([
            ("a/src/comment.rs", comment.as_str()),
            (
                "a/src/code.rs",
                "fn f() { todo!() }\nfn g() { dbg!(1); unimplemented!(\"x\") }\nfn h(todo: u8) {}\n",
            ),
            (".ci/run", script.as_str()),
            ("data.csv", comment.as_str()),
        ]);
        tree.breaks(
            nothing_is_unfinished,
            [
                (".ci/run:1:", "finish it"),
                ("a/src/comment.rs:1:", "finish it"),
                ("a/src/code.rs:1:", "`todo!`"),
                ("a/src/code.rs:2:", "`dbg!`"),
                ("a/src/code.rs:2:", "`unimplemented!`"),
            ],
        );
    }

    #[test]
    fn an_ignored_test_is_found() {
        let example = concat!("//! ```", "ignore\n//! f();\n//! ```\n");
        let tree = planted([
            (
                "a/tests/a.rs",
                "#[test]\n#[ignore]\nfn f() {}\n#[ignore = \"slow\"]\nfn g() {}\n",
            ),
            ("a/src/lib.rs", example),
        ]);
        tree.breaks(
            no_test_is_ignored,
            [
                ("a/src/lib.rs:1:", "never compiled"),
                ("a/tests/a.rs:2:", "never runs"),
                ("a/tests/a.rs:4:", "never runs"),
            ],
        );
    }

    #[test]
    fn a_sleeping_test_is_found() {
        let tree = planted([
            (
                "a/src/lib.rs",
                "fn f() { thread::sleep(x); }\n#[cfg(test)]\nmod tests { fn f() { thread::sleep(x) } }\n",
            ),
            (
                "a/src/tests.rs",
                "#[tokio::test(start_paused = true)]\nasync fn f() {\n    time::sleep(x).await;\n    std::thread::sleep(x);\n}\n#[tokio::test]\nasync fn g() {\n    sleep(x).await;\n}\n#[handler]\npub async fn h(&self) {\n    time::sleep(x).await;\n}\n",
            ),
            (
                "a/tests/a.rs",
                "#[test]\nfn f() { std::thread::sleep(x); let sleep = 1; }\n",
            ),
        ]);
        tree.breaks(
            tests_do_not_sleep,
            [
                ("a/src/lib.rs:3:", "a test sleeps"),
                ("a/src/tests.rs:4:", "a test sleeps"),
                ("a/src/tests.rs:8:", "a test sleeps"),
                ("a/tests/a.rs:2:", "a test sleeps"),
            ],
        );
    }
}
