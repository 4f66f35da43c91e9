//! Layout of one version of a message.

use crate::value::{Struct, Value};

/// The fields of a structure in one version, with tagged fields last.
#[derive(Debug)]
pub struct Layout {
    pub(crate) fields: Box<[Field]>,
    /// Index of the first tagged field.
    pub(crate) tagged: usize,
    /// Whether it uses compact lengths and tagged fields (KIP-482).
    pub(crate) is_flexible: bool,
    /// Minimum encoded size; at least 1.
    pub(crate) bytes_min: usize,
}

/// One field of a structure.
#[derive(Debug)]
pub struct Field {
    /// Its name in Kafka's definitions.
    pub name: &'static str,
    /// Its semantic role, if it has one.
    pub role: Option<FieldRole>,
    /// Its wire type.
    pub shape: Shape,
    pub(crate) tag: Option<u32>,
    pub(crate) is_nullable: bool,
    /// `None` for a structure whose fields are blank.
    pub(crate) default: Option<Value>,
}

/// Wire type of a value.
#[derive(Debug)]
pub enum Shape {
    /// [`Value::Bool`].
    Bool,
    /// [`Value::Int`] of 8 bits.
    Int8,
    /// [`Value::Int`] of 16 bits.
    Int16,
    /// [`Value::Int`] of 16 bits without a sign.
    Uint16,
    /// [`Value::Int`] of 32 bits.
    Int32,
    /// [`Value::Int`] of 64 bits.
    Int64,
    /// [`Value::Float`].
    Float64,
    /// [`Value::Uuid`].
    Uuid,
    /// [`Value::Text`].
    Text,
    /// [`Value::Bytes`].
    Bytes,
    /// [`Value::Bytes`] that are record batches.
    Records,
    /// [`Value::Packed`]: an array of numbers of so many bytes each.
    Packed(usize),
    /// [`Value::List`] of [`Value::Text`].
    Texts,
    /// [`Value::Struct`].
    Struct(Layout),
    /// [`Value::List`] of [`Value::Struct`].
    Structs(Layout),
}

/// Semantic role of a field, as far as a gateway needs it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum FieldRole {
    /// Name of a topic.
    Topic,
    /// ID of a topic.
    TopicId,
    /// Number of a partition.
    Partition,
    /// Name of a group.
    Group,
    /// A transactional ID.
    Transaction,
    /// Name of a resource whose type is in another field.
    Resource,
    /// ID of a broker.
    Node,
    /// Host of a broker.
    Host,
    /// Port of a broker.
    Port,
    /// An error code.
    Error,
    /// Free text about an error, which may quote names.
    Message,
    /// Throttle time in milliseconds.
    Throttle,
    /// Authorised operations, as a bit set.
    Operations,
    /// Encoded subscription of a group member.
    Subscription,
    /// Encoded assignment of a group member.
    Assignment,
}

impl FieldRole {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        Some(match text {
            "topic" => Self::Topic,
            "topic-id" => Self::TopicId,
            "partition" => Self::Partition,
            "group" => Self::Group,
            "transaction" => Self::Transaction,
            "resource" => Self::Resource,
            "node" => Self::Node,
            "host" => Self::Host,
            "port" => Self::Port,
            "error" => Self::Error,
            "message" => Self::Message,
            "throttle" => Self::Throttle,
            "operations" => Self::Operations,
            "subscription" => Self::Subscription,
            "assignment" => Self::Assignment,
            _ => return None,
        })
    }
}

impl Layout {
    /// Creates a layout of fields of one version.
    pub(crate) fn new(mut fields: Vec<Field>, is_flexible: bool) -> Self {
        fields.sort_by_key(|field| field.tag.map_or(0, |tag| tag + 1));
        let tagged = fields
            .iter()
            .take_while(|field| field.tag.is_none())
            .count();
        let sizes = fields[..tagged]
            .iter()
            .map(|field| field.bytes_min(is_flexible));
        let bytes_min = sizes.sum::<usize>() + usize::from(is_flexible);
        Self {
            fields: fields.into(),
            tagged,
            is_flexible,
            bytes_min: bytes_min.max(1),
        }
    }

    /// All fields, those with a tag last.
    #[must_use]
    pub fn fields(&self) -> &[Field] {
        &self.fields
    }

    /// Where a field is among [`Layout::fields`].
    #[must_use]
    pub fn position(&self, name: &str) -> Option<usize> {
        self.fields.iter().position(|field| field.name == name)
    }

    /// Returns the index of the first field with a meaning.
    #[must_use]
    pub fn position_by_role(&self, role: FieldRole) -> Option<usize> {
        self.fields
            .iter()
            .position(|field| field.role == Some(role))
    }

    /// Whether any field in it, however deep, has a meaning.
    #[must_use]
    pub fn mentions(&self, role: FieldRole) -> bool {
        self.fields.iter().any(|field| {
            field.role == Some(role)
                || field
                    .shape
                    .layout()
                    .is_some_and(|inner| inner.mentions(role))
        })
    }
}

impl Shape {
    /// Returns the encoded size, if it is fixed.
    pub(crate) fn width(&self) -> Option<usize> {
        Some(match self {
            Self::Bool | Self::Int8 => 1,
            Self::Int16 | Self::Uint16 => 2,
            Self::Int32 => 4,
            Self::Int64 | Self::Float64 => 8,
            Self::Uuid => 16,
            _ => return None,
        })
    }

    /// The layout of a structure, or of the elements of an array of structures.
    #[must_use]
    pub fn layout(&self) -> Option<&Layout> {
        match self {
            Self::Struct(layout) | Self::Structs(layout) => Some(layout),
            _ => None,
        }
    }
}

impl Field {
    /// Returns the field's default value.
    #[must_use]
    pub fn blank(&'static self) -> Value {
        match (&self.default, &self.shape) {
            (Some(default), _) => default.clone(),
            (None, Shape::Struct(layout)) => Value::Struct(Struct::blank(layout)),
            (None, _) => Value::Null,
        }
    }

    fn bytes_min(&self, is_flexible: bool) -> usize {
        match &self.shape {
            Shape::Struct(_) if self.is_nullable => 1,
            Shape::Struct(layout) => layout.bytes_min,
            shape => shape.width().unwrap_or(match shape {
                _ if is_flexible => 1,
                Shape::Text => 2,
                _ => 4,
            }),
        }
    }
}
