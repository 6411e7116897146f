//! The caller's side of the rule that no call runs without an argument that it sets.
//!
//! A host with [`CHECKS_ARGUMENTS`] knows its own arguments, so the caller only marks the call as
//! strict. An older host skips what it does not know, and announces only a fingerprint of its whole
//! protocol. If that differs, the caller has to assume that any argument with a default may be new.

use std::sync::atomic::Ordering;

use crate::actor::SendFault;
use crate::base::text::Sanitized;
use crate::remote::core::Core;
use crate::remote::peer::Peer;
use crate::remote::proto::handshake::CHECKS_ARGUMENTS;
use crate::system::ActorSystem;
use crate::wire::{KindId, SetArguments};

impl Peer {
    /// Returns `true` if the latest handshake showed a version of akt before 0.1.5.
    pub(in crate::remote) fn skips_unknown_arguments(&self) -> bool {
        let features = self.features.load(Ordering::Relaxed);
        features != 0 && features & CHECKS_ARGUMENTS == 0
    }
}

impl Core {
    /// Returns `true` if the peer hosts the kind, in a version that is not known to be this node's.
    pub(in crate::remote) fn hosts_other_version(&self, peer: &Peer, kind: KindId) -> bool {
        let theirs = peer.theirs().serves(kind.0);
        theirs.is_some() && theirs != self.protocols.fingerprint(kind.0)
    }
}

/// Decides about a call whose host may be one that skips unknown arguments.
pub(in crate::remote) fn check_older_host(
    system: &ActorSystem,
    arguments: &[u8],
) -> Result<(), SendFault> {
    let Some(argument) = SetArguments::read(arguments).and_then(|set| set.first_optional()) else {
        return Ok(());
    };
    let argument = Sanitized(&argument);

    if system.switches().refuses_unknown_arguments {
        if system.is_first_warning("argument withheld from an older host", "") {
            tracing::warn!(
                %argument,
                "keeping calls that set an optional argument from nodes that run other handlers \
                 on akt 0.1.4 or earlier"
            );
        }
        let reason = format!("an older version of akt could skip `{argument}`");
        return Err(SendFault::UnknownArgument(reason.into()));
    }

    if system.is_first_warning("argument sent to an older host", "") {
        tracing::warn!(
            %argument,
            "a node runs other handlers on akt 0.1.4 or earlier, and skips this argument if it does \
             not know it; select `Defaults::V2` to refuse such calls"
        );
    }
    Ok(())
}

/// Calls that are encoded before their host is chosen: stored calls, and those of transactions.
#[cfg(all(feature = "cluster", feature = "persistence"))]
pub(crate) mod indirect {
    use std::sync::Arc;

    use bytes::Bytes;

    use super::check_older_host;
    use crate::actor::{MethodInfo, SendFault, WireName};
    use crate::remote::compat::registry::fingerprint_of;
    use crate::remote::core::Core;
    use crate::remote::refs::actor::CoreExtension;
    use crate::system::ActorSystem;
    use crate::wire::{KindId, SetArguments};

    fn core_of(system: &ActorSystem) -> Option<Arc<Core>> {
        system.extension::<CoreExtension>()?.0.upgrade()
    }

    /// Marks the call as strict if the system refuses unknown arguments, and records the caller's
    /// version of the protocol for [`check_hosts`].
    pub(crate) fn declare(
        system: &ActorSystem,
        protocol: WireName,
        methods: fn() -> Vec<MethodInfo>,
        arguments: &mut Bytes,
    ) {
        if SetArguments::read(arguments).is_none() {
            return;
        }
        if system.switches().refuses_unknown_arguments {
            let mut strict = arguments.to_vec();
            SetArguments::make_strict(&mut strict);
            *arguments = strict.into();
        }
        if let Some(core) = core_of(system)
            && core.protocols.fingerprint(protocol.id).is_none()
        {
            core.protocols
                .know(protocol.text, fingerprint_of(&methods()));
        }
    }

    /// Fails if the system refuses unknown arguments, and a host of `kind` could skip one of these.
    pub(crate) fn check_hosts(
        system: &ActorSystem,
        kind: KindId,
        arguments: &[u8],
    ) -> Result<(), SendFault> {
        let set = SetArguments::read(arguments);
        if set.is_none_or(|set| set.first_optional().is_none()) {
            return Ok(());
        }
        let Some(core) = core_of(system) else {
            return Ok(());
        };
        let has_older_host = core.all_peers().iter().any(|peer| {
            peer.skips_unknown_arguments()
                && peer.is_linked()
                && core.hosts_other_version(peer, kind)
        });
        if has_older_host {
            return check_older_host(system, arguments);
        }
        Ok(())
    }
}
