//! Junctions and substreams. They take sources by value, so a graph cannot have a cycle or use an
//! output twice.

mod fan_in;
mod fan_out;
mod groups;
mod merge;
mod requested;
mod substreams;
mod wakeups;
