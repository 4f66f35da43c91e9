//! Values that only templates have.

use std::any::Any;
use std::sync::Arc;

use tidegate_expression::{Object, Text, Value};

pub(crate) fn object(value: impl Object + 'static) -> Value {
    Value::Object(Arc::new(value))
}

pub(crate) fn downcast<T: 'static>(value: &Value) -> Option<&T> {
    match value {
        Value::Object(object) => object.as_any()?.downcast_ref(),
        _ => None,
    }
}

/// A value that has several types at once, or that represents a part of the exchange.
#[derive(Debug)]
pub(crate) enum Special {
    /// `missing!`: an empty string, sequence and hash.
    Empty,
    /// The result of `?matches`: whether the whole string matches, with its groups, and the sequence of all matches.
    Matches {
        groups: Arc<[Value]>,
        all: Arc<[Value]>,
    },
    /// One match: a string with groups.
    Match(Arc<[Value]>),
    /// A variable of the scope that has members only, such as `request`.
    Root(Text),
}

impl Object for Special {
    fn type_name(&self) -> &'static str {
        match self {
            Self::Empty | Self::Match(_) => "text",
            Self::Matches { .. } => "result of ?matches",
            Self::Root(_) => "object",
        }
    }

    fn to_text(&self) -> Text {
        match self {
            Self::Match(groups) => groups.first().and_then(Value::to_text).unwrap_or_default(),
            _ => Text::default(),
        }
    }

    fn as_any(&self) -> Option<&dyn Any> {
        Some(self)
    }
}

/// Returns the string or boolean that a value stands for, or the value itself.
pub(crate) fn scalar(value: &Value) -> Value {
    match downcast(value) {
        Some(Special::Matches { groups, .. }) => (!groups.is_empty()).into(),
        Some(text @ (Special::Empty | Special::Match(_))) => text.to_text().into(),
        _ => value.clone(),
    }
}

/// Returns the items of a sequence.
pub(crate) fn items(value: &Value) -> Option<Arc<[Value]>> {
    match (value, downcast(value)) {
        (Value::List(items), _) | (_, Some(Special::Matches { all: items, .. })) => {
            Some(Arc::clone(items))
        }
        (_, Some(Special::Empty)) => Some(Arc::default()),
        _ => None,
    }
}
