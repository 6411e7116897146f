//! A strict account whose stored fields differ between releases.

/// Evaluates an expression with a reference to the bank, which has the type of the node's release.
macro_rules! with_bank {
    ($node:expr, |$bank:ident| $body:expr) => {
        if $crate::app::Release::of($node.system()) == $crate::app::Release::First {
            let $bank = $node.grain::<$crate::app::bank::first::Bank>(0);
            $body
        } else {
            let $bank = $node.grain::<$crate::app::bank::second::Bank>(0);
            $body
        }
    };
}

pub(crate) use with_bank;

pub mod first {
    use akt::prelude::*;

    use crate::app::Entry;

    #[grain(key = u64, name = "market.Bank", durable, consistency = strict)]
    #[derive(Default)]
    pub struct Bank {
        entries: Vec<Entry>,
    }

    #[handlers]
    impl Bank {
        /// Returns whether the entry was reviewed.
        #[handler]
        pub fn post(&mut self, entry: Entry) -> bool {
            self.entries.push(entry);
            false
        }

        #[handler]
        pub fn entries(&self) -> Vec<Entry> {
            self.entries.clone()
        }
    }
}

pub mod second {
    use akt::prelude::*;

    use crate::app::Entry;

    #[grain(key = u64, name = "market.Bank", durable, consistency = strict)]
    #[derive(Default)]
    pub struct Bank {
        #[rename_from = "entries"]
        ledger: Vec<Entry>,
        /// The first release must keep this field when it saves the state.
        #[default]
        reviewed: Vec<u32>,
    }

    #[handlers]
    impl Bank {
        #[handler]
        pub fn post(&mut self, #[rename_from = "entry"] posting: Entry) -> bool {
            self.ledger.push(posting);
            self.reviewed.push(posting.op);
            true
        }

        #[handler]
        pub fn entries(&self) -> Vec<Entry> {
            self.ledger.clone()
        }

        #[handler]
        pub fn reviewed(&self) -> Vec<u32> {
            self.reviewed.clone()
        }
    }
}

pub mod incompatible {
    use akt::prelude::*;

    use crate::app::Entry;

    #[grain(key = u64, name = "market.Bank", durable, consistency = strict)]
    #[derive(Default)]
    pub struct Bank {
        /// Lacks `rename_from`, and so would silently start empty.
        #[default]
        postings: Vec<Entry>,
    }

    #[handlers]
    impl Bank {
        #[handler]
        pub fn entries(&self) -> Vec<Entry> {
            self.postings.clone()
        }
    }
}
