//! One view of the model's schema and of the JSON Schemas of plugins.

use std::sync::LazyLock;

use serde_json::Value;
use tidegate_model::{
    is_same_label,
    lenient::Lenient as _,
    outline::Part,
    schema::{Registry, Shape},
};
use tidegate_policies::{Keywords, plugin_schemas, resolved};

type Plugins = Vec<(&'static str, Value)>;

/// The schema of one value of a document.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Node {
    Declared(Shape),
    Plugin {
        root: &'static Value,
        schema: &'static Value,
    },
}

impl Node {
    const ANY: Self = Self::Declared(Shape::Any);

    /// Returns the schema of a field of `object`; `None` if no such field is declared.
    pub(crate) fn field(self, name: &str, object: &Value) -> Option<Self> {
        match self {
            Self::Declared(Shape::Object(own) | Shape::Open(own)) => {
                let field = own.fields.iter().find(|field| field.name == name)?;
                Some(Self::selected(field.shape, object))
            }
            Self::Declared(Shape::Map(item)) => Some(Self::Declared(*item)),
            Self::Declared(_) => None,
            Self::Plugin { root, schema } => {
                let field = Keywords::of(schema).property(name);
                let of_map = schema
                    .get("additionalProperties")
                    .filter(|one| one.is_object());
                Some(Self::in_plugin(root, field.or(of_map)?))
            }
        }
    }

    /// Returns the schema of a list's items; `None` if it is not that of a list.
    pub(crate) fn item(self) -> Option<Self> {
        match self {
            Self::Declared(Shape::List(item)) => Some(Self::Declared(*item)),
            Self::Declared(_) => None,
            Self::Plugin { root, schema } => Some(Self::in_plugin(root, schema.get("items")?)),
        }
    }

    /// Returns the names of an enum.
    pub(crate) fn choices(self) -> Vec<&'static str> {
        match self {
            Self::Declared(shape) => shape.choices(),
            Self::Plugin { schema, .. } => {
                let list = |name: &str| <&[Value]>::of_field(schema.get(name));
                let described = list("oneOf").iter().filter_map(|one| one.get("const"));
                described
                    .chain(list("enum"))
                    .filter_map(Value::as_str)
                    .collect()
            }
        }
    }

    /// Resolves a shape that depends on another field of `object`.
    pub(crate) fn selected(shape: Shape, object: &Value) -> Self {
        match shape {
            Shape::ByType(shapes) => {
                let kind = Part::of(object).kind.unwrap_or_default();
                let found = shapes.iter().find(|(name, _)| is_same_label(name, kind));
                found.map_or(Self::ANY, |(_, shape)| Self::Declared(*shape))
            }
            Shape::Plugin(registry) => {
                let name = <&str>::of_field(object.get(registry.selector()));
                plugin(registry, name).map_or(Self::ANY, |root| Self::in_plugin(root, root))
            }
            other => Self::Declared(other),
        }
    }

    pub(crate) fn in_plugin(root: &'static Value, schema: &'static Value) -> Self {
        let schema = resolved(root, schema);
        Self::Plugin { root, schema }
    }
}

/// Returns the schema of a plugin, under any name that edges accept.
pub(crate) fn plugin(registry: Registry, name: &str) -> Option<&'static Value> {
    let name = match registry {
        Registry::Policies => tidegate_policies::find(name)?.name(),
        Registry::Security | Registry::Resources => name,
    };
    let is_named =
        |own: &str| own == name || (registry == Registry::Security && is_same_label(own, name));
    let (_, schema) = plugins(registry).iter().find(|(own, _)| is_named(own))?;
    Some(schema)
}

pub(crate) fn plugins(registry: Registry) -> &'static [(&'static str, Value)] {
    static POLICIES: LazyLock<Plugins> = LazyLock::new(|| plugin_schemas(Registry::Policies));
    static SECURITY: LazyLock<Plugins> = LazyLock::new(|| plugin_schemas(Registry::Security));
    static RESOURCES: LazyLock<Plugins> = LazyLock::new(|| plugin_schemas(Registry::Resources));
    match registry {
        Registry::Policies => POLICIES.as_slice(),
        Registry::Security => SECURITY.as_slice(),
        Registry::Resources => RESOURCES.as_slice(),
    }
}
