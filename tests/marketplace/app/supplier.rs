//! An event-sourced seller, to which the second release adds an index.

/// Evaluates an expression in which the given name is the supplier type of the node's release.
macro_rules! with_supplier {
    ($node:expr, |$supplier:ident| $body:expr) => {
        if $crate::app::Release::of($node.system()) == $crate::app::Release::First {
            type $supplier = $crate::app::supplier::first::Supplier;
            $body
        } else {
            type $supplier = $crate::app::supplier::second::Supplier;
            $body
        }
    };
}

pub(crate) use with_supplier;

pub mod first {
    use akt::prelude::*;

    use crate::app::{Ending, end};
    use crate::catalog_model::{Change, Model};

    #[grain(key = u64, name = "market.Supplier", idle = "4s", durable(events = Change, snapshot_every = 3))]
    #[derive(Default)]
    pub struct Supplier {
        changes: Vec<Change>,
        #[index(unique)]
        name: Option<String>,
    }

    #[handlers]
    impl Supplier {
        #[on(event)]
        fn apply(&mut self, change: Change) {
            self.changes.push(change);
            self.name = Model::replay(&self.changes).name;
        }

        #[handler]
        pub fn change(
            &self,
            change: Change,
            ending: Ending,
            ctx: &mut Ctx<Self>,
        ) -> Result<Vec<Change>, String> {
            ctx.emit(change);
            if ending == Ending::Delete {
                ctx.delete_state();
            }
            end(ending, [&self.changes[..], &[change]].concat())
        }

        #[handler]
        pub fn changes(&self) -> Vec<Change> {
            self.changes.clone()
        }
    }
}

pub mod second {
    use akt::prelude::*;

    use crate::app::{Ending, end};
    use crate::catalog_model::{Change, Model};

    #[grain(key = u64, name = "market.Supplier", idle = "4s", durable(events = Change, snapshot_every = 3))]
    #[derive(Default)]
    pub struct Supplier {
        changes: Vec<Change>,
        #[index(unique)]
        name: Option<String>,
    }

    #[handlers]
    impl Supplier {
        /// Every event changes it, also those that the first release stores.
        #[index]
        fn parity(&self) -> Option<u32> {
            (!self.changes.is_empty()).then_some(self.changes.len() as u32 % 2)
        }

        #[on(event)]
        fn apply(&mut self, change: Change) {
            self.changes.push(change);
            self.name = Model::replay(&self.changes).name;
        }

        #[handler]
        pub fn change(
            &self,
            change: Change,
            ending: Ending,
            ctx: &mut Ctx<Self>,
        ) -> Result<Vec<Change>, String> {
            ctx.emit(change);
            if ending == Ending::Delete {
                ctx.delete_state();
            }
            end(ending, [&self.changes[..], &[change]].concat())
        }

        #[handler]
        pub fn changes(&self) -> Vec<Change> {
            self.changes.clone()
        }
    }
}
