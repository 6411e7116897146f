impl r#struct {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn r#match(&mut self, r#type: u8, mut r#in: Vec<u8>) -> u8 {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn self_(&self) {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: ::akt::__private::Sends<u8>,
            _: ::akt::__private::Sends<Vec<u8>>,
            _: ::akt::__private::RequiresSerializable<
                <__structProtocol as ::akt::__private::WireProtocol>::Remoting,
                u8,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__structProtocol as ::akt::__private::WireProtocol>::Remoting,
                Vec<u8>,
            >,
        ) {}
    };
    const __method_match: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("match"),
        "match",
        ::akt::__private::Arguments::new(&["type", "in"]),
    );
    const __method_self_: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("self_"),
        "self_",
        ::akt::__private::Arguments::new(&[]),
    );
    #[doc(hidden)]
    pub enum __structProtocol<__A = r#struct> {
        Match { r#type: u8, r#in: Vec<u8>, __reply: ::akt::__private::Reply<u8> },
        _Self { __reply: ::akt::__private::Reply<()> },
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
    impl ::akt::__private::Protocol for __structProtocol {
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            true
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __structProtocol::Match { .. } => "match",
                __structProtocol::_Self { .. } => "self_",
                __structProtocol::__Signal(_) => "<signal>",
                __structProtocol::__Inbound(_) => "<inbound>",
                __structProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __structProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __structProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __structProtocol::__Signal(signal) => {
                    ::core::option::Option::Some(signal)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __structProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __structProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __structProtocol::__Signal(_) | __structProtocol::__Inbound(_) |
                __structProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __structProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __structProtocol::__Carried(__carried)
                }
                __plain => {
                    __structProtocol::__Carried(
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
                __structProtocol::__Carried(__carried) => {
                    ::core::result::Result::Ok(*__carried)
                }
                __plain => ::core::result::Result::Err(__plain),
            }
        }
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                __structProtocol::Match { r#type, r#in, __reply } => {
                    ::core::option::Option::Some(__structProtocol::Match {
                        r#type: ::akt::__private::CloneProbe(r#type).copy()?,
                        r#in: ::akt::__private::CloneProbe(r#in).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __structProtocol::_Self { __reply } => {
                    ::core::option::Option::Some(__structProtocol::_Self {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __structProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __structProtocol::Match { __reply, .. } => __reply.is_refused(),
                __structProtocol::_Self { __reply, .. } => __reply.is_refused(),
                __structProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __structProtocol::Match { __reply, .. } => __reply.is_some(),
                __structProtocol::_Self { __reply, .. } => __reply.is_some(),
                __structProtocol::__Carried(__carried) => {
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
                __structProtocol::Match { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __structProtocol::_Self { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __structProtocol::_Self { __reply, .. } => true,
                _ => false,
            }
        }
        fn argument(
            &self,
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            match (self, __name) {
                (__structProtocol::Match { r#type: __argument, .. }, "type") => {
                    ::core::option::Option::Some(__argument)
                }
                (__structProtocol::Match { r#in: __argument, .. }, "in") => {
                    ::core::option::Option::Some(__argument)
                }
                (__structProtocol::__Carried(__carried), __name) => {
                    ::akt::__private::Protocol::argument(&__carried.0, __name)
                }
                _ => ::core::option::Option::None,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<structRef>()?)
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                __structProtocol::Match { r#type, r#in, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            ("type", ::akt::__private::SpanProbe(r#type).shown()),
                            ("in", ::akt::__private::SpanProbe(r#in).shown()),
                        ],
                    )
                }
                __structProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl structRef {
        /// Creates a call to the `match` handler of `r#struct`.
        pub fn r#match(
            &self,
            r#type: u8,
            r#in: Vec<u8>,
        ) -> ::akt::actor::Call<'_, __structProtocol, u8> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __structProtocol::Match {
                    r#type,
                    r#in,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __structProtocol::Match { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `self_` handler of `r#struct`.
        pub fn self_(&self) -> ::akt::actor::Call<'_, __structProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __structProtocol::_Self {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __structProtocol::_Self { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl ::akt::__private::MergeHandlersBlocksIntoOne for r#struct {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl structRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for r#struct {
        type Protocol = __structProtocol;
        type Ref = structRef;
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __structProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                __structProtocol::Match { r#type, r#in, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"match");
                    let __answer = Self::r#match(self, r#type, r#in);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __structProtocol::_Self { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"self_");
                    let __answer = Self::self_(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __structProtocol::__Signal(_) => __slot.done(),
                __structProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __structProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __structProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all && ::akt::__private::TravelProbe::<u8>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<Vec<u8>>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __structProtocol {
        const __wire_match: ::akt::__private::WireMethod<
            (u8, Vec<u8>),
            u8,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_match);
        const __wire_self_: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_self_);
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __structProtocol {
        type Remoting = <<structRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<structRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_match.info)(Self::__wire_match.method),
                (Self::__wire_self_.info)(Self::__wire_self_.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __structProtocol::Match { r#type, r#in, __reply } => {
                    match (Self::__wire_match
                        .send)(__out, Self::__wire_match.method, (r#type, r#in), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((r#type, r#in), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __structProtocol::Match {
                                    r#type,
                                    r#in,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __structProtocol::_Self { __reply } => {
                    match (Self::__wire_self_
                        .send)(__out, Self::__wire_self_.method, (), __reply)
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
                                message: __structProtocol::_Self { __reply },
                            })
                        }
                    }
                }
                __structProtocol::__Carried(__carried) => {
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
            if __method_match.answers(__method) {
                return match (Self::__wire_match.open)(__call, Self::__wire_match.method)
                {
                    ::core::result::Result::Ok(((r#type, r#in), __reply)) => {
                        ::core::result::Result::Ok(__structProtocol::Match {
                            r#type,
                            r#in,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_self_.answers(__method) {
                return match (Self::__wire_self_.open)(__call, Self::__wire_self_.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__structProtocol::_Self { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            ::core::result::Result::Err(__call.unknown_method())
        }
    }
    const _: () = ::akt::__private::assert_unique_methods(
        &[__method_match, __method_self_],
    );
};
