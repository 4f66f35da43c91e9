//! Error responses to requests that do not reach a broker: an error code for every requested item.
//!
//! Clients look for errors where brokers put them: on each topic, partition or group of a request,
//! or once at the top level. A response identifies items by the same fields as its request, so one
//! rule builds the responses of all request types.

use crate::{
    ApiKey, Direction, Text, layout,
    schema::{Field, FieldRole, Layout, Shape},
    typed::ResponseError,
    value::{Struct, Value},
};

/// Meanings of the fields that identify an item.
const IDENTITY: &[FieldRole] = &[
    FieldRole::Topic,
    FieldRole::TopicId,
    FieldRole::Partition,
    FieldRole::Group,
    FieldRole::Transaction,
    FieldRole::Resource,
];

/// Builds the response that rejects a whole request: the code is set at the top level and on every
/// item that the request names.
///
/// Returns `None` for a type or version without a known response.
#[must_use]
pub fn error_response(key: ApiKey, version: i16, request: &Struct, code: i16) -> Option<Struct> {
    let layout = layout(Direction::Response, key, version)?;
    Some(error_struct(RequestItem::Struct(request), layout, code))
}

/// Builds the response element that rejects one request element, such as a topic with its
/// partitions.
#[must_use]
pub fn error_element(element: &Value, layout: &'static Layout, code: i16) -> Value {
    let item = match element {
        Value::Struct(element) => RequestItem::Struct(element),
        other => RequestItem::Name(other),
    };
    Value::Struct(error_struct(item, layout, code))
}

/// One item that a request names.
#[derive(Clone, Copy)]
enum RequestItem<'a> {
    Struct(&'a Struct),
    /// The element of an array of names.
    Name(&'a Value),
    /// The element of an array of partitions.
    Partition(i32),
}

fn error_struct(item: RequestItem<'_>, layout: &'static Layout, code: i16) -> Struct {
    let mut error_struct = Struct::blank(layout);
    let mut name = match item {
        RequestItem::Name(name) => Some(name),
        _ => None,
    };
    for (field, value) in error_struct.iter_mut() {
        match (&field.shape, field.role) {
            (Shape::Int16, Some(FieldRole::Error)) => *value = Value::Int(code.into()),
            (Shape::Int32, Some(FieldRole::Node | FieldRole::Port)) => *value = Value::Int(-1),
            (Shape::Int32, Some(FieldRole::Partition))
                if let RequestItem::Partition(partition) = item =>
            {
                *value = Value::Int(partition.into());
            }
            (Shape::Text, Some(FieldRole::Message)) => {
                if let Some(error_message) = error_message(code) {
                    *value = Value::Text(Text::from_static_str(error_message));
                }
            }
            (Shape::Text, _) if name.is_some() => {
                *value = name.take().cloned().unwrap_or(Value::Null)
            }
            (Shape::Structs(inner), _) if inner.mentions(FieldRole::Error) => {
                if let RequestItem::Struct(item) = item {
                    let elements = request_items(item, inner);
                    let error_items =
                        elements.map(|one| Value::Struct(self::error_struct(one, inner, code)));
                    *value = Value::List(error_items.collect());
                }
            }
            _ => {
                if let RequestItem::Struct(item) = item
                    && let Some(same) = counterpart(item, field)
                {
                    *value = same.clone();
                }
            }
        }
    }
    error_struct
}

/// Returns the message that brokers send with a code; some clients show it verbatim.
fn error_message(code: i16) -> Option<&'static str> {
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

/// Returns the request value that corresponds to a response field.
fn counterpart<'a>(item: &'a Struct, field: &Field) -> Option<&'a Value> {
    if field.shape.layout().is_some() {
        return None;
    }
    let is_same = |other: &&Field| match field.role {
        Some(role) if IDENTITY.contains(&role) => other.role == Some(role),
        _ => other.name == field.name,
    };
    let has_same_shape = |other: &&Field| {
        std::mem::discriminant(&other.shape) == std::mem::discriminant(&field.shape)
    };
    let mut all = item.iter();
    let (_, value) = all.find(|(other, _)| is_same(other) && has_same_shape(other))?;
    (*value != Value::Null || field.is_nullable).then_some(value)
}

/// Returns the request items that a response array corresponds to: those identified by the same
/// kind of field, or else the request's first array.
fn request_items<'a>(
    item: &'a Struct,
    response_layout: &'static Layout,
) -> impl Iterator<Item = RequestItem<'a>> {
    let names = |field: &Field| {
        IDENTITY.iter().any(|role| {
            let is_named = match field.shape.layout() {
                Some(inner) => inner.position_by_role(*role).is_some(),
                None => field.role == Some(*role),
            };
            is_named && response_layout.position_by_role(*role).is_some()
        })
    };
    let arrays = || {
        let is_array = |field: &Field| {
            matches!(
                field.shape,
                Shape::Structs(_) | Shape::Texts | Shape::Packed(4)
            )
        };
        item.iter().filter(move |(field, _)| is_array(field))
    };
    let array = arrays()
        .find(|(field, _)| names(field))
        .or_else(|| arrays().next());
    let value = array.map(|(_, value)| value);
    let listed = value.and_then(Value::as_list).unwrap_or_default().iter();
    let listed = listed.map(|element| match element {
        Value::Struct(element) => RequestItem::Struct(element),
        other => RequestItem::Name(other),
    });
    let numbers = value
        .into_iter()
        .flat_map(Value::int32s)
        .map(RequestItem::Partition);
    listed.chain(numbers)
}
