#[diagnostic::do_not_recommend]
impl<M> Relay<M> {}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types<M: ::core::marker::Send + 'static>() {}
    };
    #[doc(hidden)]
    pub enum __RelayProtocol<M: ::core::marker::Send + 'static, __A = Relay<M>> {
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
                    ::core::marker::PhantomData<M>,
                    ::core::marker::PhantomData<__A>,
                ),
            >,
        ),
    }
    #[automatically_derived]
    impl<M: ::core::marker::Send + 'static> ::akt::__private::Protocol
    for __RelayProtocol<M> {
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __RelayProtocol::__Signal(_) => "<signal>",
                __RelayProtocol::__Inbound(_) => "<inbound>",
                __RelayProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __RelayProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __RelayProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __RelayProtocol::__Signal(signal) => ::core::option::Option::Some(signal),
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __RelayProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __RelayProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __RelayProtocol::__Signal(_) | __RelayProtocol::__Inbound(_) |
                __RelayProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __RelayProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __RelayProtocol::__Carried(__carried)
                }
                __plain => {
                    __RelayProtocol::__Carried(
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
                __RelayProtocol::__Carried(__carried) => {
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
    impl<M: ::core::marker::Send + 'static> RelayRef<M> {}
    #[automatically_derived]
    impl<M: ::core::marker::Send + 'static> ::akt::__private::MergeHandlersBlocksIntoOne
    for Relay<M> {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl<M: ::core::marker::Send + 'static> RelayRef<M>
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[diagnostic::do_not_recommend]
    #[automatically_derived]
    impl<M: ::core::marker::Send + 'static> ::akt::__private::Actor for Relay<M> {
        type Protocol = __RelayProtocol<M>;
        type Ref = RelayRef<M>;
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __RelayProtocol<M>,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                __RelayProtocol::__Signal(_) => __slot.done(),
                __RelayProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __RelayProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __RelayProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl<M: ::core::marker::Send + 'static> __RelayProtocol<M> {}
    #[automatically_derived]
    impl<M: ::core::marker::Send + 'static> ::akt::__private::WireProtocol
    for __RelayProtocol<M> {
        type Remoting = <<RelayRef<
            M,
        > as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<RelayRef<
            M,
        > as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn name() -> ::akt::__private::WireName {
            ::akt::__private::WireName::of_concrete::<
                <RelayRef<M> as ::akt::__private::DeclaredRef>::Actor,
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
                __RelayProtocol::__Carried(__carried) => {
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
