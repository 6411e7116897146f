pub trait Ledger {
    fn post(&self, amount: u64, times: u32, pin: &str) -> Result<u64, BankError>;
    fn total(&self) -> u64;
    fn suspend(&self);
}
const _: () = {
    #[allow(clippy::too_many_arguments, clippy::type_complexity)]
    fn __types(
        _: ::akt::__private::Sends<u64>,
        _: ::akt::__private::Sends<u32>,
        _: ::akt::__private::Sends<::akt::__private::Lent<str>>,
        _: ::akt::__private::Sends<BankError>,
        _: ::akt::__private::RequiresSerializable<
            <__LedgerProtocol as ::akt::__private::WireProtocol>::Remoting,
            u64,
        >,
        _: ::akt::__private::RequiresSerializable<
            <__LedgerProtocol as ::akt::__private::WireProtocol>::Remoting,
            u32,
        >,
        _: ::akt::__private::RequiresSerializable<
            <__LedgerProtocol as ::akt::__private::WireProtocol>::Remoting,
            ::akt::__private::Lent<str>,
        >,
        _: ::akt::__private::RequiresSerializable<
            <__LedgerProtocol as ::akt::__private::WireProtocol>::Remoting,
            BankError,
        >,
    ) {}
};
#[doc(hidden)]
pub enum __LedgerProtocol {
    Post {
        amount: u64,
        times: u32,
        pin: ::akt::__private::Lent<str>,
        __reply: ::akt::__private::Reply<u64, BankError>,
    },
    Total { __reply: ::akt::__private::Reply<u64> },
    Suspend { __reply: ::akt::__private::Reply<()> },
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
impl ::akt::__private::Protocol for __LedgerProtocol {
    const DECLARED: ::core::primitive::bool = true;
    fn method(&self) -> &'static ::core::primitive::str {
        match self {
            __LedgerProtocol::Post { .. } => "post",
            __LedgerProtocol::Total { .. } => "total",
            __LedgerProtocol::Suspend { .. } => "suspend",
            __LedgerProtocol::__Signal(_) => "<signal>",
            __LedgerProtocol::__Inbound(_) => "<inbound>",
            __LedgerProtocol::__Carried(__carried) => {
                ::akt::__private::Protocol::method(&__carried.0)
            }
            __LedgerProtocol::__Generics(__never, _) => match *__never {}
        }
    }
    fn from_signal(signal: ::akt::__private::Signal) -> Self {
        __LedgerProtocol::__Signal(signal)
    }
    fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
        match self {
            __LedgerProtocol::__Signal(signal) => ::core::option::Option::Some(signal),
            _ => ::core::option::Option::None,
        }
    }
    fn from_inbound(
        call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
    ) -> Self {
        __LedgerProtocol::__Inbound(call)
    }
    fn into_inbound(
        self,
    ) -> ::akt::__private::std::result::Result<
        ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        Self,
    > {
        match self {
            __LedgerProtocol::__Inbound(__call) => {
                ::akt::__private::std::result::Result::Ok(__call)
            }
            __other => ::akt::__private::std::result::Result::Err(__other),
        }
    }
    fn is_special(&self) -> ::core::primitive::bool {
        ::core::matches!(
            self, __LedgerProtocol::__Signal(_) | __LedgerProtocol::__Inbound(_) |
            __LedgerProtocol::__Carried(_)
        )
    }
    fn carry(
        self,
        context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
    ) -> Self {
        match self {
            __LedgerProtocol::__Carried(mut __carried) => {
                __carried.1 = context;
                __LedgerProtocol::__Carried(__carried)
            }
            __plain => {
                __LedgerProtocol::__Carried(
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
            __LedgerProtocol::__Carried(__carried) => {
                ::core::result::Result::Ok(*__carried)
            }
            __plain => ::core::result::Result::Err(__plain),
        }
    }
    fn duplicate(&mut self) -> ::core::option::Option<Self> {
        use ::akt::__private::NotClone as _;
        match self {
            __LedgerProtocol::Post { amount, times, pin, __reply } => {
                ::core::option::Option::Some(__LedgerProtocol::Post {
                    amount: ::akt::__private::CloneProbe(amount).copy()?,
                    times: ::akt::__private::CloneProbe(times).copy()?,
                    pin: ::akt::__private::CloneProbe(pin).copy()?,
                    __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                })
            }
            __LedgerProtocol::Total { __reply } => {
                ::core::option::Option::Some(__LedgerProtocol::Total {
                    __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                })
            }
            __LedgerProtocol::Suspend { __reply } => {
                ::core::option::Option::Some(__LedgerProtocol::Suspend {
                    __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                })
            }
            __LedgerProtocol::__Carried(__carried) => {
                ::akt::__private::duplicate_carried(__carried)
            }
            _ => ::core::option::Option::None,
        }
    }
    fn is_refused(&self) -> ::core::primitive::bool {
        match self {
            __LedgerProtocol::Post { __reply, .. } => __reply.is_refused(),
            __LedgerProtocol::Total { __reply, .. } => __reply.is_refused(),
            __LedgerProtocol::Suspend { __reply, .. } => __reply.is_refused(),
            __LedgerProtocol::__Carried(__carried) => {
                ::akt::__private::Protocol::is_refused(&__carried.0)
            }
            _ => false,
        }
    }
    fn is_ask(&self) -> ::core::primitive::bool {
        match self {
            __LedgerProtocol::Post { __reply, .. } => __reply.is_some(),
            __LedgerProtocol::Total { __reply, .. } => __reply.is_some(),
            __LedgerProtocol::Suspend { __reply, .. } => __reply.is_some(),
            __LedgerProtocol::__Carried(__carried) => {
                ::akt::__private::Protocol::is_ask(&__carried.0)
            }
            _ => false,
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
            __LedgerProtocol::Post { __reply, .. } => {
                ::akt::__private::SplitProbe(__reply).gate(__ticket)
            }
            __LedgerProtocol::Total { __reply, .. } => {
                ::akt::__private::SplitProbe(__reply).gate(__ticket)
            }
            __LedgerProtocol::Suspend { __reply, .. } => {
                ::akt::__private::SplitProbe(__reply).gate(__ticket)
            }
            _ => {}
        }
    }
    #[inline]
    fn is_read_only(&self) -> ::core::primitive::bool {
        match self {
            __LedgerProtocol::Post { __reply, .. } => true,
            __LedgerProtocol::Total { __reply, .. } => true,
            __LedgerProtocol::Suspend { __reply, .. } => true,
            _ => false,
        }
    }
    #[inline]
    fn failing_reply(
        &mut self,
    ) -> ::core::option::Option<&mut dyn ::akt::__private::FailingReply> {
        use ::akt::__private::NeverFails as _;
        match self {
            __LedgerProtocol::Post { __reply, .. } => {
                ::akt::__private::FailureProbe(__reply).failing()
            }
            _ => ::core::option::Option::None,
        }
    }
    fn argument(
        &self,
        __name: &::core::primitive::str,
    ) -> ::core::option::Option<&dyn ::core::any::Any> {
        match (self, __name) {
            (__LedgerProtocol::Post { amount: __argument, .. }, "amount") => {
                ::core::option::Option::Some(__argument)
            }
            (__LedgerProtocol::Post { times: __argument, .. }, "times") => {
                ::core::option::Option::Some(__argument)
            }
            (__LedgerProtocol::Post { pin: __argument, .. }, "pin") => {
                ::core::option::Option::Some(__argument)
            }
            (__LedgerProtocol::__Carried(__carried), __name) => {
                ::akt::__private::Protocol::argument(&__carried.0, __name)
            }
            _ => ::core::option::Option::None,
        }
    }
    #[inline]
    fn inner_reference(
        __reference: &dyn ::core::any::Any,
    ) -> ::core::option::Option<&dyn ::core::any::Any> {
        ::core::option::Option::Some(&**__reference.downcast_ref::<LedgerRef>()?)
    }
    fn show(&self, __formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        use ::akt::__private::NoSchema as _;
        match self {
            __LedgerProtocol::Post { amount, times, pin, .. } => {
                ::akt::__private::show(
                    __formatter,
                    &[
                        ("amount", ::akt::__private::SpanProbe(amount).shown()),
                        ("times", ::akt::__private::SpanProbe(times).shown()),
                        (
                            "pin",
                            {
                                let _ = pin;
                                ::core::option::Option::None
                            },
                        ),
                    ],
                )
            }
            __LedgerProtocol::__Carried(__carried) => {
                ::akt::__private::Protocol::show(&__carried.0, __formatter)
            }
            _ => ::core::result::Result::Ok(()),
        }
    }
}
/// A reference to an actor that implements [`Ledger`].
pub struct LedgerRef(::akt::__private::NarrowRef<__LedgerProtocol>);
#[automatically_derived]
impl ::core::clone::Clone for LedgerRef {
    fn clone(&self) -> Self {
        Self(::core::clone::Clone::clone(&self.0))
    }
}
#[automatically_derived]
impl ::core::fmt::Debug for LedgerRef {
    fn fmt(&self, formatter: &mut ::core::fmt::Formatter<'_>) -> ::core::fmt::Result {
        ::core::fmt::Debug::fmt(&self.0, formatter)
    }
}
#[automatically_derived]
impl ::core::cmp::PartialEq for LedgerRef {
    fn eq(&self, other: &Self) -> ::core::primitive::bool {
        ::core::cmp::PartialEq::eq(&self.0, &other.0)
    }
}
#[automatically_derived]
impl ::core::cmp::Eq for LedgerRef {}
#[automatically_derived]
impl ::core::hash::Hash for LedgerRef {
    fn hash<__H: ::core::hash::Hasher>(&self, state: &mut __H) {
        ::core::hash::Hash::hash(&self.0, state);
    }
}
#[automatically_derived]
impl ::core::ops::Deref for LedgerRef {
    type Target = ::akt::__private::NarrowRef<__LedgerProtocol>;
    fn deref(&self) -> &::akt::__private::NarrowRef<__LedgerProtocol> {
        &self.0
    }
}
#[automatically_derived]
impl ::akt::__private::ContractRef for LedgerRef {
    type Contract = dyn Ledger;
    fn from_narrow_ref(narrow: ::akt::__private::NarrowRef<__LedgerProtocol>) -> Self {
        Self(narrow)
    }
    fn as_narrow_ref(&self) -> &::akt::__private::NarrowRef<__LedgerProtocol> {
        &self.0
    }
}
#[allow(clippy::all, clippy::pedantic)]
impl LedgerRef {
    /// Creates a call to the actor's `post` handler.
    pub fn post(
        &self,
        amount: u64,
        times: u32,
        pin: impl ::akt::__private::Lends<str>,
    ) -> ::akt::actor::Call<'_, __LedgerProtocol, u64, BankError> {
        let pin = ::akt::__private::Lends::lend(pin);
        self.0
            .call(
                __LedgerProtocol::Post {
                    amount,
                    times,
                    pin,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __LedgerProtocol::Post { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
    }
    /// Creates a call to the actor's `total` handler.
    pub fn total(&self) -> ::akt::actor::Call<'_, __LedgerProtocol, u64> {
        self.0
            .call(
                __LedgerProtocol::Total {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __LedgerProtocol::Total { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
    }
    /// Creates a call to the actor's `suspend` handler.
    pub fn suspend(&self) -> ::akt::actor::Call<'_, __LedgerProtocol, ()> {
        self.0
            .call(
                __LedgerProtocol::Suspend {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __LedgerProtocol::Suspend { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
    }
}
const _: () = {
    const __method_post: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of(::core::concat!("bank.Ledger", ".", "post")),
        "post",
        ::akt::__private::Arguments::new(&["amount", "times", "pin"]),
    );
    const __method_total: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of(::core::concat!("bank.Ledger", ".", "total")),
        "total",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_suspend: &::akt::__private::Method = &::akt::__private::Method::new(
            ::akt::__private::MethodId::of(::core::concat!("bank.Ledger", ".", "hold")),
            "suspend",
            ::akt::__private::Arguments::new(&[]),
        )
        .aliases(
            &[
                ::akt::__private::MethodId::of(
                    ::core::concat!("bank.Ledger", ".", "freeze"),
                ),
                ::akt::__private::MethodId::of(
                    ::core::concat!("bank.Ledger", ".", "stop"),
                ),
            ],
        );
    impl dyn Ledger {
        #[doc(hidden)]
        fn __defaults_of_post(
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<
            ::akt::__private::std::boxed::Box<dyn ::core::any::Any>,
        > {
            match __name {
                "times" => {
                    let __value: u32 = 1;
                    ::core::option::Option::Some(
                        ::akt::__private::std::boxed::Box::new(__value),
                    )
                }
                _ => ::core::option::Option::None,
            }
        }
    }
    const _: () = ::akt::__private::assert_unique_methods(
        &[__method_post, __method_total, __method_suspend],
    );
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all && ::akt::__private::TravelProbe::<u64>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<u32>::TRAVELS;
        let __all = __all
            && ::akt::__private::TravelProbe::<::akt::__private::Lent<str>>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<BankError>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __LedgerProtocol {
        const __method_post: &'static ::akt::__private::Method = &::akt::__private::Method::new(
            ::akt::__private::MethodId::of(::core::concat!("bank.Ledger", ".", "post")),
            "post",
            ::akt::__private::Arguments::new(&["amount", "times", "pin"])
                .or(<dyn Ledger>::__defaults_of_post),
        );
        const __wire_post: ::akt::__private::WireMethod<
            (u64, u32, ::akt::__private::Lent<str>),
            u64,
            BankError,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(Self::__method_post);
        const __wire_total: ::akt::__private::WireMethod<
            (),
            u64,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_total);
        const __wire_suspend: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_suspend);
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __LedgerProtocol {
        type Remoting = ::akt::__private::RemoteYes;
        const NAME: &'static ::core::primitive::str = ::core::concat!(
            "dyn ", "bank.Ledger"
        );
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_post.info)(Self::__wire_post.method),
                (Self::__wire_total.info)(Self::__wire_total.method),
                (Self::__wire_suspend.info)(Self::__wire_suspend.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __LedgerProtocol::Post { amount, times, pin, __reply } => {
                    match (Self::__wire_post
                        .send)(
                        __out,
                        Self::__wire_post.method,
                        (amount, times, pin),
                        __reply,
                    )
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((amount, times, pin), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __LedgerProtocol::Post {
                                    amount,
                                    times,
                                    pin,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __LedgerProtocol::Total { __reply } => {
                    match (Self::__wire_total
                        .send)(__out, Self::__wire_total.method, (), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __LedgerProtocol::Total { __reply },
                            })
                        }
                    }
                }
                __LedgerProtocol::Suspend { __reply } => {
                    match (Self::__wire_suspend
                        .send)(__out, Self::__wire_suspend.method, (), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __LedgerProtocol::Suspend {
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __LedgerProtocol::__Carried(__carried) => {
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
            if __method_post.answers(__method) {
                return match (Self::__wire_post.open)(__call, Self::__wire_post.method) {
                    ::core::result::Result::Ok(((amount, times, pin), __reply)) => {
                        ::core::result::Result::Ok(__LedgerProtocol::Post {
                            amount,
                            times,
                            pin,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_total.answers(__method) {
                return match (Self::__wire_total.open)(__call, Self::__wire_total.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__LedgerProtocol::Total { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_suspend.answers(__method) {
                return match (Self::__wire_suspend
                    .open)(__call, Self::__wire_suspend.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__LedgerProtocol::Suspend {
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            ::core::result::Result::Err(__call.unknown_method())
        }
    }
    #[automatically_derived]
    impl ::akt::__private::Coded for LedgerRef
    where
        for<'__r> ::akt::__private::RemoteYes: ::akt::__private::Crosses<'__r>,
    {
        const NAME: &'static ::core::primitive::str = ::core::concat!(
            "dyn ", "bank.Ledger"
        );
        type Codec = ::akt::__private::NarrowReference;
    }
    #[automatically_derived]
    impl ::akt::__private::rkyv::Archive for LedgerRef
    where
        for<'__r> ::akt::__private::RemoteYes: ::akt::__private::Crosses<'__r>,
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
    > ::akt::__private::rkyv::Serialize<__S> for LedgerRef
    where
        for<'__r> ::akt::__private::RemoteYes: ::akt::__private::Crosses<'__r>,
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
    impl ::akt::__private::Schema for LedgerRef
    where
        for<'__r> ::akt::__private::RemoteYes: ::akt::__private::Crosses<'__r>,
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
    impl ::akt::__private::Contract for dyn Ledger {
        type Messages = __LedgerProtocol;
        type Ref = LedgerRef;
        const NAME: &'static ::core::primitive::str = "bank.Ledger";
        const METHODS: &'static [&'static ::akt::__private::Method] = &[
            __method_post,
            __method_total,
            __method_suspend,
        ];
    }
    #[automatically_derived]
    impl<'__a> ::akt::__private::Facet for dyn Ledger + '__a {
        type Protocol = __LedgerProtocol;
        type Ref = LedgerRef;
        fn reference(actor: ::akt::__private::ActorRef<__LedgerProtocol>) -> LedgerRef {
            LedgerRef(::core::convert::From::from(actor))
        }
    }
};
impl<__R: ::akt::__private::TypedRef> ::core::convert::From<__R> for LedgerRef
where
    __R::Protocol: ::akt::__private::Implements<dyn Ledger> + ::core::marker::Send,
{
    fn from(actor: __R) -> Self {
        ::akt::__private::ActorRef::narrow(
            ::akt::__private::TypedRef::as_actor_ref(&actor),
        )
    }
}
#[doc(hidden)]
#[allow(non_local_definitions)]
#[macro_export]
macro_rules! __protocol_Ledger_90e67e1031867dec {
    (sound { $($sound:tt)* }) => {
        $($sound)*
    };
    ({ $($private:tt)* } $($rest:tt)*) => {
        $($private)* ::implement! { { #[remote] trait Ledger { fn post(& self, amount :
        u64, #[default(1)] times : u32, #[redact] pin : & str) -> Result < u64, BankError
        >; fn total(& self) -> u64; fn suspend(& self); } } { $($private)* } $($rest)* }
    };
}
#[doc(hidden)]
pub use __protocol_Ledger_90e67e1031867dec as Ledger;
const _: () = {
    let _ = <dyn Ledger>::post;
    let _ = <dyn Ledger>::total;
    let _ = <dyn Ledger>::suspend;
};
