//! The `members`, `groups` and `primaryOwner` of a specification. Memberships that no specification has listed are left alone.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, PreparedWrite, definition::text};
use tidegate_control_admin_users::members;
use tidegate_control_rights::{Member, Membership, Principal, Target};
use tidegate_model::{
    Notice, NoticeCode,
    access::{OWNER, PRIMARY_OWNER, USER, default_api_role},
};
use tidegate_state::{EnvironmentId, Op, StateReader};

use crate::{
    groups::GroupResolver,
    json::{is_unset, items, set, take},
    object::Object,
    owner,
};

const FIELDS: [&str; 2] = ["members", "groups"];
/// Maximum number of entries in each of the lists.
const ENTRIES_MAX: usize = 500;
const UNKNOWN: &str =
    "not applied, because it names no user, or no single group of this environment";

/// The roles of each member that a specification lists.
type Listed = BTreeMap<Member, BTreeSet<String>>;

/// Fails unless the caller may add these operations to the write.
type Authorize<'a> = &'a dyn Fn(&[Op]) -> Result<(), AdminError>;

/// The members of one object.
pub(crate) struct Members<'a> {
    state: &'a dyn StateReader,
    groups: GroupResolver<'a>,
    pub target: Target,
}

impl<'a> Members<'a> {
    /// Returns `None` for a kind whose specifications list no members.
    pub(crate) fn of(
        state: &'a dyn StateReader,
        environment: &'a EnvironmentId,
        object: &Object,
    ) -> Option<Self> {
        matches!(
            object,
            Object::Api(_) | Object::Application(_) | Object::Group(_)
        )
        .then(|| Self {
            state,
            groups: GroupResolver::new(state, environment),
            target: object.target(environment),
        })
    }

    /// Prepares granting what `specification` lists, and removing the rest of `granted`, which it then updates.
    /// `creator` is about to become the primary owner, unless the specification names one. `authorize` checks a transfer:
    /// one that it denies is left out with a notice, so that a caller who may edit an object can apply a specification that names its owner.
    pub(crate) fn prepare(
        &self,
        principal: &Principal<'_>,
        creator: Option<&Member>,
        (granted, specification): (&mut BTreeSet<Member>, &Value),
        authorize: Authorize<'_>,
        notices: &mut Vec<Notice>,
    ) -> Result<PreparedWrite, AdminError> {
        let mut listed = self.listed(specification, notices)?;
        let mut write = PreparedWrite::default();
        let previous = std::mem::replace(granted, listed.keys().cloned().collect());
        if let Some(next) = self.declared_owner(specification, notices)? {
            let transfer = self.transfer(principal, creator, next.clone(), &listed, &previous);
            match transfer.and_then(|write| authorize(&write.ops).map(|()| write)) {
                Ok(transfer) => {
                    write.append(transfer);
                    listed.remove(&next);
                    granted.insert(next);
                }
                Err(AdminError::Auth(cause)) => {
                    let message = format!("not applied: {cause}");
                    notices.push(Notice::new(
                        NoticeCode::OwnerNotTransferred,
                        owner::FIELD,
                        message,
                    ));
                    // Both stay as they are, until a caller who may transfer writes.
                    let owners = self
                        .stored_owner()?
                        .map(|owner| owner.member)
                        .into_iter()
                        .chain([next]);
                    granted.extend(owners.filter(|owner| previous.contains(owner)));
                }
                Err(error) => return Err(error),
            }
        }
        for member in previous.difference(granted) {
            if let Some(stored) = self
                .stored(member)?
                .filter(|stored| !stored.is_primary_owner())
            {
                members::delete(self.state, &mut write, &stored)?;
            }
        }
        for (member, roles) in listed {
            if creator != Some(&member) && !self.holds(&member, &roles)? {
                members::store(
                    self.state,
                    &mut write,
                    &members::granted(principal, &self.target, member, roles)?,
                )?;
            }
        }
        Ok(write)
    }

    /// Prepares making `next` the primary owner. The former one gets its listed roles, or else `OWNER`. It is removed if
    /// only the `previous` specification has named it, unless the caller would lose its rights with it.
    fn transfer(
        &self,
        principal: &Principal<'_>,
        creator: Option<&Member>,
        next: Member,
        listed: &Listed,
        previous: &BTreeSet<Member>,
    ) -> Result<PreparedWrite, AdminError> {
        let mut write = PreparedWrite::default();
        let created = creator
            .map(|creator| Membership::new(self.target.clone(), creator.clone(), [PRIMARY_OWNER]));
        // First, because only one membership at a time can have the owner's key.
        if let Some(former) = self.stored_owner()?.or(created) {
            if former.member == next {
                return Ok(write);
            }
            let roles = listed.get(&former.member).cloned();
            if roles.is_none() && previous.contains(&former.member) && !principal.is(&former.member)
            {
                members::delete(self.state, &mut write, &former)?;
            } else {
                let roles = roles.unwrap_or_else(|| BTreeSet::from([OWNER.to_owned()]));
                let mut demoted = members::granted(principal, &self.target, former.member, roles)?;
                demoted.confined_by.extend(former.confined_by);
                members::store(self.state, &mut write, &demoted)?;
            }
        }
        let ownership = members::ownership(principal, &self.target, next)?;
        members::store(self.state, &mut write, &ownership)?;
        Ok(write)
    }

    fn listed(
        &self,
        specification: &Value,
        notices: &mut Vec<Notice>,
    ) -> Result<Listed, AdminError> {
        let mut listed = Listed::new();
        for field in FIELDS {
            if items(specification, field).len() > ENTRIES_MAX {
                return Err(AdminError::field(
                    field,
                    &format!("at most {ENTRIES_MAX} entries"),
                ));
            }
            for (index, entry) in items(specification, field).iter().enumerate() {
                let path = format!("{field}[{index}]");
                let Some((member, role)) = self.resolve(entry)? else {
                    notices.push(Notice::new(NoticeCode::UnknownMember, path, UNKNOWN));
                    continue;
                };
                let role = self
                    .target
                    .scope()
                    .map(|scope| members::grantable_role(self.state, scope, &path, &role));
                listed.entry(member).or_default().extend(role.transpose()?);
            }
        }
        Ok(listed)
    }

    /// Returns the existing user or group that `primaryOwner` names.
    fn declared_owner(
        &self,
        specification: &Value,
        notices: &mut Vec<Notice>,
    ) -> Result<Option<Member>, AdminError> {
        let declared = specification.get(owner::FIELD);
        let Some(declared) = declared.filter(|owner| !is_unset(owner) && self.target.is_owned())
        else {
            return Ok(None);
        };
        let found = owner::resolve(self.state, &self.groups, declared)?;
        if found.is_none() {
            notices.push(Notice::new(
                NoticeCode::UnknownMember,
                owner::FIELD,
                UNKNOWN,
            ));
        }
        Ok(found)
    }

    fn stored_owner(&self) -> Result<Option<Membership>, AdminError> {
        Ok(Membership::primary_owner(self.state, &self.target)?.map(|(stored, _)| stored))
    }

    /// Removes the entries of a specification that do not hold, and that another write would apply. Shows the actual
    /// primary owner in place of such a one.
    pub(crate) fn retain_granted(&self, specification: &mut Value) -> Result<(), AdminError> {
        if let Some(declared) = self.declared_owner(specification, &mut Vec::new())? {
            let actual = self.stored_owner()?.map(|owner| owner.member);
            if actual.as_ref() != Some(&declared) {
                take(specification, owner::FIELD);
                set(
                    specification,
                    owner::FIELD,
                    actual.as_ref().map(owner::render),
                );
            }
        }
        for field in FIELDS {
            let entries = items(specification, field);
            let resolved = entries
                .iter()
                .map(|entry| self.resolve(entry))
                .collect::<Result<Vec<_>, _>>()?;
            let mut listed = BTreeMap::<_, BTreeSet<_>>::new();
            for (member, role) in resolved.iter().flatten() {
                listed.entry(member).or_default().insert(role.clone());
            }
            let mut granted = Vec::new();
            for (entry, found) in entries.iter().zip(&resolved) {
                let holds = match found {
                    None => true,
                    Some((member, _)) => self.holds(member, &listed[member])?,
                };
                granted.extend(holds.then(|| entry.clone()));
            }
            if specification[field].is_array() {
                set(specification, field, granted);
            }
        }
        Ok(())
    }

    /// Returns whether a write would leave a membership as it is.
    fn holds(&self, member: &Member, roles: &BTreeSet<String>) -> Result<bool, AdminError> {
        Ok(self.stored(member)?.is_some_and(|stored| {
            self.target.scope().is_none() || stored.is_primary_owner() || stored.roles == *roles
        }))
    }

    fn stored(&self, member: &Member) -> Result<Option<Membership>, AdminError> {
        Ok(Membership::get(self.state, &self.target, member)?.map(|(stored, _)| stored))
    }

    /// Returns who an entry names, with their role; `None` if they do not exist.
    fn resolve(&self, entry: &Value) -> Result<Option<(Member, String)>, AdminError> {
        // Groups do not contain groups.
        if let Some(reference) = entry.as_str().filter(|_| self.target.scope().is_some()) {
            return Ok(self.groups.find(reference)?.map(|(id, group)| {
                let role = match self.target {
                    Target::Api(..) => default_api_role(&group),
                    _ => USER.to_owned(),
                };
                (Member::Group(id), role)
            }));
        }
        let Some(name) = text(entry, "sourceId") else {
            return Ok(None);
        };
        let role = text(entry, "role").unwrap_or(USER).to_uppercase();
        let role = if role == PRIMARY_OWNER {
            OWNER.to_owned()
        } else {
            role
        };
        Ok(owner::find_user(self.state, name)?.map(|user| (user, role)))
    }
}
