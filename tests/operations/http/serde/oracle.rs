//! Compares an API with `serde_json`, for the attributes in serde's documentation, and checks each value
//! against its OpenAPI schema.

use std::collections::BTreeMap;
use std::marker::PhantomData;
use std::time::{Duration, SystemTime};

use akt::http::Api;
use akt::prelude::*;
use akt_tests::support::Wait;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use self::Input::{Accepted, Invalid, Malformed, Tolerated};
use super::schema::is_valid;
use crate::http::client::{JSON, problem};
use crate::http::fixtures::{Server, bare, runtime};

/// What serde and the schema make of a request.
#[derive(Debug, Clone, Copy)]
pub enum Input {
    /// Both accept it.
    Accepted(&'static str),
    /// serde accepts it, but the schema describes only the usual form.
    Tolerated(&'static str),
    /// Both refuse it.
    Malformed(&'static str),
    /// The type's code refuses it, which a schema cannot say.
    Invalid(&'static str),
}

pub struct Row {
    pub name: &'static str,
    pub inputs: &'static [Input],
    /// Reads and writes the type with `serde_json`.
    pub oracle: fn(&str) -> serde_json::Result<String>,
}

fn round_trip<T: Serialize + DeserializeOwned>(json: &str) -> serde_json::Result<String> {
    serde_json::to_string(&serde_json::from_str::<T>(json)?)
}

/// Declares each type as a message with serde's derives, `Case` with a variant for each, and `ROWS`.
macro_rules! cases {
    ($($name:ident [$($input:expr),* $(,)?] $item:item)*) => {
        $(
            #[message]
            #[derive(Serialize, Deserialize, Clone)]
            $item
        )*

        /// Has akt's own JSON, so that one route serves all types.
        #[message]
        pub enum Case {
            $($name($name),)*
        }

        pub const ROWS: &[Row] = &[$(Row {
            name: stringify!($name),
            inputs: &[$($input),*],
            oracle: round_trip::<$name>,
        },)*];
    };
}

cases! {
    Scalars [
        Accepted(r#"{"z":18446744073709551615,"huge":25000000000000000001,"ratio":0.1,"bytes":[1,2],"wait":{"secs":1,"nanos":5},"at":{"secs_since_epoch":9,"nanos_since_epoch":0},"nested":null,"pair":["a",true],"outcome":{"Err":null},"by_id":{"7":[1,2]}}"#),
        Malformed(r#"{"z":"1"}"#),
    ]
    pub struct Scalars {
        z: u64,
        huge: u128,
        ratio: f32,
        bytes: Vec<u8>,
        wait: Duration,
        at: SystemTime,
        nested: Option<Option<u8>>,
        pair: (char, bool),
        outcome: Result<u8, ()>,
        by_id: BTreeMap<u64, [i8; 2]>,
    }

    Fields [
        Accepted(r#"{"userName":"a","ID":1,"in":2,"passwordHash":"h","type":1,"code":"12"}"#),
        Accepted(r#"{"userName":"a","ID":1,"in":2,"passwordHash":"h","type":1,"code":"12","role":"admin","cache":4,"note":"n","level":1,"other":0}"#),
        Tolerated(r#"{"login":"a","ID":1,"in":2,"passwordHash":"h","type":1,"code":"12"}"#),
        Malformed(r#"{"user_name":"a","ID":1,"in":2,"passwordHash":"h","type":1,"code":"12"}"#),
        Malformed(r#"{"userName":"a","ID":1,"out":2,"passwordHash":"h","type":1,"code":"12"}"#),
        Invalid(r#"{"userName":"a","ID":1,"in":2,"passwordHash":"h","type":1,"code":"x"}"#),
    ]
    #[serde(rename_all = "camelCase", expecting = "a user")]
    pub struct Fields {
        #[serde(alias = "login")]
        user_name: String,
        #[serde(rename = "ID")]
        user_id: u8,
        #[serde(rename(serialize = "out", deserialize = "in"))]
        two_names: u8,
        #[serde(skip_serializing)]
        password_hash: String,
        #[serde(skip_deserializing)]
        role: String,
        #[serde(skip)]
        cache: u8,
        #[cfg_attr(test, serde(skip_serializing_if = "Option::is_none"))]
        note: Option<String>,
        #[serde(default = "seven")]
        level: u8,
        #[cfg_attr(not(test), serde(rename = "never"))]
        r#type: u8,
        #[serde(with = "as_text")]
        code: u8,
    }

    OneSided [Accepted(r#"{"a-b":"1","c-d":2}"#), Malformed(r#"{"a-b":"1","c-d":"2"}"#)]
    #[serde(rename_all(serialize = "SCREAMING_SNAKE_CASE", deserialize = "kebab-case"))]
    pub struct OneSided {
        #[serde(deserialize_with = "as_text::deserialize")]
        a_b: u8,
        #[serde(serialize_with = "as_text::serialize")]
        c_d: u8,
    }

    Strict [Accepted("{}"), Accepted(r#"{"PageSize":3}"#), Malformed(r#"{"Other":3}"#)]
    #[derive(Default)]
    #[serde(default, deny_unknown_fields, rename_all = "PascalCase", crate = "serde", bound = "")]
    pub struct Strict {
        page_size: u8,
    }

    Tagged [Accepted(r#"{"a":1}"#), Accepted(r#"{"kind":"tagged","a":1}"#), Malformed("{}")]
    #[serde(tag = "kind", rename = "tagged")]
    pub struct Tagged {
        a: u8,
    }

    Flattened [
        Accepted(r#"{"id":1,"a":2,"type":"unit_case"}"#),
        Malformed(r#"{"id":1,"type":"unit_case"}"#),
        Malformed(r#"{"id":1,"a":2}"#),
    ]
    pub struct Flattened {
        id: u8,
        #[serde(flatten)]
        inner: Plain,
        #[serde(flatten)]
        kind: Internal,
    }

    Rest [Accepted(r#"{"id":1,"x":"a"}"#), Malformed(r#"{"x":"a"}"#)]
    pub struct Rest {
        id: u8,
        #[serde(flatten)]
        rest: BTreeMap<String, Value>,
    }

    FlatEnum [Accepted(r#"{"ONE-FIELD":1}"#), Accepted(r#"{"UNIT":null,"a":1}"#)]
    pub struct FlatEnum {
        #[serde(flatten)]
        choice: External,
        #[serde(flatten)]
        extra: Option<Plain>,
    }

    Plain [Accepted(r#"{"a":1}"#), Tolerated("[1]"), Malformed(r#"{"a":256}"#)]
    pub struct Plain {
        a: u8,
    }

    Transparent [Accepted("5"), Malformed(r#"{"id":5}"#)]
    #[serde(transparent)]
    pub struct Transparent {
        kind: PhantomData<u8>,
        id: u64,
    }

    Positive [Accepted("5"), Invalid("-500"), Malformed(r#""5""#)]
    #[serde(try_from = "i32", into = "String")]
    pub struct Positive(i32);

    Converted [Accepted(r#"{"a":1}"#), Malformed("1")]
    #[serde(from = "Plain")]
    pub struct Converted(u8);

    Tuple [Accepted(r#"[1,"a"]"#), Malformed(r#"[1,2,"a"]"#)]
    pub struct Tuple(u8, #[serde(skip)] u8, String);

    ShortTuple [Accepted("[1]"), Accepted("[1,2]")]
    pub struct ShortTuple(u8, #[serde(default, skip_serializing_if = "Option::is_none")] Option<u8>);

    Unit [Accepted("null"), Malformed("{}")]
    pub struct Unit;

    Empty [Accepted("{}"), Malformed("null")]
    pub struct Empty {}

    External [
        Accepted(r#""UNIT""#),
        Accepted(r#"{"ONE-FIELD":1}"#),
        Accepted(r#"{"two":[1,2]}"#),
        Accepted(r#"{"NAMED":{"SOME-FIELD":1}}"#),
        Accepted(r#"{"OWN-RULE":{"SOME_FIELD":1}}"#),
        Accepted(r#"{"TEXT":"12"}"#),
        Accepted(r#"{"EMPTY":[]}"#),
        Tolerated(r#"{"pair":[1,2]}"#),
        Malformed(r#""HIDDEN""#),
        Malformed(r#""OUTGOING""#),
        Malformed(r#""Unit""#),
    ]
    #[serde(rename_all = "SCREAMING-KEBAB-CASE", rename_all_fields = "SCREAMING-KEBAB-CASE")]
    pub enum External {
        Unit,
        OneField(u8),
        #[serde(rename = "two", alias = "pair")]
        TwoFields(u8, u8),
        Named { some_field: u8 },
        #[serde(rename_all = "UPPERCASE")]
        OwnRule { some_field: u8 },
        #[serde(with = "as_text")]
        Text(u8),
        Empty(),
        #[serde(skip)]
        Hidden,
        #[serde(skip_deserializing)]
        Outgoing,
    }

    Internal [
        Accepted(r#"{"type":"unit_case"}"#),
        Accepted(r#"{"type":"named","b":1}"#),
        Accepted(r#"{"type":"wrapped","a":1}"#),
        Accepted(r#"{"type":"entries","k":1}"#),
        Tolerated(r#"{"type":"later"}"#),
        Malformed(r#"{"type":"wrapped"}"#),
        Malformed(r#"{"b":1}"#),
    ]
    #[serde(tag = "type", rename_all = "snake_case")]
    pub enum Internal {
        UnitCase,
        Named { b: u8 },
        Wrapped(Plain),
        Entries(BTreeMap<String, u8>),
        #[serde(other)]
        Unknown,
    }

    Adjacent [
        Accepted(r#"{"t":"unitCase"}"#),
        Accepted(r#"{"t":"pair","c":[1,2]}"#),
        Accepted(r#"{"t":"nested","c":{"inner":{"t":"unitCase"}}}"#),
        Accepted("7"),
        Malformed(r#"{"t":"pair"}"#),
    ]
    #[serde(tag = "t", content = "c", rename_all = "camelCase")]
    pub enum Adjacent {
        UnitCase,
        Pair(u8, u8),
        Nested { inner: Box<Adjacent> },
        #[serde(untagged)]
        Bare(u8),
    }

    Untagged [Accepted("null"), Accepted("1"), Accepted(r#""a""#), Accepted(r#"{"b":1}"#), Malformed("true")]
    #[serde(untagged)]
    pub enum Untagged {
        Nothing,
        Number(u8),
        Text(String),
        Named { b: u8 },
    }

    Level [Accepted(r#""verylow""#), Malformed(r#""VeryLow""#)]
    #[serde(rename_all = "lowercase")]
    pub enum Level {
        VeryLow,
        High,
    }

    Containing [Accepted(r#"{"page":{"Items":[{"a":1}]},"hex":"ff"}"#), Invalid(r#"{"page":{"Items":[]},"hex":"x"}"#), Malformed(r#"{"page":{"items":[]},"hex":"ff"}"#)]
    pub struct Containing {
        page: Page<Plain>,
        hex: Hex,
    }
}

#[message]
#[derive(Serialize, Deserialize, Clone)]
#[serde(rename_all = "PascalCase")]
pub struct Page<T> {
    pub items: Vec<T>,
}

/// Has hand-written impls.
#[message]
#[derive(Clone)]
pub struct Hex(u8);

impl Serialize for Hex {
    fn serialize<S: Serializer>(&self, out: S) -> Result<S::Ok, S::Error> {
        out.collect_str(&format_args!("{:x}", self.0))
    }
}

impl<'de> Deserialize<'de> for Hex {
    fn deserialize<D: Deserializer<'de>>(input: D) -> Result<Self, D::Error> {
        let number = u8::from_str_radix(&String::deserialize(input)?, 16);
        number.map(Self).map_err(serde::de::Error::custom)
    }
}

impl TryFrom<i32> for Positive {
    type Error = &'static str;

    fn try_from(number: i32) -> Result<Self, Self::Error> {
        if number <= 0 {
            return Err("must be positive");
        }
        Ok(Self(number))
    }
}

impl From<Positive> for i32 {
    fn from(positive: Positive) -> Self {
        positive.0
    }
}

impl From<Positive> for String {
    fn from(positive: Positive) -> Self {
        positive.0.to_string()
    }
}

impl From<Plain> for Converted {
    fn from(plain: Plain) -> Self {
        Self(plain.a)
    }
}

fn seven() -> u8 {
    7
}

mod as_text {
    use serde::{Deserialize, Deserializer, Serializer};

    pub fn serialize<S: Serializer>(number: &u8, out: S) -> Result<S::Ok, S::Error> {
        out.collect_str(number)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(input: D) -> Result<u8, D::Error> {
        let text = String::deserialize(input)?;
        text.parse().map_err(serde::de::Error::custom)
    }
}

#[grain(key = u8, name = "Mirror")]
#[derive(Default)]
pub struct Mirror;

#[handlers]
impl Mirror {
    #[handler(http)]
    pub fn echo(&self, case: Case) -> Case {
        case
    }
}

pub fn server() -> Server {
    let runtime = runtime();
    let node = bare().grain::<Mirror>();
    let node = runtime.wait(node.start()).unwrap();
    let api = Api::new(node.system()).grain::<Mirror>().client();
    Server::start(&runtime, node.system(), 0, api.public())
}

#[test]
fn api_reads_and_writes_what_serde_json_does() {
    let server = server();
    let document = server.get("/openapi.json").json();
    let fits = |schema: &str, json: &str| {
        let schema = &document["components"]["schemas"][schema];
        is_valid(&document, schema, &serde_json::from_str(json).unwrap())
    };
    for row in ROWS {
        for input in row.inputs {
            let (Accepted(json) | Tolerated(json) | Malformed(json) | Invalid(json)) = input;
            let name = row.name;
            let case = format!(r#"{{"{name}":{json}}}"#);
            let body = format!(r#"{{"case":{case}}}"#);
            let response = server.begin("POST", "/Mirror/1/echo", &[JSON], &body);
            let response = response.response();

            match ((row.oracle)(json), input) {
                (Ok(written), Accepted(_) | Tolerated(_)) => {
                    assert_eq!(response.body, format!(r#"{{"{name}":{written}}}"#));
                    assert!(fits("Case", &response.body), "{}", response.body);
                }
                (Err(error), Malformed(_) | Invalid(_)) => {
                    let problem = problem(&response, 400, "invalid-input");
                    let error = error.to_string();
                    let message = error.split(" at line ").next().unwrap();
                    let detail = problem["detail"].as_str().unwrap();
                    assert!(detail.ends_with(message), "{detail} lacks {message}");
                }
                (oracle, _) => panic!("{name}: {input:?} is mislabeled: {oracle:?}"),
            }
            let is_described = matches!(input, Accepted(_) | Invalid(_));
            assert_eq!(fits("CaseInput", &case), is_described, "{name}: {input:?}");
        }
    }
}

#[test]
fn document_and_client_say_what_they_cannot_describe() {
    let server = server();
    let schemas = &server.get("/openapi.json").json()["components"]["schemas"];
    assert_eq!(schemas["Hex"].get("type"), None);
    assert_eq!(schemas["Fields"]["properties"].get("passwordHash"), None);
    assert_eq!(schemas["FieldsInput"]["properties"].get("role"), None);

    let client = server.get("/client.ts").body;
    for declaration in [
        "export type Hex = unknown;",
        "export type Positive = string;",
        "export type PositiveInput = number;",
        r#"export type Level = "verylow" | "high";"#,
    ] {
        assert!(client.contains(declaration), "{declaration}");
    }
    assert!(!client.contains("LevelInput"));
}
