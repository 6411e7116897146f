//! An actor may come out of the user's own macro.
#![deny(warnings)]
use akt::prelude::*;

macro_rules! counter {
    ($name:ident, $reference:ident, $number:ty, $bump:ident($by:ident: $step:ty)) => {
        #[actor(remote)]
        pub struct $name {
            count: $number,
        }

        #[handlers]
        impl $name {
            #[handler]
            pub fn $bump(&mut self, $by: $step) -> Result<$number, $step> {
                self.count += <$number>::from($by);
                Ok(self.count)
            }

            #[handler]
            pub async fn count(&self) -> $number {
                self.count
            }

            #[handler]
            pub fn label(&self, text: &str, #[default(<$number>::MAX)] to: $number) -> $number {
                to - <$number>::from(text.is_empty())
            }

            #[handler]
            pub fn watch(&self, ctx: &Ctx) {
                let _ = ctx;
            }
        }

        fn $bump(reference: &$reference) {
            let _call = reference.$bump(1);
            let _call = reference.count();
        }
    };
}

counter!(Small, SmallRef, u32, bump_small(by: u8));
counter!(Large, LargeRef, u64, bump_large(step: u32));

/// The same protocol in several modules, by one call and by two.
macro_rules! ledgers {
    ($($module:ident),*) => {
        $(pub mod $module {
            use akt::prelude::*;

            #[protocol]
            pub trait Ledger {
                fn post(&self, amount: u64) -> u64;
            }

            #[actor]
            pub struct Account;

            #[handlers(Ledger)]
            impl Account {
                #[handler]
                pub fn post(&self, amount: u64) -> u64 {
                    amount
                }
            }
        })*
    };
}

ledgers!(first, second);
ledgers!(third);

/// What nobody calls of a private actor is no more a warning than it is without the macro.
macro_rules! uncalled {
    ($name:ident, $vis:vis $handler:ident) => {
        #[protocol]
        $vis trait Quiet {
            fn rest(&self);
        }

        #[actor]
        struct $name;

        #[handlers(Quiet)]
        impl $name {
            #[handler]
            pub fn rest(&self) {}

            #[handler]
            $vis fn $handler(&self) {}

            #[handler]
            pub(in crate::pass::macro_rules::quiet) fn inside(&self) {}
        }
    };
}

mod quiet {
    use akt::prelude::*;

    uncalled!(Sleeper, pub(crate) sleep);

    pub fn spawn(system: &ActorSystem) {
        let _ = system.spawn(Sleeper);
    }
}

#[test]
fn works() {
    let _ = quiet::spawn;
    let _ = (bump_small, bump_large);
    let _ = (first::Account, second::Account, third::Account);
}
