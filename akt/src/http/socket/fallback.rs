//! Applies the socket's access checks to the same stream when it is read as server-sent events.
//! Otherwise, a caller could keep its access by choosing the transport.

use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::stream::{self, BoxStream};

use super::dispatch::Route;
use super::stream::{watch_access, while_allowed};
use crate::actor::CallInfo;
use crate::grain::live::Subscription;
use crate::http::operation::{Answer, EVENTS, Invocation, Item, Kind};
use crate::http::problem::{Class, Problem};
use crate::http::route::Service;

impl Service {
    /// Returns `true` if a stream of this kind watches its grain, so that it ends when its caller loses access.
    pub(in crate::http) fn rechecks_streams(&self, kind: &Kind) -> bool {
        // Without a policy or a hook, watching the grain would only keep it active. With a socket, the
        // caller must still be a viewer, whichever transport it uses.
        !self.is_public() || kind.has_call_hook || self.api.has_websocket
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
