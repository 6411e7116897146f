//! The control protocol between launcher and nodes: JSON lines over each node's stdin and stdout.
//!
//! ```text
//!   launcher              node 1                     every other node
//!      │ Join ──────────────▶ │
//!      │ ◀──── Started(addr)  │
//!      │ Join { seed: addr } ───────────────────────────▶ │
//!      │ ◀───────────── Ready │ ◀───── gossip ─────▶ │ Ready ──▶ launcher
//!      │ Replay ────────────▶ │ ◀───── grains ─────▶ │
//!      │ ◀────────── Progress │
//!      │ ◀────────────── Done │
//!      │ Leave ─────────────▶ │  and to all others; then the processes exit
//! ```
//!
//! If stdin closes before `Leave`, the launcher is gone and the node exits immediately.

use std::fmt;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::replay::Replayed;
use crate::row::Scheduled;

/// A command from the launcher to a node.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Order {
    /// Bind the port and join the cluster.
    Join {
        /// The shared secret that authenticates the nodes.
        secret: Secret,
        /// The address of the first node, which is the only seed, or `None` for that node itself.
        seed: Option<SocketAddr>,
        /// The URL of the store, if the grains are durable. It may contain a password.
        store: Option<String>,
    },
    /// Send all flights and collect the result. Sent only to the first node.
    Replay,
    /// Leave the cluster and exit.
    Leave,
}

/// A message from a node to the launcher.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Report {
    /// The node is a member at this address, and hosts grains.
    Started(SocketAddr),
    /// The first node serves the dashboard.
    Dashboard {
        /// Its link, including the tokens.
        link: String,
        /// The first field of the durable grains' keys, if the run has a store.
        run: Option<u64>,
    },
    /// This node sees all nodes as members.
    Ready,
    /// Progress of the replay.
    Progress {
        /// The number of flights processed.
        taken: u64,
        /// The scheduled departure of the latest flight.
        at: Scheduled,
    },
    /// Asks the launcher to kill a node.
    Kill {
        /// The node number.
        number: u16,
        /// The number of flights acknowledged so far.
        after_rows: u64,
    },
    /// Asks the launcher to start the killed node again.
    Restart {
        /// The node number.
        number: u16,
        /// Its address.
        addr: SocketAddr,
    },
    /// The cluster has recovered from a kill.
    Recovered {
        /// The node number.
        number: u16,
        /// The time since the kill.
        after: std::time::Duration,
    },
    /// The result.
    Done(Box<Replayed>),
    /// Another node stopped responding, and this node is exiting.
    Silent {
        /// The number of the other node.
        number: u16,
        /// How the failure was detected.
        why: String,
    },
    /// The node failed and is exiting.
    Failed(String),
}

/// A random passphrase shared by the processes of one run. It is never passed on the command line,
/// which other users of the machine can read.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Secret(String);

impl Secret {
    /// Generates a secret.
    ///
    /// # Errors
    ///
    /// Fails if the system's random number generator does.
    pub(crate) fn random() -> Result<Self, getrandom::Error> {
        let mut bytes = [0_u8; 32];
        getrandom::fill(&mut bytes)?;
        Ok(Self(hex::encode(bytes)))
    }

    /// Returns the passphrase.
    pub(crate) fn phrase(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Secret")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_differ_and_are_not_shown() {
        let one = Secret::random().unwrap();
        let other = Secret::random().unwrap();
        assert_eq!(one.phrase().len(), 64);
        assert_ne!(one.phrase(), other.phrase());
        assert!(!format!("{one:?}").contains(one.phrase()));
    }

    #[test]
    fn an_order_is_one_line() {
        let order = Order::Join {
            store: None,
            secret: Secret::random().unwrap(),
            seed: Some(([127, 0, 0, 1], 4100).into()),
        };
        let line = serde_json::to_string(&order).unwrap();
        assert!(
            !line.contains('\n') && line.contains("127.0.0.1:4100"),
            "{line}"
        );
        assert!(matches!(
            serde_json::from_str(&line),
            Ok(Order::Join { seed: Some(_), .. })
        ));
    }
}
