#[cfg(feature = "cache")]
#[deprecated = "use `Store`"]
#[derive(Debug)]
pub struct Cache<K, V: Clone = u8, const N: usize = 3>(
    std::collections::BTreeMap<K, [V; N]>,
)
where
    K: Ord;
#[cfg(feature = "cache")]
#[deprecated = "use `Store`"]
#[allow(deprecated)]
/// A reference to a [`Cache`] actor.
pub struct CacheRef<
    K,
    V: Clone + ::core::marker::Send + 'static = u8,
    const N: usize = 3,
>(
    ::akt::__private::ActorRef<<Cache<K, V, N> as ::akt::__private::Actor>::Protocol>,
)
where
    K: Ord + ::core::marker::Send + 'static;
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<K, V: Clone + ::core::marker::Send + 'static, const N: usize> ::core::clone::Clone
for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
{
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<K, V: Clone + ::core::marker::Send + 'static, const N: usize> ::core::fmt::Debug
for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
{
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<K, V: Clone + ::core::marker::Send + 'static, const N: usize> ::core::cmp::PartialEq
for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
{
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<K, V: Clone + ::core::marker::Send + 'static, const N: usize> ::core::cmp::Eq
for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
{}
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<K, V: Clone + ::core::marker::Send + 'static, const N: usize> ::core::hash::Hash
for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
{
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<K, V: Clone + ::core::marker::Send + 'static, const N: usize> ::core::ops::Deref
for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
{
    type Target = ::akt::__private::ActorRef<
        <Cache<K, V, N> as ::akt::__private::Actor>::Protocol,
    >;
    fn deref(
        &self,
    ) -> &::akt::__private::ActorRef<
        <Cache<K, V, N> as ::akt::__private::Actor>::Protocol,
    > {
        &self.0
    }
}
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<
    K,
    V: Clone + ::core::marker::Send + 'static,
    const N: usize,
> ::core::convert::From<
    ::akt::__private::ActorRef<<Cache<K, V, N> as ::akt::__private::Actor>::Protocol>,
> for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
{
    fn from(
        actor_ref: ::akt::__private::ActorRef<
            <Cache<K, V, N> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
}
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<
    K,
    V: Clone + ::core::marker::Send + 'static,
    const N: usize,
> ::akt::__private::DeclaredRef for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
{
    type Actor = Cache<K, V, N>;
    type Codec = ::akt::__private::Reference;
}
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<
    K,
    V: Clone + ::core::marker::Send + 'static,
    const N: usize,
> ::akt::__private::TypedRef for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
    for<'__r> Cache<K, V, N>: ::akt::__private::HasHandlers<'__r, CacheRef<K, V, N>>,
{
    type Protocol = <Cache<K, V, N> as ::akt::__private::Actor>::Protocol;
    fn from_actor_ref(
        actor_ref: ::akt::__private::ActorRef<
            <Cache<K, V, N> as ::akt::__private::Actor>::Protocol,
        >,
    ) -> Self {
        Self(actor_ref)
    }
    fn as_actor_ref(
        &self,
    ) -> &::akt::__private::ActorRef<
        <Cache<K, V, N> as ::akt::__private::Actor>::Protocol,
    > {
        &self.0
    }
}
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<
    K,
    V: Clone + ::core::marker::Send + 'static,
    const N: usize,
> ::akt::__private::Coded for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
    for<'__r> Cache<K, V, N>: ::akt::__private::HasHandlers<'__r, CacheRef<K, V, N>>,
    for<'__r> <Cache<
        K,
        V,
        N,
    > as ::akt::__private::ActorSpec>::Remoting: ::akt::__private::Crosses<'__r>,
{
    const NAME: &'static ::core::primitive::str = <Cache<
        K,
        V,
        N,
    > as ::akt::__private::ActorSpec>::NAME;
    type Codec = ::akt::__private::Reference;
}
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<
    K,
    V: Clone + ::core::marker::Send + 'static,
    const N: usize,
> ::akt::__private::rkyv::Archive for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
    for<'__r> Cache<K, V, N>: ::akt::__private::HasHandlers<'__r, CacheRef<K, V, N>>,
    for<'__r> <Cache<
        K,
        V,
        N,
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
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<
    K,
    V: Clone + ::core::marker::Send + 'static,
    const N: usize,
    __S: ::akt::__private::rkyv::rancor::Fallible<
            Error: ::akt::__private::rkyv::rancor::Source,
        > + ::akt::__private::rkyv::ser::Writer + ::akt::__private::rkyv::ser::Allocator
        + ?::core::marker::Sized,
> ::akt::__private::rkyv::Serialize<__S> for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
    for<'__r> Cache<K, V, N>: ::akt::__private::HasHandlers<'__r, CacheRef<K, V, N>>,
    for<'__r> <Cache<
        K,
        V,
        N,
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
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<
    K,
    V: Clone + ::core::marker::Send + 'static,
    const N: usize,
> ::akt::__private::Schema for CacheRef<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
    for<'__r> Cache<K, V, N>: ::akt::__private::HasHandlers<'__r, CacheRef<K, V, N>>,
    for<'__r> <Cache<
        K,
        V,
        N,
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
#[cfg(feature = "cache")]
#[allow(deprecated)]
#[automatically_derived]
impl<
    K,
    V: Clone + ::core::marker::Send + 'static,
    const N: usize,
> ::akt::__private::ActorSpec for Cache<K, V, N>
where
    K: Ord + ::core::marker::Send + 'static,
{
    type Remoting = ::akt::__private::RemoteNo;
    type Fault = ::core::convert::Infallible;
    type State = ::akt::__private::NoStates;
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Cache"
    );
    const MAILBOX: ::akt::__private::MailboxKind = ::akt::__private::MailboxKind::Unbounded;
}
