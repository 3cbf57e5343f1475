use std::fmt;

/// The result of a call.
pub type Result<T> = std::result::Result<T, Error>;

/// A failed call. The variant says what happened to it, and the code says why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Error {
    /// The call changed nothing. Repeating it is safe.
    NotApplied(Failure),
    /// The write may have been applied, or may still be. Read the key before you repeat it.
    UnknownOutcome(Failure),
    /// The write was applied, but its result is lost. Do not repeat it.
    ResultLost(Failure),
}

/// Why a call failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// A stable code, such as `NO_LEADER`.
    pub code: String,
    /// A sentence for people. It may change.
    pub message: String,
}

impl Failure {
    pub(crate) fn new(code: impl Into<String>, message: impl Into<String>) -> Self {
        Self { code: code.into(), message: message.into() }
    }
}

impl Error {
    /// A stable code, such as `NO_LEADER`.
    pub fn code(&self) -> &str {
        &self.failure().code
    }

    /// A sentence for people. It may change.
    pub fn message(&self) -> &str {
        &self.failure().message
    }

    fn failure(&self) -> &Failure {
        let (Self::NotApplied(it) | Self::UnknownOutcome(it) | Self::ResultLost(it)) = self;
        it
    }

    pub(crate) fn not_applied(code: &str, message: impl Into<String>) -> Self {
        Self::NotApplied(Failure::new(code, message))
    }

    /// The calls on ranges and leases report these error replies with a code of their own.
    pub(crate) fn with_own_code(self) -> Self {
        let (code, rest) = match self.message().split_once(' ') {
            _ if self.code() != "COMMAND_FAILED" => return self,
            Some(("NOINDEX", rest)) => ("NO_INDEX", rest),
            Some(("BUILDING", rest)) => ("INDEX_BUILDING", rest),
            Some(("NOLEASE", rest)) => ("LEASE_LOST", rest),
            Some(("WRONGTYPE", rest)) => ("WRONG_TYPE", rest),
            _ => return self,
        };
        Self::not_applied(code, rest)
    }

    pub(crate) fn bad_argument(message: impl Into<String>) -> Self {
        Self::not_applied("BAD_ARGUMENT", message)
    }

    pub(crate) fn uncertain(cause: &str) -> Self {
        let message =
            format!("the write may have been applied; read the key before you retry ({cause})");
        Self::UnknownOutcome(Failure::new("UNCERTAIN", message))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code(), self.message())
    }
}

impl std::error::Error for Error {}
