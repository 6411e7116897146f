//! Errors and their exit codes.

pub(crate) type Result<T = ()> = std::result::Result<T, Error>;

#[derive(Debug, thiserror::Error)]
pub(crate) enum Error {
    #[error("{0}")]
    Failed(String),
    #[error("{0}")]
    Usage(String),
    #[error("{0}")]
    Unreachable(String),
    #[error("{0}")]
    Unauthorized(String),
    /// Only the exit code reports it.
    #[error("the grain is not stored")]
    Absent,
    /// The result was printed, but it is incomplete or shows a fault.
    #[error("{0}")]
    Degraded(String),
    #[error("standard output is closed")]
    PipeClosed,
}

impl Error {
    pub(crate) fn failed(reason: impl ToString) -> Self {
        Self::Failed(reason.to_string())
    }

    pub(crate) fn exit_code(&self) -> u8 {
        match self {
            Self::Failed(_) | Self::PipeClosed => 1,
            Self::Usage(_) => 2,
            Self::Unreachable(_) => 3,
            Self::Unauthorized(_) => 4,
            Self::Degraded(_) => 5,
            Self::Absent => 6,
        }
    }
}
