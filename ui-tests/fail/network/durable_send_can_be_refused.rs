use akt::prelude::*;

#[grain(key = u64, name = "Wallet", durable)]
#[derive(Default)]
struct Wallet;

#[handlers]
impl Wallet {
    #[handler]
    pub fn deposit(&mut self) -> Result<(), String> {
        Err("frozen".into())
    }

    #[handler]
    pub fn transfer(&mut self, ctx: &mut Ctx<Self>) {
        ctx.send_durable(ctx.grain::<Self>(2).deposit());
    }
}

fn main() {}
