//! The methods of a node that concern durable tasks.

use super::NodeBuilder;
use crate::grain::{GrainsBuilder, Task};

impl NodeBuilder {
    /// Runs tasks of this type on this node. Every host of their owner must register them.
    pub fn task<T: Task>(self) -> Self {
        self.grains(GrainsBuilder::register_task::<T>)
    }
}
