//! Set elements and map keys whose type changes between releases.

use akt::crdt::Consistency::Local;
use akt::crdt::{CrdtError, GCounter, GSet, Key, MVRegister, ORMap, ORSet, Replicator};
use akt::prelude::*;

#[message(name = "test.Item")]
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Old {
    id: u64,
}

#[message(name = "test.Item")]
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct New {
    id: u64,
    color: Option<u8>,
}

fn new(id: u64) -> New {
    New { id, color: None }
}

async fn start() -> Replicator {
    let cluster = super::single_node().await;
    Replicator::builder(&cluster).start().await.unwrap()
}

#[tokio::test]
async fn old_elements_are_found_and_removed() -> Result<(), CrdtError> {
    let data = start().await;
    let old_key = Key::<ORSet<Old>>::new("set");
    let key = Key::<ORSet<New>>::new("set");
    for id in 1..=3 {
        data.update(&old_key, Local, |set| set.insert(&Old { id }))
            .await?;
    }
    assert!(data.read(&key, Local, |set| set.contains(&new(1))).await?);
    assert!(data.update(&key, Local, |set| set.remove(&new(1))).await?);
    assert!(!data.read(&key, Local, |set| set.contains(&new(1))).await?);
    assert!(!data.update(&key, Local, |set| set.insert(&new(2))).await?);
    assert!(data.update(&key, Local, |set| set.remove(&new(2))).await?);
    assert_eq!(data.get(&key, Local).await?, [new(3)].into());
    assert_eq!(data.get(&old_key, Local).await?, [Old { id: 3 }].into());

    let old_key = Key::<GSet<Old>>::new("grows");
    data.update(&old_key, Local, |set| set.insert(&Old { id: 1 }))
        .await?;
    let key = Key::<GSet<New>>::new("grows");
    assert!(data.read(&key, Local, |set| set.contains(&new(1))).await?);
    Ok(())
}

#[tokio::test]
async fn old_version_removes_a_new_element_but_does_not_overwrite_it() -> Result<(), CrdtError> {
    let data = start().await;
    let old_key = Key::<ORSet<Old>>::new("set");
    let key = Key::<ORSet<New>>::new("set");
    let red = New {
        id: 1,
        color: Some(7),
    };
    data.update(&key, Local, |set| set.insert(&red)).await?;
    data.update(&old_key, Local, |set| set.insert(&Old { id: 1 }))
        .await?;
    assert_eq!(data.get(&key, Local).await?, [new(1), red].into());
    data.update(&old_key, Local, |set| set.remove(&Old { id: 1 }))
        .await?;
    assert!(data.get(&key, Local).await?.is_empty());
    Ok(())
}

#[tokio::test]
async fn values_under_old_and_new_keys_are_merged() -> Result<(), CrdtError> {
    let data = start().await;
    let old_key = Key::<ORMap<u8, ORMap<Old, GCounter>>>::new("counts");
    let key = Key::<ORMap<u8, ORMap<New, GCounter>>>::new("counts");
    for _ in 0..2 {
        data.update(&old_key, Local, |map| {
            map.entry(&0).entry(&Old { id: 1 }).increment(10)
        })
        .await?;
        data.update(&key, Local, |map| map.entry(&0).entry(&new(1)).increment(1))
            .await?;
    }
    assert_eq!(data.get(&key, Local).await?[&0], [(new(1), 22)].into());
    assert!(
        data.update(&key, Local, |map| map.entry(&0).remove(&new(1)))
            .await?
    );
    assert!(data.get(&old_key, Local).await?.is_empty());

    let old_key = Key::<ORMap<Old, MVRegister<u8>>>::new("registers");
    let key = Key::<ORMap<New, MVRegister<u8>>>::new("registers");
    data.update(&old_key, Local, |map| map.entry(&Old { id: 1 }).set(&1))
        .await?;
    assert_eq!(
        data.read(&key, Local, |map| map.get(&new(1))).await?,
        Some(vec![1])
    );
    data.update(&key, Local, |map| map.entry(&new(1)).set(&2))
        .await?;
    assert_eq!(
        data.get(&old_key, Local).await?,
        [(Old { id: 1 }, vec![2])].into()
    );
    Ok(())
}

#[message(name = "test.Item")]
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Newer {
    id: u64,
    color: Option<u8>,
    size: Option<u8>,
}

#[tokio::test]
async fn element_with_a_set_field_is_found_by_another_version() -> Result<(), CrdtError> {
    let data = start().await;
    let red = New {
        id: 1,
        color: Some(7),
    };
    let old_key = Key::<ORSet<New>>::new("set");
    data.update(&old_key, Local, |set| set.insert(&red)).await?;

    let red = Newer {
        id: 1,
        color: Some(7),
        size: None,
    };
    let key = Key::<ORSet<Newer>>::new("set");
    assert!(data.read(&key, Local, |set| set.contains(&red)).await?);
    assert!(data.update(&key, Local, |set| set.remove(&red)).await?);
    assert!(data.get(&old_key, Local).await?.is_empty());
    Ok(())
}
