//! Any type may be called `SystemTime`.
#![deny(warnings)]
// A user-defined clock.
#![allow(clippy::disallowed_methods)]
use akt::prelude::*;
use akt::wire::{AlignedBuffer, Wire};

/// Seconds since the start of the game.
#[message]
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct SystemTime(pub u64);

#[message]
#[derive(Debug, PartialEq)]
pub struct Round {
    #[default(SystemTime(1))]
    pub at: SystemTime,
    pub ended: Option<SystemTime>,
    pub pauses: Vec<SystemTime>,
    pub begun: std::time::SystemTime,
}

#[message]
#[derive(Debug, PartialEq)]
pub struct Noted<T> {
    pub what: T,
    pub at: SystemTime,
    pub by_the_clock: Option<std::time::SystemTime>,
}

#[protocol(remote)]
pub trait Clock {
    fn set(&self, at: SystemTime, by_the_clock: std::time::SystemTime) -> Option<SystemTime>;
}

#[actor(remote)]
pub struct Game;

#[handlers(Clock)]
impl Game {
    #[handler]
    pub fn set(
        &mut self,
        #[default(SystemTime(1))] at: SystemTime,
        by_the_clock: std::time::SystemTime,
    ) -> Option<SystemTime> {
        let _ = by_the_clock;
        Some(at)
    }
}

pub mod here {
    use akt::prelude::*;

    /// Not serializable.
    #[derive(Debug)]
    pub struct SystemTime(pub fn() -> u64);

    pub trait Clock: Send + 'static {
        type SystemTime: Send + 'static;
    }

    #[actor]
    pub struct Watch<C: Clock>(pub Option<C::SystemTime>);

    #[handlers]
    impl<C: Clock> Watch<C> {
        #[handler]
        pub fn now(&self, before: Option<SystemTime>) -> SystemTime {
            before.unwrap_or(SystemTime(|| 7))
        }

        #[handler]
        pub fn set(&mut self, time: C::SystemTime) {
            self.0 = Some(time);
        }
    }

    impl Clock for () {
        type SystemTime = u8;
    }
}

fn read_again<T: Wire + PartialEq + std::fmt::Debug>(value: &T) {
    let mut bytes = AlignedBuffer::new();
    value.encode(&mut bytes).unwrap();
    assert_eq!(T::decode(bytes.as_slice()).unwrap(), *value);
    let mut bytes = AlignedBuffer::new();
    value.encode_named(None, &mut bytes).unwrap();
    assert_eq!(T::decode_named(bytes.as_slice(), None).unwrap(), *value);
}

#[akt::main]
#[test]
async fn works() -> Result<(), Box<dyn std::error::Error>> {
    let at = SystemTime(5);
    let begun = std::time::SystemTime::now();
    read_again(&Round {
        at,
        ended: Some(at),
        pauses: vec![at, at],
        begun,
    });
    read_again(&Noted {
        what: 1_u8,
        at,
        by_the_clock: Some(begun),
    });
    let system = ActorSystem::new("game")?;
    let game = system.spawn(Game).await?;
    assert_eq!(game.set(at, begun).await?, Some(at));
    let watch = system.spawn(here::Watch::<()>(None)).await?;
    assert_eq!((watch.now(None).await?.0)(), 7);
    watch.set(3).await?;
    Ok(())
}
