//! Joins the operands of a URL, so that a value from a request cannot change the URL's structure.

use crate::{
    error::EvalErrorKind,
    program::{Operand, Origin, Production},
};

/// Joins operands, which may be empty.
pub(super) fn join(mut operands: Vec<Operand>) -> Result<String, EvalErrorKind> {
    if leaves_segment_empty(&operands) {
        return Err(rejected("a missing or empty value as a whole segment"));
    }
    operands.retain(|operand| !operand.text.is_empty());
    let mut url = String::new();
    for (index, operand) in operands.iter().enumerate() {
        let (text, origin) = (operand.text.as_str(), operand.origin);
        if origin == Origin::Definition || (index == 0 && origin != Origin::Group) {
            url.push_str(text);
            continue;
        }
        let mut following = operands[index + 1..].iter();
        let next =
            following.find(|next| matches!(next.origin, Origin::Definition | Origin::Target));
        let value = Inserted {
            text,
            origin,
            follows_definition: index > 0 && operands[index - 1].origin == Origin::Definition,
            next: next.and_then(|next| next.text.chars().next()),
        };
        if url.contains('?') {
            value.push_to_query(&mut url);
        } else if ends_in_host(&url) {
            value.push_to_host(&mut url)?;
        } else {
            let begins_path = url.ends_with(':') && !url.contains('/');
            value.push_to_path(&mut url, begins_path)?;
        }
    }
    Ok(url)
}

/// Returns whether a whole segment is empty because a computed value is. Endpoints merge slashes, so the next segment would take its
/// place. A part of the client's path may be empty.
fn leaves_segment_empty(operands: &[Operand]) -> bool {
    let mut follows_slash = false;
    let mut lacks_value = false;
    for operand in operands {
        let text = operand.text.as_str();
        if text.is_empty() {
            lacks_value |= follows_slash
                && operand.production != Production::Literal
                && !matches!(operand.origin, Origin::Group | Origin::Target);
            continue;
        }
        if lacks_value && text.starts_with(['/', '?', '#']) {
            return true;
        }
        // In any other text, these characters may be encoded, so that the path goes on.
        if operand.origin == Origin::Definition && text.contains(['?', '#']) {
            return false;
        }
        follows_slash = text.ends_with('/');
        lacks_value = false;
    }
    lacks_value
}

fn ends_in_host(url: &str) -> bool {
    url.split_once("//")
        .is_some_and(|(scheme, rest)| !scheme.contains('/') && !rest.contains('/'))
}

/// A value from a request, with its place in the template.
#[derive(Clone, Copy)]
struct Inserted<'t> {
    text: &'t str,
    origin: Origin,
    follows_definition: bool,
    /// The next character that the client cannot choose.
    next: Option<char>,
}

impl Inserted<'_> {
    fn push_to_host(self, url: &mut String) -> Result<(), EvalErrorKind> {
        let (host, path) = self
            .text
            .split_at(self.text.find(['/', '?']).unwrap_or(self.text.len()));
        let follows_name = url.ends_with(|c: char| c.is_alphanumeric() || c == ']');
        let ends_host = matches!(self.next, None | Some('/' | '?'));
        let ends_name = ends_host || self.next == Some(':');
        let is_ipv6 = url.ends_with('[') || (ends_name && host.starts_with('['));
        let is_allowed = |c: char| match c {
            '@' | '#' | '\\' => false,
            // `https://a.example{…}` must not become `https://a.example.other.example`.
            '.' => !(follows_name && ends_name),
            ':' => !follows_name && (ends_host || is_ipv6),
            _ => true,
        };
        let is_only_path = host.is_empty()
            && follows_name
            && (self.follows_definition || self.origin == Origin::Target);
        if !host.chars().all(is_allowed) || !(path.is_empty() || ends_host || is_only_path) {
            return Err(rejected("a value that leaves its place in the host name"));
        }
        url.push_str(host);
        Self { text: path, ..self }.push_to_path(url, true)
    }

    fn push_to_path(self, url: &mut String, begins_path: bool) -> Result<(), EvalErrorKind> {
        let is_whole = begins_path || (!url.ends_with('/') && self.text.starts_with(['/', '?']));
        let encoded = match self.origin {
            Origin::Claim if !begins_path => "#\\?/;%",
            Origin::Target => "#",
            Origin::Other | Origin::Claim if is_whole && self.next != Some('/') => "#\\",
            _ => "#\\?",
        };
        let path = match self.text.split_once('?') {
            Some((path, _query)) if !encoded.contains('?') => path,
            _ => self.text,
        };
        if path.split('/').any(is_dot_segment) {
            return Err(rejected("a value with a dot segment"));
        }
        // Two slashes would begin a host name.
        let text = match url.as_str() {
            "/" if !encoded.contains('/') => self.text.trim_start_matches('/'),
            _ => self.text,
        };
        push_encoded(url, text, encoded);
        Ok(())
    }

    fn push_to_query(self, url: &mut String) {
        let is_whole = url.ends_with(['?', '&']) && matches!(self.next, None | Some('&'));
        let is_value = url
            .rsplit('&')
            .next()
            .is_some_and(|last| last.contains('='));
        let encoded = match self.origin {
            _ if is_whole && !is_value => "#",
            Origin::Claim => "#&;=%+",
            _ if is_value => "#&;",
            _ => "#&;=",
        };
        push_encoded(url, self.text, encoded);
    }
}

/// Endpoints decode a segment, and some drop its parameters.
fn is_dot_segment(segment: &str) -> bool {
    let name = segment.split(';').next().unwrap_or_default();
    [".", "%2e", "..", ".%2e", "%2e.", "%2e%2e"]
        .iter()
        .any(|dots| name.eq_ignore_ascii_case(dots))
}

pub(super) fn push_encoded(url: &mut String, text: &str, encoded: &str) {
    for character in text.chars() {
        if encoded.contains(character) {
            url.push_str(&format!("%{:02X}", u32::from(character)));
        } else {
            url.push(character);
        }
    }
}

fn rejected(found: &str) -> EvalErrorKind {
    EvalErrorKind::WrongType {
        operation: "a URL".to_owned(),
        found: found.to_owned(),
    }
}
