//! Borrowed handler arguments and argument attributes, in local and remote calls.

use std::borrow::Cow;
use std::pin::Pin;
use std::sync::Arc;

use akt::actor::SendFault;
use akt::wire::EncodeError;
use bytes::Bytes;

use super::*;

#[message]
#[derive(Debug, Clone, PartialEq)]
pub struct Rows {
    names: Vec<String>,
    sums: Vec<u64>,
}

#[actor(remote)]
#[derive(Default)]
struct Reader {
    kept: Vec<View<Rows>>,
    texts: Vec<String>,
}

#[handlers]
impl Reader {
    #[handler]
    pub fn rename(&mut self, name: &str) -> u64 {
        self.texts.push(name.to_owned());
        name.len() as u64
    }

    /// Borrows the strings across an await.
    #[handler]
    pub async fn compare(&mut self, one: &str, number: u32, other: &str) -> bool {
        tokio::task::yield_now().await;
        one == other && number == 7
    }

    #[handler]
    pub fn sum(&self, bytes: &[u8]) -> u64 {
        bytes.iter().map(|byte| u64::from(*byte)).sum()
    }

    /// Returns whether the three arguments are adjacent in memory, as they are in a frame.
    #[handler]
    pub fn adjoin(&self, text: &str, bytes: &[u8], rows: &Archived<Rows>) -> bool {
        let text = text.as_bytes().as_ptr_range();
        let bytes = bytes.as_ptr_range();
        let behind = std::ptr::from_ref(rows)
            .addr()
            .checked_sub(bytes.end.addr());
        text.end == bytes.start && behind.is_some_and(|behind| behind < 1000)
    }

    #[handler]
    pub async fn max_delay(&self, rows: &Archived<Rows>) -> Option<String> {
        tokio::task::yield_now().await;
        let longest = rows.names.iter().max_by_key(|name| name.len())?;
        Some(longest.as_str().to_owned())
    }

    #[handler]
    pub fn keep(&mut self, rows: View<Rows>) -> u64 {
        self.kept.push(rows);
        self.kept.len() as u64
    }

    #[handler]
    pub fn total(&self) -> u64 {
        let sums = self.kept.iter().flat_map(|rows| rows.sums.iter());
        sums.map(|sum| sum.to_native()).sum()
    }

    /// The future copies what it needs from the borrowed argument.
    #[handler]
    pub fn later(&self, name: &str) -> impl Future<Output = String> + Send + 'static {
        let name = name.to_uppercase();
        async move {
            tokio::task::yield_now().await;
            name
        }
    }

    /// Boxing makes the future's type nameable.
    #[handler]
    pub fn boxed(&self, name: &str) -> Pin<Box<dyn Future<Output = String> + Send>> {
        Box::pin(self.later(name))
    }

    #[handler]
    pub fn secret(&self, name: &str, #[redact] password: String) -> bool {
        name.len() < password.len()
    }
}

fn rows() -> Rows {
    Rows {
        names: vec!["Ada".into(), "Grace Hopper".into(), "Barbara".into()],
        sums: vec![1, 20, 300],
    }
}

async fn reads(reader: &ReaderRef) -> TestResult {
    assert_eq!(soon(reader.rename("Ada")).await?, 3);
    assert_eq!(
        soon(reader.rename(String::from("a name that is not stored in place"))).await?,
        34
    );
    assert!(soon(reader.compare("a text of some length", 7, "a text of some length")).await?);
    assert!(!soon(reader.compare("", 7, "x")).await?);
    assert_eq!(soon(reader.sum(&[1, 2, 3])).await?, 6);
    assert_eq!(soon(reader.sum(vec![1; 70_000])).await?, 70_000);
    assert_eq!(
        soon(reader.max_delay(&rows())).await?.as_deref(),
        Some("Grace Hopper")
    );
    let empty = Rows {
        names: vec![],
        sums: vec![],
    };
    assert_eq!(soon(reader.max_delay(&empty)).await?, None);
    let view = View::new(&rows())?;
    assert_eq!(soon(reader.keep(view.clone())).await?, 1);
    assert_eq!(soon(reader.keep(view.clone())).await?, 2);
    assert_eq!(
        soon(reader.max_delay(view)).await?.as_deref(),
        Some("Grace Hopper")
    );
    assert_eq!(soon(reader.total()).await?, 642);
    assert_eq!(soon(reader.later("ada")).await?, "ADA");
    assert_eq!(soon(reader.boxed("ada")).await?, "ADA");
    Ok(())
}

#[tokio::test]
async fn handlers_borrow_from_local_messages() -> TestResult {
    let system = ActorSystem::new("test")?;
    reads(&system.spawn(Reader::default()).await?).await
}

#[tokio::test]
async fn handlers_borrow_from_messages_of_other_nodes() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.system.spawn(Reader::default()).name("reader").await?;
    let reader = soon(here.remote.lookup::<Reader>(there.addr(), "reader")).await?;
    reads(&reader).await
}

/// The string has an odd length, so an aligned copy could not be adjacent to it.
#[tokio::test]
async fn borrowed_arguments_are_not_copied() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    there.system.spawn(Reader::default()).name("reader").await?;
    let reader = soon(here.remote.lookup::<Reader>(there.addr(), "reader")).await?;
    let text = "x".repeat(1001);
    assert!(soon(reader.adjoin(&text, &[7; 100], &rows())).await?);
    Ok(())
}

#[tokio::test]
async fn a_view_that_cannot_be_written_fails_its_ask() -> TestResult {
    let system = ActorSystem::new("test")?;
    let reader = system.spawn(Reader::default()).await?;
    let large = Rows {
        names: vec![],
        sums: vec![0; akt_tests::limits::WIRE_MESSAGE_BYTES / 8 + 1],
    };
    let refused = soon(reader.max_delay(&large)).await.unwrap_err();
    let AskError::NotSent(SendFault::Encode(EncodeError::TooLarge { .. })) = refused else {
        panic!("{refused}")
    };
    Ok(())
}

/// Calls accept anything that coerces to `&str` or `&[u8]` in a function call.
#[tokio::test]
async fn borrowed_arguments_accept_any_string_or_bytes() -> TestResult {
    let system = ActorSystem::new("test")?;
    let reader = system.spawn(Reader::default()).await?;
    for name in &["Ada", "Bob"] {
        assert_eq!(soon(reader.rename(name)).await?, 3);
    }
    assert_eq!(soon(reader.rename(&Box::<str>::from("one"))).await?, 3);
    assert_eq!(soon(reader.rename(&Arc::<str>::from("four"))).await?, 4);
    assert_eq!(soon(reader.rename(&Cow::Borrowed("seven"))).await?, 5);
    assert_eq!(soon(reader.rename("eleven".to_owned())).await?, 6);
    for bytes in &[vec![1, 2], vec![3]] {
        assert_eq!(soon(reader.sum(bytes)).await?, 3);
    }
    assert_eq!(soon(reader.sum(Bytes::from_static(&[4, 5]))).await?, 9);
    assert_eq!(soon(reader.sum(&Arc::<[u8]>::from([6]))).await?, 6);
    assert_eq!(soon(reader.sum(&[7; 2])).await?, 14);
    assert_eq!(soon(reader.sum(&[8; 2][..])).await?, 16);
    Ok(())
}

#[test]
fn a_handler_is_an_ordinary_method() {
    let mut reader = Reader::default();
    assert_eq!(reader.rename("Ada"), 3);
    assert_eq!(reader.sum(&[1, 2]), 3);
}

#[test]
fn arguments_are_shown_unless_redacted() {
    use akt::testkit;

    testkit::run(async |kit| {
        let (reader, mock) = kit.mock::<Reader>();
        reader.secret("Ada", "swordfish".to_owned()).tell().unwrap();
        let message = mock.expect_method("secret").await.into_message();
        assert_eq!(
            akt::actor::shown(&message).to_string(),
            "name: \"Ada\", password: …"
        );
    });
}

#[protocol]
trait Login {
    fn enter(&self, name: &str, #[redact] password: String) -> bool;
}

#[actor]
struct Gate;

#[handlers(Login)]
impl Gate {
    #[handler]
    pub fn enter(&self, name: &str, password: String) -> bool {
        name.len() == password.len()
    }

    #[handler]
    pub fn leave(&self, name: String) {
        drop(name);
    }
}

#[test]
fn protocol_redaction_applies_to_implementors() {
    use akt::testkit;

    testkit::run(async |kit| {
        let (gate, mock) = kit.mock::<Gate>();
        let login: LoginRef = gate.narrow();
        login.enter("Ada", "swordfish".to_owned()).tell().unwrap();
        gate.enter("Bob", "tuna".to_owned()).tell().unwrap();
        gate.leave("Ada".to_owned()).tell().unwrap();
        for (method, shown) in [
            ("enter", "name: \"Ada\", password: …"),
            ("enter", "name: \"Bob\", password: …"),
            ("leave", "name: \"Ada\""),
        ] {
            let message = mock.expect_method(method).await.into_message();
            assert_eq!(akt::actor::shown(&message).to_string(), shown);
        }
    });
}

#[message]
#[derive(Debug, Clone)]
pub enum Payment<T> {
    Cash,
    Card {
        label: String,
        #[redact]
        number: T,
    },
    Voucher(u8, #[redact] T),
}

/// Has no schema.
#[derive(Debug)]
pub struct Basket(Vec<Payment<u64>>);

#[message]
pub struct Token {
    #[redact]
    value: u64,
}

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.value)
    }
}

#[actor]
struct Checkout;

#[handlers]
impl Checkout {
    #[handler]
    pub fn pay(&self, basket: Basket, tip: Payment<u64>, tokens: Vec<Token>) {
        drop((basket.0, tip, tokens));
    }
}

#[test]
fn redacted_fields_are_hidden_at_any_depth() {
    akt::testkit::run(async |kit| {
        let (checkout, mock) = kit.mock::<Checkout>();
        let card = Payment::Card {
            label: "work".to_owned(),
            number: 4111_u64,
        };
        let basket = Basket(vec![Payment::Cash, card.clone()]);
        let tokens = vec![Token { value: 4111 }];
        checkout
            .pay(basket, Payment::Voucher(1, 4111), tokens)
            .tell()
            .unwrap();
        let message = mock.expect_method("pay").await.into_message();
        assert_eq!(
            akt::actor::shown(&message).to_string(),
            "basket: Basket([Cash, Card { label: \"work\", number: … }]), \
             tip: Voucher(1, …), tokens: …"
        );
        assert_eq!(
            format!("{card:?}"),
            "Card { label: \"work\", number: 4111 }"
        );
    });
}
