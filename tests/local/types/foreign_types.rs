//! Times, decimals and JSON values at any depth of messages, calls, state and events.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::fmt::Debug;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use akt::wire::{Encoding, EntryValue, UnixTime, Wire, fingerprint};
use akt_tests::encoding::{read, written};
use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime, Utc};
use jiff::{Timestamp, ZonedDateTime, civil};
use rust_decimal::Decimal;
use serde_json::{Value, json};

use super::*;

pub(super) const ENCODINGS: [Encoding; 2] = [Encoding::Archived, Encoding::Named];

pub(super) fn round_trip<T: Wire + PartialEq + Debug>(value: &T) {
    for encoding in ENCODINGS {
        assert_eq!(
            read::<T>(&written(value, encoding), encoding).unwrap(),
            *value
        );
    }
}

pub(super) fn assert_interchangeable<A: Wire, B: Wire>(one: &A, other: &B) {
    assert_eq!(fingerprint::<A>(), fingerprint::<B>());
    for encoding in ENCODINGS {
        assert_eq!(written(one, encoding), written(other, encoding));
    }
}

macro_rules! containers {
    ($name:ident, $time:ident) => {
        #[message(name = "Containers")]
        #[derive(Debug, PartialEq)]
        struct $name {
            list: Vec<($time, Vec<u8>)>,
            queue: VecDeque<Option<Box<$time>>>,
            slice: Box<[[Result<$time, String>; 2]]>,
            hashed: HashMap<($time, String), HashSet<$time>>,
            sorted: BTreeMap<String, BTreeSet<$time>>,
        }

        impl $name {
            fn new(at: $time) -> Self {
                Self {
                    list: vec![(at, vec![1, 2])],
                    queue: [None, Some(Box::new(at))].into(),
                    slice: Box::new([[Ok(at), Err("longer than eight bytes".to_owned())]]),
                    hashed: [((at, "a".to_owned()), HashSet::from([at]))].into(),
                    sorted: [("b".to_owned(), BTreeSet::from([at]))].into(),
                }
            }
        }
    };
}

containers!(Direct, SystemTime);
containers!(Wrapped, UnixTime);

#[test]
fn system_time_is_serialized_as_unix_time_in_every_container() {
    let at = UNIX_EPOCH + Duration::new(7, 3);
    round_trip(&Direct::new(at));
    assert_interchangeable(&Direct::new(at), &Wrapped::new(UnixTime(at)));
    // Arguments and replies have the same wire type as these entries.
    assert_interchangeable(&vec![at].into_stored(), &vec![UnixTime(at)]);
    assert_interchangeable(&Some(at).into_stored(), &Some(UnixTime(at)));
    assert_interchangeable(&(1_u8, at).into_stored(), &(1_u8, UnixTime(at)));
}

#[message(name = "Times")]
#[derive(Debug, PartialEq)]
struct JiffTimes(Timestamp, civil::Date, civil::Time, civil::DateTime);

#[message(name = "Times")]
#[derive(Debug, PartialEq)]
struct ChronoTimes(DateTime<Utc>, NaiveDate, NaiveTime, NaiveDateTime);

#[message(name = "Others")]
#[derive(Debug, PartialEq)]
struct Others(ZonedDateTime, Vec<Decimal>, Vec<Option<Value>>);

#[test]
fn values_match_the_golden_file() -> TestResult {
    let landing: ZonedDateTime = "1969-07-20T21:17:40.125+01:00[Europe/Paris]".parse()?;
    let local = landing.datetime();
    let jiff = JiffTimes(landing.timestamp(), local.date(), local.time(), local);
    let local: NaiveDateTime = "1969-07-20T21:17:40.125".parse().unwrap();
    let chrono = ChronoTimes(
        "1969-07-20T20:17:40.125Z".parse().unwrap(),
        local.date(),
        local.time(),
        local,
    );
    round_trip(&chrono);
    assert_interchangeable(&jiff, &chrono);

    let third = Decimal::TEN / Decimal::from(3);
    let decimals = vec![
        Decimal::new(1250, 2),
        Decimal::new(-1, 28),
        Decimal::MAX,
        third,
    ];
    let values = vec![None, Some(Value::Null), Some(json!({ "a": [0.1, "é"] }))];
    let all = (jiff, Others(landing, decimals, values));
    round_trip(&all);
    let mut bytes = fingerprint::<(JiffTimes, Others)>().to_le_bytes().to_vec();
    bytes.extend(ENCODINGS.map(|encoding| written(&all, encoding)).concat());
    assert_eq!(bytes, golden("foreign-types-1.bin", &bytes));
    Ok(())
}

fn from_text<T: EntryValue>(text: &str, encoding: Encoding) -> Option<T> {
    let bytes = written(&text.to_owned(), encoding);
    read(&bytes, encoding).ok().map(T::from_stored)
}

#[test]
fn invalid_text_is_refused() {
    for encoding in ENCODINGS {
        assert_eq!(from_text::<civil::Date>("2030-02-30", encoding), None);
        assert_eq!(from_text::<DateTime<Utc>>("2030-01-31", encoding), None);
        let too_precise = format!("0.{}", "1".repeat(29));
        assert_eq!(from_text::<Decimal>(&too_precise, encoding), None);
    }
}

#[test]
fn zoned_keeps_its_instant_if_the_offset_has_changed() {
    let zoned = from_text::<ZonedDateTime>("1970-01-01T05:00+05:00[Europe/Paris]", Encoding::Named);
    assert_eq!(zoned.unwrap().timestamp(), Timestamp::UNIX_EPOCH);
}

#[test]
fn zone_that_the_system_lacks_is_bundled() {
    const IS_CHILD: &str = "AKT_TEST_FEW_ZONES";
    if std::env::var_os(IS_CHILD).is_some() {
        assert!(jiff::tz::TimeZone::get("Asia/Calcutta").is_err());
        for time in ["05:30+05:30", "05:00+05:00"] {
            let text = format!("1970-01-01T{time}[Asia/Calcutta]");
            let zoned = from_text::<ZonedDateTime>(&text, Encoding::Named).unwrap();
            assert_eq!(
                zoned.to_string(),
                "1970-01-01T05:30:00+05:30[Asia/Calcutta]"
            );
        }
        akt::cron::Cron::parse("0 9 * * *", "Asia/Calcutta").unwrap();
        akt::cron::Cron::parse("0 9 * * *", "Asia/Nowhere").unwrap_err();
        return;
    }
    // jiff reads `TZDIR` once per process, and ignores an empty folder.
    let zones = tempfile::tempdir().unwrap();
    std::fs::write(zones.path().join("Other"), "TZif").unwrap();
    let child = std::process::Command::new(std::env::current_exe().unwrap())
        .arg("zone_that_the_system_lacks_is_bundled")
        .env(IS_CHILD, "1")
        .env("TZDIR", zones.path())
        .output()
        .unwrap();
    assert!(child.status.success(), "{child:?}");
}

#[test]
fn json_value_needs_no_codec_attribute() {
    #[message(name = "Document")]
    struct Before(#[message(codec = json)] Value);

    #[message(name = "Document")]
    struct After(Value);

    assert_interchangeable(&Before(json!([1, null])), &After(json!([1, null])));
}

#[test]
fn codec_writes_lists_of_zero_sized_elements() {
    #[message]
    #[derive(Debug, PartialEq)]
    struct Fields {
        #[message(codec = json)]
        plain: Vec<()>,
        #[message(codec = json)]
        adapted: Vec<(usize, VecDeque<()>)>,
    }

    #[message(codec = json)]
    #[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
    struct Whole(Box<[()]>);

    round_trip(&Fields {
        plain: vec![(); 2],
        adapted: vec![(1, VecDeque::from([()]))],
    });
    round_trip(&Whole(Box::new([(); 3])));
}

#[test]
fn own_types_may_have_foreign_names() {
    #[message]
    #[derive(Debug, PartialEq)]
    enum Value {
        List(Vec<Value>),
        History(Vec<(SystemTime, Self)>),
    }

    #[message]
    #[derive(Debug, PartialEq)]
    struct Series<Time>(Vec<(Time, Value)>, Vec<(Time, Decimal)>);

    let value = Value::History(vec![(UNIX_EPOCH, Value::List(Vec::new()))]);
    round_trip(&Series(vec![(1_u8, value)], vec![(2, Decimal::ONE)]));
}

mod alias {
    pub type Result<T> = std::result::Result<T, String>;
}

#[message]
struct Paid(Vec<(SystemTime, Decimal)>);

#[grain(key = u64, name = "Payer", durable(events = Paid, snapshot_every = 2))]
#[derive(Default)]
struct Payer {
    payments: BTreeMap<SystemTime, Decimal>,
}

#[handlers]
impl Payer {
    #[handler]
    pub fn pay(
        &self,
        payments: Vec<(SystemTime, Decimal)>,
        ctx: &mut Ctx<Self>,
    ) -> alias::Result<(Decimal, Value)> {
        ctx.emit(Paid(payments));
        Ok((self.payments.values().sum(), json!(self.payments.len())))
    }

    #[on(event)]
    fn apply(&mut self, event: Paid) {
        self.payments.extend(event.0);
    }
}

/// A call with a key serializes its arguments and stores its reply.
#[tokio::test]
async fn calls_events_and_state_survive_restarts() -> TestResult {
    let store = akt::persistence::MemoryStore::new();
    for round in 0..4 {
        let builder = akt::Node::builder("payers").store(store.clone());
        let node = builder.grain::<Payer>().start().await?;
        let payer = node.grain::<Payer>(1);
        let at = UNIX_EPOCH + Duration::from_secs(round);
        for _attempt in 0..2 {
            let call = payer.pay(vec![(at, Decimal::ONE)]);
            let before = soon(call.idempotency_key(round.to_string())).await.unwrap();
            assert_eq!(before, (Decimal::from(round), json!(round)));
        }
        node.shutdown().await;
    }
    Ok(())
}
