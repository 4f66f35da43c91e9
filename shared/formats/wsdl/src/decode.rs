//! Reads the envelope of a response into its JSON form. What the schema does not declare is kept as text and objects.

use std::collections::HashMap;

use roxmltree::Node;
use serde_json::{Map, Value};

use crate::{
    Complex, MessageError, Operation, Scalar, SoapVersion, TEXT_KEY, Type, Wsdl,
    xml::{self, DEPTH_MAX, XSI, local, namespace},
};

/// By how much references of the SOAP encoding may enlarge a response.
const EXPANSION_MAX: usize = 8;

/// The response of an operation.
#[derive(Debug, PartialEq)]
pub enum Reply {
    /// The output.
    Output(Value),
    /// A fault.
    Fault {
        /// Its code without a prefix, such as `Client` or `Receiver`.
        code: String,
        /// Its reason.
        message: String,
        /// Its details; `null` if there are none.
        detail: Value,
    },
}

impl Wsdl {
    /// Reads the response to an operation.
    ///
    /// # Errors
    /// The text is not a SOAP envelope, or exceeds a limit.
    pub fn decode(&self, operation: &Operation, text: &str) -> Result<Reply, MessageError> {
        let document = xml::parse(text).map_err(|error| MessageError::new(error.to_string()))?;
        let root = document.root_element();
        let body = xml::child(root, "Body").filter(|_| is_soap(root, "Envelope"));
        let body = body.ok_or_else(|| MessageError::new("not a SOAP envelope"))?;
        let mut reader = Reader {
            wsdl: self,
            targets: HashMap::new(),
            budget: text.len().saturating_mul(EXPANSION_MAX),
        };
        let first = body.first_element_child();
        if let Some(fault) = first.filter(|first| is_soap(*first, "Fault")) {
            return reader.fault(fault);
        }
        let output = operation.output.as_ref();
        if output.is_some_and(|output| output.is_encoded) {
            let identified = body
                .descendants()
                .filter_map(|node| Some((node.attribute("id")?, node)));
            reader.targets = identified.collect();
        }
        let is_wrapped = output.is_some_and(|output| output.wrapper.is_some());
        let node = first.filter(|_| is_wrapped).unwrap_or(body);
        let content = output.map_or(Type::Any, |output| output.content);
        Ok(Reply::Output(match reader.value(node, content, 0)? {
            Value::String(text) if text.trim().is_empty() => Value::Object(Map::new()),
            value => value,
        }))
    }
}

fn is_soap<'d>(node: Node<'d, 'd>, name: &str) -> bool {
    let namespaces = [SoapVersion::V11, SoapVersion::V12].map(SoapVersion::envelope);
    local(node) == name && namespaces.contains(&namespace(node))
}

/// Adds a value to an object. A key that occurs again becomes a list.
pub(crate) fn append(object: &mut Map<String, Value>, key: &str, value: Value) {
    match object.get_mut(key) {
        Some(Value::Array(items)) => items.push(value),
        Some(first) => *first = Value::Array(vec![first.take(), value]),
        None => drop(object.insert(key.to_owned(), value)),
    }
}

struct Reader<'d> {
    wsdl: &'d Wsdl,
    /// The elements that references of the SOAP encoding may name.
    targets: HashMap<&'d str, Node<'d, 'd>>,
    /// Remaining bytes of names and text.
    budget: usize,
}

impl<'d> Reader<'d> {
    fn fault(&mut self, fault: Node<'d, 'd>) -> Result<Reply, MessageError> {
        let text = |old: &str, outer: &str, inner: &str| {
            let new = || xml::child(xml::child(fault, outer)?, inner);
            let node = xml::child(fault, old).or_else(new);
            node.map(xml::text_of).unwrap_or_default()
        };
        let code = text("faultcode", "Code", "Value");
        let detail = xml::child(fault, "detail").or_else(|| xml::child(fault, "Detail"));
        let detail = detail.map(|detail| self.value(detail, Type::Any, 0));
        Ok(Reply::Fault {
            code: code
                .trim()
                .rsplit(':')
                .next()
                .unwrap_or_default()
                .to_owned(),
            message: text("faultstring", "Reason", "Text").trim().to_owned(),
            detail: detail.transpose()?.unwrap_or_default(),
        })
    }

    fn value(
        &mut self,
        node: Node<'d, 'd>,
        content: Type,
        depth: usize,
    ) -> Result<Value, MessageError> {
        let reference = node.attribute("href").or_else(|| node.attribute("ref"));
        let target = reference.and_then(|id| self.targets.get(id.trim_start_matches('#')));
        let node = target.copied().unwrap_or(node);
        let text = xml::text_of(node);
        let attributes = node
            .attributes()
            .map(|one| one.name().len() + one.value().len());
        let children = node.children().map(|child| 1 + local(child).len());
        let bytes = text.len() + attributes.chain(children).sum::<usize>();
        match self
            .budget
            .checked_sub(bytes)
            .filter(|_| depth <= DEPTH_MAX)
        {
            Some(rest) => self.budget = rest,
            None => {
                return Err(MessageError::new(
                    "its references are cyclic, or expand too much",
                ));
            }
        }
        if matches!(node.attribute((XSI, "nil")), Some("true" | "1")) {
            return Ok(Value::Null);
        }
        let wsdl = self.wsdl;
        if let Some(scalar) = wsdl.scalar(content)
            && node.first_element_child().is_none()
        {
            return Ok(scalar.read(&text));
        }
        let complex = wsdl.complex(content);
        if let Some(array) = complex.filter(|complex| complex.is_array) {
            let content = array.fields.first().map_or(Type::Any, |item| item.content);
            let items = node.children().filter(Node::is_element);
            return items
                .map(|item| self.value(item, content, depth + 1))
                .collect();
        }
        let mut object = self.fields(node, complex, depth)?;
        if complex.is_none() && object.is_empty() {
            return Ok(Value::String(text));
        }
        if !text.trim().is_empty() {
            object.insert(TEXT_KEY.to_owned(), self.simple(complex, TEXT_KEY, &text));
        }
        Ok(Value::Object(object))
    }

    fn fields(
        &mut self,
        node: Node<'d, 'd>,
        complex: Option<&Complex>,
        depth: usize,
    ) -> Result<Map<String, Value>, MessageError> {
        let mut object = Map::new();
        for attribute in node.attributes() {
            let key = format!("@{}", attribute.name());
            let is_declared = complex.is_some_and(|complex| complex.field(&key).is_some());
            let is_technical = attribute.namespace().is_some_and(is_technical)
                || (key == "@id" && !self.targets.is_empty() && !is_declared);
            if !is_technical {
                let value = self.simple(complex, &key, attribute.value());
                object.insert(key, value);
            }
        }
        for child in node.children().filter(Node::is_element) {
            let key = local(child);
            let field = complex.and_then(|complex| complex.field(key));
            let content = field.map_or(Type::Any, |field| field.content);
            let value = self.value(child, content, depth + 1)?;
            if field.is_some_and(|field| field.is_repeated) && !object.contains_key(key) {
                object.insert(key.to_owned(), Value::Array(Vec::new()));
            }
            append(&mut object, key, value);
        }
        Ok(object)
    }

    fn simple(&self, complex: Option<&Complex>, key: &str, text: &str) -> Value {
        let field = complex.and_then(|complex| complex.field(key));
        let scalar = field.and_then(|field| self.wsdl.scalar(field.content));
        scalar.unwrap_or(Scalar::Text).read(text)
    }
}

/// Whether the attributes of a namespace belong to the protocol instead of the message.
fn is_technical(namespace: &str) -> bool {
    let is_of =
        |version: SoapVersion| [version.envelope(), version.encoding()].contains(&namespace);
    namespace == XSI || is_of(SoapVersion::V11) || is_of(SoapVersion::V12)
}
