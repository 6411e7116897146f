//! What durable actors and grains add to a turn.
//!
//! The rest of the cell calls this module only through the methods in [`points`], and for a
//! `HostedMessage`. Without the features `persistence` and `cluster`, those methods add nothing.

#[cfg(feature = "cluster")]
pub(super) mod departure;
#[cfg(feature = "cluster")]
pub(super) mod eviction;
#[cfg(feature = "cluster")]
mod message;
#[cfg(feature = "cluster")]
pub(crate) mod moving_timers;
mod points;
pub(super) mod steps;
#[cfg(feature = "cluster")]
pub(crate) mod subscribers;
#[cfg(feature = "cluster")]
mod waiting;

use super::Base;

pub(super) use points::start_hook_or_recovery;

#[cfg(feature = "cluster")]
pub(crate) use message::HostedMessage;
#[cfg(feature = "cluster")]
pub(crate) use waiting::SuspendedHandler;

/// Checks this thread's sends against the actor's grant, if it has one, until it is dropped.
pub(super) struct Fence {
    #[cfg(feature = "cluster")]
    fenced: Option<crate::actor::grant::Fenced>,
}

impl Fence {
    #[inline]
    #[cfg_attr(not(feature = "cluster"), allow(unused_variables))]
    pub(super) fn enter(base: &Base) -> Self {
        Self {
            #[cfg(feature = "cluster")]
            fenced: base.grant().map(|_| crate::actor::grant::Fenced::enter()),
        }
    }

    #[inline]
    pub(super) fn has_grant(&self) -> bool {
        cfg_select! {
            feature = "cluster" => self.fenced.is_some(),
            _ => false,
        }
    }
}
