//! Listing the sagas of a kind, and acting on many.

use akt::persistence::data::DataError;
use akt::saga::{SagaFilter, SagaSummary};
use futures_util::TryStreamExt;

use crate::saga::fixtures::*;

async fn list(node: &Node, filter: SagaFilter) -> Vec<SagaSummary> {
    let sagas = node.sagas::<Script>().list(filter);
    sagas.try_collect().await.unwrap()
}

const WAITS: Code = |ctx| {
    Box::pin(async move {
        if ctx.id() == "done" {
            return Ok(0);
        }
        ctx.set_progress("waiting");
        let account = ctx.grain::<Account>(1);
        if ctx.id() != "fine" {
            ctx.call(account.bonus()).await;
        }
        Ok(ctx.receive::<Approval>().await.0)
    })
};

#[tokio::test(start_paused = true)]
async fn lists_by_status_and_acts_on_all_pages() {
    const FAILING: Code = |ctx| {
        Box::pin(async move {
            if !["done", "fine"].contains(&ctx.id()) {
                let fail = |_| async { Err(akt::saga::FinalError::new("no").into()) };
                ctx.step::<(), _>("fail", fail).await;
            }
            WAITS(ctx).await
        })
    };
    let node = World::default().node(0, FAILING).await;
    let numbered = (0..300).map(|number| number.to_string());
    for id in numbered.chain(["done".into(), "fine".into()]) {
        node.saga(id).start(Script).await.unwrap();
    }
    pass(600).await;
    assert_eq!(list(&node, SagaFilter::All).await.len(), 302);
    assert_eq!(list(&node, SagaFilter::Suspended).await.len(), 300);
    assert_eq!(list(&node, SagaFilter::Completed).await[0].id, "done");
    let running = list(&node, SagaFilter::Running).await;
    assert_eq!(running.len(), 1);
    assert_eq!(running[0].progress.as_deref(), Some("waiting"));
    assert_eq!(
        node.grains().count_by_kind().get("Script").unwrap_or(&0),
        &0
    );

    deploy(&node, |ctx| {
        Box::pin(async move {
            if ctx.id() != "fine" {
                ctx.step("fail", |_| async { Ok(()) }).await;
            }
            WAITS(ctx).await
        })
    });
    let sagas = node.sagas::<Script>();
    assert_eq!(sagas.resume_all().await.unwrap().applied, 300);
    pass(1).await;
    assert_eq!(balance(&node, 1).await, 300);
    let canceled = sagas.cancel_all(SagaFilter::All).await.unwrap();
    assert_eq!([canceled.applied, canceled.failed], [301, 0]);
    assert_eq!(list(&node, SagaFilter::Compensated).await.len(), 301);
}

#[tokio::test(start_paused = true)]
async fn damaged_saga_is_listed_and_can_be_abandoned() {
    let world = World::default();
    let (node, saga) = world.run(WAITS).await;
    let sagas = node.sagas::<Script>();
    let refused = sagas.abandon_damaged("a").await;
    assert!(matches!(refused, Err(DataError::Invalid(_))));
    pass(600).await;

    damage(&world, "a").await;
    assert_store_error(saga.abandon().await, StoreErrorKind::Corrupt, "state");
    let listed = list(&node, SagaFilter::All).await;
    assert!(matches!(listed[0].status, SagaStatus::Suspended(_)));
    sagas.abandon_damaged("a").await.unwrap();
    assert_eq!(soon(saga.result()).await, Err(SagaError::Abandoned));
}

#[message(name = "Kept")]
struct Kept;

impl Saga for Kept {
    const NAME: &'static str = "Kept";
    const RETENTION: Option<std::time::Duration> = Some(std::time::Duration::from_secs(600));
    type Output = u64;
    type Error = String;

    async fn run(self, ctx: &mut SagaCtx) -> Result<u64, String> {
        let account = ctx.grain::<Account>(1);
        ctx.call(account.deposit(5)).await?;
        ctx.compensate(account.withdraw(5));
        ctx.call(account.withdraw(9)).await
    }
}

#[tokio::test(start_paused = true)]
async fn ended_saga_keeps_its_steps_for_its_retention() {
    let node = builder(MemoryStore::new()).saga::<Kept>();
    let node = node.start().await.unwrap();
    let saga = node.saga::<Kept>("a");
    saga.start(Kept).await.unwrap();
    pass(300).await;
    let steps = saga.history().await.unwrap().steps().split_off(MARKERS);
    let results: Vec<_> = steps.iter().map(|step| step.result.as_deref()).collect();
    assert_eq!(results, [Some("Ok(5)"), Some(r#"Err("short")"#), None]);
    pass(400).await;
    assert_eq!(saga.history().await.unwrap().steps(), []);
}
