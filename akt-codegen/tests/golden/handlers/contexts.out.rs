impl Watcher {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn untyped(&self, ctx: &Ctx, by: u64) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub async fn untyped_mut(&mut self, by: u64, ctx: &mut akt::Context) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn typed(&mut self, ctx: &mut Ctx<Self>) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn renamed(&mut self, around: &mut Surroundings) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn render(&self, context: tera::Context, ctx: &Ctx) {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: ::akt::__private::Sends<u64>,
            _: ::akt::__private::Sends<tera::Context>,
            _: ::akt::__private::RequiresSerializable<
                <__WatcherProtocol as ::akt::__private::WireProtocol>::Remoting,
                u64,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__WatcherProtocol as ::akt::__private::WireProtocol>::Remoting,
                tera::Context,
            >,
        ) {}
    };
    const __method_untyped: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("untyped"),
        "untyped",
        ::akt::__private::Arguments::new(&["by"]),
    );
    const __method_untyped_mut: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("untyped_mut"),
        "untyped_mut",
        ::akt::__private::Arguments::new(&["by"]),
    );
    const __method_typed: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("typed"),
        "typed",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_renamed: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("renamed"),
        "renamed",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_render: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("render"),
        "render",
        ::akt::__private::Arguments::new(&["context"]),
    );
    #[doc(hidden)]
    pub enum __WatcherProtocol<__A = Watcher> {
        Untyped { by: u64, __reply: ::akt::__private::Reply<()> },
        UntypedMut { by: u64, __reply: ::akt::__private::Reply<()> },
        Typed { __reply: ::akt::__private::Reply<()> },
        Renamed { __reply: ::akt::__private::Reply<()> },
        Render { context: tera::Context, __reply: ::akt::__private::Reply<()> },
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
            match self {
                __WatcherProtocol::Untyped { .. } => true,
                __WatcherProtocol::Typed { .. } => true,
                __WatcherProtocol::Renamed { .. } => true,
                __WatcherProtocol::Render { .. } => true,
                _ => false,
            }
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __WatcherProtocol::Untyped { .. } => "untyped",
                __WatcherProtocol::UntypedMut { .. } => "untyped_mut",
                __WatcherProtocol::Typed { .. } => "typed",
                __WatcherProtocol::Renamed { .. } => "renamed",
                __WatcherProtocol::Render { .. } => "render",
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
                __WatcherProtocol::Untyped { by, __reply } => {
                    ::core::option::Option::Some(__WatcherProtocol::Untyped {
                        by: ::akt::__private::CloneProbe(by).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __WatcherProtocol::UntypedMut { by, __reply } => {
                    ::core::option::Option::Some(__WatcherProtocol::UntypedMut {
                        by: ::akt::__private::CloneProbe(by).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __WatcherProtocol::Typed { __reply } => {
                    ::core::option::Option::Some(__WatcherProtocol::Typed {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __WatcherProtocol::Renamed { __reply } => {
                    ::core::option::Option::Some(__WatcherProtocol::Renamed {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __WatcherProtocol::Render { context, __reply } => {
                    ::core::option::Option::Some(__WatcherProtocol::Render {
                        context: ::akt::__private::CloneProbe(context).copy()?,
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
                __WatcherProtocol::Untyped { __reply, .. } => __reply.is_refused(),
                __WatcherProtocol::UntypedMut { __reply, .. } => __reply.is_refused(),
                __WatcherProtocol::Typed { __reply, .. } => __reply.is_refused(),
                __WatcherProtocol::Renamed { __reply, .. } => __reply.is_refused(),
                __WatcherProtocol::Render { __reply, .. } => __reply.is_refused(),
                __WatcherProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __WatcherProtocol::Untyped { __reply, .. } => __reply.is_some(),
                __WatcherProtocol::UntypedMut { __reply, .. } => __reply.is_some(),
                __WatcherProtocol::Typed { __reply, .. } => __reply.is_some(),
                __WatcherProtocol::Renamed { __reply, .. } => __reply.is_some(),
                __WatcherProtocol::Render { __reply, .. } => __reply.is_some(),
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
                __WatcherProtocol::Untyped { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __WatcherProtocol::UntypedMut { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __WatcherProtocol::Typed { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __WatcherProtocol::Renamed { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __WatcherProtocol::Render { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __WatcherProtocol::Untyped { __reply, .. } => true,
                __WatcherProtocol::Render { __reply, .. } => true,
                _ => false,
            }
        }
        fn argument(
            &self,
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            match (self, __name) {
                (__WatcherProtocol::Untyped { by: __argument, .. }, "by") => {
                    ::core::option::Option::Some(__argument)
                }
                (__WatcherProtocol::UntypedMut { by: __argument, .. }, "by") => {
                    ::core::option::Option::Some(__argument)
                }
                (__WatcherProtocol::Render { context: __argument, .. }, "context") => {
                    ::core::option::Option::Some(__argument)
                }
                (__WatcherProtocol::__Carried(__carried), __name) => {
                    ::akt::__private::Protocol::argument(&__carried.0, __name)
                }
                _ => ::core::option::Option::None,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<WatcherRef>()?)
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                __WatcherProtocol::Untyped { by, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("by", ::akt::__private::SpanProbe(by).shown())],
                    )
                }
                __WatcherProtocol::UntypedMut { by, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("by", ::akt::__private::SpanProbe(by).shown())],
                    )
                }
                __WatcherProtocol::Render { context, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("context", ::akt::__private::SpanProbe(context).shown())],
                    )
                }
                __WatcherProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl WatcherRef {
        /// Creates a call to the `untyped` handler of `Watcher`.
        pub fn untyped(&self, by: u64) -> ::akt::actor::Call<'_, __WatcherProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __WatcherProtocol::Untyped {
                    by,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __WatcherProtocol::Untyped { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `untyped_mut` handler of `Watcher`.
        pub fn untyped_mut(
            &self,
            by: u64,
        ) -> ::akt::actor::Call<'_, __WatcherProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __WatcherProtocol::UntypedMut {
                    by,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __WatcherProtocol::UntypedMut { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `typed` handler of `Watcher`.
        pub fn typed(&self) -> ::akt::actor::Call<'_, __WatcherProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __WatcherProtocol::Typed {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __WatcherProtocol::Typed { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `renamed` handler of `Watcher`.
        pub fn renamed(&self) -> ::akt::actor::Call<'_, __WatcherProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __WatcherProtocol::Renamed {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __WatcherProtocol::Renamed { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `render` handler of `Watcher`.
        pub fn render(
            &self,
            context: tera::Context,
        ) -> ::akt::actor::Call<'_, __WatcherProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __WatcherProtocol::Render {
                    context,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __WatcherProtocol::Render { __reply, .. } => {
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
        const FUTURES: &'static [(
            &'static ::core::primitive::str,
            ::core::primitive::usize,
        )] = &[
            (
                "untyped_mut",
                ::akt::__private::future_bytes(|
                    (
                        __self,
                        by,
                        ctx,
                    ): (&'static mut Self, u64, &'static mut akt::Context)|
                Self::untyped_mut(__self, by, ctx)),
            ),
        ];
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __WatcherProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                __WatcherProtocol::Untyped { by, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"untyped");
                    let __answer = Self::untyped(
                        self,
                        <Ctx as ::akt::__private::ContextOf<Self>>::lent(__ctx),
                        by,
                    );
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __WatcherProtocol::UntypedMut { by, __reply } => {
                    let __slot = {
                        struct __Handler;
                        impl ::akt::__private::HandlerName for __Handler {
                            const NAME: &'static ::core::primitive::str = "untyped_mut";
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
                                &"untyped_mut",
                            );
                            let __answer = {
                                let __handler = ::core::pin::pin!(
                                    Self::untyped_mut(self, by, < akt::Context as
                                    ::akt::__private::ContextOf < Self >> ::lent_mut(__ctx))
                                );
                                ::akt::__private::Answering::new(&__reply, __handler).await
                            };
                            __errors.disarm();
                            __reply.send(::core::result::Result::Ok(__answer));
                        })
                }
                __WatcherProtocol::Typed { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"typed");
                    let __answer = Self::typed(
                        self,
                        <Ctx<Self> as ::akt::__private::ContextOf<Self>>::lent_mut(__ctx),
                    );
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __WatcherProtocol::Renamed { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"renamed");
                    let __answer = Self::renamed(
                        self,
                        <Surroundings as ::akt::__private::ContextOf<
                            Self,
                        >>::lent_mut(__ctx),
                    );
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __WatcherProtocol::Render { context, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"render");
                    let __answer = Self::render(
                        self,
                        context,
                        <Ctx as ::akt::__private::ContextOf<Self>>::lent(__ctx),
                    );
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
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
    const _: () = ::akt::__private::assert_future_fits::<Watcher>("untyped_mut");
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all && ::akt::__private::TravelProbe::<u64>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<tera::Context>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __WatcherProtocol {
        const __wire_untyped: ::akt::__private::WireMethod<
            (u64,),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_untyped);
        const __wire_untyped_mut: ::akt::__private::WireMethod<
            (u64,),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_untyped_mut);
        const __wire_typed: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_typed);
        const __wire_renamed: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_renamed);
        const __wire_render: ::akt::__private::WireMethod<
            (tera::Context,),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_render);
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __WatcherProtocol {
        type Remoting = <<WatcherRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<WatcherRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_untyped.info)(Self::__wire_untyped.method),
                (Self::__wire_untyped_mut.info)(Self::__wire_untyped_mut.method),
                (Self::__wire_typed.info)(Self::__wire_typed.method),
                (Self::__wire_renamed.info)(Self::__wire_renamed.method),
                (Self::__wire_render.info)(Self::__wire_render.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __WatcherProtocol::Untyped { by, __reply } => {
                    match (Self::__wire_untyped
                        .send)(__out, Self::__wire_untyped.method, (by,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((by,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __WatcherProtocol::Untyped {
                                    by,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __WatcherProtocol::UntypedMut { by, __reply } => {
                    match (Self::__wire_untyped_mut
                        .send)(__out, Self::__wire_untyped_mut.method, (by,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((by,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __WatcherProtocol::UntypedMut {
                                    by,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __WatcherProtocol::Typed { __reply } => {
                    match (Self::__wire_typed
                        .send)(__out, Self::__wire_typed.method, (), __reply)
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
                                message: __WatcherProtocol::Typed {
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __WatcherProtocol::Renamed { __reply } => {
                    match (Self::__wire_renamed
                        .send)(__out, Self::__wire_renamed.method, (), __reply)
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
                                message: __WatcherProtocol::Renamed {
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __WatcherProtocol::Render { context, __reply } => {
                    match (Self::__wire_render
                        .send)(__out, Self::__wire_render.method, (context,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((context,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __WatcherProtocol::Render {
                                    context,
                                    __reply,
                                },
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
            if __method_untyped.answers(__method) {
                return match (Self::__wire_untyped
                    .open)(__call, Self::__wire_untyped.method)
                {
                    ::core::result::Result::Ok(((by,), __reply)) => {
                        ::core::result::Result::Ok(__WatcherProtocol::Untyped {
                            by,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_untyped_mut.answers(__method) {
                return match (Self::__wire_untyped_mut
                    .open)(__call, Self::__wire_untyped_mut.method)
                {
                    ::core::result::Result::Ok(((by,), __reply)) => {
                        ::core::result::Result::Ok(__WatcherProtocol::UntypedMut {
                            by,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_typed.answers(__method) {
                return match (Self::__wire_typed.open)(__call, Self::__wire_typed.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__WatcherProtocol::Typed {
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_renamed.answers(__method) {
                return match (Self::__wire_renamed
                    .open)(__call, Self::__wire_renamed.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__WatcherProtocol::Renamed {
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_render.answers(__method) {
                return match (Self::__wire_render
                    .open)(__call, Self::__wire_render.method)
                {
                    ::core::result::Result::Ok(((context,), __reply)) => {
                        ::core::result::Result::Ok(__WatcherProtocol::Render {
                            context,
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
        &[
            __method_untyped,
            __method_untyped_mut,
            __method_typed,
            __method_renamed,
            __method_render,
        ],
    );
};
