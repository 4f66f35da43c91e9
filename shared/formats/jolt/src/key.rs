//! Keys on the left side of a specification: names, alternatives, stars and references.

use std::borrow::Cow;

use regex::Regex;

use crate::path::{Reference, Template, Transpose, parse_reference, parse_template, unescaped};
use crate::walk::{KeyMatch, WalkContext};

/// A key that is matched with the keys of the document.
#[derive(Debug)]
pub(crate) enum Key {
    /// A literal name or array index.
    Literal(String),
    /// A text with `&`.
    Computed(Template),
    /// A text with `*`.
    Wildcard(Wildcard),
    /// `$`: the key of a level, used as a value.
    Dollar(Reference),
    /// `@`: the current value.
    At,
    /// `@(1,a.b)`: a value looked up in the document.
    Transpose(Transpose),
    /// `#text`: a constant.
    Constant(String),
}

/// A wildcard pattern. Each star matches at least one character; a lone star matches anything.
#[derive(Debug)]
pub(crate) struct Wildcard {
    length: usize,
    form: Form,
}

#[derive(Debug)]
enum Form {
    Any,
    One { prefix: String, suffix: String },
    Many(Regex),
}

impl Key {
    /// Parses one alternative of a key.
    pub(crate) fn parse(text: &str) -> Result<Self, String> {
        let mut chars = text.chars();
        match chars.next() {
            Some('@') if chars.as_str().is_empty() => return Ok(Self::At),
            Some('@') => return Transpose::parse(text).map(Self::Transpose),
            Some('$') => return parse_reference(chars.as_str()).map(Self::Dollar),
            Some('#') => return Ok(Self::Constant(unescaped(chars.as_str()))),
            _ => {}
        }
        let has = |needle| find_special(text, needle).is_some();
        match (has('*'), has('&')) {
            (true, true) => Err("a key has '*' or '&', not both".to_owned()),
            (true, false) => Wildcard::parse(text).map(Self::Wildcard),
            (false, true) => parse_template(text).map(Self::Computed),
            (false, false) => Ok(Self::Literal(unescaped(text))),
        }
    }

    /// Matches a key of the document.
    pub(crate) fn match_key<'a>(
        &self,
        key: &Cow<'a, str>,
        context: &dyn WalkContext,
    ) -> Option<KeyMatch<'a>> {
        match self {
            Self::Literal(name) => (*name == **key).then(|| KeyMatch::new(key.clone())),
            Self::Computed(template) => {
                let name = template.text(context)?;
                (name == **key).then(|| KeyMatch::new(key.clone()))
            }
            Self::Wildcard(stars) => {
                let parts = stars.captures(key)?;
                Some(KeyMatch::with_captures(key.clone(), parts))
            }
            Self::Dollar(reference) => {
                let text = reference.text(context)?.to_owned();
                Some(KeyMatch::new(Cow::Owned(text)))
            }
            Self::Constant(text) => Some(KeyMatch::new(Cow::Owned(text.clone()))),
            Self::At | Self::Transpose(_) => {
                let whole = context.level(0)?.matched.part(0)?.to_owned();
                Some(KeyMatch::new(Cow::Owned(whole)))
            }
        }
    }

    /// Returns the matching order of non-literal keys, most specific first.
    pub(crate) fn rank(&self) -> (u8, std::cmp::Reverse<usize>) {
        let (rank, length) = match self {
            Self::Computed(_) => (0, 0),
            Self::Wildcard(stars) => match stars.form {
                Form::Many(_) => (1, stars.length),
                Form::One { .. } => (2, stars.length),
                Form::Any => (3, 0),
            },
            _ => (4, 0),
        };
        (rank, std::cmp::Reverse(length))
    }
}

impl Wildcard {
    fn parse(text: &str) -> Result<Self, String> {
        let mut literals = Vec::new();
        let mut rest = text;
        while let Some(at) = find_special(rest, '*') {
            literals.push(unescaped(&rest[..at]));
            rest = &rest[at + 1..];
        }
        literals.push(unescaped(rest));
        let form = match literals.as_slice() {
            [before, after] if before.is_empty() && after.is_empty() => Form::Any,
            [before, after] => Form::One {
                prefix: before.clone(),
                suffix: after.clone(),
            },
            many => {
                let escaped: Vec<String> = many.iter().map(|part| regex::escape(part)).collect();
                let source = format!(r"(?s)\A{}\z", escaped.join("(.+?)"));
                let regex = Regex::new(&source).map_err(|_error| "a shorter key".to_owned())?;
                Form::Many(regex)
            }
        };
        let length = text.len();
        Ok(Self { length, form })
    }

    fn captures(&self, key: &str) -> Option<Vec<String>> {
        match &self.form {
            Form::Any => Some(vec![key.to_owned()]),
            Form::One { prefix, suffix } => {
                let middle = key.strip_circumfix(&**prefix, &**suffix)?;
                (!middle.is_empty()).then(|| vec![middle.to_owned()])
            }
            Form::Many(regex) => {
                let captures = regex.captures(key)?;
                let stars = captures.iter().skip(1).flatten();
                Some(stars.map(|star| star.as_str().to_owned()).collect())
            }
        }
    }
}

/// Splits the alternatives of a key at `|`.
pub(crate) fn alternatives(text: &str) -> Vec<&str> {
    // Paths of `@` have their own syntax.
    if text.starts_with('@') {
        return vec![text];
    }
    split_special(text, '|')
}

/// Splits at each unescaped `separator`, which is ASCII.
pub(crate) fn split_special(text: &str, separator: char) -> Vec<&str> {
    let mut parts = Vec::new();
    let mut rest = text;
    while let Some(at) = find_special(rest, separator) {
        parts.push(&rest[..at]);
        rest = &rest[at + 1..];
    }
    parts.push(rest);
    parts
}

/// Finds an unescaped character.
fn find_special(text: &str, needle: char) -> Option<usize> {
    let mut is_escaped = false;
    for (at, char) in text.char_indices() {
        if is_escaped {
            is_escaped = false;
        } else if char == '\\' {
            is_escaped = true;
        } else if char == needle {
            return Some(at);
        }
    }
    None
}
