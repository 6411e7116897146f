/// An account.
///
/// It has money.
#[derive(Default)]
pub struct Account {
    balance: u64,
}
/// A reference to an [`Account`] actor.
///
/// An account.
///
/// It has money.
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
    type Codec = ::akt::__private::GrainReference<Account>;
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
    type Codec = ::akt::__private::GrainReference<Account>;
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
    type Remoting = ::akt::__private::RemoteYes;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Account"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
}
#[automatically_derived]
impl ::akt::__private::GrainSpec for Account
where
    for<'__r> Account: ::akt::__private::HasHandlers<'__r, AccountRef>,
{
    type Key = AccountId;
    const IDLE: ::core::time::Duration = ::akt::__private::GRAIN_IDLE;
    #[inline]
    fn list_field_addresses(
        __grain: &Self,
        __fields: &mut ::akt::__private::FieldAddresses,
    ) {
        __fields.insert("balance", &raw const __grain.balance);
    }
}
