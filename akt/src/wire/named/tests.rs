//! Round-trip, rejection and golden tests for the named encoding.

use core::{convert::Infallible, time::Duration};
use std::collections::BTreeSet;
use std::time::SystemTime;

use proptest::prelude::*;

use crate::base::limits::WIRE_DEPTH;
use crate::wire::tests::{Kind, Order, Tree, orders, tree};
use crate::wire::{AlignedBuffer, Arguments, DecodeError, EncodeError, UnixTime, Wire};

fn named<T: Wire>(value: &T) -> Vec<u8> {
    named_as(value, None).expect("it can be written")
}

fn named_as<T: Wire>(
    value: &T,
    arguments: Option<&'static Arguments>,
) -> Result<Vec<u8>, EncodeError> {
    let mut out = AlignedBuffer::new();
    value.encode_named(arguments, &mut out)?;
    Ok(out.as_slice().to_vec())
}

fn read<T: Wire>(bytes: &[u8]) -> Result<T, DecodeError> {
    T::decode_named(bytes, None)
}

/// Returns the error from writing a `T` and reading it as a `U`.
fn refused<T: Wire, U: Wire>(value: &T) -> String {
    match read::<U>(&named(value)) {
        Err(DecodeError::Version { reason, .. }) => reason.to_string(),
        Err(other) => panic!("{other}"),
        Ok(_) => panic!("it was read"),
    }
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn values_round_trip(order in orders()) {
        prop_assert_eq!(read::<Order>(&named(&order)).expect("it can be read"), order);
    }

    #[test]
    fn broken_bytes_never_panic(order in orders(), flips in prop::collection::vec((any::<usize>(), any::<u8>()), 1..8), cut in any::<usize>()) {
        let mut bytes = named(&order);
        for (at, value) in flips {
            let at = at % bytes.len();
            bytes[at] ^= value;
        }
        let _ = read::<Order>(&bytes);
        bytes.truncate(cut % bytes.len());
        prop_assert!(read::<Order>(&bytes).is_err());
        let _ = read::<Tree>(&bytes);
    }

    #[test]
    fn random_bytes_never_panic(bytes in prop::collection::vec(0_u8..16, 0..256)) {
        let _ = read::<Order>(&bytes);
        let _ = read::<Tree>(&bytes);
        let _ = read::<(Vec<String>, Result<u8, Kind>)>(&bytes);
    }

    #[test]
    fn out_of_range_numbers_are_rejected(number in any::<i128>(), small in any::<i16>()) {
        prop_assert_eq!(read::<i128>(&named(&number)), Ok(number));
        prop_assert_eq!(read::<u64>(&named(&number)).ok(), u64::try_from(number).ok());
        prop_assert_eq!(read::<i64>(&named(&small)), Ok(i64::from(small)));
        prop_assert_eq!(read::<u8>(&named(&small)).ok(), u8::try_from(small).ok());
    }
}

#[test]
fn unambiguous_type_changes_are_decoded() {
    assert_eq!(read::<Option<u64>>(&named(&7_u8)), Ok(Some(7)));
    assert_eq!(read::<u64>(&named(&Some(7_u8))), Ok(7));
    assert_eq!(read::<Vec<u32>>(&named(&[1_u16, 2])), Ok(vec![1, 2]));
    assert_eq!(read::<Vec<u8>>(&named(&vec![1_u32, 2])), Ok(vec![1, 2]));
    assert_eq!(
        read::<BTreeSet<u8>>(&named(&vec![2_u8, 1, 2])),
        Ok([1, 2].into())
    );
    let answer: Result<u8, Infallible> = Ok(3);
    assert_eq!(read::<Result<u8, String>>(&named(&answer)), Ok(Ok(3)));
    let answer: Result<u8, String> = Ok(3);
    assert_eq!(read::<Result<u8, Infallible>>(&named(&answer)), Ok(Ok(3)));
}

#[test]
fn infallible_reply_can_be_a_result() {
    type Aliased<T> = Result<Result<T, String>, Infallible>;
    for value in [Ok(3), Err("no".to_owned())] {
        let reply: Aliased<u8> = Ok(value.clone());
        assert_eq!(read::<Aliased<u8>>(&named(&reply)), Ok(reply));
        let nested: Aliased<Result<u8, String>> = Ok(Ok(value.clone()));
        assert_eq!(read(&named(&nested)), Ok(nested));
        // A later version of the handler has gained an error type.
        let fallible = Ok::<_, u8>(value.clone());
        assert_eq!(read::<Aliased<u8>>(&named(&fallible)), Ok(Ok(value)));
    }
}

#[test]
fn decode_error_names_the_found_type() {
    assert_eq!(refused::<u16, u8>(&256), "256 does not fit `u8`");
    assert_eq!(refused::<i16, u8>(&-1), "-1 does not fit `u8`");
    assert_eq!(
        refused::<String, u8>(&"x".to_owned()),
        "expected an integer, found a string"
    );
    assert_eq!(refused::<f64, f32>(&0.1), "0.1 does not fit `f32`");
    let failed: Result<u8, String> = Err("no".to_owned());
    assert_eq!(
        refused::<_, Result<u8, Infallible>>(&failed),
        "expected an infallible reply, found `Err`"
    );
    assert_eq!(
        refused::<Kind, Tree>(&Kind::Plain),
        "expected a struct, found an enum variant"
    );
}

#[test]
fn arguments_are_found_by_name_and_have_defaults() {
    const THERE: Arguments = Arguments::new(&["from", "to", "why"]);
    const HERE: Arguments = Arguments::new(&["to", "limit", "from"])
        .or(|name| (name == "limit").then(|| Box::new(9_u64) as Box<_>));
    const STRICT: Arguments = Arguments::new(&["to", "limit"]);

    let bytes = named_as(&(1_u8, 2_u8, "x".to_owned()), Some(&THERE)).expect("it can be written");
    assert_eq!(
        <(u16, u64, u8)>::decode_named(&bytes, Some(&HERE)),
        Ok((2, 9, 1))
    );
    assert_eq!(<()>::decode_named(&bytes, Some(&STRICT)), Ok(()));
    let missing = <(u16, u64)>::decode_named(&bytes, Some(&STRICT)).expect_err("no default");
    assert!(
        missing
            .to_string()
            .contains("`limit` is missing and has no `#[default]`"),
        "{missing}"
    );
    let optional = <(u16, Option<u64>)>::decode_named(&bytes, Some(&STRICT));
    assert_eq!(optional, Ok((2, None)));
}

/// Whatever can be written can be read.
#[test]
fn writer_rejects_excessive_nesting() {
    let mut longest = 0;
    for depth in 0..200 {
        let value = tree(depth);
        match named_as(&value, None) {
            Ok(bytes) => {
                assert_eq!(read::<Tree>(&bytes), Ok(value));
                longest = depth;
            }
            Err(refused) => assert_eq!(refused, EncodeError::TooDeep { limit: WIRE_DEPTH }),
        }
    }
    assert!((50..200).contains(&longest), "{longest}");
    let mut bytes = vec![11; 100_000];
    bytes.push(10);
    let refused = read::<Option<Option<Box<Option<u8>>>>>(&bytes);
    assert_eq!(
        refused
            .expect_err("of another depth")
            .to_string()
            .len()
            .min(50),
        50
    );
}

/// A `None` takes one byte on the wire, but the full element size in memory.
#[test]
fn small_messages_do_not_become_large_ones() {
    type Large = Option<[u64; 64]>;
    let list = |count: u32| [&[8][..], &count.to_le_bytes(), &vec![10; count as usize]].concat();
    assert_eq!(read::<Vec<Large>>(&list(1000)).expect("fits").len(), 1000);
    let refused = read::<Vec<Large>>(&list(600_000)).expect_err("too many");
    assert!(refused.to_string().contains("value too large"), "{refused}");
}

#[test]
fn bytes_never_change() {
    let kind = Kind::Tagged {
        by: 700,
        name: "ü".into(),
    };
    assert_eq!(
        named(&(
            kind,
            -2_i64,
            Some(Duration::from_nanos(5)),
            vec![1_u8],
            true
        )),
        [
            &[8, 5, 0, 0, 0][..],
            &[13, 1, 0, 0, 0, 6, 0],
            b"Tagged",
            &[2, 0, 0, 0],
            &[2, 0, b'b', b'y', 4, 0, 0, 0, 3, 2, 188, 2],
            &[
                4, 0, b'n', b'a', b'm', b'e', 7, 0, 0, 0, 6, 2, 0, 0, 0, 195, 188
            ],
            &[4, 1, 254],
            &[11, 14, 1, 5],
            &[7, 1, 0, 0, 0, 1],
            &[2],
        ]
        .concat()
    );
}

/// A plain integer carries no unit.
#[test]
fn value_with_unit_is_not_a_plain_number() {
    let second = Duration::from_secs(1);
    let moment = UnixTime(SystemTime::UNIX_EPOCH + second);
    for text in [
        refused::<u64, Duration>(&3),
        refused::<Duration, u64>(&second),
        refused::<u64, UnixTime>(&3),
        refused::<Duration, UnixTime>(&second),
        refused::<UnixTime, Duration>(&moment),
        refused::<char, u32>(&'a'),
        refused::<u32, char>(&97),
    ] {
        assert!(text.contains(", found "), "{text}");
    }
    assert_eq!(read::<Duration>(&named(&second)).expect("the same"), second);
    assert_eq!(read::<char>(&named(&'ü')).expect("the same"), 'ü');
    let same = read::<UnixTime>(&named(&moment)).expect("the same");
    assert_eq!(same.0, moment.0);
}
