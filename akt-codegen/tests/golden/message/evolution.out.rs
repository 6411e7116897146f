const __TransferTravels: ::core::primitive::bool = {
    struct __Plain(
        ::akt::__private::RequiresSchema<u64>,
        ::akt::__private::RequiresSchema<u64>,
        ::akt::__private::RequiresSchema<String>,
    );
    struct __Inner(
        ::akt::__private::RequiresSchema<
            <Option<
                SystemTime,
            > as ::akt::__private::StandIn<
                (::akt::__private::Leaf<{ ::akt::__private::is_foreign!(SystemTime) }>,),
                { ::akt::__private::is_foreign!(SystemTime) },
            >>::Sent,
        >,
    );
    use ::akt::__private::NotTravelling as _;
    let __all = true;
    let __all = __all && ::akt::__private::TravelProbe::<u64>::TRAVELS;
    let __all = __all && ::akt::__private::TravelProbe::<u64>::TRAVELS;
    let __all = __all && ::akt::__private::TravelProbe::<String>::TRAVELS;
    let __all = __all
        && ::akt::__private::TravelProbe::<
            <Option<
                SystemTime,
            > as ::akt::__private::StandIn<
                (::akt::__private::Leaf<{ ::akt::__private::is_foreign!(SystemTime) }>,),
                { ::akt::__private::is_foreign!(SystemTime) },
            >>::Sent,
        >::TRAVELS;
    __all
};
pub struct Transfer {
    pub from: u64,
    pub amount: u64,
    pub by: String,
    pub at: Option<SystemTime>,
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
        pub from: u64,
        #[rkyv(omit_bounds)]
        #[rkyv(with = ::akt::__private::Directly<{__TransferTravels}>)]
        pub amount: u64,
        #[rkyv(omit_bounds)]
        #[rkyv(with = ::akt::__private::Directly<{__TransferTravels}>)]
        pub by: String,
        #[rkyv(omit_bounds)]
        #[rkyv(
            with = <Option<SystemTime>as::akt::__private::StandIn<(
                ::akt::__private::Leaf<{::akt::__private::is_foreign!(SystemTime)}>,
            ),
            {::akt::__private::is_foreign!(
                SystemTime
            )}>>::Writer<::akt::__private::Directly<{__TransferTravels}>>
        )]
        pub at: Option<SystemTime>,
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
const _: () = {
    use ::akt::__private::for_derives as serde;
    #[serde]
    const _: () = {
        ::core::compile_error! {
            "serde would not read the former names in `Transfer`\n\nhelp: move `#[message]` above the derives\nsee:  akt::docs::errors#akt0095"
        }
    };
};
#[automatically_derived]
impl ::akt::__private::Schema for Transfer {
    const VERSION: ::core::primitive::u32 = 3;
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema.version(3);
        __schema.annotate_previous::<TransferV2>();
        __schema
            .structure(
                "bank.Transfer",
                |__fields| {
                    __fields
                        .field(
                            "from",
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __TransferTravels }>,
                                u64,
                            >(),
                        );
                    __fields
                        .field(
                            "amount",
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __TransferTravels }>,
                                u64,
                            >(),
                        );
                    __fields
                        .field(
                            "by",
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __TransferTravels }>,
                                String,
                            >(),
                        );
                    __fields
                        .field(
                            "at",
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __TransferTravels }>,
                                <Option<
                                    SystemTime,
                                > as ::akt::__private::StandIn<
                                    (
                                        ::akt::__private::Leaf<
                                            { ::akt::__private::is_foreign!(SystemTime) },
                                        >,
                                    ),
                                    { ::akt::__private::is_foreign!(SystemTime) },
                                >>::Sent,
                            >(),
                        );
                },
            );
        __schema.annotate_names("", "amount|sum|value");
        __schema.annotate("", "by", "", true);
        __schema.annotate("", "at", "", true);
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        let Self { from: __part0, amount: __part1, by: __part2, at: __part3 } = self;
        __out
            .structure(
                3,
                |__parts| {
                    __parts
                        .field(
                            "from",
                            __part0,
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __TransferTravels }>,
                                u64,
                            >(),
                        );
                    __parts
                        .field(
                            "amount|sum|value",
                            __part1,
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __TransferTravels }>,
                                u64,
                            >(),
                        );
                    __parts
                        .field(
                            "by",
                            __part2,
                            ::core::option::Option::Some(|| -> String {
                                ::akt::__private::text("web")
                            }),
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __TransferTravels }>,
                                String,
                            >(),
                        );
                    __parts
                        .field(
                            "at",
                            __part3,
                            ::core::option::Option::Some(
                                ::akt::__private::std::default::Default::default,
                            ),
                            ::akt::__private::part_by::<
                                <Option<
                                    SystemTime,
                                > as ::akt::__private::StandIn<
                                    (
                                        ::akt::__private::Leaf<
                                            { ::akt::__private::is_foreign!(SystemTime) },
                                        >,
                                    ),
                                    { ::akt::__private::is_foreign!(SystemTime) },
                                >>::Writer<
                                    ::akt::__private::Directly<{ __TransferTravels }>,
                                >,
                                _,
                            >(),
                        );
                },
            );
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        const _: () = ::core::assert!(
            < TransferV2 as ::akt::__private::Schema > ::VERSION == 2, "{}",
            "`TransferV2` is not version 2 of `Transfer`\n\nhelp: `from` must name the preceding version: set `version = 2` on this type, or name the type that has it\nsee:  akt::docs::errors#akt0093"
        );
        if __input.version()? < 3 {
            let __before = <TransferV2 as ::akt::__private::Schema>::take(__input)?;
            return ::core::result::Result::Ok(::core::convert::From::from(__before));
        }
        let mut __parts = __input.structure(3)?;
        ::core::result::Result::Ok(Self {
            from: __parts
                .part(
                    "from",
                    ::core::option::Option::None,
                    ::akt::__private::part_by::<
                        ::akt::__private::Directly<{ __TransferTravels }>,
                        u64,
                    >(),
                )?,
            amount: __parts
                .part(
                    "amount|sum|value",
                    ::core::option::Option::None,
                    ::akt::__private::part_by::<
                        ::akt::__private::Directly<{ __TransferTravels }>,
                        u64,
                    >(),
                )?,
            by: __parts
                .part(
                    "by",
                    ::core::option::Option::Some(|| -> String {
                        ::akt::__private::text("web")
                    }),
                    ::akt::__private::part_by::<
                        ::akt::__private::Directly<{ __TransferTravels }>,
                        String,
                    >(),
                )?,
            at: __parts
                .part(
                    "at",
                    ::core::option::Option::Some(
                        ::akt::__private::std::default::Default::default,
                    ),
                    ::akt::__private::part_by::<
                        <Option<
                            SystemTime,
                        > as ::akt::__private::StandIn<
                            (
                                ::akt::__private::Leaf<
                                    { ::akt::__private::is_foreign!(SystemTime) },
                                >,
                            ),
                            { ::akt::__private::is_foreign!(SystemTime) },
                        >>::Writer<::akt::__private::Directly<{ __TransferTravels }>>,
                        _,
                    >(),
                )?,
        })
    }
}
#[automatically_derived]
impl ::akt::__private::Message for Transfer {
    const NAME: &'static ::core::primitive::str = "bank.Transfer";
}
const __KindTravels: ::core::primitive::bool = {
    struct __Plain(
        ::akt::__private::RequiresSchema<bool>,
        ::akt::__private::RequiresSchema<u8>,
    );
    use ::akt::__private::NotTravelling as _;
    let __all = true;
    let __all = __all && ::akt::__private::TravelProbe::<bool>::TRAVELS;
    let __all = __all && ::akt::__private::TravelProbe::<u8>::TRAVELS;
    __all
};
#[derive(Default)]
pub enum Kind {
    #[default]
    Paper,
    Food { cold: bool, lasts: u8 },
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
        archived = __ArchivedKind,
        resolver = __KindResolver,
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
    pub enum Kind {
        Paper,
        Food {
            #[rkyv(omit_bounds)]
            #[rkyv(with = ::akt::__private::Directly<{__KindTravels}>)]
            cold: bool,
            #[rkyv(omit_bounds)]
            #[rkyv(with = ::akt::__private::Directly<{__KindTravels}>)]
            lasts: u8,
        },
    }
    #[automatically_derived]
    impl ::core::cmp::PartialEq for __ArchivedKind
    where
        for<'__r> Kind: ::akt::__private::ArchivedEq<'__r, Self>,
    {
        #[inline]
        fn eq(&self, other: &Self) -> ::core::primitive::bool {
            <Kind as ::akt::__private::ArchivedEq<'_, Self>>::same(self, other)
        }
    }
    #[automatically_derived]
    impl ::core::cmp::Eq for __ArchivedKind
    where
        for<'__r> Kind: ::akt::__private::ArchivedEq<'__r, Self>,
    {}
    #[automatically_derived]
    impl ::core::hash::Hash for __ArchivedKind
    where
        for<'__r> Kind: ::akt::__private::ArchivedHash<'__r, Self>,
    {
        #[inline]
        fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
            <Kind as ::akt::__private::ArchivedHash<'_, Self>>::feed(self, state);
        }
    }
    #[automatically_derived]
    impl ::core::cmp::PartialOrd for __ArchivedKind
    where
        for<'__r> Kind: ::akt::__private::ArchivedOrd<'__r, Self>,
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
    impl ::core::cmp::Ord for __ArchivedKind
    where
        for<'__r> Kind: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn cmp(&self, other: &Self) -> ::core::cmp::Ordering {
            <Kind as ::akt::__private::ArchivedOrd<'_, Self>>::order(self, other)
        }
    }
};
const _: () = {
    use ::akt::__private::for_derives as serde;
    #[serde]
    const _: () = {
        ::core::compile_error! {
            "serde would not read the former names in `Kind`\n\nhelp: move `#[message]` above the derives\nsee:  akt::docs::errors#akt0095"
        }
    };
};
#[automatically_derived]
impl ::akt::__private::Schema for Kind {
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .enumeration(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Kind"),
                |__variants| {
                    __variants.variant("Paper", |_| {});
                    __variants
                        .variant(
                            "Food",
                            |__fields| {
                                __fields
                                    .field(
                                        "cold",
                                        ::akt::__private::part_by::<
                                            ::akt::__private::Directly<{ __KindTravels }>,
                                            bool,
                                        >(),
                                    );
                                __fields
                                    .field(
                                        "lasts",
                                        ::akt::__private::part_by::<
                                            ::akt::__private::Directly<{ __KindTravels }>,
                                            u8,
                                        >(),
                                    );
                            },
                        );
                },
            );
        __schema.annotate_names("", "Paper|Book");
        __schema.annotate("Food", "cold", "", true);
        __schema.annotate_names("Food", "lasts|days");
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        match self {
            Self::Paper {} => __out.variant(1, "Paper|Book", |__parts| {}),
            Self::Food { cold: __part0, lasts: __part1 } => {
                __out
                    .variant(
                        1,
                        "Food",
                        |__parts| {
                            __parts
                                .field(
                                    "cold",
                                    __part0,
                                    ::core::option::Option::Some(|| -> bool { true }),
                                    ::akt::__private::part_by::<
                                        ::akt::__private::Directly<{ __KindTravels }>,
                                        bool,
                                    >(),
                                );
                            __parts
                                .field(
                                    "lasts|days",
                                    __part1,
                                    ::core::option::Option::None,
                                    ::akt::__private::part_by::<
                                        ::akt::__private::Directly<{ __KindTravels }>,
                                        u8,
                                    >(),
                                );
                        },
                    )
            }
        }
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        let (__variant, mut __parts) = __input.variant(1, &["Paper|Book", "Food"])?;
        match __variant {
            "Paper|Book" => ::core::result::Result::Ok(Self::Paper {}),
            "Food" => {
                ::core::result::Result::Ok(Self::Food {
                    cold: __parts
                        .part(
                            "cold",
                            ::core::option::Option::Some(|| -> bool { true }),
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __KindTravels }>,
                                bool,
                            >(),
                        )?,
                    lasts: __parts
                        .part(
                            "lasts|days",
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __KindTravels }>,
                                u8,
                            >(),
                        )?,
                })
            }
            __other => {
                ::core::result::Result::Err(
                    ::akt::__private::NamedError::unknown_variant(__other),
                )
            }
        }
    }
}
