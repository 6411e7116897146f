impl Account {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub async fn on_transfer(
        &mut self,
        transfer: Transfer,
        ctx: &Ctx,
    ) -> Result<(), BankError> {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    fn on_tick(&mut self, _tick: Tick) -> u8 {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: ::akt::__private::Sends<Transfer>,
            _: ::akt::__private::Sends<()>,
            _: ::akt::__private::Sends<BankError>,
            _: ::akt::__private::Sends<Tick>,
            _: ::akt::__private::Sends<u8>,
            _: ::akt::__private::RequiresSerializable<
                <__AccountProtocol as ::akt::__private::WireProtocol>::Remoting,
                Transfer,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__AccountProtocol as ::akt::__private::WireProtocol>::Remoting,
                (),
            >,
            _: ::akt::__private::RequiresSerializable<
                <__AccountProtocol as ::akt::__private::WireProtocol>::Remoting,
                BankError,
            >,
        ) {}
    };
    const __method_on_transfer: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("on_transfer"),
        "on_transfer",
        ::akt::__private::Arguments::new(&["transfer"]),
    );
    const __method_on_tick: &::akt::__private::Method = &::akt::__private::Method::new(
            ::akt::__private::MethodId::of("on_tick"),
            "on_tick",
            ::akt::__private::Arguments::new(&["tick"]),
        )
        .private(&[__method_on_transfer]);
    #[doc(hidden)]
    pub enum __AccountProtocol<__A = Account> {
        OnTransfer {
            transfer: Transfer,
            __reply: ::akt::__private::Reply<(), BankError>,
        },
        OnTick { _tick: Tick, __reply: ::akt::__private::Reply<u8> },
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
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::OnTick { .. } => true,
                _ => false,
            }
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __AccountProtocol::OnTransfer { .. } => "on_transfer",
                __AccountProtocol::OnTick { .. } => "on_tick",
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
                __AccountProtocol::OnTransfer { transfer, __reply } => {
                    ::core::option::Option::Some(__AccountProtocol::OnTransfer {
                        transfer: ::akt::__private::CloneProbe(transfer).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __AccountProtocol::OnTick { _tick, __reply } => {
                    ::core::option::Option::Some(__AccountProtocol::OnTick {
                        _tick: ::akt::__private::CloneProbe(_tick).copy()?,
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
                __AccountProtocol::OnTransfer { __reply, .. } => __reply.is_refused(),
                __AccountProtocol::OnTick { __reply, .. } => __reply.is_refused(),
                __AccountProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::OnTransfer { __reply, .. } => __reply.is_some(),
                __AccountProtocol::OnTick { __reply, .. } => __reply.is_some(),
                __AccountProtocol::__Carried(__carried) => {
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
                __AccountProtocol::OnTransfer { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __AccountProtocol::OnTick { __reply, .. } => {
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
                __AccountProtocol::OnTransfer { __reply, .. } => {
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
                (
                    __AccountProtocol::OnTransfer { transfer: __argument, .. },
                    "transfer",
                ) => ::core::option::Option::Some(__argument),
                (__AccountProtocol::OnTick { _tick: __argument, .. }, "_tick") => {
                    ::core::option::Option::Some(__argument)
                }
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
                __AccountProtocol::OnTransfer { transfer, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("transfer", ::akt::__private::SpanProbe(transfer).shown())],
                    )
                }
                __AccountProtocol::OnTick { _tick, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("_tick", ::akt::__private::SpanProbe(_tick).shown())],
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
        /// Creates a call to the `on_transfer` handler of `Account`.
        pub fn on_transfer(
            &self,
            transfer: Transfer,
        ) -> ::akt::actor::Call<'_, __AccountProtocol, (), BankError> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __AccountProtocol::OnTransfer {
                    transfer,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __AccountProtocol::OnTransfer { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `on_tick` handler of `Account`.
        fn on_tick(&self, _tick: Tick) -> ::akt::actor::Call<'_, __AccountProtocol, u8> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __AccountProtocol::OnTick {
                    _tick,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __AccountProtocol::OnTick { __reply, .. } => {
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
        const FUTURES: &'static [(
            &'static ::core::primitive::str,
            ::core::primitive::usize,
        )] = &[
            (
                "on_transfer",
                ::akt::__private::future_bytes(|
                    (__self, transfer, ctx): (&'static mut Self, Transfer, &'static Ctx)|
                Self::on_transfer(__self, transfer, ctx)),
            ),
        ];
        fn dispatch<'__a>(
            &'__a mut self,
            mut __message: __AccountProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            ::akt::__private::watch_failure(&mut __message);
            match __message {
                __AccountProtocol::OnTransfer { transfer, __reply } => {
                    let __slot = {
                        struct __Handler;
                        impl ::akt::__private::HandlerName for __Handler {
                            const NAME: &'static ::core::primitive::str = "on_transfer";
                        }
                        __slot.named::<__Handler>()
                    };
                    let __slot = {
                        use ::akt::__private::NotMoved as _;
                        ::akt::__private::ShareProbe::<Self>::NEW.slot_mut(__slot)
                    };
                    __slot
                        .run_on_any_thread(async move {
                            let __errors = ::akt::__private::ErrorCounter(
                                &"on_transfer",
                            );
                            let __answer = {
                                let __handler = ::core::pin::pin!(
                                    Self::on_transfer(self, transfer, < Ctx as
                                    ::akt::__private::ContextOf < Self >> ::lent(__ctx))
                                );
                                ::akt::__private::Answering::new(&__reply, __handler).await
                            };
                            __errors
                                .reply(
                                    __reply,
                                    ::akt::__private::ResultParts::into_result(__answer),
                                );
                        })
                }
                __AccountProtocol::OnTick { _tick, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"on_tick");
                    let __answer = Self::on_tick(self, _tick);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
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
    const _: () = ::akt::__private::assert_future_fits::<Account>("on_transfer");
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all && ::akt::__private::TravelProbe::<Transfer>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<()>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<BankError>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __AccountProtocol {
        const __wire_on_transfer: ::akt::__private::WireMethod<
            (Transfer,),
            (),
            BankError,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_on_transfer);
        const __wire_on_tick: ::akt::__private::PrivateCodec<
            (Tick,),
            u8,
            ::core::convert::Infallible,
        > = {
            use ::akt::__private::NotSerializable as _;
            ::akt::__private::PrivateProbe::<
                <Self as ::akt::__private::WireProtocol>::Remoting,
                (Tick,),
                u8,
                ::core::convert::Infallible,
            >::CODEC
        };
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __AccountProtocol {
        type Remoting = <<AccountRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<AccountRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        const PRIVATE: &'static [::akt::__private::PrivateMethod] = &[
            ::akt::__private::PrivateMethod {
                method: __method_on_tick,
                info: Self::__wire_on_tick.info,
            },
        ];
        #[inline]
        fn is_local_only(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::OnTick { .. } => Self::__wire_on_tick.info.is_none(),
                _ => false,
            }
        }
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_on_transfer.info)(Self::__wire_on_transfer.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __AccountProtocol::OnTransfer { transfer, __reply } => {
                    match (Self::__wire_on_transfer
                        .send)(
                        __out,
                        Self::__wire_on_transfer.method,
                        (transfer,),
                        __reply,
                    )
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((transfer,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __AccountProtocol::OnTransfer {
                                    transfer,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __AccountProtocol::OnTick { _tick, __reply } => {
                    match (Self::__wire_on_tick
                        .send)(__out, __method_on_tick, (_tick,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((_tick,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __AccountProtocol::OnTick {
                                    _tick,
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
            if __method_on_transfer.answers(__method) {
                return match (Self::__wire_on_transfer
                    .open)(__call, Self::__wire_on_transfer.method)
                {
                    ::core::result::Result::Ok(((transfer,), __reply)) => {
                        ::core::result::Result::Ok(__AccountProtocol::OnTransfer {
                            transfer,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_on_tick.answers(__method) {
                return match (Self::__wire_on_tick.open)(__call, __method_on_tick) {
                    ::core::result::Result::Ok(((_tick,), __reply)) => {
                        ::core::result::Result::Ok(__AccountProtocol::OnTick {
                            _tick,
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
    const _: () = ::akt::__private::assert_unique_methods(&[__method_on_transfer]);
    #[automatically_derived]
    impl ::akt::__private::Accepts<Transfer> for __AccountProtocol {
        type Ok = ();
        type Err = BankError;
        fn wrap(message: Transfer) -> Self {
            __AccountProtocol::OnTransfer {
                transfer: message,
                __reply: ::akt::__private::Reply::none(),
            }
        }
        fn unwrap(self) -> ::core::result::Result<Transfer, Self> {
            match self {
                __AccountProtocol::OnTransfer { transfer: __message, .. } => {
                    ::core::result::Result::Ok(__message)
                }
                __AccountProtocol::__Carried(__carried) => {
                    ::akt::__private::unwrap_carried(*__carried)
                }
                __other => ::core::result::Result::Err(__other),
            }
        }
        fn reply(
            &mut self,
        ) -> ::core::option::Option<&mut ::akt::__private::Reply<(), BankError>> {
            match self {
                __AccountProtocol::OnTransfer { __reply, .. } => {
                    ::core::option::Option::Some(__reply)
                }
                __AccountProtocol::__Carried(__carried) => {
                    <Self as ::akt::__private::Accepts<
                        Transfer,
                    >>::reply(&mut __carried.0)
                }
                _ => ::core::option::Option::None,
            }
        }
    }
    #[automatically_derived]
    impl ::akt::__private::Accepts<Tick> for __AccountProtocol {
        type Ok = u8;
        type Err = ::core::convert::Infallible;
        fn wrap(message: Tick) -> Self {
            __AccountProtocol::OnTick {
                _tick: message,
                __reply: ::akt::__private::Reply::none(),
            }
        }
        fn unwrap(self) -> ::core::result::Result<Tick, Self> {
            match self {
                __AccountProtocol::OnTick { _tick: __message, .. } => {
                    ::core::result::Result::Ok(__message)
                }
                __AccountProtocol::__Carried(__carried) => {
                    ::akt::__private::unwrap_carried(*__carried)
                }
                __other => ::core::result::Result::Err(__other),
            }
        }
        fn reply(
            &mut self,
        ) -> ::core::option::Option<
            &mut ::akt::__private::Reply<u8, ::core::convert::Infallible>,
        > {
            match self {
                __AccountProtocol::OnTick { __reply, .. } => {
                    ::core::option::Option::Some(__reply)
                }
                __AccountProtocol::__Carried(__carried) => {
                    <Self as ::akt::__private::Accepts<Tick>>::reply(&mut __carried.0)
                }
                _ => ::core::option::Option::None,
            }
        }
    }
};
