//! Chat rooms with presence, credits and an assistant, on three nodes.
//!
//! ```sh
//! cargo run --bin rooms --features rooms
//! ```
//!
//! The application is in `grains`, `assistant` and `server`. See `examples/README.md` for its settings.
#![allow(
    clippy::disallowed_methods,
    clippy::print_stdout,
    unreachable_pub,
    reason = "an example"
)]

mod assistant;
mod grains;
mod launcher;
mod model;
mod server;

use std::net::SocketAddr;

use clap::Parser;
use tracing_subscriber::filter::LevelFilter;

type Error = Box<dyn std::error::Error + Send + Sync>;

/// Chat rooms with an assistant, on three nodes.
#[derive(Parser)]
#[command(
    name = "rooms",
    after_help = "The assistant is scripted, unless ROOMS_MODEL_URL is the base URL of an \
        OpenAI-compatible API.\nROOMS_MODEL names the model, and ROOMS_MODEL_KEY is the API key."
)]
struct Args {
    /// The address of the page
    #[arg(long, default_value = "127.0.0.1:3000")]
    listen: SocketAddr,
    /// Kill (-9) and restart one node after another
    #[arg(long, conflicts_with = "node")]
    chaos: bool,
    /// Run one node, configured by the AKT_* variables
    #[arg(long)]
    node: bool,
    /// Log only errors
    #[arg(long, requires = "node")]
    quiet: bool,
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let args = Args::parse();
    if !args.node {
        return launcher::run(args.listen, args.chaos).await;
    }
    let level = if args.quiet {
        LevelFilter::ERROR
    } else {
        LevelFilter::INFO
    };
    let logger = tracing_subscriber::fmt().with_writer(std::io::stderr);
    logger.with_max_level(level).init();
    Box::pin(server::run(args.listen)).await
}

/// Fails when the calls or the stored types change, so that the change gets a review.
#[test]
fn schema_is_unchanged() {
    akt::schema::SchemaLock::new()
        .actor::<grains::Room>()
        .actor::<grains::Wallet>()
        .message::<assistant::Answer>()
        .message::<grains::Draft>()
        .message::<grains::Overview>()
        .message::<grains::Post>()
        .message::<grains::Refusal>()
        .check("rooms/contracts.txt")
        .unwrap();
}
