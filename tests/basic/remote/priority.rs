//! Remote calls to an actor with a priority mailbox.

use akt::prelude::*;

use crate::remote::{TestResult, node, soon};

#[protocol(remote, name = "priority.Alarm")]
pub trait Alarm {
    fn raise(&self);
}

#[actor(remote, name = "priority.Desk", mailbox = priority)]
struct Desk(String);

#[handlers(Alarm)]
impl Desk {
    #[handler]
    pub fn file(&mut self) {
        self.0 += "file ";
    }

    #[handler(priority = 1)]
    pub fn escalate(&mut self) {
        self.0 += "escalate ";
    }

    #[handler(priority = 2)]
    pub fn raise(&mut self) {
        self.0 += "raise ";
    }

    #[handler]
    pub fn handled(&self) -> String {
        self.0.clone()
    }
}

#[tokio::test]
async fn remote_calls_have_the_priority_of_their_handler() -> TestResult {
    let here = node().await?;
    let there = node().await?;
    let local = there.system.spawn(Desk(String::new())).name("desk").await?;
    let desk = here.remote.lookup::<Desk>(there.addr(), "desk").await?;
    let alarm = here
        .remote
        .lookup::<dyn Alarm>(there.addr(), "desk")
        .await?;
    local.suspend()?;
    desk.file().tell()?;
    desk.escalate().tell()?;
    alarm.raise().tell()?;
    akt_tests::support::until("the calls arrive", || {
        local.stats().is_ok_and(|stats| stats.mailbox == 3)
    })
    .await;
    local.reinstate()?;
    assert_eq!(soon(desk.handled()).await?, "raise escalate file ");
    Ok(())
}
