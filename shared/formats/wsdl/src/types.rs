//! The types of messages, as far as their JSON form depends on them. They refer to each other by index, so they may be
//! recursive.

use std::collections::HashMap;

use crate::Scalar;

/// The field with the text of an element that also has attributes or elements.
pub const TEXT_KEY: &str = "#text";

/// The type of an element or attribute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Type {
    /// A simple value.
    Scalar(Scalar),
    /// An index into [`Wsdl::enumerations`](crate::Wsdl::enumerations).
    Enumeration(usize),
    /// An index into [`Wsdl::types`](crate::Wsdl::types).
    Complex(usize),
    /// Any content.
    Any,
}

/// A simple type with a list of values.
#[derive(Debug)]
pub struct Enumeration {
    /// Its name, or that of its element. Not unique.
    pub name: String,
    /// The type of the values.
    pub scalar: Scalar,
    /// The values, as XML text.
    pub values: Vec<String>,
}

/// A type with elements or attributes: a JSON object.
#[derive(Debug, Default)]
pub struct Complex {
    /// Its name, or that of its element. Not unique.
    pub name: String,
    /// Elements in the order of the schema, attributes, and [`TEXT_KEY`].
    pub fields: Vec<Field>,
    /// Whether it has `any` or `anyAttribute`.
    pub is_open: bool,
    /// Whether it is an array of the SOAP encoding: a JSON list of its only field.
    pub is_array: bool,
    pub(crate) positions: HashMap<String, usize>,
    pub(crate) required: Vec<usize>,
}

/// An element, an attribute or the text of a complex type.
#[derive(Clone, Debug)]
pub struct Field {
    /// Its name in JSON: the local name, with `@` before that of an attribute.
    pub key: String,
    /// Its type.
    pub content: Type,
    /// Whether it must be present.
    pub is_required: bool,
    /// Whether it is a list.
    pub is_repeated: bool,
    /// Whether it may be `null`.
    pub is_nillable: bool,
    /// Its name in XML, with the prefix that envelopes declare.
    pub(crate) tag: String,
    /// The name of its type likewise, which the SOAP encoding states.
    pub(crate) type_tag: Option<String>,
}

impl Field {
    pub(crate) fn optional(key: &str, tag: String, content: Type) -> Self {
        Self {
            key: key.to_owned(),
            content,
            is_required: false,
            is_repeated: false,
            is_nillable: false,
            tag,
            type_tag: None,
        }
    }
}

impl Complex {
    /// Of fields with the same key, as in the branches of a choice, the first is kept.
    pub(crate) fn new(name: &str, all: Vec<Field>) -> Self {
        let mut complex = Self {
            name: name.to_owned(),
            ..Self::default()
        };
        for field in all {
            if complex.positions.contains_key(&field.key) {
                continue;
            }
            let position = complex.fields.len();
            complex.positions.insert(field.key.clone(), position);
            complex
                .required
                .extend(field.is_required.then_some(position));
            complex.fields.push(field);
        }
        complex
    }

    /// Returns the field with a key.
    #[must_use]
    pub fn field(&self, key: &str) -> Option<&Field> {
        self.fields.get(*self.positions.get(key)?)
    }
}
