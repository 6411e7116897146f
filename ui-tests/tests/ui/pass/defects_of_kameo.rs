//! Cases that fail with other actor macros. `fail/unhandled_message.rs` covers the diagnostic for
//! sending the wrong message to an actor with one handler.
#![deny(warnings)]
use std::collections::HashMap;
use std::time::Duration;

use akt::prelude::*;

/// The actor's type parameter is nested in an argument type.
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

/// Two actors in one module share a handler name, and a user type has the matching name.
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

    /// Removing a handler with `cfg` also removes the reference's method.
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

    /// Foreign reply types need no akt trait.
    #[handler]
    pub fn since(&self) -> Duration {
        Duration::ZERO
    }

    #[handler]
    pub fn thread(&self) -> std::thread::ThreadId {
        std::thread::current().id()
    }

    /// A borrowed string.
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
