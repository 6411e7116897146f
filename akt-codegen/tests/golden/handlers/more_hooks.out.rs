impl Door {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    fn renewed(&mut self) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    async fn leaves(&mut self, ctx: &mut Ctx) -> Result<(), StartError> {
        Ok(())
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    fn changed(&mut self, before: DoorState, ctx: &mut Ctx<Self>) {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types() {}
    };
    #[doc(hidden)]
    pub enum __DoorProtocol<__A = Door> {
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
    impl ::akt::__private::Protocol for __DoorProtocol {
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __DoorProtocol::__Signal(_) => "<signal>",
                __DoorProtocol::__Inbound(_) => "<inbound>",
                __DoorProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __DoorProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __DoorProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __DoorProtocol::__Signal(signal) => ::core::option::Option::Some(signal),
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __DoorProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __DoorProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __DoorProtocol::__Signal(_) | __DoorProtocol::__Inbound(_) |
                __DoorProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __DoorProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __DoorProtocol::__Carried(__carried)
                }
                __plain => {
                    __DoorProtocol::__Carried(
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
                __DoorProtocol::__Carried(__carried) => {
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
    #[allow(clippy::all, clippy::pedantic)]
    impl DoorRef {}
    #[automatically_derived]
    impl ::akt::__private::MergeHandlersBlocksIntoOne for Door {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl DoorRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for Door {
        type Protocol = __DoorProtocol;
        type Ref = DoorRef;
        const HAS_RESTART: ::core::primitive::bool = true;
        const HAS_PASSIVATE: ::core::primitive::bool = true;
        const HAS_STATE_CHANGE: ::core::primitive::bool = true;
        fn moment<'__a>(
            &'__a mut self,
            __moment: ::akt::__private::HookEvent<
                <Self as ::akt::__private::ActorSpec>::State,
            >,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::HookSlot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __moment {
                ::akt::__private::HookEvent::Restart => {
                    __slot
                        .done(
                            ::akt::__private::HookResult::into_result(
                                Self::renewed(self),
                            ),
                        )
                }
                ::akt::__private::HookEvent::Passivate => {
                    let __slot = {
                        use ::akt::__private::NotMoved as _;
                        ::akt::__private::ShareProbe::<Self>::NEW.slot_mut(__slot)
                    };
                    __slot
                        .run_on_any_thread(async move {
                            ::akt::__private::HookResult::into_result({
                                use ::akt::__private::NotBoxed as _;
                                ::akt::__private::HookProbe(
                                        Self::leaves(
                                                self,
                                                <Ctx as ::akt::__private::ContextOf<Self>>::lent_mut(__ctx),
                                            )
                                            .await,
                                    )
                                    .converted()
                            })
                        })
                }
                ::akt::__private::HookEvent::StateChange(before) => {
                    __slot
                        .done(
                            ::akt::__private::HookResult::into_result(
                                Self::changed(
                                    self,
                                    before,
                                    <Ctx<
                                        Self,
                                    > as ::akt::__private::ContextOf<Self>>::lent_mut(__ctx),
                                ),
                            ),
                        )
                }
                _ => __slot.done(::core::result::Result::Ok(())),
            }
        }
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __DoorProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                __DoorProtocol::__Signal(_) => __slot.done(),
                __DoorProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __DoorProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __DoorProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __DoorProtocol {}
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __DoorProtocol {
        type Remoting = <<DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __DoorProtocol::__Carried(__carried) => {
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
    const _: () = ::akt::__private::assert_unique_methods(&[]);
};
