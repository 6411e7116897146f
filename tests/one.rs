//! The tests of one file, and the modules that it needs. `.ci/one` writes that excerpt, and builds this target.
#![allow(
    dead_code,
    unused_imports,
    unused_macros,
    reason = "the tests that are left out use the rest"
)]

include!(concat!(env!("AKT_TEST_EXCERPT"), "/root.rs"));
