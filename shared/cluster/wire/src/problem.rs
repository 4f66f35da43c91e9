//! REST error bodies, built from gRPC statuses.
//!
//! The fields are those of Gravitee's management API, so that its clients can display them.

use std::collections::BTreeMap;

use http::StatusCode;
use schemars::JsonSchema;
use serde::Serialize;
use tidegate_model::{ErrorCode, ErrorKind};
use tonic::Status;

use crate::status::{self, FieldViolation};

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Problem {
    /// The status of the response.
    #[schemars(range(min = 400, max = 599))]
    pub http_status: u16,
    /// Human-readable message.
    pub message: String,
    /// Stable name of the error for programs, in upper snake case.
    pub technical_code: String,
    /// Details of the error, such as both etags of a conflict.
    pub parameters: BTreeMap<String, String>,
    /// What exactly is wrong, and where.
    pub details: Vec<ProblemDetail>,
}

/// One invalid field of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ProblemDetail {
    /// Where, such as `listeners[0].paths[0].path`; empty for the whole.
    pub location: String,
    /// What was found, and what was expected.
    pub message: String,
}

impl Problem {
    /// A problem without details.
    pub fn new(kind: ErrorKind, code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            http_status: status::http_status(kind).as_u16(),
            message: message.into(),
            technical_code: code.to_string(),
            parameters: BTreeMap::new(),
            details: Vec::new(),
        }
    }

    /// Creates a problem with an HTTP-specific status that has no gRPC equivalent.
    pub fn of_http(status: StatusCode, code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            http_status: status.as_u16(),
            ..Self::new(ErrorKind::InvalidArgument, code, message)
        }
    }

    /// Converts a gRPC status. An OK status becomes an internal error.
    pub fn of(found: &Status) -> Self {
        let kind = status::kind_of(found.code()).unwrap_or(ErrorKind::Internal);
        let fallback = Self::new(kind, ErrorCode::Internal, found.message());
        let parameters = match status::conflict_of(found) {
            None => BTreeMap::new(),
            Some(conflict) => BTreeMap::from([
                ("current".to_owned(), conflict.current),
                ("yours".to_owned(), conflict.yours),
                ("changes".to_owned(), conflict.changes.join("\n")),
            ]),
        };
        Self {
            technical_code: status::reason_of(found).unwrap_or(fallback.technical_code),
            parameters,
            details: status::field_violations(found)
                .into_iter()
                .map(ProblemDetail::from)
                .collect(),
            ..fallback
        }
    }

    /// Returns the error code, unless it is that of a newer release.
    pub fn code(&self) -> Option<ErrorCode> {
        ErrorCode::parse(&self.technical_code)
    }

    /// The status of the response.
    pub fn status(&self) -> StatusCode {
        StatusCode::from_u16(self.http_status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR)
    }
}

impl From<FieldViolation> for ProblemDetail {
    fn from(violation: FieldViolation) -> Self {
        Self {
            location: violation.field,
            message: violation.description,
        }
    }
}

impl From<Status> for Problem {
    fn from(found: Status) -> Self {
        Self::of(&found)
    }
}

#[cfg(test)]
mod tests {
    use tidegate_model::Violation;

    use super::*;

    #[test]
    fn problem_lists_every_violation() {
        let violation = Violation::new("plans[0].name", "\"\"", "1 to 512 characters");
        let problem = Problem::of(&status::violations_status(&[violation]));
        assert_eq!(problem.http_status, 400);
        assert_eq!(problem.technical_code, "INVALID");
        let detail = ProblemDetail {
            location: "plans[0].name".to_owned(),
            message: "\"\", expected 1 to 512 characters".to_owned(),
        };
        assert_eq!(problem.details, [detail]);
    }

    #[test]
    fn a_conflict_shows_both_sides() {
        let both = status::Conflict {
            current: "7".to_owned(),
            yours: "5".to_owned(),
            changes: vec!["name: a -> b".to_owned()],
        };
        let problem = Problem::of(&status::conflict("changed meanwhile", &both));
        assert_eq!(problem.status(), StatusCode::PRECONDITION_FAILED);
        assert_eq!(problem.parameters["current"], "7");
        assert_eq!(problem.parameters["changes"], "name: a -> b");
    }

    #[test]
    fn converts_foreign_status() {
        assert_eq!(Problem::of(&Status::ok("")).http_status, 500);
        assert_eq!(Problem::of(&Status::not_found("gone")).http_status, 404);
    }
}
