impl Speaker {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn unit(&self) -> () {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn plain(&self) -> Option<(u8, [u8; 2])> {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn path(&self) -> std::result::Result<(), Box<dyn Error + Send>> {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub async fn alias(&self) -> io::Result<u8> {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn own(&self) -> Option<Self> {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn text(&self) -> &'static str {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: ::akt::__private::Sends<Option<(u8, [u8; 2])>>,
            _: ::akt::__private::Sends<()>,
            _: ::akt::__private::Sends<Box<dyn Error + Send>>,
            _: ::akt::__private::Sends<
                <io::Result<u8> as ::akt::__private::ResultParts>::Ok,
            >,
            _: ::akt::__private::Sends<
                <io::Result<u8> as ::akt::__private::ResultParts>::Err,
            >,
            _: ::akt::__private::Sends<Option<Speaker>>,
            _: ::akt::__private::Sends<&'static str>,
            _: ::akt::__private::RequiresSerializable<
                <__SpeakerProtocol as ::akt::__private::WireProtocol>::Remoting,
                Option<(u8, [u8; 2])>,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__SpeakerProtocol as ::akt::__private::WireProtocol>::Remoting,
                (),
            >,
            _: ::akt::__private::RequiresSerializable<
                <__SpeakerProtocol as ::akt::__private::WireProtocol>::Remoting,
                Box<dyn Error + Send>,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__SpeakerProtocol as ::akt::__private::WireProtocol>::Remoting,
                <io::Result<u8> as ::akt::__private::ResultParts>::Ok,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__SpeakerProtocol as ::akt::__private::WireProtocol>::Remoting,
                <io::Result<u8> as ::akt::__private::ResultParts>::Err,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__SpeakerProtocol as ::akt::__private::WireProtocol>::Remoting,
                Option<Speaker>,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__SpeakerProtocol as ::akt::__private::WireProtocol>::Remoting,
                &'static str,
            >,
        ) {}
    };
    const __method_unit: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("unit"),
        "unit",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_plain: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("plain"),
        "plain",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_path: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("path"),
        "path",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_alias: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("alias"),
        "alias",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_own: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("own"),
        "own",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_text: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("text"),
        "text",
        ::akt::__private::Arguments::new(&[]),
    );
    #[doc(hidden)]
    pub enum __SpeakerProtocol<__A = Speaker> {
        Unit { __reply: ::akt::__private::Reply<()> },
        Plain { __reply: ::akt::__private::Reply<Option<(u8, [u8; 2])>> },
        Path { __reply: ::akt::__private::Reply<(), Box<dyn Error + Send>> },
        Alias {
            __reply: ::akt::__private::Reply<
                <io::Result<u8> as ::akt::__private::ResultParts>::Ok,
                <io::Result<u8> as ::akt::__private::ResultParts>::Err,
            >,
        },
        Own { __reply: ::akt::__private::Reply<Option<Speaker>> },
        Text { __reply: ::akt::__private::Reply<&'static str> },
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
    impl ::akt::__private::Protocol for __SpeakerProtocol {
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            match self {
                __SpeakerProtocol::Unit { .. } => true,
                __SpeakerProtocol::Plain { .. } => true,
                __SpeakerProtocol::Path { .. } => true,
                __SpeakerProtocol::Own { .. } => true,
                __SpeakerProtocol::Text { .. } => true,
                _ => false,
            }
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __SpeakerProtocol::Unit { .. } => "unit",
                __SpeakerProtocol::Plain { .. } => "plain",
                __SpeakerProtocol::Path { .. } => "path",
                __SpeakerProtocol::Alias { .. } => "alias",
                __SpeakerProtocol::Own { .. } => "own",
                __SpeakerProtocol::Text { .. } => "text",
                __SpeakerProtocol::__Signal(_) => "<signal>",
                __SpeakerProtocol::__Inbound(_) => "<inbound>",
                __SpeakerProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __SpeakerProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __SpeakerProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __SpeakerProtocol::__Signal(signal) => {
                    ::core::option::Option::Some(signal)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __SpeakerProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __SpeakerProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __SpeakerProtocol::__Signal(_) | __SpeakerProtocol::__Inbound(_) |
                __SpeakerProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __SpeakerProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __SpeakerProtocol::__Carried(__carried)
                }
                __plain => {
                    __SpeakerProtocol::__Carried(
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
                __SpeakerProtocol::__Carried(__carried) => {
                    ::core::result::Result::Ok(*__carried)
                }
                __plain => ::core::result::Result::Err(__plain),
            }
        }
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                __SpeakerProtocol::Unit { __reply } => {
                    ::core::option::Option::Some(__SpeakerProtocol::Unit {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __SpeakerProtocol::Plain { __reply } => {
                    ::core::option::Option::Some(__SpeakerProtocol::Plain {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __SpeakerProtocol::Path { __reply } => {
                    ::core::option::Option::Some(__SpeakerProtocol::Path {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __SpeakerProtocol::Alias { __reply } => {
                    ::core::option::Option::Some(__SpeakerProtocol::Alias {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __SpeakerProtocol::Own { __reply } => {
                    ::core::option::Option::Some(__SpeakerProtocol::Own {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __SpeakerProtocol::Text { __reply } => {
                    ::core::option::Option::Some(__SpeakerProtocol::Text {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __SpeakerProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __SpeakerProtocol::Unit { __reply, .. } => __reply.is_refused(),
                __SpeakerProtocol::Plain { __reply, .. } => __reply.is_refused(),
                __SpeakerProtocol::Path { __reply, .. } => __reply.is_refused(),
                __SpeakerProtocol::Alias { __reply, .. } => __reply.is_refused(),
                __SpeakerProtocol::Own { __reply, .. } => __reply.is_refused(),
                __SpeakerProtocol::Text { __reply, .. } => __reply.is_refused(),
                __SpeakerProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __SpeakerProtocol::Unit { __reply, .. } => __reply.is_some(),
                __SpeakerProtocol::Plain { __reply, .. } => __reply.is_some(),
                __SpeakerProtocol::Path { __reply, .. } => __reply.is_some(),
                __SpeakerProtocol::Alias { __reply, .. } => __reply.is_some(),
                __SpeakerProtocol::Own { __reply, .. } => __reply.is_some(),
                __SpeakerProtocol::Text { __reply, .. } => __reply.is_some(),
                __SpeakerProtocol::__Carried(__carried) => {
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
                __SpeakerProtocol::Unit { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __SpeakerProtocol::Plain { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __SpeakerProtocol::Path { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __SpeakerProtocol::Alias { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __SpeakerProtocol::Own { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __SpeakerProtocol::Text { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __SpeakerProtocol::Unit { __reply, .. } => true,
                __SpeakerProtocol::Plain { __reply, .. } => true,
                __SpeakerProtocol::Path { __reply, .. } => true,
                __SpeakerProtocol::Alias { __reply, .. } => true,
                __SpeakerProtocol::Own { __reply, .. } => true,
                __SpeakerProtocol::Text { __reply, .. } => true,
                _ => false,
            }
        }
        #[inline]
        fn failing_reply(
            &mut self,
        ) -> ::core::option::Option<&mut dyn ::akt::__private::FailingReply> {
            use ::akt::__private::NeverFails as _;
            match self {
                __SpeakerProtocol::Path { __reply, .. } => {
                    ::akt::__private::FailureProbe(__reply).failing()
                }
                __SpeakerProtocol::Alias { __reply, .. } => {
                    ::akt::__private::FailureProbe(__reply).failing()
                }
                _ => ::core::option::Option::None,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<SpeakerRef>()?)
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl SpeakerRef {
        /// Creates a call to the `unit` handler of `Speaker`.
        pub fn unit(&self) -> ::akt::actor::Call<'_, __SpeakerProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __SpeakerProtocol::Unit {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __SpeakerProtocol::Unit { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `plain` handler of `Speaker`.
        pub fn plain(
            &self,
        ) -> ::akt::actor::Call<'_, __SpeakerProtocol, Option<(u8, [u8; 2])>> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __SpeakerProtocol::Plain {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __SpeakerProtocol::Plain { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `path` handler of `Speaker`.
        pub fn path(
            &self,
        ) -> ::akt::actor::Call<'_, __SpeakerProtocol, (), Box<dyn Error + Send>> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __SpeakerProtocol::Path {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __SpeakerProtocol::Path { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `alias` handler of `Speaker`.
        pub fn alias(
            &self,
        ) -> ::akt::actor::Call<
            '_,
            __SpeakerProtocol,
            <io::Result<u8> as ::akt::__private::ResultParts>::Ok,
            <io::Result<u8> as ::akt::__private::ResultParts>::Err,
        > {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __SpeakerProtocol::Alias {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __SpeakerProtocol::Alias { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `own` handler of `Speaker`.
        pub fn own(&self) -> ::akt::actor::Call<'_, __SpeakerProtocol, Option<Speaker>> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __SpeakerProtocol::Own {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __SpeakerProtocol::Own { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `text` handler of `Speaker`.
        pub fn text(&self) -> ::akt::actor::Call<'_, __SpeakerProtocol, &'static str> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __SpeakerProtocol::Text {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __SpeakerProtocol::Text { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl ::akt::__private::MergeHandlersBlocksIntoOne for Speaker {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl SpeakerRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for Speaker {
        type Protocol = __SpeakerProtocol;
        type Ref = SpeakerRef;
        const FUTURES: &'static [(
            &'static ::core::primitive::str,
            ::core::primitive::usize,
        )] = &[
            (
                "alias",
                ::akt::__private::future_bytes(|(__self,): (&'static mut Self,)| Self::alias(
                    __self,
                )),
            ),
        ];
        fn dispatch<'__a>(
            &'__a mut self,
            mut __message: __SpeakerProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            ::akt::__private::watch_failure(&mut __message);
            match __message {
                __SpeakerProtocol::Unit { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"unit");
                    let __answer = Self::unit(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __SpeakerProtocol::Plain { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"plain");
                    let __answer = Self::plain(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __SpeakerProtocol::Path { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"path");
                    let __answer = Self::path(self);
                    __errors
                        .reply(
                            __reply,
                            ::akt::__private::ResultParts::into_result(__answer),
                        );
                    __slot.done()
                }
                __SpeakerProtocol::Alias { __reply } => {
                    let __slot = {
                        struct __Handler;
                        impl ::akt::__private::HandlerName for __Handler {
                            const NAME: &'static ::core::primitive::str = "alias";
                        }
                        __slot.named::<__Handler>()
                    };
                    let __slot = {
                        use ::akt::__private::{NotMoved as _, NotShared as _};
                        ::akt::__private::ShareProbe::<Self>::NEW.slot(__slot)
                    };
                    __slot
                        .run_on_any_thread(async move {
                            let __errors = ::akt::__private::ErrorCounter(&"alias");
                            let __answer = Self::alias(self).await;
                            __errors
                                .reply(
                                    __reply,
                                    ::akt::__private::ResultParts::into_result(__answer),
                                );
                        })
                }
                __SpeakerProtocol::Own { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"own");
                    let __answer = Self::own(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __SpeakerProtocol::Text { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"text");
                    let __answer = Self::text(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __SpeakerProtocol::__Signal(_) => __slot.done(),
                __SpeakerProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __SpeakerProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __SpeakerProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const _: () = ::akt::__private::assert_future_fits::<Speaker>("alias");
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all
            && ::akt::__private::TravelProbe::<Option<(u8, [u8; 2])>>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<()>::TRAVELS;
        let __all = __all
            && ::akt::__private::TravelProbe::<Box<dyn Error + Send>>::TRAVELS;
        let __all = __all
            && ::akt::__private::TravelProbe::<
                <io::Result<u8> as ::akt::__private::ResultParts>::Ok,
            >::TRAVELS;
        let __all = __all
            && ::akt::__private::TravelProbe::<
                <io::Result<u8> as ::akt::__private::ResultParts>::Err,
            >::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<Option<Speaker>>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<&'static str>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __SpeakerProtocol {
        const __wire_unit: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_unit);
        const __wire_plain: ::akt::__private::WireMethod<
            (),
            Option<(u8, [u8; 2])>,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_plain);
        const __wire_path: ::akt::__private::WireMethod<(), (), Box<dyn Error + Send>> = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_path);
        const __wire_alias: ::akt::__private::WireMethod<
            (),
            <io::Result<u8> as ::akt::__private::ResultParts>::Ok,
            <io::Result<u8> as ::akt::__private::ResultParts>::Err,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_alias);
        const __wire_own: ::akt::__private::WireMethod<
            (),
            Option<Speaker>,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_own);
        const __wire_text: ::akt::__private::WireMethod<
            (),
            &'static str,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_text);
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __SpeakerProtocol {
        type Remoting = <<SpeakerRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<SpeakerRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_unit.info)(Self::__wire_unit.method),
                (Self::__wire_plain.info)(Self::__wire_plain.method),
                (Self::__wire_path.info)(Self::__wire_path.method),
                (Self::__wire_alias.info)(Self::__wire_alias.method),
                (Self::__wire_own.info)(Self::__wire_own.method),
                (Self::__wire_text.info)(Self::__wire_text.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __SpeakerProtocol::Unit { __reply } => {
                    match (Self::__wire_unit
                        .send)(__out, Self::__wire_unit.method, (), __reply)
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
                                message: __SpeakerProtocol::Unit { __reply },
                            })
                        }
                    }
                }
                __SpeakerProtocol::Plain { __reply } => {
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
                                message: __SpeakerProtocol::Plain {
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __SpeakerProtocol::Path { __reply } => {
                    match (Self::__wire_path
                        .send)(__out, Self::__wire_path.method, (), __reply)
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
                                message: __SpeakerProtocol::Path { __reply },
                            })
                        }
                    }
                }
                __SpeakerProtocol::Alias { __reply } => {
                    match (Self::__wire_alias
                        .send)(__out, Self::__wire_alias.method, (), __reply)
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
                                message: __SpeakerProtocol::Alias {
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __SpeakerProtocol::Own { __reply } => {
                    match (Self::__wire_own
                        .send)(__out, Self::__wire_own.method, (), __reply)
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
                                message: __SpeakerProtocol::Own { __reply },
                            })
                        }
                    }
                }
                __SpeakerProtocol::Text { __reply } => {
                    match (Self::__wire_text
                        .send)(__out, Self::__wire_text.method, (), __reply)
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
                                message: __SpeakerProtocol::Text { __reply },
                            })
                        }
                    }
                }
                __SpeakerProtocol::__Carried(__carried) => {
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
            if __method_unit.answers(__method) {
                return match (Self::__wire_unit.open)(__call, Self::__wire_unit.method) {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__SpeakerProtocol::Unit { __reply })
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
                        ::core::result::Result::Ok(__SpeakerProtocol::Plain {
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_path.answers(__method) {
                return match (Self::__wire_path.open)(__call, Self::__wire_path.method) {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__SpeakerProtocol::Path { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_alias.answers(__method) {
                return match (Self::__wire_alias.open)(__call, Self::__wire_alias.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__SpeakerProtocol::Alias {
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_own.answers(__method) {
                return match (Self::__wire_own.open)(__call, Self::__wire_own.method) {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__SpeakerProtocol::Own { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_text.answers(__method) {
                return match (Self::__wire_text.open)(__call, Self::__wire_text.method) {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__SpeakerProtocol::Text { __reply })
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
            __method_unit,
            __method_plain,
            __method_path,
            __method_alias,
            __method_own,
            __method_text,
        ],
    );
};
