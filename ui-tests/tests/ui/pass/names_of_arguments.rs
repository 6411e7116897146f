//! Argument names do not conflict with identifiers in generated code.
#![deny(warnings)]

#[akt::actor(remote)]
struct Odd;

#[akt::handlers]
impl Odd {
    #[handler]
    pub fn first(
        &mut self,
        fault: u8,
        message: u8,
        method: u8,
        out: u8,
        reply: u8,
        call: u8,
    ) -> u8 {
        fault + message + method + out + reply + call
    }

    #[handler]
    pub async fn second(&mut self, value: &str, error: u8, parts: u8, target: u8, args: u8) -> u8 {
        value.len() as u8 + error + parts + target + args
    }

    /// References and streams are converted for serialization.
    #[handler]
    pub fn third(
        &mut self,
        fault: OddRef,
        message: u8,
        answer: akt::actor::Streaming<u8>,
    ) -> OddRef {
        let _ = (message, answer);
        fault
    }

    #[handler]
    pub fn fourth(&mut self, actor: u8, state: u8, context: u8, future: u8, slot: u8, place: u8) {
        let _ = (actor, state, context, future, slot, place);
    }
}

#[akt::message]
enum Named {
    One {
        value: u8,
        fault: u8,
        error: u8,
        out: u8,
        resolver: u8,
        place: u8,
    },
    Two {
        message: Vec<u8>,
        parts: u8,
        default: u8,
        name: u8,
        shape: u8,
        writer: u8,
    },
    /// Identifiers that rkyv's derives use.
    Three { serializer: u8, deserializer: u8 },
}

#[akt::message]
struct Other {
    value: u8,
    fault: u8,
    error: u8,
    out: u8,
    resolver: u8,
    place: u8,
    parts: Vec<u8>,
}

#[test]
fn works() {
    let _ = (
        Named::One {
            value: 1,
            fault: 2,
            error: 3,
            out: 4,
            resolver: 5,
            place: 6,
        },
        Named::Two {
            message: vec![],
            parts: 1,
            default: 2,
            name: 3,
            shape: 4,
            writer: 5,
        },
        Named::Three {
            serializer: 1,
            deserializer: 2,
        },
        Other {
            value: 1,
            fault: 2,
            error: 3,
            out: 4,
            resolver: 5,
            place: 6,
            parts: vec![],
        },
    );
    let _ = |odd: &OddRef| drop((odd.first(1, 2, 3, 4, 5, 6), odd.second("", 1, 2, 3, 4)));
}
