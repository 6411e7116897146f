#[diagnostic::do_not_recommend]
pub struct Relay<M>(M);
/// A reference to a [`Relay`] actor.
pub struct RelayRef<M: ::core::marker::Send + 'static>(
    ::akt::__private::ActorRef<<Relay<M> as ::akt::__private::Actor>::Protocol>,
);
#[automatically_derived]
impl<M: ::core::marker::Send + 'static> ::core::clone::Clone for RelayRef<M> {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl<M: ::core::marker::Send + 'static> ::core::fmt::Debug for RelayRef<M> {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl<M: ::core::marker::Send + 'static> ::core::cmp::PartialEq for RelayRef<M> {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl<M: ::core::marker::Send + 'static> ::core::cmp::Eq for RelayRef<M> {}
#[automatically_derived]
impl<M: ::core::marker::Send + 'static> ::core::hash::Hash for RelayRef<M> {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl<M: ::core::marker::Send + 'static> ::core::ops::Deref for RelayRef<M> {
    type Target = ::akt::__private::ActorRef<
        <Relay<M> as ::akt::__private::Actor>::Protocol,
    >;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<Relay<M> as ::akt::__private::Actor>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl<
    M: ::core::marker::Send + 'static,
> ::core::convert::From<
    ::akt::__private::ActorRef<<Relay<M> as ::akt::__private::Actor>::Protocol>,
> for RelayRef<M> {
    fn from(
        actor_ref: ::akt::__private::ActorRef<
            <Relay<M> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl<M: ::core::marker::Send + 'static> ::akt::__private::DeclaredRef for RelayRef<M> {
    type Actor = Relay<M>;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl<M: ::core::marker::Send + 'static> ::akt::__private::TypedRef for RelayRef<M>
where
    for<'__r> Relay<M>: ::akt::__private::HasHandlers<'__r, RelayRef<M>>,
{
    type Protocol = <Relay<M> as ::akt::__private::Actor>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<
            <Relay<M> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<Relay<M> as ::akt::__private::Actor>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl<M: ::core::marker::Send + 'static> ::akt::__private::Coded for RelayRef<M>
where
    for<'__r> Relay<M>: ::akt::__private::HasHandlers<'__r, RelayRef<M>>,
    for<'__r> <Relay<
        M,
    > as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<'__r>,
{
    const NAME: &'static ::core::primitive::str = <Relay<
        M,
    > as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl<M: ::core::marker::Send + 'static> ::akt::__private::rkyv::Archive for RelayRef<M>
where
    for<'__r> Relay<M>: ::akt::__private::HasHandlers<'__r, RelayRef<M>>,
    for<'__r> <Relay<
        M,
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
    M: ::core::marker::Send + 'static,
    __S: ::akt::__private::rkyv::rancor::Fallible<
            Error: ::akt::__private::rkyv::rancor::Source,
        > + ::akt::__private::rkyv::ser::Writer + ::akt::__private::rkyv::ser::Allocator
        + ?::core::marker::Sized,
> ::akt::__private::rkyv::Serialize<__S> for RelayRef<M>
where
    for<'__r> Relay<M>: ::akt::__private::HasHandlers<'__r, RelayRef<M>>,
    for<'__r> <Relay<
        M,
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
impl<M: ::core::marker::Send + 'static> ::akt::__private::Schema for RelayRef<M>
where
    for<'__r> Relay<M>: ::akt::__private::HasHandlers<'__r, RelayRef<M>>,
    for<'__r> <Relay<
        M,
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
#[diagnostic::do_not_recommend]
#[automatically_derived]
impl<M: ::core::marker::Send + 'static> ::akt::__private::ActorSpec for Relay<M> {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Relay"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
}
