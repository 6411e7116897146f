//! Compares the catalog's indexes with its model.

use std::fmt::Debug;

use akt::Node;
use akt::grain::index::{IndexError, IndexReader};
use akt::persistence::OrderedKey;

use crate::app::supplier::{second, with_supplier};
use crate::app::{Release, Stall};
use crate::catalog_model::{
    CATEGORIES, Change, IndexName, Model, NAMES, Row, SELLERS, Seller, SellerKind,
};
use crate::coverage::Rare;
use crate::plan::{Feature, OpId};
use crate::user::{Checked, User, ensure};
use crate::world::{Mark, World};

/// Small enough that most queries need a cursor.
const PAGE: usize = 2;

/// The indexes of one kind.
#[derive(Debug, Default)]
struct Listing {
    complete: Vec<IndexName>,
    rows: Vec<Row>,
    unordered: Vec<IndexName>,
}

impl Listing {
    /// Adds the rows of an index whose possible `values` are given in ascending order.
    async fn add<V>(
        &mut self,
        user: &User,
        index: IndexName,
        reader: IndexReader<u64, V>,
        values: &[V],
    ) -> Result<(), IndexError>
    where
        V: OrderedKey + Ord + Clone + Debug + Send + Sync + 'static,
    {
        // An encrypted store supports only equality.
        let is_by_value = user.world.has(Feature::Encryption);
        let is_reversed = !is_by_value && user.op.is_multiple_of(2);
        let queries = if is_by_value {
            values
                .iter()
                .map(|value| reader.equal::<V>(value))
                .collect()
        } else if is_reversed {
            vec![reader.all().rev()]
        } else {
            let middle = &values[1];
            vec![
                reader.range(..middle.clone()),
                reader.range(middle.clone()..),
            ]
        };
        let mut entries = Vec::new();
        for mut query in queries {
            loop {
                let page = query.page(PAGE).await?;
                entries.extend(page.entries);
                let Some(cursor) = page.next else { break };
                query = query.after(cursor);
            }
        }
        if is_reversed {
            entries.reverse();
        }
        if !entries.is_sorted_by(|a, b| a.value <= b.value) {
            self.unordered.push(index);
        }
        self.complete.push(index);
        self.rows.extend(
            entries
                .iter()
                .map(|entry| index.row(entry.key, &entry.value)),
        );
        Ok(())
    }

    async fn read(user: &User, kind: SellerKind) -> Result<Self, IndexError> {
        let node = &user.node;
        let names = NAMES.map(str::to_owned);
        let mut listing = Self::default();
        if kind == SellerKind::Stall {
            let categories = Vec::from_iter(0..CATEGORIES);
            let offers =
                Vec::from_iter((0..CATEGORIES).flat_map(|one| [(one, false), (one, true)]));
            let by_name = node.index(Stall::by_name());
            listing.add(user, IndexName::Name, by_name, &names).await?;
            let by_category = node.index(Stall::by_category());
            listing
                .add(user, IndexName::Category, by_category, &categories)
                .await?;
            let by_offer = node.index(Stall::by_offer());
            listing
                .add(user, IndexName::Offer, by_offer, &offers)
                .await?;
            return Ok(listing);
        }
        let by_name = with_supplier!(node, |Supplier| node.index(Supplier::by_name()));
        listing.add(user, IndexName::Name, by_name, &names).await?;
        if Release::of(node.system()) != Release::First {
            let by_parity = node.index(second::Supplier::by_parity());
            match listing
                .add(user, IndexName::Parity, by_parity, &[0, 1])
                .await
            {
                Ok(()) => user.world.reach(Rare::AddedIndex),
                // Only the auditor waits for the build.
                Err(IndexError::Incomplete { .. } | IndexError::NotHosted { .. })
                    if user.op != OpId::MAX =>
                {
                    user.world.reach(Rare::IncompleteIndex);
                }
                Err(error) => return Err(error),
            }
        }
        Ok(listing)
    }

    fn compare(&self, seller: Seller, changes: &[Change]) -> Checked {
        let model = Model::replay(changes);
        let expected: Vec<_> = self
            .complete
            .iter()
            .filter_map(|index| model.row(*index, seller.key))
            .collect();
        let mut found = self.rows.clone();
        found.retain(|row| row.key == seller.key);
        let detail = format!("{seller:?} has {found:?} instead of {expected:?}");
        ensure(found == expected, "an index equals its model", detail)
    }
}

async fn list(user: &User, kind: SellerKind) -> Checked<Listing> {
    let listing = user.ask(|| Listing::read(user, kind)).await?;
    ensure(listing.unordered.is_empty(), "a query is ordered", &listing)?;
    Ok(listing)
}

/// Returns a seller's committed changes. A stall also compares its collections with them.
pub async fn current_changes(user: &User, seller: Seller) -> Checked<Vec<Change>> {
    let node = &user.node;
    // A new idempotency key fences the read.
    let key = || {
        let mut facts = user.world.facts();
        facts.fenced_reads += 1;
        format!("read {}", facts.fenced_reads)
    };
    if seller.kind == SellerKind::Stall {
        let stall = node.grain::<Stall>(seller.key);
        return user.ask(|| stall.changes().idempotency_key(key())).await;
    }
    with_supplier!(node, |Supplier| {
        let supplier = node.grain::<Supplier>(seller.key);
        user.ask(|| supplier.changes().idempotency_key(key())).await
    })
}

/// Checks that queries see the `changes` that a seller has just acknowledged, unless it has changed again.
pub async fn check_visible(user: &User, seller: Seller, changes: &[Change]) -> Checked {
    let compared = list(user, seller.kind).await?.compare(seller, changes);
    // A seller can return to an earlier list if it is deleted again, or if a delayed attempt
    // arrives after its idempotency key was deleted.
    let may_recur = seller.may_be_deleted(&user.world)
        && (changes.is_empty() || !user.world.is_healthy_since(user.began));
    if compared.is_ok() || may_recur || current_changes(user, seller).await? != changes {
        return Ok(());
    }
    compared
}

fn check_verdicts(world: &World, seller: Seller, changes: &[Change]) -> Checked {
    let verdicts = world.facts().verdicts.clone();
    for verdict in verdicts.iter().filter(|one| one.seller == seller) {
        let count = changes.iter().filter(|one| **one == verdict.change).count();
        let is_excused = world.is_marked(Mark::Lost(verdict.change.op))
            || (count == 0 && seller.may_be_deleted(world));
        ensure(
            count == usize::from(verdict.is_committed) || is_excused,
            "a seller has exactly the acknowledged changes",
            format!("{count} of {verdict:?}"),
        )?;
    }
    Ok(())
}

pub async fn check_catalog(auditor: &User) -> Checked {
    for kind in [SellerKind::Stall, SellerKind::Supplier] {
        // Before the sellers are activated, which could correct their rows.
        let listing = list(auditor, kind).await?;
        let mut names = Vec::new();
        for seller in (0..SELLERS).map(|key| kind.at(key)) {
            let changes = current_changes(auditor, seller).await?;
            check_verdicts(&auditor.world, seller, &changes)?;
            listing.compare(seller, &changes)?;
            names.extend(Model::replay(&changes).name);
        }
        names.sort();
        ensure(
            names.is_sorted_by(|a, b| a < b),
            "a unique value has one holder",
            names,
        )?;
    }
    Ok(())
}

pub async fn check_indexes_empty(node: Node) -> Checked {
    let auditor = User::new(node, OpId::MAX, 0);
    for kind in [SellerKind::Stall, SellerKind::Supplier] {
        let rows = list(&auditor, kind).await?.rows;
        ensure(rows.is_empty(), "expired data leaves nothing behind", rows)?;
    }
    Ok(())
}
