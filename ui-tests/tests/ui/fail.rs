//! Compiles each program in `fail/` and compares rustc's output with its `.stderr` snapshot.
//!
//! Set `TRYBUILD=overwrite` to update the snapshots.

#[test]
fn diagnostics_match_snapshots() {
    // A single `pass` case would make trybuild compile the programs one at a time.
    trybuild::TestCases::new().compile_fail("fail/*.rs");
}
