//! Evaluates the FreeMarker template in a page.

use std::{borrow::Cow, cell::Cell};

use serde_json::{Map, Value as Json, json};
use tidegate_expression::{Lookup, Scope, Segment, TimeAndRandom, Value};
use tidegate_freemarker::Template;
use tidegate_model::{
    lenient::Lenient as _,
    outline::Outline,
    page::{TEXT_BYTES_MAX, metadata},
};

use crate::marks::{Mark, SPLIT, marks};

/// Maximum number of interpolations and directives in a page. The lexer scans the rest of the page for each.
const CONSTRUCTS_MAX: usize = 500;
/// Maximum number of metadata values whose templates are evaluated.
const METADATA_TEMPLATES_MAX: usize = 32;
/// Starts the variables by which a failed template is traced.
const PROBE: &str = "_at";

/// A template that cannot be evaluated.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{cause} at line {line}, column {column}")]
pub struct TemplateError {
    /// Counted from 1.
    pub line: usize,
    /// In characters, counted from 1.
    pub column: usize,
    /// What is wrong there.
    pub cause: String,
}

/// What the templates in the pages of one API can read.
#[derive(Debug)]
pub struct Variables {
    api: Value,
    now_ms: u64,
}

impl Variables {
    /// Takes what consumers may know from an API's definition, and adds the fields of the object `more`.
    #[must_use]
    pub fn new(definition: &Json, more: Json, now_ms: u64) -> Self {
        let pairs = metadata(definition)
            .into_iter()
            .map(|entry| (entry.key, entry.value.into()));
        let mut listeners = Outline::of(definition).listeners.iter();
        let path = listeners.find_map(|listener| listener.paths.first().path);
        let mut api = json!({
            "version": definition["apiVersion"],
            "metadata": pairs.collect::<Map<_, _>>(),
            "proxy": {"contextPath": path},
        });
        for field in [
            "name",
            "apiVersion",
            "description",
            "type",
            "visibility",
            "lifecycleState",
        ] {
            api[field] = definition[field].clone();
        }
        for field in ["labels", "categories", "tags"] {
            api[field] = definition[field]
                .as_array()
                .cloned()
                .unwrap_or_default()
                .into();
        }
        if let (Json::Object(api), Json::Object(more)) = (&mut api, more) {
            api.extend(more);
        }
        let mut variables = Self {
            api: Value::from(&api),
            now_ms,
        };
        // As in Gravitee, a value of the metadata is a template too. It sees the other values as they are written.
        let values = api["metadata"]
            .as_object_mut()
            .into_iter()
            .flat_map(Map::values_mut);
        let templates = values.filter(|value| {
            value
                .as_str()
                .is_some_and(|text| text.contains("${") || text.contains("<#"))
        });
        let mut has_changed = false;
        for value in templates.take(METADATA_TEMPLATES_MAX) {
            if let Ok(Cow::Owned(text)) = variables.evaluate(value.as_str().unwrap_or_default()) {
                (*value, has_changed) = (text.into(), true);
            }
        }
        if has_changed {
            variables.api = Value::from(&api);
        }
        variables
    }

    /// Returns `source` with its template evaluated.
    ///
    /// # Errors
    /// The template has a syntax error, prints a missing value, or exceeds a limit.
    pub fn evaluate<'s>(&self, source: &'s str) -> Result<Cow<'s, str>, TemplateError> {
        let marks = marks(source);
        let mut own = marks.iter().filter(|mark| mark.is_own);
        let Some(first) = own.next() else {
            return Ok(source.into());
        };
        if let Some(surplus) = own.nth(CONSTRUCTS_MAX - 1) {
            let cause = format!("more than {CONSTRUCTS_MAX} interpolations and directives");
            return Err(error(source, surplus.range.start, cause));
        }
        let scope = PageScope::new(self);
        let compiled = Template::compile(&rewrite(source, &marks, false).0);
        let cause = match compiled.map(|template| template.render(&scope)) {
            Ok(Ok(text)) if text.len() <= TEXT_BYTES_MAX => {
                return Ok(text.replace(SPLIT, "").into());
            }
            Ok(Ok(_)) => format!("a result of more than {TEXT_BYTES_MAX} bytes"),
            Ok(Err(error)) => error.to_string(),
            Err(error) => format!("{}, not {},", error.found, error.expected),
        };
        Err(error(
            source,
            self.locate(source, &marks).unwrap_or(first.range.start),
            cause,
        ))
    }

    /// Checks the template of a page that is being written.
    ///
    /// # Errors
    /// As [`Self::evaluate`], and for a format that would be ignored.
    pub fn check(&self, source: &str) -> Result<(), TemplateError> {
        self.evaluate(source)?;
        let (copy, lines) = rewrite(source, &marks(source), true);
        let Some(ignored) = Template::undeployable(&copy) else {
            return Ok(());
        };
        let construct = lines.iter().rfind(|(line, _)| *line <= ignored.line);
        let cause = format!("{}, not {},", ignored.found, ignored.expected);
        Err(error(source, construct.map_or(0, |(_, at)| *at), cause))
    }

    /// Returns where the construct starts at which a template fails. The engine reports only the line of a syntax
    /// error, so this runs a copy in which each construct has a line of its own, and reports when it is reached.
    fn locate(&self, source: &str, marks: &[Mark]) -> Option<usize> {
        let (copy, lines) = rewrite(source, marks, true);
        match Template::compile(&copy) {
            Ok(template) => {
                let scope = PageScope::new(self);
                template.render(&scope).err().and(scope.reached.get())
            }
            Err(error) => lines
                .iter()
                .rfind(|(line, _)| *line <= error.line)
                .map(|(_, at)| *at),
        }
    }
}

/// Returns the template that FreeMarker gets. With `has_probes`, also the line in it and the position in `source` of
/// each construct.
fn rewrite(source: &str, marks: &[Mark], has_probes: bool) -> (String, Vec<(usize, usize)>) {
    let (mut text, mut lines, mut line, mut done) = (String::new(), Vec::new(), 1, 0);
    for mark in marks {
        let (start, length) = (mark.range.start, text.len());
        text.push_str(&source[done..start]);
        if has_probes && mark.is_own {
            text.push('\n');
            lines.push((line + text[length..].matches('\n').count(), start));
            if mark.evaluates {
                text.push_str(&format!("${{{PROBE}{start}}}"));
            }
        }
        text.push_str(&source[mark.range.clone()]);
        text.extend((!mark.is_own).then_some(SPLIT));
        line += text[length..].matches('\n').count();
        done = mark.range.end;
    }
    (text + &source[done..], lines)
}

fn error(source: &str, at: usize, cause: String) -> TemplateError {
    // A page can read a probe too.
    let before = source.get(..at).unwrap_or_default();
    TemplateError {
        line: before.matches('\n').count() + 1,
        column: before
            .chars()
            .rev()
            .take_while(|char| *char != '\n')
            .count()
            + 1,
        cause,
    }
}

struct PageScope<'a> {
    variables: &'a Variables,
    /// The position in the last probe that was read.
    reached: Cell<Option<usize>>,
}

impl<'a> PageScope<'a> {
    fn new(variables: &'a Variables) -> Self {
        Self {
            variables,
            reached: Cell::new(None),
        }
    }
}

impl Scope for PageScope<'_> {
    fn lookup(&self, variable: &str, _path: &[Segment]) -> Lookup {
        if variable == "api" {
            return Lookup::found(self.variables.api.clone(), 0);
        }
        match variable.strip_prefix(PROBE).and_then(|at| at.parse().ok()) {
            Some(at) => {
                self.reached.set(Some(at));
                Lookup::found(String::new(), 0)
            }
            None => Lookup::Undefined,
        }
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        self.variables
    }
}

impl TimeAndRandom for Variables {
    fn now_ms(&self) -> u64 {
        self.now_ms
    }

    fn nanos(&self) -> u64 {
        0
    }

    fn random(&self) -> u64 {
        0
    }
}
