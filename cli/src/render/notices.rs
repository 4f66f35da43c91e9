//! Warnings, as JSON and as text.

use serde_json::{Value, json};
use tidegate_proto::admin::v1::Notice;

use crate::output::{self, printable};

/// Converts a warning that the command has found itself. `line` is 0 without a file.
pub(crate) fn from_model(notice: tidegate_model::Notice, line: u32) -> Notice {
    Notice {
        code: notice.code.to_string(),
        path: notice.path,
        message: notice.message,
        remedy: notice.remedy,
        line,
    }
}

pub(crate) fn value(notice: &Notice) -> Value {
    json!({
        "code": notice.code,
        "path": notice.path,
        "message": notice.message,
        "remedy": notice.remedy,
        "line": (notice.line > 0).then_some(notice.line),
    })
}

/// Returns `FILE:LINE`, which editors and terminals turn into a link.
pub(crate) fn location(source: &str, line: u32) -> String {
    match line {
        0 => source.to_owned(),
        _ => format!("{source}:{line}"),
    }
}

/// Prints warnings to standard error.
pub(crate) fn warn(notices: &[Notice]) {
    for notice in notices {
        output::note(&text("warning: ", notice));
    }
}

/// Returns a line with the path, the message and the code, and below it the remedy.
pub(crate) fn text(prefix: &str, notice: &Notice) -> String {
    let Notice {
        code,
        path,
        message,
        remedy,
        ..
    } = notice;
    let separator = if path.is_empty() { "" } else { ": " };
    let first = printable(&format!("{prefix}{path}{separator}{message} [{code}]"));
    match remedy.as_str() {
        "" => first,
        _ => format!("{first}\n    {}", printable(remedy)),
    }
}
