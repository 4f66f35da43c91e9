//! Warns of methods and listener paths that do not match the requests that their author means.

use serde_json::Value;
use tidegate_model::{
    Api, Notice, NoticeCode, NoticeSeverity, api::Listener, field_path, lenient::Lenient as _,
    nearest, outline::Part, validate::is_template,
};

use crate::{limits::VIOLATIONS_MAX, lint::Lint};

const METHODS: [&str; 9] = [
    "GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE", "CONNECT",
];
/// Extension methods that only resemble a standard one.
const SIMILAR_METHODS: [&str; 2] = ["BATCH", "TRACK"];

pub(crate) fn check(lint: &mut Lint<'_>) {
    check_methods(lint.document, &mut lint.notices);
    check_paths(lint.api, &mut lint.notices);
}

/// Checks every list of methods in a canonical document. Any token is a valid method, so only near misses are reported.
pub(crate) fn check_methods(document: &Value, notices: &mut Vec<Notice>) {
    for part in ["listeners", "flows", "steps", "plans"] {
        find_methods(&document[part], part, part, notices);
    }
}

fn find_methods(value: &Value, name: &str, path: &str, notices: &mut Vec<Notice>) {
    let part = Part::of(value);
    match value {
        _ if notices.len() >= VIOLATIONS_MAX => {}
        Value::String(method) if matches!(name, "methods" | "allowMethods") => {
            notices.extend(misspelt_method(method, path));
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                find_methods(item, name, &format!("{path}[{index}]"), notices);
            }
        }
        Value::Object(fields) if part.is_enabled() && part.status != "closed" => {
            for (name, field) in fields {
                find_methods(field, name, &field_path(path, name), notices);
            }
        }
        _ => {}
    }
}

fn misspelt_method(written: &str, path: &str) -> Option<Notice> {
    let method = written.trim().to_ascii_uppercase();
    let remedy = match method.as_str() {
        known if METHODS.contains(&known) || SIMILAR_METHODS.contains(&known) => return None,
        "ALL" | "ANY" => "List each method.".to_owned(),
        other => format!("Write `{}`.", nearest(other, METHODS)?),
    };
    let message = format!("{method:?} is not a known HTTP method");
    Some(
        Notice::new(NoticeCode::NoEffect, path, message)
            .with_remedy(remedy)
            .with_severity(NoticeSeverity::BlockerInGuard),
    )
}

fn check_paths(api: &Api, notices: &mut Vec<Notice>) {
    let is_pattern = |segment: &str| segment.contains('*') || segment.starts_with([':', '{']);
    for (listener_index, listener) in api.listeners.iter().enumerate() {
        let Listener::Http(listener) = listener else {
            continue;
        };
        for (index, one) in listener.paths.iter().enumerate() {
            if one.path.split('/').any(is_pattern) && !is_template(&one.path) {
                let path = format!("listeners[{listener_index}].paths[{index}].path");
                let message = "has a wildcard or a parameter, but is compared as plain text";
                let remedy = "End the path before that segment: it serves all paths below it.";
                notices.push(Notice::new(NoticeCode::NoEffect, path, message).with_remedy(remedy));
            }
        }
    }
}
