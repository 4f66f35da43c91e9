//! Copies the schemas and the definitions that a document imports into it.

use std::collections::{HashMap, HashSet, VecDeque};

use roxmltree::Node;

use crate::{
    WsdlError,
    compact::{attribute, start_tag, write},
    error::shortened,
    schema::is_builtin,
    xml::{self, local},
};

/// Returns the file that a file means by a location; nothing for a URL.
type Locate<'a> = &'a dyn Fn(&str, &str) -> Option<Result<String, String>>;
type Read<'a> = &'a mut dyn FnMut(&str) -> Result<String, String>;

/// A file that remains to be copied.
struct Part {
    name: String,
    text: String,
    /// The namespace that an included schema takes if it has none.
    namespace: Option<String>,
}

struct Bundler<'a> {
    locate: Locate<'a>,
    read: Read<'a>,
    seen: HashSet<(String, Option<String>)>,
    pending: VecDeque<Part>,
    /// The namespaces that the document has schemas for, which need no file.
    inline: HashSet<String>,
    /// The namespace of each message, port type and binding, by kind and name.
    names: HashMap<(String, String), String>,
    out: String,
}

/// Returns the document `name` with the local files that it imports; nothing if there are none, or it is not well-formed.
///
/// # Errors
/// The name of a file and the fault in it, such as an import that cannot be read.
pub fn bundle(
    name: &str,
    text: &str,
    locate: Locate<'_>,
    read: Read<'_>,
) -> Result<Option<String>, (String, WsdlError)> {
    let Some(Ok(document)) = ["import", "include"]
        .iter()
        .any(|word| text.contains(word))
        .then(|| xml::parse(text.trim_start()))
    else {
        return Ok(None);
    };
    let root = document.root_element();
    let schemas = root
        .children()
        .flat_map(|types| types.children())
        .filter(|node| local(*node) == "schema");
    let mut bundler = Bundler {
        locate,
        read,
        seen: [(name.to_owned(), None)].into(),
        pending: VecDeque::new(),
        inline: schemas.map(|schema| target(schema).to_owned()).collect(),
        names: HashMap::new(),
        out: String::new(),
    };
    let tag = start_tag(root, None, &mut bundler.out);
    bundler.out.push('>');
    bundler
        .add_definitions(name, root, root)
        .map_err(|error| (name.to_owned(), error))?;
    if bundler.pending.is_empty() {
        return Ok(None);
    }
    while let Some(part) = bundler.pending.pop_front() {
        bundler
            .add(&part, root, &tag.replace("definitions", "types"))
            .map_err(|error| (part.name, error))?;
    }
    Ok(Some(format!("{}</{tag}>\n", bundler.out)))
}

fn target<'d>(node: Node<'d, '_>) -> &'d str {
    node.attribute("targetNamespace").unwrap_or_default()
}

fn location<'d>(node: Node<'d, '_>) -> Option<&'d str> {
    let location = node
        .attribute("location")
        .or(node.attribute("schemaLocation"));
    location
        .map(str::trim)
        .filter(|_| matches!(local(node), "import" | "include"))
}

impl Bundler<'_> {
    /// `types` is the name of that element in the document `main`.
    fn add(&mut self, part: &Part, main: Node<'_, '_>, types: &str) -> Result<(), WsdlError> {
        let document = xml::parse(part.text.trim_start())?;
        let root = document.root_element();
        match local(root) {
            "definitions" => self.add_definitions(&part.name, root, main),
            "schema" => {
                let namespace = root
                    .attribute("targetNamespace")
                    .or(part.namespace.as_deref())
                    .unwrap_or_default();
                let mut added = String::new();
                if !root.has_attribute("targetNamespace") && !namespace.is_empty() {
                    attribute("targetNamespace", namespace, &mut added);
                }
                self.queue_imports(&part.name, root, namespace)?;
                self.out.extend(["<", types, ">"]);
                self.write(&part.name, root, main, &added);
                self.out.extend(["</", types, ">"]);
                Ok(())
            }
            other => Err(WsdlError::at(
                root,
                format!("the element <{}>", shortened(other)),
                "<definitions> or <schema>",
            )),
        }
    }

    fn add_definitions(
        &mut self,
        file: &str,
        definitions: Node<'_, '_>,
        main: Node<'_, '_>,
    ) -> Result<(), WsdlError> {
        self.queue_imports(file, definitions, "")?;
        for child in definitions.children().filter(Node::is_element) {
            for schema in child.children().filter(|node| local(*node) == "schema") {
                self.queue_imports(file, schema, target(schema))?;
            }
            // In one document they have one namespace.
            if let Some(name) = child.attribute("name")
                && self
                    .names
                    .insert(
                        (local(child).to_owned(), name.to_owned()),
                        target(definitions).to_owned(),
                    )
                    .is_some_and(|other| other != target(definitions))
            {
                return Err(WsdlError::at(
                    child,
                    format!("the name {:?}", shortened(name)),
                    "one that no other namespace has for this kind",
                ));
            }
            if !is_local_import(self.locate, file, child) {
                self.write(file, child, main, "");
            }
        }
        Ok(())
    }

    fn write(&mut self, file: &str, node: Node<'_, '_>, main: Node<'_, '_>, attributes: &str) {
        let locate = self.locate;
        write(
            node,
            Some(main),
            attributes,
            &|child| !is_local_import(locate, file, child),
            &mut self.out,
        );
        self.out.push('\n');
    }

    fn queue_imports(
        &mut self,
        file: &str,
        parent: Node<'_, '_>,
        namespace: &str,
    ) -> Result<(), WsdlError> {
        for node in parent.children() {
            let Some((written, name)) =
                location(node).and_then(|written| Some((written, (self.locate)(file, written)?)))
            else {
                continue;
            };
            let namespace = (local(node) == "include").then(|| namespace.to_owned());
            let imported = node
                .attribute("namespace")
                .filter(|_| node.has_attribute("schemaLocation"));
            if imported.is_some_and(is_builtin)
                || name
                    .as_ref()
                    .is_ok_and(|name| !self.seen.insert((name.clone(), namespace.clone())))
            {
                continue;
            }
            match name.and_then(|name| Ok(((self.read)(&name)?, name))) {
                Ok((text, name)) => self.pending.push_back(Part {
                    name,
                    text,
                    namespace,
                }),
                Err(_) if imported.is_some_and(|imported| self.inline.contains(imported)) => {}
                Err(cause) => {
                    return Err(WsdlError::at(
                        node,
                        format!("an import of {:?}", shortened(written)),
                        &format!("a file that can be read: {cause}"),
                    ));
                }
            }
        }
        Ok(())
    }
}

fn is_local_import(locate: Locate<'_>, file: &str, node: Node<'_, '_>) -> bool {
    location(node).is_some_and(|written| locate(file, written).is_some())
}
