impl<M: Mailer> Account<M> {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn refund(
        &mut self,
        id: Invoice,
        limit: u8,
    ) -> Result<[u8; N], Box<dyn Error + Send>> {}
}
#[doc(hidden)]
#[allow(dead_code, nonstandard_style, private_interfaces, type_alias_bounds)]
pub(crate) type __Refunds0 = Invoice;
#[allow(private_interfaces)]
impl<M: Mailer> Account<M> {
    pub(crate) fn __default_refund_1() -> u8 {
        LIMIT
    }
}
#[doc(hidden)]
#[allow(dead_code, nonstandard_style, private_interfaces, type_alias_bounds)]
pub(crate) const __Refunds2: ::core::primitive::usize = N;
#[doc(hidden)]
#[allow(dead_code, nonstandard_style, private_interfaces, type_alias_bounds)]
pub(crate) type __Refunds3 = dyn Error + Send;
#[doc(hidden)]
#[allow(dead_code, nonstandard_style, private_interfaces, type_alias_bounds)]
pub(crate) type __Refunds4<__T0> = Box<__T0>;
#[doc(hidden)]
#[allow(dead_code, nonstandard_style, private_interfaces, type_alias_bounds)]
pub(crate) type __Refunds5<__T0, __T1> = Result<__T0, __T1>;
#[doc(hidden)]
#[allow(non_snake_case)]
pub(crate) mod Refunds {
    pub(crate) struct Part;
    #[allow(unused_imports)]
    pub(crate) mod n0 {
        pub(crate) use super::super::__Refunds0 as Invoice;
    }
    #[allow(unused_imports)]
    pub(crate) mod n2 {
        pub(crate) use super::super::__Refunds2 as LENGTH;
    }
    #[allow(unused_imports)]
    pub(crate) mod n3 {
        pub(crate) use super::super::__Refunds3 as Type;
    }
    #[allow(unused_imports)]
    pub(crate) mod n4 {
        pub(crate) use super::super::__Refunds4 as Box;
    }
    #[allow(unused_imports)]
    pub(crate) mod n5 {
        pub(crate) use super::super::__Refunds5 as Result;
    }
}
#[doc(hidden)]
macro_rules! __part_Refunds_d6602533d86d365e {
    ({ $($join:tt)* } $($collection:tt)*) => {
        $($join)* ! { $($collection)* {} { #[handler] pub fn refund(& mut self, id :
        __ThisPart::n0::Invoice, #[default(Self::__default_refund_1())] limit : u8) ->
        __ThisPart::n5::Result < [u8; __ThisPart::n2::LENGTH], __ThisPart::n4::Box <
        __ThisPart::n3::Type > > {} } }
    };
}
#[doc(hidden)]
#[allow(unused_imports)]
pub(crate) use __part_Refunds_d6602533d86d365e as Refunds;
const _: ::core::option::Option<::akt::__private::RequiresListed<Refunds::Part>> = ::core::option::Option::None;
impl<M: Mailer> Account<M> {
    #[allow(
        clippy::boxed_local,
        clippy::missing_const_for_fn,
        clippy::must_use_candidate,
        clippy::needless_pass_by_value,
        clippy::unused_self
    )]
    pub fn post(&mut self, amount: u64) {}
}
impl ::akt::__private::ListedPart for refunds::Refunds::Part {}
#[cfg(test)]
impl ::akt::__private::ListedPart for Audit::Part {}
::akt::__private::join_parts! {
    { ::akt::__private } { Ledger } { impl < M : Mailer > Account < M > } {
    refunds::Refunds, #[cfg(test)] Audit } {} { #[handler] pub fn post(& mut self, amount
    : u64) {} }
}
