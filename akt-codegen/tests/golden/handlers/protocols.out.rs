impl Account {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn post(&mut self, amount: u64) -> u64 {
        self.balance += amount;
        self.balance
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[instrument]
    fn on_close(&mut self, close: Close, c: &mut Context) {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: facade::__private::Sends<u64>,
            _: facade::__private::Sends<Close>,
            _: facade::__private::RequiresSerializable<
                <__AccountProtocol as facade::__private::WireProtocol>::Remoting,
                u64,
            >,
        ) {}
    };
    const __method_post: &facade::__private::Method = &facade::__private::Method::new(
        facade::__private::MethodId::of("post"),
        "post",
        facade::__private::Arguments::new(&["amount"]),
    );
    const __method_on_close: &facade::__private::Method = &facade::__private::Method::new(
            facade::__private::MethodId::of("on_close"),
            "on_close",
            facade::__private::Arguments::new(&["close"]),
        )
        .private(&[__method_post]);
    #[doc(hidden)]
    pub enum __AccountProtocol<__A = Account> {
        Post { amount: u64, __reply: facade::__private::Reply<u64> },
        OnClose { close: Close, __reply: facade::__private::Reply<()> },
        __Signal(facade::__private::Signal),
        __Inbound(facade::__private::std::boxed::Box<facade::__private::InboundCall>),
        __Carried(
            facade::__private::std::boxed::Box<
                (
                    Self,
                    facade::__private::std::boxed::Box<facade::__private::MessageContext>,
                ),
            >,
        ),
        __Generics(
            ::core::convert::Infallible,
            ::core::marker::PhantomData<fn() -> (::core::marker::PhantomData<__A>,)>,
        ),
    }
    #[automatically_derived]
    impl facade::__private::Protocol for __AccountProtocol {
        const NEEDS_ABORT_HOOK: ::core::primitive::bool = {
            facade::__private::may_change_cache(
                &<<AccountRef as facade::__private::DeclaredRef>::Actor as facade::__private::ActorSpec>::DURABILITY,
                ::core::option::Option::Some(&["balance"]),
            )
        };
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            true
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __AccountProtocol::Post { .. } => "post",
                __AccountProtocol::OnClose { .. } => "on_close",
                __AccountProtocol::__Signal(_) => "<signal>",
                __AccountProtocol::__Inbound(_) => "<inbound>",
                __AccountProtocol::__Carried(__carried) => {
                    facade::__private::Protocol::method(&__carried.0)
                }
                __AccountProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: facade::__private::Signal) -> Self {
            __AccountProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&facade::__private::Signal> {
            match self {
                __AccountProtocol::__Signal(signal) => {
                    ::core::option::Option::Some(signal)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: facade::__private::std::boxed::Box<facade::__private::InboundCall>,
        ) -> Self {
            __AccountProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> facade::__private::std::result::Result<
            facade::__private::std::boxed::Box<facade::__private::InboundCall>,
            Self,
        > {
            match self {
                __AccountProtocol::__Inbound(__call) => {
                    facade::__private::std::result::Result::Ok(__call)
                }
                __other => facade::__private::std::result::Result::Err(__other),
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
            context: facade::__private::std::boxed::Box<
                facade::__private::MessageContext,
            >,
        ) -> Self {
            match self {
                __AccountProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __AccountProtocol::__Carried(__carried)
                }
                __plain => {
                    __AccountProtocol::__Carried(
                        facade::__private::std::boxed::Box::new((__plain, context)),
                    )
                }
            }
        }
        fn uncarry(
            self,
        ) -> ::core::result::Result<
            (
                Self,
                facade::__private::std::boxed::Box<facade::__private::MessageContext>,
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
            use facade::__private::NotClone as _;
            match self {
                __AccountProtocol::Post { amount, __reply } => {
                    ::core::option::Option::Some(__AccountProtocol::Post {
                        amount: facade::__private::CloneProbe(amount).copy()?,
                        __reply: facade::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __AccountProtocol::OnClose { close, __reply } => {
                    ::core::option::Option::Some(__AccountProtocol::OnClose {
                        close: facade::__private::CloneProbe(close).copy()?,
                        __reply: facade::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __AccountProtocol::__Carried(__carried) => {
                    facade::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::Post { __reply, .. } => __reply.is_refused(),
                __AccountProtocol::OnClose { __reply, .. } => __reply.is_refused(),
                __AccountProtocol::__Carried(__carried) => {
                    facade::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::Post { __reply, .. } => __reply.is_some(),
                __AccountProtocol::OnClose { __reply, .. } => __reply.is_some(),
                __AccountProtocol::__Carried(__carried) => {
                    facade::__private::Protocol::is_ask(&__carried.0)
                }
                _ => false,
            }
        }
        #[inline]
        fn defer(
            self,
            __target: &facade::__private::ActorRef<Self>,
        ) -> ::core::result::Result<facade::__private::DeferredSend, Self> {
            use facade::__private::NotGated as _;
            facade::__private::DeferProbe::<Self>(::core::marker::PhantomData)
                .defer(__target, self)
        }
        #[inline]
        fn gate_reply(&mut self, __ticket: &facade::__private::Ticket) {
            use facade::__private::NotGated as _;
            match self {
                __AccountProtocol::Post { __reply, .. } => {
                    facade::__private::SplitProbe(__reply).gate(__ticket)
                }
                __AccountProtocol::OnClose { __reply, .. } => {
                    facade::__private::SplitProbe(__reply).gate(__ticket)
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
        fn argument(
            &self,
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            match (self, __name) {
                (__AccountProtocol::Post { amount: __argument, .. }, "amount") => {
                    ::core::option::Option::Some(__argument)
                }
                (__AccountProtocol::OnClose { close: __argument, .. }, "close") => {
                    ::core::option::Option::Some(__argument)
                }
                (__AccountProtocol::__Carried(__carried), __name) => {
                    facade::__private::Protocol::argument(&__carried.0, __name)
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
            use facade::__private::NoSchema as _;
            let __hidden: &[::core::option::Option<facade::__private::Hides<Self>>] = &[
                Ledger! {
                    sound { ::core::option::Option::Some(< Self as
                    facade::__private::Implements < dyn Ledger >> ::hides) }
                },
                bank::Audit! {
                    sound { ::core::option::Option::Some(< Self as
                    facade::__private::Implements < dyn bank::Audit >> ::hides) }
                },
            ];
            match self {
                __AccountProtocol::Post { amount, .. } => {
                    facade::__private::show(
                        __formatter,
                        &[
                            (
                                "amount",
                                if facade::__private::is_hidden(__hidden, self, 0) {
                                    ::core::option::Option::None
                                } else {
                                    facade::__private::SpanProbe(amount).shown()
                                },
                            ),
                        ],
                    )
                }
                __AccountProtocol::OnClose { close, .. } => {
                    facade::__private::show(
                        __formatter,
                        &[
                            (
                                "close",
                                if facade::__private::is_hidden(__hidden, self, 0) {
                                    ::core::option::Option::None
                                } else {
                                    facade::__private::SpanProbe(close).shown()
                                },
                            ),
                        ],
                    )
                }
                __AccountProtocol::__Carried(__carried) => {
                    facade::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl AccountRef {
        /// Creates a call to the `post` handler of `Account`.
        pub fn post(
            &self,
            amount: u64,
        ) -> facade::actor::Call<'_, __AccountProtocol, u64> {
            facade::__private::Call::new(
                facade::__private::TypedRef::as_actor_ref(self),
                __AccountProtocol::Post {
                    amount,
                    __reply: facade::__private::Reply::none(),
                },
                |__message| match __message {
                    __AccountProtocol::Post { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `on_close` handler of `Account`.
        fn on_close(
            &self,
            close: Close,
        ) -> facade::actor::Call<'_, __AccountProtocol, ()> {
            facade::__private::Call::new(
                facade::__private::TypedRef::as_actor_ref(self),
                __AccountProtocol::OnClose {
                    close,
                    __reply: facade::__private::Reply::none(),
                },
                |__message| match __message {
                    __AccountProtocol::OnClose { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl facade::__private::MergeHandlersBlocksIntoOne for Account {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl AccountRef
    where
        for<'__r> Self: facade::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl facade::__private::Actor for Account {
        type Protocol = __AccountProtocol;
        type Ref = AccountRef;
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __AccountProtocol,
            __ctx: &'__a mut facade::__private::Ctx<Self>,
            __slot: facade::__private::Slot<'__a>,
        ) -> facade::__private::Step<'__a> {
            match __message {
                __AccountProtocol::Post { amount, __reply } => {
                    let __errors = facade::__private::ErrorCounter(&"post");
                    let __answer = Self::post(self, amount);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __AccountProtocol::OnClose { close, __reply } => {
                    let __errors = facade::__private::ErrorCounter(&"on_close");
                    let __answer = Self::on_close(
                        self,
                        close,
                        <Context as facade::__private::ContextOf<Self>>::lent_mut(__ctx),
                    );
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __AccountProtocol::__Signal(_) => __slot.done(),
                __AccountProtocol::__Inbound(__call) => {
                    facade::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __AccountProtocol::__Carried(__carried) => {
                    facade::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __AccountProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use facade::__private::NotTravelling as _;
        let __all = true;
        let __all = __all && facade::__private::TravelProbe::<u64>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __AccountProtocol {
        const __wire_post: facade::__private::WireMethod<
            (u64,),
            u64,
            ::core::convert::Infallible,
        > = facade::__private::WireMethod::new::<
            <facade::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as facade::__private::Reach<
                <Self as facade::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_post);
        const __wire_on_close: facade::__private::PrivateCodec<
            (Close,),
            (),
            ::core::convert::Infallible,
        > = {
            use facade::__private::NotSerializable as _;
            facade::__private::PrivateProbe::<
                <Self as facade::__private::WireProtocol>::Remoting,
                (Close,),
                (),
                ::core::convert::Infallible,
            >::CODEC
        };
    }
    #[automatically_derived]
    impl facade::__private::WireProtocol for __AccountProtocol {
        type Remoting = <<AccountRef as facade::__private::DeclaredRef>::Actor as facade::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<AccountRef as facade::__private::DeclaredRef>::Actor as facade::__private::ActorSpec>::NAME;
        const PROTOCOLS: &'static [::core::option::Option<
            facade::__private::Implemented<Self>,
        >] = &[
            Ledger! {
                sound { ::core::option::Option::Some(facade::__private::Implemented::of::
                < dyn Ledger > ()) }
            },
            bank::Audit! {
                sound { ::core::option::Option::Some(facade::__private::Implemented::of::
                < dyn bank::Audit > ()) }
            },
        ];
        const PRIVATE: &'static [facade::__private::PrivateMethod] = &[
            facade::__private::PrivateMethod {
                method: __method_on_close,
                info: Self::__wire_on_close.info,
            },
        ];
        #[inline]
        fn is_local_only(&self) -> ::core::primitive::bool {
            match self {
                __AccountProtocol::OnClose { .. } => Self::__wire_on_close.info.is_none(),
                _ => false,
            }
        }
        fn methods() -> facade::__private::std::vec::Vec<facade::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_post.info)(Self::__wire_post.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn facade::__private::Outbound,
        ) -> ::core::result::Result<(), facade::__private::Unsent<Self>> {
            match self {
                __AccountProtocol::Post { amount, __reply } => {
                    match (Self::__wire_post
                        .send)(__out, Self::__wire_post.method, (amount,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            facade::__private::Unsent {
                                fault: __fault,
                                message: ((amount,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(facade::__private::Unsent {
                                fault: __fault,
                                message: __AccountProtocol::Post {
                                    amount,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __AccountProtocol::OnClose { close, __reply } => {
                    match (Self::__wire_on_close
                        .send)(__out, __method_on_close, (close,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            facade::__private::Unsent {
                                fault: __fault,
                                message: ((close,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(facade::__private::Unsent {
                                fault: __fault,
                                message: __AccountProtocol::OnClose {
                                    close,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __AccountProtocol::__Carried(__carried) => {
                    facade::__private::WireProtocol::encode(__carried.0, __out)
                }
                __local => {
                    ::core::result::Result::Err(facade::__private::local_only(__local))
                }
            }
        }
        fn decode(
            __call: facade::__private::InboundCall,
        ) -> ::core::result::Result<Self, facade::__private::RejectedCall> {
            let __method = __call.method();
            if __method_post.answers(__method) {
                return match (Self::__wire_post.open)(__call, Self::__wire_post.method) {
                    ::core::result::Result::Ok(((amount,), __reply)) => {
                        ::core::result::Result::Ok(__AccountProtocol::Post {
                            amount,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_on_close.answers(__method) {
                return match (Self::__wire_on_close.open)(__call, __method_on_close) {
                    ::core::result::Result::Ok(((close,), __reply)) => {
                        ::core::result::Result::Ok(__AccountProtocol::OnClose {
                            close,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            facade::__private::decode_implemented(__call)
        }
    }
    const _: () = facade::__private::assert_unique_methods(&[__method_post]);
    const _: () = facade::__private::assert_protocol_apart(
        Ledger! {
            sound { ::core::option::Option::Some(< dyn Ledger as
            facade::__private::Contract > ::METHODS) }
        },
        &[::core::option::Option::Some(&[__method_post])],
    );
    const _: () = facade::__private::assert_protocol_apart(
        bank::Audit! {
            sound { ::core::option::Option::Some(< dyn bank::Audit as
            facade::__private::Contract > ::METHODS) }
        },
        &[
            ::core::option::Option::Some(&[__method_post]),
            Ledger! {
                sound { ::core::option::Option::Some(< dyn Ledger as
                facade::__private::Contract > ::METHODS) }
            },
        ],
    );
    #[automatically_derived]
    impl facade::__private::Accepts<Close> for __AccountProtocol {
        type Ok = ();
        type Err = ::core::convert::Infallible;
        fn wrap(message: Close) -> Self {
            __AccountProtocol::OnClose {
                close: message,
                __reply: facade::__private::Reply::none(),
            }
        }
        fn unwrap(self) -> ::core::result::Result<Close, Self> {
            match self {
                __AccountProtocol::OnClose { close: __message, .. } => {
                    ::core::result::Result::Ok(__message)
                }
                __AccountProtocol::__Carried(__carried) => {
                    facade::__private::unwrap_carried(*__carried)
                }
                __other => ::core::result::Result::Err(__other),
            }
        }
        fn reply(
            &mut self,
        ) -> ::core::option::Option<
            &mut facade::__private::Reply<(), ::core::convert::Infallible>,
        > {
            match self {
                __AccountProtocol::OnClose { __reply, .. } => {
                    ::core::option::Option::Some(__reply)
                }
                __AccountProtocol::__Carried(__carried) => {
                    <Self as facade::__private::Accepts<Close>>::reply(&mut __carried.0)
                }
                _ => ::core::option::Option::None,
            }
        }
    }
    Ledger! {
        { facade::__private } { Ledger } { impl Account { #[handler] pub fn post(& mut
        self, amount : u64) -> u64; #[handler] fn on_close(& mut self, close : Close,
        #[ctx] c : & mut Context); } }
    }
    bank::Audit! {
        { facade::__private } { bank::Audit } { impl Account { #[handler] pub fn post(&
        mut self, amount : u64) -> u64; #[handler] fn on_close(& mut self, close : Close,
        #[ctx] c : & mut Context); } }
    }
};
