//! Durable actors without a prelude, with generics, conditional fields and no fields.
#![no_implicit_prelude]
#![deny(warnings)]

#[::akt::actor(name = "Slot", durable)]
pub struct Slot<T: ::akt::wire::Schema> {
    pub value: T,
    pub changed: ::core::option::Option<::std::time::SystemTime>,
    #[cfg(any())]
    pub absent: Missing,
    #[transient]
    pub length: usize,
}

#[::akt::handlers]
impl<T: ::akt::wire::Schema> Slot<T> {
    #[handler]
    pub fn set(&mut self, value: T) {
        self.value = value;
    }
}

#[::akt::actor(name = "Audit", durable(events = u8, keep_events = 0))]
pub struct Audit;

#[::akt::handlers]
impl Audit {
    #[on(event)]
    fn apply(&mut self, _event: u8) {}
}
