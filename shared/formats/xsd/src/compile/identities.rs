//! `unique`, `key` and `keyref`.

use super::compiler::Compiler;
use crate::SchemaError;
use crate::identity::{Identity, Path, Rule};
use crate::name::Name;
use crate::schema::Element;
use crate::tree::Node;

/// Position and field count of a constraint. A `keyref` has only a position.
pub(super) struct Declared {
    position: u64,
    fields: Option<usize>,
}

/// Whether an element of a schema is an identity constraint.
pub(super) fn is_identity(node: &Node) -> bool {
    matches!(&*node.name, "unique" | "key" | "keyref")
}

impl Compiler<'_> {
    /// Reads an identity constraint.
    pub(super) fn identity(&mut self, node: &Node) -> Result<Identity, SchemaError> {
        self.charge(1 + node.children.len(), node)?;
        let name = node.declared(self.target.clone())?;
        let rule = match &*node.name {
            "unique" => Rule::Unique,
            "key" => Rule::Key,
            "keyref" => match node.reference("refer")? {
                Some(key) => Rule::Reference(key.clone()),
                None => return Err(node.error("no refer", "the name of a key or unique")),
            },
            other => return Err(node.error(other, "unique, key or keyref")),
        };
        let is_reference = matches!(rule, Rule::Reference(_));
        node.allow(if is_reference {
            &["name", "refer"]
        } else {
            &["name"]
        })?;
        let parts = match node.children.split_first() {
            Some((selector, fields)) if *selector.name == *"selector" && !fields.is_empty() => {
                Some((selector, fields))
            }
            _ => None,
        };
        let Some((selector, fields)) = parts else {
            return Err(node.error("its content", "one selector, then at least one field"));
        };
        if let Some(other) = fields.iter().find(|field| *field.name != *"field") {
            return Err(node.error(&other.name, "field"));
        }
        let paths = |part: &Node| -> Result<Vec<Path>, SchemaError> {
            part.allow(&["xpath"])?;
            let paths = part.paths.clone();
            let expected = "an XPath of child elements, which may begin with .//, and end with an attribute in a field";
            paths.ok_or_else(|| {
                let found = part.attribute("xpath").unwrap_or("no xpath");
                part.error(format!("{found:?}"), expected)
            })
        };
        let identity = Identity {
            rule,
            selector: paths(selector)?,
            fields: fields.iter().map(paths).collect::<Result<_, _>>()?,
            name,
        };
        if identity
            .selector
            .iter()
            .any(|path| path.attribute.is_some())
        {
            return Err(selector.error("an attribute", "elements"));
        }
        let declared = Declared {
            position: node.position,
            fields: (!is_reference).then_some(identity.fields.len()),
        };
        // A group's elements are compiled once per reference to the group.
        let known = self.identities.insert(identity.name.clone(), declared);
        match known {
            Some(known) if known.position != node.position => {
                Err(node.error("a second declaration of the name", "one"))
            }
            _ => Ok(identity),
        }
    }

    /// Validates the targets of all `keyref`s and returns their names.
    pub(super) fn referred(&self, elements: &[Element]) -> Result<Vec<Name>, String> {
        let mut referred = Vec::new();
        for identity in elements.iter().flat_map(|element| &element.identities) {
            let Rule::Reference(key) = &identity.rule else {
                continue;
            };
            let fields = self.identities.get(key).and_then(|known| known.fields);
            if fields != Some(identity.fields.len()) {
                return Err(format!("the keyref {} to {key}", identity.name));
            }
            referred.push(key.clone());
        }
        Ok(referred)
    }
}
