//! Pins the wire fingerprint of each kind of type in `contracts.txt`. If one changes, nodes that were
//! built before and after the change fall back to the named encoding.
//!
//! `AKT_LOCK=write` updates the file.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::marker::PhantomData;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};
use std::num::{NonZeroI128, NonZeroU8};
use std::path::Path;
use std::time::{Duration, SystemTime};

use akt::schema::SchemaLock;
use serde::{Deserialize, Serialize};

use super::*;

#[message]
struct Moments(SystemTime, Option<SystemTime>, Vec<SystemTime>);

#[message]
struct Spans(Duration);

#[message]
struct Ids(uuid::Uuid);

#[message]
struct Addresses {
    ip: (IpAddr, Ipv4Addr, Ipv6Addr),
    socket: (SocketAddr, SocketAddrV4, SocketAddrV6),
}

#[message]
struct Numbers {
    whole: (u8, u16, u32, u64, u128, i8, i16, i32, i64, i128),
    other: (f32, f64, bool, char, ()),
    nonzero: (NonZeroU8, NonZeroI128),
}

#[message]
struct Lists {
    text: String,
    bytes: bytes::Bytes,
    lists: (Vec<u8>, VecDeque<u16>, [u32; 3], Box<u64>),
    results: Result<Option<u8>, String>,
}

#[message(part)]
#[derive(PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Key {
    Number(u64),
    Name { name: String },
}

#[message]
struct Maps {
    maps: (HashMap<String, u8>, BTreeMap<i64, u8>),
    sets: (HashSet<String>, BTreeSet<i64>),
    keyed: (HashMap<Key, u8>, BTreeSet<Key>),
}

#[message]
enum Tree {
    Leaf,
    Node { left: Box<Self>, right: Vec<Self> },
}

#[message(version = 3)]
struct Later {
    #[rename_from = "sum"]
    amount: u64,
    #[default(5)]
    times: u8,
}

#[message(codec = json)]
#[derive(Serialize, Deserialize)]
struct AsJson(usize);

#[message(codec = cbor)]
#[derive(Serialize, Deserialize)]
struct AsCbor(usize);

#[message]
struct Codecs(AsJson, AsCbor);

#[message]
struct Generic<T, M> {
    value: T,
    of: PhantomData<M>,
}

/// Each instantiation has its own wire name.
#[actor(remote, name = "pinned.Shelf")]
struct Shelf<T: akt::wire::Schema>(Option<T>);

#[handlers]
impl<T: akt::wire::Schema> Shelf<T> {
    #[handler]
    pub fn put(&mut self, value: T) -> Option<T> {
        self.0.replace(value)
    }
}

#[protocol(remote, name = "pinned.Ledger")]
trait Ledger {
    fn post(&self, amount: u64) -> Result<u64, String>;

    fn merge(&self, other: LedgerRef) -> Vec<LedgerRef>;
}

#[message]
struct References {
    ledger: LedgerRef,
    shelf: ShelfRef<u64>,
}

#[test]
fn the_fingerprints_of_types_never_change() {
    SchemaLock::new()
        .message::<Moments>()
        .message::<Spans>()
        .message::<Ids>()
        .message::<Addresses>()
        .message::<Numbers>()
        .message::<Lists>()
        .message::<Maps>()
        .message::<Tree>()
        .message::<Later>()
        .message::<AsJson>()
        .message::<AsCbor>()
        .message::<Codecs>()
        .message::<Generic<u8, Node>>()
        .message::<References>()
        .actor::<Shelf<u64>>()
        .actor::<Shelf<Vec<String>>>()
        .protocol::<dyn Ledger>()
        .check(Path::new(env!("CARGO_MANIFEST_DIR")).join("basic/dsl/fingerprints/contracts.txt"))
        .unwrap_or_else(|error| panic!("{error}"));
}
