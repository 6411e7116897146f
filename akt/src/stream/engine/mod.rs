//! The private building blocks of operators: fusion, queues, tasks, stopping and shutdown.

pub(super) mod operator;
pub(super) mod producer;
pub(super) mod queue;
pub(super) mod shutdown;
pub(super) mod stop;
pub(super) mod task;
