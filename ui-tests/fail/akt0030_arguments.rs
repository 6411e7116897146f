//! Invalid contexts, `cfg` attributes and names in handler arguments.
use akt::prelude::*;

#[actor]
pub struct Account;

#[handlers]
impl Account {
    #[handler]
    pub fn twice(&mut self, _ctx: &mut Ctx, _other: &Ctx<Self>) {}

    #[handler]
    pub fn owned(&mut self, _ctx: Ctx<Self>) {}

    #[handler]
    pub fn on_some_nodes(&mut self, #[cfg(unix)] _name: String) {}

    #[handler]
    pub fn reserved(&mut self, __reply: u8) {}
}

fn main() {}
