pub(crate) struct Account(u64);
/// A reference to an [`Account`] actor.
pub(crate) struct AccountRef(
    ::renamed::__private::ActorRef<<Account as ::renamed::__private::Handles>::Protocol>,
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
    type Target = ::renamed::__private::ActorRef<
        <Account as ::renamed::__private::Handles>::Protocol,
    >;
    fn deref(
        &self,
    ) -> &::renamed::__private::ActorRef<
        <Account as ::renamed::__private::Handles>::Protocol,
    > {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::renamed::__private::ActorRef<<Account as ::renamed::__private::Handles>::Protocol>,
> for AccountRef {
    fn from(
        actor_ref: ::renamed::__private::ActorRef<
            <Account as ::renamed::__private::Handles>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::renamed::__private::DeclaredRef for AccountRef {
    type Actor = Account;
    type Codec = ::renamed::__private::Reference;
}
#[automatically_derived]
impl ::renamed::__private::TypedRef for AccountRef
where
    for<'__r> Account: ::renamed::__private::HasHandlers<'__r, AccountRef>,
{
    type Protocol = <Account as ::renamed::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::renamed::__private::ActorRef<
            <Account as ::renamed::__private::Handles>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::renamed::__private::ActorRef<
        <Account as ::renamed::__private::Handles>::Protocol,
    > {
        &self.0
    }
}
#[automatically_derived]
impl ::renamed::__private::Coded for AccountRef
where
    for<'__r> Account: ::renamed::__private::HasHandlers<'__r, AccountRef>,
    for<'__r> <Account as ::renamed::__private::ActorSpec>::Remoting: ::renamed::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <Account as ::renamed::__private::ActorSpec>::NAME;
    type Codec = ::renamed::__private::Reference;
}
#[automatically_derived]
impl ::renamed::__private::rkyv::Archive for AccountRef
where
    for<'__r> Account: ::renamed::__private::HasHandlers<'__r, AccountRef>,
    for<'__r> <Account as ::renamed::__private::ActorSpec>::Remoting: ::renamed::__private::Crosses<
        '__r,
    >,
{
    type Archived = ::renamed::__private::ArchivedCoded;
    type Resolver = ::renamed::__private::CodedResolver;
    fn resolve(
        &self,
        __resolver: ::renamed::__private::CodedResolver,
        __out: ::renamed::__private::rkyv::Place<::renamed::__private::ArchivedCoded>,
    ) {
        ::renamed::__private::resolve_coded(__resolver, __out);
    }
}
#[automatically_derived]
impl<
    __S: ::renamed::__private::rkyv::rancor::Fallible<
            Error: ::renamed::__private::rkyv::rancor::Source,
        > + ::renamed::__private::rkyv::ser::Writer
        + ::renamed::__private::rkyv::ser::Allocator + ?::core::marker::Sized,
> ::renamed::__private::rkyv::Serialize<__S> for AccountRef
where
    for<'__r> Account: ::renamed::__private::HasHandlers<'__r, AccountRef>,
    for<'__r> <Account as ::renamed::__private::ActorSpec>::Remoting: ::renamed::__private::Crosses<
        '__r,
    >,
{
    fn serialize(
        &self,
        __out: &mut __S,
    ) -> ::core::result::Result<
        ::renamed::__private::CodedResolver,
        <__S as ::renamed::__private::rkyv::rancor::Fallible>::Error,
    > {
        ::renamed::__private::serialize_coded(self, __out)
    }
}
#[automatically_derived]
impl ::renamed::__private::Schema for AccountRef
where
    for<'__r> Account: ::renamed::__private::HasHandlers<'__r, AccountRef>,
    for<'__r> <Account as ::renamed::__private::ActorSpec>::Remoting: ::renamed::__private::Crosses<
        '__r,
    >,
{
    fn describe(__schema: &mut ::renamed::__private::SchemaWriter) {
        ::renamed::__private::describe_coded::<Self>(__schema);
    }
    fn put(&self, __out: &mut ::renamed::__private::NamedWriter<'_>) {
        ::renamed::__private::put_coded(self, __out);
    }
    fn take(
        __input: &mut ::renamed::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::renamed::__private::NamedError> {
        ::renamed::__private::take_coded(__input)
    }
}
#[automatically_derived]
impl ::renamed::__private::ActorSpec for Account {
    type Remoting = ::renamed::__private::RemoteYes;
    type Fault = BankError;
    type State = ::renamed::__private::NoStates;
    const NAME: &'static ::core::primitive::str = "bank.Account";
    const MAILBOX: ::renamed::__private::MailboxKind = ::renamed::__private::MailboxKind::bounded(
        1024,
    );
}
