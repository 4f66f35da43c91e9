//! Regular expressions of configurations, and the groups they find as expressions see them.

use std::{borrow::Cow, sync::Arc};

use regex::Regex;
use tidegate_expression::{
    EvalCost, Lookup, ParsedBody, Requirements, Scope, Segment, Template, Text, TimeAndRandom,
    Value, ValueMap,
};
use tidegate_model::{Notice, NoticeCode};
use tidegate_pattern::{Pattern, PatternMatch, SOURCE_BYTES_MAX};
use tidegate_policy::ConfigError;

/// Additional cost of a pattern with expressions: it is compiled per request, and clients may
/// influence it.
pub(crate) const COMPUTED: Requirements = Requirements {
    cost: EvalCost::Superlinear,
    ..Requirements::NONE
};

/// Compiles an expression that must match a whole text.
pub(crate) fn compile_whole(source: &str) -> Result<Pattern, String> {
    Pattern::compile_whole(source).map_err(|error| error.to_string())
}

/// Compiles an expression that may match a part of a text.
pub(crate) fn compile(source: &str) -> Result<Pattern, String> {
    Pattern::compile(source).map_err(|error| error.to_string())
}

/// Compiles the regular expression generated from a wildcard pattern, anchored to the whole text.
pub(crate) fn compile_wildcards(source: &str) -> Result<Regex, String> {
    if source.len() > SOURCE_BYTES_MAX {
        return Err(format!("longer than {SOURCE_BYTES_MAX} bytes"));
    }
    Regex::new(&format!(r"\A(?:{source})\z")).map_err(|error| error.to_string())
}

/// A pattern of paths that may have expressions.
#[derive(Debug)]
pub(crate) enum PathPattern {
    Literal(Pattern),
    /// Can only be compiled when the values of its expressions are known.
    Computed(Template),
}

impl PathPattern {
    /// Compiles the field at `path`.
    pub(crate) fn compile(source: &str, path: &str) -> Result<Self, ConfigError> {
        let template = ConfigError::template(path, source)?;
        let Some(text) = template.as_literal() else {
            return Ok(Self::Computed(template));
        };
        compile_whole(text).map(Self::Literal).map_err(|error| {
            let expected = format!("a regular expression ({error})");
            ConfigError::new(path, format!("{text:?}"), expected)
        })
    }

    /// Bodies that the expressions read, and how long they may take.
    pub(crate) fn needs(&self) -> Requirements {
        match self {
            Self::Literal(_) => Requirements::NONE,
            Self::Computed(template) => template.needs() | COMPUTED,
        }
    }

    /// The pattern for a request.
    pub(crate) fn resolve(&self, scope: &dyn Scope) -> Result<Cow<'_, Pattern>, String> {
        match self {
            Self::Literal(pattern) => Ok(Cow::Borrowed(pattern)),
            Self::Computed(template) => {
                let text = template
                    .evaluate_text(scope)
                    .map_err(|error| error.to_string())?
                    .ok_or("null")?;
                compile_whole(&text).map(Cow::Owned)
            }
        }
    }
}

/// A scope with `#group` and `#groupName`: what the groups of a pattern matched, without the whole match.
pub(crate) struct Groups<'s> {
    scope: &'s dyn Scope,
    by_position: Value,
    by_name: Arc<ValueMap>,
}

impl<'s> Groups<'s> {
    pub(crate) fn new(scope: &'s dyn Scope, pattern: &Pattern, found: &PatternMatch<'_>) -> Self {
        let by_name = pattern
            .names()
            .map(|(position, name)| (name, Value::from(found.group(position))));
        Self {
            scope,
            by_position: Value::list(
                (1..found.group_count()).map(|position| found.group(position).into()),
            ),
            by_name: Arc::new(by_name.collect()),
        }
    }
}

impl Scope for Groups<'_> {
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup {
        match variable {
            "group" => Lookup::found(self.by_position.clone(), 0),
            "groupName" => Lookup::found(Value::Map(Arc::clone(&self.by_name)), 0),
            _ => self.scope.lookup(variable, path),
        }
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        self.scope.time_and_random()
    }

    fn parsed_body(&self, text: &Text) -> Option<&dyn ParsedBody> {
        self.scope.parsed_body(text)
    }
}

/// Warns if a URL refers to a group as other gateways do, with `$1`.
pub(crate) fn dollar_group(url: &str, path: String) -> Option<Notice> {
    // Inside an expression, `replaceAll` reads that form.
    let (_, rest) = url.split_once('$').filter(|_| !url.contains("replace"))?;
    let number = rest.trim_start_matches('{').chars().next()?.to_digit(10)?;
    let message = format!("`${number}` is sent as it is written");
    let remedy = format!("Write `{{#group[{}]}}`.", number.saturating_sub(1));
    Some(Notice::new(NoticeCode::NeverMatches, path, message).with_remedy(remedy))
}

/// Finds a `#group[N]` in the URL at `path` for which `pattern` has no group.
pub(crate) fn missing_group(pattern: &str, url: &str, path: String) -> Option<ConfigError> {
    let PathPattern::Literal(pattern) = PathPattern::compile(pattern, "").ok()? else {
        return None;
    };
    let count = pattern.group_count().saturating_sub(1);
    let mut indexes = url
        .split("#group[")
        .skip(1)
        .filter_map(|rest| rest.split_once(']')?.0.trim().parse::<usize>().ok());
    let index = indexes.find(|index| *index >= count)?;
    let expected = match count.checked_sub(1) {
        None => "a pattern with a group, such as /items/(.*)".to_owned(),
        Some(last) => format!("at most #group[{last}]: the pattern's groups count from 0"),
    };
    Some(ConfigError::new(path, format!("#group[{index}]"), expected))
}
