impl<T> Desk<T> {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn next(&mut self, reply: Reply<u64>) {
        self.waiting.push(reply);
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub async fn find(
        &mut self,
        reply: akt::actor::Reply<Vec<Self>, FindError>,
        ctx: &mut Ctx,
        name: String,
    ) -> () {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn on_note(&mut self, note: Note<T>, _: Reply<()>) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn own(&mut self, reply: Reply, list: Vec<Reply<u8>>) -> bool {
        true
    }
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types<T: ::core::marker::Send + 'static>(
            _: ::akt::__private::Sends<u64>,
            _: ::akt::__private::Sends<String>,
            _: ::akt::__private::Sends<Vec<Desk<T>>>,
            _: ::akt::__private::Sends<FindError>,
            _: ::akt::__private::Sends<Note<T>>,
            _: ::akt::__private::Sends<Reply>,
            _: ::akt::__private::Sends<Vec<Reply<u8>>>,
            _: ::akt::__private::Sends<bool>,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol<T> as ::akt::__private::WireProtocol>::Remoting,
                u64,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol<T> as ::akt::__private::WireProtocol>::Remoting,
                String,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol<T> as ::akt::__private::WireProtocol>::Remoting,
                Vec<Desk<T>>,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol<T> as ::akt::__private::WireProtocol>::Remoting,
                FindError,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol<T> as ::akt::__private::WireProtocol>::Remoting,
                Reply,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol<T> as ::akt::__private::WireProtocol>::Remoting,
                Vec<Reply<u8>>,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__DeskProtocol<T> as ::akt::__private::WireProtocol>::Remoting,
                bool,
            >,
        ) {}
    };
    const __method_next: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("next"),
        "next",
        ::akt::__private::Arguments::new(&[]),
    );
    const __method_find: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("find"),
        "find",
        ::akt::__private::Arguments::new(&["name"]),
    );
    const __method_on_note: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("on_note"),
        "on_note",
        ::akt::__private::Arguments::new(&["note"]),
    );
    const __method_own: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("own"),
        "own",
        ::akt::__private::Arguments::new(&["reply", "list"]),
    );
    #[doc(hidden)]
    pub enum __DeskProtocol<T: ::core::marker::Send + 'static, __A = Desk<T>> {
        Next { __reply: ::akt::__private::Reply<u64> },
        Find { name: String, __reply: ::akt::__private::Reply<Vec<Desk<T>>, FindError> },
        OnNote { note: Note<T>, __reply: ::akt::__private::Reply<()> },
        Own {
            reply: Reply,
            list: Vec<Reply<u8>>,
            __reply: ::akt::__private::Reply<bool>,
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
    for __DeskProtocol<T> {
        const NEEDS_ABORT_HOOK: ::core::primitive::bool = {
            ::akt::__private::may_change_cache(
                &<<DeskRef<
                    T,
                > as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::DURABILITY,
                ::core::option::Option::Some(&["waiting"]),
            )
        };
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            match self {
                __DeskProtocol::Next { .. } => true,
                __DeskProtocol::OnNote { .. } => true,
                __DeskProtocol::Own { .. } => true,
                _ => false,
            }
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __DeskProtocol::Next { .. } => "next",
                __DeskProtocol::Find { .. } => "find",
                __DeskProtocol::OnNote { .. } => "on_note",
                __DeskProtocol::Own { .. } => "own",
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
                __DeskProtocol::Next { __reply } => {
                    ::core::option::Option::Some(__DeskProtocol::Next {
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DeskProtocol::Find { name, __reply } => {
                    ::core::option::Option::Some(__DeskProtocol::Find {
                        name: ::akt::__private::CloneProbe(name).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DeskProtocol::OnNote { note, __reply } => {
                    ::core::option::Option::Some(__DeskProtocol::OnNote {
                        note: ::akt::__private::CloneProbe(note).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __DeskProtocol::Own { reply, list, __reply } => {
                    ::core::option::Option::Some(__DeskProtocol::Own {
                        reply: ::akt::__private::CloneProbe(reply).copy()?,
                        list: ::akt::__private::CloneProbe(list).copy()?,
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
                __DeskProtocol::Next { __reply, .. } => __reply.is_refused(),
                __DeskProtocol::Find { __reply, .. } => __reply.is_refused(),
                __DeskProtocol::OnNote { __reply, .. } => __reply.is_refused(),
                __DeskProtocol::Own { __reply, .. } => __reply.is_refused(),
                __DeskProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __DeskProtocol::Next { __reply, .. } => __reply.is_some(),
                __DeskProtocol::Find { __reply, .. } => __reply.is_some(),
                __DeskProtocol::OnNote { __reply, .. } => __reply.is_some(),
                __DeskProtocol::Own { __reply, .. } => __reply.is_some(),
                __DeskProtocol::__Carried(__carried) => {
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
                __DeskProtocol::Next { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DeskProtocol::Find { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DeskProtocol::OnNote { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __DeskProtocol::Own { __reply, .. } => {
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
                __DeskProtocol::Find { __reply, .. } => {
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
                (__DeskProtocol::Find { name: __argument, .. }, "name") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::OnNote { note: __argument, .. }, "note") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::Own { reply: __argument, .. }, "reply") => {
                    ::core::option::Option::Some(__argument)
                }
                (__DeskProtocol::Own { list: __argument, .. }, "list") => {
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
            ::core::option::Option::Some(&**__reference.downcast_ref::<DeskRef<T>>()?)
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                __DeskProtocol::Find { name, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("name", ::akt::__private::SpanProbe(name).shown())],
                    )
                }
                __DeskProtocol::OnNote { note, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("note", ::akt::__private::SpanProbe(note).shown())],
                    )
                }
                __DeskProtocol::Own { reply, list, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            ("reply", ::akt::__private::SpanProbe(reply).shown()),
                            ("list", ::akt::__private::SpanProbe(list).shown()),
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
    impl<T: ::core::marker::Send + 'static> DeskRef<T> {
        /// Creates a call to the `next` handler of `Desk<T>`.
        pub fn next(&self) -> ::akt::actor::Call<'_, __DeskProtocol<T>, u64> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DeskProtocol::Next {
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DeskProtocol::Next { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `find` handler of `Desk<T>`.
        pub fn find(
            &self,
            name: String,
        ) -> ::akt::actor::Call<'_, __DeskProtocol<T>, Vec<Desk<T>>, FindError> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DeskProtocol::Find {
                    name,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DeskProtocol::Find { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `on_note` handler of `Desk<T>`.
        pub fn on_note(
            &self,
            note: Note<T>,
        ) -> ::akt::actor::Call<'_, __DeskProtocol<T>, ()> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DeskProtocol::OnNote {
                    note,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DeskProtocol::OnNote { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `own` handler of `Desk<T>`.
        pub fn own(
            &self,
            reply: Reply,
            list: Vec<Reply<u8>>,
        ) -> ::akt::actor::Call<'_, __DeskProtocol<T>, bool> {
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __DeskProtocol::Own {
                    reply,
                    list,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __DeskProtocol::Own { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::akt::__private::MergeHandlersBlocksIntoOne
    for Desk<T> {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl<T: ::core::marker::Send + 'static> DeskRef<T>
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::akt::__private::Actor for Desk<T> {
        type Protocol = __DeskProtocol<T>;
        type Ref = DeskRef<T>;
        const FUTURES: &'static [(
            &'static ::core::primitive::str,
            ::core::primitive::usize,
        )] = &[
            (
                "find",
                ::akt::__private::future_bytes(|
                    (
                        __self,
                        reply,
                        ctx,
                        name,
                    ): (
                        &'static mut Self,
                        akt::actor::Reply<Vec<Self>, FindError>,
                        &'static mut Ctx,
                        String,
                    )|
                Self::find(__self, reply, ctx, name)),
            ),
        ];
        fn dispatch<'__a>(
            &'__a mut self,
            mut __message: __DeskProtocol<T>,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            ::akt::__private::watch_failure(&mut __message);
            match __message {
                __DeskProtocol::Next { __reply } => {
                    let __reply = ::akt::__private::Ctx::hand(__ctx, __reply);
                    let __errors = ::akt::__private::ErrorCounter(&"next");
                    Self::next(self, __reply);
                    __errors.disarm();
                    __slot.done()
                }
                __DeskProtocol::Find { name, __reply } => {
                    let __reply = ::akt::__private::Ctx::hand(__ctx, __reply);
                    let __slot = {
                        struct __Handler;
                        impl ::akt::__private::HandlerName for __Handler {
                            const NAME: &'static ::core::primitive::str = "find";
                        }
                        __slot.named::<__Handler>()
                    };
                    let __slot = {
                        use ::akt::__private::NotMoved as _;
                        ::akt::__private::ShareProbe::<Self>::NEW.slot_mut(__slot)
                    };
                    __slot
                        .run_on_any_thread(async move {
                            let __errors = ::akt::__private::ErrorCounter(&"find");
                            Self::find(
                                    self,
                                    __reply,
                                    <Ctx as ::akt::__private::ContextOf<Self>>::lent_mut(__ctx),
                                    name,
                                )
                                .await;
                            __errors.disarm();
                        })
                }
                __DeskProtocol::OnNote { note, __reply } => {
                    let __reply = ::akt::__private::Ctx::hand(__ctx, __reply);
                    let __errors = ::akt::__private::ErrorCounter(&"on_note");
                    Self::on_note(self, note, __reply);
                    __errors.disarm();
                    __slot.done()
                }
                __DeskProtocol::Own { reply, list, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"own");
                    let __answer = Self::own(self, reply, list);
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
        let __all = __all && ::akt::__private::TravelProbe::<String>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<FindError>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<Reply>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<Vec<Reply<u8>>>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<bool>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl<T: ::core::marker::Send + 'static> __DeskProtocol<T> {
        const __wire_next: ::akt::__private::WireMethod<
            (),
            u64,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_next);
        const __wire_find: ::akt::__private::WireMethod<
            (String,),
            Vec<Desk<T>>,
            FindError,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_find);
        const __wire_on_note: ::akt::__private::WireMethod<
            (Note<T>,),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_on_note);
        const __wire_own: ::akt::__private::WireMethod<
            (Reply, Vec<Reply<u8>>),
            bool,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_own);
    }
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::akt::__private::WireProtocol
    for __DeskProtocol<T> {
        type Remoting = <<DeskRef<
            T,
        > as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<DeskRef<
            T,
        > as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn name() -> ::akt::__private::WireName {
            ::akt::__private::WireName::of_concrete::<
                <DeskRef<T> as ::akt::__private::DeclaredRef>::Actor,
            >()
        }
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_next.info)(Self::__wire_next.method),
                (Self::__wire_find.info)(Self::__wire_find.method),
                (Self::__wire_on_note.info)(Self::__wire_on_note.method),
                (Self::__wire_own.info)(Self::__wire_own.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __DeskProtocol::Next { __reply } => {
                    match (Self::__wire_next
                        .send)(__out, Self::__wire_next.method, (), __reply)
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
                                message: __DeskProtocol::Next { __reply },
                            })
                        }
                    }
                }
                __DeskProtocol::Find { name, __reply } => {
                    match (Self::__wire_find
                        .send)(__out, Self::__wire_find.method, (name,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((name,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __DeskProtocol::Find {
                                    name,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __DeskProtocol::OnNote { note, __reply } => {
                    match (Self::__wire_on_note
                        .send)(__out, Self::__wire_on_note.method, (note,), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((note,), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __DeskProtocol::OnNote {
                                    note,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __DeskProtocol::Own { reply, list, __reply } => {
                    match (Self::__wire_own
                        .send)(__out, Self::__wire_own.method, (reply, list), __reply)
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((reply, list), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __DeskProtocol::Own {
                                    reply,
                                    list,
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
            if __method_next.answers(__method) {
                return match (Self::__wire_next.open)(__call, Self::__wire_next.method) {
                    ::core::result::Result::Ok(((), __reply)) => {
                        ::core::result::Result::Ok(__DeskProtocol::Next { __reply })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_find.answers(__method) {
                return match (Self::__wire_find.open)(__call, Self::__wire_find.method) {
                    ::core::result::Result::Ok(((name,), __reply)) => {
                        ::core::result::Result::Ok(__DeskProtocol::Find {
                            name,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_on_note.answers(__method) {
                return match (Self::__wire_on_note
                    .open)(__call, Self::__wire_on_note.method)
                {
                    ::core::result::Result::Ok(((note,), __reply)) => {
                        ::core::result::Result::Ok(__DeskProtocol::OnNote {
                            note,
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
                    ::core::result::Result::Ok(((reply, list), __reply)) => {
                        ::core::result::Result::Ok(__DeskProtocol::Own {
                            reply,
                            list,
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
        &[__method_next, __method_find, __method_on_note, __method_own],
    );
    #[automatically_derived]
    impl<T: ::core::marker::Send + 'static> ::akt::__private::Accepts<Note<T>>
    for __DeskProtocol<T> {
        type Ok = ();
        type Err = ::core::convert::Infallible;
        fn wrap(message: Note<T>) -> Self {
            __DeskProtocol::OnNote {
                note: message,
                __reply: ::akt::__private::Reply::none(),
            }
        }
        fn unwrap(self) -> ::core::result::Result<Note<T>, Self> {
            match self {
                __DeskProtocol::OnNote { note: __message, .. } => {
                    ::core::result::Result::Ok(__message)
                }
                __DeskProtocol::__Carried(__carried) => {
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
                __DeskProtocol::OnNote { __reply, .. } => {
                    ::core::option::Option::Some(__reply)
                }
                __DeskProtocol::__Carried(__carried) => {
                    <Self as ::akt::__private::Accepts<Note<T>>>::reply(&mut __carried.0)
                }
                _ => ::core::option::Option::None,
            }
        }
    }
};
