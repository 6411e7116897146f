struct A;
/// A reference to an [`A`] actor.
struct ARef(::akt::__private::ActorRef<<A as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for ARef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for ARef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for ARef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for ARef {}
#[automatically_derived]
impl ::core::hash::Hash for ARef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for ARef {
    type Target = ::akt::__private::ActorRef<<A as ::akt::__private::Handles>::Protocol>;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<A as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<A as ::akt::__private::Handles>::Protocol>,
> for ARef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<<A as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for ARef {
    type Actor = A;
    type Codec = ::akt::__private::GrainReference<A>;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for ARef
where
    for<'__r> A: ::akt::__private::HasHandlers<'__r, ARef>,
{
    type Protocol = <A as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<<A as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<A as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for ARef
where
    for<'__r> A: ::akt::__private::HasHandlers<'__r, ARef>,
    for<'__r> <A as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <A as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::GrainReference<A>;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for ARef
where
    for<'__r> A: ::akt::__private::HasHandlers<'__r, ARef>,
    for<'__r> <A as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for ARef
where
    for<'__r> A: ::akt::__private::HasHandlers<'__r, ARef>,
    for<'__r> <A as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for ARef
where
    for<'__r> A: ::akt::__private::HasHandlers<'__r, ARef>,
    for<'__r> <A as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for A {
    type Remoting = ::akt::__private::RemoteYes;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "A"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
}
#[automatically_derived]
impl ::akt::__private::GrainSpec for A
where
    for<'__r> A: ::akt::__private::HasHandlers<'__r, ARef>,
{
    type Key = u64;
    const IDLE: ::core::time::Duration = ::core::time::Duration::from_millis(30000);
}
struct B;
/// A reference to a [`B`] actor.
struct BRef(::akt::__private::ActorRef<<B as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for BRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for BRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for BRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for BRef {}
#[automatically_derived]
impl ::core::hash::Hash for BRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for BRef {
    type Target = ::akt::__private::ActorRef<<B as ::akt::__private::Handles>::Protocol>;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<B as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<B as ::akt::__private::Handles>::Protocol>,
> for BRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<<B as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for BRef {
    type Actor = B;
    type Codec = ::akt::__private::GrainReference<B>;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for BRef
where
    for<'__r> B: ::akt::__private::HasHandlers<'__r, BRef>,
{
    type Protocol = <B as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<<B as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<B as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for BRef
where
    for<'__r> B: ::akt::__private::HasHandlers<'__r, BRef>,
    for<'__r> <B as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <B as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::GrainReference<B>;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for BRef
where
    for<'__r> B: ::akt::__private::HasHandlers<'__r, BRef>,
    for<'__r> <B as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for BRef
where
    for<'__r> B: ::akt::__private::HasHandlers<'__r, BRef>,
    for<'__r> <B as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for BRef
where
    for<'__r> B: ::akt::__private::HasHandlers<'__r, BRef>,
    for<'__r> <B as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for B {
    type Remoting = ::akt::__private::RemoteYes;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "B"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
}
#[automatically_derived]
impl ::akt::__private::GrainSpec for B
where
    for<'__r> B: ::akt::__private::HasHandlers<'__r, BRef>,
{
    type Key = u64;
    const IDLE: ::core::time::Duration = ::core::time::Duration::from_millis(7200000);
}
