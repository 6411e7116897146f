//! Generated code does not `allow` lints that the user's crate may `forbid`.
#![forbid(
    unsafe_code,
    deprecated,
    missing_debug_implementations,
    private_interfaces,
    private_bounds,
    missing_docs
)]

use akt::prelude::*;

/// A struct message.
#[message]
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Guest {
    name: String,
    from: Origin,
}

/// An enum message.
#[message]
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Origin {
    Here,
    Town(String),
}

/// A grain key.
#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
struct Number {
    house: u32,
    door: u8,
}

/// A protocol.
#[protocol(remote)]
trait Entrance {
    fn enter(&self, guest: Guest) -> u64;
    fn leave(&self, name: &str);
}

/// An actor.
#[actor(remote, states(Locked, Open))]
#[derive(Debug, Default)]
struct Door {
    inside: Vec<Guest>,
}

#[handlers(Entrance)]
impl Door {
    #[handler(in = Locked)]
    fn unlock(&mut self, ctx: &mut Ctx<Self>) {
        ctx.become_(DoorState::Open);
    }

    #[handler(in = Open, otherwise = reject)]
    pub async fn enter(&mut self, guest: Guest) -> u64 {
        std::future::ready(()).await;
        self.inside.push(guest);
        self.inside.len() as u64
    }

    #[handler]
    pub fn leave(&mut self, name: &str) {
        self.inside.retain(|guest| guest.name != name);
    }

    #[handler]
    pub async fn look(&self, #[default(1)] times: u8) -> Result<Vec<Guest>, String> {
        std::future::ready(times).await;
        Ok(self.inside.clone())
    }

    #[on(stop)]
    fn close(&mut self) {
        self.inside.clear();
    }
}

/// A grain.
#[grain(key = Number)]
#[derive(Debug, Default)]
struct Gate {
    open: bool,
}

#[handlers]
impl Gate {
    #[handler]
    fn turn(&mut self) -> bool {
        self.open = !self.open;
        self.open
    }
}

#[test]
fn works() {
    let guest = |name: &str, from| Guest {
        name: name.to_owned(),
        from,
    };
    let _ = |system: &ActorSystem| {
        system
            .grain::<Gate>(Number { house: 1, door: 2 })
            .turn()
            .tell()
            .is_ok()
    };
    let _ = |door: &DoorRef, entrance: &EntranceRef| {
        let came = entrance.enter(guest("Ada", Origin::Here)).tell().is_ok();
        let looks = door.look(1).tell().is_ok();
        let opens = door.unlock().tell().is_ok();
        let went = entrance.leave("Ada").tell().is_ok();
        came && opens
            && looks
            && went
            && door
                .enter(guest("Bob", Origin::Town("Ur".to_owned())))
                .tell()
                .is_ok()
    };
    assert!(Door::default().inside.is_empty());
}
