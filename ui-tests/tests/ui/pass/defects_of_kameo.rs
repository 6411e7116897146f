//! What leading macros stumble over, each found by running it. The misleading error for a message that an actor with one
//! handler does not take is in `fail/unhandled_message.rs`.
#![deny(warnings)]
use std::collections::HashMap;
use std::time::Duration;

use akt::prelude::*;

/// A parameter of the actor inside of an argument's type.
#[actor]
pub struct Stack<T>(Vec<T>);

#[handlers]
impl<T> Stack<T> {
    #[handler]
    pub fn extend(&mut self, items: Vec<T>) {
        self.0.extend(items);
    }

    #[handler]
    pub fn take(&mut self) -> HashMap<u8, Option<Vec<T>>> {
        HashMap::from([(0, Some(std::mem::take(&mut self.0)))])
    }
}

/// Two actors of one module whose handlers are named alike, with a type that could be the message of either.
#[actor]
pub struct First;

#[actor]
pub struct Second;

pub struct Get;

#[handlers]
impl First {
    #[handler]
    pub fn get(&self) -> u8 {
        1
    }

    /// A handler that `cfg` removes takes its method along.
    #[handler]
    #[cfg(any())]
    pub fn removed(&self) -> Missing {}

    #[handler]
    #[cfg(not(any()))]
    pub fn kept(&self) -> u8 {
        1
    }
}

#[handlers]
impl Second {
    #[handler]
    pub fn get(&self) -> Get {
        Get
    }

    /// Replies of types of other crates, with no trait of ours.
    #[handler]
    pub fn since(&self) -> Duration {
        Duration::ZERO
    }

    #[handler]
    pub fn thread(&self) -> std::thread::ThreadId {
        std::thread::current().id()
    }

    /// A text by reference.
    #[handler]
    pub fn greet(&self, name: &str) -> String {
        format!("hello {name}")
    }
}

#[test]
fn works() {
    let _ = |stack: &StackRef<String>, first: &FirstRef, second: &SecondRef| {
        let _call = stack.extend(vec![String::new()]);
        let _call = (first.get(), first.kept(), second.get());
        let _call = second.greet("you");
    };
}
