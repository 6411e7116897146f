//! Whether an index can be queried, and why not.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The state of an index, from [`IndexReader::status`](super::IndexReader::status).
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum IndexStatus {
    /// The index is complete, and can be queried.
    Ready,
    /// A host of the kind runs code without the index. The build starts when none does.
    Waiting,
    /// The stored grains are being read.
    Building {
        /// How many have been read.
        grains: u64,
    },
    /// The build continues once these grains are changed, repaired or purged. At most 16 are listed
    /// at a time.
    Blocked(Vec<IndexProblem>),
}

impl IndexStatus {
    /// Returns `true` if the index can be queried.
    #[must_use]
    pub fn is_ready(&self) -> bool {
        *self == Self::Ready
    }
}

/// Why a build cannot add a grain to an index.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum IndexProblem {
    /// Two grains have the same value in a unique index.
    Duplicate {
        /// The path of the grain that is not in the index.
        grain: String,
        /// The path of the grain that is.
        holder: String,
    },
    /// The grain cannot be loaded, or its value is too long, cannot be computed or differs between loads.
    Invalid {
        /// The grain's path.
        grain: String,
        /// What is wrong.
        reason: String,
    },
}

impl fmt::Display for IndexProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Duplicate { grain, holder } => {
                write!(f, "{grain} has the same value as {holder}")
            }
            Self::Invalid { grain, reason } => write!(f, "{grain} cannot be indexed: {reason}"),
        }
    }
}
