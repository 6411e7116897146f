//! Listing, showing, repairing, purging and expiring stored grains.

use std::collections::{BTreeMap, HashSet};
use std::net::IpAddr;
use std::sync::{Arc, Barrier};
use std::time::{Duration, SystemTime};

use akt::grain::GrainKind;
use akt::node::NodeBuilder;
use akt::persistence::StoreSource;
use akt::persistence::data::{DataError, DataStream, StoredEntity};
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::{EntityId, LogSync, Snapshot, Write, WriteOutcome};
use akt_tests::support::eventually;
use futures_util::TryStreamExt;
use serde_json::{Value, json};

use crate::durable::fixtures::*;

#[message(version = 2, from(Tier))]
#[derive(Default)]
enum Plan {
    #[default]
    Free,
    Trial(Duration),
    Team(u8, char),
    Paid {
        price: f32,
    },
}

#[message]
struct Tier;

impl From<Tier> for Plan {
    fn from(_: Tier) -> Self {
        Self::Free
    }
}

#[message]
struct Tree {
    children: Vec<Tree>,
}

#[grain(key = u32, name = "Profile", durable(changes), consistency = strict)]
#[derive(Default)]
struct Profile {
    big: i128,
    ratio: f64,
    plans: Vec<Plan>,
    nested: Vec<Option<Option<()>>>,
    by_id: BTreeMap<u64, (bool, String)>,
    by_pair: BTreeMap<(u8, u8), Result<u8, String>>,
    tags: HashSet<String>,
    blobs: Vec<Vec<u8>>,
    seen: Option<SystemTime>,
    address: Option<IpAddr>,
    tree: Option<Box<Tree>>,
    #[message(codec = json)]
    extra: Vec<String>,
}

#[handlers]
impl Profile {
    #[handler]
    pub fn login(&mut self, user: String, #[redact] password: String) -> Result<(), String> {
        let _ = password;
        Err(format!("{user} is unknown"))
    }

    #[handler]
    pub fn plan_login(&mut self, hours: u64, ctx: &mut Ctx<Self>) {
        ctx.reminder("login").once(secs(3600 * hours), |profile| {
            profile.login("ada".into(), "secret".into())
        });
    }

    #[handler]
    pub fn big(&self) -> i128 {
        self.big
    }
}

async fn all<T>(stream: DataStream<T>) -> Vec<T> {
    stream.try_collect().await.unwrap()
}

fn stored_list(node: &Node, key: &str) -> StoredEntity {
    node.stored::<List>().entity(&key.to_owned()).unwrap()
}

async fn state(entity: &StoredEntity) -> Value {
    entity.state().await.unwrap().state.unwrap()
}

async fn replace(entity: &StoredEntity, state: Value) -> Result<(), DataError> {
    let version = entity.state().await.unwrap().version;
    let repaired = entity.replace_state(version, &state).await?;
    assert!(repaired.unconfirmed.is_empty());
    Ok(())
}

/// Writes to an entity as a new activation.
async fn overwrite(store: &dyn Store, id: EntityId, change: impl FnOnce(&mut Write)) {
    let found = store
        .activate(vec![id.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(id, found.epoch, found.sequence);
    write.last_event = found.last_event;
    change(&mut write);
    let outcomes = store.commit(vec![write]).await.unwrap();
    assert_eq!(outcomes, [WriteOutcome::Committed]);
}

async fn lists_without_fencing(node: &Node) {
    let lists = node.stored::<List>();
    let keys = (0..300).map(|number| format!("many-{number}"));
    let pushed = join_all(keys.map(|key| list(node, &key).push(1).into_future())).await;
    assert!(pushed.iter().all(Result::is_ok));
    list(node, "unwritten").items().await.unwrap();
    assert_eq!(all(lists.keys("")).await.len(), 300);
    assert_eq!(all(lists.keys("many-29")).await.len(), 11);
    assert!(!stored_list(node, "unwritten").exists().await.unwrap());
    assert!(stored_list(node, "many-7").exists().await.unwrap());
    assert!(all(lists.check()).await.is_empty());
    let kinds = node.stored_kinds().await.unwrap();
    assert_eq!(Vec::from_iter(kinds.iter().map(|it| &it.kind)), ["List"]);
    assert!(kinds[0].entities == 300 && kinds[0].bytes > 300);
    // A fenced activation would fail this write.
    assert_eq!(list(node, "many-7").push(2).await, Ok(2));
}

async fn replaces_a_corrupt_state(node: &Node, raw: &dyn Store) {
    let broken = list(node, "broken");
    let stored = stored_list(node, "broken");
    overwrite(raw, entity("List", "broken"), |write| {
        let state = Some(b"\x01\x0c"[..].into());
        write.snapshot = Some(Snapshot { state, event: 0 });
    })
    .await;
    assert_eq!(kind(broken.items().await), Corrupt);
    let problems = all(node.stored::<List>().check()).await;
    assert!(problems.len() == 1 && problems[0].1.reason.contains("malformed"));
    assert_eq!(stored.state().await.unwrap().state, None);

    let fixed = json!({ "items": [7], "text": "" });
    replace(&stored, fixed.clone()).await.unwrap();
    assert_eq!(broken.items().await, Ok(vec![7]));
    let outdated = stored.state().await.unwrap().version;
    assert_eq!(broken.push(8).await, Ok(2));
    let refused = stored.replace_state(outdated, &fixed).await;
    assert!(matches!(refused, Err(DataError::Changed)));
    assert_eq!(broken.push(9).await, Ok(3));
    replace(&stored, fixed).await.unwrap();
    assert_eq!(broken.items().await, Ok(vec![7]), "a read is not stale");
    stored.reset().await.unwrap();
    assert_eq!(broken.items().await, Ok(vec![]));
}

async fn shows_history_and_skips_an_event(node: &Node, raw: &dyn Store) {
    let key = "history".to_owned();
    let account = node.grain::<Account>(key.clone());
    let stored = node.stored::<Account>().entity(&key).unwrap();
    for amount in 1..=12 {
        account.emit(vec![Change::Deposited(amount)]).await.unwrap();
        if amount == 4 {
            let view = stored.state_at(3).await.unwrap();
            assert_eq!(view.state, Some(json!({ "balance": 6 })));
        }
    }
    let view = stored.state_at(11).await.unwrap();
    assert_eq!(view.state, Some(json!({ "balance": 66 })));
    for gone in [7, 13] {
        let missing = stored.state_at(gone).await;
        assert!(matches!(missing, Err(DataError::NotFound(_))), "{gone}");
    }
    let events = all(stored.events(0)).await;
    assert_eq!(events[0].number, 6);
    assert_eq!(events[0].event, Ok(json!({ "Deposited": 6 })));

    let id = entity("Account", &key);
    let valid = raw.events(&id, 11, 1).await.unwrap().remove(0).data;
    overwrite(raw, id, |write| {
        write.events = vec![b"\x01junk"[..].into(), valid];
        write.last_event += 2;
    })
    .await;
    let problem = stored.check().await.unwrap().unwrap();
    assert_eq!(problem.event, Some(13));
    let refused = stored.skip_event(12).await;
    assert!(matches!(refused, Err(DataError::Invalid(_))));
    stored.skip_event(13).await.unwrap();
    assert_eq!(account.read().await.unwrap().0, 78 + 12);
    replace(&stored, json!({ "balance": 5 })).await.unwrap();
    assert_eq!(account.withdraw(1).await, Ok(4));
    assert_eq!(state(&stored).await, json!({ "balance": 4 }));
}

async fn retries_and_drops_a_poison_message(node: &Node) {
    let to = list(node, "poisoned");
    let stored = stored_list(node, "poisoned");
    list(node, "sender").forward(to.clone(), 13).await.unwrap();
    let has_failed = async |count| {
        let calls = all(stored.calls()).await;
        calls.iter().any(|call| call.failures >= count)
    };
    eventually("the first failure", async || has_failed(1).await).await;
    let (key, call) = all(node.stored::<List>().calls()).await.remove(0);
    assert_eq!(key, "poisoned");
    assert!(call.is_failing() && call.sent.is_some() && call.method == Some("push"));
    assert_eq!(call.arguments.as_deref(), Some("item: 13"));
    stored.retry_call(call.id).await.unwrap();
    eventually("the second failure", async || has_failed(2).await).await;
    stored.drop_call(call.id).await.unwrap();
    assert_eq!(all(stored.calls()).await, []);
    let again = stored.drop_call(call.id).await;
    assert!(matches!(again, Err(DataError::NotFound(_))));
}

async fn purges(node: &Node, raw: &dyn Store) {
    let id = entity("List", "purged");
    let purged = list(node, "purged");
    assert_eq!(purged.push(1).idempotency_key("k").await, Ok(1));
    run(&purged, |_, ctx| {
        ctx.reminder("r").once(secs(9999), |list| list.push(5));
    })
    .await
    .unwrap();
    let paused = raw.read(&id).await.unwrap().unwrap();
    let stored = stored_list(node, "purged");
    stored.purge().await.unwrap();
    assert!(!stored.exists().await.unwrap());
    let records = raw.scan(&id, &[1], &[255], 9).await;
    assert_eq!(records.unwrap(), []);
    let late = Write::new(id, paused.epoch, paused.sequence);
    let outcomes = raw.commit(vec![late]).await.unwrap();
    assert_eq!(outcomes, [WriteOutcome::Conflict]);
    assert_eq!(purged.push(2).idempotency_key("k").await, Ok(1));
    assert_eq!(purged.items().await, Ok(vec![2]));
    let unknown = stored_list(node, "unknown").purge().await;
    assert!(matches!(unknown, Err(DataError::NotFound(_))));
}

/// A store, and its keys if it is encrypted.
struct Backend {
    store: Arc<dyn Store>,
    encryption: Option<Encryption>,
}

impl Backend {
    fn builder(&self) -> NodeBuilder {
        let builder = builder(Arc::clone(&self.store));
        match &self.encryption {
            Some(encryption) => builder.encryption(encryption.clone()),
            None => builder,
        }
    }

    async fn node(&self) -> Node {
        let builder = self.builder().grain::<List>().grain::<Account>();
        builder.start().await.unwrap()
    }
}

async fn open(url: &str) -> Backend {
    Backend {
        store: StoreSource::from(url).open().await.unwrap(),
        encryption: None,
    }
}

async fn encrypted(url: &str) -> Backend {
    let encryption = Encryption::new(MasterKey::new([7; 32]), MemoryKeyStore::new());
    Backend {
        encryption: Some(encryption),
        ..open(url).await
    }
}

async fn expires(backend: &Backend) {
    let kind = GrainKind::<List>::default().expire_after(Duration::from_millis(300));
    let node = backend.builder().grain_kind(kind).start().await.unwrap();
    eventually("the expiry", async || {
        all(node.stored::<List>().keys("")).await.is_empty()
    })
    .await;
    node.shutdown().await;
}

async fn check_operations(backend: Backend) {
    let node = backend.node().await;
    let mut raw = Arc::clone(&backend.store);
    if let Some(encryption) = &backend.encryption {
        raw = encryption.wrap(raw).await.unwrap();
    }
    Box::pin(lists_without_fencing(&node)).await;
    Box::pin(replaces_a_corrupt_state(&node, &*raw)).await;
    Box::pin(shows_history_and_skips_an_event(&node, &*raw)).await;
    Box::pin(retries_and_drops_a_poison_message(&node)).await;
    Box::pin(purges(&node, &*raw)).await;
    node.shutdown().await;
    Box::pin(expires(&backend)).await;
}

#[tokio::test(start_paused = true)]
async fn operations_in_memory() {
    check_operations(open("memory:").await).await;
}

#[tokio::test(start_paused = true)]
async fn operations_through_encryption() {
    check_operations(encrypted("memory:").await).await;
}

#[tokio::test]
async fn operations_on_sqlite() {
    let folder = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}/store.db", folder.path().display());
    check_operations(open(&url).await).await;
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn operations_on_encrypted_postgres() {
    check_operations(encrypted(&crate::durable::postgres::database("data").await).await).await;
}

#[tokio::test(start_paused = true)]
async fn repairs_an_erased_grain() {
    let node = encrypted("memory:").await.node().await;
    let restores = || metric(&node, "akt_store_errors_total{operation=\"restore");
    assert_eq!(restores(), 0);
    list(&node, "a").push(1).await.unwrap();
    node.erase::<List>("a".into()).await.unwrap();
    let stored = stored_list(&node, "a");
    assert!(!stored.exists().await.unwrap());
    replace(&stored, json!({ "items": [2], "text": "" }))
        .await
        .unwrap();
    assert_eq!(list(&node, "a").push(3).await, Ok(2));
    stored.purge().await.unwrap();
    assert_eq!(list(&node, "a").push(4).await, Ok(1));
    pass(5).await;
    assert_eq!(restores(), 0);
}

async fn profile() -> (Node, ProfileRef, StoredEntity) {
    let node = builder(MemoryStore::new()).grain::<Profile>();
    let node = node.start().await.unwrap();
    let stored = node.stored::<Profile>().entity(&1).unwrap();
    let profile = node.grain::<Profile>(1);
    (node, profile, stored)
}

#[tokio::test(start_paused = true)]
async fn json_round_trips_and_is_checked() {
    let (_node, profile, stored) = profile().await;
    let valid = json!({
        "big": i128::MIN.to_string(),
        "ratio": "NaN",
        "plans": ["Free", { "Trial": "1m 30s 5ns" }, { "Team": [3, "é"] }, { "Paid": { "price": 0.5 } }],
        "nested": [null, { "Some": null }, { "Some": { "Some": null } }],
        "by_id": { "7": [true, "<b>"], u64::MAX.to_string(): [false, ""] },
        "by_pair": [[[1, 2], { "Ok": 3 }], [[4, 5], { "Err": "no" }]],
        "tags": ["a"],
        "blobs": [{ "utf8": "text" }, { "hex": "00ff" }],
        "seen": "2030-01-31T12:00:00.000000001Z",
        "address": "::1",
        "tree": { "children": [{ "children": [] }] },
        "extra": { "utf8": "[\"coded\"]" },
    });
    assert_eq!(profile.big().await, Ok(0));
    replace(&stored, valid.clone()).await.unwrap();
    assert_eq!(state(&stored).await, valid);
    assert_eq!(profile.big().await, Ok(i128::MIN));
    let changes = all(stored.events(0)).await;
    assert!(changes.len() == 1 && changes[0].event == Ok(valid.clone()));

    for (field, value, reason) in [
        ("bug", json!(1), "unknown field `bug`"),
        ("big", json!(1.5), "`big`: expected an integer"),
        ("plans", json!(["Gold"]), "Free, Trial, Team, Paid"),
        ("plans", json!([{ "Team": [256, "x"] }]), "256 does not fit"),
        ("plans", json!([{ "Paid": {} }]), "`price` is missing"),
        ("by_id", json!({ "-1": [true, ""] }), "not negative"),
        ("address", json!("nowhere"), "does not fit"),
        ("extra", json!({ "utf8": "[1]" }), "`extra`"),
        ("tags", Value::Null, "expected an array"),
        ("plans", json!([{ "Trial": 1 }]), "[0]: `Trial`: `0`: "),
        ("by_id", json!({ "7": [1, ""] }), r#"`by_id`: "7": [0]: "#),
        ("by_pair", json!([[[1, 2], 3]]), "`by_pair`: [1,2]: "),
        ("by_pair", json!([[1]]), "an object or an array of pairs"),
    ] {
        let mut invalid = valid.clone();
        invalid[field] = value;
        let error = replace(&stored, invalid).await.unwrap_err();
        assert!(matches!(error, DataError::Invalid(_)), "{error}");
        assert!(error.to_string().contains(reason), "{error}");
    }
    assert_eq!(state(&stored).await, valid);
    stored.reset().await.unwrap();
    assert_eq!(all(stored.events(0)).await[0].event, Ok(Value::Null));
}

#[tokio::test(start_paused = true)]
async fn call_is_not_dropped_if_another_has_its_id() {
    let store = MemoryStore::new();
    let node = node_at(store.clone(), 0).await;
    let remind = |_: &mut List, ctx: &mut Ctx<List>| {
        ctx.reminder("first").once(secs(3600), |me| me.push(1));
    };
    run(&list(&node, "a"), remind).await.unwrap();
    let id = entity("List", "a");
    let reminder = store.due(&id, u64::MAX, 1).await.unwrap().remove(0);
    overwrite(&store, id, |write| {
        write.delete.push(reminder.name.clone());
        for name in akt_tests::collisions::after_prefix(1) {
            let mut copy = reminder.clone();
            copy.name = [&reminder.name[..1], &name].concat().into();
            write.put.push(copy);
        }
    })
    .await;
    let stored = stored_list(&node, "a");
    let calls = all(stored.calls()).await;
    assert_eq!(calls[0].id, calls[1].id);
    let refused = stored.drop_call(calls[1].id).await;
    assert!(matches!(refused, Err(DataError::Invalid(_))));
    assert_eq!(all(stored.calls()).await.len(), 2);
}

#[tokio::test(start_paused = true)]
async fn calls_hide_redacted_arguments() {
    let (_node, profile, stored) = profile().await;
    profile.plan_login(5).await.unwrap();
    let call = all(stored.calls()).await.remove(0);
    let expected = r#"user: "ada", password: …"#;
    assert_eq!(call.arguments.as_deref(), Some(expected));
    assert!(call.reminder.as_deref() == Some("login") && !call.is_failing());
    stored.retry_call(call.id).await.unwrap();
    pass(1).await;
    let (id, failed) = all(stored.failed_calls()).await.remove(0);
    assert_eq!(failed.arguments(), expected);
    stored.retry_call(id).await.unwrap();
    pass(1).await;
    let (id, again) = all(stored.failed_calls()).await.remove(0);
    assert!(again.arguments() == expected && again.time() > failed.time());
    stored.drop_call(id).await.unwrap();
    assert!(all(stored.failed_calls()).await.is_empty());
}

#[message]
#[derive(Debug, Clone)]
struct Card {
    label: String,
    #[redact]
    number: String,
}

#[message(name = "Card")]
struct UnmarkedCard {
    label: String,
    number: String,
}

#[grain(key = u8, name = "Wallet", durable(events = UnmarkedCard))]
#[derive(Default)]
struct OldWallet;

#[handlers]
impl OldWallet {
    #[handler]
    pub fn add(&self, label: String, number: String, ctx: &mut Ctx<Self>) {
        ctx.emit(UnmarkedCard { label, number });
    }

    #[on(event)]
    fn apply(&mut self, _card: UnmarkedCard) {}
}

#[grain(key = u8, name = "Wallet", durable(events = Card))]
#[derive(Default)]
struct Wallet {
    cards: Vec<Card>,
    #[redact]
    last: String,
}

#[handlers]
impl Wallet {
    #[handler]
    pub fn numbers(&self) -> Vec<String> {
        let numbers = self.cards.iter().map(|card| card.number.clone());
        numbers.chain([self.last.clone()]).collect()
    }

    #[handler]
    pub fn renew(&self, card: Card, ctx: &mut Ctx<Self>) {
        ctx.reminder("renew").once(secs(9000), |me| me.renew(card));
    }

    #[on(event)]
    fn apply(&mut self, card: Card) {
        self.last.clone_from(&card.number);
        self.cards.push(card);
    }
}

#[tokio::test(start_paused = true)]
async fn redacted_fields_are_hidden_and_survive_a_replacement() {
    let store = MemoryStore::new();
    let node = builder(store.clone()).grain::<OldWallet>();
    let node = node.start().await.unwrap();
    for (label, number) in [("home", "4111"), ("work", "5500")] {
        let wallet = node.grain::<OldWallet>(0);
        wallet.add(label.into(), number.into()).await.unwrap();
    }
    node.shutdown().await;

    let node = builder(store).grain::<Wallet>().start().await.unwrap();
    let wallet = node.grain::<Wallet>(0);
    let stored = node.stored::<Wallet>().entity(&0).unwrap();
    let card = |label| json!({ "label": label, "number": "<redacted>" });
    let with = |cards| json!({ "cards": cards, "last": "<redacted>" });
    assert_eq!(state(&stored).await, with([card("home"), card("work")]));
    assert_eq!(all(stored.events(0)).await[0].event, Ok(card("home")));
    let label = "new".into();
    let number = "3400".into();
    wallet.renew(Card { label, number }).await.unwrap();
    assert_eq!(all(stored.calls()).await[0].arguments.as_deref(), Some("…"));

    let renamed = replace(&stored, with([card("home"), card("job")])).await;
    assert!(matches!(renamed, Err(DataError::Invalid(_))));
    let reordered = with([card("work"), card("home")]);
    replace(&stored, reordered).await.unwrap();
    assert_eq!(wallet.numbers().await.unwrap(), ["5500", "4111", "5500"]);
}

#[message]
#[derive(Clone, PartialEq, serde::Serialize, serde::Deserialize)]
struct Pin(#[redact] String);

/// It has no `#[message]`, so only a value reveals whether it has a redacted field.
#[derive(Default, PartialEq, serde::Serialize, serde::Deserialize)]
struct Lock {
    pin: Option<Pin>,
}

#[grain(key = u8, name = "Keyring", durable)]
#[derive(Default)]
struct Keyring {
    #[message(codec = json)]
    json: Option<Pin>,
    #[message(codec = cbor)]
    cbor: Vec<Pin>,
    #[message(codec = json)]
    labels: Vec<String>,
    #[message(codec = cbor)]
    locked: Lock,
    #[message(codec = json)]
    unlocked: Lock,
    uses: u32,
}

#[handlers]
impl Keyring {
    #[handler]
    pub fn add(&mut self, pin: Pin) {
        self.json = Some(pin.clone());
        self.locked.pin = Some(pin.clone());
        self.cbor.push(pin);
        self.labels.push("door".into());
    }

    #[handler]
    pub fn read(&self) -> (u32, Vec<String>) {
        let pins = self.json.iter().chain(&self.cbor).chain(&self.locked.pin);
        (self.uses, pins.map(|pin| pin.0.clone()).collect())
    }
}

#[tokio::test(start_paused = true)]
async fn codec_is_hidden_only_with_a_redacted_field_and_survives_a_replacement() {
    let node = builder(MemoryStore::new()).grain::<Keyring>();
    let node = node.start().await.unwrap();
    let keyring = node.grain::<Keyring>(0);
    keyring.add(Pin("1234".into())).await.unwrap();

    let stored = node.stored::<Keyring>().entity(&0).unwrap();
    let with = |uses: u32| {
        json!({
            "json": "<redacted>",
            "cbor": "<redacted>",
            "labels": { "utf8": r#"["door"]"# },
            "locked": "<redacted>",
            "unlocked": { "utf8": r#"{"pin":null}"# },
            "uses": uses,
        })
    };
    assert_eq!(state(&stored).await, with(0));

    replace(&stored, with(5)).await.unwrap();
    let pins = vec!["1234".to_owned(); 3];
    assert_eq!(keyring.read().await.unwrap(), (5, pins));
}

#[message(codec = json, name = "Lock")]
#[derive(serde::Serialize, serde::Deserialize)]
struct OldCodedLock {
    pin: Pin,
}

/// It reads any JSON, also that of its neighbors.
#[message(codec = json)]
#[derive(PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
#[serde(untagged)]
enum Tag {
    Text(String),
    Table(BTreeMap<String, String>),
}

#[message(name = "Opened")]
struct OldOpened {
    pair: (Tag, Option<OldCodedLock>),
    by_tag: BTreeMap<Tag, OldCodedLock>,
    #[redact]
    code: String,
    room: String,
    #[message(codec = json)]
    pin: Pin,
    #[message(codec = json)]
    lock: Lock,
    #[message(codec = json)]
    label: String,
}

#[message(codec = json, name = "Lock", drop_fields("pin"))]
#[derive(serde::Serialize, serde::Deserialize)]
struct LockWithoutPin {}

#[message(drop_fields("code", "room", "pin"))]
struct Opened {
    pair: (Tag, Option<LockWithoutPin>),
    by_tag: BTreeMap<Tag, LockWithoutPin>,
    lock: LockWithoutPin,
    #[rename_from = "label"]
    #[message(codec = json)]
    title: String,
}

#[grain(key = u8, name = "Door", durable(events = OldOpened))]
#[derive(Default)]
struct OldDoor;

#[handlers]
impl OldDoor {
    #[handler]
    pub fn open(&self, pin: Pin, ctx: &mut Ctx<Self>) {
        let tag = || Tag::Text("blue".into());
        let lock = || OldCodedLock { pin: pin.clone() };
        ctx.emit(OldOpened {
            pair: (tag(), Some(lock())),
            by_tag: [(tag(), lock())].into(),
            code: pin.0.clone(),
            room: "hall".into(),
            pin: pin.clone(),
            lock: Lock { pin: Some(pin) },
            label: "front".into(),
        });
    }

    #[on(event)]
    fn apply(&mut self, _opened: OldOpened) {}
}

#[grain(key = u8, name = "Door", durable(events = Opened))]
#[derive(Default)]
struct Door;

#[handlers]
impl Door {
    #[handler]
    pub fn knock(&self) {}

    #[on(event)]
    fn apply(&mut self, _opened: Opened) {}
}

#[tokio::test(start_paused = true)]
async fn dropped_field_is_shown_only_if_it_is_known_to_be_unmarked() {
    let store = MemoryStore::new();
    let node = builder(store.clone()).grain::<OldDoor>();
    let node = node.start().await.unwrap();
    let door = node.grain::<OldDoor>(0);
    door.open(Pin("1234".into())).await.unwrap();
    node.shutdown().await;

    let node = builder(store).grain::<Door>().start().await.unwrap();
    node.grain::<Door>(0).knock().await.unwrap();
    let stored = node.stored::<Door>().entity(&0).unwrap();
    let pair = json!([{ "utf8": r#""blue""# }, "<redacted>"]);
    let expected = json!({
        "pair": pair,
        "by_tag": [pair],
        "code": "<redacted>",
        "room": "hall",
        "pin": "<redacted>",
        "lock": "<redacted>",
        "label": { "utf8": r#""front""# },
    });
    assert_eq!(all(stored.events(0)).await[0].event, Ok(expected));
}

#[tokio::test(start_paused = true)]
async fn backlog_metrics_reach_the_end_of_a_large_kind() {
    let node = builder(MemoryStore::new()).grain::<List>();
    let node = node.start().await.unwrap();
    run(&list(&node, "a"), |_, ctx| {
        for number in 0..10_500 {
            let name = number.to_string();
            ctx.reminder(&name).once(secs(90_000), |list| list.push(2));
        }
    })
    .await
    .unwrap();
    eventually("the backlog metric", async || {
        metric(&node, "akt_durable_calls_waiting") == 10_500
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn expiry_counts_from_the_last_write() {
    let kind = GrainKind::<List>::default().expire_after(secs(800));
    let node = builder(MemoryStore::new()).grain_kind(kind);
    let node = node.start().await.unwrap();
    for key in ["read", "written", "waiting"] {
        list(&node, key).push(1).await.unwrap();
    }
    run(&list(&node, "waiting"), |_, ctx| {
        ctx.reminder("r").once(secs(2000), |list| list.push(2));
    })
    .await
    .unwrap();
    let keys = async || all(node.stored::<List>().keys("")).await;
    pass(790).await;
    assert_eq!(list(&node, "read").items().await, Ok(vec![1]));
    list(&node, "written").push(2).await.unwrap();
    pass(280).await;
    assert_eq!(keys().await, ["waiting", "written"]);
    assert_eq!(list(&node, "read").items().await, Ok(vec![]));
    pass(1000).await;
    assert_eq!(keys().await, ["waiting"]);
    assert_eq!(list(&node, "waiting").items().await, Ok(vec![1, 2]));
    pass(1100).await;
    assert_eq!(keys().await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn lost_acknowledgment_still_stops_the_activation() {
    let (store, node, list) = start().await;
    list.push(1).await.unwrap();
    store.inject(Fault::LostAck);
    let reset = stored_list(&node, "a").reset().await;
    assert!(matches!(reset, Err(DataError::Store(error)) if error.may_have_written()));
    store.heal();
    assert_eq!(list.items().await, Ok(vec![]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repair_stops_activations_on_other_nodes() {
    let store = MemoryStore::new();
    let first = crate::durable::cluster::join(&store, None).await.unwrap();
    let second = crate::durable::cluster::join(&store, Some(&first))
        .await
        .unwrap();
    for key in (0..20).map(|key| key.to_string()) {
        list(&first, &key).push(1).await.unwrap();
        let repaired = stored_list(&second, &key).purge().await.unwrap();
        // On a loaded machine, the other node may answer too late.
        if repaired.unconfirmed.is_empty() {
            assert_eq!(list(&first, &key).items().await, Ok(vec![]));
        }
    }
    assert!(first.grains().count() > 0 && second.grains().count() > 0);
}

/// Its start hook blocks its thread until the test lets it continue.
#[grain(key = u8, name = "SlowStart", durable)]
#[derive(Default)]
struct SlowStart {
    count: u64,
    #[transient(keep)]
    pause: Option<Arc<Barrier>>,
}

#[handlers]
impl SlowStart {
    #[on(start)]
    fn start(&mut self) {
        if let Some(pause) = self.pause.as_ref().filter(|_| self.count > 0) {
            pause.wait();
            pause.wait();
        }
    }

    #[handler]
    pub fn add_and_stop(&mut self, ctx: &mut Ctx<Self>) {
        self.count += 1;
        ctx.stop();
    }

    #[handler]
    pub fn count(&self) -> u64 {
        self.count
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn repair_during_a_turn_precedes_the_next_read() {
    let pause = Arc::new(Barrier::new(2));
    let shared = Arc::clone(&pause);
    let kind = GrainKind::new(move |_| SlowStart {
        count: 0,
        pause: Some(Arc::clone(&shared)),
    });
    let node = builder(MemoryStore::new()).grain_kind(kind);
    let node = node.start().await.unwrap();
    let grain = node.grain::<SlowStart>(0);
    grain.add_and_stop().await.unwrap();
    // This call waits for the next activation, which loads the count and then blocks.
    let read = grain.count().into_future();
    tokio::task::block_in_place(|| pause.wait());
    let stored = node.grains().stored::<SlowStart>().entity(&0).unwrap();
    stored.purge().await.unwrap();
    tokio::task::block_in_place(|| pause.wait());
    assert_eq!(read.await, Ok(0));
}
