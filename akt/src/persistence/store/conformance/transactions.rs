//! Checks [`Store::commit_transactions`], if the store has it.

use futures_util::future::try_join;

use super::{Checked, activate, begin, record, snapshot};
use crate::persistence::store::WriteOutcome::{Committed, Conflict};
use crate::persistence::store::{EntityId, Store, StoreFeature, Write};

/// The number of races between a commit and an activation.
const RACES: usize = 20;

fn id(key: impl ToString) -> EntityId {
    EntityId::new("transactions", key.to_string())
}

/// Returns a write with a change of each kind.
async fn change(store: &dyn Store, id: &EntityId) -> Checked<Write> {
    let write = begin(store, id, 1).await?;
    Ok(Write {
        snapshot: Some(snapshot("changed", write.last_event)),
        put: vec![record(id, "record", None)],
        ..write
    })
}

async fn is_changed(store: &dyn Store, id: &EntityId) -> Checked<bool> {
    let found = activate(store, id).await?;
    let is_changed = found.sequence > 0;
    assert_eq!(found.snapshot.state.is_some(), is_changed);
    assert_eq!(found.records.len(), usize::from(is_changed));
    assert_eq!(store.events(id, 0, 9).await?.len(), usize::from(is_changed));
    Ok(is_changed)
}

pub(super) async fn check(store: &dyn Store, other: &dyn Store) -> Checked {
    let [a, b, c, d, e] = ["a", "b", "c", "d", "e"].map(id);
    // `c` is activated again, so the first transaction is stale and the third is not.
    let transactions = vec![
        vec![change(store, &a).await?, change(store, &c).await?],
        vec![change(store, &e).await?, change(store, &b).await?],
        vec![change(store, &c).await?],
        vec![change(store, &d).await?, Write::new(id("absent"), 1, 0)],
    ];
    let outcomes = match store.commit_transactions(transactions).await {
        Err(error) if error.unsupported_feature() == Some(StoreFeature::Transactions) => {
            return Ok(());
        }
        outcomes => outcomes?,
    };
    assert_eq!(outcomes, [Conflict, Committed, Committed, Conflict]);
    for (id, expected) in [(a, false), (b, true), (c, true), (d, false), (e, true)] {
        assert_eq!(is_changed(other, &id).await?, expected, "{id:?}");
    }
    for race in 0..RACES {
        let [first, second] = ["first", "second"].map(|name| id(format_args!("{name} {race}")));
        let writes = vec![change(store, &first).await?, change(store, &second).await?];
        let commit = store.commit_transactions(vec![writes]);
        let (outcomes, seen) = try_join(commit, activate(other, &second)).await?;
        let is_committed = outcomes == [Committed];
        assert_eq!(
            seen.sequence > 0,
            is_committed,
            "an activation sees the commit or prevents it"
        );
        assert_eq!(is_changed(other, &first).await?, is_committed);
    }
    Ok(())
}
