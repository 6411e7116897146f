//! The checks of an [`EntryStore`].

use bytes::Bytes;
use futures_util::future::try_join;

use super::{Checked, activate, begin, commit, record};
use crate::dispatch::task::yield_now;
use crate::persistence::store::{
    ENTRY_PREFIX, EntityId, EntryStore, PageLimit, RangeRemoval, Record, RecordPage, RecordRange,
    Store, Write,
};

/// In ascending order.
const KEYS: [&[u8]; 5] = [b"", b"a", b"a\0", b"b", b"\xff"];

fn name(key: &[u8]) -> Bytes {
    [&[ENTRY_PREFIX][..], key].concat().into()
}

fn entry(entity: &EntityId, key: &[u8]) -> Record {
    Record {
        entity: entity.clone(),
        name: name(key),
        data: vec![1; 1000].into(),
        due: None,
    }
}

fn all(entity: &EntityId) -> RecordRange {
    RecordRange::with_prefix(entity.clone(), &[ENTRY_PREFIX])
}

/// Stores an entry for each of [`KEYS`], and one other record.
async fn fill(store: &dyn Store, id: &EntityId) -> Checked<[Record; 5]> {
    let entries = KEYS.map(|key| entry(id, key));
    let mut write = begin(store, id, 0).await?;
    write.put.extend(entries.iter().rev().cloned());
    write.put.push(record(id, "other", None));
    commit(store, write).await?;
    Ok(entries)
}

pub(super) async fn check(store: &dyn Store, other: &dyn EntryStore) -> Checked {
    ranges(store, other).await?;
    removals(store, other).await?;
    pages_match_their_sequence(store, other).await
}

async fn ranges(store: &dyn Store, other: &dyn EntryStore) -> Checked {
    let id = EntityId::new("entries", "ranges");
    assert_eq!(other.range(all(&id)).await?, RecordPage::default());
    let entries = fill(store, &id).await?;
    let found = activate(store, &id).await?;
    assert_eq!(
        found.records,
        [record(&id, "other", None)],
        "an activation omits entries"
    );
    for is_reversed in [false, true] {
        let mut ordered = entries.to_vec();
        if is_reversed {
            ordered.reverse();
        }
        let page = |skip: usize, count: usize| RecordPage {
            epoch: found.epoch,
            sequence: found.sequence,
            records: ordered.iter().skip(skip).take(count).cloned().collect(),
            is_cut: false,
        };
        let whole = RecordRange {
            is_reversed,
            ..all(&id)
        };
        let between = |start: &[u8], end: &[u8]| RecordRange {
            start: name(start),
            end: name(end),
            ..whole.clone()
        };
        assert_eq!(other.range(whole.clone()).await?, page(0, 5));
        assert_eq!(
            other.range(between(b"a", b"\xff")).await?,
            page(1, 3),
            "a range includes its start, but not its end"
        );
        assert_eq!(other.range(between(b"a", b"a")).await?, page(0, 0));
        assert_eq!(other.range(between(b"b", b"a")).await?, page(0, 0));
        for limit in [
            PageLimit::of_count(2),
            PageLimit {
                count: 9,
                bytes: 1500,
            },
        ] {
            let range = RecordRange {
                limit,
                ..whole.clone()
            };
            let expected = RecordPage {
                is_cut: true,
                ..page(0, 2)
            };
            assert_eq!(
                other.range(range).await?,
                expected,
                "a page ends with the record that fills it"
            );
        }
    }
    Ok(())
}

async fn removals(store: &dyn Store, other: &dyn EntryStore) -> Checked {
    let id = EntityId::new("entries", "removed");
    let kept = EntityId::new("entries", "kept");
    let [first, .., last] = fill(store, &id).await?;
    let kept_entries = fill(store, &kept).await?;
    let expected = RecordPage {
        records: vec![first, last],
        ..other.range(all(&id)).await?
    };
    let removal = |entity: &EntityId, required: &'static str| RangeRemoval {
        entity: entity.clone(),
        start: name(b"a"),
        end: name(b"\xff"),
        require: record(&kept, required, None).id(),
    };
    other
        .remove_ranges(vec![removal(&kept, "missing"), removal(&id, "other")])
        .await?;
    assert_eq!(other.range(all(&id)).await?, expected);
    assert_eq!(
        other.range(all(&kept)).await?.records,
        kept_entries,
        "a removal needs its required record"
    );
    Ok(())
}

async fn pages_match_their_sequence(store: &dyn Store, other: &dyn EntryStore) -> Checked {
    const WRITES: u8 = 20;
    let id = EntityId::new("entries", "snapshot");
    let epoch = activate(store, &id).await?.epoch;
    let writer = async {
        for number in 0..WRITES {
            let mut write = Write::new(id.clone(), epoch, number.into());
            write.put.push(entry(&id, &[number]));
            commit(store, write).await?;
        }
        Checked::Ok(())
    };
    let reader = async {
        loop {
            let page = other.range(all(&id)).await?;
            assert_eq!(
                page.records.len() as u64,
                page.sequence,
                "the row and the records are read at one instant"
            );
            if page.sequence == u64::from(WRITES) {
                return Checked::Ok(());
            }
            yield_now().await;
        }
    };
    try_join(writer, reader).await.map(drop)
}
