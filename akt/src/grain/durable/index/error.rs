//! The error of a query.

use super::IndexProblem;
use crate::actor::{AskFault, SendFault, StoreError};

/// An error from querying an index.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum IndexError {
    /// The index may lack some grains. Its [status](super::IndexReader::status) says why.
    #[error("the index `{index}` of `{kind}` is incomplete; retry later, or check its status")]
    Incomplete {
        /// The name of the grain kind.
        kind: &'static str,
        /// The name of the indexed field or method.
        index: &'static str,
    },
    /// No member hosts the kind with this definition of the index, as before a deploy.
    #[error("no member hosts `{kind}` with this definition of the index `{index}`")]
    NotHosted {
        /// The name of the grain kind.
        kind: &'static str,
        /// The name of the indexed field or method.
        index: &'static str,
    },
    /// [`ready`](super::IndexReader::ready) found a grain that keeps the build from finishing.
    #[error("the index cannot be built: {0}")]
    Blocked(IndexProblem),
    /// The client may not query this index.
    #[error("the query is not authorized; allow it with `authorize_call`")]
    Unauthorized,
    /// The store failed or does not support the query, or an entry cannot be decoded.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The request to a host of the kind failed.
    #[error(transparent)]
    Ask(AskFault),
}

impl IndexError {
    /// Returns `true` if a retry may succeed.
    #[must_use]
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Incomplete { .. } | Self::NotHosted { .. } => true,
            Self::Blocked(_) | Self::Unauthorized => false,
            Self::Store(error) => error.is_transient(),
            Self::Ask(fault) => fault.is_transient(),
        }
    }

    pub(super) fn from_fault(fault: AskFault) -> Self {
        match fault {
            AskFault::Store(error) => Self::Store(error),
            AskFault::NotSent(SendFault::Unauthorized) => Self::Unauthorized,
            fault => Self::Ask(fault),
        }
    }
}
