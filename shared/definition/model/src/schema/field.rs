//! Fields, and the shapes of their values.

use std::ops::Deref;

use serde_json::Value;

use super::applies::Applies;

/// A field of an object. It dereferences to its name.
#[derive(Clone, Copy, Debug)]
pub struct Field {
    /// Its name in documents.
    pub name: &'static str,
    /// What it means, for users.
    pub description: &'static str,
    /// What it holds.
    pub shape: Shape,
    /// What applies if it is absent.
    pub default: DefaultValue,
    /// What `tidegate/v2` writes if it is absent; [`DefaultValue::None`] if the editions agree.
    pub v2_default: DefaultValue,
    /// Whether that is a safe default, which every other format gets too.
    pub has_safe_default: bool,
    /// The conditions, besides `applies`, under which `tidegate/v2` writes that default, or those of the fields inside.
    pub v2_when: &'static [Applies<'static>],
    /// Whether it must be present.
    pub is_required: bool,
    /// The conditions that must all hold for it to have an effect.
    pub applies: &'static [Applies<'static>],
    /// Whether its value is masked.
    pub secrecy: Secrecy,
    /// Whether it accepts `#secrets`. The fields above it in its configuration must do so too.
    pub accepts_references: bool,
    /// The feature level that introduced it; `None` if every supported release has it.
    pub since: Option<u32>,
    /// The values that are newer than the field, each with the level that introduced it.
    pub value_since: &'static [(&'static str, u32)],
}

/// Whether a value is masked in audit records, traces, logs, scores and errors.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Secrecy {
    /// It is shown.
    #[default]
    Public,
    /// It is masked because it can be a credential, such as a key that is either public or shared.
    Sensitive,
    /// It is a credential: it is masked, and lowers the score if it is written in clear text.
    Secret,
}

/// The fields of one kind of object.
#[derive(Debug)]
pub struct Object {
    /// Unique among all objects.
    pub name: &'static str,
    /// In the order of the manual.
    pub fields: &'static [Field],
    /// The names of further fields that are accepted: older spellings, and those that only Gravitee uses.
    pub tolerated: &'static [&'static str],
}

/// The type of a value. Readers also accept a number or a boolean in quotes, and a choice in any letter case.
#[derive(Clone, Copy, Debug)]
pub enum Shape {
    /// Any value.
    Any,
    /// A string.
    Text,
    /// A string or a number.
    Scalar,
    /// A boolean.
    Flag,
    /// A whole number from the first bound to the second.
    Integer(i64, i64),
    /// One of the names of an enum.
    Choice(fn() -> Vec<&'static str>),
    /// One of these words.
    Words(&'static [&'static str]),
    /// An object whose unknown fields are reported.
    Object(&'static Object),
    /// An object that can have any further field.
    Open(&'static Object),
    /// A list.
    List(&'static Shape),
    /// An object whose keys the user chooses.
    Map(&'static Shape),
    /// The shape that the field `type` beside it selects. Those of other types are not inspected.
    ByType(&'static [(&'static str, Shape)]),
    /// The configuration of a plugin, which declares its own schema.
    Plugin(Registry),
}

/// A set of plugins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Registry {
    /// The policies of steps.
    Policies,
    /// The security types of plans.
    Security,
    /// The types of resources.
    Resources,
}

/// The value of an absent field.
#[derive(Clone, Copy, Debug)]
pub enum DefaultValue {
    /// It has none, or its description says which.
    None,
    /// A boolean.
    Flag(bool),
    /// A whole number.
    Integer(i64),
    /// A string.
    Text(&'static str),
    /// A list of strings.
    Texts(&'static [&'static str]),
    /// The name of an enum's default.
    Label(fn() -> &'static str),
}

impl Field {
    /// Returns its description, followed by the conditions under which it applies.
    #[must_use]
    pub fn documentation(&self) -> String {
        let conditions = self.applies.iter().map(|rule| rule.describe());
        conditions.fold(self.description.to_owned(), |text, next| {
            format!("{text} {next}")
        })
    }

    /// Returns whether it has no effect under any condition.
    #[must_use]
    pub const fn never_applies(&self) -> bool {
        matches!(self.applies, [Applies::Never | Applies::NotEnforced(_)])
    }
}

impl Deref for Field {
    type Target = str;

    fn deref(&self) -> &str {
        self.name
    }
}

impl Shape {
    /// Returns the fields of an object, or of the objects in a list or map.
    #[must_use]
    pub const fn fields(self) -> &'static [Field] {
        match self {
            Self::Object(object) | Self::Open(object) => object.fields,
            Self::List(item) | Self::Map(item) => item.fields(),
            _ => &[],
        }
    }

    /// Returns the allowed names of a choice; none for another shape.
    #[must_use]
    pub fn choices(self) -> Vec<&'static str> {
        match self {
            Self::Choice(names) => names(),
            Self::Words(words) => words.to_vec(),
            _ => Vec::new(),
        }
    }

    /// Returns its type in words, such as `list of strings`.
    #[must_use]
    pub fn describe(self) -> String {
        let of = |container: &str, item: &Self| match item {
            Self::Any => container.to_owned(),
            Self::Text | Self::Scalar => format!("{container} of strings"),
            Self::Integer(..) => format!("{container} of integers"),
            Self::Choice(_) | Self::Words(_) => format!("{container} of {}", item.describe()),
            _ => format!("{container} of objects"),
        };
        match self {
            Self::Any => "any".to_owned(),
            Self::Text => "string".to_owned(),
            Self::Scalar => "string or number".to_owned(),
            Self::Flag => "boolean".to_owned(),
            Self::Integer(min, max) if max >= i32::MAX.into() => format!("integer from {min}"),
            Self::Integer(min, max) => format!("integer from {min} to {max}"),
            Self::Choice(_) | Self::Words(_) => self.choices().join(" | "),
            Self::List(item) => of("list", item),
            Self::Map(item) => of("map", item),
            Self::Object(_) | Self::Open(_) | Self::ByType(_) | Self::Plugin(_) => {
                "object".to_owned()
            }
        }
    }
}

impl Registry {
    /// Returns the name of the field that names the plugin.
    #[must_use]
    pub fn selector(self) -> &'static str {
        match self {
            Self::Policies => "policy",
            Self::Security | Self::Resources => "type",
        }
    }
}

impl DefaultValue {
    /// Returns it as JSON; null if there is none.
    #[must_use]
    pub fn to_json(self) -> Value {
        match self {
            Self::None => Value::Null,
            Self::Flag(flag) => flag.into(),
            Self::Integer(number) => number.into(),
            Self::Text(text) => text.into(),
            Self::Texts(texts) => texts.into(),
            Self::Label(label) => label().into(),
        }
    }
}
