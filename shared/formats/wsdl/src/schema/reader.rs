//! Resolves the types of elements and attributes. Complex types are queued, so recursive ones need no recursion.

use std::collections::HashMap;

use roxmltree::{Node, NodeId};

use super::globals::{Globals, is_builtin, undefined};
use crate::{
    Complex, Enumeration, Field, Scalar, Type, WsdlError,
    xml::{self, Name, local},
};

/// Maximum number of nodes that are visited. Inheritance and groups can multiply them.
const STEPS_MAX: usize = 2_000_000;
/// Maximum number of fields of all types, with inherited ones.
const FIELDS_MAX: usize = 100_000;
/// Maximum length of a chain of base types and groups.
const DEPTH_MAX: usize = 64;
/// Maximum total length of the namespaces, which every envelope declares.
const DECLARATIONS_BYTES_MAX: usize = 16 * 1024;
/// Built-in types that documents name without their namespace, besides those that are not text.
const TEXT_TYPES: &[&str] = &["string", "anyType", "date", "dateTime", "base64Binary"];

/// The types of a document that have been asked for.
pub(crate) struct Reader<'d> {
    pub globals: Globals<'d>,
    pub types: Vec<Complex>,
    pub enumerations: Vec<Enumeration>,
    pub declarations: String,
    prefixes: HashMap<&'d str, usize>,
    known: HashMap<NodeId, Type>,
    pub(super) queue: Vec<(usize, Node<'d, 'd>)>,
    steps: usize,
    fields: usize,
}

impl<'d> Reader<'d> {
    pub(crate) fn new(globals: Globals<'d>) -> Self {
        Self {
            globals,
            types: Vec::new(),
            enumerations: Vec::new(),
            declarations: String::new(),
            prefixes: HashMap::new(),
            known: HashMap::new(),
            queue: Vec::new(),
            steps: 0,
            fields: 0,
        }
    }

    /// Returns the child elements, and counts them against the limit of work.
    pub(crate) fn children(&mut self, node: Node<'d, 'd>) -> Result<Vec<Node<'d, 'd>>, WsdlError> {
        self.steps += 1 + node.children().count();
        if self.steps > STEPS_MAX {
            let expected = format!("definitions that expand to at most {STEPS_MAX} nodes");
            return Err(WsdlError::at(node, "more nodes", &expected));
        }
        Ok(node.children().filter(Node::is_element).collect())
    }

    /// Returns a name as envelopes write it.
    pub(crate) fn tag(&mut self, node: Node<'d, 'd>, name: Name<'d>) -> Result<String, WsdlError> {
        let (namespace, name) = name;
        match namespace {
            "" => return Ok(name.to_owned()),
            roxmltree::NS_XML_URI => return Ok(format!("xml:{name}")),
            _ => {}
        }
        let next = self.prefixes.len();
        let number = *self.prefixes.entry(namespace).or_insert(next);
        if number == next {
            self.declarations += &format!(" xmlns:ns{number}=\"");
            let escaped = xml::escape(namespace, &mut self.declarations);
            self.declarations.push('"');
            if escaped.is_err() || self.declarations.len() > DECLARATIONS_BYTES_MAX {
                let expected = format!("at most {DECLARATIONS_BYTES_MAX} bytes of namespaces");
                return Err(WsdlError::at(node, "more namespaces", &expected));
            }
        }
        Ok(format!("ns{number}:{name}"))
    }

    /// Returns the optional field for the declaration of an element or attribute, or for a part with a type.
    pub(crate) fn field(&mut self, node: Node<'d, 'd>) -> Result<Field, WsdlError> {
        self.fields += 1;
        if self.fields > FIELDS_MAX {
            let expected = format!("at most {FIELDS_MAX} elements and attributes");
            return Err(WsdlError::at(node, "more fields", &expected));
        }
        let name = xml::name_of(node)?;
        let tag = self.tag(node, (namespace_of(node), name))?;
        let is_attribute = local(node) == "attribute";
        let (content, type_tag) = match node.attribute("type") {
            Some(written) => self.named_type(node, written)?,
            None => match self.inline_type(node, 0)? {
                Some(content) => (content, None),
                None if is_attribute => (Type::Scalar(Scalar::Text), None),
                None => (Type::Any, None),
            },
        };
        let key = format!("{}{name}", if is_attribute { "@" } else { "" });
        Ok(Field {
            is_nillable: matches!(node.attribute("nillable"), Some("true" | "1")),
            type_tag,
            ..Field::optional(&key, tag, content)
        })
    }

    /// Returns the type that an attribute of `node` names, and its tag.
    pub(super) fn named_type(
        &mut self,
        node: Node<'d, 'd>,
        written: &'d str,
    ) -> Result<(Type, Option<String>), WsdlError> {
        let name = xml::resolve(node, written)?;
        let content = self.type_by_name(node, name, 0)?;
        let is_stated = content != Type::Any && xml::is_name(name.1);
        let tag = is_stated.then(|| self.tag(node, name)).transpose()?;
        Ok((content, tag))
    }

    pub(super) fn type_by_name(
        &mut self,
        node: Node<'d, 'd>,
        name: Name<'d>,
        depth: usize,
    ) -> Result<Type, WsdlError> {
        if let Some(definition) = self.globals.find("type", name) {
            return self.type_of(definition, depth + 1);
        }
        let scalar = Scalar::of_builtin(name.1);
        if !is_builtin(name.0) && scalar == Scalar::Text && !TEXT_TYPES.contains(&name.1) {
            return Err(undefined(node, "type", name));
        }
        Ok(match name.1 {
            "anyType" | "Array" | "Struct" => Type::Any,
            _ => Type::Scalar(scalar),
        })
    }

    fn inline_type(&mut self, node: Node<'d, 'd>, depth: usize) -> Result<Option<Type>, WsdlError> {
        let mut children = self.children(node)?.into_iter();
        let inline = children.find(|one| matches!(local(*one), "complexType" | "simpleType"));
        inline.map(|one| self.type_of(one, depth + 1)).transpose()
    }

    fn type_of(&mut self, definition: Node<'d, 'd>, depth: usize) -> Result<Type, WsdlError> {
        if let Some(known) = self.known.get(&definition.id()) {
            return Ok(*known);
        }
        check_depth(definition, depth)?;
        let content = if local(definition) == "complexType" {
            self.queue.push((self.types.len(), definition));
            self.add(Complex::default())
        } else {
            self.simple_type(definition, depth)?
        };
        self.known.insert(definition.id(), content);
        Ok(content)
    }

    pub(crate) fn add(&mut self, complex: Complex) -> Type {
        self.types.push(complex);
        Type::Complex(self.types.len() - 1)
    }

    fn simple_type(&mut self, definition: Node<'d, 'd>, depth: usize) -> Result<Type, WsdlError> {
        // Lists and unions are text.
        let Some(restriction) = xml::child(definition, "restriction") else {
            return Ok(Type::Scalar(Scalar::Text));
        };
        let base = match restriction.attribute("base") {
            Some(base) => {
                self.type_by_name(restriction, xml::resolve(restriction, base)?, depth)?
            }
            None => self.inline_type(restriction, depth)?.unwrap_or(Type::Any),
        };
        let (base, scalar) = match base {
            Type::Scalar(scalar) => (base, scalar),
            Type::Enumeration(index) => (base, self.enumerations[index].scalar),
            Type::Complex(_) | Type::Any => (Type::Scalar(Scalar::Text), Scalar::Text),
        };
        let facets = self.children(restriction)?.into_iter();
        let values = facets.filter(|facet| local(*facet) == "enumeration");
        let values = values.filter_map(|facet| facet.attribute("value").map(str::to_owned));
        let values: Vec<_> = values.collect();
        if values.is_empty() {
            return Ok(base);
        }
        self.enumerations.push(Enumeration {
            name: type_name(definition).to_owned(),
            scalar,
            values,
        });
        Ok(Type::Enumeration(self.enumerations.len() - 1))
    }
}

pub(super) fn check_depth(node: Node<'_, '_>, depth: usize) -> Result<(), WsdlError> {
    if depth <= DEPTH_MAX {
        return Ok(());
    }
    let expected = format!("at most {DEPTH_MAX} levels of base types and groups, without a cycle");
    Err(WsdlError::at(node, "more levels", &expected))
}

/// Returns the name of a type, or of the element around an anonymous one.
pub(super) fn type_name<'d>(definition: Node<'d, 'd>) -> &'d str {
    let name = definition.ancestors().find_map(|one| one.attribute("name"));
    crate::error::shortened(name.unwrap_or_default())
}

/// Returns the namespace of a declared element or attribute. A part has none.
fn namespace_of<'d>(declaration: Node<'d, 'd>) -> &'d str {
    let Some(schema) = declaration.ancestors().find(|one| local(*one) == "schema") else {
        return "";
    };
    let default = match local(declaration) {
        "attribute" => schema.attribute("attributeFormDefault"),
        _ => schema.attribute("elementFormDefault"),
    };
    let is_qualified = declaration.parent() == Some(schema)
        || declaration.attribute("form").or(default) == Some("qualified");
    let target = schema.attribute("targetNamespace");
    target.filter(|_| is_qualified).unwrap_or_default()
}
