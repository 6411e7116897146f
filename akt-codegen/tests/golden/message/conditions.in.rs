#[message(name = "Order")]
pub struct Order {
    #[cfg_attr(feature = "akt", default(5), redact)]
    times: u8,
    #[cfg_attr(test, rename_from = "old")]
    #[cfg_attr(feature = "akt", allow(unused))]
    new: u8,
}
