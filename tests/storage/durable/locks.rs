//! A row that another PostgreSQL transaction has locked delays only the entities that need it.

use akt::persistence::PostgresStore;
use akt::persistence::encryption::{Encryption, MasterKey, PostgresKeyStore};
use akt::persistence::store::LogSync;
use tokio_postgres::Client;

use crate::durable::fixtures::*;
use crate::durable::postgres::{connect, database};

const LOCK_ENTITY: &str = "SELECT FROM akt_entities WHERE key = $1 FOR UPDATE";

/// Runs `sql` on the key of the list `key`, in a transaction that stays open.
async fn lock(url: &str, sql: &str, key: &str) -> Client {
    let client = connect(url).await;
    client.batch_execute("BEGIN").await.unwrap();
    let key = entity("List", key).key.to_vec();
    assert_eq!(client.execute(sql, &[&key]).await.unwrap(), 1);
    client
}

/// Pushes an item to each of 40 lists at once, so that they share batches.
async fn push_others(node: &Node) {
    let push = |key: u64| list(node, &key.to_string()).push(1).into_future();
    for result in join_all((0..40).map(push)).await {
        result.unwrap();
    }
}

/// Checks that `call` waits for `holder`, and succeeds after it, while other lists are served.
async fn check_waits_alone<T: Send + 'static, E: std::fmt::Debug + Send + 'static>(
    node: &Node,
    holder: Client,
    call: impl Future<Output = Result<T, E>> + Send + 'static,
) -> T {
    let call = tokio::spawn(call);
    let began = std::time::Instant::now();
    while began.elapsed() < secs(1) {
        push_others(node).await;
    }
    assert!(!call.is_finished());
    holder.batch_execute("ROLLBACK").await.unwrap();
    call.await.unwrap().unwrap()
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn creation_write_and_load_wait_alone() {
    let url = database("locked_entity").await;
    let node = node_at(&*url, 0).await;
    let push = |node: &Node| list(node, "a").push(1).timeout(secs(30)).into_future();
    let insert = "INSERT INTO akt_entities (kind, key) VALUES ('List', $1)";
    let holder = lock(&url, insert, "a").await;
    assert_eq!(check_waits_alone(&node, holder, push(&node)).await, 1);

    let holder = lock(&url, LOCK_ENTITY, "a").await;
    assert_eq!(check_waits_alone(&node, holder, push(&node)).await, 2);

    node.shutdown().await;
    let node = node_at(&*url, 0).await;
    let holder = lock(&url, LOCK_ENTITY, "a").await;
    assert_eq!(check_waits_alone(&node, holder, push(&node)).await, 3);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn locked_record_waits_alone() {
    let url = database("locked_record").await;
    let node = node_at(&*url, 0).await;
    let remind = |delay| {
        run(&list(&node, "a"), move |_, ctx| {
            ctx.reminder("r").once(secs(delay), |me| me.push(1));
        })
    };
    remind(3600).await.unwrap();
    let select = "SELECT FROM akt_records WHERE key = $1 AND due IS NOT NULL FOR UPDATE";
    let holder = lock(&url, select, "a").await;
    check_waits_alone(&node, holder, remind(7200)).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn locked_data_key_waits_alone() {
    let url = database("locked_key").await;
    let keys = PostgresKeyStore::connect(&url).await.unwrap();
    let encryption = Encryption::new(MasterKey::new([1; 32]), keys);
    let node = builder(&*url).encryption(encryption).grain::<List>();
    let node = node.start().await.unwrap();
    let holder = lock(&url, "INSERT INTO akt_keys VALUES ('List', $1, 1, '')", "a").await;
    let push = list(&node, "a").push(1).timeout(secs(30)).into_future();
    assert_eq!(check_waits_alone(&node, holder, push).await, 1);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn lasting_lock_is_unavailable_and_changes_nothing() {
    let url = database("lasting_lock").await;
    let node = node_at(&*url, 0).await;
    let a = list(&node, "a");
    a.push(1).await.unwrap();
    let other_node = node_at(&*url, 0).await;
    let elsewhere = list(&other_node, "a");
    let store = PostgresStore::connect(&url).await.unwrap();
    let holder = lock(&url, LOCK_ENTITY, "a").await;
    let (write, read, direct) = tokio::join!(
        a.push(2).timeout(secs(30)),
        elsewhere.items().timeout(secs(30)),
        store.activate(vec![entity("List", "a")], LogSync::Awaited),
    );
    assert_eq!(kind(write), Unavailable);
    assert!(read.is_err(), "{read:?}");
    assert_eq!(direct.unwrap_err().kind(), Unavailable);
    holder.batch_execute("ROLLBACK").await.unwrap();
    assert_eq!(filled(&a, 1).await, [1]);
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn direct_call_waits_for_a_lock() {
    let url = database("direct_lock").await;
    let store = PostgresStore::connect(&url).await.unwrap();
    let activate = || store.activate(vec![entity("List", "a")], LogSync::Awaited);
    activate().await.unwrap();
    let holder = lock(&url, LOCK_ENTITY, "a").await;
    let release = holder.batch_execute("SELECT pg_sleep(1); ROLLBACK");
    let (found, released) = tokio::join!(activate(), release);
    released.unwrap();
    assert_eq!(found.unwrap()[0].epoch, 2);
}

fn deposit(node: &Node, key: &str) -> impl Future<Output = Result<(), AskError>> + Send + use<> {
    let account = node.grain::<Account>(key.to_owned());
    let call = account.emit(vec![Change::Deposited(1)]);
    call.timeout(secs(30)).into_future()
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn locked_slice_delays_only_its_own_writers() {
    let url = database("locked_slice").await;
    let node = node_at(&*url, 0).await;
    let slice = entity("Account", "a").slice();
    let keys = (0..).map(|key: u64| key.to_string());
    let is_affected = |key: &String| entity("Account", key).slice() == slice;
    let affected: Vec<_> = keys.clone().filter(is_affected).take(3).collect();
    let others: Vec<_> = keys.filter(|key| !is_affected(key)).take(40).collect();
    deposit(&node, "a").await.unwrap();
    let holder = connect(&url).await;
    let select = format!("BEGIN; SELECT FROM akt_slices WHERE slice = {slice} FOR UPDATE");
    holder.batch_execute(&select).await.unwrap();

    // Each round adds a writer of the locked slice to the batches of the others.
    let mut waiting = Vec::new();
    for key in &affected {
        waiting.push(tokio::spawn(deposit(&node, key)));
        let deposits = join_all(others.iter().map(|key| deposit(&node, key)));
        let (deposits, ()) = tokio::join!(deposits, push_others(&node));
        deposits.into_iter().for_each(Result::unwrap);
    }
    assert!(waiting.iter().all(|call| !call.is_finished()));
    holder.batch_execute("ROLLBACK").await.unwrap();
    for (key, call) in affected.into_iter().zip(waiting) {
        call.await.unwrap().unwrap();
        assert_eq!(node.grain::<Account>(key).read().await.unwrap().0, 1);
    }
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn slow_commit_of_another_node_is_awaited() {
    let url = database("slow_commit").await;
    let node = node_at(&*url, 0).await;
    let slice = entity("Account", "a").slice();
    deposit(&node, "a").await.unwrap();
    // A fake commit, which begins like a real one and holds the slice for 2.5 s.
    let commit = format!(
        "WITH accepted AS (UPDATE akt_slices SET position = position WHERE slice = {slice} RETURNING 1)
         SELECT pg_sleep(2.5) FROM accepted"
    );
    let holder = connect(&url).await;
    let observer = connect(&url).await;
    let write = async {
        let is_sleeping = "SELECT FROM pg_stat_activity
            WHERE wait_event = 'PgSleep' AND datname = current_database()";
        let began = std::time::Instant::now();
        while observer.execute(is_sleeping, &[]).await.unwrap() == 0 {
            assert!(began.elapsed() < secs(30), "the fake commit did not start");
        }
        deposit(&node, "a").await
    };
    let (committed, written) = tokio::join!(holder.batch_execute(&commit), write);
    committed.unwrap();
    written.unwrap();
    let account = node.grain::<Account>("a".to_owned());
    assert_eq!(account.read().await.unwrap().0, 2);
}
