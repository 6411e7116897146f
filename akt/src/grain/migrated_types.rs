//! Refuses the start of a node that could not read the [migrated](super::GrainKind::migrate) fields of the running
//! nodes' grains.
//!
//! Those fields are in no store, so the running nodes describe their types. Each also remembers the types of the
//! nodes that it has started beside. Types that have run in the cluster pass, which allows a restart and a rollback.

use std::time::Duration;

use super::proto::{MigratedKind, Request, Response};
use super::{GrainsBuilder, GrainsError};
use crate::base::join::join_all;
use crate::base::time;
use crate::cluster::Cluster;
use crate::remote::NodeId;
use crate::wire::TypeShape;

/// How long a start waits for a member. One that does not reply may have crashed, and is skipped.
const REPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// How many earlier releases of a kind a node remembers. An older one is checked like a new one.
const EARLIER_RELEASES: usize = 8;

impl GrainsBuilder {
    pub(crate) async fn check_migrated_types(mut self) -> Result<Self, GrainsError> {
        let mut own = Vec::new();
        for kind in &self.kinds {
            if let Some(migration) = &kind.migration {
                let types = MigratedKind {
                    kind: kind.name().kind_id(),
                    fields: migration.types().map(TypeShape::of).collect(),
                    earlier: Vec::new(),
                };
                own.push((kind.name().text, types));
            }
        }
        if own.is_empty() {
            return Ok(self);
        }

        let running = ask_members(&self.cluster).await;
        for (name, mut types) in own {
            let kind = types.kind;
            let hosts: Vec<_> = running.iter().filter(|(_, it)| it.kind == kind).collect();
            let current = hosts.iter().map(|(_, host)| &host.fields);
            let earlier = hosts.iter().flat_map(|(_, host)| &host.earlier);
            let mut has_run = false;
            for fields in current.chain(earlier) {
                if *fields == types.fields {
                    has_run = true;
                } else if types.earlier.len() < EARLIER_RELEASES && !types.earlier.contains(fields)
                {
                    types.earlier.push(fields.clone());
                }
            }

            if !has_run && !self.accepted.contains(name) {
                for (node, host) in hosts {
                    let mut pairs = types.fields.iter().zip(&host.fields);
                    if let Some(problem) = pairs.find_map(|(own, sent)| own.problem_reading(sent)) {
                        return Err(GrainsError::MigratedType {
                            name,
                            host: node.addr,
                            problem,
                        });
                    }
                }
            }
            self.hosting.migrated.push(types);
        }
        Ok(self)
    }
}

async fn ask_members(cluster: &Cluster) -> Vec<(NodeId, MigratedKind)> {
    let Some(remote) = cluster.remote() else {
        return Vec::new();
    };
    let ask = |node: NodeId| {
        let reply = remote.grain_control(node, None, &Request::MigratedTypes.encode());
        async move {
            let reply = time::within(REPLY_TIMEOUT, reply).await?.ok()?;
            match Response::decode(&reply)? {
                Response::MigratedTypes(kinds) => Some((node, kinds)),
                _ => None,
            }
        }
    };
    let mut others: Vec<_> = cluster.members().iter().map(|it| it.node).collect();
    others.retain(|node| *node != cluster.local_node());

    let mut running = Vec::new();
    for (node, kinds) in join_all(others.into_iter().map(ask))
        .await
        .into_iter()
        .flatten()
    {
        running.extend(kinds.into_iter().map(|kind| (node, kind)));
    }
    running
}
