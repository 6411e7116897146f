//! A handler that changes the state and then returns `Err` is reported.

use std::collections::HashMap;

use akt::persistence::DurableMap;
use akt_tests::support::Warnings;

use crate::durable::fixtures::*;

const WARNING: &str = "changed the state and returned `Err`";

#[grain(key = u8, name = "Shelf", durable)]
#[derive(Default)]
struct Shelf {
    counts: HashMap<u8, u8>,
    entries: DurableMap<u8, u8>,
}

#[handlers]
impl Shelf {
    #[handler]
    pub async fn change(
        &mut self,
        part: String,
        value: u8,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), String> {
        match part.as_str() {
            "field" => self.counts.extend((0..20).map(|key| (key, value))),
            "entry" => _ = self.entries.insert(0, value).await,
            "deletion" => ctx.delete_state(),
            _ => _ = self.entries.get(&0).await,
        }
        if value == 0 { Err(part) } else { Ok(()) }
    }

    #[handler(commit_on_error)]
    pub fn count_failure(&mut self) -> Result<(), String> {
        *self.counts.entry(0).or_default() += 1;
        Err("counted".to_owned())
    }
}

#[tokio::test(start_paused = true)]
async fn only_a_committed_change_is_reported_and_only_once() {
    let warnings = Warnings::capture();
    let store = MemoryStore::new();
    for part in ["field", "entry", "deletion"] {
        let node = builder(store.clone())
            .grain::<Shelf>()
            .start()
            .await
            .unwrap();
        let [shelf, other] = [1, 2].map(|key| node.grain::<Shelf>(key));
        let refuse = async || shelf.change("nothing".into(), 0).await.unwrap_err();
        refuse().await;
        shelf.count_failure().await.unwrap_err();
        refuse().await;
        shelf.change(part.into(), 1).await.unwrap();
        refuse().await;
        let calls = (shelf.change(part.into(), 2), other.change(part.into(), 0));
        node.transaction(calls).await.unwrap_err();
        refuse().await;
        assert!(!warnings.take().contains(WARNING), "{part}");

        for (grain, count) in [(shelf, 1), (other, 0)] {
            grain
                .change(part.into(), 0)
                .idempotency_key(part)
                .await
                .unwrap_err();
            assert_eq!(warnings.take().matches(WARNING).count(), count, "{part}");
        }
        node.shutdown().await;
    }
}

#[tokio::test(start_paused = true)]
async fn first_call_of_an_activation_is_reported() {
    let warnings = Warnings::capture();
    let node = builder(MemoryStore::new())
        .grain::<List>()
        .grain::<Account>();
    let node = node.start().await.unwrap();
    let account = node.grain::<Account>("a".into());
    account.withdraw(1).await.unwrap_err();
    assert!(!warnings.take().contains(WARNING));
    account.deposit_and_err().await.unwrap_err();
    assert!(warnings.take().contains("Account::deposit_and_err"));
    node.grain::<List>("a".into())
        .push_and_err(1)
        .await
        .unwrap_err();
    assert!(warnings.take().contains("List::push_and_err"));
}
