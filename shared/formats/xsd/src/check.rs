//! Validates a document against a schema in one pass, without recursion.

use std::collections::HashSet;

use crate::{
    DocumentError,
    events::{Events, Item, Start},
    keys::IdentityChecker,
    limits::{DEPTH_MAX, IDENTITIES_MAX},
    name::{Name, XSI},
    schema,
    schema::{
        Complex, Constraint, Content, ElementId, IdValue, Leaf, Process, Schema, StateSet, Type,
        TypeId, Wildcard, normalized,
    },
};

/// Checks a document.
pub(crate) fn check(schema: &Schema, document: &str) -> Result<(), DocumentError> {
    let mut events = Events::new(document, DEPTH_MAX);
    let mut checker = Checker {
        schema,
        open: Vec::new(),
        ids: HashSet::new(),
        references: Vec::new(),
        keys: IdentityChecker::new(schema),
    };
    loop {
        let item = events.next().map_err(|found| DocumentError::Malformed {
            position: events.position(),
            found,
        })?;
        let step = match item {
            Item::Start(start) => checker.begin(&start, &events),
            Item::Text(text) => checker.text(&text),
            Item::End => checker.end(),
            Item::Done => {
                return checker.finish().map_err(|found| DocumentError::Invalid {
                    position: events.position(),
                    found,
                });
            }
        };
        step.map_err(|found| DocumentError::Invalid {
            position: events.position(),
            found,
        })?;
    }
}

struct Checker<'s> {
    schema: &'s Schema,
    open: Vec<OpenElement<'s>>,
    ids: HashSet<String>,
    references: Vec<String>,
    /// Absent if the schema has no identity constraints.
    keys: Option<IdentityChecker<'s>>,
}

/// An element that is open.
struct OpenElement<'s> {
    name: Name,
    /// Its type, if it is checked by one.
    kind: Option<TypeId>,
    content: State<'s>,
    text: String,
    is_mixed: bool,
    is_nil: bool,
    has_children: bool,
    constraint: Option<&'s Constraint>,
}

/// The validation state of an element's content.
enum State<'s> {
    /// Nothing is checked.
    Unchecked,
    /// Declared elements are validated.
    Lax,
    Empty,
    Simple(TypeId),
    Ordered(&'s schema::Program, StateSet),
    Unordered(&'s [(ElementId, bool)], Vec<bool>, bool),
}

/// How an element is checked.
enum Assessment {
    Declared(ElementId),
    Lax,
    Unchecked,
}

impl<'s> Checker<'s> {
    fn begin(&mut self, start: &Start, events: &Events<'_>) -> Result<(), String> {
        let assessment = self.assess(&start.name)?;
        let declaration = match assessment {
            Assessment::Declared(id) => Some(self.schema.element(id)),
            Assessment::Lax | Assessment::Unchecked => None,
        };
        let opened = match assessment {
            Assessment::Unchecked => Self::unchecked(start, State::Unchecked),
            Assessment::Declared(id) => self.declared(id, start, events)?,
            Assessment::Lax => match self.xsi_type(start, events)? {
                Some(kind) => self.typed(kind, None, false, start)?,
                None => Self::unchecked(start, State::Lax),
            },
        };
        if let Some(keys) = &mut self.keys {
            keys.begin(declaration, opened.kind, start)?;
        }
        self.open.push(opened);
        Ok(())
    }

    fn unchecked(start: &Start, content: State<'s>) -> OpenElement<'s> {
        OpenElement {
            name: start.name.clone(),
            kind: None,
            content,
            text: String::new(),
            is_mixed: true,
            is_nil: false,
            has_children: false,
            constraint: None,
        }
    }

    /// Determines how an element is validated, and advances its parent's content model.
    fn assess(&mut self, name: &Name) -> Result<Assessment, String> {
        let schema = self.schema;
        let known = |name: &Name| schema.globals.get(name).copied();
        let Some(parent) = self.open.last_mut() else {
            let found = known(name).map(Assessment::Declared);
            return found.ok_or_else(|| format!("the root {name}: no such element in the schema"));
        };
        parent.has_children = true;
        if parent.is_nil {
            return Err(format!("{name} in {}: xsi:nil is true", parent.name));
        }
        match &mut parent.content {
            State::Unchecked => Ok(Assessment::Unchecked),
            State::Lax => Ok(known(name).map_or(Assessment::Lax, Assessment::Declared)),
            State::Empty => Err(format!(
                "{name} in {}: the element must be empty",
                parent.name
            )),
            State::Simple(_) => Err(format!("{name} in {}: only text is allowed", parent.name)),
            State::Ordered(program, states) => {
                let (next, leaf) = program.read(states, name, schema).map_err(|expected| {
                    format!("{name} in {}: expected {expected}", parent.name)
                })?;
                *states = next;
                match leaf {
                    Leaf::Element(id) => Ok(Assessment::Declared(id)),
                    Leaf::Any(wildcard) => by_wildcard(&wildcard, known(name), name),
                }
            }
            State::Unordered(elements, seen, _) => {
                let found = elements.iter().enumerate().find_map(|(index, (id, _))| {
                    let substitute = schema.find_substitute(*id, name)?;
                    Some((index, substitute))
                });
                match found {
                    Some((index, id)) if !seen[index] => {
                        seen[index] = true;
                        Ok(Assessment::Declared(id))
                    }
                    Some(_) => Err(format!("{name} in {}: at most once", parent.name)),
                    None => Err(format!("{name} in {}: no such element", parent.name)),
                }
            }
        }
    }

    fn declared(
        &mut self,
        id: ElementId,
        start: &Start,
        events: &Events<'_>,
    ) -> Result<OpenElement<'s>, String> {
        let element = self.schema.element(id);
        if element.is_abstract {
            return Err(format!("{}: the element is abstract", start.name));
        }
        let mut kind = element.kind;
        if let Some(named) = self.xsi_type(start, events)? {
            if !self.schema.is_derived(named, kind) {
                return Err(format!(
                    "{}: xsi:type is not derived from its type",
                    start.name
                ));
            }
            kind = named;
        }
        let is_nil = match instance_attribute(start, "nil").map(str::trim) {
            None => false,
            // An element that is not nillable must not have the attribute at all (Part 1 §3.3.4, clause 3.1).
            Some("false" | "0") if element.is_nillable => false,
            Some("true" | "1") if element.is_nillable => true,
            Some(_) => return Err(format!("{}: xsi:nil", start.name)),
        };
        self.typed(kind, element.constraint.as_ref(), is_nil, start)
    }

    /// Returns the element's `xsi:type`.
    fn xsi_type(&self, start: &Start, events: &Events<'_>) -> Result<Option<TypeId>, String> {
        let Some(qualified) = instance_attribute(start, "type") else {
            return Ok(None);
        };
        let found = events
            .expand(qualified.trim())
            .and_then(|name| self.schema.type_names.get(&name).copied());
        found
            .map(Some)
            .ok_or_else(|| format!("{}: xsi:type names no type of the schema", start.name))
    }

    fn typed(
        &mut self,
        kind: TypeId,
        constraint: Option<&'s Constraint>,
        is_nil: bool,
        start: &Start,
    ) -> Result<OpenElement<'s>, String> {
        let schema = self.schema;
        let mut is_mixed = false;
        let content = match schema.kind(kind) {
            Type::Simple(_) => {
                let other = start.attributes.iter().find(|(name, _)| !name.is_in(XSI));
                if let Some((name, _)) = other {
                    return Err(format!("{}: attribute {name} is not allowed", start.name));
                }
                State::Simple(kind)
            }
            Type::Complex(complex) => {
                if complex.is_abstract {
                    return Err(format!("{}: its type is abstract", start.name));
                }
                self.attributes(complex, start)?;
                is_mixed = complex.is_mixed;
                match &complex.content {
                    Content::Empty => State::Empty,
                    Content::Simple(id) => State::Simple(*id),
                    Content::Ordered(program) => State::Ordered(program, program.begin()),
                    Content::Unordered(elements, may_be_empty) => {
                        State::Unordered(elements, vec![false; elements.len()], *may_be_empty)
                    }
                    Content::Anything => State::Lax,
                }
            }
        };
        Ok(OpenElement {
            name: start.name.clone(),
            kind: Some(kind),
            content,
            text: String::new(),
            is_mixed,
            is_nil,
            has_children: false,
            constraint,
        })
    }

    fn attributes(&mut self, complex: &Complex, start: &Start) -> Result<(), String> {
        for (name, value) in &start.attributes {
            if name.is_in(XSI) {
                continue;
            }
            let known = complex.attributes.iter().find(|known| known.name == *name);
            let attribute = match (known, &complex.any_attribute) {
                (Some(known), _) => Some(&known.attribute),
                (None, Some(wildcard)) if wildcard.admits(name) => {
                    let global = self.schema.attributes.get(name);
                    match (wildcard.process, global) {
                        (Process::Strict, None) => {
                            return Err(format!("{}: attribute {name} is unknown", start.name));
                        }
                        (Process::Skip, _) => None,
                        (_, global) => global,
                    }
                }
                _ => return Err(format!("{}: attribute {name} is not allowed", start.name)),
            };
            if let Some(attribute) = attribute {
                let fixed = attribute.constraint.as_ref().and_then(Constraint::fixed);
                self.value(attribute.kind, value, fixed)
                    .map_err(|found| format!("{} attribute {name}: {found}", start.name))?;
            }
        }
        let missing = complex.attributes.iter().find(|known| {
            let has = |(name, _): &(Name, String)| *name == known.name;
            known.is_required && !start.attributes.iter().any(has)
        });
        match missing {
            Some(missing) => Err(format!(
                "{}: attribute {} is missing",
                start.name, missing.name
            )),
            None => Ok(()),
        }
    }

    /// Validates a value, including its fixed constraint.
    fn value(&mut self, kind: TypeId, text: &str, fixed: Option<&str>) -> Result<(), String> {
        let value = self.schema.check_value(kind, text)?;
        if let Some(fixed) = fixed {
            let fixed = normalized(fixed, self.schema.white_space(kind));
            if !self.schema.are_equal(kind, &fixed, &value.text) {
                return Err(format!("{fixed:?} alone"));
            }
        }
        for id_value in value.id_values {
            if self.ids.len() + self.references.len() >= IDENTITIES_MAX {
                return Err("too many ID and IDREF".to_owned());
            }
            match id_value {
                IdValue::Id(id) => {
                    if !self.ids.insert(id.clone()) {
                        return Err(format!("the ID {id} twice"));
                    }
                }
                IdValue::IdRef(id) => self.references.push(id),
            }
        }
        Ok(())
    }

    fn text(&mut self, text: &str) -> Result<(), String> {
        // An element is always open: text outside of the root is malformed.
        let Some(element) = self.open.last_mut() else {
            return Ok(());
        };
        let is_blank = text.trim_matches([' ', '\t', '\r', '\n']).is_empty();
        if element.is_nil && !text.is_empty() {
            return Err(format!("text in {}: xsi:nil is true", element.name));
        }
        match element.content {
            State::Simple(_) => element.text.push_str(text),
            State::Unchecked | State::Lax => {}
            _ if element.is_mixed => {
                if element.constraint.is_some() {
                    element.text.push_str(text);
                }
            }
            State::Empty if !text.is_empty() => {
                return Err(format!(
                    "text in {}: the element must be empty",
                    element.name
                ));
            }
            _ if is_blank => {}
            _ => {
                return Err(format!(
                    "text in {}: only elements are allowed",
                    element.name
                ));
            }
        }
        Ok(())
    }

    fn end(&mut self) -> Result<(), String> {
        let Some(element) = self.open.pop() else {
            return Ok(());
        };
        if !element.is_nil {
            self.complete(&element)?;
        }
        match &mut self.keys {
            Some(keys) => keys.end(element.value(), element.is_nil),
            None => Ok(()),
        }
    }

    /// Runs the checks that need the complete element.
    fn complete(&mut self, element: &OpenElement<'s>) -> Result<(), String> {
        let name = &element.name;
        match &element.content {
            State::Simple(kind) => {
                let fixed = element.constraint.and_then(Constraint::fixed);
                self.value(*kind, element.simple_text(), fixed)
                    .map_err(|found| format!("{name}: {found}"))
            }
            State::Ordered(program, states) if !states.may_end => {
                let expected = program.expected(states, self.schema);
                Err(format!("unexpected end of {name}: expected {expected}"))
            }
            State::Unordered(elements, seen, may_be_empty) => {
                if *may_be_empty && !seen.contains(&true) {
                    return Ok(());
                }
                let mut missing = elements
                    .iter()
                    .zip(seen)
                    .filter(|((_, required), seen)| *required && !**seen);
                match missing.next() {
                    Some(((id, _), _)) => {
                        let missing = &self.schema.element(*id).name;
                        Err(format!("unexpected end of {name}: expected {missing}"))
                    }
                    None => Ok(()),
                }
            }
            _ => match element.constraint {
                Some(Constraint::Fixed(fixed))
                    if !element.text.is_empty()
                        && (element.has_children || element.text != *fixed) =>
                {
                    Err(format!("{name}: {fixed:?} alone"))
                }
                _ => Ok(()),
            },
        }
    }

    fn finish(&self) -> Result<(), String> {
        let dangling = self.references.iter().find(|id| !self.ids.contains(*id));
        match dangling {
            Some(id) => Err(format!("the IDREF {id} matches no ID in the document")),
            None => Ok(()),
        }
    }
}

impl OpenElement<'_> {
    /// Returns the text of a simple-typed element, or its default if it is empty.
    fn simple_text(&self) -> &str {
        match self.constraint {
            Some(constraint) if self.text.is_empty() => constraint.text(),
            _ => &self.text,
        }
    }

    /// The value, if it is one of a simple type.
    fn value(&self) -> Option<(TypeId, &str)> {
        match self.content {
            State::Simple(kind) => Some((kind, self.simple_text())),
            _ => None,
        }
    }
}

fn by_wildcard(
    wildcard: &Wildcard,
    known: Option<ElementId>,
    name: &Name,
) -> Result<Assessment, String> {
    match (wildcard.process, known) {
        (Process::Skip, _) => Ok(Assessment::Unchecked),
        (_, Some(id)) => Ok(Assessment::Declared(id)),
        (Process::Lax, None) => Ok(Assessment::Lax),
        (Process::Strict, None) => Err(format!("{name}: no such element in the schema")),
    }
}

/// Returns an `xsi:` attribute.
fn instance_attribute<'a>(start: &'a Start, local: &str) -> Option<&'a str> {
    let found = start
        .attributes
        .iter()
        .find(|(name, _)| name.is_in(XSI) && *name.local == *local);
    found.map(|(_, value)| value.as_str())
}

impl Schema {
    /// Validates a default or fixed value against its type.
    pub(crate) fn check_constraint(&self, kind: TypeId, text: &str) -> Result<(), String> {
        let kind = match self.kind(kind) {
            Type::Simple(_) => kind,
            Type::Complex(complex) => match complex.content {
                Content::Simple(kind) => kind,
                _ if complex.is_mixed => return Ok(()),
                _ => return Err(format!("{text:?} for an element without text")),
            },
        };
        self.check_value(kind, text).map(drop)
    }

    /// Validates enumeration values against their base types and normalises their whitespace.
    pub(crate) fn normalize_enumerations(&mut self) -> Result<(), String> {
        for index in 0..self.types.len() {
            let values = match &self.types[index] {
                Type::Simple(simple) => {
                    let base = simple.base.unwrap_or(TypeId(index));
                    let texts = simple.facets.enumeration.iter();
                    let texts = texts.map(|text| Ok(self.check_value(base, text)?.text));
                    texts.collect::<Result<Vec<_>, String>>()?
                }
                Type::Complex(_) => continue,
            };
            if let Type::Simple(simple) = &mut self.types[index] {
                simple.facets.enumeration = values;
            }
        }
        Ok(())
    }
}
