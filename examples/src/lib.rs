//! Data file support for the `flights` and `pack` programs.

pub mod archive;
pub mod input;
pub mod sort;
