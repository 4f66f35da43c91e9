//! Entities that a document declares, and what expanding them would cost.

use std::collections::HashMap;
use std::sync::LazyLock;

use regex::Regex;

use super::{scan::Threat, syntax::referenced_character};

/// Maximum number of entities that one document may declare.
const DECLARATIONS_MAX: usize = 1000;

/// Maximum entity nesting depth that is followed; deeper documents are rejected.
const DEPTH_MAX: usize = 64;

#[expect(clippy::expect_used, reason = "a test compiles the expression")]
static DECLARATION: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(
        r#"<!ENTITY\s+(?<parameter>%\s+)?(?<name>[^\s%"'<>]+)\s+(?:(?<external>SYSTEM|PUBLIC)\b|"(?<double>[^"]*)"|'(?<single>[^']*)')"#,
    )
    .expect("a valid expression")
});

#[expect(clippy::expect_used, reason = "a test compiles the expression")]
static EXTERNAL_SUBSET: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"^\s*[^\s\[]+\s+(?:SYSTEM|PUBLIC)\b").expect("a valid expression")
});

/// The entities of a document.
#[derive(Debug, Default)]
pub(super) struct Entities {
    declared: HashMap<String, Entity>,
    /// Whether an external subset, which is not read, may declare more.
    is_incomplete: bool,
}

#[derive(Debug, Default)]
struct Entity {
    /// The names it refers to.
    references: Vec<String>,
    /// Characters, without those of the entities that it refers to.
    length: usize,
    has_markup: bool,
    cost: Option<Cost>,
}

/// The expansion cost of one reference.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Cost {
    /// Entities expanded, itself included.
    pub(super) count: usize,
    /// Nesting, itself included.
    pub(super) depth: usize,
    /// Characters of the expanded text.
    pub(super) length: usize,
}

impl Entities {
    /// Parses the declarations between `<!DOCTYPE` and its end.
    pub(super) fn read(doctype: &str, allows_external: bool) -> Result<Self, Threat> {
        let is_incomplete = EXTERNAL_SUBSET.is_match(doctype);
        if !allows_external && is_incomplete {
            return Err(Threat::External);
        }
        let mut entities = Self {
            declared: HashMap::new(),
            is_incomplete,
        };
        let mut count = 0;
        for declaration in DECLARATION.captures_iter(doctype) {
            count += 1;
            if count > DECLARATIONS_MAX {
                return Err(Threat::Entities);
            }
            if declaration.name("external").is_some() && !allows_external {
                return Err(Threat::External);
            }
            let value = declaration.name("double").or(declaration.name("single"));
            let value = value.map_or("", |value| value.as_str());
            // A parameter entity can build declarations that are not seen here.
            if declaration.name("parameter").is_some() {
                return Err(Threat::Malformed);
            }
            // All declarations of a name count, because the first may be in a comment.
            let entity = entities
                .declared
                .entry(declaration["name"].to_owned())
                .or_default();
            let text = replacement_text(value);
            entity
                .references
                .extend(references(&text).map(str::to_owned));
            entity.length = entity.length.max(own_length(&text));
            entity.has_markup |= text.contains('<');
        }
        // Every declaration must have been understood.
        if doctype.matches("<!ENTITY").count() != count {
            return Err(Threat::Malformed);
        }
        Ok(entities)
    }

    /// Returns the expansion cost of a reference; an entity of the external subset costs itself.
    pub(super) fn cost(&mut self, name: &str) -> Result<Cost, Threat> {
        self.cost_at(name, 1)
    }

    fn cost_at(&mut self, name: &str, depth: usize) -> Result<Cost, Threat> {
        if depth > DEPTH_MAX {
            // This also stops cycles.
            return Err(Threat::EntityDepth);
        }
        let Some(entity) = self.declared.get(name) else {
            let cost = Cost {
                count: 1,
                depth: 1,
                length: 0,
            };
            return self.is_incomplete.then_some(cost).ok_or(Threat::Malformed);
        };
        if let Some(cost) = entity.cost {
            return Ok(cost);
        }
        // Its elements would not count against any limit.
        if entity.has_markup {
            return Err(Threat::Malformed);
        }
        let mut cost = Cost {
            count: 1,
            depth: 1,
            length: entity.length,
        };
        for inner in entity.references.clone() {
            let inner = self.cost_at(&inner, depth + 1)?;
            cost.count = cost.count.saturating_add(inner.count);
            cost.depth = cost.depth.max(inner.depth + 1);
            cost.length = cost.length.saturating_add(inner.length);
        }
        if let Some(entity) = self.declared.get_mut(name) {
            entity.cost = Some(cost);
        }
        Ok(cost)
    }
}

/// Returns the entities that a text references, except character references and the five predefined
/// entities.
pub(super) fn references(text: &str) -> impl Iterator<Item = &str> {
    text.split('&')
        .skip(1)
        .filter_map(|part| part.split_once(';').map(|(name, _)| name))
        .filter(|name| is_declared(name))
}

/// Counts the characters that a text stands for, without those of its `references`.
pub(super) fn own_length(text: &str) -> usize {
    let mut parts = text.split('&');
    let first = parts.next().unwrap_or_default().chars().count();
    parts.fold(first, |length, part| {
        let (name, rest) = part.split_once(';').unwrap_or(("amp", part));
        length + usize::from(!is_declared(name)) + rest.chars().count()
    })
}

/// Returns whether a reference names an entity that a document declares.
pub(super) fn is_declared(name: &str) -> bool {
    !name.starts_with('#') && !matches!(name, "lt" | "gt" | "amp" | "apos" | "quot")
}

/// Resolves the character references of an entity's value, which can spell further entity references (XML 1.0 §4.5).
fn replacement_text(value: &str) -> String {
    let mut parts = value.split("&#");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (number, rest) = part.split_once(';').unwrap_or(("", part));
        text.extend(referenced_character(number));
        text.push_str(rest);
    }
    text
}
