//! `crate = path` replaces every path to akt.

mod facade {
    pub use akt::__private;
    pub use akt::{GrainKey, actor, grain, handlers, message, protocol};
}

#[facade::message(crate = crate::pass::crate_path::facade)]
pub enum Colour {
    Red,
    Mixed { red: u8, green: u8 },
}

#[facade::message(name = "lamps.Level", version = 2, from(Colour), crate = crate::pass::crate_path::facade)]
pub struct Level {
    #[default]
    pub at: Vec<std::time::SystemTime>,
}

impl From<Colour> for Level {
    fn from(_: Colour) -> Self {
        Self { at: Vec::new() }
    }
}

#[facade::actor(remote, crate = crate::pass::crate_path::facade)]
pub struct Lamp {
    on: bool,
}

#[facade::protocol(name = "lamps.Switch", crate = crate::pass::crate_path::facade)]
pub trait Switch {
    fn toggle(&self) -> bool;
}

#[facade::handlers(Switch, crate = crate::pass::crate_path::facade)]
impl Lamp {
    #[handler]
    pub fn toggle(&mut self) -> bool {
        self.on = !self.on;
        self.on
    }

    #[handler(boxed)]
    pub async fn label(&self, text: &str, #[default(2)] size: u8) -> u64 {
        std::future::ready(()).await;
        text.len() as u64 + u64::from(size)
    }

    #[on(passivate)]
    fn leaves(&mut self) {}
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, facade::GrainKey)]
#[grain_key(crate = crate::pass::crate_path::facade)]
pub struct RoomId(u32);

#[facade::grain(key = RoomId, crate = crate::pass::crate_path::facade)]
#[derive(Default)]
pub struct Room;

#[facade::handlers(crate = crate::pass::crate_path::facade)]
impl Room {
    #[handler]
    pub fn number(&self) -> u32 {
        7
    }
}
