//! Detects an expression without braces and quotes. YAML reads `value: #request.id` as a null and a comment.

use std::collections::HashSet;

/// Returns the lines, from 1, in which such a comment follows a colon.
pub(super) fn lines(text: &str) -> HashSet<usize> {
    let is_expression = |comment: &str| {
        let rest = comment.trim_start_matches(|letter: char| letter.is_ascii_alphabetic());
        rest.len() < comment.len() && rest.len() > 1 && rest.starts_with(['.', '['])
    };
    let has_one = |line: &str| {
        line.split_once(": #")
            .is_some_and(|(_, comment)| is_expression(comment))
    };
    (1..)
        .zip(text.lines())
        .filter_map(|(number, line)| has_one(line).then_some(number))
        .collect()
}
