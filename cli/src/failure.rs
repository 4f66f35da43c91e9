//! Command errors, their messages and exit codes.

use std::{fmt, process::ExitCode};

use tidegate_model::ErrorCode;
use tidegate_wire::status::{code_of, conflict_of, field_violations};
use tonic::{Code, Status};

/// Error of a command.
#[derive(Debug)]
pub(crate) struct Failure {
    kind: Kind,
    message: String,
    code: Option<ErrorCode>,
}

#[derive(Debug, Clone, Copy)]
enum Kind {
    Failed,
    Denied,
    Usage,
    Unreachable,
    Differs,
    /// The node is too old for the call.
    Unsupported,
}

impl Failure {
    /// The operation failed or was rejected (exit code 1).
    pub(crate) fn failed(message: impl Into<String>) -> Self {
        Self {
            kind: Kind::Failed,
            message: message.into(),
            code: None,
        }
    }

    /// Invalid command line (exit code 2).
    pub(crate) fn usage(message: impl Into<String>) -> Self {
        Self {
            kind: Kind::Usage,
            message: message.into(),
            code: None,
        }
    }

    /// Changes the message.
    pub(crate) fn map_message(self, map: impl FnOnce(String) -> String) -> Self {
        Self {
            message: map(self.message),
            ..self
        }
    }

    /// True when the same call may succeed on another node, or a moment later.
    pub(crate) fn is_transient(&self) -> bool {
        matches!(self.kind, Kind::Unreachable)
    }

    /// Returns whether the caller lacks a permission.
    pub(crate) fn is_denied(&self) -> bool {
        matches!(self.kind, Kind::Denied)
    }

    pub(crate) fn is_unsupported(&self) -> bool {
        matches!(self.kind, Kind::Unsupported)
    }

    /// No control-plane node could be reached (exit code 3).
    pub(crate) fn unreachable(message: impl Into<String>) -> Self {
        Self {
            kind: Kind::Unreachable,
            message: message.into(),
            code: None,
        }
    }

    /// Differences were found (exit code 4).
    pub(crate) fn differs(message: impl Into<String>) -> Self {
        Self {
            kind: Kind::Differs,
            message: message.into(),
            code: None,
        }
    }

    /// Returns the error code, if a node has rejected the call.
    pub(crate) fn code(&self) -> Option<ErrorCode> {
        self.code
    }

    pub(crate) fn exit_code(&self) -> ExitCode {
        ExitCode::from(match self.kind {
            Kind::Failed | Kind::Denied | Kind::Unsupported => 1,
            Kind::Usage => 2,
            Kind::Unreachable => 3,
            Kind::Differs => 4,
        })
    }
}

/// Returns `None` if the caller lacks the permission for a call that only adds details.
pub(crate) fn if_permitted<T>(result: Result<T, impl Into<Failure>>) -> Result<Option<T>, Failure> {
    match result.map_err(Into::into) {
        Err(failure) if failure.is_denied() => Ok(None),
        result => result.map(Some),
    }
}

/// Returns whether a poll should be repeated. A connection that breaks during a call is reported as
/// unknown, cancelled or internal.
pub(crate) fn is_retryable(status: &Status) -> bool {
    matches!(
        status.code(),
        Code::Unavailable
            | Code::DeadlineExceeded
            | Code::ResourceExhausted
            | Code::Unknown
            | Code::Cancelled
            | Code::Internal
    )
}

impl fmt::Display for Failure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.message)
    }
}

impl From<tidegate_input::ReadError> for Failure {
    fn from(error: tidegate_input::ReadError) -> Self {
        Self::failed(error.to_string())
    }
}

impl From<Status> for Failure {
    fn from(status: Status) -> Self {
        // Nodes respond before the deadline, so tonic's own timeout means a hung node or network.
        let timed_out = status.message() == "Timeout expired";
        let kind = if timed_out || status.code() == Code::Unavailable {
            Kind::Unreachable
        } else if status.message() == "no such method"
            || (status.code() == Code::Unimplemented && status.message().is_empty())
        {
            Kind::Unsupported
        } else if status.code() == Code::PermissionDenied {
            Kind::Denied
        } else {
            Kind::Failed
        };
        let mut message = match status.message() {
            // tonic reports this when the peer is not a gRPC server.
            text if text.contains("invalid compression flag") => {
                "the server at this address is not a control-plane node".to_owned()
            }
            _ if matches!(kind, Kind::Unsupported) => "the control-plane node is too old for this command: upgrade all nodes, then run `tidegate cluster raise-level`".to_owned(),
            _ if timed_out => "timed out waiting for the control-plane node".to_owned(),
            // Each command makes its own key.
            text if status.code() == Code::DeadlineExceeded => text.replace(
                "repeat the call with the same idempotency key to learn its outcome",
                "a change may still have been stored, and --timeout allows more time",
            ),
            text => text.to_owned(),
        };
        let violations = field_violations(&status);
        match violations.as_slice() {
            // The status message already describes a single violation.
            [only] => {
                if let Some(flag) = flag_of(&only.field) {
                    message = format!("{flag}: {}", only.description);
                }
            }
            many => {
                for violation in many {
                    let field = match violation.field.as_str() {
                        "" => String::new(),
                        field => format!("{field}: "),
                    };
                    message.push_str(&format!("\n  {field}{}", violation.description));
                }
            }
        }
        if let Some(conflict) = conflict_of(&status) {
            message.push_str(&format!(
                "\n  stored etag: {}\n  your etag:   {}",
                conflict.current, conflict.yours
            ));
            for line in conflict.changes {
                message.push_str(&format!("\n  {line}"));
            }
        }
        let code = code_of(&status);
        if let Some(hint) = code.and_then(hint_for) {
            message.push_str(&format!("\n{hint}"));
        }
        Self {
            kind,
            message,
            code,
        }
    }
}

/// The flag that sets a field of a request.
fn flag_of(field: &str) -> Option<&'static str> {
    Some(match field {
        "anchor" => "--anchor",
        "api_key" => "--api-key",
        "client_certificate" => "--client-certificate",
        "client_id" => "--client-id",
        "description" => "--description",
        "display_name" => "--display-name",
        "ending_ms" => "--ending-at",
        "environment" => "--environment",
        "expires_ms" => "--at",
        "from_ms" => "--since",
        "if_match" => "--if-match",
        "label" => "--label",
        "log_filter.trace_ids" => "--trace-id",
        "managed_by" => "--managed-by",
        "message" => "--message",
        "previous_owner_role" => "--previous-role",
        "seconds" => "--for",
        "spelling" => "--format",
        "starting_ms" => "--starting-at",
        "tags" => "--tags",
        "target_environment" => "--to",
        "to_ms" => "--until",
        "waves" => "--waves",
        _ => return None,
    })
}

/// Returns a hint for an error code, where the server's message cannot name a CLI command.
fn hint_for(code: ErrorCode) -> Option<&'static str> {
    Some(match code {
        ErrorCode::ApiStarted | ErrorCode::PlanOpen => {
            "`tidegate delete --close-plans` does both at once"
        }
        ErrorCode::ApiSubscribed => {
            "close the subscriptions, or delete such an API by its name: tidegate delete api NAME --close-plans"
        }
        ErrorCode::PruneChanged => {
            "resources changed concurrently; run the command again to see what would be deleted"
        }
        ErrorCode::BreakingChange => "if that is intended, add --allow-breaking",
        ErrorCode::NoLeader => "`tidegate cluster doctor` shows which nodes are missing",
        ErrorCode::EtagConflict => "export it again, repeat your change on that, and apply it",
        ErrorCode::TokenMissing | ErrorCode::TokenInvalid | ErrorCode::TokenExpired => {
            "log in again: tidegate login --token-file FILE, --user NAME or --oidc"
        }
        _ => return None,
    })
}

impl From<std::io::Error> for Failure {
    fn from(error: std::io::Error) -> Self {
        Self::failed(error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deadline_names_the_flag_instead_of_the_idempotency_key() {
        let status = Status::deadline_exceeded(
            "deadline exceeded; repeat the call with the same idempotency key to learn its outcome (after 1 of 5 batches)",
        );
        let message = Failure::from(status).to_string();
        assert!(
            message.contains("--timeout allows more time (after 1 of 5"),
            "{message}"
        );
    }
}
