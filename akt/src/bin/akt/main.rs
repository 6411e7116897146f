//! The `akt` command: a client of the admin API, and a tool that creates certificates.

mod args;
mod cert;
mod client;
mod commands;
mod error;
mod output;
mod sagas;

use std::io::{self, Write};
use std::process::ExitCode;

use clap::Parser;

use crate::args::{Args, Command};
use crate::client::Client;
use crate::error::{Error, Result};
use crate::output::{Output, printable};

fn main() -> ExitCode {
    let args = Args::parse();
    let output = Output { is_json: args.json };
    match run(args, output) {
        // A reader such as `head` may close the pipe early.
        Ok(()) | Err(Error::PipeClosed) => ExitCode::SUCCESS,
        Err(error) => {
            let _ = writeln!(io::stderr(), "akt: {}", printable(&error.to_string()));
            ExitCode::from(error.exit_code())
        }
    }
}

fn run(args: Args, output: Output) -> Result {
    match args.command {
        Command::Cert(command) => cert::run(&command, output),
        Command::Cluster(command) => {
            let runtime = tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build();
            let runtime = runtime.map_err(Error::failed)?;
            runtime.block_on(async {
                let client = Client::new(&args.url, args.token_file.as_deref())?;
                commands::run(&client, command, output).await
            })
        }
    }
}
