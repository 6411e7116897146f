//! `#[akt::main]` requires an async function.
#[akt::main]
fn main() {}
