//! Builds a schema lock from the types that a node registers, and from the messages that they reach.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

use super::{MESSAGE, SchemaLock, message_name, types};
use crate::actor::protocol::facet::remote_protocols;
use crate::actor::remoting::signature::Signature;
use crate::actor::{Actor, WireProtocol};
use crate::wire::{MethodId, WireType};

/// Adds one registration. A node only keeps the function, so its start describes no type.
pub(crate) type AddToLock = fn(&mut Contracts);

/// A schema lock that is being built.
#[derive(Default)]
pub(crate) struct Contracts {
    lock: SchemaLock,
    /// The types in which messages are searched.
    roots: Vec<WireType>,
}

impl Contracts {
    /// Adds an actor or a grain, and the remote protocols that it implements.
    pub(crate) fn actor<A: Actor>(&mut self) {
        self.lock = take(&mut self.lock).actor::<A>();
        let mut methods = <A::Protocol as WireProtocol>::methods();
        for protocol in remote_protocols::<A::Protocol>() {
            let name = protocol.name.to_owned();
            self.lock = take(&mut self.lock).methods("protocol", name, (protocol.methods)());
            methods.extend((protocol.methods)());
        }
        for method in methods {
            self.reach_handler(Signature::of::<A::Protocol>, method.id);
        }
        #[cfg(feature = "persistence")]
        if let Some(durability) = A::DURABILITY {
            self.reach_stored(durability.describe);
        }
    }

    fn reach_handler(&mut self, signature: fn(MethodId) -> Option<Signature>, method: MethodId) {
        if let Some(Signature { types, .. }) = signature(method) {
            let parts = [types.describe_arguments, types.describe_reply];
            self.roots.extend(parts.map(WireType::described_by));
        }
    }

    #[cfg(feature = "persistence")]
    fn reach_stored(&mut self, describe: fn(&mut crate::actor::StoredSchema)) {
        let mut schema = crate::actor::StoredSchema::default();
        describe(&mut schema);
        self.roots.extend(schema.types.iter().map(|(_, ty)| *ty));
        self.roots.extend(schema.event_type);
    }

    /// Adds an entry with one line for each part, such as a saga with its input and output.
    pub(crate) fn entry(&mut self, kind: &'static str, name: String, parts: &[(String, WireType)]) {
        let mut text = String::new();
        for (label, ty) in parts {
            text.push_str("\n  ");
            text.push_str(label);
            text.extend(ty.wire_fingerprint().map(types));
            self.roots.push(*ty);
        }
        self.lock = take(&mut self.lock).add(kind, name, text);
    }

    /// Adds the messages at any depth of the registered types.
    pub(crate) fn into_lock(self) -> SchemaLock {
        // Types in different modules may share a name, so one entry can have several fingerprints.
        let mut messages = BTreeMap::<String, BTreeSet<u64>>::new();
        let mut pending = self.roots;
        while let Some(ty) = pending.pop() {
            let outline = ty.outline();
            if outline.is_message
                && let Some(fingerprint) = ty.wire_fingerprint()
            {
                let name = message_name(&outline.name, ty.rust_name);
                // A recursive type is reached again through its own fields.
                if !messages.entry(name).or_default().insert(fingerprint) {
                    continue;
                }
            }
            pending.extend(outline.parts);
        }

        let mut lock = self.lock;
        for (name, fingerprints) in messages {
            lock = lock.add(MESSAGE, name, fingerprints.into_iter().map(types).collect());
        }
        lock
    }
}
