//! Messages serialized as Protocol Buffers.

use akt::wire::{AlignedBuffer, EncodeError, Wire};

use super::*;

#[message(codec = protobuf, name = "shop.Order")]
#[derive(Clone, PartialEq, prost::Message)]
pub struct Order {
    #[prost(string, tag = "1")]
    item: String,
    #[prost(message, repeated, tag = "2")]
    parts: Vec<Order>,
}

#[actor(remote)]
struct Bundler;

#[handlers]
impl Bundler {
    #[handler]
    pub fn bundle(&self, order: Order) -> Order {
        Order {
            item: "bundle".into(),
            parts: vec![order],
        }
    }
}

#[tokio::test]
async fn arguments_and_replies_cross_nodes() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.system.spawn(Bundler).name("bundler").await?;
    let bundler = here
        .remote
        .lookup::<Bundler>(there.addr(), "bundler")
        .await?;
    let order = Order {
        item: "tea".into(),
        parts: Vec::new(),
    };
    assert_eq!(bundler.bundle(order.clone()).await?.parts, [order]);
    Ok(())
}

#[test]
fn order_is_refused_beyond_the_depth_that_prost_reads() {
    let too_deep = Err(EncodeError::TooDeep { limit: 100 });
    for (levels, expected) in [(100, Ok(())), (101, too_deep.clone()), (200_000, too_deep)] {
        // The brackets and the quote in a string are no levels.
        let mut order = Order {
            item: format!("\"{}", "{".repeat(500)),
            parts: Vec::new(),
        };
        for _ in 0..levels {
            order = Order {
                item: "}]".into(),
                parts: vec![order],
            };
        }

        let mut archived = AlignedBuffer::new();
        assert_eq!(order.encode(&mut archived), expected, "{levels}");
        let named = order.encode_named(None, &mut AlignedBuffer::new());
        assert_eq!(named, expected, "{levels}");
        assert!(expected.is_err() || Order::decode(archived.as_slice()).as_ref() == Ok(&order));

        // Dropping the order as a whole would overflow the stack.
        while let Some(part) = order.parts.pop() {
            order = part;
        }
    }
}
