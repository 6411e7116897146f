//! The command line.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Parser, Subcommand, ValueEnum, value_parser};

const AFTER_HELP: &str = "\
The token is read from --token-file or AKT_ADMIN_TOKEN. `data`, `store check`, `sagas history` and
`sagas signal` need a data token instead, from --data-token-file or AKT_DATA_TOKEN.

Exit codes:
  0  Success
  1  The request failed or was refused
  2  Invalid arguments
  3  The admin server is unreachable
  4  The token is missing or wrong
  5  A member is unreachable or suspected, there is no quorum, or stored data has a problem
  6  `data exists` found no such grain";

/// Inspects and operates an akt cluster through the admin server of any member.
#[derive(Parser)]
#[command(name = "akt", version, after_help = AFTER_HELP)]
pub(crate) struct Args {
    /// The admin server.
    #[arg(
        long,
        global = true,
        env = "AKT_ADMIN_URL",
        hide_env_values = true,
        default_value = "http://127.0.0.1:7900"
    )]
    pub(crate) url: String,

    /// Read the token from this file.
    #[arg(long, global = true, env = "AKT_ADMIN_TOKEN_FILE", value_name = "FILE")]
    pub(crate) token_file: Option<PathBuf>,

    /// Read the token for stored data from this file.
    #[arg(long, global = true, env = "AKT_DATA_TOKEN_FILE", value_name = "FILE")]
    pub(crate) data_token_file: Option<PathBuf>,

    /// Print JSON.
    #[arg(long, global = true)]
    pub(crate) json: bool,

    #[command(subcommand)]
    pub(crate) command: Command,
}

#[derive(Subcommand)]
pub(crate) enum Command {
    #[command(flatten)]
    Cluster(ClusterCommand),
    /// List, show and repair stored grains, without activating them.
    #[command(subcommand)]
    Data(crate::data::DataCommand),
    /// Back up, restore, move or check a whole store.
    #[command(subcommand)]
    Store(crate::store::StoreCommand),
    /// Create a certificate authority and certificates. Never overwrites a file.
    #[command(subcommand)]
    Cert(CertCommand),
}

#[derive(Subcommand)]
pub(crate) enum ClusterCommand {
    /// List the members and their state.
    Members,
    /// Show the busiest handlers and grains, and the deepest mailboxes.
    Top {
        /// The number of rows in each table.
        #[arg(long, default_value_t = 10, value_parser = value_parser!(u16).range(1..=1000))]
        limit: u16,
        /// Refresh every two seconds until interrupted.
        #[arg(long)]
        watch: bool,
    },
    /// Count the active grains by kind and node.
    Grains {
        /// Show only this member, by name or address.
        #[arg(long)]
        node: Option<String>,
    },
    /// Show which node owns a grain and why, without activating it.
    Explain {
        /// The kind's name, as `akt grains` prints it.
        kind: String,
        /// The key. Separate the fields of a compound key with `/`. Inside a field, write `/` as `%2F` and `%` as `%25`.
        #[arg(allow_negative_numbers = true)]
        key: String,
    },
    /// End the activation of a grain whose handler is stuck. `akt get attention` lists them.
    ///
    /// The stuck call fails, and a new activation handles the waiting messages.
    EndActivation {
        /// The grain's path, such as /grain/Order/42.
        path: String,
    },
    /// Print a table of the API, or list the tables.
    Get {
        /// The table's name.
        table: Option<String>,
        /// Show only this member, by name or address.
        #[arg(long, requires = "table")]
        node: Option<String>,
        /// Sort by this column.
        #[arg(long, requires = "table", value_name = "COLUMN")]
        sort: Option<String>,
    },
    /// Make a member hand off its grains and leave. Its process keeps running until it is stopped.
    Drain {
        /// The member's name or address.
        node: String,
        /// How long to wait until it has left.
        #[arg(long, default_value = "2m", value_parser = humantime::parse_duration)]
        timeout: Duration,
    },
    /// List the suspended sagas, or list, show or act on sagas.
    Sagas {
        #[command(subcommand)]
        command: Option<crate::sagas::SagaCommand>,
    },
    /// Control a projection on all nodes. `akt get projections` lists them.
    Projection {
        /// The action to apply.
        action: ProjectionAction,
        /// The projection's name.
        name: String,
        /// Rebuild even if no setup clears the output, or if events were deleted.
        #[arg(long)]
        force: bool,
    },
    /// Show the leader and the voters of the control log.
    Quorum {
        #[command(subcommand)]
        command: Option<QuorumCommand>,
    },
    /// Make every member stop counting the replicas of replicated data that are down.
    ForgetReplicas {
        /// Confirm that those replicas are stopped. If they are only cut off, both sides can reach a
        /// majority.
        #[arg(long, required = true)]
        down_replicas_are_stopped: bool,
    },
}

#[derive(Clone, Copy, ValueEnum, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ProjectionAction {
    /// Stop handling events.
    Pause,
    /// Continue after a pause or a halt.
    Resume,
    /// Skip the events that are failing now.
    Skip,
    /// Run the setup again, and handle all stored events from the start.
    Rebuild,
    /// Delete the offsets of a projection that no member runs.
    Remove,
}

#[derive(Subcommand)]
pub(crate) enum QuorumCommand {
    /// Replace a control log that has permanently lost most of its voters.
    Recover {
        /// Confirm that the missing voters are stopped. If they are only cut off, strict grains can
        /// run twice.
        #[arg(long, required = true)]
        missing_voters_are_stopped: bool,
    },
}

#[derive(Subcommand)]
pub(crate) enum CertCommand {
    /// Write ca.crt and ca.key.
    Ca {
        /// The directory of the files.
        #[arg(long, default_value = ".")]
        dir: PathBuf,
        /// How long the certificate is valid.
        #[arg(long, default_value_t = 3650, value_parser = value_parser!(u16).range(1..))]
        days: u16,
    },
    /// Write NAME.crt and NAME.key for a member.
    Node {
        #[command(flatten)]
        leaf: Leaf,
        /// The name that members expect of each other, as in AKT_TLS_SERVER_NAME.
        #[arg(long, default_value = "akt", value_parser = dns_name)]
        server_name: String,
    },
    /// Write NAME.crt and NAME.key for a client, which cannot join the cluster.
    Client(Leaf),
}

#[derive(clap::Args)]
pub(crate) struct Leaf {
    /// The DNS name in the certificate.
    #[arg(value_parser = dns_name)]
    pub(crate) name: String,
    /// The directory of the files, including ca.crt and ca.key.
    #[arg(long, default_value = ".")]
    pub(crate) dir: PathBuf,
    /// How long the certificate is valid.
    #[arg(long, default_value_t = 365, value_parser = value_parser!(u16).range(1..))]
    pub(crate) days: u16,
}

/// A DNS name is also safe as a file name.
fn dns_name(text: &str) -> Result<String, &'static str> {
    rustls::pki_types::DnsName::try_from(text)
        .map(|_| text.to_owned())
        .map_err(|_| "use a DNS name such as node-1")
}
