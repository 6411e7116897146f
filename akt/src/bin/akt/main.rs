//! The `akt` command: a client of the admin API, and a tool that copies stores and creates
//! certificates.

mod args;
mod cert;
mod client;
mod commands;
mod data;
mod error;
mod output;
mod rename;
mod sagas;
mod store;
mod upgrade;

use std::io::{self, Write};
use std::process::ExitCode;

use clap::Parser;

use crate::args::{Args, ClusterCommand, Command};
use crate::client::{Client, Role};
use crate::error::{Error, Result};
use crate::output::{Output, printable};
use crate::store::StoreCommand;

fn main() -> ExitCode {
    let args = Args::parse();
    let output = Output { is_json: args.json };
    match run(args, output) {
        // A reader such as `head` may close the pipe early.
        Ok(()) | Err(Error::PipeClosed) => ExitCode::SUCCESS,
        Err(Error::Absent) => ExitCode::from(Error::Absent.exit_code()),
        Err(error) => {
            let _ = writeln!(io::stderr(), "akt: {}", printable(&error.to_string()));
            ExitCode::from(error.exit_code())
        }
    }
}

fn run(args: Args, output: Output) -> Result {
    let admin_client = || Client::new(&args.url, Role::Admin, args.token_file.as_deref());
    let data_client = || Client::new(&args.url, Role::Data, args.data_token_file.as_deref());
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build();
    runtime.map_err(Error::failed)?.block_on(async {
        match args.command {
            Command::Cert(command) => cert::run(&command, output),
            Command::Cluster(ClusterCommand::Sagas {
                command: Some(command),
            }) if command.needs_data_token() => {
                sagas::run(&data_client()?, Some(command), output).await
            }
            Command::Cluster(command) => commands::run(&admin_client()?, command, output).await,
            Command::Data(command) => data::run(&data_client()?, command, output).await,
            Command::Store(StoreCommand::Check { source: None, kind }) => {
                store::check_online(&data_client()?, kind, output).await
            }
            Command::Store(command) => store::run(command, output).await,
        }
    })
}
