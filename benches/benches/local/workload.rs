//! Workload definitions and the environment that they run in.

use std::time::Duration;

use akt::prelude::*;
use akt_benches::suite::akt::Akt;
use akt_benches::suite::figures::Figures;
use akt_benches::suite::frame::Framework;
use akt_benches::suite::workloads::finish;

/// The measurements of a run, by row name.
pub(crate) type Results = Vec<(String, Figures)>;

/// A benchmark that runs in its own process.
#[derive(Clone, Copy)]
pub(crate) struct Workload {
    /// The name that filters match. Also the row name if there is only one row.
    pub(crate) name: &'static str,
    pub(crate) run: fn(&Bench) -> Results,
    /// The maximum number of rounds.
    pub(crate) rounds_max: usize,
    /// Whether `--quick` skips this workload unless it is named.
    pub(crate) long: bool,
}

/// Creates a workload that runs in every round.
pub(crate) const fn workload(name: &'static str, run: fn(&Bench) -> Results) -> Workload {
    Workload {
        name,
        run,
        rounds_max: usize::MAX,
        long: false,
    }
}

/// The runtime, actor system and parameters of a run.
pub(crate) struct Bench {
    pub(crate) akt: Akt,
    pub(crate) quick: bool,
    /// The target duration of a run.
    pub(crate) time: Duration,
}

impl Bench {
    pub(crate) fn new(quick: bool) -> Self {
        Self {
            akt: Akt::start(),
            quick,
            time: Duration::from_millis(if quick { 100 } else { 500 }),
        }
    }

    pub(crate) fn system(&self) -> &ActorSystem {
        &self.akt.system
    }

    /// Spawns a task on the actors' runtime.
    pub(crate) fn task(&self, work: impl Future<Output = ()> + Send + 'static) {
        self.akt.task(0, work);
    }

    /// Runs a task to completion on the actors' runtime.
    pub(crate) fn finish<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> T {
        finish(&self.akt, 0, work)
    }

    pub(crate) fn spawn<A: Actor>(&self, actor: A) -> A::Ref
    where
        A::Ref: Send,
    {
        let system = self.system().clone();
        self.finish(async move { system.spawn(actor).await.unwrap() })
    }
}

/// The results of a workload that has one row.
pub(crate) fn one(name: &str, figures: Figures) -> Results {
    vec![(name.to_owned(), figures)]
}

/// A single row that has only a rate.
pub(crate) fn rate(name: &str, per_second: f64) -> Results {
    one(name, Figures::rate(per_second))
}
