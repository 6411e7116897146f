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
    type Codec = ::akt::__private::Reference;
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
    type Codec = ::akt::__private::Reference;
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
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "A"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Bounded {
        capacity: 1024,
        overflow: ::akt::__private::Overflow::DropOldest,
    };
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
    type Codec = ::akt::__private::Reference;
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
    type Codec = ::akt::__private::Reference;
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
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "B"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Bounded {
        capacity: 8,
        overflow: ::akt::__private::Overflow::Reject,
    };
}
struct C;
/// A reference to a [`C`] actor.
struct CRef(::akt::__private::ActorRef<<C as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for CRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for CRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for CRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for CRef {}
#[automatically_derived]
impl ::core::hash::Hash for CRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for CRef {
    type Target = ::akt::__private::ActorRef<<C as ::akt::__private::Handles>::Protocol>;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<C as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<C as ::akt::__private::Handles>::Protocol>,
> for CRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<<C as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for CRef {
    type Actor = C;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for CRef
where
    for<'__r> C: ::akt::__private::HasHandlers<'__r, CRef>,
{
    type Protocol = <C as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<<C as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<C as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for CRef
where
    for<'__r> C: ::akt::__private::HasHandlers<'__r, CRef>,
    for<'__r> <C as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <C as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for CRef
where
    for<'__r> C: ::akt::__private::HasHandlers<'__r, CRef>,
    for<'__r> <C as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for CRef
where
    for<'__r> C: ::akt::__private::HasHandlers<'__r, CRef>,
    for<'__r> <C as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for CRef
where
    for<'__r> C: ::akt::__private::HasHandlers<'__r, CRef>,
    for<'__r> <C as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for C {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "C"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Priority {
        capacity: ::core::option::Option::None,
        stable: true,
    };
}
struct D;
/// A reference to a [`D`] actor.
struct DRef(::akt::__private::ActorRef<<D as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for DRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for DRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for DRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for DRef {}
#[automatically_derived]
impl ::core::hash::Hash for DRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for DRef {
    type Target = ::akt::__private::ActorRef<<D as ::akt::__private::Handles>::Protocol>;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<D as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<D as ::akt::__private::Handles>::Protocol>,
> for DRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<<D as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for DRef {
    type Actor = D;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for DRef
where
    for<'__r> D: ::akt::__private::HasHandlers<'__r, DRef>,
{
    type Protocol = <D as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<<D as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<D as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for DRef
where
    for<'__r> D: ::akt::__private::HasHandlers<'__r, DRef>,
    for<'__r> <D as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <D as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for DRef
where
    for<'__r> D: ::akt::__private::HasHandlers<'__r, DRef>,
    for<'__r> <D as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for DRef
where
    for<'__r> D: ::akt::__private::HasHandlers<'__r, DRef>,
    for<'__r> <D as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for DRef
where
    for<'__r> D: ::akt::__private::HasHandlers<'__r, DRef>,
    for<'__r> <D as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for D {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "D"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Priority {
        capacity: ::core::option::Option::Some(100),
        stable: false,
    };
}
struct E;
/// A reference to an [`E`] actor.
struct ERef(::akt::__private::ActorRef<<E as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for ERef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for ERef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for ERef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for ERef {}
#[automatically_derived]
impl ::core::hash::Hash for ERef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for ERef {
    type Target = ::akt::__private::ActorRef<<E as ::akt::__private::Handles>::Protocol>;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<E as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<E as ::akt::__private::Handles>::Protocol>,
> for ERef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<<E as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for ERef {
    type Actor = E;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for ERef
where
    for<'__r> E: ::akt::__private::HasHandlers<'__r, ERef>,
{
    type Protocol = <E as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<<E as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<E as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for ERef
where
    for<'__r> E: ::akt::__private::HasHandlers<'__r, ERef>,
    for<'__r> <E as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <E as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for ERef
where
    for<'__r> E: ::akt::__private::HasHandlers<'__r, ERef>,
    for<'__r> <E as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for ERef
where
    for<'__r> E: ::akt::__private::HasHandlers<'__r, ERef>,
    for<'__r> <E as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for ERef
where
    for<'__r> E: ::akt::__private::HasHandlers<'__r, ERef>,
    for<'__r> <E as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for E {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "E"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Priority {
        capacity: ::core::option::Option::None,
        stable: true,
    };
}
struct F;
/// A reference to a [`F`] actor.
struct FRef(::akt::__private::ActorRef<<F as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for FRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for FRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for FRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for FRef {}
#[automatically_derived]
impl ::core::hash::Hash for FRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for FRef {
    type Target = ::akt::__private::ActorRef<<F as ::akt::__private::Handles>::Protocol>;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<F as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<F as ::akt::__private::Handles>::Protocol>,
> for FRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<<F as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for FRef {
    type Actor = F;
    type Codec = ::akt::__private::GrainReference<F>;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for FRef
where
    for<'__r> F: ::akt::__private::HasHandlers<'__r, FRef>,
{
    type Protocol = <F as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<<F as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<F as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for FRef
where
    for<'__r> F: ::akt::__private::HasHandlers<'__r, FRef>,
    for<'__r> <F as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <F as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::GrainReference<F>;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for FRef
where
    for<'__r> F: ::akt::__private::HasHandlers<'__r, FRef>,
    for<'__r> <F as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for FRef
where
    for<'__r> F: ::akt::__private::HasHandlers<'__r, FRef>,
    for<'__r> <F as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for FRef
where
    for<'__r> F: ::akt::__private::HasHandlers<'__r, FRef>,
    for<'__r> <F as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for F {
    type Remoting = ::akt::__private::RemoteYes;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "F"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Fair {
        capacity: ::core::option::Option::None,
    };
}
#[automatically_derived]
impl ::akt::__private::GrainSpec for F
where
    for<'__r> F: ::akt::__private::HasHandlers<'__r, FRef>,
{
    type Key = u64;
    const IDLE: ::core::time::Duration = ::akt::__private::GRAIN_IDLE;
}
struct G;
/// A reference to a [`G`] actor.
struct GRef(::akt::__private::ActorRef<<G as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for GRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for GRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for GRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for GRef {}
#[automatically_derived]
impl ::core::hash::Hash for GRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for GRef {
    type Target = ::akt::__private::ActorRef<<G as ::akt::__private::Handles>::Protocol>;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<G as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<G as ::akt::__private::Handles>::Protocol>,
> for GRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<<G as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for GRef {
    type Actor = G;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for GRef
where
    for<'__r> G: ::akt::__private::HasHandlers<'__r, GRef>,
{
    type Protocol = <G as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<<G as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<G as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for GRef
where
    for<'__r> G: ::akt::__private::HasHandlers<'__r, GRef>,
    for<'__r> <G as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <G as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for GRef
where
    for<'__r> G: ::akt::__private::HasHandlers<'__r, GRef>,
    for<'__r> <G as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for GRef
where
    for<'__r> G: ::akt::__private::HasHandlers<'__r, GRef>,
    for<'__r> <G as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for GRef
where
    for<'__r> G: ::akt::__private::HasHandlers<'__r, GRef>,
    for<'__r> <G as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for G {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "G"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Fair {
        capacity: ::core::option::Option::Some(100),
    };
}
struct H;
/// A reference to a [`H`] actor.
struct HRef(::akt::__private::ActorRef<<H as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for HRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for HRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for HRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for HRef {}
#[automatically_derived]
impl ::core::hash::Hash for HRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for HRef {
    type Target = ::akt::__private::ActorRef<<H as ::akt::__private::Handles>::Protocol>;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<H as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<H as ::akt::__private::Handles>::Protocol>,
> for HRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<<H as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for HRef {
    type Actor = H;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for HRef
where
    for<'__r> H: ::akt::__private::HasHandlers<'__r, HRef>,
{
    type Protocol = <H as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<<H as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<H as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for HRef
where
    for<'__r> H: ::akt::__private::HasHandlers<'__r, HRef>,
    for<'__r> <H as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <H as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for HRef
where
    for<'__r> H: ::akt::__private::HasHandlers<'__r, HRef>,
    for<'__r> <H as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for HRef
where
    for<'__r> H: ::akt::__private::HasHandlers<'__r, HRef>,
    for<'__r> <H as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for HRef
where
    for<'__r> H: ::akt::__private::HasHandlers<'__r, HRef>,
    for<'__r> <H as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for H {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "H"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
}
struct I;
/// A reference to an [`I`] actor.
struct IRef(::akt::__private::ActorRef<<I as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for IRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for IRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for IRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for IRef {}
#[automatically_derived]
impl ::core::hash::Hash for IRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for IRef {
    type Target = ::akt::__private::ActorRef<<I as ::akt::__private::Handles>::Protocol>;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<I as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<I as ::akt::__private::Handles>::Protocol>,
> for IRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<<I as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for IRef {
    type Actor = I;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for IRef
where
    for<'__r> I: ::akt::__private::HasHandlers<'__r, IRef>,
{
    type Protocol = <I as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<<I as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<I as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for IRef
where
    for<'__r> I: ::akt::__private::HasHandlers<'__r, IRef>,
    for<'__r> <I as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <I as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for IRef
where
    for<'__r> I: ::akt::__private::HasHandlers<'__r, IRef>,
    for<'__r> <I as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for IRef
where
    for<'__r> I: ::akt::__private::HasHandlers<'__r, IRef>,
    for<'__r> <I as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for IRef
where
    for<'__r> I: ::akt::__private::HasHandlers<'__r, IRef>,
    for<'__r> <I as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for I {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "I"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Bounded {
        capacity: 8,
        overflow: ::akt::__private::Overflow::Backpressure,
    };
}
struct J;
/// A reference to a [`J`] actor.
struct JRef(::akt::__private::ActorRef<<J as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for JRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for JRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for JRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for JRef {}
#[automatically_derived]
impl ::core::hash::Hash for JRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for JRef {
    type Target = ::akt::__private::ActorRef<<J as ::akt::__private::Handles>::Protocol>;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<J as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<J as ::akt::__private::Handles>::Protocol>,
> for JRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<<J as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for JRef {
    type Actor = J;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for JRef
where
    for<'__r> J: ::akt::__private::HasHandlers<'__r, JRef>,
{
    type Protocol = <J as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<<J as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<J as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for JRef
where
    for<'__r> J: ::akt::__private::HasHandlers<'__r, JRef>,
    for<'__r> <J as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <J as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for JRef
where
    for<'__r> J: ::akt::__private::HasHandlers<'__r, JRef>,
    for<'__r> <J as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for JRef
where
    for<'__r> J: ::akt::__private::HasHandlers<'__r, JRef>,
    for<'__r> <J as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for JRef
where
    for<'__r> J: ::akt::__private::HasHandlers<'__r, JRef>,
    for<'__r> <J as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for J {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "J"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Bounded {
        capacity: ::akt::__private::capacity(limits::ROOM),
        overflow: ::akt::__private::Overflow::Reject,
    };
}
const _: ::akt::__private::MailboxKind = <J as ::akt::__private::ActorSpec>::MAILBOX;
struct K;
/// A reference to a [`K`] actor.
struct KRef(::akt::__private::ActorRef<<K as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for KRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for KRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for KRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for KRef {}
#[automatically_derived]
impl ::core::hash::Hash for KRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for KRef {
    type Target = ::akt::__private::ActorRef<<K as ::akt::__private::Handles>::Protocol>;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<K as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<K as ::akt::__private::Handles>::Protocol>,
> for KRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<<K as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for KRef {
    type Actor = K;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for KRef
where
    for<'__r> K: ::akt::__private::HasHandlers<'__r, KRef>,
{
    type Protocol = <K as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<<K as ::akt::__private::Handles>::Protocol>,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<K as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for KRef
where
    for<'__r> K: ::akt::__private::HasHandlers<'__r, KRef>,
    for<'__r> <K as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <K as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for KRef
where
    for<'__r> K: ::akt::__private::HasHandlers<'__r, KRef>,
    for<'__r> <K as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for KRef
where
    for<'__r> K: ::akt::__private::HasHandlers<'__r, KRef>,
    for<'__r> <K as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for KRef
where
    for<'__r> K: ::akt::__private::HasHandlers<'__r, KRef>,
    for<'__r> <K as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for K {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "K"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Fair {
        capacity: ::core::option::Option::Some(::akt::__private::capacity(4 * 1024)),
    };
}
const _: ::akt::__private::MailboxKind = <K as ::akt::__private::ActorSpec>::MAILBOX;
struct L<const ROOM: usize>;
/// A reference to a [`L`] actor.
struct LRef<const ROOM: usize>(
    ::akt::__private::ActorRef<<L<ROOM> as ::akt::__private::Actor>::Protocol>,
);
#[automatically_derived]
impl<const ROOM: usize> ::core::clone::Clone for LRef<ROOM> {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl<const ROOM: usize> ::core::fmt::Debug for LRef<ROOM> {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl<const ROOM: usize> ::core::cmp::PartialEq for LRef<ROOM> {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl<const ROOM: usize> ::core::cmp::Eq for LRef<ROOM> {}
#[automatically_derived]
impl<const ROOM: usize> ::core::hash::Hash for LRef<ROOM> {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl<const ROOM: usize> ::core::ops::Deref for LRef<ROOM> {
    type Target = ::akt::__private::ActorRef<
        <L<ROOM> as ::akt::__private::Actor>::Protocol,
    >;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<L<ROOM> as ::akt::__private::Actor>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl<
    const ROOM: usize,
> ::core::convert::From<
    ::akt::__private::ActorRef<<L<ROOM> as ::akt::__private::Actor>::Protocol>,
> for LRef<ROOM> {
    fn from(
        actor_ref: ::akt::__private::ActorRef<
            <L<ROOM> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl<const ROOM: usize> ::akt::__private::DeclaredRef for LRef<ROOM> {
    type Actor = L<ROOM>;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl<const ROOM: usize> ::akt::__private::TypedRef for LRef<ROOM>
where
    for<'__r> L<ROOM>: ::akt::__private::HasHandlers<'__r, LRef<ROOM>>,
{
    type Protocol = <L<ROOM> as ::akt::__private::Actor>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<
            <L<ROOM> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<L<ROOM> as ::akt::__private::Actor>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl<const ROOM: usize> ::akt::__private::Coded for LRef<ROOM>
where
    for<'__r> L<ROOM>: ::akt::__private::HasHandlers<'__r, LRef<ROOM>>,
    for<'__r> <L<
        ROOM,
    > as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<'__r>,
{
    const NAME: &'static ::core::primitive::str = <L<
        ROOM,
    > as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl<const ROOM: usize> ::akt::__private::rkyv::Archive for LRef<ROOM>
where
    for<'__r> L<ROOM>: ::akt::__private::HasHandlers<'__r, LRef<ROOM>>,
    for<'__r> <L<
        ROOM,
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
    const ROOM: usize,
    __S: ::akt::__private::rkyv::rancor::Fallible<
            Error: ::akt::__private::rkyv::rancor::Source,
        > + ::akt::__private::rkyv::ser::Writer + ::akt::__private::rkyv::ser::Allocator
        + ?::core::marker::Sized,
> ::akt::__private::rkyv::Serialize<__S> for LRef<ROOM>
where
    for<'__r> L<ROOM>: ::akt::__private::HasHandlers<'__r, LRef<ROOM>>,
    for<'__r> <L<
        ROOM,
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
impl<const ROOM: usize> ::akt::__private::Schema for LRef<ROOM>
where
    for<'__r> L<ROOM>: ::akt::__private::HasHandlers<'__r, LRef<ROOM>>,
    for<'__r> <L<
        ROOM,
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
impl<const ROOM: usize> ::akt::__private::ActorSpec for L<ROOM> {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "L"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Priority {
        capacity: ::core::option::Option::Some(::akt::__private::capacity(ROOM)),
        stable: true,
    };
}
