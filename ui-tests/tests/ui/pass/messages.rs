//! Messages of every shape, including recursive ones.
#![deny(warnings)]
use akt::prelude::*;
use akt::wire::{AlignedBuffer, Wire};

#[message]
#[derive(Debug, Clone, PartialEq)]
pub struct Unit;

#[message]
#[derive(Debug)]
pub struct Pair(pub u64, pub Option<String>);

#[message(name = "shapes.Named")]
pub struct Named<T: Clone> {
    pub list: Vec<T>,
    pub bytes: [u8; 4],
    pub nested: Result<Box<Pair>, Unit>,
}

#[message]
pub enum Shape {
    Point,
    Circle(u32),
    Square { side: u32 },
}

#[message]
#[derive(Debug)]
pub enum Expr {
    Number(i64),
    Sum(Box<Expr>, Box<Self>),
}

#[message]
pub struct Tree {
    pub value: u64,
    pub children: Vec<Tree>,
}

#[message]
pub struct Nested<T> {
    pub value: T,
    pub inner: Option<Box<Nested<T>>>,
}

/// Mutually recursive messages, with fields that use other codecs.
#[message]
pub struct Folder {
    pub files: Vec<File>,
    pub owner: DnsResolverRef,
    pub seen: Option<std::time::SystemTime>,
    pub rows: View<Rows>,
    pub names: std::collections::BTreeMap<String, u8>,
}

#[message]
pub enum File {
    Link(Box<Folder>),
    Tagged {
        note: Note,
        tags: std::collections::HashMap<u16, Nested<Option<Folder>>>,
    },
}

#[message(codec = json, part)]
#[derive(serde::Serialize, serde::Deserialize)]
pub struct Note(pub usize);

/// Mutually recursive generic messages. `omit_bounds` breaks the cycle.
#[message]
#[derive(Debug, PartialEq)]
pub struct Node<T> {
    pub value: T,
    #[rkyv(omit_bounds)]
    pub edges: Vec<Edge<T>>,
}

#[message]
#[derive(Debug, PartialEq)]
pub struct Edge<T> {
    pub value: T,
    pub to: Vec<Node<T>>,
}

/// The types that rkyv generates do not conflict with the user's names.
#[message]
pub struct Dns {
    pub host: String,
}

#[actor(remote)]
pub struct DnsResolver;

pub struct ArchivedDns;

#[handlers]
impl DnsResolver {
    #[handler]
    pub fn resolve(&self, dns: &Archived<Dns>) -> String {
        dns.host.to_string()
    }
}

/// The user can name the archived type in order to add methods to it.
#[message]
#[rkyv(archived = ArchivedRows)]
pub struct Rows(pub Vec<u32>);

impl ArchivedRows {
    pub fn sum(&self) -> u32 {
        self.0.iter().map(|row| row.to_native()).sum()
    }
}

pub fn sum(rows: &View<Rows>) -> u32 {
    rows.sum()
}

const GONE: isize = 410;

/// Explicit discriminants are allowed. The wire format uses the variant's position.
#[message]
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Status {
    Unknown = -1,
    Found = 200,
    Lost = 404,
    Gone = GONE,
}

#[test]
fn works() {
    for status in [Status::Unknown, Status::Found, Status::Lost, Status::Gone] {
        let mut bytes = AlignedBuffer::new();
        status.encode(&mut bytes).unwrap();
        assert_eq!(Status::decode(bytes.as_slice()).unwrap(), status);
    }
    assert_eq!(Status::Gone as isize, 410);

    let node = |value: &str, edges| Node {
        value: value.to_owned(),
        edges,
    };
    let to = vec![node("b", vec![])];
    let value = "ab".to_owned();
    let bytes = {
        let mut bytes = AlignedBuffer::new();
        let graph = node("a", vec![Edge { value, to }]);
        graph.encode(&mut bytes).unwrap();
        bytes
    };
    let graph = Node::<String>::decode(bytes.as_slice()).unwrap();
    assert_eq!(graph.edges[0].to, [node("b", vec![])]);
}
