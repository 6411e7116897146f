//! Authorizes a call or subscription, and starts it.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use axum::http::{self, HeaderValue, Method};
use bytes::Bytes;
use futures_util::stream::iter;
use futures_util::{FutureExt, StreamExt};

use super::protocol::{Protocol, Replies, Reply};
use super::slot::{OpenViews, Slot};
use super::stream;
use crate::actor::{AskFault, CallInfo, Caller};
use crate::base::time;
use crate::dispatch::task::{self, TaskHandle};
use crate::grain::live;
use crate::http::capacity::{self, Charge};
use crate::http::measures::{self, Open};
use crate::http::operation::{Answer, Invocation, Kind, LAST_EVENT_ID, Operation, Output};
use crate::http::overload::{ClientGuard, PendingCall};
use crate::http::problem::{Class, Problem};
use crate::http::request::parse_json;
use crate::http::route::{Service, Target};
use crate::wire::json::{Json, Object, Shape};

/// The fields of a message that stand for headers of a request.
const HEADERS: [(&str, &str); 4] = [
    ("idempotency_key", "idempotency-key"),
    (LAST_EVENT_ID, "last-event-id"),
    ("traceparent", "traceparent"),
    ("tracestate", "tracestate"),
];

/// What a request is addressed to, and by whom.
pub(super) struct Route {
    pub(super) service: Arc<Service>,
    pub(super) call: CallInfo,
}

impl Route {
    pub(super) fn kind(&self) -> Result<&Kind, Problem> {
        let kind = self.service.api.kinds.get(self.call.kind());
        kind.ok_or_else(|| Class::NOT_FOUND.into())
    }

    pub(super) fn operation(&self) -> Result<&Operation, Problem> {
        let operation = self.kind()?.operations.get(self.call.method());
        operation.ok_or_else(|| Class::NOT_FOUND.into())
    }

    pub(super) fn target(&self) -> Result<live::Target, Problem> {
        let locate = self.kind()?.locate.ok_or(Class::NOT_FOUND)?;
        locate(&self.service.api.system, &self.call)
    }

    /// Converts a value from the named encoding to JSON text.
    pub(super) fn render(&self, shape: &Shape, encoded: &[u8]) -> Result<Bytes, Problem> {
        Ok(self.service.render(shape, encoded)?.to_string().into())
    }

    /// Records a call in the metrics, as if it were a request.
    async fn timed(
        &self,
        answer: impl Future<Output = Result<Answer, Problem>>,
    ) -> Result<Answer, Problem> {
        let start = time::now();
        let answer = answer.await;
        let status = match &answer {
            Ok(Answer::Error(_)) => Class::HANDLER_ERROR.status,
            Ok(_) => http::StatusCode::OK,
            Err(problem) => problem.status(),
        };
        measures::time_response(&self.service.api.system, self.kind()?.name, status, start);
        answer
    }

    /// Counts a subscription as open until its replies are dropped.
    fn counted(&self, label: &'static str, replies: Replies) -> Replies {
        let Some(open) = Open::new(&self.service.api.system, label) else {
            return replies;
        };
        Box::pin(replies.inspect(move |reply| {
            if !reply.is_last() && !reply.body().is_empty() {
                open.count_item();
            }
        }))
    }

    /// Returns the reply to a call. A handler's `Err` is a reply too.
    pub(super) fn reply(&self, answer: Answer) -> Result<Reply, Problem> {
        let operation = self.operation()?;
        match answer {
            Answer::Value(value) => match operation.output.shape() {
                Shape::Unit => Ok(Reply::Result(Bytes::from_static(b"null"))),
                shape => self.render(shape, value.as_slice()).map(Reply::Result),
            },
            Answer::Error(error) => Ok(Reply::error(
                self.service.handler_error(operation, error.as_slice()),
            )),
            Answer::Stream(_) => Err(Problem::internal("the reply is an unexpected stream")),
            #[cfg(feature = "saga")]
            Answer::Pending => Ok(Reply::Pending),
        }
    }
}

/// A reply that counts toward the memory budget until the socket takes it.
pub(super) struct Unsent {
    pub(super) reply: Reply,
    _charge: Option<Charge>,
}

impl Unsent {
    pub(super) fn new(route: &Route, reply: Result<Reply, Problem>) -> Self {
        let reply = reply.unwrap_or_else(Reply::error);
        let charge = capacity::charge_if_large(&route.service.budget, reply.size());
        Self {
            reply,
            _charge: charge,
        }
    }
}

struct Finished {
    unsent: Unsent,
    /// Set if the call may have changed its grain.
    written: Option<Arc<Route>>,
}

pub(super) struct Started {
    pub(super) replies: Replies,
    pub(super) slot: Option<Arc<Slot>>,
    pub(super) client: ClientGuard,
}

impl Started {
    fn call(client: ClientGuard, reply: impl Future<Output = Reply> + Send + 'static) -> Self {
        Self {
            replies: reply.into_stream().boxed(),
            slot: None,
            client,
        }
    }
}

/// A message that the policy has allowed.
pub(super) struct Request<'a> {
    pub(super) route: Arc<Route>,
    fields: Object<'a>,
}

impl<'a> Request<'a> {
    pub(super) fn parse(
        service: &Arc<Service>,
        caller: &Caller,
        text: &'a str,
    ) -> Result<Self, Problem> {
        let limit = service.api.body_limit;
        if text.len() > limit {
            return Err(Problem::new(
                Class::TOO_LARGE,
                format!("the limit is {limit} bytes"),
            ));
        }
        let fields = parse_json("", text.as_bytes())?.object();
        let fields = fields.ok_or_else(|| Problem::invalid("", "expected an object"))?;
        let kind = string(&fields, "kind")?;
        let kind = service.api.kinds.get(&*kind).ok_or(Class::NOT_FOUND)?;
        let method = string(&fields, "method")?;
        let method = kind.method(&method).ok_or(Class::NOT_FOUND)?;
        let key = string(&fields, "key")?;
        // A policy never sees an empty key from the other routes either.
        let key = (kind.canonical_key)(&key).filter(|key| !key.is_empty());
        let key = key.ok_or_else(Problem::invalid_key)?;
        let call = CallInfo::new(caller.clone(), kind.name, key, method);
        if !service.allows(&call) {
            return Err(Class::FORBIDDEN.into());
        }
        if let Some(versions) = fields.get("versions").and_then(Json::string) {
            kind.check_versions(method, &versions)?;
        }
        let service = Arc::clone(service);
        let route = Arc::new(Route { service, call });
        Ok(Self { route, fields })
    }

    pub(super) fn call(self, views: OpenViews) -> Result<Started, Problem> {
        let operation = self.route.operation().ok();
        let operation = operation.filter(|operation| !is_stream(operation));
        let operation =
            operation.ok_or_else(|| Problem::new(Class::WRONG_METHOD, "use `subscribe`"))?;
        // This sends the call, so a grain gets the calls of a socket in order.
        let PendingCall { answer, client } = operation.call(self.invocation()?);
        let is_read = operation.verbs.has_get()
            || self
                .route
                .kind()?
                .views
                .contains_key(self.route.call.method());
        let route = self.route;
        // A task counts the reply even while the socket is blocked.
        let running = task::spawn(async move {
            let answer = route.timed(answer).await;
            let may_have_written = answer.is_ok() && !is_read;
            let unsent = Unsent::new(&route, answer.and_then(|answer| route.reply(answer)));
            Finished {
                unsent,
                written: may_have_written.then_some(route),
            }
        });
        let handle = TaskHandle::new(&running);
        Ok(Started::call(client, async move {
            let _handle = handle;
            let finished = match running.await {
                Ok(finished) => finished,
                Err(error) => return Reply::error(Problem::internal(error)),
            };
            if let Some(route) = &finished.written {
                views.catch_up(route).await;
            }
            finished.unsent.reply
        }))
    }

    /// Waits for the views as [`call`](Self::call) does, after a call that was made over HTTP.
    pub(super) fn sync(self, views: OpenViews) -> Started {
        let route = self.route;
        Started::call(ClientGuard::default(), async move {
            views.catch_up(&route).await;
            Reply::Result(Bytes::from_static(b"null"))
        })
    }

    pub(super) fn subscribe(self, protocol: Protocol) -> Result<Started, Problem> {
        let mut slot = None;
        let route = Arc::clone(&self.route);
        let kind = self.route.kind()?;
        let method = self.route.call.method();
        let timeout = self.route.service.api.timeout;
        let replies = if let Some(broadcast) = kind.broadcasts.get(method) {
            self.route.counted(
                "broadcast",
                start_within(timeout, broadcast.subscribe(route)?),
            )
        } else if let Some(view) = kind.views.get(method) {
            let follower = view.subscribe(route, self.invocation()?.input)?;
            slot = (protocol == Protocol::V2).then(|| Arc::clone(&follower.slot));
            let replies = follower.into_replies(protocol);
            self.route.counted("view", start_within(timeout, replies))
        } else if is_stream(self.route.operation()?) {
            self.route
                .counted("stream", stream::subscribe(route, self.invocation()?))
        } else {
            let detail = "use `call`, or mark the handler with `http(watch)`";
            return Err(Problem::new(Class::WRONG_METHOD, detail));
        };
        let route = self.route;
        // A policy can depend on data that changes, such as a list of blocked users.
        let checked = replies.map(move |reply| {
            if route.service.allows(&route.call) {
                reply
            } else {
                Reply::error(Class::FORBIDDEN)
            }
        });
        Ok(Started {
            replies: checked.boxed(),
            slot,
            client: ClientGuard::default(),
        })
    }

    /// Reads the message as the equivalent `POST`, so that both have the same rules and idempotency keys.
    fn invocation(&self) -> Result<Invocation, Problem> {
        let mut parts = http::Request::new(()).into_parts().0;
        parts.method = Method::POST;
        for (field, header) in HEADERS {
            if self
                .fields
                .get(field)
                .is_some_and(|value| !value.shallow().is_null())
            {
                let value = HeaderValue::from_str(&string(&self.fields, field)?);
                let value =
                    value.map_err(|_| Problem::invalid(field, "expected visible characters"))?;
                parts.headers.insert(header, value);
            }
        }
        let target = Target {
            method: self.route.call.method(),
            operation: self.route.operation()?,
            key: self.route.call.key().to_owned(),
            caller: self.route.call.caller().clone(),
        };
        self.route
            .service
            .invocation(target, &parts, self.fields.get("input"))
    }
}

fn is_stream(operation: &Operation) -> bool {
    matches!(operation.output, Output::Stream { .. })
}

fn string<'a>(fields: &Object<'a>, name: &str) -> Result<Cow<'a, str>, Problem> {
    let text = fields.get(name).and_then(Json::string);
    text.ok_or_else(|| Problem::invalid(name, "expected a string"))
}

/// Fails a subscription whose first reply is late, because it would otherwise retry without a limit.
fn start_within(timeout: Duration, mut replies: Replies) -> Replies {
    let started = async move {
        let first = time::within(timeout, replies.next()).await;
        match first {
            Some(None) => iter(None::<Reply>).boxed(),
            Some(first) => iter(first).chain(replies).boxed(),
            None => iter([Reply::error(AskFault::Timeout)]).boxed(),
        }
    };
    started.flatten_stream().boxed()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn subscription_that_never_starts_fails() {
        let silent = futures_util::stream::pending().boxed();
        let mut replies = start_within(Duration::from_secs(1), silent);
        assert!(matches!(replies.next().await, Some(Reply::Error(_))));
    }
}
