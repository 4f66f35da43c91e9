//! Lets `jsonschema` read a shared document, without a copy.

use std::borrow::Cow;

use jsonschema::{
    JsonType,
    json::{self, NodeIdentity, cmp},
};
use serde_json::{Number, Value, json};
use tidegate_json::{Node, View};

/// The representation of JSON that validators are compiled for.
#[derive(Debug)]
pub(crate) struct Documents;

/// What a validator reads.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Instance<'a> {
    Node(Node<'a>),
    /// The name of a member, which `propertyNames` checks as a string.
    Name(&'a str),
    /// An object with this one member.
    Member(&'a str, Node<'a>),
}

impl<'a> Instance<'a> {
    #[inline]
    fn view(self) -> View<'a> {
        match self {
            Self::Node(node) => node.view(),
            Self::Name(name) => View::String(name),
            Self::Member(..) => View::Object,
        }
    }

    fn length(self) -> usize {
        match self {
            Self::Node(node) => node.children().len(),
            Self::Name(_) => 0,
            Self::Member(..) => 1,
        }
    }
}

impl json::Json for Documents {
    type Node<'a> = Instance<'a>;
    type PreparedKey = String;
    type StringBuffer = ();

    const ACYCLIC: bool = true;

    fn prepare_key(key: &str) -> String {
        key.to_owned()
    }

    fn with_string_node<T>((): &mut (), name: &str, work: impl FnOnce(Instance<'_>) -> T) -> T {
        work(Instance::Name(name))
    }
}

impl<'a> json::Node<'a, Documents> for Instance<'a> {
    type Object = Self;
    type Array = Self;
    type Number = Number;

    fn as_object(&self) -> Option<Self> {
        matches!(self.view(), View::Object).then_some(*self)
    }

    fn as_array(&self) -> Option<Self> {
        matches!(self.view(), View::Array).then_some(*self)
    }

    fn as_string(&self) -> Option<Cow<'a, str>> {
        let View::String(text) = self.view() else {
            return None;
        };
        Some(text.into())
    }

    fn as_number(&self) -> Option<Number> {
        let View::Number(number) = self.view() else {
            return None;
        };
        Some(number)
    }

    fn as_boolean(&self) -> Option<bool> {
        let View::Bool(value) = self.view() else {
            return None;
        };
        Some(value)
    }

    fn is_null(&self) -> bool {
        matches!(self.view(), View::Null)
    }

    fn json_type(&self) -> JsonType {
        match self.view() {
            View::Null => JsonType::Null,
            View::Bool(_) => JsonType::Boolean,
            View::Number(_) => JsonType::Number,
            View::String(_) => JsonType::String,
            View::Array => JsonType::Array,
            View::Object => JsonType::Object,
        }
    }

    fn string_length_within(&self, min: u64, max: u64) -> Option<bool> {
        let View::String(text) = self.view() else {
            return None;
        };
        let fits = |length: usize| (min..=max).contains(&(length as u64));
        // A character has one to four bytes, so most strings need no counting.
        Some((fits(text.len()) && fits(text.len().div_ceil(4))) || fits(text.chars().count()))
    }

    /// Copies no container, so the cost depends on the schema's value alone.
    fn equals_value(&self, expected: &Value) -> bool {
        match (self.view(), expected) {
            (View::String(text), expected) => expected == text,
            (View::Array, Value::Array(items)) => {
                items.len() == self.length()
                    && json::Array::elements(self)
                        .zip(items)
                        .all(|(own, item)| own.equals_value(item))
            }
            (View::Object, Value::Object(members)) => {
                let is_equal = |(name, value)| {
                    json::Object::get(self, name).is_some_and(|own| own.equals_value(value))
                };
                members.len() == self.length() && members.iter().all(is_equal)
            }
            (View::Array | View::Object, _) => false,
            _ => cmp::equal(&self.to_value(), expected),
        }
    }

    fn to_value(&self) -> Cow<'a, Value> {
        Cow::Owned(match *self {
            Self::Node(node) => node.to_value(),
            Self::Name(name) => name.into(),
            Self::Member(name, node) => json!({name: node.to_value()}),
        })
    }

    /// Each error would otherwise hold a copy of its value, although messages show only names and the lengths of arrays.
    fn lazy_value(&self) -> jsonschema_value::LazyInstance<'a> {
        jsonschema_value::LazyInstance::Ready(Cow::Owned(match (self, self.view()) {
            (Self::Name(name), _) => (*name).into(),
            (_, View::Array) => vec![Value::Null; self.length()].into(),
            _ => Value::Null,
        }))
    }

    fn identity(&self) -> Option<NodeIdentity> {
        Some(match self {
            Self::Node(node) => NodeIdentity::new(node.id()),
            Self::Name(name) => NodeIdentity::tagged(name.as_ptr().addr(), 1),
            Self::Member(_, node) => NodeIdentity::tagged(node.id(), 2),
        })
    }
}

/// The children of an instance with their names, from a position on.
#[derive(Debug)]
pub(crate) struct Children<'a>(Instance<'a>, usize);

impl<'a> Iterator for Children<'a> {
    type Item = (&'a str, Instance<'a>);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        let (name, child) = match self.0 {
            Instance::Node(node) => node.child(self.1).map(|child| (child.name(), child))?,
            Instance::Member(name, node) if self.1 == 0 => (name, node),
            Instance::Member(..) | Instance::Name(_) => return None,
        };
        self.1 += 1;
        Some((name, Instance::Node(child)))
    }
}

impl<'a> json::Object<'a, Documents> for Instance<'a> {
    type Node = Self;
    type MemberName = &'a str;
    type MembersIter = Children<'a>;

    fn len(&self) -> usize {
        self.length()
    }

    fn get(&self, key: &String) -> Option<Self> {
        match *self {
            Self::Node(node) => node.member(key).map(Self::Node),
            Self::Member(name, node) => (name == key).then_some(Self::Node(node)),
            Self::Name(_) => None,
        }
    }

    fn members(&self) -> Children<'a> {
        Children(*self, 0)
    }
}

impl<'a> json::Array<'a, Documents> for Instance<'a> {
    type Node = Self;
    type ElementsIter = std::iter::Map<Children<'a>, fn((&'a str, Self)) -> Self>;

    fn len(&self) -> usize {
        self.length()
    }

    fn elements(&self) -> Self::ElementsIter {
        Children(*self, 0).map(|(_, element)| element)
    }
}
