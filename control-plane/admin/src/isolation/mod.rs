//! The rules between teams. Authors choose IDs, names, hosts and paths, so none of them proves anything.
//!
//! A rule rejects a write that would affect an object which the caller may not edit. If the caller may edit it, as
//! administrators always may, the write goes ahead with a notice.

mod findings;
mod groups;
mod names;
mod owners;
mod routes;
#[cfg(test)]
mod tests;
mod used_ids;

use tidegate_control_access::{Principal, Target};
use tidegate_model::{Notice, access::Action};
use tidegate_state::{Op, StateReader};

pub(crate) use self::{
    findings::findings,
    groups::require_usable,
    owners::{add_owners, owner_group, unconfirmed_owner, with_owner_group},
    routes::RouteCache,
    used_ids::{record_used_ids, was_used},
};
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

    fn add(&mut self, kind: &'static str, id: &str, notice: Notice) {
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
struct Write<'a> {
    state: &'a dyn StateReader,
    principal: &'a Principal<'a>,
    ops: &'a [Op],
}

impl Write<'_> {
    fn may_edit(self, target: &Target) -> Result<bool, AdminError> {
        Ok(self.principal.may(target, "DEFINITION", Action::Update)?)
    }

    fn administers(self, environment: &str) -> Result<bool, AdminError> {
        Ok(self
            .principal
            .rights(&Target::in_environment(environment))?
            .is_admin())
    }
}

/// Applies the rules to the operations of a write that the caller has the permissions for.
pub(crate) fn check(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    cache: &RouteCache,
    ops: &[Op],
) -> Result<Notices, AdminError> {
    let (write, mut notices) = (
        Write {
            state,
            principal,
            ops,
        },
        Notices::default(),
    );
    names::check(write, &mut notices)?;
    groups::check(write, &mut notices)?;
    owners::check(write, &mut notices)?;
    routes::check(write, cache, &mut notices)?;
    Ok(notices)
}
