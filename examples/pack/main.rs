//! Packs a CSV table into an `akt-csv1` archive. See `examples/data/SOURCE.md` for usage.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::ExitCode;
use std::{fs, io};

use akt_examples::archive;
use akt_examples::sort::sorted;
use clap::Parser;

/// Maximum compression: a table is packed once, and the level does not affect decoding speed.
const LEVEL: i32 = 22;

/// Packs a CSV table into an akt-csv1 archive.
#[derive(Debug, Parser)]
struct Args {
    /// The CSV file: comma-separated, without quoted fields.
    input: PathBuf,
    /// The archive to write.
    output: PathBuf,
    /// Sort the rows by these columns. The sort is stable and compares integers numerically.
    #[arg(long, value_name = "COLUMN", value_delimiter = ',')]
    sort: Vec<String>,
}

fn main() -> ExitCode {
    let args = Args::parse();
    match run(&args) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            // If stderr is closed, the exit code still reports the failure.
            let _ = io::Write::write_all(
                &mut io::stderr().lock(),
                format!("pack: {error}\n").as_bytes(),
            );
            ExitCode::FAILURE
        }
    }
}

fn run(args: &Args) -> Result<(), String> {
    let csv = fs::read(&args.input)
        .map_err(|error| format!("cannot read {}: {error}", args.input.display()))?;
    let csv = sorted(&csv, &args.sort)?;
    let packed = archive::pack(&csv, LEVEL).map_err(|error| format!("cannot compress: {error}"))?;
    let mut partial = OsString::from(&args.output);
    partial.push(".partial");
    fs::write(&partial, packed)
        .and_then(|()| fs::rename(&partial, &args.output))
        .map_err(|error| format!("cannot write {}: {error}", args.output.display()))
}
