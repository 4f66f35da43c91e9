//! Who may find and download a file.

use std::collections::{BTreeMap, btree_map::Entry};

use tidegate_control_admin_core::{
    AdminError,
    authorization::{Check, DocumentChange, KindRules, Watcher},
};
use tidegate_control_rights::{Principal, Target, decode};
use tidegate_model::{Kind, access::Permission};
use tidegate_state::{EnvironmentId, ReadError, StateReader};

use crate::{catalogue, media, media::Media, pages, pages::Visitor};

/// Decides which files a caller with the permission to read them finds in a list.
pub(super) struct Lister<'a> {
    state: &'a dyn StateReader,
    principal: &'a Principal<'a>,
    environment: &'a EnvironmentId,
    /// Whether the caller is an editor, by the API of a file.
    edits: BTreeMap<Option<String>, bool>,
}

impl<'a> Lister<'a> {
    pub(super) fn new(
        state: &'a dyn StateReader,
        principal: &'a Principal<'a>,
        environment: &'a EnvironmentId,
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
        for (kind, id) in media::users(state, environment, media)? {
            // Every user sees the portal's logo and the categories.
            if kind != Kind::Page
                || pages::may_read_page(state, principal, environment, &id)? == Some(true)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// Returns whether the caller may see the events of the file with this [ID](super::stored::id), which has its hash.
fn may_watch(
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    id: &str,
) -> Result<bool, ReadError> {
    let target = if id.contains('.') {
        Target::AllApis(environment.to_owned())
    } else {
        Target::in_environment(environment)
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

/// Returns how a visitor may have a file; `None` unless they may edit it, or see something that uses it.
pub(super) fn reach(visitor: Visitor<'_>, media: &Media) -> Result<Option<Reach>, AdminError> {
    let Visitor {
        state,
        environment,
        principal,
    } = visitor;
    let users = media::users(state, environment, media)?;
    let mut is_seen = match principal {
        Some(principal) => pages::may_edit(principal, &media.target(environment))?,
        None => false,
    };
    for (kind, id) in users {
        // Every visitor sees the portal's logo and the categories.
        if kind != Kind::Page
            || catalogue::shows_page(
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
            is_seen = pages::may_read_page(state, principal, environment, &id)? == Some(true)
                || catalogue::shows_page(visitor, &id)?;
        }
    }
    Ok(is_seen.then_some(Reach::Caller))
}

/// The rules of the kind `Media`.
pub struct MediaRules;

impl KindRules for MediaRules {
    fn authorize_document(
        &self,
        check: &Check<'_>,
        change: &DocumentChange<'_>,
    ) -> Result<(), AdminError> {
        // An unchanged file is written only to conflict with its deletion.
        let Some(file) = change.record().filter(|_| !change.is_unchanged()) else {
            return Ok(());
        };
        check.require(
            &decode::<Media>(file)?.target(change.environment),
            Permission::Documentation,
            change.action(),
        )
    }

    fn sees_event(&self, watcher: Watcher<'_>, id: &str) -> Result<Option<bool>, ReadError> {
        may_watch(watcher.principal, watcher.environment, id).map(Some)
    }
}
