//! Enums, byte arrays and addresses as grain keys. Their encodings name stored grains, and never change.

use std::fmt::{self, Debug};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::sync::Arc;

use akt::prelude::*;
use akt::wire::{GrainKey, KeyBytes};

#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
enum Owner {
    System,
    User(u8),
    #[grain_key(name = "team")]
    Team {
        region: u8,
        name: String,
    },
}

fn sized(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u64).to_be_bytes()[..], bytes].concat()
}

fn check<K: GrainKey + Debug>(key: K, text: &str, parts: &[&[u8]]) {
    let encoded = KeyBytes::of(&key).unwrap();
    assert_eq!(encoded.as_slice(), parts.concat(), "{key:?}");
    assert_eq!(encoded.read::<K>().as_ref(), Ok(&key));
    assert_eq!(fmt::from_fn(|f| key.fmt_key(f)).to_string(), text);
    assert_eq!(K::parse_key(text), Some(key));
}

#[test]
fn keys_have_one_encoding_and_one_text() {
    check(Owner::System, "System", &[&sized(b"System")]);
    check(Owner::User(7), "User/7", &[&sized(b"User"), &[7]]);
    check(
        (Owner::User(7), 8_u8),
        "User/7/8",
        &[&sized(b"User"), &[7, 8]],
    );
    let region = 1;
    let name = "a/b".to_owned();
    let parts: [&[u8]; 3] = [&sized(b"team"), &[1], &sized(b"a/b")];
    check(Owner::Team { region, name }, "team/1/a%2Fb", &parts);

    check([0xab_u8; 32], &"ab".repeat(32), &[&[0xab; 32]]);
    check(7_usize, "7", &[&7_u64.to_be_bytes()]);
    check(Arc::<str>::from("a"), "a", &[&sized(b"a")]);
    let v4 = Ipv4Addr::LOCALHOST;
    let v6 = Ipv6Addr::LOCALHOST;
    check(v4, "127.0.0.1", &[&sized(&v4.octets())]);
    check(IpAddr::V4(v4), "127.0.0.1", &[&sized(&v4.octets())]);
    check(IpAddr::V6(v6), "::1", &[&sized(&v6.octets())]);
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
struct Tenant(String);

#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
struct File {
    tenant: Tenant,
    path: (String, String),
}

#[test]
fn fields_are_escaped_once_and_a_lone_string_is_not() {
    check("a/%".to_owned(), "a/%", &[&sized(b"a/%")]);
    check(Tenant("a/%".into()), "a/%", &[&sized(b"a/%")]);
    let fields = [
        ("", ""),
        ("a", "a"),
        ("/", "%2F"),
        ("%", "%25"),
        ("%2F", "%252F"),
        ("%/é", "%25%2Fé"),
    ];
    for (a, first) in fields {
        for (b, second) in fields {
            for (c, third) in fields {
                let file = File {
                    tenant: Tenant(a.into()),
                    path: (b.into(), c.into()),
                };
                let [a, b, c] = [a, b, c].map(|field| sized(field.as_bytes()));
                check(file, &format!("{first}/{second}/{third}"), &[&a, &b, &c]);
            }
        }
    }
    assert_eq!(File::parse_key("a/b/c/d"), None);
    assert_eq!(<(u8, String)>::parse_key("1/50%"), Some((1, "50%".into())));
}

#[test]
fn invalid_keys_are_refused() {
    for text in ["", "Team/1/a", "System/1", "User", "User/", "User/1/2"] {
        assert_eq!(Owner::parse_key(text), None, "{text}");
    }
    for text in ["a", "abc", "+1", "zz", "é"] {
        assert_eq!(<[u8; 1]>::parse_key(text), None, "{text}");
    }
    assert!(KeyBytes::decode::<Owner>(&sized(b"Team")).is_err());
    assert!(KeyBytes::decode::<IpAddr>(&sized(&[0; 5])).is_err());
    assert!(KeyBytes::decode::<Ipv4Addr>(&sized(&[0; 16])).is_err());
}
