#[cfg(not(any(all(unix, feature = "read"), all(not(unix)))))]
::core::compile_error! {
    "`Dial` is missing handler `read`, required by `Gauge`\n\nhelp: add `#[handler] pub fn read(&mut self) -> u8`\nsee:  akt::docs::errors#akt0082"
}
#[cfg(not(any(all(any(not(unix), all(test))), all(not(test)))))]
::core::compile_error! {
    "`Dial` is missing handler `set`, required by `Gauge`\n\nhelp: add `#[handler] pub fn set(&mut self, to: u8)`\nsee:  akt::docs::errors#akt0082"
}
#[cfg(not(test))]
::core::compile_error! {
    "handler `set` takes no arguments, but `Gauge` declares it with one argument\n\nhelp: write `fn set(&mut self, to: u8)`\nsee:  akt::docs::errors#akt0083"
}
#[automatically_derived]
impl ::akt::__private::Implements<dyn Gauge> for __DialProtocol {
    #[inline]
    fn translate(
        __message: ::akt::__private::Side<
            <dyn Gauge as ::akt::__private::Contract>::Messages,
            Self,
        >,
    ) -> ::akt::__private::Side<
        <dyn Gauge as ::akt::__private::Contract>::Messages,
        Self,
    > {
        type __Declared = <dyn Gauge as ::akt::__private::Contract>::Messages;
        #[cfg(unix)]
        #[cfg(feature = "read")]
        let __replied0_0 = ::akt::__private::declared_reply();
        #[cfg(not(unix))]
        let __replied1_0 = ::akt::__private::declared_reply();
        #[cfg_attr(unix, cfg(test))]
        let __agreed2_0 = ::akt::__private::declared_argument();
        #[cfg_attr(unix, cfg(test))]
        let __replied2_0 = ::akt::__private::declared_reply();
        match __message {
            ::akt::__private::Side::Declared(__message) => {
                match __message {
                    #[cfg(unix)]
                    #[cfg(feature = "read")]
                    __Declared::Read { __reply } => {
                        ::akt::__private::Side::Handled(__DialProtocol::Read {
                            __reply: (__replied0_0.0)(__reply),
                        })
                    }
                    #[cfg(not(unix))]
                    __Declared::Read { __reply } => {
                        ::akt::__private::Side::Handled(__DialProtocol::Read {
                            __reply: (__replied1_0.0)(__reply),
                        })
                    }
                    #[cfg_attr(unix, cfg(test))]
                    __Declared::Set { to: __value2_0, __reply } => {
                        ::akt::__private::Side::Handled(__DialProtocol::Set {
                            to: (__agreed2_0.0)(__value2_0),
                            __reply: (__replied2_0.0)(__reply),
                        })
                    }
                    __Declared::__Signal(_)
                    | __Declared::__Inbound(_)
                    | __Declared::__Carried(_) => {
                        ::akt::__private::Side::Declared(__message)
                    }
                    __Declared::__Generics(__never, _) => match __never {}
                    #[cfg(not(any(all(unix, feature = "read"), all(not(unix)))))]
                    __Declared::Read { .. } => ::core::unreachable!(),
                    #[cfg(not(any(all(any(not(unix), all(test))))))]
                    __Declared::Set { .. } => ::core::unreachable!(),
                }
            }
            ::akt::__private::Side::Handled(__message) => {
                match __message {
                    #[cfg(unix)]
                    #[cfg(feature = "read")]
                    __DialProtocol::Read { __reply } => {
                        ::akt::__private::Side::Declared(__Declared::Read {
                            __reply: (__replied0_0.1)(__reply),
                        })
                    }
                    #[cfg(not(unix))]
                    __DialProtocol::Read { __reply } => {
                        ::akt::__private::Side::Declared(__Declared::Read {
                            __reply: (__replied1_0.1)(__reply),
                        })
                    }
                    #[cfg_attr(unix, cfg(test))]
                    __DialProtocol::Set { to: __value2_0, __reply } => {
                        ::akt::__private::Side::Declared(__Declared::Set {
                            to: (__agreed2_0.1)(__value2_0),
                            __reply: (__replied2_0.1)(__reply),
                        })
                    }
                    __other => ::akt::__private::Side::Handled(__other),
                }
            }
        }
    }
}
