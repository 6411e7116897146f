//! The conformance suite for implementations of [`ControlPlane`]. Requires the `testkit` feature.

use futures_util::future::join_all;

use crate::base::limits::DATACENTER_RECORD_BYTES;
use crate::base::time;
use crate::datacenter::{ControlPlane, ControlPlaneError, Entry};

/// A rule that a control plane broke.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Violation {
    /// An operation failed.
    #[error(transparent)]
    Failed(#[from] ControlPlaneError),
    /// An operation had the wrong result.
    #[error("the control plane broke a rule: {0}")]
    Rule(&'static str),
}

fn require(holds: bool, rule: &'static str) -> Result<(), Violation> {
    holds.then_some(()).ok_or(Violation::Rule(rule))
}

async fn find(plane: &dyn ControlPlane, name: &str) -> Result<Option<Entry>, Violation> {
    Ok(plane
        .list()
        .await?
        .into_iter()
        .find(|entry| entry.name == name))
}

async fn read(plane: &dyn ControlPlane, name: &str) -> Result<Entry, Violation> {
    find(plane, name)
        .await?
        .ok_or(Violation::Rule("a value is listed until its lease ends"))
}

/// Tests an empty control plane. This takes about twice its TTL, so set one of a few seconds.
///
/// # Errors
/// Returns the first violation.
pub async fn check(plane: &dyn ControlPlane) -> Result<(), Violation> {
    require(
        plane.list().await?.is_empty(),
        "the suite needs an empty control plane",
    )?;
    check_versions(plane).await?;
    check_leases(plane).await
}

async fn check_versions(plane: &dyn ControlPlane) -> Result<(), Violation> {
    require(
        !plane.put("eu", b"a", Some(1)).await?,
        "an absent value has no version",
    )?;
    require(
        plane.put("eu", b"a", None).await?,
        "an absent value can be created",
    )?;
    require(
        !plane.put("eu", b"b", None).await?,
        "a value is created only once",
    )?;
    let first = read(plane, "eu").await?;
    require(first.value == b"a", "a refused write changes nothing")?;

    require(
        plane.put("eu", b"a", Some(first.version)).await?,
        "the current version can be replaced",
    )?;
    let second = read(plane, "eu").await?;
    require(
        second.version > first.version,
        "each write increases the version",
    )?;
    require(
        !plane.put("eu", b"b", Some(first.version)).await?,
        "an old version is refused",
    )?;
    require(
        !plane.renew("eu", b"a", first.version).await?,
        "an old version is not renewed",
    )?;

    let values = [b"0", b"1", b"2", b"3"];
    let mut writes = Vec::new();
    for value in values {
        writes.push(plane.put("eu", value, Some(second.version)));
    }
    let mut winners = Vec::new();
    for (value, has_won) in values.into_iter().zip(join_all(writes).await) {
        winners.extend(has_won?.then(|| value.to_vec()));
    }
    require(
        winners == [read(plane, "eu").await?.value],
        "exactly one concurrent write succeeds",
    )?;

    let large: Vec<u8> = (0..=u8::MAX)
        .cycle()
        .take(DATACENTER_RECORD_BYTES)
        .collect();
    require(
        plane.put("eu-2_B", &large, None).await?,
        "names are independent",
    )?;
    require(
        read(plane, "eu-2_B").await?.value == large,
        "values are opaque bytes",
    )?;
    require(plane.list().await?.len() == 2, "each name is listed once")
}

async fn check_leases(plane: &dyn ControlPlane) -> Result<(), Violation> {
    let ttl = plane.ttl();
    require(
        plane.put("asia", b"a", None).await?,
        "an absent value can be created",
    )?;
    let began = time::now();
    require(
        plane.put("us", b"a", None).await?,
        "an absent value can be created",
    )?;
    while find(plane, "us").await?.is_some() {
        require(
            began.elapsed() < ttl * 10,
            "a value expires unless it is renewed",
        )?;
        let version = read(plane, "eu").await?.version;
        require(
            plane.put("eu", b"a", Some(version)).await?,
            "a write renews the lease",
        )?;
        let version = read(plane, "asia").await?.version;
        require(
            plane.renew("asia", b"a", version).await?,
            "a lease can be renewed",
        )?;
        time::sleep(ttl / 10).await;
    }
    require(
        began.elapsed() >= ttl * 9 / 10,
        "a value is listed until its lease ends",
    )?;
    read(plane, "eu").await?;
    read(plane, "asia").await?;
    require(
        plane.put("us", b"b", None).await?,
        "an expired value can be created again",
    )
}
