//! What a run has done to each object, or would do.

use std::collections::BTreeMap;

use serde::{Serialize, Serializer};
use tidegate_migration_item::{ItemKey, ItemKind};

use crate::{
    output::{Finding, Output, Severity},
    source::{Installation, Unread},
};

/// What has happened to an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// The object was not sent, because this is a dry run or a failure aborted the run.
    Planned,
    /// It is new here.
    Created,
    /// It has received Gravitee's changes.
    Updated,
    /// It was up to date.
    Unchanged,
    /// Gravitee no longer has it, so it was deleted, closed or disabled.
    Removed,
    /// It was edited here, so it has received only withdrawals of access.
    EditedHere,
    /// It was deleted here, and is not created again.
    DeletedHere,
    /// It could not be read or stored completely.
    Failed,
}

/// One object, or one list that could not be read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Entry {
    /// The object in Gravitee. The ID of a list ends with `*`.
    pub key: ItemKey,
    /// Its name here, or else its ID.
    pub name: String,
    /// The API and application of a subscription, whose name says nothing.
    #[serde(skip)]
    pub parents: Vec<ItemKey>,
    /// What has happened to it.
    pub outcome: Outcome,
    /// Whether this run has stopped the API, paused or closed the subscription, or disabled the user.
    #[serde(rename = "stopped")]
    pub is_stopped: bool,
    /// What differs or needs work.
    pub findings: Vec<Finding>,
}

impl Entry {
    /// Returns how much attention the object needs, or `None` if it moves unchanged.
    #[must_use]
    pub fn severity(&self) -> Option<Severity> {
        match self.outcome {
            Outcome::Failed => Some(Severity::NeedsWork),
            _ => self.findings.iter().map(|finding| finding.severity).max(),
        }
    }
}

/// The entries of all objects.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Report {
    /// Serialised as a list.
    #[serde(serialize_with = "values")]
    pub entries: BTreeMap<ItemKey, Entry>,
}

impl Report {
    /// Returns the report of a dry run.
    #[must_use]
    pub fn planned(source: &Installation, output: &Output) -> Self {
        let mut report = Self::default();
        for finding in &output.findings {
            report.entry(&finding.key).findings.push(finding.clone());
        }
        for item in &output.items {
            let entry = report.entry(&item.key);
            entry.name.clone_from(&item.name);
            if item.key.kind == ItemKind::Subscription {
                entry.parents.clone_from(&item.needs);
            }
        }
        for unread in &source.unread {
            report.add_unread(unread);
        }
        report
    }

    /// Returns the number of objects that have failed or need work.
    #[must_use]
    pub fn left_behind(&self) -> usize {
        self.entries
            .values()
            .filter(|entry| entry.severity() == Some(Severity::NeedsWork))
            .count()
    }

    /// Returns the entry of an object, and adds it if it is new.
    pub fn entry(&mut self, key: &ItemKey) -> &mut Entry {
        self.entries.entry(key.clone()).or_insert_with(|| Entry {
            key: key.clone(),
            name: key.id.clone(),
            parents: Vec::new(),
            outcome: Outcome::Planned,
            is_stopped: false,
            findings: Vec::new(),
        })
    }

    fn add_unread(&mut self, unread: &Unread) {
        let id = match (&unread.id, &unread.api) {
            (Some(id), _) => id.clone(),
            (None, Some(api)) => format!("{api}/*"),
            (None, None) => "*".to_owned(),
        };
        let key = ItemKey::new(unread.kind, id);
        let message = format!(
            "{}; what was not read stays as it is here, and may give access that Gravitee has withdrawn: look for the cause in Gravitee's log, and run again",
            unread.reason
        );
        let entry = self.entry(&key);
        entry.outcome = Outcome::Failed;
        entry.parents.extend(
            unread
                .api
                .iter()
                .map(|api| ItemKey::new(ItemKind::Api, api)),
        );
        entry.findings.push(Finding::new(
            &key,
            Severity::NeedsWork,
            "unread",
            "",
            message,
        ));
    }
}

fn values<S: Serializer>(
    entries: &BTreeMap<ItemKey, Entry>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(entries.values())
}
