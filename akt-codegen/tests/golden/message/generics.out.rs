const _: () = {
    struct __Inner<T: Clone, const N: usize>(
        ::akt::__private::RequiresSchema<[T; N]>,
    )
    where
        T: Ord + ::akt::__private::Schema;
};
pub struct Envelope<T: Clone, const N: usize>
where
    T: Ord,
{
    body: [T; N],
}
const _: () = {
    use ::core::marker::Sized;
    #[derive(
        ::akt::__private::rkyv::Archive,
        ::akt::__private::rkyv::Serialize,
        ::akt::__private::rkyv::Deserialize
    )]
    #[rkyv(
        crate = ::akt::__private::rkyv,
        archived = __ArchivedEnvelope,
        resolver = __EnvelopeResolver,
        attr(doc(hidden))
    )]
    #[::akt::__private::for_derives]
    pub struct Envelope<T: Clone, const N: usize>
    where
        T: Ord,
    {
        body: [T; N],
    }
    #[automatically_derived]
    impl<T: Clone, const N: usize> ::core::cmp::PartialEq for __ArchivedEnvelope<T, N>
    where
        T: Ord + ::akt::__private::Schema,
        for<'__r> Envelope<T, N>: ::akt::__private::ArchivedEq<'__r, Self>,
    {
        #[inline]
        fn eq(&self, other: &Self) -> ::core::primitive::bool {
            <Envelope<T, N> as ::akt::__private::ArchivedEq<'_, Self>>::same(self, other)
        }
    }
    #[automatically_derived]
    impl<T: Clone, const N: usize> ::core::cmp::Eq for __ArchivedEnvelope<T, N>
    where
        T: Ord + ::akt::__private::Schema,
        for<'__r> Envelope<T, N>: ::akt::__private::ArchivedEq<'__r, Self>,
    {}
    #[automatically_derived]
    impl<T: Clone, const N: usize> ::core::hash::Hash for __ArchivedEnvelope<T, N>
    where
        T: Ord + ::akt::__private::Schema,
        for<'__r> Envelope<T, N>: ::akt::__private::ArchivedHash<'__r, Self>,
    {
        #[inline]
        fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
            <Envelope<
                T,
                N,
            > as ::akt::__private::ArchivedHash<'_, Self>>::feed(self, state);
        }
    }
    #[automatically_derived]
    impl<T: Clone, const N: usize> ::core::cmp::PartialOrd for __ArchivedEnvelope<T, N>
    where
        T: Ord + ::akt::__private::Schema,
        for<'__r> Envelope<T, N>: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn partial_cmp(
            &self,
            other: &Self,
        ) -> ::core::option::Option<::core::cmp::Ordering> {
            ::core::option::Option::Some(::core::cmp::Ord::cmp(self, other))
        }
    }
    #[automatically_derived]
    impl<T: Clone, const N: usize> ::core::cmp::Ord for __ArchivedEnvelope<T, N>
    where
        T: Ord + ::akt::__private::Schema,
        for<'__r> Envelope<T, N>: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn cmp(&self, other: &Self) -> ::core::cmp::Ordering {
            <Envelope<
                T,
                N,
            > as ::akt::__private::ArchivedOrd<'_, Self>>::order(self, other)
        }
    }
};
#[automatically_derived]
impl<T: Clone, const N: usize> ::akt::__private::Schema for Envelope<T, N>
where
    T: Ord + ::akt::__private::Schema,
{
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .structure(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Envelope"),
                |__fields| {
                    __fields.field("body", ::akt::__private::part_of::<[T; N]>());
                },
            );
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        let Self { body: __part0 } = self;
        __out
            .structure(
                1,
                |__parts| {
                    __parts
                        .field(
                            "body",
                            __part0,
                            ::core::option::Option::None,
                            ::akt::__private::part_of::<[T; N]>(),
                        );
                },
            );
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        let mut __parts = __input.structure(1)?;
        ::core::result::Result::Ok(Self {
            body: __parts
                .part(
                    "body",
                    ::core::option::Option::None,
                    ::akt::__private::part_of::<[T; N]>(),
                )?,
        })
    }
}
#[automatically_derived]
impl<T: Clone, const N: usize> ::akt::__private::Message for Envelope<T, N>
where
    T: Ord + ::core::marker::Send + 'static,
{
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Envelope"
    );
}
const _: () = {
    struct __Inner<const N: usize>(::akt::__private::RequiresSchema<[u8; N]>);
};
struct Code<const N: usize>([u8; N]);
const _: () = {
    use ::core::marker::Sized;
    #[derive(
        ::akt::__private::rkyv::Archive,
        ::akt::__private::rkyv::Serialize,
        ::akt::__private::rkyv::Deserialize
    )]
    #[rkyv(
        crate = ::akt::__private::rkyv,
        archived = __ArchivedCode,
        resolver = __CodeResolver,
        attr(doc(hidden)),
        serialize_bounds(
            __S:::akt::__private::rkyv::ser::Writer+::akt::__private::rkyv::ser::Allocator,
            __S::Error:::akt::__private::rkyv::rancor::Source,
        ),
        deserialize_bounds(__D::Error:::akt::__private::rkyv::rancor::Source),
        bytecheck(
            bounds(
                __C:::akt::__private::rkyv::validation::ArchiveContext,
                __C::Error:::akt::__private::rkyv::rancor::Source,
            )
        )
    )]
    #[::akt::__private::for_derives]
    struct Code<const N: usize>(#[rkyv(omit_bounds)] [u8; N]);
    #[automatically_derived]
    impl<const N: usize> ::core::cmp::PartialEq for __ArchivedCode<N>
    where
        for<'__r> Code<N>: ::akt::__private::ArchivedEq<'__r, Self>,
    {
        #[inline]
        fn eq(&self, other: &Self) -> ::core::primitive::bool {
            <Code<N> as ::akt::__private::ArchivedEq<'_, Self>>::same(self, other)
        }
    }
    #[automatically_derived]
    impl<const N: usize> ::core::cmp::Eq for __ArchivedCode<N>
    where
        for<'__r> Code<N>: ::akt::__private::ArchivedEq<'__r, Self>,
    {}
    #[automatically_derived]
    impl<const N: usize> ::core::hash::Hash for __ArchivedCode<N>
    where
        for<'__r> Code<N>: ::akt::__private::ArchivedHash<'__r, Self>,
    {
        #[inline]
        fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
            <Code<N> as ::akt::__private::ArchivedHash<'_, Self>>::feed(self, state);
        }
    }
    #[automatically_derived]
    impl<const N: usize> ::core::cmp::PartialOrd for __ArchivedCode<N>
    where
        for<'__r> Code<N>: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn partial_cmp(
            &self,
            other: &Self,
        ) -> ::core::option::Option<::core::cmp::Ordering> {
            ::core::option::Option::Some(::core::cmp::Ord::cmp(self, other))
        }
    }
    #[automatically_derived]
    impl<const N: usize> ::core::cmp::Ord for __ArchivedCode<N>
    where
        for<'__r> Code<N>: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn cmp(&self, other: &Self) -> ::core::cmp::Ordering {
            <Code<N> as ::akt::__private::ArchivedOrd<'_, Self>>::order(self, other)
        }
    }
};
#[automatically_derived]
impl<const N: usize> ::akt::__private::Schema for Code<N> {
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .structure(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Code"),
                |__fields| {
                    __fields.field("0", ::akt::__private::part_of::<[u8; N]>());
                },
            );
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        let Self { 0: __part0 } = self;
        __out
            .structure(
                1,
                |__parts| {
                    __parts
                        .field(
                            "0",
                            __part0,
                            ::core::option::Option::None,
                            ::akt::__private::part_of::<[u8; N]>(),
                        );
                },
            );
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        let mut __parts = __input.structure(1)?;
        ::core::result::Result::Ok(Self {
            0: __parts
                .part(
                    "0",
                    ::core::option::Option::None,
                    ::akt::__private::part_of::<[u8; N]>(),
                )?,
        })
    }
}
#[automatically_derived]
impl<const N: usize> ::akt::__private::Message for Code<N> {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Code"
    );
}
const _: () = {
    struct __Inner<
        K: Hash + Eq + ::akt::__private::HashKey,
        V: ::akt::__private::Schema,
        O: ::core::marker::Send + 'static + ::core::marker::Sync,
    >(
        ::akt::__private::RequiresSchema<HashMap<K, Vec<V>>>,
        ::akt::__private::RequiresSchema<BTreeSet<(K, u8)>>,
        ::akt::__private::RequiresSchema<PhantomData<O>>,
    )
    where
        (K, u8): ::akt::__private::OrdKey;
};
#[derive(PartialEq)]
struct Kept<K: Hash + Eq, V, O> {
    map: HashMap<K, Vec<V>>,
    set: BTreeSet<(K, u8)>,
    of: PhantomData<O>,
}
const _: () = {
    use ::core::marker::Sized;
    #[derive(
        ::akt::__private::rkyv::Archive,
        ::akt::__private::rkyv::Serialize,
        ::akt::__private::rkyv::Deserialize
    )]
    #[rkyv(
        crate = ::akt::__private::rkyv,
        archived = __ArchivedKept,
        resolver = __KeptResolver,
        attr(doc(hidden))
    )]
    #[::akt::__private::for_derives]
    struct Kept<K: Hash + Eq, V, O> {
        map: HashMap<K, Vec<V>>,
        set: BTreeSet<(K, u8)>,
        of: PhantomData<O>,
    }
};
#[automatically_derived]
impl<
    K: Hash + Eq + ::akt::__private::HashKey,
    V: ::akt::__private::Schema,
    O: ::core::marker::Send + 'static + ::core::marker::Sync,
> ::akt::__private::Schema for Kept<K, V, O>
where
    (K, u8): ::akt::__private::OrdKey,
{
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .structure(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Kept"),
                |__fields| {
                    __fields
                        .field("map", ::akt::__private::part_of::<HashMap<K, Vec<V>>>());
                    __fields
                        .field("set", ::akt::__private::part_of::<BTreeSet<(K, u8)>>());
                    __fields.field("of", ::akt::__private::part_of::<PhantomData<O>>());
                },
            );
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        let Self { map: __part0, set: __part1, of: __part2 } = self;
        __out
            .structure(
                1,
                |__parts| {
                    __parts
                        .field(
                            "map",
                            __part0,
                            ::core::option::Option::None,
                            ::akt::__private::part_of::<HashMap<K, Vec<V>>>(),
                        );
                    __parts
                        .field(
                            "set",
                            __part1,
                            ::core::option::Option::None,
                            ::akt::__private::part_of::<BTreeSet<(K, u8)>>(),
                        );
                    __parts
                        .field(
                            "of",
                            __part2,
                            ::core::option::Option::None,
                            ::akt::__private::part_of::<PhantomData<O>>(),
                        );
                },
            );
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        let mut __parts = __input.structure(1)?;
        ::core::result::Result::Ok(Self {
            map: __parts
                .part(
                    "map",
                    ::core::option::Option::None,
                    ::akt::__private::part_of::<HashMap<K, Vec<V>>>(),
                )?,
            set: __parts
                .part(
                    "set",
                    ::core::option::Option::None,
                    ::akt::__private::part_of::<BTreeSet<(K, u8)>>(),
                )?,
            of: __parts
                .part(
                    "of",
                    ::core::option::Option::None,
                    ::akt::__private::part_of::<PhantomData<O>>(),
                )?,
        })
    }
}
#[automatically_derived]
impl<
    K: Hash + Eq + ::core::marker::Send + 'static,
    V: ::core::marker::Send + 'static,
    O: ::core::marker::Send + 'static,
> ::akt::__private::Message for Kept<K, V, O> {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Kept"
    );
}
