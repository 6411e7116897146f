//! Checks the programs in `fail/network/`, which need `remote`, `cluster` or `http`.
//!
//! trybuild would check most of akt and its dependencies again for them. They are test targets
//! instead, which cargo compiles against the build of `cargo test --all-features`. So is a program whose
//! diagnostic points into the standard library, since trybuild's snapshot would depend on `rust-src`.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

use serde_json::Value;

#[test]
fn diagnostics_match_snapshots() {
    let overwrites = env::var("TRYBUILD").is_ok_and(|mode| mode == "overwrite");
    for entry in fs::read_dir("fail/network").unwrap() {
        let program = entry.unwrap().path();
        if program
            .extension()
            .is_none_or(|extension| extension != "rs")
        {
            continue;
        }
        let actual = diagnostics(program.file_stem().unwrap().to_str().unwrap());
        let snapshot = program.with_extension("stderr");
        if overwrites {
            fs::write(&snapshot, &actual).unwrap();
        }
        let expected = fs::read_to_string(&snapshot).unwrap();
        assert!(
            actual.lines().eq(expected.lines()),
            "expected:\n{expected}\nactual:\n{actual}"
        );
    }
}

/// Compiles a test target that must fail, and returns rustc's output.
fn diagnostics(target: &str) -> String {
    let mut cargo = Command::new(env!("CARGO"));
    cargo
        .current_dir("..")
        .args(["test", "--frozen", "--all-features", "--no-run"])
        .args(["--message-format=json", "--test", target, "--target-dir"])
        .arg(Path::new(env!("CARGO_TARGET_TMPDIR")).parent().unwrap());
    // Cargo sets these for a test. ring's build script watches them, so they would cause a rebuild.
    for (name, _) in env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            cargo.env_remove(name);
        }
    }
    let output = cargo.output().unwrap();
    assert!(!output.status.success(), "{target} compiles");

    let mut rendered = String::new();
    for line in String::from_utf8(output.stdout).unwrap().lines() {
        let event: Value = serde_json::from_str(line).unwrap();
        let message = &event["message"];
        if event["target"]["name"] == target && message["level"] != "failure-note" && let Some(text) = message["rendered"].as_str()
            // Cargo does not show duplicates to users either.
            && !rendered.contains(text)
        {
            rendered.push_str(text);
        }
    }
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(!rendered.is_empty(), "{target} was not compiled: {stderr}");
    without_foreign_spans(rendered.trim_end().lines().map(normalize))
}

/// Removes the spans outside the workspace. Their paths differ between machines, and rustc quotes the standard
/// library only if `rust-src` is installed.
fn without_foreign_spans(lines: impl Iterator<Item = String>) -> String {
    let mut kept = String::new();
    let mut is_foreign = false;
    for line in lines {
        if !line.starts_with(['|', '=', '.']) {
            let path = line.strip_prefix("--> ");
            is_foreign = path.is_some_and(|path| Path::new(path).has_root());
        }
        if !is_foreign {
            kept.push_str(&line);
        }
    }
    kept
}

/// Removes what changes when akt's code moves: positions in its files, and the margin of line numbers.
fn normalize(line: &str) -> String {
    let mut line = line.trim_start_matches(|c: char| c == ' ' || c.is_ascii_digit());
    if line.starts_with("--> akt") || line.starts_with("::: akt") {
        line = line.trim_end_matches(|c: char| c == ':' || c.is_ascii_digit());
    }
    format!("{}\n", line.replace('\\', "/"))
}
