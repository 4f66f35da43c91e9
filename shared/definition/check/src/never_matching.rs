//! Finds paths, origins and error keys that do not match what they seem to.

use tidegate_model::{
    Api, Notice, NoticeCode, NoticeSeverity,
    api::{Cors, Flow, Listener, PathMistake, PathOperator, Selector},
    field_path,
};

use crate::{lint::Lint, patterns::has_regex_syntax, wildcard_origins::origin_pattern};

/// Keys that other gateways, or steps of these policies, give to a missing credential. No plan does.
const KEYS_OF_STEPS: [(&str, &str); 6] = [
    ("API_KEY_MISSING", ""),
    ("JWT_MISSING_TOKEN", "jwt"),
    ("OAUTH2_MISSING_HEADER", "oauth2"),
    ("OAUTH2_MISSING_ACCESS_TOKEN", "oauth2"),
    ("UNAUTHORIZED", ""),
    ("GATEWAY_MISSING_SECURED_REQUEST_PLAN", ""),
];

pub(crate) fn check(lint: &mut Lint<'_>) {
    let (api, notices) = (lint.api, &mut lint.notices);
    for (path, flow) in api.all_flows() {
        check_selectors(flow, &path, notices);
    }
    for (index, listener) in api.listeners.iter().enumerate() {
        let Listener::Http(http) = listener else {
            continue;
        };
        if let Some(cors) = &http.cors {
            check_cors(cors, &format!("listeners[{index}].cors"), notices);
        }
        for prefix in http.paths.iter().map(|one| one.path.trim_end_matches('/')) {
            notices.extend(repeated_listener_paths(api, prefix));
        }
    }
    notices.extend(
        api.response_templates
            .keys()
            .filter_map(|key| unused_key(api, key)),
    );
}

fn mistake(path: String, message: impl Into<String>, remedy: impl Into<String>) -> Notice {
    Notice::new(NoticeCode::NeverMatches, path, message.into()).with_remedy(remedy.into())
}

/// Reports what can be meant, and opens nothing if it is not.
fn warning(path: String, message: impl Into<String>, remedy: impl Into<String>) -> Notice {
    mistake(path, message, remedy).with_severity(NoticeSeverity::Warning)
}

/// Checks the paths that the flow at `path` selects, if it is enabled.
pub(crate) fn check_selectors(flow: &Flow, path: &str, notices: &mut Vec<Notice>) {
    for (index, selector) in flow.selectors.iter().enumerate() {
        if let Selector::Http {
            path: pattern,
            path_operator,
            ..
        } = selector
            && flow.enabled
        {
            let path = format!("{path}.selectors[{index}].path");
            let found = notation(pattern, &path)
                .or_else(|| inner_wildcard(pattern, &path))
                .or_else(|| query(pattern, &path))
                .or_else(|| final_wildcard(pattern, *path_operator, &path));
            notices.extend(found);
        }
    }
}

fn notation(pattern: &str, path: &str) -> Option<Notice> {
    let PathMistake { cause, expected } = PathMistake::of(pattern)?;
    Some(mistake(
        path.to_owned(),
        cause,
        format!("Write {expected}."),
    ))
}

/// Finds a `*` between plain text and a further segment or an extension.
fn inner_wildcard(pattern: &str, path: &str) -> Option<Notice> {
    let rooted = format!("/{}", pattern.trim_start_matches('/'));
    let mut stars = rooted.match_indices('*');
    let spelling = stars.find_map(|(position, _)| {
        let (start, rest) = rooted.split_at(position);
        wildcard_spelling(start, rest)
    })?;
    let message =
        "the path is a regular expression, in which `*` only repeats the character before it";
    Some(mistake(
        path.to_owned(),
        message,
        format!("Write `{spelling}`."),
    ))
}

/// Returns the regular expression for a path whose `rest` begins with wildcards, unless those can be meant as a repetition.
fn wildcard_spelling(start: &str, rest: &str) -> Option<String> {
    let before = start.strip_suffix(|letter: char| letter.is_alphanumeric() || letter == '/')?;
    // After `/.*`, the same text can match.
    if before.ends_with('\\') || before.ends_with(".*") || before.ends_with(".+") {
        return None;
    }
    let length = rest
        .find(|letter: char| letter != '*' && letter != '/')
        .unwrap_or(rest.len());
    let wildcards = rest[..length].trim_end_matches('/');
    let rest = &rest[wildcards.len()..];
    if let Some(ending) = rest.trim_start_matches('\\').strip_prefix('.') {
        let is_extension =
            ending.starts_with(|letter: char| letter.is_alphanumeric() || letter == '(');
        return is_extension.then(|| format!(r"{start}.*\.{ending}"));
    }
    let below = rest.strip_prefix('/').filter(|below| !below.is_empty())?;
    Some(match (wildcards, start.ends_with('/')) {
        ("*", true) => format!("{start}:name/{below}"),
        ("*", false) => format!("{start}[^/]*/{below}"),
        _ => format!("{start}(.*/)?{below}"),
    })
}

fn query(pattern: &str, path: &str) -> Option<Notice> {
    let (start, query) = pattern.split_once('?')?;
    let (name, _) = query.split_once('=')?;
    let is_name = !name.is_empty() && !name.contains('/') && !has_regex_syntax(name);
    let start = start.trim_end_matches('\\');
    (is_name && !has_regex_syntax(start)).then(|| {
        let message = "a selector's path is compared without the query";
        let remedy = format!(
            "Write `{start}`, and test `#request.params['{name}']` in the `condition` of a selector."
        );
        mistake(path.to_owned(), message, remedy)
    })
}

/// With another operator, the paths below match without the `*`.
fn final_wildcard(pattern: &str, operator: PathOperator, path: &str) -> Option<Notice> {
    let start = pattern.strip_suffix('*')?.trim_end_matches('*');
    let is_plain = |letter: char| letter.is_alphanumeric() || letter == '/';
    let is_wildcard = start.ends_with(is_plain) && !start.contains('\\');
    (operator == PathOperator::Equals && is_wildcard).then(|| {
        let message =
            "the path is a regular expression, in which `*` only repeats the character before it";
        let remedy = format!("Write `{start}` without `pathOperator`, or `{start}.*`.");
        mistake(path.to_owned(), message, remedy)
    })
}

fn repeated_listener_paths<'a>(api: &'a Api, prefix: &'a str) -> impl Iterator<Item = Notice> {
    api.plans
        .iter()
        .enumerate()
        .filter_map(move |(index, plan)| {
            let mut paths = plan.paths.as_ref().filter(|_| !prefix.is_empty())?.iter();
            let rest = paths.find_map(|path| {
                path.strip_prefix(prefix)
                    .filter(|rest| rest.starts_with('/'))
            })?;
            let message =
                format!("these paths follow the API's, so this one matches {prefix}{prefix}{rest}");
            Some(warning(
                format!("plans[{index}].paths"),
                message,
                format!("Write `{rest}`."),
            ))
        })
}

fn check_cors(cors: &Cors, path: &str, notices: &mut Vec<Notice>) {
    for (index, origin) in cors.allow_origin.iter().enumerate() {
        if (origin.contains("://*") || origin.ends_with(":*"))
            && let Ok(pattern) = origin_pattern(origin, false)
        {
            let message = "the origin is a regular expression, in which `*` is no wildcard";
            let remedy = format!("Write `{pattern}`, or use the API's `cors` in tidegate/v2.");
            notices.push(mistake(
                format!("{path}.allowOrigin[{index}]"),
                message,
                remedy,
            ));
        }
    }
    if cors.allow_methods.is_empty() {
        let message = "without `allowMethods`, every preflight request fails";
        let remedy = "List the methods, or use the API's `cors` in tidegate/v2.";
        notices.push(warning(path.to_owned(), message, remedy));
    }
}

fn unused_key(api: &Api, key: &str) -> Option<Notice> {
    let is_status = key
        .parse::<u16>()
        .is_ok_and(|status| (400..600).contains(&status));
    let has_form = key.starts_with(|letter: char| letter.is_ascii_uppercase())
        && !key.contains(|letter: char| letter.is_ascii_lowercase() || letter == ' ');
    let policy = KEYS_OF_STEPS
        .iter()
        .find(|(own, _)| *own == key)
        .map(|(_, policy)| *policy);
    if is_status || (has_form && policy.is_none()) {
        return None;
    }
    // A step or a script can give any key, and a group can hold either.
    let can_occur = api.enabled_steps().any(|(_, step)| {
        policy == Some(&step.policy)
            || step.shared_policy_group().is_some()
            || step.configuration.to_string().contains(key)
    });
    let remedy = match policy {
        Some(_) => {
            "Name the template `401`: a request without a valid credential has the key GATEWAY_PLAN_UNRESOLVABLE."
        }
        None => "Name the template by an error key, by one status such as `404`, or `DEFAULT`.",
    };
    let path = field_path("responseTemplates", key);
    (!can_occur).then(|| warning(path, "no error of this API has that key", remedy))
}
