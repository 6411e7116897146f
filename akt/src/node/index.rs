//! The methods of nodes and clients that concern indexes.

use super::{Client, Node};
use crate::grain::Grain;
use crate::grain::durable::index::IndexReader;
use crate::persistence::Index;

impl Node {
    /// Refers to an index, such as `Room::by_slug()`, to find grains in the whole cluster by value.
    /// This node need not host the kind.
    #[must_use]
    pub fn index<G: Grain, V>(&self, index: Index<G, V>) -> IndexReader<G::Key, V> {
        self.system().index(index)
    }
}

impl Client {
    /// Refers to an index, like [`Node::index`]. A host of the kind authorizes and runs each query.
    #[must_use]
    pub fn index<G: Grain, V>(&self, index: Index<G, V>) -> IndexReader<G::Key, V> {
        self.system().index(index)
    }
}
