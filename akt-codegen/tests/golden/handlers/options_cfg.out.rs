impl Door {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[cfg(feature = "lock")]
    pub fn unlock(&mut self) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[cfg(feature = "fire")]
    pub fn alarm(&mut self, alarm: Alarm) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn plain(&self) {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            #[cfg(feature = "fire")]
            _: ::akt::__private::Sends<Alarm>,
            #[cfg(feature = "fire")]
            _: ::akt::__private::RequiresSerializable<
                <__DoorProtocol as ::akt::__private::WireProtocol>::Remoting,
                Alarm,
            >,
            #[cfg(feature = "lock")]
            _: ::akt::__private::WithStates<
                <DoorRef as ::akt::__private::DeclaredRef>::Actor,
            >,
            #[cfg(feature = "fire")]
            _: ::akt::__private::MakesRequests<
                <DoorRef as ::akt::__private::DeclaredRef>::Actor,
            >,
        ) {}
    };
    #[cfg(feature = "lock")]
    const __method_unlock: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("unlock"),
        "unlock",
        ::akt::__private::Arguments::new(&[]),
    );
    #[cfg(feature = "fire")]
    const __method_alarm: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("alarm"),
        "alarm",
        ::akt::__private::Arguments::new(&["alarm"]),
    );
    const __method_plain: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("plain"),
        "plain",
        ::akt::__private::Arguments::new(&[]),
    );
    #[doc(hidden)]
    pub enum __DoorProtocol<__A = Door> {
        #[cfg(feature = "lock")]
        Unlock { __reply: ::akt::__private::Reply<()> },
        #[cfg(feature = "fire")]
        Alarm { alarm: Alarm, __reply: ::akt::__private::Reply<()> },
        Plain { __reply: ::akt::__private::Reply<()> },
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
        const MANNERS: ::core::primitive::bool = {
            const __TREATED: &[()] = &[
                #[cfg(feature = "lock")]
                (),
                #[cfg(feature = "fire")]
                (),
            ];
            !__TREATED.is_empty()
        };
        fn manner(&self) -> ::akt::__private::HandlerOptions {
            match self {
                #[cfg(feature = "lock")]
                __DoorProtocol::Unlock { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN
                        .states(
                            {
                                (1
                                    << (<<<DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::State>::Locked
                                        as ::core::primitive::u32))
                            },
                            ::akt::__private::WrongStatePolicy::Stash,
                        )
                }
                #[cfg(feature = "fire")]
                __DoorProtocol::Alarm { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN.reentrant()
                }
                __DoorProtocol::__Inbound(__call) => {
                    ::akt::__private::inbound_options::<
                        Self,
                    >(
                        __call,
                        &[
                            #[cfg(feature = "fire")]
                            (
                                "alarm",
                                ::core::option::Option::Some(__method_alarm),
                                ::akt::__private::HandlerOptions::PLAIN.reentrant(),
                            ),
                        ],
                    )
                }
                __DoorProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::manner(&__carried.0)
                }
                _ => ::akt::__private::HandlerOptions::PLAIN,
            }
        }
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            true
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                #[cfg(feature = "lock")]
                __DoorProtocol::Unlock { .. } => "unlock",
                #[cfg(feature = "fire")]
                __DoorProtocol::Alarm { .. } => "alarm",
                __DoorProtocol::Plain { .. } => "plain",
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
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                #[cfg(feature = "lock")]
                __DoorProtocol::Unlock { __reply } => {
                    ::core::option::Option::Some(__DoorProtocol::Unlock {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                #[cfg(feature = "fire")]
                __DoorProtocol::Alarm { alarm, __reply } => {
                    ::core::option::Option::Some(__DoorProtocol::Alarm {
                        alarm: ::akt::__private::CloneProbe(alarm).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DoorProtocol::Plain { __reply } => {
                    ::core::option::Option::Some(__DoorProtocol::Plain {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DoorProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                #[cfg(feature = "lock")]
                __DoorProtocol::Unlock { __reply, .. } => __reply.is_refused(),
                #[cfg(feature = "fire")]
                __DoorProtocol::Alarm { __reply, .. } => __reply.is_refused(),
                __DoorProtocol::Plain { __reply, .. } => __reply.is_refused(),
                __DoorProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                #[cfg(feature = "lock")]
                __DoorProtocol::Unlock { __reply, .. } => __reply.is_some(),
                #[cfg(feature = "fire")]
                __DoorProtocol::Alarm { __reply, .. } => __reply.is_some(),
                __DoorProtocol::Plain { __reply, .. } => __reply.is_some(),
                __DoorProtocol::__Carried(__carried) => {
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
                #[cfg(feature = "lock")]
                __DoorProtocol::Unlock { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                #[cfg(feature = "fire")]
                __DoorProtocol::Alarm { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DoorProtocol::Plain { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __DoorProtocol::Plain { __reply, .. } => true,
                _ => false,
            }
        }
        fn argument(
            &self,
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            match (self, __name) {
                #[cfg(feature = "fire")]
                (__DoorProtocol::Alarm { alarm: __argument, .. }, "alarm") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DoorProtocol::__Carried(__carried), __name) => {
                    ::akt::__private::Protocol::argument(&__carried.0, __name)
                }
                _ => ::core::option::Option::None,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<DoorRef>()?)
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                #[cfg(feature = "fire")]
                __DoorProtocol::Alarm { alarm, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("alarm", ::akt::__private::SpanProbe(alarm).shown())],
                    )
                }
                __DoorProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl DoorRef {
        /// Creates a call to the `unlock` handler of `Door`.
        #[cfg(feature = "lock")]
        pub fn unlock(&self) -> ::akt::actor::Call<'_, __DoorProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DoorProtocol::Unlock {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DoorProtocol::Unlock { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `alarm` handler of `Door`.
        #[cfg(feature = "fire")]
        pub fn alarm(&self, alarm: Alarm) -> ::akt::actor::Call<'_, __DoorProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DoorProtocol::Alarm {
                    alarm,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DoorProtocol::Alarm { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `plain` handler of `Door`.
        pub fn plain(&self) -> ::akt::actor::Call<'_, __DoorProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DoorProtocol::Plain {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DoorProtocol::Plain { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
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
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __DoorProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                #[cfg(feature = "lock")]
                __DoorProtocol::Unlock { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"unlock");
                    let __answer = Self::unlock(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                #[cfg(feature = "fire")]
                __DoorProtocol::Alarm { alarm, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"alarm");
                    let __answer = Self::alarm(self, alarm);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __DoorProtocol::Plain { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"plain");
                    let __answer = Self::plain(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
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
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        #[cfg(feature = "fire")]
        let __all = __all && ::akt::__private::TravelProbe::<Alarm>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __DoorProtocol {
        #[cfg(feature = "lock")]
        const __wire_unlock: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_unlock);
        #[cfg(feature = "fire")]
        const __wire_alarm: ::akt::__private::WireMethod<
            (Alarm,),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_alarm);
        const __wire_plain: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_plain);
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __DoorProtocol {
        type Remoting = <<DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                #[cfg(feature = "lock")]
                (Self::__wire_unlock.info)(Self::__wire_unlock.method),
                #[cfg(feature = "fire")]
                (Self::__wire_alarm.info)(Self::__wire_alarm.method),
                (Self::__wire_plain.info)(Self::__wire_plain.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                #[cfg(feature = "lock")]
                __DoorProtocol::Unlock { __reply } => {
                    match (Self::__wire_unlock
                        .send)(__out, Self::__wire_unlock.method, (), __reply)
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
                                message: __DoorProtocol::Unlock { __reply },
                            })
                        }
                    }
                }
                #[cfg(feature = "fire")]
                __DoorProtocol::Alarm { alarm, __reply } => {
                    match (Self::__wire_alarm
                        .send)(__out, Self::__wire_alarm.method, (alarm,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((alarm,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __DoorProtocol::Alarm {
                                    alarm,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __DoorProtocol::Plain { __reply } => {
                    match (Self::__wire_plain
                        .send)(__out, Self::__wire_plain.method, (), __reply)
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
                                message: __DoorProtocol::Plain { __reply },
                            })
                        }
                    }
                }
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
            #[cfg(feature = "lock")]
            if __method_unlock.answers(__method) {
                return match (Self::__wire_unlock
                    .open)(__call, Self::__wire_unlock.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__DoorProtocol::Unlock { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            #[cfg(feature = "fire")]
            if __method_alarm.answers(__method) {
                return match (Self::__wire_alarm.open)(__call, Self::__wire_alarm.method)
                {
                    ::core::result::Result::Ok(((alarm,), __reply)) => {
                        ::core::result::Result::Ok(__DoorProtocol::Alarm {
                            alarm,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_plain.answers(__method) {
                return match (Self::__wire_plain.open)(__call, Self::__wire_plain.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__DoorProtocol::Plain { __reply })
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
        &[
            #[cfg(feature = "lock")]
            __method_unlock,
            #[cfg(feature = "fire")]
            __method_alarm,
            __method_plain,
        ],
    );
    #[cfg(feature = "fire")]
    #[automatically_derived]
    impl ::akt::__private::Accepts<Alarm> for __DoorProtocol {
        type Ok = ();
        type Err = ::core::convert::Infallible;
        fn wrap(message: Alarm) -> Self {
            __DoorProtocol::Alarm {
                alarm: message,
                __reply: ::akt::__private::Reply::none(),
            }
        }
        fn unwrap(self) -> ::core::result::Result<Alarm, Self> {
            match self {
                __DoorProtocol::Alarm { alarm: __message, .. } => {
                    ::core::result::Result::Ok(__message)
                }
                __DoorProtocol::__Carried(__carried) => {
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
                __DoorProtocol::Alarm { __reply, .. } => {
                    ::core::option::Option::Some(__reply)
                }
                __DoorProtocol::__Carried(__carried) => {
                    <Self as ::akt::__private::Accepts<Alarm>>::reply(&mut __carried.0)
                }
                _ => ::core::option::Option::None,
            }
        }
    }
};
