//! What the rules look at, and the notices that they give.

use tidegate_control_access::{Principal, Target};
use tidegate_model::{Notice, access::Action};
use tidegate_state::{Op, StateReader};

use crate::AdminError;

/// The notices of one write, each with the `kind` of a manifest and an ID.
#[derive(Clone, Debug, Default)]
pub(crate) struct Notices(Vec<(&'static str, String, Notice)>);

impl Notices {
    /// Returns those about one object.
    pub(crate) fn about<'a>(
        &'a self,
        kind: &'a str,
        id: &'a str,
    ) -> impl Iterator<Item = &'a Notice> {
        let own = self
            .0
            .iter()
            .filter(move |one| one.0 == kind && one.1 == id);
        own.map(|(_, _, notice)| notice)
    }

    pub(super) fn add(&mut self, kind: &'static str, id: &str, notice: Notice) {
        if self.about(kind, id).count() < NOTICES_MAX
            && self.about(kind, id).all(|other| *other != notice)
        {
            self.0.push((kind, id.to_owned(), notice));
        }
    }
}

/// Maximum notices about one object.
const NOTICES_MAX: usize = 10;

/// A write that is being checked, with the state before it.
#[derive(Clone, Copy)]
pub(super) struct Write<'a> {
    pub(super) state: &'a dyn StateReader,
    pub(super) principal: &'a Principal<'a>,
    pub(super) ops: &'a [Op],
}

impl Write<'_> {
    pub(super) fn may_edit(self, target: &Target) -> Result<bool, AdminError> {
        Ok(self.principal.may(target, "DEFINITION", Action::Update)?)
    }

    pub(super) fn administers(self, environment: &str) -> Result<bool, AdminError> {
        Ok(self
            .principal
            .rights(&Target::in_environment(environment))?
            .is_admin())
    }
}
