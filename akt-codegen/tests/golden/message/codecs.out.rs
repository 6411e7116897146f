#[derive(Serialize, Deserialize)]
pub struct Note {
    size: usize,
}
#[automatically_derived]
impl ::akt::__private::Coded for Note {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Note"
    );
    type Codec = ::akt::__private::Probed<
        ::akt::__private::Json,
        { ::akt::__private::compared_by!(Note) },
        true,
    >;
}
#[automatically_derived]
impl ::akt::__private::rkyv::Archive for Note {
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
> ::akt::__private::rkyv::Serialize<__S> for Note {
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
impl ::akt::__private::Schema for Note {
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        ::akt::__private::describe_coded::<Self>(__schema);
        __schema
            .annotate_coded_part(
                ::akt::__private::describe_if_wire!(
                    < usize as ::akt::__private::StandIn < ::akt::__private::Leaf < {
                    ::akt::__private::is_foreign!(usize) } >, {
                    ::akt::__private::is_foreign!(usize) } > > ::Sent
                ),
            );
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        ::akt::__private::put_coded(self, __out);
        match self {
            Self { size: __part0, .. } => {
                __out
                    .check_field(
                        "size",
                        __part0,
                        ::akt::__private::check_probe!(PARTS, usize),
                    );
            }
        }
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        ::akt::__private::take_coded(__input)
    }
}
#[automatically_derived]
impl ::akt::__private::Message for Note {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Note"
    );
}
pub enum Shape<T: Message> {
    Round(T),
}
#[automatically_derived]
impl<T: Message + ::core::marker::Send + 'static> ::akt::__private::Coded for Shape<T>
where
    codecs::Protobuf: ::akt::__private::MessageCodec<Shape<T>>,
{
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Shape"
    );
    type Codec = codecs::Protobuf;
}
#[automatically_derived]
impl<T: Message + ::core::marker::Send + 'static> ::akt::__private::rkyv::Archive
for Shape<T> {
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
    T: Message + ::core::marker::Send + 'static,
    __S: ::akt::__private::rkyv::rancor::Fallible<
            Error: ::akt::__private::rkyv::rancor::Source,
        > + ::akt::__private::rkyv::ser::Writer + ::akt::__private::rkyv::ser::Allocator
        + ?::core::marker::Sized,
> ::akt::__private::rkyv::Serialize<__S> for Shape<T>
where
    codecs::Protobuf: ::akt::__private::MessageCodec<Shape<T>>,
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
impl<T: Message + ::core::marker::Send + 'static> ::akt::__private::Schema for Shape<T>
where
    codecs::Protobuf: ::akt::__private::MessageCodec<Shape<T>>,
{
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        ::akt::__private::describe_coded::<Self>(__schema);
        __schema.annotate_coded_part(::akt::__private::describe_if_wire!(T));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        ::akt::__private::put_coded(self, __out);
        match self {
            Self::Round { 0: __part0, .. } => {
                __out
                    .check_field("0", __part0, ::akt::__private::check_probe!(PARTS, T));
            }
        }
    }
    fn take(
        __input: &mut ::akt::__private::NamedReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::NamedError> {
        ::akt::__private::take_coded(__input)
    }
}
const _: () = {
    struct __Inner<T: ::core::marker::Send + 'static>(
        ::akt::__private::RequiresSchema<u32>,
        ::akt::__private::RequiresSchema<
            <T as ::akt::__private::ViaCodec<
                ::akt::__private::Probed<
                    ::akt::__private::Json,
                    { ::akt::__private::BY_NOTHING },
                    false,
                >,
            >>::Sent,
        >,
    )
    where
        ::akt::__private::Json: ::akt::__private::MessageCodec<T>;
};
pub struct Stamped<T> {
    id: u32,
    value: T,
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
        archived = __ArchivedStamped,
        resolver = __StampedResolver,
        attr(doc(hidden)),
        serialize_bounds(
            __S:::akt::__private::rkyv::ser::Writer+::akt::__private::rkyv::ser::Allocator,
            __S::Error:::akt::__private::rkyv::rancor::Source,
            ::akt::__private::Json:::akt::__private::MessageCodec<T>,
        ),
        deserialize_bounds(
            __D::Error:::akt::__private::rkyv::rancor::Source,
            ::akt::__private::Json:::akt::__private::MessageCodec<T>
        ),
        bytecheck(
            bounds(
                __C:::akt::__private::rkyv::validation::ArchiveContext,
                __C::Error:::akt::__private::rkyv::rancor::Source,
            )
        )
    )]
    #[::akt::__private::for_derives]
    pub struct Stamped<T> {
        #[rkyv(omit_bounds)]
        id: u32,
        #[rkyv(omit_bounds)]
        #[rkyv(
            with = <T
            as::akt::__private::ViaCodec<::akt::__private::Probed<::akt::__private::Json,
            {::akt::__private::BY_NOTHING},
            false>>>::Writer<::akt::__private::Directly<true>>
        )]
        value: T,
    }
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::core::cmp::PartialEq
    for __ArchivedStamped<T>
    where
        ::akt::__private::Json: ::akt::__private::MessageCodec<T>,
        for<'__r> Stamped<T>: ::akt::__private::ArchivedEq<'__r, Self>,
    {
        #[inline]
        fn eq(&self, other: &Self) -> ::core::primitive::bool {
            <Stamped<T> as ::akt::__private::ArchivedEq<'_, Self>>::same(self, other)
        }
    }
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::core::cmp::Eq for __ArchivedStamped<T>
    where
        ::akt::__private::Json: ::akt::__private::MessageCodec<T>,
        for<'__r> Stamped<T>: ::akt::__private::ArchivedEq<'__r, Self>,
    {}
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::core::hash::Hash for __ArchivedStamped<T>
    where
        ::akt::__private::Json: ::akt::__private::MessageCodec<T>,
        for<'__r> Stamped<T>: ::akt::__private::ArchivedHash<'__r, Self>,
    {
        #[inline]
        fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
            <Stamped<T> as ::akt::__private::ArchivedHash<'_, Self>>::feed(self, state);
        }
    }
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::core::cmp::PartialOrd
    for __ArchivedStamped<T>
    where
        ::akt::__private::Json: ::akt::__private::MessageCodec<T>,
        for<'__r> Stamped<T>: ::akt::__private::ArchivedOrd<'__r, Self>,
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
    impl<T: ::core::marker::Send + 'static> ::core::cmp::Ord for __ArchivedStamped<T>
    where
        ::akt::__private::Json: ::akt::__private::MessageCodec<T>,
        for<'__r> Stamped<T>: ::akt::__private::ArchivedOrd<'__r, Self>,
    {
        #[inline]
        fn cmp(&self, other: &Self) -> ::core::cmp::Ordering {
            <Stamped<T> as ::akt::__private::ArchivedOrd<'_, Self>>::order(self, other)
        }
    }
};
#[automatically_derived]
impl<T: ::core::marker::Send + 'static> ::akt::__private::Schema for Stamped<T>
where
    ::akt::__private::Json: ::akt::__private::MessageCodec<T>,
{
    fn describe(__schema: &mut ::akt::__private::SchemaWriter) {
        __schema
            .structure(
                ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Stamped"),
                |__fields| {
                    __fields.field("id", ::akt::__private::part_of::<u32>());
                    __fields
                        .field(
                            "value",
                            ::akt::__private::part_of::<
                                <T as ::akt::__private::ViaCodec<
                                    ::akt::__private::Probed<
                                        ::akt::__private::Json,
                                        { ::akt::__private::BY_NOTHING },
                                        false,
                                    >,
                                >>::Sent,
                            >(),
                        );
                },
            );
        __schema.annotate_serde_code(::akt::__private::serde_code!(Self));
    }
    fn put(&self, __out: &mut ::akt::__private::NamedWriter<'_>) {
        let Self { id: __part0, value: __part1 } = self;
        __out
            .structure(
                1,
                |__parts| {
                    __parts
                        .field(
                            "id",
                            __part0,
                            ::core::option::Option::None,
                            ::akt::__private::part_of::<u32>(),
                        );
                    __parts
                        .field(
                            "value",
                            __part1,
                            ::core::option::Option::None,
                            ::akt::__private::part_by::<
                                <T as ::akt::__private::ViaCodec<
                                    ::akt::__private::Probed<
                                        ::akt::__private::Json,
                                        { ::akt::__private::BY_NOTHING },
                                        false,
                                    >,
                                >>::Writer<::akt::__private::Directly<true>>,
                                _,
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
            id: __parts
                .part(
                    "id",
                    ::core::option::Option::None,
                    ::akt::__private::part_of::<u32>(),
                )?,
            value: __parts
                .part(
                    "value",
                    ::core::option::Option::None,
                    ::akt::__private::part_by::<
                        <T as ::akt::__private::ViaCodec<
                            ::akt::__private::Probed<
                                ::akt::__private::Json,
                                { ::akt::__private::BY_NOTHING },
                                false,
                            >,
                        >>::Writer<::akt::__private::Directly<true>>,
                        _,
                    >(),
                )?,
        })
    }
}
#[automatically_derived]
impl<T: ::core::marker::Send + 'static> ::akt::__private::Message for Stamped<T> {
    const NAME: &'static ::core::primitive::str = ::core::concat!(
        ::core::env!("CARGO_PKG_NAME"), ".", "Stamped"
    );
}
