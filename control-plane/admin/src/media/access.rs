//! Who may learn the hash of a file, which is enough to download it.

use std::collections::{BTreeMap, btree_map::Entry};

use tidegate_control_access::{Principal, Target};
use tidegate_control_score::PAGES;
use tidegate_state::{ReadError, StateReader};

use super::{stored::Media, uses};
use crate::{AdminError, pages, resource::Kind as _};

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
