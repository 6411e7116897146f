//! Applies the socket's access checks to the same stream when it is read as server-sent events.
//! Otherwise, a caller could keep its access by choosing the transport.

use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::stream::{self, BoxStream};

use super::dispatch::Route;
use super::stream::{watch_access, while_allowed};
use crate::actor::CallInfo;
use crate::grain::live::Subscription;
use crate::http::Api;
use crate::http::operation::{Answer, EVENTS, Invocation, Item, Kind};
use crate::http::problem::{Class, Problem};
use crate::http::route::Service;

impl Api {
    /// Sets whether the policy and the grain's `#[on(call)]` hook are asked again while server-sent events
    /// are open, so that a caller who loses access gets no more of them.
    ///
    /// This is the default under [`Defaults::V2`](crate::Defaults::V2), and in any API with a
    /// [WebSocket](Self::websocket). Such a stream watches its grain, so its caller is one of the grain's
    /// viewers. With `false`, access is checked only when the stream opens.
    pub fn recheck_streams(mut self, rechecks: bool) -> Self {
        self.rechecks_streams = Some(rechecks);
        self
    }
}

impl Service {
    pub(in crate::http) fn rechecks_streams(&self, kind: &Kind) -> bool {
        // Without a policy or a hook, watching the grain would only keep it active.
        let has_checks = !self.is_public() || kind.has_call_hook;
        let is_selected = self.api.system.switches().rechecks_event_streams && has_checks;
        let by_default = self.api.has_websocket || is_selected;
        self.api.rechecks_streams.unwrap_or(by_default)
    }
}

/// Opens a stream that fails when the policy or the call hook refuses its caller.
pub(in crate::http) async fn open_checked(
    service: Arc<Service>,
    call: CallInfo,
    invocation: Invocation,
) -> Result<Answer, Problem> {
    let route = Route { service, call };
    let subscription = watch_access(&route).await?;
    let operation = route.operation()?;
    let items = match (operation.invoke)(invocation.clone()).await? {
        Answer::Stream(items) => items,
        error => return Ok(error),
    };
    let checked = CheckedStream {
        route,
        invocation,
        subscription,
        items,
    };
    let items = stream::try_unfold(checked, |mut checked| async move {
        let item = checked.next_item().await?;
        Ok(item.map(|item| (item, checked)))
    });
    Ok(Answer::Stream(items.boxed()))
}

struct CheckedStream {
    route: Route,
    invocation: Invocation,
    subscription: Option<Subscription>,
    items: BoxStream<'static, Result<Item, Problem>>,
}

impl CheckedStream {
    async fn next_item(&mut self) -> Result<Option<Item>, Problem> {
        // The source is not suspended during a renewal, because it may hold a connection to the store.
        let Some(item) = self.items.next().await.transpose()? else {
            return Ok(None);
        };
        while_allowed(self.subscription.as_mut(), async { Ok(()) }).await?;
        // An event can overtake the failure of the subscription, so the hook is asked after the read.
        if self.route.call.method() == EVENTS
            && let Some(authorize) = self.route.kind()?.authorize_events
        {
            let decision = authorize(&self.invocation);
            decision.await?;
        }
        if !self.route.service.allows(&self.route.call) {
            return Err(Class::FORBIDDEN.into());
        }
        Ok(Some(item))
    }
}
