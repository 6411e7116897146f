//! The standard library's types, errors as causes, and the types of other crates through `via(…)`.

use std::borrow::Cow;
use std::collections::{BTreeMap, HashMap, HashSet, LinkedList};
use std::error::Error;
use std::hash::{BuildHasherDefault, DefaultHasher};
use std::num::{NonZeroU64, NonZeroUsize};
use std::ops::{Range, RangeInclusive};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::Arc;
use std::{fmt, io};

use akt::actor::AskFault;
use akt::persistence::MemoryStore;
use akt::wire::Encoding;
use akt_tests::encoding::{read, written};
use smallvec::SmallVec;

use super::foreign_types::{ENCODINGS, assert_interchangeable, round_trip};
use super::*;

type Hasher = BuildHasherDefault<DefaultHasher>;
type OtherHashMap<K, V> = HashMap<K, V, Hasher>;
type Count = usize;

const LONG: &str = "longer than eight bytes";
/// rkyv's own encoding of `usize` would truncate this.
const WIDE: u64 = u32::MAX as u64 + 7;

#[message(name = "Standard")]
#[derive(Debug, PartialEq)]
struct Standard {
    numbers: (usize, isize, NonZeroUsize),
    texts: (Arc<str>, Cow<'static, str>, PathBuf, Arc<Path>),
    bytes: (Arc<[u8]>, Cow<'static, [u8]>),
    list: Arc<[Option<usize>]>,
    shared: Arc<String>,
    ranges: (Range<usize>, RangeInclusive<isize>),
    map: OtherHashMap<Arc<str>, usize>,
    set: HashSet<u8, Hasher>,
    #[message(via(Count = usize))]
    aliased: Vec<Count>,
}

#[message(name = "Standard")]
#[allow(
    clippy::box_collection,
    reason = "it has the schema of an `Arc<String>`"
)]
struct Plain {
    numbers: (u64, i64, NonZeroU64),
    texts: (String, String, String, String),
    bytes: (Vec<u8>, Vec<u8>),
    list: Vec<Option<u64>>,
    shared: Box<String>,
    ranges: (Range<u64>, RangeInclusive<i64>),
    map: HashMap<String, u64>,
    set: HashSet<u8>,
    aliased: Vec<u64>,
}

#[test]
fn standard_types_have_existing_encodings() {
    let wide = WIDE as usize;
    let standard = Standard {
        numbers: (wide, -1, NonZeroUsize::MAX),
        texts: (
            LONG.into(),
            "a".into(),
            LONG.into(),
            Path::new("b/c").into(),
        ),
        bytes: ([1, 2].into(), vec![3].into()),
        list: [None, Some(wide)].into(),
        shared: Arc::new(LONG.into()),
        ranges: (1..wide, -1..=1),
        map: [(LONG.into(), wide)].into_iter().collect(),
        set: [4].into_iter().collect(),
        aliased: vec![wide],
    };
    let plain = Plain {
        numbers: (WIDE, -1, NonZeroU64::MAX),
        texts: (LONG.into(), "a".into(), LONG.into(), "b/c".into()),
        bytes: (vec![1, 2], vec![3]),
        list: vec![None, Some(WIDE)],
        shared: Box::new(LONG.into()),
        ranges: (1..WIDE, -1..=1),
        map: [(LONG.into(), WIDE)].into(),
        set: [4].into(),
        aliased: vec![WIDE],
    };
    round_trip(&standard);
    assert_interchangeable(&standard, &plain);
}

#[test]
fn arc_can_hold_a_type_parameter_or_the_message_itself() {
    #[message]
    #[derive(Debug, PartialEq)]
    struct Chain(usize, Option<Arc<Self>>);

    #[message]
    #[derive(Debug, PartialEq)]
    struct Page<T: Sync>(Arc<[T]>, Arc<T>);

    let chain = || Chain(1, Some(Arc::new(Chain(2, None))));
    round_trip(&Page::<Chain>([chain()].into(), chain().into()));
}

#[test]
fn own_types_may_have_standard_names() {
    #[message]
    #[derive(Debug, PartialEq)]
    struct Error(u8);

    #[message]
    #[derive(Debug, PartialEq)]
    struct Range<T>(T);

    #[message]
    #[derive(Debug, PartialEq)]
    struct Arc<T>(T);

    #[message]
    #[derive(Debug, PartialEq)]
    struct Drawing(Arc<u8>, (usize, Range<Error>, Arc<Error>));

    round_trip(&Drawing(Arc(1), (2, Range(Error(3)), Arc(Error(4)))));
}

#[cfg(unix)]
#[test]
fn path_that_is_not_utf8_is_refused() {
    use std::os::unix::ffi::OsStrExt;

    use akt::wire::{AlignedBuffer, Wire};

    #[message]
    struct File(PathBuf);

    let file = File(std::ffi::OsStr::from_bytes(b"\xff").into());
    let archived = file.encode(&mut AlignedBuffer::new());
    let named = file.encode_named(None, &mut AlignedBuffer::new());
    for result in [archived, named] {
        assert!(result.unwrap_err().to_string().contains("not valid UTF-8"));
    }
}

/// Stands for another crate's type that has only `Display` and `FromStr`.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Url(String);

impl fmt::Display for Url {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for Url {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let url = text.contains("://").then(|| Self(text.to_owned()));
        url.ok_or("relative URL without a base")
    }
}

fn url(host: &str) -> Url {
    Url(format!("https://{host}"))
}

/// Stands for another crate's type that has only serde's traits.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
struct Month(u8);

/// Stands for `IndexMap`.
#[derive(Debug, PartialEq)]
struct InOrder<K, V>(Vec<(K, V)>);

impl<K, V> FromIterator<(K, V)> for InOrder<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        Self(Vec::from_iter(entries))
    }
}

impl<K, V> IntoIterator for InOrder<K, V> {
    type Item = (K, V);
    type IntoIter = std::vec::IntoIter<(K, V)>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<'a, K, V> IntoIterator for &'a InOrder<K, V> {
    type Item = (&'a K, &'a V);
    type IntoIter = std::vec::IntoIter<Self::Item>;

    fn into_iter(self) -> Self::IntoIter {
        Vec::from_iter(self.0.iter().map(|(key, value)| (key, value))).into_iter()
    }
}

#[message]
#[derive(Debug, PartialEq)]
struct Site {
    #[message(via(Url = text))]
    links: HashMap<Url, Vec<(Option<Url>, usize)>>,
    #[message(via(InOrder = map, SmallVec = list, Url = text))]
    menu: InOrder<Arc<str>, SmallVec<Url, 2>>,
    #[message(via(Month = serde, LinkedList = list))]
    months: (LinkedList<Option<Month>>, BTreeMap<Month, u8>),
}

#[test]
fn foreign_types_work_at_any_depth() {
    round_trip(&Site {
        links: [(url("a"), vec![(Some(url("b")), 1), (None, 2)])].into(),
        menu: InOrder(vec![
            ("z".into(), SmallVec::from([url("c")])),
            ("a".into(), SmallVec::new()),
        ]),
        months: ([Some(Month(1)), None].into(), [(Month(2), 3)].into()),
    });
}

#[test]
fn values_under_serde_keys_keep_the_fields_that_serde_skips() {
    #[message]
    #[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
    struct Login(#[serde(skip)] String, u8);

    #[message]
    #[derive(Debug, PartialEq)]
    struct Logins(#[message(via(Month = serde))] BTreeMap<Month, Login>);

    round_trip(&Logins([(Month(1), Login("hash".to_owned(), 1))].into()));
}

#[test]
fn foreign_types_read_the_values_of_standard_ones() {
    #[message(name = "Links")]
    struct Before {
        links: BTreeMap<String, Vec<String>>,
    }

    #[message(name = "Links")]
    #[derive(Debug)]
    struct After {
        #[message(via(InOrder = map, SmallVec = list, Url = text))]
        links: InOrder<String, SmallVec<Url, 1>>,
        #[message(via(Month = serde))]
        added: Option<Month>,
    }

    let upgrade = |link: &str| {
        let links = [("a".to_owned(), vec![link.to_owned()])].into();
        read::<After>(
            &written(&Before { links }, Encoding::Named),
            Encoding::Named,
        )
    };
    let after = upgrade("https://b").unwrap();
    assert_eq!(
        after.links.0,
        [("a".to_owned(), SmallVec::from([url("b")]))]
    );
    assert_eq!(after.added, None);
    let error = upgrade("b").unwrap_err().to_string();
    assert!(error.contains("`links`: relative URL"), "{error}");
}

#[message]
#[derive(Debug, thiserror::Error)]
enum CrawlError {
    #[error("cannot read")]
    Io(#[from] io::Error),
    #[error(transparent)]
    Other(#[from] anyhow::Error),
    #[error(transparent)]
    Boxed(#[from] Box<dyn Error + Send + Sync>),
    #[error(transparent)]
    Asked(#[from] AskError<String>),
    #[error(transparent)]
    Fault(#[from] AskFault),
    #[error(transparent)]
    Nested(#[from] AskError<anyhow::Error>),
}

#[test]
fn causes_keep_their_messages() {
    let context = || anyhow::anyhow!("root").context("outer");
    let errors = || -> [CrawlError; 7] {
        [
            io::Error::new(io::ErrorKind::NotFound, LONG).into(),
            context().into(),
            Box::<dyn Error + Send + Sync>::from(context()).into(),
            AskError::Handler("refused".to_owned()).into(),
            AskError::<String>::Unavailable("down".into()).into(),
            AskFault::Timeout.into(),
            AskError::Handler(context()).into(),
        ]
    };
    let chain = |error| format!("{:#}", anyhow::Error::new::<CrawlError>(error));
    for encoding in ENCODINGS {
        let copy = |error: &CrawlError| read::<CrawlError>(&written(error, encoding), encoding);
        for error in errors() {
            assert_eq!(chain(copy(&error).unwrap()), chain(error));
        }
        let [io, _, _, refused, down, ..] = errors().map(|error| copy(&error).unwrap());
        assert!(matches!(io, CrawlError::Io(error) if error.kind() == io::ErrorKind::NotFound));
        assert!(matches!(refused, CrawlError::Asked(AskError::Handler(_))));
        assert!(matches!(down, CrawlError::Asked(error) if error.is_transient()));
    }
}

#[grain(key = Arc<str>, name = "Crawler", durable)]
#[derive(Default)]
struct Crawler {
    #[message(via(Url = text))]
    queue: Vec<Url>,
    visits: usize,
}

#[handlers]
impl Crawler {
    #[handler(via(Url = text, SmallVec = list))]
    pub fn add(&mut self, urls: SmallVec<Url, 2>, by: Arc<str>) -> (usize, Option<Url>) {
        self.visits += by.len();
        self.queue.extend(urls);
        (self.visits, self.queue.first().cloned())
    }

    #[handler]
    pub fn parse(&self, text: String) -> anyhow::Result<usize> {
        Ok(text.parse()?)
    }

    #[handler]
    pub async fn relay(&self, ctx: &Ctx<Self>) -> Result<usize, CrawlError> {
        Ok(ctx.grain::<Self>("other".into()).parse("x".into()).await?)
    }

    #[handler]
    pub fn open(&self) -> io::Result<()> {
        Err(io::ErrorKind::PermissionDenied.into())
    }
}

/// A call with a key serializes its arguments and stores its reply.
#[tokio::test]
async fn grain_takes_returns_and_stores_them() -> TestResult {
    let store = MemoryStore::new();
    for round in 1..=2 {
        let builder = akt::Node::builder("crawlers").store(store.clone());
        let node = builder.grain::<Crawler>().start().await?;
        let crawler = node.grain::<Crawler>("a".into());
        let add = |url| crawler.add(SmallVec::from([url]), "me".into());
        let added = soon(add(url("a")).idempotency_key(round.to_string())).await?;
        assert_eq!(added, (2 * round, Some(url("a"))));

        let parse = |text: &str| soon(crawler.parse(text.into()).idempotency_key(text));
        assert_eq!(parse("7").await?, 7);
        let error = parse("x").await;
        assert!(
            matches!(error, Err(AskError::Internal(text)) if text.starts_with("invalid digit"))
        );
        let error = soon(crawler.relay().idempotency_key("k")).await;
        assert!(matches!(error, Err(AskError::Internal(text)) if text.contains("invalid digit")));
        let error = soon(crawler.open().idempotency_key("k")).await;
        assert!(matches!(error, Err(AskError::Internal(text)) if &*text == "permission denied"));

        // No later activation could load a value that does not parse.
        let unreadable = soon(add(Url("no scheme".into()))).await;
        assert!(
            matches!(unreadable, Err(AskError::Store(_))),
            "{unreadable:?}"
        );
        node.shutdown().await;
    }
    Ok(())
}
