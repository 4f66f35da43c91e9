//! Identity constraints (XML Schema Part 1 §3.11): `unique`, `key` and `keyref`.

use crate::name::{Name, Namespace};

/// A `unique`, `key` or `keyref` of an element.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    pub(crate) name: Name,
    pub(crate) rule: Rule,
    /// Selects the constrained elements.
    pub(crate) selector: Vec<Path>,
    /// Each selects one value of such an element.
    pub(crate) fields: Vec<Vec<Path>>,
}

/// The kind of identity constraint.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    /// Elements that have all fields must differ in them.
    Unique,
    /// Like `Unique`, and all fields are required.
    Key,
    /// The values must match an element of the named constraint.
    Reference(Name),
}

impl Identity {
    /// Whether this is a reference to a constraint.
    pub(crate) fn refers_to(&self, key: &Name) -> bool {
        matches!(&self.rule, Rule::Reference(known) if known == key)
    }
}

/// One alternative of the XPath of a selector or field.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Path {
    /// Whether the path starts with `.//`.
    is_deep: bool,
    steps: Vec<NameTest>,
    pub(crate) attribute: Option<NameTest>,
}

/// A name test.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NameTest {
    Any,
    Namespace(Namespace),
    Name(Name),
}

impl NameTest {
    pub(crate) fn matches(&self, name: &Name) -> bool {
        match self {
            Self::Any => true,
            Self::Namespace(namespace) => name.namespace == *namespace,
            Self::Name(known) => known == name,
        }
    }

    /// Reads a name test; names without a prefix are in no namespace.
    fn parse(text: &str, resolve: &impl Fn(&str) -> Option<Namespace>) -> Option<Self> {
        let (prefix, local) = match text.split_once(':') {
            None if text == "*" => return Some(Self::Any),
            None => (None, text),
            Some((prefix, local)) => (Some(prefix.trim()), local.trim()),
        };
        let namespace = match prefix {
            None => None,
            Some(prefix) => resolve(prefix)?,
        };
        if local == "*" {
            return Some(Self::Namespace(namespace));
        }
        crate::name::is_ncname(local).then(|| Self::Name(Name::new(namespace, local)))
    }
}

impl Path {
    /// Parses all alternatives of an XPath; `None` if it is outside the subset for identity
    /// constraints.
    pub(crate) fn parse_all(
        text: &str,
        resolve: impl Fn(&str) -> Option<Namespace>,
    ) -> Option<Vec<Self>> {
        let alternatives = text.split('|');
        alternatives
            .map(|text| Self::parse(text, &resolve))
            .collect()
    }

    fn parse(text: &str, resolve: &impl Fn(&str) -> Option<Namespace>) -> Option<Self> {
        let mut rest = text.trim();
        let below = rest.strip_prefix('.').map(str::trim_start);
        let below = below.and_then(|rest| rest.strip_prefix("//"));
        if let Some(below) = below {
            rest = below;
        }
        let mut path = Self {
            is_deep: below.is_some(),
            steps: Vec::new(),
            attribute: None,
        };
        for step in rest.split('/').map(str::trim) {
            // Nothing comes after an attribute.
            if path.attribute.is_some() {
                return None;
            }
            let attribute = step.strip_prefix('@').or_else(|| axis(step, "attribute"));
            if let Some(name) = attribute {
                path.attribute = Some(NameTest::parse(name.trim(), resolve)?);
            } else if step != "." {
                let name = axis(step, "child").unwrap_or(step);
                path.steps.push(NameTest::parse(name, resolve)?);
            }
        }
        Some(path)
    }

    /// Returns `true` if the steps match the names on the path from an element to a descendant.
    pub(crate) fn matches_names<'n>(
        &self,
        names: impl DoubleEndedIterator<Item = &'n Name> + ExactSizeIterator,
    ) -> bool {
        let length = names.len();
        let has_length = length == self.steps.len() || self.is_deep && length > self.steps.len();
        has_length
            && (self.steps.iter().rev())
                .zip(names.rev())
                .all(|(test, name)| test.matches(name))
    }

    /// Returns the worst-case cost of a match.
    pub(crate) fn cost(&self) -> usize {
        self.steps.len() + 1
    }
}

fn axis<'t>(step: &'t str, name: &str) -> Option<&'t str> {
    let rest = step.strip_prefix(name)?.trim_start();
    Some(rest.strip_prefix("::")?.trim_start())
}
