pub struct Vault<T: Clone>(T);
/// A reference to a [`Vault`] actor.
pub struct VaultRef<T: Clone + ::core::marker::Send + 'static>(
    ::akt::__private::ActorRef<<Vault<T> as ::akt::__private::Actor>::Protocol>,
);
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::clone::Clone for VaultRef<T> {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::fmt::Debug for VaultRef<T> {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::cmp::PartialEq for VaultRef<T> {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::cmp::Eq for VaultRef<T> {}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::hash::Hash for VaultRef<T> {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::ops::Deref for VaultRef<T> {
    type Target = ::akt::__private::ActorRef<
        <Vault<T> as ::akt::__private::Actor>::Protocol,
    >;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<Vault<T> as ::akt::__private::Actor>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl<
    T: Clone + ::core::marker::Send + 'static,
> ::core::convert::From<
    ::akt::__private::ActorRef<<Vault<T> as ::akt::__private::Actor>::Protocol>,
> for VaultRef<T> {
    fn from(
        actor_ref: ::akt::__private::ActorRef<
            <Vault<T> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::DeclaredRef
for VaultRef<T> {
    type Actor = Vault<T>;
    type Codec = ::akt::__private::GrainReference<Vault<T>>;
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::TypedRef
for VaultRef<T>
where
    for<'__r> Vault<T>: ::akt::__private::HasHandlers<'__r, VaultRef<T>>,
{
    type Protocol = <Vault<T> as ::akt::__private::Actor>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<
            <Vault<T> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<Vault<T> as ::akt::__private::Actor>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::Coded for VaultRef<T>
where
    for<'__r> Vault<T>: ::akt::__private::HasHandlers<'__r, VaultRef<T>>,
    for<'__r> <Vault<
        T,
    > as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<'__r>,
{
    const NAME: &'static ::core::primitive::str = <Vault<
        T,
    > as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::GrainReference<Vault<T>>;
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::rkyv::Archive
for VaultRef<T>
where
    for<'__r> Vault<T>: ::akt::__private::HasHandlers<'__r, VaultRef<T>>,
    for<'__r> <Vault<
        T,
    > as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<'__r>,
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
    T: Clone + ::core::marker::Send + 'static,
    __S: ::akt::__private::rkyv::rancor::Fallible<
            Error: ::akt::__private::rkyv::rancor::Source,
        > + ::akt::__private::rkyv::ser::Writer + ::akt::__private::rkyv::ser::Allocator
        + ?::core::marker::Sized,
> ::akt::__private::rkyv::Serialize<__S> for VaultRef<T>
where
    for<'__r> Vault<T>: ::akt::__private::HasHandlers<'__r, VaultRef<T>>,
    for<'__r> <Vault<
        T,
    > as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<'__r>,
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
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::Schema for VaultRef<T>
where
    for<'__r> Vault<T>: ::akt::__private::HasHandlers<'__r, VaultRef<T>>,
    for<'__r> <Vault<
        T,
    > as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<'__r>,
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
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::ActorSpec
for Vault<T> {
    type Remoting = ::akt::__private::RemoteYes;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = "bank.Vault";
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::bounded(
        1,
    );
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::GrainSpec for Vault<T>
where
    for<'__r> Vault<T>: ::akt::__private::HasHandlers<'__r, VaultRef<T>>,
{
    type Key = (String, Vec<u8>);
    const IDLE: ::core::time::Duration = ::core::time::Duration::from_millis(250);
}
