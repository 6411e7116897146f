//! A decider must cover every error variant.
use std::fmt;

use akt::prelude::*;
use akt::supervision::{Directive, Failure};

#[derive(Debug)]
pub enum WorkerError {
    Disk,
    Network,
}

impl fmt::Display for WorkerError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self:?}")
    }
}

impl std::error::Error for WorkerError {}

#[actor(fails = WorkerError)]
#[derive(Default)]
pub struct Worker;

#[handlers]
impl Worker {}

pub async fn start(system: ActorSystem) -> Result<WorkerRef, SpawnError> {
    let worker = system.spawn_with(Worker::default);
    let worker = worker.decide(|failure| match failure {
        Failure::Error(error) => match **error {
            WorkerError::Disk => Directive::Stop,
        },
        Failure::Panic(_) | Failure::Start(_) | Failure::Child(_) | Failure::Other(_) => Directive::Restart,
    });
    worker.await
}

fn main() {}
