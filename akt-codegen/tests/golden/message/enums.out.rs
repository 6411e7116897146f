const __ShapeTravels: ::core::primitive::bool = {
    struct __Plain(
        ::akt::__private::RequiresSchema<u32>,
        #[cfg(feature = "squares")]
        ::akt::__private::RequiresSchema<u32>,
    );
    use ::akt::__private::NotTravelling as _;
    let __all = true;
    let __all = __all && ::akt::__private::TravelProbe::<u32>::TRAVELS;
    #[cfg(feature = "squares")]
    let __all = __all && ::akt::__private::TravelProbe::<u32>::TRAVELS;
    __all
};
pub enum Shape {
    Point,
    Circle(u32),
    #[cfg(feature = "squares")]
    Square { side: u32 },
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
        archived = __ArchivedShape,
        resolver = __ShapeResolver,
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
    pub enum Shape {
        Point,
        Circle(
            #[rkyv(omit_bounds)]
            #[rkyv(with = ::akt::__private::Directly<{__ShapeTravels}>)]
            u32,
        ),
        #[cfg(feature = "squares")]
        Square {
            #[rkyv(omit_bounds)]
            #[rkyv(with = ::akt::__private::Directly<{__ShapeTravels}>)]
            side: u32,
        },
    }
    #[automatically_derived]
    impl ::core::cmp::PartialEq for __ArchivedShape
    where
        for<'__r> Shape: ::akt::__private::ArchivedEq<'__r, Self>,
    {
        #[inline]
        fn eq(&self, other: &Self) -> ::core::primitive::bool {
            <Shape as ::akt::__private::ArchivedEq<'_, Self>>::same(self, other)
        }
    }
    #[automatically_derived]
    impl ::core::cmp::Eq for __ArchivedShape
    where
        for<'__r> Shape: ::akt::__private::ArchivedEq<'__r, Self>,
    {}
    #[automatically_derived]
    impl ::core::hash::Hash for __ArchivedShape
    where
        for<'__r> Shape: ::akt::__private::ArchivedHash<'__r, Self>,
    {
        #[inline]
        fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
            <Shape as ::akt::__private::ArchivedHash<'_, Self>>::feed(self, state);
        }
    }
    #[automatically_derived]
    impl ::core::cmp::PartialOrd for __ArchivedShape
    where
        for<'__r> Shape: ::akt::__private::ArchivedOrd<'__r, Self>,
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
    impl ::core::cmp::Ord for __ArchivedShape
    where
        for<'__r> Shape: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn cmp(&self, other: &Self) -> ::core::cmp::Ordering {
            <Shape as ::akt::__private::ArchivedOrd<'_, Self>>::order(self, other)
        }
    }
};
#[automatically_derived]
impl ::akt::__private::Schema for Shape {
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .enumeration(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Shape"),
                |__variants| {
                    __variants.variant("Point", |_| {});
                    __variants
                        .variant(
                            "Circle",
                            |__fields| {
                                __fields
                                    .field(
                                        "0",
                                        ::akt::__private::part_by::<
                                            ::akt::__private::Directly<{ __ShapeTravels }>,
                                            u32,
                                        >(),
                                    );
                            },
                        );
                    #[cfg(feature = "squares")]
                    __variants
                        .variant(
                            "Square",
                            |__fields| {
                                __fields
                                    .field(
                                        "side",
                                        ::akt::__private::part_by::<
                                            ::akt::__private::Directly<{ __ShapeTravels }>,
                                            u32,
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
            Self::Point {} => __out.variant(1, "Point", |__parts| {}),
            Self::Circle { 0: __part0 } => {
                __out
                    .variant(
                        1,
                        "Circle",
                        |__parts| {
                            __parts
                                .field(
                                    "0",
                                    __part0,
                                    ::core::option::Option::None,
                                    ::akt::__private::part_by::<
                                        ::akt::__private::Directly<{ __ShapeTravels }>,
                                        u32,
                                    >(),
                                );
                        },
                    )
            }
            #[cfg(feature = "squares")]
            Self::Square { side: __part0 } => {
                __out
                    .variant(
                        1,
                        "Square",
                        |__parts| {
                            __parts
                                .field(
                                    "side",
                                    __part0,
                                    ::core::option::Option::None,
                                    ::akt::__private::part_by::<
                                        ::akt::__private::Directly<{ __ShapeTravels }>,
                                        u32,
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
        let (__variant, mut __parts) = __input
            .variant(1, &["Point", "Circle", #[cfg(feature = "squares")] "Square"])?;
        match __variant {
            "Point" => ::core::result::Result::Ok(Self::Point {}),
            "Circle" => {
                ::core::result::Result::Ok(Self::Circle {
                    0: __parts
                        .part(
                            "0",
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __ShapeTravels }>,
                                u32,
                            >(),
                        )?,
                })
            }
            #[cfg(feature = "squares")]
            "Square" => {
                ::core::result::Result::Ok(Self::Square {
                    side: __parts
                        .part(
                            "side",
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __ShapeTravels }>,
                                u32,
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
impl ::akt::__private::Message for Shape {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Shape"
    );
}
#[cfg(unix)]
const __PlaceTravels: ::core::primitive::bool = {
    struct __Plain(::akt::__private::RequiresSchema<String>);
    struct __Inner(
        #[cfg(feature = "machines")]
        ::akt::__private::RequiresSchema<
            <SystemTime as ::akt::__private::StandIn<
                ::akt::__private::Leaf<{ ::akt::__private::is_foreign!(SystemTime) }>,
                { ::akt::__private::is_foreign!(SystemTime) },
            >>::Sent,
        >,
    );
    use ::akt::__private::NotTravelling as _;
    let __all = true;
    let __all = __all && ::akt::__private::TravelProbe::<String>::TRAVELS;
    #[cfg(feature = "machines")]
    let __all = __all
        && ::akt::__private::TravelProbe::<
            <SystemTime as ::akt::__private::StandIn<
                ::akt::__private::Leaf<{ ::akt::__private::is_foreign!(SystemTime) }>,
                { ::akt::__private::is_foreign!(SystemTime) },
            >>::Sent,
        >::TRAVELS;
    __all
};
/// Its resolver has fields without words.
#[derive(Debug, Clone, PartialEq)]
#[serde(untagged)]
#[cfg(unix)]
pub enum Place {
    /// At a counter.
    Counter {
        /// In this town.
        #[serde(default)]
        town: String,
    },
    #[cfg(feature = "machines")]
    Machine(SystemTime),
}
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
        archived = __ArchivedPlace,
        resolver = __PlaceResolver,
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
    #[cfg(unix)]
    pub enum Place {
        Counter {
            #[rkyv(attr(allow(dead_code)))]
            #[rkyv(omit_bounds)]
            #[rkyv(with = ::akt::__private::Directly<{__PlaceTravels}>)]
            town: String,
        },
        #[cfg(feature = "machines")]
        Machine(
            #[rkyv(omit_bounds)]
            #[rkyv(
                with = <SystemTime
                as::akt::__private::StandIn<::akt::__private::Leaf<{::akt::__private::is_foreign!(
                    SystemTime
                )}>,
                {::akt::__private::is_foreign!(
                    SystemTime
                )}>>::Writer<::akt::__private::Directly<{__PlaceTravels}>>
            )]
            SystemTime,
        ),
    }
};
#[cfg(unix)]
#[automatically_derived]
impl ::akt::__private::Schema for Place {
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .enumeration(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Place"),
                |__variants| {
                    __variants
                        .variant(
                            "Counter",
                            |__fields| {
                                __fields
                                    .field(
                                        "town",
                                        ::akt::__private::part_by::<
                                            ::akt::__private::Directly<{ __PlaceTravels }>,
                                            String,
                                        >(),
                                    );
                            },
                        );
                    #[cfg(feature = "machines")]
                    __variants
                        .variant(
                            "Machine",
                            |__fields| {
                                __fields
                                    .field(
                                        "0",
                                        ::akt::__private::part_by::<
                                            ::akt::__private::Directly<{ __PlaceTravels }>,
                                            <SystemTime as ::akt::__private::StandIn<
                                                ::akt::__private::Leaf<
                                                    { ::akt::__private::is_foreign!(SystemTime) },
                                                >,
                                                { ::akt::__private::is_foreign!(SystemTime) },
                                            >>::Sent,
                                        >(),
                                    );
                            },
                        );
                },
            );
        __schema.annotate("", "", "Its resolver has fields without words.", false);
        __schema.annotate("Counter", "", "At a counter.", false);
        __schema.annotate("Counter", "town", "In this town.", false);
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
        __schema.annotate_serde("", "", "untagged", "");
        __schema.annotate_serde("Counter", "town", "default", "");
        __schema.annotate_serde("", "", "akt.derive.serialize", "presumed");
        __schema.annotate_serde("", "", "akt.derive.deserialize", "presumed");
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        match self {
            Self::Counter { town: __part0 } => {
                __out
                    .variant(
                        1,
                        "Counter",
                        |__parts| {
                            __parts
                                .field(
                                    "town",
                                    __part0,
                                    ::core::option::Option::None,
                                    ::akt::__private::part_by::<
                                        ::akt::__private::Directly<{ __PlaceTravels }>,
                                        String,
                                    >(),
                                );
                        },
                    )
            }
            #[cfg(feature = "machines")]
            Self::Machine { 0: __part0 } => {
                __out
                    .variant(
                        1,
                        "Machine",
                        |__parts| {
                            __parts
                                .field(
                                    "0",
                                    __part0,
                                    ::core::option::Option::None,
                                    ::akt::__private::part_by::<
                                        <SystemTime as ::akt::__private::StandIn<
                                            ::akt::__private::Leaf<
                                                { ::akt::__private::is_foreign!(SystemTime) },
                                            >,
                                            { ::akt::__private::is_foreign!(SystemTime) },
                                        >>::Writer<::akt::__private::Directly<{ __PlaceTravels }>>,
                                        _,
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
        let (__variant, mut __parts) = __input
            .variant(1, &["Counter", #[cfg(feature = "machines")] "Machine"])?;
        match __variant {
            "Counter" => {
                ::core::result::Result::Ok(Self::Counter {
                    town: __parts
                        .part(
                            "town",
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                ::akt::__private::Directly<{ __PlaceTravels }>,
                                String,
                            >(),
                        )?,
                })
            }
            #[cfg(feature = "machines")]
            "Machine" => {
                ::core::result::Result::Ok(Self::Machine {
                    0: __parts
                        .part(
                            "0",
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                <SystemTime as ::akt::__private::StandIn<
                                    ::akt::__private::Leaf<
                                        { ::akt::__private::is_foreign!(SystemTime) },
                                    >,
                                    { ::akt::__private::is_foreign!(SystemTime) },
                                >>::Writer<::akt::__private::Directly<{ __PlaceTravels }>>,
                                _,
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
#[cfg(unix)]
#[automatically_derived]
impl ::akt::__private::Message for Place {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Place"
    );
}
/// Between nodes a variant has its place, and no number.
pub enum Status {
    Found = 200,
    Lost = 404,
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
        archived = __ArchivedStatus,
        resolver = __StatusResolver,
        attr(doc(hidden))
    )]
    #[::akt::__private::for_derives]
    pub enum Status {
        Found,
        Lost,
    }
    #[automatically_derived]
    impl ::core::cmp::PartialEq for __ArchivedStatus
    where
        for<'__r> Status: ::akt::__private::ArchivedEq<'__r, Self>,
    {
        #[inline]
        fn eq(&self, other: &Self) -> ::core::primitive::bool {
            <Status as ::akt::__private::ArchivedEq<'_, Self>>::same(self, other)
        }
    }
    #[automatically_derived]
    impl ::core::cmp::Eq for __ArchivedStatus
    where
        for<'__r> Status: ::akt::__private::ArchivedEq<'__r, Self>,
    {}
    #[automatically_derived]
    impl ::core::hash::Hash for __ArchivedStatus
    where
        for<'__r> Status: ::akt::__private::ArchivedHash<'__r, Self>,
    {
        #[inline]
        fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
            <Status as ::akt::__private::ArchivedHash<'_, Self>>::feed(self, state);
        }
    }
    #[automatically_derived]
    impl ::core::cmp::PartialOrd for __ArchivedStatus
    where
        for<'__r> Status: ::akt::__private::ArchivedOrd<'__r, Self>,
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
    impl ::core::cmp::Ord for __ArchivedStatus
    where
        for<'__r> Status: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn cmp(&self, other: &Self) -> ::core::cmp::Ordering {
            <Status as ::akt::__private::ArchivedOrd<'_, Self>>::order(self, other)
        }
    }
};
#[automatically_derived]
impl ::akt::__private::Schema for Status {
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .enumeration(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Status"),
                |__variants| {
                    __variants.variant("Found", |_| {});
                    __variants.variant("Lost", |_| {});
                },
            );
        __schema
            .annotate(
                "",
                "",
                "Between nodes a variant has its place, and no number.",
                false,
            );
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        match self {
            Self::Found {} => __out.variant(1, "Found", |__parts| {}),
            Self::Lost {} => __out.variant(1, "Lost", |__parts| {}),
        }
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        let (__variant, mut __parts) = __input.variant(1, &["Found", "Lost"])?;
        match __variant {
            "Found" => ::core::result::Result::Ok(Self::Found {}),
            "Lost" => ::core::result::Result::Ok(Self::Lost {}),
            __other => {
                ::core::result::Result::Err(
                    ::akt::__private::NamedError::unknown_variant(__other),
                )
            }
        }
    }
}
#[automatically_derived]
impl ::akt::__private::Message for Status {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Status"
    );
}
/// Its user wants to see what rkyv makes, and says how.
#[cfg_attr(unix, derive(Debug))]
pub enum Turn {
    Left,
    Right,
}
#[derive(::akt::__private::rkyv::Archive)]
#[rkyv(crate = ::akt::__private::rkyv, resolver = __TurnResolver, attr(doc(hidden)))]
#[::akt::__private::for_derives]
#[rkyv(archived = ArchivedTurn, derive(Debug))]
#[cfg_attr(unix, rkyv(attr(must_use)))]
pub enum Turn {
    Left,
    Right,
}
const _: () = {
    use ::core::marker::Sized;
    #[derive(::akt::__private::rkyv::Serialize, ::akt::__private::rkyv::Deserialize)]
    #[rkyv(crate = ::akt::__private::rkyv, resolver = __TurnResolver, attr(doc(hidden)))]
    #[::akt::__private::for_derives]
    #[rkyv(archived = ArchivedTurn, derive(Debug))]
    #[cfg_attr(unix, rkyv(attr(must_use)))]
    pub enum Turn {
        Left,
        Right,
    }
};
#[automatically_derived]
impl ::akt::__private::Schema for Turn {
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .enumeration(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Turn"),
                |__variants| {
                    __variants.variant("Left", |_| {});
                    __variants.variant("Right", |_| {});
                },
            );
        __schema
            .annotate(
                "",
                "",
                "Its user wants to see what rkyv makes, and says how.",
                false,
            );
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        match self {
            Self::Left {} => __out.variant(1, "Left", |__parts| {}),
            Self::Right {} => __out.variant(1, "Right", |__parts| {}),
        }
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        let (__variant, mut __parts) = __input.variant(1, &["Left", "Right"])?;
        match __variant {
            "Left" => ::core::result::Result::Ok(Self::Left {}),
            "Right" => ::core::result::Result::Ok(Self::Right {}),
            __other => {
                ::core::result::Result::Err(
                    ::akt::__private::NamedError::unknown_variant(__other),
                )
            }
        }
    }
}
#[automatically_derived]
impl ::akt::__private::Message for Turn {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Turn"
    );
}
