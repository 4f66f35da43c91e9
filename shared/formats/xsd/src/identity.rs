//! Identity constraints (XML Schema Part 1 §3.11): which elements of a document have which values for themselves.

use crate::name::{Name, Namespace};

/// A `unique`, `key` or `keyref` of an element.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    pub(crate) name: Name,
    pub(crate) rule: Rule,
    /// Finds the elements that have the values.
    pub(crate) selector: Vec<Path>,
    /// Find one value of such an element each.
    pub(crate) fields: Vec<Vec<Path>>,
}

/// What is asked of the values.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    /// No two elements that have all of them have the same.
    Unique,
    /// The same, and all elements have all of them.
    Key,
    /// Another constraint has an element with the same values.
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
    /// Whether the steps may begin anywhere below.
    is_deep: bool,
    steps: Vec<Test>,
    pub(crate) attribute: Option<Test>,
}

/// Which names fit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Test {
    Any,
    Namespace(Namespace),
    Name(Name),
}

impl Test {
    pub(crate) fn fits(&self, name: &Name) -> bool {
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
    /// Reads all alternatives of an XPath; `None` if it is not one of identity constraints.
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
                path.attribute = Some(Test::parse(name.trim(), resolve)?);
            } else if step != "." {
                let name = axis(step, "child").unwrap_or(step);
                path.steps.push(Test::parse(name, resolve)?);
            }
        }
        Some(path)
    }

    /// Whether the steps lead from an element to one below it, by the names on the way.
    pub(crate) fn leads<'n>(
        &self,
        way: impl DoubleEndedIterator<Item = &'n Name> + ExactSizeIterator,
    ) -> bool {
        let length = way.len();
        let has_length = length == self.steps.len() || self.is_deep && length > self.steps.len();
        has_length
            && (self.steps.iter().rev())
                .zip(way.rev())
                .all(|(test, name)| test.fits(name))
    }

    /// What a match costs at most.
    pub(crate) fn cost(&self) -> usize {
        self.steps.len() + 1
    }
}

fn axis<'t>(step: &'t str, name: &str) -> Option<&'t str> {
    let rest = step.strip_prefix(name)?.trim_start();
    Some(rest.strip_prefix("::")?.trim_start())
}
