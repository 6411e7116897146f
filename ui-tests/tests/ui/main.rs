//! Compile-pass and compile-fail tests for the macros, in one binary to keep the build short.

mod fail;
mod network;
pub mod pass;
