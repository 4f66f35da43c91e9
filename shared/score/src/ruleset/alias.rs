//! Expands the aliases in `given`.

use std::collections::HashMap;

use super::{RulesetError, field::Field};
use crate::{format::Formats, path::JsonPath};

/// Per rule. Aliases can multiply.
const PATHS_MAX: usize = 1_000;
const DEPTH_MAX: usize = 32;

#[derive(Debug)]
pub(crate) enum Given {
    Path(JsonPath),
    /// The last one that has a format of the document applies.
    ByFormat(Vec<(Formats, Vec<Given>)>),
}

impl Given {
    pub(crate) fn paths<'a>(givens: &'a [Self], formats: Formats) -> Vec<&'a JsonPath> {
        let expand = |given: &'a Self| match given {
            Self::Path(path) => vec![path],
            Self::ByFormat(targets) => {
                let target = targets
                    .iter()
                    .rfind(|(needed, _)| !needed.intersection(formats).is_empty());
                target
                    .map(|(_, givens)| Self::paths(givens, formats))
                    .unwrap_or_default()
            }
        };
        givens.iter().flat_map(expand).collect()
    }
}

pub(super) type Aliases<'a> = HashMap<String, Field<'a>>;

struct Expander<'e, 'a> {
    aliases: &'e Aliases<'a>,
    open: Vec<&'a str>,
    paths: usize,
}

pub(super) fn expand<'a>(
    given: &Field<'a>,
    aliases: &Aliases<'a>,
) -> Result<Vec<Given>, RulesetError> {
    if given.items().is_empty() {
        return Err(given.error("expected at least one path"));
    }
    Expander {
        aliases,
        open: Vec::new(),
        paths: 0,
    }
    .list(given, "")
}

impl<'a> Expander<'_, 'a> {
    /// Expands each path of `list`, with `tail` appended.
    fn list(&mut self, list: &Field<'a>, tail: &str) -> Result<Vec<Given>, RulesetError> {
        let mut givens = Vec::new();
        for item in list.items() {
            self.paths += 1;
            if self.paths > PATHS_MAX || self.open.len() > DEPTH_MAX {
                return Err(item.error(format!(
                    "aliases may give a rule {PATHS_MAX} paths, and nest {DEPTH_MAX} levels deep"
                )));
            }
            let source = item.text()?;
            let Some(source) = source.strip_prefix('#') else {
                let path =
                    JsonPath::parse(&[source, tail].concat()).map_err(|error| item.error(error))?;
                givens.push(Given::Path(path));
                continue;
            };
            let end = source
                .find(|letter: char| !letter.is_ascii_alphanumeric() && !"_-".contains(letter));
            let (name, rest) = source.split_at(end.unwrap_or(source.len()));
            let alias = self
                .aliases
                .get(name)
                .ok_or_else(|| item.error(format!("this ruleset has no alias {name}")))?;
            if self.open.contains(&name) {
                return Err(item.error(format!("the alias {name} refers to itself")));
            }
            self.open.push(name);
            givens.extend(self.alias(alias, &[rest, tail].concat())?);
            self.open.pop();
        }
        Ok(givens)
    }

    fn alias(&mut self, alias: &Field<'a>, tail: &str) -> Result<Vec<Given>, RulesetError> {
        if !alias.value.is_object() {
            return self.list(alias, tail);
        }
        let mut targets = Vec::new();
        for target in alias.require("targets")?.items() {
            targets.push((
                target.require("formats")?.formats()?,
                self.list(&target.require("given")?, tail)?,
            ));
        }
        Ok(vec![Given::ByFormat(targets)])
    }
}
