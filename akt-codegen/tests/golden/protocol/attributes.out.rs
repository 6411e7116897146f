#[cfg(feature = "bank")]
#[deprecated]
pub(crate) trait r#match {
    #[deprecated = "call `total`"]
    #[must_use]
    fn r#type(&self, r#fn: u8) -> io::Result<u8>;
}
#[cfg(feature = "bank")]
#[allow(deprecated)]
const _: () = {
    #[allow(clippy::too_many_arguments, clippy::type_complexity)]
    fn __types(
        _: facade::__private::Sends<u8>,
        _: facade::__private::Sends<
            <io::Result<u8> as facade::__private::ResultParts>::Ok,
        >,
        _: facade::__private::Sends<
            <io::Result<u8> as facade::__private::ResultParts>::Err,
        >,
    ) {}
};
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[doc(hidden)]
pub(crate) enum __matchProtocol {
    Type {
        r#fn: u8,
        __reply: facade::__private::Reply<
            <io::Result<u8> as facade::__private::ResultParts>::Ok,
            <io::Result<u8> as facade::__private::ResultParts>::Err,
        >,
    },
    __Signal(facade::__private::Signal),
    __Inbound(facade::__private::std::boxed::Box<facade::__private::InboundCall>),
    __Carried(
        facade::__private::std::boxed::Box<
            (Self, facade::__private::std::boxed::Box<facade::__private::MessageContext>),
        >,
    ),
    __Generics(::core::convert::Infallible, ::core::marker::PhantomData<fn() -> ()>),
}
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[automatically_derived]
impl facade::__private::Protocol for __matchProtocol {
    const DECLARED: ::core::primitive::bool = true;
    fn method(&self) -> &'static ::core::primitive::str {
        match self {
            __matchProtocol::Type { .. } => "type",
            __matchProtocol::__Signal(_) => "<signal>",
            __matchProtocol::__Inbound(_) => "<inbound>",
            __matchProtocol::__Carried(__carried) => {
                facade::__private::Protocol::method(&__carried.0)
            }
            __matchProtocol::__Generics(__never, _) => match *__never {}
        }
    }
    fn from_signal(signal: facade::__private::Signal) -> Self {
        __matchProtocol::__Signal(signal)
    }
    fn signal(&self) -> ::core::option::Option<&facade::__private::Signal> {
        match self {
            __matchProtocol::__Signal(signal) => ::core::option::Option::Some(signal),
            _ => ::core::option::Option::None,
        }
    }
    fn from_inbound(
        call: facade::__private::std::boxed::Box<facade::__private::InboundCall>,
    ) -> Self {
        __matchProtocol::__Inbound(call)
    }
    fn into_inbound(
        self,
    ) -> facade::__private::std::result::Result<
        facade::__private::std::boxed::Box<facade::__private::InboundCall>,
        Self,
    > {
        match self {
            __matchProtocol::__Inbound(__call) => {
                facade::__private::std::result::Result::Ok(__call)
            }
            __other => facade::__private::std::result::Result::Err(__other),
        }
    }
    fn is_special(&self) -> ::core::primitive::bool {
        ::core::matches!(
            self, __matchProtocol::__Signal(_) | __matchProtocol::__Inbound(_) |
            __matchProtocol::__Carried(_)
        )
    }
    fn carry(
        self,
        context: facade::__private::std::boxed::Box<facade::__private::MessageContext>,
    ) -> Self {
        match self {
            __matchProtocol::__Carried(mut __carried) => {
                __carried.1 = context;
                __matchProtocol::__Carried(__carried)
            }
            __plain => {
                __matchProtocol::__Carried(
                    facade::__private::std::boxed::Box::new((__plain, context)),
                )
            }
        }
    }
    fn uncarry(
        self,
    ) -> ::core::result::Result<
        (Self, facade::__private::std::boxed::Box<facade::__private::MessageContext>),
        Self,
    > {
        match self {
            __matchProtocol::__Carried(__carried) => {
                ::core::result::Result::Ok(*__carried)
            }
            __plain => ::core::result::Result::Err(__plain),
        }
    }
    fn duplicate(&mut self) -> ::core::option::Option<Self> {
        use facade::__private::NotClone as _;
        match self {
            __matchProtocol::Type { r#fn, __reply } => {
                ::core::option::Option::Some(__matchProtocol::Type {
                    r#fn: facade::__private::CloneProbe(r#fn).copy()?,
                    __reply: facade::__private::SplitProbe(__reply).copy()?,
                })
            }
            __matchProtocol::__Carried(__carried) => {
                facade::__private::duplicate_carried(__carried)
            }
            _ => ::core::option::Option::None,
        }
    }
    fn is_refused(&self) -> ::core::primitive::bool {
        match self {
            __matchProtocol::Type { __reply, .. } => __reply.is_refused(),
            __matchProtocol::__Carried(__carried) => {
                facade::__private::Protocol::is_refused(&__carried.0)
            }
            _ => false,
        }
    }
    fn is_ask(&self) -> ::core::primitive::bool {
        match self {
            __matchProtocol::Type { __reply, .. } => __reply.is_some(),
            __matchProtocol::__Carried(__carried) => {
                facade::__private::Protocol::is_ask(&__carried.0)
            }
            _ => false,
        }
    }
    #[inline]
    fn defer(
        self,
        __target: &facade::__private::ActorRef<Self>,
    ) -> ::core::result::Result<facade::__private::DeferredSend, Self> {
        use facade::__private::NotGated as _;
        facade::__private::DeferProbe::<Self>(::core::marker::PhantomData)
            .defer(__target, self)
    }
    #[inline]
    fn gate_reply(&mut self, __ticket: &facade::__private::Ticket) {
        use facade::__private::NotGated as _;
        match self {
            __matchProtocol::Type { __reply, .. } => {
                facade::__private::SplitProbe(__reply).gate(__ticket)
            }
            _ => {}
        }
    }
    #[inline]
    fn is_read_only(&self) -> ::core::primitive::bool {
        match self {
            __matchProtocol::Type { __reply, .. } => true,
            _ => false,
        }
    }
    #[inline]
    fn failing_reply(
        &mut self,
    ) -> ::core::option::Option<&mut dyn facade::__private::FailingReply> {
        use facade::__private::NeverFails as _;
        match self {
            __matchProtocol::Type { __reply, .. } => {
                facade::__private::FailureProbe(__reply).failing()
            }
            _ => ::core::option::Option::None,
        }
    }
    fn argument(
        &self,
        __name: &::core::primitive::str,
    ) -> ::core::option::Option<&dyn ::core::any::Any> {
        match (self, __name) {
            (__matchProtocol::Type { r#fn: __argument, .. }, "fn") => {
                ::core::option::Option::Some(__argument)
            }
            (__matchProtocol::__Carried(__carried), __name) => {
                facade::__private::Protocol::argument(&__carried.0, __name)
            }
            _ => ::core::option::Option::None,
        }
    }
    #[inline]
    fn inner_reference(
        __reference: &dyn ::core::any::Any,
    ) -> ::core::option::Option<&dyn ::core::any::Any> {
        ::core::option::Option::Some(&**__reference.downcast_ref::<matchRef>()?)
    }
    fn show(&self, __formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        use facade::__private::NoSchema as _;
        match self {
            __matchProtocol::Type { r#fn, .. } => {
                facade::__private::show(
                    __formatter,
                    &[("fn", facade::__private::SpanProbe(r#fn).shown())],
                )
            }
            __matchProtocol::__Carried(__carried) => {
                facade::__private::Protocol::show(&__carried.0, __formatter)
            }
            _ => ::core::result::Result::Ok(()),
        }
    }
}
#[cfg(feature = "bank")]
#[deprecated]
#[allow(deprecated)]
/// A reference to an actor that implements [`r#match`].
pub(crate) struct matchRef(facade::__private::NarrowRef<__matchProtocol>);
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[automatically_derived]
impl ::core::clone::Clone for matchRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[automatically_derived]
impl ::core::fmt::Debug for matchRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[automatically_derived]
impl ::core::cmp::PartialEq for matchRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[automatically_derived]
impl ::core::cmp::Eq for matchRef {}
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[automatically_derived]
impl ::core::hash::Hash for matchRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[automatically_derived]
impl ::core::ops::Deref for matchRef {
    type Target = facade::__private::NarrowRef<__matchProtocol>;
    fn deref(&self) -> &facade::__private::NarrowRef<__matchProtocol> {
        &self.0
    }
}
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[automatically_derived]
impl facade::__private::ContractRef for matchRef {
    type Contract = dyn r#match;
    fn from_narrow_ref(narrow: facade::__private::NarrowRef<__matchProtocol>) -> Self {
        Self(narrow)
    }
    fn as_narrow_ref(&self) -> &facade::__private::NarrowRef<__matchProtocol> {
        &self.0
    }
}
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[allow(clippy::all, clippy::pedantic)]
impl matchRef {
    /// Creates a call to the actor's `type` handler.
    #[deprecated = "call `total`"]
    #[must_use]
    pub(crate) fn r#type(
        &self,
        r#fn: u8,
    ) -> facade::actor::Call<
        '_,
        __matchProtocol,
        <io::Result<u8> as facade::__private::ResultParts>::Ok,
        <io::Result<u8> as facade::__private::ResultParts>::Err,
    > {
        self.0
            .call(
                __matchProtocol::Type {
                    r#fn,
                    __reply: facade::__private::Reply::none(),
                },
                |__message| match __message {
                    __matchProtocol::Type { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
    }
}
#[cfg(feature = "bank")]
#[allow(deprecated)]
const _: () = {
    #[cfg(feature = "bank")]
    #[allow(deprecated)]
    const _: () = facade::__private::assert_unique_methods(&[]);
    #[cfg(feature = "bank")]
    #[allow(deprecated)]
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __matchProtocol {}
    #[cfg(feature = "bank")]
    #[allow(deprecated)]
    #[automatically_derived]
    impl facade::__private::WireProtocol for __matchProtocol {
        type Remoting = facade::__private::RemoteNo;
        const NAME: &'static ::core::primitive::str = ::core::concat!(
            "dyn ", ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "match")
        );
        fn methods() -> facade::__private::std::vec::Vec<facade::__private::MethodInfo> {
            ::core::convert::From::from([])
        }
        fn encode(
            self,
            __out: &mut dyn facade::__private::Outbound,
        ) -> ::core::result::Result<(), facade::__private::Unsent<Self>> {
            match self {
                __matchProtocol::__Carried(__carried) => {
                    facade::__private::WireProtocol::encode(__carried.0, __out)
                }
                __local => {
                    ::core::result::Result::Err(facade::__private::local_only(__local))
                }
            }
        }
        fn decode(
            __call: facade::__private::InboundCall,
        ) -> ::core::result::Result<Self, facade::__private::RejectedCall> {
            let __method = __call.method();
            ::core::result::Result::Err(__call.unknown_method())
        }
    }
    #[cfg(feature = "bank")]
    #[allow(deprecated)]
    #[automatically_derived]
    impl facade::__private::Coded for matchRef
    where
        for<'__r> facade::__private::RemoteNo: facade::__private::Crosses<'__r>,
    {
        const NAME: &'static ::core::primitive::str = ::core::concat!(
            "dyn ", ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "match")
        );
        type Codec = facade::__private::NarrowReference;
    }
    #[cfg(feature = "bank")]
    #[allow(deprecated)]
    #[automatically_derived]
    impl facade::__private::rkyv::Archive for matchRef
    where
        for<'__r> facade::__private::RemoteNo: facade::__private::Crosses<'__r>,
    {
        type Archived = facade::__private::ArchivedCoded;
        type Resolver = facade::__private::CodedResolver;
        fn resolve(
            &self,
            __resolver: facade::__private::CodedResolver,
            __out: facade::__private::rkyv::Place<facade::__private::ArchivedCoded>,
        ) {
            facade::__private::resolve_coded(__resolver, __out);
        }
    }
    #[cfg(feature = "bank")]
    #[allow(deprecated)]
    #[automatically_derived]
    impl<
        __S: facade::__private::rkyv::rancor::Fallible<
                Error: facade::__private::rkyv::rancor::Source,
            > + facade::__private::rkyv::ser::Writer
            + facade::__private::rkyv::ser::Allocator + ?::core::marker::Sized,
    > facade::__private::rkyv::Serialize<__S> for matchRef
    where
        for<'__r> facade::__private::RemoteNo: facade::__private::Crosses<'__r>,
    {
        fn serialize(
            &self,
            __out: &mut __S,
        ) -> ::core::result::Result<
            facade::__private::CodedResolver,
            <__S as facade::__private::rkyv::rancor::Fallible>::Error,
        > {
            facade::__private::serialize_coded(self, __out)
        }
    }
    #[cfg(feature = "bank")]
    #[allow(deprecated)]
    #[automatically_derived]
    impl facade::__private::Schema for matchRef
    where
        for<'__r> facade::__private::RemoteNo: facade::__private::Crosses<'__r>,
    {
        fn describe(__schema: &mut facade::__private::SchemaWriter) {
            facade::__private::describe_coded::<Self>(__schema);
        }
        fn put(&self, __out: &mut facade::__private::NamedWriter<'_>) {
            facade::__private::put_coded(self, __out);
        }
        fn take(
            __input: &mut facade::__private::NamedReader<'_>,
        ) -> ::core::result::Result<Self, facade::__private::NamedError> {
            facade::__private::take_coded(__input)
        }
    }
    #[automatically_derived]
    impl facade::__private::Contract for dyn r#match {
        type Messages = __matchProtocol;
        type Ref = matchRef;
        const NAME: &'static ::core::primitive::str = ::core::concat!(
            ::core::env!("CARGO_PKG_NAME"), ".", "match"
        );
        const METHODS: &'static [&'static facade::__private::Method] = &[];
    }
    #[automatically_derived]
    impl<'__a> facade::__private::Facet for dyn r#match + '__a {
        type Protocol = __matchProtocol;
        type Ref = matchRef;
        fn reference(actor: facade::__private::ActorRef<__matchProtocol>) -> matchRef {
            matchRef(::core::convert::From::from(actor))
        }
    }
};
#[cfg(feature = "bank")]
#[allow(deprecated)]
impl<__R: facade::__private::TypedRef> ::core::convert::From<__R> for matchRef
where
    __R::Protocol: facade::__private::Implements<dyn r#match> + ::core::marker::Send,
{
    fn from(actor: __R) -> Self {
        facade::__private::ActorRef::narrow(
            facade::__private::TypedRef::as_actor_ref(&actor),
        )
    }
}
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[doc(hidden)]
#[allow(non_local_definitions)]
macro_rules! __protocol_match_a3a6c4508f8217e8 {
    (sound { $($sound:tt)* }) => {
        $($sound)*
    };
    ({ $($private:tt)* } $($rest:tt)*) => {
        $($private)* ::implement! { { trait r#match { fn r#type(& self, r#fn : u8) ->
        io::Result < u8 >; } } { $($private)* } $($rest)* }
    };
}
#[cfg(feature = "bank")]
#[allow(deprecated)]
#[doc(hidden)]
pub(crate) use __protocol_match_a3a6c4508f8217e8 as r#match;
#[cfg(feature = "bank")]
#[allow(deprecated)]
const _: () = {
    let _ = <dyn r#match>::r#type;
};
trait Empty {}
const _: () = {
    #[allow(clippy::too_many_arguments, clippy::type_complexity)]
    fn __types() {}
};
#[doc(hidden)]
enum __EmptyProtocol {
    __Signal(::akt::__private::Signal),
    __Inbound(::akt::__private::std::boxed::Box<::akt::__private::InboundCall>),
    __Carried(
        ::akt::__private::std::boxed::Box<
            (Self, ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>),
        >,
    ),
    __Generics(::core::convert::Infallible, ::core::marker::PhantomData<fn() -> ()>),
}
#[automatically_derived]
impl ::akt::__private::Protocol for __EmptyProtocol {
    const DECLARED: ::core::primitive::bool = true;
    fn method(&self) -> &'static ::core::primitive::str {
        match self {
            __EmptyProtocol::__Signal(_) => "<signal>",
            __EmptyProtocol::__Inbound(_) => "<inbound>",
            __EmptyProtocol::__Carried(__carried) => {
                ::akt::__private::Protocol::method(&__carried.0)
            }
            __EmptyProtocol::__Generics(__never, _) => match *__never {}
        }
    }
    fn from_signal(signal: ::akt::__private::Signal) -> Self {
        __EmptyProtocol::__Signal(signal)
    }
    fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
        match self {
            __EmptyProtocol::__Signal(signal) => ::core::option::Option::Some(signal),
            _ => ::core::option::Option::None,
        }
    }
    fn from_inbound(
        call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
    ) -> Self {
        __EmptyProtocol::__Inbound(call)
    }
    fn into_inbound(
        self,
    ) -> ::akt::__private::std::result::Result<
        ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        Self,
    > {
        match self {
            __EmptyProtocol::__Inbound(__call) => {
                ::akt::__private::std::result::Result::Ok(__call)
            }
            __other => ::akt::__private::std::result::Result::Err(__other),
        }
    }
    fn is_special(&self) -> ::core::primitive::bool {
        ::core::matches!(
            self, __EmptyProtocol::__Signal(_) | __EmptyProtocol::__Inbound(_) |
            __EmptyProtocol::__Carried(_)
        )
    }
    fn carry(
        self,
        context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
    ) -> Self {
        match self {
            __EmptyProtocol::__Carried(mut __carried) => {
                __carried.1 = context;
                __EmptyProtocol::__Carried(__carried)
            }
            __plain => {
                __EmptyProtocol::__Carried(
                    ::akt::__private::std::boxed::Box::new((__plain, context)),
                )
            }
        }
    }
    fn uncarry(
        self,
    ) -> ::core::result::Result<
        (Self, ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>),
        Self,
    > {
        match self {
            __EmptyProtocol::__Carried(__carried) => {
                ::core::result::Result::Ok(*__carried)
            }
            __plain => ::core::result::Result::Err(__plain),
        }
    }
    #[inline]
    fn defer(
        self,
        __target: &::akt::__private::ActorRef<Self>,
    ) -> ::core::result::Result<::akt::__private::DeferredSend, Self> {
        use ::akt::__private::NotGated as _;
        ::akt::__private::DeferProbe::<Self>(::core::marker::PhantomData)
            .defer(__target, self)
    }
    #[inline]
    fn gate_reply(&mut self, __ticket: &::akt::__private::Ticket) {
        use ::akt::__private::NotGated as _;
        match self {
            _ => {}
        }
    }
    #[inline]
    fn is_read_only(&self) -> ::core::primitive::bool {
        match self {
            _ => false,
        }
    }
}
/// A reference to an actor that implements [`Empty`].
struct EmptyRef(::akt::__private::NarrowRef<__EmptyProtocol>);
#[automatically_derived]
impl ::core::clone::Clone for EmptyRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for EmptyRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for EmptyRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for EmptyRef {}
#[automatically_derived]
impl ::core::hash::Hash for EmptyRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for EmptyRef {
    type Target = ::akt::__private::NarrowRef<__EmptyProtocol>;
    fn deref(&self) -> &::akt::__private::NarrowRef<__EmptyProtocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::ContractRef for EmptyRef {
    type Contract = dyn Empty;
    fn from_narrow_ref(narrow: ::akt::__private::NarrowRef<__EmptyProtocol>) -> Self {
        Self(narrow)
    }
    fn as_narrow_ref(&self) -> &::akt::__private::NarrowRef<__EmptyProtocol> {
        &self.0
    }
}
#[allow(clippy::all, clippy::pedantic)]
impl EmptyRef {}
const _: () = {
    const _: () = ::akt::__private::assert_unique_methods(&[]);
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __EmptyProtocol {}
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __EmptyProtocol {
        type Remoting = ::akt::__private::RemoteNo;
        const NAME: &'static ::core::primitive::str = ::core::concat!(
            "dyn ", ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Empty")
        );
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __EmptyProtocol::__Carried(__carried) => {
                    ::akt::__private::WireProtocol::encode(__carried.0, __out)
                }
                __local => {
                    ::core::result::Result::Err(::akt::__private::local_only(__local))
                }
            }
        }
        fn decode(
            __call: ::akt::__private::InboundCall,
        ) -> ::core::result::Result<Self, ::akt::__private::RejectedCall> {
            let __method = __call.method();
            ::core::result::Result::Err(__call.unknown_method())
        }
    }
    #[automatically_derived]
    impl ::akt::__private::Coded for EmptyRef
    where
        for<'__r> ::akt::__private::RemoteNo: ::akt::__private::Crosses<'__r>,
    {
        const NAME: &'static ::core::primitive::str = ::core::concat!(
            "dyn ", ::core::concat!(::core::env!("CARGO_PKG_NAME"), ".", "Empty")
        );
        type Codec = ::akt::__private::NarrowReference;
    }
    #[automatically_derived]
    impl ::akt::__private::rkyv::Archive for EmptyRef
    where
        for<'__r> ::akt::__private::RemoteNo: ::akt::__private::Crosses<'__r>,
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
            > + ::akt::__private::rkyv::ser::Writer
            + ::akt::__private::rkyv::ser::Allocator + ?::core::marker::Sized,
    > ::akt::__private::rkyv::Serialize<__S> for EmptyRef
    where
        for<'__r> ::akt::__private::RemoteNo: ::akt::__private::Crosses<'__r>,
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
    impl ::akt::__private::Schema for EmptyRef
    where
        for<'__r> ::akt::__private::RemoteNo: ::akt::__private::Crosses<'__r>,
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
    impl ::akt::__private::Contract for dyn Empty {
        type Messages = __EmptyProtocol;
        type Ref = EmptyRef;
        const NAME: &'static ::core::primitive::str = ::core::concat!(
            ::core::env!("CARGO_PKG_NAME"), ".", "Empty"
        );
        const METHODS: &'static [&'static ::akt::__private::Method] = &[];
    }
    #[automatically_derived]
    impl<'__a> ::akt::__private::Facet for dyn Empty + '__a {
        type Protocol = __EmptyProtocol;
        type Ref = EmptyRef;
        fn reference(actor: ::akt::__private::ActorRef<__EmptyProtocol>) -> EmptyRef {
            EmptyRef(::core::convert::From::from(actor))
        }
    }
};
impl<__R: ::akt::__private::TypedRef> ::core::convert::From<__R> for EmptyRef
where
    __R::Protocol: ::akt::__private::Implements<dyn Empty> + ::core::marker::Send,
{
    fn from(actor: __R) -> Self {
        ::akt::__private::ActorRef::narrow(
            ::akt::__private::TypedRef::as_actor_ref(&actor),
        )
    }
}
#[doc(hidden)]
#[allow(non_local_definitions)]
macro_rules! __protocol_Empty_ca5077a666ce9680 {
    (sound { $($sound:tt)* }) => {
        $($sound)*
    };
    ({ $($private:tt)* } $($rest:tt)*) => {
        $($private)* ::implement! { { trait Empty {} } { $($private)* } $($rest)* }
    };
}
#[doc(hidden)]
use __protocol_Empty_ca5077a666ce9680 as Empty;
const _: () = {};
