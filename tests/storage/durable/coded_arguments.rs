//! Which arguments with a codec count as the same when an idempotency key is repeated.

use std::collections::{HashMap, HashSet};
use std::time::UNIX_EPOCH;

use akt::persistence::store::{IndexedStore, LogSync, Store, Write};
use serde::{Deserialize, Serialize};

use crate::durable::evolution::deploy;
use crate::durable::fixtures::*;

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

// The golden records lack the note that a maximum age adds.
#[grain(key = String, name = "Shop", durable(idempotency_max_age = "forever"))]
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
async fn map_or_set_hides_no_difference() {
    for codec in [Codec::Json, Codec::Cbor, Codec::Protobuf] {
        let (_node, shop) = deploy::<Shop>(&MemoryStore::new()).await;
        place(&shop, codec, order([1, 2], 50)).await.unwrap();
        let reversed = place(&shop, codec, order([2, 1], 50)).await;
        assert_eq!(kind(reversed), KeyReused, "{codec:?}");

        // These prices have the same bytes, in other places.
        let mut swapped = order([1, 2], 50);
        swapped.prices.extend([(1, 2), (2, 1)]);
        let swapped = place(&shop, codec, swapped).await;
        assert_eq!(kind(swapped), KeyReused, "{codec:?}");
    }
}

/// Defines a release of a kind whose argument has these further fields, also in a list.
macro_rules! release {
    ($module:ident { $($(#[$attribute:meta])* $field:ident: $type:ty),* }) => {
        mod $module {
            use super::*;

            #[derive(Serialize, Deserialize, Default)]
            pub struct Line {
                $($(#[$attribute])* pub $field: $type,)*
                pub count: u64,
            }

            #[derive(Serialize, Deserialize, Default)]
            #[serde(untagged)]
            pub enum Contact {
                #[default]
                Unknown,
                Mail { mail: String },
                Phone { phone: String },
            }

            #[message(codec = json)]
            #[derive(Serialize, Deserialize, Default)]
            pub struct Invoice {
                pub amount: u64,
                pub lines: Vec<Line>,
                pub contact: Contact,
                #[serde(skip_serializing_if = "Option::is_none")]
                pub discount: Option<u64>,
            }

            pub fn invoice(amount: u64) -> Invoice {
                let lines = vec![Line::default()];
                Invoice { amount, lines, ..Invoice::default() }
            }

            #[grain(key = String, name = "Ledger", durable)]
            #[derive(Default)]
            pub struct Ledger(u64);

            #[handlers]
            impl Ledger {
                #[handler]
                pub fn book(&mut self, invoice: Invoice) -> u64 {
                    self.0 += invoice.amount;
                    self.0
                }
            }
        }
    };
}

release!(old {});
release!(new {
    #[serde(default)]
    note: String
});

#[tokio::test(start_paused = true)]
async fn field_added_or_removed_inside_a_codec_is_no_difference() {
    let store = MemoryStore::new();
    let (_node, ledger) = deploy::<old::Ledger>(&store).await;
    let first = ledger.book(old::invoice(5)).idempotency_key("a");
    assert_eq!(first.await, Ok(5));

    let (_node, ledger) = deploy::<new::Ledger>(&store).await;
    let book = |amount, key| ledger.book(new::invoice(amount)).idempotency_key(key);
    assert_eq!(book(5, "a").await, Ok(5));
    assert_eq!(kind(book(900, "a").await), KeyReused);
    assert_eq!(book(7, "b").await, Ok(12));

    let (_node, ledger) = deploy::<old::Ledger>(&store).await;
    let book = |amount| ledger.book(old::invoice(amount)).idempotency_key("b");
    assert_eq!(book(7).await, Ok(12));
    assert_eq!(kind(book(900).await), KeyReused);
}

#[tokio::test(start_paused = true)]
async fn skipped_field_or_untagged_variant_is_no_new_release() {
    let (_node, ledger) = deploy::<old::Ledger>(&MemoryStore::new()).await;
    let book = |contact, discount| {
        let invoice = old::Invoice {
            contact,
            discount,
            ..old::invoice(5)
        };
        ledger.book(invoice).idempotency_key("k")
    };
    let mail = || old::Contact::Mail { mail: "a".into() };
    let phone = old::Contact::Phone { phone: "1".into() };
    assert_eq!(book(mail(), None).await, Ok(5));
    assert_eq!(kind(book(mail(), Some(1)).await), KeyReused);
    assert_eq!(kind(book(phone, None).await), KeyReused);
}

/// A change to these hashes would make a retry after an upgrade look like other arguments.
#[tokio::test(start_paused = true)]
async fn key_record_formats() {
    // The sizes of the records in the golden file of the first format.
    const FIRST_SIZES: [usize; 3] = [162, 188, 178];
    let store = MemoryStore::new();
    let start = || {
        let builder = builder(store.clone()).system(|system| system.wall_clock_from(UNIX_EPOCH));
        builder.grain::<Shop>().start()
    };
    let node = start().await.unwrap();
    let shop = node.grain::<Shop>("a".into());
    for codec in [Codec::Json, Codec::Cbor, Codec::Protobuf] {
        place(&shop, codec, order([2, 1], 1)).await.unwrap();
    }
    let id = entity("Shop", "a");
    let records = store.scan(&id, b"k", b"l", 9).await.unwrap();
    let written = Vec::from_iter(records.iter().flat_map(|record| record.data.clone()));
    assert_eq!(written, include_bytes!("../../compat/coded-keys-2.bin"));
    node.shutdown().await;

    let mut first: &[u8] = include_bytes!("../../compat/coded-keys-1.bin");
    let row = store
        .activate(vec![id.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(id, row.epoch, row.sequence);
    for (mut record, size) in records.into_iter().zip(FIRST_SIZES) {
        let (data, rest) = first.split_at(size);
        record.data = data.into();
        write.put.push(record);
        first = rest;
    }
    assert!(first.is_empty());
    store.commit(vec![write]).await.unwrap();
    let node = start().await.unwrap();
    let shop = node.grain::<Shop>("a".into());
    for codec in [Codec::Json, Codec::Cbor, Codec::Protobuf] {
        assert_eq!(place(&shop, codec, order([2, 1], 1)).await, Ok(()));
        assert_eq!(kind(place(&shop, codec, order([1, 2], 1)).await), KeyReused);
    }
}
