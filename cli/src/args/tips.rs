//! Tips for usage errors that come from a natural guess.

use clap::error::{ContextKind, ContextValue, ErrorKind};

/// Replaces the tip of a usage error of `command` by one that names the working spelling.
pub(super) fn add(mut error: clap::Error, command: &str) -> clap::Error {
    let argument = error.get(ContextKind::InvalidArg).map(ToString::to_string);
    let tip = match (command, error.kind(), argument.as_deref()) {
        // As in Spectral.
        ("score", _, Some(argument)) if argument.starts_with("--format ") => {
            "-f is the format; to score a file, run `tidegate score FILE`"
        }
        ("deploy", ErrorKind::UnknownArgument, Some("-f")) => {
            "to deploy a file, run `tidegate apply -f FILE --deploy`"
        }
        ("import", ErrorKind::UnknownArgument, Some("-f")) => "run `tidegate import FILE`",
        ("api", ErrorKind::InvalidSubcommand, _) => {
            "the verb comes first, as in `tidegate get api NAME`; `tidegate apply -f FILE` creates an API"
        }
        _ => return error,
    };
    error.insert(
        ContextKind::Suggested,
        ContextValue::StyledStrs(vec![tip.into()]),
    );
    error
}
