//! Query parameters, in order and raw: values are neither decoded when read nor encoded when
//! written.
//!
//! `&` and `;` separate parameters. A name without `=` has no value, which differs from an empty
//! one. An unmodified query is sent as received, and an edit keeps the semicolons between the other parameters. Setting or removing a name also covers its
//! percent-encoded spellings, which an endpoint reads as the same name.

use std::{borrow::Cow, cell::OnceCell, collections::HashSet, iter};

use percent_encoding::percent_decode_str;
use tidegate_expression::Text;

use super::are_lookalike_names;

/// The query of a request.
#[derive(Clone, Debug, Default)]
pub struct Query {
    raw: Option<Text>,
    parameters: OnceCell<Vec<QueryParameter>>,
    is_changed: bool,
}

/// One parameter as it appears in the query.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueryParameter {
    /// Name, raw.
    pub name: Text,
    /// Value, raw; `None` if there was no `=`.
    pub value: Option<Text>,
    is_received: bool,
    place: Option<Place>,
}

/// Where a parameter stands among the semicolons of a part, which is the text between two ampersands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Place {
    part: usize,
    semicolons_before: usize,
    /// Zero unless it is the last of its part.
    semicolons_after: usize,
}

impl QueryParameter {
    /// Returns the name as an endpoint reads it.
    #[must_use]
    pub fn decoded_name(&self) -> Cow<'_, str> {
        decoded(&self.name)
    }

    /// Returns the value as an endpoint reads it.
    pub(super) fn decoded_value(&self) -> Option<Text> {
        Some(Text::from(&*decoded(self.value.as_ref()?)))
    }

    /// Returns the value with letters, digits, `-`, `.` and `_` decoded. No client needs to encode those (RFC 3986 §2.3), and
    /// doing so must not hide a value from a rule.
    pub(super) fn normalized_value(&self) -> Option<Text> {
        let value = self.value.as_ref()?;
        let Some((start, rest)) = value.split_once('%') else {
            return Some(value.clone());
        };
        let mut text = start.to_owned();
        for piece in rest.split('%') {
            let byte = piece
                .get(..2)
                .and_then(|digits| u8::from_str_radix(digits, 16).ok());
            // After an incomplete escape, as in `%%36%31`, decoding would form a new one.
            let is_safe = !text.bytes().rev().take(2).any(|byte| byte == b'%');
            match byte
                .filter(|byte| is_safe && (byte.is_ascii_alphanumeric() || b"-._".contains(byte)))
            {
                Some(byte) => {
                    text.extend([char::from(byte)].into_iter().chain(piece.chars().skip(2)))
                }
                None => text.extend(["%", piece]),
            }
        }
        Some(text.into())
    }

    /// Whether the client has sent it, and no step has replaced it.
    #[must_use]
    pub fn is_received(&self) -> bool {
        self.is_received
    }
}

impl Query {
    /// Stores the text after `?`, which is parsed on first use.
    #[must_use]
    pub fn new(raw: Option<&str>) -> Self {
        Self {
            raw: raw.map(Text::from),
            parameters: OnceCell::new(),
            is_changed: false,
        }
    }

    /// Returns the parameters in order.
    #[must_use]
    pub fn parameters(&self) -> &[QueryParameter] {
        self.parameters.get_or_init(|| self.received())
    }

    /// Iterates over the values of `name`; a parameter without `=` yields `None`.
    pub fn values<'q>(&'q self, name: &'q str) -> impl Iterator<Item = Option<&'q Text>> {
        self.parameters()
            .iter()
            .filter(move |parameter| parameter.name.as_str() == name)
            .map(|parameter| parameter.value.as_ref())
    }

    /// Returns the first value of `name`.
    #[must_use]
    pub fn first(&self, name: &str) -> Option<&str> {
        self.parameters().iter().find_map(|known| {
            known
                .value
                .as_deref()
                .filter(|_| known.name.as_str() == name)
        })
    }

    /// Replaces all values of `name` by one, in the place of the first.
    pub fn set(&mut self, name: &Text, value: Option<Text>) {
        let parameter = QueryParameter {
            name: name.clone(),
            value,
            is_received: false,
            place: None,
        };
        let name = decoded(name);
        let parameters = self.parameters_mut();
        let first = parameters
            .iter()
            .position(|known| known.decoded_name() == name);
        parameters.retain(|known| known.decoded_name() != name);
        parameters.insert(first.unwrap_or(parameters.len()), parameter);
    }

    /// Adds a parameter at the end.
    pub fn append(&mut self, name: Text, value: Option<Text>) {
        self.parameters_mut().push(QueryParameter {
            name,
            value,
            is_received: false,
            place: None,
        });
    }

    /// Adds a parameter of this query or another at the end.
    pub fn push(&mut self, parameter: QueryParameter) {
        self.parameters_mut().push(parameter);
    }

    /// Removes all values of `name`. Returns whether there were any.
    pub fn remove(&mut self, name: &str) -> bool {
        let name = decoded(name);
        self.remove_if(|known| known.decoded_name() == name)
    }

    /// Removes the client's parameters that some endpoint reads as `name`. ASP.NET ignores case, PHP reads `a.b` as `a_b`, and
    /// PHP, Rack and Express read `a[]` as `a`.
    pub fn remove_received(&mut self, name: &str) {
        let name = decoded(name);
        let is_alike = |other: &str| {
            other == name
                || name.is_ascii() && are_lookalike_names(name.as_bytes(), other.as_bytes())
        };
        self.remove_if(|known| {
            let other = known.decoded_name();
            let other = other.trim_start();
            let mut stems = other
                .match_indices(['[', '\0'])
                .map(|(end, _)| &other[..end]);
            known.is_received && (is_alike(other) || stems.any(is_alike))
        });
    }

    fn remove_if(&mut self, is_removed: impl Fn(&QueryParameter) -> bool) -> bool {
        let is_found = self.parameters().iter().any(&is_removed);
        if is_found {
            self.parameters_mut().retain(|known| !is_removed(known));
        }
        is_found
    }

    /// Reads the received query again with `&` as the only separator. What steps have removed stays removed, and what they
    /// have written comes last.
    pub fn reread_without_semicolons(&mut self) {
        let raw = self.raw.as_deref().unwrap_or_default();
        let mut parameters = parse_parts(raw);
        if self.is_changed {
            let (received, written): (Vec<_>, Vec<_>) = self
                .parameters()
                .iter()
                .partition(|known| known.is_received);
            let received: HashSet<_> = received
                .iter()
                .map(|known| (known.name.as_str(), known.value.as_deref()))
                .collect();
            let is_kept = |part: &str| part.is_empty() || received.contains(&split(part));
            let parts = raw.split('&').map(|part| {
                if is_kept(part) {
                    part.to_owned()
                } else {
                    part.split(';')
                        .filter(|part| is_kept(part))
                        .collect::<Vec<_>>()
                        .join(";")
                }
            });
            parameters = parse_parts(&parts.collect::<Vec<_>>().join("&"));
            parameters.extend(written.into_iter().cloned());
        }
        self.parameters = OnceCell::from(parameters);
    }

    /// Removes all parameters.
    pub fn clear(&mut self) {
        self.parameters_mut().clear();
    }

    /// Returns the text to send after `?`, or `None` if there is no query.
    #[must_use]
    pub fn to_text(&self) -> Option<Text> {
        if !self.is_changed {
            return self.raw.clone();
        }
        let parameters = self.parameters();
        if parameters.is_empty() {
            return None;
        }
        let mut text = String::new();
        let mut previous_part = None;
        for parameter in parameters {
            match parameter.place {
                Some(place) if previous_part == Some(place.part) => {
                    text.extend(iter::repeat_n(';', place.semicolons_before.max(1)));
                }
                _ if text.is_empty() => {}
                _ => text.push('&'),
            }
            text.push_str(&parameter.name);
            if let Some(value) = &parameter.value {
                text.push('=');
                text.push_str(value);
            }
            let after = parameter.place.map_or(0, |place| place.semicolons_after);
            text.extend(iter::repeat_n(';', after));
            previous_part = parameter.place.map(|place| place.part);
        }
        Some(text.into())
    }

    fn received(&self) -> Vec<QueryParameter> {
        let raw = self.raw.as_deref();
        raw.map(parse).unwrap_or_default()
    }

    fn parameters_mut(&mut self) -> &mut Vec<QueryParameter> {
        self.is_changed = true;
        let parameters = self.parameters.take().unwrap_or_else(|| self.received());
        self.parameters = OnceCell::from(parameters);
        #[expect(clippy::expect_used, reason = "the line above fills the cell")]
        self.parameters.get_mut().expect("a filled cell")
    }
}

/// Percent-encodes `"`, `<` and `>` in the query of a URL or request target. Clients send them unescaped, but
/// [`http::Uri`] cannot hold them.
#[must_use]
pub fn escape_query(url: &str) -> String {
    let (front, query) = url.split_at(url.find('?').unwrap_or(url.len()));
    let query = query.replace('"', "%22");
    front.to_owned() + &query.replace('<', "%3C").replace('>', "%3E")
}

fn parse(raw: &str) -> Vec<QueryParameter> {
    let mut parameters = Vec::new();
    for (part, text) in raw.split('&').enumerate() {
        let trimmed = text.trim_end_matches(';');
        let mut pieces = trimmed.split(';').peekable();
        let mut semicolons_before = 0;
        while let Some(piece) = pieces.next() {
            if !piece.is_empty() {
                let semicolons_after = pieces.peek().map_or(text.len() - trimmed.len(), |_| 0);
                let place = Place {
                    part,
                    semicolons_before,
                    semicolons_after,
                };
                parameters.push(received(piece, Some(place)));
                semicolons_before = 0;
            }
            semicolons_before += 1;
        }
    }
    parameters
}

/// Like [`parse`], with `&` as the only separator.
fn parse_parts(raw: &str) -> Vec<QueryParameter> {
    let parts = raw.split('&').filter(|part| !part.is_empty());
    parts.map(|part| received(part, None)).collect()
}

fn received(text: &str, place: Option<Place>) -> QueryParameter {
    let (name, value) = split(text);
    QueryParameter {
        name: Text::from(name),
        value: value.map(Text::from),
        is_received: true,
        place,
    }
}

fn split(parameter: &str) -> (&str, Option<&str>) {
    match parameter.split_once('=') {
        Some((name, value)) => (name, Some(value)),
        None => (parameter, None),
    }
}

fn decoded(raw: &str) -> Cow<'_, str> {
    if !raw.contains(['%', '+']) {
        return Cow::Borrowed(raw);
    }
    let raw = raw.replace('+', " ");
    Cow::Owned(percent_decode_str(&raw).decode_utf8_lossy().into_owned())
}
