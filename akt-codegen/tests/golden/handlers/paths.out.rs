impl super::bank::Account {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub(super) fn balance(&self) -> u64 {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub(self) fn secret(&self) {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: crate::facade::__private::Sends<u64>,
            _: crate::facade::__private::RequiresSerializable<
                <__AccountProtocol as crate::facade::__private::WireProtocol>::Remoting,
                u64,
            >,
        ) {}
    };
    const __method_balance: &crate::facade::__private::Method = &crate::facade::__private::Method::new(
        crate::facade::__private::MethodId::of("balance"),
        "balance",
        crate::facade::__private::Arguments::new(&[]),
    );
    const __method_secret: &crate::facade::__private::Method = &crate::facade::__private::Method::new(
            crate::facade::__private::MethodId::of("secret"),
            "secret",
            crate::facade::__private::Arguments::new(&[]),
        )
        .private(&[__method_balance]);
    #[doc(hidden)]
    pub enum __AccountProtocol<__A = super::bank::Account> {
        Balance { __reply: crate::facade::__private::Reply<u64> },
        Secret { __reply: crate::facade::__private::Reply<()> },
        __Signal(crate::facade::__private::Signal),
        __Inbound(
            crate::facade::__private::std::boxed::Box<
                crate::facade::__private::InboundCall,
            >,
        ),
        __Carried(
            crate::facade::__private::std::boxed::Box<
                (
                    Self,
                    crate::facade::__private::std::boxed::Box<
                        crate::facade::__private::MessageContext,
                    >,
                ),
            >,
        ),
        __Generics(
            ::core::convert::Infallible,
            ::core::marker::PhantomData<fn() -> (::core::marker::PhantomData<__A>,)>,
        ),
    }
    #[automatically_derived]
    impl crate::facade::__private::Protocol for __AccountProtocol {
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            true
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __AccountProtocol::Balance { .. } => "balance",
                __AccountProtocol::Secret { .. } => "secret",
                __AccountProtocol::__Signal(_) => "<signal>",
                __AccountProtocol::__Inbound(_) => "<inbound>",
                __AccountProtocol::__Carried(__carried) => {
                    crate::facade::__private::Protocol::method(&__carried.0)
                }
                __AccountProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: crate::facade::__private::Signal) -> Self {
            __AccountProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&crate::facade::__private::Signal> {
            match self {
                __AccountProtocol::__Signal(signal) => {
                    ::core::option::Option::Some(signal)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: crate::facade::__private::std::boxed::Box<
                crate::facade::__private::InboundCall,
            >,
        ) -> Self {
            __AccountProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> crate::facade::__private::std::result::Result<
            crate::facade::__private::std::boxed::Box<
                crate::facade::__private::InboundCall,
            >,
            Self,
        > {
            match self {
                __AccountProtocol::__Inbound(__call) => {
                    crate::facade::__private::std::result::Result::Ok(__call)
                }
                __other => crate::facade::__private::std::result::Result::Err(__other),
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
            context: crate::facade::__private::std::boxed::Box<
                crate::facade::__private::MessageContext,
            >,
        ) -> Self {
            match self {
                __AccountProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __AccountProtocol::__Carried(__carried)
                }
                __plain => {
                    __AccountProtocol::__Carried(
                        crate::facade::__private::std::boxed::Box::new((
                            __plain,
                            context,
                        )),
                    )
                }
            }
        }
        fn uncarry(
            self,
        ) -> ::core::result::Result<
            (
                Self,
                crate::facade::__private::std::boxed::Box<
                    crate::facade::__private::MessageContext,
                >,
            ),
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
            use crate::facade::__private::NotClone as _;
            match self {
                __AccountProtocol::Balance { __reply } => {
                    ::core::option::Option::Some(__AccountProtocol::Balance {
                        __reply: crate::facade::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __AccountProtocol::Secret { __reply } => {
                    ::core::option::Option::Some(__AccountProtocol::Secret {
                        __reply: crate::facade::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __AccountProtocol::__Carried(__carried) => {
                    crate::facade::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::Balance { __reply, .. } => __reply.is_refused(),
                __AccountProtocol::Secret { __reply, .. } => __reply.is_refused(),
                __AccountProtocol::__Carried(__carried) => {
                    crate::facade::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::Balance { __reply, .. } => __reply.is_some(),
                __AccountProtocol::Secret { __reply, .. } => __reply.is_some(),
                __AccountProtocol::__Carried(__carried) => {
                    crate::facade::__private::Protocol::is_ask(&__carried.0)
                }
                _ => false,
            }
        }
        #[inline]
        fn defer(
            self,
            __target: &crate::facade::__private::ActorRef<Self>,
        ) -> ::core::result::Result<crate::facade::__private::DeferredSend, Self> {
            use crate::facade::__private::NotGated as _;
            crate::facade::__private::DeferProbe::<Self>(::core::marker::PhantomData)
                .defer(__target, self)
        }
        #[inline]
        fn gate_reply(&mut self, __ticket: &crate::facade::__private::Ticket) {
            use crate::facade::__private::NotGated as _;
            match self {
                __AccountProtocol::Balance { __reply, .. } => {
                    crate::facade::__private::SplitProbe(__reply).gate(__ticket)
                }
                __AccountProtocol::Secret { __reply, .. } => {
                    crate::facade::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::Balance { __reply, .. } => true,
                __AccountProtocol::Secret { __reply, .. } => true,
                _ => false,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(
                &**__reference.downcast_ref::<super::bank::AccountRef>()?,
            )
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl super::bank::AccountRef {
        /// Creates a call to the `balance` handler of `super::bank::Account`.
        pub(super) fn balance(
            &self,
        ) -> crate::facade::actor::Call<'_, __AccountProtocol, u64> {
            crate::facade::__private::Call::new(
                crate::facade::__private::TypedRef::as_actor_ref(self),
                __AccountProtocol::Balance {
                    __reply: crate::facade::__private::Reply::none(),
                },
                |__message| match __message {
                    __AccountProtocol::Balance { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `secret` handler of `super::bank::Account`.
        pub(self) fn secret(
            &self,
        ) -> crate::facade::actor::Call<'_, __AccountProtocol, ()> {
            crate::facade::__private::Call::new(
                crate::facade::__private::TypedRef::as_actor_ref(self),
                __AccountProtocol::Secret {
                    __reply: crate::facade::__private::Reply::none(),
                },
                |__message| match __message {
                    __AccountProtocol::Secret { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl crate::facade::__private::MergeHandlersBlocksIntoOne for super::bank::Account {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl super::bank::AccountRef
    where
        for<'__r> Self: crate::facade::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl crate::facade::__private::Actor for super::bank::Account {
        type Protocol = __AccountProtocol;
        type Ref = super::bank::AccountRef;
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __AccountProtocol,
            __ctx: &'__a mut crate::facade::__private::Ctx<Self>,
            __slot: crate::facade::__private::Slot<'__a>,
        ) -> crate::facade::__private::Step<'__a> {
            match __message {
                __AccountProtocol::Balance { __reply } => {
                    let __errors = crate::facade::__private::ErrorCounter(&"balance");
                    let __answer = Self::balance(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __AccountProtocol::Secret { __reply } => {
                    let __errors = crate::facade::__private::ErrorCounter(&"secret");
                    let __answer = Self::secret(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __AccountProtocol::__Signal(_) => __slot.done(),
                __AccountProtocol::__Inbound(__call) => {
                    crate::facade::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __AccountProtocol::__Carried(__carried) => {
                    crate::facade::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __AccountProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use crate::facade::__private::NotTravelling as _;
        let __all = true;
        let __all = __all && crate::facade::__private::TravelProbe::<u64>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __AccountProtocol {
        const __wire_balance: crate::facade::__private::WireMethod<
            (),
            u64,
            ::core::convert::Infallible,
        > = crate::facade::__private::WireMethod::new::<
            <crate::facade::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as crate::facade::__private::Reach<
                <Self as crate::facade::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_balance);
        const __wire_secret: crate::facade::__private::PrivateCodec<
            (),
            (),
            ::core::convert::Infallible,
        > = {
            use crate::facade::__private::NotSerializable as _;
            crate::facade::__private::PrivateProbe::<
                <Self as crate::facade::__private::WireProtocol>::Remoting,
                (),
                (),
                ::core::convert::Infallible,
            >::CODEC
        };
    }
    #[automatically_derived]
    impl crate::facade::__private::WireProtocol for __AccountProtocol {
        type Remoting = <<super::bank::AccountRef as crate::facade::__private::DeclaredRef>::Actor as crate::facade::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<super::bank::AccountRef as crate::facade::__private::DeclaredRef>::Actor as crate::facade::__private::ActorSpec>::NAME;
        const PRIVATE: &'static [crate::facade::__private::PrivateMethod] = &[
            crate::facade::__private::PrivateMethod {
                method: __method_secret,
                info: Self::__wire_secret.info,
            },
        ];
        #[inline]
        fn is_local_only(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::Secret { .. } => Self::__wire_secret.info.is_none(),
                _ => false,
            }
        }
        fn methods() -> crate::facade::__private::std::vec::Vec<
            crate::facade::__private::MethodInfo,
        > {
            ::core::convert::From::from([
                (Self::__wire_balance.info)(Self::__wire_balance.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn crate::facade::__private::Outbound,
        ) -> ::core::result::Result<(), crate::facade::__private::Unsent<Self>> {
            match self {
                __AccountProtocol::Balance { __reply } => {
                    match (Self::__wire_balance
                        .send)(__out, Self::__wire_balance.method, (), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            crate::facade::__private::Unsent {
                                fault: __fault,
                                message: ((), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(crate::facade::__private::Unsent {
                                fault: __fault,
                                message: __AccountProtocol::Balance {
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __AccountProtocol::Secret { __reply } => {
                    match (Self::__wire_secret.send)(__out, __method_secret, (), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            crate::facade::__private::Unsent {
                                fault: __fault,
                                message: ((), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(crate::facade::__private::Unsent {
                                fault: __fault,
                                message: __AccountProtocol::Secret {
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __AccountProtocol::__Carried(__carried) => {
                    crate::facade::__private::WireProtocol::encode(__carried.0, __out)
                }
                __local => {
                    ::core::result::Result::Err(
                        crate::facade::__private::local_only(__local),
                    )
                }
            }
        }
        fn decode(
            __call: crate::facade::__private::InboundCall,
        ) -> ::core::result::Result<Self, crate::facade::__private::RejectedCall> {
            let __method = __call.method();
            if __method_balance.answers(__method) {
                return match (Self::__wire_balance
                    .open)(__call, Self::__wire_balance.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__AccountProtocol::Balance {
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_secret.answers(__method) {
                return match (Self::__wire_secret.open)(__call, __method_secret) {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__AccountProtocol::Secret {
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
    const _: () = crate::facade::__private::assert_unique_methods(&[__method_balance]);
};
