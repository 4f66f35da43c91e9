//! Finds the patterns in the conditions of guards that look like a search or a glob, although `matches` compares the whole
//! value with a regular expression.

use tidegate_expression::AffirmedTest;
use tidegate_model::{Notice, NoticeCode, NoticeSeverity};

use super::{comparisons::conditions, steps::PlacedStep};
use crate::validate::flows::is_guard;

/// Checks the conditions of a step and of its flow. A negated test makes the guard run more often, so it may stay.
pub(super) fn check(placed: &PlacedStep<'_>) -> Vec<Notice> {
    let mut notices = Vec::new();
    for (source, path) in conditions(placed) {
        if let Some((message, remedy)) = AffirmedTest::of_condition(source).iter().find_map(mistake)
            && is_guard(placed.step)
        {
            notices.push(
                Notice::new(NoticeCode::NeverMatches, path, message)
                    .with_remedy(remedy)
                    .with_severity(NoticeSeverity::ErrorInV2),
            );
        }
    }
    notices
}

/// Returns what is wrong with a test, and its remedy.
fn mistake(test: &AffirmedTest) -> Option<(&'static str, String)> {
    if let Some(remedy) = glob_spellings(test.pattern()?) {
        let message = "`matches` takes a regular expression, in which `*` only repeats the character before it";
        return Some((message, remedy));
    }
    let message = "`matches` compares the whole value, so the step is skipped for a value that only contains the text";
    Some((message, spellings(test)?))
}

/// Names the spellings of both meanings, if the pattern has only words and stars, and no star follows a dot or an escape.
fn glob_spellings(pattern: &str) -> Option<String> {
    let pattern = pattern.replace("**", "*");
    let is_glob = pattern.contains('*')
        && !pattern.contains(".*")
        && pattern
            .split('*')
            .all(|piece| piece.is_empty() || is_word(piece));
    is_glob.then(|| {
        let pattern = pattern.replace('\'', "''");
        format!(
            "Write `matches '{}'` for any text in its place, or `matches '{}'` for a repetition.",
            pattern.replace('*', ".*"),
            pattern.replace('*', "{0,}")
        )
    })
}

/// Names the spellings of both meanings, if the pattern has only words and is not anchored at both ends.
fn spellings(test: &AffirmedTest) -> Option<String> {
    let pattern = test.pattern()?;
    let element = match test.matched_request_property() {
        // These have few values, so a pattern always means a whole one.
        Some("method" | "scheme" | "version") => return None,
        Some("headers" | "params" | "pathParams") => "[0]",
        _ => "",
    };
    let flags = if pattern.starts_with("(?i)") {
        "(?i)"
    } else {
        ""
    };
    let pattern = &pattern[flags.len()..];
    let (before, after, method) = match (pattern.starts_with('^'), pattern.ends_with('$')) {
        (true, true) => return None,
        (true, false) => ("", ".*", "startsWith"),
        (false, true) => (".*", "", "endsWith"),
        (false, false) => (".*", ".*", "contains"),
    };
    let body = pattern.trim_start_matches('^').trim_end_matches('$');
    let group = body.strip_circumfix("(?:", ")");
    let words = group.or(body.strip_circumfix("(", ")")).unwrap_or(body);
    if !words.split('|').all(is_word) {
        return None;
    }
    let (whole, part) = if flags.is_empty() && !words.contains(['|', '\\', '\'']) {
        (
            format!("{element} == '{words}'"),
            format!("{element}.{method}('{words}')"),
        )
    } else {
        let words = words.replace('\'', "''");
        (
            format!("{element} matches '{flags}^({words})$'"),
            format!("{element} matches '{flags}{before}({words}){after}'"),
        )
    };
    Some(format!(
        "Write `{}` for the whole value, or `{}` for a part of it.",
        whole.trim_start(),
        part.trim_start()
    ))
}

/// Returns whether a pattern is a constant text. A dot counts as itself, as in `example.com`.
fn is_word(pattern: &str) -> bool {
    let mut characters = pattern.chars();
    while let Some(character) = characters.next() {
        let is_literal = if character == '\\' {
            characters
                .next()
                .is_some_and(|escaped| escaped.is_ascii_punctuation())
        } else {
            !"^$*+?()[]{}".contains(character)
        };
        if !is_literal {
            return false;
        }
    }
    pattern.contains(|character: char| character != '.')
}
