//! The problems that the control plane has reported.

use std::collections::BTreeMap;

use tidegate_model::gateway::{Problem, Reason};
use tidegate_proto::admin::v1::RoutingProblem;

use super::manifest::{Id, Kind};

/// Keeps a message far below the limit of a condition's.
const MESSAGE_BYTES_MAX: usize = 2048;

pub(crate) fn problem(reason: Reason, message: &str) -> Problem {
    let end = message.floor_char_boundary(MESSAGE_BYTES_MAX);
    Problem {
        reason,
        message: message[..end].to_owned(),
    }
}

/// The result of one poll.
#[derive(Default)]
pub(super) struct Report {
    /// The number of writes that were complete when the poll began. It says nothing about later ones.
    pub(super) writes: u64,
    of_all: Vec<Problem>,
    of_one: BTreeMap<Id, Vec<Problem>>,
}

impl Report {
    pub(super) fn new(writes: u64, problems: &[RoutingProblem]) -> Self {
        let mut report = Self {
            writes,
            ..Self::default()
        };
        for entry in problems {
            let problem = problem(Reason::parse(&entry.reason), &entry.message);
            match Kind::ALL
                .into_iter()
                .find(|kind| kind.plain().name() == entry.kind)
            {
                Some(kind) => report
                    .of_one
                    .entry(kind.id(&entry.name))
                    .or_default()
                    .push(problem),
                None if entry.kind.is_empty() => report.of_all.push(problem),
                None => {}
            }
        }
        report
    }

    pub(super) fn problems(&self, id: &Id) -> impl Iterator<Item = &Problem> {
        self.of_one
            .get(id)
            .into_iter()
            .flatten()
            .chain(&self.of_all)
    }

    /// Returns the resources that have other problems in `other`, or `None` if all have.
    pub(super) fn differences(&self, other: &Self) -> Option<Vec<Id>> {
        let ids = self.of_one.keys().chain(other.of_one.keys());
        let changed = ids.filter(|&id| self.of_one.get(id) != other.of_one.get(id));
        (self.of_all == other.of_all).then(|| changed.cloned().collect())
    }

    pub(super) fn has_pending(&self) -> bool {
        let mut problems = self.of_one.values().flatten().chain(&self.of_all);
        problems.any(|problem| problem.reason == Reason::Pending)
    }
}
