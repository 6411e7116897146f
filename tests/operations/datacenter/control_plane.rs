//! The table, the record format, and outages of the control plane.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use akt::actor::SendFault;
use akt::admin::Admin;
use akt::datacenter::{
    ControlPlane, ControlPlaneError, DatacenterConfig, Entry, InMemory, Record, State, conformance,
};
use akt::prelude::*;
use futures_core::future::BoxFuture;

use crate::datacenter::fixtures::*;

/// A fake that can be taken down.
#[derive(Clone)]
struct Unreliable(InMemory, Arc<AtomicBool>);

impl ControlPlane for Unreliable {
    fn ttl(&self) -> Duration {
        self.0.ttl()
    }

    fn list(&self) -> BoxFuture<'_, Result<Vec<Entry>, ControlPlaneError>> {
        if self.1.load(Ordering::Relaxed) {
            return Box::pin(async { Err(ControlPlaneError::Unavailable("down".into())) });
        }
        self.0.list()
    }

    /// Ignores the expected version, which the conformance suite must notice.
    fn put<'a>(
        &'a self,
        name: &'a str,
        value: &'a [u8],
        _: Option<u64>,
    ) -> BoxFuture<'a, Result<bool, ControlPlaneError>> {
        Box::pin(async move {
            let current = self
                .list()
                .await?
                .into_iter()
                .find(|entry| entry.name == name);
            self.0
                .put(name, value, current.map(|entry| entry.version))
                .await
        })
    }
}

#[tokio::test(start_paused = true)]
async fn conformance_suite_accepts_only_a_correct_control_plane() {
    conformance::check(&plane()).await.unwrap();
    let violation = conformance::check(&Unreliable(plane(), Arc::default()))
        .await
        .unwrap_err();
    assert!(
        matches!(violation, conformance::Violation::Rule(_)),
        "{violation}"
    );
}

#[tokio::test]
async fn outage_keeps_known_routes_unless_stale_tables_are_refused() {
    let plane = Unreliable(InMemory::new(Duration::from_secs(1)), Arc::default());
    let config = |local| DatacenterConfig::new(local, plane.clone()).trust(["eu", "us"]);
    let strict = config("us").max_staleness(Duration::from_secs(2));
    let (eu, us) = pair(hosting(bare(config("eu"))), hosting(bare(strict))).await;

    plane.1.store(true, Ordering::Relaxed);
    let stale = Err(AskError::NotSent(SendFault::DatacenterTableStale));
    eventually("a stale table", async || {
        us.grain::<Account>(0).add().await == stale
    })
    .await;
    assert_eq!(us.grain::<Account>(1).add().await.unwrap(), at("us", 1));
    assert_eq!(eu.grain::<Account>(1).add().await.unwrap(), at("us", 2));
    let table = all(&eu).table();
    assert!(
        table.errors > 0 && table.error.is_some() && table.age.unwrap() > Duration::from_secs(1),
        "{table:?}"
    );
    let newcomer = join(hosting(bare(config("eu"))), &eu).await;
    assert_eq!(
        newcomer.grain::<Account>(2).add().await.unwrap(),
        at("eu", 1)
    );

    // The records have expired meanwhile.
    plane.1.store(false, Ordering::Relaxed);
    eventually("a fresh table", async || {
        us.grain::<Account>(0).add().await.is_ok()
    })
    .await;
    until("a new record", || {
        all(&us).table().get("eu").unwrap().record.endpoints.len() == 2
    })
    .await;
    reaches(&newcomer, "us", 1).await;
}

#[tokio::test]
async fn record_is_renewed_while_its_datacenter_runs() {
    let plane = InMemory::new(Duration::from_secs(2));
    let record = br#"{"format":1,"name":"us","endpoints":[],"state":"active"}"#;
    let eu = start(builder("eu", &plane)).await;
    let first = all(&eu).table().get("eu").unwrap().version.unwrap();
    let state = || all(&eu).table().get("us").unwrap().record.state;
    eventually("the record", async || {
        // This writes it again if it has expired unseen.
        plane.put("us", record, None).await.unwrap();
        state() == State::Active
    })
    .await;
    until("its expiry", || state() == State::Inactive).await;
    until("a renewal", || {
        all(&eu).table().get("eu").unwrap().version > Some(first)
    })
    .await;
}

#[tokio::test]
async fn malformed_records_are_skipped_and_reported() {
    let plane = plane();
    let golden = include_str!("record-v1.json").trim();
    for (name, value) in [
        (
            "asia",
            golden.replace(r#""eu""#, r#""asia","added_later":true"#),
        ),
        ("eu", "the local record is replaced".into()),
        ("junk", "\u{0}<b>".into()),
        (
            "newer",
            golden
                .replace(r#""eu""#, r#""newer""#)
                .replace(":1,", ":2,"),
        ),
        ("renamed", golden.into()),
    ] {
        assert!(plane.put(name, value.as_bytes(), None).await.unwrap());
    }
    let record = Record::new("eu")
        .region("europe")
        .zone("a")
        .label("tier", "1")
        .endpoints(["localhost:7000"]);
    let eu = start(
        builder(record, &plane).admin(
            Admin::builder()
                .listen("127.0.0.1:0")
                .token("a-token-for-the-test"),
        ),
    )
    .await;
    until("the first write", || {
        !all(&eu).table().malformed.contains_key("eu")
    })
    .await;
    let stored = plane
        .list()
        .await
        .unwrap()
        .into_iter()
        .find(|entry| entry.name == "eu");
    assert_eq!(str::from_utf8(&stored.unwrap().value), Ok(golden));
    let table = all(&eu).table();
    assert_eq!(
        table.malformed.keys().collect::<Vec<_>>(),
        ["junk", "newer", "renamed"]
    );
    assert_eq!(table.get("asia").unwrap().record.labels["tier"], "1");

    let addr = eu.admin().unwrap().local_addr().unwrap();
    let get = async |request: &'static str| {
        let headers = ["Authorization: Bearer a-token-for-the-test"];
        tokio::task::spawn_blocking(move || crate::admin::http::send(addr, request, &headers, ""))
            .await
            .unwrap()
            .unwrap()
    };
    let page = get("GET /api/v1/tables/datacenters").await.json();
    let rows = page["rows"].as_array().unwrap().iter();
    let rows: Vec<_> = rows
        .map(|row| {
            ["name", "state", "link"]
                .map(|key| row[key].as_str().unwrap())
                .join(" ")
        })
        .collect();
    assert_eq!(
        rows,
        [
            "asia active untrusted",
            "eu active local",
            "us inactive unreachable"
        ]
    );
    assert!(
        page["notes"].to_string().contains("unsupported format 2"),
        "{page}"
    );
    let metrics = get("GET /metrics").await.body;
    for line in [
        r#"akt_datacenters{state="active"} 2"#,
        "akt_datacenters_unreachable 1",
        "akt_datacenter_malformed_records 3",
        "akt_datacenter_control_plane_errors_total 0",
    ] {
        assert!(metrics.lines().any(|found| found == line), "{line}");
    }
}
