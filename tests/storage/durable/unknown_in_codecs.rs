//! An older release keeps the unknown fields inside a codec, and refuses to leave those of an entry behind.

use akt::persistence::{DurableLog, DurableMap};
use serde::{Deserialize, Serialize};

use crate::durable::evolution::{deploy, mismatches};
use crate::durable::fixtures::*;

/// Declares a release whose `Order` and `Line` have the given further field, and whose grain has `options`.
macro_rules! release {
    ($module:ident, ($($option:tt)*), { $($extra:tt)* }, { $($stored:tt)* }) => {
        mod $module {
            use super::*;

            #[derive(Clone, PartialEq, Serialize, Deserialize, prost::Message)]
            pub struct Line {
                #[prost(uint32, tag = 1)]
                pub id: u32,
                #[prost(uint32, tag = 2)]
                pub count: u32,
                $($extra)*
            }

            #[derive(Clone, PartialEq, Serialize, Deserialize, prost::Message)]
            pub struct Order {
                #[prost(uint32, tag = 1)]
                pub total: u32,
                #[prost(message, repeated, tag = 2)]
                pub lines: Vec<Line>,
                $($extra)*
            }

            #[message]
            #[derive(Default, Clone)]
            pub struct Parcel {
                pub id: u32,
                $($stored)*
            }

            #[grain(key = String, name = "Cart", durable($($option)*))]
            #[derive(Default)]
            pub struct Cart {
                #[message(codec = json)]
                json: Order,
                #[message(codec = cbor)]
                cbor: Order,
                #[message(codec = protobuf)]
                protobuf: Order,
                current: Option<Parcel>,
                waiting: DurableMap<u32, Parcel>,
                sent: DurableLog<Parcel>,
            }

            #[handlers]
            impl Cart {
                #[handler(local)]
                pub fn edit(&mut self, codec: Codec, edit: fn(&mut Order)) -> Order {
                    let order = match codec {
                        Codec::Json => &mut self.json,
                        Codec::Cbor => &mut self.cbor,
                        Codec::Protobuf => &mut self.protobuf,
                    };
                    edit(order);
                    order.clone()
                }

                #[handler(local)]
                pub async fn fill(&mut self, current: Parcel, waiting: Parcel) {
                    self.current = Some(current);
                    self.waiting.insert(1, waiting).await;
                }

                #[handler(local)]
                pub async fn handle(&mut self, action: Action) {
                    let parcel = match action {
                        Action::StateToEntry => self.current.take(),
                        _ => self.waiting.remove(&1).await,
                    };
                    let parcel = parcel.unwrap();
                    match action {
                        Action::Rekey | Action::StateToEntry => {
                            self.waiting.insert(2, parcel).await;
                        }
                        Action::ToLog => _ = self.sent.push(parcel),
                        Action::ToState => self.current = Some(parcel),
                        Action::PutBack => _ = self.waiting.insert(1, parcel).await,
                        Action::RemoveAndAddAnother => _ = self.sent.push(Parcel::default()),
                    }
                }
            }

            /// Returns the order after the edit, or `None` if the write is refused.
            #[allow(dead_code)]
            pub async fn edit(store: &MemoryStore, codec: Codec, edit: fn(&mut Order)) -> Option<Order> {
                let (node, cart) = deploy::<Cart>(store).await;
                let result = cart.edit(codec, edit).await;
                assert_eq!(mismatches(&node, "dropped"), 0);
                node.shutdown().await;
                if result.is_err() {
                    assert_eq!(kind(result), NewerRelease);
                    return None;
                }
                result.ok()
            }
        }
    };
}

#[derive(Debug, Clone, Copy)]
pub enum Codec {
    Json,
    Cbor,
    Protobuf,
}

#[derive(Debug, Clone, Copy)]
pub enum Action {
    Rekey,
    ToLog,
    ToState,
    StateToEntry,
    PutBack,
    RemoveAndAddAnother,
}

release!(old, (), {}, {});
release!(
    new,
    (),
    {
        #[prost(uint32, tag = 3)]
        #[serde(default)]
        pub note: u32,
    },
    {
        #[default]
        pub note: u32,
    }
);
release!(dropping, (drop_fields("note", "3")), {}, {});
release!(
    aliased,
    (),
    {
        #[prost(uint32, tag = 3)]
        #[serde(default, alias = "note")]
        pub remark: u32,
    },
    {}
);

const CODECS: [Codec; 3] = [Codec::Json, Codec::Cbor, Codec::Protobuf];

/// The order has the note 9, and its lines the notes 11 and 12.
async fn filled_store(codec: Codec) -> MemoryStore {
    let store = MemoryStore::new();
    let fill = |order: &mut new::Order| {
        let line = |id| new::Line {
            id,
            count: 5,
            note: id + 10,
        };
        order.note = 9;
        order.lines = vec![line(1), line(2)];
    };
    new::edit(&store, codec, fill).await.unwrap();
    store
}

async fn notes(store: &MemoryStore, codec: Codec) -> Vec<u32> {
    let order = new::edit(store, codec, |_| ()).await.unwrap();
    let lines = order.lines.iter().map(|line| line.note);
    [order.note].into_iter().chain(lines).collect()
}

#[tokio::test(start_paused = true)]
async fn field_inside_a_codec_is_kept_or_refuses_the_write() {
    type Case = (fn(&mut old::Order), Option<&'static [u32]>);
    let cases: [Case; 7] = [
        (|it| it.total = 7, Some(&[9, 11, 12])),
        (|it| it.lines[1].count += 1, Some(&[9, 11, 12])),
        (|it| it.lines.reverse(), Some(&[9, 12, 11])),
        (|it| it.lines.truncate(1), Some(&[9, 11])),
        (|it| it.lines.clear(), Some(&[9])),
        (
            |it| it.lines.insert(0, old::Line { id: 3, count: 5 }),
            Some(&[9, 0, 11, 12]),
        ),
        // The line may have been changed or replaced.
        (|it| it.lines[0].id = 4, None),
    ];
    for codec in CODECS {
        for (index, (change, expected)) in cases.into_iter().enumerate() {
            let store = filled_store(codec).await;
            let written = old::edit(&store, codec, change).await;
            assert_eq!(written.is_some(), expected.is_some(), "{codec:?} {index}");
            if let Some(written) = written {
                assert_eq!(old::edit(&store, codec, |_| ()).await, Some(written));
            }
            let expected = expected.unwrap_or(&[9, 11, 12]);
            assert_eq!(notes(&store, codec).await, expected, "{codec:?} {index}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn dropped_or_aliased_field_inside_a_codec_refuses_nothing() {
    for codec in CODECS {
        let store = filled_store(codec).await;
        let written = dropping::edit(&store, codec, |it| it.lines[0].id = 4).await;
        assert!(written.is_some(), "{codec:?}");
        assert_eq!(notes(&store, codec).await, [0, 0, 0], "{codec:?}");

        let store = filled_store(codec).await;
        let change = |it: &mut aliased::Order| {
            it.lines[0].id = 4;
            it.remark = 1;
        };
        let written = aliased::edit(&store, codec, change).await.unwrap();
        assert_eq!((written.remark, written.lines[0].remark), (1, 11));
        assert_eq!(aliased::edit(&store, codec, |_| ()).await, Some(written));
    }
}

#[tokio::test(start_paused = true)]
async fn move_between_entries_is_refused_only_if_it_loses_a_set_field() {
    for (action, loses_field) in [
        (Action::Rekey, true),
        (Action::ToLog, true),
        (Action::ToState, true),
        (Action::StateToEntry, true),
        (Action::PutBack, false),
        (Action::RemoveAndAddAnother, false),
    ] {
        for note in [0, 7] {
            let store = MemoryStore::new();
            let (node, cart) = deploy::<new::Cart>(&store).await;
            let parcel = |id| new::Parcel { id, note };
            cart.fill(parcel(1), parcel(2)).await.unwrap();
            node.shutdown().await;

            let (node, cart) = deploy::<old::Cart>(&store).await;
            let result = cart.handle(action).await;
            node.shutdown().await;
            assert_eq!(result.is_err(), loses_field && note != 0, "{action:?}");
            if result.is_err() {
                assert_eq!(kind(result), NewerRelease);
            }
        }
    }
}
