//! A `PartialEq` that ignores a field, or that equals nothing, does not hide what a codec would lose.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};

use akt::persistence::MemoryStore;
use akt::prelude::*;
use serde::{Deserialize, Serialize};

use crate::http::fixtures::{bare, member};

const CHANGED: Option<&str> = Some("would change");
const UNWRITTEN: Option<&str> = Some("never writes `secret`");

fn new_id() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

/// Its `PartialEq` covers the secret.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(bound(deserialize = "T: Deserialize<'de> + Default"))]
pub struct Login<T> {
    #[serde(default, skip_serializing)]
    secret: T,
}

fn login<T>(secret: T) -> Login<T> {
    Login { secret }
}

/// Its `PartialEq` compares only the ID.
#[derive(Debug, Serialize, Deserialize)]
pub struct ById<T>(u8, T);

impl<T> PartialEq for ById<T> {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

/// No two copies are equal.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct Fresh<T>(#[serde(skip, default = "new_id")] u64, T);

#[derive(Default, PartialEq, Deserialize)]
pub struct Redacted(String);

impl Debug for Redacted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("redacted")
    }
}

#[derive(Debug, Default, PartialEq, Deserialize)]
pub enum Level {
    #[default]
    Low,
    High(u8),
}

/// It has most of the shapes that serde knows.
#[derive(Debug, Default, PartialEq, Deserialize)]
pub struct Grants {
    #[serde(alias = "rank")]
    level: Level,
    limits: BTreeMap<u8, (bool, f32, char)>,
    delegated: Vec<Self>,
}

/// serde hides the names of these fields.
#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "type")]
pub enum Tagged {
    Guest {
        #[serde(default, skip_serializing)]
        secret: String,
        #[serde(skip)]
        _cache: std::sync::OnceLock<u8>,
    },
}

fn tagged(secret: &str) -> Tagged {
    Tagged::Guest {
        secret: secret.into(),
        _cache: 1.into(),
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Role {
    #[serde(skip_deserializing)]
    is_admin: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Ticket {
    #[serde(skip_deserializing, default = "new_id")]
    id: u64,
    role: Role,
}

fn ticket(is_admin: bool) -> Case {
    let role = Role { is_admin };
    Case::Ticket(Ticket { id: 0, role })
}

#[message]
#[derive(Debug)]
pub enum Case {
    Shown(#[message(codec = json)] ById<Vec<Login<String>>>),
    Hidden(#[message(codec = cbor)] ById<Login<Redacted>>),
    OneOfTwo(#[message(codec = json)] Pair),
    Covered(#[message(codec = json)] Login<Redacted>),
    Shapes(#[message(codec = json)] ById<Login<Grants>>),
    Parsed(#[message(codec = json)] ById<Login<Option<IpAddr>>>),
    Marker(#[message(codec = json)] Login<()>),
    Tagged(#[message(codec = json)] ById<Tagged>),
    Unread(#[message(codec = json)] ById<Role>),
    Fresh(#[message(codec = json)] Fresh<Login<String>>),
    FreshOnly(#[message(codec = json)] Fresh<u8>),
    Ticket(#[message(codec = json)] Ticket),
}

/// Its `PartialEq` covers only the first of two secrets.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct Pair {
    first: Login<Redacted>,
    second: ById<Login<Redacted>>,
}

#[grain(key = u8, name = "Drawer", durable)]
#[derive(Default)]
struct Drawer(Option<Case>);

#[handlers]
impl Drawer {
    #[handler]
    pub fn take(&self, value: Case) {
        drop(value);
    }

    #[handler]
    pub fn keep(&mut self, value: Case) {
        self.0 = Some(value);
    }
}

/// Returns each value with a part of its refusal, or with `None` if nothing would be lost.
fn cases() -> Vec<(Case, Option<&'static str>)> {
    let redacted = |text: &str| login(Redacted(text.into()));
    let shown = |text: &str| Case::Shown(ById(1, vec![login(String::new()), login(text.into())]));
    let shapes = |level| {
        let grants = Grants {
            level,
            ..Grants::default()
        };
        Case::Shapes(ById(1, login(grants)))
    };
    let parsed = |address| Case::Parsed(ById(1, login(address)));
    let unread = |is_admin| Case::Unread(ById(1, Role { is_admin }));
    let pair = Pair {
        first: redacted(""),
        second: ById(1, redacted("tea")),
    };
    vec![
        (shown("tea"), CHANGED),
        (shown(""), None),
        (Case::Hidden(ById(1, redacted("tea"))), UNWRITTEN),
        (Case::OneOfTwo(pair), UNWRITTEN),
        (Case::Covered(redacted("tea")), CHANGED),
        (Case::Covered(redacted("")), None),
        (shapes(Level::High(1)), CHANGED),
        (shapes(Level::Low), None),
        (parsed(Some([127, 0, 0, 1].into())), CHANGED),
        (parsed(None), None),
        (Case::Marker(login(())), None),
        (Case::Tagged(ById(1, tagged("tea"))), CHANGED),
        (Case::Tagged(ById(1, tagged(""))), None),
        (unread(true), CHANGED),
        (unread(false), None),
        (Case::Fresh(Fresh(0, login("tea".into()))), UNWRITTEN),
        (Case::FreshOnly(Fresh(0, 1)), None),
        (ticket(true), CHANGED),
    ]
}

#[tokio::test]
async fn loss_is_found_without_partial_eq() {
    let store = MemoryStore::new();
    let host = member(bare(), None).store(store.clone()).grain::<Drawer>();
    let host = host.start().await.unwrap();
    let other = member(bare(), Some(&host)).store(store);
    let other = other.start().await.unwrap();
    let [local, remote] = [&host, &other].map(|node| node.grain::<Drawer>(1));

    for ((stored, expected), (sent, _)) in cases().into_iter().zip(cases()) {
        let case = format!("{stored:?}");
        for outcome in [local.keep(stored).await, remote.take(sent).await] {
            let is_right = match &outcome {
                Ok(()) => expected.is_none(),
                Err(error) => expected.is_some_and(|part| error.to_string().contains(part)),
            };
            assert!(is_right, "{case}: {outcome:?}");
        }
    }

    // A stored ticket would have another ID after each load.
    remote.take(ticket(false)).await.unwrap();
    let error = local.keep(ticket(false)).await.unwrap_err().to_string();
    assert!(error.contains("would change"), "{error}");
}
