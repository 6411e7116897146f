//! References as data, including self-references and references to generic actors.
#![deny(warnings)]
use akt::prelude::*;
use akt::wire::Schema;

#[message]
pub struct Transfer {
    pub to: AccountRef,
    pub vaults: Vec<VaultRef>,
    pub shelf: Option<ShelfRef<u8>>,
}

#[actor(remote)]
pub struct Account {
    friends: Vec<AccountRef>,
}

#[handlers]
impl Account {
    #[handler]
    pub fn befriend(&mut self, friend: AccountRef, transfer: Transfer) -> Option<AccountRef> {
        self.friends.push(transfer.to);
        self.friends.push(friend);
        self.friends.first().cloned()
    }
}

#[grain(key = u64)]
#[derive(Default)]
pub struct Vault;

#[handlers]
impl Vault {
    #[handler]
    pub fn next(&self, other: VaultRef) -> VaultRef {
        other
    }
}

#[actor(remote)]
pub struct Shelf<T: Schema + Clone>(Vec<T>);

#[handlers]
impl<T: Schema + Clone> Shelf<T> {
    #[handler]
    pub fn pour(&mut self, other: ShelfRef<T>) -> u64 {
        let _ = other;
        self.0.len() as u64
    }
}

/// A local actor accepts any reference, without extra bounds.
#[actor]
pub struct Local;

#[handlers]
impl Local {
    #[handler]
    pub fn meet(&self, other: LocalRef) -> LocalRef {
        other
    }
}
