//! A node compares its types with the store's data before it hosts durable grains.

use akt::grain::GrainSpec;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt::persistence::store::{EntityId, LogSync, Snapshot, Write};
use akt::schema::SchemaLock;
use akt_tests::support::Warnings;

use crate::durable::fixtures::*;

/// Declares a release of the kind `Name`.
macro_rules! release {
    ($name:ident, $key:ident, ($($option:tt)*), $field:ident, { $($fields:tt)* }) => {
        #[grain(key = $key, name = "Name", $($option)*)]
        #[derive(Default)]
        struct $name { $($fields)* }

        #[handlers]
        impl $name {
            #[handler]
            pub fn claim(&mut self) -> bool {
                self.$field.replace("ann".to_owned()).is_none()
            }
        }
    };
}

release!(First, u32, (durable), user, { user: Option<String> });
release!(Wider, u64, (durable), user, { user: Option<String> });
release!(Signed, i32, (durable), user, { user: Option<String> });
release!(Careless, u32, (durable), owner, { owner: Option<String> });
release!(Careful, u32, (durable), owner, { #[rename_from = "user"] owner: Option<String> });
release!(Again, u32, (durable), login, { #[rename_from = "owner"] login: Option<String> });
release!(Dropping, u32, (durable(drop_fields("user"))), owner, { owner: Option<String> });
release!(Hotfix, u32, (durable), user, { user: Option<String>, note: Option<u64> });
release!(Extended, u32, (durable), user, { user: Option<String>, since: u64 });

async fn deploy<G: GrainSpec>(store: &MemoryStore) -> Result<Node, String> {
    let started = overlapping(store.clone()).grain::<G>().start().await;
    started.map_err(|error| error.to_string())
}

async fn assert_refused<G: GrainSpec>(store: &MemoryStore, reason: &str) {
    let error = deploy::<G>(store).await.map(drop).unwrap_err();
    assert!(error.contains(reason), "{error}");
}

async fn claimed() -> MemoryStore {
    let store = MemoryStore::new();
    let node = deploy::<First>(&store).await.unwrap();
    assert_eq!(node.grain::<First>(1).claim().await, Ok(true));
    node.shutdown().await;
    store
}

fn record() -> EntityId {
    EntityId::new("akt.schema", "Name")
}

pub async fn overwrite(store: &MemoryStore, entity: EntityId, state: Option<Vec<u8>>) {
    let row = store
        .activate(vec![entity.clone()], LogSync::Awaited)
        .await
        .unwrap()
        .remove(0);
    let mut write = Write::new(entity, row.epoch, row.sequence);
    let state = state.map(Into::into);
    write.snapshot = Some(Snapshot { state, event: 0 });
    store.commit(vec![write]).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn changed_key_is_refused() {
    let store = claimed().await;
    assert_refused::<Wider>(&store, "from `u32` to `u64`").await;
    assert_refused::<Signed>(&store, "from `u32` to `i32`").await;
    assert!(
        SchemaLock::new()
            .actor::<Signed>()
            .text()
            .contains("key Name i32")
    );
    assert!(
        SchemaLock::new()
            .actor::<List>()
            .text()
            .contains("key List String")
    );
}

#[tokio::test(start_paused = true)]
async fn renamed_field_needs_rename_from_or_drop_fields() {
    let store = claimed().await;
    assert_refused::<Careless>(&store, r#"#[rename_from = "user"]"#).await;
    let node = deploy::<Careful>(&store.backup()).await.unwrap();
    assert_eq!(node.grain::<Careful>(1).claim().await, Ok(false));
    let node = deploy::<Dropping>(&store).await.unwrap();
    assert_eq!(node.grain::<Dropping>(1).claim().await, Ok(true));
    // A rollback is not refused, although it looks like the opposite rename.
    deploy::<First>(&store).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn rename_that_was_not_checked_is_reported() {
    let node = builder(claimed().await).accept_schema("Name");
    let node = node.grain::<Careless>().start().await.unwrap();
    let warnings = Warnings::capture();
    node.grain::<Careless>(1).claim().await.unwrap();
    assert!(warnings.take().contains("`user` is stored"));
}

#[tokio::test(start_paused = true)]
async fn release_from_before_a_rename_can_be_changed_after_a_rollback() {
    let store = claimed().await;
    let node = deploy::<Careful>(&store).await.unwrap();
    node.grain::<Careful>(2).claim().await.unwrap();
    let hotfix = deploy::<Hotfix>(&store).await.unwrap();
    assert_eq!(hotfix.grain::<Hotfix>(2).claim().await, Ok(false));
}

#[tokio::test(start_paused = true)]
async fn rollback_does_not_erase_a_field_that_reuses_a_dropped_name() {
    let store = MemoryStore::new();
    deploy::<Dropping>(&store).await.unwrap().shutdown().await;
    let node = deploy::<First>(&store).await.unwrap();
    node.grain::<First>(1).claim().await.unwrap();
    node.shutdown().await;
    let node = deploy::<Dropping>(&store).await.unwrap();
    let error = node
        .stored::<Dropping>()
        .erase_dropped_fields()
        .await
        .unwrap_err();
    assert!(error.to_string().contains("a later release"), "{error}");
    node.shutdown().await;
    let node = deploy::<First>(&store).await.unwrap();
    assert_eq!(node.grain::<First>(1).claim().await, Ok(false));
}

#[tokio::test(start_paused = true)]
async fn field_without_default_is_refused_until_it_is_accepted() {
    let store = claimed().await;
    assert_refused::<Extended>(&store, "`since` is missing").await;
    let accepting = overlapping(store.clone()).accept_schema("Name");
    accepting.grain::<Extended>().start().await.unwrap();
    deploy::<Extended>(&store).await.unwrap();
}

#[message]
enum OnlyWithdrawn {
    Withdrawn(u64),
}

#[grain(key = String, name = "Account", durable(events = OnlyWithdrawn))]
#[derive(Default)]
struct Spending(u64);

#[handlers]
impl Spending {
    #[handler]
    pub fn total(&self) -> u64 {
        self.0
    }

    #[on(event)]
    fn apply(&mut self, event: OnlyWithdrawn) {
        let OnlyWithdrawn::Withdrawn(amount) = event;
        self.0 += amount;
    }
}

#[tokio::test(start_paused = true)]
async fn removed_event_variant_is_refused() {
    let (store, node, _) = start().await;
    let account = node.grain::<Account>("a".to_owned());
    account.emit(vec![Change::Deposited(1)]).await.unwrap();
    assert_refused::<Spending>(&store, "unknown variant `Deposited`").await;
}

#[tokio::test(start_paused = true)]
async fn missing_or_damaged_data_refuses_nothing() {
    let store = claimed().await;
    let grain = EntityId::new("Name", 1_u32.to_be_bytes().to_vec());
    overwrite(&store, grain.clone(), Some(vec![1, 99])).await;
    deploy::<Extended>(&store).await.unwrap();
    overwrite(&store, grain, None).await;
    deploy::<Wider>(&store).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn older_store_starts_and_does_not_record_a_wrong_key() {
    let warnings = Warnings::capture();
    let store = claimed().await;
    overwrite(&store, record(), None).await;
    deploy::<Wider>(&store).await.unwrap();
    assert!(warnings.take().contains("was the key changed?"));
    deploy::<First>(&store).await.unwrap();
    assert_refused::<Wider>(&store, "the key changed").await;
}

#[tokio::test(start_paused = true)]
async fn check_follows_the_start_if_the_store_is_slow() {
    let store = claimed().await;
    let commits = store.commits();
    store.inject(Fault::Slow(secs(3)));
    let node = deploy::<Careless>(&store).await.unwrap();
    store.heal();
    assert!(node.grain::<Careless>(1).claim().await.is_err());
    assert_eq!(store.commits(), commits);
}

#[tokio::test(start_paused = true)]
async fn check_without_a_node_writes_nothing() {
    let store = claimed().await;
    let commits = store.commits();
    let check = || builder(store.clone());
    let error = check()
        .grain::<Careless>()
        .check_schema()
        .await
        .unwrap_err();
    assert!(error.to_string().contains("rename_from"), "{error}");
    assert!(
        check()
            .grain::<Careful>()
            .check_schema()
            .await
            .unwrap()
            .is_empty()
    );
    let unregistered = check().grain::<List>().check_schema().await.unwrap();
    assert_eq!(unregistered[0].name, "Name");
    let keys = Encryption::new(MasterKey::new([1; 32]), MemoryKeyStore::new());
    check().encryption(keys).check_schema().await.unwrap_err();
    assert_eq!(store.commits(), commits);
}

#[tokio::test(start_paused = true)]
async fn golden_file_loads() {
    for version in [1, 2, 3, 4, 5] {
        let path = format!("compat/stored-schema-{version}.bin");
        let store = claimed().await;
        let may_write = std::env::var("AKT_GOLDEN").is_ok_and(|value| value == "write");
        if may_write && !std::fs::exists(&path).unwrap() {
            let row = store
                .activate(vec![record()], LogSync::Awaited)
                .await
                .unwrap()
                .remove(0);
            std::fs::write(&path, row.snapshot.state.unwrap()).unwrap();
        }
        overwrite(&store, record(), Some(std::fs::read(path).unwrap())).await;
        assert_refused::<Careless>(&store, "rename_from").await;
        // Only the formats from the third on record which fields have defaults.
        let warnings = Warnings::capture();
        let dropping = builder(store.clone()).grain::<Dropping>();
        dropping.check_schema().await.unwrap();
        assert_eq!(warnings.take().contains("cannot tell"), version < 3);
        // A check would refuse this value, so the start shows that the schema is recognized.
        let grain = EntityId::new("Name", 2_u32.to_be_bytes().to_vec());
        overwrite(&store, grain, Some(vec![1, 0])).await;
        let commits = store.commits();
        deploy::<First>(&store).await.unwrap();
        assert_eq!(store.commits() - commits, u64::from(version < 5));
    }
}

#[tokio::test(start_paused = true)]
async fn rename_from_stays_until_no_value_has_the_old_name() {
    let store = claimed().await;
    let node = deploy::<Careful>(&store).await.unwrap();
    assert_refused::<Careless>(&store, "`user` is stored").await;
    node.grain::<Careful>(2).claim().await.unwrap();
    let grain = EntityId::new("Name", 1_u32.to_be_bytes().to_vec());
    overwrite(&store, grain, None).await;
    deploy::<Careless>(&store).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn undeclared_rename_without_values_is_refused_only_beside_a_running_node() {
    let store = MemoryStore::new();
    let node = deploy::<First>(&store).await.unwrap();
    assert_refused::<Careless>(&store, "the last release writes `user`").await;
    deploy::<Careful>(&store.backup()).await.unwrap();
    deploy::<Dropping>(&store.backup()).await.unwrap();
    node.shutdown().await;
    deploy::<Careless>(&store).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn rename_is_found_after_an_earlier_one_and_without_a_record() {
    let store = claimed().await;
    deploy::<Careful>(&store).await.unwrap().shutdown().await;
    assert_refused::<Again>(&store, "`user` is stored").await;
    overwrite(&store, record(), None).await;
    let error = builder(store)
        .grain::<Careless>()
        .check_schema()
        .await
        .unwrap_err();
    assert!(error.to_string().contains("`user` is stored"), "{error}");
}

#[tokio::test]
async fn running_node_prevents_a_rename_but_a_past_start_does_not_prevent_an_import() {
    let folder = tempfile::tempdir().unwrap();
    let [old, new] =
        ["old", "new"].map(|name| format!("sqlite:{}/{name}.db", folder.path().display()));
    let node = node_at(&*old, 0).await;
    list(&node, "a").push(1).await.unwrap();
    let kind = node.grains().stored_kinds().await.unwrap().remove(0).kind;
    let error = akt::persistence::KindRename::new(kind, "Other")
        .run(&old)
        .await
        .unwrap_err();
    assert!(error.to_string().contains("a node is using"), "{error}");
    node_at(&*new, 0).await.shutdown().await;
    akt::persistence::backup::copy(&old, &new, |_| ())
        .await
        .unwrap();
    assert_eq!(list(&node_at(new, 0).await, "a").items().await, Ok(vec![1]));
}

#[grain(key = u32, name = "Album", durable)]
#[derive(Default)]
struct Album {
    photos: Vec<String>,
}

#[handlers]
impl Album {
    #[handler]
    pub fn add(&mut self, bytes: u32) {
        self.photos.push("x".repeat(bytes as usize));
    }
}

#[grain(key = u32, name = "Album", durable)]
#[derive(Default)]
struct LoggedAlbum {
    photos: akt::persistence::DurableLog<String>,
}

#[handlers]
impl LoggedAlbum {
    #[handler]
    pub async fn first(&self) -> u64 {
        self.photos.get(0).await.unwrap().len() as u64
    }

    #[handler]
    pub fn add(&mut self, bytes: u32) {
        self.photos.push("x".repeat(bytes as usize));
    }
}

#[message(part)]
struct AlbumV1 {
    photos: Vec<String>,
}

#[grain(key = u32, name = "Album", durable(version = 2, from(AlbumV1)))]
#[derive(Default)]
struct ConvertedAlbum {
    photos: akt::persistence::DurableLog<String>,
}

impl From<AlbumV1> for ConvertedAlbum {
    fn from(old: AlbumV1) -> Self {
        let photos = old.photos.into_iter().collect();
        Self { photos }
    }
}

#[handlers]
impl ConvertedAlbum {
    #[handler]
    pub fn add(&mut self, bytes: u32) {
        self.photos.push("x".repeat(bytes as usize));
    }
}

#[tokio::test(start_paused = true)]
async fn large_element_that_is_migrated_without_a_conversion_passes() {
    let store = MemoryStore::new();
    let node = deploy::<Album>(&store).await.unwrap();
    node.grain::<Album>(1).add(300_000).await.unwrap();
    node.shutdown().await;
    let check = builder(store.clone()).grain::<LoggedAlbum>().check_schema();
    check.await.unwrap();
    for _ in 0..2 {
        let node = deploy::<LoggedAlbum>(&store).await.unwrap();
        node.grain::<LoggedAlbum>(1).add(1).await.unwrap();
        assert_eq!(node.grain::<LoggedAlbum>(1).first().await, Ok(300_000));
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn element_that_is_too_large_for_an_entry_is_named() {
    let store = MemoryStore::new();
    let node = deploy::<Album>(&store).await.unwrap();
    let check = || {
        builder(store.clone())
            .grain::<ConvertedAlbum>()
            .check_schema()
    };
    // The limit applies to each element, not to their sum.
    for _ in 0..2 {
        node.grain::<Album>(1).add(200_000).await.unwrap();
    }
    check().await.unwrap();

    node.grain::<Album>(2).add(300_000).await.unwrap();
    let error = check().await.unwrap_err().to_string();
    let expected = "/grain/Album/2: `photos` cannot become a collection";
    assert!(error.contains(expected), "{error}");
    assert!(error.contains("too large"), "{error}");
    assert_refused::<ConvertedAlbum>(&store, expected).await;

    // The check reports what an activation would run into.
    let accepting = overlapping(store).accept_schema("Album");
    let node = accepting.grain::<ConvertedAlbum>().start().await.unwrap();
    node.grain::<ConvertedAlbum>(1).add(1).await.unwrap();
    node.grain::<ConvertedAlbum>(2).add(1).await.unwrap_err();
}

release!(Canary, u32, (durable), user, { user: Option<String>, mobile: Option<String> });
release!(Points, u32, (durable), user, { user: Option<String>, #[default] points: u64 });

/// Starts `First`, rolls back a canary that saves the grains with these keys, and returns the nodes of `First`.
async fn roll_back_canary(store: &MemoryStore, saved: &[u32]) -> [Node; 2] {
    let stable = deploy::<First>(store).await.unwrap();
    let canary = deploy::<Canary>(store).await.unwrap();
    for &key in saved {
        canary.grain::<Canary>(key).claim().await.unwrap();
    }
    canary.shutdown().await;
    [stable, deploy::<First>(store).await.unwrap()]
}

#[tokio::test(start_paused = true)]
async fn field_of_a_canary_that_stored_nothing_is_forgotten() {
    let store = claimed().await;
    let _running = roll_back_canary(&store, &[]).await;
    let next = || overlapping(store.clone()).grain::<Points>();
    next().check_schema().await.unwrap();
    next().start().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn field_that_a_canary_stored_is_protected() {
    let store = claimed().await;
    let _running = roll_back_canary(&store, &[2]).await;
    assert_refused::<Points>(&store, "`mobile` is stored").await;
    let check = builder(store).grain::<Points>().check_schema().await;
    assert!(
        check
            .unwrap_err()
            .to_string()
            .contains("`mobile` is stored")
    );
}

#[tokio::test(start_paused = true)]
async fn field_of_a_running_canary_is_protected_whichever_node_started_last() {
    let store = claimed().await;
    let canary = deploy::<Canary>(&store).await.unwrap();
    let _stable = deploy::<First>(&store).await.unwrap();
    assert_refused::<Points>(&store, "the last release writes `mobile`").await;
    canary.shutdown().await;
    deploy::<Points>(&store).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn start_that_reads_only_a_sample_does_not_assume_that_a_canary_stored_nothing() {
    let store = claimed().await;
    let [stable, restarted] = roll_back_canary(&store, &[]).await;
    for key in 2..400 {
        stable.grain::<First>(key).claim().await.unwrap();
    }
    restarted.shutdown().await;
    store.inject(Fault::Slow(std::time::Duration::from_millis(20)));
    assert_refused::<Points>(&store, "a release that was rolled back had `mobile`").await;

    let next = || overlapping(store.clone()).grain::<Points>();
    next().check_schema().await.unwrap();
    next().accept_schema("Name").start().await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn rename_is_compared_with_the_release_that_was_rolled_back_to() {
    for (store, reason) in [
        (claimed().await, "`user` is stored"),
        (MemoryStore::new(), "the last release writes `user`"),
    ] {
        deploy::<First>(&store).await.unwrap().shutdown().await;
        deploy::<Dropping>(&store).await.unwrap().shutdown().await;
        let _running = deploy::<First>(&store).await.unwrap();
        assert_refused::<Renamed>(&store, reason).await;
    }
}

// It has the field of `Dropping`, so only a comparison with `First` shows the rename.
release!(Renamed, u32, (durable), owner, { owner: Option<String>, note: Option<u64> });
