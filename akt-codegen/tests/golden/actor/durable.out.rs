pub struct Account {
    balance: u64,
    cache: Cache,
}
/// A reference to an [`Account`] actor.
pub struct AccountRef(
    ::akt::__private::ActorRef<<Account as ::akt::__private::Handles>::Protocol>,
);
#[automatically_derived]
impl ::core::clone::Clone for AccountRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for AccountRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for AccountRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for AccountRef {}
#[automatically_derived]
impl ::core::hash::Hash for AccountRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for AccountRef {
    type Target = ::akt::__private::ActorRef<
        <Account as ::akt::__private::Handles>::Protocol,
    >;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<Account as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<Account as ::akt::__private::Handles>::Protocol>,
> for AccountRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<
            <Account as ::akt::__private::Handles>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for AccountRef {
    type Actor = Account;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for AccountRef
where
    for<'__r> Account: ::akt::__private::HasHandlers<'__r, AccountRef>,
{
    type Protocol = <Account as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<
            <Account as ::akt::__private::Handles>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<Account as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for AccountRef
where
    for<'__r> Account: ::akt::__private::HasHandlers<'__r, AccountRef>,
    for<'__r> <Account as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <Account as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for AccountRef
where
    for<'__r> Account: ::akt::__private::HasHandlers<'__r, AccountRef>,
    for<'__r> <Account as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    type Archived = ::akt::__private::ArchivedCoded;
    type Resolver = ::akt::__private::CodedResolver;
    fn resolve(
        &self,
        __resolver: ::akt::__private::CodedResolver,
        __out: ::akt::__private::rkyv::Place<::akt::__private::ArchivedCoded>,
    ) {
        ::akt::__private::resolve_coded(__resolver, __out);
    }
}
#[automatically_derived]
impl<
    __S: ::akt::__private::rkyv::rancor::Fallible<
            Error: ::akt::__private::rkyv::rancor::Source,
        > + ::akt::__private::rkyv::ser::Writer + ::akt::__private::rkyv::ser::Allocator
        + ?::core::marker::Sized,
> ::akt::__private::rkyv::Serialize<__S> for AccountRef
where
    for<'__r> Account: ::akt::__private::HasHandlers<'__r, AccountRef>,
    for<'__r> <Account as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    fn serialize(
        &self,
        __out: &mut __S,
    ) -> ::core::result::Result<
        ::akt::__private::CodedResolver,
        <__S as ::akt::__private::rkyv::rancor::Fallible>::Error,
    > {
        ::akt::__private::serialize_coded(self, __out)
    }
}
#[automatically_derived]
impl ::akt::__private::Schema for AccountRef
where
    for<'__r> Account: ::akt::__private::HasHandlers<'__r, AccountRef>,
    for<'__r> <Account as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        ::akt::__private::describe_coded::<Self>(__schema);
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        ::akt::__private::put_coded(self, __out);
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        ::akt::__private::take_coded(__input)
    }
}
#[automatically_derived]
impl ::akt::__private::ActorSpec for Account {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = "Account";
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
    ::akt::__private::durability_item!();
}
::akt::__private::with_persistence! {
    #[automatically_derived] impl ::akt::__private::StoredState for Account { fn
    list_collections(& self, __found : & mut dyn ::core::any::Any) { use
    ::akt::__private::NotCollection as _; ::akt::__private::CollectionProbe:: < u64 >
    ::list(& self.balance, "balance", false, __found); } fn save(& self, __out : & mut
    ::akt::__private::NamedWriter < '_ >) { __out.structure(2, | __parts | { { __parts
    .part("balance|sum", & self.balance, ::akt::__private::stored_part_of:: < u64 > ());
    } }); } fn load(& mut self, __input : & mut ::akt::__private::NamedReader < '_ >,) ->
    ::core::result::Result < (), ::akt::__private::NamedError > { use
    ::akt::__private::NotCollection as _; const _ : () = ::core::assert!(< Old as
    ::akt::__private::Schema > ::VERSION == 1, "{}",
    "`Old` is not version 1 of `Account`\n\nhelp: `from` must name the preceding version: set `version = 1` on this type, or name the type that has it\nsee:  akt::docs::errors#akt0093");
    if __input.version() ? < 2 { let __stored = __input.fork(); let __before = < Old as
    ::akt::__private::Schema > ::take(__input) ?; __stored.note_dropped(& ["note"]); let
    mut __now : Self = ::core::convert::From::from(__before); { ::core::mem::swap(& mut
    self.balance, & mut __now.balance); } { ::akt::__private::CollectionProbe:: < u64 >
    ::carry_over:: < Old > (& mut self.balance, & __stored, "balance|sum",
    ::akt::__private::CollectionProbe:: < u64 >
    ::with_migration(::akt::__private::stored_part_of:: < u64 > ())) ?; } return
    ::core::result::Result::Ok(()); } let mut __parts = __input.structure(2) ?; __parts
    .discard(& ["note"]); { self.balance = __parts.part("balance|sum",
    ::core::option::Option::None, ::akt::__private::CollectionProbe:: < u64 >
    ::with_migration(::akt::__private::stored_part_of:: < u64 > ())) ?; }
    ::core::result::Result::Ok(()) } fn clone_fields(& self, __clones : & mut
    ::akt::__private::FieldClones) { use ::akt::__private::NotCollection as _; __clones
    .push(::akt::__private::CollectionProbe:: < u64 > ::clone_field(& self.balance)); }
    fn restore_fields(& mut self, __saved : & mut ::akt::__private::SavedFields < '_ >,)
    -> ::core::result::Result < (), ::akt::__private::NamedError > { use
    ::akt::__private::NotCollection as _; { ::akt::__private::CollectionProbe:: < u64 >
    ::put_back(& mut self.balance, __saved.next_clone()); __saved.restore(& mut self
    .balance, ::akt::__private::CollectionProbe:: < u64 > ::IS_COLLECTION,
    ::akt::__private::CollectionProbe:: < u64 >
    ::with_migration(::akt::__private::stored_part_of:: < u64 > ())) ?; }
    ::core::result::Result::Ok(()) } fn copy_plain_fields(& self, __copy : & mut
    ::akt::__private::PlainFields) -> bool { use ::akt::__private::NotCollection as _; if
    ! ::akt::__private::CollectionProbe:: < u64 > ::copy_plain(& self.balance, __copy) {
    return false; } true } fn replay(& mut self, __event : & [::core::primitive::u8]) ->
    ::core::result::Result < (), ::akt::__private::NamedError > {
    ::akt::__private::replay_event:: < Self > (self, __event) } }
    #[automatically_derived] impl ::akt::__private::Durable for Account { const OPTIONS :
    ::akt::__private::DurableOptions = { let mut __options =
    ::akt::__private::DurableOptions::DEFAULT; __options.describe = < Self as
    ::akt::__private::Durable > ::describe_stored; use ::akt::__private::NotCollection as
    _; ::akt::__private::check_recorded_field(& ::akt::__private::CollectionProbe:: < u64
    > ::KIND); ::akt::__private::check_transient_field(&
    ::akt::__private::CollectionProbe:: < Cache > ::KIND); __options.caches = &
    ["cache"]; __options.has_events = true; __options.has_transient_fields = true;
    __options.snapshot_version = 2; __options.keep_events = 10; __options }; fn
    describe_stored(__schema : & mut ::akt::__private::StoredSchema) { __schema
    .version(2); __schema.field("balance", ::akt::__private::stored_part_of:: < u64 >
    ()); __schema.annotate_names("balance|sum"); __schema.annotate_dropped(& ["note"]);
    use ::akt::__private::NotCollection as _; __schema.annotate_undo("balance",
    ::akt::__private::CollectionProbe:: < u64 > ::IS_CLONE,
    ::akt::__private::CollectionProbe:: < u64 > ::IS_COLLECTION);
    ::akt::__private::describe_events:: < Self > (__schema); } } #[automatically_derived]
    impl ::akt::__private::EventSourced for Account { type Event = Event; }
}
