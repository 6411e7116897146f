//! [`Call::after`], a shorthand for scheduling a delayed message.

use std::sync::Arc;
use std::time::Duration;

use super::{Schedule, ScheduleError, Scheduler};
use crate::actor::cell::services::HomeServices;
use crate::actor::{ActorRef, Call, Protocol};
use crate::system::core::Core;

impl<P: Protocol + Send, T, E> Call<'_, P, T, E> {
    /// Sends the message after `delay` without waiting for a reply. Shorthand for
    /// [`Scheduler::once`] on the reference's system.
    ///
    /// The message is never sent early. Canceling the returned schedule prevents the send; dropping
    /// it does not. If the mailbox is full or the actor has stopped when the delay elapses, the
    /// message becomes a dead letter. Messages still pending at shutdown are dropped.
    ///
    /// # Errors
    /// Fails without sending if there are too many schedules or the system is shutting down.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use akt::prelude::*;
    /// # #[actor]
    /// # struct Account(u64);
    /// # #[handlers]
    /// # impl Account {
    /// #     #[handler]
    /// #     pub fn deposit(&mut self, amount: u64) -> u64 { self.0 += amount; self.0 }
    /// # }
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build()?.block_on(async {
    /// # let system = ActorSystem::new("bank")?;
    /// # let account = system.spawn(Account(0)).await?;
    /// account.deposit(5).after(Duration::from_secs(1))?;
    /// let second = account.deposit(7).after(Duration::from_secs(2))?;
    /// second.cancel();
    /// # tokio::time::sleep(Duration::from_secs(3)).await;
    /// assert_eq!(account.deposit(0).await?, 5);
    /// # system.shutdown().await;
    /// # Ok(()) }) }
    /// ```
    pub fn after(self, delay: Duration) -> Result<Schedule, ScheduleError> {
        // The reference may have outlived its system.
        let core = system_of(self.target()).ok_or(ScheduleError::Stopping)?;
        Scheduler::new(core).once(delay, self).start()
    }
}

fn system_of<P: Protocol>(target: &ActorRef<P>) -> Option<Arc<Core>> {
    let home = target.home()?;
    let core = HomeServices::of(&home).as_any().downcast_ref::<Core>()?;
    core.me.upgrade()
}
