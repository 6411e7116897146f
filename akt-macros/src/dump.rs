//! Support for `AKT_DUMP=Account cargo build`, which prints the code generated for `Account`.

use std::env;
use std::io::Write;
use std::process::{Command, Stdio};

use proc_macro::TokenStream;

/// The environment variable that names the type to print.
const VARIABLE: &str = "AKT_DUMP";

/// Returns the expansion, and prints it if `AKT_DUMP` names the item.
///
/// An `option_env!` is appended so that Cargo rebuilds the crate when the variable changes. akt
/// itself is exempt, because rebuilding it would rebuild all of its dependents.
#[allow(clippy::print_stderr, reason = "Cargo forwards stderr to the user")]
pub(crate) fn dumped(attribute: &str, item: &TokenStream, made: TokenStream) -> TokenStream {
    let wanted = env::var(VARIABLE).unwrap_or_default();
    if !wanted.is_empty()
        && akt_codegen::subject(item.clone().into()).is_some_and(|name| name == wanted)
    {
        eprintln!(
            "// #[{attribute}] {wanted}\n{}",
            formatted(made.to_string())
        );
    }
    if env::var("CARGO_CRATE_NAME").is_ok_and(|name| name == "akt") {
        return made;
    }
    let asks: TokenStream = "const _: ::core::option::Option<&::core::primitive::str> = ::core::option_env!(\"AKT_DUMP\");"
        .parse()
        .unwrap_or_default();
    made.into_iter().chain(asks).collect()
}

/// Formats the code with rustfmt, or returns it unchanged if that fails.
fn formatted(code: String) -> String {
    let run = || {
        let mut rustfmt = Command::new(env::var_os("RUSTFMT").unwrap_or_else(|| "rustfmt".into()))
            .args(["--edition", "2024"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn()?;
        // rustfmt reads all input before writing, so this cannot deadlock. Dropping `input` closes
        // the pipe.
        if let Some(mut input) = rustfmt.stdin.take() {
            input.write_all(code.as_bytes())?;
        }
        let output = rustfmt.wait_with_output()?;
        Ok::<_, std::io::Error>(output.status.success().then_some(output.stdout))
    };
    match run() {
        Ok(Some(formatted)) => String::from_utf8(formatted).unwrap_or(code),
        Ok(None) | Err(_) => code,
    }
}
