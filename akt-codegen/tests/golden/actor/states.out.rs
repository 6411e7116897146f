/// A door.
pub(crate) struct Door {
    code: u32,
}
/// A reference to a [`Door`] actor.
///
/// A door.
pub(crate) struct DoorRef(
    ::akt::__private::ActorRef<<Door as ::akt::__private::Handles>::Protocol>,
);
#[automatically_derived]
impl ::core::clone::Clone for DoorRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for DoorRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for DoorRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for DoorRef {}
#[automatically_derived]
impl ::core::hash::Hash for DoorRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for DoorRef {
    type Target = ::akt::__private::ActorRef<
        <Door as ::akt::__private::Handles>::Protocol,
    >;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<Door as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::core::convert::From<
    ::akt::__private::ActorRef<<Door as ::akt::__private::Handles>::Protocol>,
> for DoorRef {
    fn from(
        actor_ref: ::akt::__private::ActorRef<
            <Door as ::akt::__private::Handles>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl ::akt::__private::DeclaredRef for DoorRef {
    type Actor = Door;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::TypedRef for DoorRef
where
    for<'__r> Door: ::akt::__private::HasHandlers<'__r, DoorRef>,
{
    type Protocol = <Door as ::akt::__private::Handles>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<
            <Door as ::akt::__private::Handles>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<Door as ::akt::__private::Handles>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::Coded for DoorRef
where
    for<'__r> Door: ::akt::__private::HasHandlers<'__r, DoorRef>,
    for<'__r> <Door as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
        '__r,
    >,
{
    const NAME: &'static ::core::primitive::str = <Door as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for DoorRef
where
    for<'__r> Door: ::akt::__private::HasHandlers<'__r, DoorRef>,
    for<'__r> <Door as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
> ::akt::__private::rkyv::Serialize<__S> for DoorRef
where
    for<'__r> Door: ::akt::__private::HasHandlers<'__r, DoorRef>,
    for<'__r> <Door as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
impl ::akt::__private::Schema for DoorRef
where
    for<'__r> Door: ::akt::__private::HasHandlers<'__r, DoorRef>,
    for<'__r> <Door as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<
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
/// The states of [`Door`].
#[derive(
    ::core::fmt::Debug,
    ::core::clone::Clone,
    ::core::marker::Copy,
    ::core::cmp::PartialEq,
    ::core::cmp::Eq,
    ::core::hash::Hash,
)]
#[repr(u8)]
pub(crate) enum DoorState {
    /// The `Locked` state.
    Locked,
    /// The `Open` state.
    Open,
}
#[automatically_derived]
impl ::akt::__private::BehaviorState for DoorState {
    const ALL: &'static [Self] = &[Self::Locked, Self::Open];
    fn index(self) -> ::core::primitive::u8 {
        self as ::core::primitive::u8
    }
    fn name(self) -> &'static ::core::primitive::str {
        match self {
            Self::Locked => "Locked",
            Self::Open => "Open",
        }
    }
}
#[automatically_derived]
impl ::akt::__private::HasStates for Door {}
#[automatically_derived]
impl ::akt::__private::ActorSpec for Door {
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = DoorState;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Door"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
}
pub struct Job<T: Clone>(T);
/// A reference to a [`Job`] actor.
pub struct JobRef<T: Clone + ::core::marker::Send + 'static>(
    ::akt::__private::ActorRef<<Job<T> as ::akt::__private::Actor>::Protocol>,
);
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::clone::Clone for JobRef<T> {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::fmt::Debug for JobRef<T> {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::cmp::PartialEq for JobRef<T> {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::cmp::Eq for JobRef<T> {}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::hash::Hash for JobRef<T> {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::core::ops::Deref for JobRef<T> {
    type Target = ::akt::__private::ActorRef<
        <Job<T> as ::akt::__private::Actor>::Protocol,
    >;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<<Job<T> as ::akt::__private::Actor>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl<
    T: Clone + ::core::marker::Send + 'static,
> ::core::convert::From<
    ::akt::__private::ActorRef<<Job<T> as ::akt::__private::Actor>::Protocol>,
> for JobRef<T> {
    fn from(
        actor_ref: ::akt::__private::ActorRef<
            <Job<T> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::DeclaredRef
for JobRef<T> {
    type Actor = Job<T>;
    type Codec = ::akt::__private::GrainReference<Job<T>>;
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::TypedRef for JobRef<T>
where
    for<'__r> Job<T>: ::akt::__private::HasHandlers<'__r, JobRef<T>>,
{
    type Protocol = <Job<T> as ::akt::__private::Actor>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<
            <Job<T> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<<Job<T> as ::akt::__private::Actor>::Protocol> {
        &self.0
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::Coded for JobRef<T>
where
    for<'__r> Job<T>: ::akt::__private::HasHandlers<'__r, JobRef<T>>,
    for<'__r> <Job<
        T,
    > as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<'__r>,
{
    const NAME: &'static ::core::primitive::str = <Job<
        T,
    > as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::GrainReference<Job<T>>;
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::rkyv::Archive
for JobRef<T>
where
    for<'__r> Job<T>: ::akt::__private::HasHandlers<'__r, JobRef<T>>,
    for<'__r> <Job<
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
> ::akt::__private::rkyv::Serialize<__S> for JobRef<T>
where
    for<'__r> Job<T>: ::akt::__private::HasHandlers<'__r, JobRef<T>>,
    for<'__r> <Job<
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
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::Schema for JobRef<T>
where
    for<'__r> Job<T>: ::akt::__private::HasHandlers<'__r, JobRef<T>>,
    for<'__r> <Job<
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
/// The states of [`Job`].
#[derive(
    ::core::fmt::Debug,
    ::core::clone::Clone,
    ::core::marker::Copy,
    ::core::cmp::PartialEq,
    ::core::cmp::Eq,
    ::core::hash::Hash,
)]
#[repr(u8)]
pub enum JobState {
    /// The `Idle` state.
    Idle,
    /// The `Busy` state.
    r#Busy,
    /// The `Done` state.
    Done,
}
#[automatically_derived]
impl ::akt::__private::BehaviorState for JobState {
    const ALL: &'static [Self] = &[Self::Idle, Self::r#Busy, Self::Done];
    fn index(self) -> ::core::primitive::u8 {
        self as ::core::primitive::u8
    }
    fn name(self) -> &'static ::core::primitive::str {
        match self {
            Self::Idle => "Idle",
            Self::r#Busy => "Busy",
            Self::Done => "Done",
        }
    }
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::HasStates for Job<T> {}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::ActorSpec for Job<T> {
    type Remoting = ::akt::__private::RemoteYes;
    type Fault = ::core::convert::Infallible;
    type State = JobState;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Job"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
}
#[automatically_derived]
impl<T: Clone + ::core::marker::Send + 'static> ::akt::__private::GrainSpec for Job<T>
where
    for<'__r> Job<T>: ::akt::__private::HasHandlers<'__r, JobRef<T>>,
{
    type Key = u64;
    const IDLE: ::core::time::Duration = ::akt::__private::GRAIN_IDLE;
}
