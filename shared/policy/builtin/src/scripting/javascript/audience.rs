//! Finds the calls that search a token's `aud`, which is text or a list.
//!
//! A JavaScript string cannot be marked, so this reads the source. It follows the claim into variables, but not into functions.

use std::collections::HashSet;

use super::tokens::Tokens;

/// Returns the offset of the method's name in each such call of a script or an expression.
pub(crate) fn audience_searches(source: &str) -> Vec<usize> {
    let mut found = Vec::new();
    if !source.contains("jwt") {
        return found;
    }
    let mut names = HashSet::from(["aud", "'aud'", "\"aud\""]);
    let (mut tokens, mut rest) = (Tokens::default(), source);
    // Whether the last operand is the claim, and the variable that is being assigned, with its depth in brackets.
    let (mut is_audience, mut assigned) = (false, None);
    while !rest.is_empty() {
        let (offset, callee) = (source.len() - rest.len(), tokens.open.last().copied());
        let token;
        (token, rest) = tokens.split(rest);
        if token != tokens.last {
            continue;
        }
        let depth = tokens.open.len();
        if is_audience && tokens.before_last == "." {
            found.extend(is_search(token, rest).then_some(offset));
        } else if is_audience && (matches!(token, ";" | ",") || is_word(token)) {
            names.extend(assigned.and_then(|(name, at)| (at == depth).then_some(name)));
        }
        match token {
            "=" if is_word(tokens.before_last) => assigned = Some((tokens.before_last, depth)),
            "=" | ">" | "+" | ";" | "," => assigned = None,
            _ => {}
        }
        is_audience = match token {
            "." | "]" | "?" | ":" | "|" | "''" | "\"\"" => is_audience,
            "[" => is_audience && rest.starts_with(']'),
            ")" => {
                is_audience
                    && callee.is_some_and(|name| matches!(name, "get" | "return") || !is_word(name))
            }
            _ => names.contains(token),
        };
    }
    found
}

fn is_word(token: &str) -> bool {
    token.starts_with(|first: char| first.is_alphabetic() || matches!(first, '_' | '$'))
}

fn is_search(method: &str, rest: &str) -> bool {
    match method {
        "contains" | "includes" => true,
        // The position of a separator, such as `'/'`, is one in the text.
        "indexOf" | "lastIndexOf" => rest
            .chars()
            .take_while(|next| *next != ')')
            .any(char::is_alphanumeric),
        _ => false,
    }
}

/// Returns a script whose searches compare whole audiences, through the prelude's `asList$`; `None` if it has no search.
pub(super) fn with_whole_audiences(source: &str) -> Option<String> {
    let (mut script, mut start) = (String::new(), 0);
    for offset in audience_searches(source) {
        script.extend([&source[start..offset], "asList$."]);
        start = offset;
    }
    (start > 0).then(|| script + &source[start..])
}
