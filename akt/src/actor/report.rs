//! Reports of the wire names, IDs and memory sizes of actors and protocols.

use std::any::type_name;
use std::fmt;

use crate::actor::protocol::facet::{Facet, implemented};
use crate::actor::remoting::codec::{MethodInfo, Remoting, WireProtocol};
use crate::actor::traits::Actor;
use crate::wire::MethodId;

/// Returns the wire IDs and memory sizes of an actor (`report::<Account>()`) or a protocol
/// (`report::<dyn Ledger>()`), for inspection or size regression tests.
///
/// ```
/// use akt::prelude::*;
///
/// #[actor(remote, name = "bank.Account")]
/// struct Account {
///     balance: u64,
/// }
///
/// #[handlers]
/// impl Account {
///     #[handler]
///     pub async fn deposit(&mut self, amount: u64) -> u64 {
///         self.balance += amount;
///         self.balance
///     }
/// }
///
/// let report = akt::report::<Account>();
/// assert_eq!(report.name, "bank.Account");
/// assert_eq!(report.state_bytes, 8);
/// assert_eq!(report.methods[0].name, "deposit");
/// assert!(report.futures[0].1 < 64, "{report}");
/// println!("{report}");
/// ```
///
/// If an actor is remote only through a protocol, the report shows that protocol's IDs:
///
/// ```
/// use akt::prelude::*;
///
/// #[protocol(remote, name = "bank.Ledger")]
/// trait Ledger {
///     fn total(&self) -> u64;
/// }
///
/// #[actor]
/// struct Vault(u64);
///
/// #[handlers(Ledger)]
/// impl Vault {
///     #[handler]
///     pub fn total(&self) -> u64 {
///         self.0
///     }
/// }
///
/// let (vault, ledger) = (akt::report::<Vault>(), akt::report::<dyn Ledger>());
/// assert!(vault.is_remote && ledger.is_remote);
/// assert_eq!(vault.protocols[0].name, "dyn bank.Ledger");
/// assert_eq!(vault.protocols[0].methods, ledger.methods);
/// ```
#[must_use]
pub fn report<A: Facet + ?Sized>() -> Report {
    A::report()
}

/// The wire IDs and memory sizes returned by [`report()`]. Displays as a table.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Report {
    /// The path of the type.
    pub type_name: &'static str,
    /// The wire name.
    pub name: &'static str,
    /// Whether other nodes can call it: an actor by all of its handlers, or by one of its
    /// [`protocols`](Self::protocols).
    pub is_remote: bool,
    /// Bytes of the actor's state; a protocol has none.
    pub state_bytes: usize,
    /// The size of a queued message in bytes, determined by the largest one. Anything beyond 64
    /// bytes enlarges every message, so box large, rarely used arguments. Protocol messages are
    /// queued as the actor's own messages.
    pub message_bytes: usize,
    /// The handlers that are `pub`, or the methods of the protocol. Ids and fingerprints are 0
    /// where other nodes do not call them by this type.
    pub methods: Vec<MethodInfo>,
    /// The protocols that the actor implements, in the order in which it names them.
    pub protocols: Vec<ReportedProtocol>,
    /// The size in bytes of each async handler's future, used while the handler runs.
    pub futures: &'static [(&'static str, usize)],
}

/// A protocol that an actor implements, as its [`Report`] has it.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReportedProtocol {
    /// The path of the trait, after `dyn`.
    pub type_name: &'static str,
    /// The wire name.
    pub name: &'static str,
    /// Whether other nodes can call the actor by it.
    pub is_remote: bool,
    /// Its methods. Ids and fingerprints are 0 if it is not remote.
    pub methods: Vec<MethodInfo>,
}

impl Report {
    /// Builds the fields that actors and protocols have in common.
    pub(super) fn of<F: Facet + ?Sized>() -> Self {
        let is_remote = <<F::Protocol as WireProtocol>::Remoting as Remoting>::REMOTE;
        Self {
            type_name: type_name::<F>(),
            name: <F::Protocol as WireProtocol>::name().text,
            is_remote,
            state_bytes: 0,
            message_bytes: size_of::<F::Protocol>(),
            methods: called(is_remote, <F::Protocol as WireProtocol>::methods()),
            protocols: Vec::new(),
            futures: &[],
        }
    }

    pub(super) fn of_actor<A: Actor>() -> Self {
        let protocols: Vec<ReportedProtocol> = implemented::<A::Protocol>()
            .map(|protocol| ReportedProtocol {
                type_name: (protocol.ty)(),
                name: protocol.name,
                is_remote: protocol.remote,
                methods: called(protocol.remote, (protocol.methods)()),
            })
            .collect();
        let own = Self::of::<A>();
        Self {
            is_remote: own.is_remote || protocols.iter().any(|protocol| protocol.is_remote),
            state_bytes: size_of::<A>(),
            protocols,
            futures: A::FUTURES,
            ..own
        }
    }
}

/// The methods as other nodes call them, if they do.
fn called(is_remote: bool, mut methods: Vec<MethodInfo>) -> Vec<MethodInfo> {
    if !is_remote {
        for method in &mut methods {
            method.id = MethodId(0);
            method.fingerprint = 0;
            method.aliases = &[];
        }
    }
    methods
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "{} `{}`, {}",
            self.type_name,
            self.name,
            place(self.is_remote)
        )?;
        writeln!(f, "  state    {:>6} bytes", self.state_bytes)?;
        writeln!(f, "  message  {:>6} bytes", self.message_bytes)?;
        show(&self.methods, f)?;
        for (name, bytes) in self.futures {
            writeln!(f, "  {name:<24} future of {bytes} bytes")?;
        }
        for protocol in &self.protocols {
            let ReportedProtocol {
                type_name, name, ..
            } = protocol;
            writeln!(
                f,
                "  by {type_name} `{name}`, {}",
                place(protocol.is_remote)
            )?;
            show(&protocol.methods, f)?;
        }
        Ok(())
    }
}

fn place(is_remote: bool) -> &'static str {
    if is_remote { "remote" } else { "local" }
}

fn show(methods: &[MethodInfo], f: &mut fmt::Formatter<'_>) -> fmt::Result {
    for method in methods {
        if method.id == MethodId(0) {
            writeln!(f, "  {}", method.name)?;
        } else {
            let id = method.id.0;
            let types = method.fingerprint;
            writeln!(f, "  {:<24} id {id:08x}  types {types:08x}", method.name)?;
        }
    }
    Ok(())
}
