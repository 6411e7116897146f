//! Calls to an invalid handler report no further errors, except that rustc refuses a method call after `?`.
use akt::prelude::*;

#[actor]
pub struct Account {
    owner: String,
    rows: Vec<u8>,
}

#[handlers]
impl Account {
    #[handler]
    pub fn owner(&self) -> &str {
        &self.owner
    }

    #[handler]
    pub fn rows(&self) -> impl Iterator<Item = u8> {
        self.rows.clone().into_iter()
    }

    #[handler]
    pub fn import(&mut self, rows: &Vec<u8>, owner: impl Into<String>) -> bool {
        self.rows.clone_from(rows);
        self.owner = owner.into();
        true
    }
}

async fn call(account: &AccountRef) -> Result<(), Box<dyn std::error::Error>> {
    let owner: String = account.owner().await?;
    println!("{}, {owner}", account.owner().await?.to_uppercase());
    let mut sum = 0;
    for row in account.rows().await? {
        sum += row;
    }
    let is_new: bool = account.import(vec![sum], owner).await?;
    assert!(is_new && account.owner().await? == "Ada");
    Ok(())
}

fn main() {
    let _ = call;
}
