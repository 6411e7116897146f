const __ExprTravels: ::core::primitive::bool = {
    struct __Plain(::akt::__private::RequiresSchema<i64>);
    struct __Inner(
        ::akt::__private::RequiresSchema<Box<Expr>>,
        ::akt::__private::RequiresSchema<Box<Expr>>,
    );
    use ::akt::__private::NotTravelling as _;
    let __all = true;
    let __all = __all && ::akt::__private::TravelProbe::<i64>::TRAVELS;
    let __all = __all && ::akt::__private::TravelProbe::<Box<Expr>>::TRAVELS;
    let __all = __all && ::akt::__private::TravelProbe::<Box<Expr>>::TRAVELS;
    __all
};
pub enum Expr {
    Number(i64),
    Sum(Box<Expr>, Box<Self>),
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
        archived = __ArchivedExpr,
        resolver = __ExprResolver,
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
    pub enum Expr {
        Number(
            #[rkyv(omit_bounds)]
            #[rkyv(with = ::akt::__private::Directly<{__ExprTravels}>)]
            i64,
        ),
        Sum(
            #[rkyv(omit_bounds)]
            #[rkyv(with = ::akt::__private::Directly<{__ExprTravels}>)]
            Box<Expr>,
            #[rkyv(omit_bounds)]
            #[rkyv(with = ::akt::__private::Directly<{__ExprTravels}>)]
            Box<Self>,
        ),
    }
    #[automatically_derived]
    impl ::core::cmp::PartialEq for __ArchivedExpr
    where
        for<'__r> Expr: ::akt::__private::ArchivedEq<'__r, Self>,
    {
        #[inline]
        fn eq(&self, other: &Self) -> ::core::primitive::bool {
            <Expr as ::akt::__private::ArchivedEq<'_, Self>>::same(self, other)
        }
    }
    #[automatically_derived]
    impl ::core::cmp::Eq for __ArchivedExpr
    where
        for<'__r> Expr: ::akt::__private::ArchivedEq<'__r, Self>,
    {}
    #[automatically_derived]
    impl ::core::hash::Hash for __ArchivedExpr
    where
        for<'__r> Expr: ::akt::__private::ArchivedHash<'__r, Self>,
    {
        #[inline]
        fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
            <Expr as ::akt::__private::ArchivedHash<'_, Self>>::feed(self, state);
        }
    }
    #[automatically_derived]
    impl ::core::cmp::PartialOrd for __ArchivedExpr
    where
        for<'__r> Expr: ::akt::__private::ArchivedOrd<'__r, Self>,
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
    impl ::core::cmp::Ord for __ArchivedExpr
    where
        for<'__r> Expr: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn cmp(&self, other: &Self) -> ::core::cmp::Ordering {
            <Expr as ::akt::__private::ArchivedOrd<'_, Self>>::order(self, other)
        }
    }
};
#[automatically_derived]
impl ::akt::__private::Schema for Expr {
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .enumeration(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Expr"),
                |__variants| {
                    __variants
                        .variant(
                            "Number",
                            |__fields| {
                                __fields
                                    .field(
                                        "0",
                                        ::akt::__private::part_by::<
                                            ::akt::__private::Directly<{ __ExprTravels }>,
                                            i64,
                                        >(),
                                    );
                            },
                        );
                    __variants
                        .variant(
                            "Sum",
                            |__fields| {
                                __fields
                                    .field(
                                        "0",
                                        ::akt::__private::part_by::<
                                            ::akt::__private::Directly<{ __ExprTravels }>,
                                            Box<Expr>,
                                        >(),
                                    );
                                __fields
                                    .field(
                                        "1",
                                        ::akt::__private::part_by::<
                                            ::akt::__private::Directly<{ __ExprTravels }>,
                                            Box<Expr>,
                                        >(),
                                    );
                            },
                        );
                },
            );
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        match self {
            Self::Number { 0: __part0 } => {
                __out
                    .variant(
                        1,
                        "Number",
                        |__parts| {
                            __parts
                                .field(
                                    "0",
                                    __part0,
                                    ::core::option::Option::None,
                                    ::akt::__private::part_by::<
                                        ::akt::__private::Directly<{ __ExprTravels }>,
                                        i64,
                                    >(),
                                );
                        },
                    )
            }
            Self::Sum { 0: __part0, 1: __part1 } => {
                __out
                    .variant(
                        1,
                        "Sum",
                        |__parts| {
                            __parts
                                .field(
                                    "0",
                                    __part0,
                                    ::core::option::Option::None,
                                    ::akt::__private::part_by::<
                                        ::akt::__private::Directly<{ __ExprTravels }>,
                                        Box<Expr>,
                                    >(),
                                );
                            __parts
                                .field(
                                    "1",
                                    __part1,
                                    ::core::option::Option::None,
                                    ::akt::__private::part_by::<
                                        ::akt::__private::Directly<{ __ExprTravels }>,
                                        Box<Expr>,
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
        let (__variant, mut __parts) = __input.variant(1, &["Number", "Sum"])?;
        match __variant {
            "Number" => {
                ::core::result::Result::Ok(Self::Number {
                    0: __parts
                        .part(
                            "0",
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __ExprTravels }>,
                                i64,
                            >(),
                        )?,
                })
            }
            "Sum" => {
                ::core::result::Result::Ok(Self::Sum {
                    0: __parts
                        .part(
                            "0",
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __ExprTravels }>,
                                Box<Expr>,
                            >(),
                        )?,
                    1: __parts
                        .part(
                            "1",
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __ExprTravels }>,
                                Box<Expr>,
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
#[automatically_derived]
impl ::akt::__private::Message for Expr {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Expr"
    );
}
