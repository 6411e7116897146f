//! The private handlers of a remote actor can have any types, and are not among its methods.
#![deny(warnings)]
use std::time::{Instant, SystemTime};

use akt::actor::WireProtocol;
use akt::prelude::*;

#[message]
struct Note(String);

#[actor(remote, mailbox = priority)]
pub struct Shelf<T: Send + Sync + 'static>(Option<T>);

#[handlers]
impl<T: Send + Sync + 'static> Shelf<T> {
    #[handler]
    fn generic(&mut self, value: T) -> Option<T> {
        self.0.replace(value)
    }

    #[handler(priority = 3)]
    fn borrowed(&self, _text: &str, _note: &akt::wire::Archived<Note>) {}

    #[handler]
    fn mixed(&self, _times: Vec<(SystemTime, Instant)>) -> std::io::Result<SystemTime> {
        Ok(SystemTime::UNIX_EPOCH)
    }

    #[cfg(any())]
    #[handler]
    fn disabled(&self, _value: Unknown) {}
}

#[test]
fn only_serializable_ones_have_a_codec() {
    type Messages = <Shelf<u8> as Actor>::Protocol;
    assert!(Messages::methods().is_empty());
    let has_codec = Messages::PRIVATE.iter().map(|own| own.info.is_some());
    assert!(has_codec.eq([false, true, false]));
}
