//! The actor kinds that other nodes can spawn on this one.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use futures_core::future::BoxFuture;
use futures_util::FutureExt;
use parking_lot::Mutex;
use tokio::sync::oneshot;

use crate::actor::TypedRef;
use crate::actor::WireProtocol;
use crate::actor::cell::SystemMessage;
use crate::actor::{Actor, AnyRef, Ctx, Factory, RemoteYes, Spawn, SpawnError};
use crate::remote::Remote;
use crate::remote::ops::OperationError;
use crate::system::ActorSystem;
use crate::wire::Wire;
use crate::wire::differences::decode_input;

/// A remote actor that can be spawned from another node.
pub trait Spawnable: Actor<Remoting = RemoteYes> {
    /// The arguments that it is created from. They can evolve like a message.
    type Args: Wire + Sync;
}

type Create<A> = dyn Fn(&<A as Spawnable>::Args) -> A + Send + Sync;
type Configure<A> = dyn for<'a> Fn(Spawn<'a, A, Factory<A>>, &<A as Spawnable>::Args) -> Spawn<'a, A, Factory<A>>
    + Send
    + Sync;

/// Describes how a node creates actors of one kind from their arguments.
pub struct ActorKind<A: Spawnable> {
    create: Arc<Create<A>>,
    configure: Arc<Configure<A>>,
}

impl<A: Spawnable> ActorKind<A> {
    /// Creates actors with `factory`, at each spawn and restart.
    pub fn new(factory: impl Fn(&A::Args) -> A + Send + Sync + 'static) -> Self {
        Self {
            create: Arc::new(factory),
            configure: Arc::new(|spawn, _| spawn),
        }
    }

    /// Sets spawn options, such as the mailbox, supervision and dispatcher.
    #[must_use]
    pub fn options(
        mut self,
        configure: impl for<'a> Fn(Spawn<'a, A, Factory<A>>, &A::Args) -> Spawn<'a, A, Factory<A>>
        + Send
        + Sync
        + 'static,
    ) -> Self {
        self.configure = Arc::new(configure);
        self
    }

    /// Prepares a spawn under `parent`, or at the top level.
    pub(crate) fn prepare<'a>(
        &self,
        system: &ActorSystem,
        parent: Option<&'a mut Ctx>,
        args: A::Args,
    ) -> Spawn<'a, A, Factory<A>> {
        let args = Arc::new(args);
        let create = Arc::clone(&self.create);
        let owned = Arc::clone(&args);
        let factory = move || create(&owned);
        let spawn: Spawn<'a, A, Factory<A>> = match parent {
            Some(parent) => parent.spawn_with(factory),
            None => system.spawn_with(factory),
        };
        (self.configure)(spawn, &args)
    }
}

impl<A: Spawnable> Clone for ActorKind<A> {
    fn clone(&self) -> Self {
        Self {
            create: Arc::clone(&self.create),
            configure: Arc::clone(&self.configure),
        }
    }
}

impl<A: Spawnable> fmt::Debug for ActorKind<A> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ActorKind").field(&A::NAME).finish()
    }
}

type Starting = BoxFuture<'static, Result<AnyRef, OperationError>>;
type Start = dyn Fn(&Remote, Option<&mut Ctx>, Option<String>, &[u8]) -> Result<Starting, OperationError>
    + Send
    + Sync;

#[derive(Default)]
pub(in crate::remote) struct Kinds(Mutex<BTreeMap<&'static str, Arc<Start>>>);

impl Kinds {
    pub(super) fn names(&self) -> Vec<String> {
        self.0.lock().keys().map(ToString::to_string).collect()
    }

    /// Drops the factories, which may hold references to the node.
    pub(in crate::remote) fn clear(&self) {
        let kinds = std::mem::take(&mut *self.0.lock());
        drop(kinds);
    }
}

impl Remote {
    /// Lets other nodes spawn actors of this kind here. Replaces an earlier registration.
    pub fn register<A: Spawnable>(&self, kind: ActorKind<A>) {
        let start =
            move |remote: &Self, parent: Option<&mut Ctx>, name: Option<String>, args: &[u8]| {
                let args = remote
                    .within(|| decode_input::<A::Args>(args))
                    .map_err(OperationError::Arguments)?;
                crate::wire::check_input(&args, None)
                    .map_err(|refusal| OperationError::Arguments(refusal.to_string()))?;
                let mut spawn = kind.prepare(remote.core.system(), parent, args);
                if let Some(name) = name {
                    spawn = spawn.name(name);
                }
                Ok(spawn
                    .into_future()
                    .map(|spawned| {
                        spawned?
                            .as_actor_ref()
                            .local()
                            .ok_or(OperationError::NoSuchActor)
                    })
                    .boxed())
            };
        self.serve::<A::Protocol>();
        self.core
            .kinds
            .0
            .lock()
            .insert(A::Protocol::name().text, Arc::new(start));
    }

    pub(super) async fn start(
        &self,
        kind: &str,
        parent: Option<AnyRef>,
        name: Option<String>,
        args: Bytes,
    ) -> Result<AnyRef, OperationError> {
        let start = self
            .core
            .kinds
            .0
            .lock()
            .get(kind)
            .cloned()
            .ok_or_else(|| OperationError::UnknownKind(kind.to_owned()))?;
        let Some(parent) = parent else {
            return start(self, None, name, &args)?.await;
        };
        let remote = self.clone();
        let (sender, starting) = oneshot::channel();
        parent.send_system(SystemMessage::Run(Box::new(move |ctx| {
            drop(sender.send(start(&remote, Some(ctx), name, &args)))
        })));
        starting
            .await
            .map_err(|_| OperationError::NoSuchActor)??
            .await
    }
}

impl From<SpawnError> for OperationError {
    fn from(error: SpawnError) -> Self {
        match error {
            SpawnError::NameTaken(name) => Self::NameTaken(name),
            error => Self::Spawn(error.to_string()),
        }
    }
}
