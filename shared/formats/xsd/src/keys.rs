//! Streaming validation of identity constraints (XML Schema Part 1 §3.11.4).

use std::{
    collections::HashMap,
    mem::{Discriminant, discriminant},
};

use crate::{
    builtin::{Builtin, Ordered},
    decimal::Decimal,
    events::Start,
    identity::{Identity, Path, Rule},
    instant::Instant,
    limits::IDENTITIES_MAX,
    name::Name,
    schema::{Element, Schema, TypeId, Variety, normalized},
};

/// Maximum number of name comparisons per document.
const COMPARISONS_MAX: usize = 20_000_000;

const TOO_MANY: &str = "too many elements for unique, key and keyref";

/// A value that compares in the schema's value space, regardless of its lexical form.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Comparable {
    Decimal(Decimal),
    /// Bits of the number.
    Float(Discriminant<Builtin>, u64),
    Instant(Discriminant<Builtin>, Instant),
    Text(Discriminant<Builtin>, String),
    List(Vec<Self>),
}

/// The values of all fields of an element.
type Values = Vec<Comparable>;

/// The selected elements that a `keyref` can refer to, by their values.
#[derive(Debug, Default)]
struct Table {
    /// Element numbers; `None` for duplicate values, which cannot be referenced.
    elements: HashMap<Values, Option<usize>>,
    has_duplicates: bool,
}

/// Identity constraint state of the document being validated.
#[derive(Debug)]
pub(crate) struct IdentityChecker<'s> {
    schema: &'s Schema,
    /// Open elements.
    levels: Vec<Level>,
    /// Constraints of open elements, those of inner ones last.
    active: Vec<ActiveConstraint<'s>>,
    /// Number of elements started so far.
    elements: usize,
    selected: usize,
    comparisons_left: usize,
}

#[derive(Debug)]
struct Level {
    name: Name,
    is_nillable: bool,
    /// Fields whose value is the text of this element.
    fields: Vec<FieldRef>,
    /// The tables that a `keyref` of this element or an ancestor can refer to, by constraint.
    tables: HashMap<Name, Table>,
}

/// A field of a selected element.
#[derive(Clone, Copy, Debug)]
struct FieldRef {
    active: usize,
    selected: usize,
    field: usize,
}

/// A constraint of an open element.
#[derive(Debug)]
struct ActiveConstraint<'s> {
    identity: &'s Identity,
    level: usize,
    /// Selected elements that are open.
    open: Vec<Selected>,
    /// Numbers of the closed selected elements, by their values.
    found: HashMap<Values, usize>,
}

#[derive(Debug)]
struct Selected {
    level: usize,
    number: usize,
    values: Vec<Option<Comparable>>,
}

impl<'s> IdentityChecker<'s> {
    /// `None` if the schema has no identity constraints.
    pub(crate) fn new(schema: &'s Schema) -> Option<Self> {
        let mut elements = schema.elements.iter();
        let has_any = elements.any(|element| !element.identities.is_empty());
        has_any.then(|| Self {
            schema,
            levels: Vec::new(),
            active: Vec::new(),
            elements: 0,
            selected: 0,
            comparisons_left: COMPARISONS_MAX,
        })
    }

    /// Handles a start tag, with the element's declaration and type if known.
    pub(crate) fn begin(
        &mut self,
        element: Option<&'s Element>,
        kind: Option<TypeId>,
        start: &Start,
    ) -> Result<(), String> {
        let level = self.levels.len();
        self.elements += 1;
        self.levels.push(Level {
            name: start.name.clone(),
            is_nillable: element.is_some_and(|element| element.is_nillable),
            fields: Vec::new(),
            tables: HashMap::new(),
        });
        let identities = element.map_or(&[][..], |element| &element.identities);
        self.active
            .extend(identities.iter().map(|identity| ActiveConstraint {
                identity,
                level,
                open: Vec::new(),
                found: HashMap::new(),
            }));
        for active in 0..self.active.len() {
            self.select(active)?;
            for selected in 0..self.active[active].open.len() {
                self.read_fields(active, selected, kind, start)?;
            }
        }
        Ok(())
    }

    fn select(&mut self, active: usize) -> Result<(), String> {
        let ActiveConstraint {
            identity, level, ..
        } = self.active[active];
        for path in &identity.selector {
            if !self.path_matches(path, level)? {
                continue;
            }
            if self.selected >= IDENTITIES_MAX {
                return Err(TOO_MANY.to_owned());
            }
            self.selected += 1;
            self.active[active].open.push(Selected {
                level: self.levels.len() - 1,
                number: self.elements,
                values: vec![None; identity.fields.len()],
            });
            break;
        }
        Ok(())
    }

    /// Notes which fields of a selected element are the innermost open element, and reads those that are its attributes.
    fn read_fields(
        &mut self,
        active: usize,
        selected: usize,
        kind: Option<TypeId>,
        start: &Start,
    ) -> Result<(), String> {
        let identity = self.active[active].identity;
        let from = self.active[active].open[selected].level;
        for (field, paths) in identity.fields.iter().enumerate() {
            let field_ref = FieldRef {
                active,
                selected,
                field,
            };
            let mut is_text = false;
            let mut attributes = Vec::new();
            for path in paths {
                if self.path_matches(path, from)? {
                    match &path.attribute {
                        None => is_text = true,
                        Some(test) => attributes.push(test),
                    }
                }
            }
            if let (true, Some(innermost)) = (is_text, self.levels.last_mut()) {
                innermost.fields.push(field_ref);
            }
            if attributes.is_empty() {
                continue;
            }
            for (name, kind, text) in self.schema.attributes_of(kind, start) {
                if attributes.iter().any(|test| test.matches(name)) {
                    let value = self.schema.comparable(kind, text);
                    self.set(field_ref, value, &start.name)?;
                }
            }
        }
        Ok(())
    }

    /// Returns `true` if the path from an open element matches the innermost one.
    fn path_matches(&mut self, path: &Path, from: usize) -> Result<bool, String> {
        self.charge(path.cost())?;
        Ok(path.matches_names(self.levels[from + 1..].iter().map(|level| &level.name)))
    }

    fn charge(&mut self, comparisons: usize) -> Result<(), String> {
        let left = self.comparisons_left.checked_sub(comparisons);
        self.comparisons_left = left.ok_or(TOO_MANY)?;
        Ok(())
    }

    fn set(&mut self, field_ref: FieldRef, value: Comparable, name: &Name) -> Result<(), String> {
        let active = &mut self.active[field_ref.active];
        let known = &mut active.open[field_ref.selected].values[field_ref.field];
        if known.replace(value).is_some() {
            let constraint = &active.identity.name;
            return Err(format!(
                "{name}: a second value for a field of {constraint}"
            ));
        }
        Ok(())
    }

    /// Handles an end tag. `value` is the element's type and text, if the type is simple.
    pub(crate) fn end(
        &mut self,
        value: Option<(TypeId, &str)>,
        is_nil: bool,
    ) -> Result<(), String> {
        let Some(level) = self.levels.pop() else {
            return Ok(());
        };
        let name = &level.name;
        for field_ref in &level.fields {
            let Identity {
                name: constraint,
                rule,
                ..
            } = self.active[field_ref.active].identity;
            if level.is_nillable && *rule == Rule::Key {
                return Err(format!(
                    "{name}: a field of the key {constraint} that may be nil"
                ));
            }
            match value {
                _ if is_nil => {}
                Some((kind, text)) => {
                    let value = self.schema.comparable(kind, text);
                    self.set(*field_ref, value, name)?;
                }
                None => {
                    return Err(format!(
                        "{name}: a field of {constraint} without a simple type"
                    ));
                }
            }
        }
        let depth = self.levels.len();
        for active in &mut self.active {
            if active
                .open
                .last()
                .is_some_and(|selected| selected.level == depth)
            {
                active.close(name)?;
            }
        }
        let first = self.active.partition_point(|active| active.level < depth);
        let ended = self.active.split_off(first);
        self.resolve_references(level, ended)
    }

    /// Resolves a closed element's references against its keys, and propagates the keys to its
    /// parent.
    fn resolve_references(
        &mut self,
        level: Level,
        ended: Vec<ActiveConstraint<'s>>,
    ) -> Result<(), String> {
        let mut tables = level.tables;
        for table in tables.values_mut().filter(|table| table.has_duplicates) {
            self.charge(table.elements.len())?;
            table.elements.retain(|_, number| number.is_some());
            table.has_duplicates = false;
        }
        let (references, keys): (Vec<_>, Vec<_>) = ended
            .into_iter()
            .partition(|active| matches!(active.identity.rule, Rule::Reference(_)));
        for key in keys {
            if self.schema.referred.contains(&key.identity.name) {
                let table = tables.entry(key.identity.name.clone()).or_default();
                let found = key.found.into_iter();
                // The element's own keys override those of its descendants.
                table
                    .elements
                    .extend(found.map(|(values, number)| (values, Some(number))));
            }
        }
        for reference in &references {
            let Rule::Reference(key) = &reference.identity.rule else {
                continue;
            };
            let known = tables.get(key);
            let is_known =
                |values: &Values| known.is_some_and(|table| table.elements.contains_key(values));
            if !reference.found.keys().all(is_known) {
                let name = &reference.identity.name;
                return Err(format!("{}: {name} refers to nothing of {key}", level.name));
            }
        }
        let Some(parent) = self.levels.last_mut() else {
            return Ok(());
        };
        for (key, table) in tables {
            let is_referenced = |active: &ActiveConstraint<'_>| active.identity.refers_to(&key);
            if self.active.iter().any(is_referenced) {
                parent.tables.entry(key).or_default().add(table);
            }
        }
        Ok(())
    }
}

impl ActiveConstraint<'_> {
    /// Closes the innermost selected element.
    fn close(&mut self, name: &Name) -> Result<(), String> {
        let Some(selected) = self.open.pop() else {
            return Ok(());
        };
        let constraint = &self.identity.name;
        let values: Option<Values> = selected.values.into_iter().collect();
        match (values, &self.identity.rule) {
            (None, Rule::Key) => Err(format!(
                "{name}: no value for a field of the key {constraint}"
            )),
            (None, _) => Ok(()),
            (Some(values), rule) => {
                let known = self.found.insert(values, selected.number);
                if known.is_some() && !matches!(rule, Rule::Reference(_)) {
                    return Err(format!("{name}: the same values of {constraint} twice"));
                }
                Ok(())
            }
        }
    }
}

impl Table {
    /// Adds the elements of another part of the document.
    fn add(&mut self, mut other: Self) {
        if self.elements.len() < other.elements.len() {
            std::mem::swap(self, &mut other);
        }
        self.has_duplicates |= other.has_duplicates;
        for (values, number) in other.elements {
            let known = self.elements.entry(values).or_insert(number);
            if *known != number {
                *known = None;
                self.has_duplicates = true;
            }
        }
    }
}

impl Schema {
    /// The value of a text that was checked.
    fn comparable(&self, kind: TypeId, text: &str) -> Comparable {
        let text = normalized(text, self.white_space(kind));
        match &self.simple(kind).variety {
            Variety::Atomic(builtin) => Comparable::atomic(*builtin, text),
            Variety::List(item) => {
                let items = text.split(' ').filter(|item| !item.is_empty());
                Comparable::List(items.map(|text| self.comparable(*item, text)).collect())
            }
            Variety::Union(members) => {
                let mut members = members.iter();
                let member = members.find(|member| self.check_value(**member, &text).is_ok());
                match member {
                    Some(member) => self.comparable(*member, &text),
                    None => Comparable::atomic(Builtin::AnySimple, text),
                }
            }
        }
    }
}

impl Comparable {
    fn atomic(builtin: Builtin, text: String) -> Self {
        let primitive = discriminant(&builtin.primitive());
        match (builtin.ordered(&text), builtin) {
            (Some(Ordered::Decimal(number)), _) => Self::Decimal(number),
            // Zero has one value, whatever its sign.
            (Some(Ordered::Float(number)), _) => Self::Float(primitive, (number + 0.0).to_bits()),
            (Some(Ordered::Instant(instant)), _) => Self::Instant(primitive, instant),
            (None, Builtin::Boolean) => {
                let is_true = matches!(&*text, "true" | "1");
                Self::Text(primitive, is_true.to_string())
            }
            (None, Builtin::HexBinary) => Self::Text(primitive, text.to_ascii_uppercase()),
            (None, Builtin::Base64Binary) => Self::Text(primitive, text.replace(' ', "")),
            (None, _) => Self::Text(primitive, text),
        }
    }
}
