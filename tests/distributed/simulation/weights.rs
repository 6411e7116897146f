//! Placement by weight and by group.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::rc::Rc;

use akt::grain::{GrainKind, GrainsError};
use akt::node::NodeError;
use akt::prelude::*;
use akt::testkit::sim::Simulation;
use futures_util::future::join_all;

use crate::simulation::control::Counter;
use crate::simulation::{SECOND, seed};

#[grain(key = (String, u64), factory)]
struct Invoice {
    node: u64,
    calls: u64,
}

#[handlers]
impl Invoice {
    /// Returns the node, and the number of calls so far.
    #[handler]
    pub fn visit(&mut self) -> (u64, u64) {
        self.calls += 1;
        (self.node, self.calls)
    }
}

#[grain(key = String)]
#[derive(Default)]
struct Tenant;

#[handlers]
impl Tenant {}

fn invoices(node: usize) -> GrainKind<Invoice> {
    let node = node as u64;
    GrainKind::new(move |_| Invoice { node, calls: 0 }).migrate(|invoice| &mut invoice.calls)
}

/// Calls 40 invoices of a tenant, each for the `calls`th time, and returns their nodes.
fn visit(sim: &mut Simulation, from: usize, tenant: &str, calls: u64) -> BTreeSet<usize> {
    let tenant = tenant.to_owned();
    let replies = sim.run_on(from, move |node| {
        let invoice = |number| node.grain::<Invoice>((tenant.clone(), number));
        join_all((0..40).map(|number| invoice(number).visit().into_future()))
    });
    let replies = replies.into_iter().map(Result::unwrap);
    let checked = replies.inspect(|reply| assert_eq!(reply.1, calls));
    checked.map(|reply| reply.0 as usize).collect()
}

#[test]
fn weights_divide_available_and_strict_grains() {
    let mut sim = Simulation::new(seed(), 3, |node, builder| {
        let hosting = builder.grain_kind(invoices(node)).grain::<Counter>();
        hosting.weight([1, 1, 6][node])
    });
    sim.start_all();
    sim.run_for(SECOND);
    let grains = [0, 1].map(|node| sim.node(node).unwrap().grains().clone());
    let mut heavy = [0; 2];
    for key in 0..2000 {
        let [one, other] = grains.each_ref().map(|grains| {
            let invoice = grains.explain::<Invoice>(&("a".to_owned(), key));
            [invoice, grains.explain::<Counter>(&key)].map(|found| found.unwrap().owner.unwrap())
        });
        assert_eq!(one, other);
        for (count, owner) in heavy.iter_mut().zip(one) {
            *count += usize::from(owner.addr == sim.addr(2));
        }
    }
    assert!(
        heavy.iter().all(|count| count.abs_diff(1500) < 150),
        "{heavy:?}"
    );
    visit(&mut sim, 0, "a", 1);
    for key in 0..10 {
        assert_eq!(crate::simulation::control::read(&mut sim, 0, key).0, 0);
    }
    sim.shutdown(2);
    sim.run_for(10 * SECOND);
    assert_eq!(visit(&mut sim, 1, "a", 2), [0, 1].into());
}

#[test]
fn groups_apply_once_all_hosts_have_them() {
    let is_grouped = Rc::new(Cell::new(false));
    let setting = Rc::clone(&is_grouped);
    let mut sim = Simulation::new(seed(), 4, move |node, builder| {
        let tenants = GrainKind::<Tenant>::default().group_by_first_field();
        match (node, setting.get()) {
            (3, _) => builder,
            (_, false) => builder.grain_kind(invoices(node)),
            (_, true) => builder
                .grain_kind(invoices(node).group_by_first_field())
                .grain_kind(tenants),
        }
    });
    sim.start_all();
    is_grouped.set(true);
    let tenants: Vec<_> = (0..16).map(|tenant| format!("t{tenant}")).collect();
    // The counts show that no grain is activated twice or loses its state on the way.
    for node in 0..3 {
        for tenant in &tenants {
            assert!(visit(&mut sim, 3, tenant, node as u64 + 1).len() > 1);
        }
        sim.shutdown(node);
        sim.run_for(2 * SECOND);
        sim.start_all();
    }
    sim.run_for(SECOND);
    let frontend = sim.node(3).unwrap();
    let mut used = BTreeSet::new();
    for tenant in &tenants {
        let found = frontend.grains().explain::<Tenant>(tenant).unwrap();
        assert!(found.is_grouped);
        let owner = sim.index(found.owner.unwrap().addr);
        assert_eq!(visit(&mut sim, 3, tenant, 4), [owner].into());
        used.insert(owner);
    }
    assert!(used.len() > 1);
}

#[tokio::test]
async fn invalid_weights_and_groups_are_refused() {
    let builder = || {
        akt::Node::builder("n")
            .read_env(false)
            .handle_signals(false)
    };
    for weight in [0, 10_001] {
        let started = builder().weight(weight).start().await;
        assert!(matches!(
            started,
            Err(NodeError::Grains(GrainsError::InvalidWeight { .. }))
        ));
    }
    let singleton = || GrainKind::<Tenant>::default().singleton("a".into());
    for kind in [singleton(), GrainKind::default().stateless(2)] {
        let started = builder()
            .grain_kind(kind.group_by_first_field())
            .start()
            .await;
        assert!(matches!(
            started,
            Err(NodeError::Grains(GrainsError::InvalidKind { .. }))
        ));
    }
}
