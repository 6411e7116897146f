//! Ends server-sent events when their request's credentials are no longer valid, as a socket ends.

use std::future::pending;
use std::pin::pin;
use std::sync::Arc;

use axum::http::request::Parts;
use futures_util::StreamExt;
use futures_util::future::maybe_done;
use futures_util::stream::{self, BoxStream};

use super::identity::Identity;
use crate::actor::Caller;
use crate::base::time;
use crate::http::problem::Problem;
use crate::http::route::Service;

/// Yields `items` for as long as `request` authenticates as `caller`, and then fails.
pub(in crate::http) fn while_authenticated<T: Send + 'static>(
    service: &Arc<Service>,
    request: Parts,
    caller: Caller,
    items: BoxStream<'static, T>,
) -> BoxStream<'static, Result<T, Problem>> {
    let identity = Identity::of_stream(service, request, caller);
    if identity.request.is_none() {
        return items.map(Ok).boxed();
    }
    let authenticated = Authenticated {
        service: Arc::clone(service),
        identity,
        items,
    };
    let items = stream::try_unfold(authenticated, |mut authenticated| async move {
        let item = authenticated.next_item().await?;
        Ok(item.map(|item| (item, authenticated)))
    });
    items.boxed()
}

struct Authenticated<T> {
    service: Arc<Service>,
    identity: Identity,
    items: BoxStream<'static, T>,
}

impl<T> Authenticated<T> {
    async fn next_item(&mut self) -> Result<Option<T>, Problem> {
        let mut item = pin!(maybe_done(self.items.next()));
        loop {
            time::within(self.identity.remaining(&self.service), item.as_mut()).await;
            if self.identity.is_expired(&self.service) {
                // The source is not suspended meanwhile, because it may hold a connection to the store.
                let reading = async {
                    item.as_mut().await;
                    pending().await
                };
                tokio::select! {
                    biased;
                    verified = Box::pin(self.identity.verify(&self.service, Vec::new())) => verified?,
                    () = reading => {}
                }
            }
            if let Some(item) = item.as_mut().take_output() {
                return Ok(item);
            }
        }
    }
}
