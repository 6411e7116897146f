//! Messages as map keys and set elements, and phantom type parameters.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};
use std::fmt::Debug;
use std::hash::{Hash, Hasher};
use std::marker::PhantomData;
use std::net::IpAddr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use akt::wire::{Encoding, HashKey, OrdKey, Wire};
use akt_tests::encoding::written;
use uuid::Uuid;

use super::*;

/// A key with every supported kind of field.
#[message(part)]
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Seat {
    row: u16,
    name: String,
    at: SystemTime,
    by: (Uuid, Option<IpAddr>, char),
    lasts: Duration,
    class: Class,
    path: Vec<Self>,
}

#[message(part)]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Class {
    First,
    Second { quiet: bool },
    Third(i64),
}

/// `#[message]` does not see the derives above it.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[message(part)]
pub struct Above(Class, [u8; 2]);

/// Has a custom, case-insensitive comparison.
#[message(part)]
#[derive(Debug, Clone)]
pub struct Name(String);

impl PartialEq for Name {
    fn eq(&self, other: &Self) -> bool {
        self.0.eq_ignore_ascii_case(&other.0)
    }
}

impl Eq for Name {}

impl Hash for Name {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.0.to_ascii_lowercase().hash(state);
    }
}

/// Specifies the derives of its archived form explicitly.
#[message(part)]
#[rkyv(derive(PartialEq, Eq, Hash))]
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Said(u8);

/// Not `Ord`, but still serializable.
#[message(part)]
#[derive(Debug, Clone, PartialEq, PartialOrd)]
pub struct Weight(f64);

#[message(part)]
#[derive(Debug, Clone, PartialEq)]
pub struct Plan {
    seats: HashMap<Seat, Weight>,
    sorted: BTreeMap<Above, HashSet<Class>>,
    names: HashSet<Name>,
    said: (BTreeSet<Said>, HashMap<Said, u8>),
    generic: Kept<Above, Pair<Class, u8>>,
}

/// Keys of any type.
#[message(part)]
#[derive(Debug, Clone, PartialEq)]
pub struct Kept<K: Hash + Eq + Ord, V> {
    map: HashMap<K, V>,
    pairs: BTreeMap<(K, u8), Vec<HashSet<K>>>,
}

/// Uses its parameter as a map key in a nested message.
#[message(part)]
#[derive(Debug, Clone, PartialEq)]
pub struct Outer<K: HashKey + OrdKey> {
    kept: Kept<K, u8>,
}

#[message(part)]
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Pair<A, B>(A, B);

/// Not a message.
#[derive(Debug)]
pub struct Account;

/// A typed ID.
#[message(part)]
#[derive(Debug)]
pub struct Id<T> {
    number: u64,
    of: PhantomData<fn() -> T>,
}

fn seat(row: u16) -> Seat {
    Seat {
        row,
        name: format!("seat {row} by the window"),
        at: UNIX_EPOCH + Duration::new(row.into(), 7),
        by: (
            Uuid::from_u128(row.into()),
            Some(IpAddr::from([10, 0, 0, 1])),
            'ü',
        ),
        lasts: Duration::new(3, 9),
        class: Class::Second {
            quiet: row.is_multiple_of(2),
        },
        path: (0..row.min(2)).map(seat).collect(),
    }
}

fn plan() -> Plan {
    let above = |number| Above(Class::Third(number), [1, 2]);
    let classes = [
        Class::First,
        Class::Second { quiet: true },
        Class::Third(-1),
    ];
    let names = ["Ada", "Grace"].map(|name| Name(name.to_owned()));
    Plan {
        seats: (0..50).map(|row| (seat(row), Weight(row.into()))).collect(),
        sorted: (-20..20)
            .map(|number| (above(number), HashSet::from(classes)))
            .collect(),
        names: HashSet::from(names),
        said: (
            BTreeSet::from([Said(1), Said(0)]),
            HashMap::from([(Said(3), 4)]),
        ),
        generic: Kept {
            map: HashMap::from([(above(1), Pair(Class::First, 7))]),
            pairs: BTreeMap::from([((above(2), 0), vec![HashSet::from([above(3)])])]),
        },
    }
}

fn travels<T: Wire + PartialEq + Debug>(value: &T) {
    for form in [Encoding::Archived, Encoding::Named] {
        let bytes = written(value, form);
        let read = match form {
            Encoding::Archived => T::decode(&bytes),
            Encoding::Named => T::decode_named(&bytes, None),
        };
        assert_eq!(read.as_ref(), Ok(value));
    }
}

#[test]
fn maps_with_message_keys_round_trip() {
    travels(&plan());
    travels(&Outer {
        kept: Kept {
            map: HashMap::from([(Class::First, 1)]),
            pairs: BTreeMap::new(),
        },
    });
}

/// An archived key can be looked up in an archived map.
#[tokio::test]
async fn archived_keys_match_their_values() -> TestResult {
    #[message(part)]
    #[derive(Debug)]
    pub struct Question {
        plan: Plan,
        seats: Vec<Seat>,
        above: Above,
        name: Name,
    }

    #[actor(remote)]
    struct Desk;

    #[handlers]
    impl Desk {
        #[handler]
        pub fn weigh(&self, question: &Archived<Question>) -> (Vec<Option<f64>>, bool, bool) {
            let plan = &question.plan;
            let weight = |seat| plan.seats.get(seat).map(|weight| weight.0.to_native());
            (
                question.seats.iter().map(weight).collect(),
                plan.sorted.contains_key(&question.above),
                plan.names.contains(&question.name),
            )
        }

        #[handler]
        pub fn order(&self, seats: &Archived<Vec<Seat>>) -> bool {
            seats
                .iter()
                .is_sorted_by(|one, next| one.cmp(next) == Ordering::Less)
        }
    }

    let here = node().await?;
    let there = node().await?;
    there.system.spawn(Desk).name("desk").await?;
    let desk = soon(here.remote.lookup::<Desk>(there.addr(), "desk")).await?;
    let question = Question {
        plan: plan(),
        seats: vec![seat(49), seat(50), seat(0)],
        above: Above(Class::Third(-7), [1, 2]),
        name: Name("ADA".to_owned()),
    };
    let found = soon(desk.weigh(&question)).await?;
    assert_eq!(found, (vec![Some(49.0), None, Some(0.0)], true, true));
    assert!(soon(desk.order(&(0..20).map(seat).collect::<Vec<_>>())).await?);
    assert!(!soon(desk.order(&vec![seat(1), seat(1)])).await?);
    Ok(())
}

#[test]
fn phantom_parameters_cost_no_bytes() {
    #[message(part)]
    #[derive(Debug, PartialEq)]
    struct Number {
        number: u64,
    }

    let id = Id::<Account> {
        number: 7,
        of: PhantomData,
    };
    let bytes = written(&id, Encoding::Archived);
    assert_eq!(bytes, written(&Number { number: 7 }, Encoding::Archived));
    assert_eq!(Id::<Account>::decode(&bytes).unwrap().number, id.number);
    let bytes = written(&Number { number: 8 }, Encoding::Named);
    let id = Id::<Account>::decode_named(&bytes, None).unwrap();
    assert_eq!(
        (id.number, id.of),
        (8, PhantomData),
        "a node that does not know of it"
    );
    let bytes = written(&id, Encoding::Named);
    assert_eq!(Number::decode_named(&bytes, None), Ok(Number { number: 8 }));
}
