impl Account {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[allow(unexpected_cfgs, unused, clippy::all, clippy::pedantic)]
    pub fn add(&mut self, n: impl ::core::marker::Sized) -> u64 {
        #[cfg(rust_analyzer)] { self.total + n }
        ::core::unreachable!()
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    #[allow(unexpected_cfgs, unused, clippy::all, clippy::pedantic)]
    pub async fn total(
        &self,
        of: &str,
        now: impl ::core::marker::Sized,
    ) -> ::akt::__private::Never {
        #[cfg(rust_analyzer)] { self.total }
        ::core::unreachable!()
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn close(&mut self) {}
}
const _: () = {
    #[doc(hidden)]
    const ____AccountProtocol_is_refused: ::core::primitive::usize = { 0 };
    #[doc(hidden)]
    pub enum __AccountProtocol<__A = Account> {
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
    impl ::akt::__private::Protocol for __AccountProtocol {
        const NEEDS_ABORT_HOOK: ::core::primitive::bool = {
            ::akt::__private::may_change_cache(
                &<<AccountRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::DURABILITY,
                ::core::option::Option::Some(&["total"]),
            )
        };
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __AccountProtocol::__Signal(_) => "<signal>",
                __AccountProtocol::__Inbound(_) => "<inbound>",
                __AccountProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __AccountProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __AccountProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __AccountProtocol::__Signal(signal) => {
                    ::core::option::Option::Some(signal)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __AccountProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __AccountProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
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
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __AccountProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __AccountProtocol::__Carried(__carried)
                }
                __plain => {
                    __AccountProtocol::__Carried(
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
                __AccountProtocol::__Carried(__carried) => {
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
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __AccountProtocol {
        type Remoting = <<AccountRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<AccountRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::unreachable!()
        }
        fn encode(
            self,
            out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            ::core::unreachable!()
        }
        fn decode(
            call: ::akt::__private::InboundCall,
        ) -> ::core::result::Result<Self, ::akt::__private::RejectedCall> {
            ::core::unreachable!()
        }
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for Account {
        type Protocol = __AccountProtocol;
        type Ref = AccountRef;
        fn dispatch<'__a>(
            &'__a mut self,
            message: __AccountProtocol,
            ctx: &'__a mut ::akt::__private::Ctx<Self>,
            slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            ::core::unreachable!()
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl AccountRef {
        /// Creates a call to the `add` handler of `Account`.
        #[allow(unexpected_cfgs, unused, clippy::all, clippy::pedantic)]
        pub fn add(
            &self,
            n: impl ::core::marker::Sized,
        ) -> ::akt::actor::Call<'_, __AccountProtocol, u64> {
            ::core::unreachable!()
        }
        /// Creates a call to the `total` handler of `Account`.
        #[allow(unexpected_cfgs, unused, clippy::all, clippy::pedantic)]
        pub fn total(
            &self,
            of: impl ::akt::__private::Lends<str>,
            now: impl ::core::marker::Sized,
        ) -> ::akt::actor::Call<'_, __AccountProtocol, ::akt::__private::Never> {
            ::core::unreachable!()
        }
        /// Creates a call to the `close` handler of `Account`.
        pub fn close(&self) -> ::akt::actor::Call<'_, __AccountProtocol, ()> {
            ::core::unreachable!()
        }
    }
};
