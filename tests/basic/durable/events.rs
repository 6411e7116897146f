//! Event sourcing.

use akt::persistence::store::LogSync;
use akt::testkit::{Scenario, StateScenario};

use akt_tests::durable::Change::{Deposited, Withdrawn};
use akt_tests::durable::*;

async fn account(store: &MemoryStore) -> AccountRef {
    node_at(store.clone(), 0).await.grain::<Account>("a".into())
}

async fn numbers(store: &MemoryStore) -> Vec<u64> {
    let events = store
        .events(&entity("Account", "a"), 0, 1000)
        .await
        .unwrap();
    events.iter().map(|event| event.number).collect()
}

#[tokio::test(start_paused = true)]
async fn recovery_replays_only_the_events_after_the_snapshot() {
    let store = MemoryStore::new();
    let first = account(&store).await;
    for _ in 0..32 {
        first.emit(vec![Deposited(2)]).await.unwrap();
    }
    assert_eq!(first.withdraw(4).await, Ok(60));
    assert_eq!(account(&store).await.read().await, Ok((60, 3)));
    assert_eq!(numbers(&store).await, Vec::from_iter(26..=33));
}

#[tokio::test(start_paused = true)]
async fn panic_in_apply_commits_none_of_the_events() {
    let store = MemoryStore::new();
    let account = account(&store).await;
    assert_eq!(
        account.emit(vec![Deposited(1), Withdrawn(2)]).await,
        Err(AskError::Panicked)
    );
    assert!(account.withdraw(1).await.is_err());
    assert_eq!(
        (account.read().await, store.commits()),
        (Ok((0, 0)), SCHEMA_COMMIT)
    );
}

#[tokio::test(start_paused = true)]
async fn deletion_removes_the_events_and_keeps_their_numbering() {
    let store = MemoryStore::new();
    let first = account(&store).await;
    (0..2).for_each(|_| first.emit(vec![Deposited(5)]).tell().unwrap());
    first.close().tell().unwrap();
    first.emit(vec![Deposited(1)]).await.unwrap();
    assert_eq!(numbers(&store).await, [3]);
    assert_eq!(account(&store).await.read().await, Ok((1, 1)));
}

#[tokio::test(start_paused = true)]
async fn undecodable_or_missing_event_is_named() {
    for events in [vec!["\x01garbage".into()], vec![]] {
        let store = MemoryStore::new();
        let id = entity("Account", "a");
        store
            .activate(vec![id.clone()], LogSync::Awaited)
            .await
            .unwrap();
        let mut write = akt::persistence::store::Write::new(id, 1, 0);
        write.events = events;
        write.last_event = 1;
        store.commit(vec![write]).await.unwrap();
        let result = account(&store).await.read().await;
        assert!(format!("{result:?}").contains("event 1"), "{result:?}");
        assert_eq!(kind(result), Corrupt);
    }
}

#[tokio::test(start_paused = true)]
async fn scenario_reports_events_reply_and_state() {
    let given = || {
        Scenario::new(Account::default)
            .key("a".to_owned())
            .given((0..600).map(|_| Deposited(1)))
    };
    given()
        .when(|account| account.withdraw(3))
        .await
        .then_events([Withdrawn(3)])
        .then_reply(Ok(597))
        .then_state(|account| assert_eq!(account.balance, 597));
    given()
        .when(|account| account.withdraw(601))
        .await
        .then_events([])
        .then_reply(Err("a is short".into()));
}

#[tokio::test(start_paused = true)]
async fn state_scenario_reports_the_reply_and_the_stored_state() {
    let empty = || StateScenario::new(List::default).key("a".to_owned());
    let given = || {
        empty().given(List {
            items: vec![1],
            ..List::default()
        })
    };
    given()
        .when(|list| list.push(2))
        .await
        .then_reply(Ok(2))
        .then_state(|list| assert_eq!(list.items, [1, 2]));
    empty().when(|list| list.items()).await.then_no_state();
    given()
        .when(|list| list.push_and_err(2))
        .await
        .then_reply(Err("no".into()))
        .then_state(|list| assert_eq!(list.items, [1]));
    given()
        .when(|list| list.push_despite_err(2))
        .await
        .then_reply(Err("no".into()))
        .then_state(|list| assert_eq!(list.items, [1, 2]));
}

#[tokio::test(start_paused = true)]
async fn callback_cannot_change_the_state_without_an_event() {
    let account = account(&MemoryStore::new()).await;
    let error = account.bypass_events().await.unwrap_err();
    assert!(error.to_string().contains("without an event"), "{error}");
    assert_eq!(account.read().await, Ok((0, 0)));
}

#[message]
enum Edit {
    Append(Vec<u8>),
    Shorten(u64),
}

#[grain(key = String, name = "Document", durable(events = Edit, keep_events = 0))]
#[derive(Default)]
struct Document {
    bytes: Vec<u8>,
}

#[handlers]
impl Document {
    #[handler]
    pub fn edit(&self, edit: Edit, ctx: &mut Ctx<Self>) {
        ctx.emit(edit);
    }

    #[handler]
    pub fn replace(&self, bytes: Vec<u8>, ctx: &mut Ctx<Self>) {
        ctx.emit(Edit::Append(vec![0]));
        ctx.delete_state();
        ctx.emit(Edit::Append(bytes));
    }

    #[handler]
    pub fn length(&self) -> u64 {
        self.bytes.len() as u64
    }

    #[on(event)]
    fn apply(&mut self, edit: Edit) {
        match edit {
            Edit::Append(bytes) => self.bytes.extend(bytes),
            Edit::Shorten(length) => self.bytes.truncate(length as usize),
        }
    }
}

async fn document(store: &MemoryStore) -> DocumentRef {
    let node = overlapping(store.clone()).grain::<Document>().start().await;
    node.unwrap().grain::<Document>("a".into())
}

#[tokio::test(start_paused = true)]
async fn event_after_a_deletion_is_kept() {
    let store = MemoryStore::new();
    let a = document(&store).await;
    a.edit(Edit::Append(vec![0; 10])).await.unwrap();
    a.replace(vec![0; 3]).await.unwrap();
    assert_eq!(a.length().await, Ok(3));
    assert_eq!(document(&store).await.length().await, Ok(3));
    let events = store.events(&entity("Document", "a"), 0, 9).await.unwrap();
    assert_eq!(Vec::from_iter(events.iter().map(|event| event.number)), [3]);
}

#[tokio::test(start_paused = true)]
async fn oversized_snapshot_is_skipped() {
    let logs = akt_tests::support::Warnings::capture();
    let store = MemoryStore::new();
    let a = document(&store).await;
    for _ in 0..99 {
        a.edit(Edit::Append(vec![0; 50_000])).await.unwrap();
    }
    a.edit(Edit::Shorten(4_900_000)).await.unwrap();
    assert!(logs.take().contains("skipping a snapshot"));
    let a = document(&store).await;
    assert_eq!(a.length().await, Ok(4_900_000));
    a.edit(Edit::Shorten(1)).await.unwrap();
    assert_eq!(
        store.events(&entity("Document", "a"), 0, 9).await,
        Ok(Vec::new())
    );
    assert_eq!(document(&store).await.length().await, Ok(1));
}

#[tokio::test(start_paused = true)]
async fn watched_handler_cannot_emit_or_delete() {
    let store = MemoryStore::new();
    let account = account(&store).await;

    // Neither a handler that could emit, nor another caller's event, ends a view.
    let mut unchanged = account.emit(Vec::new()).watch();
    assert_eq!(soon(unchanged.recv()).await, Some(Ok(())));
    let mut balance = account.read().watch();
    assert_eq!(soon(balance.recv()).await, Some(Ok((0, 0))));
    account.emit(vec![Deposited(5)]).await.unwrap();
    assert_eq!(soon(balance.recv()).await, Some(Ok((5, 1))));
    drop((unchanged, balance));

    let emitting = account.emit(vec![Deposited(1)]).watch();
    for mut view in [emitting, account.close().watch()] {
        let refusal = soon(view.recv()).await.unwrap().unwrap_err();
        assert!(refusal.to_string().contains("only reads"), "{refusal}");
        assert_eq!(soon(view.recv()).await, None);
    }
    assert_eq!(numbers(&store).await, [1]);
}
