//! A value that is not `Send` cannot reach another thread through a reply, a mailbox or a view.
use std::cell::Cell;
use std::rc::Rc;

use akt::actor::{Actor, Ask, Reply};
use akt::wire::{Archived, Schema};

fn send<T: Send>() {}
fn sync<T: Sync>() {}

/// These compile. The references and views of any type are `Send` and `Sync`, which relies on them.
fn bounds<A: Actor, T: Schema>() {
    send::<A>();
    send::<A::Protocol>();
    send::<Archived<T>>();
    sync::<Archived<T>>();
}

fn main() {
    send::<Reply<Rc<u8>>>();
    send::<Reply<(), Rc<u16>>>();
    sync::<Reply<Rc<u32>>>();
    send::<Ask<&Cell<u8>>>();
}
