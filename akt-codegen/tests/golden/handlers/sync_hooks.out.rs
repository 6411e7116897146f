#[akt::handlers]
struct NotOurs;
impl Watcher {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    fn begin(&mut self) -> io::Result<()> {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    async fn end(&self, ctx: &Ctx) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    fn gone(&mut self, who: Terminated) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn ping(&self) {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types() {}
    };
    const __method_ping: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("ping"),
        "ping",
        ::akt::__private::Arguments::new(&[]),
    );
    #[doc(hidden)]
    pub enum __WatcherProtocol<__A = Watcher> {
        Ping { __reply: ::akt::__private::Reply<()> },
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
    impl ::akt::__private::Protocol for __WatcherProtocol {
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            true
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __WatcherProtocol::Ping { .. } => "ping",
                __WatcherProtocol::__Signal(_) => "<signal>",
                __WatcherProtocol::__Inbound(_) => "<inbound>",
                __WatcherProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __WatcherProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __WatcherProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __WatcherProtocol::__Signal(signal) => {
                    ::core::option::Option::Some(signal)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __WatcherProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __WatcherProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __WatcherProtocol::__Signal(_) | __WatcherProtocol::__Inbound(_) |
                __WatcherProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __WatcherProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __WatcherProtocol::__Carried(__carried)
                }
                __plain => {
                    __WatcherProtocol::__Carried(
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
                __WatcherProtocol::__Carried(__carried) => {
                    ::core::result::Result::Ok(*__carried)
                }
                __plain => ::core::result::Result::Err(__plain),
            }
        }
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                __WatcherProtocol::Ping { __reply } => {
                    ::core::option::Option::Some(__WatcherProtocol::Ping {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __WatcherProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __WatcherProtocol::Ping { __reply, .. } => __reply.is_refused(),
                __WatcherProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __WatcherProtocol::Ping { __reply, .. } => __reply.is_some(),
                __WatcherProtocol::__Carried(__carried) => {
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
                __WatcherProtocol::Ping { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __WatcherProtocol::Ping { __reply, .. } => true,
                _ => false,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<WatcherRef>()?)
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl WatcherRef {
        /// Creates a call to the `ping` handler of `Watcher`.
        pub fn ping(&self) -> ::akt::actor::Call<'_, __WatcherProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __WatcherProtocol::Ping {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __WatcherProtocol::Ping { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl ::akt::__private::MergeHandlersBlocksIntoOne for Watcher {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl WatcherRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for Watcher {
        type Protocol = __WatcherProtocol;
        type Ref = WatcherRef;
        const HAS_START: ::core::primitive::bool = true;
        fn start<'__a>(
            &'__a mut self,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::HookSlot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            __slot
                .done(
                    ::akt::__private::HookResult::into_result({
                        use ::akt::__private::NotBoxed as _;
                        ::akt::__private::HookProbe(Self::begin(self)).converted()
                    }),
                )
        }
        const HAS_STOP: ::core::primitive::bool = true;
        fn stop<'__a>(
            &'__a mut self,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::HookSlot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            let __slot = {
                use ::akt::__private::{NotMoved as _, NotShared as _};
                ::akt::__private::ShareProbe::<Self>::NEW.slot(__slot)
            };
            __slot
                .run_on_any_thread(async move {
                    ::akt::__private::HookResult::into_result(
                        Self::end(
                                self,
                                <Ctx as ::akt::__private::ContextOf<Self>>::lent(__ctx),
                            )
                            .await,
                    )
                })
        }
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __WatcherProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                __WatcherProtocol::Ping { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"ping");
                    let __answer = Self::ping(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __WatcherProtocol::__Signal(
                    ::akt::__private::Signal::Terminated(__terminated),
                ) => {
                    let who = *__terminated;
                    Self::gone(self, who);
                    __slot.done()
                }
                __WatcherProtocol::__Signal(_) => __slot.done(),
                __WatcherProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __WatcherProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __WatcherProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __WatcherProtocol {
        const __wire_ping: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_ping);
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __WatcherProtocol {
        type Remoting = <<WatcherRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<WatcherRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_ping.info)(Self::__wire_ping.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __WatcherProtocol::Ping { __reply } => {
                    match (Self::__wire_ping
                        .send)(__out, Self::__wire_ping.method, (), __reply)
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
                                message: __WatcherProtocol::Ping { __reply },
                            })
                        }
                    }
                }
                __WatcherProtocol::__Carried(__carried) => {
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
            if __method_ping.answers(__method) {
                return match (Self::__wire_ping.open)(__call, Self::__wire_ping.method) {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__WatcherProtocol::Ping { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            ::core::result::Result::Err(__call.unknown_method())
        }
    }
    const _: () = ::akt::__private::assert_unique_methods(&[__method_ping]);
};
