//! A `PartialEq` that ignores a field, or that equals nothing, does not hide what a codec would lose.

use std::collections::BTreeMap;
use std::fmt::{self, Debug};
use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use akt::persistence::MemoryStore;
use akt::prelude::*;
use serde::{Deserialize, Serialize};

use crate::http::fixtures::{bare, member};

const CHANGED: Option<&str> = Some("would change");
const UNWRITTEN: Option<&str> = Some("never writes `secret`");
const UNNAMED: Option<&str> = Some("never writes `<unnamed field>`");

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

/// serde hides the names of the fields, and `Debug` hides their values.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "type")]
pub enum Method {
    Open,
    Direct {
        user: String,
        #[serde(default, skip_serializing)]
        secret: Redacted,
    },
    Inner(Named),
    Bearer {
        #[serde(default, skip_serializing)]
        secret: Token,
    },
    Masked {
        #[serde(default, skip_serializing)]
        secret: Masked,
    },
    /// Its field reads no sample, but is written if it is set.
    Optional {
        #[serde(default, skip_serializing_if = "Span::is_empty")]
        span: Span,
    },
    /// Its unwritten fields have derived traits.
    Leveled {
        #[serde(default, skip_serializing)]
        level: Level,
        #[serde(default, skip_serializing)]
        idle: Duration,
    },
    Limited {
        limit: Limit,
    },
    Nested {
        access: Access,
    },
    /// It reads more names than it writes, but loses nothing.
    Sized {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        address: Option<IpAddr>,
        size: Size,
    },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Named {
    user: u8,
    #[serde(default, skip_serializing)]
    secret: Redacted,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub enum Access {
    Key {
        #[serde(default, skip_serializing)]
        secret: Redacted,
    },
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(from = "AnySize")]
pub struct Size {
    cm: u32,
}

#[derive(Deserialize)]
struct AnySize {
    cm: u32,
    _unit: Option<String>,
}

impl From<AnySize> for Size {
    fn from(size: AnySize) -> Self {
        Self { cm: size.cm }
    }
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
pub enum Untagged {
    Known {
        user: String,
        #[serde(default, skip_serializing)]
        secret: Redacted,
    },
    Anonymous {
        id: u8,
    },
}

/// It reads every unknown text as its default.
#[derive(Debug, Default, PartialEq, Deserialize)]
#[serde(from = "String")]
pub enum Rank<T: Default> {
    #[default]
    Guest,
    Admin(T),
}

impl<T: Default> From<String> for Rank<T> {
    fn from(text: String) -> Self {
        if text == "admin" {
            Self::Admin(T::default())
        } else {
            Self::Guest
        }
    }
}

/// It reads none of akt's samples.
#[derive(Default, PartialEq, Deserialize)]
#[serde(try_from = "String")]
pub struct Token(String);

impl TryFrom<String> for Token {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, &'static str> {
        let token = text.strip_prefix("token-").ok_or("no token")?;
        Ok(Self(token.into()))
    }
}

impl Debug for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Token")
    }
}

/// Its `Debug` looks like that of a variant.
#[derive(Default, PartialEq, Deserialize)]
pub struct Masked(String);

impl Debug for Masked {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Redacted")
    }
}

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Span {
    start: u8,
    end: u8,
    step: u8,
}

impl Span {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub struct Flat<T> {
    #[serde(flatten)]
    inner: T,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "t", content = "c")]
pub enum Limit {
    Unlimited,
    Calls(u8),
}

/// It is written in full, although its `Debug` shows nothing.
#[derive(PartialEq, Serialize, Deserialize)]
pub struct ApiKey {
    text: String,
}

impl Debug for ApiKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ApiKey").finish_non_exhaustive()
    }
}

/// Its flattened field has the name of a written one.
#[derive(Debug, Serialize, Deserialize)]
pub struct Hook<T> {
    key: ApiKey,
    #[serde(rename = "title")]
    name: String,
    #[serde(flatten)]
    kind: T,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "kind")]
pub enum Kind {
    Push {
        #[serde(default, skip_serializing, rename = "level")]
        _level: Level,
    },
    Pinned(Pin),
}

/// Its `Debug` admits that it omits the secret.
#[derive(Serialize, Deserialize)]
pub struct Partial {
    #[serde(default, skip_serializing, rename = "secret")]
    _secret: u8,
}

impl Debug for Partial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Partial").finish_non_exhaustive()
    }
}

/// Its `Debug` hides a secret that owns no memory.
#[derive(Serialize, Deserialize)]
pub struct Pin {
    #[serde(default, skip_serializing, rename = "secret")]
    _secret: u8,
}

impl Debug for Pin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut shown = f.debug_struct("Pin");
        shown.field("secret", &"<redacted>").finish()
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
    Method(#[message(codec = json)] Method),
    MethodById(#[message(codec = json)] ById<Method>),
    Untagged(#[message(codec = json)] Untagged),
    RankById(#[message(codec = json)] ById<Login<Rank<()>>>),
    Rank(#[message(codec = json)] Login<Rank<String>>),
    Token(#[message(codec = json)] ById<Login<Token>>),
    Pin(#[message(codec = json)] Pin),
    Flat(#[message(codec = json)] ById<Flat<Login<Level>>>),
    FlatMap(#[message(codec = cbor)] Flat<BTreeMap<String, String>>),
    Partial(#[message(codec = json)] ById<Flat<Partial>>),
    Hook(#[message(codec = json)] Hook<Kind>),
    HookById(#[message(codec = json)] ById<Hook<Kind>>),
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
    let mut cases = vec![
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
        (Case::Pin(Pin { _secret: 7 }), UNWRITTEN),
        (Case::Tagged(ById(1, tagged("tea"))), CHANGED),
        (Case::Tagged(ById(1, tagged(""))), None),
        (unread(true), CHANGED),
        (unread(false), None),
        (Case::Fresh(Fresh(0, login("tea".into()))), CHANGED),
        (Case::Fresh(Fresh(0, login(String::new()))), None),
        (Case::FreshOnly(Fresh(0, 1)), None),
        (ticket(true), CHANGED),
        // The reader would get another ID.
        (ticket(false), CHANGED),
    ];
    cases.extend(hidden_cases());
    cases.extend(converted_cases());
    cases.extend(flattened_cases());
    cases
}

/// Returns the cases in which serde reads the value from a buffer.
fn hidden_cases() -> Vec<(Case, Option<&'static str>)> {
    let secret = || Redacted("tea".into());
    let direct = |secret| Method::Direct {
        user: "sam".into(),
        secret,
    };
    let by_id = |method| Case::MethodById(ById(1, method));
    let inner = Method::Inner(Named {
        user: 1,
        secret: secret(),
    });
    let access = Access::Key { secret: secret() };
    let sized = Method::Sized {
        address: None,
        size: Size { cm: 1 },
    };
    let known = Untagged::Known {
        user: "sam".into(),
        secret: secret(),
    };
    let bearer = Method::Bearer {
        secret: Token("tea".into()),
    };
    let masked = Method::Masked {
        secret: Masked("tea".into()),
    };
    let span = Span::default();
    let leveled = |level| {
        let idle = Duration::ZERO;
        Case::Method(Method::Leveled { level, idle })
    };
    let limit = Limit::Unlimited;
    vec![
        (leveled(Level::Low), None),
        (leveled(Level::High(1)), CHANGED),
        (Case::Method(Method::Limited { limit }), None),
        (by_id(bearer), UNNAMED),
        (by_id(masked), UNWRITTEN),
        (by_id(Method::Optional { span }), None),
        (by_id(direct(secret())), UNWRITTEN),
        (by_id(inner), UNWRITTEN),
        (by_id(Method::Nested { access }), UNWRITTEN),
        (Case::Untagged(known), UNWRITTEN),
        (Case::Method(direct(secret())), CHANGED),
        (Case::Method(direct(Redacted::default())), None),
        (by_id(Method::Open), None),
        (by_id(sized), None),
        (Case::Untagged(Untagged::Anonymous { id: 1 }), None),
    ]
}

/// Returns the cases in which no sample changes the secret.
fn converted_cases() -> Vec<(Case, Option<&'static str>)> {
    let by_id = |rank| Case::RankById(ById(1, login(rank)));
    vec![
        (Case::Rank(login(Rank::Guest)), UNWRITTEN),
        (Case::Rank(login(Rank::Admin(String::new()))), CHANGED),
        (by_id(Rank::Guest), UNWRITTEN),
        (by_id(Rank::Admin(())), UNWRITTEN),
        (Case::Token(ById(1, login(Token("tea".into())))), UNWRITTEN),
    ]
}

/// Returns the cases in which only `Debug` names the fields.
fn flattened_cases() -> Vec<(Case, Option<&'static str>)> {
    fn flat<T>(inner: T) -> Flat<T> {
        Flat { inner }
    }
    let by_id = |level| Case::Flat(ById(1, flat(login(level))));
    let partial = Case::Partial(ById(1, flat(Partial { _secret: 7 })));
    let notes = BTreeMap::from([("note".to_owned(), "Partial { .. }".to_owned())]);
    let hook = |name: &str, kind| Hook {
        key: ApiKey { text: "tea".into() },
        name: name.into(),
        kind,
    };
    let push = |level| Kind::Push { _level: level };
    let pinned = Kind::Pinned(Pin { _secret: 7 });
    let changed = ById(1, hook("", push(Level::High(1))));
    vec![
        (
            Case::Hook(hook("*** <redacted> (..)", push(Level::Low))),
            None,
        ),
        (Case::Hook(hook("", pinned)), Some("redacts an unwritten")),
        (Case::HookById(changed), CHANGED),
        (by_id(Level::High(1)), CHANGED),
        (by_id(Level::Low), None),
        (partial, Some("omits fields")),
        (Case::FlatMap(flat(notes)), None),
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

    let mut wrong = Vec::new();
    for ((stored, expected), (sent, _)) in cases().into_iter().zip(cases()) {
        let case = format!("{stored:?}");
        for outcome in [local.keep(stored).await, remote.take(sent).await] {
            let is_right = match &outcome {
                Ok(()) => expected.is_none(),
                Err(error) => expected.is_some_and(|part| error.to_string().contains(part)),
            };
            if !is_right {
                wrong.push(format!("{case}: {outcome:?}"));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
