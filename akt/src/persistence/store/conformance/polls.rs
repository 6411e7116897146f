//! Checks that a poll agrees with the ordinary reads, and the arguments that a store may ignore.

use super::{Checked, begin, commit, record, snapshot};
use crate::persistence::store::{
    Claim, EntityId, LogSync, PollRead, PollResult, ProjectionChange, ProjectionWrite, Store, Write,
};

const KIND: &str = "polls";

pub(super) async fn check(store: &dyn Store, other: &dyn Store) -> Checked {
    let id = EntityId::new(KIND, "a");
    compare(other, &id, false).await?;

    let create = ProjectionChange::Create {
        data: "data".into(),
        offsets: Box::new([0; _]),
    };
    change_projection(store, create).await?;
    let write = Write {
        snapshot: Some(snapshot("state", 1)),
        put: vec![
            record(&id, "b", None),
            record(&id, "c", Some(20)),
            record(&id, "d", Some(30)),
        ],
        delete_events_to: 1,
        ..begin(store, &id, 2).await?
    };
    commit(store, write).await?;
    compare(other, &id, true).await?;
    change_projection(store, ProjectionChange::Delete).await?;

    let mut claim = Claim::new(KIND, 20, 40, 9);
    claim.wake_times = 20..=30;
    let claimed = store.claim(claim).await?;
    assert_eq!(claimed.keys, ["a"], "the first wake time is included");
    assert_eq!(claimed.next, Some(30), "the last wake time is included");

    let raised = store.activate(vec![id.clone()], LogSync::Deferred).await?;
    let seen = other.read(&id).await?.map(|row| row.epoch);
    assert_eq!(
        seen,
        raised.first().map(|row| row.epoch),
        "a deferred epoch is visible at once"
    );
    Ok(())
}

async fn change_projection(store: &dyn Store, change: ProjectionChange) -> Checked {
    let write = ProjectionWrite {
        name: KIND.to_owned(),
        kind: KIND.to_owned(),
        version: 1,
        change,
        statements: Vec::new(),
    };
    store.projections().save(write).await.map(drop)
}

async fn compare(store: &dyn Store, id: &EntityId, has_expired_events: bool) -> Checked {
    let heads = store.projections().heads(KIND).await?;
    let projection = store.projections().load(Some(KIND)).await?.pop();
    let claim = Claim::new(KIND, 0, 0, 0);
    let next_wake = PollRead::NextWake {
        kind: KIND.to_owned(),
        wake_times: claim.wake_times.clone(),
    };
    let scan = PollRead::Scan {
        entity: id.clone(),
        after: "a".into(),
        before: "z".into(),
        limit: 2,
    };
    let row = store.read(id).await?;
    let (epoch, sequence) = row.as_ref().map_or((0, 0), |row| (row.epoch, row.sequence));
    let cases = [
        (
            PollRead::Heads(KIND.to_owned()),
            PollResult::Heads(Box::new(heads)),
        ),
        (
            PollRead::Heads("unknown".to_owned()),
            PollResult::Heads(Box::new([0; _])),
        ),
        (
            PollRead::Projection(KIND.to_owned()),
            PollResult::Projection(projection.map(Box::new)),
        ),
        (
            PollRead::Projection("unknown".to_owned()),
            PollResult::Projection(None),
        ),
        (
            PollRead::ExpiredEvents(KIND.to_owned()),
            PollResult::ExpiredEvents(has_expired_events),
        ),
        (
            next_wake,
            PollResult::NextWake(store.claim(claim).await?.next),
        ),
        (scan, PollResult::Scan(store.scan(id, b"a", b"z", 2).await?)),
        (PollRead::Row(id.clone()), PollResult::Row(row)),
        (
            PollRead::Version(id.clone()),
            PollResult::Version { epoch, sequence },
        ),
    ];

    let reads = cases.iter().map(|(read, _)| read.clone()).collect();
    let results = store.poll(reads).await?;
    assert_eq!(results.len(), cases.len(), "one result per read");
    for ((read, expected), result) in cases.into_iter().zip(results) {
        if result != PollResult::Skipped {
            assert_eq!(result, expected, "{read:?}");
        }
    }
    Ok(())
}
