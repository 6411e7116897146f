//! Tests that borrowed values are not copied, and stay valid despite corrupt input or faulty
//! serializers.

use core::num::NonZeroU8;
use proptest::prelude::*;
use rkyv::rancor::Fallible;
use rkyv::{Archive, Deserialize, Place, Serialize};

use super::{Order, Tree, orders, tree};
use crate::wire::*;

type Loans<T> = (Lent<str>, Lent<[u8]>, Offered<T>, View<T>);

const TEXT: &str = "a text that is too long to lie in place";

fn loans<T: Schema>(value: &T) -> Loans<T> {
    let view = View::new(value).expect("it can be written");
    (TEXT.into(), (&[7; 100]).into(), value.into(), view)
}

fn encoded<T: Wire>(value: &T) -> AlignedBuffer {
    let mut out = AlignedBuffer::new();
    value.encode(&mut out).expect("it can be written");
    out
}

/// Reads every value in full.
fn used<T: Schema>((text, bytes, offered, view): Loans<T>) {
    let _ = (text.chars().count(), bytes.iter().max());
    let offered = offered.open().expect("it was read");
    let _ = (offered.to_value(), view.to_value());
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn corrupt_borrowed_arguments_do_not_panic(
        order in orders(),
        flips in prop::collection::vec((any::<usize>(), any::<u8>()), 1..4),
        cut in any::<usize>(),
    ) {
        let mut bytes = encoded(&loans(&order));
        let length = bytes.len();
        let _ = Loans::<Order>::decode_shared(&bytes.as_slice()[cut % length..].to_vec().into()).map(used);
        for (at, value) in flips {
            bytes.as_mut_slice()[at % length] ^= value;
        }
        let _ = Loans::<Order>::decode_shared(&bytes.into_bytes()).map(used);
    }
}

#[test]
fn borrowed_arguments_point_into_their_frame() {
    let mut frame = AlignedBuffer::new();
    frame.extend_zeroed(48);
    loans(&tree(3))
        .encode(&mut frame)
        .expect("it can be written");
    let body = frame.into_bytes().slice(48..);
    let (text, bytes, offered, kept) = Loans::<Tree>::decode_shared(&body).expect("it is whole");
    let offered = offered.open().expect("it was read");
    assert_eq!((&*text, &*bytes), (TEXT, &[7; 100][..]));
    assert_eq!(offered.to_value(), Ok(tree(3)));
    let lies_there = |at: *const u8| body.as_ptr_range().contains(&at);
    assert!(lies_there(text.as_ptr()) && lies_there(bytes.as_ptr()));
    assert!(lies_there(core::ptr::from_ref(&*offered).cast()));
    assert!(
        !lies_there(core::ptr::from_ref(&*kept).cast()),
        "what may be kept for long keeps no frame"
    );
}

#[test]
fn view_is_forwarded_unchanged() {
    let view = View::new(&tree(20)).expect("it can be written");
    let sent = (1_u8, view.clone(), 2_u8);
    let there = <(u8, View<Tree>, u8)>::decode(encoded(&sent).as_slice()).expect("it is whole");
    assert_eq!(there.1.bytes(), view.bytes());
    assert_eq!(there.1.to_value(), Ok(tree(20)));
}

/// Produces an invalid archive using only safe code.
struct Wrong;

impl Archive for Wrong {
    type Archived = NonZeroU8;
    type Resolver = ();

    /// Leaves the output zeroed.
    fn resolve(&self, (): (), _: Place<NonZeroU8>) {}
}

impl<S: Fallible + ?Sized> Serialize<S> for Wrong {
    fn serialize(&self, _: &mut S) -> Result<(), S::Error> {
        Ok(())
    }
}

impl<D: Fallible + ?Sized> Deserialize<Wrong, D> for NonZeroU8 {
    fn deserialize(&self, _: &mut D) -> Result<Wrong, D::Error> {
        Ok(Wrong)
    }
}

impl Schema for Wrong {
    fn describe(schema: &mut SchemaWriter) {
        schema.primitive("wrong");
    }

    fn put(&self, out: &mut NamedWriter<'_>) {
        out.nothing();
    }

    fn take(input: &mut NamedReader<'_>) -> Result<Self, NamedError> {
        input.nothing().map(|()| Self)
    }
}

#[test]
fn malformed_data_yields_no_view() {
    let refused = View::new(&Wrong).expect_err("zero is no `NonZeroU8`");
    assert!(matches!(refused, EncodeError::Failed(_)), "{refused}");
    assert!(Offered::from(&Wrong).open().is_err());
}
