//! The features as Rust calls, which are the same on a node and on a client.

use akt::prelude::*;
use futures_util::{StreamExt, stream};

use super::Feature;
use super::input::{Input, Item};
use super::server::{Product, Shelf};

/// The most entries that a page of an index can have.
const INDEX_PAGE: usize = 1_000;

/// Where the items of an input are stored.
#[derive(Clone, Copy)]
pub enum Layout {
    State,
    Collection,
    /// Each item is a grain.
    Grains,
}

pub(super) async fn call(system: &ActorSystem, feature: Feature, input: Input) -> Vec<Item> {
    let shelf = system.grain::<Shelf>(input.shelf);
    match feature {
        Feature::Write => {
            shelf.set_items(input.items).await.unwrap();
            Vec::new()
        }
        Feature::KeyedWrite => {
            let write = shelf.set_items(input.items);
            write
                .idempotency_key(input.shelf.to_string())
                .await
                .unwrap();
            Vec::new()
        }
        Feature::ListReply => shelf.list_items().await.unwrap(),
        Feature::CollectionPage => shelf.log_page(input.items.len() as u32).await.unwrap(),
        Feature::StreamedReply => {
            let items = shelf.stream_items().await.unwrap();
            Streaming::collect(items).await.unwrap()
        }
        Feature::Saga => {
            let saga = system.saga::<Input>(input.shelf.to_string());
            assert!(saga.start(input).await.unwrap());
            saga.result().await.unwrap()
        }
        Feature::Transaction => {
            place(system, input).await;
            Vec::new()
        }
        Feature::IndexQuery => find(system, input.shelf).await,
    }
}

/// Writes one grain for each item, in one transaction.
pub async fn place(system: &ActorSystem, input: Input) {
    let mut products = Vec::new();
    for item in &input.items {
        products.push(system.grain::<Product>(item.id));
    }
    let mut calls = Vec::new();
    for (product, item) in products.iter().zip(input.items) {
        calls.push(product.place(input.shelf, item.name));
    }
    system.transaction(calls).await.unwrap();
}

/// Reads the products of a shelf from the index.
pub async fn find(system: &ActorSystem, shelf: u32) -> Vec<Item> {
    let query = system.index(Product::by_location()).prefix(&(shelf,));
    let entries = query.page(INDEX_PAGE).await.unwrap().entries;
    let items = entries.into_iter().map(|entry| Item {
        id: entry.key,
        name: entry.value.1,
    });
    items.collect()
}

pub async fn store(system: &ActorSystem, layout: Layout, input: &Input) {
    let shelf = system.grain::<Shelf>(input.shelf);
    let items = input.items.clone();
    match layout {
        Layout::State => shelf.set_items(items).await.unwrap(),
        Layout::Collection => shelf.append_items(items).await.unwrap(),
        Layout::Grains => {
            let create = |item: Item| async move {
                let product = system.grain::<Product>(item.id);
                product.place(input.shelf, item.name).await.unwrap();
            };
            let created = stream::iter(items).map(create).buffer_unordered(256);
            created.count().await;
        }
    }
}
