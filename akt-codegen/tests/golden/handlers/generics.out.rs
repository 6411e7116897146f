impl<K, V: Clone, const N: usize> Cache<K, V, N>
where
    K: Ord,
{
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn get(&self, key: K) -> Option<[V; N]> {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub async fn replace(&mut self, other: Box<Self>, by: [u8; Self::WIDTH]) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn evict(&mut self, width: usize, last: V) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn drop_all(&mut self) {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types<K, V: Clone + ::core::marker::Send + 'static, const N: usize>(
            _: ::akt::__private::Sends<K>,
            _: ::akt::__private::Sends<Option<[V; N]>>,
            _: ::akt::__private::Sends<Box<Cache<K, V, N>>>,
            _: ::akt::__private::Sends<[u8; <Cache<K, V, N>>::WIDTH]>,
            _: ::akt::__private::Sends<usize>,
            _: ::akt::__private::Sends<V>,
            _: ::akt::__private::RequiresSerializable<
                <__CacheProtocol<K, V, N> as ::akt::__private::WireProtocol>::Remoting,
                K,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__CacheProtocol<K, V, N> as ::akt::__private::WireProtocol>::Remoting,
                Option<[V; N]>,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__CacheProtocol<K, V, N> as ::akt::__private::WireProtocol>::Remoting,
                Box<Cache<K, V, N>>,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__CacheProtocol<K, V, N> as ::akt::__private::WireProtocol>::Remoting,
                [u8; <Cache<K, V, N>>::WIDTH],
            >,
            _: ::akt::__private::RequiresSerializable<
                <__CacheProtocol<K, V, N> as ::akt::__private::WireProtocol>::Remoting,
                <usize as ::akt::__private::StandIn<
                    ::akt::__private::Leaf<{ ::akt::__private::is_foreign!(usize) }>,
                    { ::akt::__private::is_foreign!(usize) },
                >>::Sent,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__CacheProtocol<K, V, N> as ::akt::__private::WireProtocol>::Remoting,
                V,
            >,
        )
        where
            K: Ord + ::core::marker::Send + 'static,
        {}
    };
    const __method_get: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("get"),
        "get",
        ::akt::__private::Arguments::new(&["key"]),
    );
    const __method_replace: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("replace"),
        "replace",
        ::akt::__private::Arguments::new(&["other", "by"]),
    );
    const __method_evict: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("evict"),
        "evict",
        ::akt::__private::Arguments::new(&["width", "last"]),
    );
    const __method_drop_all: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("drop_all"),
        "drop_all",
        ::akt::__private::Arguments::new(&[]),
    );
    impl<K, V: Clone + ::core::marker::Send + 'static, const N: usize> Cache<K, V, N>
    where
        K: Ord + ::core::marker::Send + 'static,
    {
        #[doc(hidden)]
        fn __defaults_of_evict(
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<
            ::akt::__private::std::boxed::Box<dyn ::core::any::Any>,
        > {
            match __name {
                "width" => {
                    let __value: <usize as ::akt::__private::StandIn<
                        ::akt::__private::Leaf<{ ::akt::__private::is_foreign!(usize) }>,
                        { ::akt::__private::is_foreign!(usize) },
                    >>::Sent = <usize as ::akt::__private::StandIn<
                        ::akt::__private::Leaf<{ ::akt::__private::is_foreign!(usize) }>,
                        { ::akt::__private::is_foreign!(usize) },
                    >>::leave(Self::WIDTH);
                    ::core::option::Option::Some(
                        ::akt::__private::std::boxed::Box::new(__value),
                    )
                }
                "last" => {
                    let __value: V = V::default();
                    ::core::option::Option::Some(
                        ::akt::__private::std::boxed::Box::new(__value),
                    )
                }
                _ => ::core::option::Option::None,
            }
        }
    }
    #[doc(hidden)]
    pub enum __CacheProtocol<
        K,
        V: Clone + ::core::marker::Send + 'static,
        const N: usize,
        __A = Cache<K, V, N>,
    >
    where
        K: Ord + ::core::marker::Send + 'static,
    {
        Get { key: K, __reply: ::akt::__private::Reply<Option<[V; N]>> },
        Replace {
            other: Box<Cache<K, V, N>>,
            by: [u8; <Cache<K, V, N>>::WIDTH],
            __reply: ::akt::__private::Reply<()>,
        },
        Evict { width: usize, last: V, __reply: ::akt::__private::Reply<()> },
        DropAll { __reply: ::akt::__private::Reply<()> },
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
            ::core::marker::PhantomData<
                fn() -> (
                    ::core::marker::PhantomData<K>,
                    ::core::marker::PhantomData<V>,
                    ::core::marker::PhantomData<__A>,
                ),
            >,
        ),
    }
    #[automatically_derived]
    impl<
        K,
        V: Clone + ::core::marker::Send + 'static,
        const N: usize,
    > ::akt::__private::Protocol for __CacheProtocol<K, V, N>
    where
        K: Ord + ::core::marker::Send + 'static,
    {
        const MANNERS: ::core::primitive::bool = true;
        fn manner(&self) -> ::akt::__private::HandlerOptions {
            match self {
                __CacheProtocol::DropAll { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN
                        .priority({
                            const {
                                ::akt::__private::assert_orders_by_urgency(
                                    <<CacheRef<
                                        K,
                                        V,
                                        N,
                                    > as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::MAILBOX,
                                )
                            };
                            3
                        })
                }
                __CacheProtocol::__Inbound(__call) => {
                    ::akt::__private::inbound_options::<
                        Self,
                    >(
                        __call,
                        &[
                            (
                                "drop_all",
                                ::core::option::Option::Some(__method_drop_all),
                                ::akt::__private::HandlerOptions::PLAIN.priority(3),
                            ),
                        ],
                    )
                }
                __CacheProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::manner(&__carried.0)
                }
                _ => ::akt::__private::HandlerOptions::PLAIN,
            }
        }
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            match self {
                __CacheProtocol::Get { .. } => true,
                __CacheProtocol::Evict { .. } => true,
                __CacheProtocol::DropAll { .. } => true,
                _ => false,
            }
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __CacheProtocol::Get { .. } => "get",
                __CacheProtocol::Replace { .. } => "replace",
                __CacheProtocol::Evict { .. } => "evict",
                __CacheProtocol::DropAll { .. } => "drop_all",
                __CacheProtocol::__Signal(_) => "<signal>",
                __CacheProtocol::__Inbound(_) => "<inbound>",
                __CacheProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __CacheProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __CacheProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __CacheProtocol::__Signal(signal) => ::core::option::Option::Some(signal),
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __CacheProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __CacheProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __CacheProtocol::__Signal(_) | __CacheProtocol::__Inbound(_) |
                __CacheProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __CacheProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __CacheProtocol::__Carried(__carried)
                }
                __plain => {
                    __CacheProtocol::__Carried(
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
                __CacheProtocol::__Carried(__carried) => {
                    ::core::result::Result::Ok(*__carried)
                }
                __plain => ::core::result::Result::Err(__plain),
            }
        }
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                __CacheProtocol::Get { key, __reply } => {
                    ::core::option::Option::Some(__CacheProtocol::Get {
                        key: ::akt::__private::CloneProbe(key).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __CacheProtocol::Replace { other, by, __reply } => {
                    ::core::option::Option::Some(__CacheProtocol::Replace {
                        other: ::akt::__private::CloneProbe(other).copy()?,
                        by: ::akt::__private::CloneProbe(by).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __CacheProtocol::Evict { width, last, __reply } => {
                    ::core::option::Option::Some(__CacheProtocol::Evict {
                        width: ::akt::__private::CloneProbe(width).copy()?,
                        last: ::akt::__private::CloneProbe(last).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __CacheProtocol::DropAll { __reply } => {
                    ::core::option::Option::Some(__CacheProtocol::DropAll {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __CacheProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __CacheProtocol::Get { __reply, .. } => __reply.is_refused(),
                __CacheProtocol::Replace { __reply, .. } => __reply.is_refused(),
                __CacheProtocol::Evict { __reply, .. } => __reply.is_refused(),
                __CacheProtocol::DropAll { __reply, .. } => __reply.is_refused(),
                __CacheProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __CacheProtocol::Get { __reply, .. } => __reply.is_some(),
                __CacheProtocol::Replace { __reply, .. } => __reply.is_some(),
                __CacheProtocol::Evict { __reply, .. } => __reply.is_some(),
                __CacheProtocol::DropAll { __reply, .. } => __reply.is_some(),
                __CacheProtocol::__Carried(__carried) => {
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
                __CacheProtocol::Get { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __CacheProtocol::Replace { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __CacheProtocol::Evict { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __CacheProtocol::DropAll { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __CacheProtocol::Get { __reply, .. } => true,
                _ => false,
            }
        }
        fn argument(
            &self,
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            match (self, __name) {
                (__CacheProtocol::Get { key: __argument, .. }, "key") => {
                    ::core::option::Option::Some(__argument)
                }
                (__CacheProtocol::Replace { other: __argument, .. }, "other") => {
                    ::core::option::Option::Some(__argument)
                }
                (__CacheProtocol::Replace { by: __argument, .. }, "by") => {
                    ::core::option::Option::Some(__argument)
                }
                (__CacheProtocol::Evict { width: __argument, .. }, "width") => {
                    ::core::option::Option::Some(__argument)
                }
                (__CacheProtocol::Evict { last: __argument, .. }, "last") => {
                    ::core::option::Option::Some(__argument)
                }
                (__CacheProtocol::__Carried(__carried), __name) => {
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
                &**__reference.downcast_ref::<CacheRef<K, V, N>>()?,
            )
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                __CacheProtocol::Get { key, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("key", ::akt::__private::SpanProbe(key).shown())],
                    )
                }
                __CacheProtocol::Replace { other, by, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            ("other", ::akt::__private::SpanProbe(other).shown()),
                            ("by", ::akt::__private::SpanProbe(by).shown()),
                        ],
                    )
                }
                __CacheProtocol::Evict { width, last, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            ("width", ::akt::__private::SpanProbe(width).shown()),
                            ("last", ::akt::__private::SpanProbe(last).shown()),
                        ],
                    )
                }
                __CacheProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl<K, V: Clone + ::core::marker::Send + 'static, const N: usize> CacheRef<K, V, N>
    where
        K: Ord + ::core::marker::Send + 'static,
    {
        /// Creates a call to the `get` handler of `Cache<K, V, N>`.
        pub fn get(
            &self,
            key: K,
        ) -> ::akt::actor::Call<'_, __CacheProtocol<K, V, N>, Option<[V; N]>> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __CacheProtocol::Get {
                    key,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __CacheProtocol::Get { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `replace` handler of `Cache<K, V, N>`.
        pub fn replace(
            &self,
            other: Box<Cache<K, V, N>>,
            by: [u8; <Cache<K, V, N>>::WIDTH],
        ) -> ::akt::actor::Call<'_, __CacheProtocol<K, V, N>, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __CacheProtocol::Replace {
                    other,
                    by,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __CacheProtocol::Replace { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `evict` handler of `Cache<K, V, N>`.
        pub fn evict(
            &self,
            width: usize,
            last: V,
        ) -> ::akt::actor::Call<'_, __CacheProtocol<K, V, N>, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __CacheProtocol::Evict {
                    width,
                    last,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __CacheProtocol::Evict { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `drop_all` handler of `Cache<K, V, N>`.
        pub fn drop_all(&self) -> ::akt::actor::Call<'_, __CacheProtocol<K, V, N>, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __CacheProtocol::DropAll {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __CacheProtocol::DropAll { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl<
        K,
        V: Clone + ::core::marker::Send + 'static,
        const N: usize,
    > ::akt::__private::MergeHandlersBlocksIntoOne for Cache<K, V, N>
    where
        K: Ord + ::core::marker::Send + 'static,
    {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl<K, V: Clone + ::core::marker::Send + 'static, const N: usize> CacheRef<K, V, N>
    where
        K: Ord + ::core::marker::Send + 'static,
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl<
        K,
        V: Clone + ::core::marker::Send + 'static,
        const N: usize,
    > ::akt::__private::Actor for Cache<K, V, N>
    where
        K: Ord + ::core::marker::Send + 'static,
    {
        type Protocol = __CacheProtocol<K, V, N>;
        type Ref = CacheRef<K, V, N>;
        const FUTURES: &'static [(
            &'static ::core::primitive::str,
            ::core::primitive::usize,
        )] = &[
            (
                "replace",
                ::akt::__private::future_bytes(|
                    (
                        __self,
                        other,
                        by,
                    ): (
                        &'static mut Self,
                        Box<Cache<K, V, N>>,
                        [u8; <Cache<K, V, N>>::WIDTH],
                    )|
                Self::replace(__self, other, by)),
            ),
        ];
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __CacheProtocol<K, V, N>,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                __CacheProtocol::Get { key, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"get");
                    let __answer = Self::get(self, key);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __CacheProtocol::Replace { other, by, __reply } => {
                    let __slot = {
                        struct __Handler;
                        impl ::akt::__private::HandlerName for __Handler {
                            const NAME: &'static ::core::primitive::str = "replace";
                        }
                        __slot.named::<__Handler>()
                    };
                    let __slot = {
                        use ::akt::__private::NotMoved as _;
                        ::akt::__private::ShareProbe::<Self>::NEW.slot_mut(__slot)
                    };
                    __slot
                        .run_on_any_thread(async move {
                            let __errors = ::akt::__private::ErrorCounter(&"replace");
                            let __answer = Self::replace(self, other, by).await;
                            __errors.disarm();
                            __reply.send(::core::result::Result::Ok(__answer));
                        })
                }
                __CacheProtocol::Evict { width, last, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"evict");
                    let __answer = Self::evict(self, width, last);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __CacheProtocol::DropAll { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"drop_all");
                    let __answer = Self::drop_all(self);
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __CacheProtocol::__Signal(_) => __slot.done(),
                __CacheProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __CacheProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __CacheProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all
            && ::akt::__private::TravelProbe::<
                <usize as ::akt::__private::StandIn<
                    ::akt::__private::Leaf<{ ::akt::__private::is_foreign!(usize) }>,
                    { ::akt::__private::is_foreign!(usize) },
                >>::Sent,
            >::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl<
        K,
        V: Clone + ::core::marker::Send + 'static,
        const N: usize,
    > __CacheProtocol<K, V, N>
    where
        K: Ord + ::core::marker::Send + 'static,
    {
        const __wire_get: ::akt::__private::WireMethod<
            (K,),
            Option<[V; N]>,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_get);
        const __wire_replace: ::akt::__private::WireMethod<
            (Box<Cache<K, V, N>>, [u8; <Cache<K, V, N>>::WIDTH]),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_replace);
        const __method_evict: &'static ::akt::__private::Method = &::akt::__private::Method::new(
            ::akt::__private::MethodId::of("evict"),
            "evict",
            ::akt::__private::Arguments::new(&["width", "last"])
                .or(<Cache<K, V, N>>::__defaults_of_evict),
        );
        const __wire_evict: ::akt::__private::WireMethod<
            (usize, V),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod {
            method: Self::__method_evict,
            send: |__out, __method, (width, last), __reply| match ::akt::__private::send_call::<
                <::akt::__private::IfAllTravel<
                    { __ALL_TRAVEL },
                > as ::akt::__private::Reach<
                    <Self as ::akt::__private::WireProtocol>::Remoting,
                >>::Remoting,
                _,
                _,
                _,
            >(
                __out,
                __method,
                (
                    <usize as ::akt::__private::StandIn<
                        ::akt::__private::Leaf<{ ::akt::__private::is_foreign!(usize) }>,
                        { ::akt::__private::is_foreign!(usize) },
                    >>::leave(width),
                    last,
                ),
                __reply,
            ) {
                ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                ::core::result::Result::Err(
                    ::akt::__private::Unsent {
                        fault: __fault,
                        message: ((width, last), __reply),
                    },
                ) => {
                    ::core::result::Result::Err(::akt::__private::Unsent {
                        fault: __fault,
                        message: (
                            (
                                <usize as ::akt::__private::StandIn<
                                    ::akt::__private::Leaf<
                                        { ::akt::__private::is_foreign!(usize) },
                                    >,
                                    { ::akt::__private::is_foreign!(usize) },
                                >>::back(width),
                                last,
                            ),
                            __reply,
                        ),
                    })
                }
            },
            open: |__call, __method| {
                __call
                    .open::<
                        <::akt::__private::IfAllTravel<
                            { __ALL_TRAVEL },
                        > as ::akt::__private::Reach<
                            <Self as ::akt::__private::WireProtocol>::Remoting,
                        >>::Remoting,
                        (
                            <usize as ::akt::__private::StandIn<
                                ::akt::__private::Leaf<
                                    { ::akt::__private::is_foreign!(usize) },
                                >,
                                { ::akt::__private::is_foreign!(usize) },
                            >>::Sent,
                            _,
                        ),
                        _,
                        _,
                    >(__method)
                    .map(|((width, last), __reply)| (
                        (
                            <usize as ::akt::__private::StandIn<
                                ::akt::__private::Leaf<
                                    { ::akt::__private::is_foreign!(usize) },
                                >,
                                { ::akt::__private::is_foreign!(usize) },
                            >>::back(width),
                            last,
                        ),
                        __reply,
                    ))
            },
            info: ::akt::__private::MethodInfo::new::<
                <::akt::__private::IfAllTravel<
                    { __ALL_TRAVEL },
                > as ::akt::__private::Reach<
                    <Self as ::akt::__private::WireProtocol>::Remoting,
                >>::Remoting,
                (
                    <usize as ::akt::__private::StandIn<
                        ::akt::__private::Leaf<{ ::akt::__private::is_foreign!(usize) }>,
                        { ::akt::__private::is_foreign!(usize) },
                    >>::Sent,
                    V,
                ),
                (),
                ::core::convert::Infallible,
            >,
        };
        const __wire_drop_all: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_drop_all);
    }
    #[automatically_derived]
    impl<
        K,
        V: Clone + ::core::marker::Send + 'static,
        const N: usize,
    > ::akt::__private::WireProtocol for __CacheProtocol<K, V, N>
    where
        K: Ord + ::core::marker::Send + 'static,
    {
        type Remoting = <<CacheRef<
            K,
            V,
            N,
        > as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<CacheRef<
            K,
            V,
            N,
        > as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn name() -> ::akt::__private::WireName {
            ::akt::__private::WireName::of_concrete::<
                <CacheRef<K, V, N> as ::akt::__private::DeclaredRef>::Actor,
            >()
        }
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_get.info)(Self::__wire_get.method),
                (Self::__wire_replace.info)(Self::__wire_replace.method),
                (Self::__wire_evict.info)(Self::__wire_evict.method),
                (Self::__wire_drop_all.info)(Self::__wire_drop_all.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __CacheProtocol::Get { key, __reply } => {
                    match (Self::__wire_get
                        .send)(__out, Self::__wire_get.method, (key,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((key,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __CacheProtocol::Get {
                                    key,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __CacheProtocol::Replace { other, by, __reply } => {
                    match (Self::__wire_replace
                        .send)(__out, Self::__wire_replace.method, (other, by), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((other, by), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __CacheProtocol::Replace {
                                    other,
                                    by,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __CacheProtocol::Evict { width, last, __reply } => {
                    match (Self::__wire_evict
                        .send)(__out, Self::__wire_evict.method, (width, last), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((width, last), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __CacheProtocol::Evict {
                                    width,
                                    last,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __CacheProtocol::DropAll { __reply } => {
                    match (Self::__wire_drop_all
                        .send)(__out, Self::__wire_drop_all.method, (), __reply)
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
                                message: __CacheProtocol::DropAll {
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __CacheProtocol::__Carried(__carried) => {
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
            if __method_get.answers(__method) {
                return match (Self::__wire_get.open)(__call, Self::__wire_get.method) {
                    ::core::result::Result::Ok(((key,), __reply)) => {
                        ::core::result::Result::Ok(__CacheProtocol::Get {
                            key,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_replace.answers(__method) {
                return match (Self::__wire_replace
                    .open)(__call, Self::__wire_replace.method)
                {
                    ::core::result::Result::Ok(((other, by), __reply)) => {
                        ::core::result::Result::Ok(__CacheProtocol::Replace {
                            other,
                            by,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_evict.answers(__method) {
                return match (Self::__wire_evict.open)(__call, Self::__wire_evict.method)
                {
                    ::core::result::Result::Ok(((width, last), __reply)) => {
                        ::core::result::Result::Ok(__CacheProtocol::Evict {
                            width,
                            last,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_drop_all.answers(__method) {
                return match (Self::__wire_drop_all
                    .open)(__call, Self::__wire_drop_all.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__CacheProtocol::DropAll {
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
        &[__method_get, __method_replace, __method_evict, __method_drop_all],
    );
};
impl<T> store::Cache<T> {}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types<T: ::core::marker::Send + 'static>() {}
    };
    #[doc(hidden)]
    pub enum __CacheProtocol<T: ::core::marker::Send + 'static, __A = store::Cache<T>> {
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
            ::core::marker::PhantomData<
                fn() -> (
                    ::core::marker::PhantomData<T>,
                    ::core::marker::PhantomData<__A>,
                ),
            >,
        ),
    }
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::akt::__private::Protocol
    for __CacheProtocol<T> {
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __CacheProtocol::__Signal(_) => "<signal>",
                __CacheProtocol::__Inbound(_) => "<inbound>",
                __CacheProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __CacheProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __CacheProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __CacheProtocol::__Signal(signal) => ::core::option::Option::Some(signal),
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __CacheProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __CacheProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __CacheProtocol::__Signal(_) | __CacheProtocol::__Inbound(_) |
                __CacheProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __CacheProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __CacheProtocol::__Carried(__carried)
                }
                __plain => {
                    __CacheProtocol::__Carried(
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
                __CacheProtocol::__Carried(__carried) => {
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
    impl<T: ::core::marker::Send + 'static> store::CacheRef<T> {}
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::akt::__private::MergeHandlersBlocksIntoOne
    for store::Cache<T> {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl<T: ::core::marker::Send + 'static> store::CacheRef<T>
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::akt::__private::Actor for store::Cache<T> {
        type Protocol = __CacheProtocol<T>;
        type Ref = store::CacheRef<T>;
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __CacheProtocol<T>,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                __CacheProtocol::__Signal(_) => __slot.done(),
                __CacheProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __CacheProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __CacheProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl<T: ::core::marker::Send + 'static> __CacheProtocol<T> {}
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::akt::__private::WireProtocol
    for __CacheProtocol<T> {
        type Remoting = <<store::CacheRef<
            T,
        > as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<store::CacheRef<
            T,
        > as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn name() -> ::akt::__private::WireName {
            ::akt::__private::WireName::of_concrete::<
                <store::CacheRef<T> as ::akt::__private::DeclaredRef>::Actor,
            >()
        }
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __CacheProtocol::__Carried(__carried) => {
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
