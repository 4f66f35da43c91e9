//! Nodes, their names, and navigation within a document.

use std::sync::Arc;

/// A text that many nodes share.
pub type Str = Arc<str>;

/// An expanded name with the prefix it was written with.
#[derive(Clone, Debug, Eq)]
pub struct Name {
    /// Empty for no prefix. Ignored when names are compared.
    pub prefix: Str,
    /// Empty for no namespace.
    pub uri: Str,
    /// The part after the prefix.
    pub local: Str,
}

impl PartialEq for Name {
    fn eq(&self, other: &Self) -> bool {
        self.uri == other.uri && self.local == other.local
    }
}

impl Name {
    /// Returns whether this is the given expanded name.
    pub fn is(&self, uri: &str, local: &str) -> bool {
        *self.uri == *uri && *self.local == *local
    }

    /// The name as it is written.
    pub fn qualified_name(&self) -> String {
        if self.prefix.is_empty() {
            self.local.to_string()
        } else {
            format!("{}:{}", self.prefix, self.local)
        }
    }
}

/// A declaration of a namespace: prefix (empty for the default) and URI (empty for none).
pub type Declaration = (Str, Str);

/// The type of a node with its data (§5).
#[derive(Clone, Debug)]
#[expect(missing_docs, reason = "named as in XPath 1.0")]
pub enum Kind {
    Root,
    Element {
        name: Name,
        declared: Vec<Declaration>,
    },
    Attribute {
        name: Name,
        value: Str,
    },
    Text {
        text: Str,
        /// Written without escaping.
        is_raw: bool,
    },
    Comment(Str),
    Instruction {
        target: Str,
        content: Str,
    },
}

/// A node and its position in the tree.
#[derive(Clone, Debug)]
pub struct Node {
    /// Type and data.
    pub kind: Kind,
    /// Position of the parent; the root is its own.
    pub parent: u32,
    /// Index after the last descendant.
    pub end: u32,
}

/// A document or result tree fragment.
#[derive(Clone, Debug)]
pub struct Document {
    /// All nodes in document order, starting with the root.
    pub nodes: Vec<Node>,
}

impl Default for Document {
    fn default() -> Self {
        let root = Node {
            kind: Kind::Root,
            parent: 0,
            end: 1,
        };
        Self { nodes: vec![root] }
    }
}

impl Document {
    /// Returns the node at an index.
    pub fn node(&self, index: u32) -> Option<&Node> {
        self.nodes.get(index as usize)
    }

    /// Returns the number of nodes.
    #[expect(
        clippy::len_without_is_empty,
        reason = "a document always has its root"
    )]
    pub fn len(&self) -> u32 {
        u32::try_from(self.nodes.len()).unwrap_or(u32::MAX)
    }

    /// Adds a node below `parent`, whose last child it becomes; `close` ends an element.
    pub fn push(&mut self, kind: Kind, parent: u32) -> u32 {
        let index = self.len();
        self.nodes.push(Node {
            kind,
            parent,
            end: index + 1,
        });
        index
    }

    /// Closes a node at the current end of the document.
    pub fn close(&mut self, index: u32) {
        let end = self.len();
        if let Some(node) = self.nodes.get_mut(index as usize) {
            node.end = end;
        }
    }

    /// Returns whether the node at an index is an attribute.
    pub fn is_attribute(&self, index: u32) -> bool {
        matches!(
            self.node(index),
            Some(Node {
                kind: Kind::Attribute { .. },
                ..
            })
        )
    }

    /// Attributes follow their element.
    pub fn attributes(&self, element: u32) -> impl Iterator<Item = u32> + '_ {
        let end = self.node(element).map_or(0, |node| node.end);
        (element + 1..end).take_while(|index| self.is_attribute(*index))
    }

    /// Returns the first child after the attributes, if any.
    pub(crate) fn first_child(&self, parent: u32) -> Option<u32> {
        let end = self.node(parent)?.end;
        let first = (parent + 1..end).find(|index| !self.is_attribute(*index));
        first.filter(|_| !self.is_attribute(parent))
    }

    /// Returns the next sibling.
    pub(crate) fn next_sibling(&self, index: u32) -> Option<u32> {
        let node = self.node(index)?;
        let parent = self.node(node.parent)?;
        (index != 0 && !self.is_attribute(index) && node.end < parent.end).then_some(node.end)
    }

    /// Returns the children of a node, without its attributes.
    pub fn children(&self, parent: u32) -> impl Iterator<Item = u32> + '_ {
        std::iter::successors(self.first_child(parent), |index| self.next_sibling(*index))
    }

    /// Returns the name of an element or attribute.
    pub fn name(&self, index: u32) -> Option<&Name> {
        match &self.node(index)?.kind {
            Kind::Element { name, .. } | Kind::Attribute { name, .. } => Some(name),
            _ => None,
        }
    }

    /// The value of an attribute without namespace.
    pub fn attribute(&self, element: u32, local: &str) -> Option<&Str> {
        self.attributes(element)
            .find_map(|index| match &self.node(index)?.kind {
                Kind::Attribute { name, value } if name.is("", local) => Some(value),
                _ => None,
            })
    }

    /// The string value of a node (XPath 1.0 §5).
    pub fn string_value(&self, index: u32) -> String {
        let Some(node) = self.node(index) else {
            return String::new();
        };
        match &node.kind {
            Kind::Attribute { value, .. } => value.to_string(),
            Kind::Text { text, .. } | Kind::Comment(text) => text.to_string(),
            Kind::Instruction { content, .. } => content.to_string(),
            Kind::Root | Kind::Element { .. } => {
                let mut all = String::new();
                for below in self
                    .nodes
                    .get(index as usize..node.end as usize)
                    .unwrap_or_default()
                {
                    if let Kind::Text { text, .. } = &below.kind {
                        all.push_str(text);
                    }
                }
                all
            }
        }
    }
}

/// A node of one of the documents of a transformation; the order is document order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeRef {
    /// Number of the document; the source is 0.
    pub document: u32,
    /// Index of the node in its document.
    pub index: u32,
}
