//! Changes to the names, keys and entry types of collections.

use std::collections::BTreeMap;
use std::fmt::Debug;

use akt::grain::{GrainKind, GrainSpec};
use akt::node::NodeBuilder;
use akt::persistence::data::DataError;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::{ENTRY_PREFIX, EntityId};
use akt::persistence::{DurableLog, DurableMap, OrderedKey};
use akt::schema::SchemaLock;
use akt::testkit::sim::Simulation;

use crate::durable::collections::entry_records;
use crate::durable::fixtures::*;

/// Declares a release of the kind, whose handler can write and read.
macro_rules! release {
    ($name:ident, durable $(($($option:tt)*))?, $fields:tt, |$this:ident, $count:ident| $body:expr) => {
        #[grain(key = String, name = "Room", durable $(($($option)*))?)]
        #[derive(Default)]
        struct $name $fields

        #[handlers]
        impl $name {
            #[handler]
            pub async fn run(&mut self, count: u64) -> String {
                let $this = self;
                let $count = count;
                format!("{:?}", $body)
            }
        }

        impl Release for $name {
            async fn call(node: &Node, count: u64) -> Result<String, AskError> {
                node.grain::<Self>("a".into()).run(count).await
            }
        }
    };
}

trait Release: GrainSpec<Key = String> {
    async fn call(node: &Node, count: u64) -> Result<String, AskError>;

    fn on(store: &MemoryStore) -> NodeBuilder {
        builder(store.clone()).grain::<Self>()
    }

    async fn once(builder: NodeBuilder, count: u64) -> Result<String, AskError> {
        let node = builder.start().await.unwrap();
        let reply = Self::call(&node, count).await;
        node.shutdown().await;
        reply
    }

    async fn deploy(store: &MemoryStore, count: u64) -> String {
        Self::once(Self::on(store), count).await.unwrap()
    }

    async fn filled(count: u64) -> MemoryStore {
        let store = MemoryStore::new();
        Self::deploy(&store, count).await;
        store
    }
}

async fn assert_refused(release: fn(&MemoryStore) -> NodeBuilder, store: &MemoryStore, text: &str) {
    let checked = release(store).check_schema().await.unwrap_err();
    let started = release(store).start().await.unwrap_err();
    for error in [checked, started] {
        assert!(error.to_string().contains(text), "{error}");
    }
}

#[message]
#[derive(Debug, Default)]
struct Post {
    likes: Option<u8>,
    text: Option<String>,
    tag: Option<String>,
}

fn post() -> Post {
    Post {
        likes: None,
        text: Some("secret".into()),
        tag: Some("kept".into()),
    }
}

#[message]
#[derive(Debug)]
struct Renamed {
    likes: Option<u8>,
    body: Option<String>,
    tag: Option<String>,
}

/// Does not know `tag`.
#[message(drop_fields("text"))]
#[derive(Debug)]
struct Blank {
    likes: Option<u8>,
}

release!(Plain, durable, { posts: Vec<Post>, #[default] drafts: BTreeMap<u64, Post> }, |room, count| {
    room.posts.extend((0..count).map(|_| post()));
    room.drafts.insert(0, post())
});
release!(Logged, durable, { posts: DurableLog<Post>, pinned: Option<Vec<Post>> }, |room, count| {
    for _ in 0..count {
        room.posts.push(post());
        room.pinned = Some(vec![post()]);
    }
    room.posts.get(0).await
});
release!(Misnamed, durable, { posts: DurableLog<Renamed>, drafts: DurableMap<u64, Renamed> }, |room, at| {
    room.posts.get(at).await
});
release!(Erasing, durable(drop_fields("drafts")), { posts: DurableLog<Blank>, pinned: Option<Vec<Blank>> }, |room, at| {
    room.posts.remove(at).await
});

#[message(drop_fields("pinned"))]
struct RoomV1 {
    /// No stored state has it, which must not pass for a rename of a dropped field.
    topic: Option<String>,
}

macro_rules! second_version {
    ($name:ident, durable $(($($option:tt)*))?, $fields:tt) => {
        release!($name, durable $(($($option)*))?, $fields, |room, at| room.messages.get(at).await);

        impl From<RoomV1> for $name {
            fn from(_: RoomV1) -> Self {
                Self::default()
            }
        }
    };
}

second_version!(Losing, durable(version = 2, from(RoomV1)), { messages: DurableLog<Post> });
second_version!(Dropping, durable(version = 2, from(RoomV1), drop_fields("posts")), { messages: DurableLog<Post> });
second_version!(Keeping, durable(version = 2, from(RoomV1)), { #[rename_from = "posts"] messages: DurableLog<Post> });

async fn erase(node: &Node) -> Result<(), DataError> {
    node.stored::<Erasing>().erase_dropped_fields().await
}

/// Counts `text` in the state and the entries, as an export would have them.
async fn occurrences(store: &MemoryStore, text: &str) -> usize {
    occurrences_in(store, "a".into(), text).await
}

async fn occurrences_in(store: &MemoryStore, key: String, text: &str) -> usize {
    let id = entity("Room", &key);
    let row = store.read(&id).await.unwrap();
    let entries = store.scan(&id, &[ENTRY_PREFIX], &[u8::MAX], 9999);
    let values = entries.await.unwrap().into_iter().map(|entry| entry.data);
    values
        .chain(row.unwrap().snapshot.state)
        .map(|value| String::from_utf8_lossy(&value).matches(text).count())
        .sum()
}

#[tokio::test(start_paused = true)]
async fn new_version_must_keep_or_drop_each_collection() {
    let store = Logged::filled(1).await;
    assert_refused(Losing::on, &store, "rename_from = \"posts\"").await;
    let unchecked = Losing::on(&store).accept_schema("Room");
    assert_eq!(kind(Losing::once(unchecked, 0).await), Config);
    assert!(Keeping::deploy(&store, 0).await.contains("secret"));

    let unused = Losing::on(&Logged::filled(0).await).accept_schema("Room");
    Losing::once(unused, 0).await.unwrap();
    let store = Logged::filled(1).await;
    Dropping::on(&store).check_schema().await.unwrap();
    assert_eq!(Dropping::deploy(&store, 0).await, "None");
}

#[tokio::test(start_paused = true)]
async fn entries_are_checked_before_they_migrate() {
    assert_refused(Misnamed::on, &Plain::filled(1).await, "`text`").await;
    assert_refused(Misnamed::on, &Plain::filled(0).await, "`text`").await;
}

#[tokio::test(start_paused = true)]
async fn migration_keeps_unknown_fields_and_erases_dropped_ones() {
    let store = Plain::filled(2).await;
    Erasing::deploy(&store, 1).await;
    assert_eq!(occurrences(&store, "secret").await, 0);
    assert!(Logged::deploy(&store, 0).await.contains("kept"));
}

#[tokio::test(start_paused = true)]
async fn dropped_fields_are_erased_without_an_activation() {
    for store in [Logged::filled(599).await, Plain::filled(600).await] {
        // The second round follows a rollback that has written the field again.
        for _ in 0..2 {
            let node = Erasing::on(&store).start().await.unwrap();
            store.inject(Fault::LostAck);
            let stored = node.stored::<Erasing>();
            // `Plain` has never stored `pinned`. The first attempt may or may not learn of its commit.
            drop(stored.force_erase_dropped_fields().await);
            store.heal();
            stored.force_erase_dropped_fields().await.unwrap();
            assert_eq!(occurrences(&store, "secret").await, 0);
            assert!(occurrences(&store, "kept").await >= 600);
            assert_eq!(node.grains().count(), 0);
            node.shutdown().await;
            assert!(Logged::deploy(&store, 1).await.contains("kept"));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn dropped_fields_are_erased_from_an_encrypted_store() {
    let store = MemoryStore::new();
    let keys = MemoryKeyStore::new();
    let encrypted =
        |node: NodeBuilder| node.encryption(Encryption::new(MasterKey::new([1; 32]), keys.clone()));
    Logged::once(encrypted(Logged::on(&store)), 1)
        .await
        .unwrap();
    let node = encrypted(Erasing::on(&store)).start().await.unwrap();
    erase(&node).await.unwrap();
    node.shutdown().await;
    assert_eq!(occurrences(&store, "kept").await, 0);
    let post = Logged::once(encrypted(Logged::on(&store)), 0)
        .await
        .unwrap();
    assert!(post.contains(r#"text: None, tag: Some("kept")"#), "{post}");
}

#[tokio::test(start_paused = true)]
async fn unfinished_erasure_of_an_earlier_release_waits_for_the_command() {
    let store = Logged::filled(1).await;
    // The position follows every key.
    let position = std::fs::read("compat/erasure-position-1.bin").unwrap();
    let progress = EntityId::new("akt.schema", "Room/drop_fields");
    crate::durable::stored_schema::overwrite(&store, progress, Some(position)).await;
    let node = Erasing::on(&store).start().await.unwrap();
    pass(300).await;
    assert_eq!(occurrences(&store, "secret").await, 2);
    erase(&node).await.unwrap();
    assert_eq!(occurrences(&store, "secret").await, 0);
}

#[tokio::test(start_paused = true)]
async fn dropped_collection_is_deleted_without_an_activation() {
    let store = Logged::filled(3).await;
    let node = Dropping::on(&store).start().await.unwrap();
    pass(300).await;
    assert_eq!(entry_records(&store, "Room").await.len(), 3);
    node.stored::<Dropping>()
        .erase_dropped_fields()
        .await
        .unwrap();
    pass(120).await;
    assert!(entry_records(&store, "Room").await.is_empty());
}

#[tokio::test(start_paused = true)]
async fn erasure_neither_fails_nor_undoes_the_writes_of_a_busy_grain() {
    let store = Logged::filled(1000).await;
    let node = Erasing::on(&store).start().await.unwrap();
    // The count takes several batches, which end within the grain.
    store.inject(Fault::Slow(secs(1) / 5));
    let pending = node.stored::<Erasing>().dropped_fields().await.unwrap();
    assert_eq!((&*pending[0].name, pending[0].values), ("text", 1000 + 1));

    store.heal();
    store.inject(Fault::Slow(secs(1) / 100));
    let calls = async {
        for position in 0..400 {
            assert_eq!(
                Erasing::call(&node, position).await.unwrap(),
                "Some(Blank { likes: None })"
            );
        }
    };
    tokio::join!(calls, erase(&node)).1.unwrap();
    assert_eq!(occurrences(&store, "secret").await, 0);
    assert_eq!(entry_records(&store, "Room").await.len(), 600);
}

#[tokio::test(start_paused = true)]
async fn erasure_does_not_postpone_expiry() {
    let store = Logged::filled(1).await;
    let kind = GrainKind::<Erasing>::default().expire_after(secs(80));
    let node = builder(store.clone())
        .grain_kind(kind)
        .start()
        .await
        .unwrap();
    pass(60).await;
    erase(&node).await.unwrap();
    pass(10).await;
    assert_eq!(occurrences(&store, "secret").await, 0);
    assert_eq!(occurrences(&store, "kept").await, 2);
    pass(65).await;
    assert_eq!(occurrences(&store, "kept").await, 0);
}

#[test]
fn erasure_is_refused_beside_an_old_host_and_later_covers_its_writes() {
    let mut sim = Simulation::new(1, 3, |index, node| match index {
        2 => node.grain::<Logged>(),
        _ => node.grain::<Erasing>(),
    });
    sim.start_all();
    let keys = || ('a'..='z').map(String::from);
    let call_all = move |node: Node| async move {
        for key in keys() {
            node.grain::<Logged>(key).run(1).await.unwrap();
        }
    };
    let secrets = |sim: &mut Simulation| {
        let store = sim.store(0).clone();
        sim.run_on(0, move |_| async move {
            let counts = keys().map(|key| occurrences_in(&store, key, "secret"));
            join_all(counts).await.into_iter().sum::<usize>()
        })
    };
    sim.run_on(2, call_all);
    let written = secrets(&mut sim);
    assert!(written > 0);
    let erase_all = |node: Node| async move { erase(&node).await };
    let error = sim.run_on(0, erase_all).unwrap_err();
    assert!(error.to_string().contains("finish the deploy"), "{error}");
    assert_eq!(secrets(&mut sim), written);

    sim.shutdown(2);
    sim.run_for(secs(20));
    let call_all = move |node: Node| async move {
        for key in keys() {
            node.grain::<Erasing>(key).run(9).await.unwrap();
        }
    };
    sim.run_on(0, call_all);
    sim.run_on(1, erase_all).unwrap();
    assert_eq!(secrets(&mut sim), 0);
    sim.run_on(0, call_all);
}

/// Declares a release whose handler inserts the key `(variant, 300)` for each discriminant up to `count`.
macro_rules! keyed {
    ($name:ident, $status:ident $variants:tt, $number:ty) => {
        #[derive(Debug, OrderedKey)]
        enum $status $variants

        release!($name, durable, { seats: DurableMap<($status, $number), u8> }, |room, count| {
            insert_and_list(&mut room.seats, count).await
        });
    };
}

async fn insert_and_list<K: OrderedKey + Debug>(
    map: &mut DurableMap<K, u8>,
    count: u64,
) -> Vec<(K, u8)> {
    for discriminant in 1..=count {
        let mut key = Vec::new();
        (discriminant, 300).encode_ordered(&mut key);
        map.insert(K::decode_ordered(&mut &*key).unwrap(), 0).await;
    }
    map.range(.., 9).await
}

keyed!(Keyed, Status { Open = 1, Held = 2 }, u16);
keyed!(Extended, MoreStatus { Sold = 3, Held = 2, Open = 1 }, i64);
keyed!(Reduced, LessStatus { Open = 1 }, u16);
keyed!(Swapped, SwappedStatus { Held = 1, Open = 2 }, u16);
keyed!(Narrowed, SameStatus { Open = 1, Held = 2 }, u8);
keyed!(Reshaped, OtherStatus { Open = 1, Held = 2 }, (u16, u8));

fn lock<G: Actor>() -> SchemaLock {
    SchemaLock::new().actor::<G>()
}

#[tokio::test(start_paused = true)]
async fn key_that_would_be_misread_is_refused() {
    let store = Keyed::filled(2).await;
    for (release, changed, text) in [
        (
            Reduced::on as fn(&MemoryStore) -> _,
            lock::<Reduced>(),
            "has a key",
        ),
        (Narrowed::on, lock::<Narrowed>(), "has a key"),
        (Swapped::on, lock::<Swapped>(), "`Open=1`"),
        (Reshaped::on, lock::<Reshaped>(), "the stored keys are"),
    ] {
        assert_refused(release, &store, text).await;
        assert_ne!(changed.text(), lock::<Keyed>().text(), "{text}");
    }
    // Version 0.1.3 stores no layout with a map, so the schema record alone must suffice.
    assert_refused(Swapped::on, &Keyed::filled(0).await, "`Open=1`").await;
    assert!(
        Reduced::deploy(&Keyed::filled(1).await, 0)
            .await
            .contains("Open")
    );
}

#[tokio::test(start_paused = true)]
async fn extended_key_survives_a_rollback() {
    let store = MemoryStore::new();
    let written = Keyed::deploy(&store, 2).await;
    assert_eq!(Extended::deploy(&store, 0).await, written);
    assert_eq!(Keyed::deploy(&store, 2).await, written);
    let written = Extended::deploy(&store, 3).await;
    assert_eq!(kind(Keyed::once(Keyed::on(&store), 2).await), NewerRelease);
    assert_eq!(Extended::deploy(&store, 0).await, written);
}

#[tokio::test(start_paused = true)]
async fn key_layout_has_a_stable_format() {
    let file = "compat/schema-lock-4.txt";
    lock::<Keyed>().check(file).unwrap();
    let text = std::fs::read_to_string(file).unwrap();
    let line = "map Room.seats key Open=1|Held=2, u16\n";
    assert!(text.contains(line), "{text}");
    let earlier = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&earlier, text.replace(line, "")).unwrap();
    lock::<Keyed>().check(&earlier).unwrap();

    let field = "key_layout\x17\0\0\0\x06\x12\0\0\0Open=1|Held=2, u16";
    assert_eq!(occurrences(&Keyed::filled(1).await, field).await, 1);
}
