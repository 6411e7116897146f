//! Default ask timeouts for callers that know an actor only through a protocol.
//!
//! A caller with the actor's type reads `#[handler(timeout = "5s")]` from the message. Another node
//! may have only the protocol, so the timeouts are sent with the reference: in the lookup reply, or
//! as a prefix of the serialized [address](crate::actor::refs::address).
//!
//! ```text
//! within 1f3a=50,22bb=1000 actor 10.0.0.1:7000 19a3c5f2b01 4f /user/teller     method ID=ms
//! ```

use std::fmt;
use std::iter::once;
use std::sync::Arc;

use crate::actor::options::HandlerOptions;
use crate::actor::refs::address::NoAddress;
use crate::actor::remoting::codec::MethodInfo;
use crate::wire::{Method, MethodId};

/// Handler timeouts by protocol method.
#[derive(Debug, Clone, Default)]
pub struct Timeouts(Option<Arc<[Timeout]>>);

#[derive(Debug, Clone, Copy)]
struct Timeout {
    name: &'static str,
    id: MethodId,
    aliases: &'static [MethodId],
    millis: u32,
}

impl Timeouts {
    fn of(all: impl Iterator<Item = Timeout>) -> Self {
        let all: Vec<Timeout> = all.filter(|timeout| timeout.millis > 0).collect();
        Self((!all.is_empty()).then(|| all.into()))
    }

    /// Matches handler timeouts to protocol methods by name.
    pub(crate) fn declared(handlers: &[(&str, u32)], methods: &[&'static Method]) -> Self {
        if handlers.is_empty() {
            return Self::default();
        }
        Self::of(methods.iter().filter_map(|method| {
            let (_, millis) = handlers.iter().find(|(name, _)| *name == method.name)?;
            Some(Timeout {
                name: method.name,
                id: method.id,
                aliases: method.aliases,
                millis: *millis,
            })
        }))
    }

    /// How the actor treats a call of a method, as far as that is known here.
    pub(crate) fn options(&self, method: &str) -> HandlerOptions {
        let mut all = self.0.iter().flat_map(|all| all.iter());
        let timeout = all.find(|timeout| timeout.name == method);
        HandlerOptions {
            timeout_ms: timeout.map_or(0, |timeout| timeout.millis),
            ..HandlerOptions::PLAIN
        }
    }

    /// Returns the wire representation.
    pub(crate) fn told(&self) -> Told {
        let all = self.0.iter().flat_map(|all| all.iter());
        let told = all.flat_map(|timeout| {
            let ids = once(&timeout.id).chain(timeout.aliases);
            ids.map(|id| (id.0, timeout.millis))
        });
        Told(told.collect())
    }
}

/// Timeouts on the wire: milliseconds for each method ID and alias.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Told(pub(crate) Vec<(u32, u32)>);

/// The prefix of an address with timeouts.
const WITHIN: &str = "within ";

impl fmt::Display for Told {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, (id, millis)) in self.0.iter().enumerate() {
            let before = if place == 0 { WITHIN } else { "," };
            write!(f, "{before}{id:x}={millis}")?;
        }
        if self.0.is_empty() {
            Ok(())
        } else {
            f.write_str(" ")
        }
    }
}

impl Told {
    /// Splits the timeout prefix from a string.
    ///
    /// # Errors
    /// Fails if the prefix is malformed.
    pub(crate) fn split(text: &str) -> Result<(Self, &str), NoAddress> {
        let Some((told, rest)) = text
            .strip_prefix(WITHIN)
            .map(|text| text.split_once(' ').ok_or(NoAddress))
            .transpose()?
        else {
            return Ok((Self::default(), text));
        };
        let pair = |pair: &str| {
            let (id, millis) = pair.split_once('=')?;
            Some((u32::from_str_radix(id, 16).ok()?, millis.parse().ok()?))
        };
        let told = told.split(',').map(pair).collect::<Option<_>>();
        Ok((Self(told.ok_or(NoAddress)?), rest))
    }

    /// Resolves the IDs. Calls `methods` only if there are timeouts.
    pub(crate) fn of(&self, methods: impl FnOnce() -> Vec<MethodInfo>) -> Timeouts {
        if self.0.is_empty() {
            return Timeouts::default();
        }
        Timeouts::of(methods().into_iter().filter_map(|method| {
            let mut ids = once(&method.id).chain(method.aliases);
            let (_, millis) = ids.find_map(|id| self.0.iter().find(|(told, _)| *told == id.0))?;
            Some(Timeout {
                name: method.name,
                id: method.id,
                aliases: method.aliases,
                millis: *millis,
            })
        }))
    }
}

#[cfg(test)]
mod tests {
    use super::Told;

    #[test]
    fn timeout_prefix_round_trips() {
        for told in [
            vec![],
            vec![(0x1f3a, 50)],
            vec![(0, u32::MAX), (u32::MAX, 1)],
        ] {
            let told = Told(told);
            let text = format!("{told}actor somewhere");
            assert_eq!(Told::split(&text), Ok((told, "actor somewhere")));
        }
    }

    #[test]
    fn invalid_timeouts_are_rejected() {
        for text in [
            "within ",
            "within 1=2",
            "within 1 actor",
            "within x=1 a",
            "within 1=-1 a",
        ] {
            assert!(Told::split(text).is_err(), "{text}");
        }
    }
}
