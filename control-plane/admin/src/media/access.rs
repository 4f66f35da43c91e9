//! Who may find and download a file.

use std::collections::{BTreeMap, btree_map::Entry};

use tidegate_control_access::{Principal, Target};
use tidegate_control_score::PAGES;
use tidegate_state::{ReadError, StateReader};

use super::{stored::Media, uses};
use crate::{AdminError, pages, pages::Visitor, portal, resource::Kind as _};

/// Decides which files a caller with the permission to read them finds in a list.
pub(super) struct Lister<'a> {
    state: &'a dyn StateReader,
    principal: &'a Principal<'a>,
    environment: &'a str,
    /// Whether the caller is an editor, by the API of a file.
    edits: BTreeMap<Option<String>, bool>,
}

impl<'a> Lister<'a> {
    pub(super) fn new(
        state: &'a dyn StateReader,
        principal: &'a Principal<'a>,
        environment: &'a str,
    ) -> Self {
        Self {
            state,
            principal,
            environment,
            edits: BTreeMap::new(),
        }
    }

    /// Editors see all files. Others see no unused one either, as it may be meant for a hidden page.
    pub(super) fn sees(&mut self, media: &Media) -> Result<bool, AdminError> {
        let (state, principal, environment) = (self.state, self.principal, self.environment);
        let is_editor = match self.edits.entry(media.api.clone()) {
            Entry::Occupied(known) => *known.get(),
            Entry::Vacant(vacant) => {
                *vacant.insert(pages::may_edit(principal, &media.target(environment))?)
            }
        };
        if is_editor {
            return Ok(true);
        }
        for (kind, id) in uses::users(state, environment, media)? {
            // Every user sees the portal's logo and the categories.
            if kind.name() != PAGES.kind
                || pages::may_read_page(state, principal, environment, &id)? == Some(true)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Returns whether the caller may see the events of the file with this [ID](super::stored::id), which has its hash.
pub(crate) fn may_watch(
    principal: &Principal<'_>,
    environment: &str,
    id: &str,
) -> Result<bool, ReadError> {
    let target = match id.contains('.') {
        true => Target::AllApis(environment.to_owned()),
        false => Target::in_environment(environment),
    };
    pages::may_edit(principal, &target)
}

/// How far a file may be passed on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reach {
    /// To the caller alone.
    Caller,
    /// To everyone.
    Public,
}

/// Returns how a visitor may have a file; `None` if they can see nothing that uses it.
pub(super) fn reach(visitor: Visitor<'_>, media: &Media) -> Result<Option<Reach>, AdminError> {
    let Visitor {
        state,
        environment,
        principal,
    } = visitor;
    let users = uses::users(state, environment, media)?;
    // Nothing restricts an unused file yet, but a page may soon.
    let mut is_seen = users.is_empty();
    for (kind, id) in users {
        // Every visitor sees the portal's logo and the categories.
        if kind.name() != PAGES.kind
            || portal::shows_page(
                Visitor {
                    principal: None,
                    ..visitor
                },
                &id,
            )?
        {
            return Ok(Some(Reach::Public));
        }
        if let Some(principal) = principal.filter(|_| !is_seen) {
            is_seen = pages::may_edit(principal, &media.target(environment))?
                || pages::may_read_page(state, principal, environment, &id)? == Some(true)
                || portal::shows_page(visitor, &id)?;
        }
    }
    Ok(is_seen.then_some(Reach::Caller))
}
