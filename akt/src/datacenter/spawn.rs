//! Spawning an actor in a datacenter that is selected by its record.

use std::fmt;
use std::sync::Arc;

use futures_core::future::BoxFuture;
use serde::{Deserialize, Serialize};

use crate::actor::call::request_attempt::RequestLink;
use crate::actor::{ActorRef, AskFault, TypedRef};
use crate::datacenter::driver::Driver;
use crate::datacenter::{Record, State};
use crate::grain::named::Order;
use crate::grain::{ClusterSpawn, Placement};
use crate::remote::{NodeId, OperationError, Permissions, Request, Spawnable};

type Placed = Result<Vec<NodeId>, OperationError>;

/// Starts an actor that has a name, or returns the nodes to try for one that has none.
#[derive(Serialize, Deserialize)]
struct Place(Order);

impl Request for Place {
    const NAME: &'static str = "akt.datacenter.place";
    const REQUIRES: Permissions = Permissions::SPAWN;
    type Response = Placed;
}

pub(super) fn serve(driver: &Arc<Driver>) {
    let weak = Arc::downgrade(driver);
    driver.remote.handle(move |_, Place(order)| {
        let driver = weak.upgrade();
        async move {
            if order.has_reserved_name() {
                return Err(OperationError::Unauthorized);
            }
            let placed = driver
                .ok_or(OperationError::NoNode)?
                .place_here(order)
                .await;
            placed.map_err(|error| match error {
                // That variant cannot be serialized.
                OperationError::Failed(fault) => OperationError::Spawn(fault.to_string()),
                error => error,
            })
        }
    });
}

/// Returns `true` if nothing was started, so that another place may be tried.
fn is_declined(placed: &Placed) -> bool {
    match placed {
        Err(OperationError::Failed(fault)) => fault.not_delivered(),
        Err(
            OperationError::NoDatacenter
            | OperationError::NoNode
            | OperationError::Unsupported
            | OperationError::Unauthorized,
        ) => true,
        _ => false,
    }
}

impl Driver {
    async fn place_here(&self, order: Order) -> Placed {
        // The caller's table may be out of date.
        if self.state.get() != State::Active {
            return Err(OperationError::NoDatacenter);
        }
        self.grains.execute(order).await
    }

    async fn place_in(&self, datacenter: &str, order: &Order) -> Placed {
        if *datacenter == *self.links.local {
            return self.place_here(order.clone()).await;
        }
        let mut members = self
            .links
            .members(datacenter)
            .usable()
            .map_err(AskFault::from)?;
        members.sort_by_cached_key(|_| self.remote.system().random());
        let mut placed = Err(OperationError::NoNode);
        for addr in members {
            match self.remote.request(addr, &Place(order.clone())).await {
                Ok(reply) => return reply,
                Err(fault) => placed = Err(fault.into()),
            }
            if !is_declined(&placed) {
                break;
            }
        }
        placed
    }

    /// Tries the local datacenter first, and then the others by name.
    fn place<'a>(
        &'a self,
        filter: &'a Filter,
        order: Order,
    ) -> BoxFuture<'a, Result<(String, Vec<NodeId>), OperationError>> {
        Box::pin(async move {
            let mut candidates = self.table().datacenters;
            candidates.retain(|info| info.is_trusted && filter.matches(&info.record));
            candidates.sort_by_key(|info| !info.is_local);
            let mut failure = OperationError::NoDatacenter;
            for candidate in candidates {
                let placed = self.place_in(&candidate.record.name, &order).await;
                if !is_declined(&placed) {
                    return placed.map(|nodes| (candidate.record.name, nodes));
                }
                failure = placed.err().unwrap_or(failure);
            }
            Err(failure)
        })
    }
}

#[derive(Debug, Default)]
struct Filter {
    name: Option<String>,
    region: Option<String>,
    zone: Option<String>,
    labels: Vec<(String, String)>,
}

impl Filter {
    fn matches(&self, record: &Record) -> bool {
        record.state == State::Active
            && self.name.as_ref().is_none_or(|name| *name == record.name)
            && (self.region.is_none() || self.region == record.region)
            && (self.zone.is_none() || self.zone == record.zone)
            && self
                .labels
                .iter()
                .all(|(key, value)| record.labels.get(key) == Some(value))
    }
}

/// A spawn in some datacenter. Await it to get the reference once the start hook has run.
///
/// The active datacenters that match are tried in turn: the local one first, and then the others by
/// name. The next is tried only if the actor was certainly not started. Within a datacenter, the
/// options are those of [`ClusterSpawn`].
#[must_use = "a spawn does nothing until it is awaited"]
pub struct DatacenterSpawn<A: Spawnable> {
    driver: Arc<Driver>,
    filter: Filter,
    spawn: ClusterSpawn<A>,
    request: RequestLink,
}

impl<A: Spawnable> DatacenterSpawn<A> {
    pub(super) fn new(driver: Arc<Driver>, args: A::Args, request: &RequestLink) -> Self {
        Self {
            spawn: driver.grains.spawn(args),
            filter: Filter::default(),
            request: request.for_reference(),
            driver,
        }
    }

    /// Requires the datacenter with this name.
    pub fn datacenter(mut self, name: impl Into<String>) -> Self {
        self.filter.name = Some(name.into());
        self
    }

    /// Requires a datacenter in this region.
    pub fn region(mut self, region: impl Into<String>) -> Self {
        self.filter.region = Some(region.into());
        self
    }

    /// Requires a datacenter in this zone.
    pub fn zone(mut self, zone: impl Into<String>) -> Self {
        self.filter.zone = Some(zone.into());
        self
    }

    /// Requires a datacenter with this label, in addition to any earlier ones.
    pub fn label(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        self.filter.labels.push((key.into(), value.into()));
        self
    }

    /// Gives the actor a name that is unique in its datacenter. See [`ClusterSpawn::name`].
    pub fn name(mut self, name: impl Into<String>) -> Self {
        self.spawn = self.spawn.name(name);
        self
    }

    /// Sets the [placement strategy](ClusterSpawn::placement). In another datacenter, `Local` means
    /// any member.
    pub fn placement(mut self, placement: Placement) -> Self {
        self.spawn = self.spawn.placement(placement);
        self
    }

    /// Places the actor only on members with this [role](ClusterSpawn::role).
    pub fn role(mut self, role: impl Into<String>) -> Self {
        self.spawn = self.spawn.role(role);
        self
    }

    /// Makes the actor [relocatable](ClusterSpawn::relocatable) within its datacenter.
    pub fn relocatable(mut self) -> Self {
        self.spawn = self.spawn.relocatable();
        self
    }
}

impl<A: Spawnable> IntoFuture for DatacenterSpawn<A> {
    type Output = Result<A::Ref, OperationError>;
    type IntoFuture = BoxFuture<'static, Self::Output>;

    fn into_future(self) -> Self::IntoFuture {
        let Self {
            driver,
            filter,
            spawn,
            request,
        } = self;
        Box::pin(async move {
            let order = spawn.order()?;
            let name = order.name.clone();
            let (datacenter, nodes) = driver.place(&filter, order).await?;
            let actor: ActorRef<A::Protocol> = match name {
                Some(name) if datacenter != *driver.links.local => {
                    driver.links.named(&datacenter, &name)
                }
                _ => spawn.finish(&nodes).await?.as_actor_ref().clone(),
            };
            Ok(A::Ref::from_actor_ref(actor.linked_to(request)))
        })
    }
}

impl<A: Spawnable> fmt::Debug for DatacenterSpawn<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("DatacenterSpawn")
            .field("filter", &self.filter)
            .field("spawn", &self.spawn)
            .finish_non_exhaustive()
    }
}
