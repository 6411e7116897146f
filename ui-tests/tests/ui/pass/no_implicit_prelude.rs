//! Generated code imports nothing and relies on no prelude.
#![no_implicit_prelude]

#[::akt::message]
pub enum Rejected {
    Short { by: u64 },
    Closed(u8, ::std::string::String),
}

#[::akt::message(part, name = "bank.Transfer")]
pub struct TransferV1 {
    pub sum: u32,
}

#[::akt::message(name = "bank.Transfer", version = 2, from(TransferV1))]
pub struct Transfer {
    #[rename_from = "sum"]
    pub amount: u64,
    #[default("web")]
    pub by: ::std::string::String,
    #[default]
    pub at: ::std::option::Option<::std::time::SystemTime>,
}

impl ::std::convert::From<TransferV1> for Transfer {
    fn from(old: TransferV1) -> Self {
        Self {
            amount: ::std::convert::Into::into(old.sum),
            by: ::std::string::String::new(),
            at: ::std::option::Option::None,
        }
    }
}

#[::akt::actor(remote, mailbox = bounded(16))]
pub struct Account {
    balance: u64,
}

#[::akt::protocol]
pub trait Ledger {
    fn deposit(&self, amount: u64) -> ::std::result::Result<u64, Rejected>;
    fn balance(&self) -> u64;
}

#[::akt::handlers(Ledger)]
impl Account {
    #[on(start)]
    async fn start(
        &mut self,
        ctx: &mut ::akt::prelude::Ctx,
    ) -> ::std::result::Result<(), ::akt::prelude::StartError> {
        let _ = ctx;
        ::std::result::Result::Ok(())
    }

    #[handler]
    pub async fn deposit(&mut self, amount: u64) -> ::std::result::Result<u64, Rejected> {
        self.balance += amount;
        ::std::result::Result::Ok(self.balance)
    }

    #[handler]
    pub fn balance(&self) -> u64 {
        self.balance
    }

    #[handler(alias = "call", idempotent, timeout = "5s", boxed)]
    pub async fn rename(
        &mut self,
        name: &str,
        #[default(1)] times: u8,
        #[redact]
        #[default("x")]
        by: ::std::string::String,
    ) -> bool {
        name.len() > ::std::convert::Into::into(times) && by.is_empty()
    }

    #[handler]
    pub fn read(&self, bytes: &[u8], rows: &::akt::prelude::Archived<Rejected>) {
        let _ = (bytes, rows);
    }

    #[on(restart)]
    fn renewed(&mut self) {}

    #[handler(message)]
    pub fn on_transfer(&mut self, transfer: Transfer) {
        self.balance += transfer.amount;
    }
}

#[derive(
    ::std::fmt::Debug,
    ::std::clone::Clone,
    ::std::cmp::PartialEq,
    ::std::cmp::Eq,
    ::std::hash::Hash,
    ::akt::GrainKey,
)]
pub struct SeatId {
    flight: ::std::string::String,
    row: u16,
}

#[::akt::grain(key = SeatId, idle = "30s")]
#[derive(::std::default::Default)]
pub struct Seat {
    taken: bool,
}

#[::akt::handlers]
impl Seat {
    #[handler]
    pub fn take(&mut self) -> bool {
        ::std::mem::replace(&mut self.taken, true)
    }
}
