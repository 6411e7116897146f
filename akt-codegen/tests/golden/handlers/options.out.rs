impl rooms::Door {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn unlock(&mut self, code: u32) -> bool {
        self.code == code
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn lock(&mut self) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn slam(&mut self) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn engrave(&mut self, text: String) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub async fn state(&self) -> bool {
        true
    }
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
            _: ::akt::__private::Sends<u32>,
            _: ::akt::__private::Sends<bool>,
            _: ::akt::__private::Sends<String>,
            _: ::akt::__private::RequiresSerializable<
                <__DoorProtocol as ::akt::__private::WireProtocol>::Remoting,
                u32,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DoorProtocol as ::akt::__private::WireProtocol>::Remoting,
                bool,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DoorProtocol as ::akt::__private::WireProtocol>::Remoting,
                String,
            >,
            _: ::akt::__private::WithStates<
                <rooms::DoorRef as ::akt::__private::DeclaredRef>::Actor,
            >,
            _: ::akt::__private::MakesRequests<
                <rooms::DoorRef as ::akt::__private::DeclaredRef>::Actor,
            >,
        ) {}
    };
    const __method_unlock: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("unlock"),
        "unlock",
        ::akt::__private::Arguments::new(&["code"]),
    );
    const __method_lock: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("lock"),
        "lock",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_slam: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("slam"),
        "slam",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_engrave: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("engrave"),
        "engrave",
        ::akt::__private::Arguments::new(&["text"]),
    );
    const __method_state: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("state"),
        "state",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_plain: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("plain"),
        "plain",
        ::akt::__private::Arguments::new(&[]),
    );
    #[doc(hidden)]
    pub enum __DoorProtocol<__A = rooms::Door> {
        Unlock { code: u32, __reply: ::akt::__private::Reply<bool> },
        Lock { __reply: ::akt::__private::Reply<()> },
        Slam { __reply: ::akt::__private::Reply<()> },
        Engrave { text: String, __reply: ::akt::__private::Reply<()> },
        State { __reply: ::akt::__private::Reply<bool> },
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
        const MANNERS: ::core::primitive::bool = true;
        fn manner(&self) -> ::akt::__private::HandlerOptions {
            match self {
                __DoorProtocol::Unlock { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN
                        .states(
                            {
                                (1
                                    << (<<<rooms::DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::State>::Locked
                                        as ::core::primitive::u32))
                            },
                            ::akt::__private::WrongStatePolicy::Stash,
                        )
                }
                __DoorProtocol::Lock { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN
                        .states(
                            {
                                (1
                                    << (<<<rooms::DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::State>::Locked
                                        as ::core::primitive::u32))
                                    | (1
                                        << (<<<rooms::DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::State>::Open
                                            as ::core::primitive::u32))
                            },
                            ::akt::__private::WrongStatePolicy::Reject,
                        )
                }
                __DoorProtocol::Slam { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN
                        .states(
                            {
                                (1
                                    << (<<<rooms::DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::State>::Open
                                        as ::core::primitive::u32))
                            },
                            ::akt::__private::WrongStatePolicy::DeadLetter,
                        )
                        .priority({ 3 })
                }
                __DoorProtocol::Engrave { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN.blocking()
                }
                __DoorProtocol::State { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN.reentrant().priority({ 255 })
                }
                __DoorProtocol::__Inbound(__call) => {
                    ::akt::__private::inbound_options::<
                        Self,
                    >(
                        __call,
                        &[
                            (
                                "slam",
                                ::core::option::Option::Some(__method_slam),
                                ::akt::__private::HandlerOptions::PLAIN.priority(3),
                            ),
                            (
                                "state",
                                ::core::option::Option::Some(__method_state),
                                ::akt::__private::HandlerOptions::PLAIN
                                    .reentrant()
                                    .priority(255),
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
        const NEEDS_ABORT_HOOK: ::core::primitive::bool = {
            ::akt::__private::may_change_cache(
                &<<rooms::DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::DURABILITY,
                ::core::option::Option::Some(&["code"]),
            )
        };
        const INLINE: ::core::primitive::bool = true;
        #[inline]
        fn is_inline(&self) -> ::core::primitive::bool {
            match self {
                __DoorProtocol::Plain { .. } => true,
                _ => false,
            }
        }
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            match self {
                __DoorProtocol::Unlock { .. } => true,
                __DoorProtocol::Lock { .. } => true,
                __DoorProtocol::Slam { .. } => true,
                __DoorProtocol::Plain { .. } => true,
                _ => false,
            }
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __DoorProtocol::Unlock { .. } => "unlock",
                __DoorProtocol::Lock { .. } => "lock",
                __DoorProtocol::Slam { .. } => "slam",
                __DoorProtocol::Engrave { .. } => "engrave",
                __DoorProtocol::State { .. } => "state",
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
                __DoorProtocol::Unlock { code, __reply } => {
                    ::core::option::Option::Some(__DoorProtocol::Unlock {
                        code: ::akt::__private::CloneProbe(code).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DoorProtocol::Lock { __reply } => {
                    ::core::option::Option::Some(__DoorProtocol::Lock {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DoorProtocol::Slam { __reply } => {
                    ::core::option::Option::Some(__DoorProtocol::Slam {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DoorProtocol::Engrave { text, __reply } => {
                    ::core::option::Option::Some(__DoorProtocol::Engrave {
                        text: ::akt::__private::CloneProbe(text).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DoorProtocol::State { __reply } => {
                    ::core::option::Option::Some(__DoorProtocol::State {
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
                __DoorProtocol::Unlock { __reply, .. } => __reply.is_refused(),
                __DoorProtocol::Lock { __reply, .. } => __reply.is_refused(),
                __DoorProtocol::Slam { __reply, .. } => __reply.is_refused(),
                __DoorProtocol::Engrave { __reply, .. } => __reply.is_refused(),
                __DoorProtocol::State { __reply, .. } => __reply.is_refused(),
                __DoorProtocol::Plain { __reply, .. } => __reply.is_refused(),
                __DoorProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __DoorProtocol::Unlock { __reply, .. } => __reply.is_some(),
                __DoorProtocol::Lock { __reply, .. } => __reply.is_some(),
                __DoorProtocol::Slam { __reply, .. } => __reply.is_some(),
                __DoorProtocol::Engrave { __reply, .. } => __reply.is_some(),
                __DoorProtocol::State { __reply, .. } => __reply.is_some(),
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
                __DoorProtocol::Unlock { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DoorProtocol::Lock { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DoorProtocol::Slam { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DoorProtocol::Engrave { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DoorProtocol::State { __reply, .. } => {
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
                __DoorProtocol::State { __reply, .. } => true,
                __DoorProtocol::Plain { __reply, .. } => true,
                _ => false,
            }
        }
        fn argument(
            &self,
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            match (self, __name) {
                (__DoorProtocol::Unlock { code: __argument, .. }, "code") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DoorProtocol::Engrave { text: __argument, .. }, "text") => {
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
            ::core::option::Option::Some(
                &**__reference.downcast_ref::<rooms::DoorRef>()?,
            )
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                __DoorProtocol::Unlock { code, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("code", ::akt::__private::SpanProbe(code).shown())],
                    )
                }
                __DoorProtocol::Engrave { text, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("text", ::akt::__private::SpanProbe(text).shown())],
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
    impl rooms::DoorRef {
        /// Creates a call to the `unlock` handler of `rooms::Door`.
        pub fn unlock(&self, code: u32) -> ::akt::actor::Call<'_, __DoorProtocol, bool> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DoorProtocol::Unlock {
                    code,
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
        /// Creates a call to the `lock` handler of `rooms::Door`.
        pub fn lock(&self) -> ::akt::actor::Call<'_, __DoorProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DoorProtocol::Lock {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DoorProtocol::Lock { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `slam` handler of `rooms::Door`.
        pub fn slam(&self) -> ::akt::actor::Call<'_, __DoorProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DoorProtocol::Slam {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DoorProtocol::Slam { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `engrave` handler of `rooms::Door`.
        pub fn engrave(
            &self,
            text: String,
        ) -> ::akt::actor::Call<'_, __DoorProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DoorProtocol::Engrave {
                    text,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DoorProtocol::Engrave { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `state` handler of `rooms::Door`.
        pub fn state(&self) -> ::akt::actor::Call<'_, __DoorProtocol, bool> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DoorProtocol::State {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DoorProtocol::State { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `plain` handler of `rooms::Door`.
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
    impl ::akt::__private::MergeHandlersBlocksIntoOne for rooms::Door {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl rooms::DoorRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for rooms::Door {
        type Protocol = __DoorProtocol;
        type Ref = rooms::DoorRef;
        const FUTURES: &'static [(
            &'static ::core::primitive::str,
            ::core::primitive::usize,
        )] = &[
            (
                "state",
                ::akt::__private::future_bytes(|(__self,): (&'static mut Self,)| Self::state(
                    __self,
                )),
            ),
        ];
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __DoorProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                __DoorProtocol::Unlock { code, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"unlock");
                    let __answer = Self::unlock(self, code);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __DoorProtocol::Lock { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"lock");
                    let __answer = Self::lock(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __DoorProtocol::Slam { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"slam");
                    let __answer = Self::slam(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __DoorProtocol::Engrave { text, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"engrave");
                    let __answer = Self::engrave(self, text);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __DoorProtocol::State { __reply } => {
                    let __slot = {
                        struct __Handler;
                        impl ::akt::__private::HandlerName for __Handler {
                            const NAME: &'static ::core::primitive::str = "state";
                        }
                        __slot.named::<__Handler>()
                    };
                    let __slot = {
                        use ::akt::__private::{NotMoved as _, NotShared as _};
                        ::akt::__private::ShareProbe::<Self>::NEW.slot(__slot)
                    };
                    __slot
                        .run_on_any_thread(async move {
                            let __errors = ::akt::__private::ErrorCounter(&"state");
                            let __answer = Self::state(self).await;
                            __errors.disarm();
                            __reply.send(::core::result::Result::Ok(__answer));
                        })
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
    const _: () = ::akt::__private::assert_future_fits::<rooms::Door>("state");
    const _: () = ::akt::__private::assert_orders_by_urgency(
        <<rooms::DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::MAILBOX,
    );
    const _: () = ::akt::__private::assert_orders_by_urgency(
        <<rooms::DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::MAILBOX,
    );
    const _: () = ::core::assert!(
        2 != << < rooms::DoorRef as ::akt::__private::DeclaredRef > ::Actor as
        ::akt::__private::ActorSpec > ::State as ::akt::__private::BehaviorState > ::ALL
        .len(), "{}",
        "`otherwise` has no effect: `lock` is handled in every state\n\nhelp: remove both `otherwise` and `in`\nsee:  akt::docs::errors#akt0073"
    );
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all && ::akt::__private::TravelProbe::<u32>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<bool>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<String>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __DoorProtocol {
        const __wire_unlock: ::akt::__private::WireMethod<
            (u32,),
            bool,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_unlock);
        const __wire_lock: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_lock);
        const __wire_slam: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_slam);
        const __wire_engrave: ::akt::__private::WireMethod<
            (String,),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_engrave);
        const __wire_state: ::akt::__private::WireMethod<
            (),
            bool,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_state);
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
        type Remoting = <<rooms::DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<rooms::DoorRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_unlock.info)(Self::__wire_unlock.method),
                (Self::__wire_lock.info)(Self::__wire_lock.method),
                (Self::__wire_slam.info)(Self::__wire_slam.method),
                (Self::__wire_engrave.info)(Self::__wire_engrave.method),
                (Self::__wire_state.info)(Self::__wire_state.method),
                (Self::__wire_plain.info)(Self::__wire_plain.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __DoorProtocol::Unlock { code, __reply } => {
                    match (Self::__wire_unlock
                        .send)(__out, Self::__wire_unlock.method, (code,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((code,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __DoorProtocol::Unlock {
                                    code,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __DoorProtocol::Lock { __reply } => {
                    match (Self::__wire_lock
                        .send)(__out, Self::__wire_lock.method, (), __reply)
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
                                message: __DoorProtocol::Lock { __reply },
                            })
                        }
                    }
                }
                __DoorProtocol::Slam { __reply } => {
                    match (Self::__wire_slam
                        .send)(__out, Self::__wire_slam.method, (), __reply)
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
                                message: __DoorProtocol::Slam { __reply },
                            })
                        }
                    }
                }
                __DoorProtocol::Engrave { text, __reply } => {
                    match (Self::__wire_engrave
                        .send)(__out, Self::__wire_engrave.method, (text,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((text,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __DoorProtocol::Engrave {
                                    text,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __DoorProtocol::State { __reply } => {
                    match (Self::__wire_state
                        .send)(__out, Self::__wire_state.method, (), __reply)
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
                                message: __DoorProtocol::State { __reply },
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
            if __method_unlock.answers(__method) {
                return match (Self::__wire_unlock
                    .open)(__call, Self::__wire_unlock.method)
                {
                    ::core::result::Result::Ok(((code,), __reply)) => {
                        ::core::result::Result::Ok(__DoorProtocol::Unlock {
                            code,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_lock.answers(__method) {
                return match (Self::__wire_lock.open)(__call, Self::__wire_lock.method) {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__DoorProtocol::Lock { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_slam.answers(__method) {
                return match (Self::__wire_slam.open)(__call, Self::__wire_slam.method) {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__DoorProtocol::Slam { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_engrave.answers(__method) {
                return match (Self::__wire_engrave
                    .open)(__call, Self::__wire_engrave.method)
                {
                    ::core::result::Result::Ok(((text,), __reply)) => {
                        ::core::result::Result::Ok(__DoorProtocol::Engrave {
                            text,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_state.answers(__method) {
                return match (Self::__wire_state.open)(__call, Self::__wire_state.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__DoorProtocol::State { __reply })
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
            __method_unlock,
            __method_lock,
            __method_slam,
            __method_engrave,
            __method_state,
            __method_plain,
        ],
    );
};
