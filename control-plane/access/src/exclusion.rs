//! Exclusions of groups and roles from plans and pages.
//!
//! Gravitee's exports name a group or role by its UUID, whereas here its name is its ID. Any user may have been a member of
//! an unknown UUID, so it excludes all. An unknown name excludes no user: it takes effect when the group is created.

use tidegate_model::access::Scope;
use tidegate_state::{Collection as _, EnvironmentId};

use crate::{GROUPS, Principal, role};

fn is_uuid(name: &str) -> bool {
    name.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && name
            .bytes()
            .all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
}

/// Describes the effect of a rule that names a group or role which does not exist.
pub fn unknown_name_effect(name: &str, is_exclusion: bool) -> String {
    match is_exclusion && is_uuid(name) {
        true => format!("{name:?} is an unknown ID, so it excludes every consumer"),
        false => format!("{name:?} does not exist, and matches no user"),
    }
}

impl Principal<'_> {
    /// Returns whether a rule that excludes these groups and roles names an unknown UUID. One that cannot be read is unknown.
    pub fn has_unknown_exclusion(&self, groups: &[String], roles: &[String]) -> bool {
        let is_group = |id: &str| {
            matches!(
                GROUPS.get(self.state, EnvironmentId::NONE, &id.to_lowercase()),
                Ok(Some(_))
            )
        };
        let is_role = |id: &str| {
            let mut scopes = [Scope::Api, Scope::Environment].into_iter();
            scopes.any(|scope| matches!(role(self.state, scope, id), Ok(Some(_))))
        };
        groups.iter().any(|id| is_uuid(id) && !is_group(id))
            || roles.iter().any(|id| is_uuid(id) && !is_role(id))
    }
}
