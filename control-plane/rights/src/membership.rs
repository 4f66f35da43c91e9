//! Stored memberships and their lookups.
//!
//! The ID is `<digest of the target>/<member>`. One secondary key per role,
//! `<member>/<kind>/<environment>/<role>/<ID of the target>`, lists what a member may see without
//! reading a record. The key `owner/<digest of the target>` is unique, and so is the primary owner.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use tidegate_model::access::{LEAD, PRIMARY_OWNER, built_in_roles};
use tidegate_state::{
    Collection as _, DocumentRecord, EnvironmentId, Op, Page, ReadError, Resource, StateReader,
    query::PAGE_MAX,
};

use crate::{MEMBERSHIPS, Member, ROLES, Target, decode, encode};

/// The roles of one member in one target.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Membership {
    pub target: Target,
    pub member: Member,
    /// In a group, none or `LEAD`.
    pub roles: BTreeSet<String>,
    /// The roles that confined the caller who granted it, and so confine it too.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub confined_by: BTreeSet<String>,
    /// Whether it follows from claims of the OpenID provider.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_mapped: bool,
    /// Whether it is an ownership that someone else has transferred to the member, who was not asked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_received: bool,
    /// The document that has granted it. It ends when that document no longer lists the member.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub declared_in: Option<Declaration>,
}

/// A document that lists members.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Declaration {
    /// A `Members` manifest.
    Members {
        name: String,
        /// `None` if it was never applied with `--managed-by`.
        manager: Option<Manager>,
    },
    /// The definition of the API that is the target.
    Api,
}

/// A value of `--managed-by`. Pruning in one environment never touches what was applied in another.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manager {
    pub environment: EnvironmentId,
    pub name: String,
}

impl Declaration {
    /// Returns the name of a `Members` manifest.
    pub fn manifest(&self) -> Option<&str> {
        match self {
            Self::Members { name, .. } => Some(name),
            Self::Api => None,
        }
    }

    pub fn manager(&self) -> Option<&Manager> {
        match self {
            Self::Members { manager, .. } => manager.as_ref(),
            Self::Api => None,
        }
    }

    /// Returns whether this document, by listing the member, takes over a membership that `earlier` has granted.
    /// A `Members` manifest does so when it is renamed or gets a manager.
    pub fn succeeds(&self, earlier: &Self) -> bool {
        let Some(name) = self.manifest() else {
            return false;
        };
        let Some(earlier_name) = earlier.manifest() else {
            return false;
        };
        name != earlier_name || (self.manager().is_some() && self.manager() != earlier.manager())
    }
}

impl Membership {
    pub fn new(
        target: Target,
        member: Member,
        roles: impl IntoIterator<Item = impl Into<String>>,
    ) -> Self {
        let roles = roles.into_iter().map(Into::into).collect();
        Self {
            target,
            member,
            roles,
            confined_by: BTreeSet::new(),
            is_mapped: false,
            is_received: false,
            declared_in: None,
        }
    }

    pub fn id(&self) -> String {
        id(&self.target, &self.member)
    }

    pub fn is_primary_owner(&self) -> bool {
        self.roles.contains(PRIMARY_OWNER)
    }

    /// Returns whether it is that of a group's lead.
    pub fn is_lead(&self) -> bool {
        self.target.scope().is_none() && self.roles.contains(LEAD)
    }

    /// Returns the operation that stores it.
    pub fn put_op(&self) -> Op {
        let (kind, environment, id) = self.target.parts();
        let key = |role: &str| format!("{}/{kind}/{environment}/{role}/{id}", self.member);
        let mut keys: Vec<_> = self.roles.iter().map(|role| key(role)).collect();
        keys.extend(self.roles.is_empty().then(|| key("")));
        keys.extend(self.is_primary_owner().then(|| owner_key(&self.target)));
        let is_custom = |name: &&String| {
            !self.is_lead() && built_in_roles().iter().all(|role| role.name != **name)
        };
        let roles = self.roles.union(&self.confined_by).filter(is_custom);
        let mut owners = vec![self.target.resource_key(), self.member.resource_key()];
        owners.extend(roles.map(|role| ROLES.resource_key(EnvironmentId::NONE, role)));
        let record = DocumentRecord {
            id: self.id(),
            name: self.id(),
            keys,
            document: encode(self).into(),
            owners,
        };
        MEMBERSHIPS.put_op(EnvironmentId::NONE, record)
    }

    /// Reads a membership with its revision.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn get(
        state: &dyn StateReader,
        target: &Target,
        member: &Member,
    ) -> Result<Option<(Self, u64)>, ReadError> {
        MEMBERSHIPS
            .get(state, EnvironmentId::NONE, &id(target, member))?
            .as_ref()
            .map(parse)
            .transpose()
    }

    /// Reads the membership of the primary owner with its revision. Without one, the administrators own the target.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn primary_owner(
        state: &dyn StateReader,
        target: &Target,
    ) -> Result<Option<(Self, u64)>, ReadError> {
        MEMBERSHIPS
            .by_key(state, EnvironmentId::NONE, &owner_key(target))?
            .as_ref()
            .map(parse)
            .transpose()
    }

    /// Lists one page of the memberships in `target`, after the cursor `after`.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn in_target(
        state: &dyn StateReader,
        target: &Target,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Page<Self>, ReadError> {
        // IDs begin with the target, so its memberships are adjacent.
        let prefix = format!("{}/", target.digest());
        let found = MEMBERSHIPS.owned_by(
            state,
            EnvironmentId::NONE,
            &target.resource_key(),
            Some(after.unwrap_or(&prefix)),
            limit,
        )?;
        let mut page = parse_page(found)?;
        if page.items.iter().any(|other| other.target != *target) {
            page.items.retain(|own| own.target == *target);
            page.next = None;
        }
        Ok(page)
    }

    /// Returns all memberships in `target`.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn all_in(state: &dyn StateReader, target: &Target) -> Result<Vec<Self>, ReadError> {
        all_pages(|after| Self::in_target(state, target, after, PAGE_MAX))
    }

    /// Lists one page of the memberships of `member`, after the cursor `after`.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn of_member(
        state: &dyn StateReader,
        member: &Member,
        after: Option<&str>,
        limit: usize,
    ) -> Result<Page<Self>, ReadError> {
        let mut page = parse_page(MEMBERSHIPS.owned_by(
            state,
            EnvironmentId::NONE,
            &member.resource_key(),
            after,
            limit,
        )?)?;
        // A group also owns the memberships in it.
        page.items.retain(|own| own.member == *member);
        Ok(page)
    }

    /// Returns all memberships of `member`.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn all_of(state: &dyn StateReader, member: &Member) -> Result<Vec<Self>, ReadError> {
        all_pages(|after| Self::of_member(state, member, after, PAGE_MAX))
    }

    /// Returns all memberships that the `Members` manifests of `manager` have granted.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn all_managed_by(
        state: &dyn StateReader,
        manager: &Manager,
    ) -> Result<Vec<Self>, ReadError> {
        all_pages(|after| {
            let mut page =
                parse_page(MEMBERSHIPS.list(state, EnvironmentId::NONE, after, PAGE_MAX)?)?;
            page.items.retain(|held| {
                held.declared_in.as_ref().and_then(Declaration::manager) == Some(manager)
            });
            Ok(page)
        })
    }

    /// Returns all memberships that have the custom role `name`, or are confined by it.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn all_with_role(state: &dyn StateReader, name: &str) -> Result<Vec<Self>, ReadError> {
        all_pages(|after| {
            parse_page(MEMBERSHIPS.owned_by(
                state,
                EnvironmentId::NONE,
                &ROLES.resource_key(EnvironmentId::NONE, name),
                after,
                PAGE_MAX,
            )?)
        })
    }
}

/// Returns role and target ID of each membership of `member` in a target of the kind and
/// environment of `like`.
pub(crate) fn roles_by_target(
    state: &dyn StateReader,
    member: &Member,
    like: &Target,
) -> Result<Vec<(String, String)>, ReadError> {
    let prefix = key_prefix(member, like);
    let keys = all_pages(|after| {
        MEMBERSHIPS.keys_from(state, EnvironmentId::NONE, &prefix, after, PAGE_MAX)
    })?;
    let parts = keys.iter().filter_map(|(key, _)| key.split_once('/'));
    Ok(parts
        .map(|(role, id)| (role.to_owned(), id.to_owned()))
        .collect())
}

/// Returns what precedes the role in the secondary keys of `member` in targets of the kind and environment of `like`.
pub(crate) fn key_prefix(member: &Member, like: &Target) -> String {
    let (kind, environment, _) = like.parts();
    format!("{member}/{kind}/{environment}/")
}

fn id(target: &Target, member: &Member) -> String {
    format!("{}/{member}", target.digest())
}

fn owner_key(target: &Target) -> String {
    format!("owner/{}", target.digest())
}

fn parse(stored: &Resource<DocumentRecord>) -> Result<(Membership, u64), ReadError> {
    Ok((decode(&stored.value)?, stored.revision))
}

fn parse_page(page: Page<Resource<DocumentRecord>>) -> Result<Page<Membership>, ReadError> {
    let items = page.items.iter().map(|stored| decode(&stored.value));
    Ok(Page {
        items: items.collect::<Result<_, _>>()?,
        next: page.next,
    })
}

fn all_pages<T>(
    page: impl Fn(Option<&str>) -> Result<Page<T>, ReadError>,
) -> Result<Vec<T>, ReadError> {
    let mut all = page(None)?;
    while let Some(after) = all.next {
        let more = page(Some(&after))?;
        all.items.extend(more.items);
        all.next = more.next;
    }
    Ok(all.items)
}
