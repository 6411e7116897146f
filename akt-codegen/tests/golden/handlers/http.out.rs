impl Account {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    /// Returns the balance.
    pub fn balance(&self, days_ago: u8) -> u64 {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn watch(&self, last_event_id: u64) -> Result<Streaming<u64>, Closed> {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    fn check(&self, call: &CallInfo, ctx: &Ctx<Self>) -> bool {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: ::akt::__private::Sends<u8>,
            _: ::akt::__private::Sends<u64>,
            _: ::akt::__private::Sends<Streaming<u64>>,
            _: ::akt::__private::Sends<Closed>,
            _: ::akt::__private::RequiresSerializable<
                <__AccountProtocol as ::akt::__private::WireProtocol>::Remoting,
                u8,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__AccountProtocol as ::akt::__private::WireProtocol>::Remoting,
                u64,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__AccountProtocol as ::akt::__private::WireProtocol>::Remoting,
                Streaming<u64>,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__AccountProtocol as ::akt::__private::WireProtocol>::Remoting,
                Closed,
            >,
            _: ::akt::__private::ForOtherNodes<
                <<AccountRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting,
            >,
            _: ::akt::__private::ForOtherNodes<
                <<AccountRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting,
            >,
        ) {}
    };
    const __method_balance: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("balance"),
        "balance",
        ::akt::__private::Arguments::new(&["days_ago"]),
    );
    const __method_watch: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("watch"),
        "watch",
        ::akt::__private::Arguments::new(&["last_event_id"]),
    );
    impl Account {
        #[doc(hidden)]
        fn __defaults_of_balance(
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<
            ::akt::__private::std::boxed::Box<dyn ::core::any::Any>,
        > {
            match __name {
                "days_ago" => {
                    let __value: u8 = 0;
                    ::core::option::Option::Some(
                        ::akt::__private::std::boxed::Box::new(__value),
                    )
                }
                _ => ::core::option::Option::None,
            }
        }
    }
    #[doc(hidden)]
    pub enum __AccountProtocol<__A = Account> {
        Balance { days_ago: u8, __reply: ::akt::__private::Reply<u64> },
        Watch {
            last_event_id: u64,
            __reply: ::akt::__private::Reply<Streaming<u64>, Closed>,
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
    impl ::akt::__private::Protocol for __AccountProtocol {
        const CHECKS_CALLER: ::core::primitive::bool = true;
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            true
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __AccountProtocol::Balance { .. } => "balance",
                __AccountProtocol::Watch { .. } => "watch",
                __AccountProtocol::__Signal(_) => "<signal>",
                __AccountProtocol::__Inbound(_) => "<inbound>",
                __AccountProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __AccountProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __AccountProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __AccountProtocol::__Signal(signal) => {
                    ::core::option::Option::Some(signal)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __AccountProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __AccountProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __AccountProtocol::__Signal(_) | __AccountProtocol::__Inbound(_) |
                __AccountProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __AccountProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __AccountProtocol::__Carried(__carried)
                }
                __plain => {
                    __AccountProtocol::__Carried(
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
                __AccountProtocol::__Carried(__carried) => {
                    ::core::result::Result::Ok(*__carried)
                }
                __plain => ::core::result::Result::Err(__plain),
            }
        }
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                __AccountProtocol::Balance { days_ago, __reply } => {
                    ::core::option::Option::Some(__AccountProtocol::Balance {
                        days_ago: ::akt::__private::CloneProbe(days_ago).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __AccountProtocol::Watch { last_event_id, __reply } => {
                    ::core::option::Option::Some(__AccountProtocol::Watch {
                        last_event_id: ::akt::__private::CloneProbe(last_event_id)
                            .copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __AccountProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::Balance { __reply, .. } => __reply.is_refused(),
                __AccountProtocol::Watch { __reply, .. } => __reply.is_refused(),
                __AccountProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::Balance { __reply, .. } => __reply.is_some(),
                __AccountProtocol::Watch { __reply, .. } => __reply.is_some(),
                __AccountProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_ask(&__carried.0)
                }
                _ => false,
            }
        }
        #[inline]
        fn replies_with_stream(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::Watch { __reply, .. } => true,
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
                __AccountProtocol::Balance { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __AccountProtocol::Watch { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::Balance { __reply, .. } => true,
                __AccountProtocol::Watch { __reply, .. } => true,
                _ => false,
            }
        }
        #[inline]
        fn failing_reply(
            &mut self,
        ) -> ::core::option::Option<&mut dyn ::akt::__private::FailingReply> {
            use ::akt::__private::NeverFails as _;
            match self {
                __AccountProtocol::Watch { __reply, .. } => {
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
                (__AccountProtocol::Balance { days_ago: __argument, .. }, "days_ago") => {
                    ::core::option::Option::Some(__argument)
                }
                (
                    __AccountProtocol::Watch { last_event_id: __argument, .. },
                    "last_event_id",
                ) => ::core::option::Option::Some(__argument),
                (__AccountProtocol::__Carried(__carried), __name) => {
                    ::akt::__private::Protocol::argument(&__carried.0, __name)
                }
                _ => ::core::option::Option::None,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<AccountRef>()?)
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                __AccountProtocol::Balance { days_ago, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("days_ago", ::akt::__private::SpanProbe(days_ago).shown())],
                    )
                }
                __AccountProtocol::Watch { last_event_id, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            (
                                "last_event_id",
                                ::akt::__private::SpanProbe(last_event_id).shown(),
                            ),
                        ],
                    )
                }
                __AccountProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl AccountRef {
        /// Returns the balance.
        pub fn balance(
            &self,
            days_ago: u8,
        ) -> ::akt::actor::Call<'_, __AccountProtocol, u64> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __AccountProtocol::Balance {
                    days_ago,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __AccountProtocol::Balance { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `watch` handler of `Account`.
        pub fn watch(
            &self,
            last_event_id: u64,
        ) -> ::akt::actor::Call<'_, __AccountProtocol, Streaming<u64>, Closed> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __AccountProtocol::Watch {
                    last_event_id,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __AccountProtocol::Watch { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl ::akt::__private::MergeHandlersBlocksIntoOne for Account {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl AccountRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for Account {
        type Protocol = __AccountProtocol;
        type Ref = AccountRef;
        const HAS_CALL: ::core::primitive::bool = true;
        fn __permits_call(
            &self,
            __call: &::akt::__private::CallInfo,
            __ctx: &::akt::__private::Ctx<Self>,
        ) -> ::core::primitive::bool {
            Self::check(
                self,
                __call,
                <Ctx<Self> as ::akt::__private::ContextOf<Self>>::lent(__ctx),
            )
        }
        fn dispatch<'__a>(
            &'__a mut self,
            mut __message: __AccountProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            ::akt::__private::watch_failure(&mut __message);
            match __message {
                __AccountProtocol::Balance { days_ago, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"balance");
                    let __answer = {
                        let __reading = ::akt::__private::Reading::enter();
                        Self::balance(self, days_ago)
                    };
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __AccountProtocol::Watch { last_event_id, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"watch");
                    let __answer = {
                        let __reading = ::akt::__private::Reading::enter();
                        Self::watch(self, last_event_id)
                    };
                    __errors
                        .reply(
                            __reply,
                            ::akt::__private::ResultParts::into_result(__answer),
                        );
                    __slot.done()
                }
                __AccountProtocol::__Signal(_) => __slot.done(),
                __AccountProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __AccountProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __AccountProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all && ::akt::__private::TravelProbe::<u8>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<u64>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<Streaming<u64>>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<Closed>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __AccountProtocol {
        const __method_balance: &'static ::akt::__private::Method = &::akt::__private::Method::new(
            ::akt::__private::MethodId::of("balance"),
            "balance",
            ::akt::__private::Arguments::new(&["days_ago"])
                .or(<Account>::__defaults_of_balance),
        );
        const __wire_balance: ::akt::__private::WireMethod<
            (u8,),
            u64,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(Self::__method_balance);
        const __wire_watch: ::akt::__private::WireMethod<
            (u64,),
            Streaming<u64>,
            Closed,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_watch);
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __AccountProtocol {
        type Remoting = <<AccountRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<AccountRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_balance.info)(Self::__wire_balance.method),
                (Self::__wire_watch.info)(Self::__wire_watch.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __AccountProtocol::Balance { days_ago, __reply } => {
                    match (Self::__wire_balance
                        .send)(__out, Self::__wire_balance.method, (days_ago,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((days_ago,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __AccountProtocol::Balance {
                                    days_ago,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __AccountProtocol::Watch { last_event_id, __reply } => {
                    match (Self::__wire_watch
                        .send)(
                        __out,
                        Self::__wire_watch.method,
                        (last_event_id,),
                        __reply,
                    )
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((last_event_id,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __AccountProtocol::Watch {
                                    last_event_id,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __AccountProtocol::__Carried(__carried) => {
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
            if __method_balance.answers(__method) {
                return match (Self::__wire_balance
                    .open)(__call, Self::__wire_balance.method)
                {
                    ::core::result::Result::Ok(((days_ago,), __reply)) => {
                        ::core::result::Result::Ok(__AccountProtocol::Balance {
                            days_ago,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_watch.answers(__method) {
                return match (Self::__wire_watch.open)(__call, Self::__wire_watch.method)
                {
                    ::core::result::Result::Ok(((last_event_id,), __reply)) => {
                        ::core::result::Result::Ok(__AccountProtocol::Watch {
                            last_event_id,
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
    const _: () = ::akt::__private::assert_unique_methods(
        &[__method_balance, __method_watch],
    );
    ::akt::__private::with_http! {
        #[automatically_derived] impl ::akt::__private::HttpHandlers for Account { fn
        __http_methods() -> ::akt::__private::std::vec::Vec <
        ::akt::__private::HttpMethod > { ::core::convert::From::from([{ let _ :
        ::akt::__private::RequiresPlainData < u64 >; let _ :
        ::akt::__private::RequiresPlainData < u8 >; ::akt::__private::HttpMethod::new:: <
        u64, ::core::convert::Infallible > (__method_balance, "Returns the balance.",
        true).argument:: < u8 > (true) }, { let _ : ::akt::__private::RequiresPlainData <
        u64 >; let _ : ::akt::__private::RequiresPlainData < u64 >;
        ::akt::__private::HttpMethod::streaming:: < u64, Closed > (__method_watch, "",
        true).argument:: < u64 > (false) }]) } }
    }
};
