//! Compiles each program in `fail/` and compares rustc's output with its `.stderr` snapshot.
//!
//! Set `BLESS=1` to update the snapshots.
//!
//! The test runs rustc directly, against the build of akt that this binary is linked with. Going
//! through Cargo, as trybuild does, would compile akt and all of its dependencies a second time.

use std::any::TypeId;
use std::env::{self, consts::EXE_EXTENSION};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::{fs, iter, thread};

#[test]
fn what_users_see() {
    let compiler = Compiler::find();
    let cases = files(Path::new("fail"), "", ".rs");
    assert!(!cases.is_empty(), "no programs in `fail/`");

    let next = AtomicUsize::new(0);
    let work = || -> Vec<String> {
        iter::from_fn(|| cases.get(next.fetch_add(1, Ordering::Relaxed)))
            .filter_map(|case| check(&compiler, case).err())
            .collect()
    };
    let threads = thread::available_parallelism().map_or(1, usize::from);
    let failures: Vec<String> = thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        let results = workers.into_iter().map(|worker| worker.join().unwrap());
        results.flatten().collect()
    });
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn check(compiler: &Compiler, case: &Path) -> Result<(), String> {
    // Snapshots use forward slashes on every platform.
    let name = format!("ui-tests/fail/{}", case.file_name().unwrap().display());
    // Without `--verbose`, rustc abbreviates long types and writes them to a file.
    let output = compiler
        .command()
        .args(["--emit=metadata", "--verbose", "-Adead_code", &name])
        .output()
        .expect("failed to run rustc");
    if output.status.success() {
        return Err(format!("{name} compiled, but must fail"));
    }
    let actual = normalize(&String::from_utf8_lossy(&output.stderr));
    let snapshot = case.with_extension("stderr");
    if env::var_os("BLESS").is_some() {
        fs::write(&snapshot, &actual).unwrap();
    }
    let expected = fs::read_to_string(&snapshot).unwrap_or_default();
    if expected.lines().eq(actual.lines()) {
        return Ok(());
    }
    Err(format!(
        "{name} does not match its snapshot (set BLESS=1 to update it)\n\
         --- expected\n{expected}--- actual\n{actual}"
    ))
}

/// Runs rustc with one build of akt as the only dependency.
struct Compiler {
    deps: PathBuf,
    akt: PathBuf,
    out: PathBuf,
}

impl Compiler {
    /// Finds the build of akt that this binary is linked with.
    ///
    /// The target directory can hold builds with other features, flags or toolchains. Type IDs
    /// differ between builds, so a program that prints one identifies the right library.
    fn find() -> Self {
        let deps = env::current_exe().unwrap().parent().unwrap().to_owned();
        let out = Path::new(env!("CARGO_TARGET_TMPDIR")).join("compile-fail");
        fs::create_dir_all(&out).unwrap();
        let probe = out.join("probe.rs");
        let source = r#"fn main() {
            print!("{:?}", std::any::TypeId::of::<akt::prelude::ActorSystem>());
        }"#;
        fs::write(&probe, source).unwrap();
        let expected = format!("{:?}", TypeId::of::<akt::prelude::ActorSystem>());

        let mut candidates = files(&deps, "libakt-", ".rlib");
        candidates.sort_by_key(|path| path.metadata().and_then(|file| file.modified()).ok());
        let mut errors = String::new();
        for akt in candidates.into_iter().rev() {
            let (deps, out) = (deps.clone(), out.clone());
            let compiler = Self { deps, akt, out };
            let build = compiler.command().arg(&probe).output();
            let build = build.expect("failed to run rustc");
            let mut run = Command::new(probe.with_extension(EXE_EXTENSION));
            if build.status.success() && run.output().unwrap().stdout == expected.as_bytes() {
                return compiler;
            }
            errors.push_str(&String::from_utf8_lossy(&build.stderr));
        }
        panic!("no matching build of akt in {}\n{errors}", deps.display());
    }

    fn command(&self) -> Command {
        let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
        // akt's metadata refers to its sources relative to the workspace root.
        rustc
            .current_dir("..")
            .args(["--edition=2024", "--color=never", "--diagnostic-width=140"])
            .arg(format!("--extern=akt={}", self.akt.display()))
            .arg(format!("-Ldependency={}", self.deps.display()))
            .arg(format!("--out-dir={}", self.out.display()))
            .env_remove("AKT_DUMP");
        rustc
    }
}

fn files(dir: &Path, prefix: &str, suffix: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(Result::unwrap);
    let matching = entries.filter(|entry| {
        let name = entry.file_name().display().to_string();
        name.starts_with(prefix) && name.ends_with(suffix)
    });
    matching.map(|entry| entry.path()).collect()
}

/// Removes the parts of rustc's output that depend on the machine or on unrelated code: excerpts
/// from other crates, the width of the line number column, the tail of long impl lists, and the
/// summary.
fn normalize(stderr: &str) -> String {
    const MAX_IMPLS: usize = 8;
    const SUMMARY: [&str; 3] = [
        "error: aborting due to",
        "Some errors have detailed explanations",
        "For more information about",
    ];
    let mut lines = Vec::new();
    let (mut gutter, mut external) = (0, false);
    let mut listed_impls = None;
    for line in stderr.replace("ui-tests/fail/", "fail/").lines() {
        let text = line.trim_start();
        listed_impls = match listed_impls {
            _ if text.starts_with("= help: the following other types") => Some(0),
            Some(count) if line.starts_with("          ") => Some(count + 1),
            _ => None,
        };
        if listed_impls > Some(MAX_IMPLS) {
            continue;
        }
        let unnumbered = text.trim_start_matches(char::is_numeric).trim_start();
        if let Some(path) = text.strip_prefix("--> ").or(text.strip_prefix("::: ")) {
            gutter = line.len() - text.len();
            external = !path.starts_with("fail/");
        } else if line.is_empty() || line.starts_with(char::is_alphabetic) {
            (gutter, external) = (0, false);
        } else if !unnumbered.starts_with(['|', '.']) {
            external = false;
        }
        if external || SUMMARY.iter().any(|summary| line.starts_with(summary)) {
            continue;
        }
        let line = match line.split_at_checked(gutter) {
            _ if line.starts_with("...") => "...".to_owned(),
            Some((number, rest)) if gutter > 0 => format!("{:>2}{rest}", number.trim()),
            _ => line.to_owned(),
        };
        lines.push(line.trim_end().to_owned());
    }
    format!("{}\n", lines.join("\n").trim_end())
}
