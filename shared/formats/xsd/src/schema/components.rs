//! A compiled schema.

use std::collections::{HashMap, HashSet};

use super::{program::Program, simple, simple::Simple};
use crate::{
    events::Start,
    identity::Identity,
    name::{Name, Namespace},
};

/// A compiled schema.
#[derive(Debug)]
pub struct Schema {
    pub(crate) types: Vec<Type>,
    /// Names of types for messages, and for `xsi:type`.
    pub(crate) type_names: HashMap<Name, TypeId>,
    pub(crate) elements: Vec<Element>,
    pub(crate) globals: HashMap<Name, ElementId>,
    pub(crate) attributes: HashMap<Name, Attribute>,
    /// Substitution group members by head element.
    pub(crate) substitutes: HashMap<ElementId, Vec<ElementId>>,
    /// Identity constraints that a `keyref` names.
    pub(crate) referred: HashSet<Name>,
    /// `anyType`.
    pub(crate) any_type: TypeId,
}

/// An index into the list of types.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct TypeId(pub(crate) usize);

/// An index into the list of elements.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ElementId(pub(crate) usize);

/// A type.
#[derive(Debug)]
pub(crate) enum Type {
    Simple(Simple),
    Complex(Complex),
}

/// A complex type.
#[derive(Debug)]
pub(crate) struct Complex {
    pub(crate) base: Option<TypeId>,
    pub(crate) is_abstract: bool,
    pub(crate) is_mixed: bool,
    pub(crate) attributes: Vec<AttributeUse>,
    pub(crate) any_attribute: Option<Wildcard>,
    pub(crate) content: Content,
}

/// The content type of an element.
#[derive(Debug)]
pub(crate) enum Content {
    Empty,
    /// Text of a simple type.
    Simple(TypeId),
    /// Elements in an order.
    Ordered(Program),
    /// Elements in any order, each at most once; whether all may be missing.
    Unordered(Vec<(ElementId, bool)>, bool),
    /// Any content, validated laxly.
    Anything,
}

/// An element declaration.
#[derive(Debug)]
pub(crate) struct Element {
    pub(crate) name: Name,
    pub(crate) kind: TypeId,
    pub(crate) is_nillable: bool,
    pub(crate) is_abstract: bool,
    pub(crate) constraint: Option<Constraint>,
    pub(crate) identities: Vec<Identity>,
}

/// A default or fixed value.
#[derive(Clone, Debug)]
pub(crate) enum Constraint {
    /// For a missing value.
    Default(String),
    /// The only value.
    Fixed(String),
}

impl Constraint {
    /// The value for a missing one.
    pub(crate) fn text(&self) -> &str {
        match self {
            Self::Default(text) | Self::Fixed(text) => text,
        }
    }

    /// The only value.
    pub(crate) fn fixed(&self) -> Option<&str> {
        match self {
            Self::Default(_) => None,
            Self::Fixed(text) => Some(text),
        }
    }
}

/// An attribute declaration.
#[derive(Clone, Debug)]
pub(crate) struct Attribute {
    pub(crate) kind: TypeId,
    pub(crate) constraint: Option<Constraint>,
}

/// An attribute of a type.
#[derive(Clone, Debug)]
pub(crate) struct AttributeUse {
    pub(crate) name: Name,
    pub(crate) is_required: bool,
    pub(crate) attribute: Attribute,
}

/// Elements or attributes that the schema does not name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Wildcard {
    pub(crate) namespaces: Namespaces,
    pub(crate) process: Process,
}

/// Namespaces of a wildcard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Namespaces {
    Any,
    /// Any but this one, and not none.
    Other(Namespace),
    Listed(Vec<Namespace>),
}

/// The `processContents` mode of a wildcard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Process {
    /// By its declaration, which must exist.
    Strict,
    /// By its declaration, if there is one.
    Lax,
    /// Not at all.
    Skip,
}

impl Wildcard {
    pub(crate) fn admits(&self, name: &Name) -> bool {
        match &self.namespaces {
            Namespaces::Any => true,
            Namespaces::Other(other) => name.namespace.is_some() && name.namespace != *other,
            Namespaces::Listed(listed) => listed.contains(&name.namespace),
        }
    }
}

impl Schema {
    pub(crate) fn kind(&self, id: TypeId) -> &Type {
        &self.types[id.0]
    }

    pub(crate) fn element(&self, id: ElementId) -> &Element {
        &self.elements[id.0]
    }

    /// The simple type of an ID that is one; `anySimpleType` for one that is not, which the
    /// compiler rules out.
    pub(crate) fn simple(&self, id: TypeId) -> &Simple {
        match self.kind(id) {
            Type::Simple(simple) => simple,
            Type::Complex(complex) => match complex.content {
                Content::Simple(id) if !matches!(self.kind(id), Type::Complex(_)) => {
                    self.simple(id)
                }
                _ => self.simple(ANY_SIMPLE_TYPE),
            },
        }
    }

    /// Attributes of an element of a type, those that the schema adds included, with their types.
    pub(crate) fn attributes_of<'a>(
        &'a self,
        kind: Option<TypeId>,
        start: &'a Start,
    ) -> Vec<(&'a Name, TypeId, &'a str)> {
        let Some(Type::Complex(complex)) = kind.map(|kind| self.kind(kind)) else {
            return Vec::new();
        };
        let mut attributes = Vec::new();
        for (name, value) in &start.attributes {
            let known = complex.attributes.iter().find(|known| known.name == *name);
            let known = known.map(|known| &known.attribute);
            if let Some(attribute) = known.or_else(|| self.attributes.get(name)) {
                attributes.push((name, attribute.kind, value.as_str()));
            }
        }
        for known in &complex.attributes {
            let is_written = start.attributes.iter().any(|(name, _)| *name == known.name);
            if let (false, Some(constraint)) = (is_written, &known.attribute.constraint) {
                attributes.push((&known.name, known.attribute.kind, constraint.text()));
            }
        }
        attributes
    }

    /// The name of a type for messages.
    pub(crate) fn type_name(&self, id: TypeId) -> String {
        let found = self.type_names.iter().find(|(_, known)| **known == id);
        found.map_or_else(|| "the type".to_owned(), |(name, _)| name.local.to_string())
    }

    /// Returns the declaration of `name` if it is the element `id` or one of its substitutes.
    pub(crate) fn find_substitute(&self, id: ElementId, name: &Name) -> Option<ElementId> {
        if self.element(id).name == *name {
            return Some(id);
        }
        let substitutes = self.substitutes.get(&id)?;
        let mut found = substitutes.iter().copied();
        found.find(|substitute| self.element(*substitute).name == *name)
    }

    /// Whether a type is another one, or derived from it.
    pub(crate) fn is_derived(&self, id: TypeId, from: TypeId) -> bool {
        if from == self.any_type {
            return true;
        }
        let mut step = Some(id);
        while let Some(id) = step {
            if id == from {
                return true;
            }
            step = match self.kind(id) {
                Type::Simple(simple) => simple.base,
                Type::Complex(complex) => complex.base,
            };
        }
        let Type::Simple(simple) = self.kind(from) else {
            return false;
        };
        // A member of a union can substitute for the union.
        match &simple.variety {
            simple::Variety::Union(members) if simple.base.is_none() => {
                members.iter().any(|member| self.is_derived(id, *member))
            }
            _ => false,
        }
    }
}

/// The first type of every schema.
pub(crate) const ANY_SIMPLE_TYPE: TypeId = TypeId(0);
