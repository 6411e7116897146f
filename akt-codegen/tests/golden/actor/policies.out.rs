pub struct Store<T: Sync>(T);
/// A reference to a [`Store`] actor.
pub struct StoreRef<T: Sync + ::core::marker::Send + 'static>(
    ::akt::__private::ActorRef<<Store<T> as ::akt::__private::Actor>::Protocol>,
);
#[automatically_derived]
impl<T: Sync + ::core::marker::Send + 'static> ::core::clone::Clone for StoreRef<T> {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl<T: Sync + ::core::marker::Send + 'static> ::core::fmt::Debug for StoreRef<T> {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl<T: Sync + ::core::marker::Send + 'static> ::core::cmp::PartialEq for StoreRef<T> {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl<T: Sync + ::core::marker::Send + 'static> ::core::cmp::Eq for StoreRef<T> {}
#[automatically_derived]
impl<T: Sync + ::core::marker::Send + 'static> ::core::hash::Hash for StoreRef<T> {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl<T: Sync + ::core::marker::Send + 'static> ::core::ops::Deref for StoreRef<T> {
    type Target = ::akt::__private::ActorRef<
        <Store<T> as ::akt::__private::Actor>::Protocol,
    >;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<Store<T> as ::akt::__private::Actor>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl<
    T: Sync + ::core::marker::Send + 'static,
> ::core::convert::From<
    ::akt::__private::ActorRef<<Store<T> as ::akt::__private::Actor>::Protocol>,
> for StoreRef<T> {
    fn from(
        actor_ref: ::akt::__private::ActorRef<
            <Store<T> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl<T: Sync + ::core::marker::Send + 'static> ::akt::__private::DeclaredRef
for StoreRef<T> {
    type Actor = Store<T>;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl<T: Sync + ::core::marker::Send + 'static> ::akt::__private::TypedRef for StoreRef<T>
where
    for<'__r> Store<T>: ::akt::__private::HasHandlers<'__r, StoreRef<T>>,
{
    type Protocol = <Store<T> as ::akt::__private::Actor>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<
            <Store<T> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<Store<T> as ::akt::__private::Actor>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl<T: Sync + ::core::marker::Send + 'static> ::akt::__private::Coded for StoreRef<T>
where
    for<'__r> Store<T>: ::akt::__private::HasHandlers<'__r, StoreRef<T>>,
    for<'__r> <Store<
        T,
    > as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<'__r>,
{
    const NAME: &'static ::core::primitive::str = <Store<
        T,
    > as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl<T: Sync + ::core::marker::Send + 'static> ::akt::__private::rkyv::Archive
for StoreRef<T>
where
    for<'__r> Store<T>: ::akt::__private::HasHandlers<'__r, StoreRef<T>>,
    for<'__r> <Store<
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
    T: Sync + ::core::marker::Send + 'static,
    __S: ::akt::__private::rkyv::rancor::Fallible<
            Error: ::akt::__private::rkyv::rancor::Source,
        > + ::akt::__private::rkyv::ser::Writer + ::akt::__private::rkyv::ser::Allocator
        + ?::core::marker::Sized,
> ::akt::__private::rkyv::Serialize<__S> for StoreRef<T>
where
    for<'__r> Store<T>: ::akt::__private::HasHandlers<'__r, StoreRef<T>>,
    for<'__r> <Store<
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
impl<T: Sync + ::core::marker::Send + 'static> ::akt::__private::Schema for StoreRef<T>
where
    for<'__r> Store<T>: ::akt::__private::HasHandlers<'__r, StoreRef<T>>,
    for<'__r> <Store<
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
impl<T: Sync + ::core::marker::Send + 'static> ::akt::__private::ActorSpec for Store<T> {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Store"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
    const STASH: ::core::primitive::usize = 100;
    const IN_FLIGHT: ::core::primitive::u32 = 32;
    const PASSIVATION: ::akt::__private::Passivation = ::akt::__private::Passivation::Idle(
        ::core::time::Duration::from_millis(300000),
    );
    fn requires() -> ::akt::__private::std::vec::Vec<::akt::__private::Requirement> {
        ::core::convert::From::from([
            ::akt::__private::Requirement::of::<Database>(),
            ::akt::__private::Requirement::of::<Cache<T>>(),
        ])
    }
}
#[automatically_derived]
impl<T: Sync + ::core::marker::Send + 'static> ::akt::__private::Reentrant for Store<T> {
    const REENTRANCY: ::akt::__private::Reentrancy = ::akt::__private::Reentrancy::Exclusive;
}
struct Short;
/// A reference to a [`Short`] actor.
struct ShortRef(
    ::akt::__private::ActorRef<<Short as ::akt::__private::Handles>::Protocol>,
);
#[automatically_derived]
impl ::core::clone::Clone for ShortRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for ShortRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for ShortRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for ShortRef {}
#[automatically_derived]
impl ::core::hash::Hash for ShortRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for ShortRef {
    type Target = ::akt::__private::ActorRef<
        <Short as ::akt::__private::Handles>::Protocol,
    >;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<Short as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<Short as ::akt::__private::Handles>::Protocol>,
> for ShortRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<
            <Short as ::akt::__private::Handles>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for ShortRef {
    type Actor = Short;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for ShortRef
where
    for<'__r> Short: ::akt::__private::HasHandlers<'__r, ShortRef>,
{
    type Protocol = <Short as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<
            <Short as ::akt::__private::Handles>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<Short as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for ShortRef
where
    for<'__r> Short: ::akt::__private::HasHandlers<'__r, ShortRef>,
    for<'__r> <Short as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <Short as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for ShortRef
where
    for<'__r> Short: ::akt::__private::HasHandlers<'__r, ShortRef>,
    for<'__r> <Short as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for ShortRef
where
    for<'__r> Short: ::akt::__private::HasHandlers<'__r, ShortRef>,
    for<'__r> <Short as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for ShortRef
where
    for<'__r> Short: ::akt::__private::HasHandlers<'__r, ShortRef>,
    for<'__r> <Short as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for Short {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Short"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
    const PASSIVATION: ::akt::__private::Passivation = ::akt::__private::Passivation::Messages(
        1000,
    );
}
#[automatically_derived]
impl ::akt::__private::Reentrant for Short {
    const REENTRANCY: ::akt::__private::Reentrancy = ::akt::__private::Reentrancy::All;
}
struct Job;
/// A reference to a [`Job`] actor.
struct JobRef(::akt::__private::ActorRef<<Job as ::akt::__private::Handles>::Protocol>);
#[automatically_derived]
impl ::core::clone::Clone for JobRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for JobRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for JobRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for JobRef {}
#[automatically_derived]
impl ::core::hash::Hash for JobRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for JobRef {
    type Target = ::akt::__private::ActorRef<
        <Job as ::akt::__private::Handles>::Protocol,
    >;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<Job as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<Job as ::akt::__private::Handles>::Protocol>,
> for JobRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<
            <Job as ::akt::__private::Handles>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for JobRef {
    type Actor = Job;
    type Codec = ::akt::__private::GrainReference<Job>;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for JobRef
where
    for<'__r> Job: ::akt::__private::HasHandlers<'__r, JobRef>,
{
    type Protocol = <Job as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<
            <Job as ::akt::__private::Handles>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<Job as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for JobRef
where
    for<'__r> Job: ::akt::__private::HasHandlers<'__r, JobRef>,
    for<'__r> <Job as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <Job as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::GrainReference<Job>;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for JobRef
where
    for<'__r> Job: ::akt::__private::HasHandlers<'__r, JobRef>,
    for<'__r> <Job as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for JobRef
where
    for<'__r> Job: ::akt::__private::HasHandlers<'__r, JobRef>,
    for<'__r> <Job as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for JobRef
where
    for<'__r> Job: ::akt::__private::HasHandlers<'__r, JobRef>,
    for<'__r> <Job as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::ActorSpec for Job {
    type Remoting = ::akt::__private::RemoteYes;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Job"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
    const STASH: ::core::primitive::usize = 7;
    const IN_FLIGHT: ::core::primitive::u32 = 1;
}
#[automatically_derived]
impl ::akt::__private::Reentrant for Job {
    const REENTRANCY: ::akt::__private::Reentrancy = ::akt::__private::Reentrancy::All;
}
#[automatically_derived]
impl ::akt::__private::GrainSpec for Job
where
    for<'__r> Job: ::akt::__private::HasHandlers<'__r, JobRef>,
{
    type Key = u64;
    const IDLE: ::core::time::Duration = ::akt::__private::GRAIN_IDLE;
}
