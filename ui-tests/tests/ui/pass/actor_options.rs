//! Actor and grain options, as the runtime sees them.
#![deny(warnings, missing_docs)]
use std::time::Duration;

use akt::actor::{ActorSpec, Overflow, Passivation, Reentrancy, Reentrant};
use akt::prelude::*;

/// A dependency.
pub struct Database;

/// A generic dependency.
pub struct Cache<T>(T);

/// With all options.
#[actor(
    mailbox = bounded(1024, drop_oldest),
    stash = 100,
    passivate = "5m",
    requires(Database, Cache<T>),
    reentrancy = exclusive,
    in_flight = 32,
)]
pub struct Store<T: Sync> {
    kept: T,
}

#[handlers]
impl<T: Sync> Store<T> {
    #[handler]
    fn kept(&self) {
        let _ = &self.kept;
    }
}

/// A capacity can be a constant.
const ROOM: usize = 8;

#[actor(mailbox = bounded(2 * ROOM, reject))]
struct Bounded;

#[handlers]
impl Bounded {}

/// A capacity can be a const parameter.
#[actor(mailbox = fair(SIZE))]
struct Sized<const SIZE: usize>;

#[handlers]
impl<const SIZE: usize> Sized<SIZE> {}

#[actor(mailbox = priority(100, unstable), passivate = after(1000), reentrancy = all)]
struct Short;

#[handlers]
impl Short {}

#[actor(mailbox = segmented, in_flight = 8)]
struct Plain;

#[handlers]
impl Plain {}

/// Grains support most of the same options.
#[grain(key = u64, mailbox = fair(8), stash = 7, reentrancy = all)]
#[derive(Default)]
struct Job;

#[handlers]
impl Job {}

#[test]
fn works() {
    type S = Store<u8>;
    let bounded = MailboxKind::Bounded {
        capacity: 1024,
        overflow: Overflow::DropOldest,
    };
    assert_eq!(S::MAILBOX, bounded);
    assert_eq!(S::STASH, 100);
    assert_eq!(S::PASSIVATION, Passivation::Idle(Duration::from_secs(300)));
    let required: Vec<_> = S::requires().iter().map(|it| it.id()).collect();
    let ids = [
        std::any::TypeId::of::<Database>(),
        std::any::TypeId::of::<Cache<u8>>(),
    ];
    assert_eq!(required, ids);
    assert_eq!((S::REENTRANCY, S::IN_FLIGHT), (Reentrancy::Exclusive, 32));
    let _ = (Cache(0u8).0, Sized::<8>);

    let urgent = MailboxKind::Priority {
        capacity: Some(100),
        stable: false,
    };
    assert_eq!(Short::MAILBOX, urgent);
    assert_eq!(Short::PASSIVATION, Passivation::Messages(1000));
    assert_eq!(Short::REENTRANCY, Reentrancy::All);

    assert_eq!(
        (Plain::MAILBOX, Plain::IN_FLIGHT),
        (MailboxKind::Unbounded, 8)
    );
    assert_eq!(Plain::PASSIVATION, Passivation::Never);
    assert!(Plain::requires().is_empty());

    assert_eq!(Job::MAILBOX, MailboxKind::Fair { capacity: Some(8) });
    assert_eq!(Job::STASH, 7);
}
