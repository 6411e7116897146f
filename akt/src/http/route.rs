//! Handles a request: authenticates it, authorizes it, reads its input, and only then makes the call.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::body::Body;
use axum::extract::{NestedPath, Request};
use axum::http::header::{ACCEPT, CACHE_CONTROL, CONTENT_TYPE};
use axum::http::request::Parts;
use axum::http::{HeaderName, HeaderValue, Method, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use serde_json::{Value, json};

use super::capacity::{self, Budget, Upload};
use super::operation::{
    Answer, Input, Invocation, KeyUse, Kind, Operation, Output, Verbs, path_segment,
};
use super::overload::{Client, PendingCall, ReadDelay};
use super::path::RoutePath;
use super::problem::{Class, Problem};
use super::versions::VERSIONS_PARAMETER;
use super::{Api, client, events, handwritten, measures, middleware, query, request, socket};
use crate::actor::call::origin::Origin;
use crate::actor::call::time_budget::TimeBudget;
use crate::actor::{CallInfo, Caller};
use crate::base::time;
use crate::wire::json::{Direction, Json, Rendered, Shape};

pub(super) static FINGERPRINT: HeaderName = HeaderName::from_static("akt-fingerprint");

type FromRequest<T> = Box<dyn Fn(&Parts) -> T + Send + Sync>;

pub(super) enum Authenticate {
    Sync(FromRequest<Option<Caller>>),
    Async(FromRequest<BoxFuture<'static, Result<Caller, Problem>>>),
}

pub(super) enum Access {
    Public(Caller),
    Checked {
        authenticate: Authenticate,
        policy: Box<dyn Fn(&CallInfo) -> bool + Send + Sync>,
    },
}

pub(super) struct Service {
    pub(super) api: Api,
    access: Access,
    document: Value,
    /// Lets a generated client notice that the API has changed.
    pub(super) fingerprint: HeaderValue,
    pub(super) budget: Arc<Budget>,
}

/// The router has no fallback, so that it can be merged with one that has.
pub(super) fn router<S: Clone + Send + Sync + 'static>(
    mut api: Api,
    access: Access,
    document: Value,
) -> Router<S> {
    api.review_serde();
    let own_routes = std::mem::take(&mut api.handwritten);
    let own_kind = own_routes.first().map(|_| handwritten::KIND);
    measures::declare(&api.system, api.kinds.keys().copied().chain(own_kind));
    let mut origins = api.origins.clone();
    origins.allows_all_verbs = !own_routes.is_empty();
    let mut operations = api.kinds.values().flat_map(|kind| kind.operations.values());
    let may_stream = !own_routes.is_empty()
        || operations.any(|operation| matches!(operation.output, Output::Stream { .. }));
    let service = Arc::new(Service {
        fingerprint: client::fingerprint(&api).into(),
        budget: Budget::of(&api.system),
        api,
        access,
        document,
    });
    let mut router: Router<S> = client::router(&service.api);
    if service.api.has_websocket {
        router = router.route("/socket", socket::route(Arc::clone(&service)));
    }
    for &kind in service.api.kinds.keys() {
        let path = format!("/{}/{{key}}/{{*operation}}", path_segment(kind));
        let service = Arc::clone(&service);
        let handler = move |request: Request| async move {
            let start = time::now();
            let uri = request.uri().clone();
            let response = service.call(kind, request).await;
            let mut response = response.unwrap_or_else(Problem::into_response);
            super::cause::log_response(&service.api.system, kind, &uri.path(), &mut response);
            let status = response
                .extensions_mut()
                .remove()
                .unwrap_or(response.status());
            measures::time_response(&service.api.system, kind, status, start);
            response
                .headers_mut()
                .insert(&FINGERPRINT, service.fingerprint.clone());
            response
        };
        router = router.route(&path, any(handler));
    }
    for route in own_routes {
        router = route.add_to(router, &service);
    }
    let described = Arc::clone(&service);
    let describe = move |request: Request| async move {
        let parts = request.into_parts().0;
        let response = described.describe(&parts).await;
        response.unwrap_or_else(Problem::into_response)
    };
    let router = router.route("/openapi.json", any(describe));
    let router = origins.apply(capacity::limit(router, Arc::clone(&service)));
    middleware::apply(router, &service.api, may_stream)
}

/// What an authorized request is addressed to.
pub(super) struct Target<'a> {
    pub(super) method: &'a str,
    pub(super) operation: &'a Operation,
    pub(super) key: String,
    pub(super) caller: Caller,
}

impl Service {
    pub(super) fn is_public(&self) -> bool {
        matches!(self.access, Access::Public(_))
    }

    pub(super) fn allows(&self, call: &CallInfo) -> bool {
        match &self.access {
            Access::Public(_) => true,
            Access::Checked { policy, .. } => policy(call),
        }
    }

    pub(super) async fn authenticate(&self, parts: &Parts) -> Result<Caller, Problem> {
        let authenticate = match &self.access {
            Access::Public(caller) => return Ok(caller.clone()),
            Access::Checked { authenticate, .. } => authenticate,
        };
        let caller = match authenticate {
            Authenticate::Sync(authenticate) => authenticate(parts),
            Authenticate::Async(authenticate) => {
                // The function is the service's own code, and there is no caller yet.
                let lookup = Origin::Service.around(Box::pin(async { authenticate(parts).await }));
                let caller = time::within(self.api.timeout, lookup).await;
                let timed_out = || Problem::new(Class::NOT_DELIVERED, "authentication timed out");
                // The call was not sent, even if the outcome of the lookup is unknown.
                match caller.ok_or_else(timed_out)? {
                    Err(problem) if problem.is_transient() => return Err(Problem::unavailable()),
                    caller => Some(caller?),
                }
            }
        };
        // No request may pass for the cluster itself.
        let caller = caller.filter(|caller| caller.credentials().is_some());
        caller.ok_or_else(|| Class::UNAUTHENTICATED.into())
    }

    async fn describe(&self, parts: &Parts) -> Result<Response, Problem> {
        self.authenticate(parts).await?;
        if parts.method != Method::GET && parts.method != Method::HEAD {
            return Err(Problem::wrong_method("GET, HEAD"));
        }
        let prefix = parts
            .extensions
            .get::<NestedPath>()
            .map_or("/", NestedPath::as_str);
        // A prefix with parameters is a pattern. A relative URL refers to the document's location.
        let url = if prefix.contains('{') { "." } else { prefix };
        let mut document = self.document.clone();
        if let Some(document) = document.as_object_mut() {
            document.insert("servers".to_owned(), json!([{ "url": url }]));
        }
        Ok(json_response(&document))
    }

    fn authorize<'a>(
        &self,
        kind: &'a Kind,
        parts: &Parts,
        caller: Caller,
    ) -> Result<Target<'a>, Problem> {
        let path =
            RoutePath::parse(kind, &parts.uri, self.api.has_query_keys).ok_or(Class::NOT_FOUND)?;
        let method = kind.method(&path.operation).ok_or(Class::NOT_FOUND)?;
        let found = kind.operations.get_key_value(method);
        let (name, operation) = found.ok_or(Class::NOT_FOUND)?;
        match (&parts.method, operation.verbs) {
            (&Method::GET | &Method::HEAD, Verbs::Get | Verbs::Both)
            | (&Method::POST, Verbs::Post | Verbs::Both) => {}
            (_, Verbs::Get) => return Err(Problem::wrong_method("GET, HEAD")),
            (_, Verbs::Post) => return Err(Problem::wrong_method("POST")),
            (_, Verbs::Both) => return Err(Problem::wrong_method("GET, HEAD, POST")),
        }
        let key = path.key?;
        if let Access::Checked { policy, .. } = &self.access
            && !policy(&CallInfo::new(
                caller.clone(),
                kind.name,
                key.as_str(),
                Arc::clone(name),
            ))
        {
            return Err(Class::FORBIDDEN.into());
        }
        Ok(Target {
            method: name,
            operation,
            key,
            caller,
        })
    }

    /// Fails if admission control refuses the call, whatever its arguments are.
    fn check_load(&self, target: &Target<'_>, parts: &Parts) -> Result<(), Problem> {
        let operation = target.operation;
        let Some(refusal) = &operation.early_refusal else {
            return Ok(());
        };
        let client = Client::of(parts, &target.caller)?;
        let timeout = client.shorten(operation.timeout.unwrap_or(self.api.timeout));
        let is_keyed =
            parts.method == Method::POST && parts.headers.contains_key("idempotency-key");
        let budget = TimeBudget::after_waiting(ReadDelay::of(parts), timeout);
        if refusal.applies(&self.api.system, &target.key, budget, is_keyed) {
            return Err(Class::OVERLOADED.into());
        }
        Ok(())
    }

    async fn call(self: &Arc<Self>, kind: &str, request: Request) -> Result<Response, Problem> {
        let (parts, body) = request.into_parts();
        let kind = self.api.kinds.get(kind).ok_or(Class::NOT_FOUND)?;
        let caller = match self.authenticate(&parts).await {
            Err(problem) if problem.is_transient() && accepts_events(&parts) => {
                return Ok(events::respond_with_failure(problem));
            }
            result => result?,
        };
        let target = self.authorize(kind, &parts, caller)?;
        for versions in query::values_of(&query::parameters(&parts.uri)?, VERSIONS_PARAMETER) {
            kind.check_versions(target.method, versions)?;
        }
        self.check_load(&target, &parts)?;
        let operation = target.operation;
        let is_rechecked =
            matches!(operation.output, Output::Stream { .. }) && self.rechecks_streams(kind);
        let rechecked_call = is_rechecked.then(|| {
            CallInfo::new(
                target.caller.clone(),
                kind.name,
                target.key.as_str(),
                Arc::<str>::from(target.method),
            )
        });
        let caller = target.caller.clone();
        let mut upload = Upload::default();
        let mut invocation = if parts.method == Method::POST {
            let body = time::within(
                self.api.timeout,
                upload.read(&self.budget, body, self.api.body_limit),
            );
            let body = body.await.ok_or(Class::SLOW_BODY)??;
            self.invocation(target, &parts, request::parse_body(&parts.headers, &body)?)?
        } else {
            self.invocation(target, &parts, None)?
        };
        upload.finish_parsing();
        // Only admission control counts the wait. The calls of a socket do not share that of its handshake.
        if operation.early_refusal.is_some() {
            invocation.waited = ReadDelay::of(&parts);
        }
        let last_id = operation
            .output
            .is_resumable()
            .then_some(invocation.last_event_id);
        let answer = if let Some(call) = rechecked_call {
            let opened: BoxFuture<'static, _> =
                Box::pin(socket::open_checked(Arc::clone(self), call, invocation));
            opened.await
        } else {
            // If the client hangs up, the server drops this future, and so the guard.
            let PendingCall {
                answer,
                client: _client,
            } = operation.call(invocation);
            answer.await
        };
        match answer {
            Ok(Answer::Stream(items)) => {
                let items = socket::while_authenticated(self, parts, caller, items);
                let items = items.map(Result::flatten).boxed();
                self.respond(operation, Answer::Stream(items), last_id)
            }
            Ok(answer) => self.respond(operation, answer, last_id),
            Err(problem) if problem.is_transient() && is_event_source(operation, &parts) => {
                Ok(events::respond_with_failure(problem))
            }
            Err(problem) => Err(problem),
        }
    }

    pub(super) fn invocation(
        &self,
        target: Target<'_>,
        parts: &Parts,
        body: Option<Json<'_>>,
    ) -> Result<Invocation, Problem> {
        let shapes = &self.api.shapes;
        let operation = target.operation;
        let is_post = parts.method == Method::POST;
        let mut last_event_id = 0;
        let input = match &operation.input {
            Input::Arguments(arguments) => {
                let from_query;
                let given = if is_post {
                    let body = body.unwrap_or_else(|| Json::new("{}"));
                    query::check_unused(arguments, &parts.uri, body)?;
                    body
                } else {
                    from_query = query::parse(shapes, arguments, &parts.uri)?;
                    Json::new(&from_query)
                };
                if operation.output.is_resumable()
                    && let Some(given) = given.object()
                {
                    let name = request::resume_argument(arguments, &given);
                    last_event_id = request::resume_point(&parts.headers, given.get(name))?;
                    let resumed = request::with_resume_point(given, name, last_event_id);
                    shapes.parse_arguments(arguments, Json::new(&resumed))?
                } else {
                    shapes.parse_arguments(arguments, given)?
                }
            }
            #[cfg(feature = "saga")]
            Input::Value(shape) => {
                let body = body.ok_or_else(Problem::missing_body)?;
                if let Shape::Message(index) = shapes.resolve(shape)
                    && let crate::wire::json::Body::Struct(fields) = &shapes.message(*index).body
                {
                    query::check_unused(fields, &parts.uri, body)?;
                }
                shapes.parse(shape, body)?
            }
        };
        let mut idempotency_key = None;
        if is_post {
            idempotency_key =
                request::idempotency_key(&parts.headers, operation.keys, &target.caller)?;
        }
        let mut request_hash = None;
        let is_compared =
            idempotency_key.is_some() || (is_post && operation.keys == KeyUse::Ignored);
        if is_compared && shapes.runs_serde(operation.input.shapes(), Direction::Input) {
            request_hash = body.map(request::body_hash);
        }
        if let Some(key) = &mut idempotency_key {
            key.request_hash = request_hash.take();
        }
        let client = Client::of(parts, &target.caller)?;
        Ok(Invocation {
            system: self.api.system.clone(),
            key: target.key,
            input: input.into(),
            idempotency_key,
            request_hash,
            last_event_id,
            context: request::message_context(&parts.headers, target.caller),
            client,
            timeout: client.shorten(operation.timeout.unwrap_or(self.api.timeout)),
            waited: Duration::ZERO,
        })
    }

    fn respond(
        self: &Arc<Self>,
        operation: &Operation,
        answer: Answer,
        last_id: Option<u64>,
    ) -> Result<Response, Problem> {
        let shape = operation.output.shape();
        match answer {
            Answer::Value(_) if matches!(shape, Shape::Unit) => {
                Ok(StatusCode::NO_CONTENT.into_response())
            }
            Answer::Value(value) => Ok(json_response(&self.render(shape, value.as_slice())?)),
            Answer::Error(error) => Err(self.handler_error(operation, error.as_slice())),
            Answer::Stream(items) => {
                let service = Arc::clone(self);
                let shape = shape.clone();
                let render = Arc::new(move |value: &[u8]| service.render(&shape, value));
                Ok(events::respond(&self.api.system, items, render, last_id))
            }
            #[cfg(feature = "saga")]
            Answer::Pending => {
                Ok((StatusCode::ACCEPTED, [(CACHE_CONTROL, "no-store")]).into_response())
            }
        }
    }

    pub(super) fn handler_error(&self, operation: &Operation, encoded: &[u8]) -> Problem {
        let shape = operation.error.as_ref().unwrap_or(&Shape::Unit);
        Problem::handler_error(&self.api.shapes, shape, encoded)
    }

    pub(super) fn render(&self, shape: &Shape, encoded: &[u8]) -> Result<Rendered, Problem> {
        let value = self.api.shapes.render(shape, encoded);
        value.ok_or_else(|| {
            Problem::internal("the reply has no JSON form, such as a time after the year 9999")
        })
    }
}

/// Returns `true` for a request as a browser's `EventSource` makes it.
fn is_event_source(operation: &Operation, parts: &Parts) -> bool {
    matches!(operation.output, Output::Stream { .. }) && accepts_events(parts)
}

fn accepts_events(parts: &Parts) -> bool {
    parts.method == Method::GET
        && parts
            .headers
            .get(ACCEPT)
            .is_some_and(|accept| accept == "text/event-stream")
}

pub(super) fn json_response(value: &dyn Display) -> Response {
    let mut response = Response::new(Body::from(value.to_string()));
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}
