//! Typed requests to a node itself, for remote operations and the cluster's protocols.
//!
//! A request is a call to a reserved actor ID, so a node that does not serve it, such as one that is
//! still starting, replies `NoSuchActor`.

use std::net::SocketAddr;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use bytes::Bytes;
use dashmap::DashMap;
use futures_core::future::BoxFuture;
use futures_util::FutureExt;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::actor::{AskFault, InboundCall, SendFault};
use crate::dispatch::task;
use crate::remote::authorize::Permissions;
use crate::remote::call::caller::Caller;
use crate::remote::call::error_code::fault_of;
use crate::remote::proto::cbor;
use crate::remote::proto::frame::{Header, Kind, NODE_SERVICE, frame};
use crate::remote::{NodeId, Remote};
use crate::wire::MethodId;

pub(crate) trait Request: Serialize + DeserializeOwned + Send + 'static {
    /// Identifies the request on the wire.
    const NAME: &'static str;
    const REQUIRES: Permissions = Permissions::MEMBER;
    type Response: Serialize + DeserializeOwned + Send + 'static;

    /// Returns the ordering key. The default selects the control lane, which has priority.
    fn key(&self) -> u64 {
        0
    }
}

type Handler =
    dyn Fn(Arc<Caller>, &[u8]) -> Result<BoxFuture<'static, Vec<u8>>, String> + Send + Sync;

#[derive(Default)]
pub(in crate::remote) struct Services(DashMap<MethodId, (Permissions, Arc<Handler>)>);

impl Services {
    /// Drops the handlers, which hold references to the node.
    pub(in crate::remote) fn clear(&self) {
        self.0.clear();
    }

    pub(super) fn serve(&self, caller: &Arc<Caller>, mut call: InboundCall) {
        let Some((requires, handler)) = self.0.get(&call.method).map(|entry| entry.clone()) else {
            return call.refuse(SendFault::NoSuchActor.into());
        };
        if !caller.permissions.contains(requires) {
            return call.refuse(SendFault::Unauthorized.into());
        }
        let Ok(permit) = Arc::clone(&caller.requests).try_acquire_owned() else {
            return call.refuse(SendFault::Backpressure.into());
        };
        let response = match handler(Arc::clone(caller), &call.body) {
            Ok(response) => response,
            Err(reason) => return call.refuse(AskFault::Decode(reason.into())),
        };
        let sink = call.sink.take();
        task::spawn(async move {
            let response = AssertUnwindSafe(response).catch_unwind().await;
            drop(permit);
            match (sink, response) {
                (Some(sink), Ok(body)) => sink.reply(&mut |buffer| {
                    buffer.extend_from_slice(&body);
                    Ok(())
                }),
                (Some(sink), Err(_)) => sink.fault(AskFault::Panicked),
                (None, _) => {}
            }
        });
    }
}

impl Remote {
    /// Serves requests until the node shuts down. `handler` is called in order and must not block.
    pub(crate) fn handle<R: Request, F>(
        &self,
        handler: impl Fn(NodeId, R) -> F + Send + Sync + 'static,
    ) where
        F: Future<Output = R::Response> + Send + 'static,
    {
        self.handle_with(move |_, caller, request| handler(caller.node, request));
    }

    /// Like [`handle`](Self::handle), for a request that depends on who the peer is.
    #[cfg(feature = "cluster")]
    pub(crate) fn handle_identified<R: Request, F>(
        &self,
        handler: impl Fn(crate::actor::Caller, Permissions, R) -> F + Send + Sync + 'static,
    ) where
        F: Future<Output = R::Response> + Send + 'static,
    {
        self.handle_with(move |_, caller, request| {
            handler(caller.identity.clone(), caller.permissions, request)
        });
    }

    pub(in crate::remote) fn handle_with<R: Request, F>(
        &self,
        handler: impl Fn(Self, Arc<Caller>, R) -> F + Send + Sync + 'static,
    ) where
        F: Future<Output = R::Response> + Send + 'static,
    {
        let remote = self.clone();
        let handler = move |caller, body: &[u8]| {
            Ok(handler(remote.clone(), caller, cbor::decode(body)?)
                .map(|response| cbor::encode(&response))
                .boxed())
        };
        self.core
            .services
            .0
            .insert(MethodId::of(R::NAME), (R::REQUIRES, Arc::new(handler)));
    }

    /// Waits until a request with this ordering key would be queued, or the node is unreachable.
    #[cfg(any(feature = "crdt", feature = "pubsub"))]
    pub(crate) async fn wait_for_capacity(&self, to: SocketAddr, key: u64) {
        // The request then reports the failure.
        let _ = self.core.peer(to).capacity(key).await;
    }

    /// Queues a request immediately, and returns a future of the response.
    pub(crate) fn request<R: Request>(
        &self,
        to: SocketAddr,
        request: &R,
    ) -> impl Future<Output = Result<R::Response, AskFault>> + Send + use<R> {
        let reply = self.request_bytes(
            to,
            MethodId::of(R::NAME),
            request.key(),
            &cbor::encode(request),
        );
        async { cbor::decode(&reply.await?).map_err(|reason| AskFault::Decode(reason.into())) }
    }

    fn request_bytes(
        &self,
        to: SocketAddr,
        method: MethodId,
        key: u64,
        body: &[u8],
    ) -> BoxFuture<'static, Result<Bytes, AskFault>> {
        let header = Header {
            target: NODE_SERVICE,
            incarnation: key,
            method: method.0,
            ..Header::new(Kind::Call)
        };
        let peer = self.core.canonical(to);
        let bytes = body.len();
        let limit = peer.message_limit();
        let admitted = if bytes > limit {
            Err(SendFault::TooLarge { bytes, limit })
        } else if key == 0 {
            Ok(())
        } else {
            peer.admit()
        };
        let reply = admitted.map(|()| {
            self.core.request(
                to,
                Some(key).filter(|key| *key != 0),
                frame(header, &[], body),
            )
        });
        Box::pin(async {
            let (_, reply) = reply?.await?;
            if reply.header.kind == Kind::Reply {
                Ok(reply.into_body())
            } else {
                Err(fault_of(&reply))
            }
        })
    }
}
