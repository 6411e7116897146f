impl Desk {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn due(
        &self,
        name: &str,
        at: SystemTime,
    ) -> Result<Option<time::SystemTime>, String> {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: ::akt::__private::Sends<::akt::__private::Lent<str>>,
            _: ::akt::__private::Sends<SystemTime>,
            _: ::akt::__private::Sends<Option<time::SystemTime>>,
            _: ::akt::__private::Sends<String>,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol as ::akt::__private::WireProtocol>::Remoting,
                ::akt::__private::Lent<str>,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol as ::akt::__private::WireProtocol>::Remoting,
                <SystemTime as ::akt::__private::StandIn<
                    ::akt::__private::Leaf<
                        { ::akt::__private::is_foreign!(SystemTime) },
                    >,
                    { ::akt::__private::is_foreign!(SystemTime) },
                >>::Sent,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol as ::akt::__private::WireProtocol>::Remoting,
                <Option<
                    time::SystemTime,
                > as ::akt::__private::StandIn<
                    (
                        ::akt::__private::Leaf<
                            { ::akt::__private::is_foreign!(time::SystemTime) },
                        >,
                    ),
                    { ::akt::__private::is_foreign!(time::SystemTime) },
                >>::Sent,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol as ::akt::__private::WireProtocol>::Remoting,
                String,
            >,
        ) {}
    };
    const __method_due: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("due"),
        "due",
        ::akt::__private::Arguments::new(&["name", "at"]),
    );
    impl Desk {
        #[doc(hidden)]
        fn __defaults_of_due(
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<
            ::akt::__private::std::boxed::Box<dyn ::core::any::Any>,
        > {
            match __name {
                "at" => {
                    let __value: <SystemTime as ::akt::__private::StandIn<
                        ::akt::__private::Leaf<
                            { ::akt::__private::is_foreign!(SystemTime) },
                        >,
                        { ::akt::__private::is_foreign!(SystemTime) },
                    >>::Sent = <SystemTime as ::akt::__private::StandIn<
                        ::akt::__private::Leaf<
                            { ::akt::__private::is_foreign!(SystemTime) },
                        >,
                        { ::akt::__private::is_foreign!(SystemTime) },
                    >>::leave(UNIX_EPOCH);
                    ::core::option::Option::Some(
                        ::akt::__private::std::boxed::Box::new(__value),
                    )
                }
                _ => ::core::option::Option::None,
            }
        }
    }
    #[doc(hidden)]
    pub enum __DeskProtocol<__A = Desk> {
        Due {
            name: ::akt::__private::Lent<str>,
            at: SystemTime,
            __reply: ::akt::__private::Reply<Option<time::SystemTime>, String>,
        },
        __Signal(::akt::__private::Signal),
        __Inbound(::akt::__private::std::boxed::Box<::akt::__private::InboundCall>),
        __Carried(
            ::akt::__private::std::boxed::Box<
                (
                    Self,
                    ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
                ),
            >,
        ),
        __Generics(
            ::core::convert::Infallible,
            ::core::marker::PhantomData<fn() -> (::core::marker::PhantomData<__A>,)>,
        ),
    }
    #[automatically_derived]
    impl ::akt::__private::Protocol for __DeskProtocol {
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            true
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __DeskProtocol::Due { .. } => "due",
                __DeskProtocol::__Signal(_) => "<signal>",
                __DeskProtocol::__Inbound(_) => "<inbound>",
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __DeskProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __DeskProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __DeskProtocol::__Signal(signal) => ::core::option::Option::Some(signal),
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __DeskProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __DeskProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __DeskProtocol::__Signal(_) | __DeskProtocol::__Inbound(_) |
                __DeskProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __DeskProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __DeskProtocol::__Carried(__carried)
                }
                __plain => {
                    __DeskProtocol::__Carried(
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
                __DeskProtocol::__Carried(__carried) => {
                    ::core::result::Result::Ok(*__carried)
                }
                __plain => ::core::result::Result::Err(__plain),
            }
        }
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                __DeskProtocol::Due { name, at, __reply } => {
                    ::core::option::Option::Some(__DeskProtocol::Due {
                        name: ::akt::__private::CloneProbe(name).copy()?,
                        at: ::akt::__private::CloneProbe(at).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __DeskProtocol::Due { __reply, .. } => __reply.is_refused(),
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __DeskProtocol::Due { __reply, .. } => __reply.is_some(),
                __DeskProtocol::__Carried(__carried) => {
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
                __DeskProtocol::Due { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __DeskProtocol::Due { __reply, .. } => true,
                _ => false,
            }
        }
        #[inline]
        fn failing_reply(
            &mut self,
        ) -> ::core::option::Option<&mut dyn ::akt::__private::FailingReply> {
            use ::akt::__private::NeverFails as _;
            match self {
                __DeskProtocol::Due { __reply, .. } => {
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
                (__DeskProtocol::Due { name: __argument, .. }, "name") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::Due { at: __argument, .. }, "at") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::__Carried(__carried), __name) => {
                    ::akt::__private::Protocol::argument(&__carried.0, __name)
                }
                _ => ::core::option::Option::None,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<DeskRef>()?)
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                __DeskProtocol::Due { name, at, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            ("name", ::akt::__private::SpanProbe(name).shown()),
                            ("at", ::akt::__private::SpanProbe(at).shown()),
                        ],
                    )
                }
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl DeskRef {
        /// Creates a call to the `due` handler of `Desk`.
        pub fn due(
            &self,
            name: impl ::akt::__private::Lends<str>,
            at: SystemTime,
        ) -> ::akt::actor::Call<'_, __DeskProtocol, Option<time::SystemTime>, String> {
            let name = ::akt::__private::Lends::lend(name);
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DeskProtocol::Due {
                    name,
                    at,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DeskProtocol::Due { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl ::akt::__private::MergeHandlersBlocksIntoOne for Desk {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl DeskRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for Desk {
        type Protocol = __DeskProtocol;
        type Ref = DeskRef;
        fn dispatch<'__a>(
            &'__a mut self,
            mut __message: __DeskProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            ::akt::__private::watch_failure(&mut __message);
            match __message {
                __DeskProtocol::Due { name, at, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"due");
                    let __answer = Self::due(self, ::core::ops::Deref::deref(&name), at);
                    __errors
                        .reply(
                            __reply,
                            ::akt::__private::ResultParts::into_result(__answer),
                        );
                    __slot.done()
                }
                __DeskProtocol::__Signal(_) => __slot.done(),
                __DeskProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __DeskProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all
            && ::akt::__private::TravelProbe::<::akt::__private::Lent<str>>::TRAVELS;
        let __all = __all
            && ::akt::__private::TravelProbe::<
                <SystemTime as ::akt::__private::StandIn<
                    ::akt::__private::Leaf<
                        { ::akt::__private::is_foreign!(SystemTime) },
                    >,
                    { ::akt::__private::is_foreign!(SystemTime) },
                >>::Sent,
            >::TRAVELS;
        let __all = __all
            && ::akt::__private::TravelProbe::<
                <Option<
                    time::SystemTime,
                > as ::akt::__private::StandIn<
                    (
                        ::akt::__private::Leaf<
                            { ::akt::__private::is_foreign!(time::SystemTime) },
                        >,
                    ),
                    { ::akt::__private::is_foreign!(time::SystemTime) },
                >>::Sent,
            >::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<String>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __DeskProtocol {
        const __method_due: &'static ::akt::__private::Method = &::akt::__private::Method::new(
            ::akt::__private::MethodId::of("due"),
            "due",
            ::akt::__private::Arguments::new(&["name", "at"])
                .or(<Desk>::__defaults_of_due),
        );
        const __wire_due: ::akt::__private::WireMethod<
            (::akt::__private::Lent<str>, SystemTime),
            Option<time::SystemTime>,
            String,
        > = ::akt::__private::WireMethod {
            method: Self::__method_due,
            send: |__out, __method, (name, at), __reply| match ::akt::__private::send_call::<
                <::akt::__private::IfAllTravel<
                    { __ALL_TRAVEL },
                > as ::akt::__private::Reach<
                    <Self as ::akt::__private::WireProtocol>::Remoting,
                >>::Remoting,
                _,
                _,
                _,
            >(
                __out,
                __method,
                (
                    name,
                    <SystemTime as ::akt::__private::StandIn<
                        ::akt::__private::Leaf<
                            { ::akt::__private::is_foreign!(SystemTime) },
                        >,
                        { ::akt::__private::is_foreign!(SystemTime) },
                    >>::leave(at),
                ),
                __reply
                    .through(
                        <Option<
                            time::SystemTime,
                        > as ::akt::__private::StandIn<
                            (
                                ::akt::__private::Leaf<
                                    { ::akt::__private::is_foreign!(time::SystemTime) },
                                >,
                            ),
                            { ::akt::__private::is_foreign!(time::SystemTime) },
                        >>::back,
                    ),
            ) {
                ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                ::core::result::Result::Err(
                    ::akt::__private::Unsent {
                        fault: __fault,
                        message: ((name, at), __reply),
                    },
                ) => {
                    ::core::result::Result::Err(::akt::__private::Unsent {
                        fault: __fault,
                        message: (
                            (
                                name,
                                <SystemTime as ::akt::__private::StandIn<
                                    ::akt::__private::Leaf<
                                        { ::akt::__private::is_foreign!(SystemTime) },
                                    >,
                                    { ::akt::__private::is_foreign!(SystemTime) },
                                >>::back(at),
                            ),
                            __reply
                                .through(
                                    <Option<
                                        time::SystemTime,
                                    > as ::akt::__private::StandIn<
                                        (
                                            ::akt::__private::Leaf<
                                                { ::akt::__private::is_foreign!(time::SystemTime) },
                                            >,
                                        ),
                                        { ::akt::__private::is_foreign!(time::SystemTime) },
                                    >>::leave,
                                ),
                        ),
                    })
                }
            },
            open: |__call, __method| {
                __call
                    .open::<
                        <::akt::__private::IfAllTravel<
                            { __ALL_TRAVEL },
                        > as ::akt::__private::Reach<
                            <Self as ::akt::__private::WireProtocol>::Remoting,
                        >>::Remoting,
                        (
                            _,
                            <SystemTime as ::akt::__private::StandIn<
                                ::akt::__private::Leaf<
                                    { ::akt::__private::is_foreign!(SystemTime) },
                                >,
                                { ::akt::__private::is_foreign!(SystemTime) },
                            >>::Sent,
                        ),
                        <Option<
                            time::SystemTime,
                        > as ::akt::__private::StandIn<
                            (
                                ::akt::__private::Leaf<
                                    { ::akt::__private::is_foreign!(time::SystemTime) },
                                >,
                            ),
                            { ::akt::__private::is_foreign!(time::SystemTime) },
                        >>::Sent,
                        _,
                    >(__method)
                    .map(|((name, at), __reply)| (
                        (
                            name,
                            <SystemTime as ::akt::__private::StandIn<
                                ::akt::__private::Leaf<
                                    { ::akt::__private::is_foreign!(SystemTime) },
                                >,
                                { ::akt::__private::is_foreign!(SystemTime) },
                            >>::back(at),
                        ),
                        __reply
                            .through(
                                <Option<
                                    time::SystemTime,
                                > as ::akt::__private::StandIn<
                                    (
                                        ::akt::__private::Leaf<
                                            { ::akt::__private::is_foreign!(time::SystemTime) },
                                        >,
                                    ),
                                    { ::akt::__private::is_foreign!(time::SystemTime) },
                                >>::leave,
                            ),
                    ))
            },
            info: ::akt::__private::MethodInfo::new::<
                <::akt::__private::IfAllTravel<
                    { __ALL_TRAVEL },
                > as ::akt::__private::Reach<
                    <Self as ::akt::__private::WireProtocol>::Remoting,
                >>::Remoting,
                (
                    ::akt::__private::Lent<str>,
                    <SystemTime as ::akt::__private::StandIn<
                        ::akt::__private::Leaf<
                            { ::akt::__private::is_foreign!(SystemTime) },
                        >,
                        { ::akt::__private::is_foreign!(SystemTime) },
                    >>::Sent,
                ),
                <Option<
                    time::SystemTime,
                > as ::akt::__private::StandIn<
                    (
                        ::akt::__private::Leaf<
                            { ::akt::__private::is_foreign!(time::SystemTime) },
                        >,
                    ),
                    { ::akt::__private::is_foreign!(time::SystemTime) },
                >>::Sent,
                String,
            >,
        };
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __DeskProtocol {
        type Remoting = <<DeskRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<DeskRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_due.info)(Self::__wire_due.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __DeskProtocol::Due { name, at, __reply } => {
                    match (Self::__wire_due
                        .send)(__out, Self::__wire_due.method, (name, at), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((name, at), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __DeskProtocol::Due {
                                    name,
                                    at,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __DeskProtocol::__Carried(__carried) => {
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
            if __method_due.answers(__method) {
                return match (Self::__wire_due.open)(__call, Self::__wire_due.method) {
                    ::core::result::Result::Ok(((name, at), __reply)) => {
                        ::core::result::Result::Ok(__DeskProtocol::Due {
                            name,
                            at,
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
    const _: () = ::akt::__private::assert_unique_methods(&[__method_due]);
};
