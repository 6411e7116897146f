//! The procedural macros of akt. Each is a thin wrapper around `akt-codegen`.
//!
//! Use them through the `akt` crate, which also provides the types that the generated code needs.
//!
//! | Item | Macro | Defines |
//! |---|---|---|
//! | struct or enum | [`macro@actor`] | An actor and its reference type |
//! | struct or enum | [`macro@grain`] | A virtual actor, addressed by key |
//! | `impl` block | [`macro@handlers`] | An actor's messages and reference methods |
//! | trait | [`macro@protocol`] | An interface that several actors can implement |
//! | struct or enum | [`macro@message`] | A type that can be sent between nodes |
//! | struct | [`macro@GrainKey`] | A grain key |
//! | `async fn main` | [`macro@main`] | A `main` function that starts the runtime |
//!
//! Each error has a code, such as `AKT0012`, which `akt::docs::errors` explains. To print the code
//! generated for `Account`, run `AKT_DUMP=Account cargo build`.
#![forbid(unsafe_code)]

mod dump;

use proc_macro::TokenStream;

use dump::dumped;

/// Declares a struct or an enum as an actor and generates its reference type.
///
/// The item is unchanged. The macro adds `{Name}Ref`, a handle with the same visibility and
/// documentation that is cheap to clone, compare and send. [`macro@handlers`] generates its
/// methods.
///
/// # Options
///
/// | Option | Default | Description |
/// |---|---|---|
/// | `remote` | off | Allows calls from other nodes. The types of all public handlers must be serializable. |
/// | `name = "bank.Account"` | `package.Struct` | The wire name. Keep it when renaming the type. |
/// | `mailbox = …` | `unbounded` | The capacity and ordering of the [mailbox](#mailboxes). |
/// | `states(Locked, Open)` | none | The states for [behaviors](#behaviors). |
/// | `stash = 100` | `limits::STASH` | The capacity of the stash, at least 1. |
/// | `passivate = "5m"` | never | Passivates the actor after this idle time (`ms`, `s`, `m` or `h`), or with `after(1000)` after that many messages. |
/// | `requires(Database, Cache)` | none | Dependencies that must be supplied at spawn. |
/// | `reentrancy = all` | off | Allows the actor to make requests. While one is in flight, `all` handles other messages and `exclusive` defers them. |
/// | `in_flight = 32` | `limits::IN_FLIGHT` | The limit on concurrent requests, pipes and deferred replies, at least 1. |
/// | `fails = WorkerError` | none | The failure type passed to the supervision decider. |
/// | `max_future = 1024` | unlimited | The size limit for each async handler's future, in bytes. Exceeding it is a compile error, or for a generic actor a panic at the first spawn. |
/// | `crate = path` | `::akt` | The path to akt, if it is renamed or re-exported. |
///
/// # Examples
///
/// ```
/// # use akt::prelude::*;
/// /// A bank account.
/// #[actor(remote, name = "bank.Account", mailbox = bounded(1024))]
/// pub struct Account {
///     balance: u64,
/// }
/// # #[handlers] impl Account {}
/// ```
///
/// # Names and generics
///
/// Other nodes identify an actor type only by `name`. Two types with the same identifier in
/// different modules of a package need distinct names. Otherwise, spawning a named actor of the
/// second type in the same system fails.
///
/// An actor can have type and const parameters, with the same bounds as its `impl` block. Type
/// parameters must be `Send + 'static`, and lifetime parameters are not allowed. The wire name
/// includes the generic arguments without their module paths, as in `bank.Shelf<Vec<u8>>`, so do
/// not rename those types during a rolling upgrade.
///
/// Every field must be `Send + 'static`. Wrap a raw pointer that is safe to send in a type that
/// implements `Send`.
///
/// # Mailboxes
///
/// | Mailbox | Capacity | Order |
/// |---|---|---|
/// | `unbounded`, `segmented` | Unlimited; empty segments are released | FIFO |
/// | `bounded(1024)`, `bounded(1024, drop_oldest)` | Fixed | FIFO |
/// | `priority`, `priority(1024)` | Unlimited or fixed | Highest priority first, then FIFO |
/// | `fair`, `fair(1024)` | Unlimited, or fixed per sender | Round-robin across senders |
///
/// A capacity can be any constant expression. `priority(unstable)` and `priority(1024, unstable)`
/// do not preserve the order of messages with equal priority.
///
/// The second argument of `bounded` sets the overflow policy. With the default, `backpressure`, a
/// `tell` to a full mailbox fails, while `send` and asks wait for capacity. `reject` refuses the
/// new message, `drop_newest` drops it, and `drop_oldest` drops the oldest queued message.
///
/// # Behaviors
///
/// An actor can declare 2 to 64 states and enable handlers in only some of them. The states become
/// an enum with the actor's visibility, such as `DoorState` for `Door`. The actor starts in the
/// first state.
///
/// ```
/// use akt::prelude::*;
///
/// #[actor(states(Locked, Open))]
/// pub struct Door {
///     code: u32,
///     inside: Vec<String>,
/// }
///
/// #[handlers]
/// impl Door {
///     #[handler(in = Locked, otherwise = reject)]
///     pub fn unlock(&mut self, code: u32, ctx: &mut Ctx<Self>) {
///         if code == self.code {
///             ctx.become_(DoorState::Open);
///         }
///     }
///
///     /// Calls are stashed while the door is locked.
///     #[handler(in = Open)]
///     pub fn enter(&mut self, who: String) -> usize {
///         self.inside.push(who);
///         self.inside.len()
///     }
/// }
///
/// # #[akt::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let system = ActorSystem::new("house")?;
/// let door = system.spawn(Door { code: 1234, inside: Vec::new() }).await?;
/// let entering = door.enter("Ada".to_owned()).into_future();
/// door.unlock(1234).await?;
/// assert_eq!(entering.await?, 1);
/// assert_eq!(door.unlock(1).await, Err(AskError::Rejected("Open".into())));
/// # Ok(()) }
/// ```
#[proc_macro_attribute]
pub fn actor(args: TokenStream, item: TokenStream) -> TokenStream {
    let made = akt_codegen::actor(args.into(), item.clone().into());
    dumped("actor", &item, made.into())
}

/// Declares a grain: a virtual actor that is addressed by key and activated on demand.
///
/// A grain is like an [`macro@actor`] with `remote`, except that the runtime creates it with
/// `Default`. Load its state in `#[on(start)]`.
///
/// # Options
///
/// | Option | Default | Description |
/// |---|---|---|
/// | `key = AccountId` | required | The key type: an integer, a `String`, a tuple or a [`macro@GrainKey`]. |
/// | `idle = "5m"` | `limits::GRAIN_IDLE` | The idle time before passivation (`ms`, `s`, `m` or `h`). |
/// | `name = "bank.Account"` | `package.Struct` | The wire name. Keep it when renaming the type. |
/// | `mailbox`, `stash`, `states`, `reentrancy`, `in_flight`, `max_future`, `fails` | | See [`macro@actor`]. |
/// | `crate = path` | `::akt` | The path to akt, if it is renamed or re-exported. |
///
/// # Examples
///
/// ```
/// # use akt::prelude::*;
/// #[grain(key = u64, idle = "5m")]
/// #[derive(Default)]
/// pub struct Account { balance: u64 }
/// # #[handlers] impl Account {}
///
/// /// Starts the grain service on this node. Until then, calls fail with `NotSent(NoGrains)`.
/// async fn start(system: &ActorSystem) -> Result<Grains, Box<dyn std::error::Error>> {
///     let identity = Identity::development("a phrase")?;
///     let remote = Remote::builder().identity(identity).start(system).await?;
///     let cluster = Cluster::builder().start(&remote).await?;
///     Ok(Grains::builder(&cluster).register::<Account>().start()?)
/// }
/// ```
#[proc_macro_attribute]
pub fn grain(args: TokenStream, item: TokenStream) -> TokenStream {
    let made = akt_codegen::grain(args.into(), item.clone().into());
    dumped("grain", &item, made.into())
}

/// Declares an actor's message handlers and lifecycle hooks.
///
/// The methods are unchanged, so tests can call them directly. For each handler, the actor's
/// reference gets a method with the same documentation and visibility. It returns a call: use
/// `.await` to wait for the reply, or `.tell()` to send it without waiting.
///
/// # Attributes and options
///
/// | Method attribute | Description |
/// |---|---|
/// | `#[handler]` | Handles a message. Other nodes can call the `pub` handlers of a `remote` actor. |
/// | `#[handler(message)]` | Also accepts its single argument as a standalone message, dispatched by type. |
/// | `#[on(start)]`, `#[on(stop)]` | Run before the first message and after the last. |
/// | `#[on(started)]` | Runs after `start`, once the actor can be looked up and before its first message, and again after each restart. The start timeout applies, and an error fails the actor. |
/// | `#[on(restart)]` | Runs on the old instance before a restart replaces it, even after a panic. |
/// | `#[on(passivate)]` | Runs before passivation, followed by `stop`. |
/// | `#[on(state_change)]` | Receives the previous state, before the next message. |
/// | `#[on(terminated)]` | Runs when a watched actor terminates. |
///
/// | `#[handler(…)]` option | Default | Description |
/// |---|---|---|
/// | `in = Locked`, `in(Locked, Open)` | all states | Enables the handler only in these states. |
/// | `otherwise = …` | `stash` | The policy in other states: `stash` until the state changes, `reject` with an error, or `dead_letter`. Requires `in`. |
/// | `blocking` | off | Runs a synchronous handler on a thread that may block. |
/// | `reentrant` | off | Keeps the handler enabled during an exclusive request. |
/// | `priority = 3` | 0 | From 0 to 255; higher runs first. Requires a priority mailbox. |
/// | `timeout = "5s"` | none | The default ask timeout, including for protocol and remote calls. `.timeout(…)` on the call overrides it. |
/// | `boxed` | off | Boxes the future and exempts it from `max_future`. Suits large, rarely used futures. |
/// | `local` | off | Disallows remote calls, so the types need not be serializable. |
/// | `name = "add"` | method name | The wire name. |
/// | `alias = "add"`, `alias("add", "plus")` | none | Former wire names, which older callers can still use. A reference from a lookup also uses them to call older nodes. Grain calls and references received in messages use only the current name. |
/// | `id = 7` | hash of the name | The wire ID. |
/// | `idempotent` | off | Retries an ask once if the connection is lost before the reply. The message may be handled twice, or after later messages. |
///
/// | `#[handlers(…)]` option | Default | Description |
/// |---|---|---|
/// | `crate = path` | `::akt` | The path to akt, if it is renamed or re-exported. |
///
/// # Examples
///
/// ```
/// # use akt::prelude::*;
/// # pub struct TooMuch;
/// # #[actor]
/// # pub struct Account { balance: u64 }
/// # async fn load(path: akt::actor::ActorPath) -> Result<u64, std::io::Error> { Ok(0) }
/// #[handlers]
/// impl Account {
///     /// Adds money and returns the balance.
///     #[handler]
///     pub async fn deposit(&mut self, amount: u64) -> Result<u64, TooMuch> {
///         self.balance = self.balance.checked_add(amount).ok_or(TooMuch)?;
///         Ok(self.balance)
///     }
///
///     #[handler]
///     pub fn balance(&self) -> u64 {
///         self.balance
///     }
///
///     #[on(start)]
///     async fn start(&mut self, ctx: &mut Ctx) -> Result<(), StartError> {
///         self.balance = load(ctx.path()).await?;
///         Ok(())
///     }
/// }
/// ```
///
/// # Signatures
///
/// All handlers and hooks of an actor must be in one block. Other methods can be in any `impl`
/// block. To implement protocols, list them: `#[handlers(Ledger, bank::Audit)]`. Each
/// [`macro@protocol`] method needs a handler with the same name, argument types and reply type.
///
/// A handler takes `&mut self` or `&self`, followed by its arguments. One argument can be the
/// context (`&mut Ctx`, `&Ctx` or `&mut Ctx<Self>`), which the runtime supplies. Mark it `#[ctx]`
/// if its type is an alias. A synchronous handler runs without creating a future.
///
/// If a handler returns a `Result`, the caller receives the error as `AskError::Handler`. The macro
/// recognizes `Result` by name, as in `io::Result<u64>`, and cannot resolve other aliases. Given
/// `type Booked<T> = Result<T, Short>`, a handler that returns `Booked<u64>` replies with the whole
/// `Result`, and the caller writes `.await??`.
///
/// # Arguments
///
/// | Argument | The caller passes | The handler receives |
/// |---|---|---|
/// | `amount: u64` | A `u64` | The value |
/// | `name: &str`, `bytes: &[u8]` | A `String` or `Vec<u8>`, or a borrowed string or bytes | A borrow that is valid across `.await`. For a remote call, it points into the received frame. |
/// | `rows: &Archived<Rows>` | A `&Rows` or a `View<Rows>` | Zero-copy access to the serialized value |
/// | `rows: View<Rows>` | The result of `View::new(&rows)?` | A zero-copy view that can be stored or forwarded |
///
/// Read archived numbers with `.to_native()` and strings with `.as_str()`. To deserialize a whole
/// `View`, call `.to_value()?`.
///
/// Remote calls match arguments by name, so arguments can be reordered between versions.
/// `#[rename_from = "sum"]` declares a former name, and `#[default(1)]` supplies a value when an
/// older node omits the argument. `#[redact]` keeps the value out of spans and logs.
///
/// ```
/// use akt::prelude::*;
///
/// #[actor(remote)]
/// struct Desk {
///     names: Vec<String>,
/// }
///
/// #[handlers]
/// impl Desk {
///     #[handler(alias = "register")]
///     pub fn sign_in(&mut self, name: &str, #[redact] password: &str, #[default(1)] times: u32) -> bool {
///         self.names.push(name.to_owned());
///         password.len() > 8 && times == 1
///     }
/// }
///
/// # #[akt::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let system = ActorSystem::new("office")?;
/// let desk = system.spawn(Desk { names: Vec::new() }).await?;
/// assert!(desk.sign_in("Ada", "a long secret", 1).await?);
/// # Ok(()) }
/// ```
///
/// # Deferred replies
///
/// An actor handles no other message while a handler runs, even if the handler is async. There are
/// two ways to reply after the handler returns:
///
/// - Take a `Reply<T>` or `Reply<T, E>` argument, which the runtime supplies, and return nothing.
///   The `Reply` can be stored, forwarded and completed from anywhere. Dropping it fails the ask.
///   The macro recognizes the type by name, so avoid naming your own generic type `Reply`.
///
/// - Return `impl Future<Output = T> + Send + 'static`. The handler's body has `&mut self`. The
///   future then runs concurrently with the actor, and its output is the reply. It is dropped when
///   the actor stops or restarts. A panic in the future fails the ask, but not the actor.
///
/// ```
/// use std::future::Future;
///
/// use akt::prelude::*;
///
/// #[actor]
/// struct Desk {
///     waiting: Vec<Reply<u64>>,
///     served: u64,
/// }
///
/// #[handlers]
/// impl Desk {
///     /// [`Desk::call`] sends the reply.
///     #[handler]
///     fn next(&mut self, reply: Reply<u64>) {
///         self.waiting.push(reply);
///     }
///
///     #[handler]
///     fn call(&mut self) {
///         for reply in self.waiting.drain(..) {
///             self.served += 1;
///             reply.ok(self.served);
///         }
///     }
///
///     /// The actor handles other messages while the future runs.
///     #[handler]
///     fn report(&mut self) -> impl Future<Output = String> + Send + 'static {
///         let served = self.served;
///         async move { format!("{served} were served") }
///     }
/// }
///
/// # #[akt::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let system = ActorSystem::new("office")?;
/// let desk = system.spawn(Desk { waiting: Vec::new(), served: 0 }).await?;
/// let ticket = desk.next().into_future();
/// desk.call().await?;
/// assert_eq!(ticket.await?, 1);
/// assert_eq!(desk.report().await?, "1 were served");
/// # Ok(()) }
/// ```
#[proc_macro_attribute]
pub fn handlers(args: TokenStream, item: TokenStream) -> TokenStream {
    let made = akt_codegen::handlers(args.into(), item.clone().into());
    dumped("handlers", &item, made.into())
}

/// Declares a protocol: an interface that several actors can implement.
///
/// An actor implements it with `#[handlers(Ledger)]`, not with a trait impl. The macro adds
/// `{Trait}Ref`, with the trait's visibility and documentation, which refers to any such actor and
/// exposes only the protocol's methods. Create one from an actor reference with `narrow()` or
/// `LedgerRef::from(account)`.
///
/// # Options
///
/// | Option | Default | Description |
/// |---|---|---|
/// | `remote` | off | Allows remote calls through the protocol, and `LedgerRef` in messages. All argument and reply types must be serializable. |
/// | `name = "bank.Ledger"` | `package.Trait` | The wire name. Keep it when renaming the trait. |
/// | `crate = path` | `::akt` | The path to akt, if it is renamed or re-exported. |
///
/// # Examples
///
/// ```
/// use akt::prelude::*;
///
/// #[derive(Debug, PartialEq)]
/// pub struct Short;
///
/// /// Records transactions.
/// #[protocol]
/// pub trait Ledger {
///     /// Adds money and returns the balance.
///     fn post(&self, amount: i64) -> Result<i64, Short>;
/// }
///
/// #[actor]
/// pub struct Account(i64);
///
/// #[handlers(Ledger)]
/// impl Account {
///     #[handler]
///     pub fn post(&mut self, amount: i64) -> Result<i64, Short> {
///         self.0 = self.0.checked_add(amount).filter(|sum| *sum >= 0).ok_or(Short)?;
///         Ok(self.0)
///     }
///
///     #[handler]
///     pub fn close(&mut self, ctx: &mut Ctx) {
///         ctx.stop();
///     }
/// }
///
/// /// A fake ledger for tests.
/// #[actor]
/// pub struct Empty;
///
/// #[handlers(Ledger)]
/// impl Empty {
///     #[handler]
///     pub fn post(&self, _amount: i64) -> Result<i64, Short> {
///         Err(Short)
///     }
/// }
///
/// async fn collect(ledgers: &[LedgerRef]) -> Result<i64, AskError<Short>> {
///     let mut sum = 0;
///     for ledger in ledgers {
///         sum += ledger.post(5).await?;
///     }
///     Ok(sum)
/// }
///
/// # #[akt::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let system = ActorSystem::new("bank")?;
/// let account = system.spawn(Account(10)).await?;
/// let empty = system.spawn(Empty).await?;
/// assert_eq!(collect(&[account.narrow()]).await, Ok(15));
/// assert_eq!(collect(&[account.narrow(), empty.narrow()]).await, Err(AskError::Handler(Short)));
/// # Ok(()) }
/// ```
///
/// # Methods
///
/// A method takes `&self` and declares its arguments and reply type. It cannot have a body, be
/// `async` or be generic. Each actor chooses how to handle it: the handler can be async, take a
/// context, defer its reply, be limited to some states, and rename the arguments. `#[redact]` on a
/// protocol argument applies to every implementer.
///
/// The trait cannot have generics or supertraits, but an actor can implement several protocols. To
/// implement a protocol from another module or crate, import the trait: `use bank::Ledger`.
///
/// # Facets
///
/// Each protocol is a facet of the actor: its reference permits those calls and nothing else. Use
/// `narrow()` to limit what other code can do with an actor. The type `dyn Ledger` names the facet
/// in APIs that would otherwise need the actor's type:
///
/// | Call | Result |
/// |---|---|
/// | `system.find::<dyn Ledger>("till")` | A `LedgerRef`, if the named actor implements the protocol |
/// | `remote.lookup::<dyn Ledger>(addr, "till")` | The same on another node, for a `remote` protocol |
/// | `kit.mock::<dyn Ledger>()` | A mock whose replies the test supplies |
/// | `SchemaLock::new().protocol::<dyn Ledger>()` | A check of a `remote` protocol's IDs and types against a file |
///
/// # Remoting
///
/// A program needs only the definition of a `remote` protocol to call its implementers on other
/// nodes and to exchange `LedgerRef`s in messages. If the actor is not itself `remote`, other nodes
/// can call only its remote protocols and cannot stop it.
///
/// Remote calls use the argument names and types that the protocol declares. A method's ID is
/// derived from the protocol name and the method name, so one handler can serve methods of the same
/// name in several protocols. When renaming a method, declare the former name with
/// `#[handler(alias = "book")]`, or keep the wire name with `#[handler(name = "book")]`.
///
/// Schema evolution works as for [`macro@handlers`]: adding a method is backward compatible, and
/// `#[default(1)]` supplies an argument that older callers omit.
///
/// ```
/// # use akt::prelude::*;
/// #[protocol(remote, name = "bank.Ledger")]
/// pub trait Ledger {
///     fn post(&self, amount: u64, #[default(1)] times: u32) -> u64;
///     /// `other` can be on any node.
///     fn merge(&self, other: LedgerRef) -> u64;
/// }
/// ```
#[proc_macro_attribute]
pub fn protocol(args: TokenStream, item: TokenStream) -> TokenStream {
    let made = akt_codegen::protocol(args.into(), item.clone().into());
    dumped("protocol", &item, made.into())
}

/// Implements a protocol for `#[handlers(Ledger)]`. Not public API.
#[doc(hidden)]
#[proc_macro]
pub fn implement(input: TokenStream) -> TokenStream {
    akt_codegen::implement(input.into()).into()
}

/// Removes an item after its derives have run. Not public API.
#[doc(hidden)]
#[proc_macro_attribute]
pub fn for_derives(_args: TokenStream, _item: TokenStream) -> TokenStream {
    TokenStream::new()
}

/// Makes a type serializable, for use as an argument, a reply or a standalone message.
///
/// # Options
///
/// | Option | Default | Description |
/// |---|---|---|
/// | `name = "bank.Transfer"` | `package.Type` | The wire name. |
/// | `version = 2` | 1 | Increment it when the meaning of a value changes. Nodes with an older version reject the value. |
/// | `from(TransferV1)` | none | The preceding version, converted with `From`. Give that type the same `name` and mark it `part`. |
/// | `part` | off | The type is used only inside other types, not as a standalone message. |
/// | `codec = json`, `cbor` | rkyv | The serialization format. `json` and `cbor` need serde's traits and the feature of that name. Also accepts a type that implements `akt::wire::MessageCodec`. |
/// | `crate = path` | `::akt` | The path to akt, if it is renamed or re-exported. |
///
/// | Attribute | Description |
/// |---|---|
/// | `#[default]`, `#[default(5)]` | The value of a field that the sender omits. An `Option` defaults to `None`. |
/// | `#[rename_from = "sum"]`, `#[rename_from("sum", "value")]` | Former names of a field or variant. Both old and new nodes can decode it. |
/// | `#[rkyv(omit_bounds)]` | Avoids an overflow (E0275) in mutually recursive generic messages. Put it on one of the recursive fields. |
///
/// Put `#[message]` above `#[derive(…)]`. Otherwise the derives see these attributes, and
/// `#[derive(Default)]` fails with "the `#[default]` attribute may only be used on unit enum
/// variants".
///
/// # Examples
///
/// ```
/// use akt::prelude::*;
///
/// #[message(part, name = "bank.Transfer")]
/// pub struct TransferV1 {
///     pub amount: u32,
/// }
///
/// /// Amounts are in cents now.
/// #[message(name = "bank.Transfer", version = 2, from(TransferV1))]
/// #[derive(Debug, Clone, PartialEq)]
/// pub struct Transfer {
///     pub amount: u64,
///     #[default("the counter")]
///     pub by: String,
/// }
///
/// impl From<TransferV1> for Transfer {
///     fn from(old: TransferV1) -> Self {
///         Self { amount: u64::from(old.amount) * 100, by: "the counter".to_owned() }
///     }
/// }
/// ```
///
/// # Schema evolution
///
/// Nodes compare the schemas of each call. If they match, values are sent as rkyv archives and read
/// in place. If they differ, values are encoded with their field names, and a value that cannot be
/// decoded is rejected with the reason.
///
/// In a rolling upgrade, upgrade the nodes that read a new `version` before those that write it. If
/// an old node receives it as an argument, the caller gets `AskError::Incompatible` and the handler
/// does not run. If an old node receives it as a reply, the ask fails with `AskError::Decode` after
/// the handler has run. If all nodes both read and write the type, keep `version` and use two
/// releases: first add the new field and fill in both, then remove the old field.
///
/// # Field types
///
/// Fields must be owned and platform independent, which excludes references, pointers, functions
/// and `usize`. Supported types include numbers, strings, lists, sets, maps, tuples, options,
/// durations, `SystemTime`, network addresses, `bytes::Bytes` and, with the `uuid` feature,
/// `uuid::Uuid`. A message can contain itself through a `Box` or a `Vec`. `PhantomData` of any type
/// takes no space.
///
/// A field can also be a reference to a `remote` actor or a grain, such as `pub to: AccountRef`. It
/// refers to the same actor on every node, and any holder can call it.
///
/// A message can be a `HashMap` key in another message if it implements `Eq` and `Hash`, or a
/// `BTreeMap` key if it implements `Ord`. See `akt::wire::HashKey`.
///
/// The type behind `Archived<Transfer>` is hidden. To add methods to it, name it with
/// `#[rkyv(archived = ArchivedTransfer)]`. It then needs `#[rkyv(derive(PartialEq, Eq, Hash))]` to
/// be a map key.
#[proc_macro_attribute]
pub fn message(args: TokenStream, item: TokenStream) -> TokenStream {
    let made = akt_codegen::message(args.into(), item.clone().into());
    dumped("message", &item, made.into())
}

/// Derives `GrainKey` for a struct whose fields all implement it.
///
/// The key is encoded as its fields in order, identically on every platform. It is displayed as its
/// fields separated by `/`.
///
/// # Examples
///
/// ```
/// # use akt::prelude::*;
/// #[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
/// pub struct SeatId {
///     flight: String,
///     row: u16,
/// }
/// ```
///
/// If akt is renamed or re-exported, set its path with `#[grain_key(crate = path)]`.
#[proc_macro_derive(GrainKey, attributes(grain_key))]
pub fn grain_key(item: TokenStream) -> TokenStream {
    akt_codegen::grain_key_derive(item.into()).into()
}

/// Runs an async `main` on akt's runtime.
///
/// # Examples
///
/// ```
/// use akt::prelude::*;
/// # #[actor] struct Account { balance: u64 }
/// # #[handlers] impl Account { #[handler] fn deposit(&mut self, amount: u64) -> u64 { self.balance + amount } }
///
/// #[akt::main]
/// async fn main() -> Result<(), Box<dyn std::error::Error>> {
///     let system = ActorSystem::new("bank")?;
///     let account = system.spawn(Account { balance: 0 }).await?;
///     assert_eq!(account.deposit(5).await?, 5);
///     Ok(())
/// }
/// ```
///
/// If akt is renamed or re-exported, set its path with `#[akt::main(crate = path)]`.
#[proc_macro_attribute]
pub fn main(args: TokenStream, item: TokenStream) -> TokenStream {
    akt_codegen::main(args.into(), item.into()).into()
}

/// Marks a method as a message handler.
///
/// Valid only inside a [`macro@handlers`] block. See that macro for the options.
#[proc_macro_attribute]
pub fn handler(_args: TokenStream, item: TokenStream) -> TokenStream {
    akt_codegen::lone_helper("handler", item.into()).into()
}

/// Marks a method as a lifecycle hook.
///
/// Valid only inside a [`macro@handlers`] block. See that macro for the events.
#[proc_macro_attribute]
pub fn on(_args: TokenStream, item: TokenStream) -> TokenStream {
    akt_codegen::lone_helper("on", item.into()).into()
}
