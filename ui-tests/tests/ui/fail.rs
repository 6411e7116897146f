//! Checks each program in `fail/`, and compares rustc's output with its `.stderr` snapshot.
//!
//! Set `TRYBUILD=overwrite` to update the snapshots.

#[test]
fn diagnostics_match_snapshots() {
    // A single `pass` case would make trybuild build akt and each program, instead of checking them
    // all at once. The programs that must compile are therefore modules of this test.
    trybuild::TestCases::new().compile_fail("fail/*.rs");
}
