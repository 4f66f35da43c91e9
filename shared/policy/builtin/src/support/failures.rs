//! Generic failure outcomes for steps.

use std::fmt::Display;

use http::StatusCode;
use tidegate_policy::{Exchange, Failure, OffloadError, Outcome};

/// Lets the exchange continue despite an error, and adds the error to its access-log record.
pub(crate) fn continue_with_error(exchange: &mut Exchange, error: String) -> Outcome {
    exchange.reporting_mut().tolerated_errors.push(error);
    Outcome::Continue
}

/// Fails with 500 and no error key, as the reference engine does. The cause is only logged.
pub(crate) fn internal_error(cause: impl Display) -> Outcome {
    Outcome::fail(
        Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
            .with_message("Internal Server Error")
            .with_cause(cause),
    )
}

/// Fails with the standard 503 if offloaded work was shed, and with 500 if it panicked.
pub(crate) fn offload_failure(error: OffloadError) -> Outcome {
    Outcome::Fail(error.into())
}
