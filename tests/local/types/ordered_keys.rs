//! Order, prefixes and stored bytes of `OrderedKey`.

use std::cmp::Reverse;
use std::fmt::Debug;
use std::str::FromStr;
use std::time::{Duration, UNIX_EPOCH};

use akt::persistence::{OrderedBorrow, OrderedKey, OrderedPrefix};
use proptest::prelude::*;
use rust_decimal::Decimal;

#[derive(Debug, PartialEq, PartialOrd, OrderedKey)]
struct Tagged<T>(T);

#[derive(Debug, PartialEq, PartialOrd, OrderedKey)]
struct Id {
    number: u64,
}

#[derive(Debug, PartialEq, PartialOrd, OrderedKey)]
enum Status {
    Closed = 300,
    Open = -1,
}

fn encoded(key: &impl OrderedKey) -> Vec<u8> {
    let mut out = Vec::new();
    key.encode_ordered(&mut out);
    out
}

fn decoded<K: OrderedKey>(mut bytes: &[u8]) -> Option<K> {
    K::decode_ordered(&mut bytes)
}

fn has_prefix<K: OrderedPrefix<P>, P: ?Sized>(key: &K, prefix: &P) -> bool {
    let mut out = Vec::new();
    K::encode_prefix(prefix, &mut out);
    encoded(key).starts_with(&out)
}

/// Checks the order and the round trip of the keys, and returns a line of the golden file.
fn check<K: OrderedKey + PartialOrd + Debug>(keys: &[K]) -> String {
    let mut line = format!("{}:", K::ordered_format());
    for key in keys {
        let bytes = encoded(key);
        for other in keys {
            assert_eq!(bytes.partial_cmp(&encoded(other)), key.partial_cmp(other));
        }
        for length in 0..bytes.len() {
            assert_eq!(decoded::<K>(&bytes[..length]), None);
        }
        let followed = [bytes.as_slice(), &[0xff]].concat();
        let mut input = followed.as_slice();
        assert_eq!(K::decode_ordered(&mut input).as_ref(), Some(key));
        assert_eq!(input, [0xff]);
        line.push(' ');
        line.push_str(&hex::encode(&bytes));
    }
    line + "\n"
}

fn check_parsed<K: OrderedKey + PartialOrd + Debug + FromStr<Err: Debug>>(
    texts: &[&str],
) -> String {
    let keys: Vec<K> = texts.iter().map(|text| text.parse().unwrap()).collect();
    check(&keys)
}

#[test]
fn keys_match_the_golden_file() {
    let span = Duration::from_millis(1500);
    let instants = ["1969-12-31T23:59:58.5Z", "1970-01-01T00:00:01.5Z"];
    let dates = ["1969-12-31", "2030-01-02"];
    let times = ["09:59:58.5", "10:00:00"];
    let both = ["2030-01-02T03:04:05"];
    let lines = [
        check(&[0, 255, 256, u128::MAX]),
        check(&[i128::MIN, -257, -256, -1, 0, 255]),
        check(&[false, true]),
        check(&['a', 'é']),
        check(&[f64::NEG_INFINITY, -1.5, -0.0, 0.0, 1.5]),
        check(&[1.5_f32]),
        check_parsed::<String>(&["", "a", "a\0", "é"]),
        check(&[vec![0_u8], vec![0, 255]]),
        check(&[[0_u8, 255]]),
        check(&[(None, Reverse(1)), (Some(1), Reverse(2))]),
        check(&[Status::Open, Status::Closed]),
        check(&[Tagged(Id { number: 5 })]),
        check(&[uuid::Uuid::from_u128(7)]),
        check(&[span, Duration::MAX]),
        check(&[UNIX_EPOCH - span, UNIX_EPOCH + span]),
        check_parsed::<jiff::Timestamp>(&instants),
        check_parsed::<chrono::DateTime<chrono::Utc>>(&instants),
        check_parsed::<jiff::civil::Date>(&dates),
        check_parsed::<chrono::NaiveDate>(&dates),
        check_parsed::<jiff::civil::Time>(&times),
        check_parsed::<chrono::NaiveTime>(&times),
        check_parsed::<jiff::civil::DateTime>(&both),
        check_parsed::<chrono::NaiveDateTime>(&both),
        check_parsed::<Decimal>(&["-1.5", "-0.5", "0", "1.5", "1.50"]),
    ];
    let golden = super::golden("ordered-keys-1.txt", lines.concat().as_bytes());
    assert_eq!(lines.concat(), String::from_utf8(golden).unwrap());
}

#[test]
fn invalid_keys_are_refused() {
    assert_eq!(decoded::<u8>(&encoded(&256)), None);
    assert_eq!(decoded::<u128>(&encoded(&-1)), None);
    assert_eq!(decoded::<u128>(&[0xff; 200]), None);
    assert_eq!(decoded::<f32>(&encoded(&0.1_f64)), None);
    assert_eq!(decoded::<Status>(&encoded(&2)), None);
    assert_eq!(decoded::<String>(&[0xff, 0, 0]), None);
    assert_eq!(decoded::<bool>(&[2]), None);
}

#[test]
fn nan_is_the_last_key() {
    assert_eq!(encoded(&f64::NAN), encoded(&-f64::NAN));
    assert!(encoded(&f64::NAN) > encoded(&f64::INFINITY));
    assert!(decoded::<f32>(&encoded(&f32::NAN)).unwrap().is_nan());
}

proptest! {
    #[test]
    fn numbers_keep_their_order(numbers: [i128; 3], shift in 0..128_u32, scale in 0..28_u32) {
        let numbers = numbers.map(|number| number >> shift);
        check(&numbers);
        let decimals = |scale| numbers.map(|number| Decimal::from_i128_with_scale(number >> 32, scale));
        check(&[decimals(scale), decimals(scale + 1)].concat());
    }

    #[test]
    fn strings_keep_their_order_and_prefixes(one in "[\\x00a]{0,3}", other in "[\\x00a]{0,3}") {
        check(&[(one.clone(), 2), (other.clone(), 1)]);
        check(&[(Reverse(one.clone()), 2), (Reverse(other.clone()), 1)]);
        let mut borrowed = Vec::new();
        String::encode_borrowed(one.as_str(), &mut borrowed);
        assert_eq!(borrowed, encoded(&one));
        assert_eq!(has_prefix(&Tagged(one.clone()), other.as_str()), one.starts_with(&other));
        let compound = (7_u64, one.clone(), true);
        assert!(has_prefix(&compound, &(7,)));
        assert_eq!(has_prefix(&compound, &(7, other.as_str())), one == other);
    }
}
