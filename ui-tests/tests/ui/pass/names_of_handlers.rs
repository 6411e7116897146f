//! Handlers and arguments can reuse the names of methods on references, messages and generated
//! types.
#![deny(warnings)]
// The names deliberately ignore naming conventions.
#![allow(clippy::wrong_self_convention)]

macro_rules! actors {
    ($($name:ident)*) => {
        mod called_by_all {
            use akt::prelude::*;

            #[protocol(remote)]
            pub trait Names {
                $(fn $name(&self, $name: u8) -> u8;)*
            }

            #[actor(remote)]
            pub struct Remote;

            #[handlers(Names)]
            impl Remote {
                $(#[handler] pub fn $name(&self, $name: u8) -> u8 { $name })*
            }
        }

        mod called_here {
            use akt::prelude::*;

            #[actor]
            pub struct Local;

            #[handlers]
            impl Local {
                $(#[handler] pub async fn $name(&mut self, $name: u8) -> u8 { $name })*
            }
        }

        fn call(remote: &called_by_all::RemoteRef, names: &called_by_all::NamesRef, local: &called_here::LocalRef) -> bool {
            true $(&& remote.$name(1).tell().is_ok() && names.$name(1).tell().is_ok() && local.$name(1).tell().is_ok())*
        }
    };
}

actors! {
    answering argument as_actor_ref call carry copy decode default detach dispatch
    done encode from_actor_ref from_narrow_ref get is_empty kill len lend lock
    manner message method name narrow next open path pause poll
    post protocol put reply resolve restart r#async r#match r#type send
    serialize show signal slot start state stop take tell translate
    unwatch unwrap watch wrap
}

#[test]
fn works() {
    let _ = call;
}
