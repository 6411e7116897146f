impl Ledger {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn audit(
        &mut self,
        year: u16,
        ctx: &mut Ctx<Self>,
    ) -> impl Future<Output = u64> + Send + 'static {
        async move { 5 }
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn close(
        &self,
    ) -> impl Future<Output = Result<u64, LedgerError>> + Send + use<> {
        async move { Ok(5) }
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn flush(&mut self) -> impl 'static + Send + std::future::Future<Output = ()> {
        async {}
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn on_entry(
        &mut self,
        entry: Entry,
    ) -> (impl Future<Output = io::Result<Self>> + 'static) {
        async { Ok(5) }
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn boxed(&self) -> Pin<Box<dyn Future<Output = u64> + Send>> {
        Box::pin(async { 5 })
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn named(&self) -> BoxFuture<'static, Result<u64, LedgerError>> {
        Box::pin(async { Ok(5) })
    }
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: ::akt::__private::Sends<u16>,
            _: ::akt::__private::Sends<u64>,
            _: ::akt::__private::Sends<LedgerError>,
            _: ::akt::__private::Sends<Entry>,
            _: ::akt::__private::Sends<
                <io::Result<Ledger> as ::akt::__private::ResultParts>::Ok,
            >,
            _: ::akt::__private::Sends<
                <io::Result<Ledger> as ::akt::__private::ResultParts>::Err,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__LedgerProtocol as ::akt::__private::WireProtocol>::Remoting,
                u16,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__LedgerProtocol as ::akt::__private::WireProtocol>::Remoting,
                u64,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__LedgerProtocol as ::akt::__private::WireProtocol>::Remoting,
                LedgerError,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__LedgerProtocol as ::akt::__private::WireProtocol>::Remoting,
                Entry,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__LedgerProtocol as ::akt::__private::WireProtocol>::Remoting,
                <io::Result<Ledger> as ::akt::__private::ResultParts>::Ok,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__LedgerProtocol as ::akt::__private::WireProtocol>::Remoting,
                <io::Result<Ledger> as ::akt::__private::ResultParts>::Err,
            >,
        ) {}
    };
    const __method_audit: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("audit"),
        "audit",
        ::akt::__private::Arguments::new(&["year"]),
    );
    const __method_close: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("close"),
        "close",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_flush: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("flush"),
        "flush",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_on_entry: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("on_entry"),
        "on_entry",
        ::akt::__private::Arguments::new(&["entry"]),
    );
    const __method_boxed: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("boxed"),
        "boxed",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_named: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("named"),
        "named",
        ::akt::__private::Arguments::new(&[]),
    );
    #[doc(hidden)]
    pub enum __LedgerProtocol<__A = Ledger> {
        Audit { year: u16, __reply: ::akt::__private::Reply<u64> },
        Close { __reply: ::akt::__private::Reply<u64, LedgerError> },
        Flush { __reply: ::akt::__private::Reply<()> },
        OnEntry {
            entry: Entry,
            __reply: ::akt::__private::Reply<
                <io::Result<Ledger> as ::akt::__private::ResultParts>::Ok,
                <io::Result<Ledger> as ::akt::__private::ResultParts>::Err,
            >,
        },
        Boxed { __reply: ::akt::__private::Reply<u64> },
        Named { __reply: ::akt::__private::Reply<u64, LedgerError> },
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
    impl ::akt::__private::Protocol for __LedgerProtocol {
        const MANNERS: ::core::primitive::bool = true;
        fn manner(&self) -> ::akt::__private::HandlerOptions {
            match self {
                __LedgerProtocol::Audit { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN.later()
                }
                __LedgerProtocol::Close { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN.later()
                }
                __LedgerProtocol::Flush { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN.later()
                }
                __LedgerProtocol::OnEntry { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN.later()
                }
                __LedgerProtocol::Boxed { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN.later()
                }
                __LedgerProtocol::Named { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN.later()
                }
                __LedgerProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::manner(&__carried.0)
                }
                _ => ::akt::__private::HandlerOptions::PLAIN,
            }
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __LedgerProtocol::Audit { .. } => "audit",
                __LedgerProtocol::Close { .. } => "close",
                __LedgerProtocol::Flush { .. } => "flush",
                __LedgerProtocol::OnEntry { .. } => "on_entry",
                __LedgerProtocol::Boxed { .. } => "boxed",
                __LedgerProtocol::Named { .. } => "named",
                __LedgerProtocol::__Signal(_) => "<signal>",
                __LedgerProtocol::__Inbound(_) => "<inbound>",
                __LedgerProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __LedgerProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __LedgerProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __LedgerProtocol::__Signal(signal) => {
                    ::core::option::Option::Some(signal)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __LedgerProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __LedgerProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __LedgerProtocol::__Signal(_) | __LedgerProtocol::__Inbound(_) |
                __LedgerProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __LedgerProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __LedgerProtocol::__Carried(__carried)
                }
                __plain => {
                    __LedgerProtocol::__Carried(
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
                __LedgerProtocol::__Carried(__carried) => {
                    ::core::result::Result::Ok(*__carried)
                }
                __plain => ::core::result::Result::Err(__plain),
            }
        }
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                __LedgerProtocol::Audit { year, __reply } => {
                    ::core::option::Option::Some(__LedgerProtocol::Audit {
                        year: ::akt::__private::CloneProbe(year).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __LedgerProtocol::Close { __reply } => {
                    ::core::option::Option::Some(__LedgerProtocol::Close {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __LedgerProtocol::Flush { __reply } => {
                    ::core::option::Option::Some(__LedgerProtocol::Flush {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __LedgerProtocol::OnEntry { entry, __reply } => {
                    ::core::option::Option::Some(__LedgerProtocol::OnEntry {
                        entry: ::akt::__private::CloneProbe(entry).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __LedgerProtocol::Boxed { __reply } => {
                    ::core::option::Option::Some(__LedgerProtocol::Boxed {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __LedgerProtocol::Named { __reply } => {
                    ::core::option::Option::Some(__LedgerProtocol::Named {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __LedgerProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __LedgerProtocol::Audit { __reply, .. } => __reply.is_refused(),
                __LedgerProtocol::Close { __reply, .. } => __reply.is_refused(),
                __LedgerProtocol::Flush { __reply, .. } => __reply.is_refused(),
                __LedgerProtocol::OnEntry { __reply, .. } => __reply.is_refused(),
                __LedgerProtocol::Boxed { __reply, .. } => __reply.is_refused(),
                __LedgerProtocol::Named { __reply, .. } => __reply.is_refused(),
                __LedgerProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __LedgerProtocol::Audit { __reply, .. } => __reply.is_some(),
                __LedgerProtocol::Close { __reply, .. } => __reply.is_some(),
                __LedgerProtocol::Flush { __reply, .. } => __reply.is_some(),
                __LedgerProtocol::OnEntry { __reply, .. } => __reply.is_some(),
                __LedgerProtocol::Boxed { __reply, .. } => __reply.is_some(),
                __LedgerProtocol::Named { __reply, .. } => __reply.is_some(),
                __LedgerProtocol::__Carried(__carried) => {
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
                __LedgerProtocol::Audit { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __LedgerProtocol::Close { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __LedgerProtocol::Flush { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __LedgerProtocol::OnEntry { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __LedgerProtocol::Boxed { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __LedgerProtocol::Named { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __LedgerProtocol::Close { __reply, .. } => true,
                __LedgerProtocol::Boxed { __reply, .. } => true,
                __LedgerProtocol::Named { __reply, .. } => true,
                _ => false,
            }
        }
        #[inline]
        fn failing_reply(
            &mut self,
        ) -> ::core::option::Option<&mut dyn ::akt::__private::FailingReply> {
            use ::akt::__private::NeverFails as _;
            match self {
                __LedgerProtocol::Close { __reply, .. } => {
                    ::akt::__private::FailureProbe(__reply).failing()
                }
                __LedgerProtocol::OnEntry { __reply, .. } => {
                    ::akt::__private::FailureProbe(__reply).failing()
                }
                __LedgerProtocol::Named { __reply, .. } => {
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
                (__LedgerProtocol::Audit { year: __argument, .. }, "year") => {
                    ::core::option::Option::Some(__argument)
                }
                (__LedgerProtocol::OnEntry { entry: __argument, .. }, "entry") => {
                    ::core::option::Option::Some(__argument)
                }
                (__LedgerProtocol::__Carried(__carried), __name) => {
                    ::akt::__private::Protocol::argument(&__carried.0, __name)
                }
                _ => ::core::option::Option::None,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<LedgerRef>()?)
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                __LedgerProtocol::Audit { year, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("year", ::akt::__private::SpanProbe(year).shown())],
                    )
                }
                __LedgerProtocol::OnEntry { entry, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("entry", ::akt::__private::SpanProbe(entry).shown())],
                    )
                }
                __LedgerProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl LedgerRef {
        /// Creates a call to the `audit` handler of `Ledger`.
        pub fn audit(&self, year: u16) -> ::akt::actor::Call<'_, __LedgerProtocol, u64> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __LedgerProtocol::Audit {
                    year,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __LedgerProtocol::Audit { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `close` handler of `Ledger`.
        pub fn close(
            &self,
        ) -> ::akt::actor::Call<'_, __LedgerProtocol, u64, LedgerError> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __LedgerProtocol::Close {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __LedgerProtocol::Close { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `flush` handler of `Ledger`.
        pub fn flush(&self) -> ::akt::actor::Call<'_, __LedgerProtocol, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __LedgerProtocol::Flush {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __LedgerProtocol::Flush { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `on_entry` handler of `Ledger`.
        pub fn on_entry(
            &self,
            entry: Entry,
        ) -> ::akt::actor::Call<
            '_,
            __LedgerProtocol,
            <io::Result<Ledger> as ::akt::__private::ResultParts>::Ok,
            <io::Result<Ledger> as ::akt::__private::ResultParts>::Err,
        > {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __LedgerProtocol::OnEntry {
                    entry,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __LedgerProtocol::OnEntry { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `boxed` handler of `Ledger`.
        pub fn boxed(&self) -> ::akt::actor::Call<'_, __LedgerProtocol, u64> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __LedgerProtocol::Boxed {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __LedgerProtocol::Boxed { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `named` handler of `Ledger`.
        pub fn named(
            &self,
        ) -> ::akt::actor::Call<'_, __LedgerProtocol, u64, LedgerError> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __LedgerProtocol::Named {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __LedgerProtocol::Named { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl ::akt::__private::MergeHandlersBlocksIntoOne for Ledger {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl LedgerRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for Ledger {
        type Protocol = __LedgerProtocol;
        type Ref = LedgerRef;
        fn dispatch<'__a>(
            &'__a mut self,
            mut __message: __LedgerProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            ::akt::__private::watch_failure(&mut __message);
            match __message {
                __LedgerProtocol::Audit { year, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"audit");
                    let __future = Self::audit(
                        self,
                        year,
                        <Ctx<Self> as ::akt::__private::ContextOf<Self>>::lent_mut(__ctx),
                    );
                    ::akt::__private::Ctx::__detach(
                        __ctx,
                        async move { ::core::result::Result::Ok(__future.await) },
                        __reply,
                        __errors,
                    );
                    __slot.done()
                }
                __LedgerProtocol::Close { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"close");
                    let __future = Self::close(self);
                    ::akt::__private::Ctx::__detach(__ctx, __future, __reply, __errors);
                    __slot.done()
                }
                __LedgerProtocol::Flush { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"flush");
                    let __future = Self::flush(self);
                    ::akt::__private::Ctx::__detach(
                        __ctx,
                        async move { ::core::result::Result::Ok(__future.await) },
                        __reply,
                        __errors,
                    );
                    __slot.done()
                }
                __LedgerProtocol::OnEntry { entry, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"on_entry");
                    let __future = Self::on_entry(self, entry);
                    ::akt::__private::Ctx::__detach(
                        __ctx,
                        async move {
                            ::akt::__private::ResultParts::into_result(__future.await)
                        },
                        __reply,
                        __errors,
                    );
                    __slot.done()
                }
                __LedgerProtocol::Boxed { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"boxed");
                    let __future = Self::boxed(self);
                    ::akt::__private::Ctx::__detach(
                        __ctx,
                        async move { ::core::result::Result::Ok(__future.await) },
                        __reply,
                        __errors,
                    );
                    __slot.done()
                }
                __LedgerProtocol::Named { __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"named");
                    let __future = Self::named(self);
                    ::akt::__private::Ctx::__detach(__ctx, __future, __reply, __errors);
                    __slot.done()
                }
                __LedgerProtocol::__Signal(_) => __slot.done(),
                __LedgerProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __LedgerProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __LedgerProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all && ::akt::__private::TravelProbe::<u16>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<u64>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<LedgerError>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<Entry>::TRAVELS;
        let __all = __all
            && ::akt::__private::TravelProbe::<
                <io::Result<Ledger> as ::akt::__private::ResultParts>::Ok,
            >::TRAVELS;
        let __all = __all
            && ::akt::__private::TravelProbe::<
                <io::Result<Ledger> as ::akt::__private::ResultParts>::Err,
            >::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __LedgerProtocol {
        const __wire_audit: ::akt::__private::WireMethod<
            (u16,),
            u64,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_audit);
        const __wire_close: ::akt::__private::WireMethod<(), u64, LedgerError> = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_close);
        const __wire_flush: ::akt::__private::WireMethod<
            (),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_flush);
        const __wire_on_entry: ::akt::__private::WireMethod<
            (Entry,),
            <io::Result<Ledger> as ::akt::__private::ResultParts>::Ok,
            <io::Result<Ledger> as ::akt::__private::ResultParts>::Err,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_on_entry);
        const __wire_boxed: ::akt::__private::WireMethod<
            (),
            u64,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_boxed);
        const __wire_named: ::akt::__private::WireMethod<(), u64, LedgerError> = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_named);
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __LedgerProtocol {
        type Remoting = <<LedgerRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<LedgerRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_audit.info)(Self::__wire_audit.method),
                (Self::__wire_close.info)(Self::__wire_close.method),
                (Self::__wire_flush.info)(Self::__wire_flush.method),
                (Self::__wire_on_entry.info)(Self::__wire_on_entry.method),
                (Self::__wire_boxed.info)(Self::__wire_boxed.method),
                (Self::__wire_named.info)(Self::__wire_named.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __LedgerProtocol::Audit { year, __reply } => {
                    match (Self::__wire_audit
                        .send)(__out, Self::__wire_audit.method, (year,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((year,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __LedgerProtocol::Audit {
                                    year,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __LedgerProtocol::Close { __reply } => {
                    match (Self::__wire_close
                        .send)(__out, Self::__wire_close.method, (), __reply)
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
                                message: __LedgerProtocol::Close { __reply },
                            })
                        }
                    }
                }
                __LedgerProtocol::Flush { __reply } => {
                    match (Self::__wire_flush
                        .send)(__out, Self::__wire_flush.method, (), __reply)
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
                                message: __LedgerProtocol::Flush { __reply },
                            })
                        }
                    }
                }
                __LedgerProtocol::OnEntry { entry, __reply } => {
                    match (Self::__wire_on_entry
                        .send)(__out, Self::__wire_on_entry.method, (entry,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((entry,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __LedgerProtocol::OnEntry {
                                    entry,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __LedgerProtocol::Boxed { __reply } => {
                    match (Self::__wire_boxed
                        .send)(__out, Self::__wire_boxed.method, (), __reply)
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
                                message: __LedgerProtocol::Boxed { __reply },
                            })
                        }
                    }
                }
                __LedgerProtocol::Named { __reply } => {
                    match (Self::__wire_named
                        .send)(__out, Self::__wire_named.method, (), __reply)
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
                                message: __LedgerProtocol::Named { __reply },
                            })
                        }
                    }
                }
                __LedgerProtocol::__Carried(__carried) => {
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
            if __method_audit.answers(__method) {
                return match (Self::__wire_audit.open)(__call, Self::__wire_audit.method)
                {
                    ::core::result::Result::Ok(((year,), __reply)) => {
                        ::core::result::Result::Ok(__LedgerProtocol::Audit {
                            year,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_close.answers(__method) {
                return match (Self::__wire_close.open)(__call, Self::__wire_close.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__LedgerProtocol::Close { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_flush.answers(__method) {
                return match (Self::__wire_flush.open)(__call, Self::__wire_flush.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__LedgerProtocol::Flush { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_on_entry.answers(__method) {
                return match (Self::__wire_on_entry
                    .open)(__call, Self::__wire_on_entry.method)
                {
                    ::core::result::Result::Ok(((entry,), __reply)) => {
                        ::core::result::Result::Ok(__LedgerProtocol::OnEntry {
                            entry,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_boxed.answers(__method) {
                return match (Self::__wire_boxed.open)(__call, Self::__wire_boxed.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__LedgerProtocol::Boxed { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_named.answers(__method) {
                return match (Self::__wire_named.open)(__call, Self::__wire_named.method)
                {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__LedgerProtocol::Named { __reply })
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
            __method_audit,
            __method_close,
            __method_flush,
            __method_on_entry,
            __method_boxed,
            __method_named,
        ],
    );
    #[automatically_derived]
    impl ::akt::__private::Accepts<Entry> for __LedgerProtocol {
        type Ok = <io::Result<Ledger> as ::akt::__private::ResultParts>::Ok;
        type Err = <io::Result<Ledger> as ::akt::__private::ResultParts>::Err;
        fn wrap(message: Entry) -> Self {
            __LedgerProtocol::OnEntry {
                entry: message,
                __reply: ::akt::__private::Reply::none(),
            }
        }
        fn unwrap(self) -> ::core::result::Result<Entry, Self> {
            match self {
                __LedgerProtocol::OnEntry { entry: __message, .. } => {
                    ::core::result::Result::Ok(__message)
                }
                __LedgerProtocol::__Carried(__carried) => {
                    ::akt::__private::unwrap_carried(*__carried)
                }
                __other => ::core::result::Result::Err(__other),
            }
        }
        fn reply(
            &mut self,
        ) -> ::core::option::Option<
            &mut ::akt::__private::Reply<
                <io::Result<Ledger> as ::akt::__private::ResultParts>::Ok,
                <io::Result<Ledger> as ::akt::__private::ResultParts>::Err,
            >,
        > {
            match self {
                __LedgerProtocol::OnEntry { __reply, .. } => {
                    ::core::option::Option::Some(__reply)
                }
                __LedgerProtocol::__Carried(__carried) => {
                    <Self as ::akt::__private::Accepts<Entry>>::reply(&mut __carried.0)
                }
                _ => ::core::option::Option::None,
            }
        }
    }
};
