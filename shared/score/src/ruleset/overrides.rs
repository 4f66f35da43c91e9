//! Changes to a ruleset for certain files, or for parts of them.

use std::{borrow::Cow, path::Path};

use globset::{GlobBuilder, GlobMatcher};

use super::{
    Rule, Ruleset, RulesetError,
    field::Field,
    load::{Loader, ParserOptions, parser_options},
    rule::{Change, Scope},
};
use crate::{Severity, files, pointer};

#[derive(Clone, Debug)]
pub(super) struct Override {
    /// Each with the path in the file to which it is confined.
    files: Vec<(GlobMatcher, Option<Vec<String>>)>,
    extended: Ruleset,
    changes: Vec<(String, Change)>,
    parser_options: ParserOptions,
}

/// A pattern without a slash matches in every folder.
fn file_pattern(written: &str) -> Result<(GlobMatcher, Option<Vec<String>>), String> {
    let (glob, fragment) = written
        .split_once('#')
        .map_or((written, None), |(glob, fragment)| (glob, Some(fragment)));
    let glob = match glob.trim_start_matches("./") {
        "" | "**" => "**".to_owned(),
        name if !glob.contains('/') => format!("**/{name}"),
        path => path.to_owned(),
    };
    let glob = GlobBuilder::new(&glob)
        .literal_separator(true)
        .build()
        .map_err(|error| error.to_string())?;
    let path = fragment
        .map(|fragment| pointer::from_fragment(fragment).ok_or("expected a JSON pointer after #"));
    Ok((glob.compile_matcher(), path.transpose()?))
}

impl Override {
    pub(super) fn read_all<'a>(
        root: &Field<'a>,
        scope: &Scope<'a>,
        base: &Ruleset,
        loader: &mut Loader<'_>,
    ) -> Result<Vec<Self>, RulesetError> {
        let mut overrides = Vec::new();
        // Has every rule that an override may refer to.
        let mut known = base.clone();
        for entry in root.get_or_null("overrides").items() {
            entry.allow(&[
                "files",
                "rules",
                "extends",
                "formats",
                "aliases",
                "parserOptions",
            ])?;
            let mut scope = scope.clone();
            scope.add(&entry)?;
            let pattern =
                |file: &Field<'_>| file_pattern(file.text()?).map_err(|cause| file.error(cause));
            let mut read = Self {
                files: entry
                    .require("files")?
                    .items()
                    .iter()
                    .map(pattern)
                    .collect::<Result<_, _>>()?,
                extended: loader.extended(&entry, &scope)?,
                changes: Vec::new(),
                parser_options: parser_options(&entry)?,
            };
            known.extend(read.extended.clone());
            let has_pointer = read.files.iter().any(|(_, path)| path.is_some());
            for rule in entry.get_or_null("rules").members()? {
                let change = scope.change(&rule)?;
                if has_pointer && matches!(change, Change::Define(..) | Change::Switch(true)) {
                    return Err(rule.error("expected a severity, because files has a JSON pointer"));
                } else if !known.apply(rule.key(), &change) && !has_pointer {
                    return Err(rule.error("the ruleset has no such rule"));
                }
                read.changes.push((rule.key().to_owned(), change));
            }
            overrides.push(read);
        }
        for entry in root.get_or_null("except").members()? {
            let off = |rule: &Field<'_>| Ok((rule.text()?.to_owned(), Change::Switch(false)));
            overrides.push(Self {
                files: vec![file_pattern(entry.key()).map_err(|cause| entry.error(cause))?],
                extended: Ruleset::empty(""),
                changes: entry.items().iter().map(off).collect::<Result<_, _>>()?,
                parser_options: [None; 2],
            });
        }
        Ok(overrides)
    }

    fn apply(&self, file: &Path, ruleset: &mut Cow<'_, Ruleset>) {
        for (glob, path) in self.files.iter().filter(|(glob, _)| glob.is_match(file)) {
            let ruleset = ruleset.to_mut();
            let Some(path) = path else {
                let mut extended = self.extended.clone();
                extended.rules.retain(|name, rule| {
                    ruleset
                        .rules
                        .get(name)
                        .is_none_or(|own| !own.is_enabled && rule.is_enabled)
                });
                ruleset.extend(extended);
                for (name, change) in &self.changes {
                    ruleset.apply(name, change);
                }
                ruleset.duplicate_keys = self.parser_options[0].unwrap_or(ruleset.duplicate_keys);
                ruleset.non_string_keys = self.parser_options[1].unwrap_or(ruleset.non_string_keys);
                continue;
            };
            for (name, change) in &self.changes {
                let severity = if let Change::Severity(severity) = change {
                    Some(*severity)
                } else {
                    None
                };
                if let Some(rule) = ruleset.rules.get_mut(name) {
                    rule.severity_at
                        .push((glob.clone(), path.clone(), severity));
                }
            }
        }
    }
}

impl Ruleset {
    /// Applies the overrides that match a document.
    pub(crate) fn for_document(&self, name: &str) -> Cow<'_, Self> {
        let (file, mut ruleset) = (files::relative(&self.name, name), Cow::Borrowed(self));
        self.overrides
            .iter()
            .for_each(|one| one.apply(&file, &mut ruleset));
        ruleset
    }

    /// Returns the severity of a rule at a path in a file; nothing where it is off.
    pub(crate) fn severity(&self, rule: &Rule, name: &str, path: &[String]) -> Option<Severity> {
        let matching = rule.severity_at.iter().filter(|(glob, prefix, _)| {
            path.starts_with(prefix) && glob.is_match(files::relative(&self.name, name))
        });
        let closest = matching.max_by_key(|(_, prefix, _)| prefix.len());
        closest.map_or(
            rule.severity.filter(|_| rule.is_enabled),
            |(.., severity)| *severity,
        )
    }
}
