//! The error codes, each with a title and an explanation.
//!
//! A code is never reused for another rule, so a gap in the numbers must stay. `akt::docs::errors` documents this table.

/// An error that the macros can report.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Code {
    /// The code, such as `AKT0012`.
    pub id: &'static str,
    /// A short description of the error.
    pub title: &'static str,
    /// The reason for the error and how to fix it.
    pub help: &'static str,
}

macro_rules! codes {
    ($($constant:ident $id:literal $title:literal $help:literal)*) => {
        impl Code {
            $(pub(crate) const $constant: Self = Self { id: $id, title: $title, help: $help };)*
        }

        /// All error codes, in ascending order.
        pub const ALL: &[Code] = &[$(Code::$constant),*];
    };
}

codes! {
    UNREADABLE "AKT0001" "incomplete item"
        "The macro could not parse the item. Complete it or fix its syntax. Code is still \
         generated for the parts that were parsed."
    WRONG_ITEM "AKT0002" "attribute on the wrong kind of item"
        "Apply `#[actor]`, `#[grain]` and `#[message]` to a struct or an enum, `#[handlers]` to \
         an `impl` block, `#[protocol]` to a trait, and `#[akt::main]` to a function. Derive \
         `OrderedKey` for a struct with one field, or an enum with discriminants and no fields."
    UNKNOWN_OPTION "AKT0003" "unknown option"
        "Use one of the options that the error message lists."
    OPTION_TWICE "AKT0004" "duplicate option or attribute"
        "Remove the duplicate."
    BAD_VALUE "AKT0005" "invalid option value"
        "Use the syntax that the error message shows."
    EMPTY_NAME "AKT0006" "empty name"
        "The name identifies the type on the wire. Omit the option to use the default, \
         `package.Type`."
    FOREIGN_OPTION "AKT0007" "option belongs to another attribute"
        "`key` and `idle` apply to `#[grain]`. `remote`, `passivate` and `requires` apply to \
         `#[actor]`: a grain is always remote, is passivated according to `idle`, and has no spawn \
         call to supply dependencies."
    HELPER_OUTSIDE "AKT0008" "misplaced helper attribute"
        "Use `#[handler]` and `#[on(…)]` on methods of an `impl` block marked `#[handlers]`. \
         They cannot be used inside `cfg_attr`."
    UNKNOWN_HELPER "AKT0009" "unknown helper attribute"
        "Methods accept `#[handler]` and `#[on(…)]`. Arguments accept `#[ctx]`, `#[default(…)]`, \
         `#[rename_from]` and `#[redact]`."
    BAD_MAILBOX "AKT0010" "invalid mailbox capacity"
        "The capacity must be at least 1 and fit in a `usize`. A mailbox with a capacity of 0 \
         could never accept a message."
    ACTOR_LIFETIME "AKT0011" "actor has a lifetime parameter"
        "An actor can outlive the code that spawns it and run on any thread, so it must own its \
         state. Use `String`, `Arc<T>` or an index."
    NO_RECEIVER "AKT0012" "handler has no `self` parameter"
        "A handler operates on the actor's state. Take `&mut self`, or `&self` if it only reads."
    SELF_BY_VALUE "AKT0013" "handler takes `self` by value"
        "The actor keeps running after the handler returns, so the handler cannot consume it. To \
         stop the actor, call `ctx.stop()`."
    TYPED_SELF "AKT0014" "unsupported `self` type"
        "The runtime owns the actor and passes it by reference. Take `&mut self` or `&self`."
    BORROWED_ARGUMENT "AKT0015" "unsupported borrowed argument"
        "A handler can borrow `&str`, `&[u8]` and `&Archived<T>` from its message. Other \
         arguments must be owned, because a message outlives the call that sends it. Use `Vec<T>` \
         for `&[T]`, and `T` or `Arc<T>` for `&T`."
    IMPL_ARGUMENT "AKT0016" "`impl Trait` argument"
        "Each argument is stored in a field of the actor's message enum, so its type must be \
         nameable. Use a concrete type or a type parameter of the actor."
    GENERIC_HANDLER "AKT0017" "generic handler"
        "Each handler is one variant of the actor's message enum and cannot add generic \
         parameters. Move the parameter to the actor, or write one handler per type. Elide \
         lifetimes: every borrow lasts for one message."
    PATTERN_ARGUMENT "AKT0018" "pattern in argument position"
        "The method generated on the actor reference reuses the argument's name. Bind the \
         argument to a name and destructure it in the body."
    FOREIGN_FUNCTION "AKT0019" "`unsafe`, `extern` or variadic handler"
        "Generated code calls handlers as safe Rust methods. Use an `unsafe` block inside the \
         body instead."
    CONST_HANDLER "AKT0020" "`const fn` handler"
        "Handlers are called at run time. Keep the `const fn` as an ordinary method and call it \
         from the handler."
    IMPL_REPLY "AKT0021" "`impl Trait` reply"
        "The reply type appears in the actor's message enum, so it must be nameable. Return a \
         concrete type or a `Box<dyn …>`."
    BORROWED_REPLY "AKT0022" "borrowed reply"
        "The reply is sent to the caller and cannot borrow from the actor's state. Return an \
         owned value."
    RESERVED_NAME "AKT0023" "reserved handler name"
        "The generated method would shadow a standard trait method of the actor reference, such \
         as `clone`. Rename the handler."
    DUPLICATE_HANDLER "AKT0024" "duplicate handler name"
        "Messages are dispatched by handler name. Rename one of the handlers."
    VARIANT_COLLISION "AKT0025" "handler names differ only in underscores"
        "Each handler name is converted to UpperCamelCase to name a variant of the message enum, \
         and variants must be distinct. Rename one of the handlers."
    TRAIT_IMPL "AKT0026" "`#[handlers]` on a trait impl"
        "Handlers must be inherent methods. Add an `impl Account { … }` block and call the \
         trait's methods from it."
    HOOK_TWICE "AKT0027" "duplicate hook"
        "Each lifecycle event can have one hook. Keep one and call the other method from it."
    HOOK_SIGNATURE "AKT0028" "invalid hook signature"
        "A hook takes `&mut self` and an optional context. `#[on(terminated)]` also takes a \
         `Terminated`, and `#[on(state_change)]` also takes the previous state."
    HANDLER_AND_HOOK "AKT0029" "method is both a handler and a hook"
        "Write a separate handler that calls the hook."
    TWO_CONTEXTS "AKT0030" "multiple context arguments"
        "A handler receives one context. Remove the other argument."
    OWNED_CONTEXT "AKT0031" "context taken by value"
        "The context is borrowed for the duration of one message. Take `&mut Ctx` or `&Ctx`."
    MESSAGE_ARITY "AKT0032" "message handler must take exactly one message"
        "`#[handler(message)]` handles one `#[message]` type. Use plain `#[handler]` for any \
         other argument list."
    MESSAGE_TWICE "AKT0033" "duplicate handler for a message type"
        "These messages are dispatched by type. Keep one handler per type."
    ARGUMENT_CFG "AKT0034" "`cfg` on an argument"
        "Arguments are part of the protocol that all nodes share. Put `cfg` on the handler, or \
         write two handlers."
    UNKNOWN_HOOK "AKT0035" "unknown hook"
        "The hooks are `start`, `started`, `stop`, `restart`, `passivate`, `state_change` and \
         `terminated`. A hook handles one event. To share code, call the same method from several \
         hooks."
    NOT_AN_ACTOR_TYPE "AKT0036" "`#[handlers]` on a type that cannot be an actor"
        "Name the type that is marked `#[actor]` or `#[grain]`, as in `impl Account { … }`."
    RESERVED_ARGUMENT "AKT0037" "reserved argument name"
        "Names that start with two underscores are reserved for generated code. Rename the \
         argument."
    DUPLICATE_WIRE_NAME "AKT0038" "duplicate wire name or ID"
        "A remote call selects its handler by wire name (the method name, `name` or an `alias`) \
         or by `id`. Give each handler distinct names and a distinct ID."
    NOT_REMOTE "AKT0039" "remoting option on a local handler"
        "`name`, `alias`, `id` and `http` affect only remote calls, as do `#[default]` and \
         `#[rename_from]` on arguments. Private and `local` handlers cannot be called remotely. \
         Remove the option or expose the handler."
    NO_KEY "AKT0040" "missing grain key"
        "A grain is addressed by its key. Specify the key type, as in `#[grain(key = AccountId)]`."
    BAD_DURATION "AKT0041" "invalid duration"
        "Write an integer followed directly by a unit: \"250ms\", \"30s\", \"5m\" or \"2h\". The \
         minimum is one millisecond."
    BAD_NUMBER "AKT0042" "number out of range"
        "Use a value within the bound that the error message gives. Limits such as `stash` must \
         be at least 1."
    TWO_IDENTITIES "AKT0043" "`name` and `id` cannot be used together"
        "Both set the handler's ID on the wire: `id` directly, and `name` through a hash. Keep \
         one of them."
    NOT_SENT "AKT0044" "attribute on an argument that is not sent"
        "`#[default]`, `#[rename_from]`, `#[redact]` and `#[traced]` apply to message arguments. \
         Remove them from context and `Reply` arguments."
    KEY_SHAPE "AKT0045" "grain key is a union"
        "A key is encoded as its fields in order, so it must be a struct or an enum."
    EMPTY_KEY "AKT0046" "grain key has no fields"
        "All values of the key would address the same grain. Add a field."
    KEY_LIFETIME "AKT0047" "grain key has a lifetime parameter"
        "The runtime stores keys and sends them to other nodes. Use owned fields."
    MANY_ARGUMENTS "AKT0048" "remote method has more than 12 arguments"
        "Arguments are serialized as a tuple of at most 12 elements. Group related arguments in a \
         `#[message]` struct."
    SPECIALIZED_IMPL "AKT0049" "handlers for one instantiation of a generic actor"
        "All instantiations share one reference type, `ShelfRef<T>`, and therefore the same \
         handlers. Give the block the struct's generic parameters. Put type-specific methods in a \
         block without `#[handlers]`."
    BORROWED_FIELD "AKT0051" "borrowed data in a message"
        "A message outlives the call that sends it, so it must own its fields. Use `String` for \
         `&str` and `Vec<T>` for `&[T]`."
    POINTER_FIELD "AKT0052" "raw pointer in a message"
        "A memory address is not valid on another node. Send the value instead."
    FUNCTION_FIELD "AKT0053" "function pointer in a message"
        "Functions cannot be serialized. Send an enum that identifies the operation."
    UNION_MESSAGE "AKT0054" "union as a message"
        "The serializer cannot determine which field of a union is valid. Use an enum."
    IMPL_FIELD "AKT0055" "`impl Trait` in a message"
        "A field's type must be nameable. Use a concrete type, or add a type parameter with that \
         bound."
    DYN_FIELD "AKT0056" "trait object in a message"
        "The receiver needs the concrete type to deserialize a value. Use an enum of the possible \
         types."
    EMPTY_ENUM "AKT0057" "message enum has no variants"
        "An empty enum has no values to send. Add a variant, or use a unit struct."
    POSITION_CFG "AKT0058" "`cfg` on a tuple field"
        "Tuple fields are identified on the wire by position, and `cfg` would shift the fields \
         that follow. Use named fields."
    LARGE_ENUM "AKT0059" "message enum has more than 256 variants"
        "The variant tag is one byte. Group related variants in a nested enum."
    MAIN_NOT_ASYNC "AKT0060" "`main` is not async"
        "`#[akt::main]` runs an async function to completion. Add `async`, or remove the attribute."
    MAIN_ARGUMENTS "AKT0061" "`main` takes arguments"
        "The entry point is called without arguments. Read the command line with \
         `std::env::args()`."
    MAIN_QUALIFIED "AKT0062" "generic, `unsafe`, `const` or `extern` `main`"
        "The entry point must be a plain `async fn`. Remove the qualifier or the generic \
         parameters."
    STATE_COUNT "AKT0070" "too few or too many states"
        "Declare 2 to 64 states. Omit `states` if every handler is always enabled."
    STATE_TWICE "AKT0071" "duplicate state"
        "Remove the duplicate."
    STATE_NAME "AKT0072" "state name is not UpperCamelCase"
        "States become the variants of an enum, such as `DoorState` for `Door`. Name them like \
         variants."
    OTHERWISE_ALONE "AKT0073" "`otherwise` has no effect"
        "`otherwise` applies in the states that `in` does not list. If `in` is missing or lists \
         every state, it never applies. Restrict the handler with `in`, or remove `otherwise`."
    BLOCKING_ASYNC "AKT0074" "`blocking` on an async handler"
        "A `blocking` handler occupies a thread until it returns, whereas an async handler \
         releases its thread while it waits. Remove `blocking` or `async`."
    TOKEN_AND_REPLY "AKT0075" "handler takes a `Reply` and returns a value"
        "A handler that takes a `Reply` responds through it, immediately or later. Remove the \
         return type."
    TWO_TOKENS "AKT0076" "multiple `Reply` arguments"
        "Each message has one caller and one reply. Use `Reply<T, E>` to send either a value or \
         an error."
    BORROWING_FUTURE "AKT0077" "returned future may borrow the actor"
        "The actor handles other messages while the future runs, so the future must own its data. \
         Add `+ 'static` or `+ use<>` to the return type."
    ASYNC_FUTURE "AKT0078" "async handler returns a future"
        "An `async fn` has exclusive access to the actor until it completes. A plain `fn` that \
         returns a future lets the actor handle other messages. Use one form or the other."
    ERROR_NOT_SEND "AKT0079" "`dyn Error` is not `Send`"
        "Messages and replies move between threads. Use `Box<dyn Error + Send + Sync>`; the `?` \
         operator converts most errors to it."
    PROTOCOL_SHAPE "AKT0080" "invalid protocol trait"
        "A protocol contains only methods. It cannot have generics, supertraits, associated \
         constants or associated types. An actor can implement several protocols instead."
    PROTOCOL_METHOD "AKT0081" "invalid protocol method"
        "A protocol method declares only its arguments and reply type. A body, `async`, a \
         context, a `Reply` argument and `Self` belong in the actor's handler. `cfg` is not \
         allowed, because every implementer must see the same methods."
    HANDLER_MISSING "AKT0082" "missing handler for a protocol method"
        "Add a handler of the same name for each method of the protocols listed in \
         `#[handlers(…)]`."
    HANDLER_DIFFERS "AKT0083" "handler arguments do not match the protocol"
        "The handler must take the same arguments as the protocol method. They are matched by name \
         if all names agree, and otherwise by position. Context and `Reply` arguments are not counted."
    HANDLER_HIDDEN "AKT0084" "protocol handler is private or `local`"
        "Any holder of a protocol reference can call the handler, so it must be `pub`. If the \
         protocol is `remote`, the handler cannot be `local`."
    BOXED_SYNC "AKT0085" "`boxed` on a synchronous handler"
        "`boxed` allocates an async handler's future separately, so that a large future is not \
         moved. Remove it from handlers that are not async."
    INLINE_CONFLICT "AKT0086" "`inline` with `blocking` or `timeout`"
        "An `inline` handler may run on its caller's stack, where it could neither block nor be \
         interrupted by a timeout. Remove `inline`."
    FIRST_VERSION "AKT0090" "`from` without a version"
        "`from` converts from the previous version, and version 1 has none. Set `version = 2` or \
         higher."
    CODEC_EVOLVES "AKT0091" "option that conflicts with a codec"
        "`version`, `from`, `#[default]` and `#[rename_from]` apply only to akt's built-in \
         serialization. Use the codec's own mechanism, such as `#[serde(default)]`. A codec would lose a \
         field with `skip_serializing` or `skip_deserializing`, and a field with `codec = skip` also \
         needs `#[serde(skip)]` if its type derives serde's traits."
    NAME_AGAIN "AKT0092" "`rename_from` name is already in use"
        "Nodes on different versions match fields, variants and arguments by both current and \
         former names, so a shared name is ambiguous. Choose a name that has not been used."
    VERSION_LEFT_OUT "AKT0093" "`from` skips a version"
        "Old values are upgraded one version at a time, so a gap would break callers on the \
         skipped version. Name the immediately preceding version in `from`."
    TWO_DEFAULTS "AKT0094" "`#[default(…)]` with `#[derive(Default)]`"
        "The derive ignores the attribute, so new values would get another default than older ones \
         that lack the field. Implement `Default` by hand, or add `only_if_missing` if that is intended."
    SERDE_BYPASSED "AKT0095" "a declaration would not apply to all input"
        "akt gives serde the former names of `#[rename_from]` and the `check`, and notices where it writes a `#[redact]` \
         field, so serde's derives must stand below `#[message]`. A `try_from` whose source type borrows needs a `check` that states its rule."
    DURABLE_SHAPE "AKT0100" "state cannot be stored"
        "A durable actor must be a struct, and its stored fields must be valid in a message. Mark \
         other fields `#[transient]`."
    EVENT_HANDLER_MUTATES "AKT0101" "event-sourced handler takes `&mut self`"
        "Recovery replays events, so a change that a handler makes directly would be lost. Take \
         `&self`, call `ctx.emit`, and change the state in the `#[on(event)]` hook."
    EVENTS_INCOMPLETE "AKT0102" "incomplete persistence declaration"
        "Snapshot options and `ctx.emit` need both `durable(events = …)` on the struct and an \
         `#[on(event)]` hook. Reminders, durable sends and `ctx.delete_state` need `durable`."
    INVALID_INDEX "AKT0103" "invalid index"
        "Put `#[index]` on a named, stored field of a durable grain, or on a synchronous method that \
         takes only `&self` and returns an owned value."
    NO_STORED_NAME "AKT0104" "durable type has no name"
        "Data is stored under the type's `name`. A name that followed the package and the type would \
         change in a refactoring, and leave the data behind."
    UNDECLARED_CACHE "AKT0105" "an undone handler may change a transient field"
        "An `Err`, an aborted transaction or a lost unique value restores only the stored fields. Mark a \
         field that does not depend on them `#[transient(keep)]`, and repair a cache in `#[on(abort)]`."
    NOT_HTTP "AKT0110" "type cannot cross HTTP"
        "The arguments and the reply of a `#[handler(http)]` must be plain data. An actor reference \
         or a nested stream has no JSON form. Pass a grain's key instead of its reference."
}

#[cfg(test)]
mod tests {
    use super::ALL;

    #[test]
    fn codes_ascend_and_have_messages() {
        for pair in ALL.windows(2) {
            assert!(
                pair[0].id < pair[1].id,
                "{} is listed before {}",
                pair[0].id,
                pair[1].id
            );
        }
        for code in ALL {
            assert!(
                code.id.starts_with("AKT") && code.id.len() == 7,
                "{}",
                code.id
            );
            assert!(
                !code.title.is_empty() && code.help.ends_with('.'),
                "{}",
                code.id
            );
        }
    }
}
