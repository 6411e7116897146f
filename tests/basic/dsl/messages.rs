//! Remote round trips of every supported field type, with each codec.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::net::IpAddr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use akt::wire::{Encoding, UnixTime, Wire};
use akt_tests::encoding::{read, written};
use proptest::prelude::*;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

use super::*;

#[message]
#[derive(Debug, Clone, PartialEq)]
pub struct Everything {
    id: Uuid,
    at: SystemTime,
    seen: Vec<SystemTime>,
    gone: Option<SystemTime>,
    lasts: Duration,
    from: IpAddr,
    raw: bytes::Bytes,
    tree: Tree,
    names: HashMap<String, HashSet<u16>>,
    sorted: BTreeMap<i64, Option<char>>,
    pair: (u8, f64),
    generic: Pair<u32, Pair<bool, String>>,
    note: Note,
    list: Vec<Point>,
}

#[message(part)]
#[derive(Debug, Clone, PartialEq)]
pub enum Tree {
    Leaf,
    Node {
        left: Box<Self>,
        right: Box<Self>,
        value: i32,
    },
    Pair(i8, i128),
}

#[message(part)]
#[derive(Debug, Clone, PartialEq)]
pub struct Pair<A, B>(A, B);

#[message(codec = json)]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Note {
    text: String,
    size: usize,
}

#[message(codec = cbor, part)]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Point {
    x: f32,
    y: f32,
}

/// Indirectly recursive, with fields that use other codecs.
#[message(part)]
#[derive(Debug, Clone, PartialEq)]
pub struct Folder {
    files: Vec<File>,
    owner: Option<EchoRef>,
    note: Note,
}

#[message(part)]
#[derive(Debug, Clone, PartialEq)]
pub enum File {
    Text(String),
    Link(Box<Folder>),
    Tagged(BTreeMap<u16, Option<Folder>>),
}

/// Has the same variant names as `Result`.
#[message(part)]
#[derive(Debug, Clone, PartialEq)]
pub enum Said {
    Ok,
    Err(u8),
}

#[actor(remote)]
struct Echo;

#[handlers]
impl Echo {
    #[handler]
    pub fn back(&self, everything: Everything) -> Everything {
        everything
    }

    #[handler]
    pub fn say(&self, said: Said) -> Said {
        said
    }

    #[handler]
    pub fn first(&self, seen: Vec<SystemTime>, by: Duration) -> Option<SystemTime> {
        seen.into_iter().min().map(|first| first + by)
    }

    #[handler]
    pub fn due(&self, name: &str, at: SystemTime) -> Result<SystemTime, String> {
        if at > UNIX_EPOCH {
            Ok(at)
        } else {
            Err(name.to_owned())
        }
    }

    #[handler]
    pub fn open(&self, folder: Folder) -> Folder {
        folder
    }

    #[handler]
    pub fn notes(&self, note: Note, points: Vec<Point>) -> (Note, u64) {
        (note, points.len() as u64)
    }
}

/// A version of the actor with different types, which forces the named encoding.
mod other {
    use std::time::{SystemTime, UNIX_EPOCH};

    use akt::prelude::*;

    #[actor(remote, name = "akt-tests.Echo")]
    pub struct Echo;

    #[handlers]
    impl Echo {
        #[handler]
        pub fn say(&self, said: super::Said, #[default(1)] _times: u8) -> super::Said {
            said
        }

        #[handler]
        pub fn due(
            &self,
            name: &str,
            at: SystemTime,
            #[default(UNIX_EPOCH)] by: SystemTime,
        ) -> SystemTime {
            assert_eq!(name, "x");
            assert!(at > by);
            by
        }

        #[handler]
        pub fn back(
            &self,
            everything: super::Everything,
            #[default(3)] _times: u8,
        ) -> super::Everything {
            everything
        }
    }
}

fn many() -> Everything {
    everything(HashMap::from([
        ("a".to_owned(), HashSet::from([1, 2])),
        (String::new(), HashSet::new()),
    ]))
}

pub(super) fn everything(names: HashMap<String, HashSet<u16>>) -> Everything {
    let leaf = || Box::new(Tree::Leaf);
    let at = UNIX_EPOCH + Duration::new(1_700_000_000, 17);
    Everything {
        id: Uuid::from_u128(7),
        at,
        seen: vec![at, UNIX_EPOCH],
        gone: Some(at + Duration::from_secs(1)),
        lasts: Duration::new(3, 9),
        from: IpAddr::from([10, 0, 0, 1]),
        raw: bytes::Bytes::from_static(b"raw \0 bytes that are not in place"),
        tree: Tree::Node {
            left: leaf(),
            right: Box::new(Tree::Node {
                left: Box::new(Tree::Pair(-5, i128::MIN)),
                right: leaf(),
                value: i32::MAX,
            }),
            value: -1,
        },
        names,
        sorted: BTreeMap::from([(i64::MIN, None), (5, Some('ü'))]),
        pair: (255, f64::NEG_INFINITY),
        generic: Pair(3, Pair(true, "x".to_owned())),
        note: Note {
            text: "as \"JSON\"".to_owned(),
            size: usize::MAX,
        },
        list: vec![Point { x: 1.5, y: -0.25 }; 3],
    }
}

#[tokio::test]
async fn all_types_round_trip() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.system.spawn(Echo).name("echo").await?;
    let echo = soon(here.remote.lookup::<Echo>(there.addr(), "echo")).await?;
    assert_eq!(soon(echo.back(many())).await?, many());
    let note = many().note;
    assert_eq!(
        soon(echo.notes(note.clone(), many().list)).await?,
        (note, 3)
    );
    Ok(())
}

#[tokio::test]
async fn mutually_recursive_messages_round_trip() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.system.spawn(Echo).name("echo").await?;
    let echo = soon(here.remote.lookup::<Echo>(there.addr(), "echo")).await?;
    let folder = |files| Folder {
        files,
        owner: Some(echo.clone()),
        note: many().note,
    };
    let inner = folder(vec![File::Text("a".to_owned())]);
    let tags = BTreeMap::from([(1, Some(inner.clone())), (2, None)]);
    let outer = folder(vec![File::Link(Box::new(inner)), File::Tagged(tags)]);
    assert_eq!(soon(echo.open(outer.clone())).await?, outer);
    Ok(())
}

#[tokio::test]
async fn all_types_round_trip_between_versions() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.system.spawn(other::Echo).name("echo").await?;
    let echo = soon(here.remote.lookup::<Echo>(there.addr(), "echo")).await?;
    assert_eq!(soon(echo.back(many())).await?, many());
    for said in [Said::Ok, Said::Err(3)] {
        assert_eq!(soon(echo.say(said.clone())).await?, said);
    }
    let later = UNIX_EPOCH + Duration::from_secs(1);
    assert_eq!(soon(echo.due("x", later)).await?, UNIX_EPOCH, "a default");
    Ok(())
}

/// `SystemTime` works as an argument and a reply, locally and remotely.
#[tokio::test]
async fn times_are_arguments_and_replies() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let local = there.system.spawn(Echo).name("echo").await?;
    let far = soon(here.remote.lookup::<Echo>(there.addr(), "echo")).await?;
    let at = UNIX_EPOCH + Duration::new(7, 3);
    let by = Duration::from_secs(1);
    for echo in [&local, &far] {
        assert_eq!(
            soon(echo.first(vec![at + by, at], by)).await?,
            Some(at + by)
        );
        assert_eq!(soon(echo.first(vec![], by)).await?, None);
        assert_eq!(soon(echo.due("x", at)).await?, at);
        let refused = soon(echo.due("x", UNIX_EPOCH)).await.unwrap_err();
        assert!(matches!(refused, AskError::Handler(name) if name == "x"));
    }
    let early = UNIX_EPOCH - by;
    assert_eq!(soon(local.first(vec![early], by)).await?, Some(UNIX_EPOCH));
    let refused = soon(far.first(vec![early], by)).await.unwrap_err();
    assert!(refused.not_delivered(), "{refused}");
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn peer_bytes_never_cause_panic(
        random in prop::collection::vec(any::<u8>(), 0..600),
        flips in prop::collection::vec((any::<usize>(), any::<u8>()), 1..8),
        cut in any::<usize>(),
    ) {
        for form in [Encoding::Archived, Encoding::Named] {
            let _ = read::<Everything>(&random, form);
            let mut bytes = written(&many(), form);
            for (at, value) in &flips {
                let at = at % bytes.len();
                bytes[at] ^= value;
            }
            let _ = read::<Everything>(&bytes, form);
            bytes.truncate(cut % bytes.len());
            let _ = read::<Everything>(&bytes, form);
        }
    }
}

/// A `SystemTime` is encoded as a duration since 1970, so a peer can send one that overflows.
#[test]
fn times_beyond_the_clock_are_refused() {
    #[message(part)]
    #[derive(Debug, PartialEq)]
    struct When {
        at: SystemTime,
    }

    #[message(part)]
    #[derive(Debug, PartialEq)]
    struct After {
        at: Duration,
    }

    /// Encodes a `Duration` as a `SystemTime`. In the named encoding, only the tag differs.
    fn as_moment<T: Wire>(value: &T, form: Encoding) -> Vec<u8> {
        let mut bytes = written(value, form);
        if form == Encoding::Named {
            let tag = bytes.windows(2).position(|two| two == [14, 12]).unwrap();
            bytes[tag] = 15;
        }
        bytes
    }

    let late = After { at: Duration::MAX };
    for form in [Encoding::Archived, Encoding::Named] {
        let refused = read::<When>(&as_moment(&late, form), form).unwrap_err();
        assert!(refused.to_string().contains("out of range"), "{refused}");
        let refused = read::<UnixTime>(&as_moment(&late.at, form), form).unwrap_err();
        assert!(refused.to_string().contains("out of range"), "{refused}");
        let at = UNIX_EPOCH + Duration::from_secs(7);
        assert_eq!(
            read::<When>(&written(&When { at }, form), form),
            Ok(When { at })
        );
        assert_eq!(
            read::<UnixTime>(&written(&UnixTime(at), form), form),
            Ok(UnixTime(at))
        );
    }
}

#[tokio::test]
async fn a_time_before_1970_is_refused() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.system.spawn(Echo).name("echo").await?;
    let echo = soon(here.remote.lookup::<Echo>(there.addr(), "echo")).await?;
    let early = Everything {
        at: UNIX_EPOCH - Duration::from_secs(1),
        ..many()
    };
    let refused = soon(echo.back(early)).await.unwrap_err();
    assert!(refused.not_delivered(), "{refused}");
    Ok(())
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Foreign(usize);

#[message]
#[derive(Debug, Clone, PartialEq)]
pub struct WithForeignFields<T: Serialize + serde::de::DeserializeOwned> {
    id: u32,
    #[message(codec = json)]
    value: serde_json::Value,
    #[message(codec = cbor)]
    list: Vec<T>,
    choice: ForeignChoice,
}

#[message(part)]
#[derive(Debug, Clone, PartialEq)]
pub enum ForeignChoice {
    Some(
        #[message(codec = json)] Option<Foreign>,
        #[message(codec = json)] usize,
    ),
}

#[test]
fn a_field_with_a_codec_can_have_any_serde_type() {
    let message = WithForeignFields {
        id: 7,
        value: serde_json::json!({ "name": "été", "sizes": [1, 2.5, null] }),
        list: vec![Foreign(1), Foreign(2)],
        choice: ForeignChoice::Some(Some(Foreign(3)), 4),
    };
    let mut archived = akt::wire::AlignedBuffer::new();
    let mut named = akt::wire::AlignedBuffer::new();
    message.encode(&mut archived).unwrap();
    assert_eq!(
        WithForeignFields::decode(archived.as_slice()).unwrap(),
        message
    );
    message.encode_named(None, &mut named).unwrap();
    assert_eq!(
        WithForeignFields::decode_named(named.as_slice(), None).unwrap(),
        message
    );
}

#[message(name = "Stamped")]
pub struct Unstamped {
    id: u32,
}

#[message(name = "Stamped")]
pub struct Stamped {
    id: u32,
    #[message(codec = json)]
    stamp: Option<Foreign>,
}

#[test]
fn a_new_optional_field_with_a_codec_defaults_to_none() {
    let mut bytes = akt::wire::AlignedBuffer::new();
    Unstamped { id: 7 }.encode_named(None, &mut bytes).unwrap();
    let read = Stamped::decode_named(bytes.as_slice(), None).unwrap();
    assert_eq!((read.id, read.stamp), (7, None));
}
