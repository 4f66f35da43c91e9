//! Ant-style path patterns: `?` matches one character, `*` and `{name}` any characters within a segment, `{name:regex}`
//! what the regular expression does, and `**` any number of segments. Source: Spring's `AntPathMatcher`.

use tidegate_pattern::{MatchLimitError, Pattern, PatternError, SOURCE_BYTES_MAX};

/// A compiled Ant pattern.
#[derive(Debug)]
pub(crate) struct AntPattern {
    segments: Box<[Segment]>,
    ends_in_slash: bool,
}

#[derive(Debug)]
enum Segment {
    /// `**`
    Many,
    /// `*`
    One,
    Literal(Box<str>),
    Regex(Pattern),
    Invalid(PatternError),
}

impl AntPattern {
    /// Compiles a pattern of absolute paths; repeated slashes count as one on both sides.
    ///
    /// An invalid regular expression is left to [`Self::error`], so that a deployed API with one keeps running.
    pub(crate) fn path(pattern: &str) -> Result<Self, String> {
        if pattern.len() > SOURCE_BYTES_MAX {
            return Err(format!("at most {SOURCE_BYTES_MAX} bytes"));
        }
        let tokens = tokens(pattern);
        let segments = tokens
            .split(|token| *token == "/")
            .filter(|tokens| !tokens.is_empty());
        Ok(Self {
            segments: segments.map(Segment::compile).collect(),
            ends_in_slash: pattern.is_empty() || pattern.ends_with('/'),
        })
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
            .any(|segment| matches!(segment, Segment::Regex(regex) if !regex.is_linear()))
    }

    /// Whether the pattern matches a path. `if_unknown` is the result of a regular expression that is invalid or exceeds
    /// its limits.
    pub(crate) fn matches(&self, path: &str, if_unknown: bool) -> bool {
        let fits =
            |segments: &[Segment]| match_segments(segments, path, if_unknown).unwrap_or(if_unknown);
        let has_slash = path.ends_with('/');
        match &*self.segments {
            all @ [.., Segment::Many] => fits(all),
            all if has_slash == self.ends_in_slash && fits(all) => true,
            // `/a/*` matches `/a/`. So does `/a/*/`, in a pattern without `**`.
            [parent @ .., Segment::One] if has_slash => {
                let has_many = parent
                    .iter()
                    .any(|segment| matches!(segment, Segment::Many));
                !(self.ends_in_slash && has_many) && fits(parent)
            }
            _ => false,
        }
    }
}

fn match_segments(
    mut pattern: &[Segment],
    path: &str,
    if_invalid: bool,
) -> Result<bool, MatchLimitError> {
    let mut path = path.split('/').filter(|segment| !segment.is_empty());
    // What follows the latest `**`, in the pattern and in the path. An earlier `**` never has to take more.
    let mut retry = None;
    loop {
        match pattern {
            [Segment::Many] => return Ok(true),
            [Segment::Many, rest @ ..] => {
                retry = Some((rest, path.clone()));
                pattern = rest;
                continue;
            }
            _ => {}
        }
        let Some(actual) = path.next() else {
            return Ok(pattern.is_empty());
        };
        if let [first, rest @ ..] = pattern
            && first.matches(actual, if_invalid)?
        {
            pattern = rest;
        } else if let Some((rest, remaining)) = &mut retry {
            remaining.next();
            (pattern, path) = (*rest, remaining.clone());
        } else {
            return Ok(false);
        }
    }
}

impl Segment {
    fn compile(tokens: &[&str]) -> Self {
        let text = tokens.concat();
        match text.as_str() {
            "**" => return Self::Many,
            "*" => return Self::One,
            _ if !text.contains(['?', '*', '{']) => return Self::Literal(text.into()),
            _ => {}
        }
        let mut source = String::from("(?s)");
        for token in tokens {
            let variable = token
                .strip_prefix('{')
                .and_then(|rest| rest.strip_suffix('}'));
            match (*token, variable) {
                (_, Some(variable)) => {
                    let regex = variable.split_once(':').map_or(".*", |(_, regex)| regex);
                    source.extend(["(", regex, ")"]);
                }
                ("?", None) => source.push('.'),
                ("*", None) => source.push_str(".*"),
                (literal, None) => source.push_str(&regex::escape(literal)),
            }
        }
        Pattern::compile_whole(&source).map_or_else(Self::Invalid, Self::Regex)
    }

    fn matches(&self, actual: &str, if_invalid: bool) -> Result<bool, MatchLimitError> {
        match self {
            Self::Many | Self::One => Ok(true),
            Self::Literal(text) => Ok(**text == *actual),
            Self::Regex(regex) => regex.is_match(actual),
            Self::Invalid(_) => Ok(if_invalid),
        }
    }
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

/// Returns the length of the `{…}` at the start of `text`. Empty or unbalanced braces are plain text.
fn variable_length(text: &str) -> Option<usize> {
    let mut bytes = text.strip_prefix('{')?.bytes().enumerate();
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
            ("/a/*/b", "/a//b", false),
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
