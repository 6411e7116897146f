//! Sends calls to a name's host, and holds them while the host is unknown or leaving.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::host::Hosted;
use super::{Directory, root};
use crate::actor::{ActorPath, InboundCall, SendFault, WhenFull};
use crate::base::backoff::Backoff;
use crate::base::{limits, time};
use crate::cluster::control::state::Op;
use crate::dispatch::task;
use crate::grain::handoff::View;
use crate::grain::routing::router::refuse_call;
use crate::remote::{LOCATE, NAMED, NodeId, requested_stop};

/// The age at which a route that is in use is checked in the background.
const REFRESH: Duration = Duration::from_secs(10);
/// The delays between lookups of a name that has no host.
const LOOKUP_BACKOFF: Backoff =
    Backoff::exponential(Duration::from_micros(3125), Duration::from_millis(200));

pub(super) enum Route {
    At {
        node: NodeId,
        checked: Instant,
    },
    /// The held calls with their paths. One task resolves the name and forwards them.
    Resolving(VecDeque<(String, InboundCall)>),
}

#[derive(Clone)]
pub(super) enum Location {
    Here(Arc<Hosted>),
    At(NodeId),
}

impl Directory {
    /// Returns `None` if calls must be held. The caller keeps `view` until its call is queued, so
    /// that a leaving host can wait for it.
    pub(super) fn locate(self: &Arc<Self>, name: &str, view: &View) -> Option<Location> {
        let mut route = self.routes.get_mut(name);
        let cached = match route.as_deref_mut() {
            Some(Route::Resolving(_)) => return None,
            Some(Route::At { node, checked }) => {
                if checked.elapsed() > REFRESH {
                    *checked = time::now();
                    task::spawn_on(
                        self.router.system().runtime(),
                        Arc::clone(self).refresh(name.to_owned()),
                    );
                }
                Some(*node)
            }
            None => None,
        };
        drop(route);
        self.usable(name, cached, view)
    }

    pub(in crate::grain) fn remote_host(self: &Arc<Self>, path: &str) -> Option<NodeId> {
        match self.locate(root(path), &self.coordinator().view())? {
            Location::At(node) => Some(node),
            Location::Here(_) => None,
        }
    }

    fn usable(&self, name: &str, host: Option<NodeId>, view: &View) -> Option<Location> {
        if let Some(hosted) = self
            .hosted
            .get(name)
            .filter(|hosted| hosted.grant.lease.is_valid())
        {
            return Some(Location::Here(Arc::clone(&hosted)));
        }
        host.filter(|host| {
            *host != self.coordinator().me && view.layout.hosts_of(NAMED).any(|node| node == *host)
        })
        .map(Location::At)
    }

    async fn refresh(self: Arc<Self>, name: String) {
        if let Ok(host) = self.coordinator().cluster.control().locate(&name).await {
            self.routes.remove_if(
                &name,
                |_, route| matches!(route, Route::At { node, .. } if Some(*node) != host.flatten()),
            );
        }
    }

    /// Returns the call if a local mailbox reported backpressure.
    pub(in crate::grain) fn call(
        self: &Arc<Self>,
        key: &[u8],
        call: InboundCall,
    ) -> Option<InboundCall> {
        let path = String::from_utf8_lossy(key);
        let view = self.coordinator().view();
        // A call that was forwarded to the wrong node shows that cached routes are out of date.
        let location = self
            .locate(root(&path), &view)
            .filter(|location| call.hops == 0 || matches!(location, Location::Here(_)));
        let (fault, call) = match &location {
            Some(location) => self.deliver(location, &path, call).err()?,
            None => (SendFault::MailboxFull, self.hold(&path, call).err()?),
        };
        if fault == SendFault::Backpressure && matches!(location, Some(Location::Here(_))) {
            return Some(call);
        }
        self.refuse(&path, fault, call);
        None
    }

    fn deliver(
        &self,
        location: &Location,
        path: &str,
        call: InboundCall,
    ) -> Result<(), (SendFault, InboundCall)> {
        let hosted = match location {
            Location::At(node) => return self.router.forward(*node, NAMED, path.as_bytes(), call),
            Location::Here(hosted) => hosted,
        };
        let Some(actor) = hosted.find(self.router.system(), path) else {
            return Err((SendFault::NoSuchActor, call));
        };
        if let Some(how) = requested_stop(&call) {
            if actor.remote_name().is_some() {
                actor.stop(how);
            }
        } else if call.is_operation() {
            let mut names = actor
                .remote_protocols()
                .into_iter()
                .map(|protocol| protocol.name)
                .chain(actor.remote_name());
            if call.method == LOCATE && !names.any(|name| name.as_bytes() == call.body) {
                return Err((SendFault::NoSuchActor, call));
            }
            let relocated = hosted.is_relocation.then(|| hosted.actor.uid());
            call.operate(self.router.remote(), Ok(actor), relocated);
        } else {
            let describe = |caller, method| actor.describe_call(caller, method);
            let remote = self.router.remote();
            if remote
                .is_some_and(|remote| !remote.permits(&call, actor.private_methods(), describe))
            {
                return Err((SendFault::Unauthorized, call));
            }
            return actor.deliver_inbound(call);
        }
        Ok(())
    }

    fn refuse(&self, path: &str, fault: SendFault, call: InboundCall) {
        refuse_call(self.router.system(), call, fault, |method| {
            let method = self.kinds.method_name(method).unwrap_or("<remote>");
            (ActorPath::new(ActorPath::resolve(path)), method)
        });
    }

    pub(super) fn is_holding_too_many(&self, name: &str) -> bool {
        matches!(self.routes.get(name).as_deref(), Some(Route::Resolving(held)) if held.len() >= limits::GRAIN_WAITING)
    }

    fn hold(self: &Arc<Self>, path: &str, mut call: InboundCall) -> Result<(), InboundCall> {
        let name = root(path);
        if !self.routes.contains_key(name) && self.routes.len() >= 2 * limits::CONTROL_ENTRIES {
            self.routes
                .retain(|_, route| matches!(route, Route::Resolving(_)));
            if self.routes.len() >= limits::CONTROL_ENTRIES {
                return Err(call);
            }
        }
        call.when_full = WhenFull::Accept;
        let mut route = self.routes.entry(name.to_owned()).or_insert(Route::At {
            node: self.coordinator().me,
            checked: time::now(),
        });
        match &mut *route {
            Route::Resolving(held) if held.len() >= limits::GRAIN_HANDOFF_WAITING => {
                return Err(call);
            }
            Route::Resolving(held) => held.push_back((path.to_owned(), call)),
            Route::At { .. } => {
                *route = Route::Resolving([(path.to_owned(), call)].into());
                task::spawn_on(
                    self.router.system().runtime(),
                    Arc::clone(self).resolve(name.to_owned()),
                );
            }
        }
        Ok(())
    }

    /// Takes the oldest held call, or sets the route if there is none.
    fn pop(&self, name: &str, node: NodeId) -> Option<(String, InboundCall)> {
        let mut route = self.routes.get_mut(name)?;
        if let Route::Resolving(held) = &mut *route
            && let Some(first) = held.pop_front()
        {
            return Some(first);
        }
        *route = Route::At {
            node,
            checked: time::now(),
        };
        None
    }

    fn with_held<T>(
        &self,
        name: &str,
        work: impl FnOnce(&mut VecDeque<(String, InboundCall)>) -> T,
    ) -> Option<T> {
        match &mut *self.routes.get_mut(name)? {
            Route::Resolving(held) => Some(work(held)),
            Route::At { .. } => None,
        }
    }

    async fn resolve(self: Arc<Self>, name: String) {
        let began = time::now();
        let mut delays = LOOKUP_BACKOFF.delays();
        let me = self.coordinator().me;
        loop {
            // The result applies only to calls that were held before the lookup began.
            let asked_for = self.with_held(&name, |held| held.len()).unwrap_or(0);
            let fault = match self.coordinator().cluster.control().locate(&name).await {
                Ok(Some(Some(host))) if self.forward_held(&name, host) => return,
                Ok(Some(_)) if began.elapsed() < limits::GRAIN_HANDOFF_TIMEOUT => {
                    self.forget_if_stopped(&name).await;
                    time::sleep(delays.advance()).await;
                    continue;
                }
                Ok(Some(_)) => SendFault::GrainMoving,
                Ok(None) => SendFault::NoSuchActor,
                Err(_) => SendFault::NoQuorum,
            };
            for (path, call) in std::iter::from_fn(|| self.pop(&name, me)).take(asked_for) {
                self.refuse(&path, fault.clone(), call);
            }
            if self
                .routes
                .remove_if(
                    &name,
                    |_, route| !matches!(route, Route::Resolving(held) if !held.is_empty()),
                )
                .is_some()
            {
                return;
            }
        }
    }

    /// Lets `stop` remove a name whose actor no node can start.
    async fn forget_if_stopped(&self, name: &str) {
        let is_stop = |held: &mut VecDeque<(String, InboundCall)>| {
            held.front()
                .is_some_and(|(path, call)| path == name && requested_stop(call).is_some())
        };
        if self.with_held(name, is_stop) == Some(true)
            && let Ok(session) = self.coordinator().sessions.get().await
        {
            let _ = session.run(Op::Forget(name.to_owned())).await;
        }
    }

    /// Returns `true` once all held calls are sent.
    fn forward_held(&self, name: &str, host: NodeId) -> bool {
        let view = self.coordinator().view();
        let Some(location) = self.usable(name, Some(host), &view) else {
            return false;
        };
        while let Some((path, call)) = self.pop(name, host) {
            match self.deliver(&location, &path, call) {
                Ok(()) => {}
                Err((SendFault::Backpressure, call)) => {
                    self.with_held(name, |held| held.push_front((path, call)));
                    return false;
                }
                Err((fault, call)) => self.refuse(&path, fault, call),
            }
        }
        true
    }
}
