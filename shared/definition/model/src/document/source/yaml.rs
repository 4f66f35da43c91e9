//! Builds values from YAML parser events. Each value is charged to the budget before it is built,
//! which bounds aliases and nesting.

use std::collections::{HashMap, HashSet};

use saphyr_parser::{Event, Parser, ScalarStyle, Span, StrInput, Tag};
use serde_json::{Map, Value};

use super::{
    DEPTH_MAX, SourceOptions, commented_expression,
    error::{Error, Location, SourceError},
    limits::Budget,
    line_index::LineIndex,
    parse::{Located, field_path},
    scalar::has_prefix,
    split_number::SplitNumber,
};
use crate::{codes::NoticeCode, violation::Notice};

/// Maximum number of notices per document.
const NOTICES_MAX: usize = 20;

/// The key that merges other objects into its own (yaml.org/type/merge).
const MERGE_KEY: &str = "<<";

/// Reads every document of a stream; empty ones are left out.
pub(super) fn parse(text: &str, options: SourceOptions) -> Result<Vec<Located>, Error> {
    let mut loader = Loader::new(text, options);
    let mut parser = Parser::new_from_str(text);
    while let Some((event, span)) = next(&mut parser).map_err(Error::Syntax)? {
        loader
            .on_event(event, location_of(&span))
            .map_err(Error::Rejected)?;
    }
    Ok(loader.documents)
}

fn next<'a>(
    parser: &mut Parser<'a, StrInput<'a>>,
) -> Result<Option<(Event<'a>, Span)>, SourceError> {
    parser.next_event().transpose().map_err(|error| {
        let marker = error.marker();
        let location = Location {
            line: marker.line(),
            column: marker.col() + 1,
        };
        SourceError::new(location, error.info(), "YAML")
    })
}

fn location_of(span: &Span) -> Location {
    Location {
        line: span.start.line(),
        column: span.start.col() + 1,
    }
}

/// A list or an object that is not complete yet.
enum OpenCollection {
    List {
        items: Vec<Value>,
        anchor: usize,
        path: String,
        height: usize,
    },
    Object {
        fields: Map<String, Value>,
        key: Option<String>,
        /// Whether it has a merge key; a quoted `"<<"` is an ordinary one.
        has_merge: bool,
        anchor: usize,
        path: String,
        height: usize,
    },
}

/// An anchored value and the cost of an alias to it.
struct Anchored {
    value: Value,
    values: usize,
    text_bytes: usize,
    /// Levels of nesting inside it.
    height: usize,
}

struct Loader {
    documents: Vec<Located>,
    open: Vec<OpenCollection>,
    anchors: HashMap<usize, Anchored>,
    budget: Budget,
    options: SourceOptions,
    root: Option<Located>,
    /// The line of the first value of the document.
    first_line: Option<usize>,
    index: LineIndex,
    split_number: SplitNumber,
    commented_expressions: HashSet<usize>,
    /// The line of the last key.
    key_line: usize,
    notices: Vec<Notice>,
}

impl Loader {
    fn new(text: &str, options: SourceOptions) -> Self {
        Self {
            documents: Vec::new(),
            open: Vec::new(),
            anchors: HashMap::new(),
            budget: Budget::new(text.len()),
            options,
            root: None,
            first_line: None,
            index: LineIndex::default(),
            split_number: SplitNumber::Absent,
            commented_expressions: commented_expression::lines(text),
            key_line: 0,
            notices: Vec::new(),
        }
    }

    fn on_event(&mut self, event: Event<'_>, location: Location) -> Result<(), SourceError> {
        if matches!(
            event,
            Event::Scalar(..)
                | Event::SequenceStart(..)
                | Event::MappingStart(..)
                | Event::Alias(_)
        ) {
            self.first_line.get_or_insert(location.line);
            self.record_line(&event, location.line);
        }
        self.check_split_number(&event, location);
        match event {
            Event::Scalar(text, style, anchor, tag) => {
                let value = match self.pending_path() {
                    Some(path) => self
                        .scalar(&text, style, tag.as_deref(), &path, location)
                        .map_err(|error| error.at(&path))?,
                    None => self.key(&text, style, location)?,
                };
                self.complete(value, anchor, 0, location)
            }
            Event::SequenceStart(anchor, _) => {
                let path = self.begin(location)?;
                self.open.push(OpenCollection::List {
                    items: Vec::new(),
                    anchor,
                    path,
                    height: 1,
                });
                Ok(())
            }
            Event::MappingStart(anchor, _) => {
                let path = self.begin(location)?;
                self.open.push(OpenCollection::Object {
                    fields: Map::new(),
                    key: None,
                    has_merge: false,
                    anchor,
                    path,
                    height: 1,
                });
                Ok(())
            }
            Event::SequenceEnd | Event::MappingEnd => self.end_collection(location),
            Event::Alias(anchor) => self.alias(anchor, location),
            Event::DocumentStart(_) => {
                self.anchors.clear();
                Ok(())
            }
            Event::DocumentEnd => self.end_document(location),
            Event::StreamStart | Event::StreamEnd | Event::Nothing => Ok(()),
        }
    }

    fn check_split_number(&mut self, event: &Event<'_>, location: Location) {
        let is_key = matches!(
            self.open.last(),
            Some(OpenCollection::Object { key: None, .. })
        );
        self.split_number = self.split_number.after(event, is_key, location);
        if matches!(self.split_number, SplitNumber::Found)
            && let Some(OpenCollection::Object { fields, path, .. }) = self.open.last()
            && let Some(name) = fields.keys().next_back()
        {
            let path = field_path(path, name);
            self.warn_of_number(&path, "the number ends at its comma");
        }
    }

    /// The message does not quote the number, which may be a secret.
    fn warn_of_number(&mut self, path: &str, message: &str) {
        self.warn(Notice::new(NoticeCode::AmbiguousNumber, path, message));
    }

    fn warn(&mut self, notice: Notice) {
        if self.notices.len() < NOTICES_MAX {
            self.notices.push(notice);
        }
    }

    /// Records where a list item or a key begins.
    fn record_line(&mut self, event: &Event<'_>, line: usize) {
        let path = match (self.open.last(), event) {
            (Some(OpenCollection::List { items, path, .. }), _) => {
                format!("{path}[{}]", items.len())
            }
            (
                Some(OpenCollection::Object {
                    key: None, path, ..
                }),
                Event::Scalar(key, ..),
            ) => field_path(path, key),
            _ => return,
        };
        self.index.record(&path, line);
    }

    fn end_collection(&mut self, location: Location) -> Result<(), SourceError> {
        match self.open.pop() {
            Some(OpenCollection::List {
                items,
                anchor,
                height,
                ..
            }) => self.complete(Value::Array(items), anchor, height, location),
            Some(OpenCollection::Object {
                mut fields,
                has_merge,
                anchor,
                path,
                height,
                ..
            }) => {
                if has_merge {
                    merge(&mut fields, &path, location)?;
                }
                self.complete(Value::Object(fields), anchor, height, location)
            }
            None => Ok(()),
        }
    }

    fn end_document(&mut self, location: Location) -> Result<(), SourceError> {
        let Some(document) = self
            .root
            .take()
            .filter(|document| !document.value.is_null())
        else {
            return Ok(());
        };
        self.options.check_count(self.documents.len(), location)?;
        self.documents.push(document);
        Ok(())
    }

    /// The path of the value that comes next; `None` if a key comes next.
    fn pending_path(&self) -> Option<String> {
        match self.open.last() {
            None => Some(String::new()),
            Some(OpenCollection::List { items, path, .. }) => {
                Some(format!("{path}[{}]", items.len()))
            }
            Some(OpenCollection::Object {
                key: Some(key),
                path,
                ..
            }) => Some(field_path(path, key)),
            Some(OpenCollection::Object { key: None, .. }) => None,
        }
    }

    /// Checks that a list or object may start here, and returns its path.
    fn begin(&mut self, location: Location) -> Result<String, SourceError> {
        let Some(path) = self.pending_path() else {
            return Err(SourceError::new(
                location,
                "a list or object as a key",
                "a string as a key",
            ));
        };
        if self.open.len() >= DEPTH_MAX {
            let expected = format!("at most {DEPTH_MAX} levels");
            return Err(SourceError::new(location, "a deeper nesting", expected).at(&path));
        }
        self.budget.charge(1, 0, location)?;
        Ok(path)
    }

    fn scalar(
        &mut self,
        text: &str,
        style: ScalarStyle,
        tag: Option<&Tag>,
        path: &str,
        location: Location,
    ) -> Result<Value, SourceError> {
        self.budget.charge(1, text.len(), location)?;
        let kind = tag
            .filter(|tag| tag.is_yaml_core_schema())
            .map(|tag| tag.suffix.as_str());
        match (kind, style) {
            (Some("str"), _) | (None, _) if kind.is_some() || style != ScalarStyle::Plain => {
                Ok(Value::from(text))
            }
            _ => {
                let value = self
                    .options
                    .scalar(text, path)
                    .map_err(|expected| SourceError::new(location, text, expected))?;
                if value.is_number() && !value.is_f64() && has_prefix(text) {
                    self.warn_of_number(
                        path,
                        "the number loses its leading zeros, plus sign or base",
                    );
                }
                if text.is_empty() && self.commented_expressions.remove(&self.key_line) {
                    let message = "the value is empty, because # begins a comment";
                    let remedy =
                        "Write an expression in quotes and braces, as in \"{#request.id}\".";
                    self.warn(
                        Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(remedy),
                    );
                }
                Ok(value)
            }
        }
    }

    /// A scalar as a key: always a text, whatever it looks like.
    fn key(
        &mut self,
        text: &str,
        style: ScalarStyle,
        location: Location,
    ) -> Result<Value, SourceError> {
        if text == MERGE_KEY
            && style == ScalarStyle::Plain
            && let Some(OpenCollection::Object { has_merge, .. }) = self.open.last_mut()
        {
            *has_merge = true;
        }
        self.key_line = location.line;
        self.budget.charge(0, text.len(), location)?;
        Ok(Value::from(text))
    }

    fn alias(&mut self, anchor: usize, location: Location) -> Result<(), SourceError> {
        let Some(anchored) = self.anchors.get(&anchor) else {
            return Err(SourceError::new(
                location,
                "a recursive alias",
                "a complete value",
            ));
        };
        if self.open.len() + anchored.height > DEPTH_MAX {
            let expected = format!("at most {DEPTH_MAX} levels with aliases replaced");
            return Err(SourceError::new(location, "a deeper nesting", expected));
        }
        self.budget
            .charge(anchored.values, anchored.text_bytes, location)?;
        let (value, height) = (anchored.value.clone(), anchored.height);
        self.complete(value, 0, height, location)
    }

    /// Adds a completed value to its parent.
    fn complete(
        &mut self,
        value: Value,
        anchor: usize,
        height: usize,
        location: Location,
    ) -> Result<(), SourceError> {
        if anchor > 0 {
            let (values, text_bytes) = measure(&value);
            self.budget.charge(values, text_bytes, location)?;
            self.anchors.insert(
                anchor,
                Anchored {
                    value: value.clone(),
                    values,
                    text_bytes,
                    height,
                },
            );
        }
        match self.open.last_mut() {
            None => {
                let line = self.first_line.take().unwrap_or(location.line);
                let index = std::mem::take(&mut self.index);
                self.root = Some(Located {
                    value,
                    line,
                    index,
                    notices: std::mem::take(&mut self.notices),
                });
            }
            Some(OpenCollection::List {
                items, height: own, ..
            }) => {
                *own = (*own).max(height + 1);
                items.push(value);
            }
            Some(OpenCollection::Object {
                fields,
                key,
                path,
                height: own,
                ..
            }) => match key.take() {
                Some(key) => {
                    *own = (*own).max(height + 1);
                    fields.insert(key, value);
                }
                None => *key = Some(new_key(fields, value, path, location)?),
            },
        }
        Ok(())
    }
}

/// Replaces the merge key by the fields of the objects it names. Own fields win, then those of earlier objects.
fn merge(
    fields: &mut Map<String, Value>,
    path: &str,
    location: Location,
) -> Result<(), SourceError> {
    let sources = match fields.shift_remove(MERGE_KEY) {
        Some(Value::Array(sources)) => sources,
        source => source.into_iter().collect(),
    };
    for source in sources {
        let Value::Object(source) = source else {
            let error =
                SourceError::new(location, "another value", "an object or a list of objects");
            return Err(error.at(&field_path(path, MERGE_KEY)));
        };
        for (name, value) in source {
            fields.entry(name).or_insert(value);
        }
    }
    Ok(())
}

/// Converts a value to a key, which must be unique.
fn new_key(
    fields: &Map<String, Value>,
    value: Value,
    path: &str,
    location: Location,
) -> Result<String, SourceError> {
    let Value::String(key) = value else {
        return Err(
            SourceError::new(location, "a key that is not a string", "a string as a key").at(path),
        );
    };
    if fields.contains_key(&key) {
        let error = SourceError::new(location, "a duplicate key", "each key once");
        return Err(error.at(&field_path(path, &key)));
    }
    Ok(key)
}

/// The number of values and the bytes of text in a value.
fn measure(value: &Value) -> (usize, usize) {
    let add = |sum: (usize, usize), part: (usize, usize)| (sum.0 + part.0, sum.1 + part.1);
    match value {
        Value::String(text) => (1, text.len()),
        Value::Array(items) => items.iter().map(measure).fold((1, 0), add),
        Value::Object(fields) => fields
            .iter()
            .map(|(key, value)| add(measure(value), (0, key.len())))
            .fold((1, 0), add),
        Value::Null | Value::Bool(_) | Value::Number(_) => (1, 0),
    }
}
