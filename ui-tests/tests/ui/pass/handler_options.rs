//! Combinations of handler options.
#![deny(warnings)]
use akt::prelude::*;

#[actor(remote, reentrancy = exclusive, mailbox = priority, states(Closed, Open), max_future = 2048)]
pub struct Door;

#[handlers]
impl Door {
    #[handler(in = Closed, otherwise = reject, priority = 3, timeout = "250ms", name = "open", alias("push", "pull"))]
    pub fn unlock(&mut self, code: u32) -> bool {
        code == 7
    }

    #[handler(id = 99, idempotent, reentrant, boxed)]
    pub async fn look(&self) -> Option<u32> {
        std::future::ready(None).await
    }

    #[handler(local, blocking, timeout = "1h")]
    pub fn engrave(&mut self, text: Box<dyn Fn() -> String + Send>) -> usize {
        text().len()
    }

    #[handler(message, local)]
    pub fn on_word(&mut self, word: &'static str) {
        let _ = word;
    }

    #[on(state_change)]
    fn changed(&mut self, before: DoorState) {
        let _ = before;
    }
}

#[test]
fn works() {
    let report = akt::report::<Door>();
    assert_eq!(report.methods.len(), 2);
    println!("{report}");
}
