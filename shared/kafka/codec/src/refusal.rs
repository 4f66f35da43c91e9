//! Answers to requests that do not reach a broker: an error code for everything that was asked for.
//!
//! Clients look for errors where brokers put them: beside each topic, partition or group of a request, or once for all of it.
//! A response names what it is about in the same terms as its request, so that one rule makes the answers to all kinds.

use crate::{
    ApiKey, Direction, Text, layout,
    schema::{Field, Layout, Meaning, Shape},
    typed::ResponseError,
    value::{Struct, Value},
};

/// What says which of several things an answer is about.
const IDENTITY: &[Meaning] = &[
    Meaning::Topic,
    Meaning::TopicId,
    Meaning::Partition,
    Meaning::Group,
    Meaning::Transaction,
    Meaning::Resource,
];

/// The response that refuses a request as a whole: the code stands once, and beside everything the request names.
///
/// `None` for a kind or version without a known response.
#[must_use]
pub fn refusal(key: ApiKey, version: i16, request: &Struct, code: i16) -> Option<Struct> {
    let layout = layout(Direction::Response, key, version)?;
    Some(answer(Asked::Struct(request), layout, code))
}

/// The element of a response that refuses one element of a request, such as one topic with its partitions.
#[must_use]
pub fn refused(element: &Value, layout: &'static Layout, code: i16) -> Value {
    let asked = match element {
        Value::Struct(element) => Asked::Struct(element),
        other => Asked::Name(other),
    };
    Value::Struct(answer(asked, layout, code))
}

/// One thing that a request names.
#[derive(Clone, Copy)]
enum Asked<'a> {
    Struct(&'a Struct),
    /// The element of an array of names.
    Name(&'a Value),
    /// The element of an array of partitions.
    Partition(i32),
}

fn answer(asked: Asked<'_>, layout: &'static Layout, code: i16) -> Struct {
    let mut answer = Struct::blank(layout);
    let mut name = match asked {
        Asked::Name(name) => Some(name),
        _ => None,
    };
    for (field, value) in answer.iter_mut() {
        match (&field.shape, field.meaning) {
            (Shape::Int16, Some(Meaning::Error)) => *value = Value::Int(code.into()),
            (Shape::Int32, Some(Meaning::Node | Meaning::Port)) => *value = Value::Int(-1),
            (Shape::Int32, Some(Meaning::Partition)) if let Asked::Partition(partition) = asked => {
                *value = Value::Int(partition.into());
            }
            (Shape::Text, Some(Meaning::Message)) => {
                if let Some(explanation) = explanation(code) {
                    *value = Value::Text(Text::from_static_str(explanation));
                }
            }
            (Shape::Text, _) if name.is_some() => {
                *value = name.take().cloned().unwrap_or(Value::Null)
            }
            (Shape::Structs(inner), _) if inner.mentions(Meaning::Error) => {
                if let Asked::Struct(asked) = asked {
                    let elements = named(asked, inner);
                    let answers = elements.map(|one| Value::Struct(self::answer(one, inner, code)));
                    *value = Value::List(answers.collect());
                }
            }
            _ => {
                if let Asked::Struct(asked) = asked
                    && let Some(same) = counterpart(asked, field)
                {
                    *value = same.clone();
                }
            }
        }
    }
    answer
}

/// What brokers say beside a code, which some clients show as it is.
fn explanation(code: i16) -> Option<&'static str> {
    Some(match ResponseError::try_from_code(code)? {
        ResponseError::TopicAuthorizationFailed => "Topic authorization failed.",
        ResponseError::GroupAuthorizationFailed => "Group authorization failed.",
        ResponseError::ClusterAuthorizationFailed => "Cluster authorization failed.",
        ResponseError::TransactionalIdAuthorizationFailed => {
            "Transactional Id authorization failed."
        }
        ResponseError::UnsupportedVersion => "The version of API is not supported.",
        ResponseError::InvalidRegularExpression => {
            "Patterns for names of the cluster are not supported: subscribe to names."
        }
        ResponseError::InvalidConfig => {
            "A setting holds names of topics, groups or transactional ids that the gateway cannot map."
        }
        _ => return None,
    })
}

/// What a request says in the terms of a field of its response.
fn counterpart<'a>(asked: &'a Struct, field: &Field) -> Option<&'a Value> {
    if field.shape.layout().is_some() {
        return None;
    }
    let is_same = |other: &&Field| match field.meaning {
        Some(meaning) if IDENTITY.contains(&meaning) => other.meaning == Some(meaning),
        _ => other.name == field.name,
    };
    let looks_same = |other: &&Field| {
        std::mem::discriminant(&other.shape) == std::mem::discriminant(&field.shape)
    };
    let mut all = asked.iter();
    let (_, value) = all.find(|(other, _)| is_same(other) && looks_same(other))?;
    (*value != Value::Null || field.is_nullable).then_some(value)
}

/// The elements of a request that the elements of an array of its response are about: those that are named by the same kind
/// of thing, or else its first array.
fn named<'a>(asked: &'a Struct, answers: &'static Layout) -> impl Iterator<Item = Asked<'a>> {
    let names = |field: &Field| {
        IDENTITY.iter().any(|meaning| {
            let is_named = match field.shape.layout() {
                Some(inner) => inner.meant(*meaning).is_some(),
                None => field.meaning == Some(*meaning),
            };
            is_named && answers.meant(*meaning).is_some()
        })
    };
    let arrays = || {
        let is_array = |field: &Field| {
            matches!(
                field.shape,
                Shape::Structs(_) | Shape::Texts | Shape::Packed(4)
            )
        };
        asked.iter().filter(move |(field, _)| is_array(field))
    };
    let array = arrays()
        .find(|(field, _)| names(field))
        .or_else(|| arrays().next());
    let value = array.map(|(_, value)| value);
    let listed = value.and_then(Value::as_list).unwrap_or_default().iter();
    let listed = listed.map(|element| match element {
        Value::Struct(element) => Asked::Struct(element),
        other => Asked::Name(other),
    });
    let numbers = value
        .into_iter()
        .flat_map(Value::int32s)
        .map(Asked::Partition);
    listed.chain(numbers)
}
