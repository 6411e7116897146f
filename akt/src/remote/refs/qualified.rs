//! Grain addresses that name a datacenter.
//!
//! Each datacenter can have a grain with the same kind and key, so a serialized reference must say
//! which one it means. It does so with a reserved kind, which any node can route like a grain.
//!
//! ```text
//! key = length:u8 datacenter kind:u64 key
//! ```

use crate::actor::refs::address::Address;
use crate::wire::KindId;

pub(crate) const QUALIFIED: KindId = KindId::of("akt.datacenter.grain");

/// Returns the key of kind [`QUALIFIED`] that stands for a grain in `datacenter`.
pub(crate) fn qualify(datacenter: &str, kind: KindId, key: &[u8]) -> Vec<u8> {
    let length = u8::try_from(datacenter.len()).unwrap_or(u8::MAX);
    [&[length], datacenter.as_bytes(), &kind.0.to_le_bytes(), key].concat()
}

/// Splits a key of kind [`QUALIFIED`] into the datacenter, the kind and the key.
pub(crate) fn unqualify(key: &[u8]) -> Option<(&str, KindId, &[u8])> {
    let (length, rest) = key.split_first()?;
    let (datacenter, rest) = rest.split_at_checked(usize::from(*length))?;
    let (kind, key) = rest.split_first_chunk()?;
    Some((
        str::from_utf8(datacenter).ok()?,
        KindId(u64::from_le_bytes(*kind)),
        key,
    ))
}

/// Adds the local datacenter to the address of a local grain.
pub(super) fn globalize(address: Address, local: Option<&str>) -> Address {
    match (address, local) {
        (Address::Grain { kind, key }, Some(local)) if kind != QUALIFIED => Address::Grain {
            kind: QUALIFIED,
            key: qualify(local, kind, &key),
        },
        (address, _) => address,
    }
}

/// Removes the datacenter from an address if it is the local one, or if this cluster has none.
pub(super) fn localize(address: Address, local: Option<&str>) -> Address {
    if let Address::Grain {
        kind: QUALIFIED,
        key,
    } = &address
        && let Some((datacenter, kind, key)) = unqualify(key)
        && local.is_none_or(|local| local == datacenter)
    {
        return Address::Grain {
            kind,
            key: key.to_vec(),
        };
    }
    address
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Durable state can contain such a reference.
    #[test]
    fn stored_reference_opens() {
        let stored = include_str!("qualified-v1.txt").trim();
        let local = || Address::Grain {
            kind: KindId(7),
            key: b"ada".to_vec(),
        };
        assert_eq!(globalize(local(), Some("eu")).to_string(), stored);
        assert_eq!(
            localize(stored.parse().unwrap(), Some("eu")).to_string(),
            local().to_string()
        );
        assert_eq!(
            localize(stored.parse().unwrap(), Some("us")).to_string(),
            stored
        );
    }
}
