//! An order for one ticket.

use std::time::SystemTime;

use akt::actor::CallInfo;
use akt::prelude::*;

use crate::payment::RequestPayment;
use crate::show::Show;

#[message(name = "Status")]
#[derive(Debug, Clone, Default, PartialEq)]
pub enum Status {
    #[default]
    Unpaid,
    Paid,
    RefundDue,
}

#[message(name = "Ticket")]
#[derive(Debug, Clone, Default)]
pub struct Ticket {
    pub show: String,
    pub seat: u16,
}

/// What the owner of an order sees.
#[message(name = "Details")]
#[derive(Debug, Clone, Default)]
pub struct Details {
    pub id: String,
    pub ticket: Ticket,
    #[default]
    pub status: Status,
    pub payment_url: Option<String>,
    pub paid_at: Option<SystemTime>,
}

#[message(name = "OrderError")]
#[derive(Debug, Clone, PartialEq)]
pub enum OrderError {
    #[message(status = 409)]
    AlreadyPlaced,
    #[message(status = 404)]
    NoSuchOrder,
}

#[grain(key = String, name = "Order", durable(changes))]
#[derive(Debug, Default)]
pub struct Order {
    owner: Option<String>,
    placed_at: Option<SystemTime>,
    details: Details,
}

#[handlers]
impl Order {
    /// Allows the shop's own code, and the owner.
    #[on(call)]
    fn check(&self, call: &CallInfo) -> bool {
        let caller = call.caller();
        let is_owner = self.owner.is_some() && caller.user() == self.owner.as_deref();
        caller.is_internal() || is_owner
    }

    #[handler]
    pub fn place(
        &mut self,
        owner: String,
        ticket: Ticket,
        ctx: &mut Ctx<Self>,
    ) -> Result<(), OrderError> {
        if self.owner.is_some() {
            return Err(OrderError::AlreadyPlaced);
        }
        self.owner = Some(owner);
        self.placed_at = Some(ctx.now());
        self.details.id = ctx.key().clone();
        self.details.ticket = ticket;
        let order = self.details.id.clone();
        ctx.start_task("payment", RequestPayment { order });
        Ok(())
    }

    #[handler]
    pub fn set_payment_url(&mut self, url: String) {
        self.details.payment_url = Some(url);
    }

    /// Records the payment. A second call has no effect.
    #[handler]
    pub fn confirm_payment(&mut self, ctx: &mut Ctx<Self>) -> Result<(), OrderError> {
        if self.owner.is_none() {
            return Err(OrderError::NoSuchOrder);
        }
        if self.details.status != Status::Unpaid {
            return Ok(());
        }
        self.details.status = Status::Paid;
        self.details.paid_at = Some(ctx.now());
        let show = ctx.grain::<Show>(self.details.ticket.show.clone());
        let sell = show.sell(self.details.ticket.seat, self.details.id.clone());
        ctx.send_durable_or(sell, |me| me.mark_for_refund());
        Ok(())
    }

    #[handler]
    pub fn mark_for_refund(&mut self) {
        self.details.status = Status::RefundDue;
    }

    #[handler(http(get))]
    pub fn details(&self) -> Details {
        self.details.clone()
    }

    #[index]
    fn owner_and_time(&self) -> Option<(String, SystemTime)> {
        self.owner.clone().zip(self.placed_at)
    }
}

#[cfg(test)]
mod tests {
    use akt::actor::{Caller, as_service};
    use akt::testkit::TestKit;

    use super::*;

    #[test]
    fn only_the_owner_reads_an_order() {
        let builder = TestKit::builder().task::<RequestPayment>();
        builder.grain::<Order>().run(async |kit| {
            let order = kit.grain::<Order>("first".into());
            assert!(Caller::anonymous().scope(order.details()).await.is_err());

            let place = order.place("ada".into(), Ticket::default());
            as_service(place).await.unwrap();
            assert!(Caller::new("ada").scope(order.details()).await.is_ok());
            assert!(Caller::new("bob").scope(order.details()).await.is_err());
        });
    }
}
