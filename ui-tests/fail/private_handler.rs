//! A private handler cannot be called from outside its module.
mod bank {
    use akt::prelude::*;

    #[actor]
    pub struct Account;

    #[handlers]
    impl Account {
        #[handler]
        fn expire(&mut self) {}
    }
}

fn call(account: &bank::AccountRef) {
    let _ = account.expire();
}

fn main() {}
