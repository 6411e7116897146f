impl Reader {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn rename(&mut self, name: &str) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub async fn compare(
        &self,
        one: &str,
        number: u32,
        other: &[u8],
        rows: &Archived<Rows>,
    ) -> bool {
        one.len() == other.len()
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn later(&self, name: &str) -> impl Future<Output = String> + Send + 'static {
        std::future::ready(name.to_owned())
    }
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    fn inside(&self, name: &str, r#type: &[u8]) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn elided(&self, name: &'_ str, bytes: &'_ [u8], rows: &'_ Archived<Rows>) {}
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn order(&mut self, item: Item, count: u32, by: &str) {}
}
const _: () = {
    const _: () = {
        #[allow(clippy::too_many_arguments, clippy::type_complexity)]
        fn __types(
            _: ::akt::__private::Sends<::akt::__private::Lent<str>>,
            _: ::akt::__private::Sends<u32>,
            _: ::akt::__private::Sends<::akt::__private::Lent<[u8]>>,
            _: ::akt::__private::Sends<::akt::__private::Offered<Rows>>,
            _: ::akt::__private::Sends<bool>,
            _: ::akt::__private::Sends<String>,
            _: ::akt::__private::Sends<Item>,
            _: ::akt::__private::RequiresSerializable<
                <__ReaderProtocol as ::akt::__private::WireProtocol>::Remoting,
                ::akt::__private::Lent<str>,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__ReaderProtocol as ::akt::__private::WireProtocol>::Remoting,
                u32,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__ReaderProtocol as ::akt::__private::WireProtocol>::Remoting,
                ::akt::__private::Lent<[u8]>,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__ReaderProtocol as ::akt::__private::WireProtocol>::Remoting,
                bool,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__ReaderProtocol as ::akt::__private::WireProtocol>::Remoting,
                String,
            >,
            _: ::akt::__private::RequiresSerializable<
                <__ReaderProtocol as ::akt::__private::WireProtocol>::Remoting,
                Item,
            >,
        ) {}
    };
    const __method_rename: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("rename"),
        "rename",
        ::akt::__private::Arguments::new(&["name"]),
    );
    const __method_compare: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("compare"),
        "compare",
        ::akt::__private::Arguments::new(&["one", "number", "other", "rows"]),
    );
    const __method_later: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("later"),
        "later",
        ::akt::__private::Arguments::new(&["name"]),
    );
    const __method_elided: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("elided"),
        "elided",
        ::akt::__private::Arguments::new(&["name", "bytes", "rows"]),
    );
    const __method_order: &::akt::__private::Method = &::akt::__private::Method::new(
        ::akt::__private::MethodId::of("order"),
        "order",
        ::akt::__private::Arguments::new(&["item", "count", "by"]),
    );
    impl Reader {
        #[doc(hidden)]
        fn __defaults_of_order(
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<
            ::akt::__private::std::boxed::Box<dyn ::core::any::Any>,
        > {
            match __name {
                "count" => {
                    let __value: u32 = 1;
                    ::core::option::Option::Some(
                        ::akt::__private::std::boxed::Box::new(__value),
                    )
                }
                "by" => {
                    let __value: ::akt::__private::Lent<str> = <::akt::__private::Lent<
                        str,
                    > as ::akt::__private::BorrowedDefault<_>>::default_of("web");
                    ::core::option::Option::Some(
                        ::akt::__private::std::boxed::Box::new(__value),
                    )
                }
                _ => ::core::option::Option::None,
            }
        }
    }
    #[doc(hidden)]
    pub enum __ReaderProtocol<__A = Reader> {
        Rename {
            name: ::akt::__private::Lent<str>,
            __reply: ::akt::__private::Reply<()>,
        },
        Compare {
            one: ::akt::__private::Lent<str>,
            number: u32,
            other: ::akt::__private::Lent<[u8]>,
            rows: ::akt::__private::Offered<Rows>,
            __reply: ::akt::__private::Reply<bool>,
        },
        Later {
            name: ::akt::__private::Lent<str>,
            __reply: ::akt::__private::Reply<String>,
        },
        Inside {
            name: ::akt::__private::Lent<str>,
            r#type: ::akt::__private::Lent<[u8]>,
            __reply: ::akt::__private::Reply<()>,
        },
        Elided {
            name: ::akt::__private::Lent<str>,
            bytes: ::akt::__private::Lent<[u8]>,
            rows: ::akt::__private::Offered<Rows>,
            __reply: ::akt::__private::Reply<()>,
        },
        Order {
            item: Item,
            count: u32,
            by: ::akt::__private::Lent<str>,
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
    impl ::akt::__private::Protocol for __ReaderProtocol {
        const MANNERS: ::core::primitive::bool = true;
        fn manner(&self) -> ::akt::__private::HandlerOptions {
            match self {
                __ReaderProtocol::Later { .. } => {
                    ::akt::__private::HandlerOptions::PLAIN.later()
                }
                __ReaderProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::manner(&__carried.0)
                }
                _ => ::akt::__private::HandlerOptions::PLAIN,
            }
        }
        #[inline]
        fn is_immediate(&self) -> ::core::primitive::bool {
            match self {
                __ReaderProtocol::Rename { .. } => true,
                __ReaderProtocol::Inside { .. } => true,
                __ReaderProtocol::Elided { .. } => true,
                __ReaderProtocol::Order { .. } => true,
                _ => false,
            }
        }
        fn method(&self) -> &'static ::core::primitive::str {
            match self {
                __ReaderProtocol::Rename { .. } => "rename",
                __ReaderProtocol::Compare { .. } => "compare",
                __ReaderProtocol::Later { .. } => "later",
                __ReaderProtocol::Inside { .. } => "inside",
                __ReaderProtocol::Elided { .. } => "elided",
                __ReaderProtocol::Order { .. } => "order",
                __ReaderProtocol::__Signal(_) => "<signal>",
                __ReaderProtocol::__Inbound(_) => "<inbound>",
                __ReaderProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::method(&__carried.0)
                }
                __ReaderProtocol::__Generics(__never, _) => match *__never {}
            }
        }
        fn from_signal(signal: ::akt::__private::Signal) -> Self {
            __ReaderProtocol::__Signal(signal)
        }
        fn signal(&self) -> ::core::option::Option<&::akt::__private::Signal> {
            match self {
                __ReaderProtocol::__Signal(signal) => {
                    ::core::option::Option::Some(signal)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn from_inbound(
            call: ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
        ) -> Self {
            __ReaderProtocol::__Inbound(call)
        }
        fn into_inbound(
            self,
        ) -> ::akt::__private::std::result::Result<
            ::akt::__private::std::boxed::Box<::akt::__private::InboundCall>,
            Self,
        > {
            match self {
                __ReaderProtocol::__Inbound(__call) => {
                    ::akt::__private::std::result::Result::Ok(__call)
                }
                __other => ::akt::__private::std::result::Result::Err(__other),
            }
        }
        fn is_special(&self) -> ::core::primitive::bool {
            ::core::matches!(
                self, __ReaderProtocol::__Signal(_) | __ReaderProtocol::__Inbound(_) |
                __ReaderProtocol::__Carried(_)
            )
        }
        fn carry(
            self,
            context: ::akt::__private::std::boxed::Box<::akt::__private::MessageContext>,
        ) -> Self {
            match self {
                __ReaderProtocol::__Carried(mut __carried) => {
                    __carried.1 = context;
                    __ReaderProtocol::__Carried(__carried)
                }
                __plain => {
                    __ReaderProtocol::__Carried(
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
                __ReaderProtocol::__Carried(__carried) => {
                    ::core::result::Result::Ok(*__carried)
                }
                __plain => ::core::result::Result::Err(__plain),
            }
        }
        fn duplicate(&mut self) -> ::core::option::Option<Self> {
            use ::akt::__private::NotClone as _;
            match self {
                __ReaderProtocol::Rename { name, __reply } => {
                    ::core::option::Option::Some(__ReaderProtocol::Rename {
                        name: ::akt::__private::CloneProbe(name).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __ReaderProtocol::Compare { one, number, other, rows, __reply } => {
                    ::core::option::Option::Some(__ReaderProtocol::Compare {
                        one: ::akt::__private::CloneProbe(one).copy()?,
                        number: ::akt::__private::CloneProbe(number).copy()?,
                        other: ::akt::__private::CloneProbe(other).copy()?,
                        rows: ::akt::__private::CloneProbe(rows).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __ReaderProtocol::Later { name, __reply } => {
                    ::core::option::Option::Some(__ReaderProtocol::Later {
                        name: ::akt::__private::CloneProbe(name).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __ReaderProtocol::Inside { name, r#type, __reply } => {
                    ::core::option::Option::Some(__ReaderProtocol::Inside {
                        name: ::akt::__private::CloneProbe(name).copy()?,
                        r#type: ::akt::__private::CloneProbe(r#type).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __ReaderProtocol::Elided { name, bytes, rows, __reply } => {
                    ::core::option::Option::Some(__ReaderProtocol::Elided {
                        name: ::akt::__private::CloneProbe(name).copy()?,
                        bytes: ::akt::__private::CloneProbe(bytes).copy()?,
                        rows: ::akt::__private::CloneProbe(rows).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __ReaderProtocol::Order { item, count, by, __reply } => {
                    ::core::option::Option::Some(__ReaderProtocol::Order {
                        item: ::akt::__private::CloneProbe(item).copy()?,
                        count: ::akt::__private::CloneProbe(count).copy()?,
                        by: ::akt::__private::CloneProbe(by).copy()?,
                        __reply: ::akt::__private::SplitProbe(__reply).copy()?,
                    })
                }
                __ReaderProtocol::__Carried(__carried) => {
                    ::akt::__private::duplicate_carried(__carried)
                }
                _ => ::core::option::Option::None,
            }
        }
        fn is_refused(&self) -> ::core::primitive::bool {
            match self {
                __ReaderProtocol::Rename { __reply, .. } => __reply.is_refused(),
                __ReaderProtocol::Compare { __reply, .. } => __reply.is_refused(),
                __ReaderProtocol::Later { __reply, .. } => __reply.is_refused(),
                __ReaderProtocol::Inside { __reply, .. } => __reply.is_refused(),
                __ReaderProtocol::Elided { __reply, .. } => __reply.is_refused(),
                __ReaderProtocol::Order { __reply, .. } => __reply.is_refused(),
                __ReaderProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::is_refused(&__carried.0)
                }
                _ => false,
            }
        }
        fn is_ask(&self) -> ::core::primitive::bool {
            match self {
                __ReaderProtocol::Rename { __reply, .. } => __reply.is_some(),
                __ReaderProtocol::Compare { __reply, .. } => __reply.is_some(),
                __ReaderProtocol::Later { __reply, .. } => __reply.is_some(),
                __ReaderProtocol::Inside { __reply, .. } => __reply.is_some(),
                __ReaderProtocol::Elided { __reply, .. } => __reply.is_some(),
                __ReaderProtocol::Order { __reply, .. } => __reply.is_some(),
                __ReaderProtocol::__Carried(__carried) => {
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
                __ReaderProtocol::Rename { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __ReaderProtocol::Compare { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __ReaderProtocol::Later { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __ReaderProtocol::Inside { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __ReaderProtocol::Elided { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                __ReaderProtocol::Order { __reply, .. } => {
                    ::akt::__private::SplitProbe(__reply).gate(__ticket)
                }
                _ => {}
            }
        }
        #[inline]
        fn is_read_only(&self) -> ::core::primitive::bool {
            match self {
                __ReaderProtocol::Compare { __reply, .. } => true,
                __ReaderProtocol::Later { __reply, .. } => true,
                __ReaderProtocol::Inside { __reply, .. } => true,
                __ReaderProtocol::Elided { __reply, .. } => true,
                _ => false,
            }
        }
        fn argument(
            &self,
            __name: &::core::primitive::str,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            match (self, __name) {
                (__ReaderProtocol::Rename { name: __argument, .. }, "name") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Compare { one: __argument, .. }, "one") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Compare { number: __argument, .. }, "number") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Compare { other: __argument, .. }, "other") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Compare { rows: __argument, .. }, "rows") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Later { name: __argument, .. }, "name") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Inside { name: __argument, .. }, "name") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Inside { r#type: __argument, .. }, "type") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Elided { name: __argument, .. }, "name") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Elided { bytes: __argument, .. }, "bytes") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Elided { rows: __argument, .. }, "rows") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Order { item: __argument, .. }, "item") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Order { count: __argument, .. }, "count") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::Order { by: __argument, .. }, "by") => {
                    ::core::option::Option::Some(__argument)
                }
                (__ReaderProtocol::__Carried(__carried), __name) => {
                    ::akt::__private::Protocol::argument(&__carried.0, __name)
                }
                _ => ::core::option::Option::None,
            }
        }
        #[inline]
        fn inner_reference(
            __reference: &dyn ::core::any::Any,
        ) -> ::core::option::Option<&dyn ::core::any::Any> {
            ::core::option::Option::Some(&**__reference.downcast_ref::<ReaderRef>()?)
        }
        fn show(
            &self,
            __formatter: &mut ::core::fmt::Formatter<'_>,
        ) -> ::core::fmt::Result {
            use ::akt::__private::NoSchema as _;
            match self {
                __ReaderProtocol::Rename { name, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("name", ::akt::__private::SpanProbe(name).shown())],
                    )
                }
                __ReaderProtocol::Compare { one, number, other, rows, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            ("one", ::akt::__private::SpanProbe(one).shown()),
                            ("number", ::akt::__private::SpanProbe(number).shown()),
                            ("other", ::akt::__private::SpanProbe(other).shown()),
                            ("rows", ::akt::__private::SpanProbe(rows).shown()),
                        ],
                    )
                }
                __ReaderProtocol::Later { name, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[("name", ::akt::__private::SpanProbe(name).shown())],
                    )
                }
                __ReaderProtocol::Inside { name, r#type, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            (
                                "name",
                                {
                                    let _ = name;
                                    ::core::option::Option::None
                                },
                            ),
                            ("type", ::akt::__private::SpanProbe(r#type).shown()),
                        ],
                    )
                }
                __ReaderProtocol::Elided { name, bytes, rows, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            ("name", ::akt::__private::SpanProbe(name).shown()),
                            ("bytes", ::akt::__private::SpanProbe(bytes).shown()),
                            ("rows", ::akt::__private::SpanProbe(rows).shown()),
                        ],
                    )
                }
                __ReaderProtocol::Order { item, count, by, .. } => {
                    ::akt::__private::show(
                        __formatter,
                        &[
                            ("item", ::akt::__private::SpanProbe(item).shown()),
                            ("count", ::akt::__private::SpanProbe(count).shown()),
                            (
                                "by",
                                {
                                    let _ = by;
                                    ::core::option::Option::None
                                },
                            ),
                        ],
                    )
                }
                __ReaderProtocol::__Carried(__carried) => {
                    ::akt::__private::Protocol::show(&__carried.0, __formatter)
                }
                _ => ::core::result::Result::Ok(()),
            }
        }
    }
    #[allow(clippy::all, clippy::pedantic)]
    impl ReaderRef {
        /// Creates a call to the `rename` handler of `Reader`.
        pub fn rename(
            &self,
            name: impl ::akt::__private::Lends<str>,
        ) -> ::akt::actor::Call<'_, __ReaderProtocol, ()> {
            let name = ::akt::__private::Lends::lend(name);
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __ReaderProtocol::Rename {
                    name,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __ReaderProtocol::Rename { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `compare` handler of `Reader`.
        pub fn compare(
            &self,
            one: impl ::akt::__private::Lends<str>,
            number: u32,
            other: impl ::akt::__private::Lends<[u8]>,
            rows: impl ::akt::__private::Offers<Rows>,
        ) -> ::akt::actor::Call<'_, __ReaderProtocol, bool> {
            let one = ::akt::__private::Lends::lend(one);
            let other = ::akt::__private::Lends::lend(other);
            let rows = ::akt::__private::Offers::offer(rows);
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __ReaderProtocol::Compare {
                    one,
                    number,
                    other,
                    rows,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __ReaderProtocol::Compare { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `later` handler of `Reader`.
        pub fn later(
            &self,
            name: impl ::akt::__private::Lends<str>,
        ) -> ::akt::actor::Call<'_, __ReaderProtocol, String> {
            let name = ::akt::__private::Lends::lend(name);
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __ReaderProtocol::Later {
                    name,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __ReaderProtocol::Later { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `inside` handler of `Reader`.
        fn inside(
            &self,
            name: impl ::akt::__private::Lends<str>,
            r#type: impl ::akt::__private::Lends<[u8]>,
        ) -> ::akt::actor::Call<'_, __ReaderProtocol, ()> {
            let name = ::akt::__private::Lends::lend(name);
            let r#type = ::akt::__private::Lends::lend(r#type);
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __ReaderProtocol::Inside {
                    name,
                    r#type,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __ReaderProtocol::Inside { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `elided` handler of `Reader`.
        pub fn elided(
            &self,
            name: impl ::akt::__private::Lends<str>,
            bytes: impl ::akt::__private::Lends<[u8]>,
            rows: impl ::akt::__private::Offers<Rows>,
        ) -> ::akt::actor::Call<'_, __ReaderProtocol, ()> {
            let name = ::akt::__private::Lends::lend(name);
            let bytes = ::akt::__private::Lends::lend(bytes);
            let rows = ::akt::__private::Offers::offer(rows);
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __ReaderProtocol::Elided {
                    name,
                    bytes,
                    rows,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __ReaderProtocol::Elided { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
        /// Creates a call to the `order` handler of `Reader`.
        pub fn order(
            &self,
            item: Item,
            count: u32,
            by: impl ::akt::__private::Lends<str>,
        ) -> ::akt::actor::Call<'_, __ReaderProtocol, ()> {
            let by = ::akt::__private::Lends::lend(by);
            ::akt::__private::Call::new(
                ::akt::__private::TypedRef::as_actor_ref(self),
                __ReaderProtocol::Order {
                    item,
                    count,
                    by,
                    __reply: ::akt::__private::Reply::none(),
                },
                |__message| match __message {
                    __ReaderProtocol::Order { __reply, .. } => {
                        ::core::option::Option::Some(__reply)
                    }
                    _ => ::core::option::Option::None,
                },
            )
        }
    }
    #[automatically_derived]
    impl ::akt::__private::MergeHandlersBlocksIntoOne for Reader {}
    #[doc(hidden)]
    #[allow(clippy::all, clippy::pedantic)]
    impl ReaderRef
    where
        for<'__r> Self: ::akt::__private::CallTheHandlerByItsName<'__r>,
    {
        pub fn ask(&self) {}
        pub fn tell(&self) {}
    }
    #[automatically_derived]
    impl ::akt::__private::Actor for Reader {
        type Protocol = __ReaderProtocol;
        type Ref = ReaderRef;
        const FUTURES: &'static [(
            &'static ::core::primitive::str,
            ::core::primitive::usize,
        )] = &[
            (
                "compare",
                ::akt::__private::future_bytes(|
                    (
                        __self,
                        one,
                        number,
                        other,
                        rows,
                    ): (
                        &'static mut Self,
                        &'static str,
                        u32,
                        &'static [u8],
                        &'static Archived<Rows>,
                    )|
                Self::compare(__self, one, number, other, rows)),
            ),
        ];
        fn dispatch<'__a>(
            &'__a mut self,
            __message: __ReaderProtocol,
            __ctx: &'__a mut ::akt::__private::Ctx<Self>,
            __slot: ::akt::__private::Slot<'__a>,
        ) -> ::akt::__private::Step<'__a> {
            match __message {
                __ReaderProtocol::Rename { name, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"rename");
                    let __answer = Self::rename(self, ::core::ops::Deref::deref(&name));
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __ReaderProtocol::Compare { one, number, other, rows, __reply } => {
                    use ::akt::__private::NotRead as _;
                    let rows = match ::akt::__private::Offered::open(rows) {
                        ::core::result::Result::Ok(__view) => __view,
                        ::core::result::Result::Err(__error) => {
                            ::akt::__private::unwritten(__error, __reply);
                            return __slot.done();
                        }
                    };
                    let __slot = {
                        struct __Handler;
                        impl ::akt::__private::HandlerName for __Handler {
                            const NAME: &'static ::core::primitive::str = "compare";
                        }
                        __slot.named::<__Handler>()
                    };
                    let __slot = {
                        use ::akt::__private::{NotMoved as _, NotShared as _};
                        ::akt::__private::ShareProbe::<Self>::NEW.slot(__slot)
                    };
                    __slot
                        .run_on_any_thread(async move {
                            let __errors = ::akt::__private::ErrorCounter(&"compare");
                            let __answer = Self::compare(
                                    self,
                                    ::core::ops::Deref::deref(&one),
                                    number,
                                    ::core::ops::Deref::deref(&other),
                                    rows.lend(),
                                )
                                .await;
                            __errors.disarm();
                            __reply.send(::core::result::Result::Ok(__answer));
                        })
                }
                __ReaderProtocol::Later { name, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"later");
                    let __future = Self::later(self, ::core::ops::Deref::deref(&name));
                    ::akt::__private::Ctx::__detach(
                        __ctx,
                        async move { ::core::result::Result::Ok(__future.await) },
                        __reply,
                        __errors,
                    );
                    __slot.done()
                }
                __ReaderProtocol::Inside { name, r#type, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"inside");
                    let __answer = Self::inside(
                        self,
                        ::core::ops::Deref::deref(&name),
                        ::core::ops::Deref::deref(&r#type),
                    );
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __ReaderProtocol::Elided { name, bytes, rows, __reply } => {
                    use ::akt::__private::NotRead as _;
                    let rows = match ::akt::__private::Offered::open(rows) {
                        ::core::result::Result::Ok(__view) => __view,
                        ::core::result::Result::Err(__error) => {
                            ::akt::__private::unwritten(__error, __reply);
                            return __slot.done();
                        }
                    };
                    let __errors = ::akt::__private::ErrorCounter(&"elided");
                    let __answer = Self::elided(
                        self,
                        ::core::ops::Deref::deref(&name),
                        ::core::ops::Deref::deref(&bytes),
                        rows.lend(),
                    );
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __ReaderProtocol::Order { item, count, by, __reply } => {
                    let __errors = ::akt::__private::ErrorCounter(&"order");
                    let __answer = Self::order(
                        self,
                        item,
                        count,
                        ::core::ops::Deref::deref(&by),
                    );
                    __errors.disarm();
                    __reply.send(::core::result::Result::Ok(__answer));
                    __slot.done()
                }
                __ReaderProtocol::__Signal(_) => __slot.done(),
                __ReaderProtocol::__Inbound(__call) => {
                    ::akt::__private::dispatch_inbound::<
                        Self,
                    >(self, *__call, __ctx, __slot)
                }
                __ReaderProtocol::__Carried(__carried) => {
                    ::akt::__private::dispatch_carried::<
                        Self,
                    >(self, *__carried, __ctx, __slot)
                }
                __ReaderProtocol::__Generics(__never, _) => match __never {}
            }
        }
    }
    const _: () = ::akt::__private::assert_future_fits::<Reader>("compare");
    const __ALL_TRAVEL: ::core::primitive::bool = {
        use ::akt::__private::NotTravelling as _;
        let __all = true;
        let __all = __all
            && ::akt::__private::TravelProbe::<::akt::__private::Lent<str>>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<u32>::TRAVELS;
        let __all = __all
            && ::akt::__private::TravelProbe::<::akt::__private::Lent<[u8]>>::TRAVELS;
        let __all = __all
            && ::akt::__private::TravelProbe::<::akt::__private::Offered<Rows>>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<bool>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<String>::TRAVELS;
        let __all = __all && ::akt::__private::TravelProbe::<Item>::TRAVELS;
        __all
    };
    #[allow(clippy::result_large_err, clippy::type_complexity)]
    impl __ReaderProtocol {
        const __wire_rename: ::akt::__private::WireMethod<
            (::akt::__private::Lent<str>,),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_rename);
        const __wire_compare: ::akt::__private::WireMethod<
            (
                ::akt::__private::Lent<str>,
                u32,
                ::akt::__private::Lent<[u8]>,
                ::akt::__private::Offered<Rows>,
            ),
            bool,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_compare);
        const __wire_later: ::akt::__private::WireMethod<
            (::akt::__private::Lent<str>,),
            String,
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_later);
        const __wire_elided: ::akt::__private::WireMethod<
            (
                ::akt::__private::Lent<str>,
                ::akt::__private::Lent<[u8]>,
                ::akt::__private::Offered<Rows>,
            ),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(__method_elided);
        const __method_order: &'static ::akt::__private::Method = &::akt::__private::Method::new(
            ::akt::__private::MethodId::of("order"),
            "order",
            ::akt::__private::Arguments::new(&["item", "count", "by"])
                .or(<Reader>::__defaults_of_order),
        );
        const __wire_order: ::akt::__private::WireMethod<
            (Item, u32, ::akt::__private::Lent<str>),
            (),
            ::core::convert::Infallible,
        > = ::akt::__private::WireMethod::new::<
            <::akt::__private::IfAllTravel<
                { __ALL_TRAVEL },
            > as ::akt::__private::Reach<
                <Self as ::akt::__private::WireProtocol>::Remoting,
            >>::Remoting,
        >(Self::__method_order);
    }
    #[automatically_derived]
    impl ::akt::__private::WireProtocol for __ReaderProtocol {
        type Remoting = <<ReaderRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::Remoting;
        const NAME: &'static ::core::primitive::str = <<ReaderRef as ::akt::__private::DeclaredRef>::Actor as ::akt::__private::ActorSpec>::NAME;
        const PRIVATE: &'static [::akt::__private::PrivateMethod] = &[];
        #[inline]
        fn is_local_only(&self) -> ::core::primitive::bool {
            match self {
                __ReaderProtocol::Inside { .. } => true,
                _ => false,
            }
        }
        fn methods() -> ::akt::__private::std::vec::Vec<::akt::__private::MethodInfo> {
            ::core::convert::From::from([
                (Self::__wire_rename.info)(Self::__wire_rename.method),
                (Self::__wire_compare.info)(Self::__wire_compare.method),
                (Self::__wire_later.info)(Self::__wire_later.method),
                (Self::__wire_elided.info)(Self::__wire_elided.method),
                (Self::__wire_order.info)(Self::__wire_order.method),
            ])
        }
        fn encode(
            self,
            __out: &mut dyn ::akt::__private::Outbound,
        ) -> ::core::result::Result<(), ::akt::__private::Unsent<Self>> {
            match self {
                __ReaderProtocol::Rename { name, __reply } => {
                    match (Self::__wire_rename
                        .send)(__out, Self::__wire_rename.method, (name,), __reply)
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
                                message: __ReaderProtocol::Rename {
                                    name,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __ReaderProtocol::Compare { one, number, other, rows, __reply } => {
                    match (Self::__wire_compare
                        .send)(
                        __out,
                        Self::__wire_compare.method,
                        (one, number, other, rows),
                        __reply,
                    )
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((one, number, other, rows), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __ReaderProtocol::Compare {
                                    one,
                                    number,
                                    other,
                                    rows,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __ReaderProtocol::Later { name, __reply } => {
                    match (Self::__wire_later
                        .send)(__out, Self::__wire_later.method, (name,), __reply)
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
                                message: __ReaderProtocol::Later {
                                    name,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __ReaderProtocol::Elided { name, bytes, rows, __reply } => {
                    match (Self::__wire_elided
                        .send)(
                        __out,
                        Self::__wire_elided.method,
                        (name, bytes, rows),
                        __reply,
                    )
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((name, bytes, rows), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __ReaderProtocol::Elided {
                                    name,
                                    bytes,
                                    rows,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __ReaderProtocol::Order { item, count, by, __reply } => {
                    match (Self::__wire_order
                        .send)(
                        __out,
                        Self::__wire_order.method,
                        (item, count, by),
                        __reply,
                    )
                    {
                        ::core::result::Result::Ok(()) => ::core::result::Result::Ok(()),
                        ::core::result::Result::Err(
                            ::akt::__private::Unsent {
                                fault: __fault,
                                message: ((item, count, by), __reply),
                            },
                        ) => {
                            ::core::result::Result::Err(::akt::__private::Unsent {
                                fault: __fault,
                                message: __ReaderProtocol::Order {
                                    item,
                                    count,
                                    by,
                                    __reply,
                                },
                            })
                        }
                    }
                }
                __ReaderProtocol::__Carried(__carried) => {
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
            if __method_rename.answers(__method) {
                return match (Self::__wire_rename
                    .open)(__call, Self::__wire_rename.method)
                {
                    ::core::result::Result::Ok(((name,), __reply)) => {
                        ::core::result::Result::Ok(__ReaderProtocol::Rename {
                            name,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_compare.answers(__method) {
                return match (Self::__wire_compare
                    .open)(__call, Self::__wire_compare.method)
                {
                    ::core::result::Result::Ok(((one, number, other, rows), __reply)) => {
                        ::core::result::Result::Ok(__ReaderProtocol::Compare {
                            one,
                            number,
                            other,
                            rows,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_later.answers(__method) {
                return match (Self::__wire_later.open)(__call, Self::__wire_later.method)
                {
                    ::core::result::Result::Ok(((name,), __reply)) => {
                        ::core::result::Result::Ok(__ReaderProtocol::Later {
                            name,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_elided.answers(__method) {
                return match (Self::__wire_elided
                    .open)(__call, Self::__wire_elided.method)
                {
                    ::core::result::Result::Ok(((name, bytes, rows), __reply)) => {
                        ::core::result::Result::Ok(__ReaderProtocol::Elided {
                            name,
                            bytes,
                            rows,
                            __reply,
                        })
                    }
                    ::core::result::Result::Err(__rejected) => {
                        ::core::result::Result::Err(__rejected)
                    }
                };
            }
            if __method_order.answers(__method) {
                return match (Self::__wire_order.open)(__call, Self::__wire_order.method)
                {
                    ::core::result::Result::Ok(((item, count, by), __reply)) => {
                        ::core::result::Result::Ok(__ReaderProtocol::Order {
                            item,
                            count,
                            by,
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
            __method_rename,
            __method_compare,
            __method_later,
            __method_elided,
            __method_order,
        ],
    );
};
