//! Expands each `tests/golden/<macro>/<case>.in.rs` and compares the result with its `.out.rs` or
//! `.err.txt`.
//!
//! Set `BLESS=1` to update the files. These tests do not run the compiler; `ui-tests` checks that
//! generated code compiles.
#![allow(
    clippy::unwrap_used,
    clippy::panic,
    clippy::indexing_slicing,
    reason = "tests may panic"
)]

mod spans;
mod support;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use proc_macro2::TokenStream;
use support::{Error, Expansion, Item, errors, expand, items, remaining, remove_each_token};

#[test]
fn expansions_match() {
    let bless = std::env::var_os("BLESS").is_some();
    let mut wrong = Vec::new();
    for case in cases() {
        let (extension, actual) = render(&case);
        for other in ["out.rs", "err.txt"] {
            let path = beside(&case, other);
            if other != extension && path.exists() {
                assert!(bless, "{} is left over", path.display());
                fs::remove_file(path).unwrap();
            }
        }
        let path = beside(&case, extension);
        let expected = fs::read_to_string(&path).unwrap_or_default();
        if bless {
            fs::write(&path, actual).unwrap();
        } else if expected != actual {
            wrong.push(format!("── {}\n{actual}", path.display()));
        }
    }
    assert!(
        wrong.is_empty(),
        "run with BLESS=1 and review the diff:\n{}",
        wrong.join("\n")
    );
}

/// Checks the spans that go-to-definition relies on.
#[test]
fn references_have_user_token_spans() {
    let mut seen = 0;
    let mut wrong = Vec::new();
    for case in cases() {
        let path = beside(&case, "spans.txt");
        let Ok(expected) = fs::read_to_string(&path) else {
            continue;
        };
        let items = items(read(&case));
        let output = items.iter().map(|item| expand(item).output).collect();
        let actual = spans::spans(&fs::read_to_string(&case).unwrap(), output);
        seen += 1;
        if std::env::var_os("BLESS").is_some() {
            fs::write(&path, actual).unwrap();
        } else if expected != actual {
            wrong.push(format!("── {}\n{actual}", path.display()));
        }
    }
    assert!(seen > 0, "no case has a `.spans.txt` file");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn every_code_has_a_case() {
    let mut seen = BTreeSet::new();
    for case in cases() {
        for item in items(read(&case)) {
            // A code appears in a `compile_error!` or in a const assertion.
            let output = expand(&item).output.to_string();
            let codes = output.split("akt::docs::errors#").skip(1);
            seen.extend(codes.filter_map(|code| Some(code.get(..7)?.to_uppercase())));
        }
    }
    for code in akt_codegen::CODES {
        assert!(
            seen.contains(code.id),
            "no golden case shows {} ({})",
            code.id,
            code.title
        );
    }
}

/// Checks that each failing example in `errors.md` reports its own code. The corrected examples are
/// also compiled as doctests of akt.
#[test]
fn error_docs_match_diagnostics() {
    let manual = include_str!("../../akt/docs/errors.md");
    // These need nested macro expansion or type information. `ui-tests/fail` covers them.
    let by_rustc = [
        "AKT0008", "AKT0082", "AKT0083", "AKT0084", "AKT0093", "AKT0105",
    ];
    for section in manual.split("\n## ").filter(|text| text.starts_with("AKT")) {
        let code = &section[..7];
        if by_rustc.contains(&code) {
            continue;
        }
        let [wrong, right] = ["Wrong:", "Right:"].map(|part| example(section, part));
        assert_eq!(codes_of(&wrong), [code], "{wrong}");
        assert_eq!(codes_of(&right), [""; 0], "{right}");
        let is_actor = wrong.contains("#[actor") && wrong.contains("struct ");
        assert!(
            !is_actor || wrong.contains("#[handlers"),
            "{code}: the example also lacks a `#[handlers]` block"
        );
    }
}

/// Returns the code of an example, including hidden lines.
fn example(section: &str, part: &str) -> String {
    let code = section.split(part).nth(1).unwrap();
    let lines = code.lines().skip_while(|line| !line.starts_with("```"));
    let lines = lines.skip(1).take_while(|line| !line.starts_with("```"));
    let lines: Vec<&str> = lines
        .map(|line| line.strip_prefix("# ").unwrap_or(line))
        .collect();
    lines.join("\n").replace("#[akt::", "#[")
}

/// Returns the distinct codes that the macros report.
fn codes_of(source: &str) -> Vec<String> {
    let codes: BTreeSet<String> = items(source.parse().unwrap())
        .iter()
        .flat_map(|item| errors(&expand(item).output))
        .map(|error| error.code)
        .collect();
    codes.into_iter().collect()
}

/// Runs thousands of expansions in parallel, largest first to balance the load.
#[test]
fn an_unfinished_item_is_emitted_again() {
    let mut cases = cases();
    cases.sort_by_key(|case| std::cmp::Reverse(fs::metadata(case).unwrap().len()));
    let next = AtomicUsize::new(0);
    let threads = thread::available_parallelism().map_or(1, usize::from);
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                while let Some(case) = cases.get(next.fetch_add(1, Ordering::Relaxed)) {
                    items(read(case))
                        .iter()
                        .flat_map(Item::in_parts)
                        .for_each(|item| is_emitted_again(case, &item));
                }
            });
        }
    });
}

fn is_emitted_again(case: &Path, item: &Item) {
    for unfinished in remove_each_token(item) {
        let Expansion { output, .. } = expand(&unfinished);
        if let Err(missing) = remaining(&unfinished, &output) {
            panic!(
                "{}: `{missing}` is missing from the expansion of\n{}",
                case.display(),
                unfinished.tokens()
            );
        }
    }
}

#[test]
fn bodies_are_not_read() {
    let source = "
        #[main] async fn main() { let x = system. ; if }
        #[handlers] impl A { #[handler] pub fn go(&mut self) { self. ; match } }
    ";
    for item in items(source.parse().unwrap()) {
        assert!(errors(&expand(&item).output).is_empty());
    }
}

#[test]
fn nothing_names_akt_when_its_path_is_given() {
    let source = "
        #[actor(crate = other)] struct A;
        #[handlers(crate = other)] impl A {
            #[on(start)] fn start(&mut self, ctx: &mut Ctx) {}
            #[on(terminated)] fn gone(&mut self, t: Terminated) {}
            #[handler(message)] pub async fn on(&mut self, ctx: &Ctx, m: M) -> io::Result<u8> {}
        }
        #[grain(key = u64, crate = other)] struct G;
        #[message(crate = other)] struct M(Box<M>);
        #[protocol(crate = other)] trait P { fn go(&self, m: M) -> io::Result<u8>; }
        #[handlers(P, crate = other)] impl B { #[handler] pub fn go(&mut self, m: M) -> io::Result<u8> {} }
        implement! {
            { trait P { fn go(&self, m: M) -> u8; } } { other::__private } { P }
            { impl B { #[handler] pub fn go(&mut self, m: M) -> u8; } }
        }
        #[main(crate = other)] async fn main() {}
        #[derive(GrainKey)] #[grain_key(crate = other)] struct K(u8);
    ";
    for item in items(source.parse().unwrap()) {
        let output = expand(&item).output.to_string();
        assert!(!output.contains("akt"), "{output}");
    }
}

fn cases() -> Vec<PathBuf> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden");
    let mut cases = Vec::new();
    for folder in fs::read_dir(root).unwrap() {
        for file in fs::read_dir(folder.unwrap().path()).unwrap() {
            let path = file.unwrap().path();
            if path.to_string_lossy().ends_with(".in.rs") {
                cases.push(path);
            }
        }
    }
    cases.sort();
    assert!(!cases.is_empty());
    cases
}

fn beside(case: &Path, extension: &str) -> PathBuf {
    let name = case
        .file_name()
        .unwrap()
        .to_string_lossy()
        .replace("in.rs", extension);
    case.with_file_name(name)
}

fn read(case: &Path) -> TokenStream {
    fs::read_to_string(case).unwrap().parse().unwrap()
}

/// Returns the formatted expansion, or all errors if any is unconditional.
fn render(case: &Path) -> (&'static str, String) {
    let outputs: Vec<TokenStream> = items(read(case))
        .iter()
        .map(|item| expand(item).output)
        .collect();
    let errors: Vec<Error> = outputs.iter().flat_map(errors).collect();
    if !errors.iter().all(|error| error.is_conditional) {
        let errors: Vec<String> = errors.iter().map(Error::to_string).collect();
        return ("err.txt", errors.concat());
    }
    let output: TokenStream = outputs.into_iter().collect();
    let file = syn::parse2(output.clone())
        .unwrap_or_else(|error| panic!("{}: {error}\n{output}", case.display()));
    ("out.rs", prettyplease::unparse(&file))
}
