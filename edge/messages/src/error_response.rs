//! Builds the failure that a client gets.

use http::StatusCode;
use tidegate_policy::Failure;

pub(crate) fn failure(status: StatusCode, key: &'static str, message: &str) -> Box<Failure> {
    Box::new(Failure::new(status).with_key(key).with_message(message))
}
