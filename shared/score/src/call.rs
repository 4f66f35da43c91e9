//! What a function gets, and how it reports.

use std::{fmt::Display, sync::Arc};

use crate::{
    budget::Budget,
    document::Inventory,
    schema::ValidatorCache,
    value::{Segment, Value},
};

/// One call reports no more.
const VIOLATIONS_MAX: usize = 10_000;

/// A function with its options. Its input is absent if the field is. An error fails the rule.
pub(crate) type Native =
    Box<dyn Fn(Option<&Value>, &mut Call<'_>) -> Result<(), String> + Send + Sync>;

#[derive(Debug, serde::Serialize)]
pub(crate) struct Violation {
    /// A template.
    pub(crate) message: String,
    /// From the root.
    pub(crate) path: Vec<String>,
}

pub(crate) struct Call<'a> {
    pub(crate) inventory: &'a Arc<Inventory>,
    /// Of the input.
    pub(crate) path: &'a [Segment<'a>],
    pub(crate) budget: &'a Budget,
    pub(crate) validators: &'a ValidatorCache,
    pub(crate) violations: Vec<Violation>,
}

impl Call<'_> {
    /// Reports a violation at a path below the input.
    pub(crate) fn report(&mut self, below: &[&dyn Display], message: impl Into<String>) {
        let path = self.path_to(below);
        self.report_from_root(path, message);
    }

    pub(crate) fn report_from_root(&mut self, path: Vec<String>, message: impl Into<String>) {
        self.add(Violation {
            message: message.into(),
            path,
        });
    }

    pub(crate) fn add(&mut self, violation: Violation) {
        self.budget.spend(100);
        if self.violations.len() < VIOLATIONS_MAX {
            self.violations.push(violation);
        }
    }

    pub(crate) fn path_to(&self, below: &[&dyn Display]) -> Vec<String> {
        self.path
            .iter()
            .map(ToString::to_string)
            .chain(below.iter().map(ToString::to_string))
            .collect()
    }

    pub(crate) fn has_format(&self, name: &str) -> bool {
        self.inventory.formats.has(name)
    }
}
