//! Messages serialized as Protocol Buffers.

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
