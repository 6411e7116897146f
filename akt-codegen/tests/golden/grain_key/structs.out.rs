#[derive(Debug, Clone, PartialEq, Eq, Hash, GrainKey)]
pub struct AccountId(u64);
#[automatically_derived]
impl ::akt::__private::GrainKey for AccountId {
    const IS_COMPOUND: ::core::primitive::bool = <u64 as ::akt::__private::GrainKey>::IS_COMPOUND;
    fn encode_key(&self, __out: &mut ::akt::__private::KeyWriter) {
        <u64 as ::akt::__private::GrainKey>::encode_key(&self.0, __out);
    }
    fn decode_key(
        __input: &mut ::akt::__private::KeyReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::KeyError> {
        ::core::result::Result::Ok(Self {
            0: <u64 as ::akt::__private::GrainKey>::decode_key(__input)?,
        })
    }
    fn describe_key(__shape: &mut ::akt::__private::KeyShape) {
        __shape.name("AccountId");
        <u64 as ::akt::__private::GrainKey>::describe_key(__shape);
    }
    fn admit_key(
        &mut self,
    ) -> ::core::result::Result<(), ::akt::__private::std::string::String> {
        match self {
            Self { 0: __key0 } => {
                <u64 as ::akt::__private::GrainKey>::admit_key(__key0)?;
            }
        }
        ::akt::__private::normalize_key(
            self,
            ::akt::__private::check_probe!(READ_KEY, Self),
        )?;
        ::akt::__private::check_probe!(KEY, Self)
            .map_or(::core::result::Result::Ok(()), |__check| __check(self))
    }
    fn fmt_key(
        &self,
        __formatter: &mut ::core::fmt::Formatter<'_>,
    ) -> ::core::fmt::Result {
        <u64 as ::akt::__private::GrainKey>::fmt_key(&self.0, __formatter)
    }
    fn parse_key(__text: &::core::primitive::str) -> ::core::option::Option<Self> {
        ::core::option::Option::Some(Self {
            0: <u64 as ::akt::__private::GrainKey>::parse_key(__text)?,
        })
    }
    fn write_fields(
        &self,
        __fields: &mut ::akt::__private::KeyFieldsWriter<'_, '_>,
    ) -> ::core::fmt::Result {
        <u64 as ::akt::__private::GrainKey>::write_fields(&self.0, __fields)?;
        ::core::result::Result::Ok(())
    }
    fn parse_fields(
        __fields: &mut ::akt::__private::KeyFields<'_>,
    ) -> ::core::option::Option<Self> {
        ::core::option::Option::Some(Self {
            0: <u64 as ::akt::__private::GrainKey>::parse_fields(__fields)?,
        })
    }
}
#[derive(GrainKey)]
#[grain_key(crate = other)]
pub struct SeatId {
    flight: String,
    r#type: u16,
}
#[automatically_derived]
impl other::__private::GrainKey for SeatId {
    const IS_COMPOUND: ::core::primitive::bool = true;
    fn encode_key(&self, __out: &mut other::__private::KeyWriter) {
        <String as other::__private::GrainKey>::encode_key(&self.flight, __out);
        <u16 as other::__private::GrainKey>::encode_key(&self.r#type, __out);
    }
    fn decode_key(
        __input: &mut other::__private::KeyReader<'_>,
    ) -> ::core::result::Result<Self, other::__private::KeyError> {
        ::core::result::Result::Ok(Self {
            flight: <String as other::__private::GrainKey>::decode_key(__input)?,
            r#type: <u16 as other::__private::GrainKey>::decode_key(__input)?,
        })
    }
    fn describe_key(__shape: &mut other::__private::KeyShape) {
        __shape.name("SeatId");
        __shape.name("flight");
        <String as other::__private::GrainKey>::describe_key(__shape);
        __shape.name("r#type");
        <u16 as other::__private::GrainKey>::describe_key(__shape);
    }
    fn admit_key(
        &mut self,
    ) -> ::core::result::Result<(), other::__private::std::string::String> {
        match self {
            Self { flight: __key0, r#type: __key1 } => {
                <String as other::__private::GrainKey>::admit_key(__key0)?;
                <u16 as other::__private::GrainKey>::admit_key(__key1)?;
            }
        }
        other::__private::normalize_key(
            self,
            other::__private::check_probe!(READ_KEY, Self),
        )?;
        other::__private::check_probe!(KEY, Self)
            .map_or(::core::result::Result::Ok(()), |__check| __check(self))
    }
    fn fmt_key(
        &self,
        __formatter: &mut ::core::fmt::Formatter<'_>,
    ) -> ::core::fmt::Result {
        other::__private::GrainKey::write_fields(
            self,
            &mut other::__private::KeyFieldsWriter::new(__formatter),
        )
    }
    fn parse_key(__text: &::core::primitive::str) -> ::core::option::Option<Self> {
        other::__private::KeyFields::parse(__text)
    }
    fn write_fields(
        &self,
        __fields: &mut other::__private::KeyFieldsWriter<'_, '_>,
    ) -> ::core::fmt::Result {
        <String as other::__private::GrainKey>::write_fields(&self.flight, __fields)?;
        <u16 as other::__private::GrainKey>::write_fields(&self.r#type, __fields)?;
        ::core::result::Result::Ok(())
    }
    fn parse_fields(
        __fields: &mut other::__private::KeyFields<'_>,
    ) -> ::core::option::Option<Self> {
        ::core::option::Option::Some(Self {
            flight: <String as other::__private::GrainKey>::parse_fields(__fields)?,
            r#type: <u16 as other::__private::GrainKey>::parse_fields(__fields)?,
        })
    }
}
#[derive(GrainKey)]
pub struct Pair<A, B>(
    A,
    B,
)
where
    A: Clone;
#[automatically_derived]
impl<A, B: ::akt::__private::GrainKey> ::akt::__private::GrainKey for Pair<A, B>
where
    A: Clone + ::akt::__private::GrainKey,
{
    const IS_COMPOUND: ::core::primitive::bool = true;
    fn encode_key(&self, __out: &mut ::akt::__private::KeyWriter) {
        <A as ::akt::__private::GrainKey>::encode_key(&self.0, __out);
        <B as ::akt::__private::GrainKey>::encode_key(&self.1, __out);
    }
    fn decode_key(
        __input: &mut ::akt::__private::KeyReader<'_>,
    ) -> ::core::result::Result<Self, ::akt::__private::KeyError> {
        ::core::result::Result::Ok(Self {
            0: <A as ::akt::__private::GrainKey>::decode_key(__input)?,
            1: <B as ::akt::__private::GrainKey>::decode_key(__input)?,
        })
    }
    fn describe_key(__shape: &mut ::akt::__private::KeyShape) {
        __shape.name("Pair");
        <A as ::akt::__private::GrainKey>::describe_key(__shape);
        <B as ::akt::__private::GrainKey>::describe_key(__shape);
    }
    fn admit_key(
        &mut self,
    ) -> ::core::result::Result<(), ::akt::__private::std::string::String> {
        match self {
            Self { 0: __key0, 1: __key1 } => {
                <A as ::akt::__private::GrainKey>::admit_key(__key0)?;
                <B as ::akt::__private::GrainKey>::admit_key(__key1)?;
            }
        }
        ::akt::__private::normalize_key(
            self,
            ::akt::__private::check_probe!(READ_KEY, Self),
        )?;
        ::akt::__private::check_probe!(KEY, Self)
            .map_or(::core::result::Result::Ok(()), |__check| __check(self))
    }
    fn fmt_key(
        &self,
        __formatter: &mut ::core::fmt::Formatter<'_>,
    ) -> ::core::fmt::Result {
        ::akt::__private::GrainKey::write_fields(
            self,
            &mut ::akt::__private::KeyFieldsWriter::new(__formatter),
        )
    }
    fn parse_key(__text: &::core::primitive::str) -> ::core::option::Option<Self> {
        ::akt::__private::KeyFields::parse(__text)
    }
    fn write_fields(
        &self,
        __fields: &mut ::akt::__private::KeyFieldsWriter<'_, '_>,
    ) -> ::core::fmt::Result {
        <A as ::akt::__private::GrainKey>::write_fields(&self.0, __fields)?;
        <B as ::akt::__private::GrainKey>::write_fields(&self.1, __fields)?;
        ::core::result::Result::Ok(())
    }
    fn parse_fields(
        __fields: &mut ::akt::__private::KeyFields<'_>,
    ) -> ::core::option::Option<Self> {
        ::core::option::Option::Some(Self {
            0: <A as ::akt::__private::GrainKey>::parse_fields(__fields)?,
            1: <B as ::akt::__private::GrainKey>::parse_fields(__fields)?,
        })
    }
}
