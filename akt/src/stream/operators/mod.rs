//! Operators with one input and one output.
//!
//! A closure's type includes the type parameters of the method that creates it. Storing one in a
//! stage would repeat the upstream's type, and double the size of the pipeline's type with every
//! operator. Operators therefore create their closures in nested functions, or return a boxed
//! source.

pub(super) mod buffer;
mod concurrent;
mod elementwise;
pub(super) mod failure;
mod restart;
mod timed;
