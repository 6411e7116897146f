#[cfg(unix)]
impl Meter {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    /// Ticks.
    #[cfg(feature = "ticks")]
    #[instrument(skip(self))]
    #[deprecated]
    #[must_use]
    #[allow(unused_variables)]
    pub fn tick(&mut self) -> u64 {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[cfg_attr(feature = "docs", doc = "Tocks.", inline)]
    #[cfg_attr(test, cfg(windows), inline)]
    pub(crate) fn tock(&mut self, tock: Tock) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[cfg(windows)]
    fn start(&mut self) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[cfg(windows)]
    fn terminated(&mut self, terminated: Terminated) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[cfg(a)]
    pub fn either(&self) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[cfg(not(a))]
    pub fn either(&self) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[cfg(a)]
    fn stop(&mut self) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[cfg(not(a))]
    fn stop(&mut self) {}
}
#[cfg(unix)]
#[allow(deprecated)]
const _: () = {
    #[cfg(unix)]
    #[allow(deprecated)]
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            #[cfg(feature = "ticks")]
            _: ::akt::__private::Sends<u64>,
            #[cfg_attr(test, cfg(windows))]
            _: ::akt::__private::Sends<Tock>,
            #[cfg(feature = "ticks")]
            _: ::akt::__private::RequiresSerializable<
                <__MeterProtocol as ::akt::__private::WireProtocol>::Remoting,
                u64,
            >,
            #[cfg_attr(test, cfg(windows))]
            _: ::akt::__private::RequiresSerializable<
                <__MeterProtocol as ::akt::__private::WireProtocol>::Remoting,
                Tock,
            >,
        ) {}
    };
    #[cfg(feature = "ticks")]
    const __method_tick: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("tick"),
        "tick",
        ::akt::__private::Arguments::new(&[]),
    );
    #[cfg_attr(test, cfg(windows))]
    const __method_tock: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("tock"),
        "tock",
        ::akt::__private::Arguments::new(&["tock"]),
    );
    #[cfg(a)]
    const __method_either: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("either"),
        "either",
        ::akt::__private::Arguments::new(&[]),
    );
    #[cfg(not(a))]
    const __method_either: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("either"),
        "either",
        ::akt::__private::Arguments::new(&[]),
    );
    #[cfg(unix)]
    #[allow(deprecated)]
    #[doc(hidden)]
    pub enum __MeterProtocol<__A = Meter> {
        #[cfg(feature = "ticks")]
        Tick { __reply: ::akt::__private::Reply<u64> },
        #[cfg_attr(test, cfg(windows))]
        Tock { tock: Tock, __reply: ::akt::__private::Reply<()> },
        #[cfg(a)]
        Either { __reply: ::akt::__private::Reply<()> },
        #[cfg(not(a))]
        Either { __reply: ::akt::__private::Reply<()> },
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
    #[cfg(unix)]
    #[allow(deprecated)]
    #[automatically_derived]
    impl ::akt::__private::Protocol for __MeterProtocol {
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            true
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                #[cfg(feature = "ticks")]
                __MeterProtocol::Tick { .. } => "tick",
                #[cfg_attr(test, cfg(windows))]
                __MeterProtocol::Tock { .. } => "tock",
                #[cfg(a)]
                __MeterProtocol::Either { .. } => "either",
                #[cfg(not(a))]
                __MeterProtocol::Either { .. } => "either",
                __MeterProtocol::__Signal(_) => "<signal>",
                __MeterProtocol::__Inbound(_) => "<inbound>",
                __MeterProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __MeterProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __MeterProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __MeterProtocol::__Signal(signal) => ::core::option::Option::Some(signal),
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __MeterProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __MeterProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __MeterProtocol::__Signal(_) | __MeterProtocol::__Inbound(_) |
                __MeterProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __MeterProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __MeterProtocol::__Carried(__carried)
                }
                __plain => {
                    __MeterProtocol::__Carried(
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
                __MeterProtocol::__Carried(__carried) => {
                    ::core::result::Result::Ok(*__carried)
                }
                __plain => ::core::result::Result::Err(__plain),
            }
        }
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                #[cfg(feature = "ticks")]
                __MeterProtocol::Tick { __reply } => {
                    ::core::option::Option::Some(__MeterProtocol::Tick {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                #[cfg_attr(test, cfg(windows))]
                __MeterProtocol::Tock { tock, __reply } => {
                    ::core::option::Option::Some(__MeterProtocol::Tock {
                        tock: ::akt::__private::CloneProbe(tock).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                #[cfg(a)]
                __MeterProtocol::Either { __reply } => {
                    ::core::option::Option::Some(__MeterProtocol::Either {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                #[cfg(not(a))]
                __MeterProtocol::Either { __reply } => {
                    ::core::option::Option::Some(__MeterProtocol::Either {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __MeterProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                #[cfg(feature = "ticks")]
                __MeterProtocol::Tick { __reply, .. } => __reply.is_refused(),
                #[cfg_attr(test, cfg(windows))]
                __MeterProtocol::Tock { __reply, .. } => __reply.is_refused(),
                #[cfg(a)]
                __MeterProtocol::Either { __reply, .. } => __reply.is_refused(),
                #[cfg(not(a))]
                __MeterProtocol::Either { __reply, .. } => __reply.is_refused(),
                __MeterProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                #[cfg(feature = "ticks")]
                __MeterProtocol::Tick { __reply, .. } => __reply.is_some(),
                #[cfg_attr(test, cfg(windows))]
                __MeterProtocol::Tock { __reply, .. } => __reply.is_some(),
                #[cfg(a)]
                __MeterProtocol::Either { __reply, .. } => __reply.is_some(),
                #[cfg(not(a))]
                __MeterProtocol::Either { __reply, .. } => __reply.is_some(),
                __MeterProtocol::__Carried(__carried) => {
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
                #[cfg(feature = "ticks")]
                __MeterProtocol::Tick { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                #[cfg_attr(test, cfg(windows))]
                __MeterProtocol::Tock { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                #[cfg(a)]
                __MeterProtocol::Either { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                #[cfg(not(a))]
                __MeterProtocol::Either { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                #[cfg(a)]
                __MeterProtocol::Either { __reply, .. } => true,
                #[cfg(not(a))]
                __MeterProtocol::Either { __reply, .. } => true,
                _ => false,
            }
        }
        fn argument(
            &self,
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            match (self, __name) {
                #[cfg_attr(test, cfg(windows))]
                (__MeterProtocol::Tock { tock: __argument, .. }, "tock") => {
                    ::core::option::Option::Some(__argument)
                }
                (__MeterProtocol::__Carried(__carried), __name) => {
                    ::akt::__private::Protocol::argument(&__carried.0, __name)
                }
                _ => ::core::option::Option::None,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<MeterRef>()?)
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                #[cfg_attr(test, cfg(windows))]
                __MeterProtocol::Tock { tock, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("tock", ::akt::__private::SpanProbe(tock).shown())],
                    )
                }
                __MeterProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[cfg(unix)]
    #[allow(deprecated)]
    #[allow(clippy::all, clippy::pedantic)]
    impl MeterRef {
        /// Ticks.
        #[cfg(feature = "ticks")]
        #[deprecated]
        #[must_use]
        #[allow(unused_variables)]
        pub fn tick(&self) -> ::akt::actor::Call<'_, __MeterProtocol, u64> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __MeterProtocol::Tick {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __MeterProtocol::Tick { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `tock` handler of `Meter`.
        #[cfg_attr(feature = "docs", doc = "Tocks.")]
        #[cfg_attr(test, cfg(windows))]
        pub(crate) fn tock(
            &self,
            tock: Tock,
        ) -> ::akt::actor::Call<'_, __MeterProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __MeterProtocol::Tock {
                    tock,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __MeterProtocol::Tock { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `either` handler of `Meter`.
        #[cfg(a)]
        pub fn either(&self) -> ::akt::actor::Call<'_, __MeterProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __MeterProtocol::Either {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __MeterProtocol::Either { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `either` handler of `Meter`.
        #[cfg(not(a))]
        pub fn either(&self) -> ::akt::actor::Call<'_, __MeterProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __MeterProtocol::Either {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __MeterProtocol::Either { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[cfg(unix)]
    #[allow(deprecated)]
    #[automatically_derived]
    impl ::akt::__private::MergeHandlersBlocksIntoOne for Meter {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl MeterRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[cfg(unix)]
    #[allow(deprecated)]
    #[automatically_derived]
    impl ::akt::__private::Actor for Meter {
        type Protocol = __MeterProtocol;
        type Ref = MeterRef;
        #[cfg(windows)]
        const HAS_START: ::core::primitive::bool = true;
        #[cfg(windows)]
        fn start<'__a>(
            &'__a mut self,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::HookSlot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            __slot.done(::akt::__private::HookResult::into_result(Self::start(self)))
        }
        #[cfg(a)]
        const HAS_STOP: ::core::primitive::bool = true;
        #[cfg(a)]
        fn stop<'__a>(
            &'__a mut self,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::HookSlot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            __slot.done(::akt::__private::HookResult::into_result(Self::stop(self)))
        }
        #[cfg(not(a))]
        const HAS_STOP: ::core::primitive::bool = true;
        #[cfg(not(a))]
        fn stop<'__a>(
            &'__a mut self,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::HookSlot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            __slot.done(::akt::__private::HookResult::into_result(Self::stop(self)))
        }
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __MeterProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                #[cfg(feature = "ticks")]
                __MeterProtocol::Tick { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"tick");
                    let __answer = Self::tick(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                #[cfg_attr(test, cfg(windows))]
                __MeterProtocol::Tock { tock, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"tock");
                    let __answer = Self::tock(self, tock);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                #[cfg(a)]
                __MeterProtocol::Either { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"either");
                    let __answer = Self::either(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                #[cfg(not(a))]
                __MeterProtocol::Either { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"either");
                    let __answer = Self::either(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                #[cfg(windows)]
                __MeterProtocol::__Signal(
                    ::akt::__private::Signal::Terminated(__terminated),
                ) => {
                    let terminated = *__terminated;
                    Self::terminated(self, terminated);
                    __slot.done()
                }
                __MeterProtocol::__Signal(_) => __slot.done(),
                __MeterProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __MeterProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __MeterProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    #[cfg(unix)]
    #[allow(deprecated)]
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        #[cfg(feature = "ticks")]
        let __all = __all && ::akt::__private::TravelProbe::<u64>::TRAVELS;
        #[cfg_attr(test, cfg(windows))]
        let __all = __all && ::akt::__private::TravelProbe::<Tock>::TRAVELS;
        __all
    };
    #[cfg(unix)]
    #[allow(deprecated)]
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __MeterProtocol {
        #[cfg(feature = "ticks")]
        const __wire_tick: ::akt::__private::WireMethod<
            (),
            u64,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_tick);
        #[cfg_attr(test, cfg(windows))]
        const __wire_tock: ::akt::__private::WireMethod<
            (Tock,),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_tock);
        #[cfg(a)]
        const __wire_either: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_either);
        #[cfg(not(a))]
        const __wire_either: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_either);
    }
    #[cfg(unix)]
    #[allow(deprecated)]
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __MeterProtocol {
        type Remoting = <<MeterRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<MeterRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                #[cfg(feature = "ticks")]
                (Self::__wire_tick.info)(Self::__wire_tick.method),
                #[cfg_attr(test, cfg(windows))]
                (Self::__wire_tock.info)(Self::__wire_tock.method),
                #[cfg(a)]
                (Self::__wire_either.info)(Self::__wire_either.method),
                #[cfg(not(a))]
                (Self::__wire_either.info)(Self::__wire_either.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                #[cfg(feature = "ticks")]
                __MeterProtocol::Tick { __reply } => {
                    match (Self::__wire_tick
                        .send)(__out, Self::__wire_tick.method, (), __reply)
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
                                message: __MeterProtocol::Tick { __reply },
                            })
                        }
                    }
                }
                #[cfg_attr(test, cfg(windows))]
                __MeterProtocol::Tock { tock, __reply } => {
                    match (Self::__wire_tock
                        .send)(__out, Self::__wire_tock.method, (tock,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((tock,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __MeterProtocol::Tock {
                                    tock,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                #[cfg(a)]
                __MeterProtocol::Either { __reply } => {
                    match (Self::__wire_either
                        .send)(__out, Self::__wire_either.method, (), __reply)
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
                                message: __MeterProtocol::Either { __reply },
                            })
                        }
                    }
                }
                #[cfg(not(a))]
                __MeterProtocol::Either { __reply } => {
                    match (Self::__wire_either
                        .send)(__out, Self::__wire_either.method, (), __reply)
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
                                message: __MeterProtocol::Either { __reply },
                            })
                        }
                    }
                }
                __MeterProtocol::__Carried(__carried) => {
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
            #[cfg(feature = "ticks")]
            if __method_tick.answers(__method) {
                return match (Self::__wire_tick.open)(__call, Self::__wire_tick.method) {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__MeterProtocol::Tick { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            #[cfg_attr(test, cfg(windows))]
            if __method_tock.answers(__method) {
                return match (Self::__wire_tock.open)(__call, Self::__wire_tock.method) {
                    ::core::result::Result::Ok(((tock,), __reply)) => {
                        ::core::result::Result::Ok(__MeterProtocol::Tock {
                            tock,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            #[cfg(a)]
            if __method_either.answers(__method) {
                return match (Self::__wire_either
                    .open)(__call, Self::__wire_either.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__MeterProtocol::Either { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            #[cfg(not(a))]
            if __method_either.answers(__method) {
                return match (Self::__wire_either
                    .open)(__call, Self::__wire_either.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__MeterProtocol::Either { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            ::core::result::Result::Err(__call.unknown_method())
        }
    }
    #[cfg(unix)]
    #[allow(deprecated)]
    const _: () = ::akt::__private::assert_unique_methods(
        &[
            #[cfg(feature = "ticks")]
            __method_tick,
            #[cfg_attr(test, cfg(windows))]
            __method_tock,
            #[cfg(a)]
            __method_either,
            #[cfg(not(a))]
            __method_either,
        ],
    );
    #[cfg_attr(test, cfg(windows))]
    #[cfg(unix)]
    #[allow(deprecated)]
    #[automatically_derived]
    impl ::akt::__private::Accepts<Tock> for __MeterProtocol {
        type Ok = ();
        type Err = ::core::convert::Infallible;
        fn wrap(message: Tock) -> Self {
            __MeterProtocol::Tock {
                tock: message,
                __reply: ::akt::__private::Reply::none(),
            }
        }
        fn unwrap(self) -> ::core::result::Result<Tock, Self> {
            match self {
                __MeterProtocol::Tock { tock: __message, .. } => {
                    ::core::result::Result::Ok(__message)
                }
                __MeterProtocol::__Carried(__carried) => {
                    ::akt::__private::unwrap_carried(*__carried)
                }
                __other => ::core::result::Result::Err(__other),
            }
        }
        fn reply(
            &mut self,
        ) -> ::core::option::Option<
            &mut ::akt::__private::Reply<(), ::core::convert::Infallible>,
        > {
            match self {
                __MeterProtocol::Tock { __reply, .. } => {
                    ::core::option::Option::Some(__reply)
                }
                __MeterProtocol::__Carried(__carried) => {
                    <Self as ::akt::__private::Accepts<Tock>>::reply(&mut __carried.0)
                }
                _ => ::core::option::Option::None,
            }
        }
    }
};
