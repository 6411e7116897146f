//! Compiles each program in `fail/` and compares rustc's output with its `.stderr` snapshot.
//!
//! Set `BLESS=1` to update the snapshots. The test runs rustc against the libraries that cargo has
//! just built, because trybuild would compile akt and its dependencies a second time.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, thread};

const PACKAGE: &str = env!("CARGO_MANIFEST_DIR");

/// The crates that the programs can use. `src/lib.rs` must import each.
const CRATES: [&str; 4] = ["akt", "bytes", "serde", "uuid"];

#[test]
fn diagnostics_match_snapshots() {
    let programs = files(&Path::new(PACKAGE).join("fail"), "", ".rs");
    assert!(!programs.is_empty());
    let flags = dependency_flags();
    let check_all = |programs: &[PathBuf]| -> String {
        let results = programs.iter().map(|program| check(program, &flags));
        results.filter_map(Result::err).collect()
    };
    let threads = thread::available_parallelism().map_or(1, usize::from);
    let report: String = thread::scope(|scope| {
        let shares = programs.chunks(programs.len().div_ceil(threads));
        let workers: Vec<_> = shares
            .map(|share| scope.spawn(|| check_all(share)))
            .collect();
        workers
            .into_iter()
            .map(|worker| worker.join().unwrap())
            .collect()
    });
    assert!(report.is_empty(), "{report}");
}

fn workspace() -> &'static Path {
    Path::new(PACKAGE).parent().unwrap()
}

fn files(folder: &Path, prefix: &str, suffix: &str) -> Vec<PathBuf> {
    let names = fs::read_dir(folder)
        .unwrap()
        .filter_map(|entry| entry.unwrap().file_name().into_string().ok());
    names
        .filter(|name| name.starts_with(prefix) && name.ends_with(suffix))
        .map(|name| folder.join(name))
        .collect()
}

/// The target directory can hold many builds of a crate, with other features or from older sources.
/// Cargo has built this package's library just before this test, and its metadata names the right ones.
fn dependency_flags() -> Vec<String> {
    let test = env::current_exe().unwrap();
    let folder = test.parent().unwrap();
    let builds = |name: &str| files(folder, &format!("lib{name}-"), ".rlib").into_iter();
    let modified = |path: &PathBuf| path.metadata().unwrap().modified().unwrap();
    let own = builds("akt_ui_tests")
        .filter(|path| modified(path) <= modified(&test))
        .max_by_key(modified);
    let metadata = fs::read(own.expect("cargo builds the library first")).unwrap();
    let metadata = String::from_utf8_lossy(&metadata);
    let mut flags = vec![format!("-Ldependency={}", folder.display())];
    for name in CRATES {
        let used = builds(name).find(|path| {
            let stem = path.file_stem().unwrap().to_string_lossy();
            stem.rsplit_once('-')
                .is_some_and(|(_, hash)| metadata.contains(hash))
        });
        flags.push(format!("--extern={name}={}", used.expect(name).display()));
    }
    flags
}

fn check(program: &Path, flags: &[String]) -> Result<(), String> {
    let name = program.strip_prefix(workspace()).unwrap();
    let output = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()))
        // rustc finds akt's sources, which it quotes, relative to this folder.
        .current_dir(workspace())
        .env("CARGO_CRATE_NAME", name.file_stem().unwrap())
        .args(["--edition=2024", "--emit=metadata", "-Adead_code"])
        // Otherwise rustc would shorten long types, depending on the terminal.
        .args(["--error-format=json", "--verbose", "--diagnostic-width=140"])
        .args(["--out-dir", env!("CARGO_TARGET_TMPDIR")])
        .args(flags)
        .arg(name)
        .output()
        .unwrap();
    if output.status.success() {
        return Err(format!("{name:?} compiles\n"));
    }
    let printed = String::from_utf8(output.stderr).unwrap();
    let diagnostics: Vec<_> = printed.lines().filter_map(rendered).collect();
    let actual = diagnostics.join("\n");
    let snapshot = program.with_extension("stderr");
    if env::var_os("BLESS").is_some() {
        fs::write(&snapshot, &actual).unwrap();
    }
    let expected = fs::read_to_string(snapshot)
        .map_err(|error| format!("{name:?} has no snapshot: {error}\n"))?;
    if actual != expected {
        return Err(format!(
            "{name:?}: expected\n{expected}\nbut rustc printed\n{actual}\n"
        ));
    }
    Ok(())
}

/// Returns the text of a diagnostic, unless it is a summary of the others.
fn rendered(json: &str) -> Option<String> {
    let diagnostic: serde_json::Value = serde_json::from_str(json).expect(json);
    let text = diagnostic["rendered"].as_str()?;
    let is_summary =
        diagnostic["level"] == "failure-note" || text.starts_with("error: aborting due to");
    (!is_summary).then(|| normalized(&text.replace("ui-tests/fail/", "fail/")))
}

/// Removes what depends on the machine or on unrelated changes to akt: the paths and line numbers of
/// other crates, and the number of a trait's implementations.
fn normalized(diagnostic: &str) -> String {
    let workspace = workspace().to_str().unwrap();
    let mut lines = Vec::new();
    let mut is_foreign = false;
    for line in diagnostic.trim_end().lines() {
        let text = line.trim_start();
        let indent = &line[..line.len() - text.len()];
        let after_number = text.trim_start_matches(|letter: char| letter.is_ascii_digit());
        let mut line = line.to_owned();
        if let Some(location) = text.strip_prefix("--> ").or(text.strip_prefix("::: ")) {
            is_foreign = !location.starts_with("fail");
            if is_foreign {
                let file = location.rsplitn(3, ':').last().unwrap();
                let file = file.strip_prefix(workspace).unwrap_or(file);
                line = line.replace(
                    location,
                    &format!("$WORKSPACE/{}", file.trim_start_matches('/')),
                );
            }
        } else if indent.is_empty() && text.starts_with(char::is_alphabetic) {
            is_foreign = false;
        } else if is_foreign && after_number.starts_with(" |") {
            line = format!("{after_number:>width$}", width = line.chars().count());
        }
        lines.push(line);
    }
    without_margin(&with_short_lists(lines))
}

/// Cuts each list of a trait's implementations short, as rustc does without `--verbose`.
fn with_short_lists(lines: Vec<String>) -> Vec<String> {
    const SHOWN: usize = 8;
    let mut kept = Vec::new();
    let mut lines = lines.into_iter().peekable();
    while let Some(line) = lines.next() {
        let heading = line.find("the following other types implement");
        kept.push(line);
        let Some(column) = heading else { continue };
        let indent = " ".repeat(column);
        let mut list: Vec<_> =
            std::iter::from_fn(|| lines.next_if(|line| line.starts_with(&indent))).collect();
        if list.len() > SHOWN + 1 {
            list.truncate(SHOWN);
            list.push(format!("{indent}and $N others"));
        }
        kept.extend(list);
    }
    kept
}

/// Narrows the margin to the line numbers that are left.
fn without_margin(lines: &[String]) -> String {
    let numbered = lines.iter().filter(|line| {
        line.trim_start()
            .starts_with(|letter: char| letter.is_ascii_digit())
    });
    let unused = numbered
        .map(|line| line.len() - line.trim_start().len())
        .min();
    let margin = " ".repeat(unused.unwrap_or(0));
    lines
        .iter()
        .flat_map(|line| [line.strip_prefix(&margin).unwrap_or(line), "\n"])
        .collect()
}
