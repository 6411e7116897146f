//! Attributes and bodies passed through a user's macro, which wraps them in invisible groups.
#![deny(warnings)]
use akt::prelude::*;

macro_rules! desk {
    (
        $(#[$of_protocol:meta])* protocol
        $(#[$of_field:meta])* field
        $(#[$of_argument:meta])* argument
        $(#[$of_context:meta])* context
        $(#[$of_start:meta])* start $started:block
        $(#[$of_handler:meta])* handler $handled:block
    ) => {
        #[message]
        pub struct Order {
            $(#[$of_field])*
            pub amount: u64,
        }

        #[protocol(remote)]
        pub trait Orders {
            $(#[$of_protocol])*
            fn order(&self, order: Order, $(#[$of_argument])* times: u32) -> u64;
        }

        #[actor(remote)]
        pub struct Desk;

        #[handlers(Orders)]
        impl Desk {
            $(#[$of_start])*
            fn begin(&mut self) $started

            $(#[$of_handler])*
            pub fn order(&mut self, order: Order, $(#[$of_argument])* times: u32) -> u64 {
                order.amount * u64::from(times)
            }

            $(#[$of_handler])*
            pub fn first(&self) -> u64 $handled

            $(#[$of_handler])*
            pub fn second(&self, $(#[$of_context])* by: &mut Ctx<Self>) -> u64 {
                by.path().to_string().len() as u64
            }
        }
    };
}

desk! {
    #[handler(alias = "book")] protocol
    #[default(5)] #[rename_from = "sum"] field
    #[redact] #[default(1)] #[rename_from("count", "number")] argument
    #[ctx] context
    #[on(start)] start {}
    /// It is documented.
    #[handler] handler { 7 }
}

macro_rules! note {
    ($text:literal, $number:expr) => {
        #[message]
        pub struct Note {
            #[default($text)]
            pub text: String,
            #[default($number)]
            pub number: u8,
        }

        #[actor(remote)]
        pub struct Notes;

        #[handlers]
        impl Notes {
            #[handler]
            pub fn add(
                &mut self,
                #[default($text)] text: String,
                #[default($text)] by: &str,
                #[default($number)] number: u8,
            ) -> bool {
                text == by && number > 0
            }
        }
    };
}

note!("none", 1);

#[test]
fn works() {
    let _ = |desk: &DeskRef, orders: &OrdersRef| {
        let _call = desk.first();
        let _call = desk.second();
        let _call = desk.order(Order { amount: 5 }, 2);
        let _call = orders.order(Order { amount: 5 }, 2);
    };
}
