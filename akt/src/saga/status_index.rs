//! The index of sagas by status, for the kinds that set [`Saga::INDEX_STATUS`](super::Saga::INDEX_STATUS).

use super::SagaFilter;
use crate::persistence::index::{IndexSpec, index_value};

/// Optional, because a listing can also read all sagas.
pub(super) const BY_STATUS: IndexSpec = IndexSpec::new::<u8>("status", false, 1).optional();

/// Returns the stored value of the sagas that `filter` selects. Suspended ones have a
/// [list](super::index) in every store.
pub(super) fn value(filter: SagaFilter) -> Option<Vec<u8>> {
    let code: u8 = match filter {
        SagaFilter::All | SagaFilter::Suspended => return None,
        SagaFilter::Running => 1,
        SagaFilter::Compensating => 2,
        SagaFilter::Completed => 3,
        SagaFilter::Compensated => 4,
        SagaFilter::Abandoned => 5,
    };
    Some(index_value(&code))
}
