//! `#[akt::main]` on a function without a body.
#[akt::main]
async fn main();
