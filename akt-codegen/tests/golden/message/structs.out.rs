const __TransferTravels: ::core::primitive::bool = {
    struct __Plain(::akt::__private::RequiresSchema<AccountId>);
    struct __Inner(
        #[cfg(feature = "notes")]
        ::akt::__private::RequiresSchema<Option<String>>,
    );
    use ::akt::__private::NotTravelling as _;
    let __all = true;
    let __all = __all && ::akt::__private::TravelProbe::<AccountId>::TRAVELS;
    #[cfg(feature = "notes")]
    let __all = __all && ::akt::__private::TravelProbe::<Option<String>>::TRAVELS;
    __all
};
/// Moves money.
#[derive(Debug)]
pub struct Transfer {
    pub to: AccountId,
    #[cfg(feature = "notes")]
    pub r#type: Option<String>,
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
        archived = __ArchivedTransfer,
        resolver = __TransferResolver,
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
    pub struct Transfer {
        #[rkyv(omit_bounds)]
        #[rkyv(with = ::akt::__private::Directly<{__TransferTravels}>)]
        pub to: AccountId,
        #[cfg(feature = "notes")]
        #[rkyv(omit_bounds)]
        #[rkyv(with = ::akt::__private::Directly<{__TransferTravels}>)]
        pub r#type: Option<String>,
    }
    #[automatically_derived]
    impl ::core::cmp::PartialEq for __ArchivedTransfer
    where
        for<'__r> Transfer: ::akt::__private::ArchivedEq<'__r, Self>,
    {
        #[inline]
        fn eq(&self, other: &Self) -> ::core::primitive::bool {
            <Transfer as ::akt::__private::ArchivedEq<'_, Self>>::same(self, other)
        }
    }
    #[automatically_derived]
    impl ::core::cmp::Eq for __ArchivedTransfer
    where
        for<'__r> Transfer: ::akt::__private::ArchivedEq<'__r, Self>,
    {}
    #[automatically_derived]
    impl ::core::hash::Hash for __ArchivedTransfer
    where
        for<'__r> Transfer: ::akt::__private::ArchivedHash<'__r, Self>,
    {
        #[inline]
        fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
            <Transfer as ::akt::__private::ArchivedHash<'_, Self>>::feed(self, state);
        }
    }
    #[automatically_derived]
    impl ::core::cmp::PartialOrd for __ArchivedTransfer
    where
        for<'__r> Transfer: ::akt::__private::ArchivedOrd<'__r, Self>,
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
    impl ::core::cmp::Ord for __ArchivedTransfer
    where
        for<'__r> Transfer: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn cmp(&self, other: &Self) -> ::core::cmp::Ordering {
            <Transfer as ::akt::__private::ArchivedOrd<'_, Self>>::order(self, other)
        }
    }
};
#[automatically_derived]
impl ::akt::__private::Schema for Transfer {
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .structure(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Transfer"),
                |__fields| {
                    __fields
                        .field(
                            "to",
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __TransferTravels }>,
                                AccountId,
                            >(),
                        );
                    #[cfg(feature = "notes")]
                    __fields
                        .field(
                            "type",
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __TransferTravels }>,
                                Option<String>,
                            >(),
                        );
                },
            );
        __schema.annotate("", "", "Moves money.", false);
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        let Self { to: __part0, #[cfg(feature = "notes")] r#type: __part1 } = self;
        __out
            .structure(
                1,
                |__parts| {
                    __parts
                        .field(
                            "to",
                            __part0,
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __TransferTravels }>,
                                AccountId,
                            >(),
                        );
                    #[cfg(feature = "notes")]
                    __parts
                        .field(
                            "type",
                            __part1,
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __TransferTravels }>,
                                Option<String>,
                            >(),
                        );
                },
            );
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        let mut __parts = __input.structure(1)?;
        ::core::result::Result::Ok(Self {
            to: __parts
                .part(
                    "to",
                    ::core::option::Option::None,
                    ::akt::__private::part_by::<
                        ::akt::__private::Directly<{ __TransferTravels }>,
                        AccountId,
                    >(),
                )?,
            #[cfg(feature = "notes")]
            r#type: __parts
                .part(
                    "type",
                    ::core::option::Option::None,
                    ::akt::__private::part_by::<
                        ::akt::__private::Directly<{ __TransferTravels }>,
                        Option<String>,
                    >(),
                )?,
        })
    }
}
#[automatically_derived]
impl ::akt::__private::Message for Transfer {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Transfer"
    );
}
const __PairTravels: ::core::primitive::bool = {
    struct __Plain(
        other::__private::RequiresSchema<u64>,
        other::__private::RequiresSchema<[u8; 4]>,
    );
    use other::__private::NotTravelling as _;
    let __all = true;
    let __all = __all && other::__private::TravelProbe::<u64>::TRAVELS;
    let __all = __all && other::__private::TravelProbe::<[u8; 4]>::TRAVELS;
    __all
};
struct Pair(u64, [u8; 4]);
const _: () = {
    use ::core::marker::Sized;
    #[derive(
        other::__private::rkyv::Archive,
        other::__private::rkyv::Serialize,
        other::__private::rkyv::Deserialize
    )]
    #[rkyv(
        crate = other::__private::rkyv,
        archived = __ArchivedPair,
        resolver = __PairResolver,
        attr(doc(hidden)),
        serialize_bounds(
            __S:other::__private::rkyv::ser::Writer+other::__private::rkyv::ser::Allocator,
            __S::Error:other::__private::rkyv::rancor::Source,
        ),
        deserialize_bounds(__D::Error:other::__private::rkyv::rancor::Source),
        bytecheck(
            bounds(
                __C:other::__private::rkyv::validation::ArchiveContext,
                __C::Error:other::__private::rkyv::rancor::Source,
            )
        )
    )]
    #[other::__private::for_derives]
    struct Pair(
        #[rkyv(omit_bounds)]
        #[rkyv(with = other::__private::Directly<{__PairTravels}>)]
        u64,
        #[rkyv(omit_bounds)]
        #[rkyv(with = other::__private::Directly<{__PairTravels}>)]
        [u8; 4],
    );
    #[automatically_derived]
    impl ::core::cmp::PartialEq for __ArchivedPair
    where
        for<'__r> Pair: other::__private::ArchivedEq<'__r, Self>,
    {
        #[inline]
        fn eq(&self, other: &Self) -> ::core::primitive::bool {
            <Pair as other::__private::ArchivedEq<'_, Self>>::same(self, other)
        }
    }
    #[automatically_derived]
    impl ::core::cmp::Eq for __ArchivedPair
    where
        for<'__r> Pair: other::__private::ArchivedEq<'__r, Self>,
    {}
    #[automatically_derived]
    impl ::core::hash::Hash for __ArchivedPair
    where
        for<'__r> Pair: other::__private::ArchivedHash<'__r, Self>,
    {
        #[inline]
        fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
            <Pair as other::__private::ArchivedHash<'_, Self>>::feed(self, state);
        }
    }
    #[automatically_derived]
    impl ::core::cmp::PartialOrd for __ArchivedPair
    where
        for<'__r> Pair: other::__private::ArchivedOrd<'__r, Self>,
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
    impl ::core::cmp::Ord for __ArchivedPair
    where
        for<'__r> Pair: other::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn cmp(&self, other: &Self) -> ::core::cmp::Ordering {
            <Pair as other::__private::ArchivedOrd<'_, Self>>::order(self, other)
        }
    }
};
#[automatically_derived]
impl other::__private::Schema for Pair {
    fn describe(__schema: &mut other::__private::SchemaWriter) {
        __schema
            .structure(
                "bank.Pair",
                |__fields| {
                    __fields
                        .field(
                            "0",
                            other::__private::part_by::<
                                other::__private::Directly<{ __PairTravels }>,
                                u64,
                            >(),
                        );
                    __fields
                        .field(
                            "1",
                            other::__private::part_by::<
                                other::__private::Directly<{ __PairTravels }>,
                                [u8; 4],
                            >(),
                        );
                },
            );
        __schema.annotate_serde_code(other::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut other::__private::NamedWriter<'_>) {
        let Self { 0: __part0, 1: __part1 } = self;
        __out
            .structure(
                1,
                |__parts| {
                    __parts
                        .field(
                            "0",
                            __part0,
                            ::core::option::Option::None,
                            other::__private::part_by::<
                                other::__private::Directly<{ __PairTravels }>,
                                u64,
                            >(),
                        );
                    __parts
                        .field(
                            "1",
                            __part1,
                            ::core::option::Option::None,
                            other::__private::part_by::<
                                other::__private::Directly<{ __PairTravels }>,
                                [u8; 4],
                            >(),
                        );
                },
            );
    }
    fn take(
        __input: &mut other::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, other::__private::NamedError> {
        let mut __parts = __input.structure(1)?;
        ::core::result::Result::Ok(Self {
            0: __parts
                .part(
                    "0",
                    ::core::option::Option::None,
                    other::__private::part_by::<
                        other::__private::Directly<{ __PairTravels }>,
                        u64,
                    >(),
                )?,
            1: __parts
                .part(
                    "1",
                    ::core::option::Option::None,
                    other::__private::part_by::<
                        other::__private::Directly<{ __PairTravels }>,
                        [u8; 4],
                    >(),
                )?,
        })
    }
}
#[automatically_derived]
impl other::__private::Message for Pair {
    const NAME: &'static ::core::primitive::str = "bank.Pair";
}
#[cfg(unix)]
pub struct Unit;
#[cfg(unix)]
const _: () = {
    use ::core::marker::Sized;
    #[derive(
        ::akt::__private::rkyv::Archive,
        ::akt::__private::rkyv::Serialize,
        ::akt::__private::rkyv::Deserialize
    )]
    #[rkyv(
        crate = ::akt::__private::rkyv,
        archived = __ArchivedUnit,
        resolver = __UnitResolver,
        attr(doc(hidden))
    )]
    #[::akt::__private::for_derives]
    #[cfg(unix)]
    pub struct Unit;
    #[cfg(unix)]
    #[automatically_derived]
    impl ::core::cmp::PartialEq for __ArchivedUnit
    where
        for<'__r> Unit: ::akt::__private::ArchivedEq<'__r, Self>,
    {
        #[inline]
        fn eq(&self, other: &Self) -> ::core::primitive::bool {
            <Unit as ::akt::__private::ArchivedEq<'_, Self>>::same(self, other)
        }
    }
    #[cfg(unix)]
    #[automatically_derived]
    impl ::core::cmp::Eq for __ArchivedUnit
    where
        for<'__r> Unit: ::akt::__private::ArchivedEq<'__r, Self>,
    {}
    #[cfg(unix)]
    #[automatically_derived]
    impl ::core::hash::Hash for __ArchivedUnit
    where
        for<'__r> Unit: ::akt::__private::ArchivedHash<'__r, Self>,
    {
        #[inline]
        fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
            <Unit as ::akt::__private::ArchivedHash<'_, Self>>::feed(self, state);
        }
    }
    #[cfg(unix)]
    #[automatically_derived]
    impl ::core::cmp::PartialOrd for __ArchivedUnit
    where
        for<'__r> Unit: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn partial_cmp(
            &self,
            other: &Self,
        ) -> ::core::option::Option<::core::cmp::Ordering> {
            ::core::option::Option::Some(::core::cmp::Ord::cmp(self, other))
        }
    }
    #[cfg(unix)]
    #[automatically_derived]
    impl ::core::cmp::Ord for __ArchivedUnit
    where
        for<'__r> Unit: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn cmp(&self, other: &Self) -> ::core::cmp::Ordering {
            <Unit as ::akt::__private::ArchivedOrd<'_, Self>>::order(self, other)
        }
    }
};
#[cfg(unix)]
#[automatically_derived]
impl ::akt::__private::Schema for Unit {
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .structure(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Unit"),
                |_| {},
            );
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        let Self {} = self;
        __out.structure(1, |__parts| {});
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        let mut __parts = __input.structure(1)?;
        ::core::result::Result::Ok(Self {})
    }
}
#[cfg(unix)]
#[automatically_derived]
impl ::akt::__private::Message for Unit {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Unit"
    );
}
const __RowsTravels: ::core::primitive::bool = {
    struct __Inner(::akt::__private::RequiresSchema<Vec<u32>>);
    use ::akt::__private::NotTravelling as _;
    let __all = true;
    let __all = __all && ::akt::__private::TravelProbe::<Vec<u32>>::TRAVELS;
    __all
};
pub struct Rows(Vec<u32>);
#[derive(::akt::__private::rkyv::Archive)]
#[rkyv(
    crate = ::akt::__private::rkyv,
    resolver = __RowsResolver,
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
#[rkyv(archived = ArchivedRows, derive(Debug))]
pub struct Rows(
    #[rkyv(omit_bounds)]
    #[rkyv(with = ::akt::__private::Directly<{__RowsTravels}>)]
    Vec<u32>,
);
const _: () = {
    use ::core::marker::Sized;
    #[derive(::akt::__private::rkyv::Serialize, ::akt::__private::rkyv::Deserialize)]
    #[rkyv(
        crate = ::akt::__private::rkyv,
        resolver = __RowsResolver,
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
    #[rkyv(archived = ArchivedRows, derive(Debug))]
    pub struct Rows(
        #[rkyv(omit_bounds)]
        #[rkyv(with = ::akt::__private::Directly<{__RowsTravels}>)]
        Vec<u32>,
    );
};
#[automatically_derived]
impl ::akt::__private::Schema for Rows {
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .structure(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Rows"),
                |__fields| {
                    __fields
                        .field(
                            "0",
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __RowsTravels }>,
                                Vec<u32>,
                            >(),
                        );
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
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __RowsTravels }>,
                                Vec<u32>,
                            >(),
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
                    ::akt::__private::part_by::<
                        ::akt::__private::Directly<{ __RowsTravels }>,
                        Vec<u32>,
                    >(),
                )?,
        })
    }
}
#[automatically_derived]
impl ::akt::__private::Message for Rows {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Rows"
    );
}
