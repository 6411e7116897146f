//! Errors in the body of `#[akt::main]` are reported as in any function.
#[akt::main]
async fn main() -> Result<(), std::num::ParseIntError> {
    let number: u8 = "7".parse()?;
    number
}
