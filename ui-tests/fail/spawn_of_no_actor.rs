//! Spawning a type that is not an actor reports a single error.
use akt::prelude::*;

#[derive(Default)]
pub struct Account;

#[actor]
pub struct Shop;

#[handlers]
impl Shop {
    #[on(start)]
    async fn start(&mut self, ctx: &mut Ctx) -> Result<(), SpawnError> {
        ctx.spawn_with(Account::default).name("account").await?;
        Ok(())
    }
}

#[akt::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let system = ActorSystem::new("bank")?;
    let account = system.spawn(Account).await?;
    account.deposit(5).await?;
    let shop = system.spawn(Shop).await?;
    system.spawn(shop).await?;
    Ok(())
}
