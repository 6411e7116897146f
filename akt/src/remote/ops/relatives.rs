//! The parent and the children of an actor on any node.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::{Location, OperationError};
use crate::actor::{ActorRef, AnyRef, Protocol, RemoteFacet, WireProtocol};
use crate::remote::authorize::Permissions;
use crate::remote::call::service::Request;
use crate::remote::proto::protocols::Found;
use crate::remote::{NodeId, Remote};
use crate::wire::stable_id;

#[derive(Clone, Copy, Serialize, Deserialize)]
enum Relation {
    Parent,
    Children,
}

impl Relation {
    fn of(self, actor: &AnyRef) -> Result<Vec<AnyRef>, OperationError> {
        match (self, actor.parent()) {
            (Self::Children, _) => Ok(actor.children()),
            // A call straight to an activation would bypass its grain's authorization and admission.
            (Self::Parent, Some(parent)) if parent.base().owner().is_some() => {
                let reason = "the parent is a grain; address it by its key";
                Err(OperationError::Arguments(reason.to_owned()))
            }
            (Self::Parent, parent) => Ok(Vec::from_iter(parent)),
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct ListRelatives {
    pub(super) node: NodeId,
    pub(super) uid: u64,
    relation: Relation,
    protocol: u64,
}

/// The UID and the encoded [`Found`] of each actor.
type Relatives = Result<Vec<(u64, Bytes)>, OperationError>;

impl Request for ListRelatives {
    const NAME: &'static str = "akt.actor.relatives";
    /// The reply gives access to actors without a name, which a lookup cannot find.
    const REQUIRES: Permissions = Permissions::MANAGE;
    type Response = Relatives;

    fn key(&self) -> u64 {
        self.uid
    }
}

impl ListRelatives {
    pub(super) fn serve(&self, remote: &Remote, actor: &AnyRef) -> Relatives {
        let mut relatives = Vec::new();
        for relative in self.relation.of(actor)? {
            let found = remote.core.describe(&relative, self.protocol);
            if let Some(found) = found.filter(|found| stable_id(&found.protocol) == self.protocol) {
                relatives.push((relative.uid(), found.encode().into()));
                remote.core.add_export(relative);
            }
        }
        Ok(relatives)
    }
}

impl Remote {
    /// Returns the live children of type `A` of an actor on any node. Those of a pool are its routees.
    ///
    /// # Errors
    /// Fails if the actor has stopped, its node is unreachable, or permission is denied.
    pub async fn children<A: RemoteFacet + ?Sized>(
        &self,
        actor: &ActorRef<impl Protocol>,
    ) -> Result<Vec<A::Ref>, OperationError> {
        let children = self.relatives(Location::of(actor).await?, Relation::Children);
        Ok(children.await?.into_iter().map(A::reference).collect())
    }

    /// Returns the parent of an actor on any node, or `None` if it has no parent of type `A`.
    ///
    /// # Errors
    /// Fails as [`children`](Self::children) does, and if the parent is a grain.
    pub async fn parent<A: RemoteFacet + ?Sized>(
        &self,
        actor: &ActorRef<impl Protocol>,
    ) -> Result<Option<A::Ref>, OperationError> {
        let parents = self.relatives(Location::of(actor).await?, Relation::Parent);
        Ok(parents.await?.pop().map(A::reference))
    }

    async fn relatives<P: WireProtocol>(
        &self,
        location: Location,
        relation: Relation,
    ) -> Result<Vec<ActorRef<P>>, OperationError> {
        let link = |actor: ActorRef<P>| actor.linked_to(self.request_link());
        let (node, uid) = match location {
            Location::Here(actor) => {
                return Ok(relation
                    .of(&actor)?
                    .iter()
                    .filter_map(AnyRef::facet)
                    .map(link)
                    .collect());
            }
            Location::At(node, uid) => (node, uid),
        };
        let protocol = P::name().id;
        let request = ListRelatives {
            node,
            uid,
            relation,
            protocol,
        };
        let relatives = self.request(node.addr, &request).await??;
        let reference = |(uid, found): (u64, Bytes)| {
            let found = Found::decode(&found).ok_or_else(|| {
                crate::actor::AskFault::Decode("malformed description of an actor".into())
            })?;
            let reference = self.reference(node, uid, found);
            reference
                .map(link)
                .map_err(|error| OperationError::Arguments(error.to_string()))
        };
        relatives.into_iter().map(reference).collect()
    }
}
