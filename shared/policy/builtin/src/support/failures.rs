//! What steps do that can say no more than that something is wrong.

use std::fmt::Display;

use http::StatusCode;
use tidegate_policy::{Exchange, Failure, Outcome};

/// Lets an exchange go on although something is wrong with it, and notes that in its record.
pub(crate) fn let_pass(exchange: &mut Exchange, fault: String) -> Outcome {
    exchange.reporting_mut().faults.push(fault);
    Outcome::Continue
}

/// Answers 500 without a key: the reference engine has none for it. The cause is for the log alone.
pub(crate) fn internal_error(cause: impl Display) -> Outcome {
    Outcome::fail(
        Failure::new(StatusCode::INTERNAL_SERVER_ERROR)
            .with_message("Internal Server Error")
            .with_cause(cause),
    )
}
