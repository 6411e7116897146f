//! Checks a [`SecondaryIndexStore`].

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::try_join;

use super::{Checked, begin, commit, record, snapshot};
use crate::actor::StoreErrorKind;
use crate::base::limits::GRAIN_KEY_BYTES;
use crate::base::rng::Rng;
use crate::persistence::store::FillOutcome::{Changed, Duplicate, Filled};
use crate::persistence::store::IndexChange::{Claim, Keep, Remove, Set};
use crate::persistence::store::IndexState::{Building, Complete, Stale};
use crate::persistence::store::WriteOutcome::{Committed, Conflict};
use crate::persistence::store::{
    EntityId, FillOutcome, FillValue, INDEX_VALUE_BYTES, IndexChange, IndexFill, IndexId,
    IndexScan, IndexState, IndexUpdate, ScannedIndex, SecondaryIndexStore, Snapshot, Store,
    StoreFeature, ValueRange, Write,
};

const BUILD: u64 = 1;
const RACES: usize = 8;

/// An index, which is written through one connection and read through another.
struct Subject<'a> {
    store: &'a dyn Store,
    indexes: &'a dyn SecondaryIndexStore,
    id: IndexId,
}

impl Subject<'_> {
    /// Activates an entity, and returns a write that changes its state.
    async fn write(&self, key: impl Into<Bytes>, change: IndexChange) -> Checked<Write> {
        let entity = EntityId::new(Arc::clone(&self.id.kind), key);
        let mut write = begin(self.store, &entity, 0).await?;
        write.snapshot = Some(snapshot(write.sequence.to_string(), write.last_event));
        let name = Arc::clone(&self.id.name);
        write.indexes.push(IndexUpdate { name, change });
        Ok(write)
    }

    async fn commit(&self, key: impl Into<Bytes>, change: IndexChange) -> Checked {
        let write = self.write(key, change).await?;
        commit(self.store, write).await
    }

    async fn find(&self, value: impl Into<Bytes>) -> Checked<ScannedIndex> {
        let scan = IndexScan::new(self.id.clone(), ValueRange::Equal(value.into()), 9);
        self.indexes.scan_index(scan).await
    }

    async fn keys(&self, value: impl Into<Bytes>) -> Checked<Vec<Bytes>> {
        let found = self.find(value).await?;
        Ok(found.rows.into_iter().map(|row| row.key).collect())
    }

    async fn state(&self) -> Checked<IndexState> {
        Ok(self.find("").await?.state)
    }

    async fn begin(&self) -> Checked {
        self.indexes.begin_build(self.id.clone(), BUILD).await
    }

    async fn finish(&self) -> Checked<bool> {
        self.indexes
            .finish_build(self.id.clone(), BUILD, Bytes::new())
            .await
    }

    async fn fill(
        &self,
        expected_cursor: &'static str,
        values: Vec<FillValue>,
    ) -> Checked<Option<Vec<FillOutcome>>> {
        let fill = IndexFill {
            index: self.id.clone(),
            build: BUILD,
            is_unique: true,
            values,
            expected_cursor: expected_cursor.into(),
            cursor: "cursor".into(),
        };
        self.indexes.fill_index(fill).await
    }

    /// Checks that a claim fails its write or transaction, and no other write of the batch.
    async fn check_claim_is_refused(&self) -> Checked {
        let claim = self.write("a", Claim("x".into())).await?;
        let batch = vec![
            claim.clone(),
            self.write("b", Keep).await?,
            self.write("c", Remove).await?,
        ];
        assert_eq!(
            self.store.commit(batch).await?,
            [Conflict, Committed, Committed]
        );
        let partner = self.write("b", Keep).await?;
        let transaction = vec![claim, partner.clone()];
        match self.store.commit_transactions(vec![transaction]).await {
            Err(error) if error.kind() == StoreErrorKind::Config => {}
            outcomes => assert_eq!(outcomes?, [Conflict]),
        }
        assert!(self.keys("x").await?.is_empty());
        commit(self.store, partner).await
    }

    /// Reads a range in pages of two entries, in both directions.
    async fn check_pages(&self, values: ValueRange, mut expected: Vec<&str>) -> Checked {
        for is_reverse in [false, true] {
            let mut scan = IndexScan::new(self.id.clone(), values.clone(), 2);
            scan.is_reverse = is_reverse;
            for page in expected.chunks(2) {
                let rows = self.indexes.scan_index(scan.clone()).await?.rows;
                scan.after = rows.last().cloned();
                let keys: Vec<_> = rows.into_iter().map(|row| row.key).collect();
                assert_eq!(keys, page, "{scan:?}");
            }
            assert!(self.indexes.scan_index(scan).await?.rows.is_empty());
            expected.reverse();
        }
        Ok(())
    }
}

pub(super) async fn check(store: &dyn Store, other: &dyn Store) -> Checked {
    match other.indexes("index incomplete").await {
        Err(error) if error.unsupported_feature() == Some(StoreFeature::SecondaryIndexes) => {
            return Ok(());
        }
        indexes => assert_eq!(indexes?, []),
    }
    let subject = |kind: &'static str| Subject {
        store,
        indexes: other,
        id: IndexId::new(kind, "it's \"é\"; --"),
    };
    // First, because a store may create its tables with the first index.
    Box::pin(incomplete_claims(subject("index incomplete"))).await?;
    Box::pin(creation_and_drop(subject("index drop"))).await?;
    Box::pin(scans(subject("index scans"))).await?;
    Box::pin(missed_writes(subject("index states"))).await?;
    Box::pin(builds(subject("index builds"))).await?;
    Box::pin(claims(subject("index claims"), other)).await?;
    Box::pin(claims_in_transactions(subject("index transactions"))).await
}

async fn incomplete_claims(index: Subject<'_>) -> Checked {
    index.check_claim_is_refused().await?;
    index.begin().await?;
    index.check_claim_is_refused().await?;
    assert!(index.finish().await?);
    index.commit("c", Claim("y".into())).await?;

    let mut missed = index.write("d", Keep).await?;
    missed.indexes.clear();
    commit(index.store, missed).await?;
    index.check_claim_is_refused().await?;
    assert!(index.keys("y").await?.is_empty(), "a release is applied");
    index.indexes.drop_index(index.id.clone(), 9).await?;
    index.check_claim_is_refused().await
}

async fn creation_and_drop(index: Subject<'_>) -> Checked {
    index.commit("early", Set("x".into())).await?;
    assert_eq!(index.find("x").await?, ScannedIndex::default());
    assert!(!index.finish().await?);
    index.begin().await?;
    for key in ["a", "b", "c"] {
        index.commit(key, Set("x".into())).await?;
    }
    assert!(index.finish().await?);
    assert_eq!(index.keys("x").await?, ["a", "b", "c"]);
    index.indexes.drop_index(index.id.clone(), 2).await?;
    assert_eq!(index.state().await?, Stale);
    assert!(index.indexes.drop_index(index.id.clone(), 2).await?);
    assert!(index.indexes.indexes(&index.id.kind).await?.is_empty());
    index.begin().await?;
    assert!(index.keys("x").await?.is_empty());
    Ok(())
}

async fn scans(index: Subject<'_>) -> Checked {
    index.begin().await?;
    let mut rng = Rng::from_os();
    let mut random = |length: usize| -> Bytes {
        let words = std::iter::repeat_with(|| rng.next_u64());
        words.flat_map(u64::to_le_bytes).take(length).collect()
    };
    let key = random(GRAIN_KEY_BYTES);
    let value = random(INDEX_VALUE_BYTES);
    index.commit(key.clone(), Set(value.clone())).await?;
    assert_eq!(index.keys(value).await?.first(), Some(&key));
    index.commit(key, Remove).await?;

    for (key, value) in [
        ("d", "x"),
        ("d", ""),
        ("b", "x"),
        ("", "x"),
        ("c", "x"),
        ("a", "x\0"),
    ] {
        index.commit(key, Set(value.into())).await?;
    }
    index.commit("b", Keep).await?;
    index
        .check_pages(ValueRange::Equal("x".into()), vec!["", "b", "c"])
        .await?;
    let between = |from: &'static str, to: Option<&'static str>| ValueRange::Between {
        from: from.into(),
        to: to.map(Bytes::from),
    };
    match index
        .check_pages(between("", None), vec!["d", "", "b", "c", "a"])
        .await
    {
        // The store is encrypted.
        Err(error) if error.kind() == StoreErrorKind::Config => return Ok(()),
        result => result?,
    }
    index.check_pages(between("", Some("x")), vec!["d"]).await?;
    index.check_pages(between("y", Some("x")), Vec::new()).await
}

async fn missed_writes(index: Subject<'_>) -> Checked {
    let store = index.store;
    let added = Subject {
        id: IndexId::new(Arc::clone(&index.id.kind), "added"),
        ..index
    };
    index.begin().await?;
    added.begin().await?;
    assert!(index.finish().await?);
    index.commit("a", Set("x".into())).await?;
    assert_eq!(added.fill("", Vec::new()).await?, None);
    assert!(!added.finish().await?, "a missed write ends the build");

    let a = EntityId::new(Arc::clone(&index.id.kind), "a");
    let mut write = begin(store, &a, 0).await?;
    write.put.push(record(&a, "record", None));
    commit(store, write).await?;
    assert_eq!(index.keys("x").await?, ["a"]);
    let mut write = begin(store, &a, 0).await?;
    write.snapshot = Some(Snapshot::default());
    commit(store, write).await?;
    assert!(
        index.keys("x").await?.is_empty(),
        "a deletion removes the value"
    );
    assert_eq!(index.state().await?, Complete);

    let write = begin(store, &a, 1).await?;
    commit(store, write).await?;
    assert_eq!(index.state().await?, Stale, "an event changes the state");
    Ok(())
}

async fn builds(index: Subject<'_>) -> Checked {
    let mut writes = Vec::new();
    let mut values = Vec::new();
    for key in ["a", "b", "c", "d", "e", "f"] {
        index.commit(key, Keep).await?;
        let change = match key {
            "a" => Remove,
            "b" => Set("new".into()),
            _ => Keep,
        };
        let mut write = index.write(key, change).await?;
        if key == "c" {
            write.snapshot = Some(Snapshot::default());
        }
        values.push(FillValue {
            key: key.into(),
            epoch: write.epoch,
            sequence: write.sequence,
            value: Some("old".into()),
        });
        writes.push(write);
    }
    index.begin().await?;
    // These commit between the build's read and its fill. Only `d` and `e` keep their value and epoch.
    assert_eq!(index.store.commit(writes).await?, [Committed; 6]);
    index.commit("f", Keep).await?;
    let expected = vec![
        Filled,
        Filled,
        Filled,
        Filled,
        Duplicate("d".into()),
        Changed,
    ];
    for cursor in ["", "cursor"] {
        assert_eq!(
            index.fill(cursor, values.clone()).await?.as_ref(),
            Some(&expected)
        );
    }
    assert_eq!(index.keys("old").await?, ["d"]);
    assert_eq!(index.keys("new").await?, ["b"]);
    assert_eq!(index.fill("", Vec::new()).await?, None);
    assert!(!index.finish().await?, "the cursor has changed");
    assert_eq!(index.fill("cursor", Vec::new()).await?, Some(Vec::new()));
    let stored = index.indexes.indexes(&index.id.kind).await?.remove(0);
    assert_eq!(stored.name, index.id.name);
    assert_eq!(stored.state, Building);
    assert_eq!(stored.cursor, "cursor");

    index
        .indexes
        .begin_build(index.id.clone(), u64::MAX)
        .await?;
    assert_eq!(index.fill("", values).await?, None);
    assert!(!index.finish().await?, "another build has begun");
    let stored = index.indexes.indexes(&index.id.kind).await?.remove(0);
    assert_eq!(stored.build, u64::MAX);
    assert!(stored.cursor.is_empty());
    Ok(())
}

async fn claims(index: Subject<'_>, other: &dyn Store) -> Checked {
    index.begin().await?;
    assert!(index.finish().await?);
    index.commit("a", Claim("x".into())).await?;
    index.commit("a", Claim("x".into())).await?;
    let refused = index.write("b", Claim("x".into())).await?;
    let batch = vec![
        refused.clone(),
        index.write("c", Claim("y".into())).await?,
        index.write("d", Claim("y".into())).await?,
        index.write("e", Keep).await?,
    ];
    assert_eq!(
        index.store.commit(batch).await?,
        [Conflict, Committed, Conflict, Committed]
    );
    index.commit("a", Remove).await?;
    commit(index.store, refused).await?;
    assert_eq!(index.keys("x").await?, ["b"]);

    for race in 0..RACES {
        let x = Bytes::from(format!("x{race}"));
        let y = Bytes::from(format!("y{race}"));
        let first = vec![
            index.write("a", Claim(x.clone())).await?,
            index.write("b", Claim(y.clone())).await?,
        ];
        let second = vec![
            index.write("c", Claim(y.clone())).await?,
            index.write("d", Claim(x.clone())).await?,
        ];
        let (mut outcomes, more) =
            try_join(index.store.commit(first), other.commit(second)).await?;
        outcomes.extend(more);
        outcomes.retain(|outcome| *outcome == Committed);
        assert_eq!(outcomes.len(), 2, "each value has one winner");
        assert_eq!(index.keys(x).await?.len(), 1);
        assert_eq!(index.keys(y).await?.len(), 1);
    }
    Ok(())
}

async fn claims_in_transactions(index: Subject<'_>) -> Checked {
    index.begin().await?;
    assert!(index.finish().await?);
    for key in ["a", "b", "c"] {
        index.commit(key, Claim(key.into())).await?;
    }
    let claim = |key: &'static str, value: &'static str| index.write(key, Claim(value.into()));
    let swap = vec![claim("a", "b").await?, claim("b", "a").await?];
    let taken = vec![
        index.write("c", Keep).await?,
        claim("d", "c").await?,
        claim("e", "x").await?,
    ];
    let repeated = vec![claim("f", "y").await?, claim("g", "y").await?];
    let outcomes = match index
        .store
        .commit_transactions(vec![swap, taken, repeated])
        .await
    {
        Err(error) if error.kind() == StoreErrorKind::Config => return Ok(()),
        outcomes => outcomes?,
    };
    assert_eq!(outcomes, [Committed, Conflict, Conflict]);
    assert_eq!(index.keys("a").await?, ["b"]);
    assert_eq!(index.keys("b").await?, ["a"]);
    assert!(index.keys("x").await?.is_empty());
    assert!(index.keys("y").await?.is_empty());
    Ok(())
}
