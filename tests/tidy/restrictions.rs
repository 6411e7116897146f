//! Restricts `unsafe` to an allowlist and keeps `proto` modules free of I/O.

use crate::source::{before, words};
use crate::workspace::{File, Violation, Workspace};

/// Files that may contain `unsafe`, with the reason. A trailing `/` covers a whole directory. Tests
/// next to a listed file are also allowed.
const UNSAFE: [(&str, &str); 22] = [
    (
        "akt/src/base/thread_safe.rs",
        "`Send` and `Sync` for structs whose fields are checked for both",
    ),
    (
        "akt/src/dispatch/prefetch.rs",
        "the instruction that loads a cache line",
    ),
    (
        "akt/src/queue/block.rs",
        "message slots that are written once and read once",
    ),
    (
        "akt/src/queue/place.rs",
        "room for one value that an atomic beside it guards",
    ),
    (
        "akt/src/queue/mpsc.rs",
        "the queue whose only consumer is the owner of the gate",
    ),
    (
        "akt/src/queue/pool.rs",
        "memory that is handed from thread to thread",
    ),
    (
        "akt/src/queue/depot.rs",
        "free memory that is shared and released",
    ),
    (
        "akt/src/queue/region.rs",
        "system calls that map large pages",
    ),
    (
        "akt/src/queue/stack.rs",
        "the list that is taken as a whole",
    ),
    (
        "akt/src/dispatch/watchdog/barrier.rs",
        "a system call that orders memory accesses",
    ),
    (
        "akt/src/dispatch/inline/stack.rs",
        "system calls that tell where a stack ends",
    ),
    (
        "akt/src/dispatch/worker/slot.rs",
        "the next actor of a worker, which another thread may save",
    ),
    (
        "akt/src/dispatch/runnable.rs",
        "a cell behind a pointer of one word and a table",
    ),
    (
        "akt/src/dispatch/worker/mod.rs",
        "calls through that table, and the worker of this thread",
    ),
    (
        "akt/src/actor/cell/raw/",
        "an actor in one allocation, with its future inside",
    ),
    (
        "akt/src/actor/refs/any.rs",
        "the counted pointer to a cell in every reference",
    ),
    (
        "akt/src/actor/context/mod.rs",
        "the context's way back to its cell",
    ),
    (
        "akt/src/actor/refs/actor_ref.rs",
        "counted pointers to cells of any type",
    ),
    (
        "akt/src/actor/reply/mod.rs",
        "the reply cell that two sides share",
    ),
    (
        "akt/src/actor/spawn/launch.rs",
        "the parent's cell while a child is born",
    ),
    (
        "akt/src/wire/borrowed.rs",
        "a text that was checked when its bytes came in",
    ),
    (
        "akt/src/wire/view.rs",
        "a value that was checked when its bytes came in",
    ),
];

/// Identifiers that are banned in sans-I/O state machines, with their alternatives.
const IMPURE: [(&str, &str); 11] = [
    ("async", "make it a method that the driver calls"),
    ("await", "make it a method that the driver calls"),
    ("tokio", "the driver has the runtime"),
    ("quinn", "the driver has the connection"),
    ("chitchat", "the driver has the library"),
    ("futures_util", "the driver has the futures"),
    ("SystemTime", "pass the time in"),
    ("RandomState", "pass a seeded generator in"),
    ("from_os", "pass a seeded generator in"),
    ("thread", "the driver has the threads"),
    ("now", "pass the time in"),
];

/// These are also banned in the state machine of a durable activation, which runs under its lock.
const IMPURE_IN_CORE: [(&str, &str); 7] = [
    ("lock", "the driver has the lock"),
    ("fresh", "pass a random number in"),
    ("Mutex", "the driver has the lock"),
    ("RwLock", "the driver has the lock"),
    ("Entity", "pass in what the decision needs"),
    ("Env", "pass in what the decision needs"),
    ("StoredState", "the driver runs user code"),
];

/// Checks that `unsafe` appears only in listed files that have a soundness argument.
fn unsafe_is_fenced(workspace: &Workspace) -> Vec<Violation> {
    let mut found = Vec::new();
    for file in workspace.rust() {
        let Some((at, _)) = words(file.code()).find(|(at, word)| is_unsafe(file.code(), *at, word))
        else {
            continue;
        };
        if file.tests_from() == 0 && beside_listed(&file.path) {
            continue;
        }
        if !UNSAFE.iter().any(|(listed, _)| covers(listed, &file.path)) {
            let text = "`unsafe` outside the fence: write it safely, or list the file in tests/tidy/restrictions.rs with the reason";
            found.push(file.at(at, text));
        } else if !argues(file) {
            let text = "holds `unsafe` without a section `# Soundness` at its head: say there what the code relies on, and who sees to that";
            found.push(file.whole(text));
        }
    }
    found
}

/// Checks that [`UNSAFE`] has no stale entries.
fn fence_is_up_to_date(workspace: &Workspace) -> Vec<Violation> {
    let holds_unsafe = |file: &File| {
        let code = file.code();
        words(code).any(|(at, word)| is_unsafe(code, at, word))
    };
    let mut found = Vec::new();
    for (listed, _) in UNSAFE {
        let mut files = workspace
            .runtime()
            .filter(|file| covers(listed, &file.path));
        if !files.any(holds_unsafe) {
            let text = "holds no `unsafe`: take it off the list in tests/tidy/restrictions.rs";
            found.push(Violation::of(listed, text));
        }
    }
    found
}

/// Checks that `proto` modules never wait, and take time and randomness only as inputs.
fn protocols_are_pure(workspace: &Workspace) -> Vec<Violation> {
    let mut found = Vec::new();
    for file in workspace.runtime() {
        if !file
            .path
            .split('/')
            .any(|part| part == "proto" || part == "proto.rs")
        {
            continue;
        }
        let code = file.code();
        let is_core = file.path.starts_with("akt/src/persistence/");
        for (at, word) in words(code).take_while(|(at, _)| *at < file.tests_from()) {
            let mut banned = IMPURE
                .iter()
                .chain(IMPURE_IN_CORE.iter().filter(|_| is_core));
            let Some((_, instead)) = banned.find(|(impure, _)| *impure == word) else {
                continue;
            };
            // An argument named `now` is the time that was passed in.
            if word != "now" || before(code, at).ends_with("::") {
                found.push(file.at(
                    at,
                    format!("`{word}` in a state machine without I/O: {instead}"),
                ));
            }
        }
    }
    found
}

/// The keyword, or a lint level that allows it.
fn is_unsafe(code: &str, at: usize, word: &str) -> bool {
    let allows = word == "unsafe_code"
        && ["allow(", "expect("]
            .iter()
            .any(|level| before(code, at).ends_with(level));
    // `Token![unsafe]` only parses the keyword.
    allows || (word == "unsafe" && !before(code, at).ends_with("Token!["))
}

fn covers(listed: &str, path: &str) -> bool {
    if listed.ends_with('/') {
        path.starts_with(listed)
    } else {
        path == listed
    }
}

/// Returns whether a test file is in the directory of a listed file.
fn beside_listed(path: &str) -> bool {
    let folder = |path: &str| {
        let split = path.split_once("/tests/").or_else(|| path.rsplit_once('/'));
        split.map(|(folder, _)| folder.to_owned())
    };
    UNSAFE
        .iter()
        .any(|(listed, _)| folder(listed) == folder(path) || covers(listed, path))
}

/// Returns whether the file's own header has a `# Soundness` section. The parent module's does not
/// count, because the argument must be specific to the file.
fn argues(file: &File) -> bool {
    let mut head = file.text.lines().take_while(|line| line.starts_with("//!"));
    head.any(|line| line == "//! # Soundness")
}

#[cfg(test)]
mod tests {
    use super::{fence_is_up_to_date, protocols_are_pure, unsafe_is_fenced};
    use crate::planted::planted;
    use crate::workspace::holds;

    #[test]
    fn unsafe_is_only_in_listed_files() {
        holds(unsafe_is_fenced);
    }

    #[test]
    fn the_list_is_up_to_date() {
        holds(fence_is_up_to_date);
    }

    #[test]
    fn protocols_do_no_input_or_output() {
        holds(protocols_are_pure);
    }

    #[test]
    fn unsafe_outside_the_list_is_found() {
        let tree = planted([
            (
                "akt/src/actor/call/ask.rs",
                "// unsafe\nfn f() {\n    unsafe { g() }\n}\n",
            ),
            ("akt/src/wire/x.rs", "#[allow(unsafe_code)]\nmod y;\n"),
            ("akt/src/system/tests.rs", "unsafe fn f() {}\n"),
            ("akt/src/queue/tests/unit.rs", "unsafe fn f() {}\n"),
            (
                "benches/src/lib.rs",
                "#![deny(unsafe_code)]\nconst S: &str = \"unsafe\";\n",
            ),
            ("examples/src/lib.rs", "unsafe impl Send for X {}\n"),
            ("ui-tests/fail/case.rs", "unsafe fn f() {}\n"),
        ]);
        tree.breaks(
            unsafe_is_fenced,
            [
                ("akt/src/actor/call/ask.rs:3:", "outside the fence"),
                ("akt/src/system/tests.rs:1:", "outside the fence"),
                ("akt/src/wire/x.rs:1:", "outside the fence"),
                ("examples/src/lib.rs:1:", "outside the fence"),
            ],
        );
    }

    #[test]
    fn unsafe_without_justification_is_found() {
        let tree = planted([
            (
                "akt/src/queue/mpsc.rs",
                "//! # Soundness\nunsafe fn f() {}\n",
            ),
            ("akt/src/queue/stack.rs", "//! Stack.\nunsafe fn f() {}\n"),
            (
                "akt/src/actor/cell/raw/mod.rs",
                "//! # Soundness\nunsafe fn f() {}\n",
            ),
            (
                "akt/src/actor/cell/raw/run.rs",
                "//! Turn.\nunsafe fn f() {}\n",
            ),
            (
                "akt/src/actor/context/mod.rs",
                "//! Context.\n\n/// # Soundness\nunsafe fn f() {}\n",
            ),
        ]);
        let missing = "without a section `# Soundness`";
        tree.breaks(
            unsafe_is_fenced,
            [
                ("akt/src/actor/cell/raw/run.rs:", missing),
                ("akt/src/actor/context/mod.rs:", missing),
                ("akt/src/queue/stack.rs:", missing),
            ],
        );
    }

    #[test]
    fn a_listed_file_without_unsafe_is_found() {
        let tree = planted([
            (
                "akt/src/queue/mpsc.rs",
                "unsafe fn f() {}
",
            ),
            (
                "akt/src/queue/stack.rs",
                "// unsafe
",
            ),
        ]);
        let found = tree.found(fence_is_up_to_date);
        let of = |path| found.iter().any(|line| line.starts_with(path));
        assert!(of("akt/src/queue/stack.rs:") && !of("akt/src/queue/mpsc.rs:"));
        assert_eq!(found.len(), super::UNSAFE.len() - 1, "the others are gone");
    }

    #[test]
    fn waiting_in_a_protocol_is_found() {
        let tree = planted([
            (
                "akt/src/a/proto/mod.rs",
                "async fn f() {}\nuse tokio::time;\n",
            ),
            (
                "akt/src/a/proto/clock.rs",
                "fn f(now: Instant) { g(now); Instant::now(); }\n",
            ),
            ("akt/src/a/proto/tests.rs", "fn f() { Instant::now(); }\n"),
            ("akt/src/a/driver.rs", "async fn f() {}\n"),
            (
                "akt/src/persistence/proto.rs",
                "struct A(Mutex<u8>);\nfn f(a: &dyn StoredState) {}\n",
            ),
            (
                "akt/src/b/proto.rs",
                "//! Never async.\nfn f() { Rng::from_os(); }\n#[cfg(test)]\nmod tests { fn g() { Instant::now(); } }\n",
            ),
        ]);
        tree.breaks(
            protocols_are_pure,
            [
                ("akt/src/a/proto/clock.rs:1:", "`now` in a state machine"),
                ("akt/src/a/proto/mod.rs:1:", "`async` in a state machine"),
                ("akt/src/a/proto/mod.rs:2:", "`tokio` in a state machine"),
                ("akt/src/b/proto.rs:2:", "`from_os` in a state machine"),
                (
                    "akt/src/persistence/proto.rs:1:",
                    "`Mutex` in a state machine",
                ),
                (
                    "akt/src/persistence/proto.rs:2:",
                    "`StoredState` in a state machine",
                ),
            ],
        );
    }
}
