//! Ant-style path patterns: `?` matches one character, `*` and `{name}` any characters within a segment, `{name:regex}`
//! what the regular expression does, and `**` any number of segments. Source: Spring's `AntPathMatcher`.

use tidegate_pattern::{MatchLimitError, Pattern, PatternError, SOURCE_BYTES_MAX};

/// A compiled Ant pattern.
#[derive(Debug)]
pub(crate) struct AntPattern {
    /// A final slash is an empty literal.
    segments: Box<[Segment]>,
}

#[derive(Debug)]
enum Segment {
    /// `**`
    Many,
    /// `*`
    One,
    Literal(Box<str>),
    LiteralInAnyCase(Box<str>),
    /// Text with `?` or `*`.
    Wildcards(Pattern),
    /// Text with a variable, which never matches an empty segment.
    Variable(Pattern),
    Invalid(PatternError),
}

impl AntPattern {
    /// Compiles a pattern of absolute paths; repeated slashes count as one on both sides.
    ///
    /// An invalid regular expression is left to [`Self::error`], so that a deployed API with one keeps running.
    pub(crate) fn path(pattern: &str) -> Result<Self, String> {
        Self::compile(pattern, false)
    }

    /// Like [`Self::path`], and ignores letter case. It matches less than that for a negation such as `{id:(?!me).*}`.
    pub(crate) fn path_in_any_case(pattern: &str) -> Result<Self, String> {
        Self::compile(pattern, true)
    }

    fn compile(pattern: &str, ignores_case: bool) -> Result<Self, String> {
        if pattern.len() > SOURCE_BYTES_MAX {
            return Err(format!("at most {SOURCE_BYTES_MAX} bytes"));
        }
        let tokens = tokens(pattern);
        let segments = tokens
            .split(|token| *token == "/")
            .filter(|tokens| !tokens.is_empty());
        let mut segments: Vec<_> = segments
            .map(|tokens| Segment::compile(tokens, ignores_case))
            .collect();
        if (pattern.is_empty() || pattern.ends_with('/'))
            && !matches!(segments.last(), Some(Segment::Many))
        {
            segments.push(Segment::Literal("".into()));
        }
        Ok(Self {
            segments: segments.into(),
        })
    }

    /// Returns the number of literal segments at the start, if the pattern has a variable.
    pub(crate) fn literals_before_variable(&self) -> Option<usize> {
        let has_variable = self
            .segments
            .iter()
            .any(|segment| matches!(segment, Segment::Variable(_)));
        let literals = self
            .segments
            .iter()
            .take_while(|segment| matches!(segment, Segment::Literal(_)));
        has_variable.then(|| literals.count())
    }

    /// Returns the error of the first invalid regular expression.
    pub(crate) fn error(&self) -> Option<&PatternError> {
        self.segments.iter().find_map(|segment| match segment {
            Segment::Invalid(error) => Some(error),
            _ => None,
        })
    }

    /// Whether a regular expression needs backtracking.
    pub(crate) fn may_be_slow(&self) -> bool {
        self.segments
            .iter()
            .any(|segment| matches!(segment, Segment::Variable(regex) if !regex.is_linear()))
    }

    /// Whether the pattern matches a path. `if_unknown` is the result of a regular expression that is invalid or exceeds
    /// its limits.
    pub(crate) fn matches(&self, path: &str, if_unknown: bool) -> bool {
        match_segments(&self.segments, path, if_unknown).unwrap_or(if_unknown)
    }
}

fn match_segments(
    pattern: &[Segment],
    path: &str,
    if_invalid: bool,
) -> Result<bool, MatchLimitError> {
    // For each length, whether that much of the pattern matches the path so far.
    let mut reached = vec![false; pattern.len() + 1];
    reached[0] = true;
    let mut path = path.split('/').skip(1);
    while reached.contains(&true) {
        for (index, segment) in pattern.iter().enumerate() {
            reached[index + 1] |= reached[index] && matches!(segment, Segment::Many);
        }
        let Some(actual) = path.next() else {
            return Ok(reached[pattern.len()]);
        };
        reached[pattern.len()] = false;
        for (index, segment) in pattern.iter().enumerate().rev() {
            reached[index + 1] |= reached[index] && segment.matches(actual, if_invalid)?;
            reached[index] &= actual.is_empty() || matches!(segment, Segment::Many);
        }
    }
    Ok(false)
}

impl Segment {
    fn compile(tokens: &[&str], ignores_case: bool) -> Self {
        let text = tokens.concat();
        match text.as_str() {
            "**" => return Self::Many,
            "*" => return Self::One,
            _ if text.contains(['?', '*', '{']) => {}
            _ if ignores_case => return Self::LiteralInAnyCase(text.into()),
            _ => return Self::Literal(text.into()),
        }
        let mut source = String::from(if ignores_case { "(?si)" } else { "(?s)" });
        for token in tokens {
            match (*token, variable(token)) {
                (_, Some(variable)) => {
                    let regex = variable.split_once(':').map_or(".*", |(_, regex)| regex);
                    source.extend(["(", regex, ")"]);
                }
                ("?", None) => source.push('.'),
                ("*", None) => source.push_str(".*"),
                (literal, None) => source.push_str(&regex::escape(literal)),
            }
        }
        match Pattern::compile_whole(&source) {
            Ok(regex) if variables(&text).next().is_some() => Self::Variable(regex),
            Ok(regex) => Self::Wildcards(regex),
            Err(error) => Self::Invalid(error),
        }
    }

    fn matches(&self, actual: &str, if_invalid: bool) -> Result<bool, MatchLimitError> {
        match self {
            Self::Many | Self::One => Ok(true),
            Self::Literal(text) => Ok(**text == *actual),
            Self::LiteralInAnyCase(text) => Ok(text.eq_ignore_ascii_case(actual)),
            Self::Variable(_) | Self::Invalid(_) if actual.is_empty() => Ok(false),
            Self::Wildcards(regex) | Self::Variable(regex) => regex.is_match(actual),
            Self::Invalid(_) => Ok(if_invalid),
        }
    }
}

/// Returns what is inside the braces of each variable.
pub(crate) fn variables(pattern: &str) -> impl Iterator<Item = &str> {
    tokens(pattern).into_iter().filter_map(variable)
}

fn variable(token: &str) -> Option<&str> {
    token.strip_circumfix('{', '}')
}

/// Whether the text after a brace begins an expression.
pub(crate) fn is_expression(inside: &str) -> bool {
    ["#", "(", "T("]
        .iter()
        .any(|start| inside.trim_start().starts_with(start))
}

/// Splits a pattern into variables and single characters.
fn tokens(mut pattern: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    while let Some(first) = pattern.chars().next() {
        let (token, rest) = pattern.split_at(variable_length(pattern).unwrap_or(first.len_utf8()));
        tokens.push(token);
        pattern = rest;
    }
    tokens
}

/// Returns the length of the `{…}` at the start of `text`. Expressions, and empty or unbalanced braces, are plain text.
fn variable_length(text: &str) -> Option<usize> {
    let mut bytes = text
        .strip_prefix('{')
        .filter(|inside| !is_expression(inside))?
        .bytes()
        .enumerate();
    let mut depth = 0_usize;
    loop {
        match bytes.next()? {
            (_, b'\\') => {
                bytes.next();
            }
            (_, b'{') => depth += 1,
            (inner, b'}') if depth == 0 => return (inner > 0).then_some(inner + "{}".len()),
            (_, b'}') => depth -= 1,
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_match_by_segments() {
        for (pattern, path, expected) in [
            ("/a/b", "/a/b", true),
            ("/a/b", "/a/b/", false),
            ("/a/b/", "/a/b/", true),
            ("/a/*", "/a/b", true),
            ("/a/*", "/a/b/c", false),
            ("/a/**", "/a", true),
            ("/a/**", "/a/", true),
            ("/a/**", "/a/b/c", true),
            ("/a/**", "/ab", false),
            ("/**/c", "/c", true),
            ("/**/c", "/a/b/c", true),
            ("/a/**/c", "/a/c", true),
            ("/a?/x", "/ab/x", true),
            ("/a?/x", "/a/x", false),
            ("/a.json", "/abjson", false),
            ("/a//b", "/a/b", true),
            ("/a/b", "//a///b", true),
            ("/", "/", true),
            ("/", "/a", false),
            ("/**", "", true),
            ("/a/*", "/a/", true),
            ("/a/*", "/a/b/", false),
            ("/a/*/b", "/a//b", true),
            ("/a/*/**", "/a/", true),
            ("/a/*/", "/a/", false),
            ("/{#a}/**", "/a", false),
            ("/**/a/b/**/c", "/a/a/b/c/c", true),
            ("/**/a/b/**/c", "/a/a/b/c/d", false),
            ("/users/{id}/secrets", "/users/7/secrets", true),
            ("/users/{id}/secrets", "/users/7/8/secrets", false),
            ("/users/{id}", "/users/", false),
            ("/{name}-a&b~#.{type:json|xml}", "/x-a&b~#.xml", true),
            ("/{name}.{type:json|xml}", "/xml", false),
            (r"/{id:^\d{2}$}/a", "/12/a", true),
            (r"/{id:\d{2}}", "/123", false),
            ("/{rest:.*}", "/a/b", false),
            ("/{id:[^/]+}/a", "/7/a", true),
            ("/{id:(?!me).*}", "/me", false),
            ("/{}/{a", "/{}/{a", true),
        ] {
            let compiled = AntPattern::path(pattern).unwrap();
            assert_eq!(compiled.matches(path, false), expected, "{pattern} {path}");
        }
    }
}
