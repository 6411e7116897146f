#[message]
pub struct Forms {
    text: &'static str,
    list: Option<&[u8]>,
    cow: Cow<'a, str>,
    pointer: *const u8,
    function: fn(u8) -> u8,
    opaque: impl Clone,
    object: Box<dyn Fn(u8) + Send>,
}
#[message]
pub struct Borrowing<'a> {
    text: &'a str,
}
#[message(name = "  ")]
pub enum Nothing {}
#[message]
pub union Bits {
    whole: u64,
}
#[message]
pub struct Positions(#[cfg(unix)] u32, String);
#[message]
pub enum Variants {
    Some(u8, #[cfg_attr(all(), cfg(unix))] u16),
}
