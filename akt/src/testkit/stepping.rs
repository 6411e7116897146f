//! Manual stepping: the test runs actors one turn at a time.

use crate::actor::{ActorPath, ActorRef, AnyRef, Protocol};
use crate::testkit::kit::TestKit;
use crate::testkit::watchdog::all_actors;

/// Methods for tests that use [`manual_stepping`](crate::testkit::TestKitBuilder::manual_stepping).
///
/// A turn handles pending system messages, such as a stop, and then at most one user message.
/// Probes and mocks need turns like any other actor. A test that awaits a reply or a start hook
/// without first running the necessary turns gets stuck.
///
/// ```
/// use akt::prelude::*;
/// use akt::testkit::TestKit;
///
/// #[actor]
/// struct Counter(u32);
///
/// #[handlers]
/// impl Counter {
///     #[handler]
///     pub fn add(&mut self) -> u32 {
///         self.0 += 1;
///         self.0
///     }
/// }
///
/// TestKit::builder().manual_stepping().run(async |kit| {
///     let one = kit.spawn(Counter(0)).name("one").start().unwrap();
///     let two = kit.spawn(Counter(0)).name("two").start().unwrap();
///     let first = one.add().into_future();
///     let second = two.add().into_future();
///     assert_eq!(kit.runnable().await, [one.path(), two.path()]);
///     assert!(kit.step_of(&two).await); // the second one comes first
///     assert_eq!(second.await, Ok(1));
///     assert_eq!(kit.step().await, Some(one.path()));
///     assert_eq!(first.await, Ok(1));
///     assert_eq!(kit.step().await, None);
/// });
/// ```
impl TestKit {
    /// Waits for the system to settle, then returns the runnable actors in the order they became
    /// runnable.
    ///
    /// # Panics
    /// Panics if manual stepping is not enabled.
    pub async fn runnable(&self) -> Vec<ActorPath> {
        let ready = self.ready().await;
        ready.iter().map(|(_, actor)| actor.path()).collect()
    }

    /// Runs one turn of the actor that has been runnable the longest, then waits for the system to
    /// settle. Returns the actor's path, or `None` if no actor is runnable.
    ///
    /// # Panics
    /// Panics if manual stepping is not enabled.
    pub async fn step(&self) -> Option<ActorPath> {
        let ready = self.ready().await;
        let (address, actor) = ready.first()?;
        let path = actor.path();
        self.turn(*address).await;
        Some(path)
    }

    /// Runs one turn of `target`, then waits for the system to settle. Returns `false` if it is not
    /// runnable.
    ///
    /// # Panics
    /// Panics if manual stepping is not enabled.
    pub async fn step_of<P: Protocol>(&self, target: &ActorRef<P>) -> bool {
        let ready = self.ready().await;
        let found = ready
            .iter()
            .find(|(_, actor)| target.is_local() && actor.uid() == target.uid());
        let Some((address, _)) = found else {
            return false;
        };
        self.turn(*address).await;
        true
    }

    /// Ends manual stepping and resumes automatic scheduling.
    pub fn resume(&self) {
        self.system().dispatcher().resume();
    }

    async fn turn(&self, address: usize) {
        self.system().dispatcher().run_one(address);
        self.settle().await;
    }

    async fn ready(&self) -> Vec<(usize, AnyRef)> {
        assert!(
            self.shared.manual_stepping,
            "manual stepping is not enabled: call `manual_stepping` on the test builder"
        );
        self.settle().await;
        let actors = all_actors(self.system());
        let ready = self.system().dispatcher().ready().into_iter();
        ready
            .filter_map(|address| {
                let actor = actors.iter().find(|actor| actor.address() == address)?;
                Some((address, actor.clone()))
            })
            .collect()
    }
}
