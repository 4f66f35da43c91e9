//! The named definitions of a document, and references to them.

use std::collections::{HashMap, HashSet};

use roxmltree::Node;

use crate::{
    SoapVersion, WsdlError,
    error::shortened,
    xml::{self, Name, local},
};

/// Whether the definitions of a namespace are known without a schema.
pub(crate) fn is_builtin(namespace: &str) -> bool {
    // Drafts of XML Schema had other years.
    (namespace.starts_with("http://www.w3.org/") && namespace.ends_with("/XMLSchema"))
        || namespace == roxmltree::NS_XML_URI
        || namespace == SoapVersion::V11.encoding()
        || namespace == SoapVersion::V12.encoding()
}

/// Definitions by kind, such as `message`, and name. Simple and complex types have the kind `type`.
pub(crate) struct Globals<'d> {
    exact: HashMap<(&'d str, Name<'d>), Node<'d, 'd>>,
    /// Documents in use often get the namespace of a reference wrong.
    by_local_name: HashMap<(&'d str, &'d str), Node<'d, 'd>>,
}

impl<'d> Globals<'d> {
    /// Fails if the document needs another one.
    pub(crate) fn of(definitions: Node<'d, 'd>) -> Result<Self, WsdlError> {
        let types = definitions.children().filter(|one| local(*one) == "types");
        let schemas = types.flat_map(|types| types.children());
        let schemas: Vec<_> = schemas.filter(|one| local(*one) == "schema").collect();
        let target = |node: &Node<'d, 'd>| node.attribute("targetNamespace").unwrap_or_default();
        let inline: HashSet<_> = schemas.iter().map(target).collect();
        let mut globals = Self {
            exact: HashMap::new(),
            by_local_name: HashMap::new(),
        };
        for parent in schemas.iter().chain([&definitions]) {
            for node in parent.children().filter(Node::is_element) {
                check_import(node, &inline)?;
                let Some(name) = node.attribute("name") else {
                    continue;
                };
                let kind = match local(node) {
                    "simpleType" | "complexType" => "type",
                    kind => kind,
                };
                let (exact, loose) = ((kind, (target(parent), name)), (kind, name));
                globals.exact.entry(exact).or_insert(node);
                globals.by_local_name.entry(loose).or_insert(node);
            }
        }
        Ok(globals)
    }

    pub(crate) fn find(&self, kind: &'d str, name: Name<'d>) -> Option<Node<'d, 'd>> {
        let loose = || self.by_local_name.get(&(kind, name.1));
        let found = self.exact.get(&(kind, name));
        found
            .or_else(|| loose().filter(|_| !is_builtin(name.0)))
            .copied()
    }

    /// Returns the definition that an attribute of `node` names.
    pub(crate) fn follow(
        &self,
        node: Node<'d, 'd>,
        attribute: &str,
        kind: &'d str,
    ) -> Result<Node<'d, 'd>, WsdlError> {
        let name = xml::resolve(node, xml::required(node, attribute)?)?;
        self.find(kind, name)
            .ok_or_else(|| undefined(node, kind, name))
    }
}

pub(super) fn undefined(node: Node<'_, '_>, kind: &str, name: Name<'_>) -> WsdlError {
    let found = format!("the {kind} {:?}", shortened(name.1));
    WsdlError::at(node, found, "one that the document defines")
}

/// Rejects a reference to another document, unless it is for a schema that is there anyway.
fn check_import(node: Node<'_, '_>, inline: &HashSet<&str>) -> Result<(), WsdlError> {
    if !matches!(local(node), "import" | "include" | "redefine" | "override") {
        return Ok(());
    }
    let is_present = |namespace: &str| inline.contains(namespace) || is_builtin(namespace);
    let schema = node.attribute("schemaLocation");
    let schema = schema.filter(|_| !node.attribute("namespace").is_some_and(is_present));
    let Some(location) = node.attribute("location").or(schema) else {
        return Ok(());
    };
    let found = format!("an import of {:?}", shortened(location));
    let expected = "an import or include of a local file: nothing is fetched or redefined";
    Err(WsdlError::at(node, found, expected))
}
