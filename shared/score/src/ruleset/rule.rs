//! A rule, and the ways in which a ruleset defines or changes one.

use std::{collections::HashMap, fmt, sync::Arc};

use super::{
    Ruleset, RulesetError,
    alias::{self, Aliases, Given},
    field::Field,
};
use crate::{
    Severity, builtin,
    call::Native,
    format::Formats,
    functions,
    path::JsonPath,
    script::{Bundle, Script},
    value::Value,
};

const FIELDS: [&str; 12] = [
    "given",
    "then",
    "description",
    "message",
    "severity",
    "formats",
    "recommended",
    "resolved",
    "documentationUrl",
    "tags",
    "type",
    "extensions",
];

#[derive(Clone, Debug)]
pub(crate) struct Rule {
    given: Arc<[Given]>,
    pub(crate) then: Arc<[Action]>,
    pub(crate) description: Option<String>,
    pub(crate) message: Option<String>,
    pub(crate) documentation_url: Option<String>,
    /// Nothing if it is off.
    pub(crate) severity: Option<Severity>,
    /// From overrides: the severity below a pointer in the files that match.
    pub(crate) severity_at: Vec<(globset::GlobMatcher, Vec<String>, Option<Severity>)>,
    pub(crate) formats: Option<Formats>,
    pub(crate) is_resolved: bool,
    pub(crate) is_enabled: bool,
    pub(super) is_recommended: bool,
}

/// One item of `then`.
#[derive(Debug)]
pub(crate) struct Action {
    pub(crate) target: Target,
    pub(crate) function: Function,
}

/// What `field` selects in a match.
#[derive(Debug)]
pub(crate) enum Target {
    Value,
    Keys,
    Path(JsonPath),
    /// As it was written, and split into keys.
    Field(String, Vec<String>),
}

pub(crate) enum Function {
    Native(Native),
    /// With its options.
    Script(Arc<Script>, Value),
}

impl fmt::Debug for Function {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("Function")
    }
}

impl Rule {
    pub(crate) fn paths(&self, formats: Formats) -> Vec<&JsonPath> {
        Given::paths(&self.given, formats)
    }

    /// Returns what custom functions get as `context.rule`.
    pub(crate) fn for_scripts(&self, name: &str) -> Value {
        Value::from(&serde_json::json!({
        "name": name, "description": self.description, "message": self.message, "severity": self.severity,
        "resolved": self.is_resolved, "definition": {"severity": self.severity},
        }))
    }
}

/// What the rules of one file can use.
#[derive(Clone, Default)]
pub(super) struct Scope<'a> {
    pub(super) aliases: Aliases<'a>,
    pub(super) scripts: HashMap<&'a str, Arc<Script>>,
    pub(super) formats: Option<Formats>,
    pub(super) documentation_url: Option<&'a str>,
    pub(super) is_builtin: bool,
    /// The modules and the file of a ruleset in JavaScript.
    pub(super) module: Option<(Arc<Bundle>, &'a str)>,
}

/// An entry of `rules`.
#[derive(Clone, Debug)]
pub(super) enum Change {
    Switch(bool),
    Severity(Severity),
    /// With the fields that it has. A rule of the same name keeps the others.
    Define(Box<Rule>, Value),
}

impl Scope<'_> {
    pub(super) fn change(&self, entry: &Field<'_>) -> Result<Change, RulesetError> {
        match entry.value {
            Value::Bool(is_enabled) => Ok(Change::Switch(*is_enabled)),
            Value::Object(_) => Ok(Change::Define(
                Box::new(self.rule(entry)?),
                entry.value.clone(),
            )),
            _ => Ok(entry
                .severity()?
                .map_or(Change::Switch(false), Change::Severity)),
        }
    }

    fn rule(&self, entry: &Field<'_>) -> Result<Rule, RulesetError> {
        entry.allow(&FIELDS)?;
        let text = |key| entry.optional(key, |field| field.text().map(str::to_owned));
        let is_recommended = entry.optional("recommended", Field::flag)?.unwrap_or(true);
        Ok(Rule {
            given: alias::expand(&entry.require("given")?, &self.aliases)?.into(),
            then: entry
                .require("then")?
                .items()
                .iter()
                .map(|action| self.action(action))
                .collect::<Result<_, _>>()?,
            description: text("description")?,
            message: text("message")?,
            documentation_url: text("documentationUrl")?
                .or_else(|| Some(format!("{}#{}", self.documentation_url?, entry.key()))),
            severity: entry
                .optional("severity", Field::severity)?
                .unwrap_or(Some(Severity::Warn)),
            severity_at: Vec::new(),
            formats: entry.optional("formats", Field::formats)?.or(self.formats),
            is_resolved: entry.optional("resolved", Field::flag)?.unwrap_or(true),
            is_enabled: is_recommended,
            is_recommended,
        })
    }

    fn action(&self, action: &Field<'_>) -> Result<Action, RulesetError> {
        let target = action.optional("field", |field| match field.text()? {
            "@key" => Ok(Target::Keys),
            path if path == "$" || path.starts_with("$.") || path.starts_with("$[") => {
                JsonPath::parse(path)
                    .map(Target::Path)
                    .map_err(|error| field.error(error))
            }
            written => {
                let keys = written
                    .split(['.', '['])
                    .map(|key| key.trim_end_matches(']').trim_matches(['"', '\'']));
                Ok(Target::Field(
                    written.to_owned(),
                    keys.filter(|key| !key.is_empty())
                        .map(str::to_owned)
                        .collect(),
                ))
            }
        })?;
        let (function, options) = (
            action.require("function")?,
            action.get_or_null("functionOptions"),
        );
        let target = target.unwrap_or(Target::Value);
        if let Some(script) = self.module_function(function.value) {
            let function = Function::Script(Arc::new(script), Value::Null);
            return Ok(Action { target, function });
        }
        let name = function.text()?;
        let function = if let Some(script) = self.scripts.get(name) {
            Function::Script(Arc::clone(script), options.value.clone())
        } else if let Some(native) = builtin::function(name).filter(|_| self.is_builtin) {
            Function::Native(native)
        } else {
            let native = functions::compile(name, options.value).ok_or_else(|| {
                function.error(format!(
                    "{name} is not a core function, and is not listed in functions"
                ))
            })?;
            Function::Native(native.map_err(|error| match &*error.option {
                "" => options.error(error.message),
                option => options.get_or_null(option).error(error.message),
            })?)
        };
        Ok(Action { target, function })
    }

    /// Reads a custom function as `ruleset.mjs` describes it.
    fn module_function(&self, described: &Value) -> Option<Script> {
        let (bundle, module) = self.module.as_ref()?;
        Some(Script {
            name: described.text("name")?.to_owned(),
            bundle: Arc::clone(bundle),
            module: (*module).to_owned(),
            index: Some(described.get("index")?.to_text().parse().ok()?),
        })
    }
}

impl Ruleset {
    /// Returns false if the change needs a rule that does not exist.
    pub(super) fn apply(&mut self, name: &str, change: &Change) -> bool {
        match (self.rules.get_mut(name), change) {
            (Some(rule), Change::Switch(is_enabled)) => rule.is_enabled = *is_enabled,
            (Some(rule), Change::Severity(severity)) => {
                (rule.severity, rule.is_enabled) = (Some(*severity), true)
            }
            (None, Change::Switch(_) | Change::Severity(_)) => return false,
            (inherited, Change::Define(defined, written)) => {
                let mut rule = Rule::clone(defined);
                if let Some(inherited) = inherited {
                    rule.inherit(inherited, written);
                }
                self.formats = self.formats.union(rule.formats.unwrap_or_default());
                self.rules.insert(name.to_owned(), rule);
            }
        }
        true
    }
}

impl Rule {
    fn inherit(&mut self, inherited: &Self, written: &Value) {
        self.is_enabled = true;
        self.description = self
            .description
            .take()
            .or_else(|| inherited.description.clone());
        self.message = self.message.take().or_else(|| inherited.message.clone());
        self.documentation_url = self
            .documentation_url
            .take()
            .or_else(|| inherited.documentation_url.clone());
        if !written.has("severity") {
            self.severity = inherited.severity;
        }
        if !written.has("formats") {
            self.formats = inherited.formats;
        }
        if !written.has("resolved") {
            self.is_resolved = inherited.is_resolved;
        }
    }
}
