//! A caller's memberships, evaluated on one state.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
    sync::Arc,
};

use tidegate_model::access::{ADMIN, Action, Permission, Permissions, Scope, USER, built_in_role};
use tidegate_state::{
    ApiId, ApplicationId, EnvironmentId, ReadError, StateReader, UserId, derived::DerivedIndex as _,
};

use crate::{
    AccessError, IdSet, Member, Membership, Rights, Target,
    collections::custom_role,
    member_targets::MemberTargets,
    membership::{key_prefix, roles_by_target},
    role,
};

/// A caller whose rights are read from one state.
pub struct Principal<'a> {
    pub(crate) state: &'a dyn StateReader,
    /// The user, then their groups; empty for a caller who is not a user.
    pub(crate) members: Vec<Member>,
    is_admin: bool,
    /// Whether the memberships that follow from claims of the OpenID provider are left out.
    ignores_mapped: bool,
    is_viewer: bool,
}

impl fmt::Debug for Principal<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Principal")
            .field("members", &self.members)
            .finish_non_exhaustive()
    }
}

/// The APIs or applications of an environment in which a caller has a permission.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Visible {
    All,
    /// Those with these IDs.
    Only(IdSet),
}

impl Visible {
    pub fn contains(&self, id: &str) -> bool {
        match self {
            Self::All => true,
            Self::Only(ids) => ids.contains(id),
        }
    }
}

impl<'a> Principal<'a> {
    /// Returns a caller who has every right.
    pub fn unrestricted(state: &'a dyn StateReader) -> Self {
        Self {
            state,
            members: Vec::new(),
            is_admin: true,
            ignores_mapped: false,
            is_viewer: false,
        }
    }

    /// Returns the caller of a viewer's token. It has every right, and the methods that it may call only read.
    pub fn viewer(state: &'a dyn StateReader) -> Self {
        Self {
            is_viewer: true,
            ..Self::unrestricted(state)
        }
    }

    /// Returns whether the caller can change nothing, whatever its rights say.
    pub fn is_viewer(&self) -> bool {
        self.is_viewer
    }

    /// Reads the groups of the user `name`.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn user(state: &'a dyn StateReader, name: &UserId) -> Result<Self, ReadError> {
        let user = Member::User(name.to_owned());
        let groups = roles_by_target(state, &user, &Target::Group(String::new()))?;
        let groups = groups.into_iter().map(|(_, group)| Member::Group(group));
        let mut principal = Self {
            state,
            members: [user].into_iter().chain(groups).collect(),
            is_admin: false,
            ignores_mapped: false,
            is_viewer: false,
        };
        principal.is_admin = has_admin(&principal.memberships(&Target::Organization)?);
        Ok(principal)
    }

    /// Returns a user, or a caller who has only the memberships of a group.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn of_member(state: &'a dyn StateReader, member: &Member) -> Result<Self, ReadError> {
        if let Member::User(name) = member {
            return Self::user(state, name);
        }
        let mut group = Self {
            state,
            members: vec![member.clone()],
            is_admin: false,
            ignores_mapped: false,
            is_viewer: false,
        };
        group.is_admin = has_admin(&group.memberships(&Target::Organization)?);
        Ok(group)
    }

    /// Returns the caller with only the rights that remain without any claim of the OpenID provider.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn without_mapped(&self) -> Result<Self, ReadError> {
        let Some((user, groups)) = self.members.split_first() else {
            return Ok(Self::unrestricted(self.state));
        };
        let mut principal = Self {
            state: self.state,
            members: vec![user.clone()],
            is_admin: false,
            ignores_mapped: true,
            is_viewer: false,
        };
        for group in groups {
            if !principal
                .memberships(&Target::Group(group.name().to_owned()))?
                .is_empty()
            {
                principal.members.push(group.clone());
            }
        }
        principal.is_admin = has_admin(&principal.memberships(&Target::Organization)?);
        Ok(principal)
    }

    /// Returns whether the caller is in a group only by the claims of the OpenID provider.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn is_only_mapped_in(&self, group: &Member) -> Result<bool, ReadError> {
        Ok(self.is(group) && !self.without_mapped()?.is(group))
    }

    /// Returns whether the caller administers the organisation.
    pub fn is_admin(&self) -> bool {
        self.is_admin
    }

    /// Returns the caller's name; `None` if the caller is not a user.
    pub fn name(&self) -> Option<&UserId> {
        match self.members.first()? {
            Member::User(name) => Some(name),
            Member::Group(_) => None,
        }
    }

    /// Returns whether `member` is the caller or one of the caller's groups.
    pub fn is(&self, member: &Member) -> bool {
        self.members.contains(member)
    }

    /// Returns the caller's rights in `target`.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn rights(&self, target: &Target) -> Result<Rights, ReadError> {
        let mut rights = Rights {
            target: target.clone(),
            is_admin: self.is_admin,
            permissions: Permissions::default(),
            confined_by: BTreeMap::new(),
        };
        let Some(scope) = target.scope().filter(|_| !self.is_admin) else {
            return Ok(rights);
        };
        let mut own = self.memberships(target)?;
        let environment = target.environment();
        let outer = match scope {
            Scope::Api | Scope::Application => {
                self.memberships(&Target::in_environment(environment))?
            }
            Scope::Organization | Scope::Environment => Vec::new(),
        };
        rights.is_admin = has_admin(&own) || has_admin(&outer);
        if rights.is_admin {
            return Ok(rights);
        }
        match target {
            Target::Api(..) | Target::SharedPolicyGroup(..) | Target::Dictionary(..) => {
                own.extend(self.memberships(&Target::AllApis(environment.to_owned()))?)
            }
            Target::Organization => {
                let default = built_in_role(scope, USER);
                rights.permissions = default
                    .map(|role| role.permissions.clone())
                    .unwrap_or_default();
            }
            _ => {}
        }
        for name in own.iter().flat_map(|membership| &membership.roles) {
            if let Some(role) = role(self.state, scope, name)? {
                rights.permissions.extend(&role.permissions);
            }
        }
        // Applications have no sharding tags.
        let confining = own
            .iter()
            .chain(&outer)
            .filter(|_| scope != Scope::Application);
        for name in confining.flat_map(|membership| membership.roles.union(&membership.confined_by))
        {
            let role = custom_role(self.state, name)?.filter(|role| !role.tags.is_empty());
            rights
                .confined_by
                .extend(role.map(|role| (name.clone(), role)));
        }
        Ok(rights)
    }

    /// Returns the roles that the caller and the caller's groups have in `target` itself.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn roles(&self, target: &Target) -> Result<BTreeSet<String>, ReadError> {
        let memberships = self.memberships(target)?.into_iter();
        Ok(memberships.flat_map(|own| own.roles).collect())
    }

    /// Returns whether the caller has a permission in `target`.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn may(
        &self,
        target: &Target,
        name: Permission,
        action: Action,
    ) -> Result<bool, ReadError> {
        Ok(self.rights(target)?.allows(name, action))
    }

    /// Requires a permission in `target`.
    ///
    /// # Errors
    /// Names the missing permission.
    pub fn require(
        &self,
        target: &Target,
        name: Permission,
        action: Action,
    ) -> Result<(), AccessError> {
        self.rights(target)?.require(name, action)
    }

    /// Returns the APIs of an environment in which the caller may read under the permission `name`.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn visible_apis(
        &self,
        environment: &EnvironmentId,
        name: Permission,
    ) -> Result<Visible, ReadError> {
        if self.may(&Target::AllApis(environment.to_owned()), name, Action::Read)? {
            return Ok(Visible::All);
        }
        self.visible(&Target::api(environment, ApiId::NONE), Scope::Api, name)
    }

    /// Like [`Principal::visible_apis`], for applications.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn visible_applications(
        &self,
        environment: &EnvironmentId,
        name: Permission,
    ) -> Result<Visible, ReadError> {
        if self.rights(&Target::in_environment(environment))?.is_admin {
            return Ok(Visible::All);
        }
        self.visible(
            &Target::application(environment, ApplicationId::NONE),
            Scope::Application,
            name,
        )
    }

    /// Returns the IDs of the applications that the caller may read as a member, directly or through a group. Roles in
    /// the environment and the organisation add none.
    ///
    /// # Errors
    /// Fails if the state cannot be read.
    pub fn own_applications(
        &self,
        environment: &EnvironmentId,
    ) -> Result<BTreeSet<ApplicationId>, ReadError> {
        let like = Target::application(environment, ApplicationId::NONE);
        let ids = self.readable(&like, Scope::Application, Permission::Definition)?;
        Ok(ids.iter().map(ApplicationId::unchecked).collect())
    }

    fn visible(&self, like: &Target, scope: Scope, name: Permission) -> Result<Visible, ReadError> {
        self.readable(like, scope, name).map(Visible::Only)
    }

    fn readable(&self, like: &Target, scope: Scope, name: Permission) -> Result<IdSet, ReadError> {
        let mut ids = IdSet::default();
        for member in &self.members {
            let targets = MemberTargets::of(self.state, &key_prefix(member, like))?;
            for (role_name, targets) in &targets.by_role {
                let role = role(self.state, scope, role_name)?;
                if role.is_some_and(|role| role.permissions.allows(name, Action::Read)) {
                    ids.add(Arc::clone(targets));
                }
            }
        }
        Ok(ids)
    }

    fn memberships(&self, target: &Target) -> Result<Vec<Membership>, ReadError> {
        let found = self
            .members
            .iter()
            .filter_map(|member| Membership::get(self.state, target, member).transpose());
        let mut found = found
            .map(|found| Ok(found?.0))
            .collect::<Result<Vec<_>, _>>()?;
        found.retain(|own| !(self.ignores_mapped && own.is_mapped));
        Ok(found)
    }
}

fn has_admin(memberships: &[Membership]) -> bool {
    memberships
        .iter()
        .any(|membership| membership.roles.contains(ADMIN))
}
