//! A node's views of the other datacenters, and the choice of datacenter for a grain call.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use tokio::sync::watch;

use super::{ClientTarget, HeldCalls, Leaving, Members};
use crate::actor::call::request_attempt::RequestLink;
use crate::actor::{ActorPath, ActorRef, SendFault, TypedRef, WireProtocol};
use crate::base::panic::contain;
use crate::grain::spec::kind_of;
use crate::grain::{Grain, GrainExt};
use crate::remote::{NAMED, QUALIFIED, Remote, unqualify};
use crate::system::Queue;
use crate::wire::KindId;

/// Maps the encoded key of a grain to the name of its datacenter.
pub(in crate::grain) type Home = Box<dyn Fn(&[u8]) -> Option<String> + Send + Sync>;

pub(crate) struct Links {
    pub(super) remote: Remote,
    pub(crate) local: Arc<str>,
    /// One for each trusted datacenter.
    pub(crate) others: BTreeMap<Arc<str>, Arc<Members>>,
    pub(super) homes: BTreeMap<KindId, Home>,
    /// Has an entry for each durable kind with a home that this node hosts.
    held: BTreeMap<KindId, Arc<HeldCalls>>,
    /// Set once the start has reached the other datacenters, or has stopped waiting for them.
    #[cfg_attr(
        not(feature = "persistence"),
        allow(dead_code, reason = "only durable grains wait for it")
    )]
    pub(crate) has_tried_contact: watch::Sender<bool>,
    #[cfg(feature = "datacenter")]
    pub(super) samples: super::homes::Samples,
}

pub(in crate::grain) struct Destination<'a> {
    /// `None` for this datacenter.
    pub(in crate::grain) datacenter: Option<String>,
    pub(in crate::grain) kind: KindId,
    pub(in crate::grain) key: &'a [u8],
}

impl Links {
    /// Returns `None` if the node is not in a datacenter. `durable` are the durable kinds that it hosts.
    pub(in crate::grain) fn start(
        remote: &Remote,
        homes: BTreeMap<KindId, Home>,
        durable: impl Iterator<Item = KindId>,
    ) -> Option<Arc<Self>> {
        let boundary = remote.boundary()?;
        let others = boundary.trusted.iter().map(|trust| {
            let members = Members::new(remote, Some(Arc::clone(&trust.datacenter)));
            members.run();
            (Arc::clone(&trust.datacenter), members)
        });
        let held = durable
            .filter(|kind| homes.contains_key(kind))
            .map(|kind| (kind, Arc::new(HeldCalls::new(kind))))
            .collect();
        let links = Arc::new(Self {
            remote: remote.clone(),
            local: Arc::clone(&boundary.local),
            others: others.collect(),
            homes,
            held,
            has_tried_contact: watch::Sender::new(false),
            #[cfg(feature = "datacenter")]
            samples: super::homes::Samples::default(),
        });
        let weak = Arc::downgrade(&links);
        remote.handle(move |node, Leaving| {
            let members = weak.upgrade().and_then(|links| links.of_peer(node.addr));
            async move {
                if let Some(members) = members {
                    members.divert_from(node).await;
                }
            }
        });
        let draining = Arc::downgrade(&links);
        remote.system().drain_on_shutdown(move || {
            let mut queues = Vec::new();
            if let Some(links) = draining.upgrade() {
                for held in links.held.values() {
                    queues.push(Queue::Other(Arc::<HeldCalls>::clone(held)));
                }
            }
            queues
        });
        Some(links)
    }

    /// Returns the members of the datacenter that a foreign peer belongs to.
    pub(super) fn of_peer(&self, addr: SocketAddr) -> Option<Arc<Members>> {
        self.others.get(&self.remote.datacenter_of(addr)?).cloned()
    }

    /// Returns the members of another datacenter. One that is not trusted never has any.
    pub(crate) fn members(&self, datacenter: &str) -> Arc<Members> {
        let known = self.others.get(datacenter).cloned();
        known.unwrap_or_else(|| Members::new(&self.remote, Some(datacenter.into())))
    }

    pub(in crate::grain) fn held_calls(&self, kind: KindId) -> Option<&Arc<HeldCalls>> {
        self.held.get(&kind)
    }

    /// Waits until the calls that are held now were sent or refused.
    pub(in crate::grain) async fn flush_held(&self) {
        for held in self.held.values() {
            held.flush().await;
        }
    }

    /// Returns the home of a grain if its kind has one and it is another datacenter.
    pub(in crate::grain) fn foreign_home(&self, kind: KindId, key: &[u8]) -> Option<String> {
        self.home(kind, key).filter(|name| **name != *self.local)
    }

    /// Returns `false` also for a key that this release cannot decode, whose grain cannot run here.
    #[cfg(feature = "persistence")]
    pub(in crate::grain) fn is_local(&self, kind: KindId, key: &[u8]) -> bool {
        !self.homes.contains_key(&kind) || self.home(kind, key).is_some_and(|it| *it == *self.local)
    }

    pub(super) fn home(&self, kind: KindId, key: &[u8]) -> Option<String> {
        let home = self.homes.get(&kind)?;
        // After a panic, no datacenter may activate the grain.
        let mut name = Some(String::new());
        contain(|| name = home(key));
        name
    }

    /// Returns where a serialized call must go.
    pub(in crate::grain) fn destination<'a>(&self, kind: KindId, key: &'a [u8]) -> Destination<'a> {
        let qualified = (kind == QUALIFIED).then(|| unqualify(key)).flatten();
        let (named, kind, key) = qualified.unwrap_or((&self.local, kind, key));
        let datacenter = if self.homes.contains_key(&kind) {
            self.foreign_home(kind, key)
        } else {
            (*named != *self.local).then(|| named.to_owned())
        };
        Destination {
            datacenter,
            kind,
            key,
        }
    }

    /// Returns a reference to a grain in `datacenter`, or in its home if its kind has one.
    pub(crate) fn grain<G: Grain>(&self, datacenter: &str, key: G::Key) -> G::Ref {
        if *datacenter == *self.local || self.homes.contains_key(&kind_of::<G>().kind_id()) {
            return self.remote.system().grain::<G>(key);
        }
        let members = self.members(datacenter);
        TypedRef::from_actor_ref(ClientTarget::grain::<G>(
            members,
            None,
            key,
            RequestLink::current(),
        ))
    }

    /// Returns a reference to a cluster-wide name in another datacenter.
    pub(crate) fn named<P: WireProtocol + Send>(
        &self,
        datacenter: &str,
        path: &str,
    ) -> ActorRef<P> {
        let path = path.strip_prefix("/user/").unwrap_or(path);
        ActorRef::from_target(Arc::new(ClientTarget {
            members: self.members(datacenter),
            held: None,
            kind: NAMED,
            key: Ok(path.into()),
            path: ActorPath::new(ActorPath::resolve(path)),
            is_durable: false,
            request: RequestLink::current(),
        }))
    }

    pub(crate) fn set_stale(&self, is_stale: bool) {
        for members in self.others.values() {
            members.is_stale.store(is_stale, Ordering::Relaxed);
        }
    }
}

impl Members {
    pub(crate) fn set_contacts(&self, contacts: &[String]) {
        if *self.contacts.borrow() != contacts {
            self.contacts.send_replace(contacts.to_vec());
        }
    }

    /// Returns why no member can be called, or `None` if one can.
    pub(crate) fn problem(&self) -> Option<String> {
        let fault = self.usable().err()?;
        let cause = self.failure.lock().clone();
        let cause = cause.filter(|_| fault != SendFault::DatacenterTableStale);
        Some(cause.unwrap_or_else(|| fault.to_string()))
    }
}
