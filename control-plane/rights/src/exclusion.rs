//! Exclusions of groups and roles from plans and pages.
//!
//! Gravitee's exports name a group or role by its UUID, whereas here its name is its ID. Any user may have been a member of
//! an unknown UUID, so it excludes all. An unknown name would exclude no user, so a write cannot add one.

use std::collections::BTreeSet;

use tidegate_model::access::{Scope, keeps_members, requires_mapping};
use tidegate_state::{Collection as _, EnvironmentId, ReadError, StateReader};

use crate::{GROUPS, Member, Principal, User, decode, role};

/// Returns whether the name of a group or role is an ID from Gravitee.
#[must_use]
pub fn is_uuid(name: &str) -> bool {
    name.split('-').map(str::len).eq([8, 4, 4, 4, 12])
        && name
            .bytes()
            .all(|byte| byte == b'-' || byte.is_ascii_hexdigit())
}

/// Describes the effect of a rule that names a group or role which does not exist.
pub fn unknown_name_effect(name: &str, is_exclusion: bool) -> String {
    if is_exclusion && is_uuid(name) {
        format!("{name:?} is an unknown ID, so it excludes every consumer")
    } else {
        format!("{name:?} does not exist, and matches no user")
    }
}

/// Returns whether the group with this lower-case name exists, and sets `requiresMapping`.
///
/// # Errors
/// Fails if the state cannot be read.
pub fn group_requires_mapping(state: &dyn StateReader, name: &str) -> Result<bool, ReadError> {
    match GROUPS.get(state, EnvironmentId::NONE, name)? {
        Some(stored) => Ok(requires_mapping(&decode(&stored.value)?)),
        None => Ok(false),
    }
}

/// Returns whether the group with this lower-case name exists, and sets `keepsMembers`.
///
/// # Errors
/// Fails if the state cannot be read.
pub fn group_keeps_members(state: &dyn StateReader, name: &str) -> Result<bool, ReadError> {
    match GROUPS.get(state, EnvironmentId::NONE, name)? {
        Some(stored) => Ok(keeps_members(&decode(&stored.value)?)),
        None => Ok(false),
    }
}

/// Returns whether the user's claims could put them in a group, for all that their last login has shown.
fn may_match(user: &User, group: &str) -> bool {
    (!user.external_id.is_empty() || user.ended_link.is_some())
        && user
            .former_login
            .as_ref()
            .is_none_or(|login| login.replaces_groups)
        && !user.unmatched_groups.contains(group)
}

impl Principal<'_> {
    /// Returns whether an exclusion of these groups applies to the caller: they or one of their
    /// [former identities](Self::former_identities) is a member, or a required mapping has not shown otherwise.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn is_excluded_by(&self, groups: &[String]) -> Result<bool, ReadError> {
        let (user, others) = (self.account()?, self.former_identities()?);
        for name in groups {
            let group = Member::Group(name.to_lowercase());
            let is_unchecked = user
                .as_ref()
                .is_some_and(|user| may_match(user, group.name()));
            if self.is(&group)
                || others.iter().any(|other| other.is(&group))
                || (is_unchecked && group_requires_mapping(self.state, group.name())?)
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the caller's other accounts from Gravitee, and the groups of an ended link.
    /// The caller has their exclusions, and none of their rights.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn former_identities(&self) -> Result<Vec<Self>, ReadError> {
        let Some(user) = self.account()? else {
            return Ok(Vec::new());
        };
        let mut found = Vec::new();
        for name in user.migrated_accounts(self.state)? {
            found.push(Self::user(self.state, &name)?);
        }
        for name in user.ended_link.unwrap_or_default().groups {
            if GROUPS
                .get(self.state, EnvironmentId::NONE, &name)?
                .is_some()
            {
                found.push(Self::of_member(self.state, &Member::Group(name))?);
            }
        }
        Ok(found)
    }

    /// Returns the roles that an ended link gave the caller in an environment. They count only for exclusions.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn former_roles(&self, environment: &EnvironmentId) -> Result<BTreeSet<String>, ReadError> {
        let ended = self.account()?.and_then(|user| user.ended_link);
        let roles = ended.and_then(|mut link| link.roles.remove(environment.as_str()));
        Ok(roles.unwrap_or_default())
    }

    fn account(&self) -> Result<Option<User>, ReadError> {
        match self.members.first() {
            Some(Member::User(name)) => Ok(User::get(self.state, name)?.map(|stored| stored.value)),
            _ => Ok(None),
        }
    }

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
