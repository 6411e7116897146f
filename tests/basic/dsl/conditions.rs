//! Field attributes inside `cfg_attr`. `all()` always holds, and `any()` never does.

#![allow(clippy::non_minimal_cfg, reason = "the tests need constant conditions")]

use akt::prelude::*;
use akt::wire::{AlignedBuffer, Wire};

#[message]
struct Old {
    sum: u64,
}

#[cfg_attr(all(), message)]
#[derive(Debug, PartialEq)]
struct Enabled {
    #[cfg_attr(all(), rename_from = "sum", allow(unused))]
    amount: u64,
    #[cfg_attr(any(), default(1))]
    #[cfg_attr(not(any()), cfg_attr(all(), default(2)))]
    times: u32,
}

#[message]
#[derive(Debug)]
struct Disabled {
    #[cfg_attr(any(), rename_from = "sum")]
    amount: u64,
}

#[message]
enum OldChange {
    Paid { sum: u64 },
}

#[message]
#[derive(Debug, PartialEq)]
enum Change {
    #[cfg_attr(all(), rename_from = "Paid")]
    Settled {
        #[cfg_attr(all(), rename_from = "sum")]
        amount: u64,
    },
}

fn read_as<T: Wire>(value: &impl Wire) -> Option<T> {
    let mut buffer = AlignedBuffer::new();
    value.encode_named(None, &mut buffer).unwrap();
    T::decode_named(buffer.as_slice(), None).ok()
}

#[test]
fn attribute_applies_only_if_its_condition_holds() {
    let old = Old { sum: 7 };
    let expected = Enabled {
        amount: 7,
        times: 2,
    };
    assert_eq!(read_as(&old), Some(expected));
    assert!(read_as::<Disabled>(&old).is_none());
}

#[test]
fn variants_and_their_fields_can_have_conditions() {
    let read = read_as(&OldChange::Paid { sum: 7 });
    assert_eq!(read, Some(Change::Settled { amount: 7 }));
}
