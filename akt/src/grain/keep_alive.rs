//! Keeps a grain active without calls: a durable one through its store, and any other through the control log.

use std::sync::Arc;

use futures_util::future::BoxFuture;

use crate::actor::{Actor, Ctx};
use crate::grain::directory::keep_alive::set_listed;
use crate::grain::handle::Grains;
use crate::grain::schedule::invalid;
use crate::grain::service::Service;
use crate::grain::spec::{Grain, kind_of};
use crate::remote::OperationError;
use crate::system::SystemExt;
use crate::wire::KeyBytes;

impl Grains {
    /// Sets whether a grain stays active without being called. See [`Ctx::keep_alive`].
    ///
    /// # Errors
    /// Fails if the key is too long, or if a durable grain cannot be reached or written. For any other grain, it
    /// fails as `Ctx::keep_alive` does.
    pub async fn keep_alive<G: Grain>(
        &self,
        key: &G::Key,
        is_kept: bool,
    ) -> Result<(), OperationError> {
        let key = KeyBytes::of(key).map_err(invalid)?;
        set::<G>(Arc::clone(&self.service), key, is_kept).await
    }
}

impl<A: Actor> Ctx<A> {
    /// Sets whether this grain stays active without being called.
    ///
    /// Such a grain is not passivated or evicted. It is activated again after it stops or moves,
    /// after its node is lost, and after the cluster restarts.
    ///
    /// For a durable grain, the setting is committed with the handler's other changes, whether or not the future is
    /// awaited. A deletion, a purge, an erasure or an expiry turns it off. For any other grain, the future writes it
    /// to the control log.
    ///
    /// # Errors
    /// Unless the grain is durable, this fails if there is no quorum, the control log is full, or the kind was
    /// registered without [`allow_keep_alive`](crate::grain::GrainKind::allow_keep_alive).
    pub fn keep_alive(&self, is_kept: bool) -> BoxFuture<'static, Result<(), OperationError>>
    where
        A: Grain,
    {
        let key = self.identity::<<A as Grain>::Key>().map(KeyBytes::of);
        let (Some(service), Some(Ok(key))) = (Service::of(&self.system()), key) else {
            let error = invalid("only a grain that a node has activated can be kept alive");
            return Box::pin(std::future::ready(Err(error)));
        };
        set::<A>(service, key, is_kept)
    }
}

fn set<G: Grain>(
    service: Arc<Service>,
    key: KeyBytes,
    is_kept: bool,
) -> BoxFuture<'static, Result<(), OperationError>> {
    #[cfg(feature = "persistence")]
    if G::DURABILITY.is_some() {
        return super::durable::residents::set_kept(service, kind_of::<G>().text, key, is_kept);
    }
    set_listed(service, kind_of::<G>().kind_id(), key, is_kept)
}
