//! How HTTP callers and operators see UUIDs, JSON values, dates, times and decimals.

use std::collections::BTreeMap;
use std::time::SystemTime;

use akt::admin::Admin;
use akt::http::Api;
use akt::prelude::*;
use akt_tests::support::Wait;
use serde_json::{Value, json};
use uuid::Uuid;

use crate::http::client::{JSON, begin, problem, reply};
use crate::http::fixtures::{Server, bare, runtime};

const TOKEN: &str = "the-token-that-writes";
const ID: &str = "67e55044-10b1-426f-9247-bb680e5fe0c8";

#[message]
#[derive(Clone)]
struct Booking {
    id: Uuid,
    seats: BTreeMap<Uuid, u8>,
    seen: Vec<(SystemTime, u8)>,
    extra: serde_json::Value,
    note: Option<serde_json::Value>,
    #[message(codec = json)]
    count: u128,
    made: jiff::Timestamp,
    zoned: jiff::ZonedDateTime,
    day: chrono::NaiveDate,
    opens: jiff::civil::Time,
    starts: chrono::NaiveDateTime,
    price: rust_decimal::Decimal,
    #[redact]
    pin: u8,
}

#[grain(key = u8, name = "Diary", durable(events = Booking))]
#[derive(Default)]
struct Diary {
    bookings: Vec<Booking>,
}

#[handlers]
impl Diary {
    #[handler(http)]
    pub fn book(&self, booking: Booking, ctx: &mut Ctx<Self>) {
        ctx.emit(booking);
    }

    #[handler(http)]
    pub fn latest(&self) -> Option<Booking> {
        self.bookings.last().cloned()
    }

    #[on(event)]
    fn apply(&mut self, booking: Booking) {
        self.bookings.push(booking);
    }
}

fn booking() -> Value {
    json!({
        "id": ID,
        "seats": { ID: 2 },
        "seen": [["2030-01-31T12:00:00Z", 1]],
        "extra": { "a": [1, 0.5, null], "b": "é" },
        "note": { "Some": "late" },
        "count": 3,
        "made": "1969-07-20T20:17:40Z",
        "zoned": "2030-01-31T12:00:00+00:00[UTC]",
        "day": "2030-01-31",
        "opens": "12:00:00",
        "starts": "2030-01-31T12:00:00",
        "price": "-12.50",
        "pin": 7,
    })
}

fn with(field: &str, value: Value) -> Value {
    let mut booking = booking();
    booking[field] = value;
    booking
}

/// A node with both APIs and one booking.
struct Office {
    node: akt::Node,
    server: Server,
}

impl Office {
    fn start() -> Self {
        let runtime = runtime();
        let admin = Admin::builder().listen("127.0.0.1:0");
        let admin = admin
            .token("the-token-of-the-admin")
            .data_write_token(TOKEN);
        let node = bare().grain::<Diary>().admin(admin);
        let node = runtime.wait(node.start()).unwrap();
        let api = Api::new(node.system()).grain::<Diary>().public();
        let server = Server::start(&runtime, node.system(), 0, api);
        let booked = server.post("/Diary/1/book", json!({ "booking": booking() }));
        assert_eq!(booked.status, 204, "{booked:?}");
        Self { node, server }
    }

    fn admin(&self, request: &str, body: &str) -> Value {
        let address = self.node.admin().unwrap().local_addr().unwrap();
        let bearer = format!("Authorization: Bearer {TOKEN}");
        let headers = ["Host: localhost", &bearer, JSON];
        begin(address, request, &headers, body).response().json()
    }

    fn read(&self, route: &str, options: &str) -> Value {
        self.admin(
            &format!("GET /api/v1/data/{route}?kind=Diary&key=1{options}"),
            "",
        )
    }

    fn shown(&self, options: &str) -> Value {
        self.read("entity", options)["state"]["bookings"][0].take()
    }

    fn try_replace(&self, booking: &Value) -> Value {
        let change = json!({
            "kind": "Diary", "key": "1", "action": "replace",
            "version": self.read("entity", "")["version"],
            "state": { "bookings": [booking] },
        });
        self.admin("POST /api/v1/data/repair", &change.to_string())
    }

    fn replace(&self, booking: &Value) {
        let result = self.try_replace(booking);
        assert_eq!(result["status"], "committed", "{result}");
    }

    fn latest(&self) -> Value {
        reply(self.server.post("/Diary/1/latest", json!({})))
    }
}

#[test]
fn operators_see_what_callers_do_and_write_either_form() {
    let office = Office::start();
    assert_eq!(office.latest(), booking());
    let typed = with("pin", json!("<redacted>"));
    assert_eq!(office.shown("&typed=true"), typed);
    assert_eq!(office.shown("&typed=true&at=1"), typed);
    assert_eq!(
        office.read("events", "&typed=true")["rows"][0]["event"],
        typed
    );

    let untyped = office.shown("");
    let id = json!({ "hex": ID.replace('-', "") });
    assert_eq!(untyped["id"], id);
    assert_eq!(untyped["seats"], json!([[id, 2]]));
    assert_eq!(untyped["note"], json!({ "utf8": "\"late\"" }));
    assert_eq!(office.read("events", "")["rows"][0]["event"], untyped);

    let with_offset = with("seen", json!([["2030-01-31T13:00:00+01:00", 1]]));
    for given in [typed, untyped, with_offset] {
        office.replace(&given);
        assert_eq!(office.latest(), booking());
    }
}

#[test]
fn json_that_a_repair_could_change_is_shown_as_text() {
    let office = Office::start();
    for (field, text) in [
        ("count", u128::MAX.to_string()),
        ("extra", format!("[{}]", i64::MAX)),
        ("extra", r#"{"hex":"31"}"#.to_owned()),
        ("extra", format!("{}{}", "[".repeat(40), "]".repeat(40))),
    ] {
        let value = json!({ "utf8": text });
        office.replace(&with(field, value.clone()));
        assert_eq!(office.shown("&typed=true")[field], value);
    }
}

#[test]
fn values_have_formats_and_are_checked() {
    let office = Office::start();
    let document = reply(office.server.get("/openapi.json"));
    let properties = &document["components"]["schemas"]["Booking"]["properties"];
    assert_eq!(properties["extra"], json!({}));
    assert_eq!(
        properties["price"]["pattern"],
        r"^-?[0-9]{1,29}(\.[0-9]{1,28})?$"
    );
    for (field, format) in [
        ("id", "uuid"),
        ("made", "date-time"),
        ("zoned", "date-time-zoned"),
        ("day", "date"),
        ("opens", "time-local"),
        ("starts", "date-time-local"),
        ("price", "decimal"),
    ] {
        assert_eq!(properties[field]["format"], format);
        let invalid = with(field, json!("2030-02-30"));
        let response = office
            .server
            .post("/Diary/1/book", json!({ "booking": invalid }));
        let refusal = problem(&response, 400, "invalid-input");
        assert_eq!(refusal["field"], format!("booking.{field}"));
        let refusal = office.try_replace(&invalid).to_string();
        assert!(refusal.contains("invalid state"), "{refusal}");
    }
    assert_eq!(office.latest(), booking());
}
