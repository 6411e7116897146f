//! Printing generated code with `AKT_DUMP=Transfer cargo build`.

use std::path::PathBuf;
use std::process::Command;
use std::{env, fs};

/// Returns the newest build of the proc-macro library.
fn library() -> PathBuf {
    let folder = akt_tests::support::programs_folder().join("build/akt-macros");
    let builds = fs::read_dir(&folder).unwrap();
    let outputs = builds.filter_map(|build| fs::read_dir(build.unwrap().path().join("out")).ok());
    let files = outputs.flatten().map(|entry| entry.unwrap().path());
    let libraries = files.filter(|path| {
        let name = path.file_stem().unwrap().to_string_lossy();
        let of_macros = name.trim_start_matches("lib").starts_with("akt_macros-");
        of_macros
            && path
                .extension()
                .is_some_and(|end| end == env::consts::DLL_EXTENSION)
    });
    let newest = libraries.max_by_key(|path| path.metadata().unwrap().modified().unwrap());
    newest.unwrap_or_else(|| panic!("cargo builds the macros in {}", folder.display()))
}

/// Returns a rustc command. akt need not be linked, because the macros run before that causes
/// errors.
fn compiler(program_name: &str) -> Command {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR"));
    let source = folder.join(format!("{program_name}.rs"));
    let program = "
        #[akt_macros::message] pub struct Transfer { amount: u64 }
        #[akt_macros::message] pub struct Order { item: String }
    ";
    fs::write(&source, program).unwrap();
    let mut rustc = Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()));
    rustc.args([
        "--edition",
        "2024",
        "--crate-type",
        "lib",
        "--emit",
        "metadata,dep-info",
    ]);
    rustc.arg("--out-dir").arg(&folder).arg("--extern");
    rustc.arg(format!("akt_macros={}", library().display()));
    rustc.arg(source).env_remove("AKT_DUMP");
    rustc
}

/// Returns the compiler's output.
fn compiled(wanted: Option<&str>) -> String {
    let mut rustc = compiler(&format!("dump_{}", wanted.unwrap_or("nothing")));
    if let Some(wanted) = wanted {
        rustc.env("AKT_DUMP", wanted);
    }
    String::from_utf8(rustc.output().unwrap().stderr).unwrap()
}

#[test]
fn requested_type_expansion_is_printed() {
    let printed = compiled(Some("Transfer"));
    let mut lines = printed
        .lines()
        .skip_while(|line| !line.starts_with("// #["));
    assert_eq!(lines.next(), Some("// #[message] Transfer"), "{printed}");
    assert!(
        lines.any(|line| line.contains("::akt::__private::Schema for Transfer")),
        "{printed}"
    );
    assert!(!printed.contains("// #[message] Order"), "{printed}");
}

#[test]
fn nothing_is_printed_unasked() {
    let printed = compiled(None);
    assert!(
        printed.contains("akt"),
        "the program was compiled: {printed}"
    );
    assert!(!printed.contains("// #["), "{printed}");
}

/// Cargo rebuilds a crate when an environment variable that it read has changed.
#[test]
fn dump_variable_rebuilds_user_crates_but_not_akt() {
    for (crate_name, asks) in [("bank", true), ("akt", false)] {
        let program = format!("dump_in_{crate_name}");
        let mut rustc = compiler(&program);
        rustc.env("CARGO_CRATE_NAME", crate_name).output().unwrap();
        let file = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join(format!("{program}.d"));
        let known = fs::read_to_string(file).unwrap();
        assert!(known.contains(&program), "{known}");
        assert_eq!(known.contains("env-dep:AKT_DUMP"), asks, "{known}");
    }
}
