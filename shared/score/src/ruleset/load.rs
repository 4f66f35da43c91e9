//! Reads a ruleset, its functions and the rulesets that it extends.

use std::sync::Arc;

use indexmap::IndexMap;

use super::{Ruleset, RulesetError, field::Field, overrides::Override, rule::Scope};
use crate::{
    Files, Severity, builtin, document::Document, files, format::Formats, script::Script,
    value::Value,
};

const FIELDS: [&str; 11] = [
    "extends",
    "rules",
    "aliases",
    "formats",
    "functions",
    "functionsDir",
    "overrides",
    "except",
    "parserOptions",
    "description",
    "documentationUrl",
];
/// Counted each time that one is extended.
const RULESETS_MAX: usize = 100;
const FUNCTIONS_MAX: usize = 100;
/// Names from before Spectral 6.
const RENAMED: [(&str, &str); 7] = [
    ("operation-2xx-response", "operation-success-response"),
    ("oas3-unused-components-schema", "oas3-unused-component"),
    ("oas2-valid-definition-example", "oas2-valid-schema-example"),
    ("oas2-valid-parameter-example", "oas2-valid-schema-example"),
    ("oas2-valid-response-example", "oas2-valid-media-example"),
    ("oas3-valid-oas-content-example", "oas3-valid-media-example"),
    (
        "oas3-valid-content-schema-example",
        "oas3-valid-schema-example",
    ),
];

pub(super) struct Loader<'a> {
    files: &'a dyn Files,
    /// The rulesets that are being read. One that extends them again is skipped.
    open: Vec<String>,
    loaded: usize,
}

impl Ruleset {
    /// Compiles a ruleset in YAML or JSON. What it extends, and its functions, are relative to `name`.
    ///
    /// # Errors
    /// It is invalid, or names a file that cannot be read.
    pub fn load(name: &str, text: &str, files: &dyn Files) -> Result<Self, RulesetError> {
        Loader {
            files,
            open: Vec::new(),
            loaded: 0,
        }
        .load(name, text, false)
    }

    /// Returns whether it extends a built-in ruleset such as `spectral:oas`, directly or not.
    pub fn extends(&self, builtin: &str) -> bool {
        self.builtins.iter().any(|name| name == builtin)
    }

    /// Returns whether it, or one of its rules, names a format such as `oas3`.
    pub fn has_format(&self, format: &str) -> bool {
        Formats::named(format).is_some_and(|format| !self.formats.intersection(format).is_empty())
    }

    pub(super) fn empty(name: &str) -> Self {
        Self {
            name: name.to_owned(),
            rules: IndexMap::new(),
            formats: Formats::default(),
            duplicate_keys: Some(Severity::Error),
            non_string_keys: Some(Severity::Error),
            overrides: Vec::new(),
            builtins: Vec::new(),
        }
    }

    /// Adds the rules of another ruleset, which replace those of the same name.
    pub(super) fn extend(&mut self, extended: Self) {
        self.formats = self.formats.union(extended.formats);
        self.rules.extend(extended.rules);
        self.builtins.extend(extended.builtins);
    }
}

impl Loader<'_> {
    fn load(&mut self, name: &str, text: &str, is_builtin: bool) -> Result<Ruleset, RulesetError> {
        let document = Document::parse(name, text);
        let root = Field::root(&document)?;
        root.allow(&FIELDS)?;
        if !["extends", "rules", "overrides"]
            .iter()
            .any(|field| root.value.has(field))
        {
            return Err(root.error("expected extends, rules or overrides"));
        }
        self.open.push(name.to_owned());
        let mut scope = Scope {
            is_builtin,
            ..self.scripts(&root)?
        };
        scope.documentation_url = root.optional("documentationUrl", Field::text)?;
        scope.add(&root)?;
        let mut ruleset = self.extended(&root)?;
        ruleset.formats = ruleset.formats.union(scope.formats.unwrap_or_default());
        for entry in root.get_or_null("rules").members()? {
            let renamed = RENAMED
                .iter()
                .find(|(old, _)| *old == entry.key() && !entry.value.is_object());
            let name = renamed
                .filter(|(old, _)| !ruleset.rules.contains_key(*old))
                .map_or(entry.key(), |(_, new)| new);
            if !ruleset.apply(name, &scope.change(&entry)?) {
                return Err(entry.error("no extended ruleset has this rule"));
            }
        }
        let [duplicate_keys, non_string_keys] = parser_options(&root)?;
        ruleset.duplicate_keys = duplicate_keys.unwrap_or(ruleset.duplicate_keys);
        ruleset.non_string_keys = non_string_keys.unwrap_or(ruleset.non_string_keys);
        // As in Spectral, the overrides of an extended ruleset do not count.
        if self.open.len() == 1 {
            ruleset.overrides = Override::read_all(&root, &scope, &ruleset, self)?;
        }
        self.open.pop();
        Ok(ruleset)
    }

    fn scripts<'a>(&self, root: &Field<'a>) -> Result<Scope<'a>, RulesetError> {
        let folder = root
            .optional("functionsDir", Field::text)?
            .unwrap_or("functions");
        let mut scope = Scope::default();
        for entry in root.get_or_null("functions").items() {
            if scope.scripts.len() >= FUNCTIONS_MAX {
                return Err(entry.error(format!(
                    "a ruleset may have at most {FUNCTIONS_MAX} functions"
                )));
            }
            let name = entry.text()?;
            let file = files::join(&root.document.name, &format!("{folder}/{name}.js"))
                .map_err(|cause| entry.error(cause))?;
            let script = self
                .files
                .read(&file)
                .and_then(|source| Script::new(name, &source));
            scope.scripts.insert(
                name,
                Arc::new(script.map_err(|cause| entry.error(format!("{file}: {cause}")))?),
            );
        }
        Ok(scope)
    }

    /// Returns the rules of `extends`.
    pub(super) fn extended(&mut self, parent: &Field<'_>) -> Result<Ruleset, RulesetError> {
        let mut ruleset = Ruleset::empty(&parent.document.name);
        for entry in parent.get_or_null("extends").items() {
            let (target, mode) = match &entry.items()[..] {
                [target] => (target.text()?, None),
                [target, mode] => (target.text()?, Some(mode.clone())),
                _ => {
                    return Err(entry
                        .error("expected a name, or a name and one of recommended, all and off"));
                }
            };
            let Some(mut extended) = self.open_extended(target, &entry)? else {
                continue;
            };
            if let Some(mode) = mode {
                let is_enabled: fn(bool) -> bool = match mode.value {
                    Value::Bool(false) => |_| false,
                    _ => match mode.text()? {
                        "all" => |_| true,
                        "recommended" => |is_recommended| is_recommended,
                        "off" => |_| false,
                        _ => return Err(mode.error("expected recommended, all or off")),
                    },
                };
                extended
                    .rules
                    .values_mut()
                    .for_each(|rule| rule.is_enabled = is_enabled(rule.is_recommended));
            }
            ruleset.extend(extended);
        }
        Ok(ruleset)
    }

    fn open_extended(
        &mut self,
        target: &str,
        entry: &Field<'_>,
    ) -> Result<Option<Ruleset>, RulesetError> {
        self.loaded += 1;
        if self.loaded > RULESETS_MAX {
            return Err(entry.error(format!("at most {RULESETS_MAX} rulesets may be extended")));
        }
        if let Some(text) = builtin::ruleset(target) {
            let mut builtin = self.load(target, text, true)?;
            builtin.builtins.push(target.to_owned());
            return Ok(Some(builtin));
        } else if [".js", ".mjs", ".cjs", ".ts"]
            .iter()
            .any(|ending| target.ends_with(ending))
            || target.starts_with('@')
        {
            return Err(entry.error("rulesets in JavaScript and npm packages are not supported: use one in YAML or JSON"));
        }
        let name = files::join(&entry.document.name, target).map_err(|cause| entry.error(cause))?;
        if self.open.contains(&name) {
            return Ok(None);
        }
        let text = self
            .files
            .read(&name)
            .map_err(|cause| entry.error(format!("{name}: {cause}")))?;
        self.load(&name, &text, false).map(Some)
    }
}

impl<'a> Scope<'a> {
    /// Adds the aliases and formats of a ruleset or an override.
    pub(super) fn add(&mut self, parent: &Field<'a>) -> Result<(), RulesetError> {
        self.formats = parent.optional("formats", Field::formats)?.or(self.formats);
        let aliases = parent.get_or_null("aliases").members()?;
        self.aliases.extend(
            aliases
                .into_iter()
                .map(|alias| (alias.key().to_owned(), alias)),
        );
        Ok(())
    }
}

/// The severities of duplicate keys and of keys that are no strings, where they are set.
pub(super) type ParserOptions = [Option<Option<Severity>>; 2];

pub(super) fn parser_options(parent: &Field<'_>) -> Result<ParserOptions, RulesetError> {
    let options = parent.get_or_null("parserOptions");
    options.allow(&["duplicateKeys", "incompatibleValues"])?;
    Ok([
        options.optional("duplicateKeys", Field::severity)?,
        options.optional("incompatibleValues", Field::severity)?,
    ])
}
