//! Every mark that hides a value, at every position in it, against every way out of a node.

use std::collections::BTreeSet;
use std::io;
use std::panic::{AssertUnwindSafe, RefUnwindSafe, catch_unwind};

use akt::admin::Admin;
use akt::grain::live::Broadcast;
use akt::http::{Api, Json, Problem};
use akt::prelude::*;
use akt::saga::{Saga, SagaCtx};
use akt_tests::support::{Wait, Warnings, eventually, one_thread};
use axum::Router;
use axum::response::IntoResponse;
use axum::routing::get;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tracing::Level;

use crate::admin::http::send;
use crate::http::client::{problem, reply};
use crate::http::fixtures::{Server, bare, runtime};
use crate::http::socket::fixtures::{Page, subscribe};

const SECRET: &str = "hunter2";
const TOKEN: &str = "the-token-of-an-operator";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Exit {
    Reply,
    Error,
    Stream,
    View,
    Broadcast,
    Route,
    RouteError,
    SagaResult,
    Events,
    Span,
    Log,
    Admin,
}

/// The exits that `docs/secrets.md` calls open, for each mark.
const NONE: &[Exit] = &[];
const RESPONSES: &[Exit] = &[
    Exit::Reply,
    Exit::Error,
    Exit::Stream,
    Exit::View,
    Exit::Broadcast,
    Exit::Route,
    Exit::RouteError,
    Exit::SagaResult,
];
const OPERATORS: &[Exit] = &[Exit::Span, Exit::Log, Exit::Admin];

#[message]
#[derive(Debug, Serialize, Deserialize)]
pub struct Skipped {
    name: String,
    #[serde(skip_serializing)]
    hash: String,
}

fn skipped() -> Skipped {
    Skipped {
        name: "ada".into(),
        hash: SECRET.into(),
    }
}

#[message]
#[derive(Debug, Serialize, Deserialize)]
pub struct Record<T> {
    data: T,
    #[serde(skip_serializing, default)]
    note: String,
    #[serde(skip_deserializing)]
    is_approved: bool,
}

fn record<T>(data: T) -> Record<T> {
    Record {
        data,
        note: SECRET.into(),
        is_approved: false,
    }
}

#[message]
#[derive(Debug)]
pub struct Redacted<T> {
    data: T,
    #[redact]
    token: String,
}

fn redacted<T>(data: T) -> Redacted<T> {
    Redacted {
        data,
        token: SECRET.into(),
    }
}

#[message]
#[derive(Debug, Serialize, Deserialize)]
pub struct Session(#[redact] String);

fn session() -> Session {
    Session(SECRET.into())
}

#[message]
#[derive(Debug)]
pub struct SessionInCodedField(#[message(codec = json)] Vec<(usize, Session)>);

#[message(codec = json)]
#[derive(Debug, Serialize, Deserialize)]
pub struct SessionInCodedType {
    session: Session,
    earlier: Option<Box<Self>>,
}

fn coded_session() -> SessionInCodedType {
    SessionInCodedType {
        session: session(),
        earlier: None,
    }
}

/// Its `Debug` impl shows the secret, and the codec stands between it and the argument.
#[message]
#[derive(Serialize, Deserialize)]
pub struct Careless(#[redact] String);

impl std::fmt::Debug for Careless {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

#[message]
#[derive(Debug)]
pub struct CarelessViaSerde(#[message(via(Careless = serde))] Careless);

/// It has no `#[message]`, so no description reveals the message inside it.
#[derive(Debug, Serialize, Deserialize)]
pub struct Foreign {
    session: Session,
}

fn foreign() -> Foreign {
    Foreign { session: session() }
}

#[message(codec = json)]
#[derive(Debug, Serialize, Deserialize)]
pub struct ForeignInCodedType(Foreign);

/// A foreign type that calls the message's impl by its path.
#[derive(Debug, Serialize, Deserialize)]
pub struct Delegating(#[serde(serialize_with = "Session::serialize")] Session);

#[message(codec = json)]
#[derive(Debug, Serialize, Deserialize)]
pub struct DelegatingInCodedType(Delegating);

/// serde writes its responses, whereas those of the other types copy the codec's bytes.
#[message]
#[derive(Debug, Serialize)]
pub struct ForeignViaSerde(#[message(via(Foreign = serde))] Foreign);

#[message]
#[derive(Debug)]
pub struct Sealed<T> {
    #[message(codec = json)]
    value: T,
}

#[message]
#[derive(Debug, Clone, PartialEq, prost::Message)]
#[prost(skip_debug)]
pub struct ProstSession {
    #[redact]
    #[prost(string, tag = "1")]
    token: String,
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct ProstForeign {
    #[prost(message, optional, tag = "1")]
    session: Option<ProstSession>,
}

/// Responses have it as Base64, in which the tests do not look for the secret.
#[message]
#[derive(Debug)]
pub struct ForeignInProtobuf(#[message(codec = protobuf)] ProstForeign);

fn foreign_in_protobuf() -> ForeignInProtobuf {
    let token = SECRET.into();
    let session = Some(ProstSession { token });
    ForeignInProtobuf(ProstForeign { session })
}

/// It has no mark, so a codec alone must hide nothing.
#[message(codec = json)]
#[derive(Debug, Serialize, Deserialize)]
pub struct Unmarked(String);

#[message]
#[derive(Debug, Serialize, Deserialize, thiserror::Error)]
pub enum RowError {
    #[error("the row is empty")]
    Empty,
    #[error("the database has failed: {0}")]
    #[message(status = 500)]
    Database(String),
}

fn internal() -> RowError {
    RowError::Database(SECRET.into())
}

#[message]
#[derive(Debug)]
pub struct CodedField(#[message(codec = json)] Vec<RowError>);

#[message(codec = json)]
#[derive(Debug, Serialize, Deserialize)]
pub struct CodedType(Vec<RowError>);

#[message]
#[derive(Debug)]
pub struct Caused(io::Error);

/// Without this, a handler that replies with a cause would not even compile.
impl RefUnwindSafe for Caused {}

fn caused() -> Caused {
    Caused(io::Error::other(SECRET))
}

/// A generic type that knows nothing of serde.
#[message]
#[derive(Debug)]
pub struct Rows<T> {
    rows: Vec<Result<u8, T>>,
}

fn rows<T>(value: T) -> Rows<T> {
    Rows {
        rows: vec![Ok(1), Err(value)],
    }
}

/// What each exit has sent.
type Outputs = Vec<(Exit, String)>;

/// Declares a test that sends the value through every exit, and lists those at which it must appear.
macro_rules! cells {
    ($($cell:ident: $type:ty = $value:expr => $open:expr;)*) => {$(
        mod $cell {
            use super::*;

            /// The alias keeps the type's arguments from the handlers' macro.
            type Kept = $type;

            impl Broadcast for Kept {
                const NAME: &'static str = "kept";
            }

            #[grain(key = u8, name = "Safe", durable(events = Kept))]
            #[derive(Default)]
            struct Safe {
                kept: Option<Kept>,
            }

            #[handlers]
            impl Safe {
                #[handler(http(get, watch))]
                pub fn read(&self) -> Kept {
                    $value
                }

                #[handler(http(get))]
                pub fn fail(&self) -> Result<(), Kept> {
                    Err($value)
                }

                #[handler(http(get))]
                pub fn values(&self) -> Streaming<Kept> {
                    let (sender, stream) = Streaming::channel(1);
                    assert!(sender.try_send($value).is_ok());
                    sender.finish();
                    stream
                }

                #[handler]
                pub fn keep(&self, #[traced] value: Kept, ctx: &mut Ctx<Self>) {
                    tracing::info!("kept");
                    assert!(ctx.broadcast(&value).is_ok());
                    ctx.emit(value);
                }

                /// Nobody awaits the error of a durable send, so akt logs it.
                #[handler]
                pub fn fail_later(&self, ctx: &mut Ctx<Self>) {
                    let other = ctx.grain::<Self>(2);
                    ctx.send_durable_ignoring_refusal(other.fail());
                }

                #[on(event)]
                fn apply(&mut self, value: Kept) {
                    self.kept = Some(value);
                }
            }

            #[message]
            struct Errand(u8);

            impl Saga for Errand {
                const NAME: &'static str = "Errand";
                type Output = Kept;
                type Error = String;

                async fn run(self, _: &mut SagaCtx) -> Result<Kept, String> {
                    Ok($value)
                }
            }

            #[test]
            fn leaves_only_by_its_open_exits() {
                let node = bare().grain::<Safe>().saga::<Errand>();
                let api = |system: &ActorSystem| {
                    let api = Api::new(system).grain::<Safe>().saga::<Errand>();
                    api.websocket()
                        .broadcasts::<Safe, Kept>()
                        .public_route("/route", get(async || Json::<Kept>($value)))
                        .public_route("/error", get(async || Problem::from_error($value)))
                };
                let keep = async |system: &ActorSystem| {
                    system.grain::<Safe>(1).keep($value).await.unwrap();
                };
                let fail_later = async |system: &ActorSystem| {
                    system.grain::<Safe>(1).fail_later().await.unwrap();
                };
                let mut outputs = served(node, api, Api::events::<Safe>, keep);
                outputs.extend(logged(bare().grain::<Safe>(), keep, fail_later));
                assert_open(&outputs, $open);
            }
        }
    )*};
}

cells! {
    skipped_at_the_top: Skipped = skipped() => NONE;
    skipped_nested: Rows<Skipped> = rows(skipped()) => NONE;
    skipped_in_a_generic_type: Record<u8> = record(1_u8) => NONE;
    skipped_in_nested_generic_types: Rows<Record<Skipped>> = rows(record(skipped())) => NONE;
    redacted_at_the_top: Session = Session(SECRET.into()) => RESPONSES;
    redacted_nested: Rows<Session> = rows(Session(SECRET.into())) => RESPONSES;
    redacted_in_a_generic_type: Redacted<u8> = redacted(1_u8) => RESPONSES;
    redacted_in_a_coded_field: SessionInCodedField = SessionInCodedField(vec![(1, session())]) => RESPONSES;
    redacted_in_a_coded_type: SessionInCodedType = coded_session() => RESPONSES;
    redacted_via_serde: CarelessViaSerde = CarelessViaSerde(Careless(SECRET.into())) => RESPONSES;
    redacted_in_a_foreign_type: ForeignInCodedType = ForeignInCodedType(foreign()) => RESPONSES;
    redacted_behind_serialize_with: DelegatingInCodedType = DelegatingInCodedType(Delegating(session())) => RESPONSES;
    redacted_in_a_foreign_type_via_serde: ForeignViaSerde = ForeignViaSerde(foreign()) => RESPONSES;
    redacted_in_a_foreign_protobuf_type: ForeignInProtobuf = foreign_in_protobuf() => NONE;
    redacted_behind_a_type_parameter: Sealed<Session> = Sealed { value: session() } => RESPONSES;
    unmarked_in_a_coded_type: Unmarked = Unmarked(SECRET.into()) => &[RESPONSES, &[Exit::Events], OPERATORS].concat();
    internal_at_the_top: RowError = internal() => OPERATORS;
    internal_nested: Rows<RowError> = rows(internal()) => OPERATORS;
    internal_in_a_generic_serde_type: Record<RowError> = record(internal()) => OPERATORS;
    internal_in_a_coded_field: CodedField = CodedField(vec![internal()]) => OPERATORS;
    internal_in_a_coded_type: CodedType = CodedType(vec![internal()]) => OPERATORS;
    cause_at_the_top: Caused = caused() => OPERATORS;
    cause_in_a_generic_type: Rows<Caused> = rows(caused()) => OPERATORS;
}

#[track_caller]
fn assert_open(outputs: &Outputs, open: &[Exit]) {
    let leaking = outputs.iter().filter(|(_, text)| text.contains(SECRET));
    let leaking: BTreeSet<_> = leaking.map(|(exit, _)| *exit).collect();
    assert_eq!(leaking, open.iter().copied().collect(), "{outputs:#?}");
}

fn served(
    node: akt::node::NodeBuilder,
    api: impl Fn(&ActorSystem) -> Api,
    with_events: fn(Api) -> Api,
    keep: impl AsyncFn(&ActorSystem),
) -> Outputs {
    let runtime = runtime();
    let admin = Admin::builder()
        .listen("127.0.0.1:0")
        .data_read_token(TOKEN);
    let node = runtime.wait(node.admin(admin).start()).unwrap();
    let system = node.system();
    let events = catch_unwind(AssertUnwindSafe(|| with_events(api(system))));
    let refusal = events
        .as_ref()
        .err()
        .map(|panic| panic.downcast_ref::<String>().unwrap().clone());
    let server = Server::start(
        &runtime,
        system,
        0,
        events.unwrap_or_else(|_| api(system)).public(),
    );

    let mut outputs = runtime.wait(async {
        let mut page = Page::connect(server.address, "ada").await;
        page.follow(subscribe(1, "Safe 1 broadcasts/kept", json!({})))
            .await;
        keep(system).await;
        let broadcast = page.receive().await;
        let mut page = Page::connect(server.address, "ada").await;
        let mut view = page.ask(subscribe(1, "Safe 1 read", json!({}))).await;
        if view["type"] == "subscribed" {
            view = page.receive().await;
        }
        vec![
            (Exit::Broadcast, broadcast.to_string()),
            (Exit::View, view.to_string()),
        ]
    });
    assert_eq!(reply(server.post("/Errand/1/start", json!(1))), true);
    for (exit, path) in [
        (Exit::Reply, "/Safe/1/read"),
        (Exit::Error, "/Safe/1/fail"),
        (Exit::Stream, "/Safe/1/values"),
        (Exit::Route, "/route"),
        (Exit::RouteError, "/error"),
        (Exit::SagaResult, "/Errand/1/result"),
    ] {
        let response = server.get(path);
        assert!(
            matches!(response.status, 200 | 422 | 500),
            "{path}: {response:?}"
        );
        outputs.push((exit, response.body));
    }
    let first_event = || {
        server
            .begin("GET", "/Safe/1/events", &[], "")
            .events()
            .next()
            .unwrap()
    };
    outputs.push((Exit::Events, refusal.unwrap_or_else(first_event)));

    let admin = node.admin().unwrap().local_addr().unwrap();
    let bearer = format!("Authorization: Bearer {TOKEN}");
    for route in [
        "entity?typed=true",
        "entity?typed=false",
        "events?typed=true",
        "events?typed=false",
    ] {
        let request = format!("GET /api/v1/data/{route}&kind=Safe&key=1");
        let shown = reply(send(admin, &request, &[&bearer], "").unwrap());
        outputs.push((Exit::Admin, shown.to_string()));
    }
    server.stop();
    outputs
}

fn logged(
    node: akt::node::NodeBuilder,
    keep: impl AsyncFn(&ActorSystem),
    fail_later: impl AsyncFn(&ActorSystem),
) -> Outputs {
    let log = Warnings::capture_from(Level::INFO);
    one_thread().wait(async {
        let node = node.system(|system| system.message_spans(true));
        let node = node.start().await.unwrap();
        keep(node.system()).await;
        let span = log.take();
        assert!(span.contains("arguments=value: "), "{span}");

        fail_later(node.system()).await;
        let mut text = String::new();
        eventually("the failure is logged", async || {
            text += &log.take();
            text.contains("/grain/Safe/2")
        })
        .await;
        vec![(Exit::Span, span), (Exit::Log, text)]
    })
}

/// Only the server knows why the last import has failed.
#[message]
#[derive(Serialize)]
struct Report {
    rows: Vec<Result<u8, RowError>>,
    #[serde(skip)]
    failure: Option<RowError>,
}

/// akt's own JSON would not skip the fields.
#[message(serde = false)]
#[derive(Serialize, Deserialize)]
struct Declined {
    #[serde(skip_serializing)]
    hash: String,
    #[serde(skip_deserializing)]
    role: String,
}

#[message]
#[derive(Serialize)]
struct Invited {
    #[serde(skip_serializing)]
    session: Session,
    #[redact]
    #[serde(skip_serializing)]
    code: String,
    /// serde leaves the secret out of the codec's bytes too, so the events can be served.
    #[message(codec = json)]
    voucher: Option<Voucher>,
    #[serde(skip_serializing)]
    #[message(codec = json)]
    foreign: Foreign,
    #[redact]
    #[serde(serialize_with = "mask")]
    pin: String,
}

fn mask<S: serde::Serializer>(_: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str("***")
}

#[message]
#[derive(Debug, PartialEq, Serialize, Deserialize)]
struct Voucher {
    #[redact]
    #[serde(skip_serializing, default)]
    code: String,
}

type Imported = Result<Vec<Result<u8, RowError>>, String>;

#[grain(key = u8, name = "Desk", durable(events = Invited))]
#[derive(Default)]
struct Desk {
    invited: u32,
}

#[handlers]
impl Desk {
    #[handler(http(get))]
    pub fn report(&self) -> Report {
        Report {
            rows: vec![Ok(1), Err(RowError::Empty)],
            failure: Some(internal()),
        }
    }

    #[handler(http(get))]
    pub fn coded(&self) -> CodedType {
        CodedType(vec![RowError::Empty])
    }

    #[handler(http)]
    pub fn import(&self) -> Imported {
        Ok(vec![Ok(1), Err(internal())])
    }

    #[handler(http)]
    pub fn invite(&self, ctx: &mut Ctx<Self>) {
        ctx.emit(Invited {
            session: session(),
            code: SECRET.into(),
            voucher: None,
            foreign: foreign(),
            pin: SECRET.into(),
        });
    }

    #[handler]
    pub fn log_in(
        &self,
        #[traced] user: String,
        password: String,
        #[traced]
        #[redact]
        pin: u16,
    ) {
        tracing::info!(
            length = user.len() + password.len() + usize::from(pin),
            "logged in"
        );
    }

    #[handler]
    pub fn has_session(&self, session: String) {
        tracing::info!(length = session.len(), "checked");
    }

    #[on(event)]
    fn apply(&mut self, _invited: Invited) {
        self.invited += 1;
    }
}

#[grain(key = u8, name = "Leaky")]
#[derive(Default)]
struct Leaky;

#[handlers]
impl Leaky {
    #[handler(http(get))]
    pub fn all(&self) -> Vec<Declined> {
        Vec::new()
    }
}

fn desk() -> Server {
    let runtime = runtime();
    let node = runtime.wait(bare().grain::<Desk>().start()).unwrap();
    let approve = async |Json(record): Json<Record<u8>>| Json(record.is_approved);
    let promote = async |Json(user): Json<Declined>| Json(user.role);
    let api = Api::new(node.system()).grain::<Desk>().events::<Desk>();
    let api = api.public_route("/approve", axum::routing::post(approve));
    let api = api.public_route("/promote", axum::routing::post(promote));
    Server::start(&runtime, node.system(), 0, api.public())
}

#[test]
fn ordinary_errors_and_skipped_internal_ones_do_not_fail_a_reply() {
    let expected = json!({ "rows": [{ "Ok": 1 }, { "Err": "Empty" }] });
    let server = desk();
    assert_eq!(reply(server.get("/Desk/1/report")), expected);
    assert_eq!(reply(server.get("/Desk/1/coded")), json!(["Empty"]));
}

#[test]
fn event_is_served_if_serde_skips_or_masks_its_secrets() {
    let server = desk();
    let response = server.post("/Desk/1/invite", json!({}));
    assert!(response.status < 300, "{response:?}");

    let mut events = server.begin("GET", "/Desk/1/events", &[], "").events();
    let event = events.next().unwrap();
    assert!(event.contains(r#"{"voucher":null,"pin":"***"}"#), "{event}");
}

#[test]
fn internal_error_in_an_aliased_or_stored_reply_is_not_sent() {
    let server = desk();
    for headers in [&[][..], &["Idempotency-Key: 1"], &["Idempotency-Key: 1"]] {
        let response = server.post_with("/Desk/1/import", headers, json!({}));
        problem(&response, 500, "internal");
        assert!(!response.body.contains(SECRET), "{response:?}");
    }
}

#[test]
fn request_cannot_set_what_serde_skips() {
    let server = desk();
    let record = json!({ "data": 1, "is_approved": true });
    assert_eq!(reply(server.post("/approve", record)), false);
    let user = json!({ "hash": "", "role": "admin" });
    problem(&server.post("/promote", user), 500, "internal");
}

#[tokio::test]
async fn skipped_field_is_refused_where_serde_does_not_write_it() {
    let user = Declined {
        hash: SECRET.into(),
        role: String::new(),
    };
    assert_eq!(Json(user).into_response().status(), 500);

    let node = bare().start().await.unwrap();
    let build = || -> Router { Api::new(node.system()).grain::<Leaky>().public() };
    let panic = catch_unwind(AssertUnwindSafe(build)).unwrap_err();
    let reason = panic.downcast_ref::<String>().unwrap();
    assert!(
        reason.contains("Declined` has `skip_serializing` on `hash`"),
        "{reason}"
    );
}

#[tokio::test]
async fn span_records_only_the_traced_arguments() {
    let log = Warnings::capture_from(Level::INFO);
    let node = bare().system(|system| system.message_spans(true));
    let node = node.grain::<Desk>().start().await.unwrap();
    let desk = node.grain::<Desk>(1);
    desk.log_in("ada".into(), SECRET.into(), 1234)
        .await
        .unwrap();
    desk.has_session(SECRET.into()).await.unwrap();

    let log = log.take();
    assert!(log.contains(r#"arguments=user: "ada", pin: …}"#), "{log}");
    assert!(log.contains(r#"method="has_session""#), "{log}");
    assert!(!log.contains(SECRET), "{log}");
}
