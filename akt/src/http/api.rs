//! [`Api`], the builder of the generated router.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::http::request::Parts;
use futures_util::FutureExt;
use serde_json::{Value, json};

use super::capacity::Budget;
use super::cors::Origins;
use super::handwritten::Handwritten;
use super::operation::{EVENTS, Kind, Operation};
use super::route::{self, Access, Authenticate};
use super::serve::IdleTimeout;
use super::socket::{self, View};
use super::versions::Versions;
use super::{HttpHandlers, Problem, client, events, grain, openapi};
use crate::actor::{CallInfo, Caller, WireProtocol};
use crate::base::limits::{HTTP_BODY_BYTES, HTTP_IDLE_TIMEOUT_MAX, HTTP_TIMEOUT};
use crate::base::thread_safe::thread_safe;
use crate::grain::Grain;
use crate::persistence::EventSourced;
use crate::system::ActorSystem;
use crate::wire::json::{Shape, Shapes};
use crate::wire::{GrainKey, WireType};

/// Builds an axum router that serves grains and sagas as JSON, and describes them at `openapi.json`.
///
/// Only [`authorize`](Self::authorize), its async form and [`public`](Self::public) return the router, so an
/// API is never open by accident. Nest or merge it into your own, and run it with [`serve`](super::serve).
///
/// # Panics
///
/// The methods that add routes panic if a route is added twice, or if a type parameter or a custom
/// codec hides an actor reference or a stream from the compiler's check.
#[must_use = "call `authorize` or `public` to get the router"]
pub struct Api {
    pub(super) system: ActorSystem,
    pub(super) shapes: Shapes,
    pub(super) kinds: BTreeMap<&'static str, Kind>,
    /// Empty once the router is built.
    pub(super) handwritten: Vec<Handwritten>,
    pub(super) has_query_keys: bool,
    pub(super) has_websocket: bool,
    pub(super) reauthenticate_after: Duration,
    /// Whether the middleware also checks the messages of a socket.
    pub(super) socket_middleware: bool,
    pub(super) origins: Origins,
    pub(super) client_files: client::Files,
    pub(super) body_limit: usize,
    pub(super) timeout: Duration,
    pub(super) title: String,
    pub(super) version: String,
    pub(super) security_scheme: Value,
    #[cfg(feature = "saga")]
    pub(super) saga_lookup: super::saga::Lookup,
}

thread_safe! {
    Api {
        system, shapes, kinds, handwritten, has_query_keys, has_websocket, reauthenticate_after,
        socket_middleware, origins, client_files, body_limit, timeout, title, version,
        security_scheme, #[cfg(feature = "saga")] saga_lookup,
    }
}

impl Api {
    /// Creates an API without routes, for the system of a node or a client.
    pub fn new(system: &ActorSystem) -> Self {
        Self {
            system: system.clone(),
            shapes: Shapes::default(),
            kinds: BTreeMap::new(),
            handwritten: Vec::new(),
            has_query_keys: false,
            has_websocket: false,
            reauthenticate_after: socket::REAUTHENTICATE_AFTER,
            socket_middleware: true,
            origins: Origins::default(),
            client_files: client::Files::default(),
            body_limit: HTTP_BODY_BYTES,
            timeout: HTTP_TIMEOUT,
            title: system.name().to_owned(),
            version: "1".to_owned(),
            #[cfg(feature = "saga")]
            saga_lookup: super::saga::Lookup::default(),
            security_scheme: json!({ "type": "http", "scheme": "bearer" }),
        }
    }

    /// Serves each `#[handler(http)]` of a grain kind at `/{kind}/{key}/{handler}`. A handler's wire
    /// `name` and its aliases reach it too, but a policy always sees its name in Rust.
    ///
    /// A `GET` or `HEAD` ignores unknown query parameters. A missing list is empty, unless it is an `Option` or has
    /// a `#[default]`. A single JSON array of the right type, as in `?tags=[]`, is the whole list. The body of a
    /// `POST` must be uncompressed, and may start with a byte order mark. An argument in its query is an error,
    /// unless the body has the same value.
    pub fn grain<G: Grain + HttpHandlers>(mut self) -> Self {
        for method in G::__http_methods() {
            let operation = grain::operation::<G>(&mut self, &method);
            self.add::<G::Key>(G::Protocol::name().text, method.method.name, operation);
            let kind = self.grain_kind::<G>();
            for alias in &method.aliases {
                kind.aliases.insert(alias, method.method.name);
            }
            if method.is_watchable {
                let view = View::new::<G>(&mut self, &method);
                let views = &mut self.grain_kind::<G>().views;
                views.insert(method.method.name.into(), view);
            }
        }
        self
    }

    /// Serves the stored and live events of each grain of a kind at `/{kind}/{key}/events`, as
    /// server-sent events.
    ///
    /// They are read from the store, so the system must be a node's. The policy and the grain's
    /// `#[on(call)]` hook see the method `events`.
    ///
    /// # Panics
    /// Panics if the events' JSON would contain a field with `#[redact]`, even inside a codec. Give it `#[serde(skip_serializing)]`.
    /// If only a value reveals the field, as inside a type without `#[message]`, the stream fails at that event.
    pub fn events<G: Grain + EventSourced>(mut self) -> Self {
        let operation = events::operation::<G>(&mut self);
        self.add::<G::Key>(G::Protocol::name().text, EVENTS, operation);
        let kind = self.grain_kind::<G>();
        if G::HAS_CALL {
            kind.authorize_events = Some(grain::authorize_events::<G>);
        }
        self
    }

    /// Takes every key and saga ID from the query, as in `/{kind}/-/-/{handler}?akt-key={key}`, and
    /// refuses those in the path. The OpenAPI document describes these routes.
    ///
    /// Use it if keys can contain `/` and a proxy normalizes paths, which turns `a/../b` into `b`.
    pub fn keys_in_query(mut self) -> Self {
        self.has_query_keys = true;
        self
    }

    /// Sets the maximum size of a request's body. Defaults to 1 MiB.
    pub fn body_limit(mut self, bytes: usize) -> Self {
        self.body_limit = bytes;
        self
    }

    /// Sets the memory for uploads, parsed JSON and unsent responses. Defaults to 64 MiB.
    ///
    /// All APIs of a system share one limit, so the last call wins. Once it is set, a body whose parsed
    /// form would take more than half of it is refused with 413.
    ///
    /// Bodies of up to 16 KiB, connection buffers and omitted `Option` fields are not counted. Uploads get at
    /// most half of the limit, and a chunked one counts as `body_limit` until it is read. Parsing counts as 2
    /// to 10 times the JSON's length. A blocked stream counts as 1 MiB more. Streams of `events` reserve 1
    /// MiB while they are busy, from a separate limit of half this size.
    ///
    /// At the limit, a client that makes no progress for 2 seconds is dropped, instead of after the write
    /// timeout of 60. If responses hold over half of the limit, each reply or event must also be read within
    /// 3 seconds.
    pub fn memory_limit(self, bytes: usize) -> Self {
        Budget::of(&self.system).set_limit(bytes);
        self
    }

    /// Sets how long to wait for a body, and for a reply. Defaults to 8 seconds. A
    /// handler's own `timeout` replaces it.
    ///
    /// Under [`serve`](super::serve), the time for which a busy node has left a request unread counts toward
    /// the timeout by which admission control refuses a call to a durable grain.
    ///
    /// A call that has waited for 100 ms is skipped if its HTTP or WebSocket client has left.
    ///
    /// A grain's mailbox, or a node's queue for its workers, is overloaded if clients keep leaving just before
    /// their turn: about eight times, and for longer than they wait. That queue then refuses a call that has
    /// waited half as long as those clients did. This ends when the queue drains, and at the latest after ten such
    /// waits or a minute. If the same happens while the store is saturated, admission control takes their wait as
    /// the timeout of calls, for at most a minute and only while the store stays saturated.
    ///
    /// If all those hang-ups come from one client, only its calls are refused. A client is a user, or else the
    /// last address in `X-Forwarded-For`, or else the peer's address. A request is also exempt if its `Akt-Timeout`
    /// exceeds twice the wait.
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = timeout;
        self
    }

    /// Sets how long [`serve`](super::serve) waits for the head of a connection's next request, up to a
    /// day. Defaults to 75 seconds. All APIs of a system share it, so the last call wins.
    ///
    /// It must exceed the idle timeout of the load balancer, which otherwise sends requests on
    /// connections that are closing. Google Cloud's load balancers need more than 600 seconds.
    pub fn idle_timeout(self, timeout: Duration) -> Self {
        let timeout = IdleTimeout(timeout.min(HTTP_IDLE_TIMEOUT_MAX));
        self.system.insert_extension(Arc::new(timeout));
        self
    }

    /// Sets the title and the version in the OpenAPI document. They default to the system's name and `1`.
    pub fn info(mut self, title: impl Into<String>, version: impl Into<String>) -> Self {
        self.title = title.into();
        self.version = version.into();
        self
    }

    /// Sets the OpenAPI security scheme that describes [`authorize`](Self::authorize)'s credentials.
    /// Defaults to a bearer token.
    pub fn security_scheme(mut self, scheme: Value) -> Self {
        self.security_scheme = scheme;
        self
    }

    /// Returns a router that checks every request before it reads the body or activates a grain.
    ///
    /// `authenticate` verifies the credentials, and `None` is answered with 401. `policy` decides on
    /// the call, and `false` is answered with 403. The same function can be given to
    /// [`RemoteBuilder::authorize_call`](crate::remote::RemoteBuilder::authorize_call). Any
    /// authenticated caller may read `openapi.json`.
    ///
    /// Neither function may block. To look a session up, use [`authorize_async`](Self::authorize_async).
    pub fn authorize<S: Clone + Send + Sync + 'static>(
        self,
        authenticate: impl Fn(&Parts) -> Option<Caller> + Send + Sync + 'static,
        policy: impl Fn(&CallInfo) -> bool + Send + Sync + 'static,
    ) -> Router<S> {
        let document = openapi::document(&self, true);
        let access = Access::Checked {
            authenticate: Authenticate::Sync(Box::new(authenticate)),
            policy: Box::new(policy),
        };
        route::router(self, access, document)
    }

    /// Like [`authorize`](Self::authorize), but `authenticate` returns a future, so it can look a session up.
    ///
    /// Return [`Problem::unauthenticated`] for invalid credentials, and [`Problem::unavailable`] if the
    /// lookup fails, so that clients retry.
    ///
    /// The future cannot borrow the request, so copy the credentials first. If it exceeds the
    /// [timeout](Self::timeout), the response is 503.
    ///
    /// ```
    /// use akt::actor::Caller;
    /// use akt::http::{Api, Problem};
    /// use axum::http::request::Parts;
    ///
    /// # async fn user_of(_session: &[u8]) -> std::io::Result<Option<String>> { Ok(None) }
    /// # fn example(api: Api) -> axum::Router {
    /// let authenticate = |request: &Parts| {
    ///     let session = request.headers.get("session").cloned();
    ///     async move {
    ///         let session = session.ok_or_else(Problem::unauthenticated)?;
    ///         let user = user_of(session.as_bytes()).await.map_err(|_| Problem::unavailable())?;
    ///         user.map(Caller::new).ok_or_else(Problem::unauthenticated)
    ///     }
    /// };
    /// api.authorize_async(authenticate, |call| {
    ///     let is_listed = call.kind() == "Account" && call.method() == "balance";
    ///     is_listed && call.caller().user() == Some(call.key())
    /// })
    /// # }
    /// ```
    pub fn authorize_async<S, F>(
        self,
        authenticate: impl Fn(&Parts) -> F + Send + Sync + 'static,
        policy: impl Fn(&CallInfo) -> bool + Send + Sync + 'static,
    ) -> Router<S>
    where
        S: Clone + Send + Sync + 'static,
        F: Future<Output = Result<Caller, Problem>> + Send + 'static,
    {
        let document = openapi::document(&self, true);
        let access = Access::Checked {
            authenticate: Authenticate::Async(Box::new(move |parts: &Parts| {
                authenticate(parts).boxed()
            })),
            policy: Box::new(policy),
        };
        route::router(self, access, document)
    }

    /// Returns a router that lets anyone call every route, as an [anonymous](Caller::anonymous) caller.
    pub fn public<S: Clone + Send + Sync + 'static>(self) -> Router<S> {
        let document = openapi::document(&self, false);
        route::router(self, Access::Public(Caller::anonymous()), document)
    }

    #[allow(clippy::panic, reason = "a programming error, found at startup")]
    pub(super) fn shape(&mut self, ty: WireType) -> Shape {
        self.shapes.add(ty).unwrap_or_else(|part| {
            panic!(
                "`{part}` in `{}` cannot cross HTTP; see akt::docs::errors#akt0110",
                ty.rust_name
            )
        })
    }

    /// Returns the routes of a grain kind, and lets sockets subscribe to its grains.
    pub(super) fn grain_kind<G: Grain>(&mut self) -> &mut Kind {
        let name = G::Protocol::name().text;
        let kind = self
            .kinds
            .entry(name)
            .or_insert_with(|| Kind::new::<G::Key>(name));
        kind.locate = Some(socket::locate::<G>);
        kind.has_call_hook = G::HAS_CALL;
        kind
    }

    pub(super) fn add<K: GrainKey>(
        &mut self,
        kind: &'static str,
        name: &str,
        operation: Operation,
    ) {
        let routes = self
            .kinds
            .entry(kind)
            .or_insert_with(|| Kind::new::<K>(kind));
        let versions = Versions::of_operation(&self.shapes, &operation);
        routes.versions.insert(name.into(), versions);
        let earlier = routes.operations.insert(name.into(), operation);
        assert!(
            earlier.is_none(),
            "the route `/{kind}/{{key}}/{name}` is added twice"
        );
    }
}

impl fmt::Debug for Api {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Api")
            .field("kinds", &Vec::from_iter(self.kinds.keys()))
            .finish_non_exhaustive()
    }
}
