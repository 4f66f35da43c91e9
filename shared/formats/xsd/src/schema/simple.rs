//! Simple types and their facets.

use regex::Regex;

use crate::{
    builtin::{Builtin, Ordered, WhiteSpace},
    schema::{Schema, TypeId},
};

/// A simple type.
#[derive(Debug)]
pub(crate) struct Simple {
    /// The base type; `None` for built-in types.
    pub(crate) base: Option<TypeId>,
    pub(crate) variety: Variety,
    pub(crate) facets: Facets,
}

/// Atomic, list or union.
#[derive(Clone, Debug)]
pub(crate) enum Variety {
    Atomic(Builtin),
    /// Whitespace-separated items.
    List(TypeId),
    /// One of several.
    Union(Box<[TypeId]>),
}

/// The facets that one derivation step adds.
#[derive(Debug, Default)]
pub(crate) struct Facets {
    pub(crate) white_space: Option<WhiteSpace>,
    pub(crate) length: Option<usize>,
    pub(crate) min_length: Option<usize>,
    pub(crate) max_length: Option<usize>,
    /// One of them must match.
    pub(crate) patterns: Vec<Regex>,
    /// One of them must be the value.
    pub(crate) enumeration: Vec<String>,
    pub(crate) bounds: Vec<(Bound, Ordered, String)>,
    pub(crate) total_digits: Option<usize>,
    pub(crate) fraction_digits: Option<usize>,
}

/// A limit of values.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Bound {
    MinInclusive,
    MinExclusive,
    MaxInclusive,
    MaxExclusive,
}

impl Bound {
    pub(crate) fn parse(facet: &str) -> Option<Self> {
        match facet {
            "minInclusive" => Some(Self::MinInclusive),
            "minExclusive" => Some(Self::MinExclusive),
            "maxInclusive" => Some(Self::MaxInclusive),
            "maxExclusive" => Some(Self::MaxExclusive),
            _ => None,
        }
    }

    /// Values that have no order with the limit, such as NaN, are not within it.
    fn holds(self, value: &Ordered, limit: &Ordered) -> bool {
        match self {
            Self::MinInclusive => value >= limit,
            Self::MinExclusive => value > limit,
            Self::MaxInclusive => value <= limit,
            Self::MaxExclusive => value < limit,
        }
    }

    fn words(self) -> &'static str {
        match self {
            Self::MinInclusive => "at least",
            Self::MinExclusive => "more than",
            Self::MaxInclusive => "at most",
            Self::MaxExclusive => "less than",
        }
    }
}

/// An `ID` or `IDREF` value, which is checked across the whole document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum IdValue {
    /// Must be unique.
    Id(String),
    /// Must match an `ID`.
    IdRef(String),
}

/// A checked value.
#[derive(Debug)]
pub(crate) struct Value {
    /// The whitespace-normalised text.
    pub(crate) text: String,
    pub(crate) id_values: Vec<IdValue>,
}

/// Maximum number of characters of a value quoted in a message.
const QUOTED_CHARS_MAX: usize = 40;

impl Schema {
    /// Validates a text. The error describes what was expected.
    pub(crate) fn check_value(&self, id: TypeId, text: &str) -> Result<Value, String> {
        let simple = self.simple(id);
        let text = normalized(text, self.white_space(id));
        let mut id_values = Vec::new();
        let mut items = None;
        match &simple.variety {
            Variety::Atomic(builtin) => {
                if !builtin.accepts(&text) {
                    return Err(format!(
                        "{} is not a valid {}",
                        quote(&text),
                        self.type_name(id)
                    ));
                }
                match builtin {
                    Builtin::Id => id_values.push(IdValue::Id(text.clone())),
                    Builtin::IdRef => id_values.push(IdValue::IdRef(text.clone())),
                    _ => {}
                }
            }
            Variety::List(item) => {
                let mut count = 0;
                for part in text.split(' ').filter(|part| !part.is_empty()) {
                    id_values.extend(self.check_value(*item, part)?.id_values);
                    count += 1;
                }
                items = Some(count);
            }
            Variety::Union(members) => {
                let mut found = members
                    .iter()
                    .map(|member| self.check_value(*member, &text));
                let Some(value) = found.find_map(Result::ok) else {
                    return Err(format!(
                        "{} is not a valid {}",
                        quote(&text),
                        self.type_name(id)
                    ));
                };
                id_values = value.id_values;
            }
        }
        let mut step = Some(id);
        while let Some(id) = step {
            let simple = self.simple(id);
            self.check_facets(id, &text, items)?;
            step = simple.base;
        }
        Ok(Value { text, id_values })
    }

    fn check_facets(&self, id: TypeId, text: &str, items: Option<usize>) -> Result<(), String> {
        let simple = self.simple(id);
        let facets = &simple.facets;
        let invalid = |expected: String| Err(format!("{}: {expected}", quote(text)));
        let length = match (&simple.variety, items) {
            (_, Some(items)) => Some(items),
            (Variety::Atomic(builtin), None) => builtin.length(text),
            _ => None,
        };
        if let Some(length) = length {
            if let Some(exact) = facets.length.filter(|exact| *exact != length) {
                return invalid(format!("a length of {exact}"));
            }
            if let Some(min) = facets.min_length.filter(|min| length < *min) {
                return invalid(format!("a length of at least {min}"));
            }
            if let Some(max) = facets.max_length.filter(|max| length > *max) {
                return invalid(format!("a length of at most {max}"));
            }
        }
        if !facets.patterns.is_empty() && !facets.patterns.iter().any(|known| known.is_match(text))
        {
            return invalid(format!("the pattern of {}", self.type_name(id)));
        }
        if !facets.enumeration.is_empty()
            && !facets
                .enumeration
                .iter()
                .any(|known| self.are_equal(id, known, text))
        {
            return invalid(format!("one of the values of {}", self.type_name(id)));
        }
        let Variety::Atomic(builtin) = simple.variety else {
            return Ok(());
        };
        let value = builtin.ordered(text);
        for (bound, limit, limit_text) in &facets.bounds {
            if !value
                .as_ref()
                .is_some_and(|value| bound.holds(value, limit))
            {
                return invalid(format!("{} {limit_text}", bound.words()));
            }
        }
        if let Some(Ordered::Decimal(decimal)) = value {
            let (total, fraction) = decimal.digits();
            if let Some(max) = facets.total_digits.filter(|max| total > *max) {
                return invalid(format!("at most {max} digits"));
            }
            if let Some(max) = facets.fraction_digits.filter(|max| fraction > *max) {
                return invalid(format!("at most {max} digits of the fraction"));
            }
        }
        Ok(())
    }

    /// Returns `true` if two whitespace-normalised texts are the same value of a type.
    pub(crate) fn are_equal(&self, id: TypeId, one: &str, other: &str) -> bool {
        if one == other {
            return true;
        }
        match &self.simple(id).variety {
            Variety::Atomic(builtin) => builtin.are_equal(one, other),
            Variety::List(item) => {
                let (ones, others) = (one.split(' '), other.split(' '));
                ones.clone().count() == others.clone().count()
                    && ones
                        .zip(others)
                        .all(|(one, other)| self.are_equal(*item, one, other))
            }
            Variety::Union(members) => members.iter().any(|member| {
                self.check_value(*member, one).is_ok()
                    && self.check_value(*member, other).is_ok()
                    && self.are_equal(*member, one, other)
            }),
        }
    }

    /// Returns the type's effective `whiteSpace` facet.
    pub(crate) fn white_space(&self, id: TypeId) -> WhiteSpace {
        let mut step = Some(id);
        while let Some(id) = step {
            let simple = self.simple(id);
            if let Some(white_space) = simple.facets.white_space {
                return white_space;
            }
            step = simple.base;
        }
        match self.simple(id).variety {
            Variety::Atomic(builtin) => builtin.white_space(),
            Variety::List(_) => WhiteSpace::Collapse,
            // Each member handles it.
            Variety::Union(_) => WhiteSpace::Preserve,
        }
    }
}

/// Applies a `whiteSpace` facet (Part 2 §4.3.6).
pub(crate) fn normalized(text: &str, white_space: WhiteSpace) -> String {
    const WHITESPACE: [char; 4] = [' ', '\t', '\n', '\r'];
    match white_space {
        WhiteSpace::Preserve => text.to_owned(),
        WhiteSpace::Replace => text.replace(WHITESPACE, " "),
        WhiteSpace::Collapse => {
            let words: Vec<&str> = text
                .split(WHITESPACE)
                .filter(|word| !word.is_empty())
                .collect();
            words.join(" ")
        }
    }
}

fn quote(text: &str) -> String {
    let mut quote: String = text.chars().take(QUOTED_CHARS_MAX).collect();
    if quote.len() < text.len() {
        quote.push('…');
    }
    format!("{quote:?}")
}
