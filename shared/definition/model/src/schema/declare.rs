//! The notation in which kinds declare their fields.

use std::ops::RangeInclusive;

use super::{Applies, DefaultValue, Field, Secrecy, Shape};
use crate::read::Label;

pub(crate) const TEXTS: Shape = Shape::List(&Shape::Text);

/// Declares objects. Each becomes a module with the constant `SHAPE`, and a constant for each field that has the field's own
/// name. The value of a field is a [`Shape`] or a [`Field`], and its doc comment is its description.
macro_rules! object {
    ($($name:ident $(tolerating [$($tolerated:literal),+])? { $($(#[doc = $doc:literal])+ $field:ident: $value:expr,)* })+) => {$(
        #[allow(non_upper_case_globals, reason = "a field's constant can be found by its name in documents")]
        pub(crate) mod $name {
            use super::*;

            $(pub(crate) const $field: $crate::schema::Field = $value.field().named(stringify!($field), concat!($($doc),+));)*
            pub(crate) const SHAPE: $crate::schema::Shape = $crate::schema::Shape::Object(&$crate::schema::Object {
                name: stringify!($name),
                fields: &[$($field),*],
                tolerated: &[$($($tolerated),+)?],
            });
        }
    )+};
}
pub(crate) use object;

pub(crate) const fn flag(default: bool) -> Field {
    Field {
        default: DefaultValue::Flag(default),
        ..Shape::Flag.field()
    }
}

pub(crate) const fn texts(default: &'static [&'static str]) -> Field {
    Field {
        default: DefaultValue::Texts(default),
        ..TEXTS.field()
    }
}

pub(crate) const fn integer(range: RangeInclusive<i64>, default: i64) -> Field {
    Field {
        default: DefaultValue::Integer(default),
        ..Shape::Integer(*range.start(), *range.end()).field()
    }
}

/// A name of the enum `L`, which gives the default too.
pub(crate) const fn choice<L: Label + Default>() -> Field {
    Field {
        default: DefaultValue::Label(|| L::default().label()),
        ..one_of::<L>().field()
    }
}

/// A name of the enum `L`.
pub(crate) const fn one_of<L: Label>() -> Shape {
    Shape::Choice(|| {
        L::LABELS
            .iter()
            .map(|(name, _)| *name)
            .filter(|name| !name.is_empty())
            .collect()
    })
}

impl Shape {
    /// Returns a field of this shape, without a name or a default.
    #[must_use]
    pub const fn field(self) -> Field {
        Field {
            name: "",
            description: "",
            shape: self,
            default: DefaultValue::None,
            v2_default: DefaultValue::None,
            has_safe_default: false,
            v2_when: &[],
            is_required: false,
            applies: &[],
            secrecy: Secrecy::Public,
            accepts_references: false,
            since: None,
            value_since: &[],
        }
    }

    pub(crate) const fn required(self) -> Field {
        Field {
            is_required: true,
            ..self.field()
        }
    }

    pub(crate) const fn or(self, default: &'static str) -> Field {
        Field {
            default: DefaultValue::Text(default),
            ..self.field()
        }
    }

    pub(crate) const fn applies(self, conditions: &'static [Applies<'static>]) -> Field {
        self.field().applies(conditions)
    }

    /// Allows any further field in an object.
    pub(crate) const fn open(self) -> Self {
        match self {
            Self::Object(object) => Self::Open(object),
            other => other,
        }
    }
}

impl Field {
    pub(crate) const fn field(self) -> Self {
        self
    }

    /// States when the field has an effect. The first condition that fails is reported.
    pub(crate) const fn applies(self, applies: &'static [Applies<'static>]) -> Self {
        Self { applies, ..self }
    }

    /// Gives the field another default in `tidegate/v2`.
    pub(crate) const fn in_v2(self, v2_default: DefaultValue) -> Self {
        Self { v2_default, ..self }
    }

    /// Gives the field a value that every format writes if it is absent. Edges still read an absent field as its plain default.
    pub(crate) const fn safe_default(self, value: DefaultValue) -> Self {
        Self {
            v2_default: value,
            has_safe_default: true,
            ..self
        }
    }

    /// Restricts where the safe default, or that of `tidegate/v2`, is written.
    pub(crate) const fn v2_when(self, v2_when: &'static [Applies<'static>]) -> Self {
        Self { v2_when, ..self }
    }

    /// States the feature level that introduces the field, and everything inside it.
    #[must_use]
    pub const fn since(self, level: u32) -> Self {
        Self {
            since: Some(level),
            ..self
        }
    }

    /// States the feature levels that introduce some values of the field.
    #[must_use]
    pub const fn value_since(self, value_since: &'static [(&'static str, u32)]) -> Self {
        Self {
            value_since,
            ..self
        }
    }

    /// Names the field. `name` can be a raw identifier.
    #[must_use]
    pub const fn named(self, name: &'static str, description: &'static str) -> Self {
        let name = match name.as_bytes() {
            [b'r', b'#', ..] => name.split_at(2).1,
            _ => name,
        };
        Self {
            name,
            description: description.trim_ascii_start(),
            ..self
        }
    }

    /// Returns the default of a string; empty if it has none.
    pub(crate) const fn default_text(self) -> &'static str {
        match self.default {
            DefaultValue::Text(text) => text,
            _ => "",
        }
    }
}
