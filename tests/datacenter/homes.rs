//! Reports of datacenters that disagree on a grain's home.

use std::sync::atomic::{AtomicBool, Ordering};

use akt::admin::Admin;
use akt::grain::GrainKind;
use akt_tests::support::Warnings;

use crate::admin::http::send;
use crate::datacenter::fixtures::*;

const REPORT: &str = "disagree on a grain's home";

async fn needs_attention(admin: &Admin) -> bool {
    let addr = admin.local_addr().unwrap();
    let bearer = format!("Authorization: Bearer {}", admin.token());
    let get = move || send(addr, "GET /api/v1/tables/attention", &[bearer.as_str()], "").unwrap();
    let response = tokio::task::spawn_blocking(get).await.unwrap();
    assert_eq!(response.status, 200);
    response.body.contains(REPORT)
}

#[tokio::test]
async fn disagreement_needs_attention_until_it_is_fixed() {
    static IS_FIXED: AtomicBool = AtomicBool::new(false);
    let plane = plane();
    let kind = GrainKind::<Account>::default().home(|key| {
        if IS_FIXED.load(Ordering::Relaxed) {
            home(key)
        } else {
            "us"
        }
    });
    let admin = Admin::builder()
        .listen("127.0.0.1:0")
        .token("a-token-for-the-tests");
    let us = bare(config("us", &plane).trust(["eu"])).grain_kind(kind);
    let (eu, us) = pair(builder("eu", &plane).admin(admin), us).await;
    assert_eq!(eu.grain::<Account>(2).add().await, Ok(at("eu", 1)));
    assert_eq!(us.grain::<Account>(2).add().await, Ok(at("us", 1)));
    let admin = eu.admin().unwrap();
    eventually("the report", async || needs_attention(admin).await).await;
    IS_FIXED.store(true, Ordering::Relaxed);
    eventually("its removal", async || !needs_attention(admin).await).await;
}

#[tokio::test]
async fn host_without_a_home_function_is_logged() {
    let warnings = Warnings::capture();
    let plane = plane();
    let us = bare(config("us", &plane).trust(["eu"])).grain::<Account>();
    let (eu, _us) = pair(builder("eu", &plane), us).await;
    eu.grain::<Account>(2).add().await.unwrap();
    until("the warning", || warnings.take().contains(REPORT)).await;
}
