//! Reads of events and durable sends that are limited by size.

use akt::persistence::StoreSource;
use akt::persistence::store::{DueBy, PageLimit};

use crate::durable::fixtures::*;
use crate::durable::stores::{KEY, write_sample};

/// Enough for three pages.
const PARCELS: u8 = 15;

#[grain(key = String, name = "Depot", durable(events = Vec<u8>), states(Closed, Open))]
#[derive(Default)]
struct Depot {
    received: Vec<u8>,
}

#[handlers]
impl Depot {
    #[handler]
    pub fn order(&self, ctx: &mut Ctx<Self>) {
        let me = ctx.this();
        for number in 0..PARCELS {
            ctx.send_durable(me.accept(vec![number; 200_000]));
        }
        ctx.send_durable(me.open());
    }

    #[handler]
    pub fn open(&self, ctx: &mut Ctx<Self>) {
        ctx.become_(DepotState::Open);
    }

    #[handler(in = Open)]
    pub fn accept(&self, parcel: Vec<u8>, ctx: &mut Ctx<Self>) {
        ctx.emit(parcel);
    }

    #[handler]
    pub fn received(&self) -> Vec<u8> {
        self.received.clone()
    }

    #[on(event)]
    fn apply(&mut self, parcel: Vec<u8>) {
        self.received.push(parcel[0]);
    }
}

#[tokio::test(start_paused = true)]
async fn large_waiting_sends_are_overtaken_and_their_events_replayed() {
    let store = MemoryStore::new();
    for is_first in [true, false] {
        let node = builder(store.clone())
            .grain::<Depot>()
            .start()
            .await
            .unwrap();
        let depot = node.grain::<Depot>("a".into());
        if is_first {
            depot.order().await.unwrap();
            pass(1).await;
        }
        assert_eq!(depot.received().await.unwrap(), Vec::from_iter(0..PARCELS));
        node.shutdown().await;
    }
}

#[tokio::test]
async fn page_ends_at_its_size() {
    let directory = tempfile::tempdir().unwrap();
    let url = format!("sqlite:{}", directory.path().join("pages.db").display());
    write_sample(&url).await;
    let store = StoreSource::from(url.as_str()).open().await.unwrap();
    let limit = PageLimit { count: 9, bytes: 1 };
    let account = entity("Account", KEY);
    assert_eq!(store.event_page(&account, 0, limit).await.unwrap().len(), 1);

    let query = DueBy {
        entity: entity("List", KEY),
        now: 7_200_000,
    };
    let pages = store.due_pages(vec![query], limit).await.unwrap();
    assert_eq!(pages[0].records.len(), 2);
    assert!(pages[0].are_sends_cut && pages[0].are_timed_cut);
}
