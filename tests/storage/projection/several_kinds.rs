//! Projections that read several kinds into one output.

use akt::node::NodeError;
use akt::persistence::backup;

use crate::projection::fixtures::*;

fn labels() -> Feed<u64, Option<Label>> {
    Feed::states::<Label>()
}

fn accounts_only() -> Projection<String, Change> {
    Projection::sql("p", accounts(), |event, sql| {
        sql.execute(
            "INSERT INTO rows VALUES ($1)",
            (amount(&event).to_string(),),
        );
        Ok(())
    })
    .setup_sql([
        "CREATE TABLE IF NOT EXISTS rows (text TEXT CHECK (text <> 'bad'))",
        "DELETE FROM rows",
    ])
}

/// Inserts a row for each amount and each label. The table rejects the label "bad".
fn both() -> Projection<u64, Option<Label>> {
    accounts_only().and_sql("labels", labels(), |event, sql| {
        let text = event.value.unwrap_or_default().text;
        sql.execute("INSERT INTO rows VALUES ($1)", (text,));
        Ok(())
    })
}

async fn start_both(url: &str) -> Node {
    builder(url).projection(both()).start().await.unwrap()
}

async fn label(node: &Node, key: u64, text: &str) {
    let label = node.grain::<Label>(key);
    soon(label.set(Some(text.to_owned()))).await.unwrap();
}

async fn rows(node: &Node) -> Vec<String> {
    caught_up(&node.projection("p")).await;
    let projections = node.projections();
    let rows = projections.query("SELECT text FROM rows ORDER BY text", ());
    let rows = rows.await.unwrap().into_iter();
    rows.map(|row| row[0].as_str().unwrap().to_owned())
        .collect()
}

async fn names(node: &Node) -> Vec<String> {
    let all = node.projections().list().await.unwrap();
    all.into_iter().map(|status| status.name).collect()
}

#[tokio::test]
async fn each_event_takes_effect_once_across_rebuilds_and_restarts() {
    let (_folder, url) = sqlite();
    let node = start_both(&url).await;
    deposit(&node, "a", [1, 2]).await;
    label(&node, 1, "x").await;
    assert_eq!(rows(&node).await, ["1", "2", "x"]);
    assert_eq!(names(&node).await, ["p", "p/labels"]);
    for name in ["p", "p/labels"] {
        node.projection(name).rebuild().await.unwrap();
        assert_eq!(rows(&node).await, ["1", "2", "x"], "{name}");
    }
    node.shutdown().await;

    let node = start_both(&url).await;
    label(&node, 2, "y").await;
    assert_eq!(rows(&node).await, ["1", "2", "x", "y"]);
    node.shutdown().await;
}

#[tokio::test]
async fn a_kind_can_be_added_and_removed() {
    let (_folder, url) = sqlite();
    let (node, _) = start(&*url, accounts_only()).await;
    deposit(&node, "a", [1]).await;
    label(&node, 1, "x").await;
    assert_eq!(rows(&node).await, ["1"]);
    node.shutdown().await;

    let node = start_both(&url).await;
    assert_eq!(rows(&node).await, ["1", "x"]);
    let refused = node.projection("p").remove().await;
    assert_eq!(refused, Err(ProjectionError::InUse("p".into())));
    node.shutdown().await;

    // A rebuild without the part must not leave the part's offsets behind.
    let (node, projection) = start(&*url, accounts_only()).await;
    assert_eq!(projection.status().await.unwrap().state, State::Stopped);
    projection.rebuild().await.unwrap();
    node.shutdown().await;
    let node = start_both(&url).await;
    assert_eq!(rows(&node).await, ["1", "x"]);
    node.shutdown().await;

    let (node, _) = start(&*url, accounts_only()).await;
    node.projection("p/labels").remove().await.unwrap();
    assert_eq!(names(&node).await, ["p"]);
    assert_eq!(rows(&node).await, ["1", "x"]);
    node.shutdown().await;
}

#[tokio::test]
async fn commands_and_the_status_cover_all_kinds() {
    let (_folder, url) = sqlite();
    let halting = both().on_error(OnError::Halt { retries: 0 });
    let node = builder(&*url).projection(halting).start().await.unwrap();
    let projection = node.projection("p");
    caught_up(&projection).await;
    projection.pause().await.unwrap();
    deposit(&node, "a", [1]).await;
    label(&node, 1, "bad").await;
    let paused = projection.status().await.unwrap();
    assert_eq!((paused.state, paused.lag), (State::Paused, 2));

    projection.resume().await.unwrap();
    let halted = soon(projection.caught_up()).await;
    assert!(
        matches!(halted, Err(ProjectionError::Halted(_))),
        "{halted:?}"
    );
    assert_eq!(projection.status().await.unwrap().state, State::Halted);
    projection.skip().await.unwrap();
    assert_eq!(rows(&node).await, ["1"]);
    node.shutdown().await;

    let node = builder(&*url).start().await.unwrap();
    node.projection("p").remove().await.unwrap();
    assert_eq!(names(&node).await, [""; 0]);
    node.shutdown().await;
}

#[tokio::test]
async fn a_copy_of_the_store_has_each_event_once() {
    for has_tables in [true, false] {
        let [(_a, source), (_b, target)] = [sqlite(), sqlite()];
        let projection = || {
            if has_tables {
                both().tables(["rows"])
            } else {
                both()
            }
        };
        let node = builder(&*source)
            .projection(projection())
            .start()
            .await
            .unwrap();
        // Only the part has read an event.
        label(&node, 1, "x").await;
        assert_eq!(rows(&node).await, ["x"]);
        node.shutdown().await;

        backup::copy(&source, &target, |_| {}).await.unwrap();
        let node = builder(&*target)
            .projection(projection())
            .start()
            .await
            .unwrap();
        label(&node, 2, "y").await;
        assert_eq!(rows(&node).await, ["x", "y"], "has_tables: {has_tables}");
        node.shutdown().await;
    }
}

/// Reads the labels first. The part logs each amount, and waits at `latch` for the amount 2.
fn logging(log: &Log, latch: &Latch) -> Projection<String, Change> {
    let setup_log = log.clone();
    let log = log.clone();
    let latch = latch.clone();
    Projection::new("p", labels(), |_, _| async { Ok(()) })
        .and("accounts", accounts(), move |event, _| {
            let log = log.clone();
            let latch = latch.clone();
            async move {
                if amount(&event) == 2 {
                    latch.wait().await;
                }
                log.add(amount(&event).to_string());
                Ok(())
            }
        })
        .setup(move |_| {
            let log = setup_log.clone();
            async move {
                pass(secs(3)).await;
                log.add("setup");
                Ok(())
            }
        })
}

#[tokio::test(start_paused = true)]
async fn the_setup_never_overlaps_a_handler_of_a_part() {
    let log = Log::default();
    let latch = Latch::default();
    let (node, projection) = start("memory:", logging(&log, &latch)).await;
    deposit(&node, "a", [1, 2]).await;
    latch.reached().await;
    projection.rebuild().await.unwrap();
    pass(secs(10)).await;
    latch.open(2);
    caught_up(&projection).await;
    assert_eq!(log.all(), ["setup", "1", "2", "setup", "1", "2"]);
}

#[tokio::test(start_paused = true)]
async fn rebuilds_respect_the_history_of_a_part() {
    let log = Log::default();
    let (node, projection) = start("memory:", logging(&log, &Latch::default())).await;
    deposit(&node, "a", [1]).await;
    let history = accounts().history(node.system(), Offset::START);
    let written: Vec<_> = history.try_collect().await.unwrap();
    let time = written[0].time + secs(1);
    pass(secs(2)).await;
    deposit(&node, "a", [3]).await;
    caught_up(&projection).await;
    projection.rebuild_from(time).await.unwrap();
    caught_up(&projection).await;
    assert_eq!(log.all(), ["setup", "1", "3", "setup", "3"]);

    node.grain::<Account>("a".into()).close().await.unwrap();
    let expected = ProjectionError::HistoryDeleted {
        name: "p".into(),
        kind: "Account".into(),
    };
    assert_eq!(projection.rebuild().await, Err(expected));
}

#[tokio::test(start_paused = true)]
async fn names_cannot_collide_with_parts() {
    let root = |name| Projection::new(name, accounts(), |_, _| async { Ok(()) });
    let with_part = |name| root("p").and(name, accounts(), |_, _| async { Ok(()) });
    for projection in [root("p/q"), with_part(""), with_part("q/r")] {
        let error = builder("memory:")
            .projection(projection)
            .start()
            .await
            .unwrap_err();
        let is_invalid = matches!(
            error,
            NodeError::Projection(ProjectionError::InvalidName(_))
        );
        assert!(is_invalid, "{error}");
    }
}

#[tokio::test]
async fn parts_that_read_one_kind_have_their_own_keys() {
    let (_folder, url) = sqlite();
    let keys = std::sync::Arc::new(std::sync::Mutex::new(Vec::new()));
    let note = || {
        let keys = keys.clone();
        move |event: Event<u64, Option<Label>>, _: ActorSystem| {
            keys.lock().unwrap().push(event.idempotency_key());
            std::future::ready(Ok(()))
        }
    };
    let projection = Projection::new("p", labels(), note())
        .and("b", labels(), note())
        .and("c", labels(), note());
    let node = builder(&*url).projection(projection).start().await.unwrap();
    label(&node, 1, "a").await;
    caught_up(&node.projection("p")).await;

    let keys = std::collections::BTreeSet::from_iter(keys.lock().unwrap().clone());
    assert_eq!(keys.len(), 3, "{keys:?}");
}
