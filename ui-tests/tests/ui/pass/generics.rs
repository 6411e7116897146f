//! Type and const parameters, bounds and defaults are carried to the reference and the protocol.
#![deny(warnings)]
use std::collections::BTreeMap;
use std::marker::PhantomData;

use akt::prelude::*;
use akt::wire::Schema;

pub trait Store {
    type Item: Send + 'static;
}

#[actor(mailbox = bounded(8))]
pub struct Cache<K, V: Clone = u8, const N: usize = 3>
where
    K: Ord,
{
    map: BTreeMap<K, [V; N]>,
}

#[handlers]
impl<K, V: Clone, const N: usize> Cache<K, V, N>
where
    K: Ord,
{
    #[handler]
    pub fn get(&self, key: K) -> Option<[V; N]> {
        self.map.get(&key).cloned()
    }

    #[handler]
    pub async fn put(&mut self, key: K, value: [V; N]) -> Result<(), Vec<V>> {
        self.map.insert(key, value);
        Ok(())
    }

    #[handler]
    pub fn replace(&mut self, other: Box<Self>) {
        *self = *other;
    }
}

#[actor]
pub struct Shelf<S: Store>(Vec<S::Item>);

#[handlers]
impl<S: Store + Send> Shelf<S> {
    #[handler]
    pub fn pop(&mut self) -> Option<S::Item> {
        self.0.pop()
    }

    #[handler]
    pub fn push(&mut self, item: S::Item) {
        self.0.push(item);
    }
}

/// A remote actor can be generic over serializable types.
#[actor(remote)]
pub struct Holder<T: Schema + Clone>(Option<T>);

#[handlers]
impl<T: Schema + Clone> Holder<T> {
    #[handler]
    pub fn put(&mut self, value: T) -> Result<Option<T>, String> {
        Ok(self.0.replace(value))
    }

    #[handler]
    pub async fn get(&mut self) -> Option<T> {
        self.0.clone()
    }

    /// Borrows an archived generic message across an await.
    #[handler]
    pub async fn count(&mut self, batch: &Archived<Batch<T>>, other: Marked<u8>) -> u64 {
        drop(other);
        std::future::ready(()).await;
        batch.items.len() as u64
    }

    #[handler]
    pub async fn forget(&mut self, id: &Archived<Id<std::cell::Cell<u8>>>) -> u64 {
        std::future::ready(()).await;
        id.number.to_native()
    }
}

#[message]
pub struct Batch<T> {
    pub items: Vec<T>,
}

#[message]
pub struct Marked<T> {
    pub items: Vec<T>,
    pub of: PhantomData<T>,
}

/// A typed ID whose `T` need not be `Sync`.
#[message]
pub struct Id<T> {
    pub number: u64,
    pub of: PhantomData<fn() -> T>,
}

#[test]
fn works() {
    let _ = |cache: &CacheRef<String, u8>| {
        let _call = cache.get(String::new());
        let _call = cache.put(String::new(), [1, 2, 3]);
        let _same = cache.clone() == *cache;
    };
}
