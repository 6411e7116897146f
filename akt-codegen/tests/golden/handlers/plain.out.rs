impl Counter {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    /// Adds to the count.
    pub fn add(&mut self, amount: u64) -> u64 {
        self.count += amount;
        self.count
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub async fn slow(&mut self, amount: u64, times: u8) -> Result<u64, CountError> {
        self.work(amount, times).await
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    fn reset(&mut self) {
        self.count = 0;
    }
    fn helper(&self) {}
    const LIMIT: u64 = { 5 };
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: ::akt::__private::Sends<u64>,
            _: ::akt::__private::Sends<u8>,
            _: ::akt::__private::Sends<CountError>,
            _: ::akt::__private::RequiresSerializable<
                <__CounterProtocol as ::akt::__private::WireProtocol>::Remoting,
                u64,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__CounterProtocol as ::akt::__private::WireProtocol>::Remoting,
                u8,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__CounterProtocol as ::akt::__private::WireProtocol>::Remoting,
                CountError,
            >,
        ) {}
    };
    const __method_add: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("add"),
        "add",
        ::akt::__private::Arguments::new(&["amount"]),
    );
    const __method_slow: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("slow"),
        "slow",
        ::akt::__private::Arguments::new(&["amount", "times"]),
    );
    const __method_reset: &::akt::__private::Method = &::akt::__private::Method::new(
            ::akt::__private::MethodId::of("reset"),
            "reset",
            ::akt::__private::Arguments::new(&[]),
        )
        .private(&[__method_add, __method_slow]);
    #[doc(hidden)]
    pub enum __CounterProtocol<__A = Counter> {
        Add { amount: u64, __reply: ::akt::__private::Reply<u64> },
        Slow {
            amount: u64,
            times: u8,
            __reply: ::akt::__private::Reply<u64, CountError>,
        },
        Reset { __reply: ::akt::__private::Reply<()> },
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
    impl ::akt::__private::Protocol for __CounterProtocol {
        const NEEDS_ABORT_HOOK: ::core::primitive::bool = {
            ::akt::__private::may_change_cache(
                &<<CounterRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::DURABILITY,
                ::core::option::Option::None,
            )
        };
        const UNDONE_FIELDS: ::core::option::Option<
            &'static [&'static ::core::primitive::str],
        > = ::core::option::Option::None;
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            match self {
                __CounterProtocol::Add { .. } => true,
                __CounterProtocol::Reset { .. } => true,
                _ => false,
            }
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __CounterProtocol::Add { .. } => "add",
                __CounterProtocol::Slow { .. } => "slow",
                __CounterProtocol::Reset { .. } => "reset",
                __CounterProtocol::__Signal(_) => "<signal>",
                __CounterProtocol::__Inbound(_) => "<inbound>",
                __CounterProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __CounterProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __CounterProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __CounterProtocol::__Signal(signal) => {
                    ::core::option::Option::Some(signal)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __CounterProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __CounterProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __CounterProtocol::__Signal(_) | __CounterProtocol::__Inbound(_) |
                __CounterProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __CounterProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __CounterProtocol::__Carried(__carried)
                }
                __plain => {
                    __CounterProtocol::__Carried(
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
                __CounterProtocol::__Carried(__carried) => {
                    ::core::result::Result::Ok(*__carried)
                }
                __plain => ::core::result::Result::Err(__plain),
            }
        }
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                __CounterProtocol::Add { amount, __reply } => {
                    ::core::option::Option::Some(__CounterProtocol::Add {
                        amount: ::akt::__private::CloneProbe(amount).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __CounterProtocol::Slow { amount, times, __reply } => {
                    ::core::option::Option::Some(__CounterProtocol::Slow {
                        amount: ::akt::__private::CloneProbe(amount).copy()?,
                        times: ::akt::__private::CloneProbe(times).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __CounterProtocol::Reset { __reply } => {
                    ::core::option::Option::Some(__CounterProtocol::Reset {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __CounterProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __CounterProtocol::Add { __reply, .. } => __reply.is_refused(),
                __CounterProtocol::Slow { __reply, .. } => __reply.is_refused(),
                __CounterProtocol::Reset { __reply, .. } => __reply.is_refused(),
                __CounterProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __CounterProtocol::Add { __reply, .. } => __reply.is_some(),
                __CounterProtocol::Slow { __reply, .. } => __reply.is_some(),
                __CounterProtocol::Reset { __reply, .. } => __reply.is_some(),
                __CounterProtocol::__Carried(__carried) => {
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
                __CounterProtocol::Add { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __CounterProtocol::Slow { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __CounterProtocol::Reset { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                _ => false,
            }
        }
        #[inline]
        fn failing_reply(
            &mut self,
        ) -> ::core::option::Option<&mut dyn ::akt::__private::FailingReply> {
            use ::akt::__private::NeverFails as _;
            match self {
                __CounterProtocol::Slow { __reply, .. } => {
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
                (__CounterProtocol::Add { amount: __argument, .. }, "amount") => {
                    ::core::option::Option::Some(__argument)
                }
                (__CounterProtocol::Slow { amount: __argument, .. }, "amount") => {
                    ::core::option::Option::Some(__argument)
                }
                (__CounterProtocol::Slow { times: __argument, .. }, "times") => {
                    ::core::option::Option::Some(__argument)
                }
                (__CounterProtocol::__Carried(__carried), __name) => {
                    ::akt::__private::Protocol::argument(&__carried.0, __name)
                }
                _ => ::core::option::Option::None,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<CounterRef>()?)
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                __CounterProtocol::Add { amount, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("amount", ::akt::__private::SpanProbe(amount).shown())],
                    )
                }
                __CounterProtocol::Slow { amount, times, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            ("amount", ::akt::__private::SpanProbe(amount).shown()),
                            ("times", ::akt::__private::SpanProbe(times).shown()),
                        ],
                    )
                }
                __CounterProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl CounterRef {
        /// Adds to the count.
        pub fn add(
            &self,
            amount: u64,
        ) -> ::akt::actor::Call<'_, __CounterProtocol, u64> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __CounterProtocol::Add {
                    amount,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __CounterProtocol::Add { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `slow` handler of `Counter`.
        pub fn slow(
            &self,
            amount: u64,
            times: u8,
        ) -> ::akt::actor::Call<'_, __CounterProtocol, u64, CountError> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __CounterProtocol::Slow {
                    amount,
                    times,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __CounterProtocol::Slow { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `reset` handler of `Counter`.
        fn reset(&self) -> ::akt::actor::Call<'_, __CounterProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __CounterProtocol::Reset {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __CounterProtocol::Reset { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl ::akt::__private::MergeHandlersBlocksIntoOne for Counter {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl CounterRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl CounterRef
    where
        for<'__r> Self: ::akt::__private::AddHandlerAttributeToTheMethod<'__r>,
    {
        pub fn helper(&self) {}
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for Counter {
        type Protocol = __CounterProtocol;
        type Ref = CounterRef;
        const FUTURES: &'static [(
            &'static ::core::primitive::str,
            ::core::primitive::usize,
        )] = &[
            (
                "slow",
                ::akt::__private::future_bytes(|
                    (__self, amount, times): (&'static mut Self, u64, u8)|
                Self::slow(__self, amount, times)),
            ),
        ];
        fn dispatch<'__a>(
            &'__a mut self,
            mut __message: __CounterProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            ::akt::__private::watch_failure(&mut __message);
            match __message {
                __CounterProtocol::Add { amount, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"add");
                    let __answer = Self::add(self, amount);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __CounterProtocol::Slow { amount, times, __reply } => {
                    let __slot = {
                        struct __Handler;
                        impl ::akt::__private::HandlerName for __Handler {
                            const NAME: &'static ::core::primitive::str = "slow";
                        }
                        __slot.named::<__Handler>()
                    };
                    let __slot = {
                        use ::akt::__private::NotMoved as _;
                        ::akt::__private::ShareProbe::<Self>::NEW.slot_mut(__slot)
                    };
                    __slot
                        .run_on_any_thread(async move {
                            let __errors = ::akt::__private::ErrorCounter(&"slow");
                            let __answer = Self::slow(self, amount, times).await;
                            __errors
                                .reply(
                                    __reply,
                                    ::akt::__private::ResultParts::into_result(__answer),
                                );
                        })
                }
                __CounterProtocol::Reset { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"reset");
                    let __answer = Self::reset(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __CounterProtocol::__Signal(_) => __slot.done(),
                __CounterProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __CounterProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __CounterProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const _: () = ::akt::__private::assert_future_fits::<Counter>("slow");
    const _: () = ::core::assert!(
        ! ::akt::__private::may_change_cache(& < < CounterRef as
        ::akt::__private::DeclaredRef > ::Actor as ::akt::__private::ActorSpec >
        ::DURABILITY, ::core::option::Option::None), "{}",
        "an `Err` from `slow` restores the stored fields, but not the `#[transient]` ones\n\nhelp: mark those `#[transient(keep)]` if they do not depend on the stored fields, or else repair them in an `#[on(abort)]` hook\nsee:  akt::docs::errors#akt0105"
    );
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all && ::akt::__private::TravelProbe::<u64>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<u8>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<CountError>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __CounterProtocol {
        const __wire_add: ::akt::__private::WireMethod<
            (u64,),
            u64,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_add);
        const __wire_slow: ::akt::__private::WireMethod<(u64, u8), u64, CountError> = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_slow);
        const __wire_reset: ::akt::__private::PrivateCodec<
            (),
            (),
            ::core::convert::Infallible,
        > = {
            use ::akt::__private::NotSerializable as _;
            ::akt::__private::PrivateProbe::<
                <Self as ::akt::__private::WireProtocol>::Remoting,
                (),
                (),
                ::core::convert::Infallible,
            >::CODEC
        };
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __CounterProtocol {
        type Remoting = <<CounterRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<CounterRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        const PRIVATE: &'static [::akt::__private::PrivateMethod] = &[
            ::akt::__private::PrivateMethod {
                method: __method_reset,
                info: Self::__wire_reset.info,
            },
        ];
        #[inline]
        fn is_local_only(&self) -> ::core::primitive::bool {
            match self {
                __CounterProtocol::Reset { .. } => Self::__wire_reset.info.is_none(),
                _ => false,
            }
        }
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_add.info)(Self::__wire_add.method),
                (Self::__wire_slow.info)(Self::__wire_slow.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __CounterProtocol::Add { amount, __reply } => {
                    match (Self::__wire_add
                        .send)(__out, Self::__wire_add.method, (amount,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((amount,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __CounterProtocol::Add {
                                    amount,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __CounterProtocol::Slow { amount, times, __reply } => {
                    match (Self::__wire_slow
                        .send)(__out, Self::__wire_slow.method, (amount, times), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((amount, times), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __CounterProtocol::Slow {
                                    amount,
                                    times,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __CounterProtocol::Reset { __reply } => {
                    match (Self::__wire_reset.send)(__out, __method_reset, (), __reply) {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __CounterProtocol::Reset {
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __CounterProtocol::__Carried(__carried) => {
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
            if __method_add.answers(__method) {
                return match (Self::__wire_add.open)(__call, Self::__wire_add.method) {
                    ::core::result::Result::Ok(((amount,), __reply)) => {
                        ::core::result::Result::Ok(__CounterProtocol::Add {
                            amount,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_slow.answers(__method) {
                return match (Self::__wire_slow.open)(__call, Self::__wire_slow.method) {
                    ::core::result::Result::Ok(((amount, times), __reply)) => {
                        ::core::result::Result::Ok(__CounterProtocol::Slow {
                            amount,
                            times,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_reset.answers(__method) {
                return match (Self::__wire_reset.open)(__call, __method_reset) {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__CounterProtocol::Reset {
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
        &[__method_add, __method_slow],
    );
};
