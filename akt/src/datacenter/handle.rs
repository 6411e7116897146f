//! [`Datacenters`] and [`Datacenter`]: grains, lookups and placement across clusters.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use futures_core::future::BoxFuture;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;

use crate::actor::call::request_attempt::RequestLink;
use crate::actor::{ActorRef, AskFault, RemoteFacet, SendFault, TypedRef};
use crate::base::join::join_all;
use crate::base::{limits, time};
use crate::datacenter::driver::{Driver, POLL_INTERVAL};
use crate::datacenter::{DatacenterConfig, DatacenterSpawn, State, Table};
use crate::grain::named::check;
use crate::grain::{Grain, Grains};
use crate::remote::{LookupError, OperationError, RefusalReason, Spawnable};
use crate::system::ActorSystem;

/// A node's access to all datacenters. Clones are cheap, and dropping them stops nothing.
#[derive(Clone)]
pub struct Datacenters {
    driver: Arc<Driver>,
    request: RequestLink,
}

/// One datacenter, which may be the local one. Returned by [`Datacenters::get`].
#[derive(Clone)]
pub struct Datacenter {
    driver: Arc<Driver>,
    name: Arc<str>,
    request: RequestLink,
}

impl Datacenters {
    pub(crate) fn start(
        config: DatacenterConfig,
        grains: &Grains,
    ) -> BoxFuture<'_, Result<Self, String>> {
        Box::pin(async {
            Ok(Self {
                driver: Driver::start(config, grains).await?,
                request: RequestLink::default(),
            })
        })
    }

    /// Returns the datacenters of the node that runs `system`, for example in a handler.
    pub fn of(system: &ActorSystem) -> Option<Self> {
        Driver::of(system).map(|driver| Self {
            driver,
            request: system.request_link(),
        })
    }

    /// Returns the datacenter with this name. This does no I/O. If the name is unknown or not
    /// trusted, calls fail with [`SendFault::DatacenterUnreachable`].
    #[must_use]
    pub fn get(&self, name: &str) -> Datacenter {
        Datacenter {
            driver: Arc::clone(&self.driver),
            name: name.into(),
            request: self.request.for_reference(),
        }
    }

    /// Returns this node's datacenter.
    #[must_use]
    pub fn local(&self) -> Datacenter {
        self.get(&self.driver.links.local)
    }

    /// Returns this node's table of datacenters, without I/O.
    #[must_use]
    pub fn table(&self) -> Table {
        self.driver.table()
    }

    /// Sets the state of the local datacenter on all of its members. It lasts until the whole
    /// cluster restarts. Other datacenters see it after their next refresh.
    ///
    /// # Errors
    /// Fails if a member did not confirm. The state is still set, and reaches that member later.
    pub async fn set_state(&self, state: State) -> Result<(), OperationError> {
        let result = self.driver.state.set(state).await;
        self.driver.refresh_now.notify_one();
        result
    }

    /// Spawns an actor in an active datacenter that matches the options of the returned builder.
    pub fn spawn<A: Spawnable>(&self, args: A::Args) -> DatacenterSpawn<A> {
        DatacenterSpawn::new(Arc::clone(&self.driver), args, &self.request)
    }

    /// Looks up a cluster-wide name in the local datacenter, and then in all trusted ones. If
    /// several of those have it, the first by name wins.
    ///
    /// # Errors
    /// Returns [`OperationError::NoSuchActor`] only if every datacenter has replied.
    pub async fn lookup<A: RemoteFacet<Protocol: Send> + ?Sized>(
        &self,
        path: &str,
    ) -> Result<A::Ref, OperationError> {
        let mut failure = match self.local().lookup::<A>(path).await {
            Ok(actor) => return Ok(actor),
            Err(error) => error,
        };
        let mut lookups = Vec::new();
        for name in self.driver.links.others.keys() {
            lookups.push(async move { self.get(name).lookup::<A>(path).await });
        }
        for result in join_all(lookups).await {
            match result {
                Ok(actor) => return Ok(actor),
                Err(OperationError::NoSuchActor) => {}
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }
}

impl Datacenter {
    /// Returns the name.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    fn is_local(&self) -> bool {
        self.name == self.driver.links.local
    }

    fn members(&self) -> Result<Vec<SocketAddr>, SendFault> {
        if !self.is_local() {
            return self.driver.links.members(&self.name).usable();
        }
        let members = self.driver.grains.cluster().members();
        Ok(members.iter().map(|member| member.node.addr).collect())
    }

    /// Waits until this node can call the datacenter, and briefly for its record. Calls and spawns
    /// do not wait for that.
    ///
    /// # Errors
    /// Returns the error that a call would get, if `timeout` elapses first.
    pub async fn connected(&self, timeout: Duration) -> Result<(), SendFault> {
        let connected = async {
            while self.members().is_err() {
                time::sleep(POLL_INTERVAL).await;
            }
            // If the datacenter made contact first, placement still lacks its record.
            time::within(
                limits::DATACENTER_TIMEOUT,
                self.driver.read_record(&self.name),
            )
            .await;
        };
        match time::within(timeout, connected).await {
            Some(()) => Ok(()),
            None => self.members().map(drop),
        }
    }

    /// Returns a reference to a grain in this datacenter. A kind that has a
    /// [home](crate::grain::GrainKind::home) is always called there instead.
    pub fn grain<G: Grain>(&self, key: G::Key) -> G::Ref {
        let grain = self.driver.links.grain::<G>(&self.name, key);
        let actor = grain.as_actor_ref().clone();
        TypedRef::from_actor_ref(actor.linked_to(self.request.for_reference()))
    }

    /// Spawns an actor in this datacenter, if it is active.
    pub fn spawn<A: Spawnable>(&self, args: A::Args) -> DatacenterSpawn<A> {
        DatacenterSpawn::new(Arc::clone(&self.driver), args, &self.request).datacenter(&*self.name)
    }

    /// Looks up an actor by its cluster-wide name. The reference follows the actor when it moves.
    ///
    /// # Errors
    /// Returns [`OperationError::NoSuchActor`] if there is no such actor of this type.
    pub async fn lookup<A: RemoteFacet<Protocol: Send> + ?Sized>(
        &self,
        path: &str,
    ) -> Result<A::Ref, OperationError> {
        if self.is_local() {
            let grains = self.driver.grains.linked_to(self.request.clone());
            return grains.lookup::<A>(path).await;
        }
        let actor: ActorRef<A::Protocol> = self.driver.links.named(&self.name, path);
        if check(&actor).await? {
            Ok(A::reference(actor.linked_to(self.request.for_reference())))
        } else {
            Err(OperationError::NoSuchActor)
        }
    }

    /// Looks up an actor by the name or path that it has on its own node. All reachable members are
    /// asked, and the first that has it wins.
    ///
    /// # Errors
    /// Returns [`OperationError::NoSuchActor`] if none has such an actor of this type.
    pub async fn lookup_on_members<A: RemoteFacet + ?Sized>(
        &self,
        name: &str,
    ) -> Result<A::Ref, OperationError> {
        let remote = &self.driver.remote;
        let mut lookups = FuturesUnordered::new();
        for addr in self.members().map_err(AskFault::from)? {
            if addr != remote.local_addr() {
                lookups.push(remote.lookup_for::<A>(self.request.for_reference(), addr, name));
            } else if let Some(actor) = remote
                .system()
                .find_unlinked(name)
                .and_then(|actor| actor.facet::<A::Protocol>())
            {
                return Ok(A::reference(actor.linked_to(self.request.for_reference())));
            }
        }
        let mut failure = OperationError::NoSuchActor;
        while let Some(result) = lookups.next().await {
            match result {
                Ok(actor) => return Ok(actor),
                Err(
                    LookupError::NoSuchActor { .. }
                    | LookupError::NotRemote { .. }
                    | LookupError::WrongProtocol { .. },
                ) => {}
                Err(LookupError::Refused {
                    reason: RefusalReason::Unauthorized,
                    ..
                }) => failure = OperationError::Unauthorized,
                Err(LookupError::Unreachable { why, .. }) => {
                    failure = AskFault::Unreachable(why).into()
                }
                Err(error) => failure = AskFault::Refused(error.to_string().into()).into(),
            }
        }
        Err(failure)
    }
}

impl fmt::Debug for Datacenters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Datacenters({})", self.driver.links.local)
    }
}

impl fmt::Debug for Datacenter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Datacenter({})", self.name)
    }
}
