//! Reads a ruleset, its functions and the rulesets that it extends.

use std::{cell::Cell, sync::Arc, time::Duration};

use indexmap::IndexMap;

use super::{Ruleset, RulesetError, field::Field, overrides::Override, rule::Scope};
use crate::{
    Files, Position, Severity, builtin,
    document::Document,
    files,
    format::Formats,
    script::{self, Bundle, Condition, Script},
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
const FUNCTION_BYTES_MAX: usize = 256 << 10;
/// The processor time for evaluating all rulesets in JavaScript.
const MODULES_TIME: Duration = Duration::from_secs(5);
/// `spectral.mjs` gives the built-in rulesets their names in this field.
const BUILTIN_FIELD: &str = "x-tidegate-builtin";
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
    modules_time: Cell<Duration>,
}

impl Ruleset {
    /// Compiles a ruleset in YAML or JSON, or in JavaScript if `name` is that of a module. What it extends, and its functions, are relative to `name`.
    ///
    /// # Errors
    /// It is invalid, or names a file that cannot be read.
    pub fn load(name: &str, text: &str, files: &dyn Files) -> Result<Self, RulesetError> {
        Loader {
            files,
            open: Vec::new(),
            loaded: 0,
            modules_time: Cell::new(MODULES_TIME),
        }
        .load(name, text, false)
    }

    /// Returns the number of its rules that are on.
    pub fn enabled_rules(&self) -> usize {
        self.rules
            .values()
            .filter(|rule| rule.is_enabled && rule.severity.is_some())
            .count()
    }

    /// Returns whether it extends a built-in ruleset such as `spectral:oas`, directly or not.
    pub fn extends(&self, builtin: &str) -> bool {
        self.builtins.iter().any(|name| name == builtin)
    }

    /// Returns whether it, or one of its rules, names a format such as `oas3`.
    pub fn has_format(&self, format: &str) -> bool {
        self.formats.includes(format)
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
        if script::is_module(name) {
            return self.load_module(name, text);
        }
        let document = Document::parse(name, text);
        let root = Field::root(&document)?;
        let scope = Scope {
            is_builtin,
            ..self.scripts(&root)?
        };
        self.read(&root, scope)
    }

    fn load_module(&mut self, name: &str, text: &str) -> Result<Ruleset, RulesetError> {
        let error = |message| RulesetError {
            file: name.to_owned(),
            position: Position::default(),
            field: String::new(),
            message,
        };
        let mut bundle = Bundle::default();
        bundle.add(name, text, self.files).map_err(error)?;
        let bundle = Arc::new(bundle);
        let json = script::ruleset_definition(&bundle, name, &self.modules_time).map_err(error)?;
        let document = Document::parse(name, &json);
        let scope = Scope {
            is_builtin: true,
            module: Some((bundle, name)),
            ..Scope::default()
        };
        let read = Field::root(&document).and_then(|root| self.read(&root, scope));
        // A place in the JSON says nothing about the module.
        read.map_err(|found| RulesetError {
            position: Position::default(),
            ..found
        })
    }

    fn read<'a>(
        &mut self,
        root: &Field<'a>,
        mut scope: Scope<'a>,
    ) -> Result<Ruleset, RulesetError> {
        root.allow(&FIELDS)?;
        if !["extends", "rules", "overrides"]
            .iter()
            .any(|field| root.value.has(field))
        {
            return Err(root.error("expected extends, rules or overrides"));
        }
        self.open.push(root.document.name.clone());
        scope.documentation_url = root.optional("documentationUrl", Field::text)?;
        scope.add(root)?;
        let mut ruleset = self.extended(root, &scope)?;
        ruleset.builtins.extend(
            root.value
                .text(BUILTIN_FIELD)
                .filter(|_| scope.module.is_some())
                .map(str::to_owned),
        );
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
        let [duplicate_keys, non_string_keys] = parser_options(root)?;
        ruleset.duplicate_keys = duplicate_keys.unwrap_or(ruleset.duplicate_keys);
        ruleset.non_string_keys = non_string_keys.unwrap_or(ruleset.non_string_keys);
        // As in Spectral, the overrides of an extended ruleset do not count.
        if self.open.len() == 1 {
            ruleset.overrides = Override::read_all(root, &scope, &ruleset, self)?;
        }
        self.open.pop();
        Ok(ruleset)
    }

    fn scripts<'a>(&self, root: &Field<'a>) -> Result<Scope<'a>, RulesetError> {
        let folder = root
            .optional("functionsDir", Field::text)?
            .unwrap_or("functions");
        let (mut bundle, mut modules) = (Bundle::default(), Vec::new());
        for entry in root.get_or_null("functions").items() {
            if modules.len() >= FUNCTIONS_MAX {
                return Err(entry.error(format!(
                    "a ruleset may have at most {FUNCTIONS_MAX} functions"
                )));
            }
            let name = entry.text()?;
            let file = files::join(&root.document.name, &format!("{folder}/{name}.js"))
                .map_err(|cause| entry.error(cause))?;
            let added = self
                .files
                .read_function(&file)
                .and_then(|source| match source.len() {
                    ..=FUNCTION_BYTES_MAX => bundle.add(&file, &source, self.files),
                    _ => Err(format!(
                        "a function may have at most {FUNCTION_BYTES_MAX} bytes"
                    )),
                });
            added.map_err(|cause| entry.error(format!("{file}: {cause}")))?;
            modules.push((name, file));
        }
        let bundle = Arc::new(bundle);
        let scripts = modules.into_iter().map(|(name, module)| {
            (
                name,
                Arc::new(Script {
                    name: format!("{name}.js"),
                    bundle: Arc::clone(&bundle),
                    module,
                    index: None,
                }),
            )
        });
        Ok(Scope {
            scripts: scripts.collect(),
            ..Scope::default()
        })
    }

    /// Returns the rules of `extends`.
    pub(super) fn extended<'a>(
        &mut self,
        parent: &Field<'a>,
        scope: &Scope<'a>,
    ) -> Result<Ruleset, RulesetError> {
        let mut ruleset = Ruleset::empty(&parent.document.name);
        for entry in parent.get_or_null("extends").items() {
            let (target, mode) = match &entry.items()[..] {
                [target] => (target.clone(), None),
                [target, mode] => (target.clone(), Some(mode.clone())),
                _ => {
                    return Err(entry
                        .error("expected a name, or a name and one of recommended, all and off"));
                }
            };
            let Some(mut extended) = self.open_extended(&target, scope)? else {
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

    fn open_extended<'a>(
        &mut self,
        entry: &Field<'a>,
        scope: &Scope<'a>,
    ) -> Result<Option<Ruleset>, RulesetError> {
        self.loaded += 1;
        if self.loaded > RULESETS_MAX {
            return Err(entry.error(format!("at most {RULESETS_MAX} rulesets may be extended")));
        }
        if entry.value.is_object() && scope.module.is_some() {
            let scope = Scope {
                is_builtin: true,
                module: scope.module.clone(),
                ..Scope::default()
            };
            return self.read(entry, scope).map(Some);
        }
        let target = entry.text()?;
        if let Some(text) = builtin::ruleset(target) {
            let mut builtin = self.load(target, text, true)?;
            builtin.builtins.push(target.to_owned());
            return Ok(Some(builtin));
        }
        let (name, text) = self
            .find(&entry.document.name, target)
            .map_err(|cause| entry.error(cause))?;
        if self.open.contains(&name) {
            return Ok(None);
        }
        self.load(&name, &text, false).map(Some)
    }

    /// Returns the name and the text of what the ruleset `base` extends: a file, or else a package.
    fn find(&self, base: &str, target: &str) -> Result<(String, String), String> {
        let name = files::join(base, target)?;
        if self.open.contains(&name) {
            return Ok((name, String::new()));
        }
        if std::path::Path::new(target)
            .extension()
            .is_some_and(|extension| extension == "ts")
        {
            return Err("rulesets in TypeScript are not supported: compile it first".to_owned());
        }
        match self.files.read(&name) {
            Ok(text) => Ok((name, text)),
            Err(cause) if target.starts_with(['.', '/']) => Err(format!("{name}: {cause}")),
            Err(cause) => script::package_file(base, target, Condition::Require, self.files)
                .map_err(|as_package| format!("{name}: {cause}; and {as_package}")),
        }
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
