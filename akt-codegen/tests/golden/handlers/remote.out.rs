impl Desk {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn add(&self, a: u64, b: u64) -> u64 {
        a + b
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn pinned(&self) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn here(&self, threads: Arc<str>) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub async fn large(&self, byte: u8) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn copy(&self, _to: u64, from: u64, a: u8, _a: u8) {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: ::akt::__private::Sends<u64>,
            _: ::akt::__private::Sends<Arc<str>>,
            _: ::akt::__private::Sends<u8>,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol as ::akt::__private::WireProtocol>::Remoting,
                u64,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol as ::akt::__private::WireProtocol>::Remoting,
                u8,
            >,
            _: ::akt::__private::ForOtherNodes<
                <<DeskRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting,
            >,
            _: ::akt::__private::ForOtherNodes<
                <<DeskRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting,
            >,
            _: ::akt::__private::ForOtherNodes<
                <<DeskRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting,
            >,
        ) {}
    };
    const __method_add: &::akt::__private::Method = &::akt::__private::Method::new(
            ::akt::__private::MethodId::of("sum"),
            "add",
            ::akt::__private::Arguments::new(&["a", "b"]),
        )
        .aliases(
            &[
                ::akt::__private::MethodId::of("plus"),
                ::akt::__private::MethodId::of("and"),
            ],
        )
        .idempotent();
    const __method_pinned: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId(7),
        "pinned",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_large: &::akt::__private::Method = &::akt::__private::Method::new(
            ::akt::__private::MethodId::of("large"),
            "large",
            ::akt::__private::Arguments::new(&["byte"]),
        )
        .aliases(&[::akt::__private::MethodId::of("huge")]);
    const __method_copy: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("copy"),
        "copy",
        ::akt::__private::Arguments::new(&["to", "from|source|src", "a", "_a"]),
    );
    impl Desk {
        #[doc(hidden)]
        fn __defaults_of_copy(
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<
            ::akt::__private::std::boxed::Box<dyn ::core::any::Any>,
        > {
            match __name {
                "from|source|src" => {
                    let __value: u64 = 1;
                    ::core::option::Option::Some(
                        ::akt::__private::std::boxed::Box::new(__value),
                    )
                }
                _ => ::core::option::Option::None,
            }
        }
    }
    #[doc(hidden)]
    pub enum __DeskProtocol<__A = Desk> {
        Add { a: u64, b: u64, __reply: ::akt::__private::Reply<u64> },
        Pinned { __reply: ::akt::__private::Reply<()> },
        Here { threads: Arc<str>, __reply: ::akt::__private::Reply<()> },
        Large { byte: u8, __reply: ::akt::__private::Reply<()> },
        Copy {
            _to: u64,
            from: u64,
            a: u8,
            _a: u8,
            __reply: ::akt::__private::Reply<()>,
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
    impl ::akt::__private::Protocol for __DeskProtocol {
        const MANNERS: ::core::primitive::bool = true;
        const TIMEOUTS: &'static [(
            &'static ::core::primitive::str,
            ::core::primitive::u32,
        )] = &[("pinned", 250)];
        fn manner(&self) -> ::akt::__private::HandlerOptions {
            match self {
                __DeskProtocol::Pinned { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN
                        .timeout(::core::time::Duration::from_millis(250))
                }
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::manner(&__carried.0)
                }
                _ => ::akt::__private::HandlerOptions::PLAIN,
            }
        }
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            match self {
                __DeskProtocol::Add { .. } => true,
                __DeskProtocol::Pinned { .. } => true,
                __DeskProtocol::Here { .. } => true,
                __DeskProtocol::Copy { .. } => true,
                _ => false,
            }
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __DeskProtocol::Add { .. } => "add",
                __DeskProtocol::Pinned { .. } => "pinned",
                __DeskProtocol::Here { .. } => "here",
                __DeskProtocol::Large { .. } => "large",
                __DeskProtocol::Copy { .. } => "copy",
                __DeskProtocol::__Signal(_) => "<signal>",
                __DeskProtocol::__Inbound(_) => "<inbound>",
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __DeskProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __DeskProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __DeskProtocol::__Signal(signal) => ::core::option::Option::Some(signal),
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __DeskProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __DeskProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __DeskProtocol::__Signal(_) | __DeskProtocol::__Inbound(_) |
                __DeskProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __DeskProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __DeskProtocol::__Carried(__carried)
                }
                __plain => {
                    __DeskProtocol::__Carried(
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
                __DeskProtocol::__Carried(__carried) => {
                    ::core::result::Result::Ok(*__carried)
                }
                __plain => ::core::result::Result::Err(__plain),
            }
        }
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                __DeskProtocol::Add { a, b, __reply } => {
                    ::core::option::Option::Some(__DeskProtocol::Add {
                        a: ::akt::__private::CloneProbe(a).copy()?,
                        b: ::akt::__private::CloneProbe(b).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DeskProtocol::Pinned { __reply } => {
                    ::core::option::Option::Some(__DeskProtocol::Pinned {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DeskProtocol::Here { threads, __reply } => {
                    ::core::option::Option::Some(__DeskProtocol::Here {
                        threads: ::akt::__private::CloneProbe(threads).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DeskProtocol::Large { byte, __reply } => {
                    ::core::option::Option::Some(__DeskProtocol::Large {
                        byte: ::akt::__private::CloneProbe(byte).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DeskProtocol::Copy { _to, from, a, _a, __reply } => {
                    ::core::option::Option::Some(__DeskProtocol::Copy {
                        _to: ::akt::__private::CloneProbe(_to).copy()?,
                        from: ::akt::__private::CloneProbe(from).copy()?,
                        a: ::akt::__private::CloneProbe(a).copy()?,
                        _a: ::akt::__private::CloneProbe(_a).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __DeskProtocol::Add { __reply, .. } => __reply.is_refused(),
                __DeskProtocol::Pinned { __reply, .. } => __reply.is_refused(),
                __DeskProtocol::Here { __reply, .. } => __reply.is_refused(),
                __DeskProtocol::Large { __reply, .. } => __reply.is_refused(),
                __DeskProtocol::Copy { __reply, .. } => __reply.is_refused(),
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __DeskProtocol::Add { __reply, .. } => __reply.is_some(),
                __DeskProtocol::Pinned { __reply, .. } => __reply.is_some(),
                __DeskProtocol::Here { __reply, .. } => __reply.is_some(),
                __DeskProtocol::Large { __reply, .. } => __reply.is_some(),
                __DeskProtocol::Copy { __reply, .. } => __reply.is_some(),
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_ask(&__carried.0)
                }
                _ => false,
            }
        }
        #[inline]
        fn is_idempotent(&self) -> ::core::primitive::bool {
            match self {
                __DeskProtocol::Add { __reply, .. } => true,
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
                __DeskProtocol::Add { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DeskProtocol::Pinned { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DeskProtocol::Here { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DeskProtocol::Large { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DeskProtocol::Copy { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __DeskProtocol::Add { __reply, .. } => true,
                __DeskProtocol::Pinned { __reply, .. } => true,
                __DeskProtocol::Here { __reply, .. } => true,
                __DeskProtocol::Large { __reply, .. } => true,
                __DeskProtocol::Copy { __reply, .. } => true,
                _ => false,
            }
        }
        fn argument(
            &self,
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            match (self, __name) {
                (__DeskProtocol::Add { a: __argument, .. }, "a") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::Add { b: __argument, .. }, "b") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::Here { threads: __argument, .. }, "threads") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::Large { byte: __argument, .. }, "byte") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::Copy { _to: __argument, .. }, "_to") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::Copy { from: __argument, .. }, "from") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::Copy { a: __argument, .. }, "a") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::Copy { _a: __argument, .. }, "_a") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::__Carried(__carried), __name) => {
                    ::akt::__private::Protocol::argument(&__carried.0, __name)
                }
                _ => ::core::option::Option::None,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<DeskRef>()?)
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                __DeskProtocol::Add { a, b, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            ("a", ::akt::__private::SpanProbe(a).shown()),
                            ("b", ::akt::__private::SpanProbe(b).shown()),
                        ],
                    )
                }
                __DeskProtocol::Here { threads, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("threads", ::akt::__private::SpanProbe(threads).shown())],
                    )
                }
                __DeskProtocol::Large { byte, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("byte", ::akt::__private::SpanProbe(byte).shown())],
                    )
                }
                __DeskProtocol::Copy { _to, from, a, _a, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            ("_to", ::akt::__private::SpanProbe(_to).shown()),
                            ("from", ::akt::__private::SpanProbe(from).shown()),
                            ("a", ::akt::__private::SpanProbe(a).shown()),
                            ("_a", ::akt::__private::SpanProbe(_a).shown()),
                        ],
                    )
                }
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl DeskRef {
        /// Creates a call to the `add` handler of `Desk`.
        pub fn add(
            &self,
            a: u64,
            b: u64,
        ) -> ::akt::actor::Call<'_, __DeskProtocol, u64> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DeskProtocol::Add {
                    a,
                    b,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DeskProtocol::Add { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `pinned` handler of `Desk`.
        pub fn pinned(&self) -> ::akt::actor::Call<'_, __DeskProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DeskProtocol::Pinned {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DeskProtocol::Pinned { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `here` handler of `Desk`.
        pub fn here(
            &self,
            threads: Arc<str>,
        ) -> ::akt::actor::Call<'_, __DeskProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DeskProtocol::Here {
                    threads,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DeskProtocol::Here { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `large` handler of `Desk`.
        pub fn large(&self, byte: u8) -> ::akt::actor::Call<'_, __DeskProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DeskProtocol::Large {
                    byte,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DeskProtocol::Large { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `copy` handler of `Desk`.
        pub fn copy(
            &self,
            _to: u64,
            from: u64,
            a: u8,
            _a: u8,
        ) -> ::akt::actor::Call<'_, __DeskProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DeskProtocol::Copy {
                    _to,
                    from,
                    a,
                    _a,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DeskProtocol::Copy { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl ::akt::__private::MergeHandlersBlocksIntoOne for Desk {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl DeskRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for Desk {
        type Protocol = __DeskProtocol;
        type Ref = DeskRef;
        const FUTURES: &'static [(
            &'static ::core::primitive::str,
            ::core::primitive::usize,
        )] = &[
            (
                "large",
                ::akt::__private::future_bytes(|(__self, byte): (&'static mut Self, u8)| Self::large(
                    __self,
                    byte,
                )),
            ),
        ];
        const BOXED: &'static [&'static ::core::primitive::str] = &["large"];
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __DeskProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                __DeskProtocol::Add { a, b, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"add");
                    let __answer = Self::add(self, a, b);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __DeskProtocol::Pinned { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"pinned");
                    let __answer = Self::pinned(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __DeskProtocol::Here { threads, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"here");
                    let __answer = Self::here(self, threads);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __DeskProtocol::Large { byte, __reply } => {
                    let __slot = {
                        struct __Handler;
                        impl ::akt::__private::HandlerName for __Handler {
                            const NAME: &'static ::core::primitive::str = "large";
                        }
                        __slot.named::<__Handler>()
                    };
                    let __slot = {
                        use ::akt::__private::{NotMoved as _, NotShared as _};
                        ::akt::__private::ShareProbe::<Self>::NEW.slot(__slot)
                    };
                    __slot
                        .run_on_any_thread(
                            ::akt::__private::std::boxed::Box::pin(async move {
                                let __errors = ::akt::__private::ErrorCounter(&"large");
                                let __answer = Self::large(self, byte).await;
                                __errors.disarm();
                                __reply.send(::core::result::Result::Ok(__answer));
                            }),
                        )
                }
                __DeskProtocol::Copy { _to, from, a, _a, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"copy");
                    let __answer = Self::copy(self, _to, from, a, _a);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __DeskProtocol::__Signal(_) => __slot.done(),
                __DeskProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __DeskProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all && ::akt::__private::TravelProbe::<u64>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<u8>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __DeskProtocol {
        const __wire_add: ::akt::__private::WireMethod<
            (u64, u64),
            u64,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_add);
        const __wire_pinned: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_pinned);
        const __wire_large: ::akt::__private::WireMethod<
            (u8,),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_large);
        const __method_copy: &'static ::akt::__private::Method = &::akt::__private::Method::new(
            ::akt::__private::MethodId::of("copy"),
            "copy",
            ::akt::__private::Arguments::new(&["to", "from|source|src", "a", "_a"])
                .or(<Desk>::__defaults_of_copy),
        );
        const __wire_copy: ::akt::__private::WireMethod<
            (u64, u64, u8, u8),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(Self::__method_copy);
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __DeskProtocol {
        type Remoting = <<DeskRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<DeskRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        const PRIVATE: &'static [::akt::__private::PrivateMethod] = &[];
        #[inline]
        fn is_local_only(&self) -> ::core::primitive::bool {
            match self {
                __DeskProtocol::Here { .. } => true,
                _ => false,
            }
        }
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_add.info)(Self::__wire_add.method),
                (Self::__wire_pinned.info)(Self::__wire_pinned.method),
                (Self::__wire_large.info)(Self::__wire_large.method),
                (Self::__wire_copy.info)(Self::__wire_copy.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __DeskProtocol::Add { a, b, __reply } => {
                    match (Self::__wire_add
                        .send)(__out, Self::__wire_add.method, (a, b), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((a, b), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __DeskProtocol::Add {
                                    a,
                                    b,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __DeskProtocol::Pinned { __reply } => {
                    match (Self::__wire_pinned
                        .send)(__out, Self::__wire_pinned.method, (), __reply)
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
                                message: __DeskProtocol::Pinned { __reply },
                            })
                        }
                    }
                }
                __DeskProtocol::Large { byte, __reply } => {
                    match (Self::__wire_large
                        .send)(__out, Self::__wire_large.method, (byte,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((byte,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __DeskProtocol::Large {
                                    byte,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __DeskProtocol::Copy { _to, from, a, _a, __reply } => {
                    match (Self::__wire_copy
                        .send)(
                        __out,
                        Self::__wire_copy.method,
                        (_to, from, a, _a),
                        __reply,
                    )
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((_to, from, a, _a), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __DeskProtocol::Copy {
                                    _to,
                                    from,
                                    a,
                                    _a,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __DeskProtocol::__Carried(__carried) => {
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
                    ::core::result::Result::Ok(((a, b), __reply)) => {
                        ::core::result::Result::Ok(__DeskProtocol::Add {
                            a,
                            b,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_pinned.answers(__method) {
                return match (Self::__wire_pinned
                    .open)(__call, Self::__wire_pinned.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__DeskProtocol::Pinned { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_large.answers(__method) {
                return match (Self::__wire_large.open)(__call, Self::__wire_large.method)
                {
                    ::core::result::Result::Ok(((byte,), __reply)) => {
                        ::core::result::Result::Ok(__DeskProtocol::Large {
                            byte,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_copy.answers(__method) {
                return match (Self::__wire_copy.open)(__call, Self::__wire_copy.method) {
                    ::core::result::Result::Ok(((_to, from, a, _a), __reply)) => {
                        ::core::result::Result::Ok(__DeskProtocol::Copy {
                            _to,
                            from,
                            a,
                            _a,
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
        &[__method_add, __method_pinned, __method_large, __method_copy],
    );
};
