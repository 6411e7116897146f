//! The methods that exist only for diagnostics neither hide real ones nor conflict with them.
#![deny(warnings)]
use akt::prelude::*;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn ask(&self, _question: u8) {}

    pub fn path(&self) {}

    pub fn inherent(&self) {}

    #[cfg(unix)]
    pub fn extension(&self) {}

    #[cfg(not(unix))]
    pub fn extension(&self) {}

    #[allow(non_snake_case)]
    pub fn oddName(&self) {}
}

impl AccountRef {
    fn inherent(&self, _: u8) {}
}

trait Extension {
    fn extension(&self, _: u8) {}

    fn tell(&self, _: u8) {}
}

impl Extension for AccountRef {}

pub fn call(account: &AccountRef) -> akt::actor::ActorPath {
    let _ = account.ask(1).tell();
    account.inherent(1);
    account.extension(1);
    account.tell(1);
    account.path()
}
