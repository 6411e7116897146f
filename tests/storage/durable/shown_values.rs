//! A value without `PartialEq` is compared by its `Debug` text, where serde or `Display` could hide a part.

use std::collections::HashMap;
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use crate::durable::evolution::deploy;
use crate::durable::fixtures::*;

/// Its text is rounded to thousands.
#[derive(Debug)]
struct Size(u64);

impl fmt::Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.0 / 1000)
    }
}

impl FromStr for Size {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.parse().map(|thousands: u64| Self(thousands * 1000))
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Login {
    roles: HashMap<String, u8>,
    #[serde(default, skip_serializing)]
    #[allow(dead_code)]
    password: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Flat {
    #[serde(flatten)]
    login: Login,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(untagged)]
enum Untagged {
    Login(Login),
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(tag = "kind")]
enum Tagged {
    Login(Login),
}

/// It has neither `PartialEq` nor `Debug`.
#[derive(Clone, Serialize, Deserialize)]
struct Opaque<T> {
    #[serde(flatten)]
    inner: T,
}

/// It has neither of them too, but serde lists its fields.
#[derive(Clone, Serialize, Deserialize)]
struct Plain {
    count: u8,
}

#[message(codec = json)]
#[derive(Clone, Serialize, Deserialize)]
struct Account(Flat);

#[message(codec = json)]
#[derive(Debug, Clone, Serialize, Deserialize)]
struct CachedAccount {
    account: Flat,
    #[serde(skip)]
    _cache: u8,
}

#[message]
#[derive(Clone)]
enum Unshown {
    Account(Account),
    CachedAccount(CachedAccount),
    Opaque(#[message(codec = json)] Opaque<Login>),
    Plain(#[message(codec = json)] Plain),
}

#[derive(Debug, Serialize, Deserialize)]
struct Cached {
    roles: HashMap<String, u8>,
    #[serde(skip)]
    #[allow(dead_code)]
    count: usize,
}

#[message]
#[derive(Debug)]
enum Value {
    Text(#[message(via(Size = text))] Size),
    Flat(#[message(via(Flat = serde))] Flat),
    Untagged(#[message(codec = json)] Untagged),
    Tagged(#[message(codec = cbor)] Tagged),
    Cached(#[message(codec = json)] Cached),
}

#[grain(key = String, name = "Shelf", durable)]
#[derive(Default)]
struct Shelf {
    value: Option<Value>,
    unshown: Option<Unshown>,
}

#[handlers]
impl Shelf {
    #[handler(local)]
    pub fn put(&mut self, value: Value) {
        self.value = Some(value);
    }

    #[handler(local)]
    pub fn put_unshown(&mut self, value: Unshown) {
        self.unshown = Some(value);
    }
}

#[tokio::test(start_paused = true)]
async fn write_is_refused_only_if_a_part_is_lost() {
    let roles = || (0..20).map(|role| (role.to_string(), role)).collect();
    let login = |password: &str| Login {
        roles: roles(),
        password: password.to_owned(),
    };
    let cached = Cached {
        roles: roles(),
        count: 20,
    };
    let mut cases = vec![
        (Value::Text(Size(1_234_567)), false),
        (Value::Text(Size(1_234_000)), true),
        (Value::Cached(cached), true),
    ];
    for password in ["", "tea"] {
        let flat = Flat {
            login: login(password),
        };
        let values = [
            Value::Flat(flat),
            Value::Untagged(Untagged::Login(login(password))),
            Value::Tagged(Tagged::Login(login(password))),
        ];
        cases.extend(values.map(|value| (value, password.is_empty())));
    }

    // A zero is a usual default, and each copy of this map shows it in another place.
    let few_roles = || [("none".to_owned(), 0), ("all".to_owned(), 1)].into();
    cases.extend((0..50).map(|_| {
        let login = Login {
            roles: few_roles(),
            password: String::new(),
        };
        (Value::Untagged(Untagged::Login(login)), true)
    }));

    let (node, shelf) = deploy::<Shelf>(&MemoryStore::new()).await;
    for (value, is_whole) in cases {
        let shown = format!("{value:?}");
        let result = shelf.put(value).await;
        assert_eq!(result.is_ok(), is_whole, "{shown}: {result:?}");
    }

    let opaque = Unshown::Opaque(Opaque {
        inner: login("tea"),
    });
    let flat = |password: &str| Flat {
        login: login(password),
    };
    for value in [opaque, Unshown::Account(Account(flat("tea")))] {
        let error = shelf.put_unshown(value).await.unwrap_err().to_string();
        assert!(error.contains("derive `PartialEq` or `Debug`"), "{error}");
    }
    for password in ["", "tea"] {
        let value = Unshown::CachedAccount(CachedAccount {
            account: flat(password),
            _cache: 0,
        });
        let result = shelf.put_unshown(value).await;
        assert_eq!(result.is_ok(), password.is_empty(), "{result:?}");
    }
    assert_eq!(
        shelf.put_unshown(Unshown::Plain(Plain { count: 1 })).await,
        Ok(())
    );
    node.shutdown().await;
}
