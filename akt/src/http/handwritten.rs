//! Runs the application's own routes with the checks, the caller and the limits of the generated ones.

use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::Router;
use axum::body::{Body, HttpBody, to_bytes};
use axum::extract::{DefaultBodyLimit, FromRequestParts, RawPathParams, Request, State};
use axum::http::header::{CONTENT_LENGTH, CONTENT_TYPE, ORIGIN};
use axum::http::request::Parts;
use axum::http::{Method, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::MethodRouter;
use bytes::Bytes;
use futures_util::{FutureExt, StreamExt};
use hyper::body::{Frame, SizeHint};

use super::capacity::{self, SMALL_BYTES, Upload};
use super::extract::Admitted;
use super::overload::Client;
use super::problem::{Class, PROBLEM_JSON, Problem};
use super::route::{FINGERPRINT, Service};
use super::{Api, measures, request};
use crate::actor::call::ask_log::{AskLog, HandlerAsks};
use crate::actor::call::request_keys::RequestScope;
use crate::actor::{CallInfo, Caller, MessageContext};
use crate::base::panic::discard;
use crate::base::time;
use crate::system::ActorSystem;

/// The kind under which the policy and the metrics see hand-written routes.
pub(super) const KIND: &str = "akt.route";

impl Api {
    /// Adds a hand-written route, such as one that runs a transaction or a query.
    ///
    /// A request is authenticated, and the policy decides on it before its body is read. The policy sees the kind
    /// `akt.route`, a method such as `POST /accounts/{key}/pay`, and as the key the path parameter `key`, or
    /// else an empty string. It does not see the calls that the route makes.
    ///
    /// Those calls come from the request's [`Caller`], also while the response's body is streamed, so
    /// `#[on(call)]` hooks check them. To make a call as the service, use [`as_service`](super::as_service).
    /// A task that the route spawns has no privileges, unless you wrap its future in [`Caller::scope`].
    ///
    /// If the request has an `Idempotency-Key`, the route's transactions and its calls that can change a durable grain
    /// get keys that are derived from it, unless they have their own. A durable actor refuses the repeat of any other call
    /// that is made for the request, such as that of a spawned task. So a repeated request has one effect. A retry must
    /// make the same calls with the same arguments, or they fail with `KeyReused`. A route that fails with 503 after a call
    /// that may have taken effect responds with 504 `outcome-unknown` instead.
    ///
    /// The whole body is read before the handler runs, within the [`body_limit`](Self::body_limit). A handler
    /// that exceeds the [`timeout`](Self::timeout) is dropped with 504, and one that panics gets 500. A 400 with
    /// plain text, as axum's extractors return, becomes a [`Problem`]. A `POST` from another origin needs
    /// the content type of JSON, unless [`cors`](Self::cors) lists that origin.
    ///
    /// The handler's state is the API's system. For another state, use [`MethodRouter::with_state`].
    ///
    /// ```
    /// use akt::actor::{CallInfo, Caller};
    /// use akt::http::{Api, Json, Problem};
    /// use axum::routing::get;
    ///
    /// async fn me(caller: Caller) -> Result<Json<String>, Problem> {
    ///     let user = caller.user().ok_or_else(Problem::not_found)?;
    ///     Ok(Json(user.to_owned()))
    /// }
    ///
    /// # fn authenticate(_: &axum::http::request::Parts) -> Option<Caller> { None }
    /// # fn example(system: &akt::system::ActorSystem) -> axum::Router {
    /// let policy = |call: &CallInfo| call.method() == "GET /me";
    /// Api::new(system).route("/me", get(me)).authorize(authenticate, policy)
    /// # }
    /// ```
    ///
    /// # Panics
    /// Building the router panics if axum refuses the path, or if it conflicts with another route.
    pub fn route(self, path: &str, handler: MethodRouter<ActorSystem>) -> Self {
        self.add_route(path, handler, Audience::Authorized)
    }

    /// Adds a hand-written route that needs no credentials, such as a login or a webhook.
    ///
    /// It is like [`route`](Self::route), but neither `authenticate` nor the policy runs, and any site may post to it.
    /// Its calls come from an [anonymous](Caller::anonymous) caller. Once it has checked a password or a
    /// signature, it can use [`Caller::scope`] or [`as_service`](crate::actor::as_service).
    ///
    /// ```
    /// # fn example(api: akt::http::Api) -> akt::http::Api {
    /// api.public_route("/version", axum::routing::get(async || env!("CARGO_PKG_VERSION")))
    /// # }
    /// ```
    pub fn public_route(self, path: &str, handler: MethodRouter<ActorSystem>) -> Self {
        self.add_route(path, handler, Audience::Anyone)
    }

    fn add_route(
        mut self,
        path: &str,
        handler: MethodRouter<ActorSystem>,
        audience: Audience,
    ) -> Self {
        self.handwritten.push(Handwritten {
            path: path.into(),
            handler,
            audience,
        });
        self
    }
}

#[derive(Clone, Copy)]
enum Audience {
    Authorized,
    Anyone,
}

/// A route that is not part of a router yet.
pub(super) struct Handwritten {
    path: Arc<str>,
    handler: MethodRouter<ActorSystem>,
    audience: Audience,
}

impl Handwritten {
    pub(super) fn add_to<S: Clone + Send + Sync + 'static>(
        self,
        router: Router<S>,
        service: &Arc<Service>,
    ) -> Router<S> {
        let guard = Guard {
            service: Arc::clone(service),
            path: Arc::clone(&self.path),
            audience: self.audience,
        };
        let handler: MethodRouter<S> = self.handler.with_state(service.api.system.for_routes());
        router.route(&self.path, handler.layer(from_fn_with_state(guard, handle)))
    }
}

/// The state of the layer around one route.
#[derive(Clone)]
struct Guard {
    service: Arc<Service>,
    path: Arc<str>,
    audience: Audience,
}

async fn handle(State(guard): State<Guard>, request: Request, next: Next) -> Response {
    let start = time::now();
    let response = Box::pin(guard.run(request, next)).await;
    let mut response = response.unwrap_or_else(Problem::into_response);
    let service = &guard.service;
    super::cause::log_response(&service.api.system, KIND, &guard.path, &mut response);
    measures::time_response(&service.api.system, KIND, response.status(), start);
    response
        .headers_mut()
        .insert(&FINGERPRINT, service.fingerprint.clone());
    response
}

impl Guard {
    async fn run(&self, request: Request, next: Next) -> Result<Response, Problem> {
        let Service { api, budget, .. } = &*self.service;
        let (mut parts, body) = request.into_parts();
        let caller = match self.audience {
            Audience::Authorized => self.authorize(&mut parts).await?,
            Audience::Anyone => Caller::anonymous(),
        };
        let timeout = Client::of(&parts, &caller)?.shorten(api.timeout);

        // Reading the body here gives every extractor the same limits, and the handler its whole timeout.
        let mut upload = Upload::default();
        let body = time::within(api.timeout, upload.receive(budget, body, api.body_limit));
        let body = body.await.ok_or(Class::SLOW_BODY)??;

        // The context has no deadline, because the tells of the route and of its handlers would inherit it.
        let mut context = request::message_context(&parts.headers, caller.clone());
        let mut calls = None;
        if parts.method.is_safe() {
            context = context.with_request(RequestScope::Safe);
        } else {
            let keys = request::route_keys(&parts, &body, &caller)?.map(Arc::new);
            let log = Arc::new(AskLog::of_route());
            calls = Some(HandlerAsks::begin(Arc::clone(&log)));
            context = context.with_request(RequestScope::Route { log, keys });
        }
        // The route consumes the request before it is known whether the response is an event stream.
        let authenticated =
            matches!(self.audience, Audience::Authorized).then(|| (parts.clone(), caller.clone()));
        parts.extensions.insert(Admitted {
            caller,
            service: Arc::clone(&self.service),
        });
        let mut request = Request::from_parts(parts, Body::from(body));
        DefaultBodyLimit::max(api.body_limit).apply(&mut request);
        let route = next.run(request);
        let handled = AssertUnwindSafe(context.clone().around(route)).catch_unwind();
        let handled = time::within(timeout, handled).await;
        let response = handled
            .ok_or_else(|| Problem::from_fault(crate::actor::AskFault::Timeout))?
            .map_err(|panic| {
                discard(panic);
                Problem::internal(format_args!("the route `{}` panicked", self.path))
            })?;

        let mut response = convert_rejection(response).await;
        if calls.is_some_and(|calls| calls.effective().is_some()) {
            response = withdraw_no_effect(response);
        }
        if capacity::is_event_stream(&response) {
            response = response.map(|body| self.limit_events(body, authenticated));
        }
        Ok(response.map(|body| Body::new(ScopedBody { body, context })))
    }

    /// Ends an event stream at a shutdown, or when the request that it was `authenticated` with no longer is.
    fn limit_events(&self, body: Body, authenticated: Option<(Parts, Caller)>) -> Body {
        let mut chunks = body.into_data_stream().boxed();
        if let Some((request, caller)) = authenticated {
            // The stream just ends, because its format is the route's, and a chunk may be half an event.
            let checked =
                super::socket::while_authenticated(&self.service, request, caller, chunks);
            chunks = checked
                .filter_map(|chunk| std::future::ready(chunk.ok()))
                .boxed();
        }
        Body::from_stream(chunks.take_until(self.service.api.system.shutting_down()))
    }

    async fn authorize(&self, parts: &mut Parts) -> Result<Caller, Problem> {
        let caller = self.service.authenticate(parts).await?;

        // axum runs the handler of `GET` for `HEAD`.
        let verb = match parts.method {
            Method::HEAD => Method::GET,
            _ => parts.method.clone(),
        };
        let method = format!("{verb} {}", self.path);
        let call = CallInfo::new(caller.clone(), KIND, self.key(parts).await?, method);
        if !self.service.allows(&call) {
            let detail = format!("the API's policy does not allow `{}`", call.method());
            return Err(Problem::new(Class::FORBIDDEN, detail));
        }

        // A browser sends any other verb that has an effect only after a CORS preflight.
        let origin = parts.headers.get(ORIGIN);
        let is_listed = origin.is_some_and(|origin| self.service.api.allows_origin(origin));
        if verb == Method::POST && !is_listed && request::may_be_forged(&parts.headers) {
            return Err(Class::NOT_JSON.into());
        }
        Ok(caller)
    }

    /// Returns the route's parameter `key` as its handler gets it, or else an empty string.
    async fn key(&self, parts: &mut Parts) -> Result<String, Problem> {
        // A prefix under which the API is nested can have such a parameter too. It comes first.
        if !self.path.contains("{key}") && !self.path.contains("{*key}") {
            return Ok(String::new());
        }
        let parameters = RawPathParams::from_request_parts(parts, &()).await;
        let parameters = parameters.map_err(|rejection| Problem::invalid("", rejection))?;
        let key = parameters.iter().filter(|(name, _)| *name == "key").last();
        Ok(key.map(|(_, value)| value.to_owned()).unwrap_or_default())
    }
}

/// A problem describes only the call that has failed. This replaces one that promises too much for a request of which
/// another call may have taken effect.
fn withdraw_no_effect(response: Response) -> Response {
    let content_type = response.headers().get(CONTENT_TYPE);
    let is_problem = content_type.is_some_and(|value| value == PROBLEM_JSON);
    if !is_problem || response.status() != StatusCode::SERVICE_UNAVAILABLE {
        return response;
    }
    let (mut parts, _) = response.into_parts();
    let unknown = Problem::from(Class::OUTCOME_UNKNOWN).into_response();
    parts.status = unknown.status();
    parts.headers.remove(CONTENT_LENGTH);
    Response::from_parts(parts, unknown.into_body())
}

/// Turns axum's refusal of a verb, a path parameter or a query into a problem.
async fn convert_rejection(response: Response) -> Response {
    let (mut parts, body) = response.into_parts();
    let length = body.size_hint().exact();
    let is_short = length.is_some_and(|length| length <= SMALL_BYTES as u64);
    let content_type = parts.headers.get(CONTENT_TYPE);
    let is_text = content_type.is_some_and(|value| value.as_bytes().starts_with(b"text/plain"));
    let problem = match parts.status {
        StatusCode::METHOD_NOT_ALLOWED if length == Some(0) => Class::WRONG_METHOD.into(),
        StatusCode::BAD_REQUEST if is_text && is_short => {
            let text = to_bytes(body, SMALL_BYTES).await.unwrap_or_default();
            Problem::invalid("", String::from_utf8_lossy(&text))
        }
        _ => return Response::from_parts(parts, body),
    };
    let (converted, body) = problem.into_response().into_parts();
    parts.headers.remove(CONTENT_LENGTH);
    parts.headers.extend(converted.headers);
    Response::from_parts(parts, body)
}

/// A body whose stream makes its calls for the request's caller. The server polls it after the route has returned.
struct ScopedBody {
    body: Body,
    context: MessageContext,
}

impl HttpBody for ScopedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let context = self.context.clone();
        context.enter(|| Pin::new(&mut self.body).poll_frame(cx))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
