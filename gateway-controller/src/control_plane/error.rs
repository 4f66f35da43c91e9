//! Tells the rejection of one change from a failure that concerns all.

use tidegate_model::ErrorCode;
use tidegate_wire::status::{code_of, field_violations};
use tonic::{Code, Status};

use crate::error::root_cause;

/// Why a call to the control plane failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ControlError {
    /// The request is at fault, and nothing was stored.
    #[error("{0}")]
    Rejected(String),
    /// Any request would fail. A write may have been stored.
    #[error("{0}")]
    Unavailable(String),
}

impl From<Status> for ControlError {
    fn from(status: Status) -> Self {
        let message = match std::error::Error::source(&status) {
            Some(source) => root_cause(source),
            None => status.message().to_owned(),
        };
        match (status.code(), code_of(&status)) {
            (_, Some(ErrorCode::FeatureLevel | ErrorCode::DiskFull)) => Self::Unavailable(message),
            (
                Code::InvalidArgument
                | Code::FailedPrecondition
                | Code::AlreadyExists
                | Code::OutOfRange,
                _,
            ) => {
                let violations = field_violations(&status);
                // The message includes a single violation, but only counts several.
                if violations.len() < 2 {
                    return Self::Rejected(message);
                }
                let details: Vec<_> = violations
                    .iter()
                    .map(|violation| format!("{}: {}", violation.field, violation.description))
                    .collect();
                Self::Rejected(format!("{message}: {}", details.join("; ")))
            }
            (Code::PermissionDenied, _) => Self::Unavailable(format!(
                "{message}; the token needs the permission GATEWAY for this tag and environment"
            )),
            (Code::Unauthenticated, _) => {
                Self::Unavailable(format!("the controller's token is not accepted: {message}"))
            }
            _ => Self::Unavailable(message),
        }
    }
}

#[cfg(test)]
mod tests {
    use tidegate_model::Violation;
    use tidegate_wire::status::{failed_precondition, violations_status};

    use super::*;

    #[test]
    fn a_rejection_names_every_field() {
        let violations = ["tag", "rules"].map(|field| Violation::new(field, "", "a value"));
        let error = ControlError::from(violations_status(&violations));
        assert!(
            matches!(error, ControlError::Rejected(text) if text.contains("tag: ") && text.contains("rules: "))
        );
    }

    #[test]
    fn a_failure_of_the_cluster_is_not_blamed_on_a_route() {
        for (status, expected) in [
            (Status::unavailable("no leader"), "no leader"),
            (Status::unauthenticated("expired"), "token"),
            (Status::permission_denied("denied"), "GATEWAY"),
            (
                failed_precondition(ErrorCode::FeatureLevel, "level 6", &[]),
                "level 6",
            ),
        ] {
            let error = ControlError::from(status);
            assert!(
                matches!(error, ControlError::Unavailable(text) if text.contains(expected)),
                "{expected}"
            );
        }
    }
}
