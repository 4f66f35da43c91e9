//! Builds a value and its spans from the events of the YAML parser.

use std::{collections::HashMap, sync::Arc};

use ahash::{AHashSet, RandomState};
use indexmap::IndexMap;
use saphyr_parser::{Event, Marker, Parser, ScalarStyle, StrInput};

use super::{
    lines::Lines,
    scalar,
    source::{Issue, IssueKind, Span},
};
use crate::{
    Position, Range,
    value::{Str, Value},
};

const DEPTH_MAX: usize = 200;
/// Aliases may repeat this many values, and one more for each byte of the text.
const ALIASED_VALUES_MAX: usize = 1_000_000;
const ISSUES_MAX: usize = 10_000;

#[derive(Clone, Default)]
struct Node {
    value: Value,
    span: Span,
    /// The number of values in it, with aliases expanded.
    size: usize,
    height: usize,
}

struct Loader<'a> {
    parser: Parser<'a, StrInput<'a>>,
    lines: Lines<'a>,
    anchors: HashMap<usize, Node>,
    /// Most keys occur many times.
    keys: AHashSet<Str>,
    path: Vec<Str>,
    issues: Vec<Issue>,
    aliased_values_left: usize,
}

type Item<'a> = (Event<'a>, Range);

/// Reads the first document of a text.
pub(super) fn load(text: &str) -> Result<(Value, Span, Vec<Issue>), Issue> {
    let mut loader = Loader {
        parser: Parser::new_from_str(text),
        lines: Lines::new(text),
        anchors: HashMap::new(),
        keys: AHashSet::new(),
        path: Vec::new(),
        issues: Vec::new(),
        aliased_values_left: ALIASED_VALUES_MAX + text.len(),
    };
    let mut root = loop {
        match loader.next()? {
            (Event::StreamStart | Event::DocumentStart(_), _) => {}
            (Event::StreamEnd, _) => break Node::default(),
            item => break loader.node(item)?,
        }
    };
    while let Some(event) = loader.parser.next_event() {
        match event.map_err(|error| syntax_error(&error))? {
            (Event::SequenceStart(..) | Event::MappingStart(..), span) => {
                return Err(fatal(
                    "the file must have one YAML document",
                    at(span.start),
                ));
            }
            (Event::StreamEnd, _) => break,
            _ => {}
        }
    }
    // Spectral counts a first line without a value as a part of the root.
    if root.span.range.start
        == (Position {
            line: 1,
            character: 0,
        })
    {
        root.span.range.start = Position::default();
    }
    Ok((root.value, root.span, loader.issues))
}

fn position(marker: Marker) -> Position {
    let narrow = |number: usize| number.try_into().unwrap_or(u32::MAX);
    Position {
        line: narrow(marker.line().saturating_sub(1)),
        character: narrow(marker.col()),
    }
}

fn at(marker: Marker) -> Range {
    Range {
        start: position(marker),
        end: position(marker),
    }
}

/// The parser's range also has the spaces that follow.
fn after_bracket(range: Range) -> Position {
    Position {
        character: range.start.character + 1,
        ..range.start
    }
}

fn fatal(message: impl Into<String>, range: Range) -> Issue {
    Issue {
        kind: IssueKind::Fatal,
        message: message.into(),
        path: Vec::new(),
        range,
    }
}

fn syntax_error(error: &saphyr_parser::ScanError) -> Issue {
    match error.info() {
        "recursion limit exceeded" => too_deep(at(*error.marker())),
        cause => fatal(
            format!("invalid YAML or JSON: {cause}"),
            at(*error.marker()),
        ),
    }
}

fn too_deep(range: Range) -> Issue {
    fatal(
        format!("values are nested more than {DEPTH_MAX} levels deep"),
        range,
    )
}

impl Node {
    fn scalar(value: Value, range: Range) -> Self {
        Self {
            value,
            span: Span {
                range,
                own: range,
                children: None,
            },
            size: 1,
            height: 0,
        }
    }

    fn container<'n>(value: Value, own: Range, children: impl Iterator<Item = &'n Node>) -> Self {
        let mut node = Self::scalar(value, own);
        let spans = children.map(|child| {
            node.size += child.size;
            node.height = node.height.max(child.height + 1);
            child.span.clone()
        });
        node.span.children = Some(spans.collect());
        node
    }
}

impl<'a> Loader<'a> {
    fn next(&mut self) -> Result<Item<'a>, Issue> {
        match self.parser.next_event() {
            Some(Ok((event, span))) => Ok((
                event,
                Range {
                    start: position(span.start),
                    end: position(span.end),
                },
            )),
            Some(Err(error)) => Err(syntax_error(&error)),
            None => Err(fatal("the text ends too early", Range::default())),
        }
    }

    fn node(&mut self, (event, range): Item<'a>) -> Result<Node, Issue> {
        if self.path.len() > DEPTH_MAX {
            return Err(too_deep(range));
        }
        let (node, anchor) = match event {
            Event::Scalar(text, style, anchor, tag) => {
                let is_typed =
                    style == ScalarStyle::Plain && tag.is_none_or(|tag| tag.suffix != "str");
                let value = is_typed.then(|| scalar::typed(&text)).flatten();
                let range = self.lines.scalar_range(style, range);
                (
                    Node::scalar(value.unwrap_or_else(|| Value::from(&*text)), range),
                    anchor,
                )
            }
            Event::SequenceStart(anchor, _) => (self.sequence(range)?, anchor),
            Event::MappingStart(anchor, _) => (self.mapping(range)?, anchor),
            Event::Alias(anchor) => (self.alias(anchor, range)?, 0),
            _ => (Node::scalar(Value::Null, range), 0),
        };
        if anchor > 0 {
            self.anchors.insert(anchor, node.clone());
        }
        Ok(node)
    }

    fn alias(&mut self, anchor: usize, range: Range) -> Result<Node, Issue> {
        let node = self
            .anchors
            .get(&anchor)
            .ok_or_else(|| fatal("an alias refers to a value that contains it", range))?;
        self.aliased_values_left =
            (self.aliased_values_left.checked_sub(node.size)).ok_or_else(|| {
                fatal(
                    format!("aliases repeat more than {ALIASED_VALUES_MAX} values"),
                    range,
                )
            })?;
        if self.path.len() + node.height > DEPTH_MAX {
            return Err(too_deep(range));
        }
        Ok(Node {
            span: Span {
                range,
                own: range,
                children: node.span.children.clone(),
            },
            ..node.clone()
        })
    }

    fn child(&mut self, key: Str, item: Item<'a>) -> Result<Node, Issue> {
        self.path.push(key);
        let node = self.node(item);
        self.path.pop();
        node
    }

    fn sequence(&mut self, start: Range) -> Result<Node, Issue> {
        let mut items = Vec::new();
        let end = loop {
            match self.next()? {
                (Event::SequenceEnd, range) => break after_bracket(range),
                item => {
                    let is_alias = matches!(item.0, Event::Alias(_));
                    let key = self.intern(&items.len().to_string());
                    let mut node = self.child(key, item)?;
                    node.span.children.take_if(|_| is_alias);
                    items.push(node);
                }
            }
        };
        let value = Value::Array(items.iter().map(|item| item.value.clone()).collect());
        let mut node = Node::container(value, Range { end, ..start }, items.iter());
        node.span.range.end = items.last().map_or(end, |last| last.span.range.end);
        Ok(node)
    }

    fn mapping(&mut self, start: Range) -> Result<Node, Issue> {
        let mut members: IndexMap<Str, Node, RandomState> = IndexMap::default();
        let (mut merged, mut last_end) = (Vec::new(), None);
        let end = loop {
            let (text, style, key_range) = match self.next()? {
                (Event::MappingEnd, range) => break after_bracket(range),
                (Event::Scalar(text, style, ..), range) => (text, style, range),
                (_, range) => return Err(fatal("a key must be a string", range)),
            };
            let typed = (style == ScalarStyle::Plain)
                .then(|| scalar::typed(&text))
                .flatten();
            let key = self.intern(
                &typed
                    .as_ref()
                    .map_or(text, |typed| typed.to_text().into_owned().into()),
            );
            if let Some(typed) = typed {
                let message = format!(
                    "the key {key} is a {}, not a string: put it in quotes",
                    typed.type_name()
                );
                self.report(IssueKind::NonStringKey, message, &key, key_range);
            }
            let mut node = self.member(&key, key_range)?;
            last_end = Some(node.0.span.range.end);
            if &*key == "<<" && style == ScalarStyle::Plain {
                merged.push(node.0);
                continue;
            }
            node.0.span.children.take_if(|_| node.1);
            if members.insert(Arc::clone(&key), node.0).is_some() {
                self.report(
                    IssueKind::DuplicateKey,
                    format!("the key {key} occurs twice"),
                    &key,
                    key_range,
                );
            }
        };
        merged
            .iter()
            .for_each(|source| merge(&source.value, &source.span, &mut members));
        let value = Value::object(
            members
                .iter()
                .map(|(key, node)| (Arc::clone(key), node.value.clone())),
        );
        let mut node = Node::container(value, Range { end, ..start }, members.values());
        node.size += merged.iter().map(|source| source.size).sum::<usize>();
        node.height = merged
            .iter()
            .map(|source| source.height)
            .fold(node.height, usize::max);
        node.span.range.end = last_end.unwrap_or(end);
        Ok(node)
    }

    /// Reads the value of a key, and returns whether it is an alias.
    fn member(&mut self, key: &Str, key_range: Range) -> Result<(Node, bool), Issue> {
        let item = self.next()?;
        let is_alias = matches!(item.0, Event::Alias(_));
        let is_scalar = matches!(item.0, Event::Scalar(..));
        let is_absent = matches!(&item.0, Event::Scalar(text, ScalarStyle::Plain, ..) if text.is_empty() || (text == "~" && item.1.start == item.1.end));
        let mut node = self.child(Arc::clone(key), item)?;
        if is_absent {
            node.span.range = Range {
                start: key_range.end,
                end: key_range.end,
            };
        } else if !is_scalar {
            node.span.range.start = Position {
                character: key_range.end.character + 1,
                ..key_range.end
            };
        }
        Ok((node, is_alias))
    }

    fn intern(&mut self, key: &str) -> Str {
        self.keys.get(key).cloned().unwrap_or_else(|| {
            let key = Str::from(key);
            self.keys.insert(Arc::clone(&key));
            key
        })
    }

    fn report(&mut self, kind: IssueKind, message: String, key: &Str, range: Range) {
        if self.issues.len() < ISSUES_MAX {
            let path = self
                .path
                .iter()
                .chain([key])
                .map(ToString::to_string)
                .collect();
            self.issues.push(Issue {
                kind,
                message,
                path,
                range,
            });
        }
    }
}

/// Adds the members of an object, or of a list of objects, whose keys are still free.
fn merge(source: &Value, span: &Span, members: &mut IndexMap<Str, Node, RandomState>) {
    for (position, (_, value)) in source.children().enumerate() {
        let span = span
            .children
            .as_ref()
            .and_then(|spans| spans.get(position))
            .unwrap_or(span);
        match source {
            Value::Object(object) => {
                let node = || Node {
                    value: value.clone(),
                    span: span.clone(),
                    ..Node::default()
                };
                members
                    .entry(Arc::clone(&object.members()[position].0))
                    .or_insert_with(node);
            }
            _ => merge(value, span, members),
        }
    }
}
