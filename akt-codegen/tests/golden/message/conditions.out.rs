#[cfg(feature = "akt")]
#[::akt::__private::message(name = "Order")]
pub struct Order {
    #[default(5)]
    #[redact]
    times: u8,
    #[cfg_attr(test, rename_from = "old")]
    #[cfg_attr(feature = "akt", allow(unused))]
    new: u8,
}
#[cfg(not(feature = "akt"))]
#[::akt::__private::message(name = "Order")]
pub struct Order {
    times: u8,
    #[cfg_attr(test, rename_from = "old")]
    #[cfg_attr(feature = "akt", allow(unused))]
    new: u8,
}
