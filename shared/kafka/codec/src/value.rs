//! Dynamically typed messages that follow a layout.

use bytes::Bytes;

use crate::{
    Text,
    schema::{Field, FieldRole, Layout},
};

/// One value of a message. Large values share the memory of their frame.
#[derive(Clone, Debug, PartialEq)]
pub enum Value {
    /// Null, for a nullable field.
    Null,
    /// True or false.
    Bool(bool),
    /// An integer of any wire width.
    Int(i64),
    /// A floating-point number.
    Float(f64),
    /// Sixteen bytes; all zero means none.
    Uuid([u8; 16]),
    /// A string.
    Text(Text),
    /// Bytes or records.
    Bytes(Bytes),
    /// An array of numbers, in wire format.
    Packed(Bytes),
    /// An array of strings or structures.
    List(Vec<Value>),
    /// A structure.
    Struct(Struct),
}

/// A structure, such as the body of a message. It always has a value for every field of its layout.
#[derive(Clone)]
pub struct Struct {
    pub(crate) layout: &'static Layout,
    pub(crate) values: Vec<Value>,
    /// Tagged fields unknown to the layout; forwarded unchanged.
    pub(crate) unknown: Option<Box<[(u32, Bytes)]>>,
}

impl Struct {
    /// Creates a structure with default values.
    #[must_use]
    pub fn blank(layout: &'static Layout) -> Self {
        Self {
            layout,
            values: layout.fields.iter().map(Field::blank).collect(),
            unknown: None,
        }
    }

    /// Converts to another version, dropping the fields it lacks and defaulting the ones it adds.
    #[must_use]
    pub fn in_version(&self, layout: &'static Layout) -> Self {
        let mut other = Self::blank(layout);
        for (field, value) in other.iter_mut() {
            if let Some(same) = self.get(field.name) {
                *value = same.in_version(field.shape.layout());
            }
        }
        other
    }

    /// Returns its layout.
    #[must_use]
    pub fn layout(&self) -> &'static Layout {
        self.layout
    }

    /// The fields with their values.
    pub fn iter(&self) -> impl Iterator<Item = (&'static Field, &Value)> {
        self.layout.fields.iter().zip(&self.values)
    }

    /// Iterates mutably over the fields and their values.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = (&'static Field, &mut Value)> {
        self.layout.fields.iter().zip(&mut self.values)
    }

    /// The value of a field; `None` if this version has no such field.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&Value> {
        self.values.get(self.layout.position(name)?)
    }

    /// Returns the value of a field mutably.
    #[must_use]
    pub fn get_mut(&mut self, name: &str) -> Option<&mut Value> {
        self.values.get_mut(self.layout.position(name)?)
    }

    /// The value of the first field with a meaning.
    #[must_use]
    pub fn by_role(&self, role: FieldRole) -> Option<&Value> {
        self.values.get(self.layout.position_by_role(role)?)
    }

    /// Returns the value of the first field with a meaning mutably.
    #[must_use]
    pub fn by_role_mut(&mut self, role: FieldRole) -> Option<&mut Value> {
        self.values.get_mut(self.layout.position_by_role(role)?)
    }

    /// Sets a field if this version has it.
    pub fn set(&mut self, name: &str, value: Value) {
        if let Some(slot) = self.get_mut(name) {
            *slot = value;
        }
    }

    /// The text of a field; `None` for a missing field, too.
    #[must_use]
    pub fn text(&self, name: &str) -> Option<&str> {
        self.get(name)?.as_text()
    }

    /// The number in a field; `None` for a missing field, too.
    #[must_use]
    pub fn int(&self, name: &str) -> Option<i64> {
        self.get(name)?.as_int()
    }

    /// The structures in an array; none for a missing field, too.
    pub fn structs(&self, name: &str) -> impl Iterator<Item = &Struct> {
        let list = self.get(name).and_then(Value::as_list).unwrap_or_default();
        list.iter().filter_map(Value::as_struct)
    }
}

impl PartialEq for Struct {
    fn eq(&self, other: &Self) -> bool {
        std::ptr::eq(self.layout, other.layout)
            && self.values == other.values
            && self.unknown == other.unknown
    }
}

impl std::fmt::Debug for Struct {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let fields = self.iter().map(|(field, value)| (field.name, value));
        formatter.debug_map().entries(fields).finish()
    }
}

impl Value {
    fn in_version(&self, layout: Option<&'static Layout>) -> Self {
        match (self, layout) {
            (Self::Struct(inner), Some(layout)) => Self::Struct(inner.in_version(layout)),
            (Self::List(elements), Some(_)) => {
                let elements = elements.iter().map(|element| element.in_version(layout));
                Self::List(elements.collect())
            }
            _ => self.clone(),
        }
    }

    /// The text, if it is one.
    #[must_use]
    pub fn as_text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text.as_str()),
            _ => None,
        }
    }

    /// Returns the value if it is an integer.
    #[must_use]
    pub fn as_int(&self) -> Option<i64> {
        match self {
            Self::Int(number) => Some(*number),
            _ => None,
        }
    }

    /// The bytes, if it is bytes or records.
    #[must_use]
    pub fn as_bytes(&self) -> Option<&Bytes> {
        match self {
            Self::Bytes(bytes) => Some(bytes),
            _ => None,
        }
    }

    /// The ID, if it is one and not the zero that stands for none.
    #[must_use]
    pub fn as_id(&self) -> Option<[u8; 16]> {
        match self {
            Self::Uuid(id) if *id != [0; 16] => Some(*id),
            _ => None,
        }
    }

    /// The elements, if it is an array of strings or structures.
    #[must_use]
    pub fn as_list(&self) -> Option<&[Value]> {
        match self {
            Self::List(list) => Some(list),
            _ => None,
        }
    }

    /// Returns the elements mutably.
    #[must_use]
    pub fn as_list_mut(&mut self) -> Option<&mut Vec<Value>> {
        match self {
            Self::List(list) => Some(list),
            _ => None,
        }
    }

    /// The structure, if it is one.
    #[must_use]
    pub fn as_struct(&self) -> Option<&Struct> {
        match self {
            Self::Struct(inner) => Some(inner),
            _ => None,
        }
    }

    /// Returns the structure mutably.
    #[must_use]
    pub fn as_struct_mut(&mut self) -> Option<&mut Struct> {
        match self {
            Self::Struct(inner) => Some(inner),
            _ => None,
        }
    }

    /// The numbers of a packed array of 32-bit ones, such as partitions.
    pub fn int32s(&self) -> impl Iterator<Item = i32> {
        let packed: &[u8] = match self {
            Self::Packed(packed) => packed,
            _ => &[],
        };
        let (numbers, _) = packed.as_chunks::<4>();
        numbers.iter().map(|bytes| i32::from_be_bytes(*bytes))
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::Text(Text::from_string(text))
    }
}

impl From<i64> for Value {
    fn from(number: i64) -> Self {
        Self::Int(number)
    }
}
