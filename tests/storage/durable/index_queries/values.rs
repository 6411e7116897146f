//! Which value a grain has in an index.

use std::cell::Cell;
use std::sync::atomic::{AtomicU64, Ordering};

use akt::grain::GrainSpec;
use akt::grain::index::IndexError;
use akt::persistence::encryption::{Encryption, MasterKey, MemoryKeyStore};
use akt_tests::support::Warnings;

use super::{OldRoom, deploy};
use crate::durable::fixtures::*;

type Nickname = Option<String>;

#[grain(key = u64, name = "Guest", durable)]
#[derive(Default)]
struct Guest {
    #[index(unique)]
    nickname: Nickname,
}

#[handlers]
impl Guest {
    #[handler]
    pub fn set_nickname(&mut self, nickname: Option<String>) {
        self.nickname = nickname;
    }
}

#[tokio::test(start_paused = true)]
async fn none_behind_an_alias_has_no_entry() {
    let node = deploy::<Guest>(&MemoryStore::new()).await;
    for key in 0..2 {
        node.grain::<Guest>(key).set_nickname(None).await.unwrap();
    }
    let guest = node.grain::<Guest>(2);
    guest.set_nickname(Some("ada".into())).await.unwrap();
    let guests = node.index(Guest::by_nickname());
    let page = guests.all().page(9).await.unwrap();
    assert_eq!(page.entries.len(), 1);
    assert_eq!(page.entries[0].key, 2);
}

fn next_number() -> u64 {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    NEXT.fetch_add(1, Ordering::Relaxed)
}

#[grain(key = u64, name = "Room", durable)]
struct NumberedRoom {
    #[index(unique)]
    #[default(next_number())]
    number: u64,
}

impl Default for NumberedRoom {
    fn default() -> Self {
        Self {
            number: next_number(),
        }
    }
}

#[handlers]
impl NumberedRoom {
    #[handler]
    pub fn save(&mut self) -> u64 {
        self.number
    }

    #[index]
    fn double(&self) -> u64 {
        self.number * 2
    }
}

/// Stores room 1 with the slug `a`, and deploys `G`.
async fn upgrade<G: GrainSpec>(store: &MemoryStore) -> Node {
    let old = deploy::<OldRoom>(store).await;
    old.grain::<OldRoom>(1).set_slug("a".into()).await.unwrap();
    old.shutdown().await;
    let builder = builder(store.clone()).accept_schema("Room");
    builder.grain::<G>().start().await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn random_default_blocks_the_build_until_it_is_stored() {
    let node = upgrade::<NumberedRoom>(&MemoryStore::new()).await;
    let unique = node.index(NumberedRoom::by_number());
    let shared = node.index(NumberedRoom::by_double());
    for ready in [soon(unique.ready()).await, soon(shared.ready()).await] {
        let error = ready.unwrap_err();
        assert!(matches!(error, IndexError::Blocked(_)), "{error}");
        assert!(error.to_string().contains("differs between loads"));
    }
    let number = node.grain::<NumberedRoom>(1).save().await.unwrap();
    soon(unique.ready()).await.unwrap();
    assert_eq!(unique.get(&number).await, Ok(Some(1)));
    soon(shared.ready()).await.unwrap();
    assert_eq!(shared.get(&(number * 2)).await, Ok(Some(1)));
}

thread_local! {
    /// Stands for a clock, or for a function that changes between releases.
    static OUTSIDE: Cell<Option<u64>> = const { Cell::new(None) };
}

#[grain(key = u64, name = "Room", durable)]
#[derive(Default)]
struct DatedRoom {
    #[index(unique)]
    #[default(OUTSIDE.get().unwrap_or(0), only_if_missing)]
    day: u64,
}

#[handlers]
impl DatedRoom {
    #[handler]
    pub fn save(&mut self) -> u64 {
        self.day
    }

    #[index]
    fn deadline(&self) -> u64 {
        self.day + 7
    }
}

#[tokio::test(start_paused = true)]
async fn clock_based_default_is_reported_and_corrected() {
    OUTSIDE.set(Some(1));
    let node = upgrade::<DatedRoom>(&MemoryStore::new()).await;
    pass(5).await;
    OUTSIDE.set(Some(2));
    let warnings = Warnings::capture();
    assert_eq!(node.grain::<DatedRoom>(1).save().await.unwrap(), 2);
    assert_eq!(warnings.take().matches("not in the index").count(), 2);
    assert_eq!(
        node.index(DatedRoom::by_day()).get(&2_u64).await,
        Ok(Some(1))
    );
    let deadlines = node.index(DatedRoom::by_deadline());
    assert_eq!(deadlines.get(&9_u64).await, Ok(Some(1)));
}

#[grain(key = u64, name = "Ticket", idle = "10s", durable(events = u64))]
struct Ticket {
    #[index]
    number: u64,
    rides: u64,
}

impl Default for Ticket {
    fn default() -> Self {
        Self {
            number: next_number(),
            rides: 0,
        }
    }
}

#[handlers]
impl Ticket {
    #[handler]
    pub fn ride(&self, ctx: &mut Ctx<Self>) -> u64 {
        ctx.emit(1_u64);
        self.number
    }

    #[on(event)]
    fn apply(&mut self, rides: u64) {
        self.rides += rides;
    }
}

#[tokio::test(start_paused = true)]
async fn random_initial_value_of_an_event_sourced_grain_is_reported() {
    let node = deploy::<Ticket>(&MemoryStore::new()).await;
    pass(5).await;
    node.grain::<Ticket>(1).ride().await.unwrap();
    pass(60).await;
    let warnings = Warnings::capture();
    let number = node.grain::<Ticket>(1).ride().await.unwrap();
    assert!(warnings.take().contains("not in the index"));
    assert_eq!(
        node.index(Ticket::by_number()).get(&number).await,
        Ok(Some(1))
    );
}

/// The day whose deadline does not depend on [`OUTSIDE`].
const FIXED_DAY: u64 = 1;

#[grain(key = u64, name = "Room", durable)]
#[derive(Default)]
struct EditedRoom {
    day: u64,
}

#[handlers]
impl EditedRoom {
    #[handler]
    pub fn save(&mut self) -> u64 {
        self.day
    }

    #[handler]
    pub fn set_day(&mut self, day: u64) {
        self.day = day;
    }

    #[index]
    fn deadline(&self) -> Option<u64> {
        if self.day == FIXED_DAY {
            return Some(self.day);
        }
        Some(self.day + OUTSIDE.get()?)
    }
}

#[tokio::test(start_paused = true)]
async fn index_follows_changed_code_without_a_new_version() {
    OUTSIDE.set(None);
    let store = MemoryStore::new();
    let old = deploy::<DatedRoom>(&store).await;
    old.grain::<DatedRoom>(1).save().await.unwrap();
    old.shutdown().await;
    let warnings = Warnings::capture();
    let check = async |days: Option<u64>, is_reported: bool| {
        OUTSIDE.set(days);
        let node = deploy::<EditedRoom>(&store).await;
        pass(5).await;
        let all = node.index(EditedRoom::by_deadline()).all();
        let entry = all.page(9).await.unwrap().entries.pop();
        assert_eq!(entry.map(|entry| entry.value), days);
        assert_eq!(warnings.take().contains("new `version`"), is_reported);
        node.shutdown().await;
    };
    // The method's body has changed, and then nothing.
    check(Some(14), false).await;
    check(Some(14), false).await;
    // Only the code that it calls has changed.
    for days in [Some(30), None, Some(3)] {
        check(days, true).await;
    }
}

/// Long enough for the full pass that follows a start.
const FULL_PASS_SECONDS: u64 = 310;

#[tokio::test(start_paused = true)]
async fn change_outside_the_sample_rebuilds_the_index() {
    const LAST: u64 = 70;
    for (days, is_encrypted) in [
        (Some(7), false),
        (Some(9), false),
        (None, false),
        (None, true),
    ] {
        OUTSIDE.set(Some(7));
        let mut node = builder(MemoryStore::new());
        if is_encrypted {
            node = node.encryption(Encryption::new(
                MasterKey::new([1; 32]),
                MemoryKeyStore::new(),
            ));
        }
        let node = node.grain::<EditedRoom>().start().await.unwrap();
        for key in 0..LAST {
            node.grain::<EditedRoom>(key)
                .set_day(FIXED_DAY)
                .await
                .unwrap();
        }
        node.grain::<EditedRoom>(LAST).set_day(0).await.unwrap();
        pass(5).await;

        OUTSIDE.set(days);
        let warnings = Warnings::capture();
        pass(FULL_PASS_SECONDS).await;
        assert_eq!(warnings.take().contains("is rebuilt"), days != Some(7));
        let deadlines = node.index(EditedRoom::by_deadline());
        for value in [7_u64, 9] {
            let expected = (days == Some(value)).then_some(LAST);
            assert_eq!(deadlines.get(&value).await, Ok(expected));
        }
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn clock_based_default_of_an_inactive_grain_is_reported() {
    OUTSIDE.set(Some(1));
    let _node = upgrade::<DatedRoom>(&MemoryStore::new()).await;
    pass(FULL_PASS_SECONDS).await;
    OUTSIDE.set(Some(2));
    let warnings = Warnings::capture();
    tokio::time::advance(secs(24 * 3600)).await;
    pass(FULL_PASS_SECONDS).await;
    // A node may take the jump for a pause and rebuild the index. Both errors name the cause.
    assert_eq!(warnings.take().matches("is clock-based").count(), 2);
}
