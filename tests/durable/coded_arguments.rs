//! Which arguments with a codec count as the same when an idempotency key is repeated.

use std::collections::{HashMap, HashSet};
use std::time::UNIX_EPOCH;

use akt::persistence::store::IndexedStore;
use serde::{Deserialize, Serialize};

use crate::evolution::deploy;
use crate::fixtures::*;

#[derive(Serialize, Deserialize)]
struct Order {
    items: Vec<u64>,
    prices: HashMap<u64, u64>,
    tags: HashSet<u64>,
}

#[message(codec = json)]
#[derive(Serialize, Deserialize)]
struct JsonOrder(Order);

#[message]
struct CborOrder {
    #[message(codec = cbor)]
    order: Order,
}

#[message(codec = protobuf)]
#[derive(prost::Message)]
struct ProtobufOrder {
    #[prost(uint64, repeated, tag = "1")]
    items: Vec<u64>,
    #[prost(map = "uint64, uint64", tag = "2")]
    prices: HashMap<u64, u64>,
}

#[grain(key = String, name = "Shop", durable(check_arguments))]
#[derive(Default)]
struct Shop {
    items: Vec<u64>,
}

#[handlers]
impl Shop {
    #[handler]
    pub fn json(&mut self, order: JsonOrder) {
        self.items.extend(order.0.items);
    }

    #[handler]
    pub fn cbor(&mut self, order: CborOrder) {
        self.items.extend(order.order.items);
    }

    #[handler]
    pub fn protobuf(&mut self, order: ProtobufOrder) {
        self.items.extend(order.items);
    }
}

#[derive(Debug, Clone, Copy)]
enum Codec {
    Json,
    Cbor,
    Protobuf,
}

/// Returns an order whose map and set have `entries` each, in a new random order.
fn order(items: [u64; 2], entries: u64) -> Order {
    Order {
        items: items.into(),
        prices: (0..entries).map(|key| (key, key)).collect(),
        tags: (0..entries).collect(),
    }
}

async fn place(shop: &ShopRef, codec: Codec, order: Order) -> Result<(), AskError> {
    let call = match codec {
        Codec::Json => shop.json(JsonOrder(order)),
        Codec::Cbor => shop.cbor(CborOrder { order }),
        Codec::Protobuf => shop.protobuf(ProtobufOrder {
            items: order.items,
            prices: order.prices,
        }),
    };
    call.idempotency_key("k").await
}

#[tokio::test(start_paused = true)]
async fn order_of_a_list_is_a_difference() {
    for codec in [Codec::Json, Codec::Cbor, Codec::Protobuf] {
        let store = MemoryStore::new();
        let (_node, shop) = deploy::<Shop>(&store).await;
        place(&shop, codec, order([1, 2], 1)).await.unwrap();
        let (_node, shop) = deploy::<Shop>(&store).await;
        assert_eq!(place(&shop, codec, order([1, 2], 1)).await, Ok(()));
        let reversed = place(&shop, codec, order([2, 1], 1)).await;
        assert_eq!(kind(reversed), KeyReused, "{codec:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn order_of_a_map_or_set_is_no_difference() {
    for codec in [Codec::Json, Codec::Cbor, Codec::Protobuf] {
        // Two entries are the most likely to keep their order by chance.
        for entries in [2, 50] {
            let (_node, shop) = deploy::<Shop>(&MemoryStore::new()).await;
            for _ in 0..50 {
                let repeated = place(&shop, codec, order([1, 2], entries)).await;
                assert_eq!(repeated, Ok(()), "{codec:?}");
            }
            let changed = place(&shop, codec, order([1, 3], entries)).await;
            assert_eq!(kind(changed), KeyReused, "{codec:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn map_hides_no_difference_in_json_or_cbor() {
    let priced = |items| Order {
        tags: HashSet::new(),
        ..order(items, 50)
    };
    for codec in [Codec::Json, Codec::Cbor] {
        let (_node, shop) = deploy::<Shop>(&MemoryStore::new()).await;
        place(&shop, codec, priced([1, 2])).await.unwrap();
        assert_eq!(place(&shop, codec, priced([1, 2])).await, Ok(()));
        assert_eq!(kind(place(&shop, codec, priced([2, 1])).await), KeyReused);

        // These prices have the same bytes, in other places. The set changes nothing about that.
        let (_node, shop) = deploy::<Shop>(&MemoryStore::new()).await;
        place(&shop, codec, order([1, 2], 50)).await.unwrap();
        let mut swapped = order([1, 2], 50);
        swapped.prices.extend([(1, 2), (2, 1)]);
        assert_eq!(kind(place(&shop, codec, swapped).await), KeyReused);
    }
}

/// A change to these hashes would make a retry after an upgrade look like other arguments.
#[tokio::test(start_paused = true)]
async fn key_record_format_1() {
    let store = MemoryStore::new();
    let builder = builder(store.clone()).system(|system| system.wall_clock_from(UNIX_EPOCH));
    let node = builder.grain::<Shop>().start().await.unwrap();
    let shop = node.grain::<Shop>("a".into());
    for codec in [Codec::Json, Codec::Cbor, Codec::Protobuf] {
        place(&shop, codec, order([2, 1], 1)).await.unwrap();
    }
    let id = entity("Shop", "a");
    let records = store.scan(&id, b"k", b"l", 9).await.unwrap();
    let written: Vec<u8> = records.into_iter().flat_map(|record| record.data).collect();
    assert_eq!(written, include_bytes!("../compat/coded-keys-1.bin"));
}
